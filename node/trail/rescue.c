/* See rescue.h. The rows are one sorted array, which is gone through in passes. A batch is the next
 * rows that are due. Rows of a batch that has failed are due again, and the pass goes back to them;
 * rows that are locked, or refused by themselves, wait for the next pass. */
#include "node/trail/rescue.h"

#include <stdio.h>

#include "common/base/index_set.h"
#include "common/base/invariant.h"
#include "common/base/list.h"
#include "proto/window.h"

#define MS UINT64_C(1000000)

enum {
    FLIGHTS_MAX = 8,
    /* Short: when the store is back, other nodes soon evict a run whose process is gone. */
    RETRY_MS_MIN = 25,
    RETRY_MS_MAX = 400,
    FAILURES_PER_SIZE = 3, /* after so many in a row a batch may be too large for a statement */
};

enum item_state {
    ITEM_DUE,
    ITEM_OUT,
    ITEM_LATER,
    ITEM_WRITTEN,
    ITEM_GAP,
    ITEM_FENCED,
    ITEM_FAILED
};

struct item {
    struct troupe_bytes record;
    struct store_key key;
    uint64_t epoch, version;
    uint32_t partition; /* index into partitions */
    uint16_t batch_max; /* rows of a batch that it is in; lowered by refusals */
    uint8_t state;      /* enum item_state */
};

struct flight {
    struct store_request request;
    struct arena arena;
    struct store_row *rows;
    bool out;
};

struct rescue {
    struct rescue_options options;
    char name[STORE_NAME_BYTES_MAX + 1];
    struct arena copies;
    struct item *items;
    size_t items_n, items_cap;
    bool begun;

    /* Both have room for a partition for each item, as many as there can be at most. */
    struct rescue_partition *partitions;
    uint32_t *open; /* by partition: rows that are due, out, or for later */
    size_t partitions_n, open_n;

    size_t cursor;  /* no row before it is due */
    size_t later_n; /* rows for the next pass */
    uint32_t rows_max, failures, passes;
    uint64_t retry_ns; /* nothing is sent before */
    bool around;       /* a row was locked or refused, so saves wait for no lock */
    uint64_t server;   /* the latest that has answered */
    struct flight flights[FLIGHTS_MAX];
    size_t flights_n;
    char obstacle[STORE_ERRMSG_BYTES]; /* why a row was put off last */
};

static uint32_t within(uint32_t value, uint32_t fallback, uint32_t max)
{
    return value == 0 ? fallback : value < max ? value : max;
}

struct rescue *rescue_open(const struct rescue_options *options)
{
    struct rescue *r = calloc(1, sizeof *r);
    if (r == NULL)
        return NULL;
    struct rescue_options *o = &r->options;
    *o = *options;
    snprintf(r->name, sizeof r->name, "%s", options->name);
    r->rows_max = o->rows_max = within(o->rows_max, 1000, STORE_ROWS_MAX);
    o->bytes_max = within(o->bytes_max, 4 << 20, UINT32_MAX);
    o->flights_max = within(o->flights_max, 3, FLIGHTS_MAX);
    arena_init(&r->copies, 0, 0);
    bool failed = false;
    for (size_t i = 0; i < o->flights_max; i++) {
        arena_init(&r->flights[i].arena, 0, 0);
        r->flights[i].rows = malloc(o->rows_max * sizeof(struct store_row));
        failed |= r->flights[i].rows == NULL;
    }
    if (!failed)
        return r;
    rescue_close(r);
    return NULL;
}

void rescue_close(struct rescue *r)
{
    if (r == NULL)
        return;
    for (size_t i = 0; i < r->options.flights_max; i++) {
        arena_close(&r->flights[i].arena);
        free(r->flights[i].rows);
    }
    arena_close(&r->copies);
    free(r->items);
    free(r->partitions);
    free(r->open);
    free(r);
}

/* ---- the rows ---- */

