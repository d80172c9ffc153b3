/* Records leave for a backup, and its answer comes: see copies.h. */
#include "common/base/prefetch.h"
#include "common/base/record.h"
#include "node/entities/copies/copies_impl.h"
#include "node/entities/copies/trail.h"

static bool is_too_large(struct troupe_bytes record)
{
    struct record r;
    return record.len > COPY_STATE_BYTES_MAX &&
           (record_read(record, &r) == 0 || r.state.len > COPY_STATE_BYTES_MAX);
}

/* Returns why the entity's record does not leave; FALLBACKS: it is in c->record. */
static enum fallback make_record(struct entities *es, struct copy *c)
{
    struct entity *e = c->e;
    struct troupe_bytes record;
    enum fallback why = copies__obstacle(es, e);
    if (why != FALLBACKS)
        return why;
    c->unfit =
        trail__record(es, e, &record) != 0 || is_too_large(record) || !copies__keep(es, c, record);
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
    if (sends)
        prefetch_bytes(c->record, PREFETCH_RECORD_BYTES);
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
            return troupe_bytes(c->record, c->record_len);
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
