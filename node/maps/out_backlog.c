/* Works off what the store has noted as behind in this node's partitions: a look brings a page of
 * saved states, and a write gives them to the tables. The store takes only states that it still
 * has, so a page that is stale does no harm, and what is left out comes with a later look.
 *
 * Saves go first: one request is under way at a time, and after each page the node rests for as
 * long as the page took, or longer while it saves. A node whose cluster has no map asks nothing. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/entities/format/format.h"
#include "node/maps/entry_keys.h"
#include "node/maps/map_fit.h"
#include "node/maps/rows_warning.h"
#include "node/maps/tables_out.h"
#include "node/workers/entity/invocation.h"

enum {
    PAGE_ROWS = 500,
    LOOK_MS = 1000,     /* between two looks that find nothing */
    SOON_MS = 20,       /* after one that has found something, at least */
    SAVES_FIRST = 3,    /* a rest is so many times longer while saves are under way */
    COUNTS_SHARE = 20,  /* counting takes one part of the time in so many, at most */
    TOLD_MS = 60000,    /* between two lines in the log about one kind */
    REFUSED_MS = 60000, /* then a refusal is a health condition */
};

struct behind_kind {
    uint64_t entities_n, refused_n, conflicts_n, age_ms, told_ns;
    char refusal[REFUSAL_BYTES]; /* "": there is none, or its entity's owner tells it */
};

struct behind {
    struct store_slot slot;
    store_partition_id *partition_ids;
    uint64_t began_ns;           /* the last look */
    uint64_t next_ns, counts_ns; /* no look before, and none with counts */
    struct behind_kind *kinds;   /* as es->kinds->all; NULL: no map has been in use */
};

/* ---- what is behind, for people ---- */

void behind__write_refusal(const struct store_behind_kind *from, char text[REFUSAL_BYTES])
{
    char id[4 * NAME_ID_BYTES_MAX + 1], whole[3 * REFUSAL_BYTES];
    name_escape(from->id, id, sizeof id);
    snprintf(whole, sizeof whole, "%.64s/%s%s%.200s: %.600s", from->kind,
             strlen(id) < 256 ? id : "…", from->table[0] == '\0' ? "" : " in ", from->table,
             from->why);
    size_t len = utf8_cut(troupe_bytes_of(whole), REFUSAL_BYTES - 1);
    for (size_t i = 0; i < len; i++)
        text[i] = (unsigned char)whole[i] < ' ' ? ' ' : whole[i];
    text[len] = '\0';
}

static void take_counts(struct entities *es, const struct store_behind *answer)
{
    struct behind_kind *all = es->maps->behind->kinds;
    uint64_t now_ns = es->fx->now.mono_ns;
    for (size_t i = 0; i < es->kinds->n; i++)
        all[i] = (struct behind_kind){.told_ns = all[i].told_ns};
    for (size_t i = 0; i < answer->kinds_n; i++) {
        const struct store_behind_kind *from = &answer->kinds[i];
        const struct kind *k = kinds_named(es->kinds, troupe_bytes_of(from->kind));
        if (k == NULL)
            continue;
        char number[24];
        struct behind_kind *to = &all[k - es->kinds->all];
        to->entities_n = from->entities_n;
        to->refused_n = from->refused_n;
        to->age_ms = from->age_ms;
        to->conflicts_n = from->conflicts_n;
        uint32_t partition_id =
            name_partition(name_hash(k->name, from->id.len == 0 ? troupe_bytes_of("") : from->id),
                           es->self->partition_bits);
        if (to->refused_n == 0 || !ownership_is_owned(es->ownership, partition_id))
            continue;
        behind__write_refusal(from, to->refusal);
        if (to->told_ns != 0 && now_ns - to->told_ns < TOLD_MS * NS_PER_MS)
            continue;
        to->told_ns = now_ns;
        log_add(es->fx, RUNTIME_WARN, "entities are saved, but a table rejects their rows",
                "entities", log_number(number, to->refused_n), "first", to->refusal, NULL);
    }
}

static const struct behind_kind *counts_of(const struct entities *es, size_t kind)
{
    bool known = es->maps->behind->kinds != NULL && es->kinds->all[kind].map != 0;
    return known ? &es->maps->behind->kinds[kind] : NULL;
}

const char *behind_refusal(const struct entities *es, size_t kind)
{
    const struct behind_kind *k = counts_of(es, kind);
    return k != NULL && (k->age_ms >= REFUSED_MS || map_fit__has_held(es, kind)) ? k->refusal : "";
}

