/* See health_conditions.h. The name of a cause stays what it is: alerts of others rely on it. */
#include "node/ops/health_conditions.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { FIRST_MAX = 8, TEXT_BYTES = 2048 };

static const char NOTE[] = "note", DEGRADED[] = "degraded", CRITICAL[] = "critical";
static const char NO_RESTART[] =
    "Do not restart nodes during the outage: unsaved changes could be lost.";
static const char NO_EVICTION[] =
    "Do not evict a node that may still be running: two nodes could serve one entity.";

const struct cause_info causes[CAUSES] = {
    [CAUSE_STORE_AWAY] =
        {"store_away", CRITICAL, "The database cannot be reached",
         "Start the database, or fix the network path to it. The nodes resume automatically.",
         NO_RESTART},
    [CAUSE_STORE_FULL] =
        {"store_full", CRITICAL, "The database's disk is full",
         "Free some space, or enlarge the disk. The nodes then save their pending changes.",
         "Do not delete the database's write-ahead log or restart nodes: changes would be lost."},
    [CAUSE_STORE_FAILS] = {"store_fails", CRITICAL, "Database requests are failing",
                           "Check the database's locks, load and log. The nodes keep retrying.",
                           NO_RESTART},
    [CAUSE_CONNECTIONS_LOW] =
        {"connections_low", NOTE, "The database is running out of connections",
         "Raise its connection limit, lower store-connections, or use a pooler.",
         "Do not add nodes first: each needs at least two connections."},
    [CAUSE_CONNECTION_SHARED] =
        {"connection_shared", DEGRADED, "A node has only one database connection",
         "Free some connections, or raise the database's limit. The node's log has the refusal.",
         "Do not restart the node: it may get no connection at all."},
    [CAUSE_STANDBYS_ASYNC] = {"standbys_async", NOTE, "The database has only asynchronous standbys",
                              "Name a standby in PostgreSQL's synchronous_standby_names, so that a "
                              "failover loses no commits.",
                              ""},
    [CAUSE_NOT_SERVING] = {"not_serving", CRITICAL, "A node is not serving",
                           "If this persists, check the node's log to see what it is waiting for.",
                           ""},
    [CAUSE_NAME_TAKEN] = {"name_taken", DEGRADED, "A node's name is still in use",
                          "Give each node a unique name.", NO_EVICTION},
    [CAUSE_DRAINED] = {"drained", NOTE, "A node is drained",
                       "Stop it when it has no partitions left, or cancel the drain.", ""},
    [CAUSE_KIND_LACKING] = {"kind_lacking", DEGRADED, "A node is missing a kind",
                            "Finish the release, or start it with the same kinds as the others.",
                            ""},
    [CAUSE_KIND_CLOSED] = {"kind_closed", DEGRADED, "A kind is not on all nodes yet",
                           "Deploy the kind to the other nodes.", "", "kind"},
    [CAUSE_KIND_HELD] =
        {"kind_held", CRITICAL, "Many entities of a kind are crashing",
         "If the kind changed recently, roll it back. The log shows the first crashes.",
         "Do not drain or restart nodes: the entities will crash on any node.", "kind"},
    [CAUSE_KIND_UNSERVED] = {"kind_unserved", CRITICAL, "No node runs a kind",
                             "`troupe kinds` lists the kinds of each node.", "", "kind"},
    [CAUSE_KIND_BUSY] = {"kind_busy", DEGRADED, "Slow handlers keep a node busy",
                         "Call the entity less often, or make its handler faster.",
                         "Do not add or restart nodes: an entity always runs on a single node.",
                         "kind"},
    [CAUSE_POLICY_REMOVED] =
        {"policy_removed", CRITICAL, "A kind has lost its policy",
         "Deploy the code with the policy again.",
         "Do not run `troupe kinds forget '$access.KIND'` unless the ACL alone protects the kind.",
         "kind"},
    [CAUSE_TASK_UNSERVED] =
        {"task_unserved", DEGRADED, "No worker runs a queued task",
         "Deploy a worker that has the task, or run `troupe tasks --task NAME --cancel`.", "",
         "task"},
    [CAUSE_CODE_STALE] = {"code_stale", NOTE, "The code on disk is not the code that runs",
                          "Run `troupe reload`, or restore the files. A worker that restarts loads "
                          "the code on disk.",
                          ""},
    [CAUSE_CODE_MIXED] = {"code_mixed", NOTE, "Nodes run different code",
                          "Finish the deploy, or roll it back.", ""},
    [CAUSE_CODE_AWAITED] = {"code_awaited", DEGRADED, "Calls wait for a deploy to finish",
                            "Finish the deploy with `troupe reload --all`, or roll it back.", ""},
    [CAUSE_MEMORY_SHORT] = {"memory_short", DEGRADED, "Calls are rejected for lack of memory",
                            "Raise the reported limit, or add a node.",
                            "Do not raise it above the memory of the machine or container."},
    [CAUSE_COMMITS_SLOW] = {"commits_slow", DEGRADED, "The database is slow",
                            "Check its disk and load, and the network.",
                            "Do not add nodes: they share the database."},
    [CAUSE_OVERLOADED] = {"overloaded", DEGRADED, "A node is short of CPU time",
                          "Reduce the load on its machine, raise its CPU limit, or add a node.",
                          "Do not tune the database first: a busy node makes commits look slow."},
    [CAUSE_CALLS_SLOW] = {"calls_slow", DEGRADED, "Calls are slow",
                          "Check the node's log to see where slow calls spend their time.", ""},
    [CAUSE_ENTITY_CROWDED] = {"entity_crowded", NOTE, "Many calls wait for one entity",
                              "`troupe top` shows which methods are called.",
                              "Do not add nodes: an entity always runs on a single node."},
    [CAUSE_ENTITY_SLOWED] =
        {"entity_slowed", NOTE, "A large backlog slows an entity",
         "If this persists, speed up the reported recipient, or add task workers.",
         "Do not restart nodes: the backlog is saved with the entity."},
    [CAUSE_BACKLOG_FULL] =
        {"backlog_full", DEGRADED, "An entity's backlog is full",
         "`troupe outbox`, `troupe reminders` and `troupe tasks` list it. Fix what blocks it, or "
         "raise the reported limit.",
         "Do not add nodes: the limit applies to each entity."},
    [CAUSE_TRANSACTION_STUCK] =
        {"transaction_stuck", DEGRADED, "A transaction keeps entities locked",
         "`troupe why KIND/ID` shows the lock's phase and coordinator. Check the database and the "
         "coordinator's node.",
         ""},
    [CAUSE_KEYS_EVICTED] =
        {"keys_evicted", NOTE, "An entity drops idempotency keys early",
         "Spread the calls over more entities, or use UUIDv7 keys, which never run twice.", ""},
    [CAUSE_MESSAGES_PARKED] =
        {"messages_parked", NOTE, "Messages, reminders or tasks are parked",
         "`troupe outbox` and `troupe tasks` list them. Fix the cause, then retry or drop them.",
         "Do not let them pile up: they count toward their entity's backlog-max."},
    [CAUSE_SCHEDULE_FAILS] =
        {"schedule_fails", NOTE, "Occurrences of repeating reminders failed",
         "Fix the error that the node's log names. The next occurrences run at their times.", ""},
    [CAUSE_ENTITIES_QUARANTINED] =
        {"entities_quarantined", NOTE, "Entities are in quarantine",
         "`troupe quarantine` lists them with the reasons.",
         "Do not release an entity that crashed a node until its code is fixed."},
    [CAUSE_ROWS_REFUSED] = {"rows_refused", DEGRADED,
                            "Rows of a kind cannot be written to its tables",
                            "Fix the reported error. The rows are retried within 5 minutes; "
                            "`troupe map rebuild KIND` retries them now. Declare the method a "
                            "transaction, so that a constraint refuses the call instead.",
                            "Do not restart nodes: the entities are saved.", "kind"},
    [CAUSE_ROWS_CONFLICT] = {"rows_conflict", DEGRADED, "Entities conflict with their table rows",
                             "`troupe map conflicts` shows both sides and lets you choose.",
                             "Do not take these entities again before you have chosen.", "kind"},
    [CAUSE_INDEX_LIMIT] = {"index_limit", DEGRADED, "An index cannot be built",
                           "Remove unused indexes with `troupe indexes drop`.", "", "kind"},
    [CAUSE_INDEX_FAILING] = {"index_failing", DEGRADED, "An entity cannot be indexed",
                             "`troupe indexes` lists such entities. Fix the index's code, or "
                             "change or purge the entity.",
                             "", "kind"},
    [CAUSE_TRAIL_FULL] = {"trail_full", DEGRADED, "A node's trail is full",
                          "Raise trail-max, or save kinds with large states more often.", ""},
    [CAUSE_HOLD_AWAITED] =
        {"backup_awaited", CRITICAL, "Partitions wait for a crash recovery",
         "If this persists, end the database lock or fix the error that the writing node reports.",
         "Do not kill that node's guardian: its trail has the only copy of the changes."},
    [CAUSE_COPIES_LOST] = {"copies_lost", NOTE, "A crash recovery did not finish",
                           "Check the recent changes in the partitions that the node's log names. "
                           "`troupe why KIND/ID` shows an entity's partition.",
                           ""},
    [CAUSE_CHANGES_LOST] = {"changes_lost", NOTE, "Acknowledged changes may be lost",
                            "Check the entities that the node's log names. Use ack level durable "
                            "for changes that must survive a node, and a synchronous standby for "
                            "those that must survive the database.",
                            ""},
    [CAUSE_SECURITY] = {"security", NOTE, "A node has an unsafe setting or an unusable file",
                        "Fix the reported setting or file.", ""},
    [CAUSE_CERTIFICATE_ENDS] =
        {"certificate_ends", NOTE, "A certificate expires soon",
         "Replace the certificate. The node reloads it within a minute, without a restart.", ""},
    [CAUSE_CERTIFICATE_ENDED] =
        {"certificate_ended", CRITICAL, "A certificate has expired",
         "Replace the certificate. The node reloads it within a minute.",
         "Do not restart nodes until then: open connections still work, but new ones fail."},
    [CAUSE_LINK_CUT] = {"link_cut", DEGRADED, "The link between two nodes is cut",
                        "Check the network and firewall between the two nodes' peer ports.",
                        NO_EVICTION, "member"},
    [CAUSE_NODE_ISOLATED] = {"node_isolated", CRITICAL, "A node is cut off from the other nodes",
                             "Fix the network between the nodes. The node rejoins automatically.",
                             ""},
    [CAUSE_NODE_SUSPECT] =
        {"node_suspect", DEGRADED, "A node does not answer",
         "Wait a few seconds: if it stays unresponsive, the other nodes take over.", "", "member",
         true},
    [CAUSE_NODE_DEAD] = {"node_dead", DEGRADED, "A node has died",
                         "Start it again, and check its log for the cause. If it is gone "
                         "permanently, run `troupe evict NODE`, then `troupe forget NODE`.",
                         NO_EVICTION, "member", true},
    [CAUSE_PARTITIONS_WAIT] =
        {"partitions_wait", CRITICAL, "Partitions wait for an unresponsive node",
         "Start it again or, if it is gone permanently, run `troupe evict NODE`.", NO_EVICTION,
         "member", true},
    [CAUSE_PARTITIONS_UNOWNED] =
        {"partitions_unowned", CRITICAL, "Partitions have no owner",
         "The nodes claim them automatically. If this persists, check `troupe status`.", "", NULL,
         true},
};

static bool make_room(struct health_conditions *list)
{
    if (list->n < list->max)
        return true;
    size_t max = list->max == 0 ? FIRST_MAX : 2 * list->max;
    struct health_condition *all = arena_calloc(list->arena, max, sizeof *all);
    if (all == NULL)
        return false;
    if (list->n > 0)
        memcpy(all, list->all, list->n * sizeof *all);
    list->all = all;
    list->max = max;
    return true;
}

void health_conditions_add(struct health_conditions *list, enum cause cause, const char *subject,
                           const char *format, ...)
{
    char line[TEXT_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    const char *text = arena_printf(list->arena, "%s", line);
    if (text == NULL || subject == NULL || !make_room(list))
        list->failed = true;
    else
        list->all[list->n++] = (struct health_condition){cause, subject, text};
}
