/* See forget.h. */
#include <stdlib.h>
#include <string.h>

#include "keeper.pb-c.h"
#include "proto/pack.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/map/data/forget.h"

enum { BATCH_CALLS = 256, LOOK_AGAIN_MS = 50 };

static const char *name_of(struct forget *f, const char *kind, const char *id)
{
    return db_printf(&f->session.db, "%s/%s", kind, id);
}

void forget__add_pending(struct forget_subject *s, const char *name, enum troupe_status status,
                         const char *why, bool kept_by_tables)
{
    json_object_set_new_nocheck(s->pending, name,
                                json_pack("{s:s, s:o, s:b}", "status",
                                          troupe_status_name((int)status), "message",
                                          view_text_json(why), "kept_by_tables", kept_by_tables));
}

static void add_failure(struct forget *f, struct forget_subject *s, const char *name,
                        const struct troupe_call_result *r, bool kept_by_tables)
{
    f->unreached |= !r->answered;
    forget__add_pending(
        s, name, r->status,
        db_printf(&f->session.db, "%.*s", (int)r->message.len, (const char *)r->message.data),
        kept_by_tables);
}

/* Calls a built-in method. NULL: see db.error. */
static const struct troupe_call_result *call(struct forget *f, const char *kind, const char *id,
                                             const char *method, const ProtobufCMessage *request)
{
    struct call_args args = {.kind = troupe_bytes_of(kind),
                             .id = troupe_bytes_of(id),
                             .method = troupe_bytes_of(method)};
    if (request != NULL)
        args.payload = pack_message(&f->session.db.arena, request);
    const struct troupe_call_result *r = connection_call(f->connection, &args);
    if (r == NULL)
        db_fail(&f->session.db, "%s/%s cannot be called", kind, id);
    return r;
}

/* ---- those who refer to it ---- */

static bool judge(struct forget *f, struct forget_subject *s, const struct refers_map *m,
                  const char *id, const struct troupe_call_result *r)
{
    const char *name = name_of(f, m->map.kind, id);
    bool kept = false;
    if (r->status == TROUPE_OK)
        return true;
    if (r->status == TROUPE_FAILED_PRECONDITION &&
        !refers_is_kept_by_tables(&f->refers, m, id, &kept))
        return false;
    /* Rows may outlive their entity, which then has nothing to forget, and cannot be taken. */
    if (kept || r->status == TROUPE_NOT_FOUND) {
        const struct troupe_call_result *state = call(f, m->map.kind, id, "$get", NULL);
        if (state == NULL)
            return false;
        if (state->status == TROUPE_NOT_FOUND) {
            json_object_del(s->referrers, name);
            return true;
        }
    }
    add_failure(f, s, name, r, kept);
    return true;
}

static int add_clearing(struct troupe_batch *batch, const struct refers_map *m, const char *id)
{
    return troupe_batch_add(batch, troupe_bytes_of(m->map.kind), troupe_bytes_of(id),
                            troupe_bytes_of("$clear_history"), troupe_bytes(NULL, 0),
                            TROUPE_ACK_DURABLE, 0);
}

static bool is_referrer(struct forget *f, const struct forget_subject *s,
                        const struct refers_map *m, const char *id)
{
    return json_is_true(json_object_get(s->referrers, name_of(f, m->map.kind, id)));
}

static bool clear_some(struct forget *f, struct forget_subject *s, const struct refers_map *m,
                       const char *const *ids, size_t n)
{
    struct troupe_batch *batch = db__must(troupe_batch_new(f->connection->client));
    int rc = 0;
    for (size_t i = 0; i < n && rc == 0; i++)
        rc = add_clearing(batch, m, ids[i]);
    if (rc == 0)
        rc = troupe_batch_send_wait(batch, f->order.common.timeout_ms);
    for (size_t i = 0; rc == 0 && i < n; i++) {
        const struct troupe_call_result *r = troupe_batch_result(batch, i);
        const char *name = name_of(f, m->map.kind, ids[i]);
        f->unreached |= r->status != TROUPE_OK && !r->answered;
        if (r->status != TROUPE_OK && json_object_get(s->pending, name) == NULL)
            forget__add_pending(s, name, r->status,
                                db_printf(&f->session.db,
                                          "its history may still have the data; use "
                                          "`troupe history --clear`: %.*s",
                                          (int)r->message.len, (const char *)r->message.data),
                                false);
    }
    troupe_batch_free(batch);
    return rc == 0 || db_fail(&f->session.db, "cannot clear the histories of %s: %s", m->map.kind,
                              troupe_error_text(rc));
}

