/* troupe reload --check: tests new worker code against stored data before it is deployed. */
#include "tools/cli/precheck/precheck.h"

enum { DEFAULT_TIMEOUT_MS = 30000, DEFAULT_SAMPLE = 1000 };

static const char about[] =
    "Checks new worker code against saved data, without deploying it. Lists fields and kinds\n"
    "with data that are gone, states that no longer load, pending reminders, messages and\n"
    "tasks that the code no longer accepts, and state versions that prevent a rollback.\n"
    "\n"
    "The code runs on this machine, apart from the cluster. Its modules are imported and\n"
    "`upgrade` runs, but no other method or hook does. With an ACL, reading a cluster\n"
    "requires the operate role.\n"
    "\n"
    "Examples:\n"
    "  troupe reload --check\n"
    "  troupe reload --check --node 10.0.0.1:7700 --worker 'python3 -m troupe app.py'\n"
    "  troupe reload --check --export DIR --worker 'python3 -m troupe app.py'";

static const char epilogue[] =
    "Without --worker, the node must run on this machine as the same user. The check then\n"
    "uses the node's worker commands, directory and environment.\n"
    "\n"
    "Exit codes: 0 no errors found; 1 errors found, or error reply; 2 usage error or\n"
    "unreadable export; 3 no reply.";

int command_reload_check(int argc, char **argv)
{
    static struct precheck c;
    struct option_texts exports = {0};
    char *arguments[1];
    bool checks, all;
    int n;
    c = (struct precheck){.common.timeout_ms = DEFAULT_TIMEOUT_MS, .sample = UINT32_MAX};
    const struct option options[] = {
        FLAG_OPTION("check", &checks, "check the new code instead of reloading"),
        TEXTS_OPTION("worker", &c.commands, "COMMAND",
                     "shell command that runs the new code; can be repeated"),
        TEXTS_OPTION("task-worker", &c.task_commands, "COMMAND",
                     "the same for a program that has only tasks"),
        TEXTS_OPTION("export", &exports, "FILE",
                     "read a file or directory from `troupe export` instead of\n"
                     "a cluster; - is standard input; can be repeated"),
        NUMBER_OPTION("sample", &c.sample, 0, INT32_MAX, "N",
                      "states per kind; 0 for all (default: 1000 of a cluster,\n"
                      "all of an export)"),
        TEXTS_OPTION("ignore", &c.report.ignored, "NAME",
                     "accept findings about KIND, KIND.FIELD, KIND.METHOD or\n"
                     "KIND.TASK; can be repeated"),
        FLAG_OPTION("fresh", &c.fresh, "save the cluster's pending changes first"),
        FLAG_OPTION("all", &all, "no effect: the data always comes from the whole cluster"),
        {0},
    };
    const struct usage usage = USAGE(PRECHECK_COMMAND, "[OPTION]...", 0, 0, &c.common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (c.commands.n > PRECHECK_WORKERS_MAX || c.task_commands.n > PRECHECK_WORKERS_MAX)
        return usage_error(PRECHECK_COMMAND, "expected at most %d worker commands",
                           PRECHECK_WORKERS_MAX);
    if (exports.n > 0 && c.commands.n == 0)
        return usage_error(PRECHECK_COMMAND, "--export needs --worker COMMAND to run the new code");
    if (exports.n > 0 && c.fresh)
        return usage_error(PRECHECK_COMMAND, "--fresh cannot be combined with --export");
    if (c.sample == UINT32_MAX)
        c.sample = exports.n > 0 ? 0 : DEFAULT_SAMPLE;
    rc = exports.n > 0 ? precheck_exports(&c, &exports)
                       : command_connect(&usage, precheck_cluster, &c);
    for (size_t i = 0; i < c.workers_n; i++)
        precheck_worker_stop(&c.workers[i]);
    for (size_t i = 0; i < c.task_workers_n; i++)
        precheck_worker_stop(&c.task_workers[i]);
    if (rc == EXIT_OK)
        rc = precheck_report_print(&c.report, c.common.json);
    precheck_report_close(&c.report);
    return rc;
}
