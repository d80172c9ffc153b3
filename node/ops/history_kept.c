/* See history_kept.h. */
#include "node/ops/history_kept.h"

#include <math.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/name.h"

/* ---- writing ---- */

static void write_span(struct history_kept_span *to, const struct history_span *span)
{
    memcpy(to->values, span->values, history_lines_n * span->size * sizeof *span->values);
    to->points_n = span->points_n;
    to->end_ms = span->end_ms;
    to->step = span->step;
}

static void write_minutes(struct history_kept *kept, const struct history *h, size_t kinds_n)
{
    for (size_t k = 0; k < kinds_n; k++)
        memcpy(kept->minutes[k], h->kinds[k].minutes, sizeof kept->minutes[k]);
    kept->minutes_n = h->minutes_n;
    kept->minute_end_ms = h->minute_end_ms;
    kept->minute = h->minute;
}

void history_kept_update(struct history_kept *kept, const struct history *h, size_t kinds_n)
{
    for (size_t s = 0; s < 2; s++) {
        if (kept->spans[s].step != h->spans[s].step)
            write_span(&kept->spans[s], &h->spans[s]);
    }
    if (kept->minute != h->minute)
        write_minutes(kept, h, kinds_n);
}

static uint64_t hash_of_line(size_t line)
{
    return name_text_hash(troupe_bytes_of(history_lines[line].name));
}

/* Writes all anew, in this run's order. The names come last: a run that is killed meanwhile must
 * not leave the points of one line under the name of another. */
static void write_all(struct history_kept *kept, const struct history *h, const struct kinds *kinds)
{
    memset(kept->lines, 0, sizeof kept->lines);
    memset(kept->kinds, 0, sizeof kept->kinds);
    atomic_signal_fence(memory_order_seq_cst);
    for (size_t s = 0; s < 2; s++)
        write_span(&kept->spans[s], &h->spans[s]);
    write_minutes(kept, h, kinds->n);
    atomic_signal_fence(memory_order_seq_cst);
    for (size_t i = 0; i < history_lines_n; i++)
        kept->lines[i] = hash_of_line(i);
    for (size_t k = 0; k < kinds->n; k++)
        kept->kinds[k] = name_text_hash(kinds->all[k].name);
}

/* ---- reading ---- */

/* Returns where the hash is, or n. */
static size_t find(const uint64_t *hashes, size_t n, uint64_t hash)
{
    size_t i = 0;
    while (i < n && hashes[i] != hash)
        i++;
    return i;
}

static void read_span(const struct history_kept *kept, const struct history_kept_span *from,
                      struct history_span *span)
{
    for (size_t line = 0; line < history_lines_n; line++) {
        size_t at = find(kept->lines, HISTORY_LINES_MAX, hash_of_line(line));
        for (size_t i = 0; i < span->size; i++) {
            float value = at == HISTORY_LINES_MAX ? -1 : from->values[at * span->size + i];
            span->values[line * span->size + i] = isfinite(value) && value >= 0 ? value : -1;
        }
    }
    span->points_n = from->points_n;
    span->end_ms = from->end_ms;
    span->step = from->step;
}

static void read_minutes(const struct history_kept *kept, struct history *h,
                         const struct kinds *kinds)
{
    for (size_t k = 0; k < kinds->n; k++) {
        size_t at = find(kept->kinds, KINDS_MAX, name_text_hash(kinds->all[k].name));
        if (at < KINDS_MAX)
            memcpy(h->kinds[k].minutes, kept->minutes[at], sizeof kept->minutes[at]);
    }
    h->minute = kept->minute;
    h->minutes_n = kept->minutes_n;
    h->minute_end_ms = kept->minute_end_ms;
}

void history_kept_restore(struct history_kept *kept, struct history *h, const struct kinds *kinds)
{
    for (size_t s = 0; s < 2; s++)
        read_span(kept, &kept->spans[s], &h->spans[s]);
    read_minutes(kept, h, kinds);
    write_all(kept, h, kinds);
}
