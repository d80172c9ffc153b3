/* Requests as people give them to `troupe call` and `troupe transaction`. */
#ifndef TROUPE_TOOLS_CLI_ENTITY_PAYLOAD_H
#define TROUPE_TOOLS_CLI_ENTITY_PAYLOAD_H

#include <stdbool.h>

#include "troupe/bytes.h"

enum { PAYLOAD_WHY_BYTES = 256 };

/* Finds the text of an argument: "-" is standard input, "@FILE" a file, and anything else the text
 * itself. Free *owned in any case. Returns false after a usage error. */
bool payload_find(const char *command, const char *argument, char **owned,
                  struct troupe_bytes *payload);

/* Returns whether the payload is empty or JSON. Otherwise `why` has the position of the error. */
bool payload_is_json(struct troupe_bytes payload, char why[PAYLOAD_WHY_BYTES]);

/* Runs a command that makes one call. With --json, also prints a result line if the command ends
 * with a usage error, so that programs always get one. */
int payload_run_command(int (*run)(int argc, char **argv), int argc, char **argv);

#endif
