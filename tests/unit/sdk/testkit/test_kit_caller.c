/* A test says who calls, and sees on whose behalf entities send and plan. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "troupe/test.h"

enum { WHO, CLAIM, PLAN, FILL, TELL, CANCEL };

static char last[1200]; /* the caller of the last callback */

static void note(struct troupe_ctx *ctx)
{
    const struct troupe_caller *c = troupe_caller(ctx);
    snprintf(last, sizeof last, "%s %d %s %s%s", c->name, c->proof, c->claims, c->through,
             c->on_behalf ? "+" : "");
}

/* Plans more than a row holds. */
static enum troupe_outcome fill(struct troupe_ctx *ctx)
{
    static const char large[4096];
    struct troupe_bytes message = troupe_bytes(large, 4096 - strlen("deskbwho"));
    char name[12];
    for (int i = 0; i < 64; i++) {
        snprintf(name, sizeof name, "%d", i);
        TROUPE_ENSURE(ctx,
                      troupe_send(ctx, "desk", troupe_bytes_of("b"), "who", message, 9000) == 0);
        TROUPE_ENSURE(ctx,
                      troupe_remind(ctx, name, troupe_now_ms(ctx) + 9000, 0, TROUPE_CATCH_UP_ONCE,
                                    troupe_bytes(large, sizeof large)) == 0);
    }
    return TROUPE_DURABLE;
}

static enum troupe_outcome cancel(struct troupe_ctx *ctx, const char *seller)
{
    const struct troupe_caller *caller = troupe_caller(ctx);
    if (caller->name[0] == '\0' || strcmp(caller->name, seller) != 0)
        return troupe_fail(ctx, TROUPE_PERMISSION_DENIED, "only the seller may cancel");
    return TROUPE_DELETE;
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    const struct troupe_bytes none = {0};
    (void)state;
    note(ctx);
    if (method == CANCEL)
        return cancel(ctx, "bob");
    if (method == CLAIM) {
        const char *claim = troupe_claim(ctx, (const char *)payload.data);
        snprintf(last, sizeof last, "%s", claim == NULL ? "(none)" : claim);
    } else if (method == PLAN) {
        TROUPE_ENSURE(ctx, troupe_send(ctx, "desk", troupe_bytes_of("b"), "who", none, 5000) == 0);
        TROUPE_ENSURE(ctx, troupe_remind(ctx, "r", troupe_now_ms(ctx) + 60000, 60000,
                                         TROUPE_CATCH_UP_ONCE, none) == 0);
    } else if (method == TELL) {
        TROUPE_ENSURE(ctx,
                      troupe_subscribe(ctx, "news") == 0 && troupe_publish(ctx, "news", none) == 0);
    }
    return method == FILL ? fill(ctx) : TROUPE_DIRTY;
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *i)
{
    (void)state, (void)i;
    note(ctx);
    return TROUPE_UNCHANGED;
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx, (void)saved, (void)is_new;
    *state = last;
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx, (void)state, (void)out;
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)state, (void)reason;
}

static const struct troupe_method methods[] = {{.name = "who"},  {.name = "claim"},
                                               {.name = "plan"}, {.name = "fill"},
                                               {.name = "tell"}, {.name = "cancel"}};
static const struct troupe_kind desk = {.name = "desk",
                                        .methods = methods,
                                        .methods_n = 6,
                                        .start = start,
                                        .call = call,
                                        .info = info,
                                        .save = save,
                                        .stop = stop};

static struct world *w;

static int set_up(void **state)
{
    (void)state;
    w = world_open(WORLD_KINDS(&desk));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world_close(w);
    return 0;
}

static const char *ask(const char *method, const char *text)
{
    assert_int_equal(world_call_bytes(w, "desk/a", method, troupe_bytes(text, strlen(text) + 1)),
                     TROUPE_OK);
    return last;
}

