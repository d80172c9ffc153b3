/* See forget.h. */
#include <string.h>

#include "tools/cli/common/output.h"
#include "tools/map/data/forget.h"
#include "tools/map/install/keepers.h"

enum { FAILURES_SHOWN = 20, EXAMPLES_SHOWN = 3 };

/* ---- rows that stay ---- */

/* Returns whether some kind was asked to forget these rows. Several maps may have one table. */
static bool is_cared_for(const struct forget_subject *s, const struct refers_place *place)
{
    if (place->column == NULL)
        return place->map != NULL && place->map->sees_gone;
    for (const struct refers_place *p = s->places; p != NULL; p = p->next)
        if (p->column != NULL && p->map != NULL && p->map->map.forget != NULL &&
            p->of->owner != NULL && strcmp(p->column, place->column) == 0 &&
            strcmp(p->of->table->sql, place->of->table->sql) == 0)
            return true;
    return false;
}

static const char *why_left(struct db *db, const struct refers_place *p, bool cared_for)
{
    if (p->map == NULL)
        return "no map has this table. Update them with SQL";
    const char *kind = p->map->map.kind;
    if (cared_for)
        return db_printf(db, "retained by the map of %s", kind);
    if (p->column == NULL)
        return db_printf(db, "the map of %s does not handle `gone`. Delete them with SQL", kind);
    if (p->map->map.forget == NULL)
        return db_printf(db, "the map of %s has no line `-- forget: METHOD`", kind);
    return db_printf(db, "no column %s_id or foreign key shows which %s owns them", kind, kind);
}

bool forget__count_left(struct forget *f, struct forget_subject *s)
{
    for (const struct refers_place *p = s->places; p != NULL; p = p->next) {
        struct db_rows rows;
        if (p->column != NULL && !s->entry->everywhere)
            continue;
        if (!refers_select(&f->refers, p, "count(*)", s->entry->id, &rows))
            return false;
        uint64_t n = db_number(&rows, 0, 0);
        bool cared_for = is_cared_for(s, p);
        db_rows_free(&rows);
        if (n > 0)
            json_array_append_new(s->left, json_pack("{s:o, s:s?, s:I, s:s, s:b}", "table",
                                                     view_text_json(p->of->table->sql), "column",
                                                     p->column, "rows", (json_int_t)n, "why",
                                                     why_left(&f->session.db, p, cared_for),
                                                     "cared_for", cared_for));
    }
    return true;
}

/* ---- for people ---- */

static const char *text_at(json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text == NULL ? "" : text;
}

static bool is_kept(json_t *pending)
{
    return json_is_true(json_object_get(pending, "kept_by_tables"));
}

/* Prints an id as one word of a shell. */
static void put_word(const char *id)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:@/";
    bool quoted = id[strspn(id, plain)] != '\0';
    fputs(quoted ? " '" : " ", stdout);
    for (; *id != '\0'; id++)
        printf(*id == '\'' ? "%c\\''" : "%c", *id);
    fputs(quoted ? "'" : "", stdout);
}

static void show_kept(const struct forget_subject *s, const char *kind)
{
    const char *name;
    json_t *pending;
    size_t len = strlen(kind), n = 0;
    bool options_end = false;
    json_object_foreach(s->pending, name, pending)
    {
        if (!is_kept(pending) || strncmp(name, kind, len) != 0 || name[len] != '/')
            continue;
        if (n++ == 0)
            printf("  table-owned     troupe take %s", kind);
        if (name[len + 1] == '-' && !options_end)
            fputs(" --", stdout);
        options_end |= name[len + 1] == '-';
        put_word(name + len + 1);
    }
    fputs(n > 0 ? "\n" : "", stdout);
}

static void show_pending(const struct forget *f, const struct forget_subject *s)
{
    const char *name;
    json_t *pending;
    size_t n = 0;
    for (const struct refers_map *m = f->refers.maps; m != NULL; m = m->next)
        show_kept(s, m->map.kind);
    json_object_foreach(s->pending, name, pending) if (!is_kept(pending) && n++ < FAILURES_SHOWN)
        printf("  not done        %s: %s: %s\n", name, text_at(pending, "status"),
               text_at(pending, "message"));
    if (n > FAILURES_SHOWN)
        printf("  not done        %zu more; --json lists all\n", n - FAILURES_SHOWN);
}

