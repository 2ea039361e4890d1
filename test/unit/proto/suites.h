/* suites.h - the suites of this layer, one per module. */
#ifndef DKV_TEST_PROTO_SUITES_H
#define DKV_TEST_PROTO_SUITES_H

#include "lib/asserts.h"

Suite *command_suite(void);
Suite *json_suite(void);
Suite *json_text_suite(void);
Suite *native_suite(void);
Suite *native_refused_suite(void);
Suite *numbering_suite(void);
Suite *pack_suite(void);
Suite *request_suite(void);
Suite *resp_suite(void);
Suite *txn_suite(void);
Suite *txn_json_suite(void);
Suite *token_suite(void);
Suite *watched_suite(void);

#endif
