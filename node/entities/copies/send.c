/* Records leave for a backup, and its answer comes: see copies.h. */
#include "common/base/prefetch.h"
#include "common/base/record.h"
#include "node/entities/collections/entries.h"
#include "node/entities/copies/copies_impl.h"
#include "node/entities/copies/trail.h"

/* Returns the log that the next record may continue, or NULL if it needs the whole window. */
static const struct record_log *log_at_backup(const struct copy *c)
{
    static const struct record_log empty = {0};
    /* A backup keeps the first of two records with one version, so its log will be unknown. */
    if (c->offered == c->e->version)
        return NULL;
    return c->offered != 0 && c->copied == c->offered ? &c->chain.log : &empty;
}

/* Returns why the entity's record does not leave; FALLBACKS: it is in c->record. */
static enum fallback make_record(struct entities *es, struct copy *c)
{
    struct entity *e = c->e;
    struct record record;
    struct troupe_bytes bytes;
    enum fallback why = copies__obstacle(es, e);
    if (why != FALLBACKS)
        return why;
    /* An unfit copy sends no further record, so a failure leaves no gap in the log. */
    c->unfit = trail__copy(es, e, log_at_backup(c), &record, &bytes) != 0 ||
               record.state.len + entries__pending_bytes(e) > COPY_STATE_BYTES_MAX ||
               !copies__keep(es, c, &record, bytes);
    if (c->unfit)
        return FALLBACK_LARGE;
    copies__partition(es, e)->offered_n += c->offered == 0;
    c->offered = e->version;
    copies__left(es, e);
    c->epoch = es->ownership->entries[entity__pid(es, e)].epoch;
    return FALLBACKS;
}

/* Has the processor fetch the second copy of a list, and what the first one points to, while the
 * copy that was just taken off is at work. */
static void prefetch(const struct list *rest, bool sends)
{
    if (list_is_empty(rest))
        return;
    const struct copy *c = LIST_ENTRY(rest->next, struct copy, link);
    prefetch_line(c->link.next);
    prefetch_line(c->e);
    prefetch_line(&c->e->gate);
    prefetch_line(&c->e->copy);
    if (sends && c->record != NULL)
        prefetch_bytes(c->record + c->chain.record_at, PREFETCH_RECORD_BYTES);
}

struct troupe_bytes copies_take(struct entities *es, struct copy_queue *queue, struct list *flight)
{
    struct list *l;
    while ((l = list_pop(&queue->waiting)) != NULL) {
        struct copy *c = LIST_ENTRY(l, struct copy, link);
        prefetch(&queue->waiting, true);
        INVARIANT(!c->crashed && !entity__is_clean(c->e));
        enum fallback why = make_record(es, c);
        if (why == FALLBACKS) {
            list_push(flight, l);
            return troupe_bytes(c->record + c->chain.record_at, c->chain.len - c->chain.record_at);
        }
        copies__hurry(es, c, why);
    }
    return troupe_bytes(NULL, 0);
}

void copies_confirm(struct entities *es, struct list *flight)
{
    struct list *l;
    while ((l = list_pop(flight)) != NULL) {
        struct copy *c = LIST_ENTRY(l, struct copy, link);
        prefetch(flight, false);
        INVARIANT(c->offered > c->e->saved && !c->crashed);
        c->copied = c->offered;
        c->calls_n = c->wanted > c->copied; /* how many came after the record is not noted */
        copies__queue(es, c);
        gate__pass(es, c->e, 0);
    }
}

void copies_return(struct entities *es, struct list *flight)
{
    struct list *l;
    while ((l = list_pop(flight)) != NULL)
        copies__queue(es, LIST_ENTRY(l, struct copy, link));
}
