/* The method `saved_tasks`: lists the cluster's tasks from the store, without starting an entity.
 *
 * Wake rows do not distinguish tasks from reminders, but they narrow the search. A parked task
 * counts as a parked item, and every other task is due immediately. Each page therefore takes two
 * queries: one for wake rows, and one that loads the rows of those entities. A page ends at a row
 * whose tasks are in entries, which take a third query and possibly further pages (saved_plans.h).
 */
#include "node/ops/ops_impl.h"
#include "node/ops/saved_plans.h"
#include "node/tasks/record.h"
#include "node/tasks/tasks.h"
#include "proto/unpack.h"

enum {
    PAGE_ROWS = 64,
    PAGE_PARTITIONS = 1024,
    PAGE_TASKS = 512, /* a page ends with the entity that reaches this number */
};

/* The state of one call, in the arena of its store request. */
struct page {
    Troupe__Rpc__SavedTasksRequest at;
    const struct store_wake_row *wakes;
    bool more; /* the first query has further rows */
    struct store_key keys[PAGE_ROWS];
    struct store_load load;
    size_t rows_n; /* of the load, up to the first row whose tasks are in entries */
    struct saved_entries entries;
};

static struct arena *arena_of(struct store_request *request)
{
    return &LIST_ENTRY(request, struct store_slot, request)->arena;
}

/* Copies the request, because the caller may be gone when the store answers. Returns NULL after
 * failing the call. */
static struct page *open_page(struct ops *ops, struct message *m, struct store_request *request)
{
    ProtobufCMessage *message;
    struct page *page = arena_calloc(arena_of(request), 1, sizeof *page);
    if (page == NULL ||
        unpack_message(arena_of(request), &troupe__rpc__saved_tasks_request__descriptor,
                       message_payload(m), &message) != 0) {
        request_finish_packed(ops->calls, m, troupe_bytes(NULL, 0));
        return NULL;
    }
    page->at = *(const Troupe__Rpc__SavedTasksRequest *)(const void *)message;
    LIST_ENTRY(request, struct node_ask, slot.request)->data = page;
    return page;
}

static struct store_key cursor_of(const Troupe__Rpc__SavedTasksRequest *at)
{
    return (struct store_key){.partition_id = at->partition,
                              .kind = troupe_bytes_of(at->after_kind),
                              .id = troupe_bytes(at->after_id.data, at->after_id.len)};
}

/* ---- the queries ---- */

static bool begin_parked(struct ops *ops, struct message *m, struct store_request *request)
{
    const struct page *page = open_page(ops, m, request);
    if (page == NULL)
        return false;
    request->u.planned = (struct store_planned){
        .parked = true, .rows_max = PAGE_ROWS, .after = cursor_of(&page->at)};
    return true;
}

static bool begin_due(struct ops *ops, struct message *m, struct store_request *request)
{
    const struct page *page = open_page(ops, m, request);
    if (page == NULL)
        return false;
    uint32_t left = ops->self->config.partitions - page->at.partition;
    uint32_t n = left < PAGE_PARTITIONS ? left : PAGE_PARTITIONS;
    store_partition_id *partition_ids = arena_calloc(arena_of(request), n, sizeof *partition_ids);
    if (partition_ids == NULL) {
        request_finish_packed(ops->calls, m, troupe_bytes(NULL, 0));
        return false;
    }
    for (uint32_t i = 0; i < n; i++)
        partition_ids[i] = page->at.partition + i;
    request->u.wakes = (struct store_wakes){
        .partition_ids = partition_ids,
        .partition_ids_n = n,
        .until_ms = PLAN_WAKE_NOW,
        .rows_max = PAGE_ROWS,
        .after = {.key = cursor_of(&page->at), .wake = {.due_ms = page->at.after_due_ms}}};
    return true;
}

/* ---- the reply ---- */

/* Moves the cursor past `last`, or past the whole query if that is NULL. Returns false at the end
 * of the scan. after_kind is NULL if out of memory. */
static bool advance(const struct ops *ops, Troupe__Rpc__SavedTasksRequest *at,
                    const struct store_wake_row *last, struct arena *arena)
{
    if (last != NULL) {
        at->partition = last->key.partition_id;
        at->after_kind = pack_text((const char *)arena_copy(arena, last->key.kind).data);
        at->after_id = pack_binary(last->key.id);
        at->after_due_ms = at->after_parked ? last->wake.due_ms : 0;
        return true;
    }
    at->partition = at->after_parked ? at->partition + PAGE_PARTITIONS : 0;
    at->after_parked = true;
    at->after_kind = pack_text("");
    at->after_id.len = 0;
    at->after_due_ms = 0;
    return !at->parked && at->partition < ops->self->config.partitions;
}

static bool list_row(const struct ops *ops, struct page *page, size_t i, struct arena *arena,
                     Troupe__Rpc__Plans *out)
{
    struct plans *p;
    bool ok = saved_plans_read(&page->load.rows[i], &page->entries, arena, &p) &&
              (p == NULL || tasks_list_saved(&page->keys[i], p, ops->fx->now.wall_ms, arena, out));
    plans_free(p);
    return ok;
}