/* Makes room for more items, so that nothing is allocated after the last rescue_add. */
static bool grow(struct rescue *r)
{
    size_t cap = r->items_cap == 0 ? 64 : 2 * r->items_cap;
    size_t partitions_cap = cap < STORE_PARTITION_IDS_MAX ? cap : STORE_PARTITION_IDS_MAX;
    struct item *items = realloc(r->items, cap * sizeof *items);
    if (items != NULL)
        r->items = items;
    struct rescue_partition *partitions =
        realloc(r->partitions, partitions_cap * sizeof *partitions);
    if (partitions != NULL)
        r->partitions = partitions;
    uint32_t *open = realloc(r->open, partitions_cap * sizeof *open);
    if (open != NULL)
        r->open = open;
    if (items == NULL || partitions == NULL || open == NULL)
        return false;
    r->items_cap = cap;
    return true;
}

int rescue_add(struct rescue *r, const struct record *record, struct troupe_bytes bytes,
               uint64_t epoch)
{
    struct record kept = *record;
    INVARIANT(!r->begun);
    if (record->partition_id >= STORE_PARTITION_IDS_MAX)
        return TROUPE_EINVAL;
    if (record->logged) {
        bytes = window_fold(record, &r->copies);
        if (record_read(bytes, &kept) == 0)
            return TROUPE_ENOMEM;
    }
    if (r->items_n == r->items_cap && !grow(r))
        return TROUPE_ENOMEM;
    r->items[r->items_n++] = (struct item){
        .record = bytes,
        .key = {kept.partition_id, kept.kind, kept.id},
        .epoch = epoch,
        .version = kept.version,
        .batch_max = STORE_ROWS_MAX,
    };
    return 0;
}

static int compare_keys(const struct item *a, const struct item *b)
{
    struct store_row x, y; /* only their keys are read */
    x.key = a->key;
    y.key = b->key;
    return store_compare_rows(&x, &y);
}

/* Orders by partition, the highest epoch first; then as the store wants, the newest first. */
static int compare_items(const void *left, const void *right)
{
    const struct item *a = left, *b = right;
    if (a->key.partition_id != b->key.partition_id)
        return a->key.partition_id < b->key.partition_id ? -1 : 1;
    if (a->epoch != b->epoch)
        return a->epoch > b->epoch ? -1 : 1;
    int order = compare_keys(a, b);
    return order != 0 ? order : (a->version < b->version) - (a->version > b->version);
}

/* Sorts the items, keeps one for each entity, and lists the partitions. */
static void begin(struct rescue *r)
{
    size_t kept = 0;
    r->begun = true;
    if (r->items_n > 1)
        qsort(r->items, r->items_n, sizeof *r->items, compare_items);
    for (size_t i = 0; i < r->items_n; i++) {
        struct item item = r->items[i];
        bool first = kept == 0 || r->items[kept - 1].key.partition_id != item.key.partition_id;
        if (first)
            r->partitions[r->partitions_n++] = (struct rescue_partition){
                .partition_id = item.key.partition_id, .epoch = item.epoch};
        item.partition = (uint32_t)r->partitions_n - 1;
        struct rescue_partition *p = &r->partitions[item.partition];
        if (item.epoch != p->epoch) {
            p->dropped_n++;
        } else if (first || compare_keys(&r->items[kept - 1], &item) != 0) {
            r->items[kept++] = item;
            r->open[item.partition] = ++p->rows_n;
        }
    }
    r->open_n = r->items_n = kept;
}

static void make_due(struct rescue *r, struct item *item)
{
    size_t at = (size_t)(item - r->items);
    item->state = ITEM_DUE;
    r->cursor = at < r->cursor ? at : r->cursor;
}

static void settle(struct rescue *r, struct item *item, enum item_state state)
{
    struct rescue_partition *p = &r->partitions[item->partition];
    INVARIANT(r->open[item->partition] > 0 && state >= ITEM_WRITTEN);
    item->state = (uint8_t)state;
    p->written_n += state == ITEM_WRITTEN || state == ITEM_GAP;
    p->gaps_n += state == ITEM_GAP;
    p->fenced_n += state == ITEM_FENCED;
    r->open_n--;
    if (--r->open[item->partition] == 0)
        p->outcome = p->fenced_n > 0            ? RESCUE_FENCED
                     : p->written_n < p->rows_n ? RESCUE_FAILED
                                                : RESCUE_WRITTEN;
}

