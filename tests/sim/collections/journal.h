/* A test cluster with the kind `journal`: a log `lines`, a table `tags`, and a state that counts
 * the appended lines. */
#ifndef TROUPE_TESTS_SIM_COLLECTIONS_JOURNAL_H
#define TROUPE_TESTS_SIM_COLLECTIONS_JOURNAL_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "node/collections/entity/entries.h"
#include "sdk/testkit/cluster/testcluster.h"

enum { JOURNAL_SAY, JOURNAL_LINES, JOURNAL_TAGS, JOURNAL_RUN, JOURNAL_PEEK };
enum { JOURNAL_CALL_MS = 30000 };

static struct testcluster t;
/* The body of the methods `run` and `peek`. */
static enum troupe_outcome (*journal_body)(struct troupe_ctx *ctx);
/* If set, it gets the results of reads. */
static enum troupe_outcome (*journal_reader)(struct troupe_ctx *ctx,
                                             const struct troupe_info *info);

static inline int journal_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new,
                                void **state)
{
    assert_int_equal(troupe_entry_append(ctx, "lines", saved, NULL), TROUPE_EINVAL);
    *state = calloc(1, sizeof(uint32_t));
    if (*state != NULL && !is_new)
        memcpy(*state, saved.data, sizeof(uint32_t));
    return 0;
}

static inline int journal_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    memcpy(troupe_buffer_add(out, sizeof(uint32_t)), state, sizeof(uint32_t));
    return 0;
}

static inline void journal_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)reason;
    free(state);
}

static inline enum troupe_outcome journal_call(struct troupe_ctx *ctx, void *state, size_t method,
                                               struct troupe_bytes payload)
{
    const struct troupe_range all = {.limit = 20};
    if (method >= JOURNAL_RUN)
        return journal_body(ctx);
    if (method == JOURNAL_SAY) {
        assert_int_equal(troupe_entry_append(ctx, "lines", payload, NULL), 0);
        ++*(uint32_t *)state;
        return TROUPE_DURABLE;
    }
    const char *name = method == JOURNAL_LINES ? "lines" : "tags";
    assert_int_equal(troupe_entries_read(ctx, name, &all, troupe_reply_later(ctx)), 0);
    return TROUPE_UNCHANGED;
}

/* Replies with the state's count and the first byte of each value, as in "2:ab". */
static inline enum troupe_outcome journal_info(struct troupe_ctx *ctx, void *state,
                                               const struct troupe_info *info)
{
    char text[64] = {0};
    int len = snprintf(text, sizeof text, "%u%c", *(uint32_t *)state, info->truncated ? '+' : ':');
    if (info->type == TROUPE_INFO_TAKEN)
        return TROUPE_UNCHANGED;
    assert_int_equal(info->type, TROUPE_INFO_ENTRIES);
    if (journal_reader != NULL)
        return journal_reader(ctx, info);
    for (size_t i = 0; i < info->entries_n; i++)
        text[len++] = (char)info->entries[i].value.data[0];
    if (info->status == TROUPE_OK)
        troupe_reply_to(ctx, info->tag, troupe_bytes_of(text));
    else
        troupe_fail_to(ctx, info->tag, info->status, "the read failed");
    return TROUPE_UNCHANGED;
}

static inline int set_up(void **state)
{
    static const struct troupe_method methods[] = {
        {.name = "say"},
        {.name = "lines", .flags = TROUPE_METHOD_READ},
        {.name = "tags", .flags = TROUPE_METHOD_READ},
        {.name = "run"},
        {.name = "peek", .flags = TROUPE_METHOD_READ},
    };
    static const struct troupe_collection collections[] = {{.name = "lines", .is_log = true},
                                                           {.name = "tags"}};
    static const struct troupe_kind kind = {
        .name = "journal",
        .methods = methods,
        .methods_n = 5,
        .start = journal_start,
        .call = journal_call,
        .info = journal_info,
        .save = journal_save,
        .stop = journal_stop,
        .collections = collections,
        .collections_n = 2,
    };
    static const struct troupe_kind *const kinds[] = {&kind};
    (void)state;
    testcluster_open(&t, kinds, 1);
    t.trace = getenv("TROUPE_SIM_LOG") != NULL;
    testcluster_start(&t, 0);
    testcluster_run(&t, 15000);
    return 0;
}

static inline int tear_down(void **state)
{
    (void)state;
    testcluster_close(&t);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static inline uint32_t live_node(void)
{
    return t.nodes[0].rt == NULL;
}

static inline struct testcluster_answer call(const char *method, const char *payload)
{
    return testcluster_call(&t, live_node(), "journal", "a", method, troupe_bytes_of(payload), 0,
                            JOURNAL_CALL_MS);
}

static inline void say(const char *line)
{
    assert_int_equal(call("say", line).status, TROUPE_OK);
}

static inline enum troupe_status run(enum troupe_outcome (*body)(struct troupe_ctx *ctx))
{
    journal_body = body;
    return call("run", "").status;
}

/* Returns the reply of `lines` or `tags`, or the name of the status. */
static inline const char *list(const char *name)
{
    static char text[64];
    struct testcluster_answer a = call(name, "");
    if (a.status != TROUPE_OK)
        return troupe_status_name(a.status);
    snprintf(text, sizeof text, "%.*s", (int)a.payload.len, (const char *)a.payload.data);
    return text;
}

static inline enum troupe_outcome stops(struct troupe_ctx *ctx)
{
    (void)ctx;
    return TROUPE_STOP;
}

static inline void unload(void)
{
    assert_int_equal(run(stops), TROUPE_OK);
    testcluster_run(&t, 100);
}

static inline struct entry_figures figures(void)
{
    struct runtime_stats stats;
    testcluster_stats(&t, live_node(), &stats);
    return stats.entries;
}

#endif