uint64_t behind_conflicts(const struct entities *es, size_t kind)
{
    const struct behind_kind *k = counts_of(es, kind);
    return k == NULL ? 0 : k->conflicts_n;
}

void behind__stats(const struct entities *es, struct runtime_stats *stats)
{
    stats->tables_given = es->maps->given_n;
    for (size_t i = 0; i < es->kinds->n; i++) {
        const struct behind_kind *k = counts_of(es, i);
        if (k == NULL)
            continue;
        stats->tables_behind += k->entities_n;
        stats->tables_refused += k->refused_n;
        if (k->age_ms > stats->tables_refused_ms)
            stats->tables_refused_ms = k->age_ms;
    }
}

/* ---- a page ---- */

/* Takes the state from an entity whose worker has upgraded it. */
static void say_upgraded(struct entities *es, struct entity *e, struct arena *arena,
                         struct store_row *row)
{
    struct store_row now = *row;
    if (!es->kinds->all[e->kind].format->peek(e, &now.state))
        return;
    now.envelope = state_version__seal(arena, format_version_of(es, e), troupe_bytes(NULL, 0));
    if (now.envelope.data != NULL &&
        tables_out__say(es, &es->kinds->all[e->kind], e, arena, &now) == 0)
        *row = now;
}

/* Loads an entity whose saved state is older than its kind: only one that runs can upgrade that.
 * Returns whether it is on its way. */
static bool start(struct entities *es, const struct kind *k, const struct store_row *row)
{
    uint32_t version;
    struct troupe_bytes window;
    state_version__unseal(row->envelope, &version, &window);
    if (version > k->def->state_version || !k->open || k->breaker.tripped || evict__is_full(es))
        return false;
    struct entity *e = entity__new(es, (uint8_t)(k - es->kinds->all),
                                   name_hash(row->key.kind, row->key.id), row->key.id);
    return e != NULL && entity__extra(e) != NULL; /* with that it is loaded though nobody calls */
}

static bool is_valid_name(const struct entities *es, const struct kind *k,
                          const struct store_key *key)
{
    const char *why;
    return k != NULL && name_check_id(key->id, &why) == 0 &&
           name_partition(name_hash(key->kind, key->id), es->self->partition_bits) ==
               key->partition_id;
}

/* Returns the entity if this node owns it and has it in memory, else NULL. */
static struct entity *find_entity(struct entities *es, const struct store_key *key)
{
    const struct kind *k = kinds_named(es->kinds, key->kind);
    if (!ownership_is_owned(es->ownership, key->partition_id) || !is_valid_name(es, k, key))
        return NULL;
    return table_find(&es->partitions[key->partition_id], name_hash(key->kind, key->id),
                      (uint8_t)(k - es->kinds->all), key->id);
}

/* Gives a row its JSON. False: the row is left to the entity's next save, or to a later look. */
static bool prepare(struct entities *es, struct arena *arena, struct store_row *row)
{
    const struct store_key *key = &row->key;
    const struct kind *k = kinds_named(es->kinds, key->kind);
    if (!ownership_is_owned(es->ownership, key->partition_id) || map_fit__is_awaited(es))
        return false;
    bool named = is_valid_name(es, k, key);
    struct entity *e = find_entity(es, key);
    bool active = e != NULL && e->phase == ENTITY_ACTIVE;
    if (active && (!entity__is_clean(e) || e->version != row->version))
        entity__note_given(e, 0); /* else an entity that is saved all the time could stay behind */
    if (active && !entity__is_clean(e))
        save__want_soon(es, e);
    if (tables_out__say(es, k, active ? e : NULL, arena, row) != TROUPE_EVERSION || !named)
        return true;
    if (active && entity__is_clean(e) && e->version == row->version)
        say_upgraded(es, e, arena, row);
    if (active)
        return row->tables == STORE_TABLES_STATE || !invocations__is_busy(es, e);
    return e != NULL ? e->phase != ENTITY_LOADING : !start(es, k, row);
}

static void rest(struct entities *es, uint64_t least_ms)
{
    struct behind *b = es->maps->behind;
    uint64_t now_ns = es->fx->now.mono_ns, least_ns = least_ms * NS_PER_MS;
    uint64_t ns = (now_ns - b->began_ns) * (es->saves_used > 0 ? SAVES_FIRST : 1);
    b->next_ns = now_ns + (ns > least_ns ? ns : least_ns);
}

static uint64_t count_all(const struct store_behind *answer)
{
    uint64_t n = 0;
    for (size_t i = 0; i < answer->kinds_n; i++)
        n += answer->kinds[i].entities_n + answer->kinds[i].conflicts_n;
    return n;
}

