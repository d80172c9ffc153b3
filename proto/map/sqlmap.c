/* See sqlmap.h. */
#include "proto/map/sqlmap.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/name.h"
#include "common/base/text.h"
#include "common/base/utf8.h"

#define ROWS_FORM "-- rows: TABLE r: r.COLUMN"

enum section { SECTION_HEAD, SECTION_CREATE, SECTION_IN, SECTION_OUT };

static const char *const section_names[] = {"", "create", "in", "out"};

struct parser {
    struct sqlmap *map;
    struct arena *arena;
    struct sqlmap_mistake *mistake;
    enum section section;
    unsigned section_line[SECTION_OUT + 1]; /* 0: the file has none so far */
    const char *begin, *end;                /* of the statement under way; begin NULL: none is */
    unsigned line;
    unsigned changes_line; /* 0: the file has none so far */
    bool is_stored;
};

static __attribute__((format(printf, 3, 4))) bool refuse(struct parser *p, unsigned line,
                                                         const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(p->mistake->why, sizeof p->mistake->why, format, args);
    va_end(args);
    p->mistake->line = line;
    return false;
}

/* Returns a copy in which blanks between tokens are plain: web pages put no-break spaces there,
 * which databases take for letters. NULL: refused, for lack of memory. */
static const char *copy(struct parser *p, const char *begin, const char *end)
{
    char *text = arena_alloc(p->arena, (size_t)(end - begin) + 1), *to = text;
    if (text == NULL) {
        refuse(p, 0, "out of memory");
        return NULL;
    }
    struct sql_scan s = sql_scan(begin, 1, p->map->dialect);
    while (sql_next(&s) && s.at < end) {
        for (; begin < s.at; begin++)
            if (((unsigned char)*begin & 0xC0) != 0x80)
                *to++ = (unsigned char)*begin < 0x80 ? *begin : ' ';
        memcpy(to, s.at, s.len);
        to += s.len;
        begin += s.len;
    }
    *to = '\0';
    return text;
}

/* ---- statements ---- */

static bool is_any(const struct sql_scan *s, const char *const *words)
{
    while (*words != NULL && !sql_is(s, *words))
        words++;
    return *words != NULL;
}

/* Finds out what a statement does, and refuses what has no place in its section. */
static bool study(struct parser *p, struct sqlmap_statement *statement)
{
    static const char *const making[] = {"create", "alter", "comment", "grant", NULL};
    static const char *const reading[] = {"select", "values", "table", NULL};
    static const char *const writing[] = {"insert", "update", "delete", "merge", "replace", NULL};
    struct sql_scan s = sql_scan(statement->sql, statement->line, p->map->dialect);
    sql_next_code(&s);
    if (p->section == SECTION_CREATE)
        return is_any(&s, making) || refuse(p, s.line,
                                            "`create` allows only CREATE, ALTER, COMMENT and "
                                            "GRANT; is the line `-- in` or `-- out` missing?");
    if (sql_is(&s, "with")) {
        statement->with_len = s.len;
        if (sql_next_code(&s) && sql_is(&s, "recursive"))
            statement->with_len = (size_t)(s.at + s.len - statement->sql);
        while (!(s.depth == 0 && (is_any(&s, reading) || is_any(&s, writing))) && sql_next_code(&s))
            continue;
    }
    statement->has_rows = is_any(&s, reading) || sql_is(&s, "(");
    int len = s.len < 40 ? (int)s.len : 40;
    if (p->section == SECTION_IN && !statement->has_rows)
        return refuse(p, s.line, "`in` must be one SELECT, not \"%.*s\"; put writes after `-- out`",
                      len, s.at);
    if (!statement->has_rows && !is_any(&s, writing))
        return refuse(p, s.line,
                      "`out` allows only INSERT, UPDATE, DELETE, MERGE and SELECT, not \"%.*s\"",
                      len, s.at);
    while (sql_next_code(&s))
        statement->has_rows |= s.depth == 0 && sql_is(&s, "returning");
    return true;
}

