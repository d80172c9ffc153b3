/* A call written as one text, `KIND/ID METHOD [PAYLOAD]`, as people type or paste it. */
#ifndef TROUPE_TOOLS_CLI_ENTITY_CALL_TEXT_H
#define TROUPE_TOOLS_CLI_ENTITY_CALL_TEXT_H

#include "troupe/bytes.h"

struct call_text {
    struct troupe_bytes kind, id, method;
    const char *payload; /* "" if there is none; not checked */
};

/* Splits the text in place; the parts point into it. Any blanks and line breaks separate the parts.
 * KIND/ID and METHOD may be in quotes, and PAYLOAD in single quotes, as in a shell. Returns NULL,
 * or a static text that says what is wrong. */
const char *call_text_split(char *text, struct call_text *call);

#endif
