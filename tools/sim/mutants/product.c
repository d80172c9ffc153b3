/* See product.h. */
#include "tools/sim/mutants/product.h"

#include "node/entities/dedup/dedup_impl.h"
#include "node/plans/entity/planning.h"
#include "node/runtime/runtime_impl.h"
#include "node/topics/topics_impl.h"
#include "node/workers/entity/invocation.h"
#include "tools/sim/mutants/bases.h"
#include "tools/sim/mutants/tasks.h"
#include "tools/sim/records.h"

static enum mutant is;

void mutant_product_open(enum mutant mutant)
{
    is = mutant;
    mutant_tasks_open(mutant);
}

void mutant_product_step(struct runtime *rt)
{
    struct list *sources = &rt->topics.sources;
    for (struct list *l = sources->next; is == MUTANT_VIEW_STALE && l != sources; l = l->next)
        LIST_ENTRY(l, struct source, link)->fresh_ns = rt->fx.now.mono_ns;
    if (is == MUTANT_KIND_LACKING)
        rt->kinds.opened.lacks = false;
    mutant_bases_step(rt);
    mutant_tasks_step(&rt->entities);
}

/* ---- releases ---- */

bool __real_interface_lists_parameters(const struct interface *i, uint64_t method);
bool __wrap_interface_lists_parameters(const struct interface *i, uint64_t method);

bool __wrap_interface_lists_parameters(const struct interface *i, uint64_t method)
{
    return is != MUTANT_PARAMETER_LOST && __real_interface_lists_parameters(i, method);
}

enum message_hold __real_mixed_judge_unfit(const struct kinds *kinds, const struct message *m);
enum message_hold __wrap_mixed_judge_unfit(const struct kinds *kinds, const struct message *m);

enum message_hold __wrap_mixed_judge_unfit(const struct kinds *kinds, const struct message *m)
{
    return is == MUTANT_UNFIT_FINAL ? HOLD_NONE : __real_mixed_judge_unfit(kinds, m);
}

void __real_invocations__take_code(struct entities *es, struct worker_entity *a);
void __wrap_invocations__take_code(struct entities *es, struct worker_entity *a);

void __wrap_invocations__take_code(struct entities *es, struct worker_entity *a)
{
    bool skips = is == MUTANT_UPGRADE_SKIPPED && a->declared != NULL;
    __real_invocations__take_code(es, a);
    if (skips)
        a->todo &= ~(1U << WORKER_UPGRADE);
}

/* ---- losing a partition ---- */

void __real_partition_drop(struct entities *es, uint32_t partition_id, bool uncertain);
void __wrap_partition_drop(struct entities *es, uint32_t partition_id, bool uncertain);

/* What is being loaded is not dropped: the answer is believed, however old it is. */
void __wrap_partition_drop(struct entities *es, uint32_t partition_id, bool uncertain)
{
    struct table *t = &es->partitions[partition_id];
    if (is != MUTANT_LATE_LOAD) {
        __real_partition_drop(es, partition_id, uncertain);
        return;
    }
    for (uint32_t i = table_slots(t); i-- > 0;) {
        while (i < table_slots(t) && t->slots[i] != NULL && t->slots[i]->io == IO_NONE)
            entity__drop(es, t->slots[i], uncertain);
    }
}

/* ---- gates ---- */

void __real_save__output(struct entities *es, struct entity *e, struct message *m);
void __wrap_save__output(struct entities *es, struct entity *e, struct message *m);

static bool is_read(const struct entities *es, const struct message *m)
{
    const struct troupe_kind *def = es->kinds->all[m->kind].def;
    return m->ack == TROUPE_ACK_MEMORY && m->method < def->methods_n &&
           (def->methods[m->method].flags & TROUPE_METHOD_READ) != 0;
}

static bool is_ungated(const struct entities *es, const struct message *m)
{
    bool request = m->type == MESSAGE_REQUEST, told = m->kind == KIND_TOPIC;
    switch (is) {
    case MUTANT_LETTERS_UNGATED:
        return !request && !told;
    case MUTANT_EVENTS_UNGATED:
        return told && m->method == TOPIC_PUBLISH;
    case MUTANT_TASK_UNGATED:
        return told && m->method == TOPIC_PUBLISH && message_payload(m).len > 8 &&
               memcmp(message_payload(m).data, "{\"$task\"", 8) == 0;
    case MUTANT_TASK_ACK_EARLY:
        return request && m->method == METHOD_TASK;
    case MUTANT_BATCH_UNGATED:
        return request && m->request->reply.results_n > 1;
    case MUTANT_READ_UNGATED:
        return request && is_read(es, m);
    default:
        return false;
    }
}

void __wrap_save__output(struct entities *es, struct entity *e, struct message *m)
{
    records_told(es, e);
    if (!is_ungated(es, m)) {
        __real_save__output(es, e, m);
    } else if (m->type != MESSAGE_REQUEST) {
        list_push(&es->calls->run, &m->link);
    } else {
        m->request->reply.results[m->index].ack =
            is == MUTANT_BATCH_UNGATED ? TROUPE_ACK_DURABLE : TROUPE_ACK_MEMORY;
        request_complete(es->calls, m);
    }
}

/* ---- topics ---- */

void __real_events__restart(struct topics *ts, struct topic *t, struct position at);
void __wrap_events__restart(struct topics *ts, struct topic *t, struct position at);

void __wrap_events__restart(struct topics *ts, struct topic *t, struct position at)
{
    if (is != MUTANT_RING_ACROSS || t->epoch == 0 || !t->heard)
        __real_events__restart(ts, t, at);
}

