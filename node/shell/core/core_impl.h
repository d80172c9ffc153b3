/* Shared by core.c and inbox.c. */
#ifndef TROUPE_NODE_SHELL_CORE_CORE_IMPL_H
#define TROUPE_NODE_SHELL_CORE_CORE_IMPL_H

#include "node/shell/core/core.h"

/* Inboxes are stacks, so that any thread may push without a lock. */
#define PUSH(stack, item)                                                                          \
    do {                                                                                           \
        (item)->next = atomic_load(stack);                                                         \
        while (!atomic_compare_exchange_weak(stack, &(item)->next, item)) {                        \
        }                                                                                          \
    } while (0)

/* Takes a stack's items, oldest first. */
#define TAKE(stack, list)                                                                          \
    do {                                                                                           \
        __typeof__(list) newest = atomic_exchange(stack, NULL);                                    \
        (list) = NULL;                                                                             \
        while (newest != NULL) {                                                                   \
            __typeof__(list) older = newest->next;                                                 \
            newest->next = (list);                                                                 \
            (list) = newest;                                                                       \
            newest = older;                                                                        \
        }                                                                                          \
    } while (0)

#endif
