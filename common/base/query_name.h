/* The names of queries, which can be longer than those of entities and their topics. */
#ifndef TROUPE_COMMON_BASE_QUERY_NAME_H
#define TROUPE_COMMON_BASE_QUERY_NAME_H

#include "common/base/name.h"

#define QUERY_METHOD       "$query"
#define QUERY_TOPIC_PREFIX "$query/"
#define QUERY_FROM_ENTITY  "an entity cannot query an index: query from a task or a client"

enum {
    QUERY_ID_BYTES_MAX = NAME_KIND_BYTES_MAX + 1 + NAME_ID_BYTES_MAX, /* INDEX/EQ */
    QUERY_TOPIC_BYTES_MAX = 2048,
};

static inline bool name_is_query_method(struct troupe_bytes method)
{
    return troupe_bytes_equal(method, troupe_bytes_of(QUERY_METHOD));
}

/* Returns whether a client's watch of the topic is a live query: "$query/KIND/...". */
static inline bool name_is_query_topic(struct troupe_bytes topic)
{
    size_t start = sizeof QUERY_TOPIC_PREFIX - 1;
    return topic.len > start && memcmp(topic.data, QUERY_TOPIC_PREFIX, start) == 0 &&
           memchr(topic.data + start, '/', topic.len - start) != NULL;
}

/* Returns the longest id that a call of the method may have. */
static inline size_t name_id_bytes_max(struct troupe_bytes method)
{
    return name_is_query_method(method) ? QUERY_ID_BYTES_MAX : NAME_ID_BYTES_MAX;
}

/* Returns as much of a query's id or topic as name_hash accepts. */
static inline struct troupe_bytes name_for_routing(struct troupe_bytes name)
{
    return troupe_bytes(name.data, name.len < NAME_ID_BYTES_MAX ? name.len : NAME_ID_BYTES_MAX);
}

/* Checks a topic like name_check_topic, but a live query may be longer. */
int name_check_watch(struct troupe_bytes topic, const char **why);

#endif
