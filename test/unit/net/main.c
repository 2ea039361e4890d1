/* main.c - the tests of net. */
#include "lib/asserts.h"

#include <stdlib.h>

Suite *loop_suite(void);
Suite *tcp_suite(void);
Suite *lowat_suite(void);
Suite *dial_suite(void);
Suite *disk_suite(void);
Suite *direct_suite(void);
Suite *jobs_suite(void);
Suite *lockfile_suite(void);
Suite *process_suite(void);
Suite *web_suite(void);
Suite *web_turns_suite(void);

int main(void)
{
    SRunner *runner = srunner_create(loop_suite());
    srunner_add_suite(runner, tcp_suite());
    srunner_add_suite(runner, lowat_suite());
    srunner_add_suite(runner, dial_suite());
    srunner_add_suite(runner, disk_suite());
    srunner_add_suite(runner, direct_suite());
    srunner_add_suite(runner, jobs_suite());
    srunner_add_suite(runner, lockfile_suite());
    srunner_add_suite(runner, process_suite());
    srunner_add_suite(runner, web_suite());
    srunner_add_suite(runner, web_turns_suite());
    srunner_set_fork_status(runner, CK_FORK); /* some tests set limits of their process */
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
