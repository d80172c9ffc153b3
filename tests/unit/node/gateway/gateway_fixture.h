/* A gateway in front of two kinds, for its tests: what a request leads to, and what is answered. */
#ifndef TROUPE_TESTS_UNIT_NODE_GATEWAY_GATEWAY_FIXTURE_H
#define TROUPE_TESTS_UNIT_NODE_GATEWAY_GATEWAY_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/gateway/gateway.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { FIXTURE_NOW_MS = 1700000000 };

/* The kinds are shop (buy, look, raw; typed events) and dull (do; nothing typed). */
extern struct gateway_config fixture;
extern struct arena fixture_arena;

int fixture_set_up(void **state);
int fixture_tear_down(void **state);

/* "GET", "/v1/view/shop/1?max_age_ms=2" */
struct gateway_request fixture_request(const char *method, const char *address);
/* The route, which must be of that sort. */
const struct gateway_route *fixture_route(const struct gateway_request *request,
                                          enum gateway_what what);
/* "": there is no such field. */
const char *fixture_field(const struct gateway_response *r, const char *name);
/* The text of bytes, with a zero behind it. */
const char *fixture_text(struct troupe_bytes bytes);
/* The answer is a problem of that status, whose detail has the word. */
void fixture_expect_problem(const struct gateway_response *r, unsigned http, const char *word);

#endif
