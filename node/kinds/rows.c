/* Who has which kind: what the rows of the other active nodes tell, as the last renewal brought
 * them.
 *
 * What a row tells begins with the generation that wrote it, "3;venue:2": a later run of an older
 * program leaves the text as it is, and it does not count. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/kinds/kinds_impl.h"

static const struct kinds_row *find_row(const struct kinds_row *rows, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(rows[i].name, name) == 0)
            return &rows[i];
    }
    return NULL;
}

/* Returns what the row tells of its own run; NULL: nothing. */
static const char *told_by(const struct store_node *row)
{
    char *end;
    unsigned long long generation = row->kinds == NULL ? 0 : strtoull(row->kinds, &end, 10);
    bool own =
        row->kinds != NULL && row->kinds[0] != '\0' && *end == ';' && generation == row->generation;
    return own ? end + 1 : NULL;
}

static bool will_list(const struct store_node *row)
{
    return row->proof != NULL && strstr(row->proof, KINDS_WILL_LIST) != NULL;
}

bool kinds_need_row(const struct kinds *kinds, const struct store_node *row)
{
    if (told_by(row) != NULL)
        return false;
    const struct kinds_row *r = find_row(kinds->opened.rows, kinds->opened.rows_n, row->name);
    return r == NULL || r->generation != row->generation || !r->silent;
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
        const struct kinds_row *was =
            kinds != NULL ? NULL : find_row(o->rows, o->rows_n, row->name);
        bool same = was != NULL && was->generation == row->generation && was->kinds == NULL;
        rows[i] = (struct kinds_row){
            .name = copy(a, row->name),
            .kinds = kinds == NULL ? NULL : copy(a, kinds),
            .generation = row->generation,
            .renew_seq = row->renew_seq,
            .silent = same && !will_list(row) && (was->silent || was->renew_seq != row->renew_seq),
            .takes_some = kinds != NULL && kinds[0] == KINDS_TAKES_SOME[0],
            .knows_maps =
                kinds != NULL && strncmp(kinds, KINDS_KNOWS_MAPS, strlen(KINDS_KNOWS_MAPS)) == 0,
            .features = kinds__known_features(kinds),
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
        if (r->kinds == NULL && !r->silent)
            all = all == KINDS_ALL ? KINDS_UNTOLD : all;
        else if (r->kinds != NULL && !kinds_find(r->kinds, k->name, &theirs))
            all = KINDS_LACKING;
        *version = theirs < *version ? theirs : *version;
    }
    return all;
}
