/* Where the options of every command come from when they are not given: the environment, then the
 * node's settings file that TROUPE_CONFIG names. So on a node's machine `troupe status` asks that
 * node, and proves itself as the node does. */
#include "tools/cli/common/settings.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/os/settings_file.h"
#include "troupe/error.h"

enum { VARIABLE_BYTES = 80, VALUE_BYTES = 1024, SETTINGS_MAX = 128 };

/* The file's settings, each under the name of its variable. */
static struct setting {
    char variable[VARIABLE_BYTES], value[VALUE_BYTES];
} settings[SETTINGS_MAX];
static size_t settings_n;

static void name_variable(char variable[VARIABLE_BYTES], const char *name)
{
    snprintf(variable, VARIABLE_BYTES, "TROUPE_%s", name);
    for (char *c = variable; *c != '\0'; c++)
        *c = (char)(*c == '-' ? '_' : toupper((unsigned char)*c));
}

static size_t find(const char *variable)
{
    size_t i = 0;
    while (i < settings_n && strcmp(settings[i].variable, variable) != 0)
        i++;
    return i;
}

static int take(void *data, const struct settings_line *line, char why[SETTINGS_ERRMSG_BYTES])
{
    char variable[VARIABLE_BYTES];
    (void)data;
    name_variable(variable, line->name);
    size_t i = find(variable);
    if (i == SETTINGS_MAX || (line->section[0] != '\0' && strcmp(line->section, "node") != 0))
        return 0;
    if (strlen(line->value) >= VALUE_BYTES) {
        snprintf(why, SETTINGS_ERRMSG_BYTES, "the value has more than %d bytes", VALUE_BYTES - 1);
        return TROUPE_EINVAL;
    }
    memcpy(settings[i].variable, variable, sizeof variable);
    memcpy(settings[i].value, line->value, strlen(line->value) + 1);
    settings_n += i == settings_n;
    return 0;
}

static void read_file(void)
{
    static bool read;
    char errmsg[SETTINGS_ERRMSG_BYTES];
    const char *path = getenv("TROUPE_CONFIG");
    if (read || path == NULL || path[0] == '\0')
        return;
    read = true;
    if (settings_file_read(path, take, NULL, errmsg) == 0)
        return;
    fprintf(stderr, "troupe: TROUPE_CONFIG: %s; continuing without it\n", errmsg);
    settings_n = 0;
}

const char *setting_of(const char *variable)
{
    const char *value = getenv(variable);
    if (value != NULL && value[0] != '\0')
        return value;
    read_file();
    size_t i = find(variable);
    return i < settings_n && settings[i].value[0] != '\0' ? settings[i].value : NULL;
}

const char *setting_named(const char *name)
{
    char variable[VARIABLE_BYTES];
    name_variable(variable, name);
    return setting_of(variable);
}
