/* See purge.h. */
#include "node/ops/entity/purge.h"

#include <stdlib.h>

#include "inventory.pb-c.h"
#include "node/collections/entity/entries.h"
#include "node/entities/persist/check.h"
#include "node/kinds/failures.h"
#include "node/kinds/policy_record.h"
#include "node/transactions/entity/locks.h"
#include "proto/unpack.h"

enum {
    PURGES_MAX = 8, /* under way */
    LOOK_AGAIN_MS = 20,
    REAP_AGAIN_MS = 50, /* after an error, or while another node deletes the entries */
    DOUBT_MS = 15000,   /* three times what the store gives a statement */
};

struct purge {
    struct store_slot slot;
    struct message *m;       /* NULL: nobody waits for the answer any more */
    struct entity *e;        /* it stands for what is being removed */
    uint64_t doubt_until_ns; /* the store may still do it until then; 0: it has said what it did */
    uint64_t wake_ns;        /* when purge__tick has work; 0: never */
    struct store_purge gone; /* the result, since REAP reuses the slot */
    uint64_t hash;
    uint8_t kind, id_len;
    uint8_t id[NAME_ID_BYTES_MAX];
    bool in_memory;
};

/* ---- the call ---- */

static void forget(struct message *m)
{
    struct purge *p = m->kept_in;
    INVARIANT(p->m == m);
    p->m = NULL;
    m->waiter = NULL;
}

static const struct waiter waiter = {.let_go = forget, .what = KEPT_FOR_STORE};

static void answer(struct entities *es, const struct purge *p, struct message *m)
{
    const struct store_purge *gone = &p->gone;
    Troupe__Rpc__Purge out = TROUPE__RPC__PURGE__INIT;
    if (gone->found) {
        out.saved = true;
        out.deleted = gone->deleted;
        out.version = gone->was.version;
        out.state_bytes = gone->was.state_bytes;
        out.ids_bytes = gone->was.dedup_bytes;
        out.plans_bytes = gone->was.plans_bytes;
    }
    out.reminders = gone->wake.reminders_n;
    out.messages = gone->wake.sends_n;
    out.parked = gone->wake.parked_n;
    out.collections = gone->collections_n;
    out.blamed = gone->blamed;
    out.in_memory = p->in_memory;
    request_finish_packed(es->calls, m, pack_message(m->request->arena, &out.base));
}

static void tell(struct entities *es, const struct purge *p, struct message *m)
{
    const struct store_request *request = &p->slot.request;
    forget(m);
    if (request->error == TROUPE_EOUTCOME)
        message_refuse(es->calls, m, TROUPE_UNKNOWN,
                       "the outcome of the purge is unknown (%s); the store may still apply it. "
                       "Calls to the entity wait for %d s: purge it again after that",
                       request->errmsg, DOUBT_MS / 1000);
    else if (request->error != 0)
        message_refuse(es->calls, m, TROUPE_UNAVAILABLE, "the store removed nothing: %s",
                       request->errmsg);
    else if (request->u.purge.fenced)
        message_refuse(es->calls, m, TROUPE_UNAVAILABLE,
                       "nothing was removed: the entity moved to another node. Purge it again");
    else
        answer(es, p, m);
}

/* ---- entries ---- */

/* Returns when to tell the caller that entries are left. A plain timeout would not say that the
 * entity is gone. */
static uint64_t give_up_ns(const struct message *m)
{
    return m->request->deadline_ns - m->request->rpc->timeout_ms * NS_PER_MS / 10;
}

/* Deletes more of the partition's dropped entries, or leaves them to node/ops/reap.c. They include
 * those that the entity dropped before the purge, which no longer have its name. */
static void reap(struct entities *es, struct purge *p)
{
    struct message *m = p->m;
    p->wake_ns = 0;
    if (m == NULL)
        return;
    if (es->fx->now.mono_ns >= give_up_ns(m) || es->self->phase >= RUNTIME_STOPPING) {
        forget(m);
        message_refuse(
            es->calls, m, TROUPE_UNKNOWN,
            "the entity is purged, but some of its entries may still be in the database. "
            "The nodes keep deleting them; purge it again to wait for that");
        return;
    }
    p->wake_ns = give_up_ns(m);
    if (p->slot.out)
        return;
    arena_reset(&p->slot.arena);
    p->slot.request.u.reap = (struct store_reap){
        .limit = STORE_REAP_MAX, .for_purge = true, .partition_id = p->gone.key.partition_id};
    slot_submit(es->fx, &p->slot, STORE_REAP);
}

