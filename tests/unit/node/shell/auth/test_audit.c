/* The audit log's lines for transactions. */
#include "node/shell/auth/audit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/transaction.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static const struct troupe_method methods[] = {{.name = "book"},
                                               {.name = "seats", .flags = TROUPE_METHOD_READ}};
static const struct troupe_kind venue = {.name = "venue", .methods = methods, .methods_n = 2};
static const struct troupe_kind *const defs[] = {&venue};
static struct catalog_slot kinds = {&(const struct catalog){defs, 1}};

static char lines[4096];

/* Audits a transaction of venue/1 seats and venue/2 `method`. Returns the number of lines. */
static size_t audit_transaction(enum audit_level level, const char *method,
                                enum troupe_status status)
{
    static const uint8_t host[SLOTS_HOST_BYTES];
    char path[] = "/tmp/troupe-audit-XXXXXX", errmsg[AUDIT_ERRMSG_BYTES];
    const struct rpc_call calls[] = {{.kind = troupe_bytes_of("venue"),
                                      .id = troupe_bytes_of("1"),
                                      .method = troupe_bytes_of("seats")},
                                     {.kind = troupe_bytes_of("venue"),
                                      .id = troupe_bytes_of("2"),
                                      .method = troupe_bytes_of(method)}};
    struct rpc_call call = {0};
    struct rpc_request rpc = {.calls = &call, .calls_n = 1};
    struct runtime_request request;
    struct arena arena;
    struct audit *audit;
    int fd = mkstemp(path);
    arena_init(&arena, 0, 0);
    assert_int_equal(rpc_transaction_pack(&arena, calls, 2, &call), 0);
    assert_int_equal(runtime_request_init(&request, &arena, &rpc), 0);
    request.reply.results[0].status = (uint8_t)status;
    assert_int_equal(audit_open(&audit, path, level, &kinds, errmsg), 0);
    assert_int_equal(unlink(path), 0);
    bool wanted = audit_wants(audit, &request);
    audit_request(audit, &(struct audit_who){"ann", host}, &request);
    audit_close(audit);
    arena_close(&arena);

    memset(lines, 0, sizeof lines);
    assert_true(read(fd, lines, sizeof lines - 1) >= 0);
    close(fd);
    size_t n = 0;
    for (const char *c = lines; *c != '\0'; c++)
        n += *c == '\n';
    assert_int_equal(wanted, n > 0);
    return n;
}

static void writing_calls_are_named(void **state)
{
    (void)state;
    assert_int_equal(audit_transaction(AUDIT_WRITE, "book", TROUPE_OK), 1);
    assert_non_null(strstr(lines, "\"entity\":\"venue/2\",\"method\":\"book\","
                                  "\"transaction\":\"2/2\",\"status\":\"OK\""));
    assert_int_equal(audit_transaction(AUDIT_WRITE, "$get", TROUPE_OK), 0);
    assert_int_equal(audit_transaction(AUDIT_OPERATE, "book", TROUPE_OK), 0);
    assert_int_equal(audit_transaction(AUDIT_OPERATE, "$purge", TROUPE_INVALID_ARGUMENT), 1);
}

static void a_denied_transaction_names_all_calls(void **state)
{
    (void)state;
    assert_int_equal(audit_transaction(AUDIT_NONE, "book", TROUPE_PERMISSION_DENIED), 2);
    assert_non_null(strstr(lines, "\"venue/1\",\"method\":\"seats\",\"transaction\":\"1/2\""));
    assert_non_null(strstr(lines, "\"venue/2\",\"method\":\"book\",\"transaction\":\"2/2\""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writing_calls_are_named),
        cmocka_unit_test(a_denied_transaction_names_all_calls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
