/* Points are made here, and told to whoever asks by `$node series`. */
#include "node/ops/history.h"

#include "node/ops/history_kept.h"
#include "node/ops/ops_impl.h"

enum {
    GAP_MAX = 2,        /* steps without a point that are bridged by the next one's */
    POINT_MS_MIN = 500, /* that a point tells of: of less, a few calls would look like thousands */
};

/* ---- made at the start ---- */

static bool init_span(struct history_span *span, struct arena *arena)
{
    span->values = arena_calloc(arena, history_lines_n * span->size, sizeof *span->values);
    return span->values != NULL;
}

void ops_keep_history(struct ops *ops)
{
    struct history *h = &ops->past;
    if (ops->self->config.outside == NULL || h->on)
        return;
    h->spans[0] = (struct history_span){.name = "minute", .step_s = 1, .size = HISTORY_SECONDS};
    h->spans[1] = (struct history_span){.name = "hour", .step_s = 10, .size = HISTORY_TENS};
    h->on = init_span(&h->spans[0], ops->self->arena) &&
            init_span(&h->spans[1], ops->self->arena) && ops__heat_init(ops);
    if (h->on && ops->self->config.history != NULL)
        history_kept_restore(ops->self->config.history, h, ops->kinds);
}

/* ---- points ---- */

static float reckon(const struct history_line *l, const struct history_window *w)
{
    if (l->reckon != NULL)
        return l->reckon(w);
    double now = stats_read(&w->now->stats, &l->figure);
    if (l->how != LINE_RATE)
        return (float)now;
    double before = stats_read(&w->before->stats, &l->figure);
    return now < before ? 0 : (float)((now - before) / w->seconds);
}

/* The highest of the seconds since the last point of the longer span. */
static float peak_of(const struct history_span *seconds, size_t line, uint32_t n, float now)
{
    const float *values = seconds->values + line * seconds->size;
    for (uint64_t i = 1; i <= n && i <= seconds->points_n; i++) {
        float value = values[(seconds->points_n - i) % seconds->size];
        now = value > now ? value : now;
    }
    return now;
}

static void add_point(struct history *h, struct history_span *span, bool known)
{
    struct history_window w = {.now = &h->look, .before = &span->before};
    INVARIANT(span->size > 0);
    w.seconds = (double)(w.now->mono_ns - w.before->mono_ns) / 1e9;
    for (size_t i = 0; i < history_lines_n; i++) {
        const struct history_line *l = &history_lines[i];
        float value = known ? reckon(l, &w) : -1;
        if (known && l->how == LINE_PEAK && span != &h->spans[0])
            value = peak_of(&h->spans[0], i, span->step_s, value);
        span->values[i * span->size + span->points_n % span->size] = value;
    }
    span->points_n++;
}

/* Adds the points of the steps that were missed, and of the one that has ended. Nothing is known
 * of steps that began before this run: so each restart leaves a gap, however short it was. */
static void add_points(struct history *h, struct history_span *span, uint64_t missed)
{
    for (uint64_t i = 0; i < missed && i < span->size; i++)
        add_point(h, span, span->begun && missed <= GAP_MAX);
    add_point(h, span, span->begun);
}

static void look(struct ops *ops)
{
    struct history_look *now = &ops->past.look;
    const struct outside *outside = ops->self->config.outside;
    ops_stats(ops, ops->fx->now, &now->stats);
    if (outside->figures != NULL)
        outside->figures(outside->data, &now->stats.outside);
    now->mono_ns = ops->fx->now.mono_ns;
    memset(&now->latency, 0, sizeof now->latency);
    for (size_t k = 0; k < ops->kinds->n; k++) {
        const struct histogram *h = &ops->kinds->all[k].tally->latency;
        for (size_t i = 0; i < HISTOGRAM_BUCKETS; i++)
            now->latency.n[i] += h->n[i];
    }
}

static void advance(struct ops *ops, struct history_span *span, uint64_t second)
{
    uint64_t step = second / span->step_s;
    if (step == span->step)
        return;
    if (span->step != 0)
        add_points(&ops->past, span, step - span->step - 1);
    span->step = step;
    span->end_ms = ops->fx->now.wall_ms;
    span->before = ops->past.look;
    span->begun = true;
}

