/* See archive.h. The pip and npm packages bring their libraries. Any other installation uses those
 * of its system, so its image needs the same release of Debian. */
#include "tools/cli/deploy/archive.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/os/text_file.h"
#include "tools/cli/dev/dev.h"

enum { OS_RELEASE_BYTES_MAX = 64 << 10, WORDS_MAX = 48 };

#define LIBRARIES                                                                                  \
    "libnng1 libpq5 libsqlite3-0 libprotobuf-c1 libjansson4 libcjose0 libxxhash0 libwslay1 \\\n"   \
    "    libmd0 zlib1g tzdata "

static const struct {
    const char *name, *line, *libraries;
} releases[] = {
    {"bookworm", "VERSION_CODENAME=bookworm\n", LIBRARIES "libuv1 libssl3 libcurl4 libmimalloc2.0"},
    {"trixie", "VERSION_CODENAME=trixie\n",
     LIBRARIES "libuv1t64 libssl3t64 libcurl4t64 libmimalloc3 tzdata-legacy"},
};

static bool has(const struct archive *a, const char *name)
{
    char path[2 * PROJECT_PATH_BYTES];
    snprintf(path, sizeof path, "%s%s", a->prefix, name);
    return access(path, R_OK) == 0;
}

static void find_release(struct archive *a)
{
    char *text, errmsg[TEXT_FILE_ERRMSG_BYTES];
    if (text_file_read("/etc/os-release", OS_RELEASE_BYTES_MAX, &text, errmsg) != 0)
        return;
    for (size_t i = 0; i < sizeof releases / sizeof releases[0]; i++) {
        if (strstr(text, releases[i].line) != NULL) {
            a->debian = releases[i].name;
            a->libraries = releases[i].libraries;
        }
    }
    free(text);
}

bool archive_find(struct archive *a)
{
    *a = (struct archive){0};
    share_prefix(a->prefix);
    if (!has(a, "bin/troupe-node")) {
        usage_error("init-deploy",
                    "%sbin/troupe-node is missing. On Debian: apt-get install "
                    "troupe-node",
                    a->prefix);
        return false;
    }
    if (has(a, "lib/bundled"))
        a->debian = "trixie";
    else
        find_release(a);
    if (a->debian == NULL)
        usage_error(
            "init-deploy",
            "this installation uses the system's libraries, and the system is not Debian 12 "
            "or 13. Install Troupe's pip or npm package instead: see docs/install.md");
    return a->debian != NULL;
}

/* Adds the SDK to tar's arguments. */
static bool add_sdk(const struct archive *a, const struct project *p, const char ***end)
{
    const char *sdk =
        p->language == &dev_python ? "share/troupe/python" : "share/troupe/typescript";
    if (!has(a, sdk)) {
        usage_error("init-deploy", "%s%s is missing. On Debian, install %s", a->prefix, sdk,
                    p->language == &dev_python ? "python3-troupe" : "node-troupe");
        return false;
    }
    *(*end)++ = sdk;
    return true;
}

bool archive_write(const struct archive *a, const struct project *p, const char *path)
{
    static const char *const parts[] = {
        "bin/troupe",
        "bin/troupe-node",
        "bin/troupe-map",
        "bin/troupe-world",
        "lib/bundled",
        "lib/troupe",
        "share/troupe/zoneinfo",
        "share/doc/troupe/THIRD-PARTY.md",
        "share/doc/troupe/licenses",
    };
    char next[PROJECT_PATH_BYTES];
    snprintf(next, sizeof next, "%s.new", path);
    /* The same installation gives the same bytes, so version control sees no change. */
    const char *argv[WORDS_MAX] = {"tar",
                                   "--create",
                                   "--gzip",
                                   "--dereference",
                                   "--hard-dereference",
                                   "--sort=name",
                                   "--mtime=2000-01-01T00:00Z",
                                   "--owner=0",
                                   "--group=0",
                                   "--numeric-owner",
                                   "--mode=u=rwX,go=rX",
                                   "--exclude=__pycache__",
                                   "--file",
                                   next,
                                   "--directory",
                                   a->prefix};
    const char **end = argv;
    while (*end != NULL)
        end++;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        if (has(a, parts[i]))
            *end++ = parts[i];
    if (!add_sdk(a, p, &end))
        return false;
    int code = dev_run_to_end(argv);
    if (code == 0 && rename(next, path) == 0)
        return true;
    fprintf(stderr, "troupe init-deploy: cannot write %s: %s\n", path,
            code == 0             ? strerror(errno)
            : code == DEV_MISSING ? "tar is not on the PATH"
                                  : "tar failed; it must be GNU tar, with gzip");
    unlink(next);
    return false;
}
