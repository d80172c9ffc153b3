/* $import, a method of every entity: it is to have this state (proto/inventory.proto). The state is
 * offered to the kind (replace.h), and saved like any durable change.
 *
 * An import can be repeated, as an entity that has the state already stays as it is. Since the kind
 * may change a state when it is told of it, by the time of day even, "already" is asked of what the
 * kind makes of both. import_entries.h explains what happens to collections.
 *
 * An entity that was loaded for an import has the flag `stop_idle` (entities/run/inbox.c). An
 * import does not count as a use and leaves the flag set, so the entity stops after its commit. */
#include "node/ops/entity/import.h"

#include "inventory.pb-c.h"
#include "node/entities/format/format.h"
#include "node/entities/persist/deletion.h"
#include "node/kinds/policy_record.h"
#include "node/maps/tables_in.h"
#include "node/ops/entity/import_entries.h"
#include "node/ops/entity/replace.h"
#include "node/plans/entity/planning.h"
#include "node/workers/entity/announced.h"

struct import {
    struct troupe_ctx *ctx;
    const Troupe__Rpc__ImportRequest *request;
    struct offer offer;
    struct imported_entries entries;
    bool compares;   /* the state is the same, and the entity's entries decide the reply */
    uint64_t digest; /* the expected digest of these entries */
    Troupe__Rpc__Import reply;
};

/* ---- the request ---- */

bool import__only_judges(const struct message *m)
{
    if (m->method != METHOD_IMPORT || m->type != MESSAGE_REQUEST)
        return false;
    struct troupe_bytes payload = message_payload(m);
    Troupe__Rpc__ImportRequest *r =
        troupe__rpc__import_request__unpack(NULL, payload.len, payload.data);
    bool judges = r != NULL && r->judge_only && r->dry_run;
    troupe__rpc__import_request__free_unpacked(r, NULL);
    return judges;
}

static bool check_version(struct troupe_ctx *ctx, uint32_t version)
{
    const struct kind *k = ctx->kind;
    if (version > k->def->state_version)
        context__fail(ctx, TROUPE_FAILED_PRECONDITION,
                      "the state has version %u, but node %s supports kind %s up to version %u: "
                      "upgrade the kind first",
                      version, ctx->es->self->config.name, k->def->name, k->def->state_version);
    else if (version > k->format->version_max(k))
        context__fail(
            ctx, TROUPE_FAILED_PRECONDITION,
            "the state has version %u, but kind %s is saved as version %u until all nodes "
            "support a newer one: upgrade all nodes first",
            version, k->def->name, k->write_version);
    return ctx->status == TROUPE_OK;
}

static bool read_json(struct troupe_ctx *ctx, struct troupe_bytes json, struct offer *o)
{
    char why[JSON_WHY_BYTES];
    int rc = ctx->kind->format->from_json(ctx->kind, o->version, json, &ctx->es->scratch, &o->given,
                                          why);
    if (rc == TROUPE_EVERSION)
        context__fail(
            ctx, TROUPE_FAILED_PRECONDITION,
            "the kind reads states of version %u only in their saved form, not as JSON. If "
            "the state has the fields of version %u, omit the version",
            o->version, ctx->kind->def->state_version);
    else if (rc == TROUPE_EINVAL)
        context__fail(ctx, TROUPE_FAILED_PRECONDITION, "%s: provide the state in its saved form",
                      why);
    else if (rc != 0)
        context__fail(ctx,
                      rc == TROUPE_EMALFORMED ? TROUPE_INVALID_ARGUMENT : TROUPE_RESOURCE_EXHAUSTED,
                      "%s", why);
    return rc == 0;
}

static uint32_t version_of(const struct import *im)
{
    const Troupe__Rpc__ImportRequest *r = im->request;
    uint32_t version_1 = r->entries != NULL ? r->entries->state_version_1 : r->state_version_1;
    return version_1 == 0 ? im->ctx->kind->def->state_version : version_1 - 1;
}

