/* Test helpers for the kind `pin`, whose state is a text. Its index has a row for each letter, and
 * fails for a '!'. The release NEW ignores that character. */
#ifndef TROUPE_TESTS_SIM_INDEXES_PINS_H
#define TROUPE_TESTS_SIM_INDEXES_PINS_H

#include "tests/sim/indexes/stored_index.h"

enum release { INDEXED, PLAIN, NEW, REGROUPED, RELEASES };
static struct troupe_kind pin_kinds[RELEASES];
#define SCENARIOS_KINDS &pin_kinds[INDEXED]
#include "tests/sim/fixtures/scenarios.h"

enum { PUT, SOON, LEND, ERASE, GET, PAIR, REMIND, METHODS, TEXT_BYTES = 32 };

static unsigned starts_n, reminded_n;

static int pin_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    starts_n++;
    if (troupe_bytes_equal(saved, troupe_bytes_of("broken")))
        return 1;
    *state = calloc(1, TEXT_BYTES);
    if (saved.len > 0)
        memcpy(*state, saved.data, saved.len);
    *strchrnul(*state, '.') = '\0'; /* what follows a dot does not survive a start */
    return 0;
}

static void pin_set(void *state, struct troupe_bytes text)
{
    snprintf(state, TEXT_BYTES, "%.*s", (int)text.len, (const char *)text.data);
}

/* `pair` takes the first letter, and gives the rest to the pin of that name, in one transaction. */
static enum troupe_outcome pin_call(struct troupe_ctx *ctx, void *state, size_t method,
                                    struct troupe_bytes text)
{
    static const enum troupe_outcome outcomes[METHODS] = {[PUT] = TROUPE_DURABLE,
                                                          [SOON] = TROUPE_DIRTY,
                                                          [LEND] = TROUPE_TRANSIENT,
                                                          [ERASE] = TROUPE_DELETE,
                                                          [PAIR] = TROUPE_DURABLE};
    if (method == PUT && troupe_bytes_equal(text, troupe_bytes_of("?")))
        return troupe_fail(ctx, TROUPE_ABORTED, "refused");
    if (method == PAIR) {
        assert_int_equal(troupe_also(ctx, "pin", troupe_bytes(text.data, 1), "put",
                                     troupe_bytes(text.data + 1, text.len - 1)),
                         0);
        text.len = 1;
    }
    if (method == REMIND)
        assert_int_equal(troupe_remind(ctx, "put", troupe_now_ms(ctx) + 100, 0, 0, text), 0);
    else if (method != GET)
        pin_set(state, text);
    troupe_reply(ctx, troupe_bytes_of(state));
    return outcomes[method];
}

static enum troupe_outcome pin_info(struct troupe_ctx *ctx, void *state,
                                    const struct troupe_info *info)
{
    if (info->type != TROUPE_INFO_REMINDER)
        return TROUPE_UNCHANGED;
    reminded_n++;
    pin_set(state, info->payload);
    return TROUPE_DIRTY;
}

static int pin_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    if (strlen(state) > 0)
        memcpy(troupe_buffer_add(out, strlen(state)), state, strlen(state));
    return 0;
}

static void pin_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static int lenient_rows(struct troupe_ctx *ctx, const void *state)
{
    for (const char *c = state; *c != '\0'; c++)
        troupe_index_add(ctx, troupe_bytes(c, *c >= 'a'), NULL, 0, NULL);
    return 0;
}

static int strict_rows(struct troupe_ctx *ctx, const void *state)
{
    return lenient_rows(ctx, state) + (strchr(state, '!') != NULL);
}

static const struct troupe_index pin_indexes[RELEASES] = {
    [INDEXED] = {.name = "by_letter", .by = "letters", .rows = strict_rows},
    [NEW] = {.name = "by_letter", .by = "letters", .version = 1, .rows = lenient_rows},
    [REGROUPED] = {.name = "by_letter", .by = "characters", .rows = strict_rows},
};

static int define_pins(void **state)
{
    static const struct troupe_method methods[METHODS] = {
        {.name = "put"},
        {.name = "soon"},
        {.name = "lend"},
        {.name = "erase"},
        {.name = "get", .flags = TROUPE_METHOD_READ},
        {.name = "pair", .flags = TROUPE_METHOD_TRANSACTION | TROUPE_METHOD_DURABLE},
        {.name = "remind"},
    };
    for (int r = 0; r < RELEASES; r++)
        pin_kinds[r] = (struct troupe_kind){.name = "pin",
                                            .methods = methods,
                                            .methods_n = METHODS,
                                            .start = pin_start,
                                            .call = pin_call,
                                            .info = pin_info,
                                            .save = pin_save,
                                            .stop = pin_stop,
                                            .indexes = r == PLAIN ? NULL : &pin_indexes[r],
                                            .indexes_n = r != PLAIN};
    return 0;
}

/* Starts or restarts node n. */
static inline void deploy(uint32_t n, enum release release)
{
    static const struct troupe_kind *kinds[RELEASES];
    if (!is_down(&t, n))
        testcluster_stop(&t, n);
    assert_true(testcluster_until(&t, is_down, n, 30000));
    kinds[release] = &pin_kinds[release];
    t.warm_off = true;
    t.nodes[n].kinds = &kinds[release];
    t.nodes[n].kinds_n = 1;
    start_node(n);
}

static inline const struct stored_index *letters(void)
{
    return stored_index(&t, "pin", &pin_indexes[INDEXED]);
}

static inline bool is_complete(struct testcluster *tc, uint32_t n)
{
    return !letters()->incomplete;
}

static inline bool is_ready(struct testcluster *tc, uint32_t n)
{
    return !letters()->incomplete && !letters()->stale;
}

static inline struct testcluster_answer try_pin(const char *id, const char *method,
                                                const char *text)
{
    return testcluster_call(&t, 0, "pin", id, method, troupe_bytes_of(text), 0, 9000);
}

#define pin(id, method, text)    assert_int_equal(try_pin(id, method, text).status, TROUPE_OK)
#define assert_letters(expected) assert_string_equal(letters()->text, expected)
#define await_ready()            assert_true(testcluster_until(&t, is_ready, 0, 20000))

#endif
