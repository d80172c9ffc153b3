/* troupe start FILE: runs a project in production. It finds the project as `troupe dev` does,
 * chooses the node's settings from the variables that hosting platforms set, and becomes the node's
 * guardian. So signals and exit codes are those of troupe-node. */
#include "tools/cli/deploy/start.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/acl/acl.h"
#include "common/os/variable.h"
#include "tools/cli/common/cli.h"
#include "tools/cli/common/settings.h"

static const char about[] =
    "Runs the kinds in a TypeScript, JavaScript or Python file in production, and serves the\n"
    "HTTP API and the project's pages. Start it again with the same variables, on this or\n"
    "another machine, to add a node.\n"
    "\n"
    "Example:\n"
    "  DATABASE_URL=postgres://shop@db.example/shop TROUPE_SECRET=$(cat secret) troupe start "
    "app.ts";

static const char epilogue[] =
    "Environment:\n"
    "  PORT           HTTP port, on all addresses (default: 8080). Put a TLS proxy in front\n"
    "  DATABASE_URL   PostgreSQL URL (default: SQLite in the data directory, for one node)\n"
    "  TROUPE_SECRET  shared by nodes and operators; required with PostgreSQL\n"
    "  TROUPE_*       any node setting, such as TROUPE_STOP_BUDGET=25s (default: 8s)\n"
    "\n"
    "Other callers may do what the kinds' policies allow, unless a file `acl` has other rules.\n"
    "Pages come from `dist` or `page`. These can be next to FILE, or above it up to the project's\n"
    "root. See docs/operations/deploy.md.\n"
    "\n"
    "Signals and exit codes are those of troupe-node.";

const char *start_given(const struct start *s, const char *name)
{
    const char *value = node_command_get(&s->given, name);
    return value != NULL ? value : setting_named(name);
}

void start_default(struct start *s, const char *name, const char *value)
{
    if (start_given(s, name) == NULL)
        node_command_add(&s->node, name, value);
}

bool start_read_variable(const char *name, char *value, size_t size)
{
    size_t len;
    const char *text = variable_read(name, &len);
    if (len >= size) {
        usage_error("start", "%s has more than %zu characters", name, size - 1);
        return false;
    }
    snprintf(value, size, "%.*s", (int)len, text);
    return true;
}

static void note(const char *text, const char *more)
{
    fprintf(stderr, "troupe start: %s%s\n", text, more);
}

/* Prefixes a relative path with $PWD, so that the node follows a symbolic link to a release. */
static const char *anchor(char *path, size_t size)
{
    char *folder = get_current_dir_name(), *whole;
    if (path[0] != '/' && folder != NULL && asprintf(&whole, "%s/%s", folder, path) >= 0) {
        if (strlen(whole) < size)
            memcpy(path, whole, strlen(whole) + 1);
        free(whole);
    }
    free(folder);
    return path;
}

/* A node without an ACL would let everyone call everything. */
static bool choose_acl(struct start *s)
{
    const char *given = start_given(s, "acl");
    if (given != NULL && given[0] != '\0')
        return true;
    if (!project_find_acl(&s->project, s->acl))
        return false;
    bool found = s->acl[0] != '\0';
    if (!found)
        note("users can call only kinds that have a policy, because there is no file ", "acl");
    node_command_add(&s->given, "acl", found ? anchor(s->acl, sizeof s->acl) : ACL_DEFAULT);
    return true;
}

/* A container uses its own /tmp, because its other files may be read-only or shared. */
static bool choose_converted_pages(struct start *s)
{
    const char *temporary = getenv("TMPDIR");
    const char *listen = start_given(s, "listen");
    if (!s->needs_volume && (mkdir(s->data, 0700) == 0 || errno == EEXIST) &&
        access(s->data, W_OK) == 0) { /* nodes can share the directory */
        const char *port = strrchr(listen != NULL ? listen : s->listen, ':');
        snprintf(s->web, sizeof s->web, "%s/page-%.5s", s->data, port == NULL ? "0" : port + 1);
        int fd = project_open_data(&s->project, s->data, 0700);
        return fd >= 0 && close(fd) == 0;
    }
    snprintf(s->web, sizeof s->web, "%s/troupe-page-XXXXXX",
             temporary == NULL || temporary[0] == '\0' ? "/tmp" : temporary);
    if (mkdtemp(s->web) == NULL) {
        usage_error("start", "cannot write the pages to %s: %s", s->web, strerror(errno));
        return false;
    }
    strncat(s->web, "/page", sizeof s->web - strlen(s->web) - 1);
    return true;
}