/* An older state replaces the collections even without entries, because `upgrade` may fill them. */
static bool read_entries(struct import *im)
{
    static const Troupe__Rpc__ImportEntries none = TROUPE__RPC__IMPORT_ENTRIES__INIT;
    const Troupe__Rpc__ImportRequest *r = im->request;
    const struct troupe_kind *def = kind_declared(im->ctx->kind);
    if (r->entries == NULL && (def->collections_n == 0 || version_of(im) == def->state_version))
        return true;
    im->entries = (struct imported_entries){.part = r->entries != NULL ? r->entries : &none,
                                            .version = version_of(im),
                                            .dry_run = r->dry_run};
    if (!import_entries__check(im->ctx, &im->entries))
        return false;
    im->offer.entries = &im->entries;
    im->offer.judged = im->entries.judged;
    im->offer.bounds = import_entries__bounds(im->ctx, &im->entries);
    return im->offer.bounds != NULL;
}

static bool read_state(struct import *im)
{
    struct troupe_ctx *ctx = im->ctx;
    const Troupe__Rpc__ImportRequest *r = im->request;
    struct troupe_bytes json = troupe_bytes_of(r->state_json);
    im->offer = (struct offer){.given = troupe_bytes(r->saved.data, r->saved.len),
                               .version = version_of(im),
                               .news = TROUPE_INFO_TAKEN};
    if (json.len > 0 && r->saved.len > 0) {
        context__fail(ctx, TROUPE_INVALID_ARGUMENT, "set either state_json or saved, not both");
        return false;
    }
    if (!check_version(ctx, im->offer.version))
        return false;
    if (json.len == 0 && !ctx->kind->format->saves_json)
        return true;
    return read_json(ctx, json.len > 0 ? json : im->offer.given, &im->offer);
}

/* ---- comparing ---- */

/* Finds out whether the entity has the offered state already, which the kind has taken. Sets
 * *digest as in struct offer, for the entity's own state. */
static enum offer_end compare(struct import *im, bool *same, uint64_t *digest)
{
    struct troupe_ctx *ctx = im->ctx;
    const struct offer *o = &im->offer;
    uint32_t version = format_version_of(ctx->es, ctx->e);
    const struct state_format *format = ctx->kind->format;
    /* In an older version, the same text may mean another thing. */
    bool comparable = format->is_upgraded(ctx->kind, ctx->e);
    *same =
        comparable && (format->is_same(o->told, o->before) || format->is_same(o->read, o->before));
    *digest = import_entries__digest(ctx, false);
    if (*same)
        return OFFER_TAKEN;
    struct offer own = {
        .given = o->before, .version = version, .news = TROUPE_INFO_TAKEN, .before = o->before};
    enum offer_end end = replace__offer(ctx, &own);
    *same = end == OFFER_TAKEN && format->is_same(o->told, own.told);
    *digest = own.digest;
    if (end != OFFER_REFUSED)
        return end;
    ctx->status = TROUPE_OK; /* then the states differ, which is all that was asked */
    ctx->text = NULL;
    return OFFER_TAKEN;
}

/* Returns false if the entries are to be replaced. A comparison takes several turns, in which
 * the entity may change, so it can decide a reply but not a replacement. */
static bool may_keep_entries(struct import *im, uint64_t own_digest)
{
    if (im->offer.entries == NULL)
        return true;
    const Troupe__Rpc__ImportUpload *upload = im->entries.part->upload;
    im->digest = im->offer.digest + (upload != NULL ? upload->digest : 0) - own_digest;
    im->compares = !im->request->replace;
    return im->compares || (im->digest == 0 && !import_entries__exist(im->ctx->e));
}

/* ---- the three cases ---- */

static enum offer_end only_judge(struct import *im)
{
    struct troupe_ctx *ctx = im->ctx;
    struct troupe_bytes json;
    char why[JSON_WHY_BYTES];
    enum offer_end end = replace__offer(ctx, &im->offer);
    if (end == OFFER_TAKEN && format_to_json(ctx->kind, ctx->kind->write_version, im->offer.told,
                                             &ctx->es->scratch, &json, why) == 0)
        im->reply.state_json = (char *)(uintptr_t)json.data;
    if (end == OFFER_TAKEN && !troupe_bytes_equal(im->offer.read, im->offer.told) &&
        format_to_json(ctx->kind, ctx->kind->write_version, im->offer.read, &ctx->es->scratch,
                       &json, why) == 0)
        im->reply.read_json = (char *)(uintptr_t)json.data;
    return end;
}