static void reaped(struct entities *es, struct purge *p)
{
    const struct store_request *request = &p->slot.request;
    struct message *m = p->m;
    size_t removed_n = request->error == 0 ? request->u.reap.removed_n : 0;
    if (removed_n > 0 && entries__node(es) != NULL)
        es->entries->figures.reaped += removed_n;
    p->wake_ns = 0;
    if (m == NULL)
        return;
    if (request->error == 0 && !request->u.reap.more) {
        forget(m);
        answer(es, p, m);
    } else if (removed_n > 0) {
        reap(es, p);
    } else {
        p->wake_ns = es->fx->now.mono_ns + REAP_AGAIN_MS * NS_PER_MS;
    }
}

static bool may_leave_entries(const struct entities *es, const struct purge *p)
{
    return p->slot.request.error == 0 && !p->gone.fenced &&
           (p->gone.collections_n > 0 || kinds_has_mark(es->kinds, MARK_ENTRIES));
}

/* ---- the entity ---- */

/* Frees the entity as if it had never been there. What has waited for it looks for it anew. */
static void let_go(struct entities *es, struct entity *e)
{
    entity__end_io(e);
    if (e->phase == ENTITY_DROPPED) {
        entity__free(es, e);
        return;
    }
    mailbox__return(es, e);
    entity__remove(es, e);
}

/* ---- what must not be loaded yet ---- */

/* Whether the store may still remove the entity: under a later epoch it does not. */
static bool may_remove(const struct entities *es, const struct purge *p, uint64_t hash,
                       uint8_t kind, struct troupe_bytes id)
{
    const struct store_purge *request = &p->slot.request.u.purge;
    return (p->slot.out || p->doubt_until_ns != 0) && p->slot.request.op == STORE_PURGE &&
           p->hash == hash && p->kind == kind &&
           troupe_bytes_equal(troupe_bytes(p->id, p->id_len), id) &&
           request->epoch == es->ownership->entries[request->key.partition_id].epoch;
}

bool purge__holds(const struct entities *es, const struct entity *e)
{
    for (int i = 0; i < PURGES_MAX; i++) {
        if (may_remove(es, &es->admin->purges[i], e->hash, e->kind, troupe_bytes(e->id, e->id_len)))
            return true;
    }
    return false;
}

/* Ends the purge, and loads the entity if somebody has called it meanwhile. */
static void release(struct entities *es, struct purge *p)
{
    const struct table *t = &es->partitions[p->slot.request.u.purge.key.partition_id];
    struct entity *e = table_find(t, p->hash, p->kind, troupe_bytes(p->id, p->id_len));
    p->doubt_until_ns = p->wake_ns = 0;
    if (e != NULL && e->phase == ENTITY_LOADING && e->io == IO_NONE)
        entity__load(es, e);
}

void purge__tick(struct entities *es)
{
    for (int i = 0; i < PURGES_MAX; i++) {
        struct purge *p = &es->admin->purges[i];
        if (p->wake_ns == 0 || es->fx->now.mono_ns < p->wake_ns)
            continue;
        if (p->doubt_until_ns != 0)
            release(es, p);
        else
            reap(es, p);
    }
}

uint64_t purge__next_ns(const struct entities *es)
{
    uint64_t next = UINT64_MAX;
    for (int i = 0; i < PURGES_MAX; i++) {
        uint64_t until = es->admin->purges[i].wake_ns;
        next = until != 0 && until < next ? until : next;
    }
    return next;
}

uint32_t purge_left_ms(const struct entities *es, const struct message *m)
{
    for (int i = 0; i < PURGES_MAX; i++) {
        const struct purge *p = &es->admin->purges[i];
        if (p->doubt_until_ns > es->fx->now.mono_ns &&
            may_remove(es, p, m->hash, m->kind, message_id(m)))
            return (uint32_t)((p->doubt_until_ns - es->fx->now.mono_ns) / NS_PER_MS) + 1;
    }
    return 0;
}

