/* An author's own kinds: clients make the calls of a file (call_file.h), and in the end the
 * plug-in's own `troupe_check` looks at all calls, and at what the cluster has kept of their
 * entities. Both are the same as for the simulator; docs/reference/c-testing.md describes them.
 *
 * Without a troupe_check it is only checked that all entities can be read in the end. */
#include "tools/chaos/clients/own.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/arena.h"
#include "common/base/invariant.h"
#include "node/shell/core/kinds.h"
#include "proto/unpack.h"
#include "tools/chaos/clients/call_file.h"
#include "tools/chaos/clients/clients.h"
#include "troupe/check.h"

enum {
    OWN_THREADS = 16,
    CALLS_MAX = 200000,   /* of a thread; it rests afterwards */
    REPEATED_MS = 10,     /* an answer that took longer may be that to a repetition */
    FRESH_STEP = 1000000, /* numbers that {new} gives to each thread */
    QUIET_MS = 1000,
};

struct own_call {
    struct own_call *next;
    const struct troupe_kind *kind;
    size_t entity; /* its place among all */
    struct call_drawn drawn;
    struct troupe_check_call checked;
};

struct teller { /* a thread's */
    struct arena arena;
    struct own_call *first, **last;
    size_t n;
};

static struct kinds loaded;
static struct call_file calls;
static struct teller tellers[OWN_THREADS];

int own_open(const char *kinds, const char *file, char *errmsg, size_t errmsg_bytes)
{
    char why[CALL_ERRMSG_BYTES];
    int rc = kinds_load(&loaded, kinds, why);
    if (rc == 0)
        rc = call_file_open(&calls, file, loaded.all, loaded.n, why);
    if (rc != 0)
        snprintf(errmsg, errmsg_bytes, "%s", why);
    return rc;
}

/* ---- calls ---- */

static struct troupe_bytes copy(struct arena *arena, const void *data, size_t len)
{
    uint8_t *to = arena_alloc(arena, len + 1);
    INVARIANT(to != NULL);
    if (len > 0)
        memcpy(to, data, len);
    to[len] = '\0';
    return troupe_bytes(to, len);
}

static void note(struct teller *t, const struct call_drawn *drawn, const struct reply *reply)
{
    struct own_call *call = arena_calloc(&t->arena, 1, sizeof *call);
    INVARIANT(call != NULL);
    call->kind = drawn->from->kind;
    call->drawn = *drawn;
    call->checked = (struct troupe_check_call){
        .method = drawn->from->method->name,
        .request_bytes = drawn->request,
        .reply_bytes = copy(&t->arena, reply->data, reply->status == TROUPE_OK ? reply->len : 0),
        .answered = reply->answered && reply->status != TROUPE_UNKNOWN,
        .status = reply->status,
        .durable = reply->ack == TROUPE_ACK_DURABLE,
        .repeated = reply->end_ns - reply->begin_ns > REPEATED_MS * UINT64_C(1000000),
        .begin_ms = (uint64_t)(say_seconds(reply->begin_ns) * 1000),
        .end_ms = (uint64_t)(say_seconds(reply->end_ns) * 1000),
    };
    *t->last = call;
    t->last = &call->next;
    t->n++;
}

static void work(struct clients *c, uint32_t thread)
{
    struct teller *t = &tellers[thread];
    struct reply reply;
    uint64_t dice = c->seed * 1000 + 500 + thread;
    struct call_state state = {.fresh = (uint64_t)thread * FRESH_STEP};
    char why[CALL_WHY_BYTES];
    arena_init(&t->arena, 64 << 10, 0);
    t->last = &t->first;
    while (!atomic_load(&c->over) && t->n < CALLS_MAX) {
        struct call_drawn drawn;
        struct timespec now;
        clock_gettime(CLOCK_REALTIME, &now);
        state.now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
        if (!call_file_draw(&calls, &dice, &state, &t->arena, &drawn, why)) {
            say_wrong(c, "own", "line %u of the calls: %s", drawn.from->line, why);
            return;
        }
        const struct call call = {.load = "own",
                                  .kind = drawn.from->kind->name,
                                  .id = (const char *)drawn.id.data,
                                  .method = drawn.from->method->name,
                                  .payload = drawn.request,
                                  .hasty = drawn.from->ack != TROUPE_ACK_DURABLE};
        clients_call(c, &call, &reply);
        note(t, &drawn, &reply);
        clients_think(c, &dice);
    }
}

/* ---- what was kept ---- */

static int by_begin(const void *a, const void *b)
{
    const struct own_call *const *x = a, *const *y = b;
    uint64_t l = (*x)->checked.begin_ms, r = (*y)->checked.begin_ms;
    return (l > r) - (l < r);
}

static int by_entity(const void *a, const void *b)
{
    const struct own_call *const *x = a, *const *y = b;
    int kinds = strcmp((*x)->kind->name, (*y)->kind->name);
    return kinds != 0
               ? kinds
               : strcmp((const char *)(*x)->drawn.id.data, (const char *)(*y)->drawn.id.data);
}

