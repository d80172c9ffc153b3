/* Searches the states, indexes, collections and histories of other entities for a subject: see
 * forget.h.
 *
 * The data has no index by content, so the database reads it all and returns the rows that
 * contain certain bytes. This file then decodes these candidates. Each query covers a slice of the
 * partitions, and the search stops between two queries when its time is over. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/history/record.h"
#include "proto/history/redact.h"
#include "proto/json/scan.h"
#include "tools/cli/common/now.h"
#include "tools/map/data/forget.h"

enum { SLICES = 32, PAGE_ROWS = 100, EXAMPLES_MAX = 20 };
enum { PID, NUMBER, KEY, VALUE, IS_LOG, KIND, ID, NAME };

struct search {
    struct forget *f;
    struct troupe_bytes kind, id, name; /* of the subject */
    const char *method;                 /* searches for its records; NULL: searches for entries */
    enum forget_source source;
    const char *sql;
    uint64_t until_ms;
    struct arena scratch;
    forget_entry_cb found;
    void *data;
};

/* ---- one entry ---- */

static bool is_word_byte(uint8_t c)
{
    return isalnum(c) || c == '_' || c == '-' || c == '@' || c >= 0x80;
}

/* Returns whether the text has the word, and not only a longer one such as user/71 for user/7. */
static bool has_word(struct troupe_bytes text, struct troupe_bytes word, bool allows_slash)
{
    for (size_t i = 0; i + word.len <= text.len; i++) {
        size_t end = i + word.len;
        if (memcmp(text.data + i, word.data, word.len) != 0)
            continue;
        end += end < text.len && text.data[end] == '.';
        if ((i == 0 ||
             (!is_word_byte(text.data[i - 1]) && (allows_slash || text.data[i - 1] != '/'))) &&
            (end == text.len || !is_word_byte(text.data[end])))
            return true;
    }
    return false;
}

/* Returns whether a protobuf message may have the text as a whole string. */
static bool has_field(struct troupe_bytes value, struct troupe_bytes text)
{
    for (size_t i = 1; i + text.len <= value.len; i++)
        if (value.data[i - 1] == (text.len < 0x80 ? text.len : text.len >> 7) &&
            memcmp(value.data + i, text.data, text.len) == 0)
            return true;
    return false;
}

static bool is_integer(const char *id)
{
    id += id[0] == '-';
    return id[0] != '\0' && id[strspn(id, "0123456789")] == '\0';
}

/* Skips one token that is not a string, and returns whether it is the id as a number. */
static bool scan_number(struct search *s, struct json_scan *at)
{
    const uint8_t *start = (const uint8_t *)at->at;
    while (at->at < at->end && (isalnum((unsigned char)*at->at) || strchr("+-.", *at->at) != NULL))
        at->at++;
    struct troupe_bytes token = troupe_bytes(start, (size_t)((const uint8_t *)at->at - start));
    at->at += token.len == 0;
    return troupe_bytes_equal(token, s->id) && is_integer((const char *)s->id.data);
}

/* Returns whether a member's name suggests that its number is an id of the subject's kind. */
static bool names_id(const struct search *s, struct troupe_bytes name)
{
    char text[64], kind[INVENTORY_KIND_BYTES];
    snprintf(text, sizeof text, "%.*s", (int)name.len, (const char *)name.data);
    snprintf(kind, sizeof kind, "%.*s", (int)s->kind.len, (const char *)s->kind.data);
    size_t len = strlen(text);
    len -= len > 0 && text[len - 1] == 's';
    const char *end = len >= 2 ? text + len - 2 : "";
    bool is_word = len == 2 || (len > 2 && (end[-1] == '_' || isupper((unsigned char)*end)));
    return strcasestr(text, kind) != NULL ||
           (is_word && (strncasecmp(end, "id", 2) == 0 || strncasecmp(end, "by", 2) == 0));
}

static enum forget_match stronger(enum forget_match a, enum forget_match b)
{
    return a > b ? a : b;
}

static enum forget_match match_json(struct search *s, struct troupe_bytes json)
{
    enum forget_match match = FORGET_MATCH_NONE;
    struct troupe_bytes text = troupe_bytes_of("");
    for (struct json_scan at = json_scan(json); at.at < at.end;) {
        if (*at.at != '"') {
            if (scan_number(s, &at))
                match = stronger(match, names_id(s, text) ? FORGET_MATCH_ID : FORGET_MATCH_NUMBER);
            continue;
        }
        if (!json_scan_string(&at, &s->scratch, &text))
            break;
        if (has_word(text, s->name, true))
            return FORGET_MATCH_NAME;
        if (troupe_bytes_equal(text, s->id))
            match = FORGET_MATCH_ID;
    }
    return match;
}

