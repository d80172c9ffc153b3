/* An ordered set of nodes that are embedded in their owners: a treap (Seidel and Aragon, 1996) that
 * allocates nothing. It serves as an index by hash, as a priority queue, and for paging.
 *
 * Nodes are ordered by `key`, and then by `tie`. A zeroed node is in no tree, and a zeroed tree is
 * empty. The shape of a tree depends only on its contents. */
#ifndef TROUPE_COMMON_BASE_TREE_H
#define TROUPE_COMMON_BASE_TREE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct tree_node {
    struct tree_node *child[2]; /* lower nodes, higher nodes */
    uint64_t key;
    uint64_t tie; /* unique in its tree; 0: the node is in no tree */
};

struct tree {
    struct tree_node *root;
};

static inline void *tree__owner(const struct tree_node *node, size_t offset)
{
    return node == NULL ? NULL : (void *)((uintptr_t)node - offset);
}

/* Returns the struct that contains the node, or NULL for a NULL node. */
#define TREE_ENTRY(node, type, member) ((type *)tree__owner(node, offsetof(type, member)))

static inline bool tree_is_empty(const struct tree *t)
{
    return t->root == NULL;
}

static inline bool tree_node_is_linked(const struct tree_node *node)
{
    return node->tie != 0;
}

/* Inserts the node, or moves it if it is in this tree already. `tie` must not be 0. */
void tree_set(struct tree *t, struct tree_node *node, uint64_t key, uint64_t tie);
/* Removes a node of this tree. Does nothing for a node that is in no tree. */
void tree_remove(struct tree *t, struct tree_node *node);

/* Each of these returns NULL if there is no such node. */
struct tree_node *tree_first(const struct tree *t);
struct tree_node *tree_last(const struct tree *t);
/* Returns the first node that follows the position (key, tie). */
struct tree_node *tree_after(const struct tree *t, uint64_t key, uint64_t tie);
/* Returns the first node with this key whose tie is above `tie`. */
struct tree_node *tree_find(const struct tree *t, uint64_t key, uint64_t tie);

static inline struct tree_node *tree_next(const struct tree *t, const struct tree_node *node)
{
    return tree_after(t, node->key, node->tie);
}

/* Returns the lowest key, or UINT64_MAX for an empty tree. */
static inline uint64_t tree_min(const struct tree *t)
{
    return t->root == NULL ? UINT64_MAX : tree_first(t)->key;
}

#endif
