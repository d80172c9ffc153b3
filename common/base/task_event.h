/* Task events carry the output of an entity's tasks on the entity's topic. They are JSON, whatever
 * the type of the kind's own events is. */
#ifndef TROUPE_COMMON_BASE_TASK_EVENT_H
#define TROUPE_COMMON_BASE_TASK_EVENT_H

#include <stdbool.h>
#include <string.h>

#include "troupe/bytes.h"

#define TASK_EVENT_PREFIX "{\"$task\":"
#define TASK_EVENT_REFUSAL                                                                         \
    "the event would be taken for a task's output: rename its member `$task`, or nest the value"

static inline bool event_is_of_task(struct troupe_bytes event)
{
    size_t len = sizeof TASK_EVENT_PREFIX - 1;
    return event.len >= len && memcmp(event.data, TASK_EVENT_PREFIX, len) == 0;
}

/* Returns whether any reader would take the event for a task's. Most readers test the prefix, but
 * older TypeScript clients accept a member `$task` with `key` and `items` in any position. Every
 * way for an application to publish must refuse such an event. */
bool event_imitates_task(struct troupe_bytes event);

#endif
