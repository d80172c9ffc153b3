/* A message has come to where its entity lives: it is run, or waits in the entity's mailbox, which
 * is started for it if it must be. */
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/entities_impl.h"

static struct entity *entity_for(struct entities *es, struct message *m)
{
    struct entity *e =
        table_find(&es->partitions[m->partition_id], m->hash, m->kind, message_id(m));
    if (e != NULL)
        return e;
    if (m->type == MESSAGE_REPLY || (m->type == MESSAGE_CAST && m->sent)) { /* who cares is gone */
        letter_free(letter_of(m));
        return NULL;
    }
    /* The sender of a durable send cannot be stopped until that is executed. A node that is full of
     * such senders would stay so for ever if it refused their receivers. These have a limit of
     * their own, as they may be entities that cannot be stopped either. */
    if (m->sent ? evict__is_overfull(es) : evict__is_full(es)) {
        evict__refuse(es, m);
        return NULL;
    }
    e = entity__new(es, m->kind, m->hash, message_id(m));
    if (e == NULL)
        message_shed(es->calls, m, "the node is out of memory: retry later");
    else
        e->stop_idle = method_has(m->method, BUILT_IN_VISITS);
    return e;
}

static void refuse(struct entities *es, const struct entity *e, struct message *m)
{
    uint64_t left_ns = e->extra->quarantined_until_ns - es->fx->now.mono_ns;
    if (e->extra->blame != NULL)
        blame__refuse(es, e, m);
    else if (e->extra->unread)
        message_decline(es->calls, m, TROUPE_UNAVAILABLE,
                        "the database cannot read the row of %s: %s. Next attempt in %llu ms",
                        entity__name(es, e), e->extra->crash_text,
                        (unsigned long long)(left_ns / NS_PER_MS + 1));
    else if (e->extra->damaged)
        message_refuse_as(es->calls, m, TROUPE_DATA_LOSS, MAY_HAVE_RUN(FAULT),
                          "%s cannot start from its saved state: %s. Nothing is overwritten",
                          entity__name(es, e), e->extra->crash_text);
    else
        message_refuse_as(es->calls, m, TROUPE_UNAVAILABLE, MAY_HAVE_RUN(FAULT),
                          "%s crashed too often (last: %s): it is quarantined for another %llu ms",
                          entity__name(es, e), e->extra->crash_text,
                          (unsigned long long)(left_ns / NS_PER_MS + 1));
}

static void note_crowd(struct entities *es, const struct entity *e)
{
    uint32_t waiting = e->mailbox_n;
    uint64_t minute = es->fx->now.mono_ns / (60 * NS_PER_S);
    if (minute != es->crowd.minute) {
        es->crowd.before = minute == es->crowd.minute + 1 ? es->crowd.highest : 0;
        es->crowd.highest = 0;
        es->crowd.minute = minute;
    }
    if (waiting > es->crowd.highest)
        es->crowd.highest = waiting;
    if (waiting != ENTITIES_CROWD)
        return;
    char id[sizeof es->crowd.name - NAME_KIND_BYTES_MAX - 2];
    name_escape(troupe_bytes(e->id, e->id_len), id, sizeof id);
    snprintf(es->crowd.name, sizeof es->crowd.name, "%s/%s", es->kinds->all[e->kind].def->name, id);
}

static void enqueue(struct entities *es, struct entity *e, struct message *m)
{
    if (e->phase == ENTITY_QUARANTINED) {
        if (es->fx->now.mono_ns < e->extra->quarantined_until_ns) {
            breaker__not_tried(es, e);
            refuse(es, e, m);
            return;
        }
        entity__load(es, e);
    }
    if ((es->kinds->all[e->kind].worker != NULL && invocations__is_circle(es, e, m)) ||
        (e->in_transaction && locks__is_circle(e, m))) {
        mailbox__refuse_circle(es, e, m);
        return;
    }
    mailbox__note_ask(e, m);
    if (mailbox__is_full(es, e)) {
        char why[512];
        snprintf(why, sizeof why, "%u calls are already waiting for %s: retry later", e->mailbox_n,
                 entity__name(es, e));
        message_shed(es->calls, m, why);
        return;
    }
    if (!mailbox__push(es, e, m))
        return;
    note_crowd(es, e);
    if (e->in_transaction || m->transaction != 0)
        locks__queued(es, e, m);
    if (e->phase != ENTITY_ACTIVE)
        return;
    entity__use(es, e);
    if (!runqueue__wait(es, e)) /* no memory to wait in */
        message_shed(es->calls, mailbox__pop(es, e), "the node is out of memory: retry later");
}

