/* See copies.h. The trail that frees a record too early is in records.c, and the run that
 * registers too early in trails.c. */
#include "tools/sim/mutants/copies.h"

#include "node/entities/copies/copies_impl.h"
#include "node/entities/copies/trail.h"
#include "node/replicas/held_impl.h"
#include "tools/sim/records.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_copies_open(enum mutant mutant)
{
    is = mutant;
}

/* ---- the trail ---- */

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
    if (is == MUTANT_LOG_GAP && record_earlier_len(record) > 0)
        record->changes.len = 0;
    if (is == MUTANT_RECORD_NO_IDS) {
        record->dedup = troupe_bytes(NULL, 0);
        record->logged = false;
    }
    if (is == MUTANT_RECORD_NO_PLANS) {
        record->plans = troupe_bytes(NULL, 0);
        record->wake = (struct record_wake){0};
    }
    return rc;
}

/* ---- the owner ---- */

WRAP(struct troupe_bytes, copies_take,
     (struct entities * es, struct copy_queue *queue, struct list *flight))
{
    struct troupe_bytes record = __real_copies_take(es, queue, flight);
    if (is == MUTANT_GATE_AT_SEND && record.len == 0)
        copies_confirm(es, flight);
    return record;
}

WRAP(void, copies__outlive, (struct entities * es, struct entity *e))
{
    if (is == MUTANT_CRASH_DROPS_COPY)
        copies__free(es, e);
    else
        __real_copies__outlive(es, e);
}

WRAP(void, versions__lose, (struct entities * es, uint32_t pid, uint64_t epoch, uint64_t version))
{
    if (is != MUTANT_VERSIONS_REPEAT)
        __real_versions__lose(es, pid, epoch, version);
}

WRAP(bool, partition_save, (struct entities * es, uint32_t pid))
{
    return is == MUTANT_MOVE_UNSAVED || __real_partition_save(es, pid);
}

/* ---- the backup ---- */

static bool takes_copy;

WRAP(struct peer_answer, held_copy,
     (struct held * h, const Troupe__Peer__Copy *copy, struct arena *arena,
      struct troupe_bytes *reply))
{
    takes_copy = true;
    struct peer_answer answer = __real_held_copy(h, copy, arena, reply);
    takes_copy = false;
    return answer;
}

/* A backup that knows the sender's run to be over refuses its records for that reason, too. */
WRAP(bool, members_is_listed, (struct members * m, uint32_t node, uint64_t generation))
{
    bool blind = takes_copy && (is == MUTANT_NO_SEAL || is == MUTANT_LOWER_EPOCH);
    return (blind && members_node(m, node) != NULL) ||
           __real_members_is_listed(m, node, generation);
}

WRAP(bool, held__is_overtaken, (const struct held *h, uint32_t pid, uint64_t epoch))
{
    return is != MUTANT_LOWER_EPOCH && __real_held__is_overtaken(h, pid, epoch);
}

WRAP(bool, held__is_sealed, (const struct held *h, uint32_t pid, uint64_t epoch))
{
    if (is == MUTANT_NO_SEAL ||
        (is == MUTANT_LOWER_EPOCH && __real_held__is_overtaken(h, pid, epoch)))
        return false;
    return __real_held__is_sealed(h, pid, epoch);
}

WRAP(bool, held__is_saved, (uint64_t version, uint64_t saved))
{
    return is == MUTANT_FREED_EARLY || __real_held__is_saved(version, saved);
}

WRAP(bool, held__is_for_this_run, (const struct held *h, uint64_t to_generation))
{
    return is == MUTANT_OTHER_RUN || __real_held__is_for_this_run(h, to_generation);
}
