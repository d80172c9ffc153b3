/* Finds what runs an author's file of TypeScript or JavaScript: the node that is first on the PATH,
 * and the package troupe. That is where Node.js and editors look for it, too: in node_modules
 * beside the file, or further up. Where there is none, the one counts that has come with this
 * command. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/common/share.h"
#include "tools/cli/dev/dev.h"

enum { TOO_OLD = 4, LEVELS_MAX = 40 };

/* Tells by the exit code whether this Node.js is new enough. */
static const char look[] =
    "if (parseInt(process.versions.node) < 26) {\n"
    "  console.error(`troupe ${process.argv[1]}: this is Node.js ${process.versions.node}; version "
    "26 is needed: get it from https://nodejs.org`);\n"
    "  process.exit(4);\n"
    "}\n";

/* Writes the path of the package's program NAME. Returns whether there is one. */
static bool find_program(char path[SHARE_PATH_BYTES], const char *file, const char *name)
{
    char own[SHARE_PATH_BYTES];
    const char *slash = strrchr(file, '/');
    size_t n = slash == NULL ? 0 : (size_t)(slash - file) + 1;
    if (n < SHARE_PATH_BYTES)
        memcpy(path, file, n);
    for (int level = 0; level < LEVELS_MAX && n < SHARE_PATH_BYTES; level++) {
        snprintf(path + n, SHARE_PATH_BYTES - n, "node_modules/troupe/dist/%s", name);
        if (access(path, R_OK) == 0)
            return true;
        n += (size_t)snprintf(path + n, SHARE_PATH_BYTES - n, "../");
    }
    return share_find(own, "typescript") &&
           snprintf(path, SHARE_PATH_BYTES, "%s/dist/%s", own, name) < SHARE_PATH_BYTES &&
           access(path, R_OK) == 0;
}

static bool find_package(const struct project *p)
{
    char path[SHARE_PATH_BYTES];
    if (find_program(path, p->file, "worker/main.js"))
        return true;
    fprintf(stderr,
            "troupe %s: Node.js cannot find the troupe package. On Debian, install "
            "node-troupe; otherwise see docs/install.md\n",
            p->user);
    return false;
}

static bool find(const struct project *p)
{
    int found = dev_run_to_end((const char *const[]){"node", "-e", look, p->user, NULL});
    if (found == 0)
        return find_package(p);
    if (found == DEV_MISSING)
        fprintf(stderr,
                "troupe %s: `node` is not on the PATH. Get Node.js 26 or later from "
                "https://nodejs.org\n",
                p->user);
    else if (found != TOO_OLD)
        fprintf(stderr, "troupe %s: Node.js failed; see above\n", p->user);
    return false;
}

static bool write_command(struct project *p, bool strict)
{
    char program[SHARE_PATH_BYTES];
    snprintf(p->worker, sizeof p->worker, "node");
    return find_program(program, p->file, "worker/main.js") &&
           dev_add_word(p->worker, sizeof p->worker, program) &&
           (!strict || dev_add_word(p->worker, sizeof p->worker, "--strict")) &&
           dev_add_word(p->worker, sizeof p->worker, p->file);
}

static bool make_pages(const char *file, const char *from, const char *to, const char *http)
{
    char program[SHARE_PATH_BYTES];
    return find_program(program, file, "dev/pages.js") &&
           dev_run_to_end(
               (const char *const[]){"node", "--no-warnings", program, from, to, http, NULL}) == 0;
}

const struct project_language dev_typescript = {
    .endings = (const char *const[]){".ts", ".mts", ".js", ".mjs", NULL},
    .inspect_port = 9229,
    .find = find,
    .command = write_command,
    .make_pages = make_pages,
};
