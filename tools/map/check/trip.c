/* The trip of a check, a page of entities at a time.
 *
 * Happy path: `in` reads their states. The kind judges them, while no transaction is open. Then one
 * transaction reads their rows, runs `out` on the states as the kind would save them, reads the
 * rows again, and is rolled back.
 *
 * If a statement fails, the page is halved until the entity is found. Entities whose rows the
 * application has changed meanwhile, or holds locked, make the trip again. */
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/name.h"
#include "proto/json/zone_names.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/data/inventory.h"
#include "tools/map/check/check.h"
#include "tools/map/draft/node.h"
#include "tools/map/install/keepers.h"

enum {
    BATCH_BYTES = 256 << 10,
    TRIPS_MAX = 3,
    SQLITE_LOCK_MS_MAX = 4000 /* nodes and application wait meanwhile */
};

static const char *list_of(struct check *c, const struct check_entity *all, size_t n, bool states)
{
    const char **texts = catalog_alloc(&c->page, n, sizeof *texts);
    for (size_t i = 0; i < n; i++)
        texts[i] = states ? all[i].judged : all[i].id;
    char *list = db_list(c->db, texts, n);
    const char *kept = PAGE_TEXT("%s", list);
    free(list);
    return kept;
}

static void refuse(struct check *c, enum topic topic, const char *id, const char *why)
{
    check__note(c, (struct finding){.topic = topic, .id = id, .text = why});
}

/* ---- transactions ---- */

/* A map in use has the search path of whoever typed `use`. */
static bool use_path(struct check *c)
{
    return c->diff == NULL || keepers_set_path(&c->session, c->map.kind);
}

bool check__begin(struct check *c)
{
    struct db *db = c->db;
    if (c->sqlite) {
        bool writes = c->map.out_n + c->map.create_n > 0;
        return db_begin(db, writes) &&
               (!writes || !c->has_maps ||
                db_run(db, "INSERT INTO troupe_writes SELECT DISTINCT cluster_id FROM troupe_map",
                       DB_NO_PARAMS)) &&
               query_create(db, &c->map);
    }
    /* The limits keep the application from waiting for rows that `out` has locked. */
    return db_run(db, "BEGIN ISOLATION LEVEL REPEATABLE READ", DB_NO_PARAMS) &&
           db_run(
               db,
               "SELECT set_config('TimeZone', 'UTC', true), set_config('jit', 'off', true),"
               " set_config('DateStyle', 'ISO, YMD', true), set_config('troupe.writes', $1, true),"
               " set_config('row_security', 'off', true),"
               " set_config('standard_conforming_strings', 'on', true),"
               " set_config('lock_timeout', $2, true),"
               " set_config('statement_timeout', '20s', true),"
               " set_config('idle_in_transaction_session_timeout', '10s', true)",
               DB_PARAMS(c->map.kind, c->diff != NULL ? "20ms" : "400ms")) &&
           use_path(c) && query_create(db, &c->map);
}

static int is_over(void *until_ms)
{
    return now_ms() > *(const uint64_t *)until_ms;
}

static bool run_out(struct check *c, const char *ids, const char *states, const char *gone)
{
    for (size_t i = 0; i < c->map.out_n; i++)
        if (!db_run(c->db, c->out[i], DB_PARAMS(ids, states, gone)))
            return query_blame(c->db, &c->map.out[i], c->out[i]);
    return true;
}

bool check__write(struct check *c, const char *ids, const char *states, const char *gone)
{
    if (!c->sqlite)
        return check__set_role(c, c->node_role) && run_out(c, ids, states, gone) &&
               db_run(c->db, "SET CONSTRAINTS ALL IMMEDIATE", DB_NO_PARAMS) &&
               check__set_role(c, c->own_role);
    uint64_t until_ms = now_ms() + SQLITE_LOCK_MS_MAX;
    sqlite3_progress_handler(c->db->sqlite, 100, is_over, &until_ms);
    bool ok = run_out(c, ids, states, gone);
    sqlite3_progress_handler(c->db->sqlite, 0, NULL, NULL);
    if (!ok && !c->db->busy && is_over(&until_ms))
        return db_extend_error(c->db, " after %d s: make the statement faster",
                               SQLITE_LOCK_MS_MAX / 1000);
    if (!ok)
        return false;
    int open = 0, most;
    sqlite3_db_status(c->db->sqlite, SQLITE_DBSTATUS_DEFERRED_FKS, &open, &most, 0);
    c->db->busy = c->db->denied = false;
    return open == 0 || db_fail(c->db, "FOREIGN KEY constraint failed");
}