static enum forget_match match_entry(struct search *s, struct troupe_bytes key,
                                     struct troupe_bytes value)
{
    enum forget_match match = FORGET_MATCH_NONE;
    struct troupe_bytes json;
    if (has_word(key, s->name, true))
        return FORGET_MATCH_NAME;
    if (json_is_value(value, &json))
        match = match_json(s, json);
    else if (has_word(value, s->name, true) || has_field(value, s->name))
        match = FORGET_MATCH_NAME;
    else if (troupe_bytes_equal(value, s->id))
        match = FORGET_MATCH_ID;
    else if (has_field(value, s->id)) /* protobuf has no member names, and digits are common */
        match = is_integer((const char *)s->id.data) ? FORGET_MATCH_NUMBER : FORGET_MATCH_ID;
    return has_word(key, s->id, false) ? stronger(match, FORGET_MATCH_ID) : match;
}

/* ---- the record of a forget call ---- */

static bool is_redacted(struct troupe_bytes text)
{
    return troupe_bytes_equal(text, troupe_bytes_of(REDACTED_TEXT));
}

static bool may_be(struct troupe_bytes text, struct troupe_bytes expected)
{
    return troupe_bytes_equal(text, expected) || is_redacted(text);
}

static bool is_subject(const struct search *s, struct troupe_bytes text)
{
    return has_word(text, s->name, true);
}

static int64_t count_mentions(struct search *s, struct troupe_bytes json)
{
    int64_t n = 0;
    struct troupe_bytes text;
    for (struct json_scan at = json_scan(json); at.at < at.end;) {
        if (*at.at != '"')
            at.at++;
        else if (json_scan_string(&at, &s->scratch, &text))
            n += is_subject(s, text);
        else
            break;
    }
    return n;
}

/* Returns the number of mentions that the change removes, less those that it adds. */
static int64_t count_removed(struct search *s, struct history_change c)
{
    int64_t n = count_mentions(s, c.before) - count_mentions(s, c.after);
    if (c.before.len > 0 && c.after.len > 0)
        return n;
    struct troupe_bytes member = troupe_bytes_of("");
    while (c.path.len > 0)
        member = history_take_step(&c.path, &s->scratch);
    if (is_subject(s, member))
        n += c.after.len == 0 ? 1 : -1;
    return n;
}

static bool removes_subject(struct search *s, const struct history_record *r)
{
    struct history_change c;
    struct json_scan changes = history_enter_list(r->changes);
    int64_t removed = 0;
    while (!r->is_gap && history_next_change(&changes, &s->scratch, &c)) /* a gap has only paths */
        removed += count_removed(s, c);
    return removed > 0;
}

/* A method can leave a record although it had nothing to forget, such as by deleting a missing key.
 */
static enum forget_match match_record(struct search *s, struct troupe_bytes json)
{
    struct history_record r;
    if (!history_read_record(json, &s->scratch, &r) || r.error.len > 0 ||
        !troupe_bytes_equal(r.method, troupe_bytes_of(s->method)))
        return FORGET_MATCH_NONE;
    struct troupe_bytes request = history_member(json, "request", &s->scratch);
    struct troupe_bytes kind = history_member(request, "kind", &s->scratch);
    struct troupe_bytes id = history_member(request, "id", &s->scratch);
    if (is_redacted(request))
        return FORGET_MATCH_UNSURE;
    if (!may_be(kind, s->kind) || !may_be(id, s->id))
        return FORGET_MATCH_NONE;
    bool is_sure = !is_redacted(kind) && !is_redacted(id) && removes_subject(s, &r);
    return is_sure ? FORGET_MATCH_NAME : FORGET_MATCH_UNSURE;
}

/* ---- one row ---- */

/* Returns the bytes of a cell, followed by a NUL. */
static struct troupe_bytes from_hex(struct search *s, const char *hex)
{
    size_t len = strlen(hex) / 2;
    uint8_t *bytes = db__must(arena_calloc(&s->scratch, len + 1, 1));
    for (size_t i = 0; i < 2 * len; i++)
        bytes[i / 2] = (uint8_t)(bytes[i / 2] << 4 | ((hex[i] & 0xF) + (hex[i] > '9' ? 9 : 0)));
    return troupe_bytes(bytes, len);
}

static const char *printable(struct search *s, struct troupe_bytes id)
{
    char *text = db__must(arena_calloc(&s->scratch, id.len + 1, 1));
    for (size_t i = 0; i < id.len; i++)
        text[i] = (char)(id.data[i] == 0 ? '?' : id.data[i]);
    return text;
}

