/* See reads.h. A function that parses an expression takes the index of its first word. It returns
 * the index after its last word, or 0 if the expression is no part of the state. */
#include "proto/map/reads.h"

#include <stdio.h>
#include <string.h>

#include "proto/map/words.h"

enum {
    ALIASES_MAX = 64, /* of one statement */
    NESTING_MAX = 32, /* of functions and parentheses around a value */
    ALIAS_ROUNDS = 3, /* an alias can be used before the FROM that defines it */
};

struct value {
    struct map_read read;
    bool is_text;  /* taken by `->>` or the like */
    bool was_text; /* is_text was set after the last step, and the text may have been parsed */
    bool ended;    /* a step could not be followed, so later steps are ignored */
};

/* The name of a function in FROM that expands a part of the state. */
struct alias {
    size_t function;    /* the index of the function's name */
    size_t from, to;    /* the words that can use the alias */
    const char *name;   /* NULL: there is none */
    const char *column; /* the value's column; NULL: each column is a member of the value */
    bool is_value;      /* the name alone stands for the value */
    struct value value;
};

struct search {
    struct arena *arena;
    const struct sqlmap *map;
    struct words all;
    struct alias aliases[ALIASES_MAX];
    size_t aliases_n;
    unsigned nesting;
    uint32_t words_before; /* in earlier statements */
    struct map_read *first, **end;
    bool failed; /* out of memory */
};

/* ---- words ---- */

static bool is(const struct search *s, size_t i, const char *text)
{
    return words_is(&s->all, i, text);
}

static bool is_sort(const struct search *s, size_t i, enum word_sort sort)
{
    return i < s->all.n && s->all.at[i].sort == sort;
}

/* Returns whether word i is an unquoted name in `list`, which has a space around each name. */
static bool is_among(const struct search *s, size_t i, const char *list)
{
    char name[48];
    if (!is_sort(s, i, WORD_NAME) || s->all.at[i].quoted)
        return false;
    int len = snprintf(name, sizeof name, " %s ", s->all.at[i].text);
    return (size_t)len < sizeof name && strstr(list, name) != NULL;
}

static bool is_named(const struct search *s, size_t i, const char *name)
{
    return name != NULL && is_sort(s, i, WORD_NAME) && strcmp(s->all.at[i].text, name) == 0;
}

/* Returns the index of the parenthesis that closes the one at `open`. */
static size_t closing(const struct search *s, size_t open)
{
    size_t i = open + 1;
    while (i < s->all.n && s->all.at[i].depth > s->all.at[open].depth)
        i++;
    return i;
}

/* ---- paths ---- */

static void add_step(struct search *s, struct value *v, enum map_step_type type, const char *name,
                     size_t len)
{
    bool parses_text = v->was_text;
    v->is_text = v->was_text = false;
    v->ended |= v->read.steps_n == MAP_STEPS_MAX;
    if (v->ended)
        return;
    const char *copy = arena_printf(s->arena, "%.*s", (int)len, name);
    s->failed |= copy == NULL;
    v->read.steps[v->read.steps_n++] =
        (struct map_step){type, copy != NULL ? copy : "", parses_text};
}

static void add_member(struct search *s, struct value *v, const char *name)
{
    add_step(s, v, MAP_MEMBER, name, strlen(name));
}

/* Follows a path such as $.a."b c"[*]. PostgreSQL's paths also look into arrays without [*], so
 * there the path ends before a member of a member. */
static void add_json_path(struct search *s, struct value *v, const char *path)
{
    const char *at = strchr(path, '$');
    bool after_member = false;
    for (at = at == NULL ? "!" : at + 1; *at != '\0';) {
        if (strncmp(at, "[*]", 3) == 0) {
            add_step(s, v, MAP_ELEMENTS, "", 0);
            after_member = false;
            at += 3;
            continue;
        }
        if (*at != '.' || (after_member && !s->all.sqlite))
            break;
        bool quoted = at[1] == '"';
        const char *name = at + 1 + quoted;
        size_t len = strcspn(name, quoted ? "\"\\" : s->all.sqlite ? ".[" : ".[ ?(*=<>!");
        if (len == 0 || (quoted && name[len] != '"') || name[len] == '(')
            break;
        add_step(s, v, MAP_MEMBER, name, len);
        after_member = true;
        at = name + len + quoted;
    }
    at += strspn(at, " ");
    v->ended |= *at != '\0' && !(*at == '?' && at[strlen(at) - 1] == ')'); /* a filter */
}