/* Returns whether the last error tells nothing of any entity, as the connection is lost. */
static bool is_fatal(struct check *c)
{
    const char *code = c->db->code;
    return !c->sqlite &&
           (code[0] == '\0' || strncmp(code, "08", 2) == 0 || strncmp(code, "57P", 3) == 0);
}

/* ---- from the tables ---- */

/* Gives states[i] for all[i], in the page's arena. */
static bool ask_in(struct check *c, const struct check_entity *all, size_t n, const char **states)
{
    struct db_rows rows;
    if (!db_query(c->db, c->in.some, DB_PARAMS(list_of(c, all, n, false)), &rows))
        return query_blame(c->db, &c->map.in, c->in.some);
    for (size_t row = 0; row < rows.n; row++)
        for (size_t i = 0; i < n; i++)
            if (strcmp(all[i].id, db_cell(&rows, row, 0)) == 0)
                states[i] = PAGE_TEXT("%s", db_cell(&rows, row, 1));
    db_rows_free(&rows);
    return true;
}

static bool read_states(struct check *c, struct check_entity *all, size_t n)
{
    const char **states = catalog_alloc(&c->page, n, sizeof *states);
    bool ok = (c->map.create_n > 0 ? check__begin(c) : db_begin(c->db, false)) && use_path(c) &&
              ask_in(c, all, n, states);
    db_rollback(c->db);
    for (size_t i = 0; i < n; i++)
        all[i] = (struct check_entity){
            .id = all[i].id, .read = states[i], .again = ok && states[i] == NULL};
    if (ok || is_fatal(c) || (c->db->denied && c->lacks_grants))
        return ok;
    if (n > 1)
        return read_states(c, all, n / 2) && read_states(c, all + n / 2, n - n / 2);
    refuse(c, TOPIC_UNREAD, all->id, c->db->error);
    return true;
}

/* ---- to the kind ---- */

static bool add_call(struct check *c, struct troupe_batch *batch, const struct check_entity *e)
{
    Troupe__Rpc__ImportRequest request = TROUPE__RPC__IMPORT_REQUEST__INIT;
    request.state_json = (char *)(uintptr_t)e->read;
    request.dry_run = request.judge_only = true;
    uint8_t *packed =
        catalog_alloc(&c->page, troupe__rpc__import_request__get_packed_size(&request), 1);
    size_t len = troupe__rpc__import_request__pack(&request, packed);
    int rc = troupe_batch_add(batch, troupe_bytes_of(c->map.kind), troupe_bytes_of(e->id),
                              troupe_bytes_of("$import"), troupe_bytes(packed, len),
                              TROUPE_ACK_MEMORY, TROUPE_CALL_NO_ID);
    if (rc != 0)
        refuse(c, TOPIC_KIND, e->id,
               PAGE_TEXT("its state of %zu bytes is too large for a call", len));
    return rc == 0;
}

/* Returns an exit code: the cluster may be unable to judge anything. */
static int take_verdict(struct check *c, struct check_entity *e,
                        const struct troupe_call_result *result)
{
    enum troupe_status status = result->status;
    if (status == TROUPE_OK) {
        Troupe__Rpc__Import *reply =
            troupe__rpc__import__unpack(NULL, result->payload.len, result->payload.data);
        e->judged = reply != NULL ? PAGE_TEXT("%s", reply->state_json) : NULL;
        if (reply != NULL && c->diff != NULL &&
            reply->read_json[0] != '\0') /* as `take` tests it */
            e->judged = PAGE_TEXT("%s", reply->read_json);
        troupe__rpc__import__free_unpacked(reply, NULL);
        return EXIT_OK;
    }
    if (!result->answered || status == TROUPE_UNAVAILABLE || status == TROUPE_PERMISSION_DENIED ||
        status == TROUPE_UNAUTHENTICATED) {
        progress_wipe(&c->progress);
        output_result(result, c->connection->common->json);
        return (int)output_exit_code(result);
    }
    refuse(c, TOPIC_KIND, e->id,
           PAGE_TEXT("%.*s", (int)result->message.len, (const char *)result->message.data));
    return EXIT_OK;
}

