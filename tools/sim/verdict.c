/* See verdict.h. */
#include "tools/sim/verdict.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "proto/unpack.h"
#include "tools/sim/workloads/callers.h"

/* The bytes as a message; NULL: they are of no type, or of another one. */
static const void *unpack(struct arena *arena, const ProtobufCMessageDescriptor *type,
                          struct troupe_bytes bytes)
{
    ProtobufCMessage *message;
    return type == NULL || unpack_message(arena, type, bytes, &message) != 0 ? NULL : message;
}

static int by_name(const void *a, const void *b)
{
    const struct known *const *left = a, *const *right = b;
    int kinds = strcmp((*left)->kind->name, (*right)->kind->name);
    struct troupe_bytes l = (*left)->id, r = (*right)->id;
    int ids = memcmp(l.data, r.data, l.len < r.len ? l.len : r.len);
    return kinds != 0 ? kinds : ids != 0 ? ids : (l.len > r.len) - (l.len < r.len);
}

/* In their order; each knows its place afterwards. */
static struct known **sort_entities(struct world *w, struct arena *arena)
{
    struct known_all *all = &w->callers->known;
    struct known **sorted = arena_calloc(arena, all->n, sizeof(struct known *));
    INVARIANT(sorted != NULL);
    size_t n = 0;
    for (struct known *e = all->first; e != NULL; e = e->next)
        sorted[n++] = e;
    qsort(sorted, n, sizeof(struct known *), by_name);
    for (size_t i = 0; i < n; i++)
        sorted[i]->place = i;
    return sorted;
}

static struct troupe_check_entity *list_entities(struct world *w, struct known **sorted,
                                                 struct arena *arena)
{
    size_t n = w->callers->known.n;
    struct troupe_check_entity *list = arena_calloc(arena, n, sizeof *list);
    INVARIANT(list != NULL);
    for (size_t i = 0; i < n; i++) {
        const struct known *e = sorted[i];
        list[i] = (struct troupe_check_entity){
            .kind = e->kind->name,
            .id = e->id,
            .saved = e->now.saved,
            .state = e->now.exists ? unpack(arena, e->kind->state, e->now.saved) : NULL,
            .deleted = !e->now.exists,
            .version = e->now.version,
        };
    }
    return list;
}

static struct troupe_check_call *
list_calls(struct world *w, const struct troupe_check_entity *entities, struct arena *arena)
{
    struct troupe_check_call *list = arena_calloc(arena, w->callers->calls_n, sizeof *list), *to;
    INVARIANT(list != NULL);
    to = list;
    for (const struct caller_call *call = w->callers->first; call != NULL; call = call->next) {
        const struct troupe_method *method = call->drawn.from->method;
        bool done = call->answered && call->status == TROUPE_OK;
        *to++ = (struct troupe_check_call){
            .entity = &entities[call->entity->place],
            .method = method->name,
            .request = unpack(arena, method->request, call->drawn.request),
            .reply = done ? unpack(arena, method->response, call->reply) : NULL,
            .request_bytes = call->drawn.request,
            .reply_bytes = call->reply,
            .answered = call->answered,
            .status = (enum troupe_status)call->status,
            .durable = call->durable,
            .repeated = call->repeated,
            .begin_ms = (call->begin_ns - WORLD_BEGIN_NS) / WORLD_MS,
            .end_ms = call->answered ? (call->end_ns - WORLD_BEGIN_NS) / WORLD_MS : 0,
        };
    }
    return list;
}

void verdict_find(struct world *w)
{
    const struct plugin *plugin = w->callers->plugin;
    struct troupe_check check = {.entities_n = w->callers->known.n, .calls_n = w->callers->calls_n};
    struct arena arena;
    if (plugin->checks_n == 0)
        return;
    arena_init(&arena, 1 << 20, 0);
    struct known **sorted = sort_entities(w, &arena);
    const struct troupe_check_entity *entities = list_entities(w, sorted, &arena);
    check.entities = entities;
    check.calls = list_calls(w, entities, &arena);
    plugin->shared->checks = true;
    for (size_t i = 0; i < plugin->checks_n && !w->failed; i++) {
        if (plugin->checks[i](&check) == 0)
            continue;
        check.why[sizeof check.why - 1] = '\0';
        callers_fail(
            w, check.about == NULL ? NULL : sorted[check.about - entities], "troupe_check says: %s",
            check.why[0] == '\0' ? "no, without a word (see troupe_check_fail)" : check.why);
    }
    plugin->shared->checks = false;
    arena_close(&arena);
}
