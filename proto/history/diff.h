/* Compares two states, and lists the changes for a history record (record.h). */
#ifndef TROUPE_PROTO_HISTORY_DIFF_H
#define TROUPE_PROTO_HISTORY_DIFF_H

#include "proto/history/redact.h"

struct history_diff {
    struct troupe_bytes changes; /* a JSON array in the arena; empty if the states are equal */
    bool is_gap;                 /* the values did not fit, so the changes have only paths */
};

/* Returns the redacted changes between two valid JSON texts. Cannot fail. */
struct history_diff history_diff(struct troupe_bytes before, struct troupe_bytes after,
                                 const struct redaction *redaction, struct arena *arena);

#endif