static int judge(struct check *c, struct check_entity *all, size_t n)
{
    struct troupe_batch *batch = db__must(troupe_batch_new(c->connection->client));
    struct check_entity *sent[CHECK_PAGE_ENTITIES];
    int code = EXIT_OK;
    for (size_t i = 0; i < n && code == EXIT_OK; troupe_batch_reset(batch)) {
        size_t sent_n = 0;
        for (size_t bytes = 0; i < n && bytes < BATCH_BYTES; i++) {
            if (all[i].read == NULL || !add_call(c, batch, &all[i]))
                continue;
            sent[sent_n++] = &all[i];
            bytes += strlen(all[i].read);
        }
        if (sent_n > 0 && troupe_batch_send_wait(batch, c->connection->common->timeout_ms) != 0)
            code = view_refuse(TROUPE_UNAVAILABLE, "the states cannot be sent",
                               c->connection->common->json);
        for (size_t k = 0; k < sent_n && code == EXIT_OK; k++)
            code = take_verdict(c, sent[k], troupe_batch_result(batch, k));
    }
    troupe_batch_free(batch);
    return code;
}

/* ---- back to the tables ---- */

/* Copies those that are to be written, and whose rows have not changed since they were read. */
static bool choose(struct check *c, struct check_entity *all, size_t n, struct check_entity *chosen,
                   size_t *chosen_n)
{
    const char **now = catalog_alloc(&c->page, n, sizeof *now);
    bool was_read = false;
    for (size_t i = 0; i < n; i++)
        was_read |= all[i].read != NULL;
    if (was_read && !ask_in(c, all, n, now))
        return false;
    for (size_t i = 0; i < n; i++) {
        if (all[i].judged == NULL)
            continue;
        all[i].again = all[i].read != NULL && (now[i] == NULL || strcmp(now[i], all[i].read) != 0);
        if (!all[i].again)
            chosen[(*chosen_n)++] = all[i];
    }
    return true;
}

static bool read_rows(struct check *c, const char *ids, struct db_rows *rows, size_t *n)
{
    for (; *n < c->map.rows_n; ++*n)
        if (!check__rows(c, *n, ids, &rows[*n]))
            return false;
    return true;
}

static bool write_and_compare(struct check *c, struct check_entity *all, size_t n)
{
    struct db_rows *before = catalog_alloc(&c->page, c->map.rows_n, sizeof *before);
    struct db_rows *after = catalog_alloc(&c->page, c->map.rows_n, sizeof *after);
    struct check_entity *chosen = catalog_alloc(&c->page, n, sizeof *chosen);
    size_t chosen_n = 0, before_n = 0, after_n = 0;
    bool ok = check__begin(c) && choose(c, all, n, chosen, &chosen_n);
    size_t alive_n = chosen_n;
    for (size_t i = 0; i < n; i++)
        if (all[i].gone)
            chosen[chosen_n++] = all[i];
    const char *ids = list_of(c, chosen, chosen_n, false);
    ok = ok && read_rows(c, ids, before, &before_n) &&
         check__write(c, list_of(c, chosen, alive_n, false), list_of(c, chosen, alive_n, true),
                      list_of(c, chosen + alive_n, chosen_n - alive_n, false)) &&
         read_rows(c, ids, after, &after_n);
    db_rollback(c->db);
    for (size_t i = 0; i < before_n; i++) {
        if (ok)
            check__compare(c, c->rows[i]->table, &before[i], &after[i]);
        db_rows_free(&before[i]);
        if (i < after_n)
            db_rows_free(&after[i]);
    }
    return ok;
}

