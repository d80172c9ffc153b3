/* The functions of troupe/entity.h for tables and logs. A read waits like a call to another entity
 * (struct outcall), so it keeps its entity in memory, delays a handoff and has a time limit. */
#include "node/collections/entity/api.h"

#include <stdlib.h>

#include "proto/unpack.h"

enum { READ_TIMEOUT_MS = 10000 };

#define UNDECLARED "the kind declares no such collection"

uint64_t troupe_entries_next(const struct troupe_ctx *ctx, const char *name)
{
    const struct collection *c =
        collections_find(entity__collections(ctx->e), troupe_bytes_of(name), false);
    return c != NULL && collection_is_log(c) ? c->next : 1;
}

struct troupe_bytes troupe_seq_key(struct troupe_ctx *ctx, uint64_t seq)
{
    uint8_t *key = troupe_scratch(ctx, ENTRY_SEQ_BYTES);
    return key == NULL ? troupe_bytes("", 0) : entry_seq_key(seq, key); /* no log accepts "" */
}

/* ---- writes ---- */

/* A value as the kind has passed it. */
struct value {
    struct troupe_bytes bytes;
    const ProtobufCMessage *message; /* replaces the bytes, unless NULL */
};

/* Sets *out to bytes that can be read back as the declared type, if any. */
static int pack_value(const ProtobufCMessageDescriptor *type, struct value value,
                      struct arena *arena, struct troupe_bytes *out)
{
    ProtobufCMessage *unpacked;
    *out = value.bytes;
    if (value.message != NULL) {
        if (type != NULL && value.message->descriptor != type)
            return TROUPE_EINVAL;
        uint8_t *packed = arena_alloc(arena, protobuf_c_message_get_packed_size(value.message));
        if (packed == NULL)
            return TROUPE_ENOMEM;
        *out = troupe_bytes(packed, protobuf_c_message_pack(value.message, packed));
    }
    if (type == NULL || out->len > ENTRY_VALUE_BYTES_MAX)
        return 0;
    return unpack_message(arena, type, *out, &unpacked) == 0 ? 0 : TROUPE_EINVAL;
}

static int write_entry(struct troupe_ctx *ctx, const char *function, enum entry_op op,
                       const char *name, struct troupe_bytes key, struct value value)
{
    struct entry_write w = {
        .op = op, .name = troupe_bytes_of(name), .key = key, .version = ctx->kind->write_version};
    const struct troupe_collection *declared = format_collection(ctx->kind->def, w.name);
    if (declared == NULL && op != ENTRY_CLEAR)
        return api__refuse(ctx, TROUPE_EINVAL, function, UNDECLARED);
    const char *why = "the value cannot be saved as the collection's type";
    struct arena arena;
    arena_init(&arena, 0, 0);
    w.is_log = declared != NULL && declared->is_log;
    int rc = op == ENTRY_PUT ? pack_value(declared->value, value, &arena, &w.value) : 0;
    if (rc == 0)
        rc = api__write_entry(ctx, &w, &why);
    arena_close(&arena);
    return rc == 0 ? 0 : api__refuse(ctx, rc, function, why);
}

static int append(struct troupe_ctx *ctx, const char *name, struct value value, uint64_t *seq)
{
    const struct troupe_collection *declared =
        format_collection(ctx->kind->def, troupe_bytes_of(name));
    uint8_t key[ENTRY_SEQ_BYTES];
    uint64_t next = troupe_entries_next(ctx, name);
    if (declared != NULL && !declared->is_log)
        return api__refuse(ctx, TROUPE_EINVAL, "troupe_entry_append",
                           "the collection is not a log");
    int rc =
        write_entry(ctx, "troupe_entry_append", ENTRY_PUT, name, entry_seq_key(next, key), value);
    if (rc == 0 && seq != NULL)
        *seq = next;
    return rc;
}

int troupe_entry_put(struct troupe_ctx *ctx, const char *name, struct troupe_bytes key,
                     struct troupe_bytes value)
{
    return write_entry(ctx, __func__, ENTRY_PUT, name, key, (struct value){.bytes = value});
}