static enum offer_end create(struct import *im)
{
    const struct plans *p = entity__plans(im->ctx->e);
    if (p != NULL && im->request->count_dropped) { /* counted before the offer drops them */
        struct plans_summary had = plans_summarize(p);
        im->reply.dropped_reminders = had.reminders_n - had.tasks_n;
        im->reply.dropped_tasks = had.tasks_n;
    }
    im->offer.keeps = !im->request->dry_run;
    return replace__offer(im->ctx, &im->offer);
}

/* Returns whether the request would delete entries although it mentions none: see read_entries. */
static bool loses_entries(const struct import *im)
{
    const Troupe__Rpc__ImportRequest *r = im->request;
    return r->entries == NULL && im->offer.entries != NULL && !r->drop_entries &&
           import_entries__exist(im->ctx->e);
}

static enum offer_end meet(struct import *im)
{
    struct troupe_ctx *ctx = im->ctx;
    bool same = false;
    uint64_t own_digest = 0;
    if (!replace__look_before(ctx, &im->offer))
        return OFFER_CRASHED;
    enum offer_end end = replace__offer(ctx, &im->offer);
    if (end == OFFER_TAKEN)
        end = compare(im, &same, &own_digest);
    if (end != OFFER_TAKEN)
        return end;
    same = same && may_keep_entries(im, own_digest);
    im->reply.outcome =
        same ? TROUPE__RPC__IMPORT__OUTCOME__SAME : TROUPE__RPC__IMPORT__OUTCOME__REPLACED;
    if (same)
        return OFFER_TAKEN;
    if (im->request->replace && !loses_entries(im))
        return create(im);
    if (im->request->replace)
        context__fail(ctx, TROUPE_FAILED_PRECONDITION,
                      "%s has collections, which a state of an older version would delete. Add its "
                      "entries to the file, or use --drop-entries",
                      entity__name(ctx->es, ctx->e));
    else
        context__fail(ctx, TROUPE_ALREADY_EXISTS,
                      "%s already exists with a different state; use --replace to overwrite it",
                      entity__name(ctx->es, ctx->e));
    return OFFER_REFUSED;
}

/* ---- the call ---- */

/* Returns a claimable kind from which the entity may inherit roles, or NULL. */
static const struct kind *claimable_parent(const struct troupe_ctx *ctx)
{
    const struct kinds *kinds = ctx->es->kinds;
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        if (policy_may_inherit(ctx->kind, k) && policy_is_claimable(kinds, k))
            return k;
    }
    return NULL;
}

/* Returns whether the entity is one that an import can change; else the call is answered. */
static bool may_import(struct import *im)
{
    const Troupe__Rpc__ImportRequest *r = im->request;
    const struct kind *parent =
        r->refuse_children && !r->reserve ? claimable_parent(im->ctx) : NULL;
    if (r->judge_only && !r->dry_run)
        context__fail(im->ctx, TROUPE_INVALID_ARGUMENT, "judge_only needs dry_run");
    else if (im->ctx->e->purged && im->ctx->e->absent && !r->replace && !r->reserve &&
             !r->judge_only)
        context__fail(im->ctx, TROUPE_FAILED_PRECONDITION,
                      "%s has been purged; use --replace to create it again",
                      entity__name(im->ctx->es, im->ctx->e));
    else if (parent != NULL)
        context__fail(im->ctx, TROUPE_FAILED_PRECONDITION,
                      "%s inherits roles from %s, and a stranger could claim a missing parent. "
                      "Import the parents and their reserved ids first, then use --trust-parents",
                      im->ctx->kind->def->name, parent->def->name);
    return im->ctx->status == TROUPE_OK;
}

/* Handles a part that is not the last, and returns the outcome. A worker is asked about its entries
 * only if the part has the state too. */