static bool end_statement(struct parser *p, int depth)
{
    struct sqlmap *map = p->map;
    if (p->begin == NULL)
        return true;
    if (depth != 0)
        return refuse(p, p->line, "unmatched ( in the statement that begins here");
    if (p->section == SECTION_IN && map->in.sql != NULL)
        return refuse(p, p->line,
                      "`in` must be one SELECT, but a second statement begins here; is the line "
                      "`-- out` missing?");
    if ((p->section == SECTION_OUT ? map->out_n : map->create_n) == SQLMAP_STATEMENTS_MAX)
        return refuse(p, p->line, "a section can have at most %d statements",
                      SQLMAP_STATEMENTS_MAX);
    struct sqlmap_statement *statement = p->section == SECTION_IN ? &map->in
                                         : p->section == SECTION_OUT
                                             ? &map->out[map->out_n++]
                                             : &map->create[map->create_n++];
    *statement = (struct sqlmap_statement){.sql = copy(p, p->begin, p->end), .line = p->line};
    p->begin = NULL;
    return statement->sql != NULL && study(p, statement);
}

static bool check_token(struct parser *p, const struct sql_scan *s)
{
    if (s->type == SQL_UNENDED)
        return refuse(p, s->line, "unterminated %s",
                      s->at[0] == '/'                  ? "comment"
                      : strchr("\"`[", *s->at) != NULL ? "quoted name"
                                                       : "string");
    if (s->type == SQL_PARAMETER)
        return refuse(p, s->line,
                      "a map cannot have parameters such as %.*s: Troupe supplies the ids",
                      s->len < 20 ? (int)s->len : 20, s->at);
    if (s->type == SQL_WORD && text_quote(s->at) > 1)
        return refuse(p, s->line, "curly quotation marks are not valid SQL: use ' or \"");
    if (s->depth < 0)
        return refuse(p, s->line, "unmatched )");
    return true;
}

static bool take_code(struct parser *p, const struct sql_scan *s)
{
    if (!check_token(p, s))
        return false;
    if (sql_is(s, ";"))
        return end_statement(p, s->depth);
    if (p->section == SECTION_HEAD)
        return refuse(p, s->line, "SQL must follow a line `-- in` or `-- out`");
    if (p->begin == NULL) {
        p->begin = s->at;
        p->line = s->line;
    }
    p->end = s->at + s->len;
    return true;
}

/* ---- the lines that divide the file; `s` stands at the colon, or at the word ---- */

/* Returns the token as a kind's name, in small letters. NULL: refused. */
static const char *kind_of(struct parser *p, const struct sql_scan *s, const char *example)
{
    const char *why = "";
    char *kind = arena_printf(p->arena, "%.*s", (int)s->len, s->at);
    if (kind == NULL) {
        refuse(p, 0, "out of memory");
        return NULL;
    }
    for (char *c = kind; *c != '\0'; c++)
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
    if (s->type == SQL_WORD && name_check_kind(troupe_bytes_of(kind), &why) == 0)
        return kind;
    refuse(p, s->line, "invalid kind name \"%.70s\" (example: `%s`). %s", kind, example, why);
    return NULL;
}

static bool take_kind(struct parser *p, struct sql_scan *s)
{
    if (p->map->kind != NULL)
        return refuse(p, s->line, "a map covers one kind: use a separate file for each");
    if (!sql_next_code(s))
        return refuse(p, s->line, "the kind's name is missing; example: `-- kind: venue`");
    p->map->kind = kind_of(p, s, "-- kind: venue");
    if (p->map->kind == NULL)
        return false;
    return !sql_next_code(s) || refuse(p, s->line, "only the kind's name may follow `-- kind:`");
}

static bool is_name(const struct sql_scan *s)
{
    return s->type == SQL_WORD || s->type == SQL_NAME;
}

/* Goes past a name with its dots, and returns its end; NULL: there is none. */
static const char *skip_name(struct sql_scan *s)
{
    const char *end = NULL;
    while (end == NULL && is_name(s)) {
        end = s->at + s->len;
        if (sql_next_code(s) && sql_is(s, ".") && sql_next_code(s))
            end = NULL;
    }
    return end;
}