/* The same request clears the referrers' histories, in case this command is interrupted: a kind
 * that no longer keeps a history has old records, but none by which the next purge finds them. */
static bool call_some(struct forget *f, struct forget_subject *s, const struct refers_map *m,
                      const char *const *ids, size_t n)
{
    json_t *request = json_pack("{s:s, s:s}", "kind", s->entry->kind, "id", s->entry->id);
    char *payload = db__must(json_dumps(request, JSON_COMPACT));
    struct troupe_batch *batch = db__must(troupe_batch_new(f->connection->client));
    int rc = 0;
    for (size_t i = 0; i < n && rc == 0; i++)
        rc = troupe_batch_add(batch, troupe_bytes_of(m->map.kind), troupe_bytes_of(ids[i]),
                              troupe_bytes_of(m->map.forget), troupe_bytes_of(payload),
                              TROUPE_ACK_DURABLE, TROUPE_CALL_JSON);
    for (size_t i = 0; f->has_history && i < n && rc == 0; i++)
        rc = is_referrer(f, s, m, ids[i]) ? add_clearing(batch, m, ids[i]) : 0;
    if (rc == 0)
        rc = troupe_batch_send_wait(batch, f->order.common.timeout_ms);
    bool ok = rc == 0 || db_fail(&f->session.db, "%s of %s cannot be called: %s", m->map.forget,
                                 m->map.kind, troupe_error_text(rc));
    for (size_t i = 0; ok && i < n; i++)
        ok = judge(f, s, m, ids[i], troupe_batch_result(batch, i));
    troupe_batch_free(batch);
    free(payload);
    json_decref(request);
    return ok;
}

typedef bool batch_fn(struct forget *f, struct forget_subject *s, const struct refers_map *m,
                      const char *const *ids, size_t n);

static bool in_batches(struct forget *f, struct forget_subject *s, const struct refers_map *m,
                       json_t *set, batch_fn *send)
{
    const char *ids[BATCH_CALLS];
    bool ok = true;
    for (void *at = json_object_iter(set); ok && at != NULL && !f->unreached;) {
        size_t n = 0;
        for (; at != NULL && n < BATCH_CALLS; at = json_object_iter_next(set, at))
            ids[n++] = json_object_iter_key(at);
        ok = send(f, s, m, ids, n);
    }
    return ok;
}

/* Adds the first column to the set, without the subject itself, and frees the rows. */
static void gather(struct forget *f, struct forget_subject *s, const struct refers_map *m,
                   struct db_rows *rows, json_t *set, bool refers)
{
    bool is_own_kind = strcmp(m->map.kind, s->entry->kind) == 0;
    for (size_t i = 0; i < rows->n; i++) {
        const char *id = db_cell(rows, i, 0);
        if (id == NULL || id[0] == '\0' || (is_own_kind && strcmp(id, s->entry->id) == 0))
            continue;
        json_object_set_new_nocheck(set, id, json_true());
        if (refers)
            json_object_set_new_nocheck(s->referrers, name_of(f, m->map.kind, id), json_true());
    }
    db_rows_free(rows);
}

struct gathering {
    struct forget *f;
    struct forget_subject *s;
    json_t *set;
};

/* The id alone may mean something else: that is a reason to call, but not to clear a history.
 * Nor is a name in the state, which the forget method may have put there. Its record decides. */
static void gather_owner(void *data, const struct forget_entry *entry)
{
    struct gathering *g = data;
    bool is_named = entry->match == FORGET_MATCH_NAME && entry->source == FORGET_IN_ENTRY;
    if (!entry->is_callable ||
        (strcmp(entry->kind, g->s->entry->kind) == 0 && strcmp(entry->id, g->s->entry->id) == 0))
        return;
    char name[INVENTORY_KIND_BYTES + INVENTORY_ID_BYTES];
    snprintf(name, sizeof name, "%s/%s", entry->kind, entry->id);
    json_object_set_new_nocheck(g->set, entry->id, json_true());
    if (is_named || json_object_get(g->s->referrers, name) == NULL)
        json_object_set_new_nocheck(g->s->referrers, name, json_boolean(is_named));
}

