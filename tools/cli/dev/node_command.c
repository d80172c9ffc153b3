/* See node_command.h. */
#include "tools/cli/dev/node_command.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/invariant.h"
#include "common/base/text.h"
#include "tools/cli/dev/dev.h"

int node_setting_parse(struct node_setting *s, const char *user, const char *text)
{
    char written[NODE_FLAG_BYTES - 2];
    const char *value = strchr(text, '=');
    if (value == NULL || value == text)
        return usage_error(user, "--set needs NAME=VALUE, such as --set memory-max=1GiB");
    snprintf(written, sizeof written, "%.*s", (int)(value - text), text);
    for (char *c = written; *c != '\0'; c++)
        *c = (char)(*c == '_' ? '-' : tolower((unsigned char)*c));
    snprintf(s->flag, sizeof s->flag, "--%s", text_trim(written));
    s->value = value + 1 + strspn(value + 1, " ");
    return OPTIONS_GO_ON;
}

void node_command_add(struct node_command *c, const char *name, const char *value)
{
    INVARIANT(c->n < NODE_SETTINGS_MAX);
    struct node_setting *s = &c->all[c->n++];
    snprintf(s->flag, sizeof s->flag, "--%.*s", NODE_FLAG_BYTES - 3, name);
    s->value = value;
}

void node_command_append(struct node_command *c, const struct node_command *more)
{
    for (size_t i = 0; i < more->n; i++)
        node_command_add(c, more->all[i].flag + 2, more->all[i].value);
}

const char *node_command_get(const struct node_command *c, const char *name)
{
    for (size_t i = c->n; i > 0; i--)
        if (strcmp(c->all[i - 1].flag + 2, name) == 0)
            return c->all[i - 1].value;
    return NULL;
}

void node_command_run(const struct node_command *c, const char *word)
{
    char path[4096 + 16];
    const char *argv[3 + 2 * NODE_SETTINGS_MAX] = {"troupe-node"}, **end = argv + 1;
    if (word != NULL)
        *end++ = word;
    for (size_t i = 0; i < c->n; i++) {
        *end++ = c->all[i].flag;
        *end++ = c->all[i].value;
    }
    ssize_t len = readlink("/proc/self/exe", path, 4096);
    path[len > 0 ? len : 0] = '\0';
    char *name = strrchr(path, '/');
    if (name != NULL) {
        snprintf(name + 1, sizeof path - (size_t)(name + 1 - path), "%s", argv[0]);
        dev_run(path, argv);
    }
    dev_run(argv[0], argv);
}

void node_command_explain(const char *user, int error)
{
    fprintf(stderr, "troupe %s: cannot run troupe-node: %s%s\n", user, strerror(error),
            error == ENOENT ? ". On Debian: apt-get install troupe-node" : "");
}
