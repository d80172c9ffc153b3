/* Compares the rows of some entities before `out` with those after it. A row is known by its
 * primary key, or without one by all that it has. */
#include <string.h>

#include "tools/cli/cluster/view.h"
#include "tools/map/check/check.h"

enum {
    VALUE_BYTES = 80,
    PAIRS_MAX = 1 << 20, /* of rows, in search of those that new ones resemble */
};

bool check__rows(struct check *c, size_t table, const char *ids, struct db_rows *rows)
{
    const struct sqlmap_rows *r = &c->map.rows[table];
    const struct table *t = c->rows[table]->table;
    const char *columns = "";
    for (size_t i = 0; i < t->columns_n; i++) {
        const struct column *column = &t->columns[i];
        bool is_exact = c->sqlite && (column->sort == COLUMN_FLOAT || column->sort == COLUMN_BYTES);
        const char *cell = PAGE_TEXT("%s.%s", r->alias, column->sql);
        if (c->sqlite) /* a text would be cut at its first zero byte */
            cell = PAGE_TEXT("iif(instr(%s, char(0)), CAST(%s AS BLOB), %s)", cell, cell, cell);
        if (c->sqlite && !is_exact) /* any column can hold a real, whose text has only 15 digits */
            columns = PAGE_TEXT("%s, iif(typeof(%s) IN ('real', 'blob'), quote(%s), %s)", columns,
                                cell, cell, cell);
        else
            columns =
                PAGE_TEXT(is_exact ? "%s, nullif(quote(%s), 'NULL')" : "%s, %s", columns, cell);
    }
    const char *sql =
        PAGE_TEXT("SELECT (%s)%s FROM %s %s WHERE (%s) %s", r->id, columns, t->sql, r->alias, r->id,
                  c->sqlite ? "IN (SELECT value FROM json_each($1))" : "= ANY ($1)");
    return db_query(c->db, sql, DB_PARAMS(ids), rows) ||
           db_fail_at(c->db, r->line, "%s", c->db->error);
}

#define NO_ROW SIZE_MAX

struct sides {
    struct check *c;
    const struct table *table;
    const struct db_rows *before, *after;
    size_t pairs_n;
};

static const char *key_of(const struct sides *s, const struct db_rows *rows, size_t row)
{
    struct check *c = s->c;
    const char *key = "";
    for (size_t i = 0; i < s->table->columns_n; i++) {
        const char *cell = db_cell(rows, row, i + 1);
        if (s->table->primary.n == 0 || catalog_key_has(&s->table->primary, &s->table->columns[i]))
            key = cell == NULL ? PAGE_TEXT("%s-", key)
                               : PAGE_TEXT("%s%zu:%s", key, strlen(cell), cell);
    }
    return key;
}