/* Follows a key of a text path, where a number can also be an index. */
static void add_text_key(struct search *s, struct value *v, const char *key, size_t len)
{
    v->ended |= strspn(key, "-0123456789") >= len || memchr(key, '"', len) != NULL;
    add_step(s, v, MAP_MEMBER, key, len);
}

/* Follows PostgreSQL's {a,b}. */
static void add_array_path(struct search *s, struct value *v, const char *path)
{
    for (const char *at = path + strspn(path, "{ "); *at != '\0' && *at != '}';) {
        size_t len = strcspn(at, ",}"), kept = len;
        while (kept > 0 && at[kept - 1] == ' ')
            kept--;
        add_text_key(s, v, at, kept);
        at += len + strspn(at + len, ", ");
    }
}

/* Follows the right operand of `->`. */
static void add_key(struct search *s, struct value *v, const char *key)
{
    if (s->all.sqlite && key[0] == '$') {
        add_json_path(s, v, key);
        return;
    }
    v->ended |= s->all.sqlite && (strpbrk(key, ".[") != NULL || (key[0] >= '0' && key[0] <= '9'));
    add_member(s, v, key);
}

/* ---- values ---- */

static size_t parse_value(struct search *s, size_t i, struct value *v);

/* Returns whether the statement gives this name to the relation `state`. */
static bool is_state_alias(const struct search *s, const char *name)
{
    for (size_t i = 1; i < s->all.n; i++)
        if (is(s, i, "state") && !is(s, i - 1, ".") &&
            is_named(s, i + 1 + is(s, i + 1, "as"), name))
            return true;
    return strcmp(name, "state") == 0;
}

/* Returns the innermost alias that has word i as its name, or else as its column; or NULL. */
static const struct alias *find_alias(const struct search *s, size_t i, bool by_column)
{
    const struct alias *found = NULL;
    for (const struct alias *a = s->aliases; a < s->aliases + s->aliases_n; a++)
        if (a->from <= i && i < a->to && is_named(s, i, by_column ? a->column : a->name) &&
            (found == NULL || a->from >= found->from))
            found = a;
    return found;
}

static size_t parse_qualified(struct search *s, size_t i, struct value *v)
{
    const struct alias *a = find_alias(s, i, false);
    if (a == NULL)
        return is(s, i + 2, "state") && is_state_alias(s, s->all.at[i].text) ? i + 3 : 0;
    if (!is_sort(s, i + 2, WORD_NAME) || (a->column != NULL && !is_named(s, i + 2, a->column)))
        return 0;
    *v = a->value;
    if (a->column == NULL)
        add_member(s, v, s->all.at[i + 2].text);
    return i + 3;
}

/* Parses a name without a qualifier. Only an operator or a function around it shows that the name
 * is JSON, and not a table or another column. */
static size_t parse_name(struct search *s, size_t i, struct value *v)
{
    bool is_operand = is(s, i + 1, "->") || is(s, i + 1, "->>") || is(s, i + 1, "#>") ||
                      is(s, i + 1, "#>>") || is(s, i + 1, "[");
    if (!is_operand && s->nesting == 0)
        return 0;
    const struct alias *a = find_alias(s, i, true);
    if (a == NULL && (a = find_alias(s, i, false)) != NULL && !a->is_value)
        return 0;
    if (a != NULL)
        *v = a->value;
    return a != NULL || is(s, i, "state") ? i + 1 : 0;
}

static size_t parse_inner(struct search *s, size_t i, struct value *v)
{
    s->nesting++;
    size_t end = s->nesting > NESTING_MAX ? 0 : parse_value(s, i, v);
    s->nesting--;
    return end;
}

/* Returns whether the words from `at` to `end` are only constants. */
static bool are_constants(const struct search *s, size_t at, size_t end)
{
    for (; at < end; at++)
        if (is_sort(s, at, WORD_NAME) && !is(s, at - 1, "::") && !is(s, at + 1, "("))
            return false;
    return true;
}

