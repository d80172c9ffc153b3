/* Limits the live queries of each caller, and frees those that nobody uses.
 *
 * A caller is a name with its proof, or else an address. A use lingers between two polls. At the
 * caller's limit it gives way to a new one, so that changing a query often is not refused. */
#include <stdlib.h>

#include "node/indexes/indexes_impl.h"

enum {
    LINGER_MS = 2000,
    BETWEEN_POLLS_MS = 500, /* a use that is idle for less does not give way */
    USES_MAX = 200000,
    ROWS_PER_WEIGHT = 50,
};

struct live_share {
    struct treap_node by_caller;
    struct treap uses; /* by the tie of the query */
    struct list idle;
    uint32_t weight; /* of all its uses */
    size_t caller_len;
    uint8_t caller[];
};

/* ---- callers ---- */

static struct troupe_bytes caller_of(const struct runtime_request *r,
                                     uint8_t room[1 + RPC_CALLER_BYTES_MAX])
{
    bool is_named = behalf_has_caller(r->rpc) && r->rpc->proof != TROUPE_PROOF_SECRET &&
                    r->rpc->caller.len <= RPC_CALLER_BYTES_MAX;
    struct troupe_bytes name =
        is_named ? r->rpc->caller : troupe_bytes(&r->address, sizeof r->address);
    room[0] = r->rpc->proof;
    memcpy(room + 1, name.data, name.len);
    return troupe_bytes(room, 1 + name.len);
}

/* A backend, or a proxy that hides its clients, stands for many users. */
static uint32_t limit_of(const struct runtime_request *r)
{
    bool is_one_user = r->rpc->proof == TROUPE_PROOF_JWT ||
                       r->rpc->proof == TROUPE_PROOF_IMPERSONATED ||
                       (r->from_end_user && r->address != 0);
    return is_one_user ? LIVE_USER_QUERIES_MAX : LIVE_QUERIES_MAX / 2;
}

/* Returns the caller's share, which is created if necessary, or NULL if out of memory. */
static struct live_share *take_share(struct indexes *ix, const struct runtime_request *r)
{
    uint8_t room[1 + RPC_CALLER_BYTES_MAX];
    struct troupe_bytes caller = caller_of(r, room);
    uint64_t hash = name_text_hash(caller), tie = 0;
    for (struct treap_node *n; (n = treap_find(&ix->live->shares, hash, tie)) != NULL;
         tie = n->tie) {
        struct live_share *s = TREAP_ENTRY(n, struct live_share, by_caller);
        if (troupe_bytes_equal(caller, troupe_bytes(s->caller, s->caller_len)))
            return s;
    }
    struct live_share *s = calloc(1, sizeof *s + caller.len);
    if (s == NULL)
        return NULL;
    list_init(&s->idle);
    s->caller_len = caller.len;
    memcpy(s->caller, caller.data, caller.len);
    treap_set(&ix->live->shares, &s->by_caller, hash, ++ix->sequence);
    return s;
}

static void free_if_empty(struct indexes *ix, struct live_share *s)
{
    if (s->weight > 0)
        return;
    treap_remove(&ix->live->shares, &s->by_caller);
    free(s);
}

/* ---- uses ---- */

static uint32_t weight_of(const struct query_range *range)
{
    return ((uint32_t)range->limit + ROWS_PER_WEIGHT - 1) / ROWS_PER_WEIGHT;
}

static void free_use(struct indexes *ix, struct live_use *use)
{
    treap_remove(&use->share->uses, &use->in_share);
    list_remove(&use->idle);
    list_remove(&use->idle_in_share);
    use->share->weight -= use->weight;
    ix->live->uses_n--;
    if (--use->query->uses_n == 0)
        live__free(ix, use->query);
    free(use);
}

