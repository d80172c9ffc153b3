/* See stream.h. The state is lines: the caller's token, the lag, how often ids come, and the user
 * in whose name he watches, if any; then TOKEN TOPIC for each topic, after a '!' if it is faulty.
 * The view token is a third word, which exists if the topic wants views. Names are percent-encoded.
 */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "common/base/query_name.h"
#include "node/gateway/stream.h"

static const char *const lags[] = {"resync", "latest", "close"};

bool stream__set_lag(struct stream *s, struct troupe_bytes name)
{
    for (unsigned i = 0; i < sizeof lags / sizeof lags[0]; i++) {
        if (troupe_bytes_equal(name, troupe_bytes_of(lags[i]))) {
            s->lag = (Troupe__Rpc__Lag)i;
            return true;
        }
    }
    return false;
}

bool stream__set_ids(struct stream *s, struct troupe_bytes name)
{
    s->is_sparse = troupe_bytes_equal(name, troupe_bytes_of("sparse"));
    return s->is_sparse || troupe_bytes_equal(name, troupe_bytes_of("each"));
}

struct stream_topic *stream__find(const struct stream *s, struct troupe_bytes name)
{
    for (size_t i = 0; i < s->topics_n; i++) {
        if (troupe_bytes_equal(s->topics[i].name, name))
            return &s->topics[i];
    }
    return NULL;
}

const char *stream__add(struct stream *s, struct troupe_bytes name)
{
    const char *why;
    if (name_check_watch(name, &why) != 0)
        return name_is_query_topic(name)
                   ? why
                   : "a topic name must be 1 to 255 bytes of UTF-8, such as venue:42";
    if (stream__find(s, name) != NULL)
        return NULL;
    if (s->topics_n == GATEWAY_TOPICS_MAX)
        return "a stream can watch at most 100 topics: open another stream";
    s->topics[s->topics_n++] = (struct stream_topic){.name = name, .token = troupe_bytes("", 0)};
    return NULL;
}

/* ---- the state ---- */

struct troupe_bytes stream__write(struct arena *arena, const struct stream *s)
{
    struct json_text t = {.arena = arena};
    json_text_put(&t, (const char *)s->caller.data, s->caller.len);
    json_text_put_literal(&t, " ");
    json_text_put_literal(&t, lags[s->lag]);
    json_text_put_literal(&t, s->is_sparse ? " sparse" : " each");
    json_text_put_literal(&t, s->user.len > 0 ? " " : "");
    uri_encode(&t, s->user);
    json_text_put_literal(&t, "\n");
    for (size_t i = 0; i < s->topics_n; i++) {
        const struct stream_topic *topic = &s->topics[i];
        json_text_put_literal(&t, topic->is_faulty ? "!" : "");
        json_text_put(&t, (const char *)topic->token.data, topic->token.len);
        json_text_put_literal(&t, " ");
        uri_encode(&t, topic->name);
        if (topic->wants_views) {
            json_text_put_literal(&t, " ");
            json_text_put_literal(&t, topic->view_token == NULL ? "-" : topic->view_token);
        }
        json_text_put_literal(&t, "\n");
    }
    return t.is_full ? troupe_bytes(NULL, 0) : troupe_bytes(t.data, t.len);
}

bool stream__read(struct arena *arena, struct troupe_bytes state, struct stream *s)
{
    struct troupe_bytes head = uri_take(&state, '\n');
    *s = (struct stream){.topics = arena_calloc(arena, GATEWAY_TOPICS_MAX, sizeof *s->topics)};
    if (s->topics == NULL)
        return false;
    s->caller = uri_take(&head, ' ');
    stream__set_lag(s, uri_take(&head, ' '));
    stream__set_ids(s, uri_take(&head, ' '));
    if (head.len > 0 && uri_decode(arena, head, false, &s->user) != NULL)
        return false;
    while (state.len > 0 && s->topics_n < GATEWAY_TOPICS_MAX) {
        struct troupe_bytes name = uri_take(&state, '\n');
        struct stream_topic *topic = &s->topics[s->topics_n];
        topic->is_faulty = name.len > 0 && name.data[0] == '!';
        if (topic->is_faulty)
            uri_take(&name, '!');
        topic->token = arena_copy(arena, uri_take(&name, ' '));
        if (topic->token.data == NULL ||
            uri_decode(arena, uri_take(&name, ' '), false, &topic->name) != NULL)
            return false;
        topic->wants_views = name.len > 0;
        if (name.len > 1)
            topic->view_token = (const char *)arena_copy(arena, name).data;
        s->topics_n++;
    }
    return true;
}

/* ---- the id ---- */

/* A browser sends back the last id and nothing else, to any node: so an id has to have all topics,
 * and grows with their number. A sparse stream spreads that cost over as many events. */

