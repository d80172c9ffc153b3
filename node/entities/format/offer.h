/* An *offer* is a candidate for the state of a running entity: an import, or what the entity's
 * table rows yield. The kind's format runs it (format.h). ops/entity/replace.h makes offers. */
#ifndef TROUPE_NODE_ENTITIES_FORMAT_OFFER_H
#define TROUPE_NODE_ENTITIES_FORMAT_OFFER_H

#include "node/entities/entities_impl.h"

struct imported_entries;

struct offer {
    struct troupe_bytes given;  /* the offered state, in saved form */
    uint32_t version;           /* state version of `given` */
    bool gone;                  /* no state is offered: the entity starts as new */
    bool first;                 /* the application changed no rows: skip the reread callback */
    enum troupe_info_type news; /* TROUPE_INFO_TAKEN or TROUPE_INFO_REREAD */
    struct troupe_bytes before; /* the entity's own state, for the kind to compare; may be empty */
    bool keeps;                 /* adopt the state if the kind accepts it; false: dry run */
    bool wants_read;            /* set `read` even with `keeps` */
    /* Replaces all collections before the kind runs. NULL: they stay. */
    const struct imported_entries *entries;
    const char *bounds; /* with `entries`: the bounds of their logs, as an invocation has them */
    /* For a worker: the request of its `judge`, with the entries to validate. May be empty. */
    struct troupe_bytes judged;
    bool only_judges; /* for invocations__judge: the kind's hooks do not run */

    /* Output without `keeps`: import_entries__digest after the kind has run. */
    uint64_t digest;
    /* Output: the state in saved form before `info` runs (see `wants_read`) and after. Valid
     * until the context is closed. */
    struct troupe_bytes read, told;
};

/* Returns the actions forbidden to the offer's `info` callback, as bits of enum context_bar. */
static inline uint8_t offer__bars(const struct offer *o)
{
    return BAR_SEND | BAR_CAST | (o->news == TROUPE_INFO_TAKEN ? BAR_PUBLISH : BAR_REMIND);
}

#endif
