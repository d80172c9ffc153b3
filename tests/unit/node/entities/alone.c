/* See alone.h. */
#include "tests/unit/node/entities/alone.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/runtime/wire.h"
#include "tests/unit/node/win_partition.h"

enum { RUN_MAX = 1000 }; /* letters that arrive at once */

/* ---- the kind ---- */

static uint32_t stops[TROUPE_STOP_CRASH + 1];

uint32_t tally_stops(enum troupe_stop_reason reason)
{
    return stops[reason];
}

static int tally_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    if (!is_new && saved.len != sizeof(uint64_t))
        return -1;
    uint64_t *count = calloc(1, sizeof *count);
    if (!is_new)
        memcpy(count, saved.data, sizeof *count);
    *state = count;
    return 0;
}

static enum troupe_outcome tally_call(struct troupe_ctx *ctx, void *state, size_t method,
                                      struct troupe_bytes payload)
{
    static const int outcomes[] = {
        [TALLY_ADD] = TROUPE_DIRTY,      [TALLY_KEEP] = TROUPE_DURABLE,
        [TALLY_READ] = TROUPE_UNCHANGED, [TALLY_CRASH] = TROUPE_CRASH,
        [TALLY_DELETE] = TROUPE_DELETE,  [TALLY_LEAVE] = TROUPE_DIRTY | TROUPE_STOP,
        [TALLY_TELL] = TROUPE_DURABLE,   [TALLY_HEAR] = TROUPE_UNCHANGED,
    };
    uint64_t *count = state;
    *count += method != TALLY_READ && method != TALLY_HEAR;
    if (method == TALLY_TELL)
        assert_int_equal(
            troupe_cast(ctx, "tally", troupe_bytes_of("heir"), "add", troupe_bytes(NULL, 0)), 0);
    if (method == TALLY_HEAR)
        assert_int_equal(troupe_subscribe(ctx, "news"), 0);
    troupe_reply(ctx, troupe_bytes(count, sizeof *count));
    return (enum troupe_outcome)outcomes[method];
}

struct tally_infos tally_infos;

static enum troupe_outcome tally_info(struct troupe_ctx *ctx, void *state,
                                      const struct troupe_info *info)
{
    tally_infos.n++;
    tally_infos.missed = info->missed;
    return TROUPE_UNCHANGED;
}

static int tally_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    uint8_t *room = troupe_buffer_add(out, sizeof(uint64_t));
    if (room == NULL)
        return -1;
    memcpy(room, state, sizeof(uint64_t));
    return 0;
}

static void tally_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    stops[reason]++;
    free(state);
}

static const struct troupe_method methods[] = {
    [TALLY_ADD] = {.name = "add"},
    [TALLY_KEEP] = {.name = "keep"},
    [TALLY_READ] = {.name = "read", .flags = TROUPE_METHOD_READ},
    [TALLY_CRASH] = {.name = "crash"},
    [TALLY_DELETE] = {.name = "delete"},
    [TALLY_LEAVE] = {.name = "leave"},
    [TALLY_TELL] = {.name = "tell"},
    [TALLY_HEAR] = {.name = "hear"},
};

static const struct troupe_kind tally = {.name = "tally",
                                         .methods = methods,
                                         .methods_n = sizeof methods / sizeof methods[0],
                                         .start = tally_start,
                                         .call = tally_call,
                                         .info = tally_info,
                                         .save = tally_save,
                                         .stop = tally_stop};

/* ---- the part and its ownerships ---- */

void alone_open(struct alone *a)
{
    alone_open_with(a, NULL);
}