static size_t parse_call(struct search *s, size_t i, struct value *v)
{
    bool keeps = is_among(s, i, " coalesce ifnull nullif json jsonb json_quote to_json to_jsonb ");
    bool has_path = is_among(s, i,
                             " json_extract jsonb_extract json_value json_query "
                             "jsonb_path_query_first ");
    bool has_keys = is_among(s, i,
                             " json_extract_path jsonb_extract_path json_extract_path_text "
                             "jsonb_extract_path_text ");
    if (!keeps && !has_path && !has_keys && !is(s, i, "cast"))
        return 0;
    size_t at = parse_inner(s, i + 2, v), end = closing(s, i + 1);
    if (at != 0 && is(s, i, "cast")) {
        v->read.is_scalar |= is_among(s, at + 1, " int integer bigint real numeric ");
        v->is_text &= !is_among(s, at + 1, " json jsonb ");
        return is(s, at, "as") ? end + 1 : 0;
    }
    if (at == 0 || (at != end && !is(s, at, ",")) || (keeps && !are_constants(s, at, end)))
        return 0;
    for (; !keeps && is(s, at, ",") && is_sort(s, at + 1, WORD_STRING); at += 2) {
        const char *text = s->all.at[at + 1].text;
        v->ended |= has_path && at + 2 != end;
        if (has_path)
            add_json_path(s, v, text);
        else
            add_text_key(s, v, text, strlen(text));
    }
    v->ended |= !keeps && at != end;
    v->was_text |= !keeps;
    v->is_text &= !is_among(s, i, " json jsonb ");
    return end + 1;
}

static size_t parse_primary(struct search *s, size_t i, struct value *v)
{
    *v = (struct value){0};
    if (is(s, i, "(")) {
        size_t end = parse_inner(s, i + 1, v);
        return end != 0 && is(s, end, ")") ? end + 1 : 0;
    }
    if (!is_sort(s, i, WORD_NAME) || is(s, i - 1, "."))
        return 0;
    if (is(s, i + 1, "("))
        return parse_call(s, i, v);
    return is(s, i + 1, ".") ? parse_qualified(s, i, v) : parse_name(s, i, v);
}

static size_t parse_value(struct search *s, size_t i, struct value *v)
{
    for (i = parse_primary(s, i, v); i != 0; i += 2) {
        bool is_key = is(s, i, "->") || is(s, i, "->>"),
             is_path = is(s, i, "#>") || is(s, i, "#>>");
        if (is(s, i, "::") && is_among(s, i + 1, " json jsonb ")) {
            v->is_text = false;
            continue;
        }
        if (!is_key && !is_path && !is(s, i, "["))
            break;
        if (!is_sort(s, i + 1, WORD_STRING)) { /* an index, or a computed key */
            v->ended = true;
            return i + 1;
        }
        (is_path ? add_array_path : add_key)(s, v, s->all.at[i + 1].text);
        v->is_text = v->was_text = is(s, i, "->>") || is(s, i, "#>>");
        i += is(s, i, "[");
    }
    return i;
}

/* ---- aliases ---- */

#define ELEMENTS                                                                                   \
    " json_array_elements jsonb_array_elements json_array_elements_text "                          \
    "jsonb_array_elements_text "
#define EACH " json_each jsonb_each json_each_text jsonb_each_text "
#define RECORDS                                                                                    \
    " json_to_recordset jsonb_to_recordset json_populate_recordset jsonb_populate_recordset "
#define RECORD " json_to_record jsonb_to_record json_populate_record jsonb_populate_record "

static bool ends_scope(const struct search *s, size_t i, int depth)
{
    return s->all.at[i].depth < depth ||
           (s->all.at[i].depth == depth && is_among(s, i, " union except intersect "));
}

