/* See tree.h. */
#include "common/base/tree.h"

#include "common/base/invariant.h"

/* Mixes the tie, which callers take from a counter, with the finalizer of SplitMix64. */
static uint64_t priority(const struct tree_node *node)
{
    uint64_t x = (node->tie ^ node->tie >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

static bool follows(const struct tree_node *node, uint64_t key, uint64_t tie)
{
    return node->key != key ? node->key > key : node->tie > tie;
}

static void insert(struct tree_node **at, struct tree_node *node)
{
    uint64_t own = priority(node);
    while (*at != NULL && priority(*at) > own)
        at = &(*at)->child[follows(node, (*at)->key, (*at)->tie)];
    /* Splits the subtree at the new node. */
    struct tree_node **ends[2] = {&node->child[0], &node->child[1]};
    for (struct tree_node *rest = *at; rest != NULL;) {
        bool side = follows(rest, node->key, node->tie);
        *ends[side] = rest;
        ends[side] = &rest->child[!side];
        rest = rest->child[!side];
    }
    *ends[0] = *ends[1] = NULL;
    *at = node;
}

void tree_set(struct tree *t, struct tree_node *node, uint64_t key, uint64_t tie)
{
    INVARIANT(tie != 0);
    if (node->tie == tie && node->key == key)
        return;
    tree_remove(t, node);
    node->key = key;
    node->tie = tie;
    insert(&t->root, node);
}

void tree_remove(struct tree *t, struct tree_node *node)
{
    struct tree_node **at = &t->root;
    if (!tree_node_is_linked(node))
        return;
    while (*at != node) {
        INVARIANT(*at != NULL);
        at = &(*at)->child[follows(node, (*at)->key, (*at)->tie)];
    }
    /* Joins the two subtrees. */
    struct tree_node *parts[2] = {node->child[0], node->child[1]};
    while (parts[0] != NULL && parts[1] != NULL) {
        bool side = priority(parts[1]) > priority(parts[0]);
        *at = parts[side];
        at = &parts[side]->child[!side];
        parts[side] = *at;
    }
    *at = parts[0] != NULL ? parts[0] : parts[1];
    *node = (struct tree_node){0};
}

static struct tree_node *outermost(struct tree_node *node, bool side)
{
    while (node != NULL && node->child[side] != NULL)
        node = node->child[side];
    return node;
}

struct tree_node *tree_first(const struct tree *t)
{
    return outermost(t->root, false);
}

struct tree_node *tree_last(const struct tree *t)
{
    return outermost(t->root, true);
}

struct tree_node *tree_after(const struct tree *t, uint64_t key, uint64_t tie)
{
    struct tree_node *best = NULL;
    for (struct tree_node *node = t->root; node != NULL;) {
        bool counts = follows(node, key, tie);
        if (counts)
            best = node;
        node = node->child[!counts];
    }
    return best;
}

struct tree_node *tree_find(const struct tree *t, uint64_t key, uint64_t tie)
{
    struct tree_node *node = tree_after(t, key, tie);
    return node != NULL && node->key == key ? node : NULL;
}
