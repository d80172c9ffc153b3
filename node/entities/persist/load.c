/* Batched loads: entities that are to start gather in a queue, and each flush asks the store for as
 * many at once as a load may have. While the store fails, they stay in the queue and their calls
 * wait for their deadlines.
 *
 * A load belongs to the epochs at which its partitions were ours when it was sent. Its answer may
 * come after a partition was lost and won again, and another node have written in between; or after
 * the store has failed over, and tell of what is no more. Such a row is not used: it is asked for
 * again.
 *
 * A row that the store cannot read, as on a damaged page, spoils its load. So the load is asked for
 * by halves (batch_size.c) until that row stands alone. Its entity is left alone for a while. */
#include <stdlib.h>

#include "node/entities/entities_impl.h"

/* Entities that were dropped meanwhile are in no table: nobody else knows them. */
static void load_free_dropped(struct entities *es, const struct load_batch *b)
{
    for (uint32_t i = b->done_n; b->used && i < b->keys_n; i++) {
        if (b->entities[i]->phase == ENTITY_DROPPED)
            entity__free(es, b->entities[i]);
    }
}

void load__close(struct entities *es)
{
    for (uint32_t i = 0; es->loads != NULL && i < es->self->config.loads_in_flight_max; i++) {
        load_free_dropped(es, &es->loads[i]);
        arena_close(&es->loads[i].arena);
        free(es->loads[i].keys);
        free(es->loads[i].epochs);
        free(es->loads[i].entities);
    }
    free(es->loads);
}

/* A purge may still remove it: it waits outside of the queue until that is over. */
static bool load_is_held(struct entities *es, struct entity *e)
{
    if (!purge__holds(es, e))
        return false;
    if (e->warm) { /* nobody waits for it */
        warm__loaded(es, e, NULL);
        entity__abandon(es, e);
    }
    return true;
}

/* Up to a batch of entities out of the queue. Those whose partition is not ours at present wait
 * outside of it until it is won again or dropped. */
static uint32_t load_fill(struct entities *es, struct load_batch *b)
{
    uint32_t n = 0;
    struct entity *e;
    while (n < es->load_batch_size && (e = entity__pop(&es->load_queue)) != NULL) {
        INVARIANT(e->phase == ENTITY_LOADING && e->io == IO_NONE && e->saving == 0);
        uint32_t partition_id = entity__partition_id(es, e);
        if (entity__abandon(es, e) || !ownership_is_owned(es->ownership, partition_id) ||
            load_is_held(es, e))
            continue;
        e->io = IO_LOAD;
        b->entities[n] = e;
        b->epochs[n] = es->ownership->entries[partition_id].epoch;
        b->keys[n] = (struct store_key){.partition_id = partition_id,
                                        .kind = es->kinds->all[e->kind].name,
                                        .id = {e->id, e->id_len}};
        n++;
    }
    return n;
}

uint64_t load__mark_secret(const struct entities *es)
{
    return name_text_hash(troupe_bytes_of(es->self->cluster_uid));
}

/* Asks for what is not settled yet, or the first part of it. */
static void load_send(struct entities *es, struct load_batch *b, uint32_t part_n)
{
    INVARIANT(b->used && !b->came && part_n > 0 && b->done_n + part_n <= b->keys_n);
    b->from = b->done_n;
    b->part_n = part_n;
    b->sent_ns = es->fx->now.mono_ns;
    arena_reset(&b->arena);
    b->request = (struct store_request){.data = es, .op = STORE_LOAD, .arena = &b->arena};
    b->request.u.load = (struct store_load){
        .keys = b->keys + b->from, .keys_n = part_n, .mark_secret = load__mark_secret(es)};
    for (uint32_t i = 0; es->kinds->maps_n > 0 && i < part_n; i++)
        b->request.u.load.mapped |= es->kinds->all[b->entities[b->from + i]->kind].map != 0;
    effects_submit(es->fx, &b->request, &b->callback);
}

void load__flush(struct entities *es)
{
    tables_in__flush(es);
    if (es->self->phase != RUNTIME_SERVING || es->fx->now.mono_ns < es->load_retry_ns)
        return;
    for (uint32_t i = 0;
         i < es->self->config.loads_in_flight_max && !list_is_empty(&es->load_queue); i++) {
        struct load_batch *b = &es->loads[i];
        if (b->used || (b->keys_n = load_fill(es, b)) == 0)
            continue;
        b->used = true;
        b->done_n = b->refused_n = 0;
        load_send(es, b, b->keys_n);
    }
}

