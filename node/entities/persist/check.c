/* See check.h. */
#include "node/entities/persist/check.h"

#include "node/entities/entities_impl.h"

static bool is_alive(const struct entity *e)
{
    return e != NULL && (e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING);
}

static struct entity *find(const struct entities *es, const struct store_key *key)
{
    uint8_t kind = (uint8_t)(kinds_named(es->kinds, key->kind) - es->kinds->all);
    struct entity *e = table_find(&es->partitions[key->partition_id], name_hash(key->kind, key->id),
                                  kind, key->id);
    return is_alive(e) ? e : NULL;
}

void check__confirmed(struct entities *es, uint8_t kind, const struct store_row *row, bool is_purge)
{
    const struct confirmed_row confirmed = {.epoch = row->epoch,
                                            .version = row->version,
                                            .at_ns = es->fx->now.mono_ns,
                                            .partition_id = row->key.partition_id,
                                            .kind = kind,
                                            .is_purge = is_purge};
    es->check->is_unsure |= !confirmed_add(&es->check->confirmed, &confirmed, row->key.id);
}

/* ---- losses ---- */

static void report(struct entities *es, uint8_t kind, const struct store_key *key)
{
    es->check->lost_n++;
    losses__reverted(es, key);
    publish__notify(es, kind, key->id, TOPIC_RESET);
    /* The stored row may have plans that are due again. */
    UPCALL(es->fx->upcalls, must_wake, key, es->fx->now.wall_ms);
    ownership_note_loss(es->ownership, key->partition_id);
}

void check__revert(struct entities *es, struct entity *e)
{
    const struct store_key key = {entity__partition_id(es, e), es->kinds->all[e->kind].name,
                                  troupe_bytes(e->id, e->id_len)};
    report(es, e->kind, &key);
    versions__lose(es, key.partition_id, es->ownership->entries[key.partition_id].kept, e->version);
    e->acked = false; /* the report covers its unsaved changes too */
    entity__drop(es, e, true);
}

/* ---- the last commits ---- */

enum finding { FOUND, LOST, UNCLEAR };

static bool is_older(uint64_t epoch, uint64_t version, const struct confirmed_row *c)
{
    return epoch != c->epoch ? epoch < c->epoch : version < c->version;
}

/* row and mark: what the store has of the entity, or NULL. */
static enum finding judge(const struct entities *es, const struct confirmed_row *c,
                          const struct store_row *row, const struct store_mark *mark)
{
    /* A sweep can remove a row, and a mark can expire, but both take long. */
    bool is_recent = es->fx->now.mono_ns - c->at_ns < DEDUP_TOMBSTONE_MS * NS_PER_MS;
    if (mark != NULL && mark->epoch > c->epoch)
        return is_recent && mark->version < c->version ? LOST : UNCLEAR;
    if (mark != NULL && !is_older(mark->epoch, mark->version, c))
        return c->is_purge ? FOUND : UNCLEAR;
    if (row != NULL && is_older(row->epoch, row->version, c))
        return LOST;
    if (row != NULL && row->epoch == c->epoch)
        return c->is_purge ? LOST : FOUND;
    /* A later owner may have built on an older row. */
    return is_recent && (row == NULL || row->version < c->version) ? LOST : UNCLEAR;
}

static void begin_commits(struct entities *es)
{
    struct check *c = es->check;
    if (c->phase == CHECK_IDLE) {
        c->begun_ns = es->fx->now.mono_ns;
        c->lost_n = 0;
    }
    c->phase = CHECK_COMMITS;
    c->is_wanted = false;
    c->is_unsure |= c->changed_ns <= c->gained_ns;
    c->changed_ns = 0;
    confirmed_close(&c->taken);
    c->taken = c->confirmed;
    confirmed_init(&c->confirmed);
    arena_reset(&c->arena);
    c->rows = confirmed_newest(&c->taken, &c->arena, &c->rows_n);
    c->rows_done_n = 0;
    c->is_unsure |= c->rows == NULL;
}

static size_t list_commits(const struct entities *es, struct store_key *keys)
{
    const struct check *c = es->check;
    size_t n = 0;
    for (; n < es->self->config.load_keys_max && c->rows_done_n + n < c->rows_n; n++) {
        const struct confirmed_row *row = c->rows[c->rows_done_n + n];
        keys[n] = (struct store_key){row->partition_id, es->kinds->all[row->kind].name,
                                     troupe_bytes(row->id, row->id_len)};
    }
    return n;
}