int troupe_entry_put_message(struct troupe_ctx *ctx, const char *name, struct troupe_bytes key,
                             const ProtobufCMessage *message)
{
    return write_entry(ctx, __func__, ENTRY_PUT, name, key, (struct value){.message = message});
}

int troupe_entry_append(struct troupe_ctx *ctx, const char *name, struct troupe_bytes value,
                        uint64_t *seq)
{
    return append(ctx, name, (struct value){.bytes = value}, seq);
}

int troupe_entry_append_message(struct troupe_ctx *ctx, const char *name,
                                const ProtobufCMessage *message, uint64_t *seq)
{
    return append(ctx, name, (struct value){.message = message}, seq);
}

int troupe_entry_delete(struct troupe_ctx *ctx, const char *name, struct troupe_bytes key)
{
    return write_entry(ctx, __func__, ENTRY_REMOVE, name, key, (struct value){0});
}

int troupe_entries_trim(struct troupe_ctx *ctx, const char *name, uint64_t before)
{
    uint8_t key[ENTRY_SEQ_BYTES];
    return write_entry(ctx, __func__, ENTRY_TRIM, name, entry_seq_key(before, key),
                       (struct value){0});
}

int troupe_entries_clear(struct troupe_ctx *ctx, const char *name)
{
    return write_entry(ctx, __func__, ENTRY_CLEAR, name, troupe_bytes(NULL, 0), (struct value){0});
}

/* ---- reads ---- */

static bool waits(const struct entity *e, const struct entry_query *q)
{
    return timers__find_outcall(e, q->ids[0]) != NULL;
}

static void deliver(struct entities *es, struct entity *e, const struct entry_query *q,
                    const struct entry_answer *answer)
{
    struct outcall *call = timers__take_outcall(es, e, q->ids[0]);
    struct troupe_info info =
        timers__reply_info(es, call, answer->status, troupe_bytes_of(answer->why));
    info.entries = answer->page.entries;
    info.entries_n = answer->page.n;
    info.truncated = answer->page.truncated;
    handler__info(es, e, &info, outcall_origin(call), INPUT_ENTRIES);
    free(call);
}

static int start_read(struct troupe_ctx *ctx, const char *function, struct entry_query *q,
                      uint64_t tag)
{
    static const struct entry_reader reader = {.uses_cache = true, .waits = waits, .done = deliver};
    const struct troupe_collection *declared = format_collection(ctx->kind->def, q->name);
    const char *why;
    if (!ctx->callable)
        return api__refuse_here(ctx, function);
    if (declared == NULL)
        return api__refuse(ctx, TROUPE_EINVAL, function, UNDECLARED);
    struct outcall *call =
        timers__new_outcall(ctx, troupe_bytes(q->name.data, q->name.len + 1), tag);
    if (call == NULL)
        return TROUPE_ENOMEM;
    call->reads = true;
    q->reader = &reader;
    q->ids[0] = call->call_id;
    q->is_log = declared->is_log;
    int rc = entries__read(ctx->es, ctx->e, q, &why);
    if (rc != 0) {
        free(call);
        return api__refuse(ctx, rc, function, why);
    }
    timers__await_outcall(ctx->es, call, ctx->es->fx->now.mono_ns + READ_TIMEOUT_MS * NS_PER_MS);
    return 0;
}

int troupe_entries_read(struct troupe_ctx *ctx, const char *name, const struct troupe_range *range,
                        uint64_t tag)
{
    struct entry_query q = {.name = troupe_bytes_of(name), .range = *range};
    if (range->limit == 0)
        return api__refuse(ctx, TROUPE_EINVAL, __func__, "the range needs a limit of 1 to 1,000");
    return start_read(ctx, __func__, &q, tag);
}

int troupe_entry_get(struct troupe_ctx *ctx, const char *name, struct troupe_bytes key,
                     uint64_t tag)
{
    struct entry_query q = {.name = troupe_bytes_of(name),
                            .key = key.data == NULL ? troupe_bytes("", 0) : key};
    return start_read(ctx, __func__, &q, tag);
}
