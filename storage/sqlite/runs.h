/* Proof that a run has ended, for every node that uses the same file. All of them are on one
 * machine, under one kernel, and the kernel releases a process's locks when the process ends. So
 * each run holds a lock on a small file of its own beside the database. A node that finds such a
 * file unlocked knows that the run is over, whatever the run's name, container or pid namespace,
 * and without any clock.
 *
 * The file is called FILE-run-CLUSTER-GENERATION-NAME: the cluster's number in the database, and
 * the name with every byte but letters, digits, dot, dash and underscore as %XX. The lock is taken
 * before the row of the run is committed. A run without such a file proves nothing, and its lease
 * is waited for. That is so for names that are too long, and on file systems that are not known to
 * keep locks on this machine alone. A run that a migration has renumbered keeps its file.
 *
 * A file is removed by whoever knows that the run is over: the run itself when it leaves, its
 * successor of the same name, or the node that evicts it. A file that is left over is empty. */
#ifndef TROUPE_STORAGE_SQLITE_RUNS_H
#define TROUPE_STORAGE_SQLITE_RUNS_H

#include "storage/sqlite/connection.h"

/* Takes the lock of that run, which is ours from now on; an earlier one of this store is over. In
 * the transaction that registers or adopts it. Without a lock there is a warning in the log and no
 * proof, and that is no error. */
void sqlite__run_hold(struct sqlite_connection *c, const char *name, uint64_t generation);
/* The store closes. */
void sqlite__run_release(struct sqlite_config *config);
/* Sets node->fate, if its file tells. */
void sqlite__run_judge(const struct sqlite_connection *c, struct store_node *node);
/* After the request was committed: files of runs that are over by it. */
void sqlite__runs_tidy(struct sqlite_connection *c, const struct store_request *r);

#endif