/* ---- the store has answered ---- */

static void purged(struct entities *es, struct purge *p)
{
    struct store_slot *slot = &p->slot;
    p->gone = slot->request.u.purge;
    if (slot->request.error == 0 && !p->gone.fenced && p->gone.found)
        check__confirmed(es, p->kind,
                         &(struct store_row){.key = p->gone.key,
                                             .epoch = p->gone.epoch,
                                             .version = p->gone.was.version},
                         true);
    failures_forget(es->kinds->failures, es->kinds->all[p->e->kind].name,
                    troupe_bytes(p->e->id, p->e->id_len));
    let_go(es, p->e);
    p->e = NULL;
    if (slot->request.error == TROUPE_EOUTCOME) {
        p->doubt_until_ns = p->wake_ns = entities__note_doubt(es) + DOUBT_MS * NS_PER_MS;
    } else {
        release(es, p);
    }
    arena_reset(&slot->arena);
    if (may_leave_entries(es, p))
        reap(es, p);
    else if (p->m != NULL)
        tell(es, p, p->m);
}

static void done(void *owner, struct store_slot *slot)
{
    struct purge *p = LIST_ENTRY(slot, struct purge, slot);
    if (slot->request.op == STORE_REAP)
        reaped(owner, p);
    else
        purged(owner, p);
}

/* ---- beginning ---- */

static struct purge *free_purge(struct entities *es)
{
    for (int i = 0; i < PURGES_MAX; i++) {
        if (!es->admin->purges[i].slot.out && es->admin->purges[i].wake_ns == 0)
            return &es->admin->purges[i];
    }
    return NULL;
}

static bool may_free_id(const struct entities *es, const struct message *m)
{
    ProtobufCMessage *request;
    return !policy_is_claimable(es->kinds, &es->kinds->all[m->kind]) ||
           (unpack_message(m->request->arena, &troupe__rpc__purge_request__descriptor,
                           message_payload(m), &request) == 0 &&
            ((const Troupe__Rpc__PurgeRequest *)(const void *)request)->free_id);
}

/* Whether it is refused; or it will come again. */
static bool must_wait(struct entities *es, struct message *m, struct entity *e)
{
    uint64_t since_ms = (es->fx->now.mono_ns - es->doubt_ns) / NS_PER_MS;
    if (m->type != MESSAGE_REQUEST) {
        message_refuse(es->calls, m, TROUPE_PERMISSION_DENIED, "only operators can purge entities");
        return true;
    }
    if (!may_free_id(es, m)) {
        message_decline(
            es->calls, m, TROUPE_FAILED_PRECONDITION,
            "not purged: a stranger could claim this id, and get roles in any children. "
            "Delete them, then purge it with --free-id or {\"free_id\": true}");
        return true;
    }
    if (es->doubt_ns != 0 && since_ms < DOUBT_MS) {
        message_refuse(es->calls, m, TROUPE_UNAVAILABLE,
                       "nothing was removed: a write from %llu ms ago has an unknown outcome and "
                       "may still be applied. Purge it in %llu s",
                       (unsigned long long)since_ms,
                       (unsigned long long)((DOUBT_MS - since_ms) / 1000 + 1));
        return true;
    }
    unsigned waits = e == NULL ? partition__waits(es, m->partition_id) : entity__waits(es, e);
    if (free_purge(es) != NULL && (waits & input_stopped_by[INPUT_PURGE]) == 0 &&
        (e == NULL || entity__pending(e, PENDING_FOR_PURGE) == 0))
        return false;
    if (e != NULL && e->in_transaction)
        locks_note_purge(e);
    calls_park(es->calls, m);
    calls_retry_at(es->calls, es->fx->now.mono_ns + LOOK_AGAIN_MS * NS_PER_MS);
    return true;
}

