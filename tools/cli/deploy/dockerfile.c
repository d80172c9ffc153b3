/* See dockerfile.h. The SDK in the image is the one in the archive. A project's own reference to it
 * leads to a path on the author's machine, or to a stranger's package in a registry. */
#include "tools/cli/deploy/dockerfile.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/os/text_file.h"
#include "tools/cli/dev/dev.h"

enum { NODE_MIN = 26, PYTHON_MINOR_MIN = 15, FILE_BYTES_MAX = 1 << 20 };

static const char with_npm[] =
    "\n# A separate stage keeps .npmrc, which may contain a registry token, out of the image.\n"
    "FROM base AS build\n"
    "COPY . .\n"
    "# Troupe's packages come from the archive. All others keep the versions in the lock file.\n"
    "RUN node /opt/troupe/share/troupe/typescript/dist/dev/relink.js \\\n"
    " && npm install --include=dev --install-links --no-audit --no-fund \\\n"
    " && npm run build --if-present \\\n"
    " && rm -f .npmrc vendor/troupe.tar.gz\n";

/* The checks are cached in node_modules. The file's name is quoted as in the template's CMD. */
#define DERIVE_CHECKS                                                                              \
    "# Derives the checks of requests from the TypeScript types, so that workers need not.\n"      \
    "RUN mkdir -p node_modules \\\n"                                                               \
    " && node /opt/troupe/share/troupe/typescript/dist/worker/main.js --derive \"%s\" \\\n"        \
    " && chmod -R a+rX .\n"

static const char from_uv[] =
    "RUN pip install --no-cache-dir uv \\\n"
    " && uv export --quiet --frozen --no-dev --no-hashes --no-emit-project -o requirements.txt\n";

static const char from_pyproject[] = "RUN python3 -c 'import sys, tomllib; project = "
                                     "tomllib.load(sys.stdin.buffer).get(\"project\", {}); \\\n"
                                     "    print(*project.get(\"dependencies\", []), sep=\"\\n\")' "
                                     "<pyproject.toml >requirements.txt\n";

/* tzdata is the SDK's dependency. It has its own command, because a list with hashes allows no
 * other package. */
static const char with_pip[] =
    "# Troupe's packages come from the archive, never from a registry.\n"
    "ENV PYTHONPATH=/opt/troupe/share/troupe/python\n"
    "RUN touch requirements.txt \\\n"
    " && sed -Ei '/^[^#]*troupe[-_.](py|server)|^troupe *($|[@<=>~!;#[\\r])/Id' requirements.txt "
    "\\\n"
    " && printf '%s<0\\n' troupe troupe-py troupe-server >/tmp/never.txt \\\n"
    " && pip install --no-cache-dir -r requirements.txt -c /tmp/never.txt \\\n"
    " && pip install --no-cache-dir tzdata \\\n"
    " && chmod -R a+rX .\n";

static bool exists(const char *name)
{
    return access(name, F_OK) == 0;
}

static bool mentions(const char *name, const char *what)
{
    char *text, errmsg[TEXT_FILE_ERRMSG_BYTES];
    if (text_file_read(name, FILE_BYTES_MAX, &text, errmsg) != 0)
        return false;
    bool found = strstr(text, what) != NULL;
    free(text);
    return found;
}

static const char *first_of(const char *const *names)
{
    while (*names != NULL && !exists(*names))
        names++;
    return *names;
}

/* Returns the version that the command exits with, so that production runs what the author runs. */
static int local_version(const char *const *argv, int least)
{
    int version = dev_run_to_end(argv);
    return version > least && version != DEV_MISSING ? version : least;
}

static void choose_node(struct dockerfile *d, const struct project *p, const struct archive *a)
{
    static const char ask[] = "process.exit(parseInt(process.versions.node))";
    snprintf(d->base, sizeof d->base, "node:%d-%s-slim",
             local_version((const char *const[]){"node", "-e", ask, NULL}, NODE_MIN), a->debian);
    d->reads_npmrc = exists("package.json");
    snprintf(d->install, sizeof d->install, "%s" DERIVE_CHECKS "%s",
             d->reads_npmrc ? with_npm : "COPY . .\n", p->file,
             d->reads_npmrc ? "\nFROM base\nCOPY --from=build /app .\n" : "");
    d->probe = "node -e \"fetch('http://127.0.0.1:${PORT:-8080}/readyz').then((r) => "
               "process.exit(r.ok ? 0 : 1))\"";
    d->unused_lock =
        first_of((const char *const[]){"pnpm-lock.yaml", "yarn.lock", "bun.lock", NULL});
}

static void choose_python(struct dockerfile *d, const struct archive *a)
{
    static const char ask[] = "import sys; sys.exit(sys.version_info.minor)";
    int minor = local_version((const char *const[]){"python3", "-c", ask, NULL}, PYTHON_MINOR_MIN);
    snprintf(d->base, sizeof d->base, "python:3.%d-slim-%s", minor, a->debian);
    const char *list = exists("uv.lock")            ? from_uv
                       : exists("requirements.txt") ? ""
                       : exists("pyproject.toml")   ? from_pyproject
                                                    : "";
    snprintf(d->install, sizeof d->install, "COPY . .\n%s%s", list, with_pip);
    d->probe = "python3 -c \"import http.client as h; c = h.HTTPConnection('127.0.0.1', "
               "${PORT:-8080}); \\\n"
               "    c.request('GET', '/readyz'); exit(c.getresponse().status != 200)\"";
    d->unused_lock =
        first_of((const char *const[]){"poetry.lock", "Pipfile.lock", "pdm.lock", NULL});
    if (d->unused_lock == NULL && mentions("pyproject.toml", "[tool.poetry.dependencies]"))
        d->unused_lock = "[tool.poetry.dependencies]";
}

void dockerfile_choose(struct dockerfile *d, const struct project *p, const struct archive *a)
{
    *d = (struct dockerfile){.copies_env =
                                 exists(".dockerignore") && !mentions(".dockerignore", ".env")};
    /* The certificates are for the database and the identity provider. */
    snprintf(d->libraries, sizeof d->libraries,
             "RUN apt-get update \\\n"
             " && apt-get install -y --no-install-recommends ca-certificates%s%s \\\n"
             " && rm -rf /var/lib/apt/lists/*\n",
             a->libraries == NULL ? "" : " \\\n    ", a->libraries == NULL ? "" : a->libraries);
    if (p->language == &dev_python)
        choose_python(d, a);
    else
        choose_node(d, p, a);
}