/* Skips damaged plans, which must not hide the tasks of other entities. */
static struct troupe_bytes pack_page(const struct ops *ops, struct page *page, struct arena *arena)
{
    Troupe__Rpc__SavedTasks out = TROUPE__RPC__SAVED_TASKS__INIT;
    Troupe__Rpc__Plans found[PAGE_ROWS] = {0};
    size_t n = 0, tasks_n = 0;
    for (; n < page->rows_n && tasks_n < PAGE_TASKS; n++) {
        if (page->load.found[n] && !list_row(ops, page, n, arena, &found[n]))
            return troupe_bytes(NULL, 0);
        tasks_n += found[n].n_tasks;
    }
    bool cut = n > 0 && (page->more || n < page->load.keys_n || page->entries.next.len > 0);
    if (page->at.from_entry.len > 0 ||
        advance(ops, &page->at, cut ? &page->wakes[n - 1] : NULL, arena))
        out.next = &page->at;
    page->at.from_entry = pack_binary(page->entries.next);
    out.tasks = arena_calloc(arena, tasks_n + 1, sizeof(void *));
    if (out.tasks == NULL || page->at.after_kind == NULL)
        return troupe_bytes(NULL, 0);
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < found[i].n_tasks; k++)
            out.tasks[out.n_tasks++] = found[i].tasks[k];
    return pack_message(arena, &out.base);
}

static struct page *page_of(const struct store_request *request)
{
    const void *ask = (const char *)request - offsetof(struct node_ask, slot.request);
    return ((const struct node_ask *)ask)->data;
}

static struct troupe_bytes pack_read(struct ops *ops, const struct store_request *request,
                                     struct arena *arena)
{
    return pack_page(ops, page_of(request), arena);
}

static bool begin_entries(struct ops *ops, struct message *m, struct store_request *request)
{
    struct page *page = page_of(request);
    page->load = request->u.load;
    while (page->rows_n < page->load.keys_n) {
        size_t i = page->rows_n++;
        if (page->load.found[i] && saved_plans_summary(&page->load.rows[i]).tasks_n > 0) {
            saved_plans_ask(&page->entries, page->keys[i].partition_id, &page->load.rows[i],
                            troupe_bytes(page->at.from_entry.data, page->at.from_entry.len),
                            request);
            return true;
        }
    }
    request_finish_packed(ops->calls, m, pack_page(ops, page, m->request->arena));
    return false;
}

/* Loads only the entity at the cursor, which has further tasks. */
static bool begin_again(struct ops *ops, struct message *m, struct store_request *request)
{
    struct page *page = open_page(ops, m, request);
    if (page == NULL)
        return false;
    page->keys[0] = cursor_of(&page->at);
    request->u.load = (struct store_load){.keys = page->keys, .keys_n = 1};
    return true;
}

static bool begin_load(struct ops *ops, struct message *m, struct store_request *request)
{
    struct page *page = page_of(request);
    bool due = page->at.after_parked;
    size_t n = due ? request->u.wakes.rows_n : request->u.planned.rows_n;
    INVARIANT(n <= PAGE_ROWS);
    page->wakes = due ? request->u.wakes.rows : request->u.planned.rows;
    page->more = due ? request->u.wakes.more : request->u.planned.more;
    for (size_t i = 0; i < n; i++)
        page->keys[i] = page->wakes[i].key;
    request->u.load = (struct store_load){.keys = page->keys, .keys_n = n};
    if (n == 0)
        request_finish_packed(ops->calls, m, pack_page(ops, page, m->request->arena));
    return n > 0;
}

void ops__saved_tasks(struct ops *ops, struct message *m)
{
    static const struct node_answer entries = {
        .op = STORE_ENTRIES, .begin = begin_entries, .pack = pack_read};
    static const struct node_answer load = {
        .op = STORE_LOAD, .begin = begin_load, .next = &entries};
    static const struct node_answer again = {
        .op = STORE_LOAD, .begin = begin_again, .next = &entries};
    static const struct node_answer parked = {
        .op = STORE_PLANNED, .begin = begin_parked, .next = &load};
    static const struct node_answer due = {.op = STORE_WAKES, .begin = begin_due, .next = &load};
    const char *why;
    const Troupe__Rpc__SavedTasksRequest *in =
        ops__read(ops, m, &troupe__rpc__saved_tasks_request__descriptor, "{\"parked\": true}");
    if (in == NULL)
        return;
    struct store_key after = cursor_of(in);
    if (in->partition >= ops->self->config.partitions || in->after_due_ms >= STORE_WAKE_NEVER ||
        !saved_plans_is_position(in->from_entry.len) ||
        ((after.kind.len > 0 || in->from_entry.len > 0) &&
         (name_check_kind(after.kind, &why) != 0 || name_check_id(after.id, &why) != 0)))
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                     "invalid position: send `next` of the previous reply unchanged");
    else
        ops__ask(ops, m, in->from_entry.len > 0 ? &again : in->after_parked ? &due : &parked);
}
