/* The plans that an entity can certainly add. A worker runs ahead of the node only within these
 * amounts (errands/room.c). */
#ifndef TROUPE_NODE_ENTITIES_PLANS_ROOM_H
#define TROUPE_NODE_ENTITIES_PLANS_ROOM_H

#include <stddef.h>
#include <stdint.h>

struct entities;
struct entity;

struct plans_room {
    uint32_t sends_n, reminders_n;
    /* For kind, id, method and payload of the sends, and name and payload of the reminders. */
    size_t bytes;
    uint32_t name_bytes; /* the longest name of a reminder */
};

struct plans_room planning__room(const struct entities *es, const struct entity *e);

#endif
