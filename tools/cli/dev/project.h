/* An author's project, as `troupe dev`, `troupe start` and `troupe init-deploy` find it: the file
 * with the kinds, what runs that file, and the project's ACL and pages.
 *
 * Those can be beside the file, or in a directory above it, up to the project's *root*. That is the
 * nearest directory with a file such as package.json. The current directory takes its place if the
 * file's path leads down from there, and it has such a file too, or there is none on the way. */
#ifndef TROUPE_TOOLS_CLI_DEV_PROJECT_H
#define TROUPE_TOOLS_CLI_DEV_PROJECT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { PROJECT_PATH_BYTES = 4096, PROJECT_COMMAND_BYTES = 1024 };

struct project {
    const char *user; /* the command that opened the project, for messages: "dev" */
    const char *file;
    const struct project_language *language;
    char folder[PROJECT_PATH_BYTES];    /* of the file, with a slash; "": the current one */
    unsigned depth;                     /* how many directories the root is above `folder` */
    char worker[PROJECT_COMMAND_BYTES]; /* the shell command that runs the file */
};

/* A language in which kinds are written: dev_python.c, dev_typescript.c. */
struct project_language {
    const char *const *endings; /* of its files */
    uint32_t inspect_port;      /* the debugger's usual port */
    bool borrows_terminal;      /* see dev_terminal.c */
    /* Returns whether all is there that runs the file, after saying what to install. May add to the
     * environment. */
    bool (*find)(const struct project *project);
    /* Writes project->worker. strict: with the slow checks for mistakes. Returns whether it fits.
     */
    bool (*command)(struct project *project, bool strict);
    /* Converts the author's pages in `from` into files for browsers in `to`. With `http`, the
     * address of a development node, the pages reload when they change. Returns false after saying
     * what is wrong. NULL: pages are served as they are. */
    bool (*make_pages)(const char *file, const char *from, const char *to, const char *http);
};
extern const struct project_language dev_python, dev_typescript;

/* Finds the file's language and directory. Returns false after saying what is wrong, as do the
 * following functions. */
bool project_open(struct project *project, const char *user, const char *file);
/* Finds the language's runtime and the SDK, and writes the worker's command. */
bool project_find_worker(struct project *project, bool strict);
/* Creates a data directory that Git ignores. Returns a descriptor of a file in it, or -1. */
int project_open_data(const struct project *project, const char *folder, mode_t mode);
/* Writes the path of `name` beside the file. Returns whether it exists; says nothing. */
bool project_has(const struct project *project, const char *name, char path[PROJECT_PATH_BYTES]);
/* Does the same so many levels above the file's directory. */
bool project_has_above(const struct project *project, unsigned levels, const char *name,
                       char path[PROJECT_PATH_BYTES]);
/* Writes the path of the project's file `acl`, or "" if it has none. Fails if it has two. */
bool project_find_acl(const struct project *project, char path[PROJECT_PATH_BYTES]);
/* Returns whether the directory `name`, so many levels above the file's, has an index.html, and
 * writes its path. */
bool project_has_pages(const struct project *project, unsigned levels, const char *name,
                       char path[PROJECT_PATH_BYTES]);

#endif
