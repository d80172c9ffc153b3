/* See overlay.h. */
#include "node/collections/overlay.h"

#include "common/base/invariant.h"

static bool is_after(const struct entry_change *a, const struct entry_change *b)
{
    return entry_key_compare(entry_change_key(a), entry_change_key(b)) > 0;
}

struct entry_change *overlay_find(struct entry_change *root, struct troupe_bytes key)
{
    int order;
    while (root != NULL && (order = entry_key_compare(key, entry_change_key(root))) != 0)
        root = root->child[order > 0];
    return root;
}

struct entry_change *overlay_next(struct entry_change *root, struct troupe_bytes key, bool reverse,
                                  bool inclusive)
{
    struct entry_change *best = NULL;
    while (root != NULL) {
        int order = entry_key_compare(entry_change_key(root), key);
        bool counts = order == 0 ? inclusive : (order < 0) == reverse;
        if (counts)
            best = root;
        root = root->child[counts == reverse];
    }
    return best;
}

void overlay_insert(struct entry_change **root, struct entry_change *change)
{
    while (*root != NULL && (*root)->priority >= change->priority)
        root = &(*root)->child[is_after(change, *root)];
    /* Splits the subtree at the new key. */
    struct entry_change **ends[2] = {&change->child[0], &change->child[1]};
    for (struct entry_change *rest = *root; rest != NULL;) {
        bool side = is_after(rest, change);
        *ends[side] = rest;
        ends[side] = &rest->child[!side];
        rest = rest->child[!side];
    }
    *ends[0] = *ends[1] = NULL;
    *root = change;
}

void overlay_remove(struct entry_change **root, struct entry_change *change)
{
    while (*root != change) {
        INVARIANT(*root != NULL);
        root = &(*root)->child[is_after(change, *root)];
    }
    /* Joins the two subtrees. */
    struct entry_change *parts[2] = {change->child[0], change->child[1]};
    while (parts[0] != NULL && parts[1] != NULL) {
        bool side = parts[1]->priority > parts[0]->priority;
        *root = parts[side];
        root = &parts[side]->child[!side];
        parts[side] = *root;
    }
    *root = parts[0] != NULL ? parts[0] : parts[1];
}
