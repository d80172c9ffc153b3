/* The checks of the store. A row names its last step, and so contains all steps that led to it.
 * The checks run after every store request and every failover, so they see each state that the
 * store ever has. */
#include <string.h>

#include "tools/sim/combined/history.h"
#include "tools/sim/combined/indexes/indexes.h"
#include "tools/sim/combined/model.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/workers/processes.h"

/* ---- which steps the store has ---- */

/* A state that began after the deletion's first run can only be that of the recreated member. */
static bool shows_deletion(const struct member *m)
{
    const struct step *first = m->deletion == NULL ? NULL : m->deletion->steps;
    while (first != NULL && first->earlier != NULL)
        first = first->earlier;
    return first != NULL && (m->stored == NULL || m->stored->root > first->number);
}

/* A deleted row does not say which run of the deletion was committed, nor what came before it. */
static void mark_steps(struct member *m)
{
    m->is_deleted = !m->is_opaque && shows_deletion(m);
    for (const struct order *o = m->orders; o != NULL; o = o->next_of_member) {
        for (struct step *s = o->steps; s != NULL; s = s->earlier) {
            s->is_stored = false;
            s->may_be_stored = m->is_opaque;
        }
    }
    for (struct step *run = m->is_deleted ? m->deletion->steps : NULL; run; run = run->earlier) {
        for (struct step *s = run; !run->refuses && s != NULL; s = s->parent)
            s->may_be_stored = true;
    }
    for (struct step *s = m->stored; s != NULL; s = s->parent)
        s->is_stored = s->may_be_stored = true;
}

static void count(struct combined_stats *stats, const struct order *o)
{
    for (int effect = 0; effect < EFFECTS; effect++)
        stats->committed[effect] += order_has(o, (enum effect_id)effect);
    stats->transaction_asks += o->transaction != NULL && order_has(o, EFFECT_ASK);
    if (o->parent != NULL)
        stats->delivered[o->via]++;
    else
        stats->listed += o->transaction != NULL && o->transaction != o;
}

/* Notes what the marks of its steps say about the order, and lists it if that has changed. */
static void update_order(struct world *w, struct order *o)
{
    bool stored = o->member->is_deleted && o == o->member->deletion, possible = false,
         fresh = false;
    for (struct step *s = o->steps; s != NULL; s = s->earlier) {
        stored |= s->is_stored;
        possible |= s->may_be_stored;
        fresh |= s->is_stored && !s->was_committed;
        s->was_committed |= s->may_be_stored;
    }
    bool hidden = possible && !stored;
    if (stored && !o->was_stored)
        count(&w->stats.combined, o);
    if (!o->is_changed && (fresh || stored != o->is_stored || hidden != o->is_hidden)) {
        o->is_changed = true;
        o->next_changed = w->combined->changed;
        w->combined->changed = o;
    }
    o->is_stored = stored;
    o->is_hidden = hidden;
    o->was_stored |= stored;
}

static void take_head(struct world *w, struct member *m, struct step *head, bool failed_over)
{
    if (w->trace_all)
        world_trace(w, "member/%s: the store has step %u", m->id, head == NULL ? 0 : head->number);
    m->is_opaque |= failed_over && head == NULL && m->deletion != NULL;
    m->stored = head;
    mark_steps(m);
    for (struct order *o = m->orders; o != NULL; o = o->next_of_member)
        update_order(w, o);
}

static void read_row(struct world *w, struct member *m, bool failed_over)
{
    struct store_row row;
    arena_rewind(&w->combined->scratch);
    bool found = disk_load(w, &m->key, &w->combined->scratch, &row);
    combined__check_index_set(w, m, found ? &row : NULL);
    if (!found)
        row = (struct store_row){0};
    struct member_state state = member_unpack(processes_decode(w, m->key.kind, row.state));
    struct step *head = combined__step(w, state.head);
    if (head != NULL && memcmp(&state, &head->state, sizeof state) != 0)
        combined__fail(w, head->order, "the stored state is not that of step %u", head->number);
    combined__check_stored_entries(w, m, &row, &state);
    m->version = failed_over ? m->version : row.version;
    if (head != m->stored || head == NULL)
        take_head(w, m, head, failed_over);
    if (found && !row.deleted && head == NULL && m->is_deleted)
        combined__fail(w, m->deletion, "its member exists again, although no step has changed it");
    combined__note_head(w, m, failed_over);
    combined__check_stored_plans(w, m, &row);
    combined__check_history(w, m, &row);
}

/* ---- one order ---- */

/* A request ID, a key or a receipt is in the same row as the change. So a failover can repeat only
 * a message that has none of these. */
static bool excuses_repeat(struct world *w, const struct order *o)
{
    while (order_is(o, CHILD_INLINE))
        o = o->parent;
    return o->parent != NULL && !order_is(o, CHILD_SENT) &&
           combined__excuses(w, o, EXCUSE_MESSAGES);
}

