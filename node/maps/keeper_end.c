/* See keeper.h. Here a move has ended: its call is answered, and its entity goes on or leaves. */
#include <stdlib.h>

#include "node/entities/persist/check.h"
#include "node/maps/keeper.h"
#include "node/maps/tables_in.h"
#include "node/maps/tables_out.h"
#include "node/plans/entity/planning.h"

enum {
    ATTEMPTS_MAX = 3, /* for a call of $keeper, while the store finds things changed */
    PAUSE_MS_MIN = 5, /* before a message tries again to take its entity; then twice as long */
    PAUSE_MS_MAX = 320,
    PROVISIONAL_AGAIN_MS = 1000, /* the period of the attempts to give a provisional entity back */
};

/* Takes the call from the move; NULL: nobody waits. */
static struct message *take_call(struct entities *es, struct keeper_move *mv)
{
    struct message *m = mv->m;
    if (m != NULL)
        message_unlink(es->calls, m);
    return m;
}

static void free_move(struct entities *es, struct keeper_move *mv)
{
    INVARIANT(mv->m == NULL && es->maps->keepers->moves_n > 0);
    es->maps->keepers->moves_n--;
    arena_close(&mv->arena);
    free(mv);
}

/* Has the call look for its entity anew, before all that has waited behind it. */
static void call_again(struct entities *es, struct message *m)
{
    if (m != NULL)
        mailbox__reroute_one(es, m);
}

static bool is_wanted(const struct entity *e, const struct keeper_move *mv)
{
    return !mv->visitor || !list_is_empty(&e->mailbox);
}

/* Drops the entity's memory. It is loaded if anybody wants it, and leaves otherwise. */
static void start_over(struct entities *es, struct entity *e, const struct keeper_move *mv)
{
    entity__forget_state(es, e, TROUPE_STOP_REQUEST);
    if (!is_wanted(e, mv)) {
        entity__remove(es, e);
        return;
    }
    entity__load(es, e);
    entity__set_visit(e, mv->visitor && e->mailbox_n <= 1);
}

/* Starts over after a move that may have left the entity provisional, and has it woken for another
 * attempt. Its row asks for that too, but the next look at the store may be a minute away. Wakes
 * are at multiples of the period, so that those of several attempts become one. */
static void try_later(struct entities *es, struct entity *e, const struct keeper_move *mv)
{
    uint64_t due_ms = (es->fx->now.wall_ms / PROVISIONAL_AGAIN_MS + 1) * PROVISIONAL_AGAIN_MS;
    UPCALL(es->fx->upcalls, must_wake, &mv->row.key, due_ms);
    start_over(es, e, mv);
}

void keeper__lost(struct entities *es, struct keeper_move *mv)
{
    struct entity *e = mv->e;
    entity__end_io(e);
    if (e->phase == ENTITY_DROPPED) {
        entity__free(es, e);
    } else {
        mailbox__return(es, e);
        try_later(es, e, mv);
    }
    call_again(es, take_call(es, mv));
    free_move(es, mv);
}

/* ---- moved ---- */

static void tell_topic(struct entities *es, const struct keeper_move *mv, enum topic_method method)
{
    publish__notify(es, mv->kind, mv->row.key.id, method);
}

static void taken(struct entities *es, struct entity *e, const struct keeper_move *mv)
{
    const struct store_row *row = &mv->row;
    bool stands = tables_in__stands(es, row->key.partition_id) &&
                  partition__stood(es, row->key.partition_id, row->epoch, mv->made_ns);
    es->maps->keepers->taken_n++;
    tables_in__forget_tombstone(e);
    if (!stands || !is_wanted(e, mv)) {
        if (row->wake.due_ms != 0 && stands) /* the next look at the store may be a minute away */
            UPCALL(es->fx->upcalls, must_wake, &row->key, row->wake.due_ms);
        start_over(es, e, mv);
        return;
    }
    mailbox__return(es, e); /* a $purge may be among them */
    entity__end_take(es, e);
    entity__set_visit(e, mv->visitor && !mv->asked); /* see ops/entity/import.c */
    char id[NAME_ID_BYTES_MAX];                      /* a start that fails may free the entity */
    struct troupe_bytes name = troupe_bytes(memcpy(id, e->id, e->id_len), e->id_len);
    entity__start(es, e, row, 0);
    publish__notify(es, mv->kind, name, TOPIC_REREAD); /* a last change by SQL is news */
}

