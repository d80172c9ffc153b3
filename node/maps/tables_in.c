/* See tables_in.h. Here an entity gets the state that its rows make. */
#include "node/maps/tables_in.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/section.h"
#include "node/entities/dedup/archive.h"
#include "node/entities/format/format.h"
#include "node/entities/persist/deletion.h"
#include "node/maps/rows_warning.h"
#include "node/ops/entity/purge.h"
#include "node/ops/entity/replace.h"
#include "node/plans/entity/planning.h"
#include "node/workers/entity/invocation.h"

static void tell_topic(struct entities *es, const struct entity *e, enum topic_method method)
{
    publish__notify(es, e->kind, troupe_bytes(e->id, e->id_len), method);
}

/* ---- who keeps it ---- */

/* A deleted entity that has still to send something is Troupe's until that is done. So is one with
 * keys outside its row, until they expire (collections/entity/overflow.h), and one with receipts
 * outside its row, until its next save. */
static bool is_nothing(const struct store_row *row)
{
    struct plans *p = NULL;
    struct envelope parts;
    if (row != NULL && envelope_read(row->envelope, &parts) && archive_is_announced(parts.window))
        return false;
    if (row == NULL || !row->deleted || row->plans.len == 0)
        return row == NULL || row->deleted;
    bool sends = plans_parse(&p, row->plans) == 0 && (p->sends_n > 0 || p->in_entries);
    if (p != NULL)
        plans_free(p);
    return !sends;
}

/* Runs the purges that have waited to hear that Troupe keeps the entity. */
static void run_purges(struct entities *es, struct entity *e)
{
    for (struct list *l = e->mailbox.next, *next; l != &e->mailbox; l = next) {
        struct message *m = LIST_ENTRY(l, struct message, link);
        next = l->next;
        if (method_has(m->method, BUILT_IN_NO_STATE) && m->type != MESSAGE_REPLY) {
            message_unlink(es->calls, m);
            purge__run(es, m);
        }
    }
}

bool tables_in__takes(struct entities *es, struct entity *e, const struct store_row *row,
                      const struct store_blame *blame, const struct store_mark *mark)
{
    bool ours = e->ours || !tables_in__applies(es, e->kind) || !is_nothing(row);
    entity__set_ours(e, false);
    if (ours || blame != NULL)
        run_purges(es, e);
    if (ours || e->io != IO_NONE)
        return e->io != IO_NONE;
    entity__set_looked(e, tables_in__note_tombstone(e, row, mark));
    if (!e->looked)
        tables_in__fail(es, e, true, "the node is out of memory");
    else if (blame == NULL || !blame__holds(es, e, blame))
        tables_in__want(es, e, false);
    return true;
}

/* Ends an entity whose keeper is another than it was. The next call finds out anew. */
static void dismiss(struct entities *es, struct entity *e)
{
    tell_topic(es, e, TOPIC_RESET);
    if (e->phase == ENTITY_QUARANTINED)
        entity__remove(es, e);
    else
        entity__try_stop(es, e, TROUPE_STOP_REQUEST);
}

void tables_in__unread(struct entities *es, struct entity *e, const char *why)
{
    if (e->phase == ENTITY_LOADING || e->table_backed)
        tables_in__fail(es, e, true, why);
    else if (e->absent && entity__is_clean(e))
        dismiss(es, e);
}

/* ---- states ---- */

/* False: why says what is wrong. */
static bool convert(struct entities *es, const struct entity *e, struct troupe_bytes json,
                    struct arena *arena, struct troupe_bytes *saved, char why[JSON_WHY_BYTES])
{
    const struct kind *k = &es->kinds->all[e->kind];
    if (k->format->from_json(k, k->def->state_version, json, arena, saved, why) != 0)
        return false;
    if (saved->len <= es->self->config.state_bytes_max)
        return true;
    snprintf(why, JSON_WHY_BYTES, "the state has %zu bytes; %u is the limit", saved->len,
             es->self->config.state_bytes_max);
    return false;
}

static void judged(struct entities *es, struct entity *e, enum troupe_status status,
                   const char *why)
{
    if (status != TROUPE_OK)
        tables_in__fail(es, e, false, why);
    else if (e->phase == ENTITY_ACTIVE)
        timers__rearm(es, e);
}

