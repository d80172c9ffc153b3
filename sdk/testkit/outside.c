/* States that come from outside: as `troupe import` gives them, or as rows of tables do. */
#include <stdio.h>

#include "inventory.pb-c.h"
#include "node/entities/format/format.h"
#include "node/ops/entity/replace.h"
#include "node/runtime/runtime_impl.h"
#include "sdk/testkit/world_impl.h"

static struct troupe_bytes pack(struct world *w, const char *entity, const ProtobufCMessage *state)
{
    const struct troupe_kind *kind = look__kind(w, look__find(w, entity).kind);
    if (state->descriptor != kind->state)
        world__misuse("%s: not a valid state of kind %s", entity, kind->name);
    return pack_message(&w->p->request, state);
}

/* ---- import ---- */

static enum troupe_status import(struct world *w, const char *entity,
                                 Troupe__Rpc__ImportRequest *request)
{
    static const struct troupe_method method = {.name = "$import",
                                                .request = &troupe__rpc__import_request__descriptor,
                                                .response = &troupe__rpc__import__descriptor};
    request->replace = true;
    return calls__call(w, entity, &method, pack_message(&w->p->request, &request->base));
}

enum troupe_status world_import_bytes(struct world *w, const char *entity,
                                      struct troupe_bytes saved)
{
    Troupe__Rpc__ImportRequest request = TROUPE__RPC__IMPORT_REQUEST__INIT;
    request.saved = pack_binary(saved);
    return import(w, entity, &request);
}

enum troupe_status world_import(struct world *w, const char *entity, const void *state)
{
    arena_reset(&w->p->request);
    return world_import_bytes(w, entity, pack(w, entity, state));
}

enum troupe_status world_import_json(struct world *w, const char *entity, const char *json)
{
    Troupe__Rpc__ImportRequest request = TROUPE__RPC__IMPORT_REQUEST__INIT;
    arena_reset(&w->p->request);
    request.state_json = (char *)(uintptr_t)json;
    return import(w, entity, &request);
}

/* ---- reread ---- */

static enum troupe_status end(struct world *w, enum troupe_status status, const char *why)
{
    snprintf(w->p->text, sizeof w->p->text, "%s", why);
    w->text = w->p->text;
    w->cause = (struct troupe_cause){0};
    w->payload = troupe_bytes(NULL, 0);
    w->outcome = WORLD_NOT_RUN;
    w->p->rereads = false;
    return w->status = status;
}

/* The world has no tables: its store keeps the state in their place. */
static void reread_done(struct entities *es, struct entity *e, enum troupe_status status,
                        const char *why)
{
    const struct witness *by = es->watch->data;
    end(by->w, status, why);
    if (status == TROUPE_OK)
        save__changed(es, e, true);
}

static enum troupe_status reread(struct world *w, const char *entity,
                                 const struct troupe_bytes *saved)
{
    enum { PATIENCE_MS = 60000 };
    struct troupe_bytes unused;
    struct place at = look__find(w, entity);
    (void)look__ask(w, &at, "$get", &unused); /* loads the entity */
    if (!world__enter(w))
        world__misuse("%s", w->p->text);
    testcluster_wake(&w->p->t, look__find(w, entity).node); /* for it to know the time */
    at = look__find(w, entity);
    if (at.e == NULL || at.e->phase != ENTITY_ACTIVE)
        world__misuse("world_reread: %s does not stay in memory", entity);
    w->p->rereads = true;
    replace__reread(&at.rt->entities, at.e, saved, reread_done);
    testcluster_wake(&w->p->t, at.node);
    uint64_t until_ns = w->p->t.now.mono_ns + PATIENCE_MS * TESTCLUSTER_MS;
    while (w->p->rereads && world__once(w, until_ns))
        continue;
    if (w->p->rereads)
        end(w, TROUPE_ABORTED, "the entity lost its state during the operation");
    while ((at = look__find(w, entity)).e != NULL && !list_is_empty(&at.e->gate) &&
           world__once(w, until_ns))
        continue;
    world__leave(w);
    return w->status;
}

enum troupe_status world_reread(struct world *w, const char *entity, const void *state)
{
    arena_reset(&w->p->request);
    if (state == NULL)
        return reread(w, entity, NULL);
    struct troupe_bytes saved = pack(w, entity, state);
    return reread(w, entity, &saved);
}

enum troupe_status world_reread_json(struct world *w, const char *entity, const char *json)
{
    char why[JSON_WHY_BYTES];
    struct troupe_bytes saved;
    struct place at = look__find(w, entity);
    const struct kind *k = kinds_named(at.rt->entities.kinds, at.kind);
    if (json == NULL)
        return reread(w, entity, NULL);
    arena_reset(&w->p->request);
    if (k->format->from_json(k, k->def->state_version, troupe_bytes_of(json), &w->p->request,
                             &saved, why) != 0)
        return end(w, TROUPE_INVALID_ARGUMENT, why);
    return reread(w, entity, &saved);
}
