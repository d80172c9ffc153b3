/* See room.h. */
#include "node/entities/plans/room.h"

#include "node/entities/plans/planning.h"

struct plans_room planning__room(const struct entities *es, const struct entity *e)
{
    const struct plans *p = entity__plans(e);
    struct plans_usage used = p == NULL ? (struct plans_usage){0} : plans_usage(p);
    uint32_t reminders_n = p == NULL ? 0 : p->reminders_n;
    (void)es;
    return (struct plans_room){
        .sends_n = PLANNED_SENDS_MAX - used.sends_n,
        .reminders_n = reminders_n < REMINDERS_MAX ? REMINDERS_MAX - reminders_n : 0,
        .bytes = PLANNED_SENDS_BYTES_MAX - used.bytes,
        .name_bytes = PLAN_NAME_BYTES_MAX,
    };
}
