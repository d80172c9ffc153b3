/* The troupe command: what its parts share. One file per command; each has a function of the form
 * of main, whose value is the exit code. */
#ifndef TROUPE_TOOLS_CLI_COMMON_CLI_H
#define TROUPE_TOOLS_CLI_COMMON_CLI_H

#include <stdbool.h>
#include <stdint.h>

/* Documented in --help and docs/reference/cli-output.md; scripts rely on them. */
enum exit_code {
    EXIT_OK = 0,
    EXIT_ANSWERED = 1, /* a node answered, and not with OK; status: it is not healthy */
    EXIT_USAGE = 2,
    EXIT_UNREACHED = 3, /* no node answered, or not in time */
    EXIT_DISAGREED = 4, /* status, check: the nodes do not agree; diff: rows and states differ */
};

/* The options that every command has. */
struct common {
    const char *node; /* addresses; by default $TROUPE_NODE or 127.0.0.1:7700 */
    uint32_t timeout_ms;
    bool json;
};

int command_access(int argc, char **argv);
int command_acl(int argc, char **argv);
int command_call(int argc, char **argv);
int command_cert(int argc, char **argv);
int command_check(int argc, char **argv);
int command_dev(int argc, char **argv);
int command_start(int argc, char **argv);
int command_init_deploy(int argc, char **argv);
int command_drain(int argc, char **argv);
int command_abandon(int argc, char **argv);
int command_evict(int argc, char **argv);
int command_explain(int argc, char **argv);
int command_export(int argc, char **argv);
int command_forget(int argc, char **argv);
int command_get(int argc, char **argv);
int command_import(int argc, char **argv);
int command_kinds(int argc, char **argv);
int command_list(int argc, char **argv);
int command_load(int argc, char **argv);
int command_log_level(int argc, char **argv);
int command_map(int argc, char **argv);
int command_members(int argc, char **argv);
int command_methods(int argc, char **argv);
int command_new_kind(int argc, char **argv);
int command_outbox(int argc, char **argv);
int command_tasks(int argc, char **argv);
int command_publish(int argc, char **argv);
int command_purge(int argc, char **argv);
int command_indexes(int argc, char **argv);
int command_quarantine(int argc, char **argv);
int command_rebalance(int argc, char **argv);
int command_release(int argc, char **argv);
int command_reload(int argc, char **argv);
int command_reload_check(int argc, char **argv);
int command_reminders(int argc, char **argv);
int command_report(int argc, char **argv);
int command_ring(int argc, char **argv);
int command_status(int argc, char **argv);
int command_token(int argc, char **argv);
int command_top(int argc, char **argv);
int command_topics(int argc, char **argv);
int command_transaction(int argc, char **argv);
int command_transfers(int argc, char **argv);
int command_types(int argc, char **argv);
int command_view(int argc, char **argv);
int command_query(int argc, char **argv);
int command_history(int argc, char **argv);
int command_watch(int argc, char **argv);
int command_why(int argc, char **argv);

/* Starts troupe-map in place of this program, for the command argv[0] with the words after it.
 * Returns only if that fails. */
int command_with_database(int argc, char **argv);

#endif