/* Takes "TABLE [AS] ALIAS: ID", from its first token up to a semicolon or the end of the line. */
static bool take_table(struct parser *p, struct sql_scan *s)
{
    struct sqlmap_rows rows = {.line = s->line};
    const char *begin = s->at, *end = skip_name(s);
    if (sql_is(s, "as"))
        sql_next_code(s);
    struct sql_scan alias = *s;
    if (end == NULL || !is_name(s) || !sql_next_code(s) || !sql_is(s, ":") || !sql_next_code(s) ||
        sql_is(s, ";"))
        return refuse(p, rows.line, "expected a table, a row alias and the entity id: " ROWS_FORM);
    rows.table = copy(p, begin, end);
    rows.alias = copy(p, alias.at, alias.at + alias.len);
    begin = s->at;
    do {
        if (!check_token(p, s))
            return false;
        end = s->at + s->len;
    } while (sql_next_code(s) && !sql_is(s, ";"));
    if (s->depth != 0)
        return refuse(p, rows.line, "unmatched (");
    if (p->map->rows_n == SQLMAP_ROWS_MAX)
        return refuse(p, rows.line, "a map can have at most %d tables", SQLMAP_ROWS_MAX);
    rows.id = copy(p, begin, end);
    p->map->rows[p->map->rows_n++] = rows;
    return rows.table != NULL && rows.alias != NULL && rows.id != NULL;
}

static bool take_rows(struct parser *p, struct sql_scan *s)
{
    while (sql_next_code(s))
        if (!sql_is(s, ";") && !take_table(p, s))
            return false;
    return true;
}

/* ---- settings; `s` stands at the first token after the colon ---- */

static bool ends_here(struct sql_scan *s)
{
    while (sql_is(s, ";"))
        sql_next_code(s);
    return s->type == SQL_END;
}

static bool take_changes(struct parser *p, struct sql_scan *s)
{
    bool takes = sql_is(s, "take"), is_known = takes || sql_is(s, "refuse");
    sql_next_code(s);
    if (!is_known || !ends_here(s))
        return refuse(p, s->line, "expected `-- changes: refuse` or `-- changes: take`");
    if (p->changes_line != 0)
        return refuse(p, s->line, "`changes` is already set on line %u", p->changes_line);
    p->changes_line = s->line;
    p->map->takes = takes;
    return true;
}

static bool take_instead(struct parser *p, struct sql_scan *s)
{
    struct sqlmap_instead instead = {.line = s->line};
    const char *begin = s->at, *end = skip_name(s);
    const char *text = end != NULL && sql_is(s, ":") ? s->at + 1 + strspn(s->at + 1, " \t") : "";
    size_t len = strlen(text);
    while (len > 0 && (text[len - 1] == ' ' || text[len - 1] == '\t'))
        len--;
    if (len == 0)
        return refuse(p, s->line,
                      "expected a table and the call to make, as in `-- instead: app.bookings: "
                      "book, pay or cancel`");
    if (len > SQLMAP_INSTEAD_BYTES_MAX || p->map->instead_n == SQLMAP_ROWS_MAX)
        return refuse(p, s->line,
                      "a map can have at most %d `instead` lines of up to %d bytes each",
                      SQLMAP_ROWS_MAX, SQLMAP_INSTEAD_BYTES_MAX);
    char *plain = arena_printf(p->arena, "%.*s", (int)len, text);
    instead.table = copy(p, begin, end);
    if (plain == NULL || instead.table == NULL)
        return refuse(p, 0, "out of memory");
    for (char *c = plain; *c != '\0'; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7F)
            *c = ' ';
    instead.text = plain;
    p->map->instead[p->map->instead_n++] = instead;
    return true;
}

