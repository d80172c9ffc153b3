/* $node top: which entities and methods cost most, see node/ops/entity/hot.h. */
#include <stdlib.h>

#include "node/entities/features.h"
#include "node/entities/run/limit.h"
#include "node/ops/entity/hot.h"
#include "node/ops/entity/inspect.h"
#include "node/ops/ops_impl.h"

enum { LIMIT_DEFAULT = 20, LIMIT_MAX = 100, METHODS_SHOWN_MAX = 100, RECENT_SECONDS = 5 };

enum by { BY_TIME, BY_CALLS, BY_BYTES, BY_NOTHING };

static enum by read_by(const char *name)
{
    static const char *const names[] = {"time", "calls", "bytes"};
    for (int i = 0; i < BY_NOTHING; i++) {
        if (strcmp(names[i], name) == 0 || name[0] == '\0')
            return (enum by)i;
    }
    return BY_NOTHING;
}

/* Something with its cost, to be sorted. */
struct item {
    const struct hot_cost *cost;
    double rank;
    uint32_t kind, number; /* of the method, or the entity's slot */
};

static void rank(struct item *item, enum by by)
{
    const struct hot_cost *c = item->cost;
    item->rank = by == BY_TIME ? c->ns : by == BY_CALLS ? c->calls : c->bytes;
}

static int descending(const void *a, const void *b)
{
    double x = ((const struct item *)a)->rank, y = ((const struct item *)b)->rank;
    return (x < y) - (x > y);
}

static float busy_percent(const struct hot_cost *c, double seconds)
{
    return (float)(c->ns / 1e7 / seconds);
}

static float us_per_call(const struct hot_cost *c)
{
    return c->calls == 0 ? 0 : (float)(c->ns / 1e3 / c->calls);
}

/* ---- entities ---- */

static uint32_t large_state_bytes(const struct ops *ops, const struct hot_entity *hot,
                                  struct arena *arena)
{
    const struct kind *k = &ops->kinds->all[hot->kind];
    struct entity_look look;
    if (!entities_look(ops->entities, k->name, troupe_bytes(hot->id, hot->id_len), arena, &look))
        return 0;
    return look.state_bytes > STATE_ADVISED_BYTES_MAX ? look.state_bytes : 0;
}

static bool fill_entity(const struct ops *ops, const struct hot_entity *from, double seconds,
                        struct arena *arena, Troupe__Rpc__HotEntity *out)
{
    char id[4 * NAME_ID_BYTES_MAX + 1];
    const char *kind = ops->kinds->all[from->kind].def->name;
    struct troupe_bytes bytes = troupe_bytes(from->id, from->id_len);
    name_escape(bytes, id, sizeof id);
    const char *entity = arena_printf(arena, "%s/%s", kind, id);
    troupe__rpc__hot_entity__init(out);
    if (entity == NULL)
        return false;
    out->entity = pack_text(entity);
    out->kind = pack_text(kind);
    out->id = pack_binary(bytes);
    out->calls_per_s = (float)(from->cost.calls / seconds);
    out->bytes_per_s = (float)(from->cost.bytes / seconds);
    out->busy_percent = busy_percent(&from->cost, seconds);
    out->us_per_call = us_per_call(&from->cost);
    out->large_state_bytes = large_state_bytes(ops, from, arena);
    return true;
}

static bool fill_entities(const struct ops *ops, const struct hot *hot, enum by by, size_t limit,
                          double seconds, struct arena *arena, Troupe__Rpc__Top *out)
{
    struct item *items = arena_calloc(arena, hot->top.n + 1, sizeof *items);
    Troupe__Rpc__HotEntity *all = arena_calloc(arena, limit, sizeof *all);
    out->entities = arena_calloc(arena, limit, sizeof(Troupe__Rpc__HotEntity *));
    if (items == NULL || all == NULL || out->entities == NULL)
        return false;
    for (uint32_t i = 0; i < hot->top.n; i++) {
        items[i] = (struct item){.cost = &hot->entities[i].cost, .number = i};
        rank(&items[i], by);
    }
    qsort(items, hot->top.n, sizeof *items, descending);
    for (size_t i = 0; i < limit && i < hot->top.n && items[i].rank > 0; i++) {
        if (!fill_entity(ops, &hot->entities[items[i].number], seconds, arena, &all[i]))
            return false;
        out->entities[out->n_entities++] = &all[i];
    }
    return true;
}

/* ---- methods ---- */

static size_t list_methods(const struct ops *ops, const struct hot *hot, enum by by,
                           struct item *items)
{
    size_t n = 0;
    for (uint32_t k = 0; k < ops->kinds->n; k++) {
        for (uint32_t i = 0; i < ops->kinds->all[k].def->methods_n; i++) {
            items[n] = (struct item){.cost = &hot->methods[k][i], .kind = k, .number = i};
            rank(&items[n], by);
            n += items[n].rank > 0;
        }
    }
    qsort(items, n, sizeof *items, descending);
    return n < METHODS_SHOWN_MAX ? n : METHODS_SHOWN_MAX;
}