static void take_row(struct search *s, const struct db_rows *rows, size_t i)
{
    arena_rewind(&s->scratch);
    bool is_log = db_number(rows, i, IS_LOG) != 0;
    struct troupe_bytes key = from_hex(s, is_log ? "" : db_cell(rows, i, KEY));
    if (s->source == FORGET_IN_INDEX) /* the group, which a zero ends */
        key.len = strlen((const char *)key.data);
    struct troupe_bytes value = from_hex(s, db_cell(rows, i, VALUE));
    struct troupe_bytes id = from_hex(s, db_cell(rows, i, ID));
    struct troupe_bytes collection = from_hex(s, db_cell(rows, i, NAME));
    struct forget_entry entry = {.source = s->source,
                                 .match = s->method != NULL ? match_record(s, value)
                                                            : match_entry(s, key, value),
                                 .kind = db_cell(rows, i, KIND),
                                 .id = printable(s, id),
                                 .is_callable = memchr(id.data, 0, id.len) == NULL,
                                 .collection = (const char *)collection.data};
    if (entry.match != FORGET_MATCH_NONE)
        s->found(s->data, &entry);
}

/* ---- queries ---- */

static const char *blob_of(struct db *db, const char *text)
{
    const char *hex = "";
    for (; *text != '\0'; text++)
        hex = db_printf(db, "%s%02x", hex, (unsigned char)*text);
    return db_printf(db, db->dialect == SQL_SQLITE ? "x'%s'" : "decode('%s', 'hex')", hex);
}

static const char *position_of(struct db *db, const char *column, const char *text)
{
    return db->dialect == SQL_SQLITE
               ? db_printf(db, "instr(%s, %s)", column, blob_of(db, text))
               : db_printf(db, "position(%s IN %s)", blob_of(db, text), column);
}

static const char *contains(struct db *db, const char *column, const char *text)
{
    return db_printf(db, "%s > 0", position_of(db, column, text));
}

/* Returns a condition that holds for the system collections whose names begin with the text. */
static const char *is_system(struct db *db, const char *text)
{
    return db_printf(db, "(c.hidden AND %s = 1)", position_of(db, "c.name", text));
}

static bool may_be_escaped(const char *id)
{
    for (; *id != '\0'; id++)
        if (!isalnum((unsigned char)*id) && strchr("_-.:@ ", *id) == NULL)
            return true;
    return false;
}

/* Returns a condition that holds for every entry that match_entry accepts. */
static const char *is_candidate(struct db *db, const char *id, const char *has_key)
{
    size_t len = strlen(id);
    const char *all = db_printf(
        db, "%s AND %s OR e.value = %s OR %s OR %s OR %s", has_key, contains(db, "e.key", id),
        blob_of(db, id), contains(db, "e.value", db_printf(db, "/%s", id)),
        contains(db, "e.value", db_printf(db, "\"%s\"", id)),
        contains(db, "e.value", db_printf(db, "%c%s", (int)(len < 0x80 ? len : len >> 7), id)));
    for (const char *before = ":,[ \t\n"; is_integer(id) && *before != '\0'; before++)
        all = db_printf(db, "%s OR %s", all,
                        contains(db, "e.value", db_printf(db, "%c%s", *before, id)));
    return may_be_escaped(id) ? db_printf(db, "%s OR %s", all, contains(db, "e.value", "\\")) : all;
}

/* $2 and $3 are the slice's partitions. The further parameters are the last row of the previous
 * page. */
static const char *make_query(struct db *db, const char *kind, const char *condition)
{
#define QUERY(prefix, HEX, trimmed, after)                                                         \
    "SELECT e.pid, e.number, " HEX("e.key") ", " HEX("e.value") ", sign(c.low), c.kind, " HEX(     \
        "c.id") ", " HEX("c.name") " FROM " prefix "collection c JOIN " prefix "entry e"           \
                                   " ON e.cluster_id = c.cluster_id AND e.pid = c.pid AND "        \
                                   "e.number = c.number"                                           \
                                   " WHERE c.cluster_id = $1 AND c.pid >= $2 AND c.pid < $3 AND "  \
                                   "e.pid >= $2 AND e.pid < $3"                                    \
                                   " AND c.kind %s AND (c.low = 0 OR " trimmed                     \
                                   ") AND (%s) AND " after                                         \
                                   " ORDER BY e.pid, e.number, e.key LIMIT %d"
#define SQLITE_HEX(column)   "hex(" column ")"
#define POSTGRES_HEX(column) "encode(" column ", 'hex')"
    return db_printf(
        db,
        db->dialect == SQL_SQLITE
            ? QUERY("troupe_", SQLITE_HEX, "hex(e.key) >= printf('%%016X', c.low)",
                    "(e.pid, e.number, hex(e.key)) > (CAST($4 AS int), CAST($5 AS int), $6)")
            : QUERY("troupe.", POSTGRES_HEX, "e.key >= int8send(c.low)",
                    "(e.pid, e.number, e.key) > ($4, $5, decode($6, 'hex'))"),
        kind == NULL ? "IS NOT NULL" : db_printf(db, "= %s", db_literal(db, kind)), condition,
        PAGE_ROWS);
}

