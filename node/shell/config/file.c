/* The file: common/os/settings_file.h reads it, and here its lines become settings. */
#include <string.h>

#include "common/os/settings_file.h"
#include "node/shell/config/config_impl.h"
#include "troupe/error.h"

struct file_reader {
    struct config *config;
    bool seen[CONFIG_OPTIONS_MAX];
};

/* Zones have names like "rack #1". Elsewhere such a word is a comment, and would be a part of the
 * value. */
static bool has_comment(const struct config_option *o, const struct settings_line *line)
{
    return line->doubtful && o->type != CONFIG_COMMANDS && strcmp(o->name, "zone") != 0 &&
           !settings_is_file(line->value);
}

static int take(void *data, const struct settings_line *line, char why[SETTINGS_ERRMSG_BYTES])
{
    struct file_reader *r = data;
    const struct config_option *o = config__find(line->name);
    if (line->section[0] != '\0' && strcmp(line->section, "node") != 0)
        return config__fail(
            why, "unknown section [%.60s]; put settings in [node] or outside any section",
            line->section);
    if (o == NULL)
        return config__unknown("setting", line->name, why);
    bool *seen = &r->seen[o - CONFIG_OPTIONS], again = *seen, commands = o->type == CONFIG_COMMANDS;
    if (commands && line->cut)
        return config__fail(why,
                            "%s: a ';' after a space starts a comment: write 'a; b', and put "
                            "comments on separate lines",
                            o->name);
    if (has_comment(o, line))
        return config__fail(
            why, "%s: a comment after a value must start with '# ', including the space", o->name);
    if (again && !commands)
        return config__fail(why, "'%s' is set more than once", o->name);
    *seen = true;
    return config__set(r->config, o, commands ? line->command : line->value, again, why);
}

_Static_assert((int)SETTINGS_ERRMSG_BYTES == (int)CONFIG_ERRMSG_BYTES, "one buffer for both");

int config__read_file(struct config *config, const char *path, char errmsg[CONFIG_ERRMSG_BYTES])
{
    struct file_reader r = {.config = config};
    return settings_file_read(path, take, &r, errmsg);
}
