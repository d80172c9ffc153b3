/* See entries.h. */
#include "node/collections/entity/api.h"

static int refuse(int rc, const char *text, const char **why)
{
    *why = text;
    return rc;
}

static int check_callback(const struct troupe_ctx *ctx, const char **why)
{
    const struct message *m = ctx->m;
    if (!ctx->callable || ctx->barred != 0 || ctx->e->phase != ENTITY_ACTIVE)
        return refuse(TROUPE_EINVAL, "this callback cannot write entries; use a method", why);
    if (m != NULL && !method_is_built_in(m->method) &&
        (ctx->kind->def->methods[m->method].flags & TROUPE_METHOD_READ) != 0)
        return refuse(TROUPE_EINVAL, "a read method cannot write entries", why);
    if (ctx->e->table_backed)
        return refuse(TROUPE_EINVAL, "an entity that SQL tables keep cannot have entries", why);
    return 0;
}

/* Checks a write with a key. c is NULL if the collection does not exist yet. */
static int check_write(const struct entry_write *w, const struct collection *c, const char **why)
{
    int rc = entries__check_key(w->key, w->is_log, why);
    if (rc != 0)
        return rc;
    if (c != NULL && collection_is_log(c) != w->is_log)
        return refuse(TROUPE_EINVAL, ENTRIES_OTHER_TYPE, why);
    if (w->value.len > ENTRY_VALUE_BYTES_MAX)
        return refuse(TROUPE_ELIMIT, "a value is limited to 1 MiB", why);
    uint64_t seq = entry_key_seq(w->key);
    if (w->op == ENTRY_PUT && w->is_log &&
        (c == NULL ? seq != 1 : seq < c->low || seq > c->next || seq > ENTRY_SEQ_MAX))
        return refuse(TROUPE_EINVAL, "the sequence number is trimmed, or past the log's end", why);
    return 0;
}

bool api__is_bad_key(const struct troupe_ctx *ctx, const struct entry_write *w)
{
    const struct collection *c = collections_find(entity__collections(ctx->e), w->name, false);
    const char *why;
    return check_callback(ctx, &why) == 0 && (w->op == ENTRY_PUT || w->op == ENTRY_REMOVE) &&
           (c == NULL || collection_is_log(c) == w->is_log);
}

static bool has_effect(const struct entry_write *w, const struct collection *c)
{
    uint64_t seq = entry_key_seq(w->key);
    if (c == NULL || w->op == ENTRY_PUT)
        return w->op == ENTRY_PUT;
    if (w->op == ENTRY_CLEAR || !w->is_log)
        return true;
    return w->op == ENTRY_TRIM ? seq > c->low : seq >= c->low && seq < c->next;
}

static int write_key(struct troupe_ctx *ctx, struct collections *cs, struct collection *c,
                     const struct entry_write *w, const char **why)
{
    bool is_new = c == NULL;
    *why = "an entity is limited to 16 collections, including undeclared ones that have entries";
    int rc = is_new ? collections_add(cs, w->name, false, w->is_log, troupe_random(ctx), &c) : 0;
    if (rc != 0)
        return rc;
    const struct section_change change = {
        .version = w->version, .removed = w->op == ENTRY_REMOVE, .key = w->key, .value = w->value};
    *why = "a call can write 8 MiB of entries, and an entity can have 13 MiB unsaved, counting 64 "
           "more bytes for each; write fewer at once, or retry when the database has caught up";
    rc = collections_write(cs, c, &change);
    if (rc != 0 && is_new)
        collections_drop(cs, c);
    return rc;
}

static int stage(struct troupe_ctx *ctx, struct collection *c, const struct entry_write *w,
                 const char **why)
{
    struct collections *cs = entity__extra(ctx->e) == NULL ? NULL : entries__stage(ctx);
    if (cs == NULL)
        return TROUPE_ENOMEM;
    if (w->op == ENTRY_PUT || w->op == ENTRY_REMOVE)
        return write_key(ctx, cs, c, w, why);
    uint64_t before = w->op == ENTRY_TRIM ? entry_key_seq(w->key) : c->next;
    if (w->is_log && collection_is_log(c))
        collection_set_bounds(c, before < c->next ? before : c->next, c->next);
    else
        collections_drop(cs, c);
    return 0;
}

int api__write_entry(struct troupe_ctx *ctx, const struct entry_write *w, const char **why)
{
    struct collection *c = collections_find(entity__collections(ctx->e), w->name, false);
    bool wrote = ctx->wrote;
    if (w->op == ENTRY_TRIM && !w->is_log)
        return refuse(TROUPE_EINVAL, "only a log can be trimmed", why);
    int rc = check_callback(ctx, why);
    if (rc == 0 && w->op != ENTRY_CLEAR)
        rc = check_write(w, c, why);
    if (rc != 0 || !has_effect(w, c))
        return rc;
    rc = stage(ctx, c, w, why);
    if (rc != 0 && !wrote)
        entries__undo(ctx);
    return rc == TROUPE_ENOMEM ? refuse(rc, "the node is out of memory", why) : rc;
}
