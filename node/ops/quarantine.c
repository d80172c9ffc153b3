/* Entities that are held back, and their release (`troupe quarantine`, `troupe release`): those
 * that have ended a node, which the store remembers for all, and those that crash again and again
 * on this node, of which only it knows. Each node also knows alone which kinds it holds back. */
#include <stdio.h>

#include "node/ops/ops_impl.h"
#include "proto/unpack.h"

enum {
    CRASHING_MAX = 1000,                                           /* that are listed */
    NAME_TEXT_BYTES = NAME_KIND_BYTES_MAX + 4 * NAME_ID_BYTES_MAX, /* with escapes */
};

/* ---- quarantine ---- */

static bool begin_quarantine(struct ops *ops, struct message *m, struct store_request *request)
{
    (void)ops, (void)m;
    request->u.blames = (struct store_blames){0};
    return true;
}

/* NULL: out of memory. */
static char *entity_text(struct arena *arena, struct troupe_bytes kind, struct troupe_bytes id)
{
    char *text = arena_alloc(arena, NAME_TEXT_BYTES);
    if (text == NULL)
        return NULL;
    int n = snprintf(text, NAME_TEXT_BYTES, "%.*s/", (int)kind.len, (const char *)kind.data);
    name_escape(id, text + n, NAME_TEXT_BYTES - (size_t)n);
    return text;
}

static Troupe__Rpc__Quarantined *add(Troupe__Rpc__Quarantine *out, struct arena *arena,
                                     struct troupe_bytes kind, struct troupe_bytes id)
{
    Troupe__Rpc__Quarantined *to = arena_alloc(arena, sizeof *to);
    char *entity = entity_text(arena, kind, id);
    if (to == NULL || entity == NULL)
        return NULL;
    troupe__rpc__quarantined__init(to);
    to->entity = entity;
    out->entities[out->n_entities++] = to;
    return to;
}

static bool add_blamed(const struct ops *ops, const struct store_blames *blames,
                       struct arena *arena, Troupe__Rpc__Quarantine *out)
{
    for (size_t i = 0; i < blames->blames_n; i++) {
        const struct store_blame *b = &blames->blames[i];
        Troupe__Rpc__Quarantined *to = add(out, arena, b->key.kind, b->key.id);
        if (to == NULL)
            return false;
        uint64_t left_ms = blame_left_ms(ops->entities, b->key.kind, b);
        to->why = pack_text(b->why);
        to->version = pack_text(b->version);
        to->age_ms = b->age_ms;
        to->strikes = b->strikes;
        to->ended_node = true;
        to->until_released = left_ms == BLAME_FOR_EVER;
        to->left_ms = left_ms == BLAME_FOR_EVER ? 0 : left_ms;
    }
    return true;
}

static bool add_crashing(const struct quarantined *all, size_t n, struct arena *arena,
                         Troupe__Rpc__Quarantine *out)
{
    for (size_t i = 0; i < n; i++) {
        const struct quarantined *q = &all[i];
        Troupe__Rpc__Quarantined *to = add(out, arena, q->kind, q->id);
        if (to == NULL)
            return false;
        to->why = pack_text((const char *)q->why.data);
        to->age_ms = q->age_ms;
        to->strikes = q->crashes;
        to->left_ms = q->left_ms;
    }
    return true;
}

static struct troupe_bytes pack_quarantine(struct ops *ops, const struct store_request *request,
                                           struct arena *arena)
{
    const struct store_blames *blames = &request->u.blames;
    Troupe__Rpc__Quarantine out = TROUPE__RPC__QUARANTINE__INIT;
    struct quarantined *crashing = arena_calloc(arena, CRASHING_MAX, sizeof *crashing);
    out.entities = arena_calloc(arena, blames->blames_n + CRASHING_MAX, sizeof *out.entities);
    if (crashing == NULL || out.entities == NULL)
        return troupe_bytes(NULL, 0);
    size_t crashing_n = entities_list_quarantined(ops->entities, crashing, CRASHING_MAX);
    if (!add_blamed(ops, blames, arena, &out) || !add_crashing(crashing, crashing_n, arena, &out))
        return troupe_bytes(NULL, 0);
    return pack_message(arena, &out.base);
}

const struct node_answer ops__quarantine = {
    .op = STORE_BLAMES, .begin = begin_quarantine, .pack = pack_quarantine};

/* ---- release ---- */

/* NULL, or what is wrong with the payload. */
static const char *read_key(const struct message *m, struct store_key *key)
{
    ProtobufCMessage *message;
    const char *why = NULL;
    if (unpack_message(m->request->arena, &troupe__rpc__release_request__descriptor,
                       message_payload(m), &message) != 0)
        return "the payload is not a valid ReleaseRequest";
    const Troupe__Rpc__ReleaseRequest *in =
        (const Troupe__Rpc__ReleaseRequest *)(const void *)message;
    *key = (struct store_key){.kind = troupe_bytes_of(in->kind),
                              .id = troupe_bytes(in->id.data, in->id.len)};
    return name_check_kind(key->kind, &why) != 0 || name_check_id(key->id, &why) != 0 ? why : NULL;
}

static bool begin_release(struct ops *ops, struct message *m, struct store_request *request)
{
    struct store_key *key = &request->u.release.key;
    const char *why = read_key(m, key);
    if (why != NULL) {
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                     "release requires a kind and an id: %s", why);
        return false;
    }
    /* The caller may be gone when the store answers. */
    struct arena *arena = &LIST_ENTRY(request, struct store_slot, request)->arena;
    key->partition_id = name_partition(name_hash(key->kind, key->id), ops->self->partition_bits);
    key->kind = arena_copy(arena, key->kind);
    key->id = arena_copy(arena, key->id);
    if (key->kind.data != NULL && key->id.data != NULL)
        return true;
    request_fail(ops->calls, m, TROUPE_RESOURCE_EXHAUSTED, "out of memory: retry");
    return false;
}

static struct troupe_bytes pack_release(struct ops *ops, const struct store_request *request,
                                        struct arena *arena)
{
    const struct store_release *release = &request->u.release;
    Troupe__Rpc__Release out = TROUPE__RPC__RELEASE__INIT;
    bool crashed = entities_release(ops->entities, release->key.kind, release->key.id);
    out.released = crashed || release->released;
    return pack_message(arena, &out.base);
}

const struct node_answer ops__release = {
    .op = STORE_RELEASE, .begin = begin_release, .pack = pack_release};

/* ---- release_kind ---- */

/* A kind that this node lacks is no mistake: the command asks all nodes alike. */
void ops__release_kind(struct ops *ops, struct message *m)
{
    const Troupe__Rpc__ReleaseKindRequest *in =
        ops__read(ops, m, &troupe__rpc__release_kind_request__descriptor, "{\"kind\": \"venue\"}");
    const char *why;
    if (in == NULL)
        return;
    if (name_check_kind(troupe_bytes_of(in->kind), &why) != 0) {
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT, "release_kind requires a kind: %s",
                     why);
        return;
    }
    Troupe__Rpc__Release out = TROUPE__RPC__RELEASE__INIT;
    out.released = breaker_release(ops->entities, troupe_bytes_of(in->kind));
    ops__changed(ops);
    request_finish_packed(ops->calls, m, pack_message(m->request->arena, &out.base));
}