/* Half of the events that a node keeps of a topic, so that an id that old can be gone on from. */
enum { CHECKPOINT_EVENTS_MAX = 32 };

static const char *hash_of(struct stream_topic *topic)
{
    if (topic->hash[0] == '\0')
        snprintf(topic->hash, sizeof topic->hash, "%012llx",
                 (unsigned long long)(name_topic_hash(topic->name) & ((UINT64_C(1) << 48) - 1)));
    return topic->hash;
}

void stream__put_part(struct json_text *t, struct stream_topic *topic)
{
    json_text_put_literal(t, hash_of(topic));
    json_text_put_literal(t, ":");
    json_text_put(t, (const char *)topic->token.data, topic->token.len);
}

/* The position decides, and no counter: streams at the same place have to share their text. The
 * hash keeps topics that go in step from having their turns together. */
bool stream__is_checkpoint(const struct stream *s, const struct stream_topic *topic)
{
    const char *dot = strchr((const char *)topic->token.data, '.');
    uint64_t every = s->topics_n < CHECKPOINT_EVENTS_MAX ? s->topics_n : CHECKPOINT_EVENTS_MAX;
    /* A stale digest would hide the return of a live query to that earlier page. */
    return dot == NULL || every <= 1 || name_is_query_topic(topic->name) ||
           strtoull(dot + 1, NULL, 10) % every == name_topic_hash(topic->name) % every;
}

void stream__put_id(struct json_text *t, const struct stream *s)
{
    bool any = false;
    for (size_t i = 0; i < s->topics_n; i++) {
        if (s->topics[i].token.len == 0)
            continue;
        json_text_put_literal(t, any ? "," : "");
        stream__put_part(t, &s->topics[i]);
        any = true;
    }
}

/* ---- an id that comes back ---- */

/* The token of a topic whose position the client has had, and has not told readably. Ids carry it
 * on until the gap is told, as the connection may break before. */
#define LOST "?"

const char *stream__poll_token(const struct stream_topic *topic)
{
    return topic->token.data[0] == LOST[0] ? "" : (const char *)topic->token.data;
}

/* Returns the text without the blanks and quotes that programs and people put around it. */
static struct troupe_bytes trim(struct troupe_bytes text)
{
    static const char around[] = {' ', '\t', '\r', '\n', '"', '\''};
    while (text.len > 0 && memchr(around, text.data[0], sizeof around) != NULL)
        text = troupe_bytes(text.data + 1, text.len - 1);
    while (text.len > 0 && memchr(around, text.data[text.len - 1], sizeof around) != NULL)
        text.len--;
    return text;
}

static bool has_only(struct troupe_bytes text, const char *letters)
{
    size_t n = 0;
    while (n < text.len && text.data[n] != '\0' && strchr(letters, text.data[n]) != NULL)
        n++;
    return n == text.len;
}

/* Returns whether the text is a number that a poll takes in a token. */
static bool is_number(struct troupe_bytes text)
{
    return text.len > 0 && has_only(text, "0123456789") &&
           (text.len < 19 || (text.len == 19 && text.data[0] < '9'));
}

/* Returns whether the token is of the form "12.345". No epoch is 0. */
static bool is_position(struct troupe_bytes token)
{
    struct troupe_bytes epoch = uri_take(&token, '.');
    return is_number(epoch) && epoch.data[0] != '0' && is_number(token);
}

/* Takes HASH:TOKEN. Returns false if the part is of another form, or there is no memory. */
static bool resume_part(struct arena *arena, struct stream *s, struct troupe_bytes part)
{
    struct troupe_bytes hash = trim(uri_take(&part, ':'));
    struct troupe_bytes token = arena_copy(arena, trim(part));
    if (hash.len != STREAM_HASH_BYTES || !has_only(hash, "0123456789abcdefABCDEF") ||
        token.data == NULL ||
        !(is_position(token) || troupe_bytes_equal(token, troupe_bytes_of(LOST))))
        return false;
    for (size_t i = 0; i < s->topics_n; i++) {
        if (strncasecmp((const char *)hash.data, hash_of(&s->topics[i]), hash.len) == 0)
            s->topics[i].token = token;
    }
    return true;
}

void stream__resume(struct arena *arena, struct stream *s, struct troupe_bytes id)
{
    struct troupe_bytes decoded;
    if (id.len > 0 && uri_decode(arena, id, false, &decoded) == NULL)
        id = decoded; /* as it was made ready for a query */
    id = trim(id);
    bool is_read = id.len == 0 || id.data[id.len - 1] != ','; /* else it was cut off */
    while (id.len > 0)
        is_read &= resume_part(arena, s, uri_take(&id, ','));
    for (size_t i = 0; i < s->topics_n && !is_read; i++) {
        if (s->topics[i].token.len == 0)
            s->topics[i].token = troupe_bytes_of(LOST);
    }
}