void ops_tick(struct ops *ops)
{
    struct history *h = &ops->past;
    uint64_t now_ns = ops->fx->now.mono_ns, second = now_ns / NS_PER_S;
    ops__ask_why(ops);
    ops__reap(ops);
    bool has_point = h->spans[0].begun && second == h->spans[0].step;
    if (!h->on || has_point || now_ns - h->look.mono_ns < POINT_MS_MIN * NS_PER_MS)
        return;
    look(ops);
    pressure_note(&ops->pressure, &h->look.stats);
    advance(ops, &h->spans[0], second);
    advance(ops, &h->spans[1], second);
    ops__heat_tick(ops, second / 60);
    if (ops->self->config.history != NULL)
        history_kept_update(ops->self->config.history, h, ops->kinds->n);
}

/* ---- $node series ---- */

static bool is_wanted(const Troupe__Rpc__SeriesRequest *in, const char *name)
{
    for (size_t i = 0; i < in->n_names; i++) {
        if (strcmp(in->names[i], name) == 0)
            return true;
    }
    return in->n_names == 0;
}

/* How many of the last points came after that time. */
static uint64_t points_after(const struct history_span *span, double after_ms)
{
    uint64_t n = span->points_n < span->size ? span->points_n : span->size;
    double age = ((double)span->end_ms - after_ms) / 1000 / span->step_s + 0.5;
    return age < 0 ? 0 : age < (double)n ? (uint64_t)age : n;
}

static bool fill_line(const struct history_span *span, size_t line, uint64_t n, struct arena *arena,
                      Troupe__Rpc__SeriesLine *out)
{
    troupe__rpc__series_line__init(out);
    out->name = pack_text(history_lines[line].name);
    out->unit = pack_text(history_lines[line].unit);
    out->values = arena_calloc(arena, n + 1, sizeof *out->values);
    if (out->values == NULL)
        return false;
    for (uint64_t i = span->points_n - n; i < span->points_n; i++)
        out->values[out->n_values++] = span->values[line * span->size + i % span->size];
    return true;
}

static bool fill_span(const struct history_span *span, const Troupe__Rpc__SeriesRequest *in,
                      struct arena *arena, Troupe__Rpc__SeriesSpan *out)
{
    uint64_t n = points_after(span, in->after_ms);
    Troupe__Rpc__SeriesLine *all = arena_calloc(arena, history_lines_n, sizeof *all);
    troupe__rpc__series_span__init(out);
    out->span = pack_text(span->name);
    out->step_ms = span->step_s * 1000;
    out->end_ms = (double)span->end_ms;
    out->lines = arena_calloc(arena, history_lines_n, sizeof(Troupe__Rpc__SeriesLine *));
    if (all == NULL || out->lines == NULL)
        return false;
    for (size_t i = 0; i < history_lines_n; i++) {
        if (!is_wanted(in, history_lines[i].name))
            continue;
        if (!fill_line(span, i, n, arena, &all[i]))
            return false;
        out->lines[out->n_lines++] = &all[i];
    }
    return true;
}

void ops__series(struct ops *ops, struct message *m)
{
    struct arena *arena = m->request->arena;
    const Troupe__Rpc__SeriesRequest *in =
        ops__read(ops, m, &troupe__rpc__series_request__descriptor, "{\"span\": \"hour\"}");
    Troupe__Rpc__SeriesSpan spans[2], *list[2];
    Troupe__Rpc__Series out = TROUPE__RPC__SERIES__INIT;
    if (in == NULL)
        return;
    out.node = pack_text(ops->self->config.name);
    out.spans = list;
    for (size_t i = 0; ops->past.on && i < 2; i++) {
        const struct history_span *span = &ops->past.spans[i];
        if (in->span[0] != '\0' && strcmp(in->span, span->name) != 0)
            continue;
        if (!fill_span(span, in, arena, &spans[i])) {
            request_finish_packed(ops->calls, m, troupe_bytes(NULL, 0));
            return;
        }
        list[out.n_spans++] = &spans[i];
    }
    request_finish_packed(ops->calls, m, pack_message(arena, &out.base));
}
