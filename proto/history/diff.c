/* See diff.h. The comparison works on the texts, so that no number is rounded, and skips equal
 * parts by their bytes. It sees the secrets, so a change of one is listed too. */
#include "proto/history/diff.h"

#include <stdlib.h>

#include "common/base/section.h"
#include "proto/history/record.h"
#include "proto/json/scan.h"

enum {
    FEW_ELEMENTS = 8,
    /* Each level reads its values again, so large values are compared only to a limited depth. */
    SCANS_MAX = 8,
    FREE_SCAN_BYTES = 1 << 20,
};

/* Each level is tried if the output of the one before is too long. */
enum detail { DETAIL_VALUES, DETAIL_PATHS, DETAIL_FIELDS };

struct differ {
    const struct redaction *redaction;
    enum detail detail;
    size_t scanned_bytes, scanned_bytes_max;
    struct json_text out, path;
};

/* A member of an object, or an element of an array. */
struct part {
    struct troupe_bytes name, value;
};

struct parts {
    struct part *all;
    size_t n;
};

static void compare(struct differ *d, enum redact_place place, struct troupe_bytes before,
                    struct troupe_bytes after);

static bool has_failed(const struct differ *d)
{
    return d->out.is_full || d->path.is_full || d->out.len > HISTORY_CHANGES_BYTES_MAX;
}

/* ---- parts ---- */

static bool read_part(struct json_scan *s, struct arena *arena, char bracket, struct part *part)
{
    return (bracket == '{' ? json_scan_member(s, arena, &part->name) : json_scan_next(s, ']')) &&
           json_scan_value(s, &part->value);
}

/* Reads the remaining parts, which the caller frees. */
static struct parts read_rest(struct differ *d, struct json_scan *s, char bracket)
{
    struct parts parts = {0};
    struct part part = {0};
    for (size_t room = 0; read_part(s, d->out.arena, bracket, &part);) {
        if (parts.n == room) {
            room = 2 * room + 16;
            struct part *grown = realloc(parts.all, room * sizeof *grown);
            if (grown == NULL) {
                s->failed = true;
                break;
            }
            parts.all = grown;
        }
        parts.all[parts.n++] = part;
    }
    d->out.is_full |= s->failed;
    return parts;
}

/* ---- output ---- */

static void begin_change(struct differ *d)
{
    json_text_put_comma(&d->out);
    json_text_put_literal(&d->out, "{\"path\":");
    json_text_put_string(&d->out, troupe_bytes(d->path.len == 0 ? "" : d->path.data, d->path.len));
}

static void put_side(struct differ *d, const char *side, enum redact_place place,
                     struct troupe_bytes value)
{
    if (value.len == 0 || d->detail != DETAIL_VALUES)
        return;
    json_text_put_key(&d->out, side);
    redact_put(&d->out, d->redaction, place, value);
}

static void put_list(struct differ *d, const char *side, enum redact_place place,
                     struct parts parts)
{
    json_text_put_key(&d->out, side);
    json_text_put_literal(&d->out, "[");
    for (size_t i = 0; i < parts.n && !has_failed(d); i++) {
        json_text_put_comma(&d->out);
        redact_put(&d->out, d->redaction, place, parts.all[i].value);
    }
    json_text_put_literal(&d->out, "]");
}

static void put_splice(struct differ *d, enum redact_place place, struct parts before,
                       struct parts after)
{
    begin_change(d);
    if (d->detail == DETAIL_VALUES) {
        json_text_put_literal(&d->out, ",\"splice\":true");
        put_list(d, "before", place, before);
        put_list(d, "after", place, after);
    }
    json_text_put_literal(&d->out, "}");
}

/* ---- objects ---- */

static void compare_member(struct differ *d, struct troupe_bytes name, struct troupe_bytes before,
                           struct troupe_bytes after)
{
    size_t parent_len = d->path.len;
    if (troupe_bytes_equal(before, after))
        return;
    history_put_step(&d->path, name);
    compare(d, redact_member(d->redaction, name), before, after);
    d->path.len = parent_len;
}

static int by_name(const void *a, const void *b)
{
    return entry_key_compare(((const struct part *)a)->name, ((const struct part *)b)->name);
}

static struct parts read_sorted(struct differ *d, struct json_scan *s)
{
    struct parts parts = read_rest(d, s, '{');
    if (parts.n > 1)
        qsort(parts.all, parts.n, sizeof *parts.all, by_name);
    return parts;
}

static void compare_unordered(struct differ *d, struct json_scan *before, struct json_scan *after)
{
    static const struct part missing = {0};
    struct parts old = read_sorted(d, before), new = read_sorted(d, after);
    for (size_t i = 0, k = 0; (i < old.n || k < new.n) && !has_failed(d);) {
        int order = i >= old.n ? 1 : k >= new.n ? -1 : by_name(&old.all[i], &new.all[k]);
        struct part x = order <= 0 ? old.all[i++] : missing;
        struct part y = order >= 0 ? new.all[k++] : missing;
        compare_member(d, order <= 0 ? x.name : y.name, x.value, y.value);
    }
    free(old.all);
    free(new.all);
}

