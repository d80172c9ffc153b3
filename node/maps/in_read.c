/* See tables_in.h. Reads entities from the tables in batches, as entities/persist/load.c loads
 * saved ones.
 *
 * One row that the query fails on spoils its batch. So a batch that is refused is followed by a
 * request without keys: if that is refused too, the query fails for all. If not, the batch is asked
 * for by halves until each bad entity stands alone. */
#include <stdlib.h>

#include "node/maps/tables_in.h"

enum { PAUSED_MS = 50 };

static struct tables_kind *kind_of(const struct entities *es, const struct tables_reader *r)
{
    return &es->maps->in->kinds[r->kind];
}

static struct tables_reader *reader_at(const struct entities *es, size_t i)
{
    struct tables_kind *k = &es->maps->in->kinds[i / 2];
    return i % 2 == 0 ? &k->first : &k->again;
}

/* Returns how many readers can have anything to do. */
static size_t readers_n(const struct entities *es)
{
    return es->maps->in->used ? es->kinds->n * 2 : 0;
}

void tables_in__want(struct entities *es, struct entity *e, bool urgent)
{
    struct tables_kind *k = &es->maps->in->kinds[e->kind];
    struct list *queue = e->phase == ENTITY_LOADING ? &k->first.queue : &k->again.queue;
    es->maps->in->used = true;
    entity__enqueue(e, QUEUE_READ, queue, urgent);
}

/* ---- asking ---- */

static void ask(struct entities *es, struct tables_reader *r, uint32_t window)
{
    INVARIANT(!r->came && r->done_n + window <= r->keys_n);
    r->from = r->done_n;
    r->window = window;
    arena_reset(&r->slot.arena);
    r->slot.request.u.tables_read = (struct store_tables_read){
        .kind = es->kinds->all[r->kind].name, .keys = r->keys + r->from, .keys_n = window};
    slot_submit(es->fx, &r->slot, STORE_TABLES_READ);
}

static void add(struct entities *es, struct tables_reader *r, struct entity *e)
{
    uint32_t partition_id = entity__partition_id(es, e);
    struct troupe_bytes id = {NULL, 0};
    if (tables_in__stands(es, partition_id))
        id = arena_copy(&r->names, troupe_bytes(e->id, e->id_len));
    if (id.data == NULL) {
        if (list_is_empty(&r->paused))
            r->paused_ns = es->fx->now.mono_ns + PAUSED_MS * NS_PER_MS;
        entity__enqueue(e, QUEUE_READ, &r->paused, false);
        return;
    }
    entity__await_rows(e, true);
    r->epochs[r->keys_n] = es->ownership->entries[partition_id].epoch;
    r->keys[r->keys_n++] = (struct store_key){
        .partition_id = partition_id, .kind = es->kinds->all[r->kind].name, .id = id};
}

static void begin(struct entities *es, struct tables_reader *r)
{
    struct entity *e;
    arena_reset(&r->names);
    r->keys = arena_alloc(&r->names, r->keys_max * sizeof *r->keys);
    r->epochs = arena_alloc(&r->names, r->keys_max * sizeof *r->epochs);
    r->keys_n = r->done_n = 0;
    r->sound = false;
    if (r->keys == NULL || r->epochs == NULL) {
        slot_failed(es->fx, &r->slot);
        return;
    }
    while (r->keys_n < r->keys_max && (e = entity__pop(&r->queue)) != NULL) {
        if (r->again || !entity__abandon(es, e))
            add(es, r, e);
    }
    if (r->keys_n > 0 || (r->again && kind_of(es, r)->asks))
        ask(es, r, r->keys_n);
}

static bool has_work(const struct entities *es, const struct tables_reader *r)
{
    return !r->came && (!list_is_empty(&r->queue) || (r->again && kind_of(es, r)->asks));
}