static bool fill_methods(const struct ops *ops, const struct hot *hot, enum by by, double seconds,
                         struct arena *arena, Troupe__Rpc__Top *out)
{
    size_t most = 1;
    for (size_t k = 0; k < ops->kinds->n; k++)
        most += ops->kinds->all[k].def->methods_n;
    struct item *items = arena_calloc(arena, most, sizeof *items);
    size_t n = items == NULL ? 0 : list_methods(ops, hot, by, items);
    Troupe__Rpc__HotMethod *all = arena_calloc(arena, n + 1, sizeof *all);
    out->methods = arena_calloc(arena, n + 1, sizeof(Troupe__Rpc__HotMethod *));
    if (items == NULL || all == NULL || out->methods == NULL)
        return false;
    for (size_t i = 0; i < n; i++) {
        const struct troupe_kind *def = ops->kinds->all[items[i].kind].def;
        troupe__rpc__hot_method__init(&all[i]);
        all[i].kind = pack_text(def->name);
        all[i].method = pack_text(def->methods[items[i].number].name);
        all[i].calls_per_s = (float)(items[i].cost->calls / seconds);
        all[i].bytes_per_s = (float)(items[i].cost->bytes / seconds);
        all[i].busy_percent = busy_percent(items[i].cost, seconds);
        all[i].us_per_call = us_per_call(items[i].cost);
        out->methods[out->n_methods++] = &all[i];
    }
    return true;
}

/* ---- transactions ---- */

/* Returns the history line's value of `age` seconds ago, or 0 if that is not known. */
static float recent(const struct ops *ops, const char *name, uint32_t age)
{
    const struct history_span *span = &ops->past.spans[0];
    size_t line = 0;
    while (strcmp(history_lines[line].name, name) != 0)
        line++;
    if (!ops->past.on || age >= span->points_n)
        return 0;
    float value = span->values[line * span->size + (span->points_n - 1 - age) % span->size];
    return value < 0 ? 0 : value;
}

/* Returns false if the node has had nothing to do with transactions. */
static bool fill_transactions(const struct ops *ops, Troupe__Rpc__TopTransactions *out)
{
    struct runtime_stats stats;
    const struct transaction_figures *f = &stats.transactions;
    float waited_ms = 0;
    ops_stats(ops, ops->fx->now, &stats);
    troupe__rpc__top_transactions__init(out);
    for (uint32_t age = 0; age < RECENT_SECONDS; age++) {
        float waits = recent(ops, "lock_waits", age) / RECENT_SECONDS;
        out->committed_per_s += recent(ops, "transactions", age) / RECENT_SECONDS;
        out->refused_per_s += recent(ops, "transactions_refused", age) / RECENT_SECONDS;
        out->aborted_per_s += recent(ops, "transactions_aborted", age) / RECENT_SECONDS;
        out->conflicts_per_s += recent(ops, "transaction_conflicts", age) / RECENT_SECONDS;
        out->waits_per_s += waits;
        waited_ms += waits * recent(ops, "lock_wait_time", age);
    }
    out->wait_ms = out->waits_per_s > 0 ? waited_ms / out->waits_per_s : 0;
    out->locked = (uint32_t)f->locked;
    out->contended = pack_text(transactions_contended(ops->transactions));
    return f->committed + f->refused + f->aborted + f->conflicts + f->waits + f->locked > 0;
}

/* ---- the whole ---- */

static struct troupe_bytes pack_top(struct ops *ops, enum by by, size_t limit, struct arena *arena)
{
    const struct hot *hot = entities_watch_costs(ops->entities);
    uint64_t now_ns = ops->fx->now.mono_ns;
    Troupe__Rpc__Top out = TROUPE__RPC__TOP__INIT;
    Troupe__Rpc__TopTransactions transactions;
    out.node = pack_text(ops->self->config.name);
    if (fill_transactions(ops, &transactions))
        out.transactions = &transactions;
    if (hot == NULL || hot->begun_ns == now_ns)
        return pack_message(arena, &out.base);
    double seconds = hot_seconds(hot, now_ns);
    out.counting_ms = (uint32_t)((now_ns - hot->begun_ns) / NS_PER_MS);
    out.calls_per_s = (float)(hot->all.calls / seconds);
    out.busy_percent = busy_percent(&hot->all, seconds);
    return fill_entities(ops, hot, by, limit, seconds, arena, &out) &&
                   fill_methods(ops, hot, by, seconds, arena, &out)
               ? pack_message(arena, &out.base)
               : troupe_bytes(NULL, 0);
}

void ops__top(struct ops *ops, struct message *m)
{
    const Troupe__Rpc__TopRequest *in =
        ops__read(ops, m, &troupe__rpc__top_request__descriptor, "{\"limit\": 20}");
    enum by by = in == NULL ? BY_NOTHING : read_by(in->by);
    if (in == NULL)
        return;
    size_t limit = in->limit == 0 ? LIMIT_DEFAULT : in->limit < LIMIT_MAX ? in->limit : LIMIT_MAX;
    if (by == BY_NOTHING)
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                     "`by` must be time, calls or bytes, not '%.40s'", in->by);
    else
        request_finish_packed(ops->calls, m, pack_top(ops, by, limit, m->request->arena));
}