/* Takes back what an earlier server has said: the later one may lack any of its commits. */
static void start_over(struct rescue *r)
{
    for (size_t i = 0; i < r->items_n; i++) {
        struct item *item = &r->items[i];
        struct rescue_partition *p = &r->partitions[item->partition];
        if (item->state < ITEM_WRITTEN)
            continue;
        p->outcome = RESCUE_PENDING;
        p->written_n = p->fenced_n = p->gaps_n = 0;
        r->open[item->partition]++;
        r->open_n++;
        make_due(r, item);
    }
}

/* ---- requests ---- */

static struct store_row row_of(struct item *item)
{
    struct record record = {0};
    size_t len = record_read(item->record, &record);
    INVARIANT(len == item->record.len);
    struct store_row row = rescue_row(&record);
    row.epoch = item->epoch;
    row.data = item;
    return row;
}

static size_t fill(struct rescue *r, struct store_row *rows)
{
    size_t n = 0, bytes = 0, max = r->rows_max;
    for (; r->cursor < r->items_n && bytes < r->options.bytes_max; r->cursor++) {
        struct item *item = &r->items[r->cursor];
        if (item->state != ITEM_DUE)
            continue;
        max = item->batch_max < max ? item->batch_max : max;
        if (n >= max)
            break;
        item->state = ITEM_OUT;
        rows[n] = row_of(item);
        bytes += item->record.len + envelope_index_bytes(rows[n++].envelope);
    }
    return n;
}

static uint64_t pause_ns(uint32_t failures)
{
    uint64_t ms = failures < 8 ? (uint64_t)RETRY_MS_MIN << failures : RETRY_MS_MAX;
    return (ms < RETRY_MS_MAX ? ms : RETRY_MS_MAX) * MS;
}

/* Moves the cursor to the next row that is due, which may begin another pass after a pause. */
static void advance(struct rescue *r, uint64_t now_ns)
{
    while (r->cursor < r->items_n && r->items[r->cursor].state != ITEM_DUE)
        r->cursor++;
    if (r->cursor < r->items_n || r->flights_n > 0 || r->later_n == 0)
        return;
    for (size_t i = 0; i < r->items_n; i++) {
        if (r->items[i].state == ITEM_LATER)
            make_due(r, &r->items[i]);
    }
    r->later_n = 0;
    r->retry_ns = now_ns + pause_ns(r->passes++);
}

static bool may_send(const struct rescue *r)
{
    return r->cursor < r->items_n && r->flights_n < r->options.flights_max;
}

struct store_request *rescue_next(struct rescue *r, uint64_t now_ns)
{
    if (!r->begun)
        begin(r);
    if (!may_send(r) || now_ns < r->retry_ns)
        return NULL;
    struct flight *f = r->flights;
    while (f->out)
        f++;
    arena_reset(&f->arena);
    f->request = (struct store_request){.op = STORE_SAVE, .arena = &f->arena};
    f->request.u.save = (struct store_save){.name = r->name,
                                            .generation = r->options.generation,
                                            .around = r->around,
                                            .rescue = true,
                                            .mark_secret = r->options.mark_secret,
                                            .rows = f->rows,
                                            .rows_n = fill(r, f->rows)};
    INVARIANT(f->request.u.save.rows_n > 0);
    f->out = true;
    r->flights_n++;
    advance(r, now_ns);
    return &f->request;
}

/* ---- answers ---- */

static void note_obstacle(struct rescue *r, const struct item *item, const char *what,
                          const char *why)
{
    snprintf(r->obstacle, sizeof r->obstacle, "partition %u: %.20s%.200s", item->key.partition_id,
             what, why);
}

static void fail(struct rescue *r, struct item *item, const char *why)
{
    note_obstacle(r, item, "", why);
    settle(r, item, ITEM_FAILED);
}

