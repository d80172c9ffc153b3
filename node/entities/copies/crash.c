/* An entity crashes of which a record has left for a backup. That record may have been confirmed,
 * and may reach the store at any time; so the entity goes back to it, and not to its saved row. It
 * stays CRASHED, and counts as changed, until the record is saved. Then it is loaded as after any
 * crash, and counts on above the record's version. */
#include "node/entities/copies/copies_impl.h"
#include "node/entities/copies/trail.h"
#include "node/rescue/rescue.h"
#include "node/rescue/window.h"

/* Returns the last record sent, with the whole window. Returns no bytes if out of memory. */
static struct troupe_bytes sent_record(const struct copy *c, struct arena *arena)
{
    struct record record;
    record_chain_read(&c->chain, c->record, &record);
    return window_fold(&record, arena);
}

void copies__outlive(struct entities *es, struct entity *e)
{
    struct copy *c = e->copy;
    if (c->offered == 0) {
        copies__free(es, e);
        return;
    }
    list_remove(&c->link);
    c->wanted = c->copied = c->due = 0;
    c->crashed = true;
    struct arena arena;
    arena_init(&arena, 0, 0);
    trail__keep(es, e, sent_record(c, &arena));
    arena_close(&arena);
}

bool copies__save_record(struct entities *es, struct entity *e)
{
    INVARIANT(e->phase == ENTITY_CRASHED && e->saving == 0 && e->saved == 0);
    es->dirty_n -= !entity__is_clean(e);
    e->version = e->durable = copies__offered(e);
    if (entity__is_clean(e)) {
        locked__over(es, e);
        trail__forget(es, e, false);
        return false;
    }
    es->dirty_n++;
    if (e->dirty_ns == 0)
        e->dirty_ns = es->fx->now.mono_ns;
    save__enqueue(es, e);
    return true;
}

int copies__row(struct entities *es, struct entity *e, struct arena *arena, struct store_row *row)
{
    struct troupe_bytes bytes = sent_record(e->copy, arena);
    struct record r;
    if (bytes.data == NULL)
        return TROUPE_ENOMEM;
    size_t len = record_read(bytes, &r);
    INVARIANT(len == bytes.len && r.version == e->version);
    *row = rescue_row(&r);
    row->data = e;
    /* The key must outlive the arena: a row that moves to another batch keeps it as it is. */
    row->key.kind = es->kinds->all[e->kind].name;
    row->key.id = troupe_bytes(e->id, e->id_len);
    row->epoch = es->ownership->entries[r.pid].epoch;
    row->wake.due_ms = r.wake.due_ms; /* this save applies the entries itself */
    row->wake.changed = true;
    return 0;
}

/* The backup would take the entity's next records for older ones, so they get higher numbers. */
void copies__refused(struct entities *es, struct entity *e, uint64_t version)
{
    if (e->phase != ENTITY_CRASHED || copies__offered(e) != version)
        return;
    uint32_t pid = entity__pid(es, e);
    versions__lose(es, pid, es->ownership->entries[pid].kept, version);
    e->unsure = true;
    copies__free(es, e);
}

/* A failover can take a row back behind a record that a backup still has. If the entity is loaded
 * then, its next commits must be newer than that record, or the backup would write over them. */
void copies__failed_over(struct entities *es, uint32_t pid)
{
    if (es->copies == NULL)
        return;
    const struct copy_partition *p = &es->copies->partitions[pid];
    versions__lose(es, pid, p->left_epoch, p->left_version);
}

void copies__left(struct entities *es, const struct entity *e)
{
    uint32_t pid = entity__pid(es, e);
    struct copy_partition *p = &es->copies->partitions[pid];
    uint64_t epoch = es->ownership->entries[pid].epoch;
    if (p->left_epoch != epoch || e->version > p->left_version)
        p->left_version = e->version;
    p->left_epoch = epoch;
}
