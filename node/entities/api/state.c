/* What include/troupe/entity.h offers for changing a state that is a message. Its blocks are those
 * that proto/owned.c unpacked; here they are replaced one by one. */
#include <stdlib.h>

#include "proto/owned.h"
#include "troupe/entity.h"
#include "troupe/error.h"

int troupe_set_text(char **field, const char *text)
{
    size_t bytes = strlen(text) + 1;
    char *copy = malloc(bytes);
    if (copy == NULL)
        return TROUPE_ENOMEM;
    memcpy(copy, text, bytes);
    if (*field != protobuf_c_empty_string) /* what an unset field points to is nobody's block */
        free(*field);
    *field = copy;
    return 0;
}

int troupe_set_bytes(ProtobufCBinaryData *field, struct troupe_bytes bytes)
{
    uint8_t *copy = bytes.len == 0 ? NULL : malloc(bytes.len);
    if (copy == NULL && bytes.len > 0)
        return TROUPE_ENOMEM;
    if (copy != NULL)
        memcpy(copy, bytes.data, bytes.len);
    free(field->data);
    *field = (ProtobufCBinaryData){.len = bytes.len, .data = copy};
    return 0;
}

/* `list` is the address of a field that points to an array of pointers to messages of some type.
 * All pointers to structs look the same in memory, so that it can be read by way of its bytes. */
static ProtobufCMessage **list_get(const void *list)
{
    ProtobufCMessage **all;
    memcpy(&all, list, sizeof all);
    return all;
}

void *troupe_list_add(size_t *n, void *list, const ProtobufCMessageDescriptor *descriptor)
{
    ProtobufCMessage *added = malloc(descriptor->sizeof_message);
    ProtobufCMessage **grown = realloc(list_get(list), (*n + 1) * sizeof(ProtobufCMessage *));
    if (grown != NULL)
        memcpy(list, &grown, sizeof grown);
    if (grown == NULL || added == NULL) {
        free(added);
        return NULL;
    }
    protobuf_c_message_init(descriptor, added);
    grown[(*n)++] = added;
    return added;
}

void troupe_list_remove(size_t *n, void *list, size_t first, size_t count)
{
    ProtobufCMessage **all = list_get(list);
    if (first >= *n)
        return;
    count = count < *n - first ? count : *n - first;
    for (size_t i = first; i < first + count; i++)
        owned_free(all[i]);
    memmove(all + first, all + first + count, (*n - first - count) * sizeof *all);
    *n -= count;
}
