/* See name.h. */
#include "common/base/name.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <stdio.h>

#include "common/base/invariant.h"
#include "common/base/query_name.h"
#include "common/base/utf8.h"
#include "troupe/error.h"

uint64_t name_text_hash(struct troupe_bytes text)
{
    return XXH3_64bits(text.data, text.len);
}

uint64_t name_hash(struct troupe_bytes kind, struct troupe_bytes id)
{
    uint8_t buf[NAME_KIND_BYTES_MAX + 1 + NAME_ID_BYTES_MAX];
    INVARIANT(kind.len <= NAME_KIND_BYTES_MAX);
    INVARIANT(id.len <= NAME_ID_BYTES_MAX);
    memcpy(buf, kind.data, kind.len);
    buf[kind.len] = 0;
    memcpy(buf + kind.len + 1, id.data, id.len);
    return XXH3_64bits(buf, kind.len + 1 + id.len);
}

int name_partition_bits(uint32_t partitions)
{
    if (partitions < PARTITIONS_MIN || partitions > PARTITIONS_MAX)
        return -1;
    if ((partitions & (partitions - 1)) != 0)
        return -1;
    return __builtin_ctz(partitions);
}

int name_check_kind(struct troupe_bytes kind, const char **why)
{
    *why = "a kind is 1 to 63 characters from a-z, 0-9 and _, starting with a letter";
    if (kind.len == 0 || kind.len > NAME_KIND_BYTES_MAX)
        return TROUPE_EINVAL;
    for (size_t i = 0; i < kind.len; i++) {
        uint8_t c = kind.data[i];
        int letter = (c >= 'a' && c <= 'z') || (i == 0 && c == '$' && kind.len > 1);
        int other = (c >= '0' && c <= '9') || c == '_';
        if (!letter && (i == 0 || !other))
            return TROUPE_EINVAL;
    }
    return 0;
}

int name_check_id(struct troupe_bytes id, const char **why)
{
    *why = "an id is 1 to 255 bytes of UTF-8";
    if (id.len == 0 || id.len > NAME_ID_BYTES_MAX)
        return TROUPE_EINVAL;
    *why = "an id must be valid UTF-8";
    return utf8_is_valid(id) ? 0 : TROUPE_EINVAL;
}

int name_parse(struct troupe_bytes name, struct troupe_bytes *kind, struct troupe_bytes *id,
               const char **why)
{
    const uint8_t *slash = name.len == 0 ? NULL : memchr(name.data, '/', name.len);
    if (slash == NULL) {
        *why = "an entity's name is kind/id, as in venue/42";
        return TROUPE_EINVAL;
    }
    size_t at = (size_t)(slash - name.data);
    *kind = troupe_bytes(name.data, at);
    *id = troupe_bytes(slash + 1, name.len - at - 1);
    int rc = name_check_kind(*kind, why);
    return rc != 0 ? rc : name_check_id(*id, why);
}

static int check_topic(struct troupe_bytes topic, bool is_query, const char **why)
{
    *why = is_query ? "the topic of a live query can have at most 2,048 bytes"
                    : "a topic is 1 to 255 bytes of UTF-8";
    if (topic.len == 0 || topic.len > (is_query ? QUERY_TOPIC_BYTES_MAX : NAME_ID_BYTES_MAX))
        return TROUPE_EINVAL;
    *why = "a topic must be valid UTF-8 without a zero byte";
    if (memchr(topic.data, 0, topic.len) != NULL || !utf8_is_valid(topic))
        return TROUPE_EINVAL;
    return 0;
}

int name_check_topic(struct troupe_bytes topic, const char **why)
{
    return check_topic(topic, false, why);
}

int name_check_watch(struct troupe_bytes topic, const char **why)
{
    return check_topic(topic, name_is_query_topic(topic), why);
}

bool name_split_topic(struct troupe_bytes topic, struct troupe_bytes *kind, struct troupe_bytes *id)
{
    const char *why;
    const uint8_t *colon = topic.len == 0 ? NULL : memchr(topic.data, ':', topic.len);
    if (colon == NULL || colon + 1 == topic.data + topic.len || topic.data[0] == '$')
        return false;
    *kind = troupe_bytes(topic.data, (size_t)(colon - topic.data));
    *id = troupe_bytes(colon + 1, topic.len - kind->len - 1);
    return name_check_kind(*kind, &why) == 0;
}

uint64_t name_topic_hash(struct troupe_bytes topic)
{
    struct troupe_bytes kind, id;
    if (name_split_topic(topic, &kind, &id))
        return name_hash(kind, id);
    if (topic.len > NAME_ID_BYTES_MAX)
        return name_text_hash(topic);
    return name_hash(troupe_bytes_of("$topic"), topic);
}

void name_escape(struct troupe_bytes id, char *text, size_t size)
{
    size_t at = 0, whole = 0;
    text[0] = '\0';
    for (size_t i = 0; i < id.len; i++) {
        uint8_t c = id.data[i];
        bool plain = c >= ' ' && c != 0x7F;
        if ((c & 0xC0) != 0x80)
            whole = at;
        if (at + 5 > size) {
            text[whole] = '\0';
            return;
        }
        at += (size_t)snprintf(text + at, size - at, plain ? "%c" : "\\x%02x", c);
    }
}
