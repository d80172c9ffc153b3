/* See overlap.h. */
#include "node/effects/overlap.h"

#include "storage/store.h"

enum {
    NEAR_NS = 1000000, /* up to this base, a commit's time is mostly work */
    SMALL_ROWS = 8,
    SMALL_BYTES = 64 << 10,
    /* Of the base. At 200, a call would be as quick if it waited for the commit before. */
    SLOW_PERCENT = 175,
};

static bool is_small(const struct store_row *rows, size_t rows_n)
{
    size_t bytes = 0;
    if (rows_n > SMALL_ROWS)
        return false;
    for (size_t i = 0; i < rows_n; i++)
        bytes += rows[i].state.len + rows[i].envelope.len + rows[i].plans.len + rows[i].json.len;
    return bytes <= SMALL_BYTES;
}

static bool is_mapped(const struct store_row *rows, size_t rows_n)
{
    for (size_t i = 0; i < rows_n; i++) {
        if (rows[i].tables != STORE_TABLES_NOTHING)
            return true;
    }
    return false;
}

static void measure_base(struct overlap_base *b, uint64_t took_ns, bool was_first, bool small)
{
    if (took_ns < b->ns)
        b->ns = took_ns;
    if (!was_first)
        return;
    if (b->alone.n == 0 || took_ns < b->alone.least_ns)
        b->alone.least_ns = took_ns;
    b->alone.has_small |= small;
    if (++b->alone.n < OVERLAP_SAMPLES)
        return;
    if (b->alone.has_small)
        b->ns = b->alone.least_ns;
    b->alone.n = 0;
    b->alone.has_small = false;
}

/* Without a base the trial fails, and the base is measured during the pause. */
static void add_to_trial(struct overlap *o, uint64_t took_ns, uint64_t base_ns)
{
    o->trial.slow_n += took_ns * 100 > base_ns * SLOW_PERCENT;
    if (++o->trial.n < OVERLAP_SAMPLES)
        return;
    if (o->trial.slow_n <= OVERLAP_SAMPLES / 2)
        o->pause_n = 0;
    else if (o->pause_n < OVERLAP_PAUSE_MAX)
        o->pause_n = o->pause_n == 0 ? OVERLAP_SAMPLES : o->pause_n * 2;
    o->pause_left_n = o->pause_n;
    o->trial.n = o->trial.slow_n = 0;
}

void overlap_note(struct overlap *o, uint64_t sent_ns, uint64_t now_ns,
                  const struct store_row *rows, size_t rows_n)
{
    uint64_t took_ns = now_ns - sent_ns;
    bool was_first = sent_ns >= o->answered_ns; /* no commit has ended during this one */
    o->answered_ns = now_ns;
    bool small = is_small(rows, rows_n), mapped = is_mapped(rows, rows_n);
    measure_base(&o->base, took_ns, was_first, small);
    if (mapped)
        measure_base(&o->mapped_base, took_ns, was_first, small);
    if (!was_first && overlap_pays(o))
        add_to_trial(o, took_ns, mapped ? o->mapped_base.ns : o->base.ns);
    if (o->pause_left_n > 0)
        o->pause_left_n--;
}

bool overlap_pays(const struct overlap *o)
{
    return !o->single_writer && o->base.ns > NEAR_NS && o->pause_left_n == 0;
}

size_t overlap_rows_needed(const struct overlap *o, size_t fresh_n, bool awaited)
{
    return awaited && overlap_pays(o) ? 1 : fresh_n * OVERLAP_ROWS + 1;
}
