/* A report as its sender reads it before he sends it, and as programs do: JSON in which a line of a
 * log, a setting or a metric is one line. */
#ifndef TROUPE_TOOLS_CLI_ADMIN_REPORT_LAYOUT_H
#define TROUPE_TOOLS_CLI_ADMIN_REPORT_LAYOUT_H

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>
#include <stdio.h>

/* Returns an answer of $node as a report has it; NULL: it has no JSON form. */
json_t *report_part(const ProtobufCMessage *answer);
/* Writes the report in ASCII, so that no terminal obeys any of it. ferror tells of failures. */
void report_print(FILE *out, json_t *report);

#endif
