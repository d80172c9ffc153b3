/* Pairs fields with columns, and lists with the tables whose foreign key leads to the entity's row.
 * The names that agree best go first; each column and each field is taken once. */
#include <string.h>

#include "tools/map/draft/draft.h"

static const char POSITIONS[] =
    " position pos idx index ordinal seq sequence rank sort sort_order line_no line_number ";

struct match {
    struct pair pair;
    int likeness;
};

static bool is_free(const struct part *part, const struct column *column)
{
    if (part->list != NULL && catalog_key_has(&part->owner, column))
        return false;
    return column != part->place && draft__pair_in(part, column) == NULL;
}

static bool has_control(const struct draft *d, const char *name)
{
    return strcmp(catalog_harmless(d->arena, name, SIZE_MAX), name) != 0;
}

/* Finds what agrees with the columns, of a field and of those within it. */
static void find_matches(const struct draft *d, struct part *part, const struct field *field,
                         struct match *all, size_t *n, size_t room)
{
    bool is_id = field->parent == d->state && strcmp(field->name, "id") == 0;
    if (is_id || has_control(d, field->name))
        return;
    for (size_t i = 0; i < part->table->columns_n && field != d->state; i++) {
        const struct column *column = &part->table->columns[i];
        if (!draft__fits(d, field, column) || has_control(d, column->name))
            continue;
        int likeness = draft__likeness(d, part, field, column);
        if (likeness > 0 && *n < room)
            all[(*n)++] = (struct match){{field, column, likeness < DRAFT_SURE}, likeness};
    }
    for (size_t i = 0; field->sort == FIELD_RECORD && i < field->fields_n; i++)
        find_matches(d, part, &field->fields[i], all, n, room);
}

static bool is_within(const struct field *field, const struct field *record)
{
    while (field != NULL && field != record)
        field = field->parent;
    return field != NULL;
}

static bool is_taken(const struct part *part, const struct field *field)
{
    for (size_t i = 0; i < part->pairs_n; i++)
        if (is_within(field, part->pairs[i].field) || is_within(part->pairs[i].field, field))
            return true;
    return false;
}

static void pair_up(const struct draft *d, struct part *part)
{
    enum { MATCHES_A_COLUMN = 32 };
    size_t n = 0, room = MATCHES_A_COLUMN * part->table->columns_n;
    struct match *all = catalog_alloc(d->arena, room, sizeof *all);
    part->pairs = catalog_alloc(d->arena, part->table->columns_n, sizeof *part->pairs);
    find_matches(d, part, part->record, all, &n, room);
    for (int likeness = 100; likeness > 0; likeness--)
        for (size_t i = 0; i < n; i++)
            if (all[i].likeness == likeness && is_free(part, all[i].pair.column) &&
                !is_taken(part, all[i].pair.field))
                part->pairs[part->pairs_n++] = all[i].pair;
}

/* ---- lists ---- */

/* Returns the one column that could have the values of a list of texts or numbers; or NULL. */
static const struct column *only_value(const struct draft *d, const struct part *part)
{
    const struct column *only = NULL;
    for (size_t i = 0; i < part->table->columns_n; i++) {
        const struct column *column = &part->table->columns[i];
        if (!is_free(part, column) || column->has_default || has_control(d, column->name) ||
            !draft__fits(d, part->record, column) || (column->sort == COLUMN_TIME) ||
            (column->sort == COLUMN_LOCAL_TIME))
            continue;
        if (only != NULL)
            return NULL;
        only = column;
    }
    return only;
}

/* Returns whether the state has all that this key is made of. It is part->entry then. */
static bool take_key(struct part *part, const struct key *key)
{
    struct key entry = {.where = key->where};
    for (size_t i = 0; i < key->n; i++) {
        const struct column *column = key->columns[i];
        if (is_free(part, column))
            return false;
        if (!catalog_key_has(&part->owner, column))
            entry.columns[entry.n++] = column;
    }
    if (entry.n > 0)
        part->entry = entry;
    return entry.n > 0;
}

/* Returns the one column of a unique key that the state lacks; or NULL. */
static const struct column *rest_of_key(const struct part *part, const struct key *key)
{
    const struct column *rest = NULL;
    size_t n = 0;
    for (size_t i = 0; i < key->n; i++) {
        if (is_free(part, key->columns[i])) {
            rest = key->columns[i];
            n++;
        }
    }
    return n == 1 && catalog_key_has(key, part->owner.columns[0]) ? rest : NULL;
}

static const struct column *find_place(const struct draft *d, const struct part *part)
{
    const struct table *table = part->table;
    if (part->list->sort == FIELD_DICT) {
        const struct column *rest = rest_of_key(part, &table->primary);
        for (size_t i = 0; rest == NULL && i < table->uniques_n; i++)
            rest = rest_of_key(part, &table->uniques[i]);
        if (rest == NULL && table->primary.n == 1 && is_free(part, table->primary.columns[0]))
            rest = table->primary.columns[0];
        return rest;
    }
    for (size_t i = 0; i < table->columns_n; i++)
        if (table->columns[i].sort == COLUMN_INTEGER && is_free(part, &table->columns[i]) &&
            draft__is_among(d, table->columns[i].name, POSITIONS))
            return &table->columns[i];
    return NULL;
}

