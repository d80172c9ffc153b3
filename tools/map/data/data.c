/* troupe data KIND/ID: all that the cluster and the tables have of an entity, as one document.
 * States and cells are passed on as text, so that no number is rounded. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/utf8.h"
#include "proto/json/scan.h"
#include "tools/cli/cluster/entries.h"
#include "tools/cli/cluster/history_pages.h"
#include "tools/cli/cluster/plan_pages.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/settings.h"
#include "tools/cli/data/export_lines.h"
#include "tools/cli/data/fresh.h"
#include "tools/map/data/refers.h"

enum { DEFAULT_TIMEOUT_MS = 30000 };

static const char about[] =
    "Exports an entity's data as JSON: its state, entries, history, reminders, messages and rows,\n"
    "and the rows that refer to it through a foreign key or a `-- refers:` line. `not_looked_at`\n"
    "lists the places that were not searched. The nodes save pending changes first.\n\n"
    "Examples:\n"
    "  troupe data user/7 > user-7.json";

static const char epilogue[] =
    "Exit codes: 0 success; 1 no data found, or some data could not be read; 2 usage error;\n"
    "3 no reply.";

struct data {
    struct common common;
    struct map_session session;
    const char *entity;
    char kind[INVENTORY_KIND_BYTES], id[INVENTORY_ID_BYTES];
    struct connection *connection;
    struct view view;
    struct refers refers;
    FILE *out;
    json_t *unseen;
    bool found, failed;
};

__attribute__((format(printf, 3, 4))) static void note(struct data *d, bool is_failure,
                                                       const char *format, ...)
{
    char text[DB_ERROR_BYTES + 400];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    json_array_append_new(d->unseen, view_text_json(text));
    d->failed |= is_failure;
    if (is_failure)
        fprintf(stderr, "troupe data: not searched: %s\n", text);
}

static void put_text(struct data *d, const char *before, const char *text)
{
    fputs(before, d->out);
    if (text == NULL)
        fputs("null", d->out);
    else
        output_string(d->out, troupe_bytes_of(text));
}

/* Writes the value, and frees it. */
static void put_json(struct data *d, const char *before, json_t *value)
{
    fputs(before, d->out);
    if (json_dumpf(value, d->out, JSON_COMPACT | JSON_ENCODE_ANY) != 0)
        fputs("null", d->out);
    json_decref(value);
}

/* ---- the cluster ---- */

static const struct troupe_call_result *call(struct data *d, const char *method, unsigned flags)
{
    const struct call_args args = {.kind = troupe_bytes_of(d->kind),
                                   .id = troupe_bytes_of(d->id),
                                   .method = troupe_bytes_of(method),
                                   .flags = flags};
    return connection_call(d->connection, &args);
}

static void note_refusal(struct data *d, const char *what, const struct troupe_call_result *r)
{
    struct troupe_bytes why =
        r == NULL ? troupe_bytes_of("the call could not be sent") : r->message;
    note(d, true, "%s: %.*s", what, (int)why.len, (const char *)why.data);
}

static bool is_json(struct troupe_bytes text)
{
    struct json_scan s = json_scan(text);
    struct troupe_bytes value;
    return utf8_is_valid(text) && json_scan_value(&s, &value) && json_scan_is_done(&s);
}

/* The store answers for an entity that cannot: its kind is gone, or it does not start. */
static void put_state(struct data *d)
{
    struct view why;
    const struct troupe_call_result *r = call(d, "$get", TROUPE_CALL_JSON);
    if (r != NULL && r->status == TROUPE_OK && is_json(r->payload)) {
        fprintf(d->out, ",\"state\":%.*s", (int)r->payload.len, (const char *)r->payload.data);
        d->found = true;
        return;
    }
    Troupe__Rpc__Export *saved =
        export_fetch_one(d->connection->client, d->kind, d->id, d->common.timeout_ms, &why);
    if (saved != NULL && saved->n_entities > 0) {
        export_put_state(d->out, saved->entities[0]);
        d->found = true;
    } else {
        fputs(",\"state\":null", d->out);
        if (r == NULL || r->status != TROUPE_NOT_FOUND)
            note_refusal(d, "its state", r);
    }
    troupe__rpc__export__free_unpacked(saved, NULL);
}

static bool put_entry(const struct entries_walk *walk, const struct listed_entry *entry)
{
    struct data *d = walk->data;
    fputs(walk->entries_n == 0 ? "{" : ",{", d->out);
    entries_put_members(d->out, entry);
    d->found = true;
    return true;
}