static bool is_same(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static const char *shown(struct check *c, const char *cell)
{
    return cell == NULL      ? "NULL"
           : cell[0] == '\0' ? "''"
                             : catalog_harmless(&c->page, cell, VALUE_BYTES);
}

/* Returns the row's key for people: " (id 7)". */
static const char *name_of(const struct sides *s, size_t old)
{
    struct check *c = s->c;
    const struct key *key = &s->table->primary;
    const char *name = "";
    for (size_t i = 0; i < key->n; i++) {
        size_t column = (size_t)(key->columns[i] - s->table->columns);
        name = catalog_join(&c->page, name, ", ",
                            PAGE_TEXT("%s %s", key->columns[i]->sql,
                                      shown(c, db_cell(s->before, old, column + 1))));
    }
    return key->n == 0 ? "" : PAGE_TEXT(" (%s)", name);
}

static void note(const struct sides *s, const char *id, const char *group, const char *text)
{
    struct check *c = s->c;
    check__note(c, (struct finding){c->adopting ? TOPIC_OVERWRITTEN : TOPIC_DIFFERENT,
                                    id != NULL ? id : "", s->table->sql,
                                    PAGE_TEXT("%s %s", s->table->sql, group), text, NULL});
}

bool check__is_incidental(const struct column *column, bool is_new)
{
    if (is_new && column->has_default &&
        (column->sort == COLUMN_INTEGER || column->sort == COLUMN_OTHER))
        return true;
    return strcmp(column->name, "updated_at") == 0 || strcmp(column->name, "lock_version") == 0 ||
           (is_new && strcmp(column->name, "created_at") == 0);
}

static json_t *cell_json(const char *cell)
{
    return cell == NULL ? json_null() : view_text_json(cell);
}

/* Returns the words before a value that was read after `out`, which need not be the state's. */
static const char *source_of(const struct check *c, const struct column *column)
{
    if (column->computed)
        return "the database would compute";
    return c->triggered ? "`out` and the triggers would write" : "the state has";
}

/* As in the trial of a take, an existing value counts if `in` names its column. */
static bool is_exempt(const struct check *c, const struct column *column, bool is_new)
{
    return check__is_incidental(column, is_new) &&
           (is_new || c->map.in.sql == NULL || strcasestr(c->map.in.sql, column->name) == NULL);
}

/* Tells `diff` of a row as it is, and as `out` leaves it. Either may be NO_ROW. */
static void tell_diff(const struct sides *s, size_t old, size_t new)
{
    struct check *c = s->c;
    json_t *columns = db__must(json_object());
    const char *text = "";
    for (size_t i = 0; i < s->table->columns_n; i++) {
        const struct column *column = &s->table->columns[i];
        const char *a = old == NO_ROW ? NULL : db_cell(s->before, old, i + 1);
        const char *b = new == NO_ROW ? NULL : db_cell(s->after, new, i + 1);
        if (is_same(a, b) || is_exempt(c, column, old == NO_ROW))
            continue;
        json_object_set_new(columns, column->name,
                            json_pack("{s:o, s:o}", "row", cell_json(a), "state", cell_json(b)));
        text = old == NO_ROW || new == NO_ROW
                   ? catalog_join(&c->page, text, ", ",
                                  PAGE_TEXT("%s %s", column->sql, shown(c, a != NULL ? a : b)))
                   : catalog_join(&c->page, text, "; ",
                                  PAGE_TEXT("%s is %s, but %s %s", column->sql, shown(c, a),
                                            source_of(c, column), shown(c, b)));
    }
    struct finding f = {.topic = TOPIC_DIFFERENT, .table = s->table->sql, .columns = columns};
    f.id = old == NO_ROW ? db_cell(s->after, new, 0) : db_cell(s->before, old, 0);
    f.text = old == NO_ROW     ? PAGE_TEXT("a row is missing: %s", text)
             : new == NO_ROW   ? PAGE_TEXT("extra row: %s", text)
             : text[0] != '\0' ? PAGE_TEXT("%s%s", text, name_of(s, old))
                               : NULL;
    if (f.id != NULL && f.text != NULL)
        check__note(c, f);
    json_decref(columns);
}

static void compare_row(const struct sides *s, size_t old, size_t new)
{
    struct check *c = s->c;
    const char *text = "", *group = "";
    for (int incidental = 0; incidental < 2 && text[0] == '\0'; incidental++) {
        for (size_t i = 0; i < s->table->columns_n; i++) {
            const struct column *column = &s->table->columns[i];
            const char *a = db_cell(s->before, old, i + 1), *b = db_cell(s->after, new, i + 1);
            if (is_same(a, b) || check__is_incidental(column, false) != incidental)
                continue;
            text = catalog_join(
                &c->page, text, "; ",
                PAGE_TEXT("%s %s would become %s", column->sql, shown(c, a), shown(c, b)));
            group = catalog_join(&c->page, group, " ", column->sql);
        }
    }
    if (text[0] != '\0')
        note(s, db_cell(s->before, old, 0), group, PAGE_TEXT("%s%s", text, name_of(s, old)));
}

/* Returns how unlike two rows are. Values that begin alike count less. *first: the first column in
 * which they differ. */
static size_t distance(const struct sides *s, size_t old, size_t new, size_t *first)
{
    enum { COLUMN = 32 };
    size_t sum = 0;
    for (size_t i = s->table->columns_n; i-- > 0;) {
        const char *a = db_cell(s->before, old, i + 1), *b = db_cell(s->after, new, i + 1);
        if (is_same(a, b) || check__is_incidental(&s->table->columns[i], true))
            continue;
        size_t alike = 0;
        while (a != NULL && b != NULL && a[alike] == b[alike] && alike < COLUMN / 2)
            alike++;
        sum += COLUMN - alike;
        *first = i;
    }
    return sum;
}

static void note_new_row(struct sides *s, size_t new)
{
    struct check *c = s->c;
    const char *id = db_cell(s->after, new, 0);
    size_t least = SIZE_MAX, like = 0, column = 0;
    for (size_t old = 0, first = 0; old < s->before->n && s->pairs_n < PAIRS_MAX; old++) {
        s->pairs_n++;
        size_t far =
            is_same(db_cell(s->before, old, 0), id) ? distance(s, old, new, &first) : SIZE_MAX;
        if (far < least) {
            least = far;
            like = old;
            column = first;
        }
    }
    const char *name = s->table->columns[column].sql;
    if (least == SIZE_MAX)
        note(s, id, "+", "a new row would be inserted");
    else if (least == 0)
        note(s, id, "++", PAGE_TEXT("the row%s would be duplicated", name_of(s, like)));
    else
        note(s, id, PAGE_TEXT("+%s", name),
             PAGE_TEXT("%s %s would become a second row with %s%s", name,
                       shown(c, db_cell(s->before, like, column + 1)),
                       shown(c, db_cell(s->after, new, column + 1)), name_of(s, like)));
}

void check__compare(struct check *c, const struct table *table, const struct db_rows *before,
                    const struct db_rows *after)
{
    struct sides s = {c, table, before, after, 0};
    json_t *unseen = db__must(json_object()), *rows; /* for each key its rows before */
    const char *key;
    for (size_t old = 0; old < before->n; old++) {
        key = key_of(&s, before, old);
        if (json_object_get(unseen, key) == NULL)
            json_object_set_new_nocheck(unseen, key, json_array());
        json_array_append_new(json_object_get(unseen, key), json_integer((json_int_t)old));
    }
    for (size_t new = 0; new < after->n; new ++) {
        rows = json_object_get(unseen, key_of(&s, after, new));
        size_t n = json_array_size(rows);
        size_t old = n == 0 ? NO_ROW : (size_t)json_integer_value(json_array_get(rows, n - 1));
        if (c->diff != NULL)
            tell_diff(&s, old, new);
        else if (old != NO_ROW)
            compare_row(&s, old, new);
        else if (!c->adopting)
            note_new_row(&s, new);
        if (n > 0)
            json_array_remove(rows, n - 1);
    }
    json_object_foreach(unseen, key, rows)
    {
        for (size_t i = 0; i < json_array_size(rows); i++) {
            size_t old = (size_t)json_integer_value(json_array_get(rows, i));
            if (c->diff != NULL)
                tell_diff(&s, old, NO_ROW);
            else
                note(&s, db_cell(before, old, 0), "-",
                     PAGE_TEXT("the row%s would be deleted", name_of(&s, old)));
        }
    }
    json_decref(unseen);
}