/* An entity whose rows are behind may refer to the subject though no row says so. */
static bool find_in_kind(struct forget *f, struct forget_subject *s, const struct refers_map *m,
                         json_t *set)
{
    struct db_rows rows;
    for (const struct refers_place *p = s->places; p != NULL; p = p->next) {
        if (p->map != m || !forget__is_referring(p))
            continue;
        if (!refers_owners(&f->refers, p, s->entry->id, &rows))
            return false;
        gather(f, s, m, &rows, set, true);
    }
    forget__search_entries(f, s, m->map.kind, gather_owner, &(struct gathering){f, s, set});
    if (!refers_behind(&f->refers, m->map.kind, &rows))
        return false;
    gather(f, s, m, &rows, set, false);
    return true;
}

/* A history is listed, not cleared, if its record does not prove a reference. */
static void gather_history(void *data, const struct forget_entry *entry)
{
    struct gathering *g = data;
    if (!entry->is_callable)
        return;
    if (entry->match == FORGET_MATCH_UNSURE)
        json_object_set_new_nocheck(g->s->histories, name_of(g->f, entry->kind, entry->id),
                                    json_true());
    else
        json_object_set_new_nocheck(g->set, entry->id, json_true());
}

/* The record of a forget call has the erased data. Searching for those records spares the entities
 * that had nothing to forget, and finds the ones that an interrupted purge has left. */
static bool clear_histories(struct forget *f, struct forget_subject *s, const struct refers_map *m,
                            json_t *called)
{
    json_t *set = db__must(json_object()), *unused;
    const char *id;
    json_object_foreach(called, id, unused)
    {
        if (is_referrer(f, s, m, id))
            json_object_set_new_nocheck(set, id, json_true());
    }
    forget__search_records(f, s, &m->map, gather_history, &(struct gathering){f, s, set});
    json_object_foreach(set, id, unused) json_object_del(s->histories, name_of(f, m->map.kind, id));
    bool ok = in_batches(f, s, m, set, clear_some);
    json_decref(set);
    return ok;
}

/* Only a map that refers to the subject's kind counts: its method may assume that kind. */
bool forget__call_referrers(struct forget *f, struct forget_subject *s)
{
    bool ok = true;
    json_object_clear(s->histories);
    for (const struct refers_map *m = f->refers.maps; ok && m != NULL; m = m->next) {
        if (!forget__is_forgotten_by(s, m->map.kind))
            continue;
        json_t *set = db__must(json_object());
        ok = find_in_kind(f, s, m, set) && in_batches(f, s, m, set, call_some) &&
             (!f->has_history || clear_histories(f, s, m, set));
        json_decref(set);
    }
    return ok;
}

/* ---- the subject ---- */

/* Takes the subject from its tables. Returns the outcome; -1: see `pending`, or db.error if that is
 * empty. */
static int take(struct forget *f, struct forget_subject *s)
{
    const char *kind = s->entry->kind, *id = s->entry->id;
    uint64_t until_ms = now_ms() + f->order.common.timeout_ms;
    Troupe__Rpc__KeeperRequest request = TROUPE__RPC__KEEPER_REQUEST__INIT;
    request.keeper = TROUPE__RPC__KEEPER_REQUEST__SIDE__TROUPE;
    request.discard = true; /* a value that the state cannot hold must not block its own erasure */
    for (;; pause_ms(LOOK_AGAIN_MS)) {
        const struct troupe_call_result *r = call(f, kind, id, "$keeper", &request.base);
        if (r != NULL && r->status != TROUPE_OK)
            add_failure(f, s, name_of(f, kind, id), r, false);
        if (r == NULL || r->status != TROUPE_OK)
            return -1;
        Troupe__Rpc__Keeper *answer =
            troupe__rpc__keeper__unpack(NULL, r->payload.len, r->payload.data);
        int outcome = answer == NULL ? TROUPE__RPC__KEEPER__OUTCOME__BUSY : (int)answer->outcome;
        bool is_busy = outcome == TROUPE__RPC__KEEPER__OUTCOME__BUSY,
             is_late = now_ms() >= until_ms;
        if (is_busy && is_late)
            forget__add_pending(s, name_of(f, kind, id), TROUPE_UNAVAILABLE,
                                answer == NULL ? "the reply cannot be read" : answer->why, false);
        troupe__rpc__keeper__free_unpacked(answer, NULL);
        if (!is_busy || is_late)
            return is_busy ? -1 : outcome;
    }
}

