/* See tzif.h. */
#include "node/plans/entity/calendar/tzif.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/date.h"

enum { HEADER_BYTES = 44, COUNTS_AT = 20, TYPE_BYTES = 6, FOOTER_BYTES_MAX = 127 };
enum { UT_FLAGS, STANDARD_FLAGS, LEAPS, TIMES, TYPES, CHARACTERS, COUNTS_N };

static int64_t big_endian(const uint8_t *at, size_t bytes)
{
    uint64_t n = at[0] < 0x80 ? 0 : UINT64_MAX;
    for (size_t i = 0; i < bytes; i++)
        n = n << 8 | at[i];
    return (int64_t)n;
}

static int64_t time_at(const struct tzif *z, size_t i)
{
    return big_endian(z->times + i * z->time_bytes, z->time_bytes);
}

static int64_t offset_of(const struct tzif *z, size_t type)
{
    return z->types == NULL ? 0 : big_endian(z->types + type * TYPE_BYTES, 4);
}

/* ---- the footer: a POSIX TZ string, such as CET-1CEST,M3.5.0,M10.5.0/3 ---- */

struct footer {
    const char *at;
    bool failed;
};

static bool take(struct footer *f, char c)
{
    bool found = *f->at == c;
    f->at += found;
    return found;
}

static void expect(struct footer *f, char c)
{
    if (!take(f, c))
        f->failed = true;
}

static int read_number(struct footer *f, int min, int max)
{
    size_t len = strspn(f->at, "0123456789");
    long n = len == 0 ? -1 : strtol(f->at, NULL, 10);
    f->at += len;
    f->failed |= n < min || n > max;
    return f->failed ? min : (int)n;
}

static int64_t read_time(struct footer *f, int hours_max)
{
    bool negative = !take(f, '+') && take(f, '-');
    int64_t s = read_number(f, 0, hours_max) * DATE_HOUR_S;
    for (int64_t unit_s = DATE_MINUTE_S; unit_s > 0 && take(f, ':'); unit_s /= 60)
        s += read_number(f, 0, 59) * unit_s;
    return negative ? -s : s;
}

static void skip_abbreviation(struct footer *f)
{
    bool quoted = take(f, '<');
    f->at += strcspn(f->at, quoted ? ">" : "+-,0123456789\n");
    if (quoted)
        expect(f, '>');
}

static struct tzif_rule read_rule(struct footer *f)
{
    struct tzif_rule r = {0};
    expect(f, ',');
    if (take(f, 'M')) {
        r.form = 'M';
        r.month = read_number(f, 1, 12);
        expect(f, '.');
        r.week = read_number(f, 1, 5);
        expect(f, '.');
        r.day = read_number(f, 0, 6);
    } else if (take(f, 'J')) {
        r.form = 'J';
        r.day = read_number(f, 1, 365);
    } else {
        r.day = read_number(f, 0, 365);
    }
    r.local_s = take(f, '/') ? read_time(f, 167) : 2 * DATE_HOUR_S;
    return r;
}

static bool read_footer(struct tzif *z, struct troupe_bytes rest)
{
    char text[FOOTER_BYTES_MAX + 1] = "";
    struct footer f = {.at = text};
    memcpy(text, rest.data, rest.len < FOOTER_BYTES_MAX ? rest.len : FOOTER_BYTES_MAX);
    expect(&f, '\n');
    z->has_footer = *f.at != '\n';
    if (z->has_footer) {
        skip_abbreviation(&f);
        z->standard_s = -read_time(&f, 24);
    }
    z->has_dst = *f.at != '\n';
    if (z->has_dst) {
        skip_abbreviation(&f);
        z->dst_s = *f.at == ',' ? z->standard_s + DATE_HOUR_S : -read_time(&f, 24);
        z->dst_start = read_rule(&f);
        z->dst_end = read_rule(&f);
    }
    expect(&f, '\n');
    return !f.failed;
}

/* ---- the table ---- */

/* Reads a header and its data block, and removes them from *rest. Returns the number of types, or 0
 * if the block is invalid. */
