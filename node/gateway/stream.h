/* Streams of news, within this folder: their state, and what is told of a topic. A stream's state
 * is a text, which has all that is needed to go on: the caller's token, what he wants after a gap,
 * and each topic with the position that he has. */
#ifndef TROUPE_NODE_GATEWAY_STREAM_H
#define TROUPE_NODE_GATEWAY_STREAM_H

#include "node/gateway/gateway_impl.h"
#include "topic.pb-c.h"

enum { STREAM_HASH_BYTES = 12 /* hexadecimal digits: 48 bits */ };

struct stream_topic {
    struct troupe_bytes name;  /* with a zero behind it */
    struct troupe_bytes token; /* likewise; of the last event that was told. Empty: from now on */
    char hash[STREAM_HASH_BYTES + 1]; /* of the name, for ids; "": not reckoned yet */
    bool is_faulty;                   /* the client knows that the entity is broken */
    bool wants_views;
    const char *view_token; /* NULL: none */
};

struct stream {
    struct troupe_bytes caller; /* his token */
    struct troupe_bytes user;   /* in whose name he watches; empty: in his own */
    Troupe__Rpc__Lag lag;
    bool is_sparse; /* a message has its own topic's position, and the id comes now and then */
    struct stream_topic *topics; /* room for GATEWAY_TOPICS_MAX */
    size_t topics_n;
};

/* Adds a topic. Returns NULL, or what is wrong with it. One that is there already stays as it is.
 */
const char *stream__add(struct stream *s, struct troupe_bytes name);
struct stream_topic *stream__find(const struct stream *s, struct troupe_bytes name);
/* Sets what a stream that lags behind gets: "resync", "latest" or "close". */
bool stream__set_lag(struct stream *s, struct troupe_bytes name);
/* Sets how often the id is told: "each" or "sparse". */
bool stream__set_ids(struct stream *s, struct troupe_bytes name);

/* Writes the state. Empty: no memory. */
struct troupe_bytes stream__write(struct arena *arena, const struct stream *s);
/* Reads a state that was written. False: no memory. */
bool stream__read(struct arena *arena, struct troupe_bytes state, struct stream *s);

/* Writes where the stream stands, for its client: `id:` of SSE. It goes by the names of topics, so
 * that who comes back may have others, or in another order. */
void stream__put_id(struct json_text *t, const struct stream *s);
/* Writes the topic's part of the id. */
void stream__put_part(struct json_text *t, struct stream_topic *topic);
/* Returns whether a sparse stream tells its id behind the event at which the topic stands. */
bool stream__is_checkpoint(const struct stream *s, const struct stream_topic *topic);
/* Gives the topics that are in the id their tokens from it. If any of the id cannot be read, the
 * other topics are lost: the first that is told of them is a gap, or their view. */
void stream__resume(struct arena *arena, struct stream *s, struct troupe_bytes id);
/* Returns the token that a poll has for the topic, with a zero behind it. */
const char *stream__poll_token(const struct stream_topic *topic);

/* ---- news.c ---- */

/* One thing that is told. */
struct told {
    const char *type;         /* event, view, gap, waiting, fault, error */
    struct troupe_bytes data; /* members of a JSON object, on one line, without the braces */
};

struct news {
    uint32_t again_ms;
    bool has_presence;
    bool is_id_due;  /* of a sparse stream: its id is to be told behind the news */
    bool ends;       /* there is nothing to watch any more … */
    bool is_refused; /* … and would not be next time */
};

/* Tells each of the news in its order. While `tell` runs, the stream stands where that one leads.
 */
struct news news__tell(struct arena *arena, struct stream *s, const struct rpc_reply *reply,
                       uint32_t random,
                       void (*tell)(void *data, const struct stream *s, const struct told *told),
                       void *data);

#endif