/* saved NULL: it has no rows. */
static void start(struct entities *es, struct entity *e, const struct troupe_bytes *saved,
                  struct arena *arena)
{
    static const struct tombstone nothing;
    const struct tombstone *b =
        maps__peek(e)->tombstone == NULL ? &nothing : maps__peek(e)->tombstone;
    uint32_t mark = deletion__mark_for(b->had_state);
    uint32_t version = saved == NULL ? mark : es->kinds->all[e->kind].def->state_version;
    struct store_row row = {.deleted = saved == NULL,
                            .envelope = state_version__seal(arena, version, b->window),
                            .plans = b->receipts};
    if (row.envelope.len > 0 && row.envelope.data == NULL) {
        tables_in__fail(es, e, true, "the node is out of memory");
        return;
    }
    if (saved != NULL)
        row.state = *saved;
    entity__follow_tables(e);
    entity__set_purged(e, b->marked);
    entity__set_absent(e, saved == NULL);
    if (e->extra != NULL && e->extra->planning != NULL)
        planning__try(e, 0); /* a plan that has crashed under Troupe is gone */
    /* A worker's `start` takes states as the class has saved them; rows have NULLs, say. */
    const struct worker_kind *worker = es->kinds->all[e->kind].worker;
    bool judges = saved != NULL && worker != NULL && (worker->handles & (1U << WORKER_JUDGE)) != 0;
    entity__start(es, e, &row, 0);
    if (judges && e->phase == ENTITY_ACTIVE)
        replace__judge_first(es, e, *saved, judged);
}

bool tables_in__start_judge(struct entities *es, struct entity *e, struct message *m)
{
    if (!tables_in__has_failed(es, e) || !import__only_judges(m) || !e->extra->damaged ||
        !tables_in__stands(es, m->partition_id))
        return false;
    if (!mailbox__push(es, e, m))
        return true;
    entity__move(es, e, ENTITY_LOADING);
    entity__dequeue(e);
    entity__await_rows(e, false);
    entity__start(es, e, NULL, 0);
    return true;
}

static bool awaits_worker(const struct entities *es, const struct entity *e)
{
    const struct worker_entity *a = invocations__worker_entity(es, e);
    return a != NULL && a->reread != NULL;
}

static bool has_state(struct entities *es, struct entity *e, const struct troupe_bytes *saved,
                      struct arena *arena)
{
    struct troupe_bytes own;
    char why[160];
    if (awaits_worker(es, e) || e->absent != (saved == NULL))
        return false;
    return saved == NULL || (context__capture(es, e, arena, &own, why, sizeof why) == 0 &&
                             es->kinds->all[e->kind].format->is_same(own, *saved));
}

static void reread_done(struct entities *es, struct entity *e, enum troupe_status status,
                        const char *why)
{
    if (status != TROUPE_OK) {
        tables_in__fail(es, e, false, why);
        return;
    }
    entity__set_transient(e, false);
    tell_topic(es, e, TOPIC_REREAD);
    if (e->phase == ENTITY_ACTIVE)
        timers__rearm(es, e);
}

/* Notes the rows if a message waits that will take the entity. False: out of memory. */
static bool note_fresh(struct entities *es, struct entity *e, struct troupe_bytes json,
                       const struct troupe_bytes *saved)
{
    tables_in__forget_fresh(e);
    return !e->looked || !tables_in__has_taker(es, e) ||
           tables_in__note_fresh(e, es->maps->in->kinds[e->kind].revision, json,
                                 saved == NULL ? troupe_bytes(NULL, 0) : *saved);
}

static void give(struct entities *es, struct entity *e, struct troupe_bytes json,
                 const struct troupe_bytes *saved, struct arena *arena)
{
    if (!note_fresh(es, e, json, saved)) {
        tables_in__fail(es, e, true, "the node is out of memory");
        return;
    }
    if (e->phase == ENTITY_QUARANTINED) {
        tell_topic(es, e, TOPIC_RESET);
        entity__load(es, e);
        if (!e->looked) /* has come from another node, and lost its request ids with its state */
            return;
        entity__dequeue(e);
    } else if (tables_in__is_judge(e)) {
        tables_in__forget_error(e);
    }
    if (e->phase == ENTITY_LOADING)
        start(es, e, saved, arena);
    else if (has_state(es, e, saved, arena))
        tell_topic(es, e, TOPIC_REREAD); /* a start from the new rows woke no watcher */
    else
        replace__reread(es, e, saved, reread_done);
}