void alone_open_with(struct alone *a, const struct worker_hello *worker)
{
    static const struct troupe_kind *kinds[1];
    static const struct worker_hello *programs[1];
    kinds[0] = worker == NULL ? &tally : &worker->kinds[0].kind;
    programs[0] = worker;
    char errmsg[STORE_ERRMSG_BYTES];
    memset(a, 0, sizeof *a);
    memset(stops, 0, sizeof stops);
    tally_infos = (struct tally_infos){0};
    node_parts_open_lower(&a->p);
    a->workers.self = &a->p.self;
    a->workers.fx = &a->p.fx;
    a->es.workers = &a->workers;
    a->es.self = &a->p.self;
    a->es.fx = &a->p.fx;
    a->es.ownership = &a->p.ownership;
    a->es.calls = &a->p.calls;
    a->es.kinds = &a->p.kinds;
    a->es.features = node_features;
    a->p.self.config.kinds = kinds;
    a->p.self.config.kinds_n = 1;
    a->p.self.config.programs = programs;
    a->p.self.config.programs_n = worker != NULL;
    a->p.self.config.worker_timeout_ms = 10000;
    a->p.self.config.warm_off = false;
    a->p.self.config.warm_entities_max = 100;
    for (uint32_t partition_id = 0; partition_id < a->p.self.config.partitions; partition_id++)
        win_partition(&a->p.ownership, partition_id, 1);
    assert_int_equal(kinds_init(&a->p.kinds, &a->p.self.config, errmsg), 0);
    assert_int_equal(entities_init(&a->es), 0);
}

void alone_close(struct alone *a)
{
    entities_close(&a->es);
    workers_close(&a->workers);
    node_parts_close(&a->p);
}

/* ---- calls ---- */

static uint64_t hash_of(const char *id)
{
    return name_hash(troupe_bytes_of("tally"), troupe_bytes_of(id));
}

uint32_t alone_partition_id(const char *id)
{
    return name_partition(hash_of(id), 8);
}

static void deliver(struct alone *a, struct message *m)
{
    if (m->kind == KIND_TOPIC) /* a topic learns who hears of it */
        letter_free(letter_of(m));
    else if (m->type == MESSAGE_EVENT)
        entities_hear(&a->es, m);
    else
        entities_deliver(&a->es, m);
}

/* As the end of a step: letters that there are arrive, and who was asked to stops. */
static void run(struct alone *a)
{
    for (int i = 0; i < RUN_MAX && !calls_are_delivered(&a->p.calls); i++)
        deliver(a, calls_have_retried(&a->p.calls) ? calls_take_retried(&a->p.calls)
                                                   : calls_take_posted(&a->p.calls));
    entities_reap(&a->es);
    /* Answers are read in their callers, which may go out of scope before the next one comes. */
    a->p.calls.replies = NULL;
    a->p.calls.replies_tail = &a->p.calls.replies;
}

void alone_tell(struct alone *a, const char *id)
{
    struct letter *l =
        letter_new(&a->p.calls, MESSAGE_EVENT, 0, 0, hash_of(id), troupe_bytes_of(id),
                   troupe_bytes(NULL, 0), troupe_bytes_of("news"));
    entities_hear(&a->es, &l->m);
}

void alone_call(struct alone *a, struct caller *c, const char *id, enum tally_method method,
                uint64_t request_id)
{
    *c = (struct caller){.call = {.id = troupe_bytes_of(id), .sequence = request_id}};
    c->rpc = (struct rpc_request){
        .timeout_ms = 1000, .client = request_id != 0, .calls = &c->call, .calls_n = 1};
    assert_int_equal(runtime_request_init(&c->request, &a->p.arena, &c->rpc), 0);
    struct message *m = &c->request.calls[0];
    m->kind = 0;
    m->method = (uint8_t)method;
    m->ack = TROUPE_ACK_MEMORY;
    m->hash = hash_of(id);
    m->partition_id = alone_partition_id(id);
    entities_deliver(&a->es, m);
    run(a);
}

bool is_answered(const struct caller *c)
{
    return c->request.calls[0].finished;
}

void expect_status(const struct caller *c, enum troupe_status status)
{
    assert_true(is_answered(c));
    assert_int_equal(c->request.reply.results[0].status, status);
}

void expect_count(const struct caller *c, uint64_t count)
{
    expect_status(c, TROUPE_OK);
    assert_int_equal(c->request.reply.results[0].payload.len, sizeof count);
    assert_memory_equal(c->request.reply.results[0].payload.data, &count, sizeof count);
}

