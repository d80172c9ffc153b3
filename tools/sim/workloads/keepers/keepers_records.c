/* See keepers.h: what the store has of each shelf, and whether it may have come to that. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "node/plans/entity/planning.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/workers/script.h"
#include "tools/sim/workloads/keepers/keepers_impl.h"

/* Returns whether a node may still answer by what a failover has lost. */
static bool is_shaking(const struct world *w)
{
    bool misled = false;
    for (const struct run *run = w->runs; run != NULL; run = run->next)
        misled |= !run->dead && run->timeline < w->timeline;
    return misled || w->deposed != NULL || w->now_ns <= w->strays_until_ns;
}

static struct record *add_record(struct world *w)
{
    struct keepers *k = w->keepers;
    struct record *r = calloc(1, sizeof *r);
    struct record **more = realloc(k->records, (k->records_n + 1) * sizeof(struct record *));
    INVARIANT(r != NULL && more != NULL);
    /* All ids are of one length, as the store refuses by prefixes. */
    snprintf(r->id, sizeof r->id, "%07u", k->records_n);
    r->key = (struct store_key){.kind = troupe_bytes_of("shelf"), .id = troupe_bytes_of(r->id)};
    r->key.partition_id = name_partition(name_hash(r->key.kind, r->key.id), PARTITION_BITS);
    r->shaken = is_shaking(w);
    k->records = more;
    k->records[k->records_n++] = r;
    return r;
}

struct record *keepers__draw(struct world *w)
{
    struct record **place = &w->keepers->in_use[dice_below(&w->dice, KEEPERS_IN_USE)];
    if (*place == NULL || (*place)->writes >= KEEPERS_WRITES_MAX)
        *place = add_record(w);
    (*place)->writes++;
    return *place;
}

uint32_t keepers__token(struct world *w, enum token_sort sort)
{
    return ++w->keepers->tokens * TOKEN_SORTS + sort;
}

struct record *keepers__find(const struct world *w, const struct store_key *key)
{
    if (w->keepers == NULL || !troupe_bytes_equal(key->kind, troupe_bytes_of("shelf")))
        return NULL;
    uint32_t number = 0;
    for (size_t i = 0; i < key->id.len; i++)
        number = number * 10 + (uint32_t)(key->id.data[i] - '0');
    INVARIANT(number < w->keepers->records_n);
    return w->keepers->records[number];
}

void keepers_retire(struct world *w, const struct store_key *key)
{
    struct record *r = keepers__find(w, key);
    if (r != NULL)
        r->writes = KEEPERS_WRITES_MAX;
}

void keepers_note_failed_handler(const struct script_call *c)
{
    const struct store_key key = {.kind = troupe_bytes_of(c->kind), .id = troupe_bytes_of(c->id)};
    struct record *r = keepers__find(c->w, &key);
    if (r != NULL && r->parked.n < SHELF_TOKENS_MAX)
        r->parked.tokens[r->parked.n++] = (uint32_t)strtoul(c->text, NULL, 10);
}

/* ---- the truth ---- */

bool keepers__rows(struct world *w, const struct record *r, struct shelf *rows)
{
    char json[32 + 12 * SHELF_TOKENS_MAX] = "";
    bool found = store_memory_get_rows(w->store, "shelf", r->id, json, sizeof json);
    rows->n = 0;
    if (strcmp(json, "null") != 0) /* a worker's shelf that has never had a state */
        INVARIANT(shelf_unpack(rows, troupe_bytes_of(json)));
    return found;
}

static void read_state(struct world *w, const struct record *r, struct shelf *state)
{
    struct arena arena;
    struct store_row row;
    arena_init(&arena, 0, 0);
    state->n = 0;
    if (disk_load(w, &r->key, &arena, &row) && !shelf_unpack(state, row.state))
        world_fail(w, "shelf/%s: what is saved is no shelf", r->id);
    arena_close(&arena);
}

