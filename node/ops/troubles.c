/* See troubles.h. The name of a cause stays what it is: alerts of others rely on it. */
#include "node/ops/troubles.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { FIRST_MAX = 8, TEXT_BYTES = 2048 };

static const char NOTE[] = "note", DEGRADED[] = "degraded", CRITICAL[] = "critical";
static const char NO_RESTART[] =
    "Do not restart nodes meanwhile: changes that are only in their memory would be lost.";
static const char NO_EVICTION[] =
    "Do not evict a node that may still run: two nodes could answer for one entity.";

const struct cause_info causes[CAUSES] = {
    [CAUSE_STORE_AWAY] = {"store_away", CRITICAL, "The database cannot be reached",
                          "Start the database, or mend the way to it. The nodes go on by "
                          "themselves when it is back.",
                          NO_RESTART},
    [CAUSE_STORE_FULL] = {"store_full", CRITICAL, "The database's disk is full",
                          "Free some space, or enlarge the disk. The nodes then save what has "
                          "gathered.",
                          "Do not delete the database's write-ahead log, and do not restart nodes "
                          "meanwhile: changes would be lost."},
    [CAUSE_STORE_FAILS] = {"store_fails", CRITICAL, "The database does not do what it is asked",
                           "Look at the database's locks, load and log. The nodes keep trying.",
                           NO_RESTART},
    [CAUSE_NOT_SERVING] = {"not_serving", CRITICAL, "A node does not serve",
                           "If it lasts, read the node's log: it says what the node waits for.",
                           ""},
    [CAUSE_NAME_TAKEN] = {"name_taken", DEGRADED, "A node's name is still in use",
                          "Give each node a name of its own.", NO_EVICTION},
    [CAUSE_DRAINED] = {"drained", NOTE, "A node is drained",
                       "Stop it when it has no partitions left, or take it back.", ""},
    [CAUSE_KIND_LACKING] = {"kind_lacking", DEGRADED, "A node lacks a kind",
                            "Start it with the same kinds as the others.", ""},
    [CAUSE_KIND_CLOSED] = {"kind_closed", DEGRADED, "A kind is not on all nodes yet",
                           "Start the other nodes with it, too.", "", "kind"},
    [CAUSE_KIND_HELD] = {"kind_held", CRITICAL, "Entities of a kind crash in numbers",
                         "If the kind was changed lately, go back to the version before. The log "
                         "has the first crashes.",
                         "Do not drain or restart nodes for it: the fault follows the entities.",
                         "kind"},
    [CAUSE_KIND_UNSERVED] = {"kind_unserved", CRITICAL, "No node runs a kind",
                             "`troupe kinds` shows which node has what.", "", "kind"},
    [CAUSE_KIND_BUSY] = {"kind_busy", DEGRADED, "Slow handlers keep a node busy",
                         "Call the entity less often, or have its handler shortened.",
                         "Do not add or restart nodes for one entity: it runs on one node, "
                         "wherever that is.",
                         "kind"},
    [CAUSE_MEMORY_SHORT] = {"memory_short", DEGRADED, "Calls are refused for lack of memory",
                            "Raise the limit that is named, or add a node.",
                            "Do not raise it beyond what the machine or the container has."},
    [CAUSE_COMMITS_SLOW] = {"commits_slow", DEGRADED, "The database is slow",
                            "Look at its disk and load, and at the network.",
                            "Do not add nodes for it: they share the database."},
    [CAUSE_OVERLOADED] = {"overloaded", DEGRADED, "A node has too little processor time",
                          "Take load off its machine, raise its limit, or add a node.",
                          "Do not begin with the database: a busy node makes commits look slow."},
    [CAUSE_CALLS_SLOW] = {"calls_slow", DEGRADED, "Calls are slow",
                          "Look for the largest part of a slow call in the node's log.", ""},
    [CAUSE_ENTITY_CROWDED] = {"entity_crowded", NOTE, "Many calls wait for one entity",
                              "`troupe top` shows which methods are called.",
                              "Do not add nodes for one entity: it runs on one of them."},
    [CAUSE_ENTITIES_QUARANTINED] = {"entities_quarantined", NOTE, "Entities are in quarantine",
                                    "`troupe quarantine` names them, and says why.",
                                    "Do not release one that has ended a node before its code is "
                                    "mended."},
    [CAUSE_ROWS_REFUSED] = {"rows_refused", DEGRADED, "A table refuses rows of a kind",
                            "Mend what the reason names. The rows are tried again within 5 "
                            "minutes, or at once by `troupe map rebuild KIND`.",
                            "Do not restart nodes for it: the entities are saved.", "kind"},
    [CAUSE_TRAIL_FULL] = {"trail_full", DEGRADED, "A node's trail is full",
                          "Raise trail-max, or have kinds with large states saved more often.", ""},
    [CAUSE_REPLICA_AS_DURABLE] =
        {"replica_as_durable", NOTE, "Calls at level replica wait for the database",
         "They are as safe, but slower. If it lasts, mend the reason that is named.", ""},
    [CAUSE_BACKUP_AWAITED] =
        {"backup_awaited", CRITICAL, "Partitions wait for their backup",
         "Wait some seconds: the backup writes what it holds of their former owner.",
         "Do not kill the backup: it has the only copy."},
    [CAUSE_COPIES_LOST] = {"copies_lost", NOTE, "Changes at level replica may be lost",
                           "`troupe why KIND/ID` tells whether an entity is concerned. Give nodes "
                           "that fail together the same zone.",
                           ""},
    [CAUSE_SECURITY] = {"security", NOTE, "A node is not as safe as it should be",
                        "Mend the setting or the file that is named.", ""},
    [CAUSE_CERTIFICATE_ENDS] = {"certificate_ends", NOTE, "A certificate expires soon",
                                "Put a new one in its place: it is read within a minute, without "
                                "a restart.",
                                ""},
    [CAUSE_CERTIFICATE_ENDED] = {"certificate_ended", CRITICAL, "A certificate has expired",
                                 "Put a new one in its place: it is read within a minute.",
                                 "Do not restart nodes before: open connections go on, new ones "
                                 "fail."},
    [CAUSE_NODE_SUSPECT] = {"node_suspect", DEGRADED, "A node does not answer",
                            "Wait some seconds: if it stays silent, the others take over.", "",
                            "member", true},
    [CAUSE_NODE_DEAD] = {"node_dead", DEGRADED, "A node has died",
                         "Start it again; its log tells why it ended. If it is gone for good, "
                         "`troupe evict NODE`, then `troupe forget NODE`.",
                         NO_EVICTION, "member", true},
    [CAUSE_PARTITIONS_WAIT] = {"partitions_wait", CRITICAL, "Partitions wait for a silent node",
                               "Start it again, or, if it is gone for good, `troupe evict NODE`.",
                               NO_EVICTION, "member", true},
    [CAUSE_PARTITIONS_UNOWNED] = {"partitions_unowned", CRITICAL, "Partitions have no owner",
                                  "The nodes take them by themselves. If it lasts, `troupe status` "
                                  "says what keeps them.",
                                  "", NULL, true},
};

static bool make_room(struct troubles *list)
{
    if (list->n < list->max)
        return true;
    size_t max = list->max == 0 ? FIRST_MAX : 2 * list->max;
    struct trouble *all = arena_calloc(list->arena, max, sizeof *all);
    if (all == NULL)
        return false;
    if (list->n > 0)
        memcpy(all, list->all, list->n * sizeof *all);
    list->all = all;
    list->max = max;
    return true;
}

void troubles_add(struct troubles *list, enum cause cause, const char *subject, const char *format,
                  ...)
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
        list->all[list->n++] = (struct trouble){cause, subject, text};
}
