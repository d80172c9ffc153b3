/* The C examples of docs/guides/queries.md. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

#include "troupe/test.h"

struct gig {
    char city[16];
    double starts_ms;
    int seats, sold;
    bool open;
};

static int rows_by_city(struct troupe_ctx *ctx, const void *state)
{
    const struct gig *gig = state;
    const struct troupe_order starts = {.type = TROUPE_ORDER_NUMBER, .number = gig->starts_ms};
    char value[32];
    snprintf(value, sizeof value, "{\"free\":%d}", gig->seats - gig->sold);
    if (gig->open)
        troupe_index_add(ctx, troupe_bytes_of(gig->city), &starts, 1, value);
    return 0;
}

/* For troupe_kind.indexes, with indexes_n = 1. */
static const struct troupe_index indexes[] = {
    {.name = "by_city", .by = "city", .order = "starts", .rows = rows_by_city},
};

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx;
    *state = calloc(1, sizeof(struct gig));
    assert_non_null(*state);
    if (!is_new)
        memcpy(*state, saved.data, sizeof(struct gig));
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    uint8_t *to = troupe_buffer_add(out, sizeof(struct gig));
    assert_non_null(to);
    memcpy(to, state, sizeof(struct gig));
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)reason;
    free(state);
}

static enum troupe_outcome replace(struct troupe_ctx *ctx, void *state, size_t method,
                                   struct troupe_bytes payload)
{
    (void)ctx, (void)method;
    memcpy(state, payload.data, sizeof(struct gig));
    return TROUPE_DURABLE;
}

static const struct troupe_method methods[] = {{.name = "replace"}};
static const struct troupe_kind kind = {.name = "gig",
                                        .methods = methods,
                                        .methods_n = 1,
                                        .start = start,
                                        .call = replace,
                                        .save = save,
                                        .stop = stop,
                                        .indexes = indexes,
                                        .indexes_n = 1};

static void put(struct world *w, const char *entity, struct gig gig)
{
    assert_int_equal(world_call_bytes(w, entity, "replace", troupe_bytes(&gig, sizeof gig)),
                     TROUPE_OK);
}

static void the_open_gigs_of_a_city_are_listed_by_date(void **state)
{
    (void)state;
    struct world *w = world_open(WORLD_KINDS(&kind));
    put(w, "gig/a", (struct gig){"berlin", 2, 10, 3, true});
    put(w, "gig/b", (struct gig){"berlin", 1, 10, 9, true});
    put(w, "gig/c", (struct gig){"berlin", 1, 10, 0, false});
    put(w, "gig/d", (struct gig){"paris", 1, 10, 0, true});
    const char *page = world_query(w, "gig/by_city/berlin", "{\"limit\": 20}");
    assert_string_equal(page, "{\"rows\":[{\"id\":\"b\",\"value\":{\"free\":1}},"
                              "{\"id\":\"a\",\"value\":{\"free\":7}}],\"next\":null}");
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_open_gigs_of_a_city_are_listed_by_date),
    };
    return cmocka_run_group_tests_name("gig_index", tests, NULL, NULL);
}