/* Returns the query for states, which have no key, or for index rows. */
static const char *make_row_query(struct db *db, enum forget_source source, const char *kind,
                                  const char *id)
{
    bool is_sqlite = db->dialect == SQL_SQLITE;
    const char *rows =
        source == FORGET_IN_INDEX
            ? db_printf(db, "%sindex_row", is_sqlite ? "troupe_" : "troupe.")
            : db_printf(db,
                        "(SELECT cluster_id, pid, kind, id, 0 AS number, %s AS key, state AS value"
                        " FROM %sentity WHERE NOT deleted)",
                        blob_of(db, ""), is_sqlite ? "" : "troupe.");
#define ROW_QUERY(HEX, order, after)                                                               \
    "SELECT e.pid, e.number, " HEX("e.key") ", " HEX("e.value") ", 0, e.kind, " HEX(               \
        "e.id") ", '' FROM %s e WHERE e.cluster_id = $1 AND e.pid >= $2 AND e.pid < $3 AND "       \
                "e.kind %s"                                                                        \
                " AND (%s) AND (" order ") > (" after                                              \
                ") ORDER BY e.pid, e.kind, e.id, e.number, e.key LIMIT %d"
    return db_printf(
        db,
        is_sqlite ? ROW_QUERY(SQLITE_HEX, "e.pid, e.kind, hex(e.id), e.number, hex(e.key)",
                              "CAST($4 AS int), $7, $8, CAST($5 AS int), $6")
                  : ROW_QUERY(POSTGRES_HEX, "e.pid, e.kind, e.id, e.number, e.key",
                              "$4, $7, decode($8, 'hex'), $5::int8, decode($6, 'hex')"),
        rows, kind == NULL ? "IS NOT NULL" : db_printf(db, "= %s", db_literal(db, kind)),
        is_candidate(db, id, "true"), PAGE_ROWS);
}

static bool search_slice(struct search *s, uint32_t from, uint32_t to)
{
    struct map_session *session = &s->f->session;
    struct db *db = &session->db;
    const char *first = db_printf(db, "%u", from), *end = db_printf(db, "%u", to);
    const char *partition_id = "-1", *number = "0", *key = "", *kind = "", *id = "";
    for (size_t n = PAGE_ROWS; n == PAGE_ROWS;) {
        struct db_rows rows;
        if (now_ms() >= s->until_ms)
            return db_fail(db, "the search did not finish in time; raise --timeout");
        const char *cluster = session->cluster_id;
        if (!(s->source == FORGET_IN_ENTRY
                  ? db_query(db, s->sql, DB_PARAMS(cluster, first, end, partition_id, number, key),
                             &rows)
                  : db_query(db, s->sql,
                             DB_PARAMS(cluster, first, end, partition_id, number, key, kind, id),
                             &rows)))
            return false;
        for (n = 0; n < rows.n; n++)
            take_row(s, &rows, n);
        if (n == PAGE_ROWS) {
            first = partition_id = db_printf(db, "%s", db_cell(&rows, n - 1, PID));
            number = db_printf(db, "%s", db_cell(&rows, n - 1, NUMBER));
            key = db_printf(db, "%s", db_cell(&rows, n - 1, KEY));
            kind = db_printf(db, "%s", db_cell(&rows, n - 1, KIND));
            id = db_printf(db, "%s", db_cell(&rows, n - 1, ID));
        }
        db_rows_free(&rows);
    }
    return true;
}

static bool search_all(struct search *s)
{
    struct map_session *session = &s->f->session;
    const char *last = db_value(&session->db,
                                session->db.dialect == SQL_SQLITE
                                    ? "SELECT max(pid) FROM partition WHERE cluster_id = $1"
                                    : "SELECT max(pid) FROM troupe.partition WHERE cluster_id = $1",
                                DB_PARAMS(session->cluster_id));
    if (last == NULL || last[0] == '\0')
        return last != NULL;
    uint32_t n = (uint32_t)strtoul(last, NULL, 10) + 1, step = n / SLICES + 1;
    for (uint32_t from = 0; from < n; from += step)
        if (!search_slice(s, from, from + step))
            return false;
    return true;
}

