/* See entries.h. */
#include "node/workers/entity/entries.h"

#include <stdio.h>

#include "common/base/utf8.h"
#include "node/ops/entity/replace.h"
#include "node/workers/entity/announced.h"

void invocations__put_bounds(const struct worker_entity *a, struct json_text *t)
{
    const struct troupe_kind *def = &a->declared->kind;
    const char *comma = "", *offered = invocations__offered_bounds(a->e);
    json_text_put_literal(t, ",");
    if (offered != NULL) {
        json_text_put_literal(t, offered);
        return;
    }
    json_text_put_literal(t, "{");
    for (size_t i = 0; i < def->collections_n; i++) {
        struct troupe_bytes name = troupe_bytes_of(def->collections[i].name);
        const struct collection *c = collections_find(entity__collections(a->e), name, false);
        if (c == NULL || !collection_is_log(c))
            continue;
        json_text_put_literal(t, comma);
        json_text_put_string(t, name);
        json_text_put_literal(t, ":[");
        json_text_put_uint(t, c->low);
        json_text_put_literal(t, ",");
        json_text_put_uint(t, c->next);
        json_text_put_literal(t, "]");
        comma = ",";
    }
    json_text_put_literal(t, "}");
}

/* ---- arguments ---- */

struct arguments {
    struct json_scan *s;
    struct arena *arena;
    const struct troupe_collection *declared; /* NULL: the worker has no such collection */
    struct troupe_bytes name;
    uint8_t seqs[2][ENTRY_SEQ_BYTES];
    size_t seqs_n;
};

static bool read_name(struct arguments *args, const struct worker_entity *a)
{
    static const struct troupe_collection watchers = {.name = WATCHERS_TABLE};
    if (!json_scan_next(args->s, ']') || !json_scan_string(args->s, args->arena, &args->name))
        return false;
    args->declared = format_collection(&a->declared->kind, args->name);
    if (args->declared == NULL && troupe_bytes_equal(args->name, troupe_bytes_of(watchers.name)))
        args->declared = &watchers;
    return true;
}

/* Reads a key of the declared collection. null yields NULL data. */
static bool read_key(struct arguments *args, struct troupe_bytes *key)
{
    uint64_t seq;
    if (args->declared == NULL || !json_scan_next(args->s, ']'))
        return false;
    if (json_scan_null(args->s))
        return true;
    if (!args->declared->is_log)
        return json_scan_string(args->s, args->arena, key);
    if (!json_scan_uint(args->s, &seq))
        return false;
    *key = entry_seq_key(seq, args->seqs[args->seqs_n++]);
    return true;
}

static void explain(char why[WORKER_WHY_BYTES], const char *verb, struct troupe_bytes name,
                    const char *reason)
{
    snprintf(why, WORKER_WHY_BYTES, "cannot %s the collection '%.*s': %s", verb,
             (int)utf8_cut(name, COLLECTION_NAME_BYTES_MAX), (const char *)name.data, reason);
}

/* ---- writes ---- */

static bool read_write(struct arguments *args, const struct worker_entity *a, struct entry_write *w)
{
    if (!read_name(args, a))
        return false;
    w->name = args->name;
    w->is_log = args->declared != NULL && args->declared->is_log;
    if (w->op != ENTRY_CLEAR && (!read_key(args, &w->key) || w->key.data == NULL))
        return false;
    return w->op != ENTRY_PUT ||
           (json_scan_next(args->s, ']') && json_scan_value(args->s, &w->value));
}

int invocations__write_entry(struct troupe_ctx *ctx, const struct worker_entity *a,
                             enum entry_op op, struct json_scan *s, char why[WORKER_WHY_BYTES])
{
    struct arguments args = {.s = s, .arena = &ctx->es->scratch};
    struct entry_write w = {.op = op, .version = a->declared->kind.state_version};
    const char *reason;
    if (!read_write(&args, a, &w)) {
        s->failed = true;
        return TROUPE_EMALFORMED;
    }
    int rc = api__write_entry(ctx, &w, &reason);
    if (rc != 0)
        explain(why, "write", w.name, reason);
    return rc == TROUPE_EINVAL && !api__is_bad_key(ctx, &w) ? TROUPE_EMALFORMED : rc;
}

/* ---- reads ---- */

static bool waits(const struct entity *e, const struct entry_query *q)
{
    const struct worker_entity *a = e->state;
    return a->invocation.number == q->ids[0];
}

