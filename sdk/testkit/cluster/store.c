/* The store of a test cluster: how requests get there, what they meet, and their answers. */
#include <stdio.h>
#include <string.h>

#include "sdk/testkit/cluster/impl.h"
#include "storage/store_impl.h"

static uint64_t store_clock(void *data)
{
    return ((const struct testcluster *)data)->now.wall_ms;
}

struct store *testcluster__open_store(struct testcluster *t)
{
    char errmsg[STORE_ERRMSG_BYTES];
    struct store *store;
    struct store_options options = {.url = "memory:", .cluster = "troop", .partitions = 256};
    int rc = store_memory_open(&store, &options, errmsg);
    INVARIANT(rc == 0);
    store_memory_set_clock(store, store_clock, t);
    return store;
}

void testcluster_depose(struct testcluster *t)
{
    t->deposed = testcluster__open_store(t);
    store_memory_depose(t->store, t->deposed);
}

static void done(struct store_request *request)
{
    (void)request;
}

void testcluster_lock(struct testcluster *t, const char *prefix)
{
    t->locked = prefix;
    store_memory_lock(t->store, prefix);
}

static bool meets_a_lock(const struct testcluster *t, const struct store_save *save)
{
    for (size_t i = 0; t->locked != NULL && !save->around && i < save->rows_n; i++) {
        struct troupe_bytes id = save->rows[i].key.id;
        size_t len = strlen(t->locked);
        if (id.len >= len && memcmp(id.data, t->locked, len) == 0)
            return true;
    }
    return false;
}

static bool is_commit(const struct store_request *r)
{
    return r->op == STORE_SAVE || r->op == STORE_TRANSACT;
}

static uint64_t delay_ns(const struct testcluster *t, const struct store_request *r)
{
    return r->op == STORE_LOAD       ? t->load_ns
           : r->op == STORE_OWNERS   ? t->owners_ns
           : r->op == STORE_TRANSFER ? t->transfer_ns
           : is_commit(r)            ? t->save_ns
                                     : 0;
}

static bool is_lost(struct testcluster *t, uint32_t n, const struct store_request *r)
{
    bool fails = is_commit(r) && t->saves_fail > 0;
    t->saves_fail -= fails;
    return fails || t->store_down || t->nodes[n].store_cut ||
           (t->nodes[n].saves_cut && is_commit(r));
}

static struct testcluster_fate draw_fate(struct testcluster *t, uint32_t n,
                                         const struct store_request *r)
{
    struct testcluster_fate fate = {0};
    if (t->on_store != NULL)
        t->on_store(t, n, r, &fate);
    if (t->fault.n > 0 && t->fault.op == r->op) {
        t->fault.n--;
        fate = t->fault.fate;
    }
    if ((t->nodes[n].doubtful >> r->op & 1) != 0)
        fate.error = TROUPE_EOUTCOME;
    uint64_t work_ns = r->op != STORE_SAVE ? 0 : r->u.save.rows_n * t->row_ns;
    if (r->op == STORE_SAVE && meets_a_lock(t, &r->u.save))
        work_ns += TESTCLUSTER_LOCK_MS * TESTCLUSTER_MS;
    bool too_slow = work_ns > TESTCLUSTER_SAVE_MS * TESTCLUSTER_MS;
    fate.to_ns += too_slow ? TESTCLUSTER_SAVE_MS * TESTCLUSTER_MS : work_ns;
    if (is_lost(t, n, r) || too_slow) {
        fate.lost = true;
        fate.error = TROUPE_EUNAVAILABLE;
    }
    if (fate.back_ns != TESTCLUSTER_NEVER)
        fate.back_ns += delay_ns(t, r);
    return fate;
}

static void execute(struct testcluster *t, const struct testcluster_node *node,
                    struct store_request *r)
{
    struct store *store = (node->misled >> r->op & 1) != 0 ? t->deposed : t->store;
    if (node->unaware && r->op == STORE_TRANSACT)
        r->u.transact.server_limit = 0;
    store_submit(store, r);
    store_memory_poll(store, SIZE_MAX);
    if (node->unaware) { /* it takes all for the first server */
        r->server = 1;
        r->timeline = 0;
    }
}

void testcluster__take_store(struct testcluster *t, const struct testcluster_event *e)
{
    const struct testcluster_node *node = &t->nodes[e->node];
    struct store_request *r = e->store;
    struct testcluster_event next = *e;
    bool is_orphan = node->rt == NULL || node->run != e->run;
    if (is_orphan && e->fate.orphan_ns > 0) {
        next.at_ns += e->fate.orphan_ns;
        next.fate.orphan_ns = 0;
        if (e->fate.orphan_ns != TESTCLUSTER_NEVER)
            testcluster__push(t, next);
        return;
    }
    if (!e->fate.lost)
        execute(t, node, r);
    if (is_orphan)
        return;
    if (e->fate.error != 0) {
        r->error = e->fate.error;
        r->refused = e->fate.refused;
        snprintf(r->errmsg, sizeof r->errmsg, "simulated");
    }
    next.what = TESTCLUSTER_STORE_ANSWER;
    next.is_held = e->fate.back_ns == TESTCLUSTER_NEVER;
    next.at_ns = next.is_held ? TESTCLUSTER_NEVER
                              : t->now.mono_ns + TESTCLUSTER_LATENCY_NS + e->fate.back_ns;
    testcluster__push(t, next);
}

void testcluster__send_store(struct testcluster *t, uint32_t n, struct store_request *r)
{
    for (struct store_request *next; r != NULL; r = next) {
        next = r->next;
        r->done = done;
        struct testcluster_event e = {.what = TESTCLUSTER_STORE,
                                      .node = n,
                                      .run = t->nodes[n].run,
                                      .store = r,
                                      .fate = draw_fate(t, n, r)};
        e.at_ns = t->now.mono_ns + e.fate.to_ns;
        if (e.fate.to_ns == 0)
            testcluster__take_store(t, &e);
        else
            testcluster__push(t, e);
    }
}