static void note_purged(struct forget_subject *s, const struct troupe_call_result *r)
{
    Troupe__Rpc__Purge *gone = troupe__rpc__purge__unpack(NULL, r->payload.len, r->payload.data);
    s->purged = true;
    s->was_there = gone == NULL || gone->saved || gone->in_memory || gone->blamed;
    if (gone != NULL)
        s->dropped = (struct purge_dropped){gone->reminders, gone->messages, gone->parked};
    troupe__rpc__purge__free_unpacked(gone, NULL);
}

/* A purged name is its tables' again. So a repetition finds the subject kept by tables, as does a
 * backup from before it was taken: only by way of Troupe does `out` see it in `gone`. */
bool forget__purge(struct forget *f, struct forget_subject *s)
{
    const char *kind = s->entry->kind, *id = s->entry->id;
    const struct refers_map *m = refers_map_of(&f->refers, kind);
    bool kept = false;
    Troupe__Rpc__PurgeRequest request = TROUPE__RPC__PURGE_REQUEST__INIT;
    request.free_id = f->order.free_id;
    const struct troupe_call_result *r = call(f, kind, id, "$purge", &request.base);
    if (r == NULL || (r->status == TROUPE_FAILED_PRECONDITION &&
                      !refers_is_kept_by_tables(&f->refers, m, id, &kept)))
        return false;
    if (kept && m != NULL) {
        int outcome = m->sees_gone ? take(f, s) : TROUPE__RPC__KEEPER__OUTCOME__NO_ROWS;
        s->purged = outcome == TROUPE__RPC__KEEPER__OUTCOME__NO_ROWS;
        if (outcome < 0 || s->purged)
            return s->purged || json_object_size(s->pending) > 0;
        if ((r = call(f, kind, id, "$purge", &request.base)) == NULL)
            return false;
    }
    if (r->status == TROUPE_OK)
        note_purged(s, r);
    else
        add_failure(f, s, name_of(f, kind, id), r, false);
    return true;
}

/* ---- rows ---- */

/* Returns whether some subject still waits for this entity's rows. */
static bool judge_behind(struct forget *f, const char *kind, const struct db_rows *rows, size_t row,
                         bool is_late)
{
    char name[INVENTORY_KIND_BYTES + INVENTORY_ID_BYTES];
    const char *id = db_cell(rows, row, BEHIND_ID);
    bool is_refused = db_number(rows, row, BEHIND_TRIES) > 0, waits = false;
    snprintf(name, sizeof name, "%s/%s", kind, id);
    for (struct forget_subject *s = f->subjects; s < f->subjects + f->n; s++) {
        bool is_self =
            s->purged && strcmp(s->entry->kind, kind) == 0 && strcmp(s->entry->id, id) == 0;
        if ((!is_self && json_object_get(s->referrers, name) == NULL) ||
            json_object_get(s->pending, name) != NULL)
            continue;
        if (is_refused)
            forget__add_pending(s, name, TROUPE_FAILED_PRECONDITION,
                                db_printf(&f->session.db, "the tables reject its rows: %s",
                                          db_cell(rows, row, BEHIND_WHY)),
                                false);
        else if (is_late)
            forget__add_pending(s, name, TROUPE_DEADLINE_EXCEEDED,
                                "its rows are not written yet: see `troupe map`", false);
        waits |= !is_refused && !is_late;
    }
    return waits;
}

bool forget__await_rows(struct forget *f)
{
    uint64_t until_ms = now_ms() + f->order.common.timeout_ms;
    for (const struct refers_map *m = f->refers.maps; m != NULL && !f->unreached;) {
        struct db_rows rows;
        bool waits = false, is_late = now_ms() >= until_ms;
        if (!refers_behind(&f->refers, m->map.kind, &rows))
            return false;
        for (size_t i = 0; i < rows.n; i++)
            waits |= judge_behind(f, m->map.kind, &rows, i, is_late);
        db_rows_free(&rows);
        if (waits)
            pause_ms(LOOK_AGAIN_MS);
        else
            m = m->next;
    }
    return true;
}