/* Asks for its state until there is an answer. */
static bool read_entity(struct clients *c, struct troupe_check_entity *e, struct arena *arena)
{
    static struct reply reply;
    const struct call call = {
        .load = "own", .kind = e->kind, .id = (const char *)e->id.data, .method = "$get"};
    uint64_t since_ns = clients_now_ns();
    do {
        bool exists = clients_call(c, &call, &reply);
        if (exists || reply.status == TROUPE_NOT_FOUND) {
            e->deleted = !exists;
            e->version = reply.version;
            e->saved = copy(arena, reply.data, exists ? reply.len : 0);
            return true;
        }
        clients_pause(50);
    } while (clients_are_patient(c, since_ns));
    say_wrong(c, "own", "%s/%s cannot be read: %s", e->kind, call.id, reply.data);
    return false;
}

/* Until nothing has changed between two looks: messages between entities have arrived. */
static bool read_all(struct clients *c, struct troupe_check_entity *all, size_t n,
                     struct arena *arena)
{
    uint64_t since_ns = clients_now_ns();
    for (bool changed = true; changed && clients_are_patient(c, since_ns);) {
        changed = false;
        for (size_t i = 0; i < n; i++) {
            uint64_t before = all[i].version;
            if (!read_entity(c, &all[i], arena))
                return false;
            changed |= all[i].version != before;
        }
        clients_pause(QUIET_MS);
    }
    return true;
}

static const void *unpack(struct arena *arena, const ProtobufCMessageDescriptor *type,
                          struct troupe_bytes bytes)
{
    ProtobufCMessage *message;
    return type == NULL || unpack_message(arena, type, bytes, &message) != 0 ? NULL : message;
}

/* One plug-in after the other; several kinds can come from one. */
static void ask_plugins(struct clients *c, struct troupe_check *check)
{
    union { /* the only portable way from an object to a function pointer */
        void *object;
        int (*function)(struct troupe_check *);
    } found;
    for (size_t i = 0; i < loaded.n; i++) {
        found.object = dlsym(loaded.objects[i], "troupe_check");
        if (found.object == NULL || (i > 0 && loaded.objects[i] == loaded.objects[i - 1]) ||
            found.function(check) == 0)
            continue;
        const struct troupe_check_entity *e = check->about;
        say_wrong(c, "own", "%s%s%s: troupe_check says: %s", e == NULL ? "" : e->kind,
                  e == NULL ? "" : "/", e == NULL ? "all" : (const char *)e->id.data, check->why);
    }
}

static void look(struct clients *c, struct own_call **all, size_t n, struct arena *arena)
{
    struct troupe_check check = {.calls_n = n};
    struct troupe_check_entity *entities = arena_calloc(arena, n, sizeof *entities);
    struct troupe_check_call *list = arena_calloc(arena, n, sizeof *list);
    INVARIANT(entities != NULL && list != NULL);
    qsort(all, n, sizeof(struct own_call *), by_entity);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || by_entity(&all[i - 1], &all[i]) != 0)
            entities[check.entities_n++] = (struct troupe_check_entity){
                .kind = all[i]->kind->name, .id = all[i]->drawn.id, .version = UINT64_MAX};
        all[i]->entity = check.entities_n - 1;
    }
    if (!read_all(c, entities, check.entities_n, arena))
        return;
    qsort(all, n, sizeof(struct own_call *), by_begin);
    for (size_t i = 0; i < n; i++) {
        const struct troupe_method *method = all[i]->drawn.from->method;
        struct troupe_check_entity *e = &entities[all[i]->entity];
        list[i] = all[i]->checked;
        list[i].entity = e;
        list[i].request = unpack(arena, method->request, list[i].request_bytes);
        if (list[i].answered && list[i].status == TROUPE_OK)
            list[i].reply = unpack(arena, method->response, list[i].reply_bytes);
        if (e->state == NULL && !e->deleted)
            e->state = unpack(arena, all[i]->kind->state, e->saved);
    }
    check.entities = entities;
    check.calls = list;
    ask_plugins(c, &check);
    say_verdict("own", n, "%zu calls of %zu entities", n, check.entities_n);
}

static void end(struct clients *c)
{
    struct arena arena;
    size_t n = 0;
    for (size_t i = 0; i < OWN_THREADS; i++)
        n += tellers[i].n;
    if (n == 0)
        return;
    arena_init(&arena, 1 << 20, 0);
    struct own_call **all = arena_calloc(&arena, n, sizeof *all), **to = all;
    INVARIANT(all != NULL);
    for (size_t i = 0; i < OWN_THREADS; i++) {
        for (struct own_call *call = tellers[i].first; call != NULL; call = call->next)
            *to++ = call;
    }
    look(c, all, n, &arena);
    arena_close(&arena);
    for (size_t i = 0; i < OWN_THREADS; i++)
        arena_close(&tellers[i].arena);
}

const struct load own_load = {"own", OWN_THREADS, work, end};
