/* See tables_in.h. Here is what such an entity keeps beside its state: of the time when it was
 * Troupe's, and for the moment when it is taken. */
#include <stdlib.h>

#include "node/entities/persist/deletion.h"
#include "node/maps/keeper.h"
#include "node/maps/tables_in.h"
#include "node/plans/entity/plans.h"

static struct troupe_bytes put(uint8_t *to, struct troupe_bytes bytes)
{
    if (bytes.len > 0)
        memcpy(to, bytes.data, bytes.len);
    return troupe_bytes(to, bytes.len);
}

/* ---- the tombstone ---- */

/* Returns the receipts in the plans of a tombstone, in the arena; none if they cannot be read. */
static struct troupe_bytes receipts_of(struct troupe_bytes plans, struct arena *arena)
{
    struct plans *p = NULL;
    if (plans_parse(&p, plans) != 0 || p == NULL)
        return troupe_bytes(NULL, 0);
    plans = plans_write_receipts(p, arena);
    plans_free(p);
    return plans.data == NULL ? troupe_bytes(NULL, 0) : plans;
}

bool tables_in__note_tombstone(struct entity *e, const struct store_row *row,
                               const struct store_mark *mark)
{
    struct troupe_bytes window = {NULL, 0}, receipts = {NULL, 0};
    uint32_t state_version = 0;
    struct arena arena;
    tables_in__forget_tombstone(e);
    if (row == NULL && mark == NULL)
        return true;
    arena_init(&arena, 0, 0);
    if (row != NULL && state_version__unseal(row->envelope, &state_version, &window) == 0)
        receipts = receipts_of(row->plans, &arena);
    struct entity_maps *x = maps__ensure(e);
    struct tombstone *b = x == NULL ? NULL : malloc(sizeof *b + window.len + receipts.len);
    if (b != NULL) {
        b->stored = row != NULL;
        b->had_state = deletion__had_state(row, state_version);
        b->marked = mark != NULL;
        entity__note_purge_time(e, mark == NULL ? 0 : mark->at_ms);
        b->version = row == NULL ? 0 : row->version;
        if (mark != NULL && mark->version > b->version)
            b->version = mark->version;
        b->window = put(b->data, window);
        b->receipts = put(b->data + window.len, receipts);
        x->tombstone = b;
    }
    arena_close(&arena);
    return b != NULL;
}

/* ---- the rows ---- */

bool tables_in__note_fresh(struct entity *e, uint32_t revision, struct troupe_bytes json,
                           struct troupe_bytes saved)
{
    struct entity_maps *x = maps__ensure(e);
    struct fresh_rows *rows = x == NULL ? NULL : malloc(sizeof *rows + json.len + saved.len);
    if (rows == NULL)
        return false;
    rows->revision = revision;
    rows->json = put(rows->data, json);
    rows->saved = put(rows->data + json.len, saved);
    free(x->fresh);
    x->fresh = rows;
    return true;
}

void tables_in__forget_tombstone(struct entity *e)
{
    struct entity_maps *own = maps__find(e);
    if (own == NULL)
        return;
    free(own->tombstone);
    own->tombstone = NULL;
}

void tables_in__forget_fresh(struct entity *e)
{
    struct entity_maps *own = maps__find(e);
    if (own == NULL)
        return;
    free(own->fresh);
    own->fresh = NULL;
}

void tables_in__forget_error(struct entity *e)
{
    struct entity_maps *own = maps__find(e);
    if (own == NULL)
        return;
    free(own->rows_error);
    own->rows_error = NULL;
}
