/* The built-in methods $history and $clear_history. See docs/reference/wire-protocol.md. */
#include "common/base/utf8.h"
#include "node/collections/entity/held_call.h"
#include "node/history/history_impl.h"

enum { DEFAULT_LIMIT = 100, FILTER_BYTES_MAX = 1024 };

struct request {
    struct history_filter filter;
    uint64_t limit, before;
    bool wants_state;
};

/* ---- the request ---- */

static bool is(struct troupe_bytes name, const char *text)
{
    return troupe_bytes_equal(name, troupe_bytes_of(text));
}

static bool read_member(struct json_scan *s, struct troupe_bytes name, struct arena *arena,
                        struct request *r)
{
    if (json_scan_null(s))
        return true;
    if (is(name, "limit"))
        return json_scan_uint(s, &r->limit) && r->limit <= ENTRIES_READ_MAX;
    if (is(name, "before"))
        return json_scan_uint(s, &r->before) && r->before <= ENTRY_SEQ_MAX;
    if (is(name, "state"))
        return json_scan_bool(s, &r->wants_state);
    struct troupe_bytes *text = is(name, "field")    ? &r->filter.field
                                : is(name, "method") ? &r->filter.method
                                : is(name, "trace")  ? &r->filter.trace
                                                     : NULL;
    return text != NULL && json_scan_string(s, arena, text) && text->len <= FILTER_BYTES_MAX;
}

/* Turns "profile.note" or "profile/note" into a JSON Pointer. */
static void put_pointer(struct json_text *path, struct troupe_bytes field)
{
    for (size_t start = 0, i = 0; i <= field.len; i++) {
        if (i < field.len && field.data[i] != '.' && field.data[i] != '/')
            continue;
        history_put_step(path, troupe_bytes(field.data + start, i - start));
        start = i + 1;
    }
}

static bool begins_trace_id(struct troupe_bytes text)
{
    size_t n = 0;
    while (n < text.len && text.data[n] != 0 &&
           strchr("0123456789abcdefABCDEF", text.data[n]) != NULL)
        n++;
    return n == text.len && n < TRACE_ID_BYTES;
}

/* Returns false after failing the call. */
static bool read_request(struct troupe_ctx *ctx, struct request *r)
{
    struct troupe_bytes text = message_payload(ctx->m), name;
    struct json_text path = {.arena = &ctx->es->scratch};
    struct json_scan s = json_scan(text);
    bool ok = true;
    *r = (struct request){.limit = DEFAULT_LIMIT, .before = ENTRY_SEQ_MAX};
    if (text.len > 0 && !json_scan_null(&s) && json_scan_enter(&s, '{')) {
        while (ok && json_scan_member(&s, path.arena, &name))
            ok = read_member(&s, name, path.arena, r);
    }
    if (r->filter.field.len > 0 && r->filter.field.data[0] != '/') {
        put_pointer(&path, r->filter.field);
        r->filter.field = troupe_bytes(path.data, path.len);
    }
    if (ok && json_scan_is_done(&s) && !path.is_full && begins_trace_id(r->filter.trace))
        return true;
    context__decline(
        ctx, TROUPE_INVALID_ARGUMENT,
        "expected an object with any of `limit` (at most 1,000), `before` (a change "
        "number), `field`, `method`, `trace` (up to 32 hex digits) and `state` (a boolean)");
    return false;
}

/* ---- the reply ---- */

/* Writes the matching records, and returns how many entries it has looked at. */
static size_t put_records(struct troupe_ctx *ctx, struct json_text *t, const struct request *r,
                          const struct page_result *page)
{
    struct history_record record;
    size_t i = 0;
    for (uint64_t n = 0; i < page->n && n < r->limit && ctx->status == TROUPE_OK; i++) {
        struct troupe_bytes text = page->entries[i].value;
        if (!utf8_is_valid(text) || !history_read_record(text, t->arena, &record)) {
            context__fail(ctx, TROUPE_DATA_LOSS, "the database has a damaged record of change %llu",
                          (unsigned long long)page->entries[i].seq);
        } else if (history_matches(&record, &r->filter, t->arena)) {
            json_text_put_comma(t);
            json_text_put(t, (const char *)text.data, text.len);
            n++;
        }
    }
    return i;
}

