/* troupe, the command line tool: finds the command and hands over. */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/os/descriptors.h"
#include "common/os/revision.h"
#include "tools/cli/common/cli.h"
#include "tools/cli/common/near.h"
#include "tools/cli/common/options.h"
#include "tools/cli/common/terminal.h"

enum group { DEVELOP, DEPLOY, CALL, DATA, TABLES, MONITOR, NODES, TROUBLESHOOT, ACCESS, GROUPS_N };

static const char *const group_titles[GROUPS_N] = {
    [DEVELOP] = "Develop",
    [DEPLOY] = "Deploy",
    [CALL] = "Call entities",
    [DATA] = "Manage data",
    [TABLES] = "Work with SQL tables",
    [MONITOR] = "Monitor the cluster",
    [NODES] = "Manage nodes",
    [TROUBLESHOOT] = "Troubleshoot",
    [ACCESS] = "Control access",
};

/* Runs `reload`, or `reload --check`, which has its own options and help. */
static int reload_or_check(int argc, char **argv)
{
    for (int i = 1; i < argc; i++)
        if (strcmp(argv[i], "--check") == 0)
            return command_reload_check(argc, argv);
    return command_reload(argc, argv);
}

static const struct {
    enum group group;
    const char *name;
    int (*run)(int argc, char **argv);
    const char *help;
} commands[] = {
    {DEVELOP, "new-kind", command_new_kind, "create a project with a new kind"},
    {DEVELOP, "dev", command_dev, "run kinds locally and reload them on changes"},
    {DEVELOP, "types", command_types, "generate TypeScript client types"},

    {DEPLOY, "start", command_start, "run a project in production"},
    {DEPLOY, "init-deploy", command_init_deploy, "write a Dockerfile and other deployment files"},

    {CALL, "methods", command_methods, "list the methods of a kind"},
    {CALL, "call", command_call, "call a method of an entity"},
    {CALL, "transaction", command_transaction, "call several entities in one transaction"},
    {CALL, "get", command_get, "show the state of an entity"},
    {CALL, "view", command_view, "show the published view of an entity"},
    {CALL, "query", command_query, "list entities by an index"},
    {CALL, "load", command_load, "send calls in bulk from a JSON Lines file"},
    {CALL, "watch", command_watch, "stream the events of topics"},
    {CALL, "publish", command_publish, "publish an event to a topic"},

    {DATA, "list", command_list, "list the saved entities of a kind"},
    {DATA, "export", command_export, "export saved states as JSON Lines"},
    {DATA, "import", command_import, "import states from CSV or an export"},
    {DATA, "data", command_with_database, "print all data about an entity, including its SQL rows"},
    {DATA, "purge", command_purge, "permanently remove an entity or old tombstones"},

    {TABLES, "map", command_map, "manage mappings between kinds and SQL tables"},
    {TABLES, "find", command_with_database, "find entities by column values"},
    {TABLES, "diff", command_with_database, "compare table rows with entity states"},
    {TABLES, "take", command_with_database, "move write ownership from the SQL tables to Troupe"},
    {TABLES, "give-back", command_with_database, "return write ownership to the SQL tables"},

    {MONITOR, "status", command_status, "check the health of the cluster"},
    {MONITOR, "members", command_members, "list the nodes"},
    {MONITOR, "kinds", command_kinds, "list the kinds and the nodes that run them"},
    {MONITOR, "indexes", command_indexes, "show the progress of indexes, or drop one"},
    {MONITOR, "top", command_top, "show the busiest entities and methods"},
    {MONITOR, "topics", command_topics, "show topic activity for each node"},
    {MONITOR, "tasks", command_tasks, "list, cancel or retry tasks"},
    {MONITOR, "ring", command_ring, "show current and target partition ownership"},
    {MONITOR, "rebalance", command_rebalance, "show pending partition moves"},
    {MONITOR, "transfers", command_transfers, "show the progress of partition moves"},

    {NODES, "reload", reload_or_check, "reload a node's certificates, secrets, ACL and workers"},
    {NODES, "log-level", command_log_level, "show or change the log level"},
    {NODES, "drain", command_drain, "move all partitions off a running node"},
    {NODES, "evict", command_evict, "declare a failed node permanently gone"},
    {NODES, "abandon", command_abandon, "discard unsaved changes that block partitions"},
    {NODES, "forget", command_forget, "remove a retired node from the member list"},

    {TROUBLESHOOT, "explain", command_explain, "explain a log message and what to do about it"},
    {TROUBLESHOOT, "check", command_check, "check that the nodes and the store agree on ownership"},
    {TROUBLESHOOT, "history", command_history,
     "show the changes of an entity, or an earlier state"},
    {TROUBLESHOOT, "why", command_why, "show the ownership history of an entity's partition"},
    {TROUBLESHOOT, "quarantine", command_quarantine, "list quarantined entities"},
    {TROUBLESHOOT, "release", command_release,
     "lift a quarantine or reset a kind's circuit breaker"},
    {TROUBLESHOOT, "reminders", command_reminders, "list, retry or drop an entity's reminders"},
    {TROUBLESHOOT, "outbox", command_outbox,
     "list, retry or drop pending messages between entities"},
    {TROUBLESHOOT, "report", command_report, "collect diagnostics from all nodes into one file"},

    {ACCESS, "cert", command_cert, "create and revoke TLS certificates"},
    {ACCESS, "token", command_token, "create, sign and check client tokens"},
    {ACCESS, "access", command_access, "explain what a user may do with an entity"},
    {ACCESS, "acl", command_acl, "validate an ACL or check whether it allows a call"},
};

