/* See batch.h: how a batch is filled and read by its user. */
#include "sdk/c/batch.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "sdk/c/engine.h"

enum { METHOD_BYTES_MAX = 64 }; /* 63, and a leading $ */

_Static_assert(RPC_CALLS_MAX <= UINT16_MAX, "todo holds 16-bit indexes");

static void subbatch_init(struct subbatch *subbatch, struct troupe_batch *b)
{
    subbatch->batch = b;
    arena_init(&subbatch->arena, BATCH_CHUNK_BYTES_MIN, 0);
    arena_init(&subbatch->scratch, BATCH_CHUNK_BYTES_MIN, BATCH_REPLY_BYTES_MAX);
    list_init(&subbatch->node);
}

static void subbatch_close(struct subbatch *subbatch)
{
    arena_close(&subbatch->arena);
    arena_close(&subbatch->scratch);
}

struct troupe_batch *troupe_batch_new(struct troupe_client *client)
{
    struct troupe_batch *b = calloc(1, sizeof *b);
    if (b == NULL)
        return NULL;
    b->client = client;
    if (client != NULL)
        b->user = client->user;
    arena_init(&b->arena, BATCH_CHUNK_BYTES_MIN, 0);
    subbatch_init(&b->subbatch, b);
    return b;
}

static void free_one(struct troupe_batch *b)
{
    if (b == NULL)
        return;
    for (size_t i = 0; i < b->more_n; i++) {
        subbatch_close(b->more[i]);
        free(b->more[i]);
    }
    subbatch_close(&b->subbatch);
    arena_close(&b->arena);
    free(b->more);
    free(b->sorted);
    free(b->calls);
    free(b->results);
    free(b->todo);
    free(b->spots);
    free(b);
}

void troupe_batch_free(struct troupe_batch *b)
{
    if (b != NULL)
        free_one(b->carrier);
    free_one(b);
}

/* Empties an arena. When one chunk was not enough, the next one is as large as all that was used,
 * so that the same use fits into it. */
static void arena_reset_grow(struct arena *a)
{
    size_t used = a->used_bytes, max_bytes = a->max_bytes;
    if (used <= a->chunk_bytes || a->chunk_bytes >= BATCH_CHUNK_BYTES_MAX) {
        arena_reset(a);
        return;
    }
    size_t chunk = a->chunk_bytes;
    while (chunk < used && chunk < BATCH_CHUNK_BYTES_MAX)
        chunk *= 2;
    arena_close(a);
    arena_init(a, chunk, max_bytes);
}

static void subbatch_reset(struct subbatch *subbatch)
{
    arena_reset_grow(&subbatch->arena);
    arena_reset_grow(&subbatch->scratch);
}

void troupe_batch_reset(struct troupe_batch *b)
{
    arena_reset_grow(&b->arena);
    subbatch_reset(&b->subbatch);
    for (unsigned i = 1; i < b->subbatches_n; i++)
        subbatch_reset(b->more[i - 1]);
    b->state = BATCH_FILLING;
    b->calls_n = b->pinned_n = b->bytes = 0;
    b->subbatches_n = 0;
    b->lacks_call = false;
    b->key = troupe_bytes(NULL, 0);
}

int batch_user_set(struct batch_user *user, const char *name)
{
    size_t len = name == NULL ? 0 : strlen(name);
    *user = (struct batch_user){.is_bad = name != NULL && (len == 0 || len > sizeof user->name)};
    if (user->is_bad)
        return TROUPE_EINVAL;
    user->len = (uint8_t)len;
    if (len > 0)
        memcpy(user->name, name, len);
    return 0;
}

int troupe_batch_set_user(struct troupe_batch *b, const char *user)
{
    return batch_user_set(&b->user, user);
}

int troupe_batch_set_key(struct troupe_batch *b, const char *key)
{
    struct troupe_bytes text = troupe_bytes_of(key);
    bool is_valid = text.len > 0 && text.len <= IDEMPOTENCY_KEY_BYTES_MAX;
    if (b->state != BATCH_FILLING)
        return TROUPE_EINVAL;
    b->key = is_valid ? arena_copy(&b->arena, text) : troupe_bytes(NULL, 0);
    if (key == NULL || b->key.data != NULL)
        return 0;
    b->key = troupe_bytes("", 0); /* the call must not go out unprotected */
    return is_valid ? TROUPE_ENOMEM : TROUPE_EINVAL;
}

