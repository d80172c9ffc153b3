/* The command line of `troupe dev`. */
#include <stdio.h>
#include <string.h>

#include "tools/cli/dev/dev.h"

static const char about[] =
    "Runs the kinds in a TypeScript, JavaScript or Python file on a local node with SQLite\n"
    "and HTTP. Prints an example call, then your code's output and stack traces.\n"
    "\n"
    "When you save a source file in or below FILE's directory, the new code takes over\n"
    "without failed calls. If it cannot start, the old code keeps running. The command\n"
    "warns if saved data no longer fits the code, as `troupe reload --check` does.\n"
    "\n"
    "Example:\n"
    "  troupe new-kind shop --python\n"
    "  troupe dev shop/app.py";

static const char epilogue[] =
    "The command uses the first `node` or `python3` on PATH, and the troupe package from\n"
    "node_modules, the Python environment or the Troupe installation.\n"
    "`TROUPE_*` node settings in the environment are ignored.\n"
    "\n"
    "Local clients can be any user: use `troupe call --user ann`, or the token dev:ann.\n"
    "Pages on any localhost port may call the node. A `page` directory next to FILE, with\n"
    "an index.html, is served at /app/. See docs/guides/development.md.\n"
    "\n"
    "Press Ctrl-C to stop. Entities are kept; delete the data directory to start over.\n"
    "\n"
    "Exit codes: 0 stopped by Ctrl-C; 1 the node failed; 2 usage error or missing\n"
    "dependency.";

/* Returns the field for a setting that this command needs to know, or NULL. */
static const char **field_of(struct dev_options *o, const char *name)
{
    return strcmp(name, "store") == 0         ? &o->store
           : strcmp(name, "cluster") == 0     ? &o->cluster
           : strcmp(name, "acl") == 0         ? &o->acl
           : strcmp(name, "listen") == 0      ? &o->listen
           : strcmp(name, "http-listen") == 0 ? &o->http_listen
                                              : NULL;
}

static bool hides_log(const char *name, const char *value)
{
    return strcmp(name, "log-file") == 0 || strcmp(name, "log-format") == 0 ||
           (strcmp(name, "log-level") == 0 && strcmp(value, "debug") != 0 &&
            strcmp(value, "info") != 0);
}

static int add_setting(struct dev_options *o, const char *text)
{
    struct node_setting setting;
    int rc = node_setting_parse(&setting, "dev", text);
    if (rc != OPTIONS_GO_ON)
        return rc;
    const char *name = setting.flag + 2, *value = setting.value, **field = field_of(o, name);
    if (hides_log(name, value))
        return usage_error("dev", "cannot set %s to this value: the command reads the node's log",
                           name);
    if ((field == &o->listen || field == &o->http_listen) &&
        dev_has_ending(value, (const char *const[]){":0", NULL}))
        return usage_error("dev", "%s cannot have port 0; omit the setting to get a free port",
                           name);
    if (strcmp(name, "kinds") == 0 && o->kinds.n < OPTION_TEXTS_MAX)
        o->kinds.all[o->kinds.n++] = value;
    else if (field != NULL)
        *field = value;
    else
        node_command_add(&o->settings, name, value);
    return OPTIONS_GO_ON;
}

/* Accepts --inspect=PORT, as Node.js does. */
static void expand_inspect(int argc, char **argv)
{
    static const char prefix[] = "--inspect=";
    static char expanded[NODE_FLAG_BYTES];
    for (int i = 1; i < argc; i++) {
        if (strncmp(argv[i], prefix, sizeof prefix - 1) != 0)
            continue;
        snprintf(expanded, sizeof expanded, "--inspect-port=%s", argv[i] + sizeof prefix - 1);
        argv[i] = expanded;
    }
}

int dev_options_parse(struct dev_options *o, int argc, char **argv)
{
    struct option_texts settings = {0};
    char *file = NULL;
    int n;
    const struct option options[] = {
        NUMBER_OPTION("port", &o->port, 1, UINT16_MAX, "N",
                      "port for clients (default: 7700, or the next free one)"),
        NUMBER_OPTION("http-port", &o->http_port, 1, UINT16_MAX, "N",
                      "HTTP port (default: 7780, or the next free one)"),
        TEXT_OPTION("data", &o->data, "DIR", "data directory (default: .troupe next to FILE)"),
        TEXT_OPTION("store", &o->store, "URL",
                    "postgres://USER@HOST/DATABASE, sqlite:FILE or memory:\n"
                    "(default: SQLite in the data directory)"),
        TEXT_OPTION("acl", &o->acl, "FILE",
                    "access control list, reloaded when saved (default: the\n"
                    "project's file acl); @default has the rules of production\nwithout a file"),
        TEXTS_OPTION("kinds", &o->kinds, "FILE",
                     "C plugin to load; the node restarts when it is rebuilt.\nCan be repeated"),
        TEXTS_OPTION("set", &settings, "NAME=VALUE", "a node setting; can be repeated"),
        FLAG_OPTION("no-login", &o->no_login,
                    "no development login: check users and origins as in production"),
        FLAG_OPTION("inspect", &o->inspect,
                    "accept a debugger (Node.js inspector or debugpy), and\n"
                    "disable method timeouts"),
        NUMBER_OPTION("inspect-port", &o->inspect_port, 1, UINT16_MAX, "N",
                      "debugger port; implies --inspect (default: 9229 for\n"
                      "Node.js, 5678 for Python, or the next free one)"),
        {0},
    };
    const struct usage usage = USAGE("dev", "FILE [OPTIONS]", 1, 1, NULL, options);
    expand_inspect(argc, argv);
    int rc = options_parse(&usage, argc, argv, &file, &n);
    for (size_t i = 0; rc == OPTIONS_GO_ON && i < settings.n; i++)
        rc = add_setting(o, settings.all[i]);
    o->file = file;
    o->inspect |= o->inspect_port != 0;
    return rc;
}
