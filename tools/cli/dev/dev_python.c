/* Finds what runs an author's file: the python3 that is first on the PATH, which is that of an
 * environment if one is active, and the package troupe. Where Python does not have the package, the
 * one counts that has come with this command. */
#include <stdio.h>
#include <stdlib.h>

#include "tools/cli/common/share.h"
#include "tools/cli/dev/dev.h"

enum { PACKAGE_MISSING = 3, TOO_OLD = 4 };

/* Tells by the exit code what is there. A folder that is called troupe is no package. */
static const char look[] =
    "import sys\n"
    "from importlib.util import find_spec\n"
    "found = find_spec('troupe')\n"
    "sys.exit(4 if sys.version_info < (3, 15) else 0 if found and found.origin else 3)\n";

static int look_for_package(void)
{
    return dev_run_to_end((const char *const[]){"python3", "-c", look, NULL});
}

bool dev_python_lacks_package(void)
{
    return look_for_package() == PACKAGE_MISSING;
}

static bool add_own_package(void)
{
    char own[SHARE_PATH_BYTES], path[2 * sizeof own];
    const char *others = getenv("PYTHONPATH");
    bool any = others != NULL && others[0] != '\0';
    if (!share_find(own, "python"))
        return false;
    int n = snprintf(path, sizeof path, "%s%s%s", any ? others : "", any ? ":" : "", own);
    return n > 0 && (size_t)n < sizeof path && setenv("PYTHONPATH", path, 1) == 0;
}

static bool find(const struct project *p)
{
    int found = look_for_package();
    if (found == PACKAGE_MISSING && add_own_package())
        found = look_for_package();
    if (found == 0)
        return true;
    fprintf(stderr, "troupe %s: %s\n", p->user,
            found == DEV_MISSING
                ? "there is no python3 on the PATH: install Python 3.15 or later (docs/install.md)"
            : found == TOO_OLD
                ? "python3 is too old: version 3.15 or later is needed (docs/install.md)"
            : found == PACKAGE_MISSING
                ? "python3 cannot find the troupe package. On Debian, install python3-troupe; or "
                  "install the wheel in your environment (docs/install.md)"
                : "python3 failed; see above");
    return false;
}

static bool write_command(struct project *p, bool strict)
{
    snprintf(p->worker, sizeof p->worker, "python3 -m troupe%s", strict ? " --strict" : "");
    return dev_add_word(p->worker, sizeof p->worker, p->file);
}

const struct project_language dev_python = {
    .endings = (const char *const[]){".py", NULL},
    .inspect_port = 5678,
    .borrows_terminal = true,
    .find = find,
    .command = write_command,
};