static void search(struct search *s, struct forget_subject *subject)
{
    struct db *db = &s->f->session.db;
    const struct purge_entry *entry = subject->entry;
    s->kind = troupe_bytes_of(entry->kind);
    s->id = troupe_bytes_of(entry->id);
    s->name = troupe_bytes_of(db_printf(db, "%s/%s", entry->kind, entry->id));
    s->until_ms = now_ms() + s->f->order.common.timeout_ms;
    arena_init(&s->scratch, 0, 0);
    if (!search_all(s))
        subject->unsearched = db_printf(db, "%s", db->error);
    arena_close(&s->scratch);
}

void forget__search_entries(struct forget *f, struct forget_subject *subject, const char *kind,
                            forget_entry_cb found, void *data)
{
    struct db *db = &f->session.db;
    const char *id = subject->entry->id;
    const char *condition =
        db_printf(db, "NOT %s AND (%s)", is_system(db, "\1"), is_candidate(db, id, "c.low = 0"));
    for (enum forget_source source = 0; source < FORGET_SOURCES_N; source++) {
        struct search s = {.f = f, .source = source, .found = found, .data = data};
        s.sql = source == FORGET_IN_ENTRY ? make_query(db, kind, condition)
                                          : make_row_query(db, source, kind, id);
        search(&s, subject);
    }
}

void forget__search_records(struct forget *f, struct forget_subject *subject,
                            const struct sqlmap *map, forget_entry_cb found, void *data)
{
    struct db *db = &f->session.db;
    const char *condition =
        db_printf(db, "%s AND %s", is_system(db, HISTORY_COLLECTION),
                  contains(db, "e.value", db_printf(db, "\"%s\"", map->forget)));
    struct search s = {.f = f,
                       .method = map->forget,
                       .sql = make_query(db, map->kind, condition),
                       .found = found,
                       .data = data};
    search(&s, subject);
}

/* ---- entries that stay ---- */

bool forget__is_forgotten_by(const struct forget_subject *s, const char *kind)
{
    for (const struct refers_place *p = s->places; p != NULL; p = p->next)
        if (forget__is_referring(p) && p->map->map.forget != NULL &&
            strcmp(p->map->map.kind, kind) == 0)
            return true;
    return false;
}

static bool has_text(const json_t *object, const char *key, const char *text)
{
    return strcmp(json_string_value(json_object_get(object, key)), text) == 0;
}

static json_t *find_group(struct forget_subject *s, const struct forget_entry *entry)
{
    static const char *const sources[] = {"collection", "state", "index"};
    static const char *const matches[] = {
        [FORGET_MATCH_NUMBER] = "number", [FORGET_MATCH_ID] = "id", [FORGET_MATCH_NAME] = "name"};
    const char *match = matches[entry->match], *in = sources[entry->source];
    bool cared_for = entry->is_callable && forget__is_forgotten_by(s, entry->kind);
    for (size_t i = 0; i < json_array_size(s->entries); i++) {
        json_t *group = json_array_get(s->entries, i);
        if (has_text(group, "kind", entry->kind) && has_text(group, "match", match) &&
            has_text(group, "in", in) && has_text(group, "collection", entry->collection) &&
            json_is_true(json_object_get(group, "cared_for")) == cared_for)
            return group;
    }
    json_t *group =
        db__must(json_pack("{s:s, s:s, s:o, s:s, s:i, s:[], s:b}", "kind", entry->kind, "in", in,
                           "collection", view_text_json(entry->collection), "match", match,
                           "entries", 0, "examples", "cared_for", cared_for));
    json_array_append_new(s->entries, group);
    return group;
}

static void count_entry(void *data, const struct forget_entry *entry)
{
    json_t *group = find_group(data, entry), *count = json_object_get(group, "entries");
    json_t *examples = json_object_get(group, "examples"), *id = view_text_json(entry->id);
    size_t n = json_array_size(examples);
    json_integer_set(count, json_integer_value(count) + 1);
    /* The entries or rows of one entity are adjacent. */
    if (n == 0 || (n < EXAMPLES_MAX && !json_equal(json_array_get(examples, n - 1), id)))
        json_array_append(examples, id);
    json_decref(id);
}

void forget__count_entries(struct forget *f, struct forget_subject *s)
{
    forget__search_entries(f, s, NULL, count_entry, s);
}