static void show_left(json_t *left)
{
    char number[OUTPUT_NUMBER_BYTES];
    const char *column = text_at(left, "column");
    uint64_t n = (uint64_t)json_integer_value(json_object_get(left, "rows"));
    printf("  %-14s  %s row%s of %s, %s%s: %s\n",
           json_is_true(json_object_get(left, "cared_for")) ? "stay" : "left over",
           output_number(n, number), output_s(n), text_at(left, "table"),
           column[0] == '\0' ? "its own" : "by ", column, text_at(left, "why"));
}

static bool has(json_t *entries, const char *key, const char *text)
{
    return strcmp(text_at(entries, key), text) == 0;
}

static bool is_left_over(json_t *entries)
{
    return !json_is_true(json_object_get(entries, "cared_for")) && !has(entries, "match", "number");
}

static void show_entries(json_t *entries)
{
    char number[OUTPUT_NUMBER_BYTES];
    const char *kind = text_at(entries, "kind");
    json_t *examples = json_object_get(entries, "examples");
    uint64_t n = (uint64_t)json_integer_value(json_object_get(entries, "entries"));
    bool cared_for = json_is_true(json_object_get(entries, "cared_for"));
    printf("  %-14s  %s ",
           cared_for               ? "stay"
           : is_left_over(entries) ? "left over"
                                   : "may refer",
           output_number(n, number));
    if (has(entries, "in", "collection"))
        printf("entr%s of %s.%s", n == 1 ? "y" : "ies", kind, text_at(entries, "collection"));
    else
        printf("%s%s of %s", has(entries, "in", "state") ? "state" : "index row", output_s(n),
               kind);
    printf(" with its %s, in", text_at(entries, "match"));
    for (size_t i = 0; i < json_array_size(examples) && i < EXAMPLES_SHOWN; i++)
        printf("%s %s/%s", i == 0 ? "" : ",", kind, json_string_value(json_array_get(examples, i)));
    printf("%s: %s\n", json_array_size(examples) > EXAMPLES_SHOWN ? " and others" : "",
           cared_for                       ? "retained by the forget method"
           : has(entries, "match", "name") ? "remove them with a method of that kind"
                                           : "if it means this entity, remove it with a method");
}

static void show_histories(const struct forget_subject *s)
{
    const char *name;
    json_t *unused;
    size_t n = 0;
    json_object_foreach(s->histories, name, unused) if (n++ < FAILURES_SHOWN)
        printf("  may refer       the history of %s has a forget call: if it erased data of %s/%s, "
               "use `troupe history --clear`\n",
               name, s->entry->kind, s->entry->id);
    if (n > FAILURES_SHOWN)
        printf("  may refer       %zu more histories; --json lists all\n", n - FAILURES_SHOWN);
}

static size_t count_done(const struct forget_subject *s)
{
    const char *name;
    json_t *value;
    size_t n = 0;
    json_object_foreach(s->referrers, name, value) n += json_object_get(s->pending, name) == NULL;
    return n;
}

/* A purge of a misspelt id finds nothing, and must not pass for that of the one who was meant. */
static void show_meant(struct forget *f, const struct purge_entry *entry)
{
    const struct refers_map *m = refers_map_of(&f->refers, entry->kind);
    if (m == NULL || m->map.in.sql == NULL)
        return;
    struct sqlmap map = m->map;
    const char *why =
        keepers_missing(&f->session, &(struct chosen){.kind = entry->kind, .map = &map}, entry->id);
    if (why != NULL)
        printf("  %s\n", why);
}

static void show(struct forget *f, const struct forget_subject *s)
{
    char number[OUTPUT_NUMBER_BYTES];
    size_t done = f->unreached ? 0 : count_done(s);
    bool was_known = s->was_there || done > 0 || json_array_size(s->left) > 0;
    printf("%s/%s %s\n", s->entry->kind, s->entry->id,
           !s->purged  ? "is not purged yet"
           : was_known ? "is purged"
                       : "is purged: the cluster had no data for it");
    if (s->purged && !was_known)
        show_meant(f, s->entry);
    if (done > 0)
        printf("  forgotten by    %s entit%s\n", output_number(done, number),
               done == 1 ? "y" : "ies");
    purge_show_dropped(&s->dropped, 16);
    show_pending(f, s);
    for (size_t i = 0; i < json_array_size(s->left); i++)
        show_left(json_array_get(s->left, i));
    for (size_t i = 0; i < json_array_size(s->entries); i++)
        show_entries(json_array_get(s->entries, i));
    show_histories(s);
    if (s->unsearched != NULL)
        printf("  not searched    some or all states, indexes, collections or histories: %s\n",
               s->unsearched);
}