static void judge_growth(struct world *w, const struct record *r, const struct shelf *now,
                         const char *who)
{
    struct shelf seen = {0};
    for (uint32_t i = 0; i < r->truth.n; i++) {
        if (i >= now->n || now->tokens[i] != r->truth.tokens[i])
            world_fail(w, "shelf/%s: token %u was committed, and is lost by %s", r->id,
                       r->truth.tokens[i], who);
    }
    for (; seen.n < now->n; seen.n++) {
        if (seen.n >= r->truth.n && shelf_has(&seen, now->tokens[seen.n]))
            world_fail(w, "shelf/%s: token %u is there twice, by %s", r->id, now->tokens[seen.n],
                       who);
        seen.tokens[seen.n] = now->tokens[seen.n];
    }
}

/* Fails if a token has reached its receiver, and has also come back to its sender as refused. */
static void judge_passes(struct world *w, const struct record *r)
{
    for (const struct debt *debt = r->debts; debt < r->debts + r->debts_n; debt++) {
        if (debt->token % TOKEN_SORTS == TOKEN_PASS && shelf_has(&r->truth, debt->token) &&
            shelf_has(&debt->sender->truth, debt->token) &&
            !excuse_if(w, EXCUSE_COMMITS, r->shaken || debt->sender->shaken))
            world_fail(w, "shelf/%s has token %u, although shelf/%s was told of its refusal", r->id,
                       debt->token, debt->sender->id);
    }
}

void keepers__look(struct world *w, struct record *r, const char *who, bool may_move)
{
    struct shelf now;
    bool troupe = !store_memory_tables_keep(w->store, "shelf", r->id), moves = troupe != r->troupe;
    if (troupe)
        read_state(w, r, &now);
    else
        keepers__rows(w, r, &now);
    if (moves || now.n != r->truth.n)
        world_trace(w, "shelf/%s: %s keeps %u tokens, the last one %u, by %s", r->id,
                    troupe ? "Troupe" : "SQL", now.n, now.n == 0 ? 0 : now.tokens[now.n - 1], who);
    if (moves && !may_move && !excuse_if(w, EXCUSE_COMMITS, r->shaken))
        world_fail(w, "shelf/%s changes its keeper by %s", r->id, who);
    if (!excuse_if(w, EXCUSE_COMMITS, r->shaken))
        judge_growth(w, r, &now, who);
    w->stats.retaken += moves && !may_move && troupe;
    w->stats.taken += moves && troupe;
    w->stats.given_back += moves && !troupe;
    r->changed_ns = moves ? w->now_ns : r->changed_ns;
    r->floor = troupe || moves ? now.n : r->floor;
    r->troupe = troupe;
    r->truth = now;
    judge_passes(w, r);
    uint32_t missing = keepers__missing(w, r, false);
    if (missing != 0)
        world_fail(w, "shelf/%s: token %u was acknowledged, and is missing after %s", r->id,
                   missing, who);
}

/* ---- what was acknowledged ---- */

static bool is_due(struct world *w, const struct record *r, const struct debt *debt, bool at_rest)
{
    switch (debt->token % TOKEN_SORTS) {
    case TOKEN_JOT:
        return (at_rest || !r->troupe) &&
               !excuse_if(w, EXCUSE_TAKEOVER,
                          debt->claims_n != w->owners[r->key.partition_id].claims_n) &&
               !excuse_if(w, EXCUSE_CLONE, w->lease_stolen);
    case TOKEN_PASS:
        return at_rest && !shelf_has(&debt->sender->truth, debt->token) &&
               !excuse_if(w, EXCUSE_COMMITS, debt->sender->shaken);
    default:
        return true;
    }
}

uint32_t keepers__missing(struct world *w, const struct record *r, bool at_rest)
{
    for (const struct debt *debt = r->debts; debt < r->debts + r->debts_n; debt++) {
        if (!shelf_has(&r->truth, debt->token) && is_due(w, r, debt, at_rest))
            return debt->token;
    }
    return 0;
}

void keepers__owe(struct world *w, struct record *r, struct debt debt)
{
    if (debt.token % TOKEN_SORTS != TOKEN_SQL && excuse_if(w, EXCUSE_COMMITS, r->shaken))
        return;
    INVARIANT(r->debts_n < SHELF_TOKENS_MAX);
    r->debts[r->debts_n++] = debt;
    if (keepers__missing(w, r, false) == debt.token)
        world_fail(w, "shelf/%s: token %u is acknowledged, and its keeper does not have it", r->id,
                   debt.token);
}

/* ---- commits ---- */