static void given_back(struct entities *es, struct entity *e, const struct keeper_move *mv)
{
    const struct plans *p = entity__plans(e);
    if (p != NULL && p->sends_n > 0)
        log_add(es->fx, RUNTIME_WARN,
                "dropped the delayed or parked messages of an entity that was given back", "entity",
                entity__name(es, e), NULL);
    es->maps->keepers->given_back_n++;
    tell_topic(es, mv, TOPIC_RESET); /* the rows may make another view */
    if (p != NULL) {                 /* so that nobody is asked to wake it */
        plans_drop_planned(entity__plans(e));
        planning__try(e, 0);
    }
    start_over(es, e, mv);
}

static void reset_attempts(struct entity *e)
{
    if (maps__find(e) != NULL)
        maps__find(e)->move_attempts = 0;
}

void keeper__moved(struct entities *es, struct keeper_move *mv)
{
    struct entity *e = mv->e;
    struct message *m = take_call(es, mv);
    Troupe__Rpc__Keeper reply = TROUPE__RPC__KEEPER__INIT;
    check__confirmed(es, mv->kind, &mv->row, false);
    if (m != NULL && !(keeper__list_plans(es, e, m->request->arena, &reply) &&
                       keeper__list_losses(mv, m->request->arena, &reply)))
        request_finish_packed(es->calls, m, troupe_bytes(NULL, 0));
    else if (m != NULL)
        keeper__reply(es, NULL, m, &reply);
    entity__end_io(e);
    reset_attempts(e);
    if (e->phase == ENTITY_DROPPED)
        entity__free(es, e);
    else if (mv->to_troupe)
        taken(es, e, mv);
    else
        given_back(es, e, mv);
    free_move(es, mv);
}

/* ---- not moved ---- */

/* Counts the attempt. Returns how many have failed in a row. */
static uint32_t count_attempt(struct entity *e)
{
    struct entity_maps *x = maps__ensure(e);
    if (x != NULL && x->move_attempts < UINT8_MAX)
        x->move_attempts++;
    return x == NULL ? UINT8_MAX : x->move_attempts;
}

/* Leaves an entity that a message wants to take unloaded for a while: see entity__wake. */
static void pause_taking(struct entities *es, struct entity *e, uint32_t attempts)
{
    uint64_t ms = attempts > 6 ? PAUSE_MS_MAX : (uint64_t)PAUSE_MS_MIN << attempts;
    entity__set_moving(e, false);
    entity__wake_at(es, e, es->fx->now.mono_ns + ms * NS_PER_MS);
}

/* Lets an entity go on that Troupe keeps still. It is saved above its tombstone's version if an
 * attempt was in doubt, which can never succeed then. */
static void go_on(struct entities *es, struct entity *e, const struct keeper_move *mv)
{
    bool saves = mv->doubt_until_ns != 0;
    if (!mv->asked && !saves) {
        try_later(es, e, mv);
        return;
    }
    bool provisional = keeper__is_provisional(es, e);
    keeper__resume(es, e);
    if (saves && e->phase == ENTITY_ACTIVE) {
        planning__unsave(e);
        entity__distrust_wake(e);
        entity__note_given(e, 0);
        while (e->version <= mv->row.version)
            save__changed(es, e, true);
        if (provisional)
            keeper__loosen(es, e);
    }
    if (mv->m != NULL) /* else the call may be about to come again */
        entity__end_visit(es, e);
}

