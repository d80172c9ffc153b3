/* Admission control for a participant that a crowd of transactions wants.
 *
 * If all of them sent their calls at once, most would run out of time in its mailbox, and their
 * retries would keep it from serving the rest. So a coordinator has only a few unanswered calls to
 * one entity. Further transactions wait in that entity's *line*, and their clocks stand still.
 *
 * They keep their locks meanwhile, so only those may wait whose locks delay nothing. Once something
 * waits for one, the transaction leaves the line and sends its calls. A line is therefore never
 * part of a deadlock, and extends no wait for a lock. Transactions that cannot wait do not count
 * against the limit, so that they cannot starve the line. */
#include <stdlib.h>

#include "node/transactions/transactions_impl.h"

enum { REVIEW_MS = 10 };

/* Heap-allocated. Exists while calls_n > 0. */
struct transaction_line {
    struct transaction_line *next; /* in its bucket */
    uint64_t hash;                 /* of the entity's name */
    uint32_t calls_n;              /* parts that have the turn */
    struct list waiting;           /* empty unless calls_n is LINE_CALLS_MAX */
};

/* Returns the pointer to the line of the part's entity, which is NULL if there is none. */
static struct transaction_line **find(const struct part *part)
{
    struct transaction_line **at = &part->t->ts->lines[part->hash % TRANSACTION_LINE_BUCKETS];
    while (*at != NULL && (*at)->hash != part->hash)
        at = &(*at)->next;
    return at;
}

/* Without memory, the call is sent uncounted. */
static void take_turn(struct part *part)
{
    struct transaction_line **at = find(part);
    if (*at == NULL && (*at = calloc(1, sizeof **at)) != NULL) {
        (*at)->hash = part->hash;
        list_init(&(*at)->waiting);
    }
    part->has_turn = *at != NULL;
    if (part->has_turn)
        (*at)->calls_n++;
}

/* ---- waiting ---- */

static bool delays_nothing(const struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        const struct part *part = t->parts[i];
        if (part->place != PART_UNSENT && !participant_delays_nothing(t->ts->entities, &part->p))
            return false;
    }
    return true;
}

/* Takes the time since the last call off the transaction's clock. Returns false, and does not, if
 * something waits for its locks. */
static bool stop_clock(struct transaction *t)
{
    if (!delays_nothing(t))
        return false;
    t->until_ns += now_ns(t->ts) - t->idle_ns;
    t->idle_ns = now_ns(t->ts);
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (t->parts[i]->p.lock != NULL)
            t->parts[i]->p.lock->idle_ns = t->idle_ns;
    }
    return true;
}

static void join(struct part *part)
{
    struct transaction *t = part->t;
    t->awaited = part;
    t->idle_ns = now_ns(t->ts);
    list_push(&(*find(part))->waiting, &t->line_link);
    list_remove(&t->link);
    list_push(&t->ts->waiting, &t->link);
    wake_at(t->ts, t->ts->review_lines_ns);
}

/* The transaction sends its calls when its updates are next handled. */
static void leave(struct transaction *t)
{
    struct transactions *ts = t->ts;
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (t->parts[i]->place == PART_UNSENT)
            t->parts[i]->sent_ns = now_ns(ts);
    }
    if (t->m != NULL)
        t->m->waits_since_ms = wait_clock_ms(ts);
    participant_tell(&t->awaited->p, PARTICIPANT_NEW);
    t->awaited = NULL;
    t->has_waited = true;
    list_remove(&t->line_link);
    list_remove(&t->link);
    list_push(&ts->running, &t->link);
}

static bool is_due(const struct part *part)
{
    return part->place == PART_UNSENT && reads__is_turn_of(part);
}

static struct part *find_crowded(const struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        const struct transaction_line *line = is_due(t->parts[i]) ? *find(t->parts[i]) : NULL;
        if (line != NULL && line->calls_n == LINE_CALLS_MAX)
            return t->parts[i];
    }
    return NULL;
}

/* A client's transaction knows its other calls before the first has run. */
static bool is_beginning(const struct transaction *t)
{
    const struct participant *first = &t->parts[0]->p;
    for (uint32_t i = 1; i < t->parts_n; i++) {
        if (t->parts[i]->place != PART_UNSENT)
            return false;
    }
    return first->state == PARTICIPANT_WAITING && !first->is_reader && !first->in_batch;
}

bool admission__hold(struct transaction *t)
{
    if (t->awaited != NULL)
        return true;
    bool begins = is_beginning(t);
    if (t->has_waited || !(begins || delays_nothing(t)))
        return false;
    struct part *crowded = find_crowded(t);
    if (crowded != NULL && !begins)
        join(crowded);
    for (uint32_t i = 0; crowded == NULL && i < t->parts_n; i++) {
        if (is_due(t->parts[i]))
            take_turn(t->parts[i]);
    }
    return crowded != NULL;
}

/* ---- the next one's turn ---- */

static void pass_turn(struct part *part)
{
    struct transaction_line **at = find(part), *line = *at;
    INVARIANT(line != NULL);
    part->has_turn = false;
    if (!list_is_empty(&line->waiting)) {
        struct transaction *next = LIST_ENTRY(line->waiting.next, struct transaction, line_link);
        next->awaited->has_turn = true;
        (void)stop_clock(next);
        leave(next);
    } else if (--line->calls_n == 0) {
        *at = line->next;
        free(line);
    }
}

void admission__note_answers(struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        if (part->has_turn && (part_has_agreed(part) || part->p.state == PARTICIPANT_REFUSED))
            pass_turn(part);
    }
}

void admission__forget(struct transaction *t)
{
    list_remove(&t->line_link);
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (t->parts[i]->has_turn)
            pass_turn(t->parts[i]);
    }
}

/* ---- reviews ---- */

static void review(struct transaction *t)
{
    bool is_abandoned = t->m == NULL && t->origin != FROM_REMINDER;
    if (is_abandoned || now_ns(t->ts) >= t->began_ns + LINE_WAIT_MS * NS_PER_MS) {
        conflicts__note(t->ts, t->awaited);
        ending__abort(t, TROUPE_ABORTED, NOT_STARTED(NODE),
                      "earlier transactions have kept %s busy for %d s. Retry",
                      part__name(t->awaited), LINE_WAIT_MS / 1000);
    } else if (!stop_clock(t)) {
        leave(t);
    }
}

/* A waiting transaction has no turn to pass on, so its end moves no other one. */
void admission__review(struct transactions *ts)
{
    if (now_ns(ts) >= ts->review_lines_ns && !list_is_empty(&ts->waiting)) {
        ts->review_lines_ns = now_ns(ts) + REVIEW_MS * NS_PER_MS;
        for (struct list *l = ts->waiting.next, *next; l != &ts->waiting; l = next) {
            next = l->next;
            ts->review_lines_ns += REVIEW_PAUSE_NS;
            review(transaction_at(l));
        }
    }
    if (!list_is_empty(&ts->waiting))
        wake_at(ts, ts->review_lines_ns);
}