/* ---- all subjects ---- */

static bool is_done(const struct forget *f, const struct forget_subject *s)
{
    return s->purged && json_object_size(s->pending) == 0 && s->unsearched == NULL && !f->unreached;
}

static bool has_left_over(const struct forget_subject *s)
{
    for (size_t i = 0; i < json_array_size(s->left); i++)
        if (!json_is_true(json_object_get(json_array_get(s->left, i), "cared_for")))
            return true;
    for (size_t i = 0; i < json_array_size(s->entries); i++)
        if (is_left_over(json_array_get(s->entries, i)))
            return true;
    return json_object_size(s->histories) > 0;
}

static bool has_dropped(const struct forget_subject *s)
{
    return s->dropped.reminders + s->dropped.messages + s->dropped.parked > 0;
}

/* Returns the names of the histories that were only reported, or NULL if there are none. */
static json_t *list_histories(const struct forget_subject *s)
{
    const char *name;
    json_t *unused, *names = json_object_size(s->histories) > 0 ? db__must(json_array()) : NULL;
    json_object_foreach(s->histories, name, unused)
        json_array_append_new(names, view_text_json(name));
    return names;
}

static void show_json(struct forget *f, const struct forget_subject *s)
{
    const char *name = db_printf(&f->session.db, "%s/%s", s->entry->kind, s->entry->id);
    const struct purge_dropped *d = &s->dropped;
    json_t *dropped =
        !has_dropped(s)
            ? NULL
            : json_pack("{s:I, s:I, s:I}", "reminders", (json_int_t)d->reminders, "messages",
                        (json_int_t)d->messages, "parked", (json_int_t)d->parked);
    view_print_json(
        stdout, json_pack("{s:s, s:b, s:b, s:I, s:O, s:O, s:O, s:o, s:o*, s:o*, s:o*}", "entity",
                          name, "purged", s->purged, "done", is_done(f, s), "forgotten_by",
                          (json_int_t)(f->unreached ? 0 : count_done(s)), "pending", s->pending,
                          "left", s->left, "entries", s->entries, "entries_not_looked_at",
                          s->unsearched == NULL ? json_null() : view_text_json(s->unsearched),
                          "histories_not_looked_at", f->has_history ? json_true() : NULL,
                          "histories_to_check", list_histories(s), "dropped", dropped));
}

static void show_last_word(const struct forget *f, size_t open_n)
{
    char done[OUTPUT_NUMBER_BYTES], all[OUTPUT_NUMBER_BYTES];
    printf("Not searched: pending messages, and data that has neither the name nor the id as a "
           "string or JSON number.\n");
    if (f->has_history)
        printf("A history is cleared only if its entity is known to have referred to it. Other "
               "histories can name it until their records expire.\n");
    if (f->order.again != NULL)
        printf("%s of %s done.\n", output_number(f->n - open_n, done), output_number(f->n, all));
    if (open_n > 0)
        printf("The purge is incomplete: fix the problems above and run this command again.\n");
}

int forget__report(struct forget *f)
{
    size_t open_n = 0;
    bool left_over = false;
    for (const struct forget_subject *s = f->subjects; s < f->subjects + f->n; s++) {
        open_n += !is_done(f, s);
        left_over |= has_left_over(s);
        if (f->order.common.json)
            show_json(f, s);
        else if (f->order.again == NULL || !is_done(f, s) || has_left_over(s) || has_dropped(s))
            show(f, s);
    }
    if (!f->order.common.json)
        show_last_word(f, open_n);
    if (open_n > 0)
        return f->unreached ? EXIT_UNREACHED : EXIT_ANSWERED;
    return left_over ? EXIT_DISAGREED : EXIT_OK;
}