static bool write_back(struct check *c, struct check_entity *all, size_t n)
{
    if (c->map.out_n == 0 || c->out_denied != NULL || n == 0 ||
        (n == 1 && all->judged == NULL && !all->gone) || write_and_compare(c, all, n))
        return true;
    if (c->db->denied && c->diff != NULL) {
        c->out_denied = check__explain(c, true);
        return true;
    }
    if (is_fatal(c) || (c->sqlite && c->db->busy) || (c->db->denied && c->lacks_grants))
        return false;
    if (n > 1)
        return write_back(c, all, n / 2) && write_back(c, all + n / 2, n - n / 2);
    all->again = c->db->busy || strcmp(c->db->code, "40001") == 0; /* a newer row than ours */
    if (!all->again && c->adopting) /* a rejected state overwrites nothing */
        refuse(c, TOPIC_BUSY, all->id,
               PAGE_TEXT("its saved state cannot be written: %s", c->db->error));
    else if (!all->again)
        refuse(c, TOPIC_TABLE, all->id, c->db->error);
    return true;
}

/* ---- pages ---- */

static void keep_samples(struct check *c, const struct check_entity *all, size_t n)
{
    for (size_t i = 0; i < n && c->samples_n < CHECK_SAMPLES; i++) {
        const char *state = all[i].read != NULL ? all[i].read : all[i].judged;
        if (state != NULL)
            c->samples[c->samples_n++] = TEXT("%s/%s %.1000s", c->map.kind, all[i].id, state);
    }
}

int check__fail(struct check *c)
{
    progress_wipe(&c->progress);
    int code = is_fatal(c) ? EXIT_UNREACHED : EXIT_ANSWERED;
    db_fail(c->db, "%s", check__explain(c, false));
    map_failed(&c->session, c->path);
    return code;
}

int check__read_and_judge(struct check *c, struct check_entity *all, size_t n)
{
    return read_states(c, all, n) ? judge(c, all, n) : check__fail(c);
}

/* Removes zone names from the states, as a node does before it runs `out`. Returns an exit code. */
static int drop_zone_names(struct check *c, struct check_entity *all, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (all[i].judged == NULL || !json_may_have_zone_names(troupe_bytes_of(all[i].judged)))
            continue;
        int code = c->schema != NULL
                       ? EXIT_OK
                       : draft_ask_schema(c->connection, &c->arena, c->map.kind, &c->schema);
        if (code != EXIT_OK)
            return code;
        struct troupe_bytes state = json_drop_zone_names(&c->page, troupe_bytes_of(c->schema),
                                                         troupe_bytes_of(all[i].judged));
        all[i].judged = db__must((void *)(uintptr_t)state.data); /* arena_copy appends a NUL */
    }
    return EXIT_OK;
}

int check__write_back(struct check *c, struct check_entity *all, size_t n)
{
    int code = drop_zone_names(c, all, n);
    if (code != EXIT_OK)
        return code;
    return write_back(c, all, n) ? EXIT_OK : check__fail(c);
}

static int try_page(struct check *c, struct check_entity *all, size_t n)
{
    for (int trip = 0; trip < TRIPS_MAX && n > 0; trip++) {
        int code =
            c->map.in.sql == NULL || c->adopting ? EXIT_OK : check__read_and_judge(c, all, n);
        if (code != EXIT_OK)
            return code;
        if (trip == 0 && !c->adopting)
            keep_samples(c, all, n);
        code = check__write_back(c, all, n);
        if (code != EXIT_OK)
            return code;
        size_t left = 0;
        for (size_t i = 0; i < n; i++)
            if (all[i].again)
                all[left++] = all[i];
        n = left;
    }
    c->locked_n += n;
    for (size_t i = 0; i < n; i++)
        refuse(c, TOPIC_BUSY, all[i].id, "its rows were locked or changed concurrently");
    return EXIT_OK;
}

static void end_page(struct check *c, uint64_t part, uint64_t whole)
{
    uint64_t failed = c->counts[TOPIC_UNREAD] + c->counts[TOPIC_KIND] + c->counts[TOPIC_TABLE];
    progress_show(&c->progress, now_ms(), c->entities_n, failed, part, whole);
    arena_reset(&c->page);
}

/* Returns what is wrong with a row of (id, how often); NULL: nothing. */
static const char *fault_of(const struct db_rows *ids, size_t row)
{
    const char *id = db_cell(ids, row, 0);
    if (id == NULL || id[0] == '\0')
        return "`in` returns rows whose id is NULL or empty: exclude them with WHERE";
    if (strlen(id) > NAME_ID_BYTES_MAX)
        return "an id must be 1 to 255 bytes";
    return db_number(ids, row, 1) > 1 ? "`in` has several rows with this id" : NULL;
}

