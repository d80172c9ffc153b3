/* The loop of `troupe watch`, for other commands. */
#ifndef TROUPE_TOOLS_CLI_ENTITY_WATCH_TOPICS_H
#define TROUPE_TOOLS_CLI_ENTITY_WATCH_TOPICS_H

#include "tools/cli/common/options.h"

/* Shows each update of the topic until it ends or the user interrupts. Returns the exit code. */
int watch_topic(const struct usage *usage, char *topic,
                void (*show)(const struct troupe_news *news, const struct common *common));

#endif