static void follow_maps(struct entities *es)
{
    struct tables_in *in = es->maps->in;
    in->maps_changes_n = es->kinds->maps_changes_n;
    in->used = true;
    for (size_t i = 0; i < es->kinds->n; i++) {
        if (in->kinds[i].map == es->kinds->all[i].map)
            continue;
        in->kinds[i].map = es->kinds->all[i].map;
        es->kinds->all[i].map_without_in = 0;
        in->kinds[i].asks = in->kinds[i].map != 0;
        tables_in__reread_all(es, (uint8_t)i);
    }
}

void tables_in__flush(struct entities *es)
{
    if (es->self->phase != RUNTIME_SERVING)
        return;
    if (es->maps->in->maps_changes_n != es->kinds->maps_changes_n)
        follow_maps(es);
    if (es->maps->in->used)
        tables_follow__tick(es);
    for (size_t i = 0; i < readers_n(es); i++) {
        struct tables_reader *r = reader_at(es, i);
        if (es->fx->now.mono_ns >= r->paused_ns)
            list_splice(&r->queue, &r->paused);
        if (has_work(es, r) && slot_is_free(es->fx, &r->slot))
            begin(es, r);
    }
}

/* ---- answers ---- */

/* Takes the next key out of the batch. Returns its entity if that still waits for the answer. */
static struct entity *take(struct entities *es, struct tables_reader *r)
{
    const struct store_key *key = &r->keys[r->done_n++];
    struct entity *e = table_find(&es->partitions[key->partition_id], name_hash(key->kind, key->id),
                                  r->kind, key->id);
    if (e == NULL || !e->reading || (e->phase != ENTITY_LOADING) != r->again)
        return NULL;
    entity__await_rows(e, false);
    bool waits =
        e->phase == ENTITY_LOADING || e->phase == ENTITY_ACTIVE || e->phase == ENTITY_QUARANTINED;
    return waits && e->io == IO_NONE && entity__is_clean(e) && e->saving == 0 ? e : NULL;
}

/* Settles the next key: by that state, or else by the request's error. */
static void settle(struct entities *es, struct tables_reader *r,
                   const struct store_tables_state *state)
{
    uint32_t partition_id = r->keys[r->done_n].partition_id;
    bool stands = tables_in__stands(es, partition_id) &&
                  partition__stood(es, partition_id, r->epochs[r->done_n], r->slot.sent_ns);
    struct entity *e = take(es, r);
    if (e == NULL)
        return;
    if (!stands && !r->again)
        entity__load(es, e);
    else if (!stands || (e->phase == ENTITY_QUARANTINED && e->queue == QUEUE_READ))
        tables_in__want(es, e, false); /* a start would forget that there is later news */
    else if (state != NULL)
        tables_in__settle(es, e, state);
    else if (e->queue == QUEUE_READ)
        tables_in__want(es, e, true);
    else
        tables_in__unread(es, e, r->slot.request.errmsg);
}

static void give_back(struct entities *es, struct tables_reader *r)
{
    while (r->done_n < r->keys_n) {
        struct entity *e = take(es, r);
        if (e != NULL)
            tables_in__want(es, e, false);
    }
}

/* Asks for so many of the keys that are left, if there are any. */
static void go_on(struct entities *es, struct tables_reader *r, uint32_t window)
{
    uint32_t left = r->keys_n - r->done_n;
    if (left > 0 && es->self->phase == RUNTIME_SERVING)
        ask(es, r, window < left ? window : left);
    else
        give_back(es, r);
}

static void settle_some(struct entities *es, struct tables_reader *r)
{
    const struct store_tables_state *states = r->slot.request.u.tables_read.states;
    while (r->done_n < r->from + r->window) {
        if (!turn_has_time(&es->fx->turn, TURN_STARTS, 1))
            return;
        settle(es, r, &states[r->done_n - r->from]);
    }
    r->came = false;
    es->maps->came_n--;
    go_on(es, r, r->window == 0 ? (r->keys_n + 1) / 2 : r->window * 2);
}

void tables_in__go_on(struct entities *es)
{
    for (size_t i = 0; es->maps->came_n > 0 && i < readers_n(es); i++) {
        if (reader_at(es, i)->came)
            settle_some(es, reader_at(es, i));
    }
}

