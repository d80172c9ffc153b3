/* $entries, a method of every entity: lists its collections, or reads one page of entries. See
 * docs/reference/wire-protocol.md. */
#include "node/ops/entity/entries_call.h"

#include "common/base/utf8.h"
#include "node/collections/entity/api.h"
#include "node/collections/entity/held_call.h"
#include "node/entities/format/format.h"
#include "node/ops/entity/entry_form.h"
#include "proto/json/scan.h"

enum { DEFAULT_LIMIT = 100, REPLY_BYTES = 6 << 20 /* ends a page; JSON can exceed saved values */ };

struct request {
    struct troupe_bytes name;          /* NULL data: list the collections */
    struct troupe_bytes after, before; /* as JSON; NULL data: no bound */
    uint64_t limit;
    bool reverse;
};

/* ---- replies ---- */

static void reply(struct troupe_ctx *ctx, const struct json_text *t)
{
    if (t->is_full)
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "no memory for the reply: use a lower limit");
    else
        troupe_reply(ctx, troupe_bytes(t->data, t->len));
}

static void put_collection(struct json_text *t, const struct collection *c)
{
    entry_form_put_collection(t, &(struct section_collection){.name = troupe_bytes_of(c->name),
                                                              .number = c->number,
                                                              .head = c->head,
                                                              .low = c->low,
                                                              .next = c->next});
}

static void put_undeclared(struct json_text *t, const struct troupe_kind *def,
                           const struct collections *cs)
{
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        const struct collection *c = collection_at(l);
        if (!c->hidden && format_collection(def, troupe_bytes_of(c->name)) == NULL)
            put_collection(t, c);
    }
}

static void reply_list(struct troupe_ctx *ctx)
{
    const struct troupe_kind *def = kind_declared(ctx->kind);
    const struct collections *cs = entity__collections(ctx->e);
    struct json_text t = {.arena = &ctx->es->scratch};
    json_text_put_literal(&t, "{\"collections\":[");
    for (size_t i = 0; i < def->collections_n; i++) {
        const struct section_collection empty = {.name = troupe_bytes_of(def->collections[i].name),
                                                 .low = 1,
                                                 .next = def->collections[i].is_log};
        const struct collection *c = collections_find(cs, empty.name, false);
        if (c != NULL)
            put_collection(&t, c);
        else
            entry_form_put_collection(&t, &empty);
    }
    if (cs != NULL)
        put_undeclared(&t, def, cs);
    json_text_put_literal(&t, "]}");
    reply(ctx, &t);
}

static void reply_page(struct troupe_ctx *ctx, const struct entry_query *q,
                       const struct page_result *page)
{
    const struct collection *c = collections_find(entity__collections(ctx->e), q->name, false);
    const ProtobufCMessageDescriptor *type = ctx->kind->format->entry_type(ctx->kind, q->name);
    struct json_text t = {.arena = &ctx->es->scratch};
    size_t n = 0;
    json_text_put_literal(&t, "{\"entries\":[");
    for (; n < page->n && t.len < REPLY_BYTES; n++) {
        if (!q->is_log && !utf8_is_valid(page->entries[n].key)) {
            context__fail(ctx, TROUPE_DATA_LOSS, "the database has a key that is not UTF-8");
            return;
        }
        entry_form_put_entry(&t, ctx->kind, type, &page->entries[n]);
    }
    json_text_put_literal(&t, "]");
    entry_form_put_revision(&t, c == NULL ? 0 : c->number, c == NULL ? 0 : c->head);
    json_text_put_literal(&t, ",\"truncated\":");
    json_text_put_literal(&t, page->truncated || n < page->n ? "true}" : "false}");
    reply(ctx, &t);
}

/* ---- the request ---- */

static bool is(struct troupe_bytes name, const char *text)
{
    return troupe_bytes_equal(name, troupe_bytes_of(text));
}

static bool read_member(struct json_scan *s, struct arena *arena, struct request *r)
{
    struct troupe_bytes name;
    if (!json_scan_name(s, &name))
        return false;
    if (json_scan_null(s))
        return true;
    if (is(name, "name"))
        return json_scan_string(s, arena, &r->name) && collection_name_is_valid(r->name);
    if (is(name, "after") || is(name, "before"))
        return json_scan_value(s, is(name, "after") ? &r->after : &r->before);
    if (is(name, "limit"))
        return json_scan_uint(s, &r->limit) && r->limit <= ENTRIES_READ_MAX;
    return is(name, "reverse") && json_scan_bool(s, &r->reverse);
}

static bool read_request(struct troupe_bytes text, struct arena *arena, struct request *r)
{
    struct json_scan s = json_scan(text);
    if (text.len == 0 || json_scan_null(&s))
        return json_scan_is_done(&s);
    bool ok = json_scan_enter(&s, '{');
    while (ok && json_scan_next(&s, '}'))
        ok = read_member(&s, arena, r);
    return ok && json_scan_is_done(&s);
}

/* Accepts a sequence number as a string too, so a caller need not know the collection's type. */
static bool read_bound(struct troupe_ctx *ctx, struct troupe_bytes json, bool is_log,
                       struct troupe_bytes *key)
{
    struct json_scan s = json_scan(json);
    uint64_t seq;
    if (json.data == NULL)
        return true;
    bool is_string = json_scan_string(&s, &ctx->es->scratch, key);
    if (!is_log)
        return is_string && key->len <= ENTRY_KEY_BYTES_MAX;
    s = json_scan(is_string ? *key : json);
    if (!json_scan_uint(&s, &seq) || !json_scan_is_done(&s))
        return false;
    *key = troupe_seq_key(ctx, seq);
    return true;
}

static void read_page(struct troupe_ctx *ctx, const struct request *r)
{
    const struct collection *c = collections_find(entity__collections(ctx->e), r->name, false);
    const struct troupe_collection *declared = format_collection(kind_declared(ctx->kind), r->name);
    if (c == NULL && declared == NULL) {
        context__fail(ctx, TROUPE_NOT_FOUND,
                      "%s has no collection '%.*s'; `troupe get --collections` lists them",
                      entity__name(ctx->es, ctx->e), (int)r->name.len, (const char *)r->name.data);
        return;
    }
    struct entry_query q = {.name = r->name,
                            .is_log = c != NULL ? collection_is_log(c) : declared->is_log,
                            .range = {.limit = (uint32_t)r->limit, .reverse = r->reverse}};
    if (read_bound(ctx, r->after, q.is_log, &q.range.after) &&
        read_bound(ctx, r->before, q.is_log, &q.range.before))
        held_call__read(ctx, q, reply_page);
    else
        context__fail(ctx, TROUPE_INVALID_ARGUMENT, "`after` and `before` must be %s",
                      q.is_log ? "sequence numbers" : "strings of at most 512 bytes");
}

void entries_call__run(struct troupe_ctx *ctx)
{
    INVARIANT(ctx->m->type == MESSAGE_REQUEST); /* node/routing has refused letters */
    struct request r = {.limit = DEFAULT_LIMIT};
    if (!read_request(message_payload(ctx->m), &ctx->es->scratch, &r))
        context__fail(
            ctx, TROUPE_INVALID_ARGUMENT,
            "expected {}, or an object with a collection's `name` and optionally `after`, "
            "`before`, `limit` (at most 1,000) and `reverse`");
    else if (r.name.data == NULL)
        reply_list(ctx);
    else
        read_page(ctx, &r);
    held_call__conclude(ctx);
}
