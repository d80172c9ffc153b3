/* The last hour of each kind, by minutes; and its figures since the start. */
#include "node/ops/ops_impl.h"

/* ---- minutes ---- */

bool ops__heat_init(struct ops *ops)
{
    struct arena *arena = ops->self->arena;
    struct history *h = &ops->past;
    h->kinds = arena_calloc(arena, ops->kinds->max + 1, sizeof *h->kinds);
    for (size_t i = 0; h->kinds != NULL && i < ops->kinds->max; i++) {
        h->kinds[i].minutes = arena_calloc(arena, HISTORY_MINUTES, sizeof(struct history_heat));
        if (h->kinds[i].minutes == NULL)
            return false;
    }
    return h->kinds != NULL;
}

static uint32_t since(uint64_t *before, uint64_t now)
{
    uint64_t n = now - *before;
    *before = now;
    return n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

static void end_minute(struct history_kind *h, const struct kind *k, struct history_heat *out)
{
    uint64_t latency[METRICS_ENDS + 1];
    struct tally_sum sum = tally_sum_with_background(k);
    histogram_merge(&k->tally->latency, metrics_ends_us, METRICS_ENDS, latency);
    for (size_t i = 0; i <= METRICS_ENDS; i++)
        out->latency[i] = since(&h->latency[i], latency[i]);
    out->calls = since(&h->calls, sum.calls);
    out->errors = since(&h->errors, sum.errors);
    out->crashes = since(&h->crashes, k->crashes_n);
}

void ops__heat_tick(struct ops *ops, uint64_t minute)
{
    struct history *h = &ops->past;
    if (minute == h->minute)
        return;
    uint64_t missed = h->minute == 0 ? 0 : minute - h->minute - 1;
    for (uint64_t i = 0; i < missed && i < HISTORY_MINUTES; i++, h->minutes_n++) {
        for (size_t k = 0; k < ops->kinds->n; k++)
            h->kinds[k].minutes[h->minutes_n % HISTORY_MINUTES] = (struct history_heat){.calls = 0};
    }
    for (size_t k = 0; k < ops->kinds->n; k++)
        end_minute(&h->kinds[k], &ops->kinds->all[k],
                   &h->kinds[k].minutes[h->minutes_n % HISTORY_MINUTES]);
    h->minutes_n++;
    h->minute = minute;
    h->minute_end_ms = ops->fx->now.wall_ms;
}

/* ---- $node heat ---- */

static float *pack_ends(struct arena *arena, size_t *n)
{
    float *ends = arena_calloc(arena, METRICS_ENDS, sizeof *ends);
    for (size_t i = 0; ends != NULL && i < METRICS_ENDS; i++)
        ends[i] = (float)metrics_ends_us[i] / 1000;
    *n = ends == NULL ? 0 : METRICS_ENDS;
    return ends;
}

static void fill_column(struct history_heat *from, Troupe__Rpc__HeatColumn *out)
{
    troupe__rpc__heat_column__init(out);
    out->calls = from->calls;
    out->errors = from->errors;
    out->crashes = from->crashes;
    out->latency = from->latency;
    out->n_latency = from->calls == 0 ? 0 : METRICS_ENDS + 1;
}

static bool fill_columns(struct ops *ops, size_t kind, struct arena *arena, Troupe__Rpc__Heat *out)
{
    struct history *h = &ops->past;
    uint64_t n = h->minutes_n < HISTORY_MINUTES ? h->minutes_n : HISTORY_MINUTES;
    Troupe__Rpc__HeatColumn *all = arena_calloc(arena, n + 1, sizeof *all);
    out->columns = arena_calloc(arena, n + 1, sizeof(Troupe__Rpc__HeatColumn *));
    out->latency_ms = pack_ends(arena, &out->n_latency_ms);
    if (all == NULL || out->columns == NULL || out->latency_ms == NULL)
        return false;
    for (uint64_t i = h->minutes_n - n; i < h->minutes_n; i++) {
        fill_column(&h->kinds[kind].minutes[i % HISTORY_MINUTES], &all[out->n_columns]);
        out->columns[out->n_columns] = &all[out->n_columns];
        out->n_columns++;
    }
    return true;
}

void ops__heat(struct ops *ops, struct message *m)
{
    struct arena *arena = m->request->arena;
    const Troupe__Rpc__HeatRequest *in =
        ops__read(ops, m, &troupe__rpc__heat_request__descriptor, "{\"kind\": \"venue\"}");
    if (in == NULL)
        return;
    const struct kind *k = kinds_named(ops->kinds, troupe_bytes_of(in->kind));
    if (k == NULL) {
        request_fail(ops->calls, m, TROUPE_NOT_FOUND, "this node, %s, has no kind '%.80s'",
                     ops->self->config.name, in->kind);
        return;
    }
    Troupe__Rpc__Heat out = TROUPE__RPC__HEAT__INIT;
    out.node = pack_text(ops->self->config.name);
    out.kind = in->kind;
    out.step_ms = 60000;
    out.end_ms = (double)ops->past.minute_end_ms;
    bool done = !ops->past.on || fill_columns(ops, (size_t)(k - ops->kinds->all), arena, &out);
    request_finish_packed(ops->calls, m,
                          done ? pack_message(arena, &out.base) : troupe_bytes(NULL, 0));
}

/* ---- $node rates ---- */

static bool fill_method(const char *name, const uint64_t row[TALLY_STATUSES], struct arena *arena,
                        Troupe__Rpc__MethodRates *out)
{
    Troupe__Rpc__StatusCount *all = arena_calloc(arena, TALLY_STATUSES, sizeof *all);
    troupe__rpc__method_rates__init(out);
    out->method = pack_text(name);
    out->statuses = arena_calloc(arena, TALLY_STATUSES, sizeof(Troupe__Rpc__StatusCount *));
    if (all == NULL || out->statuses == NULL)
        return false;
    for (int status = 0; status < TALLY_STATUSES; status++) {
        uint64_t n = row[status];
        if (n == 0)
            continue;
        troupe__rpc__status_count__init(&all[status]);
        all[status].status = pack_text(troupe_status_name(status));
        all[status].calls = (double)n;
        out->statuses[out->n_statuses++] = &all[status];
    }
    return true;
}

static bool fill_methods(const struct kind *k, struct arena *arena, Troupe__Rpc__KindRates *out)
{
    size_t n = tally_methods(k);
    Troupe__Rpc__MethodRates *all = arena_calloc(arena, n, sizeof *all);
    out->methods = arena_calloc(arena, n, sizeof(Troupe__Rpc__MethodRates *));
    if (all == NULL || out->methods == NULL)
        return false;
    for (size_t i = 0; i < n; i++) {
        if (!fill_method(tally_method(k, i), k->tally->calls[i], arena, &all[i]))
            return false;
        if (all[i].n_statuses > 0)
            out->methods[out->n_methods++] = &all[i];
    }
    return true;
}

static bool fill_background(const struct tally *t, struct arena *arena, Troupe__Rpc__KindRates *out)
{
    Troupe__Rpc__MethodRates *next = arena_calloc(arena, t->background_n + 1, sizeof *next);
    out->background = arena_calloc(arena, t->background_n + 1, sizeof(Troupe__Rpc__MethodRates *));
    if (next == NULL || out->background == NULL)
        return false;
    for (const struct tally_background *row = t->background; row != NULL; row = row->next) {
        if (!fill_method(row->name, row->runs, arena, next))
            return false;
        out->background[out->n_background++] = next++;
    }
    return true;
}

static float quantile_ms(const struct kind *k, uint32_t of_a_million)
{
    return (float)histogram_quantile(&k->tally->latency, NULL, of_a_million) / 1000;
}

static bool fill_kind(const struct kind *k, struct arena *arena, Troupe__Rpc__KindRates *out)
{
    uint64_t latency[METRICS_ENDS + 1];
    struct tally_sum sum = tally_sum(k);
    troupe__rpc__kind_rates__init(out);
    out->kind = pack_text(k->def->name);
    out->calls = (double)sum.calls;
    out->errors = (double)sum.errors;
    out->crashes = (double)k->crashes_n;
    out->entities = (uint32_t)k->entities_n;
    out->held = pack_text(breaker_why(k));
    out->p50_ms = quantile_ms(k, 500000);
    out->p99_ms = quantile_ms(k, 990000);
    out->p999_ms = quantile_ms(k, 999000);
    out->latency = arena_calloc(arena, METRICS_ENDS + 1, sizeof *out->latency);
    if (out->latency == NULL)
        return false;
    histogram_merge(&k->tally->latency, metrics_ends_us, METRICS_ENDS, latency);
    for (size_t i = 0; i <= METRICS_ENDS; i++)
        out->latency[out->n_latency++] = (double)latency[i];
    return fill_methods(k, arena, out) && fill_background(k->tally, arena, out);
}

struct troupe_bytes ops__rates(struct ops *ops, struct arena *arena)
{
    size_t n = ops->kinds->n;
    Troupe__Rpc__Rates out = TROUPE__RPC__RATES__INIT;
    Troupe__Rpc__KindRates *all = arena_calloc(arena, n + 1, sizeof *all);
    out.kinds = arena_calloc(arena, n + 1, sizeof(Troupe__Rpc__KindRates *));
    out.node = pack_text(ops->self->config.name);
    out.at_ms = (double)ops->fx->now.wall_ms;
    out.latency_ms = pack_ends(arena, &out.n_latency_ms);
    if (all == NULL || out.kinds == NULL || out.latency_ms == NULL)
        return troupe_bytes(NULL, 0);
    for (size_t i = 0; i < n; i++) {
        if (!fill_kind(&ops->kinds->all[i], arena, &all[i]))
            return troupe_bytes(NULL, 0);
        out.kinds[out.n_kinds++] = &all[i];
    }
    return pack_message(arena, &out.base);
}