static void put_entries(struct data *d, const json_t *collection)
{
    struct entries_walk walk = {.client = d->connection->client,
                                .timeout_ms = d->common.timeout_ms,
                                .kind = troupe_bytes_of(d->kind),
                                .id = troupe_bytes_of(d->id),
                                .data = d,
                                .take = put_entry};
    fputs(":[", d->out);
    if (!entries_walk_listed(&walk, collection))
        note(d, true, "the entries of %s: %s", walk.name, walk.why.message);
    else if (walk.changed)
        note(d, false, "changes to %s that were made while it was read", walk.name);
    fputc(']', d->out);
}

/* A refusal does not matter if the store shows that the entity has no collections. */
static void note_unlisted(struct data *d, const struct troupe_call_result *r)
{
    struct view why;
    Troupe__Rpc__Export *saved =
        export_fetch_one(d->connection->client, d->kind, d->id, d->common.timeout_ms, &why);
    if (saved == NULL)
        note(d, false, "its collections, if it has any: %s", why.message);
    else if (saved->n_entities > 0 && saved->entities[0]->collections[0] != '\0')
        note_refusal(d, "its collections", r);
    troupe__rpc__export__free_unpacked(saved, NULL);
}

static void put_collections(struct data *d)
{
    const struct troupe_call_result *r = call(d, "$entries", 0);
    json_t *reply = r != NULL && r->status == TROUPE_OK
                        ? json_loadb((const char *)r->payload.data, r->payload.len, 0, NULL)
                        : NULL;
    const json_t *all = json_object_get(reply, "collections");
    if (all == NULL)
        note_unlisted(d, r);
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *collection = json_array_get(all, i);
        put_text(d, i == 0 ? ",\"collections\":{" : ",",
                 json_string_value(json_object_get(collection, "name")));
        put_entries(d, collection);
    }
    fputs(json_array_size(all) > 0 ? "}" : "", d->out);
    json_decref(reply);
}

static void put_history(struct data *d)
{
    struct history_pages h = {.connection = d->connection,
                              .kind = troupe_bytes_of(d->kind),
                              .id = troupe_bytes_of(d->id)};
    if (!d->view.status->has_history)
        return;
    history_pages_open(&h);
    fputs(",\"history\":[", d->out);
    while (history_pages_next(&h))
        fprintf(d->out, "%s%.*s", h.records_n > 1 ? "," : "", (int)h.text.len,
                (const char *)h.text.data);
    fputc(']', d->out);
    d->found |= h.records_n > 0;
    if (h.error.status != TROUPE_OK)
        note_refusal(d, "its history", &h.error);
    note(d, false, "the histories of other entities");
    history_pages_close(&h);
}

static void put_plans(struct data *d)
{
    Troupe__Rpc__PlansRequest request = TROUPE__RPC__PLANS_REQUEST__INIT;
    request.reminders = request.messages = true;
    struct plan_pages pages = {.connection = d->connection,
                               .kind = troupe_bytes_of(d->kind),
                               .id = troupe_bytes_of(d->id)};
    Troupe__Rpc__Plans *plans = plan_pages_fetch(&pages, &request);
    if (plans == NULL)
        note_refusal(d, "its reminders and messages", pages.result);
    json_t *all = plans == NULL ? NULL : view_json(&plans->base);
    put_json(d, ",\"reminders\":", json_incref(json_object_get(all, "reminders")));
    put_json(d, ",\"messages\":", json_incref(json_object_get(all, "messages")));
    if (plans != NULL && plans->n_reminders + plans->n_messages > 0) {
        d->found = true;
        note(d, false, "the payloads of its reminders and messages: only their sizes are reported");
    }
    json_decref(all);
    troupe__rpc__plans__free_unpacked(plans, NULL);
}

/* ---- the tables ---- */

/* Selects each column as JSON. False: there are no rows. */
static bool select_rows(struct data *d, const struct refers_place *p, struct db_rows *rows)
{
    struct db *db = &d->session.db;
    const char *list = "";
    for (size_t i = 0; i < p->of->table->columns_n; i++) {
        const char *c = db_printf(db, "%s.%s", p->of->alias, p->of->table->columns[i].sql);
        list = catalog_join(
            &db->arena, list, ", ",
            db->dialect == SQL_POSTGRES
                ? db_printf(db, "to_json(%s)", c)
                : db_printf(db, "json_quote(iif(typeof(%s) = 'blob', hex(%s), %s))", c, c, c));
    }
    if (!refers_select(&d->refers, p, list, d->id, rows)) {
        note(d, true, "%s", db->error);
        return false;
    }
    bool has_any = rows->n > 0;
    if (!has_any)
        db_rows_free(rows);
    d->found |= has_any;
    return has_any;
}

