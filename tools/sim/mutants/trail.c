/* See trail.h. The trail that frees a record too early is in records.c, and the run that
 * registers too early in trails.c. */
#include "tools/sim/mutants/trail.h"

#include "node/entities/entities_impl.h"
#include "node/trail/entity/trail.h"
#include "tools/sim/records.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_trail_open(enum mutant mutant)
{
    is = mutant;
}

/* Leaves the records of a collect that lets replies out to the next one that does not. */
WRAP(void, trail__flush, (struct entities * es))
{
    if (is != MUTANT_TRAIL_LATE || !request_has_replies(es->calls))
        __real_trail__flush(es);
}

WRAP(int, trail__make, (struct entities * es, struct entity *e, struct record *record))
{
    int rc = __real_trail__make(es, e, record);
    if (rc != 0)
        return rc;
    records_made(es, e, record);
    if (is == MUTANT_LOG_GAP && record->logged && record->earlier.len > 0)
        record->changes.len = 0;
    if (is == MUTANT_RECORD_NO_IDS) {
        record->envelope = troupe_bytes(NULL, 0);
        record->logged = false;
    }
    if (is == MUTANT_RECORD_NO_BASE)
        record->base_version = 0;
    if (is == MUTANT_RECORD_NO_PLANS) {
        record->plans = troupe_bytes(NULL, 0);
        record->wake = (struct record_wake){0};
    }
    return rc;
}

WRAP(void, versions__lose,
     (struct entities * es, uint32_t partition_id, uint64_t epoch, uint64_t version))
{
    if (is != MUTANT_VERSIONS_REPEAT)
        __real_versions__lose(es, partition_id, epoch, version);
}
