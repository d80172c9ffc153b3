/* troupe watch TOPIC…: the events of topics, as they come. It goes on at another node when the one
 * that it asks is gone, so it first learns who there is. */
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/cluster/watch.h"
#include "tools/cli/entity/topic_lines.h"
#include "tools/cli/entity/watch_topics.h"

enum { DEFAULT_TIMEOUT_MS = 5000, TOPICS_MAX = 1000, TOKEN_BYTES = 64 };

static const char about[] =
    "Prints the events of one or more topics as JSON Lines, until Ctrl-C. An entity's topic\n"
    "is KIND:ID. The first line for each topic has the current view, or null, in `now`. If\n"
    "events were missed, a line with `gap` gives the current view again.\n"
    "\n"
    "If the node stops, the command switches to another one. The view, read and write roles\n"
    "cannot list the members, so with these roles pass several addresses to --node. To\n"
    "resume later, pass the last token that you processed to --from.\n"
    "\n"
    "Examples:\n"
    "  troupe watch venue:42 announcements\n"
    "  troupe watch venue:42 --from 3.17 --count 10";

static const char epilogue[] =
    "Exit codes: 0 stopped by Ctrl-C or --count; 1 error reply; 2 usage error; 3 no reply.";

struct watch_options {
    struct common common;
    char **topics;
    int topics_n;
    const char *from;
    uint32_t count;
    bool latest, tasks, views;
    void (*show)(const struct troupe_news *news, const struct common *common);
};

static struct {
    pthread_mutex_t mu; /* of what follows, and of standard output */
    uint32_t left;      /* events still to be shown; 0: no limit */
    size_t open;        /* watches that have not ended */
    bool over;
    int code;
} state = {.mu = PTHREAD_MUTEX_INITIALIZER};

static sem_t end;

static void on_signal(int number)
{
    (void)number;
    sem_post(&end);
}

static void show_line(const struct troupe_news *news, const struct common *common)
{
    (void)common;
    topic_line(stdout, news);
}

static void on_news(struct troupe_watch *watch, const struct troupe_news *news, void *data)
{
    const struct watch_options *o = data;
    (void)watch;
    pthread_mutex_lock(&state.mu);
    if (!state.over) {
        o->show(news, &o->common);
        state.over = fflush(stdout) != 0;
        if (news->type == TROUPE_NEWS_EVENT && state.left > 0 && --state.left == 0)
            state.over = true;
        if (news->type == TROUPE_NEWS_END) {
            state.code = EXIT_ANSWERED;
            state.over = --state.open == 0;
        }
        if (state.over)
            sem_post(&end);
    }
    pthread_mutex_unlock(&state.mu);
}

/* The tokens of --from, one for each topic, separated by commas. */
static bool next_token(const char **from, char token[TOKEN_BYTES])
{
    size_t len = *from == NULL ? 0 : strcspn(*from, ",");
    if (len >= TOKEN_BYTES)
        return false;
    if (len > 0)
        memcpy(token, *from, len);
    token[len] = '\0';
    if (*from != NULL)
        *from = (*from)[len] == ',' ? *from + len + 1 : NULL;
    return true;
}

static int open_watches(struct watch_options *o, struct troupe_client *client)
{
    const char *from = o->from;
    enum troupe_watch_policy policy = o->latest ? TROUPE_WATCH_LATEST : TROUPE_WATCH_RESYNC;
    unsigned flags = TROUPE_WATCH_JSON | (o->tasks ? TROUPE_WATCH_TASKS : 0) |
                     (o->views ? TROUPE_WATCH_VIEWS : 0);
    char token[TOKEN_BYTES];
    state.left = o->count;
    state.open = (size_t)o->topics_n;
    for (int i = 0; i < o->topics_n; i++) {
        struct troupe_watch *watch;
        if (!next_token(&from, token))
            return usage_error("watch", "--from: \"%.80s\" is too long for a token", from);
        int rc = troupe_watch_open(&watch, client, o->topics[i], token, policy, flags, on_news, o);
        if (rc != 0)
            return usage_error("watch", "%s: %s", o->topics[i], troupe_error_text(rc));
    }
    return EXIT_OK;
}

/* Replaces the client by one of all nodes that there are, the named ones first. Who may watch
 * topics need not be told who the members are: the named ones have to do then. */
static int meet_all(struct connection *connection)
{
    struct view view;
    char errmsg[512], *addresses = NULL;
    struct watch known = {.common = *connection->common};
    const char *node = known.common.node;
    int rc = EXIT_OK;
    view_ask(connection->client, VIEW_MEMBERS, known.common.timeout_ms, &view);
    if (view.members != NULL)
        watch_learn(&known, view.members);
    else if (view.code != TROUPE_PERMISSION_DENIED)
        rc = view_show_error(&view, known.common.json, stdout, stderr);
    view_close(&view);
    if (rc != EXIT_OK)
        return rc;
    if (known.learned[0] != '\0' && asprintf(&addresses, "%s,%s", node, known.learned) < 0)
        addresses = NULL;
    troupe_client_close(connection->client);
    connection->client = NULL;
    struct troupe_client_options options = options_client(addresses == NULL ? node : addresses);
    if (options_open(&connection->client, &options, errmsg, sizeof errmsg) != 0)
        rc = usage_error("watch", "%s", errmsg);
    free(addresses);
    return rc;
}

static int watch(struct connection *connection, void *data)
{
    struct sigaction action = {.sa_handler = on_signal};
    int rc = meet_all(connection);
    if (rc != EXIT_OK)
        return rc;
    sem_init(&end, 0, 0);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    rc = open_watches(data, connection->client);
    while (rc == EXIT_OK && sem_wait(&end) != 0)
        ; /* a signal, which posts it */
    pthread_mutex_lock(&state.mu);
    state.over = true; /* a line that is being written is whole */
    rc = rc == EXIT_OK ? state.code : rc;
    pthread_mutex_unlock(&state.mu);
    return rc;
}

int watch_topic(const struct usage *usage, char *topic,
                void (*show)(const struct troupe_news *news, const struct common *common))
{
    struct watch_options o = {
        .common = *usage->common, .topics = &topic, .topics_n = 1, .show = show};
    int rc = topic_check(usage->command, topic, true);
    return rc != OPTIONS_GO_ON ? rc : command_connect(usage, watch, &o);
}

int command_watch(int argc, char **argv)
{
    static char *topics[TOPICS_MAX];
    struct watch_options o = {
        .common.timeout_ms = DEFAULT_TIMEOUT_MS, .topics = topics, .show = show_line};
    const struct option options[] = {
        TEXT_OPTION("from", &o.from, "TOKEN",
                    "resume after this token; for several topics, give one\n"
                    "token each, separated by commas"),
        NUMBER_OPTION("count", &o.count, 1, UINT32_MAX, "N", "exit after N events"),
        FLAG_OPTION("latest", &o.latest, "print only the last of events that arrive together"),
        FLAG_OPTION("tasks", &o.tasks, "also print new output of the entity's tasks"),
        FLAG_OPTION("views", &o.views, "also print the entity's view whenever it changes"),
        {0},
    };
    const struct usage usage = USAGE("watch", "TOPIC...", 1, TOPICS_MAX, &o.common, options);
    int rc = options_parse(&usage, argc, argv, topics, &o.topics_n);
    for (int i = 0; rc == OPTIONS_GO_ON && i < o.topics_n; i++)
        rc = topic_check("watch", topics[i], true);
    return rc != OPTIONS_GO_ON ? rc : command_connect(&usage, watch, &o);
}