static int upload(struct import *im)
{
    bool has_state = im->request->state_json[0] != '\0' || im->request->saved.len > 0;
    if (!(has_state ? read_state(im) : check_version(im->ctx, version_of(im))) || !read_entries(im))
        return TROUPE_UNCHANGED;
    im->offer.only_judges = true;
    enum offer_end end = has_state && im->offer.judged.len > 0
                             ? invocations__judge(im->ctx, &im->offer)
                             : OFFER_TAKEN;
    if (end == OFFER_TAKEN)
        import_entries__upload(im->ctx, &im->entries);
    return end == OFFER_ASKED ? OUTCOME_NEEDS_WORKER : TROUPE_UNCHANGED;
}

/* Records a deletion, and returns the outcome. */
static int reserve(struct import *im)
{
    struct troupe_ctx *ctx = im->ctx;
    if (!ctx->e->absent) {
        context__fail(ctx, TROUPE_ALREADY_EXISTS,
                      "%s exists here, but was deleted in the export. Its members would get "
                      "roles in the exported children: delete or purge it first",
                      entity__name(ctx->es, ctx->e));
        return TROUPE_UNCHANGED;
    }
    bool is_same = deletion__is_deleted(ctx->e);
    if (is_same)
        im->reply.outcome = TROUPE__RPC__IMPORT__OUTCOME__SAME;
    troupe_reply_message(ctx, &im->reply.base);
    return is_same || im->request->dry_run ? TROUPE_UNCHANGED : TROUPE_DELETE;
}

/* Returns the outcome, as a handler does. */
static int run(struct import *im)
{
    struct troupe_ctx *ctx = im->ctx;
    const Troupe__Rpc__ImportRequest *r = im->request =
        troupe_parse(ctx, &troupe__rpc__import_request__descriptor, message_payload(ctx->m));
    if (r == NULL || !may_import(im))
        return TROUPE_UNCHANGED;
    if (r->reserve)
        return reserve(im);
    if (r->entries != NULL && r->entries->more)
        return upload(im);
    /* A retry could undo later changes if it replaces, and would not find its upload again. */
    bool once = (r->replace || (r->entries != NULL && r->entries->upload != NULL)) && !r->dry_run &&
                message_bears_id(ctx->m);
    if ((once && dedup_call__answer(ctx)) || !read_state(im) || !read_entries(im))
        return TROUPE_UNCHANGED;
    enum offer_end end = r->judge_only ? only_judge(im) : ctx->e->absent ? create(im) : meet(im);
    if (end != OFFER_TAKEN)
        return end == OFFER_ASKED     ? OUTCOME_NEEDS_WORKER
               : end == OFFER_CRASHED ? TROUPE_CRASH
                                      : TROUPE_UNCHANGED;
    if (im->compares)
        import_entries__compare(ctx, im->digest);
    else
        troupe_reply_message(ctx, &im->reply.base);
    if (im->offer.keeps && im->offer.entries == NULL)
        announced__follow_import(ctx, im->offer.given);
    if (im->offer.keeps && once)
        dedup_call__remember(ctx, TROUPE_DURABLE);
    if (r->dry_run)
        return TROUPE_UNCHANGED;
    if (im->offer.keeps || ctx->e->transient) /* the store may lack the state for good */
        return TROUPE_DURABLE;
    if (!entity__is_clean(ctx->e))
        save__want_durable(ctx->es, ctx->e); /* the same state, but only in memory so far */
    return TROUPE_UNCHANGED;
}

void import__run(struct troupe_ctx *ctx)
{
    INVARIANT(ctx->m->type == MESSAGE_REQUEST); /* node/routing has refused letters */
    struct entity *e = ctx->e;
    struct import im = {.ctx = ctx, .reply = TROUPE__RPC__IMPORT__INIT};
    int outcome = run(&im);
    if (outcome == TROUPE_UNCHANGED && ctx->m != NULL && (e->stop_idle || tables_in__is_judge(e)) &&
        entity__is_clean(e) && list_is_empty(&e->mailbox))
        outcome |= TROUPE_STOP;
    handler__conclude(ctx, outcome);
}
