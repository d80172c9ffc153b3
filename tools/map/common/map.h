/* troupe-map, which `troupe map` starts: what its commands share. Each has a function of the form
 * of main, whose value is the exit code. A command that asks a node, too, does so as those of
 * `troupe` do: see tools/cli/common/connect.h. */
#ifndef TROUPE_TOOLS_MAP_COMMON_MAP_H
#define TROUPE_TOOLS_MAP_COMMON_MAP_H

#include "proto/map/sqlmap.h"
#include "tools/cli/common/options.h"
#include "tools/map/common/db.h"

struct map_session {
    const char *command; /* as typed: "map use", "take" */
    /* Set by MAP_OPTIONS; else by map_connect, as a node would. */
    const char *store, *cluster;
    const char *node_role; /* PostgreSQL: given by the user; NULL: it is looked for */
    struct db db;
    const char *schema;     /* before the names of the store's tables: "troupe." or "" */
    const char *cluster_id; /* after map_find_cluster */
    bool is_closed;         /* map_open has refused the store because of `troupe-node copy` */
};

/* The options that every command has, for its list. */
#define MAP_OPTIONS(session)                                                                       \
    TEXT_OPTION("store", &(session)->store, "URL",                                                 \
                "the nodes' store, with your own database role\n"                                  \
                "(default: $TROUPE_STORE, or sqlite:troupe.db)"),                                  \
        TEXT_OPTION("cluster", &(session)->cluster, "NAME",                                        \
                    "the cluster's name (default: $TROUPE_CLUSTER, or troupe)")

/* Connects to the store's database, and runs the command with it. Returns its exit code, or another
 * one after everything has been said. */
int map_connect(struct map_session *session, int (*run)(struct map_session *session, void *data),
                void *data);
/* Only connects, for a command that can do without. Call db_close in any case. False: see db.error.
 */
bool map_open(struct map_session *session);
/* Finds the cluster in the store. False: see db.error. */
bool map_find_cluster(struct map_session *session);
/* Reads a map in the database's dialect; "-" is standard input. False after saying what is wrong:
 * EXIT_USAGE. */
bool map_read(struct map_session *session, const char *path, struct sqlmap *map);
/* Prints db.error on stderr, with the file if the error names one of its lines. path may be NULL.
 * Returns EXIT_ANSWERED. */
int map_failed(struct map_session *session, const char *path);

int map_check(int argc, char **argv);
int map_conflicts(int argc, char **argv);
int map_data(int argc, char **argv);
int map_diff(int argc, char **argv);
int map_draft(int argc, char **argv);
int map_drop(int argc, char **argv);
int map_find(int argc, char **argv);
int map_give_back(int argc, char **argv);
int map_id(int argc, char **argv);
int map_purge(int argc, char **argv);
int map_rebuild(int argc, char **argv);
int map_show(int argc, char **argv);
int map_take(int argc, char **argv);
int map_use(int argc, char **argv);

#endif