static void compare_commit(struct entities *es, const struct store_load *load, size_t i)
{
    const struct confirmed_row *row = es->check->rows[es->check->rows_done_n + i];
    enum finding finding = judge(es, row, load->found[i] ? &load->rows[i] : NULL,
                                 load->marks == NULL ? NULL : load->marks[i]);
    es->check->is_unsure |= finding != FOUND;
    if (finding != LOST) { /* another failover may lose it */
        confirmed_add(&es->check->confirmed, row, load->keys[i].id);
        return;
    }
    struct entity *e = find(es, &load->keys[i]);
    versions__lose(es, row->partition_id, row->epoch, row->version);
    if (e != NULL)
        check__revert(es, e);
    else
        report(es, row->kind, &load->keys[i]);
}

/* ---- the entities in memory ---- */

/* A table-backed entity has no base, and follows its tables automatically. */
static void begin_entities(struct entities *es)
{
    es->check->phase = CHECK_ENTITIES;
    es->check->is_unsure = false;
    es->check->partition_id = 0;
    for (uint32_t partition_id = 0; partition_id < es->self->config.partitions; partition_id++) {
        const struct table *t = &es->partitions[partition_id];
        for (uint32_t i = 0; i < table_slots(t); i++) {
            if (is_alive(t->slots[i]))
                t->slots[i]->unchecked = !t->slots[i]->table_backed;
        }
    }
}

/* The entities may go before the answer comes, so their ids are copied to `ids`. */
static size_t list_entities(struct entities *es, struct store_key *keys, uint8_t *ids)
{
    struct check *c = es->check;
    size_t n = 0;
    for (; c->partition_id < es->self->config.partitions; c->partition_id++) {
        const struct table *t = &es->partitions[c->partition_id];
        for (uint32_t left = table_slots(t); left > 0; left--, c->next_slot++) {
            const struct entity *e = t->slots[c->next_slot & t->mask];
            if (e == NULL || !e->unchecked)
                continue;
            if (n == es->self->config.load_keys_max)
                return n;
            c->bases[n] = entity__base(e);
            keys[n++] = (struct store_key){c->partition_id, es->kinds->all[e->kind].name,
                                           troupe_bytes(memcpy(ids, e->id, e->id_len), e->id_len)};
            ids += e->id_len;
        }
    }
    return n;
}

/* Returns whether another node has had the partition since this one. The entity is then dropped
 * with its partition, and the store has lost nothing. */
static bool is_overtaken(const struct entities *es, const struct store_load *load, size_t i)
{
    const struct ownership_entry *partition = &es->ownership->entries[load->keys[i].partition_id];
    const struct store_mark *mark = load->marks == NULL ? NULL : load->marks[i];
    uint64_t epoch = load->found[i] ? load->rows[i].epoch : mark != NULL ? mark->epoch : 0;
    return !partition->coming && partition->kept != 0 && epoch > partition->kept;
}

/* A row that is ahead of its entity is from before a lost purge. Only a transaction or a change of
 * keeper writes one above the version in memory. */
static void compare_entity(struct entities *es, const struct store_request *request, size_t i)
{
    const struct store_load *load = &request->u.load;
    struct entity *e = find(es, &load->keys[i]);
    if (e == NULL || !e->unchecked)
        return;
    e->unchecked = false;
    if (request->error != 0) {
        save__check(es, e);
        return;
    }
    if (is_overtaken(es, load, i))
        return;
    uint64_t stored = load->found[i] ? load->rows[i].version : 0;
    if (store_lacks_base(es->check->bases[i], load->found[i], stored) ||
        (stored > e->version && !e->in_transaction && e->io == IO_NONE))
        check__revert(es, e);
}

/* ---- requests ---- */

static void end(struct entities *es)
{
    struct check *c = es->check;
    char lost[LOG_NUMBER_BYTES], ms[LOG_NUMBER_BYTES];
    c->phase = CHECK_IDLE;
    confirmed_close(&c->taken);
    confirmed_init(&c->taken);
    arena_reset(&c->arena);
    arena_reset(&c->slot.arena);
    log_number(ms, (es->fx->now.mono_ns - c->begun_ns) / NS_PER_MS);
    if (c->lost_n == 0) {
        log_add(es->fx, RUNTIME_INFO, "checked the database: found no lost commit", "ms", ms, NULL);
        return;
    }
    log_add(es->fx, RUNTIME_ERROR,
            "the database has lost commits: their entities have returned to the stored state",
            "entities", log_number(lost, c->lost_n), "ms", ms, NULL);
    /* Any reply that is still here may depend on one of them. */
    for (uint32_t partition_id = 0; partition_id < es->self->config.partitions; partition_id++)
        ownership_note_loss(es->ownership, partition_id);
}