static void put_off(struct rescue *r, struct item *item, const char *what, const char *why)
{
    r->around = true;
    note_obstacle(r, item, what, why);
    item->state = ITEM_LATER;
    r->later_n++;
}

static void applied(struct rescue *r, const struct store_save *save)
{
    size_t fenced = 0;
    r->passes = r->failures > 0 ? 0 : r->passes; /* the store is back */
    r->failures = 0;
    r->rows_max = within(2 * r->rows_max, 1, r->options.rows_max);
    for (size_t i = 0; i < save->rows_n; i++) {
        const struct store_row *row = &save->rows[i];
        while (fenced < save->fenced_n && save->fenced[fenced] < row->key.partition_id)
            fenced++;
        if (fenced < save->fenced_n && save->fenced[fenced] == row->key.partition_id)
            settle(r, row->data, ITEM_FENCED);
        else if (row->locked_by != NULL)
            put_off(r, row->data, row->locked_by[0] == '\0' ? "a row is locked" : "locked by ",
                    row->locked_by);
        else
            settle(r, row->data, row->gap ? ITEM_GAP : ITEM_WRITTEN);
    }
}

static void refused(struct rescue *r, const struct store_request *request)
{
    const struct store_save *save = &request->u.save;
    for (size_t i = 0; i < save->rows_n; i++) {
        struct item *item = save->rows[i].data;
        item->batch_max = (uint16_t)((save->rows_n + 1) / 2);
        if (save->rows_n > 1)
            make_due(r, item);
        else if (request->error == TROUPE_EREJECTED || request->error == TROUPE_EINVAL)
            fail(r, item, request->errmsg);
        else
            put_off(r, item, "", request->errmsg);
    }
}

static void failed(struct rescue *r, const struct store_request *request, uint64_t now_ns)
{
    const struct store_save *save = &request->u.save;
    /* A single row may be the cause, so a batch that keeps failing makes way for the others. */
    bool yields = r->failures >= FAILURES_PER_SIZE;
    for (size_t i = 0; i < save->rows_n; i++) {
        struct item *item = save->rows[i].data;
        if (yields)
            item->state = ITEM_LATER;
        else
            make_due(r, item);
        r->later_n += yields;
    }
    snprintf(r->obstacle, sizeof r->obstacle, "%s", request->errmsg);
    if (now_ns < r->retry_ns) /* another batch has just failed, and counted */
        return;
    r->retry_ns = now_ns + pause_ns(r->failures++);
    if (r->failures % FAILURES_PER_SIZE == 0)
        r->rows_max = within((uint32_t)(save->rows_n + 1) / 2, 1, r->rows_max);
}

void rescue_answer(struct rescue *r, struct store_request *request, uint64_t now_ns)
{
    struct flight *f = LIST_ENTRY(request, struct flight, request);
    INVARIANT(f->out && r->flights_n > 0);
    f->out = false;
    r->flights_n--;
    if (request->server > r->server) {
        r->server = request->server;
        start_over(r);
    }
    bool counts = request->server == r->server || request->server == 0;
    if (counts && request->error == 0)
        applied(r, &request->u.save);
    else if (counts && (request->refused || request->error == TROUPE_EREJECTED ||
                        request->error == TROUPE_EINVAL))
        refused(r, request);
    else
        failed(r, request, now_ns);
    advance(r, now_ns);
}

uint64_t rescue_deadline(const struct rescue *r)
{
    return may_send(r) ? r->retry_ns : UINT64_MAX;
}

size_t rescue_flights(const struct rescue *r)
{
    return r->flights_n;
}

bool rescue_is_done(const struct rescue *r)
{
    return r->begun ? r->open_n == 0 : r->items_n == 0;
}

const struct rescue_partition *rescue_partitions(const struct rescue *r, size_t *n)
{
    *n = r->partitions_n;
    return r->partitions;
}

const char *rescue_obstacle(const struct rescue *r)
{
    return r->obstacle;
}
