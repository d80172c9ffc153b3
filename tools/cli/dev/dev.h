/* The parts of `troupe dev`: a node that its author watches while the code is written. dev.c says
 * what happens when; dev_options.c reads the command line, dev_node.c runs the node's process,
 * dev_log.c reads what it logs, dev_python.c and dev_typescript.c find what runs the file, and
 * dev_files.c tells whether files have changed.
 */
#ifndef TROUPE_TOOLS_CLI_DEV_DEV_H
#define TROUPE_TOOLS_CLI_DEV_DEV_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "tools/cli/common/options.h"
#include "tools/cli/dev/node_command.h"
#include "tools/cli/dev/project.h"

/* ---- dev_options.c ---- */

/* The command line. NULL or 0: not given. */
struct dev_options {
    const char *file, *data, *store, *cluster, *acl, *listen, *http_listen;
    uint32_t port, http_port, inspect_port;
    bool no_login, inspect;
    struct option_texts kinds;
    struct node_command settings; /* settings without their own field */
};

/* Fills zero-initialized options, which then point into argv. Returns as options_parse does. */
int dev_options_parse(struct dev_options *options, int argc, char **argv);

/* ---- dev_terminal.c ---- */

enum { DEV_TERMINAL_BYTES = 8 };

/* Returns a listening socket and writes its abstract name, or returns -1. */
int dev_terminal_open(char name[DEV_TERMINAL_BYTES]);
/* Accepts a connection, and sends it standard input and output if it is from the same user. */
void dev_terminal_lend(int listener);

/* ---- dev_files.c ---- */

enum { DEV_FILES_MAX = 20000 };

/* Returns a number that is another one when a file with one of the endings below the folder has
 * changed, come or gone. Hidden folders and those of other people's packages do not count, nor do
 * files beyond DEV_FILES_MAX. `file`: NULL, or a file directly in the folder that always counts.
 * `endings`: the last is NULL; NULL: all files. */
uint64_t dev_files_version(const char *folder, const char *file, const char *const *endings);
/* Returns such a number for one file; 0 if it is missing. */
uint64_t dev_file_version(const char *path);
/* Returns such a number for the files in values of the setting `kinds`. */
uint64_t dev_plugins_version(const struct option_texts *kinds);
/* Returns whether a page or script in the folder names troupe/browser, and none has an import map.
 */
bool dev_pages_import_client(const char *folder);
bool dev_has_ending(const char *name, const char *const *endings);

/* ---- dev_python.c ---- */

/* Returns whether there is a python3 that does not find the package troupe by itself. */
bool dev_python_lacks_package(void);

/* ---- dev_run.c ---- */

enum { DEV_MISSING = 127 };

/* Becomes that program, which is looked for on the PATH. Returns if there is none, with errno. */
void dev_run(const char *program, const char *const *argv);
/* Runs a program to its end. Returns its exit code; DEV_MISSING: there is none, or it has crashed.
 */
int dev_run_to_end(const char *const *argv);
/* Adds a word to a command for a shell, whatever is in it. Returns whether it fits. */
bool dev_add_word(char *command, size_t size, const char *word);

/* ---- dev_log.c ---- */

/* News in the node's log that `troupe dev` acts upon. */
enum dev_news {
    DEV_NOTHING,
    DEV_READY,    /* the node serves */
    DEV_ACCEPTED, /* the node has accepted new code; calls may still reach the old worker */
    DEV_LEFT,     /* a worker that is no longer needed has exited */
    DEV_REFUSED,  /* the node has rejected new code: `text` says why */
    DEV_KEPT,     /* new code does not run: the old one goes on */
    DEV_NO_START, /* a worker has ended */
    DEV_ACL,      /* a changed ACL is in effect */
    DEV_BUNDLER,  /* a browser cannot run the script that `text` names */
    DEV_LARGE,    /* the entity that `text` names has a large state */
};
enum { DEV_TEXT_BYTES = 512 };

/* Reads a line of the log, and shows it if it is for people; `quiet`: only if the author's code has
 * said it. */
enum dev_news dev_log_read(const char *line, size_t len, bool quiet, char text[DEV_TEXT_BYTES]);

/* ---- dev_node.c ---- */

enum { DEV_LOG_BYTES = 64 << 10, DEV_ADDRESS_BYTES = 272 };

struct dev_node {
    const struct dev_options *options;
    const struct project *project;
    char store[4096]; /* a url */
    char cluster[128];
    uint32_t inspect_port;             /* 0: no debugger */
    char terminal[DEV_TERMINAL_BYTES]; /* from dev_terminal_open; "": none */
    char address[DEV_ADDRESS_BYTES], http[DEV_ADDRESS_BYTES];
    char web[4096 + 8]; /* the folder with the pages; "": none */
    pid_t pid;          /* 0: it does not run */
    int log;            /* -1: none */
    char line[DEV_LOG_BYTES];
    size_t line_len;
};

/* Reserves the ports of the options, or else free ones. Returns false after saying which is taken.
 */
bool dev_node_find_ports(struct dev_node *node);
/* Starts the process. Returns false after saying why it cannot be started. */
bool dev_node_start(struct dev_node *node);
/* Returns a line of the log without its end, valid until the next call; NULL: there is none now. */
const char *dev_node_read(struct dev_node *node, size_t *len);
/* Returns whether the process has ended, and its exit code, or 128 and the signal's number. */
bool dev_node_has_ended(struct dev_node *node, int *code);

/* ---- dev_access.c ---- */

enum { DEV_KINDS_BYTES = 16640 }; /* the names of all kinds that a node can have */

struct dev_access {
    bool needs_user;                   /* the given kind has a policy */
    char unprotected[DEV_KINDS_BYTES]; /* the kinds without a policy */
};

/* Asks the node which kinds have a policy. A kind without an answer is left out. */
struct dev_access dev_access_ask(const struct dev_node *node, const char *kind,
                                 uint32_t timeout_ms);

/* ---- dev_check.c ---- */

/* A check of the code on disk against the node's data. Zero-initialized. */
struct dev_check {
    pid_t pid; /* positive while it runs */
    int output;
    json_t *shown; /* the findings of the previous check */
};

/* Starts a check, after stopping one that is still running. */
void dev_check_start(struct dev_check *check, const struct dev_node *node);
/* Shows the new findings if the check has finished. */
void dev_check_poll(struct dev_check *check);
void dev_check_stop(struct dev_check *check);

#endif