/* Asks for the next rows, or else moves to the next phase. */
static void advance(struct entities *es)
{
    struct check *c = es->check;
    size_t most = es->self->config.load_keys_max;
    arena_reset(&c->slot.arena);
    struct store_key *keys = arena_alloc(&c->slot.arena, most * sizeof *keys);
    uint8_t *ids = arena_alloc(&c->slot.arena, most * NAME_ID_BYTES_MAX);
    c->bases = arena_alloc(&c->slot.arena, most * sizeof *c->bases);
    if (keys == NULL || ids == NULL || c->bases == NULL) {
        slot_failed(es->fx, &c->slot);
        return;
    }
    size_t n = c->phase == CHECK_COMMITS ? list_commits(es, keys) : list_entities(es, keys, ids);
    if (n > 0) {
        c->slot.request.u.load = (struct store_load){
            .keys = keys, .keys_n = n, .mark_secret = load__mark_secret(es), .bare = true};
        slot_submit(es->fx, &c->slot, STORE_LOAD);
    } else if (c->is_wanted) {
        c->is_unsure = true; /* the answers so far may be from the server before */
        begin_commits(es);
    } else if (c->phase == CHECK_COMMITS && c->is_unsure) {
        begin_entities(es);
    } else {
        end(es);
    }
}

void check__tick(struct entities *es)
{
    while (es->check->phase != CHECK_IDLE && slot_is_free(es->fx, &es->check->slot))
        advance(es);
}

/* A request that the store refuses, as for a damaged page, must not keep the node from serving. Its
 * entities are checked by their saves instead. */
static void answered(void *owner, struct store_slot *slot)
{
    struct entities *es = owner;
    struct check *c = es->check;
    const struct store_request *request = &slot->request;
    const struct store_load *load = &request->u.load;
    if (request->error != 0 && !batch_size__is_refused(request)) {
        slot_failed(es->fx, slot);
        c->partition_id = load->keys[0].partition_id;
        return;
    }
    slot_worked(slot);
    c->is_unsure |= request->error != 0 && c->phase == CHECK_COMMITS;
    for (size_t i = 0; i < load->keys_n; i++) {
        if (c->phase == CHECK_ENTITIES)
            compare_entity(es, request, i);
        else if (request->error == 0)
            compare_commit(es, load, i);
    }
    c->rows_done_n += load->keys_n;
    check__tick(es);
}

void entities_failed_over(struct entities *es)
{
    for (uint32_t partition_id = 0; partition_id < es->self->config.partitions; partition_id++) {
        const struct table *t = &es->partitions[partition_id];
        for (uint32_t i = 0; i < table_slots(t); i++) {
            if (is_alive(t->slots[i]))
                entity__failed_over(es, t->slots[i]);
        }
    }
    es->check->is_wanted = true;
    if (es->check->phase == CHECK_IDLE)
        begin_commits(es);
    check__tick(es);
}

/* A commit that has not changed the version can be lost without a trace. */
void entity__failed_over(struct entities *es, struct entity *e)
{
    e->given = 0;
    if (!entity__postpones(e, AFTER_LOCK_FAILOVER))
        planning__failed_over(es, e);
}

bool entities_are_checking(const struct entities *es)
{
    return es->check->phase != CHECK_IDLE;
}

uint64_t check__next_ns(const struct entities *es)
{
    return slot_next_ns(es->fx, &es->check->slot, entities_are_checking(es));
}

int check__init(struct entities *es)
{
    struct check *c = es->check = calloc(1, sizeof *c);
    if (c == NULL)
        return TROUPE_ENOMEM;
    confirmed_init(&c->confirmed);
    confirmed_init(&c->taken);
    arena_init(&c->arena, 0, 0);
    slot_init(&c->slot, answered, es);
    return 0;
}

void check__close(struct entities *es)
{
    struct check *c = es->check;
    if (c == NULL)
        return;
    confirmed_close(&c->confirmed);
    confirmed_close(&c->taken);
    arena_close(&c->arena);
    arena_close(&c->slot.arena);
    free(c);
}