struct subbatch *batch_subbatch(struct troupe_batch *b, unsigned i)
{
    if (i == 0)
        return &b->subbatch;
    if (i <= b->more_n)
        return b->more[i - 1];
    INVARIANT(i == b->more_n + 1);
    struct subbatch **more = realloc(b->more, i * sizeof(struct subbatch *));
    if (more == NULL)
        return NULL;
    b->more = more;
    struct subbatch *subbatch = calloc(1, sizeof *subbatch);
    if (subbatch == NULL)
        return NULL;
    subbatch_init(subbatch, b);
    b->more[b->more_n++] = subbatch;
    return subbatch;
}

static int grow(struct troupe_batch *b)
{
    size_t capacity = b->calls_capacity == 0 ? 4 : b->calls_capacity * 2;
    struct rpc_call *calls = realloc(b->calls, capacity * sizeof *calls);
    if (calls != NULL)
        b->calls = calls;
    struct troupe_call_result *results = realloc(b->results, capacity * sizeof *results);
    if (results != NULL)
        b->results = results;
    uint16_t *todo = realloc(b->todo, capacity * sizeof *todo);
    if (todo != NULL)
        b->todo = todo;
    ring_spot *spots = realloc(b->spots, capacity * sizeof *spots);
    if (spots != NULL)
        b->spots = spots;
    if (calls == NULL || results == NULL || todo == NULL || spots == NULL)
        return TROUPE_ENOMEM;
    b->calls_capacity = capacity;
    return 0;
}

/* All four strings in one piece of the arena. */
static int copy_call(struct arena *arena, struct rpc_call *call)
{
    struct troupe_bytes *parts[] = {&call->kind, &call->id, &call->method, &call->payload};
    size_t total = 0;
    for (size_t i = 0; i < 4; i++)
        total += parts[i]->len;
    uint8_t *p = arena_alloc(arena, total);
    if (p == NULL)
        return TROUPE_ENOMEM;
    for (size_t i = 0; i < 4; i++) {
        if (parts[i]->len != 0)
            memcpy(p, parts[i]->data, parts[i]->len);
        parts[i]->data = p;
        p += parts[i]->len;
    }
    return 0;
}

/* $topic is any node's. */
static bool is_for_the_node(struct troupe_bytes kind)
{
    return kind.len > 0 && kind.data[0] == '$' &&
           !troupe_bytes_equal(kind, troupe_bytes_of("$topic"));
}

static int add(struct troupe_batch *b, struct troupe_bytes kind, struct troupe_bytes id,
               struct troupe_bytes method, struct troupe_bytes payload, enum troupe_ack ack,
               unsigned flags)
{
    if (b->state != BATCH_FILLING || ack > TROUPE_ACK_DURABLE || kind.len > NAME_KIND_BYTES_MAX ||
        id.len > name_id_bytes_max(method) || method.len > METHOD_BYTES_MAX)
        return TROUPE_EINVAL;
    size_t calls_max = b->carrier != NULL ? RPC_TRANSACTION_CALLS_MAX : RPC_CALLS_MAX;
    if (b->calls_n == calls_max || payload.len > RPC_FRAME_BYTES_MAX - b->bytes)
        return TROUPE_ELIMIT;
    if (b->calls_n == b->calls_capacity && grow(b) != 0)
        return TROUPE_ENOMEM;
    struct rpc_call call = {
        .kind = kind,
        .id = id,
        .method = method,
        .payload = payload,
        .sequence = (flags & TROUPE_CALL_NO_ID) != 0 ? 0 : BATCH_SEQUENCE_WANTED,
        .ack = (uint8_t)ack,
        .format = (flags & TROUPE_CALL_JSON) != 0 ? RPC_JSON : RPC_PROTOBUF,
    };
    if (copy_call(&b->arena, &call) != 0)
        return TROUPE_ENOMEM;
    b->bytes += payload.len;
    b->pinned_n += is_for_the_node(kind);
    b->results[b->calls_n].status = TROUPE_OK; /* not UNKNOWN: see subbatch_note_lost */
    b->todo[b->calls_n] = (uint16_t)b->calls_n;
    b->calls[b->calls_n++] = call;
    return 0;
}

int troupe_batch_add(struct troupe_batch *b, struct troupe_bytes kind, struct troupe_bytes id,
                     struct troupe_bytes method, struct troupe_bytes payload, enum troupe_ack ack,
                     unsigned flags)
{
    int rc = add(b, kind, id, method, payload, ack, flags);
    if (rc != 0 && b->state == BATCH_FILLING)
        b->lacks_call = true;
    return rc;
}

size_t troupe_batch_count(const struct troupe_batch *b)
{
    return b->calls_n;
}

const struct troupe_call_result *troupe_batch_result(const struct troupe_batch *b, size_t i)
{
    return b->state == BATCH_DONE && i < b->calls_n ? &b->results[i] : NULL;
}
