/* The kinds of tools/chaos/kinds.py take and give JSON, where chaos.so has the structs of ledger.h
 * and desk.h. Loads know the structs; this puts one in place of the other. */
#ifndef TROUPE_TOOLS_CHAOS_CLIENTS_JSON_FORM_H
#define TROUPE_TOOLS_CHAOS_CLIENTS_JSON_FORM_H

#include "tools/chaos/clients/clients.h"
#include "tools/chaos/clients/desk.h"

enum { JSON_FORM_BYTES = 256 };

/* Writes the request as JSON. False: the call has no struct, and goes as it is. */
bool json_form_write(const struct call *call, char json[JSON_FORM_BYTES]);
/* Puts the struct into the reply that its JSON stands for. JSON that is none of this method's
 * leaves an empty reply, with which no load is content. */
void json_form_read(const struct call *call, struct reply *reply);
/* Reads an event, or a view. n is 0 if it is none of a desk. */
void json_form_read_news(struct troupe_bytes json, struct desk_news *news);

#endif
