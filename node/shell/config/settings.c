/* See settings.h. */
#include "node/shell/config/settings.h"

#include <string.h>

#include "node/shell/log/log.h"

/* For the texts of all settings, and for each one its name, a number, and quotation marks. */
enum { TEXT_BYTES = sizeof(struct config) + (size_t)CONFIG_OPTIONS_MAX * 96 };

/* A command may have a secret anywhere: in a variable before it, in a flag, in a url. */
static void hide_commands(struct config *config)
{
    for (size_t i = 0; i < CONFIG_OPTIONS_N; i++) {
        char *value = (char *)config + CONFIG_OPTIONS[i].offset;
        if (CONFIG_OPTIONS[i].type == CONFIG_COMMANDS && value[0] != '\0')
            memcpy(value, "***", sizeof "***");
    }
}

void settings_offer(const struct config *config, struct outside *outside)
{
    static char text[TEXT_BYTES];
    struct config shown = *config;
    hide_commands(&shown);
    FILE *file = fmemopen(text, sizeof text - 1, "w");
    if (file != NULL) {
        config_print(&shown, file);
        fclose(file);
    }
    outside->settings = text;
    outside->trace_url = config->trace_url;
    outside->machine = config->machine;
    outside->machine_nodes = (uint32_t)config->nodes;
    outside->log_level = log_level_now;
    outside->set_log_level = log_level_change;
}