/* Parses the arguments of the function at word i, and adds the function's own step. */
static size_t parse_expansion(struct search *s, size_t i, struct value *v)
{
    size_t at = i + 2, end = closing(s, i + 1);
    if (strstr(s->all.at[i].text, "populate") != NULL) { /* the first argument is a row */
        while (at < end && !(is(s, at, ",") && s->all.at[at].depth == s->all.at[i].depth + 1))
            at++;
        at++;
    }
    at = parse_inner(s, at, v);
    if (at != 0 && is(s, at, ",") && is_sort(s, at + 1, WORD_STRING)) {
        add_json_path(s, v, s->all.at[at + 1].text);
        at += 2;
    }
    v->ended |= at != end;
    v->is_text = false;
    if (is_among(s, i, ELEMENTS RECORDS EACH))
        add_step(s, v, is_among(s, i, EACH) ? MAP_ENTRIES : MAP_ELEMENTS, "", 0);
    v->was_text |= strstr(s->all.at[i].text, "_text") != NULL;
    return at == 0 ? 0 : end + 1;
}

/* Returns whether word i begins a function that expands a part of the state, and fills in *a.
 * *columns is the index of the parenthesis before the alias's column names, or 0. */
static bool parse_alias(struct search *s, size_t i, struct alias *a, size_t *columns)
{
    if (!is(s, i + 1, "(") || !is_among(s, i, ELEMENTS EACH RECORDS RECORD "jsonb_path_query "))
        return false;
    *a = (struct alias){.function = i, .from = i, .to = i};
    size_t at = parse_expansion(s, i, &a->value);
    if (at == 0)
        return false;
    at += is(s, at, "with") ? 2 : 0;
    at += is(s, at, "as");
    if (is_sort(s, at, WORD_NAME) &&
        !is_among(s, at, " where on join left cross inner from order group union limit offset "))
        a->name = s->all.at[at++].text;
    *columns = is(s, at, "(") ? at : 0;
    size_t named = at + (!s->all.sqlite && is_among(s, i, EACH) ? 3 : 1);
    if (!is_among(s, i, RECORDS RECORD))
        a->column = *columns != 0 && is_sort(s, named, WORD_NAME) ? s->all.at[named].text : "value";
    a->is_value = a->column != NULL && !is_among(s, i, EACH);
    while (a->from > 0 && !ends_scope(s, a->from - 1, s->all.at[i].depth))
        a->from--;
    while (a->to < s->all.n && !ends_scope(s, a->to, s->all.at[i].depth))
        a->to++;
    return true;
}

static void find_aliases(struct search *s)
{
    s->aliases_n = 0;
    for (int round = 0; round < ALIAS_ROUNDS; round++) {
        for (size_t i = 0, columns; i < s->all.n && s->aliases_n < ALIASES_MAX; i++) {
            size_t k = 0;
            while (k < s->aliases_n && s->aliases[k].function != i)
                k++;
            if (k == s->aliases_n && parse_alias(s, i, &s->aliases[k], &columns))
                s->aliases_n++;
        }
    }
}

/* ---- reads ---- */

static bool is_same(const struct map_read *a, const struct map_read *b)
{
    bool same = a->steps_n == b->steps_n && a->is_scalar == b->is_scalar &&
                a->is_drafted == b->is_drafted && a->choice == b->choice;
    for (unsigned i = 0; same && i < a->steps_n; i++)
        same =
            a->steps[i].type == b->steps[i].type && strcmp(a->steps[i].name, b->steps[i].name) == 0;
    return same;
}

static bool is_optional(const struct sqlmap *map, const struct map_read *read)
{
    for (unsigned i = 0; i < read->steps_n; i++)
        for (size_t k = 0; k < map->optional.n; k++)
            if (strcmp(read->steps[i].name, map->optional.names[k]) == 0)
                return true;
    return false;
}

/* Returns the place in `out` of the parenthesis of the outermost `coalesce` around word i, within
 * the same SELECT; 0 if there is none. */
static uint32_t choice_at(const struct search *s, size_t i)
{
    uint32_t choice = 0;
    for (int depth = s->all.at[i].depth; i-- > 0 && depth > 0;) {
        if (s->all.at[i].depth == depth && is(s, i, "select"))
            break;
        if (s->all.at[i].depth >= depth)
            continue;
        depth--;
        if (is_among(s, i - 1, " coalesce ifnull "))
            choice = s->words_before + (uint32_t)i;
    }
    return choice;
}

