/* See compare.h. The store is right by definition: a node that believes something else has not
 * heard of it yet, or never will. */
#include "tools/cli/cluster/compare.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/common/output.h"
#include "tools/cli/common/terminal.h"

enum { PARTITION_NONE = UINT32_MAX, TEXT_BYTES = 400, FIRST_SIZE = 64 };

struct review {
    const struct compare_node *nodes;
    size_t nodes_n;
    const Troupe__Rpc__Owners *store;
    struct arena *arena;
    struct findings *found;
    size_t size;
};

const char *finding_name(enum finding_type type)
{
    static const char *const names[FINDING_TYPES] = {
        [FINDING_SILENT] = "silent",   [FINDING_MEMBERS] = "members",
        [FINDING_RING] = "ring",       [FINDING_CONSTANTS] = "constants",
        [FINDING_UNOWNED] = "unowned", [FINDING_DEAD] = "dead_owner",
        [FINDING_EXPIRED] = "expired", [FINDING_VIEW] = "view",
        [FINDING_STORE] = "store",
    };
    return names[type];
}

static bool make_room(struct review *c)
{
    struct findings *f = c->found;
    if (f->n < c->size)
        return true;
    size_t size = c->size == 0 ? FIRST_SIZE : 2 * c->size;
    struct finding *all = arena_alloc(c->arena, size * sizeof *all);
    if (all == NULL) {
        f->out_of_memory = true;
        return false;
    }
    if (f->n > 0)
        memcpy(all, f->all, f->n * sizeof *all);
    f->all = all;
    c->size = size;
    return true;
}

static void find(struct review *c, enum finding_type type, uint32_t partition, const char *node,
                 const char *format, ...) __attribute__((format(printf, 5, 6)));

