/* Participants whose method only reads. Such a *reader* must not stall its entity while the
 * transaction waits elsewhere, because anyone with read access can start one.
 *
 * Readers run after the other participants have agreed. When messages wait for its entity, a
 * reader soon gives up its lock (node/transactions/entity/reader.c). Once all have agreed, each
 * entity that was read must still be unchanged. A reader that ran last, by itself, needs no such
 * check.
 *
 * If an entity has changed, the readers run again, and may keep their locks a little longer each
 * time. The changed entity is then read later than before, so the busiest ends up being read last.
 */
#include "node/transactions/transactions_impl.h"

enum { BRIEF_READERS_MAX = READ_REPEATS_MAX + 1 };

static unsigned stage_of(const struct part *part)
{
    return part->p.is_reader ? 1U + part->outdated_n : 0;
}

bool reads__is_turn_of(const struct part *part)
{
    const struct transaction *t = part->t;
    for (uint32_t i = 0; part->p.is_reader && i < t->parts_n; i++) {
        const struct part *other = t->parts[i];
        if (stage_of(other) < stage_of(part) && !(part_has_agreed(other) && other->expanded))
            return false;
    }
    return true;
}

/* A read of many busy entities would always fail its first run, and then delay them again. */
bool reads__is_brief(const struct part *part)
{
    uint32_t readers_n = 0;
    for (uint32_t i = 0; i < part->t->parts_n; i++)
        readers_n += part->t->parts[i]->p.is_reader;
    return part->p.repeats_n == 0 && readers_n <= BRIEF_READERS_MAX;
}

/* A reader that has seen changes of an open batch depends on its commit, and must join it. */
static bool must_stay(const struct part *part)
{
    return reader_depends_on_batch(&part->p) &&
           (part->is_current || part->p.state == PARTICIPANT_REFUSED);
}

void reads__yield(struct transaction *t)
{
    struct transactions *ts = t->ts;
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        uint64_t yields_ns = reader_yields_ns(ts->entities, &part->p);
        if (yields_ns == UINT64_MAX || must_stay(part))
            continue;
        if (yields_ns > now_ns(ts) && !part->is_current)
            wake_at(ts, yields_ns);
        else
            reader_yield(ts->entities, &part->p,
                         !t->reads_only && part->p.state != PARTICIPANT_REFUSED);
    }
}

static bool is_outdated(const struct part *part)
{
    const struct entities *es = part->t->ts->entities;
    if (part->place != PART_LOCAL)
        return part->is_outdated;
    return part->is_current ? !participant_is_intact(es, &part->p)
                            : !reader_is_current(es, &part->p);
}

static void repeat(struct part *part)
{
    participant_release(part->t->ts->entities, &part->p);
    remote__finish(part, false);
    part->place = PART_UNSENT;
    part->expanded = part->is_current = part->is_outdated = false;
    part->outcome = 0;
    part->reply_type = NULL;
    part->sent_ns = now_ns(part->t->ts);
    part->p.repeats_n++;
    participant_tell(&part->p, PARTICIPANT_NEW);
}

/* A method that is declared to read may have published an event, or added a call. */
static bool is_repeatable(const struct part *part)
{
    return part->p.is_reader && part->place != PART_WRITTEN && !participant_has_written(&part->p) &&
           part->p.added_n == 0;
}

/* Returns whether a participant that cannot be repeated has ended its lock. */
static bool has_lost_lock(const struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        const struct part *part = t->parts[i];
        if (!is_repeatable(part) &&
            (part->place == PART_RELEASED || part->place == PART_VALIDATING))
            return true;
    }
    return false;
}

enum reads_verdict reads__confirm(struct transaction *t)
{
    const struct part *outdated = NULL;
    bool pending = false;
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        if (!is_repeatable(part) || !is_outdated(part))
            continue;
        part->outdated_n++;
        outdated = outdated == NULL || part->outdated_n > outdated->outdated_n ? part : outdated;
    }
    if (outdated != NULL && (outdated->p.repeats_n == READ_REPEATS_MAX || has_lost_lock(t))) {
        ending__postpone(t, outdated);
        return READS_POSTPONED;
    }
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        if (!is_repeatable(part))
            continue;
        if (outdated != NULL)
            repeat(part);
        else if (part->place == PART_READ)
            remote__validate(part);
        else if (part->place == PART_LOCAL)
            part->is_current = true;
        pending |= outdated != NULL || part->place == PART_VALIDATING;
    }
    return pending ? READS_PENDING : READS_CONFIRMED;
}