static size_t read_block(struct tzif *z, struct troupe_bytes *rest, size_t time_bytes)
{
    uint64_t n[COUNTS_N];
    if (rest->len < HEADER_BYTES || memcmp(rest->data, "TZif", 4) != 0)
        return 0;
    for (size_t i = 0; i < COUNTS_N; i++)
        n[i] = (uint32_t)big_endian(rest->data + COUNTS_AT + 4 * i, 4);
    uint64_t len = HEADER_BYTES + n[TIMES] * (time_bytes + 1) + n[TYPES] * TYPE_BYTES +
                   n[CHARACTERS] + n[STANDARD_FLAGS] + n[UT_FLAGS];
    if (len > rest->len || n[LEAPS] != 0)
        return 0;
    *z = (struct tzif){
        .times = rest->data + HEADER_BYTES, .times_n = n[TIMES], .time_bytes = time_bytes};
    z->type_indexes = z->times + z->times_n * time_bytes;
    z->types = z->type_indexes + z->times_n;
    *rest = troupe_bytes(rest->data + len, rest->len - len);
    return n[TYPES];
}

static bool is_valid(const struct tzif *z, size_t types_n)
{
    for (size_t i = 0; i < z->times_n; i++) {
        if (z->type_indexes[i] >= types_n || (i > 0 && time_at(z, i - 1) >= time_at(z, i)))
            return false;
    }
    for (size_t i = 0; i < types_n; i++) {
        if (offset_of(z, i) < -TZIF_OFFSET_S_MAX || offset_of(z, i) > TZIF_OFFSET_S_MAX)
            return false;
    }
    return true;
}

bool tzif_parse(struct tzif *z, struct troupe_bytes file)
{
    struct troupe_bytes rest = file;
    size_t types_n = read_block(z, &rest, 4);
    bool is_version_2 = types_n > 0 && file.data[4] != 0;
    if (is_version_2)
        types_n = read_block(z, &rest, 8);
    return types_n > 0 && is_valid(z, types_n) && (!is_version_2 || read_footer(z, rest));
}

/* ---- lookup ---- */

static int64_t day_of(const struct tzif_rule *r, int year)
{
    if (r->form == 0)
        return date_month_start(year, 1) + r->day;
    if (r->form == 'J')
        return r->day < 60 ? date_month_start(year, 1) + r->day - 1
                           : date_month_start(year, 3) + r->day - 60;
    int64_t first = date_month_start(year, r->month);
    int days = (r->day - date_weekday(first) + 7) % 7 + 7 * (r->week - 1);
    return first + (days < date_month_length(year, r->month) ? days : days - 7);
}

/* Returns the rule's first transition after s. `offset_s` applies before the transition. */
static int64_t next_transition(const struct tzif_rule *r, int64_t offset_s, int64_t s)
{
    for (int year = date_of(date_day(s)).year - 1;; year++) {
        int64_t at_s = day_of(r, year) * DATE_DAY_S + r->local_s - offset_s;
        if (at_s > s)
            return at_s;
    }
}

static struct tzif_span span_by_footer(const struct tzif *z, int64_t s)
{
    if (!z->has_dst)
        return (struct tzif_span){z->standard_s, INT64_MAX};
    int64_t start_s = next_transition(&z->dst_start, z->standard_s, s);
    int64_t end_s = next_transition(&z->dst_end, z->dst_s, s);
    /* Equal times mean daylight saving time all year. */
    return end_s <= start_s ? (struct tzif_span){z->dst_s, end_s}
                            : (struct tzif_span){z->standard_s, start_s};
}

struct tzif_span tzif_span_at(const struct tzif *z, int64_t s)
{
    size_t past_n = 0;
    for (size_t high = z->times_n; past_n < high;) {
        size_t middle = (past_n + high) / 2;
        if (time_at(z, middle) <= s)
            past_n = middle + 1;
        else
            high = middle;
    }
    if (past_n == z->times_n && z->has_footer)
        return span_by_footer(z, s);
    return (struct tzif_span){offset_of(z, past_n == 0 ? 0 : z->type_indexes[past_n - 1]),
                              past_n == z->times_n ? INT64_MAX : time_at(z, past_n)};
}