/* Code without a history does not say what is secret, so its state is not shown. */
static void put_status(const struct troupe_ctx *ctx, struct json_text *t, const struct request *r)
{
    const struct worker_history *options = history__options(ctx->kind);
    json_text_put_key(t, "newest");
    json_text_put_uint(t, history__next_change(ctx->e) - 1);
    json_text_put_key(t, "recording");
    json_text_put_literal(t, options == NULL ? "\"off\"" : "\"on\"");
    if (options == NULL || !r->wants_state)
        return;
    json_text_put_key(t, "has_collections");
    json_text_put_literal(t, ctx->kind->worker->kind.collections_n > 0 ? "true" : "false");
    json_text_put_key(t, "state");
    redact_put(t, &options->redact, REDACT_PLAIN, history__recorded_state(ctx->e->state));
}

/* The page is current, so the state and the newest number belong to it. */
static void reply(struct troupe_ctx *ctx, const struct entry_query *q,
                  const struct page_result *page)
{
    const struct collection *log = history__log(ctx->e);
    struct json_text t = {.arena = &ctx->es->scratch};
    struct request r;
    if (!read_request(ctx, &r))
        return;
    json_text_put_literal(&t, "{\"records\":[");
    size_t seen_n = put_records(ctx, &t, &r, page);
    bool has_more = seen_n < page->n || page->n == q->range.limit || page->truncated;
    json_text_put_literal(&t, "],\"next\":");
    if (has_more && seen_n > 0 && log != NULL && page->entries[seen_n - 1].seq > log->low)
        json_text_put_uint(&t, page->entries[seen_n - 1].seq);
    else
        json_text_put_literal(&t, "null");
    put_status(ctx, &t, &r);
    json_text_put_literal(&t, "}");
    if (t.is_full)
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "no memory for the reply: use a lower limit");
    else if (ctx->status == TROUPE_OK)
        troupe_reply(ctx, troupe_bytes(t.data, t.len));
}

/* ---- the methods ---- */

void history__run_read(struct troupe_ctx *ctx)
{
    INVARIANT(ctx->m->type == MESSAGE_REQUEST); /* node/routing has refused letters */
    struct request r;
    uint8_t key[ENTRY_SEQ_BYTES];
    struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    bool has_crashed = ctx->e->extra != NULL && ctx->e->extra->quarantines > 0;
    if (a != NULL && a->todo != 0) /* the history may explain why `start` fails */
        a->shows_history = ctx->e->stop_idle || has_crashed;
    if (read_request(ctx, &r)) {
        bool filters = r.filter.field.len + r.filter.method.len + r.filter.trace.len > 0;
        const struct entry_query q = {
            .name = troupe_bytes_of(HISTORY_COLLECTION),
            .is_log = true,
            .is_system = true,
            .range = {.before = entry_seq_key(r.before, key),
                      .limit = filters ? ENTRIES_READ_MAX : (uint32_t)r.limit,
                      .reverse = true}};
        held_call__read(ctx, q, reply);
    }
    held_call__conclude(ctx);
}

/* The outcome is not a change, which would create a missing entity. */
void history__run_clear(struct troupe_ctx *ctx)
{
    const struct collection *log = history__log(ctx->e);
    struct json_text t = {.arena = &ctx->es->scratch};
    json_text_put_literal(&t, "{\"removed\":");
    json_text_put_uint(&t, log == NULL ? 0 : log->next - log->low);
    json_text_put_literal(&t, "}");
    troupe_reply(ctx, troupe_bytes(t.data, t.len));
    if (history__clear(ctx->es, ctx->e))
        history__save(ctx->es, ctx->e, true);
    held_call__conclude(ctx);
}