static bool take_refers(struct parser *p, struct sql_scan *s)
{
    static const char example[] = "-- refers: user app.bookings.user_id";
    struct sql_scan kind = *s, column = *s;
    const char *table_end = NULL;
    if (sql_next_code(s) && sql_is(s, ":"))
        sql_next_code(s);
    const char *begin = s->at, *end = skip_name(s);
    struct sql_scan part = sql_scan(begin, s->line, p->map->dialect);
    while (end != NULL && sql_next_code(&part) && part.at < end)
        if (is_name(&part)) {
            /* NOLINTNEXTLINE(clang-analyzer-core.NullPointerArithm): a name is never NULL */
            table_end = part.at == begin ? NULL : column.at + column.len;
            column = part;
        }
    if (table_end == NULL || !ends_here(s))
        return refuse(p, s->line, "expected a kind and a column with its table, as in `%s`",
                      example);
    if (p->map->refers_n == SQLMAP_ROWS_MAX)
        return refuse(p, s->line, "a map can have at most %d `refers` lines", SQLMAP_ROWS_MAX);
    struct sqlmap_refers refers = {.kind = kind_of(p, &kind, example), .line = s->line};
    refers.table = copy(p, begin, table_end);
    refers.column = copy(p, column.at, end);
    if (refers.kind == NULL || refers.table == NULL || refers.column == NULL)
        return false;
    p->map->refers[p->map->refers_n++] = refers;
    return true;
}

static bool take_forget(struct parser *p, struct sql_scan *s)
{
    struct sql_scan method = *s;
    sql_next_code(s);
    if (method.type != SQL_WORD || !ends_here(s))
        return refuse(p, s->line, "expected one method name, as in `-- forget: forget_user`");
    if (p->map->forget != NULL)
        return refuse(p, s->line, "a map can have only one `forget` line");
    p->map->forget = copy(p, method.at, method.at + method.len);
    return p->map->forget != NULL;
}

static bool take_field(struct parser *p, struct sql_scan *s, struct sqlmap_fields *fields)
{
    struct sql_scan field = *s;
    sql_next_code(s);
    if (field.type != SQL_WORD || !ends_here(s))
        return refuse(p, s->line,
                      "expected one field name, without a path, as in `-- pruned: slots`");
    if (fields->n == SQLMAP_ROWS_MAX)
        return refuse(p, s->line, "a map can have at most %d such lines", SQLMAP_ROWS_MAX);
    fields->names[fields->n] = copy(p, field.at, field.at + field.len);
    return fields->names[fields->n++] != NULL;
}

/* Returns whether a line goes on with three plain words, as a sentence does and no setting. */
static bool is_prose(struct sql_scan s)
{
    for (int i = 0; i < 3; i++, sql_next_code(&s))
        if (s.type != SQL_WORD && !(i > 0 && sql_is(&s, ",")))
            return false;
    return true;
}

/* Takes a line "WORD: ..." if it is a setting. Older maps may have comments that begin so. Hence a
 * mistake counts only above the first section, and not in what reads as a sentence. */
static bool take_setting(struct parser *p, const struct sql_scan *word, struct sql_scan s)
{
    sql_next_code(&s);
    bool forgives = p->is_stored || p->section != SECTION_HEAD || is_prose(s);
    bool ok = sql_is(word, "changes")     ? take_changes(p, &s)
              : sql_is(word, "instead")   ? take_instead(p, &s)
              : sql_is(word, "refers")    ? take_refers(p, &s)
              : sql_is(word, "forget")    ? take_forget(p, &s)
              : sql_is(word, "pruned")    ? take_field(p, &s, &p->map->pruned)
              : sql_is(word, "unordered") ? take_field(p, &s, &p->map->unordered)
              : sql_is(word, "optional")  ? take_field(p, &s, &p->map->optional)
                                          : true;
    return ok || (forgives && p->mistake->line != 0);
}

static bool begin_section(struct parser *p, enum section section, const struct sql_scan *remark)
{
    if (!end_statement(p, remark->depth))
        return false;
    if (p->section_line[section] != 0)
        return refuse(p, remark->line, "line %u already starts the `%s` section",
                      p->section_line[section], section_names[section]);
    p->section = section;
    p->section_line[section] = remark->line;
    return true;
}