static inline bool is_refused(struct entities *es, struct entity *e, struct message *m)
{
    if (e->table_backed && e->phase == ENTITY_ACTIVE && !list_is_empty(&e->mailbox))
        return false; /* is judged in its turn: a message before it may take the entity */
    return (e->purged && purge__refuses(es, e, m)) ||
           (e->table_backed && (tables_in__start_judge(es, e, m) || tables_in__refuses(es, e, m)));
}

/* Takes a message that need not wait behind the entity's callers. Returns whether it has. */
static bool overtakes(struct entities *es, struct entity *e, struct message *m)
{
    if (m->sent)
        return planning__take_notice(es, e, m);
    if (m->method == METHOD_ROLES && e->phase == ENTITY_ACTIVE && !e->table_backed) {
        struct list one; /* roles must be renewed in time, even behind a crowd */
        list_init(&one);
        list_push(&one, &m->link);
        locks__put_first(es, e, &one);
        return true;
    }
    /* An operator must be able to see and drop the backlog that slows the entity. */
    bool may =
        method_has(m->method, BUILT_IN_OVERTAKES) || (m->method == METHOD_PLANS && e->slowed);
    if (may && m->type == MESSAGE_REQUEST && !e->table_backed &&
        entity__stops(es, e, INPUT_TASK) == 0) {
        handler__run(es, e, m, INPUT_TASK);
        return true;
    }
    return m->method == METHOD_TASK &&
           (tasks__renew_locked(es, e, m) || tasks__hold_report(es, e, m));
}

void entities_deliver(struct entities *es, struct message *m)
{
    if ((m->method == METHOD_ROLES && roles__answer_early(es, m)) ||
        (guard__applies(&es->kinds->all[m->kind], m) && guard__refuses(es, m)))
        return;
    if (method_has(m->method, BUILT_IN_NO_STATE) && m->type != MESSAGE_REPLY &&
        !tables_in__guards(es, m)) {
        purge__run(es, m);
        return;
    }
    if (es->kinds->all[m->kind].breaker.tripped && breaker__refuses(es, m))
        return;
    struct entity *e = entity_for(es, m);
    if (e == NULL || is_refused(es, e, m))
        return;
    /* Routing has just looked at the partition, and this is the path of every call. */
    unsigned stops = entity__own_waits(es, e) & input_stopped_by[INPUT_MESSAGE];
    if (stops == 0 || (stops == WAIT_RUNQUEUE && runqueue__catch_up(es, e)))
        handler__run_traced(es, e, m, INPUT_MESSAGE);
    else if (!overtakes(es, e, m))
        enqueue(es, e, m);
}

static struct entity *active(const struct entities *es, const struct message *m)
{
    struct entity *e =
        table_find(&es->partitions[m->partition_id], m->hash, m->kind, message_id(m));
    return e != NULL && e->phase == ENTITY_ACTIVE ? e : NULL;
}

bool entities_have_active(const struct entities *es, const struct message *m)
{
    return active(es, m) != NULL;
}

bool entities_deliver_frozen(struct entities *es, struct message *m)
{
    struct entity *e = active(es, m);
    if (e == NULL || entity__stops(es, e, INPUT_FROZEN) != 0)
        return false;
    if (!is_refused(es, e, m))
        handler__run_traced(es, e, m, INPUT_FROZEN);
    return true;
}