/* Writes the rows as objects, and frees them. SQLite makes no JSON of some values: of a text that
 * is not UTF-8, or of infinity. */
static void put_rows(struct data *d, const struct table *table, struct db_rows *rows)
{
    for (size_t row = 0; row < rows->n; row++) {
        fputs(row == 0 ? "{" : ",{", d->out);
        for (size_t i = 0; i < table->columns_n; i++) {
            const char *cell = db_cell(rows, row, i);
            if (cell != NULL && !is_json(troupe_bytes_of(cell))) {
                note(d, false, "a value of %s.%s, which JSON cannot hold: it is shown as null",
                     table->sql, table->columns[i].name);
                cell = NULL;
            }
            put_text(d, i == 0 ? "" : ",", table->columns[i].name);
            fprintf(d->out, ":%s", cell == NULL ? "null" : cell);
        }
        fputc('}', d->out);
    }
    db_rows_free(rows);
}

static bool is_own_in(const struct refers_place *p, const struct table *table)
{
    return p->column == NULL && strcmp(p->of->table->sql, table->sql) == 0;
}

/* `-- rows:` may name a table twice, and an object has each key once. */
static void put_own_table(struct data *d, const struct refers_place *first, size_t *tables_n)
{
    const struct table *table = first->of->table;
    struct db_rows rows;
    size_t n = 0;
    for (const struct refers_place *p = first; p != NULL; p = p->next) {
        if (!is_own_in(p, table) || !select_rows(d, p, &rows))
            continue;
        if (n == 0)
            put_text(d, (*tables_n)++ == 0 ? "" : ",", table->sql);
        fputs(n++ == 0 ? ":[" : ",", d->out);
        put_rows(d, table, &rows);
    }
    fputs(n > 0 ? "]" : "", d->out);
}

static void put_own(struct data *d, const struct refers_place *places)
{
    size_t n = 0;
    fputs(",\"rows\":{", d->out);
    for (const struct refers_place *p = places; p != NULL && p->column == NULL; p = p->next) {
        const struct refers_place *first = places;
        while (first != p && !is_own_in(first, p->of->table))
            first = first->next;
        if (first == p)
            put_own_table(d, p, &n);
    }
    fputc('}', d->out);
}

static json_t *owners_of(struct data *d, const struct refers_place *p)
{
    struct db_rows rows;
    json_t *all = json_array();
    if (p->of->owner == NULL)
        return all;
    if (!refers_owners(&d->refers, p, d->id, &rows)) {
        note(d, true, "%s", d->session.db.error);
        return all;
    }
    for (size_t i = 0; i < rows.n; i++)
        if (db_cell(&rows, i, 0) != NULL)
            json_array_append_new(all, view_text_json(db_cell(&rows, i, 0)));
    db_rows_free(&rows);
    return all;
}

static void put_others(struct data *d, const struct refers_place *places)
{
    struct db_rows rows;
    size_t n = 0;
    fputs(",\"others\":[", d->out);
    for (const struct refers_place *p = places; p != NULL; p = p->next) {
        if (p->column == NULL || !select_rows(d, p, &rows))
            continue;
        put_text(d, n++ == 0 ? "{\"table\":" : ",{\"table\":", p->of->table->sql);
        put_text(d, ",\"column\":", p->column);
        put_text(d, ",\"kind\":", p->map == NULL ? NULL : p->map->map.kind);
        put_json(d, ",\"entities\":", owners_of(d, p));
        fputs(",\"rows\":[", d->out);
        put_rows(d, p->of->table, &rows);
        fputs("]}", d->out);
    }
    fputc(']', d->out);
}

/* ---- what was not looked at ---- */

static void note_map(struct data *d, const struct refers_map *m)
{
    struct db_rows rows;
    const char *kind = m->map.kind;
    for (const struct refers_table *t = m->tables; t != NULL; t = t->next)
        if (t->owner == NULL && strcmp(kind, d->kind) == 0)
            note(d, false, "its rows in %s: no column %s_id or foreign key links rows to entities",
                 t->table->sql, kind);
    if (m->map.out_n == 0)
        note(d, false, "the states of %s owned by Troupe: the map has no `out`", kind);
    if (!refers_behind(&d->refers, kind, &rows)) {
        note(d, true, "whether rows of %s are behind: %s", kind, d->session.db.error);
        return;
    }
    if (rows.n > 0)
        note(d, false,
             "the latest changes of %zu entities of kind %s: their rows are behind (see `troupe "
             "map`)",
             rows.n, kind);
    db_rows_free(&rows);
}