static void find_entry(struct part *part)
{
    const struct table *table = part->table;
    bool found = take_key(part, &table->primary);
    for (size_t i = 0; !found && i < table->uniques_n; i++)
        found = take_key(part, &table->uniques[i]);
    if (!found && part->place != NULL)
        part->entry = (struct key){{part->place}, 1, NULL};
    for (size_t i = 0; !found && i < table->uniques_n; i++)
        if (rest_of_key(part, &table->uniques[i]) != NULL)
            part->entry.where = table->uniques[i].where;
}

/* Returns whether the foreign key leads to the entity's id; its columns are part->owner then. */
static bool take_link(const struct draft *d, struct part *part, const struct link *link)
{
    const struct part *own = &d->parts[0];
    if (strcmp(link->table, own->table->sql) != 0 || link->from.n != own->owner.n)
        return false;
    for (size_t i = 0; i < own->owner.n; i++)
        for (size_t k = 0; k < link->from.n; k++)
            if (link->to[k] == NULL ? k == i
                                    : strcmp(link->to[k], own->owner.columns[i]->name) == 0)
                part->owner.columns[part->owner.n++] = link->from.columns[k];
    return part->owner.n == own->owner.n;
}

static bool is_named(const struct draft *d, const struct table *table, const char *name)
{
    const char *all = SQL("_%s", draft__singular(d, table->name));
    const char *end = SQL("_%s", draft__singular(d, name));
    size_t len = strlen(all), n = strlen(end);
    return n > 1 && len >= n && strcmp(all + len - n, end) == 0;
}

/* Completes a part, and returns how likely it is that the table has the list. */
static int try_part(const struct draft *d, struct part *part)
{
    const struct field *item = part->record;
    int likeness = is_named(d, part->table, part->list->name) ? 100
                   : is_named(d, part->table, item->type)     ? 80
                                                              : 0;
    for (size_t i = 0; likeness == 0 && item->sort == FIELD_RECORD && i < item->fields_n; i++)
        if (item->fields[i].sort == FIELD_RECORD && is_named(d, part->table, item->fields[i].name))
            likeness = 60;
    pair_up(d, part);
    int sure = 0;
    for (size_t i = 0; i < part->pairs_n; i++)
        sure += !part->pairs[i].guessed;
    part->place = find_place(d, part);
    if (item->sort != FIELD_RECORD && part->pairs_n == 0 && only_value(d, part) != NULL) {
        part->pairs[0] = (struct pair){item, only_value(d, part), false};
        part->pairs_n = 1;
    }
    if (part->pairs_n == 0 || (part->list->sort == FIELD_DICT && part->place == NULL))
        return 0;
    find_entry(part);
    part->guessed = likeness == 0;
    bool is_most = (size_t)(2 * sure) > (item->sort == FIELD_RECORD ? item->fields_n : 1);
    return likeness > 0 || is_most ? likeness + sure : 0;
}

static bool is_used(const struct draft *d, const struct part *part)
{
    for (size_t i = 1; i < d->parts_n; i++)
        if (d->parts[i].table == part->table &&
            d->parts[i].owner.columns[0] == part->owner.columns[0])
            return true;
    return false;
}

/* Finds the list, of a field or within it, that a table has most likely. */
static void find_list(const struct draft *d, const struct field *field, const struct part *blank,
                      struct part *best, int *most)
{
    if (draft__pair_of(&d->parts[0], field) != NULL || has_control(d, field->name))
        return;
    for (size_t i = 0; field->sort == FIELD_RECORD && i < field->fields_n; i++)
        find_list(d, &field->fields[i], blank, best, most);
    for (size_t i = 1; i < d->parts_n; i++)
        if (d->parts[i].list == field)
            return;
    if (!shape_is_many(field))
        return;
    struct part part = *blank;
    part.list = field;
    part.record = &field->fields[0];
    int likeness = try_part(d, &part);
    if (likeness > *most) {
        *best = part;
        *most = likeness;
    }
}

void draft_match(struct draft *d, const struct table *table, struct table *const *children)
{
    size_t room = 2;
    for (size_t i = 0; children[i] != NULL; i++)
        room += children[i]->links_n;
    d->parts = catalog_alloc(d->arena, room, sizeof *d->parts);
    d->parts[0] = (struct part){.table = table, .record = d->state, .owner = table->primary};
    pair_up(d, &d->parts[0]);
    for (int most = 1; most > 0;) {
        d->parts_n++;
        most = 0;
        for (size_t i = 0; children[i] != NULL; i++) {
            for (size_t k = 0; k < children[i]->links_n && !has_control(d, children[i]->sql); k++) {
                struct part blank = {.table = children[i]};
                if (take_link(d, &blank, &children[i]->links[k]) && !is_used(d, &blank))
                    find_list(d, d->state, &blank, &d->parts[d->parts_n], &most);
            }
        }
    }
}
