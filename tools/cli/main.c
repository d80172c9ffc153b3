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

static const struct {
    const char *name;
    int (*run)(int argc, char **argv);
    const char *help;
} commands[] = {
    {"acl", command_acl, "show whether somebody may make a call, and by which rule"},
    {"call", command_call, "call a method of an entity"},
    {"cert", command_cert, "make certificates for a cluster's nodes and clients"},
    {"check", command_check, "compare what the nodes and the store know of the partitions"},
    {"data", command_with_database, "print all that the cluster and the tables have of an entity"},
    {"dev", command_dev, "run the kinds of a file while it is written"},
    {"diff", command_with_database, "show where rows of tables and states of entities differ"},
    {"drain", command_drain, "have a node give its partitions away, and stay"},
    {"evict", command_evict, "say that a node is gone for good"},
    {"explain", command_explain, "tell what a line of a node's log means, and what to do"},
    {"export", command_export, "write the saved states of a kind, or of all, as lines of JSON"},
    {"find", command_with_database, "list the entities whose rows meet some conditions"},
    {"forget", command_forget, "forget the name of a node that will not come back"},
    {"get", command_get, "show the state of an entity"},
    {"give-back", command_with_database, "have their tables keep entities again"},
    {"import", command_import, "give entities the states that a file has: CSV, or an export"},
    {"kinds", command_kinds, "show which kinds there are, and who lacks one"},
    {"list", command_list, "list the saved entities of a kind"},
    {"load", command_load, "make many calls, one JSON object per line"},
    {"log-level", command_log_level, "show or change from which level on the nodes log"},
    {"map", command_map, "make entities of the rows of tables, and rows of entities"},
    {"members", command_members, "show who is in the cluster"},
    {"methods", command_methods, "show what the entities of a kind can be asked"},
    {"new-kind", command_new_kind, "write a folder with a new kind, to start from"},
    {"outbox", command_outbox, "show messages between entities that are not executed yet"},
    {"publish", command_publish, "publish an event on a topic"},
    {"purge", command_purge, "remove an entity, or old tombstones, for good"},
    {"quarantine", command_quarantine, "show which entities are held back, and why"},
    {"rebalance", command_rebalance, "show which partitions are to move"},
    {"release", command_release, "have an entity or a kind that is held back answer calls again"},
    {"reload", command_reload, "have a node read its files again, and start new workers"},
    {"reminders", command_reminders, "show what an entity will be reminded of"},
    {"report", command_report, "write what all nodes tell into one file, without secrets"},
    {"ring", command_ring, "show who owns the partitions, and who should"},
    {"status", command_status, "show how the cluster is doing"},
    {"take", command_with_database, "have Troupe keep entities that their tables keep"},
    {"token", command_token, "make, sign and check tokens, by which nodes know a client"},
    {"top", command_top, "show which entities and methods cost most"},
    {"topics", command_topics, "show how much is watched, by node"},
    {"transfers", command_transfers, "show the partitions that are moving"},
    {"types", command_types, "write the types of all kinds, for clients in TypeScript"},
    {"view", command_view, "show what an entity shows of itself"},
    {"watch", command_watch, "show the events of topics as they come"},
    {"why", command_why, "show how an entity's partition came to its owner"},
};

enum { COMMANDS_N = sizeof commands / sizeof commands[0] };

static void print_help(FILE *file)
{
    fprintf(file, "Usage: troupe COMMAND [OPTION]... [ARGUMENT]...\n\n"
                  "Talks to a Troupe cluster.\n\nCommands:\n");
    for (int i = 0; i < COMMANDS_N; i++)
        fprintf(file, "  %-11s%s\n", commands[i].name, commands[i].help);
    fprintf(
        file,
        "\nEvery command but acl, cert, dev, explain, map, new-kind and token takes --node ADDR "
        "(default: "
        "$TROUPE_NODE, "
        "or\n127.0.0.1:7700), --timeout, --json and what TLS needs, also before the command; every "
        "command takes "
        "--help.\n"
        "`troupe --version` shows the version.\n\n"
        "Exit codes: 0 OK; 1 the answer was an error (status: the cluster is degraded); 2 wrong\n"
        "usage; 3 no answer: nobody there, or not in time; 4 status, check: the\n"
        "nodes do not agree; diff: there are differences.\n");
}

/* An option where a command should be: one of a single command, or a mistyped one of all. */
static int option_too_early(const char *word)
{
    static const char *const names[] = {"--node", "--timeout", "--json", "--help", "--version"};
    const char *meant = near_find(word, names, sizeof names / sizeof names[0]);
    fprintf(stderr, "troupe: \"%s\" comes before the command; options follow it: troupe COMMAND %s",
            word, word);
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
    fprintf(stderr, "troupe: there is no command \"%s\"", name);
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
