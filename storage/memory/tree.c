/* See tree.h. The expected depth, and so that of each recursion, is logarithmic. */
#include "storage/memory/tree.h"

#include <stdlib.h>
#include <xxhash.h>

static bool is_below(const struct tree_item *item, struct troupe_bytes key)
{
    return entry_key_compare(tree_key(item), key) < 0;
}

const struct tree_item *tree_first(const struct tree *t, struct troupe_bytes from,
                                   struct troupe_bytes to, bool reverse)
{
    const struct tree_item *best = NULL;
    for (const struct tree_item *item = t->root; item != NULL;) {
        bool below = is_below(item, reverse ? to : from);
        if (below == reverse)
            best = item;
        item = item->child[below];
    }
    return best != NULL && !is_below(best, from) && is_below(best, to) ? best : NULL;
}

const struct tree_item *tree_find(const struct tree *t, struct troupe_bytes key)
{
    const struct tree_item *item = t->root;
    while (item != NULL && !troupe_bytes_equal(tree_key(item), key))
        item = item->child[is_below(item, key)];
    return item;
}

const struct tree_item *tree_after(const struct tree *t, struct troupe_bytes key)
{
    const struct tree_item *best = NULL;
    for (const struct tree_item *item = t->root; item != NULL;) {
        bool above = entry_key_compare(tree_key(item), key) > 0;
        if (above)
            best = item;
        item = item->child[!above];
    }
    return best;
}

void tree_remove(struct tree *t, struct troupe_bytes key)
{
    struct tree_item **at = &t->root;
    while (*at != NULL && !troupe_bytes_equal(tree_key(*at), key))
        at = &(*at)->child[is_below(*at, key)];
    if (*at == NULL)
        return;
    struct tree_item *halves[2] = {(*at)->child[0], (*at)->child[1]};
    free(*at);
    while (halves[0] != NULL && halves[1] != NULL) {
        bool side = halves[1]->priority > halves[0]->priority;
        *at = halves[side];
        at = &halves[side]->child[!side];
        halves[side] = *at;
    }
    *at = halves[halves[0] == NULL];
}

/* Puts the item where its priority belongs, and splits that subtree into the item's children. */
static void insert(struct tree *t, struct tree_item *item)
{
    struct tree_item **at = &t->root, **ends[2] = {&item->child[0], &item->child[1]};
    while (*at != NULL && (*at)->priority > item->priority)
        at = &(*at)->child[is_below(*at, tree_key(item))];
    for (struct tree_item *rest = *at; rest != NULL;) {
        bool below = is_below(rest, tree_key(item));
        *ends[!below] = rest;
        ends[!below] = &rest->child[below];
        rest = rest->child[below];
    }
    *ends[0] = *ends[1] = NULL;
    *at = item;
}

bool tree_stage(struct tree *t, const struct section_change *change)
{
    struct tree_item *item = malloc(sizeof *item + change->key.len + change->value.len);
    if (item == NULL)
        return false;
    *item = (struct tree_item){.child = {t->staged},
                               .priority = (uint32_t)XXH3_64bits(change->key.data, change->key.len),
                               .version = change->version,
                               .value_len = (uint32_t)change->value.len,
                               .key_len = (uint16_t)change->key.len,
                               .removed = change->removed};
    memcpy(item->bytes, change->key.data, change->key.len);
    if (change->value.len > 0)
        memcpy(item->bytes + item->key_len, change->value.data, change->value.len);
    t->staged = item;
    return true;
}

void tree_finish(struct tree *t, bool commit)
{
    while (t->staged != NULL) {
        struct tree_item *item = t->staged;
        t->staged = item->child[0];
        if (commit)
            tree_remove(t, tree_key(item));
        if (commit && !item->removed)
            insert(t, item);
        else
            free(item);
    }
}

static bool clone_items(const struct tree_item *from, struct tree_item **to)
{
    if (from == NULL)
        return true;
    size_t bytes = sizeof *from + from->key_len + from->value_len;
    struct tree_item *copy = *to = malloc(bytes);
    if (copy == NULL)
        return false;
    memcpy(copy, from, bytes);
    copy->child[0] = copy->child[1] = NULL;
    return clone_items(from->child[0], &copy->child[0]) &&
           clone_items(from->child[1], &copy->child[1]);
}

bool tree_clone(const struct tree *from, struct tree *to)
{
    *to = (struct tree){0};
    return clone_items(from->root, &to->root);
}

static void free_items(struct tree_item *item)
{
    if (item == NULL)
        return;
    free_items(item->child[0]);
    free_items(item->child[1]);
    free(item);
}

void tree_close(struct tree *t)
{
    free_items(t->root);
    t->root = NULL;
}
