/* What `troupe watch` prints: a line of JSON for each piece of news. */
#ifndef TROUPE_TOOLS_CLI_ENTITY_TOPIC_LINES_H
#define TROUPE_TOOLS_CLI_ENTITY_TOPIC_LINES_H

#include <stdio.h>

#include "troupe/client.h"

/* {"topic":…,"token":…} and then, of an event, "event"; of a state "now", which is null if the
 * topic shows none; of the end "end", a status, and "message". */
void topic_line(FILE *out, const struct troupe_news *news);

/* Checks the name of a topic to watch or publish to. OPTIONS_GO_ON, or EXIT_USAGE after saying what
 * is wrong. Says on standard error what may have been meant. */
int topic_check(const char *command, const char *topic, bool is_watch);

#endif