static int try_rows(struct check *c)
{
    struct db_rows ids;
    const char *sql =
        TEXT("SELECT CAST(q.id AS text), count(*) FROM (%s) q GROUP BY q.id ORDER BY q.id",
             c->map.in.sql);
    bool ok = (c->map.create_n > 0 ? check__begin(c) : db_begin(c->db, false)) &&
              (db_query(c->db, sql, DB_NO_PARAMS, &ids) || query_blame(c->db, &c->map.in, sql));
    db_rollback(c->db);
    if (!ok)
        return check__fail(c);
    int code = EXIT_OK;
    for (size_t row = 0; row < ids.n && code == EXIT_OK; end_page(c, row, ids.n)) {
        struct check_entity page[CHECK_PAGE_ENTITIES];
        size_t n = 0;
        for (; row < ids.n && n < CHECK_PAGE_ENTITIES; row++, c->entities_n++) {
            const char *id = db_cell(&ids, row, 0), *fault = fault_of(&ids, row);
            if (fault != NULL)
                refuse(c, TOPIC_UNREAD, id != NULL ? id : "", fault);
            else
                page[n++] = (struct check_entity){.id = id};
        }
        code = try_page(c, page, n);
    }
    db_rows_free(&ids);
    return code;
}

/* ---- states that the cluster has ---- */

/* Tries listed entities from *at on, as many as the node exports at once. */
static int try_exported(struct check *c, struct inventory *all, const Troupe__Rpc__List *list,
                        size_t *at)
{
    ProtobufCBinaryData ids[CHECK_PAGE_ENTITIES];
    Troupe__Rpc__ExportRequest request = TROUPE__RPC__EXPORT_REQUEST__INIT;
    request.knows_collections = true;
    request.kind = (char *)(uintptr_t)c->map.kind;
    request.ids = ids;
    for (size_t i = *at; i < list->n_entities && request.n_ids < CHECK_PAGE_ENTITIES; i++)
        ids[request.n_ids++] = list->entities[i]->id;
    int code = EXIT_OK;
    ProtobufCMessage *message =
        inventory_ask(all, "export", &request.base, &troupe__rpc__export__descriptor, &code);
    if (message == NULL)
        return code;
    const Troupe__Rpc__Export *states = (const void *)message;
    struct check_entity page[CHECK_PAGE_ENTITIES];
    size_t n = 0;
    for (size_t i = 0; i < states->n_entities && n < CHECK_PAGE_ENTITIES; i++, c->entities_n++) {
        const Troupe__Rpc__ExportedEntity *e = states->entities[i];
        const char *id = PAGE_TEXT("%.*s", (int)e->id.len, (const char *)e->id.data);
        if (e->json[0] == '\0')
            refuse(c, TOPIC_UNREAD, id, e->why);
        else
            page[n++] = (struct check_entity){.id = id, .judged = e->json};
    }
    *at += states->answered > 0 ? states->answered : 1;
    code = try_page(c, page, n);
    protobuf_c_message_free_unpacked(message, NULL);
    return code;
}

static int try_saved(struct check *c)
{
    struct inventory all = {
        .client = c->connection->client, .common = c->connection->common, .kind = c->map.kind};
    int code = EXIT_OK;
    while (code == EXIT_OK && !all.ended) {
        Troupe__Rpc__List *list = inventory_next(&all, &code);
        for (size_t at = 0; list != NULL && at < list->n_entities && code == EXIT_OK;
             end_page(c, 0, 0))
            code = try_exported(c, &all, list, &at);
        troupe__rpc__list__free_unpacked(list, NULL);
    }
    return code;
}

int check__adopt_saved(struct check *c)
{
    uint64_t entities_n = c->entities_n;
    c->adopting = true;
    int code = try_saved(c);
    c->entities_n = entities_n;
    return code;
}

int check__try_all(struct check *c)
{
    progress_init(&c->progress, !c->connection->common->json, now_ms());
    int code = c->map.in.sql != NULL ? try_rows(c) : try_saved(c);
    if (code == EXIT_OK && c->adopts)
        code = check__adopt_saved(c);
    progress_wipe(&c->progress);
    return code;
}
