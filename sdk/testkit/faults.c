/* What the test does to entities and nodes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/section.h"
#include "node/entities/entities_impl.h"
#include "node/kinds/index_registry.h"
#include "node/runtime/runtime_impl.h"
#include "node/tasks/tasks.h"
#include "sdk/testkit/world_impl.h"

/* For partitions to move, in the world's time. */
enum { SHARES_MS = 20000, MOVES_MS = 120000 + WORLD_TASK_GRACE_MS };

/* Between enter and leave, which these functions have in common. */
static void enter(struct world *w)
{
    if (!world__enter(w))
        world__misuse("%s", w->p->text);
}

/* Runs until the condition holds. */
static void run_until(struct world *w, bool (*condition)(struct world *w, const char *entity),
                      const char *entity, const char *what)
{
    uint64_t until_ns = w->p->t.now.mono_ns + MOVES_MS * TESTCLUSTER_MS;
    while (!condition(w, entity)) {
        if (!world__once(w, until_ns))
            world__misuse("%s did not finish within %d s of virtual time: set TROUPE_TEST_LOG=1 to "
                          "see the nodes' log",
                          what, MOVES_MS / 1000);
    }
}

/* ---- commits ---- */

void world_fail_commits(struct world *w, size_t n)
{
    w->p->t.saves_fail = n;
}

void world_delay_commits(struct world *w, uint64_t ms)
{
    w->p->t.save_ns = ms * TESTCLUSTER_MS;
}

/* ---- one entity ---- */

/* Its own reminders and messages under way may start it again at once. */
static bool is_stopped(struct world *w, const char *entity)
{
    const struct entity *e = look__find(w, entity).e;
    return e == NULL || e->phase == ENTITY_LOADING;
}

static void reload_entity(struct world *w, const char *entity)
{
    struct place at = look__find(w, entity);
    if (at.e == NULL)
        return;
    testcluster_wake(&w->p->t, at.node); /* for it to know the time */
    at = look__find(w, entity);
    if (at.e != NULL)
        entity__stop_soon(&at.rt->entities, at.e);
    testcluster_wake(&w->p->t, at.node);
    run_until(w, is_stopped, entity, "world_reload");
}

static void crash_entity(struct world *w, const char *entity)
{
    struct place at = look__find(w, entity);
    if (at.e == NULL)
        return;
    testcluster_wake(&w->p->t, at.node);
    at = look__find(w, entity);
    if (at.e != NULL && at.e->phase == ENTITY_ACTIVE)
        entity__crash(&at.rt->entities, at.e, "world_crash");
    testcluster_wake(&w->p->t, at.node);
}

void world_fence(struct world *w, const char *entity)
{
    enter(w);
    struct place at = look__find(w, entity);
    testcluster_wake(&w->p->t, at.node);
    UPCALL(&at.rt->upcalls, fenced, name_partition(at.hash, at.rt->self.partition_bits), false);
    testcluster_wake(&w->p->t, at.node);
    world__leave(w);
}

/* ---- the node ---- */

static bool is_down(struct world *w, const char *entity)
{
    return w->p->t.nodes[w->p->node].rt == NULL;
}

static void restart(struct world *w)
{
    world__start(w, w->p->node, w->p->witnesses[w->p->node].program);
}

void world_crash(struct world *w, const char *entity)
{
    enter(w);
    if (entity != NULL) {
        crash_entity(w, entity);
    } else {
        testcluster_crash(&w->p->t, w->p->node);
        restart(w);
        calls__reconnect(w);
    }
    world__leave(w);
}

void world_reload(struct world *w, const char *entity)
{
    enter(w);
    if (entity != NULL) {
        reload_entity(w, entity);
    } else {
        testcluster_stop(&w->p->t, w->p->node);
        run_until(w, is_down, NULL, "world_reload");
        restart(w);
        calls__reconnect(w);
    }
    world__leave(w);
}

/* ---- two nodes ---- */

static uint32_t owned(const struct world *w, uint32_t n)
{
    struct runtime_stats stats;
    runtime_stats(w->p->t.nodes[n].rt, w->p->t.now, &stats);
    return stats.partitions_owned;
}

/* Each has about half, and nothing is on its way. */
static bool is_shared(const struct world *w)
{
    uint32_t first = owned(w, w->p->node), second = owned(w, w->p->second);
    return first + second == PARTITIONS_MIN && second >= PARTITIONS_MIN / 3;
}

static void join(struct world *w, struct program *program)
{
    struct world_private *p = w->p;
    if (p->second != TESTCLUSTER_NODES_MAX)
        world__misuse("world_join: there are two nodes already; call world_leave first");
    uint32_t second = (p->node + 1) % TESTCLUSTER_NODES_MAX;
    while (p->t.nodes[second].rt != NULL && second != p->node)
        second = (second + 1) % TESTCLUSTER_NODES_MAX;
    if (second == p->node)
        world__misuse("too many earlier nodes still run tasks: let those end before the next move");
    world__start(w, second, program);
    p->second = second;
    /* A program that cannot write states as the other one reads them takes no partitions. */
    uint64_t until_ns = p->t.now.mono_ns + SHARES_MS * TESTCLUSTER_MS;
    while (!is_shared(w) && world__once(w, until_ns))
        continue;
}

