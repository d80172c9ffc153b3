/* One look of `diff` at a page of entities.
 *
 * `in` reads every entity, and the kind validates the result. Then `out` runs in a transaction that
 * is rolled back, and any row that it changes differs. It runs on the state just read if the tables
 * keep the entity, as for a take, and otherwise on the saved state. Finally, the saved state is
 * compared with what `in` has read, as for a give-back. If the user may not run `out`, the other
 * steps still run. */
#include <string.h>

#include "proto/json/losses.h"
#include "tools/cli/common/now.h"
#include "tools/map/data/diff.h"
#include "tools/map/draft/node.h"

enum { REST_MS_MAX = 200 };

/* ---- what Troupe has saved ---- */

/* Has the kind upgrade a state that the node could not tell as JSON. Returns that; NULL: noted. */
static const char *upgrade(struct check *c, const char *id, const Troupe__Rpc__ExportedEntity *e)
{
    Troupe__Rpc__ImportRequest request = TROUPE__RPC__IMPORT_REQUEST__INIT;
    request.saved = e->state;
    request.state_version_1 = e->state_version + 1;
    request.dry_run = request.judge_only = true;
    uint8_t *packed =
        catalog_alloc(&c->page, troupe__rpc__import_request__get_packed_size(&request), 1);
    const struct call_args args = {
        troupe_bytes_of(c->map.kind),
        troupe_bytes_of(id),
        troupe_bytes_of("$import"),
        troupe_bytes(packed, troupe__rpc__import_request__pack(&request, packed)),
        TROUPE_ACK_MEMORY,
        TROUPE_CALL_NO_ID,
        NULL};
    const struct troupe_call_result *result = connection_call(c->connection, &args);
    Troupe__Rpc__Import *reply =
        result == NULL || result->status != TROUPE_OK
            ? NULL
            : troupe__rpc__import__unpack(NULL, result->payload.len, result->payload.data);
    const char *state =
        reply == NULL || reply->state_json[0] == '\0' ? NULL : PAGE_TEXT("%s", reply->state_json);
    troupe__rpc__import__free_unpacked(reply, NULL);
    if (state == NULL)
        check__note(c, (struct finding){.topic = TOPIC_UNREAD, .id = id, .text = e->why});
    return state;
}

static void take_exported(struct check *c, const Troupe__Rpc__Export *export,
                          struct diff_seen **asked, size_t n)
{
    size_t next = 0;
    for (size_t i = 0; i < n && next < export->n_entities; i++) {
        const Troupe__Rpc__ExportedEntity *e = export->entities[next];
        struct diff_seen *seen = asked[i];
        if (!troupe_bytes_equal(troupe_bytes(e->id.data, e->id.len), troupe_bytes_of(seen->id)))
            continue;
        next++;
        seen->exists = true;
        seen->epoch = e->epoch;
        seen->version = e->version;
        seen->state = e->json[0] != '\0' ? PAGE_TEXT("%s", e->json) : upgrade(c, seen->id, e);
        if (strcmp(e->json, "null") == 0) /* a worker's entity without saved fields */
            seen->state = "{}";
    }
}

static int export(struct diff *d, struct diff_seen **asked, size_t n)
{
    struct check *c = &d->check;
    ProtobufCBinaryData ids[CHECK_PAGE_ENTITIES];
    for (size_t i = 0; i < n; i++)
        ids[i] = (ProtobufCBinaryData){strlen(asked[i]->id), (uint8_t *)(uintptr_t)asked[i]->id};
    int code = EXIT_OK;
    for (size_t at = 0; at < n;) {
        Troupe__Rpc__ExportRequest request = TROUPE__RPC__EXPORT_REQUEST__INIT;
        request.knows_collections = true;
        request.kind = (char *)(uintptr_t)c->map.kind;
        request.ids = ids + at;
        request.n_ids = n - at;
        ProtobufCMessage *message = inventory_ask(&d->inventory, "export", &request.base,
                                                  &troupe__rpc__export__descriptor, &code);
        if (message == NULL)
            return code;
        const Troupe__Rpc__Export *states = (const void *)message;
        take_exported(c, states, asked + at, n - at);
        at += states->answered > 0 ? states->answered : 1;
        protobuf_c_message_free_unpacked(message, NULL);
    }
    return code;
}

