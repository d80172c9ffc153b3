/* The format of a plugin's kind: see format.h. The state in memory belongs to the plugin, so only
 * its callbacks can save, upgrade or replace the state. While some node knows only an older version
 * of the kind, states are saved in that version, `write_version`. */
#include "node/entities/format/format.h"
#include "node/entities/format/offer.h"
#include "node/entities/rollback/savepoint.h"

/* ---- conversion ---- */

static int to_map_json(struct entities *es, const struct kind *k, struct entity *e,
                       uint32_t version, struct arena *arena, struct store_row *row,
                       char why[JSON_WHY_BYTES])
{
    struct troupe_ctx ctx;
    struct troupe_bytes saved = row->state;
    int rc = format_to_json(k, version, saved, arena, &row->json, why);
    if (rc != TROUPE_EVERSION || e == NULL)
        return rc;
    context__open(&ctx, es, e, NULL);
    ctx.callable = false;
    rc = state_version__upgrade(&ctx, version, &saved);
    if (rc == 0)
        rc = format_to_json(k, k->def->state_version, saved, arena, &row->json, why);
    context__close(&ctx);
    return rc;
}

static const ProtobufCMessageDescriptor *entry_type(const struct kind *k, struct troupe_bytes name)
{
    const struct troupe_collection *declared = format_collection(k->def, name);
    return declared != NULL ? declared->value : NULL;
}

/* ---- comparison ---- */

static bool is_same(struct troupe_bytes a, struct troupe_bytes b)
{
    return troupe_bytes_equal(a, b);
}

/* ---- versions ---- */

static uint32_t version_max(const struct kind *k)
{
    return k->write_version;
}

static uint32_t version_of(const struct kind *k, const struct entity *e)
{
    (void)e;
    return k->write_version;
}

/* `upgrade` runs before `start`. */
static bool is_upgraded(const struct kind *k, const struct entity *e)
{
    (void)k, (void)e;
    return true;
}

static bool awaits_upgrade(const struct kind *k, uint32_t version)
{
    (void)k, (void)version;
    return false;
}

/* ---- the state in memory ---- */

static bool peek(const struct entity *e, struct troupe_bytes *saved)
{
    (void)e, (void)saved;
    return false;
}

/* e->state_bytes includes the requests since the last save, so the entity's memory may be less. */
static uint32_t saved_bytes(const struct entity *e)
{
    uint32_t memory = (uint32_t)entity__memory(e);
    return memory < e->state_bytes ? memory : e->state_bytes;
}

static bool has_same_state(const struct savepoint *s, struct troupe_ctx *ctx)
{
    struct troupe_bytes now;
    char why[sizeof ctx->crash];
    return context__capture(ctx->es, ctx->e, &ctx->es->scratch, &now, why, sizeof why) == 0 &&
           troupe_bytes_equal(now, s->state);
}

/* Runs the kind's `start` for no caller. Its effects stay in the context. */
static int restart_state(const struct savepoint *s, struct troupe_ctx *ctx)
{
    struct troupe_bytes saved = s->is_new ? troupe_bytes(NULL, 0) : s->state;
    struct message *m = ctx->m;
    const struct troupe_bytes behalf = ctx->behalf;
    const uint8_t barred = ctx->barred;
    ctx->m = NULL;
    ctx->behalf = troupe_bytes(NULL, 0);
    ctx->barred = BAR_REMIND | BAR_SEND; /* as in any other `start` */
    entity__end_state(ctx->es, ctx->e, TROUPE_STOP_CRASH);
    int rc = s->is_new ? 0 : state_version__upgrade(ctx, s->state_version, &saved);
    if (rc == 0)
        rc = entity__run_start(ctx, saved, s->is_new);
    if (rc != 0)
        ctx->e->state = NULL;
    else
        indexing__started(ctx);
    ctx->m = m;
    ctx->behalf = behalf;
    ctx->barred = barred;
    return rc;
}

/* Works like restart_state, but drops the effects of `start`. */
static int restart_without_effects(const struct savepoint *s, struct troupe_ctx *outer)
{
    struct troupe_ctx ctx;
    context__open(&ctx, outer->es, outer->e, NULL);
    int rc = restart_state(s, &ctx);
    if (rc == 0)
        rc = undo__effects(&s->effects, &ctx);
    memcpy(outer->crash, ctx.crash, strlen(ctx.crash) + 1);
    context__close(&ctx);
    return rc;
}