enum { COMMANDS_N = sizeof commands / sizeof commands[0] };

static const char epilogue[] =
    "Run `troupe COMMAND --help` for options and examples, or `troupe --version` for the\n"
    "version.\n"
    "\n"
    "Commands that connect to a node accept --node ADDR (default: $TROUPE_NODE, or\n"
    "127.0.0.1:7700), --timeout, --json and the TLS and token options, before or after the\n"
    "command. If an option and its environment variable are both unset, the address, TLS\n"
    "files and cluster secret come from the node configuration file in $TROUPE_CONFIG.\n"
    "\n"
    "Exit codes: 0 success; 1 error reply (status: the cluster is degraded); 2 usage error;\n"
    "3 no reply (unreachable or timed out); 4 inconsistency found (status, check, diff,\n"
    "purge).";

/* tools/dev/manual parses this layout: a title that ends in a colon, then indented commands. */
static void print_help(FILE *file)
{
    fprintf(file, "Usage: troupe COMMAND [OPTION]... [ARGUMENT]...\n\n"
                  "Develop kinds, call entities and operate a Troupe cluster.\n");
    for (enum group group = DEVELOP; group < GROUPS_N; group++) {
        fprintf(file, "\n%s:\n", group_titles[group]);
        for (int i = 0; i < COMMANDS_N; i++)
            if (commands[i].group == group)
                fprintf(file, "  %-12s%s\n", commands[i].name, commands[i].help);
    }
    fprintf(file, "\n%s\n", epilogue);
}

/* An option where a command should be: one of a single command, or a mistyped one of all. */
static int option_too_early(const char *word)
{
    static const char *const names[] = {"--node", "--timeout", "--json", "--help", "--version"};
    const char *meant = near_find(word, names, sizeof names / sizeof names[0]);
    fprintf(stderr, "troupe: \"%s\" must come after the command: troupe COMMAND %s", word, word);
    if (meant != NULL && strcmp(meant, word) != 0)
        fprintf(stderr, "; or did you mean %s?", meant);
    fprintf(stderr, "\n`troupe --help` lists the commands.\n");
    return EXIT_USAGE;
}

static int unknown_command(const char *name)
{
    if (name[0] == '-')
        return option_too_early(name);
    const char *names[COMMANDS_N];
    for (int i = 0; i < COMMANDS_N; i++)
        names[i] = commands[i].name;
    const char *meant = near_find(name, names, COMMANDS_N);
    fprintf(stderr, "troupe: unknown command \"%s\"", name);
    if (meant != NULL)
        fprintf(stderr, "; did you mean \"%s\"?", meant);
    fprintf(stderr, "\n`troupe --help` lists the commands.\n");
    return EXIT_USAGE;
}

/* Returns how many words the options of every command take up that stand before the command:
 * `troupe --node A call …` is `troupe call --node A …`. */
static int options_before(int argc, char **argv)
{
    int n = 0;
    for (int words = 1; words > 0 && 1 + n < argc; n += words)
        words = options_common_words(argv[1 + n]);
    return 1 + n < argc ? n : 0;
}

/* Moves the options that came before the command behind it. */
static void move_command_first(char **argv, int options)
{
    char *command = argv[1 + options];
    memmove(argv + 2, argv + 1, (size_t)options * sizeof *argv);
    argv[1] = command;
}

/* Output that could not be written, to a full disk for instance, is no success. */
static int finish(int code)
{
    if (fflush(stdout) == 0 && !ferror(stdout))
        return code;
    perror("troupe: standard output");
    return code == EXIT_OK ? EXIT_ANSWERED : code;
}

int main(int argc, char **argv)
{
    descriptors_fill();
    if (!terminal_guard()) {
        perror("troupe");
        return EXIT_ANSWERED;
    }
    if (argc < 2) {
        print_help(stderr);
        return EXIT_USAGE;
    }
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0 ||
        (strcmp(argv[1], "help") == 0 && argc == 2)) {
        print_help(stdout);
        return finish(EXIT_OK);
    }
    if (strcmp(argv[1], "--version") == 0) {
        printf("troupe " TROUPE_VERSION "%s%s%s\n", revision[0] == '\0' ? "" : " (", revision,
               revision[0] == '\0' ? "" : ")");
        return finish(EXIT_OK);
    }
    move_command_first(argv, options_before(argc, argv));
    bool help_on = strcmp(argv[1], "help") == 0; /* troupe help call */
    char *name = argv[help_on ? 2 : 1];
    char help[] = "--help", *asked[] = {name, help, NULL};
    for (int i = 0; i < COMMANDS_N; i++)
        if (strcmp(name, commands[i].name) == 0)
            return finish(help_on ? commands[i].run(2, asked)
                                  : commands[i].run(argc - 1, argv + 1));
    return unknown_command(name);
}
