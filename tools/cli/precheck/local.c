/* See local.h. The node is the process at the other end of this command's connection. Its settings
 * have the precedence of docs/reference/configuration.md: flags, environment, file. */
#include "tools/cli/precheck/local.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/os/settings_file.h"
#include "telemetry.pb-c.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/precheck/peer.h"
#include "tools/cli/precheck/worker.h"

enum { WORDS_MAX = 16384 };

/* Returns the zero-terminated strings of /proc/PID/NAME, followed by NULL; or NULL. */
static char **read_words(struct arena *arena, pid_t pid, const char *name)
{
    char path[64], *word = NULL;
    size_t size = 0;
    snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    char **words = arena_calloc(arena, WORDS_MAX + 1, sizeof *words);
    FILE *file = words == NULL ? NULL : fopen(path, "re");
    if (file == NULL)
        return NULL;
    for (size_t n = 0; n < WORDS_MAX && getdelim(&word, &size, '\0', file) > 0; n++)
        words[n] = arena_printf(arena, "%s", word);
    free(word);
    fclose(file);
    return words;
}

/* Returns the value of the next NAME=VALUE or NAME VALUE and moves past it; or NULL. */
static const char *next_value(char ***words, const char *name)
{
    size_t len = strlen(name);
    while (**words != NULL) {
        const char *word = *(*words)++;
        if (strncmp(word, name, len) == 0 && word[len] == '=')
            return word + len + 1;
        if (strcmp(word, name) == 0 && **words != NULL)
            return *(*words)++;
    }
    return NULL;
}

static const char *value_of(char **words, const char *name)
{
    const char *last = "";
    for (const char *value; (value = next_value(&words, name)) != NULL;)
        last = value;
    return last;
}

/* A setting that lists commands. */
struct command_setting {
    const char *name, *flag, *variable;
    struct arena *arena;
    struct option_texts *commands;
};

/* Adds one command per line. */
static void add_commands(const struct command_setting *s, const char *lines)
{
    while (*lines != '\0' && s->commands->n < PRECHECK_WORKERS_MAX) {
        size_t len = strcspn(lines, "\r\n");
        const char *command = arena_printf(s->arena, "%.*s", (int)len, lines);
        if (command != NULL && strspn(command, " \t") < len)
            s->commands->all[s->commands->n++] = command;
        lines += len + (lines[len] != '\0');
    }
}

static bool is_setting(const struct settings_line *line, const char *name)
{
    return strcasecmp(line->name, name) == 0 &&
           (line->section[0] == '\0' || strcmp(line->section, "node") == 0);
}

static int take_command(void *data, const struct settings_line *line,
                        char why[SETTINGS_ERRMSG_BYTES])
{
    const struct command_setting *s = data;
    why[0] = '\0';
    if (is_setting(line, s->name))
        add_commands(s, line->command);
    return 0;
}

static int take_directory(void *data, const struct settings_line *line,
                          char why[SETTINGS_ERRMSG_BYTES])
{
    struct local_node *n = data;
    why[0] = '\0';
    if (is_setting(line, "worker-directory") && line->value[0] == '/')
        snprintf(n->directory, sizeof n->directory, "%s", line->value);
    return 0;
}

/* Returns false if the configuration file is needed and cannot be read. */
static bool read_setting(struct local_node *n, char **arguments, struct command_setting s)
{
    char errmsg[SETTINGS_ERRMSG_BYTES];
    const char *config = value_of(arguments, "--config");
    for (const char *value; (value = next_value(&arguments, s.flag)) != NULL;)
        add_commands(&s, value);
    if (s.commands->n == 0)
        add_commands(&s, value_of(n->environment, s.variable));
    if (config[0] == '\0')
        config = value_of(n->environment, "TROUPE_CONFIG");
    if (s.commands->n > 0 || config[0] == '\0')
        return true;
    const char *path =
        config[0] == '/' ? config : arena_printf(&n->arena, "%s/%s", n->directory, config);
    return path != NULL && settings_file_read(path, take_command, &s, errmsg) == 0;
}

static const char *find_commands(struct local_node *n, char **arguments)
{
    if (!read_setting(n, arguments,
                      (struct command_setting){"worker", "--worker", "TROUPE_WORKER", &n->arena,
                                               n->commands}))
        return "cannot read the node's configuration file";
    /* Without these commands, their tasks are reported as not checked. */
    (void)read_setting(n, arguments,
                       (struct command_setting){"task-worker", "--task-worker",
                                                "TROUPE_TASK_WORKER", &n->arena, n->task_commands});
    return n->commands->n + n->task_commands->n > 0 ? NULL : "the node does not start any workers";
}

/* Asks the node for its worker-directory, which may be a link that has moved since its start. */
static bool ask_directory(struct local_node *n, struct connection *connection)
{
    char path[64], errmsg[SETTINGS_ERRMSG_BYTES];
    struct view view;
    Troupe__Rpc__Settings *settings = (Troupe__Rpc__Settings *)(void *)view_call(
        connection->client, "settings", NULL, &troupe__rpc__settings__descriptor,
        connection->common->timeout_ms, &view);
    if (settings == NULL)
        return false;
    int fd = memfd_create("settings", MFD_CLOEXEC);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    bool known = fd >= 0 && dprintf(fd, "%s", settings->text) >= 0 &&
                 settings_file_read(path, take_directory, n, errmsg) == 0;
    if (fd >= 0)
        close(fd);
    troupe__rpc__settings__free_unpacked(settings, NULL);
    return known;
}

const char *local_node_open(struct local_node *n, struct connection *connection,
                            struct option_texts *commands, struct option_texts *task_commands)
{
    char path[64];
    *n = (struct local_node){.commands = commands, .task_commands = task_commands};
    arena_init(&n->arena, 0, 0);
    pid_t pid = peer_find_node();
    if (pid == 0)
        return "the node runs on another machine, in a container or as another user";
    char **arguments = read_words(&n->arena, pid, "cmdline");
    n->environment = read_words(&n->arena, pid, "environ");
    snprintf(path, sizeof path, "/proc/%d/cwd", (int)pid);
    if (arguments == NULL || n->environment == NULL ||
        readlink(path, n->directory, sizeof n->directory - 1) <= 0)
        return "cannot inspect the node's process";
    const char *why = find_commands(n, arguments);
    if (why != NULL)
        return why;
    if (!ask_directory(n, connection))
        return "cannot read the node's settings";
    return access(n->directory, X_OK) == 0 ? NULL : "the node's worker directory is not accessible";
}

void local_node_close(struct local_node *n)
{
    n->commands->n = n->task_commands->n = 0;
    arena_close(&n->arena);
}