/* Anonymous users can have many addresses, so the node's last quarter is kept from them. */
static bool make_room(struct indexes *ix, const struct runtime_request *r, struct live_share *s,
                      uint32_t weight, bool is_new_query, struct query_problem *problem)
{
    uint32_t quarters = is_anonymous_user(r) ? 3 : 4;
    while (s->weight + weight > limit_of(r)) {
        if (list_is_empty(&s->idle) ||
            ix->fx->now.mono_ns <
                LIST_ENTRY(s->idle.next, struct live_use, idle_in_share)->idle_ns +
                    BETWEEN_POLLS_MS * NS_PER_MS)
            return problem__set(problem, TROUPE_RESOURCE_EXHAUSTED,
                                "this caller can have %u live queries on a node, and each 50 rows "
                                "of `limit` count as one: close some",
                                limit_of(r));
        free_use(ix, LIST_ENTRY(list_pop(&s->idle), struct live_use, idle_in_share));
    }
    if (ix->live->uses_n >= USES_MAX / 4 * quarters ||
        (is_new_query && ix->live->n >= LIVE_QUERIES_MAX / 4 * quarters))
        return problem__set(
            problem, TROUPE_RESOURCE_EXHAUSTED,
            "this node has too many live queries: use another node, or retry later");
    return true;
}

/* Creates the query too, if `q` is NULL. */
static struct live_use *new_use(struct indexes *ix, struct live_share *s, struct live_query *q,
                                const struct query_range *range, struct query_problem *problem)
{
    struct live_use *use = malloc(sizeof *use);
    if (use == NULL || (q == NULL && (q = live__new(ix, range)) == NULL)) {
        free(use);
        problem__set(problem, TROUPE_RESOURCE_EXHAUSTED, QUERY_NO_MEMORY);
        return NULL;
    }
    *use = (struct live_use){
        .share = s, .query = q, .weight = weight_of(range), .since = ++ix->sequence};
    list_init(&use->idle);
    list_init(&use->idle_in_share);
    treap_set(&s->uses, &use->in_share, q->by_range.tie, use->since);
    s->weight += use->weight;
    q->uses_n++;
    ix->live->uses_n++;
    return use;
}

struct live_use *shares__take(struct indexes *ix, const struct runtime_request *r,
                              const struct query_range *range, struct query_problem *problem)
{
    struct live_share *s = take_share(ix, r);
    if (s == NULL) {
        problem__set(problem, TROUPE_RESOURCE_EXHAUSTED, QUERY_NO_MEMORY);
        return NULL;
    }
    struct live_query *q = live__find(ix, range);
    struct live_use *use = q == NULL ? NULL
                                     : TREAP_ENTRY(treap_find(&s->uses, q->by_range.tie, 0),
                                                   struct live_use, in_share);
    if (use == NULL && make_room(ix, r, s, weight_of(range), q == NULL, problem))
        use = new_use(ix, s, q, range, problem);
    if (use == NULL) {
        free_if_empty(ix, s);
        return NULL;
    }
    use->watchers_n++;
    list_remove(&use->idle);
    list_remove(&use->idle_in_share);
    return use;
}

void shares__give(struct indexes *ix, struct live_use *use)
{
    INVARIANT(use->watchers_n > 0);
    if (--use->watchers_n > 0)
        return;
    use->idle_ns = ix->fx->now.mono_ns;
    list_push(&ix->live->idle, &use->idle);
    list_push(&use->share->idle, &use->idle_in_share);
}

void shares__expire(struct indexes *ix)
{
    struct list *idle = &ix->live->idle;
    while (!list_is_empty(idle) &&
           ix->fx->now.mono_ns - LIST_ENTRY(idle->next, struct live_use, idle)->idle_ns >=
               LINGER_MS * NS_PER_MS) {
        struct live_use *use = LIST_ENTRY(list_pop(idle), struct live_use, idle);
        struct live_share *s = use->share;
        free_use(ix, use);
        free_if_empty(ix, s);
    }
}

void shares__close(struct indexes *ix)
{
    for (struct treap_node *n; (n = treap_first(&ix->live->shares)) != NULL;) {
        struct live_share *s = TREAP_ENTRY(n, struct live_share, by_caller);
        while ((n = treap_first(&s->uses)) != NULL)
            free_use(ix, TREAP_ENTRY(n, struct live_use, in_share));
        free_if_empty(ix, s);
    }
}
