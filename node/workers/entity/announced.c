/* See announced.h. */
#include "node/workers/entity/announced.h"

#include <stdlib.h>

#include "node/collections/entity/entries_read.h"
#include "node/collections/entity/system.h"
#include "node/entities/run/watchers.h"
#include "node/maps/tables_in.h"
#include "proto/json/scan.h"

enum {
    ROW_SHARE = 4,        /* a list stays in the state up to this part of backlog.row_bytes */
    READ_AGAIN_MS = 5000, /* a read that has not ended by then is replaced */
};

/* The keys of the table at one revision. */
struct announced {
    struct arena arena;
    struct json_text keys; /* JSON strings, separated by commas */
    uint64_t number, head; /* of the collection */
    uint64_t begun_ns;     /* identifies the read */
    bool is_complete;
};

static struct collection *find_table(const struct entity *e)
{
    return collections_find(entity__collections(e), troupe_bytes_of(WATCHERS_TABLE), false);
}

static bool is_current(const struct announced *a, const struct collection *table)
{
    return a != NULL && table != NULL && a->number == table->number && a->head == table->head;
}

void announced__forget(struct entity *e)
{
    if (e->extra == NULL || e->extra->announced == NULL)
        return;
    arena_close(&e->extra->announced->arena);
    free(e->extra->announced);
    e->extra->announced = NULL;
}

static bool refers_to_table(struct troupe_bytes state)
{
    struct json_scan s = json_scan(state);
    struct troupe_bytes name, value;
    json_scan_enter(&s, '{');
    while (json_scan_next(&s, '}') && json_scan_name(&s, &name) && json_scan_value(&s, &value)) {
        if (troupe_bytes_equal(name, troupe_bytes_of(WATCHERS_TABLE)))
            return troupe_bytes_equal(value, troupe_bytes_of("true"));
    }
    return false;
}

void announced__follow_import(struct troupe_ctx *ctx, struct troupe_bytes state)
{
    struct collection *table = ctx->kind->worker == NULL ? NULL : find_table(ctx->e);
    if (table != NULL && !refers_to_table(state))
        collections_drop(entries__stage(ctx), table);
}

/* ---- reading ---- */

static bool waits(const struct entity *e, const struct entry_query *q)
{
    const struct announced *a = e->extra == NULL ? NULL : e->extra->announced;
    return a != NULL && !a->is_complete && a->begun_ns == q->ids[0] && a->keys.len == q->ids[1];
}

static void take_page(struct entities *es, struct entity *e, const struct entry_query *q,
                      const struct entry_answer *answer);

/* After a failure, node/topics repeats the list, which starts another read. */
static void read_page(struct entities *es, struct entity *e, struct troupe_bytes after)
{
    static const struct entry_reader reader = {.waits = waits, .done = take_page};
    const struct announced *a = e->extra->announced;
    const struct entry_query q = {.reader = &reader,
                                  .ids = {a->begun_ns, a->keys.len},
                                  .name = troupe_bytes_of(WATCHERS_TABLE),
                                  .range = {.after = after, .limit = ENTRIES_READ_MAX}};
    const char *why;
    if (entries__read(es, e, &q, &why) != 0)
        announced__forget(e);
}

static void take_page(struct entities *es, struct entity *e, const struct entry_query *q,
                      const struct entry_answer *answer)
{
    struct announced *a = e->extra->announced;
    const struct page_result *page = &answer->page;
    (void)q;
    for (size_t i = 0; i < page->n; i++) {
        json_text_put_literal(&a->keys, a->keys.len == 0 ? "" : ",");
        json_text_put_string(&a->keys, page->entries[i].key);
    }
    if (answer->status != TROUPE_OK || a->keys.is_full || !is_current(a, find_table(e))) {
        announced__forget(e);
    } else if (page->n == ENTRIES_READ_MAX || (page->truncated && page->n > 0)) {
        read_page(es, e, page->entries[page->n - 1].key);
    } else {
        a->is_complete = true;
        watchers__request(es, e, false);
    }
}

static void begin_read(struct entities *es, struct entity *e, const struct collection *table)
{
    announced__forget(e);
    struct announced *a = e->extra->announced = calloc(1, sizeof *a);
    if (a == NULL)
        return;
    arena_init(&a->arena, 0, 0);
    a->keys.arena = &a->arena;
    a->number = table->number;
    a->head = table->head;
    a->begun_ns = es->fx->now.mono_ns;
    read_page(es, e, troupe_bytes(NULL, 0));
}

bool announced__are_known(struct entities *es, struct entity *e)
{
    const struct collection *table = find_table(e);
    if (table == NULL)
        return true;
    if (!es->kinds->all[e->kind]
             .worker->has_watchers_table) { /* everybody would be announced again */
        log_add(es->fx, RUNTIME_WARN,
                "presence hooks are paused: the worker does not declare watchers_table", "entity",
                entity__name(es, e), NULL);
        return false;
    }
    const struct announced *a = e->extra->announced;
    if (is_current(a, table) && a->is_complete)
        return true;
    if (!is_current(a, table) || es->fx->now.mono_ns - a->begun_ns >= READ_AGAIN_MS * NS_PER_MS)
        begin_read(es, e, table);
    return false;
}

/* ---- the request ---- */

/* An entity with a table could not be given back to mapped tables. */
static bool may_begin_table(struct entities *es, const struct entity *e, size_t list_bytes)
{
    const struct worker_kind *worker = es->kinds->all[e->kind].worker;
    return list_bytes > es->self->config.backlog.row_bytes / ROW_SHARE &&
           worker->has_watchers_table && worker->kind.collections_n < COLLECTIONS_MAX &&
           !e->table_backed && !tables_in__applies(es, e->kind);
}

void announced__put(struct entities *es, const struct entity *e, size_t list_bytes,
                    struct json_text *t)
{
    if (find_table(e) == NULL) {
        bool may_begin = may_begin_table(es, e, list_bytes);
        if (may_begin)
            kinds_set_mark(es->kinds, MARK_BACKLOG);
        json_text_put_literal(t, may_begin ? "\"table\":[]" : "\"table\":false");
        return;
    }
    const struct json_text *keys = &e->extra->announced->keys;
    json_text_put_literal(t, "\"table\":[");
    if (keys->len > 0)
        json_text_put(t, keys->data, keys->len);
    json_text_put_literal(t, "]");
}
