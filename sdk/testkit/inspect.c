/* Looking at entities. What is in memory is looked at where it is: that is no use of the entity, so
 * it does not keep it from becoming idle. What is not is asked for by $get, as by `troupe get`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/entities/entities_impl.h"
#include "node/runtime/runtime_impl.h"
#include "proto/json/json.h"
#include "proto/json/type.h"
#include "proto/unpack.h"
#include "sdk/testkit/world_impl.h"

const struct troupe_kind *look__kind(struct world *w, struct troupe_bytes name)
{
    const struct program *program = w->p->witnesses[w->p->node].program;
    for (size_t i = 0; i < program->n; i++) {
        if (troupe_bytes_equal(troupe_bytes_of(program->real[i]->name), name))
            return program->real[i];
    }
    return NULL;
}

const void *look__message(struct arena *arena, const ProtobufCMessageDescriptor *type,
                          struct troupe_bytes payload)
{
    ProtobufCMessage *message;
    bool is_message = type != NULL && json_type_of(type) == NULL &&
                      unpack_message(arena, type, payload, &message) == 0;
    return is_message ? message : NULL;
}

struct place look__find(struct world *w, const char *entity)
{
    const char *why;
    struct place at = {0};
    if (name_parse(troupe_bytes_of(entity), &at.kind, &at.id, &why) != 0)
        world__misuse("invalid entity name \"%s\" (expected kind/id, such as \"counter/7\"): %s",
                      entity, why);
    if (look__kind(w, at.kind) == NULL)
        world__misuse("%s: this world has no kind \"%.*s\"", entity, (int)at.kind.len,
                      (const char *)at.kind.data);
    at.hash = name_hash(at.kind, at.id);
    const uint32_t nodes[] = {w->p->node, w->p->second};
    for (size_t i = 0; i < 2 && at.e == NULL; i++) {
        struct runtime *rt = nodes[i] == TESTCLUSTER_NODES_MAX ? NULL : w->p->t.nodes[nodes[i]].rt;
        const struct kind *k = rt == NULL ? NULL : kinds_named(&rt->kinds, at.kind);
        if (k == NULL)
            continue;
        uint32_t partition_id = name_partition(at.hash, rt->self.partition_bits);
        at.rt = rt;
        at.node = nodes[i];
        at.e = table_find(&rt->entities.partitions[partition_id], at.hash,
                          (uint8_t)(k - rt->kinds.all), at.id);
    }
    return at;
}

static bool is_active(const struct place *at)
{
    return at->e != NULL && at->e->phase == ENTITY_ACTIVE;
}

bool world_is_running(struct world *w, const char *entity)
{
    struct place at = look__find(w, entity);
    return is_active(&at);
}

size_t world_memory(struct world *w, const char *entity)
{
    struct place at = look__find(w, entity);
    if (!is_active(&at))
        return 0;
    entity__measure(&at.rt->entities, at.e, at.e->state_bytes);
    return at.e->bytes - dedup_memory(at.e->dedup);
}

/* ---- states ---- */

static const Troupe__Peer__Entity *image_of(struct world *w, const struct place *at)
{
    const Troupe__Peer__Entity *image = image_capture(&at->rt->entities, &w->p->shown, at->e);
    if (image == NULL)
        world__misuse("%.*s/%.*s: its state cannot be saved", (int)at->kind.len,
                      (const char *)at->kind.data, (int)at->id.len, (const char *)at->id.data);
    return image;
}

bool look__ask(struct world *w, const struct place *at, const char *method,
               struct troupe_bytes *reply)
{
    return look__call(w, at, method, troupe_bytes(NULL, 0), reply);
}

