/* See keeper.h. Here moves go to the store, many in one request.
 *
 * The application waits for the keepers that a request has locked, so requests are kept short: each
 * has as many rows as the last one would have done in REQUEST_MS. A kind has one request under way,
 * as the database would have a second one wait.
 *
 * A move whose outcome is unknown is repeated. That it has not happened is known only when its
 * first attempt cannot be executed any more, or would find things changed as well. A request that
 * the store refuses is sent by halves, as in entities/persist/batch_size.c. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/maps/keeper.h"

enum {
    REQUEST_MS = 20,
    ROWS_MIN = 64, /* fewer would not make a request shorter that waits for its commit */
    ROWS_MAX = 1000,
    REASON_BYTES = 280,
    DOUBT_MS = 15000, /* three times what the store gives a statement */
};

static struct keeper_move *move_at(struct list *l)
{
    return LIST_ENTRY(l, struct keeper_move, link);
}

static void repeat_later(struct entities *es, struct keeper_move *mv)
{
    struct keepers *ks = es->maps->keepers;
    if (list_is_empty(&ks->again))
        ks->again_ns = es->fx->now.mono_ns + effects_backoff(es->fx, ks->failures++);
    list_push(&ks->again, &mv->link);
}

/* ---- sending ---- */

static bool go_together(const struct keeper_move *a, const struct keeper_move *b)
{
    return a->kind == b->kind && a->to_troupe == b->to_troupe && a->revision == b->revision &&
           a->rows_max == b->rows_max;
}

static bool has_flight(const struct keepers *ks, uint8_t kind)
{
    for (int i = 0; i < KEEPER_FLIGHTS; i++) {
        if (ks->flights[i].slot.out && ks->flights[i].kind == kind)
            return true;
    }
    return false;
}

/* Takes the first move that may go out of the queue, and those that can go with it. Returns how
 * many. */
static uint32_t gather(struct entities *es, struct keeper_flight *f)
{
    struct keepers *ks = es->maps->keepers;
    const struct keeper_move *first = NULL;
    uint32_t n = 0, most = ks->window;
    size_t bytes = 0;
    for (struct list *l = ks->queue.next, *next;
         l != &ks->queue && n < most && bytes < es->self->config.save_bytes_max; l = next) {
        struct keeper_move *mv = move_at(l);
        next = l->next;
        if (first == NULL ? has_flight(ks, mv->kind) : !go_together(first, mv))
            continue;
        list_remove(l);
        if (mv->e->phase == ENTITY_DROPPED) { /* the partition's next epoch ends all doubt */
            keeper__lost(es, mv);
            continue;
        }
        first = first == NULL ? mv : first;
        most = mv->rows_max < most ? mv->rows_max : most;
        bytes += mv->row.state.len + mv->row.envelope.len + mv->row.plans.len + mv->to.was.len +
                 mv->to.state.len;
        list_push(&f->moves, l);
        n++;
    }
    return n;
}

static void send(struct entities *es, struct keeper_flight *f, uint32_t n)
{
    struct list *node;
    arena_reset(&f->slot.arena);
    struct store_row *rows = arena_alloc(&f->slot.arena, n * sizeof *rows);
    struct store_keeper_move *moves = arena_alloc(&f->slot.arena, n * sizeof *moves);
    if (rows == NULL || moves == NULL) {
        while ((node = list_pop(&f->moves)) != NULL)
            repeat_later(es, move_at(node));
        return;
    }
    node = f->moves.next;
    const struct keeper_move *first = move_at(node);
    f->kind = first->kind;
    for (uint32_t i = 0; i < n; i++, node = node->next)
        rows[i] = move_at(node)->row;
    store_sort_rows(rows, n);
    for (uint32_t i = 0; i < n; i++)
        moves[i] = ((const struct keeper_move *)rows[i].data)->to;
    f->slot.request.u.keeper = (struct store_keeper){.name = es->self->config.name,
                                                     .generation = es->self->generation,
                                                     .revision = first->revision,
                                                     .to_troupe = first->to_troupe,
                                                     .rows = rows,
                                                     .moves = moves,
                                                     .rows_n = n};
    slot_submit(es->fx, &f->slot, STORE_KEEPER);
}

/* ---- answers ---- */

