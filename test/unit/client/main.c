/* main.c - runs the client's unit tests. */
#include "suites.h"

#include <stdlib.h>

int main(void)
{
    SRunner *runner = srunner_create(client_suite());
    srunner_add_suite(runner, direct_suite());
    srunner_add_suite(runner, distance_suite());
    srunner_add_suite(runner, route_suite());
    srunner_add_suite(runner, dkv_suite());
    srunner_add_suite(runner, dkv_threads_suite());
    srunner_add_suite(runner, lookup_suite());
    srunner_add_suite(runner, once_suite());
    srunner_add_suite(runner, pause_suite());
    srunner_add_suite(runner, uv_suite());
    srunner_set_fork_status(runner, CK_FORK); /* whatever CK_FORK says: lookups are left hanging */
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