static void note_limits(struct data *d)
{
    for (size_t i = 0; i < json_array_size(d->refers.problems); i++)
        note(d, true, "%s", json_string_value(json_array_get(d->refers.problems, i)));
    for (const struct refers_map *m = d->refers.maps; m != NULL; m = m->next)
        note_map(d, m);
    for (size_t i = 0; i < d->view.kinds->n_kinds; i++) {
        const char *kind = d->view.kinds->kinds[i]->name;
        if (kind[0] != '$' && refers_map_of(&d->refers, kind) == NULL)
            note(d, false, "the states of other entities of the kind %s: it has no map", kind);
    }
    if (d->refers.maps != NULL)
        note(d, false,
             "unmapped fields of other entities, and columns that refer to it without a foreign "
             "key or a `-- refers:` line");
    note(d, false, "entries in the collections of other entities");
    note(d, false, "replies stored for request ids, topic events, logs and backups");
}

/* ---- the command ---- */

/* Without a store that was named, one that cannot be opened is no failure: there may be none. */
static const struct refers_place *find_places(struct data *d)
{
    struct map_session *s = &d->session;
    struct view why;
    bool is_named = s->store != NULL || setting_of("TROUPE_STORE") != NULL;
    if (!map_open(s) || !refers_open(&d->refers, s, d->view.status)) {
        note(d, s->is_closed || (is_named && strncmp(s->store, "memory", strlen("memory")) != 0),
             "the tables: %s", s->db.error);
        return NULL;
    }
    if (d->refers.maps != NULL && !fresh_save(d->connection->client, d->common.timeout_ms, &why))
        note(d, true, "changes that are not in the tables yet: %s", why.message);
    return refers_find(&d->refers, d->kind);
}

static void put_all(struct data *d)
{
    char time[DURATION_TEXT_BYTES];
    const struct refers_place *places = find_places(d);
    put_text(d, "{\"entity\":", d->entity);
    put_text(d, ",\"at\":", duration_date(wall_ms(), time));
    put_state(d);
    put_collections(d);
    put_history(d);
    put_plans(d);
    put_own(d, places);
    put_others(d, places);
    note_limits(d);
    put_json(d, ",\"not_looked_at\":", json_incref(d->unseen));
    fputc('}', d->out);
    refers_close(&d->refers);
    db_close(&d->session.db);
}

static int print_all(struct data *d)
{
    char *text = NULL;
    size_t len = 0;
    d->out = db__must(open_memstream(&text, &len));
    d->unseen = json_array();
    put_all(d);
    json_decref(d->unseen);
    db__must(fclose(d->out) == 0 ? text : NULL);
    if (d->common.json)
        printf("%s\n", text);
    else
        output_indented(stdout, troupe_bytes(text, len));
    free(text);
    if (!d->found && !d->failed)
        fprintf(stderr, "no data found for %s\n", d->entity);
    return d->found && !d->failed ? EXIT_OK : EXIT_ANSWERED;
}

static int run(struct connection *connection, void *data)
{
    struct data *d = data;
    d->connection = connection;
    view_ask(connection->client, VIEW_STATUS | VIEW_KINDS, d->common.timeout_ms, &d->view);
    int rc = d->view.status != NULL && d->view.kinds != NULL
                 ? print_all(d)
                 : view_show_error(&d->view, d->common.json, stdout, stderr);
    view_close(&d->view);
    return rc;
}

int map_data(int argc, char **argv)
{
    struct data d = {.common.timeout_ms = DEFAULT_TIMEOUT_MS, .session.command = "data"};
    struct troupe_bytes kind, id;
    char *arguments[1];
    int n;
    const struct option options[] = {MAP_OPTIONS(&d.session), {0}};
    const struct usage usage = USAGE("data", "[OPTION]... KIND/ID", 1, 1, &d.common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    d.entity = arguments[0];
    if (!parse_entity("data", d.entity, &kind, &id))
        return EXIT_USAGE;
    memcpy(d.kind, kind.data, kind.len);
    memcpy(d.id, id.data, id.len);
    return command_connect(&usage, run, &d);
}
