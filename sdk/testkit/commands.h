/* Commands of a test to troupe-world: the functions of troupe/test.h, as messages.
 *
 * {"test": [command, argument, ...]} gets {"result": value} or {"error": text}, possibly after a
 * {"mistake": text}, and after a {"logged": text} for each error in the nodes' log. Trailing null
 * arguments can be omitted. A command that runs entities returns when all is done that needs no
 * waiting. A task that never waits has then ended, and its outcome is delivered; other tasks keep
 * running.
 *
 * ["call", entity, method, request, timeout_ms, user, proof, claims, through, on_behalf, trusted]
 *     If on_behalf is true, the call comes from an entity, and may reach internal methods. The
 *     user may still be null. If trusted is true, no policy applies. "begin" has the same
 *     arguments. The method may be "$entries", "$view" or "$output". A traceparent can follow.
 * ["call", entity, "$transaction", [[entity, method, request], ...], timeout_ms, ...]
 *     Runs a client's transaction; `entity` is that of its first call. The reply is a list with one
 *     reply for each call.
 * ["fail_participant", n, "refuse" or "crash"], ["participants"]
 *     See world_fail_participant. The latter returns [{entity, method, failed}].
 * ["tasks", entity]
 *     Returns [{name, label, key, phase, attempt, input, output, status, error, on_behalf_of}], as
 *     in struct world_task. `input` and `output` are JSON values, and `status` is a name.
 * ["lose_attempt", entity, task, label]
 *     See world_task_lose. The attempt gets `cancel`. It is an error if no such attempt runs.
 * ["watch", entity, user, proof, claims, through], ["unwatch", entity, user]
 *     See world_watch. It is an error to unwatch as a user who is not watching.
 * ["watch_error", n], ["close_watch", n]
 *     Take the number that "watch" has returned. The error is null, or [status, text] if a policy
 *     has refused or ended the watch.
 * ["call", "KIND/INDEX/EQ", "$query", options, timeout_ms, ...]
 *     See world_query.
 * ["watch_query", topic, user, proof, claims, through, on_behalf, trusted], ["watch_pages", n]
 *     Opens a live query, and returns a number like "watch". The latter returns the pages that have
 *     arrived since it was last used.
 * ["reminders", entity]
 *     Omits tasks. Only a calendar reminder has the members `cron` and `zone`.
 * ["published"]
 *     Omits the events that carry the output of tasks.
 * ["move"], ["reload"], ["crash"]
 *     Attempts outlast a move. A reload of the node waits up to 2 minutes for them. A crash of the
 *     node loses them.
 *
 * The table in commands.c lists the other commands. */
#ifndef TROUPE_SDK_TESTKIT_COMMANDS_H
#define TROUPE_SDK_TESTKIT_COMMANDS_H

#include "sdk/testkit/frames.h"
#include "troupe/test.h"

struct commands {
    struct world *w;
    struct frames *frames;
    uint64_t *begun; /* calls that were begun, by the number that the test knows, from 1 on */
    size_t begun_n, begun_cap;
};

/* Does what a message `test` says, and answers it. False: it is no such message. */
bool commands_run(struct commands *c, struct troupe_bytes frame);

#endif
