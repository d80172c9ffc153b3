/* Removes secret values from JSON before it enters a history. All texts must be valid JSON. */
#ifndef TROUPE_PROTO_HISTORY_REDACT_H
#define TROUPE_PROTO_HISTORY_REDACT_H

#include "proto/json/text.h"

#define REDACTED_TEXT "[redacted]"
#define REDACTED      "\"" REDACTED_TEXT "\""

struct redaction {
    const char *const *names; /* secret, as is each name that contains passw, secret or token */
    size_t n;
    const char *const *shown; /* the methods, and members of requests, whose values are recorded */
    size_t shown_n;
};

/* The meaning of a value. A TypeScript Map is {"$map": [[key, value], ...]}, and its keys count as
 * the names of members. */
enum redact_place {
    REDACT_PLAIN,
    REDACT_SECRET,
    REDACT_PAIRS,
    REDACT_PAIR,
};

/* Compares two names, and ignores ASCII case, '_' and '-'. */
bool history_same_name(struct troupe_bytes a, struct troupe_bytes b);
bool redact_has(const struct redaction *r, struct troupe_bytes name);
/* Returns the place of the value of a member, whose name has no escapes. */
enum redact_place redact_member(const struct redaction *r, struct troupe_bytes name);
/* Writes the value without blanks, and with REDACTED for each secret. */
void redact_put(struct json_text *t, const struct redaction *r, enum redact_place place,
                struct troupe_bytes json);
/* Returns whether a name is one of `shown`. */
bool redact_shows(const struct redaction *r, struct troupe_bytes name);
/* Writes the names of a request's members, and REDACTED for each value that is not shown. */
void redact_put_request(struct json_text *t, const struct redaction *r, struct troupe_bytes json);

#endif