static const char *why_busy(const struct keeper_move *mv, enum store_keeper_end end)
{
    if (end == STORE_KEEPER_BUSY)
        return "an open transaction has locked it, or the map is changing";
    return mv->to_troupe ? "its rows keep changing" : "its saved state or the map keeps changing";
}

/* Refuses the call of a take that would change rows, or the messages that have waited for it. */
static void refuse_take(struct entities *es, struct keeper_move *mv, const char *why)
{
    if (mv->m != NULL)
        keeper__refuse_lossy(es, mv, take_call(es, mv), why);
    while (!mv->asked && tables_in__is_next_taker(es, mv->e))
        keeper__refuse_lossy(es, mv, mailbox__pop(es, mv->e), why);
}

void keeper__not_moved(struct entities *es, struct keeper_move *mv, enum store_keeper_end end,
                       const char *why)
{
    struct entity *e = mv->e;
    if (e->phase == ENTITY_DROPPED) {
        keeper__lost(es, mv);
        return;
    }
    if (end == STORE_KEEPER_DIFFERS && mv->to_troupe)
        refuse_take(es, mv, why);
    uint32_t attempts = count_attempt(e);
    bool again = end == STORE_KEEPER_CHANGED && attempts <= ATTEMPTS_MAX;
    if (end == STORE_KEEPER_CHANGED && !mv->to_troupe)
        es->maps->in->kinds[mv->kind].asks = true; /* the map may be another one */
    if (mv->asked && !again)
        reset_attempts(e);
    if (mv->m != NULL && again) /* before the entity is looked at: it is wanted */
        mailbox__put_back(es, e, take_call(es, mv));
    entity__end_io(e);
    if (!mv->to_troupe)
        go_on(es, e, mv);
    else if (mv->asked || again || list_is_empty(&e->mailbox))
        start_over(es, e, mv);
    else
        pause_taking(es, e, attempts);
    mv->e = NULL;
    if (mv->m != NULL && end == STORE_KEEPER_BEHIND) {
        list_push(&es->maps->keepers->refused, &mv->link);
        return;
    }
    if (mv->m != NULL && end == STORE_KEEPER_DIFFERS)
        keeper__refuse_lossy(es, mv, take_call(es, mv), NULL);
    else if (mv->m != NULL)
        keeper__answer(es, NULL, take_call(es, mv), TROUPE__RPC__KEEPER__OUTCOME__BUSY,
                       why != NULL ? why : why_busy(mv, end));
    free_move(es, mv);
}

void keeper__tell_behind(struct entities *es, struct keeper_move *mv,
                         const struct store_behind *answer)
{
    const struct tables_kind *k = &es->maps->in->kinds[mv->kind];
    const char *kind = es->kinds->all[mv->kind].def->name;
    struct message *m = take_call(es, mv);
    char refusal[REFUSAL_BYTES] = "";
    bool own = false;
    for (size_t i = 0; m != NULL && answer != NULL && i < answer->kinds_n; i++) {
        const struct store_behind_kind *of = &answer->kinds[i];
        if (strcmp(of->kind, kind) != 0 || of->id.len == 0)
            continue;
        behind__write_refusal(of, refusal);
        own = troupe_bytes_equal(of->id, message_id(m));
    }
    if (m != NULL && tables_in__knows_map(k) && !k->writes)
        keeper__refuse_without_out(es, m);
    else if (m != NULL && refusal[0] == '\0') /* no table has rejected them, so waiting helps */
        keeper__answer(es, NULL, m, TROUPE__RPC__KEEPER__OUTCOME__BUSY,
                       "its rows are not written yet: see `troupe map`");
    else if (m != NULL)
        message_refuse(es->calls, m, TROUPE_FAILED_PRECONDITION,
                       "not given back: its rows are behind%s%.300s. Fix the cause (`troupe map`), "
                       "or use --discard to drop the unwritten changes",
                       own ? ": " : ", as are those of ", refusal);
    free_move(es, mv);
}
