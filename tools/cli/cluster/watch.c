/* See watch.h. Every look is made into memory first and shown at once: on a terminal over the one
 * before it, line by line, which does not flicker; elsewhere after it. */
#include "tools/cli/cluster/watch.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/terminal.h"

/* What Ctrl-C does: ends the program at once, but not in the middle of a line. */
static volatile sig_atomic_t exit_code, writing, interrupted;

static void on_signal(int number)
{
    (void)number;
    interrupted = 1;
    if (!writing)
        _exit(exit_code);
}

static void catch_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    sigemptyset(&action.sa_mask);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

void watch_learn(struct watch *w, const Troupe__Rpc__Members *members)
{
    size_t used = 0, taken = 0;
    char all[sizeof w->learned] = "";
    for (size_t i = 0; i < members->n_members && taken < VIEW_CLIENT_ADDRESSES_MAX; i++) {
        const Troupe__Rpc__Member *m = members->members[i];
        size_t len = strlen(m->address);
        if (m->self || view_is_gone(m) || len == 0 || used + len + 2 > sizeof all)
            continue;
        used += (size_t)snprintf(all + used, sizeof all - used, "%s%s", taken == 0 ? "" : ",",
                                 m->address);
        taken++;
    }
    memcpy(w->learned, all, sizeof all);
}

int watch_ask(struct watch *w, struct troupe_client *client, unsigned parts, struct view *view,
              FILE *out, FILE *errors)
{
    view_ask(client, parts, w->common.timeout_ms, view);
    if (view->code != TROUPE_OK)
        return view_show_error(view, w->common.json, out, errors);
    watch_learn(w, view->members);
    return EXIT_OK;
}

/* ---- showing ---- */

static void draw_over(const char *text)
{
    terminal_put_raw(stdout, troupe_bytes_of("\033[H")); /* home */
    for (; *text != '\0'; text++) {
        if (*text == '\n')
            terminal_put_raw(stdout, troupe_bytes_of("\033[K")); /* clears the rest of the line */
        putchar(*text);
    }
    terminal_put_raw(stdout, troupe_bytes_of("\033[J")); /* clears the rest of the screen */
}

static void draw(const struct watch *w, const char *text, bool first)
{
    writing = 1;
    if (w->common.json || !isatty(STDOUT_FILENO))
        printf("%s%s", first || w->common.json ? "" : "\n", text);
    else
        draw_over(text);
    fflush(stdout);
    writing = 0;
    if (interrupted)
        _exit(exit_code);
}

/* A look that failed, with the time it happened and where we look next. */
static void tell_failure(const struct watch *w, FILE *out)
{
    char at[32] = "";
    time_t now = time(NULL);
    struct tm tm;
    if (localtime_r(&now, &tm) != NULL)
        strftime(at, sizeof at, "%H:%M:%S", &tm);
    if (w->learned[0] != '\0')
        fprintf(out, "%s no answer; next: %s\n", at, w->learned);
    else
        fprintf(out, "%s no answer; trying again\n", at);
}

/* Puts a look on the screen. *shown keeps the last good one, to be shown below a failure. */
static int look_again(struct watch *w, struct troupe_client *client, char **shown, bool first)
{
    char *text = NULL;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    if (out == NULL)
        return EXIT_UNREACHED;
    int rc = w->look(w, client, out, out);
    bool failed = rc == EXIT_UNREACHED;
    if (failed && !w->common.json) {
        tell_failure(w, out);
        if (*shown != NULL && isatty(STDOUT_FILENO))
            fprintf(out, "\nThe last answer was:\n\n%s", *shown);
    }
    if (fclose(out) == 0) {
        exit_code = w->last_code ? rc : EXIT_OK;
        draw(w, text, first);
    }
    free(failed ? text : *shown);
    if (!failed)
        *shown = text;
    return rc;
}

/* ---- looking ---- */

/* Goes to the members we know of, then to the addresses we were given. What a node told may be no
 * address; then we keep to what we have. */
static void look_elsewhere(const struct watch *w, struct troupe_client **client)
{
    char *addresses, errmsg[512];
    struct troupe_client *other;
    if (w->learned[0] == '\0' || asprintf(&addresses, "%s,%s", w->learned, w->common.node) < 0)
        return;
    if (client_open(&other, addresses, w->common.timeout_ms, errmsg, sizeof errmsg) == 0) {
        troupe_client_close(*client);
        *client = other;
    }
    free(addresses);
}

int watch_parse(struct watch *w, const struct option *options, int argc, char **argv)
{
    char *arguments[1];
    int n;
    if (w->usage.arguments == NULL)
        w->usage.arguments = "[OPTION]...";
    w->usage.common = &w->common;
    w->usage.options = options;
    return options_parse(&w->usage, argc, argv, arguments, &n);
}

int watch_run(struct watch *w, const struct option *options, int argc, char **argv)
{
    int rc = watch_parse(w, options, argc, argv);
    return rc != OPTIONS_GO_ON ? rc : watch_look(w);
}

static int look(struct connection *connection, void *data)
{
    struct watch *w = data;
    char *shown = NULL;
    int rc = EXIT_OK;
    if (w->every_ms == 0)
        return w->look(w, connection->client, stdout, stderr);
    catch_signals();
    for (bool first = true; !ferror(stdout); first = false) {
        rc = look_again(w, connection->client, &shown, first);
        if (rc == EXIT_UNREACHED)
            look_elsewhere(w, &connection->client);
        pause_ms(w->every_ms);
    }
    free(shown);
    return rc;
}

int watch_look(struct watch *w)
{
    return command_connect(&w->usage, look, w);
}
