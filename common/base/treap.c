/* See treap.h. */
#include "common/base/treap.h"

#include "common/base/invariant.h"

/* Mixes the tie, which callers take from a counter, with the finalizer of SplitMix64. */
static uint64_t priority(const struct treap_node *node)
{
    uint64_t x = (node->tie ^ node->tie >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

static bool follows(const struct treap_node *node, uint64_t key, uint64_t tie)
{
    return node->key != key ? node->key > key : node->tie > tie;
}

static void insert(struct treap_node **at, struct treap_node *node)
{
    uint64_t own = priority(node);
    while (*at != NULL && priority(*at) > own)
        at = &(*at)->child[follows(node, (*at)->key, (*at)->tie)];
    /* Splits the subtree at the new node. */
    struct treap_node **ends[2] = {&node->child[0], &node->child[1]};
    for (struct treap_node *rest = *at; rest != NULL;) {
        bool side = follows(rest, node->key, node->tie);
        *ends[side] = rest;
        ends[side] = &rest->child[!side];
        rest = rest->child[!side];
    }
    *ends[0] = *ends[1] = NULL;
    *at = node;
}

void treap_set(struct treap *tree, struct treap_node *node, uint64_t key, uint64_t tie)
{
    INVARIANT(tie != 0);
    if (node->tie == tie && node->key == key)
        return;
    treap_remove(tree, node);
    node->key = key;
    node->tie = tie;
    insert(&tree->root, node);
}

void treap_remove(struct treap *tree, struct treap_node *node)
{
    struct treap_node **at = &tree->root;
    if (!treap_node_is_linked(node))
        return;
    while (*at != node) {
        INVARIANT(*at != NULL);
        at = &(*at)->child[follows(node, (*at)->key, (*at)->tie)];
    }
    /* Joins the two subtrees. */
    struct treap_node *parts[2] = {node->child[0], node->child[1]};
    while (parts[0] != NULL && parts[1] != NULL) {
        bool side = priority(parts[1]) > priority(parts[0]);
        *at = parts[side];
        at = &parts[side]->child[!side];
        parts[side] = *at;
    }
    *at = parts[0] != NULL ? parts[0] : parts[1];
    *node = (struct treap_node){0};
}

static struct treap_node *outermost(struct treap_node *node, bool side)
{
    while (node != NULL && node->child[side] != NULL)
        node = node->child[side];
    return node;
}

struct treap_node *treap_first(const struct treap *tree)
{
    return outermost(tree->root, false);
}

struct treap_node *treap_last(const struct treap *tree)
{
    return outermost(tree->root, true);
}

struct treap_node *treap_after(const struct treap *tree, uint64_t key, uint64_t tie)
{
    struct treap_node *best = NULL;
    for (struct treap_node *node = tree->root; node != NULL;) {
        bool counts = follows(node, key, tie);
        if (counts)
            best = node;
        node = node->child[!counts];
    }
    return best;
}

struct treap_node *treap_find(const struct treap *tree, uint64_t key, uint64_t tie)
{
    struct treap_node *node = treap_after(tree, key, tie);
    return node != NULL && node->key == key ? node : NULL;
}