/* Writes the path of the nearest directory with pages, if there is one. */
static bool find_pages(const struct project *p, char pages[PROJECT_PATH_BYTES], bool *is_built)
{
    for (unsigned levels = 0; levels <= p->depth; levels++) {
        *is_built = project_has_pages(p, levels, "dist", pages);
        if (*is_built || project_has_pages(p, levels, "page", pages))
            return true;
    }
    return false;
}

static bool choose_pages(struct start *s)
{
    char pages[PROJECT_PATH_BYTES];
    const struct project *p = &s->project;
    if (start_given(s, "web") == NULL) {
        bool is_built;
        if (!find_pages(p, pages, &is_built)) {
            if (project_has(p, "index.html", pages))
                note("serving no pages, because dist/index.html is missing. ",
                     "Run `npm run build`");
            return true;
        }
        if (is_built || p->language->make_pages == NULL)
            snprintf(s->web, sizeof s->web, "%s", pages);
        else if (!choose_converted_pages(s) ||
                 !p->language->make_pages(p->file, pages, s->web, NULL))
            return false;
        if (!start_check_pages(s->web))
            return false;
        node_command_add(&s->node, "web", anchor(s->web, sizeof s->web));
    }
    start_default(s, "web-root", "on");
    return true;
}

static int read_options(struct start *s, int argc, char **argv)
{
    struct option_texts settings = {0};
    const char *acl = NULL, *volume = NULL;
    char *file = NULL;
    int n;
    const struct option options[] = {
        TEXT_OPTION("data", &s->data, "DIR", "data directory (default: troupe-data next to FILE)"),
        TEXT_OPTION("volume", &volume, "DIR",
                    "data directory in a container: SQLite is refused unless\n"
                    "a volume is mounted there"),
        TEXT_OPTION("acl", &acl, "FILE", "access control list (default: the project's file acl)"),
        TEXTS_OPTION("set", &settings, "NAME=VALUE", "a node setting; can be repeated"),
        {0},
    };
    const struct usage usage = USAGE("start", "FILE [OPTIONS]", 1, 1, NULL, options);
    int rc = options_parse(&usage, argc, argv, &file, &n);
    for (size_t i = 0; rc == OPTIONS_GO_ON && i < settings.n; i++)
        rc = node_setting_parse(&s->given.all[s->given.n++], "start", settings.all[i]);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (!project_open(&s->project, "start", file))
        return EXIT_USAGE;
    const char *config = node_command_get(&s->given, "config");
    if (config != NULL) /* start_given reads that file */
        setenv("TROUPE_CONFIG", config, 1);
    if (acl != NULL)
        node_command_add(&s->given, "acl", acl);
    project_has(&s->project, "troupe-data", s->default_data);
    s->needs_volume = s->data == NULL && volume != NULL;
    if (s->data == NULL)
        s->data = volume != NULL ? volume : s->default_data;
    return OPTIONS_GO_ON;
}

/* The first process of a container ignores signals that have no handler. */
static void on_stop(int signal)
{
    (void)signal;
    _exit(EXIT_OK);
}

/* The node takes over the signals that are held. */
static void hold_signals(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigprocmask(SIG_BLOCK, &set, NULL);
}

int command_start(int argc, char **argv)
{
    static struct start s;
    signal(SIGTERM, on_stop);
    signal(SIGINT, on_stop);
    int rc = read_options(&s, argc, argv);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (!start_choose_store(&s) || !project_find_worker(&s.project, false) ||
        !start_choose_network(&s) || !choose_pages(&s) || !choose_acl(&s))
        return EXIT_USAGE;
    if (s.secret_file[0] != '\0')
        note("TROUPE_SECRET is not set. To use the troupe command: export "
             "TROUPE_CLUSTER_SECRET_FILE=",
             anchor(s.secret_file, sizeof s.secret_file));
    if (s.project.language == &dev_typescript)
        setenv("NODE_ENV", "production", 0);
    node_command_add(&s.node, "worker", s.project.worker);
    start_default(&s, "http-tls", "proxy");
    start_default(&s, "secret-role", "operate");
    start_default(&s, "migrate", "auto");
    start_default(&s, "stop-budget", "8s");
    /* A replaced container cannot prove that its predecessor is gone, so leases must be short. */
    start_default(&s, "store-outage", "fence");
    node_command_append(&s.node, &s.given);
    hold_signals();
    node_command_run(&s.node, NULL);
    node_command_explain("start", errno);
    return EXIT_USAGE;
}
