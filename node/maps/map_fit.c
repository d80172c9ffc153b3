/* See map_fit.h. */
#include "node/maps/map_fit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/section.h"
#include "node/maps/tables_in.h"
#include "proto/json/schema.h"
#include "proto/map/fit.h"

enum { MAP_FIT_WAIT_MS = 1000 };

struct kind_fit {
    struct arena arena;
    const struct map_suspect *suspects;
    bool is_current;         /* `suspects` are for the current maps and for `code` */
    uint32_t code;           /* the kind's revision */
    uint32_t maps_changes_n; /* a raised version counts at once, before the store answers */
    bool has_held;
};

struct map_fit {
    struct store_slot slot;
    struct arena arena;     /* holds `maps` */
    struct store_maps maps; /* the last answer */
    /* Values of kinds->maps_changes_n: when the last request was sent, and the last answered one.
     */
    uint32_t asked_n, answered_n;
    struct kind_fit *kinds; /* as es->kinds->all; NULL: no map has been in use */
};

/* ---- receiving the maps ---- */

static bool is_outdated(const struct entities *es)
{
    return es->kinds->maps_n > 0 && es->maps->in->fit->answered_n != es->kinds->maps_changes_n;
}

static bool make_kinds(struct entities *es)
{
    struct map_fit *f = es->maps->in->fit;
    if (f->kinds != NULL)
        return true;
    f->kinds = calloc(es->kinds->max + 1, sizeof *f->kinds);
    for (size_t i = 0; f->kinds != NULL && i <= es->kinds->max; i++)
        arena_init(&f->kinds[i].arena, 0, 0);
    return f->kinds != NULL;
}

static void done(void *owner, struct store_slot *slot)
{
    struct entities *es = owner;
    struct map_fit *f = es->maps->in->fit;
    if (slot->request.error != 0 || !make_kinds(es)) {
        slot_failed(es->fx, slot);
        return;
    }
    slot_worked(slot);
    arena_close(&f->arena);
    f->arena = slot->arena;
    arena_init(&slot->arena, 0, 0);
    f->maps = slot->request.u.maps;
    f->answered_n = f->asked_n;
    for (size_t i = 0; i <= es->kinds->max; i++)
        f->kinds[i].is_current = false;
}

/* A node that is stopping asks only for the sake of its last saves. */
static bool wants_maps(const struct entities *es)
{
    return is_outdated(es) && (es->self->phase == RUNTIME_SERVING || es->dirty_n > 0);
}

void map_fit__tick(struct entities *es)
{
    struct map_fit *f = es->maps->in->fit;
    if (!wants_maps(es) || !slot_is_free(es->fx, &f->slot))
        return;
    f->asked_n = es->kinds->maps_changes_n;
    arena_reset(&f->slot.arena);
    f->slot.request.u.maps = (struct store_maps){0};
    slot_submit(es->fx, &f->slot, STORE_MAPS);
}

static uint64_t wait_end_ns(const struct entities *es)
{
    return es->maps->in->fit->slot.sent_ns + MAP_FIT_WAIT_MS * NS_PER_MS;
}

bool map_fit__is_awaited(const struct entities *es)
{
    const struct store_slot *slot = &es->maps->in->fit->slot;
    return slot->out && slot->failures == 0 && es->fx->now.mono_ns < wait_end_ns(es);
}

uint64_t map_fit__next_ns(const struct entities *es)
{
    return map_fit__is_awaited(es) ? wait_end_ns(es)
                                   : slot_next_ns(es->fx, &es->maps->in->fit->slot, wants_maps(es));
}

bool map_fit__is_out(const struct entities *es)
{
    return es->maps->in->fit->slot.out;
}

/* ---- comparing ---- */

static const struct store_map *find_map(const struct map_fit *f, const struct kind *k)
{
    for (size_t i = 0; i < f->maps.maps_n; i++)
        if (troupe_bytes_equal(f->maps.maps[i].kind, k->name))
            return &f->maps.maps[i];
    return NULL;
}

/* Sets *reads to what the kind's `out` reads. Returns false when out of memory. */
static bool find_reads(const struct entities *es, const struct kind *k, struct arena *arena,
                       struct map_read **reads)
{
    const struct map_fit *f = es->maps->in->fit;
    const struct store_map *stored = find_map(f, k);
    struct sqlmap_mistake mistake;
    *reads = NULL;
    if (stored == NULL)
        return true;
    struct sqlmap *map = arena_alloc(arena, sizeof *map);
    if (map == NULL)
        return false;
    /* The file was valid when it was installed. If a later release has extended the format, the
     * statements up to the mistake are still compared. */
    sqlmap_parse_stored(map, stored->source, f->maps.is_sqlite ? SQL_SQLITE : SQL_POSTGRES, arena,
                        &mistake);
    return map_reads_find(map, arena, reads);
}

/* Compares reads with `def`. `kind` has the version and is_unchanged. */
static bool compare(const struct map_read *reads, const struct troupe_kind *def,
                    struct map_kind kind, struct arena *arena, struct map_suspect **suspects)
{
    const char *collections[COLLECTIONS_MAX];
    *suspects = NULL;
    if (reads == NULL)
        return true;
    kind.schema = json_schema_standalone(arena, def->state);
    kind.collections = collections;
    for (; kind.collections_n < def->collections_n; kind.collections_n++)
        collections[kind.collections_n] = def->collections[kind.collections_n].name;
    return kind.schema.data != NULL && map_suspects_find(reads, &kind, arena, suspects);
}

