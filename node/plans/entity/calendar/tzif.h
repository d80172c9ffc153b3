/* Time zones in the TZif format (RFC 8536): a table of transitions, and a footer with the rule for
 * later years. Times are in seconds since 1970, and offsets in seconds east of UTC. */
#ifndef TROUPE_NODE_PLANS_ENTITY_CALENDAR_TZIF_H
#define TROUPE_NODE_PLANS_ENTITY_CALENDAR_TZIF_H

#include <stdbool.h>

#include "troupe/bytes.h"

enum { TZIF_OFFSET_S_MAX = 26 * 3600 };

/* A yearly transition. */
struct tzif_rule {
    /* 'M': weekday `day` in a week of a month. 'J': day of the year from 1, without February 29.
     * 0: day of the year from 0. */
    char form;
    int month, week, day;
    int64_t local_s;
};

/* All zeros is UTC. */
struct tzif {
    const uint8_t *times, *type_indexes, *types;
    size_t times_n, time_bytes;
    bool has_footer, has_dst;
    int64_t standard_s, dst_s;
    struct tzif_rule dst_start, dst_end;
};

struct tzif_span {
    int64_t offset_s;
    int64_t end_s; /* the next transition, or INT64_MAX */
};

/* Parses a file, which must outlive *z. Returns false if it is damaged or counts leap seconds. */
bool tzif_parse(struct tzif *z, struct troupe_bytes file);
/* Returns the offset at a time, and how long it applies. */
struct tzif_span tzif_span_at(const struct tzif *z, int64_t s);

#endif
