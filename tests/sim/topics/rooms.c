/* See rooms.h. */
#include "tests/sim/topics/rooms.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/entities.h"
#include "node/workers/entity/state.h"
#include "topic.pb-c.h"

enum { NAMES_SHOWN = 3 };

struct rooms rooms;

static void append(char *to, size_t size, const char *text)
{
    size_t at = strlen(to);
    INVARIANT(at + strlen(text) < size);
    memcpy(to + at, text, strlen(text) + 1);
}

static void record(const char *const *names, size_t n, bool partial)
{
    char list[sizeof rooms.last] = "[";
    for (size_t i = 0; i < n && i < NAMES_SHOWN; i++) {
        append(list, sizeof list, i == 0 ? "" : " ");
        append(list, sizeof list, names[i]);
    }
    append(list, sizeof list, partial ? "]?" : "]");
    if (strcmp(list, rooms.last) != 0)
        append(rooms.lists, sizeof rooms.lists, list);
    memcpy(rooms.last, list, sizeof list);
    rooms.lists_n++;
    rooms.users_n = n;
}

/* ---- in C ---- */

static enum troupe_outcome room_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    return method == 0 ? TROUPE_DURABLE : TROUPE_DELETE;
}

static enum troupe_outcome room_info(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    INVARIANT(info->type == TROUPE_INFO_WATCHERS);
    record(info->watchers, info->watchers_n, info->partial);
    return TROUPE_UNCHANGED;
}

static const struct troupe_method methods[] = {{.name = "open"}, {.name = "close"}};
static const struct troupe_kind room_kind = {
    .name = "room",
    .methods = methods,
    .methods_n = 2,
    .state = &troupe__rpc__view_request__descriptor,
    .state_is_message = true,
    .options = {.idle_timeout_ms = ROOM_IDLE_MS},
    .call = room_call,
    .info = room_info,
    .wants_watchers = true,
};

/* ---- in a worker ---- */

static struct arena arena;
static struct worker_hello hello;
static bool needs_worker[TESTCLUSTER_NODES_MAX];

static json_t *declaration(void)
{
    return json_pack("{s:i,s:s,s:[{s:s,s:[s],s:{s:i},s:[{s:s,s:s},{s:s,s:s}]}]}", "protocol", 1,
                     "program", "rooms", "kinds", "name", "room", "handles", "watchers", "options",
                     "idle_timeout_ms", ROOM_IDLE_MS, "methods", "name", "open", "keep", "durable",
                     "name", "close", "keep", "delete");
}

static void say(struct testcluster *t, uint32_t n, const char *name, json_t *value, uint32_t ms)
{
    json_t *frame = json_pack("{s:o}", name, value);
    char *text = json_dumps(frame, JSON_COMPACT);
    testcluster_hear_worker(t, n, worker_frame_new(1, WORKER_FRAME, troupe_bytes_of(text)),
                            t->now.mono_ns + ms * TESTCLUSTER_MS + 1);
    free(text);
    json_decref(frame);
}

static json_t *run_call(json_t *call)
{
    const char *type, *method, *names[NAMES_SHOWN];
    json_t *request;
    INVARIANT(json_unpack(call, "[sso]", &type, &method, &request) == 0);
    if (strcmp(method, "open") == 0 && rooms.fills_table)
        return json_pack("[sn{}[[sssb]]]", "durable", "put", "$watchers", "ann", true);
    if (strcmp(type, "watchers") != 0)
        return json_pack("[sn{}[]]", strcmp(method, "open") == 0 ? "durable" : "delete");
    const json_t *users = json_object_get(request, "users");
    for (size_t i = 0; i < NAMES_SHOWN; i++)
        names[i] = json_string_value(json_array_get(users, i));
    record(names, json_array_size(users), json_is_true(json_object_get(request, "partial")));
    return json_pack("[snn[]]", "read");
}

static void on_worker(struct testcluster *t, uint32_t n, struct worker_frame *frame)
{
    json_t *message = json_loadb((const char *)frame->bytes, frame->len, 0, NULL);
    const json_t *invocations = json_object_get(message, "do");
    if (json_object_get(message, "ping") != NULL)
        say(t, n, "pong", json_array(), 0);
    for (size_t i = 0; i < json_array_size(invocations); i++) {
        const json_t *invocation = json_array_get(invocations, i),
                     *calls = json_array_get(invocation, 6);
        json_t *results = json_array();
        for (size_t k = 0; k < json_array_size(calls); k++)
            json_array_append_new(results, run_call(json_array_get(calls, k)));
        say(t, n, "done", json_pack("[[Oo]]", json_array_get(invocation, 0), results),
            rooms.worker_ms);
    }
    json_decref(message);
    free(frame);
}

static void tune(struct testcluster *t, uint32_t n, struct runtime_config *config)
{
    static const struct worker_hello *programs[] = {&hello};
    config->programs = programs;
    config->programs_n = 1;
    needs_worker[n] = true;
}

static void start_worker(struct testcluster *t, uint32_t n)
{
    if (needs_worker[n])
        say(t, n, "hello", declaration(), 0);
    needs_worker[n] = false;
}

void rooms_open(struct testcluster *t, bool in_worker)
{
    static const struct troupe_kind *kinds[1];
    char why[WORKER_WHY_BYTES];
    json_t *declared = declaration();
    char *text = json_dumps(declared, JSON_COMPACT);
    rooms = (struct rooms){0};
    arena_init(&arena, 0, 0);
    INVARIANT(
        worker_hello_read(&arena, troupe_bytes_of(text), &invocation_callbacks, &hello, why) == 0);
    free(text);
    json_decref(declared);
    kinds[0] = in_worker ? &hello.kinds[0].kind : &room_kind;
    testcluster_open(t, kinds, 1);
    t->trace = getenv("TROUPE_SIM_LOG") != NULL;
    if (!in_worker)
        return;
    t->tune = tune;
    t->collected = start_worker;
    t->on_worker = on_worker;
}

void rooms_close(struct testcluster *t)
{
    testcluster_close(t);
    arena_close(&arena);
}