bool __real_source__attach(struct topics *ts, struct topic *t, uint32_t node);
bool __wrap_source__attach(struct topics *ts, struct topic *t, uint32_t node);

bool __wrap_source__attach(struct topics *ts, struct topic *t, uint32_t node)
{
    bool attached = __real_source__attach(ts, t, node);
    if (is == MUTANT_INTEREST_LOST && attached && t->heard) {
        list_remove(&t->at_source);
        list_push(&t->source->topics, &t->at_source);
        t->told = true;
    }
    return attached;
}

/* ---- crashes ---- */

void __real_entity__crash(struct entities *es, struct entity *e, const char *why);
void __wrap_entity__crash(struct entities *es, struct entity *e, const char *why);

void __wrap_entity__crash(struct entities *es, struct entity *e, const char *why)
{
    if (is != MUTANT_CRASH_KEPT)
        __real_entity__crash(es, e, why);
}

/* ---- stopping ---- */

/* As if it had been saved; whether it was not, and nobody waits for that. */
static bool pretend_saved(struct entities *es, struct entity *e)
{
    if (entity__is_clean(e) || e->saving != 0 || e->durable > e->saved || !list_is_empty(&e->gate))
        return false;
    entity__dequeue(e);
    e->saved = e->version;
    es->dirty_n--;
    return true;
}

void __real_entity__stop_soon(struct entities *es, struct entity *e);
void __wrap_entity__stop_soon(struct entities *es, struct entity *e);

void __wrap_entity__stop_soon(struct entities *es, struct entity *e)
{
    if (is == MUTANT_STOP_UNSAVED && e->phase == ENTITY_ACTIVE)
        pretend_saved(es, e);
    __real_entity__stop_soon(es, e);
}

void __real_evict__flush(struct entities *es);
void __wrap_evict__flush(struct entities *es);

void __wrap_evict__flush(struct entities *es)
{
    __real_evict__flush(es);
    for (uint32_t partition_id = 0;
         is == MUTANT_EVICT_UNSAVED && partition_id < es->self->config.partitions; partition_id++) {
        const struct table *t = &es->partitions[partition_id];
        for (uint32_t i = table_slots(t); i-- > 0;) {
            struct entity *e = i < table_slots(t) ? t->slots[i] : NULL;
            if (e != NULL && e->phase == ENTITY_ACTIVE && e->stop_idle && pretend_saved(es, e))
                entity__try_stop(es, e, TROUPE_STOP_IDLE);
        }
    }
}

/* ---- request ids ---- */

struct troupe_bytes __real_dedup_write(const struct dedup *d, struct arena *arena);
struct troupe_bytes __wrap_dedup_write(const struct dedup *d, struct arena *arena);

struct troupe_bytes __wrap_dedup_write(const struct dedup *d, struct arena *arena)
{
    return is == MUTANT_NO_WINDOW ? troupe_bytes(NULL, 0) : __real_dedup_write(d, arena);
}

enum dedup_verdict __real_dedup_look(const struct dedup *d, const struct dedup_id *id,
                                     const struct dedup_time *time, struct dedup_found *found);
enum dedup_verdict __wrap_dedup_look(const struct dedup *d, const struct dedup_id *id,
                                     const struct dedup_time *time, struct dedup_found *found);

enum dedup_verdict __wrap_dedup_look(const struct dedup *d, const struct dedup_id *id,
                                     const struct dedup_time *time, struct dedup_found *found)
{
    enum dedup_verdict verdict = __real_dedup_look(d, id, time, found);
    if (is == MUTANT_FORGOTTEN && verdict == DEDUP_OLD)
        return DEDUP_NEW;
    if (is != MUTANT_ONE_FLOOR || verdict != DEDUP_NEW || d == NULL || id->sequence > d->newest)
        return verdict;
    found->from = d->newest;
    return DEDUP_OLD;
}

/* ---- durable messages ---- */

void __real_sending__flush(struct entities *es, struct entity *e);
void __wrap_sending__flush(struct entities *es, struct entity *e);

void __wrap_sending__flush(struct entities *es, struct entity *e)
{
    __real_sending__flush(es, e);
    struct plans *p = entity__plans(e);
    if (is != MUTANT_SEND_DROPPED || p == NULL || p->marks_n > 0)
        return;
    for (struct plan_send *s = plans_send_after(p, NULL), *next; s != NULL; s = next) {
        next = plans_send_after(p, s);
        if (s->out_until_ms == 0)
            continue;
        plans_drop_send(p, s);
        save__changed(es, e, false);
    }
}

void __real_gate__post(struct entities *es, const struct entity *e, struct message *m);
void __wrap_gate__post(struct entities *es, const struct entity *e, struct message *m);

void __wrap_gate__post(struct entities *es, const struct entity *e, struct message *m)
{
    if (is == MUTANT_SEND_MEMORY && m->sent)
        m->ack = TROUPE_ACK_MEMORY;
    if (is == MUTANT_EQUAL_REFUSED && m->sent && m->type == MESSAGE_CALL)
        letter_of(m)->backlog = 0;
    __real_gate__post(es, e, m);
}

int __real_plans_note(struct plans *p, uint64_t sender, uint64_t sequence, uint8_t status,
                      uint64_t now_ms);
int __wrap_plans_note(struct plans *p, uint64_t sender, uint64_t sequence, uint8_t status,
                      uint64_t now_ms);

int __wrap_plans_note(struct plans *p, uint64_t sender, uint64_t sequence, uint8_t status,
                      uint64_t now_ms)
{
    return is == MUTANT_NO_RECEIPT ? 0 : __real_plans_note(p, sender, sequence, status, now_ms);
}
