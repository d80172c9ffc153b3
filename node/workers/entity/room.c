/* Keeps one call's refusal from repeating other calls.
 *
 * A worker runs an invocation's calls one at a time, each on the state of the previous one. If
 * the node then refuses a result, all later ones are void. So the invocation tells its *room*: the
 * effects that the node will certainly accept. The worker ends the invocation after a call that
 * needs more, or whose effects it cannot judge (docs/reference/worker-protocol.md#room).
 *
 * A worker that ignores the room still wastes only linear work, because invocations shrink to one
 * call after a refusal, and at most double after that. */
#include "node/collections/entity/entries.h"
#include "node/entities/deferred/deferred.h"
#include "node/plans/entity/backlog.h"
#include "node/workers/entity/invocation.h"

/* Workers count each letter with 128 bytes more, so the room also keeps a call within SENDS_MAX. */
enum { LETTERS_ROOM_BYTES = 1 << 20, LETTER_OVERHEAD_BYTES = 128 };
_Static_assert(LETTERS_ROOM_BYTES / LETTER_OVERHEAD_BYTES <= SENDS_MAX, "the letters of a call");

/* ---- recipients ---- */

void invocations__note_recipient(struct worker_entity *a, struct troupe_bytes kind,
                                 struct troupe_bytes method)
{
    const struct kind *k = kinds_named(a->es->kinds, kind);
    if (k->worker == NULL) /* only the node can tell whether a request fits a C kind's type */
        return;
    const struct invocation_recipient to = {(uint8_t)(k - a->es->kinds->all),
                                            (uint8_t)kind_method(k, method)};
    for (uint32_t i = 0; i < a->recipients_n; i++) {
        if (a->recipients[i].kind == to.kind && a->recipients[i].method == to.method)
            return;
    }
    memmove(a->recipients + 1, a->recipients, sizeof a->recipients - sizeof to);
    a->recipients[0] = to;
    a->recipients_n += a->recipients_n < INVOCATION_RECIPIENTS_MAX;
}

static void put_recipients(const struct worker_entity *a, struct json_text *t)
{
    const char *quote = "\"";
    for (uint32_t i = 0; i < a->recipients_n; i++) {
        const struct kind *k = &a->es->kinds->all[a->recipients[i].kind];
        if (k->removed || kind_worker_method(k, a->recipients[i].method) == NULL)
            continue;
        json_text_put_literal(t, quote);
        json_text_put_literal(t, k->def->name);
        json_text_put_literal(t, ".");
        json_text_put_literal(t, k->def->methods[a->recipients[i].method].name);
        json_text_put_literal(t, "\"");
        quote = ",\"";
    }
}

/* ---- amounts ---- */

/* All entities share the node's room for letters, so half of it has to be free. */
static size_t letters_room(const struct worker_entity *a)
{
    const uint64_t *used = a->es->calls->letters_bytes;
    char own[NAME_ID_BYTES_MAX];
    bool has_room =
        used[KIND_TOPIC] < LETTERS_BYTES_MAX / 2 && publish__own_topic(a->es, a->e, own).len > 0;
    for (uint32_t i = 0; i < a->recipients_n; i++)
        has_room &= used[a->recipients[i].kind] < LETTERS_BYTES_MAX / 2;
    return has_room ? LETTERS_ROOM_BYTES : 0;
}

static size_t entries_room(const struct worker_entity *a)
{
    const struct troupe_kind *def = &a->declared->kind;
    const struct collections *cs = entity__collections(a->e);
    size_t n = 0;
    if (def->collections_n == 0 || a->e->table_backed)
        return 0;
    for (size_t i = 0; i < def->collections_n; i++) {
        const struct collection *c =
            collections_find(cs, troupe_bytes_of(def->collections[i].name), false);
        if (c != NULL && collection_is_log(c) != def->collections[i].is_log)
            return 0;
        n += c == NULL;
    }
    for (const struct list *l = cs == NULL ? NULL : cs->all.next; cs != NULL && l != &cs->all;
         l = l->next)
        n += !collection_at(l)->hidden;
    return n <= COLLECTIONS_MAX ? collections_room(cs) : 0;
}

static uint32_t deferred_room(const struct worker_entity *a)
{
    uint32_t n = a->e->extra == NULL ? 0 : a->e->extra->deferred_n;
    bool is_crowded = a->es->calls->waiting_n > a->es->self->config.calls_waiting_max / 2;
    return is_crowded || n >= DEFERRED_MAX ? 0 : DEFERRED_MAX - n;
}

static void put_amount(struct json_text *t, const char *member, uint64_t amount)
{
    json_text_put_literal(t, member);
    json_text_put_uint(t, amount);
}

void invocations__put_room(struct worker_entity *a, struct json_text *t)
{
    struct plans_room plans = backlog__room(a->es, a->e);
    a->backlog_limit = plans.limit;
    uint32_t timers_n = a->e->extra == NULL ? 0 : a->e->extra->timers_n;
    if (invocations__holds_start(a))
        plans.bytes = 0;
    put_amount(t, ",{\"state\":", a->es->self->config.state_bytes_max);
    put_amount(t, ",\"sends\":", plans.sends_n);
    put_amount(t, ",\"reminders\":", plans.reminders_n);
    put_amount(t, ",\"plan_bytes\":", plans.bytes);
    put_amount(t, ",\"name_bytes\":", PLAN_NAME_BYTES_MAX);
    put_amount(t, ",\"timers\":", TIMERS_MAX - timers_n);
    put_amount(t, ",\"deferred\":", deferred_room(a));
    put_amount(t, ",\"letter_bytes\":", letters_room(a));
    put_amount(t, ",\"entry_bytes\":", entries_room(a));
    put_amount(t, ",\"done_bytes\":", WORKER_DONE_BYTES_MAX);
    json_text_put_literal(t, ",\"to\":[");
    put_recipients(a, t);
    json_text_put_literal(t, "]}");
}

/* ---- after the answer ---- */

void invocations__forget_skipped(struct worker_entity *a, uint32_t run_n)
{
    struct list *mailbox = &a->e->mailbox;
    for (struct list *l = mailbox->next; l != mailbox; l = l->next) {
        struct message *m = LIST_ENTRY(l, struct message, link);
        if (!invocations__is_in_invocation(a, m))
            return;
        if (m->invocation < invocations__mark(a, run_n))
            continue;
        m->invocation = 0;
        m->starts_n -= a->info == NULL && m->starts_n > 0 && m->starts_n < UINT8_MAX;
    }
}

void invocations__adapt_offer(struct worker_entity *a, uint32_t used_n, bool refused)
{
    uint32_t n = refused || used_n == 0 ? 1 : 2 * used_n;
    if (!refused && used_n >= a->invocation.calls_n && n < a->offer_n)
        return; /* the invocation was short only because few calls were waiting */
    a->offer_n = (uint8_t)(n < INVOCATION_CALLS_MAX ? n : INVOCATION_CALLS_MAX);
}