static void find(struct review *c, enum finding_type type, uint32_t partition, const char *node,
                 const char *format, ...)
{
    char text[TEXT_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    terminal_clean(text);
    if (!make_room(c))
        return;
    struct finding *f = &c->found->all[c->found->n];
    *f = (struct finding){.type = type, .partition = partition, .node = node};
    f->text = arena_printf(c->arena, "%s", text);
    if (f->text == NULL)
        c->found->out_of_memory = true;
    else
        c->found->n++;
}

/* Leaves out for how long it has lasted: the texts of two looks are compared. */
static void judge_health(struct review *c, const struct compare_node *n)
{
    for (size_t i = 0; n->status != NULL && i < n->status->n_store_troubles; i++) {
        const Troupe__Rpc__StoreTrouble *t = n->status->store_troubles[i];
        find(c, FINDING_STORE, PARTITION_NONE, n->name, "%.80s: %.80s is failing: %.160s", n->name,
             t->doing, t->why);
    }
}

/* A node that starts, stops or joins need not know everything. */
static bool has_view(const struct compare_node *n)
{
    const Troupe__Rpc__NodeStatus *s = n->status;
    return s != NULL && n->members != NULL && n->ring != NULL &&
           (strcmp(s->state, "serving") == 0 || strcmp(s->state, "draining") == 0 ||
            strcmp(s->state, "suspended") == 0);
}

/* ---- the nodes among each other ---- */

static void compare_nodes(struct review *c)
{
    const struct compare_node *first = NULL;
    for (size_t i = 0; i < c->nodes_n; i++) {
        const struct compare_node *n = &c->nodes[i];
        if (n->status == NULL)
            find(c, FINDING_SILENT, PARTITION_NONE, n->name,
                 "%.80s does not answer at %.80s: %.160s", n->name, n->address,
                 n->why == NULL ? "" : n->why);
        judge_health(c, n);
        if (!has_view(n))
            continue;
        if (first == NULL) {
            first = n;
            continue;
        }
        if (n->members->members_hash != first->members->members_hash)
            find(c, FINDING_MEMBERS, PARTITION_NONE, n->name,
                 "%.80s and %.80s do not agree on who is a member", first->name, n->name);
        if (n->ring->ring_hash != first->ring->ring_hash)
            find(c, FINDING_RING, PARTITION_NONE, n->name,
                 "%.80s and %.80s do not agree on the ring", first->name, n->name);
    }
}

/* ---- the store by itself ---- */

static const Troupe__Rpc__OwnerNode *row_of(const Troupe__Rpc__Owners *store, size_t partition_id)
{
    uint32_t owner = store->owner[partition_id];
    return owner == 0 ? NULL : store->nodes[owner - 1];
}

/* Whether its owner is a run that can have it. */
static bool stands(const Troupe__Rpc__Owners *store, size_t partition_id)
{
    const Troupe__Rpc__OwnerNode *row = row_of(store, partition_id);
    return row != NULL && strcmp(row->state, "active") == 0 &&
           row->generation == store->generation[partition_id];
}

/* Returns whether the node was not asked because another node considers it dead. */
static bool is_considered_dead(const struct review *c, const char *name)
{
    bool dead = false;
    for (size_t i = 0; i < c->nodes_n; i++) {
        const Troupe__Rpc__Members *m = c->nodes[i].members;
        if (strcmp(c->nodes[i].name, name) == 0)
            return false;
        for (size_t k = 0; m != NULL && k < m->n_members; k++)
            dead |=
                strcmp(m->members[k]->name, name) == 0 && strcmp(m->members[k]->state, "dead") == 0;
    }
    return dead;
}

static void find_dead_with_lease(struct review *c)
{
    for (size_t i = 0; i < c->store->n_nodes; i++) {
        const Troupe__Rpc__OwnerNode *row = c->store->nodes[i];
        if (strcmp(row->state, "active") == 0 && is_considered_dead(c, row->name))
            find(c, FINDING_SILENT, PARTITION_NONE, row->name,
                 "%.80s does not answer the other nodes, but still holds its lease", row->name);
    }
}

static void judge_store(struct review *c)
{
    const Troupe__Rpc__Owners *s = c->store;
    for (size_t partition_id = 0; partition_id < s->n_owner; partition_id++) {
        const Troupe__Rpc__OwnerNode *row = row_of(s, partition_id);
        if (row == NULL)
            find(c, FINDING_UNOWNED, (uint32_t)partition_id, "", "partition %zu: it has no owner",
                 partition_id);
        else if (strcmp(row->state, "active") != 0)
            find(c, FINDING_DEAD, (uint32_t)partition_id, row->name,
                 "partition %zu: its owner %.80s is %.20s, and no node has taken over",
                 partition_id, row->name, row->state);
        else if (!stands(s, partition_id))
            find(c, FINDING_DEAD, (uint32_t)partition_id, row->name,
                 "partition %zu: its owner is an earlier run of %.80s, which has not reclaimed it",
                 partition_id, row->name);
    }
    for (size_t i = 0; i < s->n_nodes; i++)
        if (s->nodes[i]->expired && strcmp(s->nodes[i]->state, "active") == 0)
            find(c, FINDING_EXPIRED, PARTITION_NONE, s->nodes[i]->name,
                 "%.80s has an expired lease and has not been evicted", s->nodes[i]->name);
}

/* ---- the nodes against the store ---- */

static void compare_view(struct review *c, const struct compare_node *n, size_t partition_id)
{
    const Troupe__Rpc__Owners *s = c->store;
    const char *owner = row_of(s, partition_id)->name;
    uint32_t at = n->ring->owner[partition_id];
    const char *believed = at == 0 ? "none" : n->ring->nodes[at - 1];
    if (at != 0 && strcmp(owner, believed) == 0 &&
        s->epoch[partition_id] == n->ring->epoch[partition_id])
        return;
    find(c, FINDING_VIEW, (uint32_t)partition_id, n->name,
         "partition %zu: the store has %.80s@%" PRIu64 ", %.80s has %.80s@%" PRIu64, partition_id,
         owner, s->epoch[partition_id], n->name, believed, n->ring->epoch[partition_id]);
}

static void compare_views(struct review *c)
{
    const Troupe__Rpc__Owners *s = c->store;
    for (size_t i = 0; i < c->nodes_n; i++) {
        const struct compare_node *n = &c->nodes[i];
        if (has_view(n) && n->ring->n_owner != s->n_owner)
            find(c, FINDING_CONSTANTS, PARTITION_NONE, n->name,
                 "%.80s has %zu partitions, the store %zu: they belong to different clusters",
                 n->name, n->ring->n_owner, s->n_owner);
    }
    for (size_t partition_id = 0; partition_id < s->n_owner; partition_id++) {
        for (size_t i = 0; i < c->nodes_n && stands(s, partition_id); i++)
            if (has_view(&c->nodes[i]) && c->nodes[i].ring->n_owner == s->n_owner)
                compare_view(c, &c->nodes[i], partition_id);
    }
}

/* ---- all of it ---- */

static int by_place(const void *a, const void *b)
{
    const struct finding *left = a, *right = b;
    if (left->type != right->type)
        return left->type < right->type ? -1 : 1;
    if (left->partition != right->partition)
        return left->partition < right->partition ? -1 : 1;
    return strcmp(left->node, right->node);
}

void compare(const struct compare_node *nodes, size_t nodes_n, const Troupe__Rpc__Owners *store,
             struct arena *arena, struct findings *findings)
{
    struct review c = {
        .nodes = nodes, .nodes_n = nodes_n, .store = store, .arena = arena, .found = findings};
    *findings = (struct findings){0};
    compare_nodes(&c);
    if (store != NULL) {
        judge_store(&c);
        find_dead_with_lease(&c);
        compare_views(&c);
    }
    if (findings->n > 1)
        qsort(findings->all, findings->n, sizeof *findings->all, by_place);
}

void compare_persist(const struct findings *before, struct findings *later)
{
    size_t kept = 0;
    for (size_t i = 0; i < later->n; i++) {
        if (before->n > 0 &&
            bsearch(&later->all[i], before->all, before->n, sizeof *before->all, by_place) != NULL)
            later->all[kept++] = later->all[i];
    }
    later->n = kept;
    later->out_of_memory |= before->out_of_memory;
}
