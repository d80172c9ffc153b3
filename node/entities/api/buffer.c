/* The buffer that a kind writes its state into: include/troupe/entity.h, the node's side of it. */
#include "node/entities/entities_impl.h"

uint8_t *troupe_buffer_add(struct troupe_buffer *b, size_t len)
{
    if (len > b->max - b->len) {
        b->full = true;
        return NULL;
    }
    if (b->data == NULL || b->cap - b->len < len) {
        size_t cap = b->len == 0 ? len : (b->len + len) * 2;
        uint8_t *grown = arena_alloc(b->arena, cap);
        if (grown == NULL) {
            b->full = true;
            return NULL;
        }
        if (b->data != NULL)
            memcpy(grown, b->data, b->len);
        b->data = grown;
        b->cap = cap;
    }
    uint8_t *room = b->data + b->len;
    b->len += len;
    return room;
}

int troupe_buffer_add_message(struct troupe_buffer *b, const ProtobufCMessage *message)
{
    size_t len = protobuf_c_message_get_packed_size(message);
    if (len == 0)
        return 0;
    uint8_t *room = troupe_buffer_add(b, len);
    if (room == NULL)
        return TROUPE_ELIMIT;
    protobuf_c_message_pack(message, room);
    return 0;
}
