/* See import_entries.h. */
#include "node/ops/entity/import_entries.h"

#include "node/collections/entity/api.h"
#include "node/entities/format/format.h"
#include "proto/json/json.h"
#include "proto/json/text.h"
#include "proto/pack.h"
#include "proto/unpack.h"

static struct troupe_bytes bytes_of(ProtobufCBinaryData data)
{
    return troupe_bytes(data.data, data.len);
}

static bool refuse(struct troupe_ctx *ctx, enum troupe_status status, const char *why)
{
    context__fail(ctx, status, "%s", why);
    return false;
}

/* ---- validation ---- */

/* Returns NULL, or what is wrong with the value. */
static const char *convert_value(struct troupe_ctx *ctx, const ProtobufCMessageDescriptor *type,
                                 Troupe__Rpc__ImportEntry *entry, char why[JSON_WHY_BYTES])
{
    struct troupe_bytes value = bytes_of(entry->value);
    ProtobufCMessage *message;
    if (!entry->is_saved || ctx->kind->format->saves_json) {
        if (type == NULL)
            return "the kind declares no type for the value; provide \"saved\" instead";
        if (value.len == 0)
            return "the value must be JSON";
        if (format_pack(&ctx->es->scratch, type, value, &value, why) != 0)
            return why;
    } else if (type != NULL && entry->version_1 - 1 == ctx->kind->def->state_version &&
               unpack_message(&ctx->es->scratch, type, value, &message) != 0) {
        return "the saved value does not have the collection's type";
    }
    entry->value = pack_binary(value);
    return value.len > ENTRY_VALUE_BYTES_MAX ? "a value is limited to 1 MiB" : NULL;
}

static bool check_entry(struct troupe_ctx *ctx, const Troupe__Rpc__ImportCollection *c,
                        Troupe__Rpc__ImportEntry *entry)
{
    char text[JSON_WHY_BYTES], name[128];
    const struct kind *k = ctx->kind;
    const char *why;
    struct troupe_bytes key = bytes_of(entry->key);
    uint64_t seq = entry_key_seq(key);
    if (entries__check_key(key, c->next != 0, &why) != 0)
        return refuse(ctx, TROUPE_INVALID_ARGUMENT, why);
    if (c->next != 0 && (seq < c->first || seq >= c->next))
        why = "the sequence number must be at least \"first\" and below \"next\"";
    else if (entry->version_1 - 1 > k->format->version_max(k))
        why = "its version is newer than that of the kind; upgrade the kind on all nodes first";
    else
        why = convert_value(ctx, k->format->entry_type(k, troupe_bytes_of(c->name)), entry, text);
    if (why == NULL)
        return true;
    name_escape(key, name, sizeof name);
    if (c->next != 0)
        context__fail(ctx, TROUPE_INVALID_ARGUMENT, "entry %llu of '%s': %s",
                      (unsigned long long)seq, c->name, why);
    else
        context__fail(ctx, TROUPE_INVALID_ARGUMENT, "entry '%s' of '%s': %s", name, c->name, why);
    return false;
}

static bool check_collection(struct troupe_ctx *ctx, const Troupe__Rpc__ImportEntries *part,
                             size_t at)
{
    const Troupe__Rpc__ImportCollection *c = part->collections[at];
    const char *why = NULL;
    if (!collection_name_is_valid(troupe_bytes_of(c->name)))
        return refuse(ctx, TROUPE_INVALID_ARGUMENT,
                      "a collection's name must have 1 to 63 bytes of UTF-8");
    const struct troupe_collection *declared =
        format_collection(kind_declared(ctx->kind), troupe_bytes_of(c->name));
    if (declared == NULL && !c->may_be_undeclared)
        why = "is not declared by the kind; see `troupe methods`";
    else if (declared != NULL && declared->is_log != (c->next != 0))
        why = declared->is_log ? "is a log, so its entries need \"seq\""
                               : "is a table, so its entries need \"key\"";
    else if (c->first > c->next || (c->first == 0 && c->next != 0) || c->next > ENTRY_SEQ_MAX + 1)
        why = "must have 1 <= \"first\" <= \"next\" <= 2^53";
    for (size_t i = 0; i < at; i++) {
        if (strcmp(part->collections[i]->name, c->name) == 0)
            why = "is listed twice";
    }
    if (why != NULL)
        context__fail(ctx, TROUPE_INVALID_ARGUMENT, "the collection '%s' %s", c->name, why);
    return why == NULL;
}