static void adapt_batch_size(struct entities *es, const struct store_slot *slot)
{
    struct keepers *ks = es->maps->keepers;
    uint64_t took_ns = es->fx->now.mono_ns - slot->sent_ns + 1, n = slot->request.u.keeper.rows_n;
    uint64_t fit = n * REQUEST_MS * NS_PER_MS / took_ns;
    if (n < ks->window && (fit >= n || n < ROWS_MIN)) /* says nothing of a full one */
        return;
    fit = fit > 2 * n ? 2 * n : fit < n / 2 ? n / 2 : fit;
    ks->window = fit < ROWS_MIN ? ROWS_MIN : fit > ROWS_MAX ? ROWS_MAX : (uint32_t)fit;
}

static bool is_in_doubt(const struct entities *es, const struct keeper_move *mv)
{
    return es->fx->now.mono_ns < mv->doubt_until_ns;
}

static void fenced(struct entities *es, struct keeper_move *mv)
{
    uint32_t partition_id = mv->row.key.partition_id;
    uint64_t epoch = mv->row.epoch;
    keeper__lost(es, mv);
    if (ownership_is_held(es->ownership, partition_id) &&
        es->ownership->entries[partition_id].epoch == epoch)
        UPCALL(es->fx->upcalls, fenced, partition_id, false);
}

static void copy_reason(char why[REASON_BYTES], struct troupe_bytes text)
{
    while (text.len >= REASON_BYTES || !utf8_is_valid(text))
        text.len--;
    snprintf(why, REASON_BYTES, "%.*s", (int)text.len, (const char *)text.data);
}

static void answered(struct entities *es, struct keeper_move *mv,
                     const struct store_keeper_move *answer)
{
    enum store_keeper_end end = (enum store_keeper_end)answer->end;
    char why[REASON_BYTES] = "";
    if (end == STORE_KEEPER_DIFFERS && mv->to_troupe) {
        copy_reason(why, answer->found);
    } else if (end == STORE_KEEPER_DIFFERS &&
               (end = keeper__verify(es, mv, answer->found)) == STORE_KEEPER_MOVED) {
        list_push(&es->maps->keepers->queue, &mv->link);
        return;
    }
    if (end == STORE_KEEPER_MOVED)
        keeper__moved(es, mv);
    else if (end == STORE_KEEPER_FENCED)
        fenced(es, mv);
    else if (end != STORE_KEEPER_CHANGED && is_in_doubt(es, mv))
        repeat_later(es, mv);
    else
        keeper__not_moved(es, mv, end, why[0] == '\0' ? NULL : why);
}

static void failed(struct entities *es, struct keeper_move *mv, const struct store_request *request)
{
    uint32_t n = (uint32_t)request->u.keeper.rows_n;
    bool refused = batch_size__is_refused(request);
    if (request->error == TROUPE_EOUTCOME)
        mv->doubt_until_ns = entities__note_doubt(es) + DOUBT_MS * NS_PER_MS;
    if (refused && n > 1) {
        mv->rows_max = (n + 1) / 2;
        list_push(&es->maps->keepers->queue, &mv->link);
    } else if (refused && mv->to.verify && mv->to.discard) { /* `in` fails: nothing can be listed */
        mv->to.verify = false;
        list_push(&es->maps->keepers->queue, &mv->link);
    } else if (mv->doubt_until_ns == 0) {
        keeper__not_moved(es, mv, STORE_KEEPER_BUSY, request->errmsg);
    } else if (refused && !is_in_doubt(es, mv)) {
        keeper__lost(es, mv);
    } else {
        repeat_later(es, mv);
    }
}

static void done(void *owner, struct store_slot *slot)
{
    struct entities *es = owner;
    const struct store_keeper *keeper = &slot->request.u.keeper;
    bool gone = es->self->timeline_ns != 0 && slot->sent_ns <= es->self->timeline_ns;
    if (slot->request.error == 0 || batch_size__was_slow(es, slot->sent_ns))
        adapt_batch_size(es, slot);
    for (size_t i = 0; i < keeper->rows_n; i++) {
        struct keeper_move *mv = keeper->rows[i].data;
        list_remove(&mv->link);
        if (slot->request.error != 0) {
            failed(es, mv, &slot->request);
        } else if (gone) { /* the copy of the store that has answered may be gone: once more */
            mv->doubt_until_ns += mv->doubt_until_ns == 0;
            repeat_later(es, mv);
        } else {
            answered(es, mv, &keeper->moves[i]);
        }
    }
    es->maps->keepers->may_send = true;
    if (list_is_empty(&es->maps->keepers->again))
        es->maps->keepers->failures = 0;
}