uint64_t load__next_ns(const struct entities *es)
{
    bool waits = !list_is_empty(&es->load_queue) && es->load_retry_ns > es->fx->now.mono_ns;
    return waits ? es->load_retry_ns : UINT64_MAX;
}

bool load__is_out(const struct entities *es)
{
    for (uint32_t i = 0; i < es->self->config.loads_in_flight_max; i++) {
        if (es->loads[i].used)
            return true;
    }
    return false;
}

bool load_is_wanted(const struct entities *es)
{
    return load__is_out(es) || !list_is_empty(&es->load_queue);
}

uint64_t load_sent_ns(const struct entities *es)
{
    uint64_t oldest = 0;
    for (uint32_t i = 0; i < es->self->config.loads_in_flight_max; i++) {
        const struct load_batch *b = &es->loads[i];
        if (b->used && !b->came && (oldest == 0 || b->sent_ns < oldest))
            oldest = b->sent_ns;
    }
    return oldest;
}

bool load__has_room(const struct entities *es)
{
    uint32_t free_n = 0;
    for (uint32_t i = 0; i < es->self->config.loads_in_flight_max; i++)
        free_n += !es->loads[i].used;
    return list_is_empty(&es->load_queue) && es->fx->now.mono_ns >= es->load_retry_ns &&
           (free_n > 1 || free_n == es->self->config.loads_in_flight_max);
}

/* Puts what is not settled back into the queue. */
static void load_return(struct entities *es, struct load_batch *b)
{
    b->used = false;
    for (; b->done_n < b->keys_n; b->done_n++) {
        struct entity *e = b->entities[b->done_n];
        e->io = IO_NONE;
        if (e->warm)
            warm__load_failed(es, e);
        if (e->phase == ENTITY_DROPPED)
            entity__free(es, e);
        else
            entity__load(es, e);
    }
}

/* Tries again after a while: the store did not answer. */
static void load_failed(struct entities *es, struct load_batch *b)
{
    es->load_retry_ns = es->fx->now.mono_ns + effects_backoff(es->fx, es->load_failures++);
    load_return(es, b);
}

/* Goes on with what is left of the batch, if there is something. Bad rows may lie side by side, so
 * it takes twice as many as before, not all. */
static void load_go_on(struct entities *es, struct load_batch *b)
{
    uint32_t left = b->keys_n - b->done_n;
    if (left == 0)
        b->used = false;
    else if (es->self->phase == RUNTIME_SERVING)
        load_send(es, b, left / 2 < b->part_n ? left : b->part_n * 2);
    else
        load_return(es, b);
}

/* Back into the queue; what waits for it waits on. Or it goes, if nothing does. */
static void load_again(struct entities *es, struct entity *e)
{
    if (e->warm)
        warm__load_failed(es, e);
    if (!entity__abandon(es, e))
        entity__load(es, e);
}

/* blame: what is held against it, or NULL. */
static void loaded(struct entities *es, struct entity *e, const struct store_row *row,
                   const struct store_blame *blame, const struct store_mark *mark)
{
    bool good = !e->warm || warm__loaded(es, e, row);
    if (blame != NULL && e->warm) /* not for nobody */
        e->warm = good = false;
    if (e->phase == ENTITY_DROPPED) {
        entity__free(es, e);
        return;
    }
    entity__forget_blame(e);
    if (!good && entity__abandon(es, e))
        return;
    rows_warning__update(e, row == NULL ? NULL : row->behind);
    if (tables_in__takes(es, e, row, blame, mark) || purge__keeps_away(es, e, row, mark != NULL))
        return;
    if (mark != NULL && entity__extra(e) != NULL)
        e->extra->purged_ms = mark->at_ms;
    bool marked =
        mark != NULL && mark->epoch >= es->ownership->entries[entity__partition_id(es, e)].epoch;
    if (blame == NULL || !blame__holds(es, e, blame))
        entity__start(es, e, row, marked ? mark->version : 0);
}

/* Settles the first entity that is left of the batch: the store cannot read its row. */
static void row_refused(struct entities *es, struct load_batch *b)
{
    struct entity *e = b->entities[b->done_n++];
    e->io = IO_NONE;
    if (e->warm)
        warm__loaded(es, e, NULL); /* once is enough */
    if (e->phase == ENTITY_DROPPED)
        entity__free(es, e);
    else if (!entity__abandon(es, e))
        entity__unread(es, e, b->request.errmsg);
}

