/* Calls in a user's name, and a token whose file is renewed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fake_node.h"
#include "troupe/client.h"

#define FIRST "first.0123456789abcdef0123456789.abcdef"

struct fixture {
    struct fake_node *node;
    struct troupe_client *client;
    char path[32];
    char good[RPC_TOKEN_BYTES_MAX + 1]; /* the only token that the node takes */
    char user[RPC_CALLER_BYTES_MAX + 1];
    unsigned requests;
    bool hangs_up;
};

static enum fake_action answer(void *data, const struct rpc_request *request,
                               struct rpc_reply *reply)
{
    struct fixture *f = data;
    f->requests++;
    if (f->hangs_up) {
        f->hangs_up = false;
        return FAKE_HANG_UP;
    }
    snprintf(f->user, sizeof f->user, "%.*s", (int)request->user.len,
             request->user.len == 0 ? "" : (const char *)request->user.data);
    if (!troupe_bytes_equal(request->token, troupe_bytes_of(f->good)))
        reply->results[0].status = TROUPE_UNAUTHENTICATED;
    return FAKE_REPLY;
}

static void write_token(const struct fixture *f, const char *token)
{
    FILE *file = fopen(f->path, "w");
    assert_non_null(file);
    fprintf(file, "Bearer %s\r\n", token);
    fclose(file);
}

static int set_up(void **state)
{
    struct fixture *f = malloc(sizeof *f);
    char errmsg[256];
    *f = (struct fixture){.path = "/tmp/troupe-token-XXXXXX", .good = FIRST};
    close(mkstemp(f->path));
    write_token(f, FIRST);
    f->node = fake_node_start(0, NULL, answer, f);
    struct troupe_client_options options = {.addresses = fake_node_address(f->node),
                                            .token_file = f->path};
    assert_int_equal(troupe_client_open(&f->client, &options, errmsg, sizeof errmsg), 0);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    troupe_client_close(f->client);
    fake_node_stop(f->node);
    unlink(f->path);
    free(f);
    return 0;
}

static enum troupe_status call(struct fixture *f, unsigned flags)
{
    struct troupe_request request = {.kind = "venue", .id = "1", .method = "book", .flags = flags};
    return troupe_client_request(f->client, &request, NULL);
}

static int send_one(struct troupe_batch *batch)
{
    troupe_batch_reset(batch);
    assert_int_equal(troupe_batch_add(batch, troupe_bytes_of("venue"), troupe_bytes_of("1"),
                                      troupe_bytes_of("book"), troupe_bytes(NULL, 0),
                                      TROUPE_ACK_MEMORY, TROUPE_CALL_NO_ID),
                     0);
    return troupe_batch_send_wait(batch, 0);
}

static void a_renewed_file_takes_over_at_once(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(call(f, 0), TROUPE_OK);
    memset(f->good, 'x', RPC_TOKEN_BYTES_MAX);
    write_token(f, f->good);
    assert_int_equal(call(f, TROUPE_CALL_NO_ID), TROUPE_OK);
}

static void a_refused_token_is_not_tried_again(void **state)
{
    struct fixture *f = *state;
    f->good[0] = 'F';
    write_token(f, ""); /* half written */
    assert_int_equal(call(f, 0), TROUPE_UNAUTHENTICATED);
    assert_int_equal(f->requests, 1);
}

static void a_refused_token_tells_nothing_of_a_lost_attempt(void **state)
{
    struct fixture *f = *state;
    f->good[0] = 'F';
    f->hangs_up = true;
    assert_int_equal(call(f, 0), TROUPE_UNKNOWN);
}

static void a_batch_has_its_user_or_that_of_the_client(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(troupe_client_set_user(f->client, "bob"), 0);
    struct troupe_batch *batch = troupe_batch_new(f->client);
    assert_int_equal(troupe_batch_set_user(batch, "ann"), 0);
    assert_int_equal(send_one(batch), 0);
    assert_string_equal(f->user, "ann");
    assert_int_equal(call(f, 0), TROUPE_OK);
    assert_string_equal(f->user, "bob");
    assert_int_equal(troupe_batch_set_user(batch, ""), TROUPE_EINVAL);
    assert_int_equal(send_one(batch), TROUPE_EINVAL);
    assert_int_equal(troupe_batch_set_user(batch, NULL), 0);
    assert_int_equal(send_one(batch), 0);
    assert_string_equal(f->user, "");
    troupe_batch_free(batch);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_renewed_file_takes_over_at_once),
        TEST(a_refused_token_is_not_tried_again),
        TEST(a_refused_token_tells_nothing_of_a_lost_attempt),
        TEST(a_batch_has_its_user_or_that_of_the_client),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
