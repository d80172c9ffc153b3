/* Who has which kind: what the rows of the other active nodes tell, as the last renewal brought
 * them.
 *
 * A row's list begins with the generation that wrote it, and each entry follows a comma:
 * "3;,venue:2". A list of another generation does not count. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/kinds/kinds_impl.h"

/* Returns what the row tells of its own run; NULL: nothing. */
static const char *told_by(const struct store_node *row)
{
    char *end;
    unsigned long long generation = row->kinds == NULL ? 0 : strtoull(row->kinds, &end, 10);
    bool own =
        row->kinds != NULL && row->kinds[0] != '\0' && *end == ';' && generation == row->generation;
    return own ? end + 1 : NULL;
}

static const char *copy(struct arena *a, const char *text)
{
    return (const char *)arena_copy(a, troupe_bytes_of(text)).data;
}

bool kinds__take_rows(struct kinds_open *o, const struct store_node *others, size_t n)
{
    struct arena *a = &o->arenas[!o->arena];
    arena_reset(a);
    struct kinds_row *rows = arena_calloc(a, n + 1, sizeof *rows);
    for (size_t i = 0; i < n && rows != NULL; i++) {
        const struct store_node *row = &others[i];
        const char *kinds = told_by(row);
        rows[i] = (struct kinds_row){
            .name = copy(a, row->name),
            .kinds = kinds == NULL ? NULL : copy(a, kinds),
            .draining = row->draining,
        };
        if (rows[i].name == NULL || (kinds != NULL && rows[i].kinds == NULL))
            return false;
        rows[i].interface = interface_read(rows[i].kinds);
    }
    if (rows == NULL)
        return false;
    o->rows = rows;
    o->rows_n = n;
    o->arena = !o->arena;
    return true;
}

static void append_name(char *text, size_t bytes, const char *name)
{
    size_t used = strlen(text);
    snprintf(text + used, bytes - used, "%s%s", used == 0 ? "" : ", ", name);
}

void kinds_list_lacking(const struct kinds *kinds, struct troupe_bytes name, char *text,
                        size_t bytes)
{
    const struct kinds_open *o = &kinds->opened;
    uint32_t version;
    text[0] = '\0';
    if (kinds__served(kinds, name) == NULL)
        append_name(text, bytes, kinds->self->config.name);
    for (size_t i = 0; i < o->rows_n; i++) {
        const struct kinds_row *r = &o->rows[i];
        if (r->kinds != NULL && !kinds_find(r->kinds, name, &version))
            append_name(text, bytes, r->name);
    }
}

const char *kinds_holder(const struct kinds *kinds, struct troupe_bytes name)
{
    const struct kinds_open *o = &kinds->opened;
    uint32_t version;
    if (kinds__served(kinds, name) != NULL)
        return kinds->self->config.name;
    for (size_t i = 0; i < o->rows_n; i++) {
        if (o->rows[i].kinds == NULL || kinds_find(o->rows[i].kinds, name, &version))
            return o->rows[i].name;
    }
    return NULL;
}

bool kinds_has_somebody(const struct kinds *kinds, struct troupe_bytes name)
{
    const struct kinds_open *o = &kinds->opened;
    uint32_t version;
    for (size_t i = 0; i < o->rows_n; i++) {
        if (o->rows[i].kinds != NULL && kinds_find(o->rows[i].kinds, name, &version))
            return true;
    }
    return kinds__served(kinds, name) != NULL;
}

bool kinds_may_have_somebody(const struct kinds *kinds)
{
    const struct kinds_open *o = &kinds->opened;
    for (size_t i = 0; i < o->rows_n; i++) {
        if (o->rows[i].kinds == NULL)
            return true;
    }
    return false;
}

enum kinds_coverage kinds__cover(const struct kinds *kinds, const struct kind *k, uint32_t *version)
{
    const struct kinds_open *o = &kinds->opened;
    enum kinds_coverage all = KINDS_ALL;
    *version = k->def->state_version;
    for (size_t i = 0; i < o->rows_n; i++) {
        const struct kinds_row *r = &o->rows[i];
        uint32_t theirs = 0;
        if (r->kinds == NULL)
            all = all == KINDS_ALL ? KINDS_UNTOLD : all;
        else if (!kinds_find(r->kinds, k->name, &theirs))
            all = KINDS_LACKING;
        *version = theirs < *version ? theirs : *version;
    }
    return all;
}
