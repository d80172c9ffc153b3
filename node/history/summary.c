/* See summary.h. */
#include "node/history/summary.h"

#include <stdlib.h>

#include "troupe/error.h"

enum { DAY_S = 86400, PERIODS_PER_RETENTION = 30 };

#define END_S_MAX (UINT64_C(1) << 40)

static void forget_oldest(struct history_summary *s)
{
    s->periods_n--;
    memmove(s->firsts, s->firsts + 1, s->periods_n * sizeof *s->firsts);
    memmove(s->ends_s, s->ends_s + 1, s->periods_n * sizeof *s->ends_s);
}

void summary_add(struct history_summary *s, uint64_t change, uint64_t low, uint64_t now_ms)
{
    uint64_t now_s = now_ms / 1000, length_s = (uint64_t)s->days * DAY_S / PERIODS_PER_RETENTION;
    if (s->periods_n == 0 || now_s >= s->ends_s[s->periods_n - 1]) {
        if (s->periods_n < HISTORY_PERIODS_MAX) /* else the last period grows */
            s->firsts[s->periods_n++] = change;
        s->ends_s[s->periods_n - 1] = now_s + (length_s > DAY_S ? length_s : DAY_S);
    }
    while (s->periods_n > 1 && s->firsts[1] <= low)
        forget_oldest(s);
}

uint64_t summary_expire(struct history_summary *s, uint64_t now_ms)
{
    while (summary_expiry_ms(s) <= now_ms)
        forget_oldest(s);
    return s->periods_n == 0 ? UINT64_MAX : s->firsts[0];
}

bool summary_wants_error(const struct history_summary *s, uint32_t method)
{
    for (uint32_t i = 0; s != NULL && i < s->failed_n; i++) {
        if (s->failed[i] == method)
            return false;
    }
    return s == NULL || s->failed_n < HISTORY_FAILED_MAX;
}

void summary_write(struct history_summary *s, Troupe__Plans__History *to)
{
    troupe__plans__history__init(to);
    to->days = s->days;
    to->n_firsts = to->n_ends_s = s->periods_n;
    to->firsts = s->firsts;
    to->ends_s = s->ends_s;
    to->n_failed = s->failed_n;
    to->failed = s->failed;
}

int summary_read(const Troupe__Plans__History *from, struct history_summary **out)
{
    struct history_summary s = {.days = from->days};
    if (from->n_firsts != from->n_ends_s || from->n_firsts > HISTORY_PERIODS_MAX ||
        from->n_failed > HISTORY_FAILED_MAX || from->days == 0 || from->days > UINT16_MAX)
        return TROUPE_EMALFORMED;
    for (; s.periods_n < from->n_firsts; s.periods_n++) {
        s.firsts[s.periods_n] = from->firsts[s.periods_n];
        s.ends_s[s.periods_n] = from->ends_s[s.periods_n];
        if (s.ends_s[s.periods_n] > END_S_MAX)
            return TROUPE_EMALFORMED;
    }
    for (; s.failed_n < from->n_failed; s.failed_n++)
        s.failed[s.failed_n] = from->failed[s.failed_n];
    if ((*out = malloc(sizeof s)) == NULL)
        return TROUPE_ENOMEM;
    **out = s;
    return 0;
}