void alone_wait(struct alone *a, uint64_t ms)
{
    struct timer *t;
    node_parts_pass(&a->p, ms);
    while ((t = wheel_expire(&a->p.fx.wheel, a->p.fx.now.mono_ns)) != NULL)
        entities_fire(&a->es, t);
    run(a);
}

/* ---- the store ---- */

/* The place of its row; rows_n: there is none. */
static size_t find(const struct alone *a, struct troupe_bytes id)
{
    size_t i = 0;
    while (i < a->rows_n && !troupe_bytes_equal(troupe_bytes_of(a->rows[i].id), id))
        i++;
    return i;
}

const struct alone_row *alone_row(const struct alone *a, const char *id)
{
    size_t i = find(a, troupe_bytes_of(id));
    return i == a->rows_n ? NULL : &a->rows[i];
}

static void load(struct alone *a, struct store_request *request)
{
    struct store_load *load = &request->u.load;
    load->rows = arena_calloc(request->arena, load->keys_n, sizeof *load->rows);
    load->found = arena_calloc(request->arena, load->keys_n, sizeof *load->found);
    for (size_t i = 0; i < load->keys_n; i++) {
        size_t at = find(a, load->keys[i].id);
        const struct alone_row *row = &a->rows[at];
        load->found[i] = at < a->rows_n;
        if (load->found[i])
            load->rows[i] = (struct store_row){
                .version = row->version,
                .deleted = row->deleted,
                .state = troupe_bytes(&row->count, row->deleted ? 0 : sizeof row->count),
                .envelope = troupe_bytes(row->window, row->window_len),
            };
    }
    a->loads_n++;
}

static void save(struct alone *a, struct store_request *request)
{
    struct store_save *save = &request->u.save;
    for (size_t i = 0; i < save->rows_n; i++) {
        const struct store_row *from = &save->rows[i];
        size_t at = find(a, from->key.id);
        assert_true(at < ALONE_ROWS);
        struct alone_row *row = &a->rows[at];
        a->rows_n += at == a->rows_n;
        assert_true(from->version >= row->version && from->envelope.len <= sizeof row->window);
        snprintf(row->id, sizeof row->id, "%.*s", (int)from->key.id.len,
                 (const char *)from->key.id.data);
        row->version = from->version;
        row->deleted = from->deleted;
        row->window_len = from->envelope.len;
        if (from->envelope.len > 0)
            memcpy(row->window, from->envelope.data, from->envelope.len);
        if (!from->deleted)
            memcpy(&row->count, from->state.data, sizeof row->count);
    }
    save->applied = save->rows_n;
    a->saves_n++;
}

/* What was saved lately: everything, if its partition is asked for. */
static void recent(struct alone *a, struct store_request *request)
{
    struct store_recent *recent = &request->u.recent;
    recent->saved = arena_calloc(request->arena, ALONE_ROWS, sizeof *recent->saved);
    for (size_t p = 0; p < recent->partition_ids_n; p++) {
        for (size_t i = 0; i < a->rows_n; i++) {
            const char *id = a->rows[i].id;
            if (alone_partition_id(id) == recent->partition_ids[p])
                recent->saved[recent->saved_n++].key =
                    (struct store_key){.partition_id = recent->partition_ids[p],
                                       .kind = troupe_bytes_of("tally"),
                                       .id = troupe_bytes_of(id)};
        }
    }
}

size_t alone_store(struct alone *a, int error)
{
    size_t n = 0;
    entities_collect(&a->es);
    for (struct store_request *r = effects_take_store(&a->p.fx), *next; r != NULL; r = next, n++) {
        next = r->next;
        if (error == 0 && r->op == STORE_LOAD)
            load(a, r);
        else if (error == 0 && r->op == STORE_SAVE)
            save(a, r);
        else if (error == 0 && r->op == STORE_RECENT)
            recent(a, r);
        r->error = error;
        r->errmsg[0] = '\0';
        effects_answered(&a->p.fx, r);
        run(a);
    }
    return n > 0 && error == 0 ? n + alone_store(a, 0) : n;
}