static void refuse(struct worker_entity *a, const struct entry_query *q, enum troupe_status status,
                   const char *reason)
{
    char why[WORKER_WHY_BYTES];
    explain(why, "read", q->name, reason);
    workers_answer(a->es->workers, &a->invocation, q->ids[1], node_error(status, why));
}

/* Returns false for an entry that is not JSON, such as one from a kind in C. */
static bool put_entry(struct json_text *t, const struct troupe_entry *entry)
{
    struct json_scan s = json_scan(entry->value);
    struct troupe_bytes value;
    if (!utf8_is_valid(entry->value) || !json_scan_value(&s, &value) || !json_scan_is_done(&s) ||
        (entry->seq == 0 && !utf8_is_valid(entry->key)))
        return false;
    json_text_put_literal(t, "[");
    if (entry->seq != 0)
        json_text_put_uint(t, entry->seq);
    else
        json_text_put_string(t, entry->key);
    json_text_put_literal(t, ",");
    json_text_put(t, (const char *)value.data, value.len);
    json_text_put_literal(t, ",");
    json_text_put_uint(t, entry->version);
    json_text_put_literal(t, "]");
    return true;
}

static void deliver(struct entities *es, struct entity *e, const struct entry_query *q,
                    const struct entry_answer *answer)
{
    struct worker_entity *a = e->state;
    struct json_text t = {.arena = &es->scratch};
    bool is_json = true;
    INVARIANT(es->callbacks == 0);
    json_text_put_literal(&t, "{\"entries\":[");
    for (size_t i = 0; is_json && i < answer->page.n; i++) {
        json_text_put_literal(&t, i == 0 ? "" : ",");
        is_json = put_entry(&t, &answer->page.entries[i]);
    }
    json_text_put_literal(&t, answer->page.truncated ? "],\"truncated\":true}" : "]}");
    if (answer->status != TROUPE_OK)
        refuse(a, q, answer->status, answer->why);
    else if (!is_json)
        refuse(a, q, TROUPE_DATA_LOSS, "a saved entry is not JSON");
    else if (t.is_full)
        refuse(a, q, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory");
    else
        workers_answer(es->workers, &a->invocation, q->ids[1],
                       (struct rpc_error){.text = troupe_bytes(t.data, t.len)});
    arena_rewind(&es->scratch);
}

/* Reads `name, key` or `name, after, before, limit, reverse`. */
static bool read_query(struct arguments *args, const struct worker_entity *a, struct entry_query *q)
{
    struct troupe_bytes first = {0};
    uint64_t limit;
    if (!read_name(args, a) || !read_key(args, &first))
        return false;
    q->name = args->name;
    q->is_log = args->declared->is_log;
    struct json_scan ahead = *args->s;
    if (!json_scan_next(&ahead, ']')) {
        q->key = first;
        return first.data != NULL;
    }
    q->range.after = first;
    if (!read_key(args, &q->range.before) || !json_scan_next(args->s, ']') ||
        !json_scan_uint(args->s, &limit))
        return false;
    q->range.limit = limit < UINT32_MAX ? (uint32_t)limit : UINT32_MAX;
    return json_scan_next(args->s, ']') && json_scan_bool(args->s, &q->range.reverse);
}

bool invocations__reads(void *entities, struct invocation *r, uint64_t number, struct json_scan *s)
{
    static const struct entry_reader reader = {.uses_cache = true, .waits = waits, .done = deliver};
    struct worker_entity *a = LIST_ENTRY(r, struct worker_entity, invocation);
    struct entry_query q = {.reader = &reader, .ids = {r->number, number}};
    struct arena arena;
    const char *why;
    arena_init(&arena, 0, 0);
    struct arguments args = {.s = s, .arena = &arena};
    bool is_valid = read_query(&args, a, &q);
    if (invocations__offered_bounds(a->e) != NULL) { /* an import replaces the current entries */
        q.key = troupe_bytes(NULL, 0);
        q.range.limit = 0;
    }
    int rc = is_valid ? entries__read(entities, a->e, &q, &why) : 0;
    if (rc != 0)
        refuse(a, &q, rc == TROUPE_EINVAL ? TROUPE_INVALID_ARGUMENT : TROUPE_RESOURCE_EXHAUSTED,
               why);
    arena_close(&arena);
    return is_valid;
}
