/* Shared by the files of this folder. */
#ifndef TROUPE_NODE_INDEXES_IMPL_H
#define TROUPE_NODE_INDEXES_IMPL_H

#include "common/base/treap.h"
#include "node/indexes/watchers.h"
#include "node/kinds/index_registry.h"

enum {
    QUERY_RETRY_MS = 200, /* after a failed store request */
    QUERY_BATCHES = 2,    /* of calls, in flight */
};

#define QUERY_NO_MEMORY "the node has no memory left for the query: retry later"

static inline uint64_t earliest(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t latest(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline bool is_anonymous_user(const struct runtime_request *r)
{
    return r->from_end_user && !behalf_has_caller(r->rpc);
}

/* ---- target.c. Functions with a `problem` return false after setting it. ---- */

struct query_range;

bool problem__set(struct query_problem *problem, enum troupe_status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool problem__incomplete(struct query_problem *problem, const struct query *query,
                         const struct query_range *range);
/* `error` is that of the last read, or "". */
bool problem__store(struct query_problem *problem, const struct indexes *ix, const char *error);
/* Checks that the index exists, and that `eq` suits it. */
bool target__exists(const struct indexes *ix, const struct query_target *t,
                    struct query_problem *problem);
/* Checks that the cluster maintains the index. `explains` adds the cause, which is slow to find. */
bool target__is_ready(const struct indexes *ix, const struct query_target *t, bool explains,
                      struct query_problem *problem);
/* Returns whether this node's revision of the index is not the registered one. */
bool target__is_stale(const struct indexes *ix, const struct query_target *t);
/* Returns whether this node's rule for the index is not the registered one. */
bool target__has_new_rule(const struct indexes *ix, const struct query_target *t);

/* ---- range.c ---- */

/* A query in canonical form: equal bytes mean equal pages. */
struct query_range {
    uint64_t number;
    uint16_t limit, group_len; /* each key begins with the encoded group */
    uint16_t from_len, to_len, after_key_len, after_id_len;
    bool reverse, partial, stale, has_new_rule;
    uint8_t data[]; /* the strings with these four lengths */
};

/* Validates a query whose index exists. Returns its range in the arena, or NULL. */
const struct query_range *range__make(const struct indexes *ix, const struct query_target *t,
                                      struct arena *arena, struct query_problem *problem);
struct troupe_bytes range__bytes(const struct query_range *range);
/* Returns the request for the store, which points into the range. */
struct store_page range__page(const struct query_range *range);

/* ---- bound.c ---- */

/* Returns whether the index can have the query's group. */
bool bound__check_group(const struct query_target *t, struct query_problem *problem);
/* Like index_key_add_json, but checks and converts the values by troupe_index.order_types. */
size_t bound__add(struct index_key *key, struct troupe_bytes json, const char *types,
                  struct arena *scratch);

/* ---- cursor.c, page.c ---- */

/* Writes the cursor of a row, as a JSON string. */
void cursor__put(struct json_text *t, const struct query_range *range,
                 const struct store_page_row *row);
/* Appends the cursor's order values to a key that has only the group. Returns false unless the
 * cursor belongs to that index and group. */
bool cursor__read(struct troupe_bytes text, uint64_t number, struct index_key *key,
                  uint8_t id[NAME_ID_BYTES_MAX], size_t *id_len);
/* Returns the reply as JSON on one line. `data` is NULL if the arena is full. */
struct troupe_bytes page__json(struct arena *arena, const struct query_range *range,
                               const struct store_page *page);

/* ---- batch.c ---- */

struct read_batch {
    struct store_slot slot; /* first: its callback casts it */
    uint64_t sequence;      /* when it was sent */
    size_t n, rows_n;
    struct store_page pages[STORE_QUERIES_MAX];
    const struct query_range *ranges[STORE_QUERIES_MAX]; /* in the slot's arena */
    void *readers[STORE_QUERIES_MAX];                    /* NULL: the reader has gone */
};

/* Returns whether the node can tell that its store is the cluster's current one. */
bool reads__are_safe(const struct indexes *ix);
/* Voids all requests so far, if that is not so or the server has changed. */
void reads__review(struct indexes *ix);
/* Returns whether the answer to a request that was sent at this sequence counts. */
bool reads__accept(struct indexes *ix, const struct store_slot *slot, uint64_t sequence);
bool batch__has_room(const struct read_batch *b);
/* Copies the range. Returns the reader's place in the batch, or NULL if out of memory. */
void **batch__add(struct read_batch *b, const struct query_range *range, void *reader);
void batch__send(struct indexes *ix, struct read_batch *b);
/* Like reads__accept. Also empties the stale pages of a new rule, and marks them as incomplete. */
bool batch__accept(struct indexes *ix, struct read_batch *b);
void batch__clear(struct read_batch *b);

/* ---- calls.c ---- */

struct query_calls {
    struct treap due;        /* the calls that are in no batch, by the time of their next attempt */
    struct treap by_address; /* the calls of anonymous end users */
    struct list all;
    uint32_t n;
    struct read_batch batches[QUERY_BATCHES];
    char error[STORE_ERRMSG_BYTES]; /* of the last batch */
};

void queue__init(struct indexes *ix);
void queue__close(struct indexes *ix);
void queue__flush(struct indexes *ix);
uint64_t queue__next_ns(const struct indexes *ix);

/* ---- live.c ---- */

struct live_query {
    struct treap_node by_range, by_group_tag, by_index_tag, due;
    struct list watchers, cached;
    struct query_range *range;
    void **reading; /* the query's place in the batch, or NULL */
    char *json;     /* NULL: there is no page, or it was evicted */
    size_t json_len;
    uint64_t digest;  /* of the page; 0: there is none */
    uint64_t current; /* the page was current at this sequence; see live__current */
    uint64_t read_ns; /* when the last read began */
    uint64_t previous_digest;
    uint32_t uses_n;
    bool is_outdated; /* a change may have followed the start of the last read */
    bool is_incomplete;
};

struct live_queries {
    struct treap by_range, by_group_tag, by_index_tag;
    struct treap due;    /* outdated queries, by the time of their next read */
    struct list cached;  /* queries with `json`, the oldest first */
    struct list joining; /* watchers that wait for the next poll of the change log */
    uint32_t n;
    size_t bytes;
    struct read_batch batch;
    uint64_t unanswered_ns; /* since when no batch has succeeded; 0: the last one has */
    uint64_t polled;        /* all commits before this sequence have outdated their queries */

    /* See shares.c. */
    struct treap shares;
    struct list idle;
    uint32_t uses_n;
};

void live__init(struct indexes *ix);
struct live_query *live__find(const struct indexes *ix, const struct query_range *range);
/* Returns NULL if out of memory. */
struct live_query *live__new(struct indexes *ix, const struct query_range *range);
void live__free(struct indexes *ix, struct live_query *q);
/* Schedule another read of one query, of those with a tag, or of all. */
void live__outdate(struct indexes *ix, struct live_query *q);
void live__outdate_tag(struct indexes *ix, uint32_t tag);
void live__outdate_all(struct indexes *ix);
/* Notes that all commits before this sequence have outdated their queries. */
void live__confirm(struct indexes *ix, uint64_t sequence);
/* Returns the last sequence at which the page is known to have been current. */
uint64_t live__current(const struct indexes *ix, const struct live_query *q);
/* Reads outdated queries. Requires a cursor of the change log. */
void live__flush(struct indexes *ix);
uint64_t live__next_ns(const struct indexes *ix);

/* ---- shares.c ---- */

/* A caller's use of a live query. */
struct live_use {
    struct treap_node in_share;
    struct list idle, idle_in_share; /* linked while it has no watchers */
    struct live_share *share;
    struct live_query *query;
    uint32_t watchers_n;
    uint64_t idle_ns;
    uint64_t since;  /* the sequence of its creation */
    uint32_t weight; /* toward the limit of the share */
};

/* Counts a watcher of the range. Returns NULL at a limit. */
struct live_use *shares__take(struct indexes *ix, const struct runtime_request *r,
                              const struct query_range *range, struct query_problem *problem);
void shares__give(struct indexes *ix, struct live_use *use);
/* Frees the uses that have lingered long enough, and the queries without uses. */
void shares__expire(struct indexes *ix);
void shares__close(struct indexes *ix);

/* ---- changes.c ---- */

struct change_feed {
    struct store_slot slot;
    struct arena arena;         /* of the cursor */
    struct troupe_bytes cursor; /* len 0: there is none */
    uint64_t cursor_ns;         /* when it was requested */
    uint64_t sequence;          /* when the last poll was sent */
    uint64_t unanswered_ns;     /* since when no poll has succeeded; 0: the last one has */
};

void changes__init(struct indexes *ix);
bool changes__have_cursor(const struct indexes *ix);
void changes__flush(struct indexes *ix);
uint64_t changes__next_ns(const struct indexes *ix);

/* ---- trim.c ---- */

struct log_trimmer {
    struct store_slot slot;
    struct troupe_bytes cursor; /* in the slot's arena; len 0: there is none */
    uint64_t server;            /* the source of the cursor */
};

void trim__init(struct indexes *ix);
void trim__flush(struct indexes *ix);
uint64_t trim__next_ns(const struct indexes *ix);

#endif