/* A restart loses what a state keeps only in memory, so an unchanged state stays. */
static int restore(const struct savepoint *s, struct troupe_ctx *ctx)
{
    if (has_same_state(s, ctx))
        return 0;
    if ((s->parts & SAVEPOINT_RECORDED) != 0)
        return restart_without_effects(s, ctx);
    int rc = restart_state(s, ctx);
    undo__announcements(ctx);
    return rc;
}

/* ---- offers ---- */

/* Turns what would have crashed the entity into a refusal. Returns false. */
static bool refuse(struct troupe_ctx *ctx, enum troupe_status status, const char *callback)
{
    if (ctx->crash[0] != '\0')
        context__fail(ctx, status, "%s", ctx->crash);
    else if (ctx->status == TROUPE_OK)
        context__fail(ctx, status, "the kind's `%s` rejected the state", callback);
    ctx->crash[0] = '\0';
    return false;
}

static bool start(struct troupe_ctx *ctx, const struct offer *o)
{
    struct troupe_bytes saved = o->given;
    ctx->barred = BAR_REMIND | BAR_SEND;
    if (!o->gone && state_version__upgrade(ctx, o->version, &saved) != 0)
        return refuse(ctx, TROUPE_INVALID_ARGUMENT, "upgrade");
    if (entity__run_start(ctx, saved, o->gone) != 0) {
        ctx->e->state = NULL; /* start frees what it made when it fails */
        return refuse(ctx, TROUPE_INVALID_ARGUMENT, "start");
    }
    ctx->status = TROUPE_OK;
    return true;
}

static bool capture(struct troupe_ctx *ctx, struct troupe_bytes *to)
{
    int rc =
        context__capture(ctx->es, ctx->e, &ctx->es->scratch, to, ctx->crash, sizeof ctx->crash);
    return rc == 0 ||
           refuse(ctx, rc == TROUPE_ELIMIT ? TROUPE_RESOURCE_EXHAUSTED : TROUPE_INVALID_ARGUMENT,
                  "save");
}

static bool tell(struct troupe_ctx *ctx, const struct offer *o)
{
    struct troupe_info info = {
        .type = o->news, .payload = o->before, .name = "", .kind = "", .method = ""};
    if (ctx->kind->def->info == NULL || o->first)
        return true;
    ctx->barred = offer__bars(o);
    int outcome = handler__call_info(ctx, &info);
    ctx->info = NULL; /* an import makes further offers with this context */
    return (outcome >= 0 && ctx->status == TROUPE_OK) ||
           refuse(ctx, TROUPE_INVALID_ARGUMENT, "info");
}

/* Has the kind make the state, and ends the one of the two that is not kept. */
static bool run_offer(struct troupe_ctx *ctx, struct offer *o)
{
    struct entity *e = ctx->e;
    void *own = e->state;
    e->state = NULL;
    bool taken = start(ctx, o) && ((o->keeps && !o->wants_read) || capture(ctx, &o->read)) &&
                 tell(ctx, o) && capture(ctx, &o->told) &&
                 (!ctx->kind->is_indexed || indexing__compute_offer(ctx));
    void *kept = taken && o->keeps ? e->state : own;
    if (taken && o->keeps)
        e->state = own;
    entity__end_state(ctx->es, e, TROUPE_STOP_REQUEST);
    e->state = kept;
    return taken;
}

static bool knows_offer(struct entities *es, struct entity *e, const struct offer *o)
{
    (void)es, (void)e, (void)o;
    return true;
}

const struct state_format format_plugin = {
    .saves_json = false,
    .from_json = format__from_json,
    .to_map_json = to_map_json,
    .entry_type = entry_type,
    .is_same = is_same,
    .hash = name_text_hash,
    .version_max = version_max,
    .version_of = version_of,
    .is_upgraded = is_upgraded,
    .awaits_upgrade = awaits_upgrade,
    .peek = peek,
    .saved_bytes = saved_bytes,
    .restore = restore,
    .knows_offer = knows_offer,
    .run_offer = run_offer,
};