bool look__call(struct world *w, const struct place *at, const char *method,
                struct troupe_bytes payload, struct troupe_bytes *reply)
{
    struct rpc_call call = {
        .kind = at->kind, .id = at->id, .method = troupe_bytes_of(method), .payload = payload};
    if (!world__enter(w))
        world__misuse("%s", w->p->text);
    struct testcluster_peer *peer = calls__begin_trusted(w, &call, 5000);
    while (testcluster_answered(peer) == NULL)
        (void)world__once(w, w->p->t.now.mono_ns + 1000 * TESTCLUSTER_MS);
    const struct rpc_result *result = &testcluster_answered(peer)->results[0];
    if (result->status != TROUPE_OK && result->status != TROUPE_NOT_FOUND)
        world__misuse("%.*s/%.*s: %s cannot be read: %.*s", (int)at->kind.len,
                      (const char *)at->kind.data, (int)at->id.len, (const char *)at->id.data,
                      method, (int)result->message.len, (const char *)result->message.data);
    bool exists = result->status == TROUPE_OK;
    *reply = arena_copy(&w->p->shown, result->payload);
    testcluster_end(peer);
    world__leave(w);
    return exists;
}

static bool look_at_state(struct world *w, const char *entity, struct troupe_bytes *state)
{
    struct place at = look__find(w, entity);
    if (!is_active(&at))
        return look__ask(w, &at, "$get", state);
    const Troupe__Peer__Entity *image = image_of(w, &at);
    *state = troupe_bytes(image->state.data, image->state.len);
    return !image->absent || image->transient;
}

struct troupe_bytes world_state_bytes(struct world *w, const char *entity)
{
    struct troupe_bytes state;
    return look_at_state(w, entity, &state) ? state : troupe_bytes(NULL, 0);
}

static const ProtobufCMessageDescriptor *type_of(struct world *w, const char *entity)
{
    const struct troupe_kind *kind = look__kind(w, look__find(w, entity).kind);
    if (kind->state == NULL)
        world__misuse("%s: the state of kind %s is not a message: use world_state_bytes", entity,
                      kind->name);
    return kind->state;
}

const void *world_state(struct world *w, const char *entity)
{
    ProtobufCMessage *message;
    struct troupe_bytes state;
    const ProtobufCMessageDescriptor *type = type_of(w, entity);
    if (!look_at_state(w, entity, &state))
        return NULL;
    if (unpack_message(&w->p->shown, type, state, &message) != 0)
        world__misuse("%s: its saved state is not a valid %s", entity, type->name);
    return message;
}

const char *world_state_json(struct world *w, const char *entity)
{
    char why[JSON_WHY_BYTES];
    struct troupe_bytes state, text;
    const ProtobufCMessageDescriptor *type = type_of(w, entity);
    if (!look_at_state(w, entity, &state))
        return NULL;
    if (json_from_message(&w->p->shown, type, state, false, &text, why) != 0)
        world__misuse("%s: its saved state is not a valid %s: %s", entity, type->name, why);
    return (const char *)text.data;
}

/* ---- timers ---- */

const struct world_timer *world_timer(struct world *w, const char *entity, size_t i)
{
    struct place at = look__find(w, entity);
    if (!is_active(&at))
        return NULL;
    const Troupe__Peer__Entity *image = image_of(w, &at);
    if (i >= image->n_timers)
        return NULL;
    /* The i-th to fire: the one with i before it. */
    for (size_t k = 0; k < image->n_timers; k++) {
        const Troupe__Peer__Timer *timer = image->timers[k];
        size_t before = 0;
        for (size_t o = 0; o < image->n_timers; o++)
            before += image->timers[o]->due_in_ms < timer->due_in_ms ||
                      (image->timers[o]->due_in_ms == timer->due_in_ms && o < k);
        if (before != i)
            continue;
        struct world_timer *shown = arena_calloc(&w->p->shown, 1, sizeof *shown);
        const char *name = world__print(&w->p->shown, "%.*s", (int)timer->name.len,
                                        (const char *)timer->name.data);
        if (shown == NULL)
            world__misuse("out of memory");
        *shown = (struct world_timer){.tag = timer->tag, .name = name, .due_ms = timer->due_in_ms};
        return shown;
    }
    return NULL;
}