int diff__saved(struct diff *d, struct diff_seen *all, size_t n)
{
    struct check *c = &d->check;
    struct kept keepers[CHECK_PAGE_ENTITIES] = {0};
    struct diff_seen *asked[CHECK_PAGE_ENTITIES];
    size_t asked_n = 0;
    for (size_t i = 0; i < n; i++)
        keepers[i] = (struct kept){.id = all[i].id, .by_troupe = true};
    if (c->map.in.sql != NULL && !keepers_look_up(&c->session, c->map.kind, keepers, n))
        return check__fail(c);
    for (size_t i = 0; i < n; i++) {
        all[i] = (struct diff_seen){.id = all[i].id, .by_troupe = keepers[i].by_troupe};
        if (all[i].by_troupe && c->map.out_n > 0)
            asked[asked_n++] = &all[i];
    }
    return export(d, asked, asked_n);
}

/* ---- rows ---- */

/* Runs `out` for the entities of one keeper. */
static int try_out(struct diff *d, struct diff_seen *all, const struct check_entity *read, size_t n,
                   bool by_troupe)
{
    struct check *c = &d->check;
    struct check_entity trips[CHECK_PAGE_ENTITIES];
    size_t places[CHECK_PAGE_ENTITIES], trips_n = 0;
    for (size_t i = 0; i < n; i++) {
        const char *judged = read[i].judged, *state = all[i].state;
        if (all[i].by_troupe != by_troupe || (!by_troupe && judged == NULL))
            continue;
        places[trips_n] = i;
        trips[trips_n++] =
            !by_troupe
                ? read[i]
                : (struct check_entity){.id = all[i].id, .judged = state, .gone = !all[i].exists};
    }
    uint64_t begun_ms = now_ms();
    size_t tables_n = c->map.rows_n;
    c->map.rows_n = by_troupe ? tables_n : d->read_tables_n;
    int code = check__write_back(c, trips, trips_n);
    c->map.rows_n = tables_n;
    for (size_t k = 0; k < trips_n; k++)
        all[places[k]].unsure = trips[k].again;
    /* SQLite has one lock for all writers, and no queue: they must find it free when they look. */
    uint64_t took_ms = now_ms() - begun_ms;
    if (c->sqlite)
        pause_ms(2 * took_ms < REST_MS_MAX ? 2 * took_ms : REST_MS_MAX);
    return code;
}

/* Returns whether to compare the saved state with what `in` has read. That repeats the findings of
 * `out`, unless triggers may have changed the values that those show. */
static bool needs_state_compared(const struct diff *d, const char *id)
{
    const json_t *all = json_object_get(d->held, id);
    for (size_t i = 0; i < json_array_size(all); i++)
        if (!d->check.triggered || json_object_get(json_array_get(all, i), "columns") == NULL)
            return false;
    return true;
}

/* Notes what a give-back would lose of an entity. */
static int find_losses(struct diff *d, const struct diff_seen *seen, const char *rows)
{
    struct check *c = &d->check;
    int code = c->schema != NULL
                   ? EXIT_OK
                   : draft_ask_schema(c->connection, &c->arena, c->map.kind, &c->schema);
    if (code != EXIT_OK)
        return code;
    struct json_losses losses = {.state = troupe_bytes_of(seen->state != NULL ? seen->state : ""),
                                 .rows = troupe_bytes_of(rows != NULL ? rows : ""),
                                 .schema = troupe_bytes_of(c->schema),
                                 .rules = &d->rules};
    json_find_losses(&losses, &c->page);
    for (size_t i = 0; i < losses.lost.n; i++)
        check__note(c, (struct finding){
                           .topic = TOPIC_DIFFERENT, .id = seen->id, .text = losses.lost.all[i]});
    return EXIT_OK;
}

int diff__look(struct diff *d, struct diff_seen *all, size_t n)
{
    struct check *c = &d->check;
    struct check_entity read[CHECK_PAGE_ENTITIES];
    bool reads = c->map.in.sql != NULL, writes = c->map.out_n > 0;
    for (size_t i = 0; i < n; i++)
        read[i] = (struct check_entity){.id = all[i].id};
    json_object_clear(d->held);
    int code = diff__saved(d, all, n);
    if (code == EXIT_OK && reads)
        code = check__read_and_judge(c, read, n);
    if (code == EXIT_OK && writes && (code = try_out(d, all, read, n, false)) == EXIT_OK)
        code = try_out(d, all, read, n, true);
    for (size_t i = 0; code == EXIT_OK && reads && i < n; i++) {
        if (all[i].by_troupe && !writes)
            json_object_del(d->held, all[i].id);
        else if (all[i].by_troupe && needs_state_compared(d, all[i].id))
            code = find_losses(d, &all[i], read[i].read);
    }
    return code;
}