static void the_test_says_who_calls(void **state)
{
    (void)state;
    assert_string_equal(ask("who", ""), " 0 {} ");
    world_as(w, "ann");
    assert_string_equal(ask("who", ""), "ann 3 {} ");
    world_as_caller(w, &(struct troupe_caller){.name = "bob", .through = "web"});
    assert_string_equal(ask("who", ""), "bob 6 {} web");
    world_as_caller(
        w, &(struct troupe_caller){.name = "eve", .proof = TROUPE_PROOF_UID, .on_behalf = true});
    assert_string_equal(ask("who", ""), "eve 4 {} +");
    world_as(w, NULL);
    assert_string_equal(ask("who", ""), " 0 {} ");
}

static void a_call_that_is_made_again_keeps_its_caller(void **state)
{
    (void)state;
    world_as(w, "ann");
    ask("who", "");
    world_as(w, "bob");
    world_crash(w, NULL); /* the request id is lost with the change */
    last[0] = '\0';
    assert_int_equal(world_retry(w), TROUPE_OK);
    assert_string_equal(last, "ann 3 {} ");
}

static void claims_that_are_strings_are_read(void **state)
{
    (void)state;
    assert_string_equal(ask("claim", "email"), "(none)");
    const char *claims =
        "{\"org\":{\"email\":\"no\"}, \"n\": 7, \"email\": \"\\u00e4@\\\"b\\\"\", \"empty\":\"\"}";
    world_as_caller(w, &(struct troupe_caller){.name = "ann", .claims = claims});
    assert_string_equal(ask("claim", "email"), "ä@\"b\"");
    assert_string_equal(ask("claim", "empty"), "");
    assert_string_equal(ask("claim", "n"), "(none)");
    assert_string_equal(ask("claim", "org"), "(none)");
    assert_string_equal(ask("claim", "e"), "(none)");
}

static void plans_bear_who_made_them_last(void **state)
{
    (void)state;
    world_as(w, "ann");
    ask("plan", "");
    world_as(w, "bob");
    ask("plan", "");
    world_handoff(w);
    world_crash(w, NULL);
    assert_string_equal(world_reminder(w, "desk/a", 0)->on_behalf_of, "bob");
    for (int period = 0; period < 2; period++) {
        last[0] = '\0';
        world_advance(w, 61000);
        assert_string_equal(last, "bob 3 {} +");
    }
    assert_string_equal(world_sent(w, 0)->on_behalf_of, "ann");
    world_as(w, NULL);
    ask("plan", "");
    assert_string_equal(world_reminder(w, "desk/a", 0)->on_behalf_of, "");
}

static void only_the_seller_may_cancel(void **state)
{
    (void)state;
    assert_int_equal(world_call(w, "desk/a", "cancel", NULL), TROUPE_PERMISSION_DENIED);
    world_as(w, "ann");
    assert_int_equal(world_call(w, "desk/a", "cancel", NULL), TROUPE_PERMISSION_DENIED);
    world_as(w, "bob");
    assert_int_equal(world_call(w, "desk/a", "cancel", NULL), TROUPE_OK);
}

static void events_are_nobodys(void **state)
{
    (void)state;
    world_as(w, "ann");
    ask("tell", "");
    world_advance(w, 100);
    assert_string_equal(last, " 0 {} ");
}

static void many_plans_keep_a_large_caller(void **state)
{
    char claims[1025];
    (void)state;
    snprintf(claims, sizeof claims, "{\"a\":\"%01016d\"}", 0);
    world_as_caller(w, &(struct troupe_caller){.name = "ann", .claims = claims});
    ask("fill", "");
    world_reload(w, "desk/a");
    assert_string_equal(world_unsent(w, "desk/a", 63)->on_behalf_of, "ann");
    assert_string_equal(world_reminder(w, "desk/a", 63)->on_behalf_of, "ann");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_test_says_who_calls),          TEST(a_call_that_is_made_again_keeps_its_caller),
        TEST(claims_that_are_strings_are_read), TEST(plans_bear_who_made_them_last),
        TEST(only_the_seller_may_cancel),       TEST(events_are_nobodys),
        TEST(many_plans_keep_a_large_caller),
    };
    return cmocka_run_group_tests_name("kit_caller", tests, NULL, NULL);
}
