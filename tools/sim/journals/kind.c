/* The journal as a kind in C. A read is checked when its result arrives, after the reply. */
#include "common/base/invariant.h"
#include "tools/sim/journals/journals_impl.h"

static const struct troupe_collection collections[JOURNAL_COLLECTIONS] = {
    [JOURNAL_TABLE] = {.name = "table"},
    [JOURNAL_LOG] = {.name = "log", .is_log = true},
};

union tag {
    struct journal_range range;
    uint64_t number;
};

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx;
    (void)is_new;
    struct journal_state *s = *state = malloc(sizeof *s);
    INVARIANT(s != NULL);
    *s = journal_unpack(saved);
    return 0;
}

static int read_range(struct troupe_ctx *ctx, union tag tag)
{
    uint8_t after[ENTRY_SEQ_BYTES], before[ENTRY_SEQ_BYTES];
    struct journal_range r = tag.range;
    struct troupe_range range = {journal_key(r.collection, r.after, after),
                                 journal_key(r.collection, r.before, before), r.limit, r.reverse};
    return troupe_entries_read(ctx, collections[r.collection].name, &range, tag.number);
}

static int take_step(struct troupe_ctx *ctx, struct journal_step step)
{
    const char *name = collections[step.collection].name;
    uint8_t room[ENTRY_SEQ_BYTES];
    struct troupe_bytes key = journal_key(step.collection, step.key, room);
    union tag tag = {step.range};
    char value[16];
    switch (step.op) {
    case STEP_PUT:
        snprintf(value, sizeof value, "%u", step.value);
        if (step.collection == JOURNAL_LOG && step.key == troupe_entries_next(ctx, name))
            return troupe_entry_append(ctx, name, troupe_bytes_of(value), NULL);
        return troupe_entry_put(ctx, name, key, troupe_bytes_of(value));
    case STEP_REMOVE:
        return troupe_entry_delete(ctx, name, key);
    case STEP_TRIM:
        return troupe_entries_trim(ctx, name, step.key);
    case STEP_CLEAR:
        return troupe_entries_clear(ctx, name);
    case STEP_READ:
        break;
    }
    return step.range.exact ? troupe_entry_get(ctx, name, key, tag.number) : read_range(ctx, tag);
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    struct journal_state *kept = state, s = *kept;
    struct journal_request r;
    INVARIANT(payload.len == sizeof r);
    memcpy(&r, payload.data, sizeof r);
    struct dice dice = {r.seed};
    for (uint32_t i = 0; i <= r.seed % JOURNAL_STEPS_MAX; i++) {
        int rc = take_step(ctx, journal_step(&s, &dice, method == JOURNAL_LOOK));
        if (rc != 0)
            return troupe_fail(ctx,
                               rc == TROUPE_EVERSION ? TROUPE_UNAVAILABLE : TROUPE_INVALID_ARGUMENT,
                               "step %u: %s", i, troupe_error_text(rc));
    }
    if (method == JOURNAL_LOOK)
        return TROUPE_UNCHANGED;
    if (r.end == END_REFUSE)
        return troupe_fail(ctx, TROUPE_ALREADY_EXISTS, "refused on request");
    journal_take_token(&s, &r);
    *kept = r.end == END_DELETE ? (struct journal_state){0} : s;
    if (r.end == END_CRASH)
        return troupe_crash(ctx, "crashed on request");
    if (r.end == END_DELETE)
        return TROUPE_DELETE;
    return (method == JOURNAL_JOT ? TROUPE_DIRTY : TROUPE_DURABLE) |
           (r.end == END_STOP ? TROUPE_STOP : 0);
}

static enum troupe_outcome take_entries(struct troupe_ctx *ctx, void *state,
                                        const struct troupe_info *info)
{
    struct journal_entry entries[JOURNAL_KEYS + 1];
    union tag tag = {.number = info->tag};
    if (info->type != TROUPE_INFO_ENTRIES || info->status == TROUPE_UNAVAILABLE)
        return TROUPE_UNCHANGED;
    INVARIANT(info->status == TROUPE_OK && info->entries_n <= JOURNAL_KEYS + 1);
    for (size_t i = 0; i < info->entries_n; i++)
        entries[i] =
            journal_entry(tag.range.collection, info->entries[i].key, info->entries[i].value);
    journals__check_read(troupe_self_id_text(ctx), state, tag.range, entries, info->entries_n);
    journals__check_caches(ctx, state);
    return TROUPE_UNCHANGED;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    uint8_t *room = troupe_buffer_add(out, sizeof(struct journal_state));
    if (room == NULL)
        return -1;
    memcpy(room, state, sizeof(struct journal_state));
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx;
    (void)reason;
    free(state);
}

static const struct troupe_method methods[JOURNAL_METHODS] = {
    [JOURNAL_LOOK] = {.name = "look", .flags = TROUPE_METHOD_READ},
    [JOURNAL_JOT] = {.name = "jot"},
    [JOURNAL_WRITE] = {.name = "write", .flags = TROUPE_METHOD_DURABLE},
};

const struct troupe_kind journal_kind = {
    .name = "journal",
    .methods = methods,
    .methods_n = JOURNAL_METHODS,
    .options = {.idle_timeout_ms = 5000, .persist_interval_ms = 2000},
    .start = start,
    .call = call,
    .info = take_entries,
    .save = save,
    .stop = stop,
    .collections = collections,
    .collections_n = JOURNAL_COLLECTIONS,
};