/* Members usually keep their order, and need no sorting as long as they do. */
static void compare_objects(struct differ *d, struct json_scan before, struct json_scan after)
{
    struct json_scan old = before, new = after;
    struct part x, y;
    while (read_part(&old, d->out.arena, '{', &x) && read_part(&new, d->out.arena, '{', &y) &&
           troupe_bytes_equal(x.name, y.name)) {
        compare_member(d, x.name, x.value, y.value);
        before = old;
        after = new;
    }
    compare_unordered(d, &before, &after);
}

/* ---- arrays ---- */

/* Steps over the equal elements at the start of both arrays, and returns their number. */
static size_t skip_common_start(struct json_scan *before, struct json_scan *after)
{
    struct json_scan old = *before, new = *after;
    struct part x, y;
    size_t n = 0;
    for (; read_part(&old, NULL, '[', &x) && read_part(&new, NULL, '[', &y) &&
           troupe_bytes_equal(x.value, y.value);
         n++) {
        *before = old;
        *after = new;
    }
    return n;
}

/* Returns whether elements seem to have been edited in place, and not shifted. */
static bool is_edited(struct parts old, struct parts new)
{
    size_t changed_n = 0;
    for (size_t i = 0; i < old.n && i < new.n; i++)
        changed_n += !troupe_bytes_equal(old.all[i].value, new.all[i].value);
    return changed_n <= FEW_ELEMENTS || changed_n <= old.n / 2;
}

static void set_index(struct differ *d, size_t parent_len, size_t index)
{
    d->path.len = parent_len;
    json_text_put_literal(&d->path, "/");
    json_text_put_uint(&d->path, index);
}

static void compare_arrays(struct differ *d, enum redact_place inner, struct json_scan before,
                           struct json_scan after)
{
    size_t start = skip_common_start(&before, &after), parent_len = d->path.len;
    struct parts old = read_rest(d, &before, '['), new = read_rest(d, &after, '[');
    while (old.n > 0 && new.n > 0 &&
           troupe_bytes_equal(old.all[old.n - 1].value, new.all[new.n - 1].value)) {
        old.n--;
        new.n--;
    }
    if (old.n == new.n && is_edited(old, new)) {
        for (size_t i = 0; i < old.n && i < new.n; i++) {
            set_index(d, parent_len, start + i);
            compare(d, inner, old.all[i].value, new.all[i].value);
        }
    } else {
        set_index(d, parent_len, start);
        put_splice(d, inner, old, new);
    }
    d->path.len = parent_len;
    free(old.all);
    free(new.all);
}

/* ---- values ---- */

/* An empty text is a missing member. The pair of a Map is listed whole, so that its key shows. */
static void compare(struct differ *d, enum redact_place place, struct troupe_bytes before,
                    struct troupe_bytes after)
{
    if (troupe_bytes_equal(before, after) || has_failed(d))
        return;
    struct json_scan old = json_scan(before), new = json_scan(after);
    char bracket = before.len > 0 && before.data[0] == '[' ? '[' : '{';
    d->scanned_bytes += before.len + after.len;
    bool is_whole = d->scanned_bytes > d->scanned_bytes_max || place == REDACT_SECRET ||
                    place == REDACT_PAIR || (d->detail == DETAIL_FIELDS && d->path.len > 0);
    if (is_whole || !json_scan_enter(&old, bracket) || !json_scan_enter(&new, bracket)) {
        begin_change(d);
        put_side(d, "before", place, before);
        put_side(d, "after", place, after);
        json_text_put_literal(&d->out, "}");
    } else if (bracket == '{') {
        compare_objects(d, old, new);
    } else {
        compare_arrays(d, place == REDACT_PAIRS ? REDACT_PAIR : REDACT_PLAIN, old, new);
    }
}

struct history_diff history_diff(struct troupe_bytes before, struct troupe_bytes after,
                                 const struct redaction *redaction, struct arena *arena)
{
    for (enum detail detail = DETAIL_VALUES; detail <= DETAIL_FIELDS; detail++) {
        struct differ d = {.redaction = redaction,
                           .detail = detail,
                           .scanned_bytes_max =
                               SCANS_MAX * (before.len + after.len) + FREE_SCAN_BYTES,
                           .out.arena = arena,
                           .path.arena = arena};
        json_text_put_literal(&d.out, "[");
        compare(&d, REDACT_PLAIN, before, after);
        json_text_put_literal(&d.out, "]");
        struct troupe_bytes changes = troupe_bytes(d.out.data, d.out.len > 2 ? d.out.len : 0);
        if (!has_failed(&d) && (changes.len == 0 || history_may_nest(changes)))
            return (struct history_diff){changes, detail != DETAIL_VALUES};
    }
    return (struct history_diff){troupe_bytes_of("[{\"path\":\"\"}]"), true};
}