static void ask(struct entities *es, struct purge *p, const struct message *m, uint64_t version)
{
    struct troupe_bytes id = message_id(m);
    memcpy(p->id, id.data, id.len);
    p->id_len = (uint8_t)id.len;
    p->hash = m->hash;
    p->kind = m->kind;
    p->slot.request.u.purge =
        (struct store_purge){.name = es->self->config.name,
                             .generation = es->self->generation,
                             .epoch = es->ownership->entries[m->partition_id].epoch,
                             .version = version,
                             .mark_secret = load__mark_secret(es),
                             .key = {.partition_id = m->partition_id,
                                     .kind = es->kinds->all[m->kind].name,
                                     .id = {p->id, id.len}}};
    slot_submit(es->fx, &p->slot, STORE_PURGE);
}

void purge__run(struct entities *es, struct message *m)
{
    struct entity *e =
        table_find(&es->partitions[m->partition_id], m->hash, m->kind, message_id(m));
    if (must_wait(es, m, e))
        return;
    struct purge *p = free_purge(es);
    p->in_memory = e != NULL && !entity__is_blank(e); /* else it was only looked for */
    if (e == NULL)
        e = entity__new(es, m->kind, m->hash, message_id(m));
    if (e == NULL) {
        message_refuse(es->calls, m, TROUPE_RESOURCE_EXHAUSTED, "out of memory: retry later");
        return;
    }
    entity__begin_purge(es, e);
    p->e = e;
    p->m = m;
    m->waiter = &waiter;
    m->kept_in = p;
    ask(es, p, m, versions__lost(es, m->partition_id));
}

/* ---- the part ---- */

int purge__init(struct entities *es)
{
    es->admin->purges = calloc(PURGES_MAX, sizeof *es->admin->purges);
    for (int i = 0; es->admin->purges != NULL && i < PURGES_MAX; i++)
        slot_init(&es->admin->purges[i].slot, done, es);
    return es->admin->purges == NULL ? TROUPE_ENOMEM : 0;
}

/* Entities that were dropped meanwhile are in no table: nobody else knows them. */
void purge__close(struct entities *es)
{
    for (int i = 0; es->admin->purges != NULL && i < PURGES_MAX; i++) {
        struct purge *p = &es->admin->purges[i];
        if (p->e != NULL && p->e->phase == ENTITY_DROPPED)
            entity__free(es, p->e);
        arena_close(&p->slot.arena);
    }
    free(es->admin->purges);
}

bool purge__is_out(const struct entities *es)
{
    for (int i = 0; i < PURGES_MAX; i++) {
        if (es->admin->purges[i].slot.out || es->admin->purges[i].m != NULL)
            return true;
    }
    return false;
}

/* ---- messages for a purged entity ---- */

/* Built-in methods make no entity, and replies and receipts run no handler of one that is new. */
static bool would_bring_back(const struct message *m)
{
    return !method_is_built_in(m->method) && message_is_of_entity(m);
}

static void refuse(struct entities *es, const struct entity *e, struct message *m)
{
    message_decline(es->calls, m, TROUPE_NOT_FOUND,
                    "%s has been purged. For %d days only a client can recreate it",
                    entity__name(es, e), STORE_MARK_DAYS);
}

bool purge__keeps_away(struct entities *es, struct entity *e, const struct store_row *row,
                       bool marked)
{
    entity__set_purged(e, marked && (row == NULL || row->deleted));
    if (!e->purged)
        return false;
    for (struct list *l = e->mailbox.next, *next; l != &e->mailbox; l = next) {
        struct message *m = LIST_ENTRY(l, struct message, link);
        next = l->next;
        if (would_bring_back(m)) {
            message_unlink(es->calls, m);
            refuse(es, e, m);
        }
    }
    if (row == NULL) /* a tombstone is younger than the purge, and may have its own work */
        entity__set_woken(es, e, false);
    return entity__abandon(es, e);
}

bool purge__refuses(struct entities *es, const struct entity *e, struct message *m)
{
    if (e->phase != ENTITY_ACTIVE || !would_bring_back(m))
        return false;
    /* Rows may outlive a purge. They can be read, but a message must not take them. */
    bool takes = e->table_backed &&
                 (es->kinds->all[e->kind].def->methods[m->method].flags & TROUPE_METHOD_READ) == 0;
    if (!takes && (!e->absent || e->transient))
        return false;
    refuse(es, e, m);
    return true;
}