/* Looks for the row that the store cannot read. If it refuses one after the other, that is no row's
 * fault, and there is no hurry. */
static void load_refused(struct entities *es, struct load_batch *b)
{
    uint32_t part_n = b->part_n;
    if (es->self->phase == RUNTIME_SERVING &&
        batch_size__cut(es, &part_n, b->sent_ns, &es->load_batch_size)) {
        load_send(es, b, part_n);
        return;
    }
    if (b->part_n == 1)
        row_refused(es, b);
    if (++b->refused_n < PART_REFUSED_MAX)
        load_go_on(es, b);
    else
        load_failed(es, b);
}

/* Starts entities whose rows have come, as many as the turn has time for. */
static void start_some(struct entities *es, struct load_batch *b)
{
    const struct store_load *load = &b->request.u.load;
    uint32_t end = b->from + b->part_n;
    while (b->done_n < end && turn_has_time(&es->fx->turn, TURN_STARTS, 1)) {
        uint32_t at = b->done_n++, i = at - b->from;
        struct entity *e = b->entities[at];
        e->io = IO_NONE;
        es->rows_loaded_n += load->found[i];
        bool stands = es->self->phase == RUNTIME_SERVING &&
                      ownership_is_owned(es->ownership, b->keys[at].partition_id) &&
                      partition__stood(es, b->keys[at].partition_id, b->epochs[at], b->sent_ns);
        if (e->phase != ENTITY_DROPPED && !stands)
            load_again(es, e);
        else
            loaded(es, e, load->found[i] ? &load->rows[i] : NULL,
                   load->blames == NULL ? NULL : load->blames[i],
                   load->marks == NULL ? NULL : load->marks[i]);
    }
    if (b->done_n < end)
        return;
    b->came = false;
    es->loads_came_n--;
    load_go_on(es, b);
}

void load__go_on(struct entities *es)
{
    for (uint32_t i = 0; es->loads_came_n > 0 && i < es->self->config.loads_in_flight_max; i++) {
        if (es->loads[i].came)
            start_some(es, &es->loads[i]);
    }
}

/* Smaller loads may do better if this one was too large, or one of its rows ends the server. */
static void ask_for_less(struct entities *es, const struct load_batch *b)
{
    uint32_t part_n = b->part_n;
    bool again = es->load_failures >= PART_FAILURES_MAX;
    if ((again || batch_size__was_slow(es, b->sent_ns)) &&
        batch_size__cut(es, &part_n, b->sent_ns, &es->load_batch_size) &&
        part_n < es->load_batch_size)
        es->load_batch_size = part_n;
}

static void done(void *owner, struct store_request *request)
{
    struct entities *es = owner;
    struct load_batch *b = LIST_ENTRY(request, struct load_batch, request);
    INVARIANT(b->used && !b->came);
    if (request->error != 0 && batch_size__is_refused(request)) {
        load_refused(es, b);
    } else if (request->error != 0) {
        ask_for_less(es, b);
        load_failed(es, b);
    } else {
        es->load_failures = 0;
        es->load_retry_ns = 0;
        batch_size__grow(es, b->sent_ns, &es->load_batch_size, es->self->config.load_keys_max);
        b->refused_n = 0;
        b->came = true;
        es->loads_came_n++;
        start_some(es, b);
    }
}

int load__init(struct entities *es)
{
    uint32_t n = es->self->config.loads_in_flight_max, keys = es->self->config.load_keys_max;
    es->load_batch_size = keys;
    es->loads = calloc(n, sizeof *es->loads);
    if (es->loads == NULL)
        return TROUPE_ENOMEM;
    for (uint32_t i = 0; i < n; i++) {
        struct load_batch *b = &es->loads[i];
        arena_init(&b->arena, 256 << 10, 0);
        b->callback = (struct store_callback){.done = done, .owner = es};
        b->keys = calloc(keys, sizeof *b->keys);
        b->epochs = calloc(keys, sizeof *b->epochs);
        b->entities = calloc(keys, sizeof *b->entities);
        if (b->keys == NULL || b->epochs == NULL || b->entities == NULL)
            return TROUPE_ENOMEM;
    }
    return 0;
}