static void look_at_rows(struct world *w, const struct run *run, const struct store_row *rows,
                         size_t n, const char *what, bool may_move)
{
    char who[64];
    for (size_t i = 0; i < n; i++) {
        struct record *r = keepers__find(w, &rows[i].key);
        if (r == NULL)
            continue;
        snprintf(who, sizeof who, "%s of %s", what, run->node->client);
        bool troupe = r->troupe;
        keepers__look(w, r, who, may_move);
        if (troupe != r->troupe && may_move &&
            w->owners[r->key.partition_id].run_number != run->number)
            world_fail(w, "shelf/%s changes its keeper by %s, which does not own it", r->id, who);
    }
}

/* Fails if the store has acknowledged a state of a shelf that the tables keep, or has a conflict
 * without a failover. */
static void judge_conflicts(struct world *w, const struct store_save *save)
{
    for (const struct store_row *row = save->rows; row < save->rows + save->rows_n; row++) {
        struct record *r = keepers__find(w, &row->key);
        if (r == NULL || r->troupe)
            continue;
        if (!row->deleted && save->applied == save->rows_n)
            world_fail(w, "shelf/%s: a save is applied, and the tables keep it", r->id);
        if (store_memory_conflict(w->store, "shelf", r->id) != row->version)
            continue;
        if (!r->shaken)
            world_fail(w, "shelf/%s has a conflict, and no commit was lost", r->id);
        w->stats.conflicts += !r->in_conflict;
        r->in_conflict = true;
    }
}

void keepers_judge(struct world *w, const struct run *run, const struct store_request *request)
{
    if (request->op == STORE_SAVE)
        look_at_rows(w, run, request->u.save.rows, request->u.save.rows_n, "a save", false);
    else if (request->op == STORE_TRANSACT)
        look_at_rows(w, run, request->u.transact.rows, request->u.transact.rows_n, "a durable call",
                     false);
    else if (request->op == STORE_TABLES_WRITE)
        look_at_rows(w, run, request->u.tables_write.rows, request->u.tables_write.rows_n,
                     "a write of rows", false);
    else if (request->op == STORE_KEEPER)
        look_at_rows(w, run, request->u.keeper.rows, request->u.keeper.rows_n,
                     request->u.keeper.to_troupe ? "a take" : "a give-back", true);
    if (request->op == STORE_SAVE && request->error == 0 && w->mutant == MUTANT_NONE)
        judge_conflicts(w, &request->u.save);
}

void keepers_fail_over(struct world *w)
{
    for (uint32_t i = 0; w->keepers != NULL && i < w->keepers->records_n; i++) {
        struct record *r = w->keepers->records[i];
        r->shaken = true;
        r->debts_n = 0;
        bool was_taken = r->troupe;
        keepers__look(w, r, "the failover", true);
        /* The application may reach the new server before the nodes do. */
        if (was_taken && !r->troupe && r->writes++ < KEEPERS_WRITES_MAX && world_chance(w, 700))
            keepers__write(w, r);
    }
}

/* A worker's send has no tag, so its `sent` handler cannot tell which send was refused. The
 * simulator puts the token in the refusal's text. Shelves in workers then compensate as those in C
 * do, and the same checks apply. */
bool __real_sending__gives_up(const struct entities *es, const struct entity *e,
                              const struct letter *reply, struct given_up *g);
bool __wrap_sending__gives_up(const struct entities *es, const struct entity *e,
                              const struct letter *reply, struct given_up *g);

bool __wrap_sending__gives_up(const struct entities *es, const struct entity *e,
                              const struct letter *reply, struct given_up *g)
{
    static char text[16]; /* the caller copies it */
    bool gives_up = __real_sending__gives_up(es, e, reply, g);
    if (!gives_up || es->kinds->all[e->kind].worker == NULL || strcmp(g->kind, "shelf") != 0)
        return gives_up;
    struct arena arena;
    struct shelf_order order;
    arena_init(&arena, 0, 0);
    struct troupe_bytes sent =
        script_decode(&arena, plans_find_send(entity__plans(e), reply->call_id)->payload);
    INVARIANT(sent.len == sizeof order);
    memcpy(&order, sent.data, sizeof order);
    arena_close(&arena);
    snprintf(text, sizeof text, "%u", order.token);
    g->info.payload = troupe_bytes_of(text);
    return true;
}