/* It has everything, and the old program is forgotten: states are written as the new one does it.
 */
static bool is_alone(struct world *w, const char *entity)
{
    const struct kinds *kinds = &w->p->t.nodes[w->p->node].rt->kinds;
    for (size_t i = 0; i < kinds->n; i++) {
        if (!kinds->all[i].open || kinds->all[i].write_version != kinds->all[i].def->state_version)
            return false;
    }
    return owned(w, w->p->node) == PARTITIONS_MIN;
}

static bool has_handed_off(struct world *w, const char *entity)
{
    return is_down(w, entity) || (tasks_attempts(&w->p->t.nodes[w->p->node].rt->entities) > 0 &&
                                  owned(w, w->p->second) == PARTITIONS_MIN);
}

static void leave(struct world *w, bool (*has_left)(struct world *w, const char *entity))
{
    struct world_private *p = w->p;
    if (p->second == TESTCLUSTER_NODES_MAX)
        world__misuse("world_leave: there is one node only; call world_join first");
    testcluster_stop(&p->t, p->node);
    run_until(w, has_left, NULL, "world_leave");
    p->node = p->second;
    p->second = TESTCLUSTER_NODES_MAX;
    calls__reconnect(w);
    run_until(w, is_alone, NULL, "world_leave");
}

void world_join(struct world *w, const struct troupe_plugin *plugin)
{
    enter(w);
    struct program *program = program_new(plugin);
    program->next = w->p->programs;
    w->p->programs = program;
    join(w, program);
    world__leave(w);
}

void world_leave(struct world *w)
{
    enter(w);
    leave(w, is_down);
    world__leave(w);
}

void world_handoff(struct world *w)
{
    enter(w);
    join(w, w->p->witnesses[w->p->node].program);
    /* The old node stays in the background until its attempts end. */
    w->p->t.nodes[w->p->node].rt->self.config.task_grace_ms = TASK_TIMEOUT_MS_MAX;
    leave(w, has_handed_off);
    world__leave(w);
}

/* ---- the store ---- */

static void done(struct store_request *request)
{
    (void)request;
}

static void ask_store(struct world *w, struct store_request *request)
{
    request->arena = &w->p->shown;
    request->done = done;
    store_submit(w->p->t.store, request);
    store_memory_poll(w->p->t.store, SIZE_MAX);
    if (request->error != 0)
        world__misuse("world_put_state: %s", request->errmsg);
}

/* Returns a set of placeholders, and has the node's backfill look for them. */
static struct troupe_bytes mark_unindexed(const struct place *at, uint8_t room[INDEX_SET_BYTES_MAX])
{
    const struct kind *k = kinds_named(&at->rt->kinds, at->kind);
    const struct index_row missing = {INDEX_KEY_MISSING, troupe_bytes("", 0)};
    uint8_t *end = room;
    for (size_t i = 0; i < k->registered_n; i++) {
        if (!registry_is_dropping(&k->registered[i]))
            end = index_set_put(end, k->registered[i].number, 0, &missing, 1);
    }
    at->rt->kinds.registry->revision += end > room;
    return troupe_bytes(room, (size_t)(end - room));
}

void world_put_state(struct world *w, const char *entity, uint32_t state_version,
                     struct troupe_bytes state)
{
    enter(w);
    reload_entity(w, entity);
    struct place at = look__find(w, entity);
    struct runtime_stats stats;
    runtime_stats(at.rt, w->p->t.now, &stats);
    uint32_t partition_id = name_partition(at.hash, at.rt->self.partition_bits);
    struct store_key key = {.partition_id = partition_id, .kind = at.kind, .id = at.id};
    struct store_request load = {.op = STORE_LOAD, .u.load = {.keys = &key, .keys_n = 1}};
    ask_store(w, &load);
    struct envelope old = {0}; /* the old section keeps the entity's collections */
    if (load.u.load.found[0])
        (void)envelope_read(load.u.load.rows[0].envelope, &old);
    uint8_t set[INDEX_SET_BYTES_MAX];
    const struct envelope parts = {
        .version = state_version, .section = old.section, .index_set = mark_unindexed(&at, set)};
    struct store_row row = {
        .key = key,
        .epoch = at.rt->ownership.entries[partition_id].epoch,
        .version = load.u.load.found[0] ? load.u.load.rows[0].version + 1 : 1,
        .state = state,
        .envelope = envelope_write(&parts, &w->p->shown),
        .index_changed = parts.index_set.len > 0 || old.index_set.len > 0,
    };
    struct store_request save = {.op = STORE_SAVE,
                                 .u.save = {.name = at.rt->self.config.name,
                                            .generation = stats.generation,
                                            .rows = &row,
                                            .rows_n = 1}};
    ask_store(w, &save);
    if (save.u.save.applied != 1)
        world__misuse("world_put_state: %s has another owner", entity);
    if (row.index_changed)
        testcluster_wake(&w->p->t, at.node);
    world__leave(w);
}