static struct map_kind history_of(const struct entities *es, const struct kind *k,
                                  const struct troupe_kind *def)
{
    return (struct map_kind){.version = def->state_version,
                             .is_unchanged = !kinds_may_differ_from_map(es->kinds, k)};
}

static bool find_suspects(const struct entities *es, const struct kind *k,
                          const struct troupe_kind *def, struct kind_fit *fit)
{
    struct map_read *reads;
    struct map_suspect *suspects;
    arena_reset(&fit->arena);
    fit->suspects = NULL;
    if (!find_reads(es, k, &fit->arena, &reads) ||
        !compare(reads, def, history_of(es, k, def), &fit->arena, &suspects))
        return false;
    fit->suspects = suspects;
    return true;
}

static bool has_map(const struct entities *es, const struct kind *k)
{
    const struct store_map *stored = find_map(es->maps->in->fit, k);
    return !is_outdated(es) || (stored != NULL && stored->revision == k->map);
}

int map_fit__check(struct entities *es, const struct kind *k, struct troupe_bytes json,
                   char why[JSON_WHY_BYTES])
{
    struct map_fit *f = es->maps->in->fit;
    struct map_misfit misfit;
    if (!has_map(es, k)) {
        snprintf(why, JSON_WHY_BYTES, "its owner has not loaded the kind's map yet");
        return TROUPE_EUNAVAILABLE;
    }
    if (f->kinds == NULL)
        return 0;
    struct kind_fit *fit = &f->kinds[k - es->kinds->all];
    if (!fit->is_current || fit->code != k->revision ||
        fit->maps_changes_n != es->kinds->maps_changes_n) {
        fit->is_current = find_suspects(es, k, k->def, fit);
        fit->maps_changes_n = es->kinds->maps_changes_n;
        fit->code = k->revision;
        fit->has_held = false;
    }
    if (!fit->is_current) {
        snprintf(why, JSON_WHY_BYTES, "its owner is out of memory");
        return TROUPE_ENOMEM;
    }
    if (!map_misfit_find(fit->suspects, json, &misfit))
        return 0;
    fit->has_held = true;
    snprintf(why, JSON_WHY_BYTES,
             "the map reads the field '%.64s', %s. The rows are held to protect their values: "
             "update `out` or `-- optional:`, then run `troupe map use`",
             misfit.path,
             misfit.is_missing ? "which the code does not declare"
                               : "which has another structure in the code");
    return TROUPE_EINVAL;
}

bool map_fit__may_miss(const struct entities *es, const struct kind *k,
                       const struct troupe_kind *def, const char *field)
{
    struct kind_fit fit = {0};
    arena_init(&fit.arena, 0, 0);
    bool may_miss = !has_map(es, k) || !find_suspects(es, k, def, &fit);
    for (const struct map_suspect *s = fit.suspects; s != NULL && !may_miss; s = s->next)
        may_miss = strcmp(s->read->steps[0].name, field) == 0;
    arena_close(&fit.arena);
    return may_miss;
}

/* Returns whether a suspect of the list covers all that `s` lacks. */
static bool is_listed(const struct map_suspect *list, const struct map_suspect *s)
{
    while (list != NULL && list->read != s->read)
        list = list->next;
    return list != NULL && list->declared_n <= s->declared_n;
}

bool map_fit__drops_unnoticed(const struct entities *es, const struct kind *k,
                              const struct troupe_kind *def, char path[MAP_PATH_BYTES])
{
    const struct map_kind strict = {.version = 1}; /* only declared members count */
    struct map_read *reads;
    struct map_suspect *before, *after = NULL, *held;
    struct arena arena;
    if (def->state_version != k->def->state_version) /* the kind gets marked as changed */
        return false;
    arena_init(&arena, 0, 0);
    bool ok = find_reads(es, k, &arena, &reads) &&
              compare(reads, k->def, strict, &arena, &before) &&
              compare(reads, def, strict, &arena, &after) &&
              compare(reads, def, history_of(es, k, def), &arena, &held);
    while (ok && after != NULL && (is_listed(before, after) || is_listed(held, after)))
        after = after->next;
    bool drops = ok && after != NULL;
    if (drops)
        map_read_write_path(after->read,
                            after->declared_n + (after->declared_n < after->read->steps_n), path);
    arena_close(&arena);
    return drops;
}

bool map_fit__has_held(const struct entities *es, size_t kind)
{
    return es->maps->in->fit->kinds != NULL && es->maps->in->fit->kinds[kind].has_held;
}

/* ---- the part ---- */

int map_fit__init(struct entities *es)
{
    struct map_fit *f = es->maps->in->fit = arena_calloc(es->self->arena, 1, sizeof *f);
    if (f == NULL)
        return TROUPE_ENOMEM;
    slot_init(&f->slot, done, es);
    arena_init(&f->arena, 0, 0);
    return 0;
}

void map_fit__close(struct entities *es)
{
    struct map_fit *f = es->maps->in == NULL ? NULL : es->maps->in->fit;
    if (f == NULL)
        return;
    for (size_t i = 0; f->kinds != NULL && i <= es->kinds->max; i++)
        arena_close(&f->kinds[i].arena);
    free(f->kinds);
    arena_close(&f->arena);
    arena_close(&f->slot.arena);
}