/* Adds an entry to the request of a worker's `judge`. The value is in a string, so that the worker
 * can name an entry that it cannot decode. */
static void put_judged(struct json_text *t, const Troupe__Rpc__ImportCollection *c,
                       const Troupe__Rpc__ImportEntry *entry, bool is_exported)
{
    json_text_put_literal(t, t->len == 0 ? "{\"entries\":[[" : ",[");
    json_text_put_string(t, troupe_bytes_of(c->name));
    json_text_put_literal(t, ",");
    if (c->next != 0)
        json_text_put_uint(t, entry_key_seq(bytes_of(entry->key)));
    else
        json_text_put_string(t, bytes_of(entry->key));
    json_text_put_literal(t, ",");
    json_text_put_string(t, bytes_of(entry->value));
    json_text_put_literal(t, ",");
    json_text_put_uint(t, entry->version_1 - 1);
    json_text_put_literal(t, is_exported ? ",true]" : ",false]");
}

bool import_entries__check(struct troupe_ctx *ctx, struct imported_entries *in)
{
    struct json_text judged = {.arena = &ctx->es->scratch};
    size_t n = in->part->n_collections;
    if (n > COLLECTIONS_MAX)
        return refuse(ctx, TROUPE_INVALID_ARGUMENT, "an entity is limited to 16 collections");
    if (n > 0 && ctx->e->table_backed)
        return refuse(ctx, TROUPE_FAILED_PRECONDITION,
                      "an entity that SQL tables keep cannot have entries");
    for (size_t i = 0; i < n; i++) {
        const Troupe__Rpc__ImportCollection *c = in->part->collections[i];
        if (collection_is_system(troupe_bytes_of(c->name), true))
            return refuse(ctx, TROUPE_INVALID_ARGUMENT,
                          "the name of an imported collection cannot begin with U+0001");
        if (!check_collection(ctx, in->part, i))
            return false;
        bool is_judged =
            ctx->kind->worker != NULL &&
            format_collection(kind_declared(ctx->kind), troupe_bytes_of(c->name)) != NULL;
        for (size_t k = 0; k < c->n_entries; k++) {
            bool is_exported = c->entries[k]->version_1 != 0;
            if (!is_exported)
                c->entries[k]->version_1 = in->version + 1;
            if (!check_entry(ctx, c, c->entries[k]))
                return false;
            if (is_judged)
                put_judged(&judged, c, c->entries[k], is_exported);
        }
    }
    if (judged.len > 0)
        json_text_put_literal(&judged, "]}");
    if (judged.is_full)
        return refuse(ctx, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory");
    in->judged = troupe_bytes(judged.data, judged.len);
    return true;
}

const char *import_entries__bounds(struct troupe_ctx *ctx, const struct imported_entries *in)
{
    struct json_text t = {.arena = &ctx->es->scratch};
    json_text_put_literal(&t, "{");
    for (size_t i = 0; i < in->part->n_collections; i++) {
        const Troupe__Rpc__ImportCollection *c = in->part->collections[i];
        if (c->next == 0)
            continue;
        json_text_put_literal(&t, t.len > 1 ? "," : "");
        json_text_put_string(&t, troupe_bytes_of(c->name));
        json_text_put_literal(&t, ":[");
        json_text_put_uint(&t, c->first);
        json_text_put_literal(&t, ",");
        json_text_put_uint(&t, c->next);
        json_text_put_literal(&t, "]");
    }
    json_text_put(&t, "}", sizeof "}");
    if (t.is_full)
        refuse(ctx, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory");
    return t.is_full ? NULL : t.data;
}

/* ---- staging ---- */

static Troupe__Rpc__ImportUpload describe_hidden(const struct collections *cs)
{
    Troupe__Rpc__ImportUpload upload = TROUPE__RPC__IMPORT_UPLOAD__INIT;
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        if (collection_is_upload(collection_at(l))) {
            upload.id += collection_at(l)->number;
            upload.changes += collection_at(l)->head;
        }
    }
    return upload;
}

static void drop_hidden(struct collections *cs)
{
    for (struct list *l = cs->all.next, *next; l != &cs->all; l = next) {
        next = l->next;
        if (collection_is_upload(collection_at(l)))
            collections_drop(cs, collection_at(l));
    }
}

/* Returns 0, TROUPE_ELIMIT, TROUPE_ENOMEM, or TROUPE_EINVAL if an earlier part had other bounds. */
static int fill(struct troupe_ctx *ctx, struct collections *cs,
                const Troupe__Rpc__ImportCollection *from)
{
    struct troupe_bytes name = troupe_bytes_of(from->name);
    struct collection *c = collections_find(cs, name, true);
    int rc = 0;
    INVARIANT(!collection_is_system(name, true));
    if (c == NULL) {
        rc = collections_add(cs, name, true, from->next != 0, effects_random(ctx->es->fx), &c);
        if (rc == 0 && from->next != 0)
            collection_set_bounds(c, from->first, from->next);
    } else if (c->low != from->first || c->next != from->next) {
        rc = TROUPE_EINVAL;
    }
    for (size_t i = 0; rc == 0 && i < from->n_entries; i++) {
        const Troupe__Rpc__ImportEntry *entry = from->entries[i];
        rc = collections_write(cs, c,
                               &(struct section_change){.version = entry->version_1 - 1,
                                                        .key = bytes_of(entry->key),
                                                        .value = bytes_of(entry->value)});
    }
    return rc;
}

static bool stage(struct troupe_ctx *ctx, const struct imported_entries *in)
{
    const Troupe__Rpc__ImportUpload *earlier = in->dry_run ? NULL : in->part->upload;
    struct collections *cs = entity__extra(ctx->e) == NULL ? NULL : entries__stage(ctx);
    if (cs == NULL)
        return refuse(ctx, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory");
    Troupe__Rpc__ImportUpload found = describe_hidden(cs);
    if (earlier != NULL && (found.id != earlier->id || found.changes < earlier->changes))
        return refuse(ctx, TROUPE_ABORTED,
                      "another import, a deletion or a database failover has discarded the "
                      "uploaded entries; import the entity again");
    if (earlier == NULL || in->part->n_collections == 0)
        drop_hidden(cs);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < in->part->n_collections; i++)
        rc = fill(ctx, cs, in->part->collections[i]);
    if (rc == TROUPE_EINVAL)
        return refuse(ctx, TROUPE_INVALID_ARGUMENT, "all parts must list the same collections");
    return rc == 0 || refuse(ctx, TROUPE_RESOURCE_EXHAUSTED,
                             rc == TROUPE_ELIMIT
                                 ? "the entity has too many unsaved entries; import it again later"
                                 : "the node is out of memory");
}

/* An entity without collections needs no section. */
static bool has_effect(const struct entity *e, const struct imported_entries *in)
{
    return in->part->n_collections > 0 || entity__entries(e) != NULL;
}

void import_entries__upload(struct troupe_ctx *ctx, const struct imported_entries *in)
{
    if (!has_effect(ctx->e, in) || !stage(ctx, in))
        return;
    Troupe__Rpc__Import reply = TROUPE__RPC__IMPORT__INIT;
    Troupe__Rpc__ImportUpload upload = describe_hidden(entity__collections(ctx->e));
    upload.digest = import_entries__digest(ctx, true) +
                    (in->part->upload != NULL ? in->part->upload->digest : 0);
    reply.upload = &upload;
    troupe_reply_message(ctx, &reply.base);
    if (in->dry_run) {
        entries__undo(ctx);
        return;
    }
    entries__conclude(ctx, TROUPE_DURABLE); /* as the call's outcome, it would create the entity */
    ctx->wrote = false;
    save__changed(ctx->es, ctx->e, true);
}

bool import_entries__reveal(struct troupe_ctx *ctx, const struct imported_entries *in)
{
    if (!has_effect(ctx->e, in))
        return true;
    if (!stage(ctx, in))
        return false;
    collections_reveal(entity__collections(ctx->e));
    return true;
}