static void looked(struct entities *es, struct store_slot *slot)
{
    struct behind *b = es->maps->behind;
    struct store_behind answer = slot->request.u.behind;
    uint64_t now_ns = es->fx->now.mono_ns, share_ns = (now_ns - b->began_ns) * COUNTS_SHARE;
    if (answer.counts) {
        take_counts(es, &answer);
        if (count_all(&answer) <= PAGE_ROWS) /* counting so few cannot have taken the time */
            share_ns = 0;
        b->counts_ns =
            b->began_ns + (share_ns > LOOK_MS * NS_PER_MS ? share_ns : LOOK_MS * NS_PER_MS);
    }
    size_t n = 0;
    for (size_t i = 0; es->self->phase == RUNTIME_SERVING && i < answer.rows_n; i++) {
        if (prepare(es, &slot->arena, &answer.rows[i]))
            answer.rows[n++] = answer.rows[i];
    }
    if (n == 0) {
        rest(es, answer.rows_n == 0 ? LOOK_MS : SOON_MS);
        return;
    }
    slot->request.u.tables_write = (struct store_tables_write){.rows = answer.rows, .rows_n = n};
    slot_submit(es->fx, slot, STORE_TABLES_WRITE);
}

static void written(struct entities *es, const struct store_tables_write *all)
{
    for (const struct store_row *row = all->rows; row < all->rows + all->rows_n; row++) {
        struct entity *e = find_entity(es, &row->key);
        if (e != NULL && e->saved == row->version)
            rows_warning__update(e, row->behind);
        if (e != NULL && row->entry_keys != NULL && e->version == row->version)
            entry_keys__assigned(es, e, row);
    }
    rest(es, SOON_MS);
}

static void done(void *owner, struct store_slot *slot)
{
    struct entities *es = owner;
    if (slot->request.error != 0) {
        slot_failed(es->fx, slot);
        rest(es, LOOK_MS);
        return;
    }
    slot_worked(slot);
    if (slot->request.op == STORE_BEHIND)
        looked(es, slot);
    else
        written(es, &slot->request.u.tables_write);
}

/* ---- the part ---- */

uint64_t behind__next_ns(const struct entities *es)
{
    const struct behind *b = es->maps->behind;
    bool wanted =
        es->kinds->maps_n > 0 && es->self->phase == RUNTIME_SERVING && !map_fit__is_awaited(es);
    uint64_t free_ns = slot_next_ns(es->fx, &b->slot, wanted);
    return free_ns > b->next_ns ? free_ns : b->next_ns;
}

void behind__tick(struct entities *es)
{
    struct behind *b = es->maps->behind;
    uint64_t now_ns = es->fx->now.mono_ns;
    if (es->kinds->maps_n == 0 || behind__next_ns(es) > now_ns)
        return;
    b->began_ns = now_ns;
    if (b->kinds == NULL)
        b->kinds = calloc(es->kinds->max + 1, sizeof *b->kinds);
    size_t n = 0;
    for (uint32_t partition_id = 0; partition_id < es->self->config.partitions; partition_id++) {
        if (ownership_is_owned(es->ownership, partition_id))
            b->partition_ids[n++] = partition_id;
    }
    if (b->kinds == NULL || n == 0) {
        if (b->kinds != NULL) /* owners tell what is behind */
            take_counts(es, &(struct store_behind){0});
        rest(es, LOOK_MS);
        return;
    }
    arena_reset(&b->slot.arena);
    b->slot.request.u.behind = (struct store_behind){.partition_ids = b->partition_ids,
                                                     .partition_ids_n = n,
                                                     .rows_max = PAGE_ROWS,
                                                     .counts = now_ns >= b->counts_ns};
    slot_submit(es->fx, &b->slot, STORE_BEHIND);
}

bool behind_is_out(const struct entities *es)
{
    return es->maps->behind->slot.out || map_fit__is_out(es);
}

int behind__init(struct entities *es)
{
    struct behind *b = es->maps->behind = arena_calloc(es->self->arena, 1, sizeof *b);
    if (b == NULL)
        return TROUPE_ENOMEM;
    slot_init(&b->slot, done, es);
    b->partition_ids =
        arena_alloc(es->self->arena, es->self->config.partitions * sizeof *b->partition_ids);
    return b->partition_ids == NULL ? TROUPE_ENOMEM : 0;
}

void behind__close(struct entities *es)
{
    if (es->maps->behind == NULL)
        return;
    arena_close(&es->maps->behind->slot.arena);
    free(es->maps->behind->kinds);
}
