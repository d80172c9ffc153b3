/* How plans of entities are shown: reminders, and messages that are not executed yet. Times are
 * told from now_ms on, in ms since 1970. */
#ifndef TROUPE_TOOLS_CLI_ENTITY_PLANS_LAYOUT_H
#define TROUPE_TOOLS_CLI_ENTITY_PLANS_LAYOUT_H

#include <stdio.h>

#include "status.pb-c.h"

void plans_show_reminders(const Troupe__Rpc__Plans *plans, uint64_t now_ms, FILE *out);
void plans_show_messages(const Troupe__Rpc__Plans *plans, uint64_t now_ms, FILE *out);
/* Shows which entities have any plans. */
void plans_show_entities(const Troupe__Rpc__Planned *planned, uint64_t now_ms, FILE *out);

#endif
