/* See keeper.h. Compares a stopped entity's state with its rows before it is given back.
 *
 * The first request expects `in` to yield the state's JSON. If the store finds other JSON, the node
 * compares the two. If nothing would be lost, a second request expects exactly that JSON. The
 * entity stays stopped throughout, so neither side can change unnoticed. */
#include "node/maps/keeper.h"
#include "proto/json/losses.h"
#include "proto/json/schema.h"
#include "proto/json/type.h"

enum { COMPARISONS_MAX = 3 };

static struct troupe_bytes schema_of(const struct kind *k, struct arena *arena)
{
    const struct json_type *type = json_type_of(k->def->state);
    if (type != NULL || k->def->state == NULL)
        return type != NULL ? type->schema : troupe_bytes(NULL, 0);
    struct json_schemas schemas = {.arena = arena, .place = "#/"};
    struct json_text text = {.arena = arena};
    json_text_put_literal(&text, "[");
    json_schemas_put_ref(&schemas, &text, k->def->state);
    json_text_put_literal(&text, ",{");
    json_schemas_put_all(&schemas, &text);
    json_text_put_literal(&text, "}]");
    return troupe_bytes(text.data, text.len);
}

/* Sets mv->losses. Returns false if out of memory. */
static bool find_losses(struct entities *es, struct keeper_move *mv, struct troupe_bytes found)
{
    struct troupe_bytes payload = message_payload(mv->m);
    struct troupe_bytes rows = arena_copy(&mv->arena, found);
    struct json_losses *losses = arena_calloc(&mv->arena, 1, sizeof *losses);
    Troupe__Rpc__KeeperRequest *rules =
        troupe__rpc__keeper_request__unpack(NULL, payload.len, payload.data);
    bool ok = rules != NULL && losses != NULL && rows.data != NULL;
    if (ok) {
        *losses = (struct json_losses){.state = mv->losses != NULL ? mv->losses->state : mv->to.was,
                                       .rows = rows,
                                       .schema = schema_of(&es->kinds->all[mv->kind], &mv->arena),
                                       .rules = rules};
        json_find_losses(losses, &mv->arena);
        mv->losses = losses;
    }
    troupe__rpc__keeper_request__free_unpacked(rules, NULL);
    return ok;
}

enum store_keeper_end keeper__verify(struct entities *es, struct keeper_move *mv,
                                     struct troupe_bytes found)
{
    if (mv->m == NULL)
        return STORE_KEEPER_BUSY;
    if (mv->losses == NULL || !troupe_bytes_equal(found, mv->losses->rows)) {
        if (mv->comparisons++ >= COMPARISONS_MAX || !find_losses(es, mv, found))
            return STORE_KEEPER_BUSY;
    }
    if (mv->losses->lost.n > 0 && !mv->to.discard)
        return STORE_KEEPER_DIFFERS;
    mv->to.was = mv->losses->rows;
    mv->to.verify = !mv->to.discard;
    return STORE_KEEPER_MOVED;
}

bool keeper__list_losses(const struct keeper_move *mv, struct arena *arena,
                         Troupe__Rpc__Keeper *reply)
{
    if (mv->losses == NULL)
        return true;
    const struct json_lines *lost = &mv->losses->lost, *dropped = &mv->losses->dropped;
    size_t n = reply->n_dropped;
    char **lines = arena_calloc(arena, n + lost->n + dropped->n + 1, sizeof *lines);
    if (lines == NULL)
        return false;
    for (size_t i = 0; i < n; i++)
        lines[i] = reply->dropped[i];
    memcpy(lines + n, lost->all, lost->n * sizeof *lines);
    memcpy(lines + n + lost->n, dropped->all, dropped->n * sizeof *lines);
    reply->dropped = lines;
    reply->n_dropped += lost->n + dropped->n;
    return true;
}

void keeper__refuse_lossy(struct entities *es, const struct keeper_move *mv, struct message *m,
                          const char *why)
{
    if (!mv->to_troupe) {
        message_refuse(es->calls, m, TROUPE_FAILED_PRECONDITION,
                       "not given back: data would be lost: %s. See `troupe diff`, then fix the "
                       "map or the state, or use --discard",
                       mv->losses->lost.all[0]);
        return;
    }
    /* The sender of a durable message keeps it, and tries again. */
    message_refuse_as(es->calls, m, m->sent ? TROUPE_UNAVAILABLE : TROUPE_FAILED_PRECONDITION,
                      mv->asked ? MAY_HAVE_RUN(FAULT) : NOT_STARTED(FAULT),
                      "%.100s stays with its tables: %s. See `troupe diff`, then fix the rows, the "
                      "map or the kind",
                      entity__name(es, mv->e), why);
}