static void check_step(struct world *w, const struct step *step)
{
    const struct order *o = step->order;
    if (step->refuses)
        combined__fail(w, o, "step %u has refused, but is stored", step->number);
    if (step->is_abandoned)
        combined__fail(w, o, "the ask of step %u was wrongly denied", step->number);
    if (order_is(o, CHILD_IN_ROW) && !step->cause->is_stored)
        combined__fail(w, o, "it is stored without step %u, which has caused it",
                       step->cause->number);
    if (order_is(o, CHILD_SENT))
        combined__check_send_order(w, step);
    for (const struct step *s = step->earlier; s != NULL; s = s->earlier) {
        if (s->is_stored && s->delivery == step->delivery &&
            (order_is(o, CHILD_IN_ROW) || !excuses_repeat(w, o)))
            combined__fail(w, o, "it takes effect twice, as steps %u and %u", s->number,
                           step->number);
    }
}

static void check_order(struct world *w, const struct order *o)
{
    const struct order *first = o->transaction != NULL ? o->transaction : o;
    for (const struct step *s = o->steps; s != NULL; s = s->earlier) {
        if (s->is_stored)
            check_step(w, s);
    }
    if (o->is_stored && first->not_executed)
        combined__fail(w, o, "it is stored, but its caller was told that it was not executed");
    if (o->was_stored && !o->is_stored && !o->is_hidden && !combined__excuses(w, o, EXCUSE_COMMITS))
        combined__fail(w, o, "it was committed, and the store has lost it");
}

/* ---- transactions: no failover excuses anything here ---- */

static bool has_stored_child(const struct step *step, const struct order *child)
{
    const struct step *s = child->steps;
    while (s != NULL && !(s->may_be_stored && s->cause == step))
        s = s->earlier;
    return s != NULL;
}

/* Checks that the stored runs of a part and of the call that it adds belong together. */
static void check_runs(struct world *w, const struct order *part)
{
    const struct order *child = part->children[EFFECT_ALSO];
    if (child == NULL || !order_has(part, EFFECT_STATE) || !order_has(child, EFFECT_STATE))
        return;
    for (const struct step *s = part->steps; s != NULL; s = s->earlier) {
        if (s->is_stored && !has_stored_child(s, child))
            combined__fail(w, part, "half a transaction: step %u is stored without its added call",
                           s->number);
    }
    for (const struct step *s = child->steps; s != NULL; s = s->earlier) {
        if (s->is_stored && !s->cause->may_be_stored)
            combined__fail(w, child, "half a transaction: step %u is stored without step %u",
                           s->number, s->cause->number);
    }
}

static void check_transaction(struct world *w, const struct order *first)
{
    const struct order *present = NULL, *missing = NULL;
    for (const struct order *part = first; part != NULL; part = part->next_part) {
        if (part->is_stored)
            present = part;
        else if (order_has(part, EFFECT_STATE) && !part->is_hidden)
            missing = part;
    }
    if (present != NULL && missing != NULL)
        combined__fail(w, present, "half a transaction: the store lacks order %u of member/%s",
                       missing->number, missing->member->id);
    for (const struct order *part = first; part != NULL; part = part->next_part)
        check_runs(w, part);
}

static void check_changes(struct world *w)
{
    for (struct order *o; (o = w->combined->changed) != NULL;) {
        w->combined->changed = o->next_changed;
        o->is_changed = false;
        check_order(w, o);
        if (o->transaction != NULL)
            check_transaction(w, o->transaction);
    }
}

void combined_committed(struct world *w, const struct run *run, const struct store_request *r)
{
    size_t rows_n;
    if (w->combined == NULL)
        return;
    bool purges = r->op == STORE_PURGE && !r->u.purge.fenced;
    struct member *purged = purges ? combined__find(w, &r->u.purge.key) : NULL;
    bool changes_indexes = purged != NULL || r->op == STORE_KINDS || r->op == STORE_INDEX_BUILT;
    if (purged != NULL)
        combined__check_index_set(w, purged, NULL);
    const struct store_row *rows = disk_rows(r, &rows_n);
    for (size_t i = 0; i < rows_n; i++) {
        struct member *m = combined__find(w, &rows[i].key);
        if (m == NULL)
            continue;
        read_row(w, m, false);
        /* A record is sent late, so its time says nothing. */
        bool is_record = r->op == STORE_SAVE && r->u.save.rescue;
        combined__check_stays_lost(w, m, is_record ? UINT64_MAX : run->asked_ns);
        changes_indexes = true;
    }
    check_changes(w);
    if (changes_indexes)
        combined__check_index_rows(w, false);
}

void combined_fail_over(struct world *w)
{
    if (w->combined == NULL)
        return;
    for (struct member *m = w->combined->members; m != NULL; m = m->next) {
        read_row(w, m, true);
        combined__mark_lost(w, m);
    }
    check_changes(w);
    combined__check_index_rows(w, true);
}