static void refused(struct entities *es, struct tables_reader *r)
{
    if (r->window > 1) {
        go_on(es, r, r->sound ? (r->window + 1) / 2 : 0);
        return;
    }
    if (r->window == 0 && r->again)
        kind_of(es, r)->asks = false; /* only an `in` can fail */
    for (uint32_t end = r->window == 0 ? r->keys_n : r->done_n + 1; r->done_n < end;)
        settle(es, r, NULL);
    go_on(es, r, 2);
}

/* Tries again after a while: a table is locked, say. */
static void failed(struct entities *es, struct tables_reader *r)
{
    uint32_t window = r->window;
    if (tables_in__may_tell(es, &kind_of(es, r)->slow_told_ns))
        log_add(es->fx, RUNTIME_WARN, "cannot read the tables of a kind", "kind",
                es->kinds->all[r->kind].def->name, "why", r->slot.request.errmsg, NULL);
    batch_size__cut(es, &window, r->slot.sent_ns, &r->keys_max);
    slot_failed(es->fx, &r->slot);
    give_back(es, r);
}

static void done(void *owner, struct store_slot *slot)
{
    struct entities *es = owner;
    struct tables_reader *r = LIST_ENTRY(slot, struct tables_reader, slot);
    const struct store_tables_read *read = &slot->request.u.tables_read;
    if (slot->request.error != 0) {
        (batch_size__is_refused(&slot->request) ? refused : failed)(es, r);
        return;
    }
    slot_worked(slot);
    batch_size__grow(es, slot->sent_ns, &r->keys_max, es->self->config.load_keys_max);
    kind_of(es, r)->asks = false;
    es->kinds->all[r->kind].map_without_in = read->reads ? 0 : read->revision;
    kind_of(es, r)->revision = read->revision;
    kind_of(es, r)->writes = read->writes;
    kind_of(es, r)->takes = read->takes;
    r->sound = r->came = true;
    es->maps->came_n++;
    settle_some(es, r);
}

/* ---- the part ---- */

uint64_t tables_in__next_ns(const struct entities *es)
{
    if (!es->maps->in->used || es->self->phase != RUNTIME_SERVING)
        return UINT64_MAX;
    uint64_t next = tables_follow__next_ns(es);
    for (size_t i = 0; i < readers_n(es); i++) {
        const struct tables_reader *r = reader_at(es, i);
        uint64_t free_ns = slot_next_ns(es->fx, &r->slot, has_work(es, r));
        next = free_ns < next ? free_ns : next;
        if (!list_is_empty(&r->paused) && r->paused_ns < next)
            next = r->paused_ns;
    }
    return next;
}

bool tables_in__is_out(const struct entities *es)
{
    for (size_t i = 0; i < readers_n(es); i++) {
        if (reader_at(es, i)->slot.out || reader_at(es, i)->came)
            return true;
    }
    return tables_follow__is_out(es);
}

int tables_in__init(struct entities *es)
{
    struct tables_in *in = arena_calloc(es->self->arena, 1, sizeof *in);
    if (in == NULL)
        return TROUPE_ENOMEM;
    in->kinds = arena_calloc(es->self->arena, es->kinds->max + 1, sizeof *in->kinds);
    if (in->kinds == NULL)
        return TROUPE_ENOMEM;
    es->maps->in = in;
    for (size_t i = 0; i < es->kinds->max * 2; i++) {
        struct tables_reader *r = reader_at(es, i);
        slot_init(&r->slot, done, es);
        arena_init(&r->names, 0, 0);
        list_init(&r->queue);
        list_init(&r->paused);
        r->kind = (uint8_t)(i / 2);
        r->again = i % 2 == 1;
        r->keys_max = es->self->config.load_keys_max;
    }
    return tables_follow__init(es);
}

void tables_in__close(struct entities *es)
{
    if (es->maps->in == NULL)
        return;
    for (size_t i = 0; i < es->kinds->max * 2; i++) {
        arena_close(&reader_at(es, i)->slot.arena);
        arena_close(&reader_at(es, i)->names);
    }
    tables_follow__close(es);
}
