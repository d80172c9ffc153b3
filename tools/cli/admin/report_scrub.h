/* Takes out of a report what may be secret. Nodes tell no secrets of their own, and no report asks
 * for the state of an entity. But they pass on what an application says, and that may be anything:
 * what its entities log, its workers print, and why they crash. */
#ifndef TROUPE_TOOLS_CLI_ADMIN_REPORT_SCRUB_H
#define TROUPE_TOOLS_CLI_ADMIN_REPORT_SCRUB_H

#include <jansson.h>
#include <stdbool.h>

#define REPORT_HIDDEN "***"

/* Replaces the commands of workers by REPORT_HIDDEN, in place, and unless app_text is wanted also
 * the application's words. */
void report_scrub(json_t *report, bool app_text);

#endif