/* ---- why rows are behind ---- */

static void ask_why(struct entities *es, struct keepers *ks)
{
    ks->why_partition_id = move_at(ks->refused.next)->row.key.partition_id;
    list_splice(&ks->why.moves, &ks->refused);
    arena_reset(&ks->why.slot.arena);
    ks->why.slot.request.u.behind = (struct store_behind){.partition_ids = &ks->why_partition_id,
                                                          .partition_ids_n = 1,
                                                          .rows_max = 1,
                                                          .counts = true};
    slot_submit(es->fx, &ks->why.slot, STORE_BEHIND);
}

static void told_why(void *owner, struct store_slot *slot)
{
    struct entities *es = owner;
    struct list *node;
    while ((node = list_pop(&es->maps->keepers->why.moves)) != NULL)
        keeper__tell_behind(es, move_at(node),
                            slot->request.error == 0 ? &slot->request.u.behind : NULL);
}

/* ---- the part ---- */

void keeper__flush(struct entities *es)
{
    struct keepers *ks = es->maps->keepers;
    for (struct entity *e; (e = entity__pop(&ks->stopped)) != NULL;)
        keeper__give_back(es, e);
    if (ks->moves_n == 0)
        return;
    if (es->fx->now.mono_ns >= ks->again_ns && !list_is_empty(&ks->again)) {
        list_splice(&ks->queue, &ks->again);
        ks->may_send = true;
    }
    for (int i = 0; ks->may_send && i < KEEPER_FLIGHTS; i++) {
        if (ks->flights[i].slot.out)
            continue;
        uint32_t n = gather(es, &ks->flights[i]);
        if (n == 0)
            break;
        send(es, &ks->flights[i], n);
    }
    ks->may_send = false;
    if (!list_is_empty(&ks->refused) && !ks->why.slot.out)
        ask_why(es, ks);
}

uint64_t keeper__next_ns(const struct entities *es)
{
    const struct keepers *ks = es->maps->keepers;
    bool now = !list_is_empty(&ks->stopped) || (!list_is_empty(&ks->refused) && !ks->why.slot.out);
    now |= ks->may_send && !list_is_empty(&ks->queue);
    return now ? es->fx->now.mono_ns : list_is_empty(&ks->again) ? UINT64_MAX : ks->again_ns;
}

bool keeper__is_out(const struct entities *es)
{
    return es->maps->keepers->moves_n > 0 || !list_is_empty(&es->maps->keepers->stopped);
}

int keeper__init(struct entities *es)
{
    struct keepers *ks = es->maps->keepers = arena_calloc(es->self->arena, 1, sizeof *ks);
    if (ks == NULL)
        return TROUPE_ENOMEM;
    list_init(&ks->stopped);
    list_init(&ks->queue);
    list_init(&ks->again);
    list_init(&ks->refused);
    list_init(&ks->why.moves);
    slot_init(&ks->why.slot, told_why, es);
    for (int i = 0; i < KEEPER_FLIGHTS; i++) {
        list_init(&ks->flights[i].moves);
        slot_init(&ks->flights[i].slot, done, es);
    }
    ks->window = 2 * ROWS_MIN;
    return 0;
}

/* Entities that were dropped meanwhile are in no table: nobody else knows them. */
static void free_moves(struct entities *es, struct list *moves)
{
    struct list *node;
    while ((node = list_pop(moves)) != NULL) {
        struct keeper_move *mv = move_at(node);
        if (mv->e != NULL && mv->e->phase == ENTITY_DROPPED)
            entity__free(es, mv->e);
        arena_close(&mv->arena);
        free(mv);
    }
}

void keeper__close(struct entities *es)
{
    struct keepers *ks = es->maps->keepers;
    if (ks == NULL)
        return;
    for (int i = 0; i <= KEEPER_FLIGHTS; i++) {
        struct keeper_flight *f = i < KEEPER_FLIGHTS ? &ks->flights[i] : &ks->why;
        free_moves(es, &f->moves);
        arena_close(&f->slot.arena);
    }
    free_moves(es, &ks->queue);
    free_moves(es, &ks->again);
    free_moves(es, &ks->refused);
}
