/* The store of a troop: how requests get there, what they meet, and their answers. */
#include <stdio.h>
#include <string.h>

#include "sdk/testkit/cluster/impl.h"
#include "storage/store_impl.h"

static uint64_t store_clock(void *data)
{
    return ((const struct troop *)data)->now.wall_ms;
}

struct store *troop__open_store(struct troop *t)
{
    char errmsg[STORE_ERRMSG_BYTES];
    struct store *store;
    struct store_options options = {.url = "memory:", .cluster = "troop", .partitions = 256};
    int rc = store_memory_open(&store, &options, errmsg);
    INVARIANT(rc == 0);
    store_memory_set_clock(store, store_clock, t);
    return store;
}

void troop_depose(struct troop *t)
{
    t->deposed = troop__open_store(t);
    store_memory_depose(t->store, t->deposed);
}

static void done(struct store_request *request)
{
    (void)request;
}

void troop_lock(struct troop *t, const char *prefix)
{
    t->locked = prefix;
    store_memory_lock(t->store, prefix);
}

static bool meets_a_lock(const struct troop *t, const struct store_save *save)
{
    for (size_t i = 0; t->locked != NULL && !save->around && i < save->rows_n; i++) {
        struct troupe_bytes id = save->rows[i].key.id;
        size_t len = strlen(t->locked);
        if (id.len >= len && memcmp(id.data, t->locked, len) == 0)
            return true;
    }
    return false;
}

static uint64_t delay_ns(const struct troop *t, const struct store_request *r)
{
    return r->op == STORE_LOAD       ? t->load_ns
           : r->op == STORE_OWNERS   ? t->owners_ns
           : r->op == STORE_TRANSFER ? t->transfer_ns
           : r->op == STORE_SAVE     ? t->save_ns
                                     : 0;
}

static bool is_lost(struct troop *t, uint32_t n, const struct store_request *r)
{
    bool fails = r->op == STORE_SAVE && t->saves_fail > 0;
    t->saves_fail -= fails;
    return fails || t->store_down || t->nodes[n].store_cut ||
           (t->nodes[n].saves_cut && r->op == STORE_SAVE);
}

static struct troop_fate draw_fate(struct troop *t, uint32_t n, const struct store_request *r)
{
    struct troop_fate fate = {0};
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
        work_ns += TROOP_LOCK_MS * TROOP_MS;
    bool too_slow = work_ns > TROOP_SAVE_MS * TROOP_MS;
    fate.to_ns += too_slow ? TROOP_SAVE_MS * TROOP_MS : work_ns;
    if (is_lost(t, n, r) || too_slow) {
        fate.lost = true;
        fate.error = TROUPE_EUNAVAILABLE;
    }
    if (fate.back_ns != TROOP_NEVER)
        fate.back_ns += delay_ns(t, r);
    return fate;
}

static void execute(struct troop *t, const struct troop_node *node, struct store_request *r)
{
    struct store *store = (node->misled >> r->op & 1) != 0 ? t->deposed : t->store;
    store_submit(store, r);
    store_memory_poll(store, SIZE_MAX);
    if (node->unaware) { /* it takes all for the first server */
        r->server = 1;
        r->timeline = 0;
    }
}

void troop__take_store(struct troop *t, const struct troop_event *e)
{
    const struct troop_node *node = &t->nodes[e->node];
    struct store_request *r = e->store;
    struct troop_event next = *e;
    bool is_orphan = node->rt == NULL || node->run != e->run;
    if (is_orphan && e->fate.orphan_ns > 0) {
        next.at_ns += e->fate.orphan_ns;
        next.fate.orphan_ns = 0;
        if (e->fate.orphan_ns != TROOP_NEVER)
            troop__push(t, next);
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
    next.what = TROOP_STORE_ANSWER;
    next.is_held = e->fate.back_ns == TROOP_NEVER;
    next.at_ns = next.is_held ? TROOP_NEVER : t->now.mono_ns + TROOP_LATENCY_NS + e->fate.back_ns;
    troop__push(t, next);
}

void troop__send_store(struct troop *t, uint32_t n, struct store_request *r)
{
    for (struct store_request *next; r != NULL; r = next) {
        next = r->next;
        r->done = done;
        struct troop_event e = {.what = TROOP_STORE,
                                .node = n,
                                .run = t->nodes[n].run,
                                .store = r,
                                .fate = draw_fate(t, n, r)};
        e.at_ns = t->now.mono_ns + e.fate.to_ns;
        if (e.fate.to_ns == 0)
            troop__take_store(t, &e);
        else
            troop__push(t, e);
    }
}