/* Returns whether the last argument of that `coalesce` is a column, which keeps a row's value. */
static bool falls_back_to_column(struct search *s, uint32_t choice)
{
    struct value v;
    if (choice == 0)
        return false;
    size_t last = closing(s, choice - s->words_before) - 1;
    size_t first = is(s, last - 1, ".") ? last - 2 : last;
    return is_sort(s, last, WORD_NAME) && is(s, first - 1, ",") &&
           !is_among(s, last, " null true false ") &&
           strchr("0123456789", s->all.at[last].text[0]) == NULL && parse_value(s, first, &v) == 0;
}

static void add_read(struct search *s, size_t at, struct value v, bool is_drafted)
{
    v.read.is_drafted = is_drafted;
    v.read.is_scalar = !v.ended && (v.read.is_scalar || (v.is_text && is_drafted));
    v.read.choice = choice_at(s, at);
    if (v.read.steps_n == 0 || is_optional(s->map, &v.read) ||
        falls_back_to_column(s, v.read.choice))
        return;
    for (const struct map_read *other = s->first; other != NULL; other = other->next)
        if (is_same(other, &v.read))
            return;
    *s->end = arena_alloc(s->arena, sizeof **s->end);
    s->failed |= *s->end == NULL;
    if (*s->end == NULL)
        return;
    **s->end = v.read;
    s->end = &(*s->end)->next;
}

/* Adds the members that a column list such as p(name text, size int) takes from a record. */
static void add_columns(struct search *s, const struct alias *a, size_t open)
{
    for (size_t i = open, end = closing(s, open); i < end; i++) {
        bool begins =
            i == open || (is(s, i, ",") && s->all.at[i].depth == s->all.at[open].depth + 1);
        if (!begins || !is_sort(s, i + 1, WORD_NAME))
            continue;
        struct value v = a->value;
        add_member(s, &v, s->all.at[i + 1].text);
        add_read(s, a->function, v, false);
    }
}

/* A draft compares the table `t` with a subquery `n` (tools/map/draft/rows.c). */
static bool has_draft_form(const struct search *s)
{
    bool has_table = false, has_subquery = false;
    for (size_t i = 1; i < s->all.n; i++) {
        has_table |= is(s, i, "t") && is(s, i + 1, ".");
        has_subquery |= is(s, i - 1, ")") && is(s, i, "n");
    }
    return has_table && has_subquery;
}

static void search_statement(struct search *s)
{
    bool is_drafted = has_draft_form(s);
    find_aliases(s);
    for (size_t i = 0, columns; i < s->all.n; i++) {
        struct alias a;
        struct value v;
        size_t end = is(s, i, "(") && is_sort(s, i - 1, WORD_NAME) ? 0 : parse_value(s, i, &v);
        if (end != 0) {
            add_read(s, i, v, is_drafted);
            i = end - 1;
        } else if (parse_alias(s, i, &a, &columns)) {
            add_read(s, i, a.value, is_drafted);
            if (a.column == NULL && columns != 0)
                add_columns(s, &a, columns);
        }
    }
}

bool map_reads_find(const struct sqlmap *map, struct arena *arena, struct map_read **reads)
{
    struct search *s = arena_calloc(arena, 1, sizeof *s);
    if (s == NULL)
        return false;
    s->arena = arena;
    s->map = map;
    s->end = &s->first;
    for (size_t i = 0; i < map->out_n && !s->failed; i++) {
        s->all = words_split(arena, map->out[i].sql, map->dialect == SQL_SQLITE);
        s->failed = s->all.at == NULL;
        search_statement(s);
        s->words_before += (uint32_t)s->all.n;
    }
    *reads = s->first;
    return !s->failed;
}

void map_read_write_path(const struct map_read *read, unsigned steps_n, char path[MAP_PATH_BYTES])
{
    size_t len = 0;
    path[0] = '\0';
    for (unsigned i = 0; i < steps_n && len < MAP_PATH_BYTES; i++)
        if (read->steps[i].type == MAP_MEMBER)
            len += (size_t)snprintf(path + len, MAP_PATH_BYTES - len, "%s%s", len > 0 ? "." : "",
                                    read->steps[i].name);
}