/* Takes a comment that has a line to itself. "-- in" divides the file; "-- in cents" does not. */
static bool take_remark(struct parser *p, const struct sql_scan *remark)
{
    size_t dashes = strspn(remark->at, "-");
    const char *line =
        arena_printf(p->arena, "%.*s", (int)(remark->len - dashes), remark->at + dashes);
    if (line == NULL)
        return refuse(p, 0, "out of memory");
    struct sql_scan word = sql_scan(line, remark->line, p->map->dialect);
    sql_next(&word);
    struct sql_scan s = word;
    bool has_colon = sql_next_code(&s) && sql_is(&s, ":");
    if (has_colon && sql_is(&word, "kind") && (p->begin == NULL || p->map->kind == NULL))
        return take_kind(p, &s);
    if (has_colon && sql_is(&word, "rows"))
        return take_rows(p, &s);
    if (has_colon && !take_setting(p, &word, s))
        return false;
    if (has_colon)
        sql_next_code(&s);
    for (enum section one = SECTION_CREATE; one <= SECTION_OUT && s.type == SQL_END; one++)
        if (sql_is(&word, section_names[one]))
            return begin_section(p, one, remark);
    return true;
}

/* ---- the file ---- */

static bool check_whole(struct parser *p)
{
    const struct sqlmap *map = p->map;
    if (map->kind == NULL)
        return refuse(p, 0, "a map must begin with its kind, as in `-- kind: venue`");
    if (p->section_line[SECTION_IN] != 0 && map->in.sql == NULL)
        return refuse(p, p->section_line[SECTION_IN], "no SELECT follows `-- in`");
    if (map->in.sql == NULL && map->out_n == 0)
        return refuse(p, 0,
                      "a map needs a SELECT after `-- in`, statements after `-- out`, or both");
    if (map->in.sql != NULL && map->rows_n == 0)
        return refuse(p, p->section_line[SECTION_IN],
                      "list each table that `in` reads, so that changes are detected: " ROWS_FORM);
    if (map->in.sql == NULL && map->rows_n > 0)
        return refuse(p, map->rows[0].line, "`-- rows:` requires an `-- in` section");
    if (map->in.sql == NULL && map->takes && !p->is_stored)
        return refuse(p, p->changes_line, "`-- changes: take` requires an `-- in` section");
    return true;
}

static bool take_source(struct parser *p, struct troupe_bytes text)
{
    char why[TEXT_WHY_BYTES];
    if (text.len > SQLMAP_BYTES_MAX)
        return refuse(p, 0, "a map can be at most %d KiB", SQLMAP_BYTES_MAX >> 10);
    char *source = arena_alloc(p->arena, text.len + 1);
    if (source == NULL)
        return refuse(p, 0, "out of memory");
    if (text.len > 0)
        memcpy(source, text.data, text.len);
    if (!text_clean(source, &text.len, why))
        return refuse(p, 0, "%s", why);
    p->map->source = source;
    for (unsigned line = 1; *source != '\0'; line++) {
        size_t len = strcspn(source, "\n");
        if (!utf8_is_valid(troupe_bytes(source, len)))
            return refuse(p, line, TEXT_NOT_UTF8);
        source += len + (source[len] == '\n');
    }
    return true;
}

static bool parse(struct parser p, struct troupe_bytes text, enum sql_dialect dialect)
{
    struct sqlmap *map = p.map;
    *map = (struct sqlmap){.dialect = dialect};
    if (!take_source(&p, text))
        return false;
    struct sql_scan s = sql_scan(map->source, 1, dialect);
    for (unsigned line_before = 0; sql_next(&s); line_before = s.line) {
        if (s.type == SQL_REMARK && s.line != line_before && !take_remark(&p, &s))
            return false;
        if (s.type != SQL_REMARK && s.type != SQL_COMMENT && !take_code(&p, &s))
            return false;
    }
    return end_statement(&p, s.depth) && check_whole(&p);
}

bool sqlmap_parse(struct sqlmap *map, struct troupe_bytes text, enum sql_dialect dialect,
                  struct arena *arena, struct sqlmap_mistake *mistake)
{
    return parse((struct parser){.map = map, .arena = arena, .mistake = mistake}, text, dialect);
}

bool sqlmap_parse_stored(struct sqlmap *map, struct troupe_bytes text, enum sql_dialect dialect,
                         struct arena *arena, struct sqlmap_mistake *mistake)
{
    struct parser p = {.map = map, .arena = arena, .mistake = mistake, .is_stored = true};
    return parse(p, text, dialect);
}
