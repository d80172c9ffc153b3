/* An ordered set of nodes that are embedded in their owners: a treap (Seidel and Aragon, 1996) that
 * allocates nothing. It serves as an index by hash, as a priority queue, and for paging.
 *
 * Nodes are ordered by `key`, and then by `tie`. A zeroed node is in no tree, and a zeroed tree is
 * empty. The shape of a tree depends only on its contents. */
#ifndef TROUPE_COMMON_BASE_TREAP_H
#define TROUPE_COMMON_BASE_TREAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct treap_node {
    struct treap_node *child[2]; /* lower nodes, higher nodes */
    uint64_t key;
    uint64_t tie; /* unique in its tree; 0: the node is in no tree */
};

struct treap {
    struct treap_node *root;
};

static inline void *treap__owner(const struct treap_node *node, size_t offset)
{
    return node == NULL ? NULL : (void *)((uintptr_t)node - offset);
}

/* Returns the struct that contains the node, or NULL for a NULL node. */
#define TREAP_ENTRY(node, type, member) ((type *)treap__owner(node, offsetof(type, member)))

static inline bool treap_is_empty(const struct treap *tree)
{
    return tree->root == NULL;
}

static inline bool treap_node_is_linked(const struct treap_node *node)
{
    return node->tie != 0;
}

/* Inserts the node, or moves it if it is in this tree already. `tie` must not be 0. */
void treap_set(struct treap *tree, struct treap_node *node, uint64_t key, uint64_t tie);
/* Removes a node of this tree. Does nothing for a node that is in no tree. */
void treap_remove(struct treap *tree, struct treap_node *node);

/* Each of these returns NULL if there is no such node. */
struct treap_node *treap_first(const struct treap *tree);
struct treap_node *treap_last(const struct treap *tree);
/* Returns the first node that follows the position (key, tie). */
struct treap_node *treap_after(const struct treap *tree, uint64_t key, uint64_t tie);
/* Returns the first node with this key whose tie is above `tie`. */
struct treap_node *treap_find(const struct treap *tree, uint64_t key, uint64_t tie);

static inline struct treap_node *treap_next(const struct treap *tree, const struct treap_node *node)
{
    return treap_after(tree, node->key, node->tie);
}

/* Returns the lowest key, or UINT64_MAX for an empty tree. */
static inline uint64_t treap_min(const struct treap *tree)
{
    return tree->root == NULL ? UINT64_MAX : treap_first(tree)->key;
}

#endif