void tables_in__settle(struct entities *es, struct entity *e, const struct store_tables_state *s)
{
    struct troupe_bytes saved;
    struct arena arena;
    char why[JSON_WHY_BYTES];
    if (e->phase == ENTITY_LOADING && !s->kept_by_tables) {
        entity__set_ours(e, true);
        entity__load(es, e); /* for its tombstone, and its mark */
        return;
    }
    if (e->phase != ENTITY_LOADING && !(e->table_backed && s->kept_by_tables)) {
        if (e->table_backed || (s->kept_by_tables && e->absent && entity__is_clean(e)))
            dismiss(es, e);
        return;
    }
    arena_init(&arena, 0, 0);
    if (s->json.len == 0)
        give(es, e, s->json, NULL, &arena);
    else if (convert(es, e, s->json, &arena, &saved, why))
        give(es, e, s->json, &saved, &arena);
    else
        tables_in__fail(es, e, false, why);
    arena_close(&arena);
}

bool tables_in__is_behind(const struct entities *es, const struct entity *e)
{
    return e->reading || e->queue == QUEUE_READ || awaits_worker(es, e);
}

/* ---- all of a kind ---- */

/* Returns whether the entity runs as one that does not exist, so that the tables may keep it. */
static bool is_blank(const struct entity *e)
{
    return e->phase == ENTITY_ACTIVE && !e->table_backed && e->absent && entity__is_clean(e) &&
           e->saving == 0;
}

void tables_in__arrived(struct entities *es, struct entity *e, struct troupe_bytes warning)
{
    rows_warning__set(e, warning);
    if (e->table_backed || (is_blank(e) && tables_in__applies(es, e->kind)))
        tables_in__want(es, e, false);
}

/* Nothing is lost if such an entity stops, so it need not wait for the tables' answer. */
static bool may_go_at_once(const struct entities *es, const struct entity *e)
{
    if (!tables_in__stands(es, entity__partition_id(es, e)))
        return false;
    if (e->table_backed)
        return es->kinds->all[e->kind].map == 0;
    return image_may_be_left(e) && !timers__has_business(es, e);
}

void tables_in__reread_all(struct entities *es, uint8_t kind)
{
    struct list going;
    list_init(&going);
    for (uint32_t partition_id = 0; partition_id < es->self->config.partitions; partition_id++) {
        const struct table *t = &es->partitions[partition_id];
        for (uint32_t i = 0; i < table_slots(t); i++) {
            struct entity *e = t->slots[i];
            if (e == NULL || e->kind != kind)
                continue;
            bool has_read =
                e->table_backed && (e->phase == ENTITY_ACTIVE || e->phase == ENTITY_QUARANTINED);
            if (e->phase == ENTITY_LOADING && e->reading) {
                entity__await_rows(e, false); /* the answer under way is too old */
                tables_in__want(es, e, false);
            } else if (has_read || (is_blank(e) && tables_in__applies(es, kind))) {
                tables_in__want(es, e, false);
                if (may_go_at_once(es, e)) { /* not yet: that would move others in the table */
                    entity__enqueue(e, QUEUE_DISMISS, &going, false);
                }
            }
        }
    }
    for (struct entity *e; (e = entity__pop(&going)) != NULL;)
        dismiss(es, e);
    publish__notify(es, kind, troupe_bytes_of(""), TOPIC_REREAD_ALL);
}

/* ---- rows that make no state ---- */

void tables_in__fail(struct entities *es, struct entity *e, bool unread, const char *why)
{
    struct entity_maps *x = maps__ensure(e);
    char text[sizeof e->extra->crash_text];
    if (tables_in__may_tell(es, &es->maps->in->kinds[e->kind].failed_told_ns))
        log_add(
            es->fx, RUNTIME_ERROR,
            "cannot load an entity from its rows: fix the rows, the map or the node's privileges",
            "entity", entity__name(es, e), "why", why, NULL);
    if (x != NULL) {
        free(x->rows_error);
        x->rows_error = strdup(why);
    }
    snprintf(text, sizeof text, "its rows: %.140s", why);
    entity__follow_tables(e);
    entity__refuse_briefly(es, e, text, unread);
}

bool tables_in__takes_crash(struct entities *es, struct entity *e, const char *why)
{
    const struct worker_entity *a = invocations__worker_entity(es, e);
    if (e->phase != ENTITY_LOADING && (a == NULL || a->todo == 0))
        return false;
    tables_in__fail(es, e, false, why);
    entity__set_damaged(e, !e->absent); /* else it cannot even start as a new one */
    return true;
}

bool tables_may_read(const struct entities *es, const struct kind *kind)
{
    return tables_in__applies(es, (uint8_t)(kind - es->kinds->all));
}
