/* Figures of the copies of unsaved changes: the trail, this node's backups, and what it holds as
 * the backup of others. Part of struct runtime_stats; all zeros is a node that has none of them. */
#ifndef TROUPE_NODE_EFFECTS_COPIES_H
#define TROUPE_NODE_EFFECTS_COPIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "storage/store.h"

struct trail_figures {
    uint64_t records, bytes;
    uint64_t bytes_max; /* 0: the node has no trail */
    uint64_t full;      /* records that found no room, so far */
    uint64_t missing;   /* entities whose acknowledged changes are in neither trail nor store */
};

/* Why a reply at level replica waits for the store. */
enum fallback {
    FALLBACK_ALONE,    /* the ring names no backup */
    FALLBACK_UNPAIRED, /* the store does not name the backup yet, or the pair is ending */
    FALLBACK_LARGE,    /* the state is too large */
    FALLBACK_SLOW,     /* the backup has not confirmed in time */
    FALLBACK_NO_ROOM,  /* the backup is at its copies-max */
    FALLBACKS
};

/* Returns the value of the metric's label. */
static inline const char *fallback_name(enum fallback why)
{
    static const char *const names[FALLBACKS] = {"alone", "unpaired", "large", "slow", "no_room"};
    return names[why];
}

/* Partitions of one owner that were claimed without what their backup had confirmed. */
struct copies_loss {
    char owner[STORE_NAME_BYTES_MAX + 1], backup[STORE_NAME_BYTES_MAX + 1]; /* "": unknown */
    uint32_t partitions, first_pid;
    uint64_t wall_ms; /* of the last such claim */
    bool impatient;   /* an operator abandoned the copies */
};

enum {
    COPIES_LOSSES_MAX = 16,
    COPIES_LOSS_SAME_MS = 60000, /* claims that follow each other so closely tell of one loss */
};

struct copies_losses {
    struct copies_loss latest[COPIES_LOSSES_MAX]; /* oldest first */
    size_t n;
    uint64_t partitions; /* so far */
};

/* Notes one lost partition. */
static inline void copies_losses_add(struct copies_losses *all, uint32_t pid, const char *owner,
                                     const char *backup, bool impatient, uint64_t wall_ms)
{
    struct copies_loss *l = all->latest, *end = l + all->n;
    while (l < end && (strcmp(l->owner, owner) != 0 || strcmp(l->backup, backup) != 0 ||
                       l->impatient != impatient || wall_ms > l->wall_ms + COPIES_LOSS_SAME_MS))
        l++;
    if (l == end) {
        if (all->n == COPIES_LOSSES_MAX)
            memmove(all->latest, all->latest + 1, --all->n * sizeof *l);
        l = &all->latest[all->n++];
        *l = (struct copies_loss){.first_pid = pid, .impatient = impatient};
        snprintf(l->owner, sizeof l->owner, "%s", owner);
        snprintf(l->backup, sizeof l->backup, "%s", backup);
    }
    l->partitions++;
    l->wall_ms = wall_ms;
    all->partitions++;
}

struct copies_figures {
    /* As an owner. */
    uint32_t partitions_paired;    /* partitions whose rows name a backup that counts */
    uint64_t sent, sent_bytes;     /* records, so far */
    uint64_t replies;              /* replies that left at level replica, so far */
    uint64_t fallbacks[FALLBACKS]; /* calls at level replica that waited for the store, so far */

    /* As a backup. */
    uint64_t held, held_bytes, held_bytes_max;
    uint64_t held_orphaned; /* of `held`: records whose owner has exited */
    uint64_t no_room;       /* copies that were refused, so far */
    uint64_t rescued;       /* records that were written in their owner's name, so far */

    /* As a claimant. */
    uint32_t partitions_awaited;        /* partitions that wait for their backup to write */
    const struct copies_losses *losses; /* NULL: none */
};

#endif
