/* Reports acknowledged changes that are lost: in the log, in a metric and in the status. Either the
 * node discards them unsaved, in entity__forget_state, or the store has lost their commit.
 *
 * The report errs towards a loss. A save in flight may still write the change. */
#include <stdio.h>

#include "node/effects/lineage.h"
#include "node/entities/entities_impl.h"

enum { LOG_INTERVAL_MS = 1000 };

static void count(struct entities *es, uint64_t n, const char *name, const char *why)
{
    struct change_losses *l = &es->losses;
    l->total_n += n;
    l->last_ns = es->fx->now.mono_ns;
    l->last_why = why;
    snprintf(l->last_name, sizeof l->last_name, "%s", name);
    l->unlogged_why = l->unlogged_n == 0 || l->unlogged_why == why ? why : "several causes";
    l->unlogged_n += n;
    size_t len = strlen(l->names);
    if (name[0] == '\0' || len + 1 + strlen(name) >= sizeof l->names)
        return;
    snprintf(l->names + len, sizeof l->names - len, "%s%s", len > 0 ? " " : "", name);
    l->named_n++;
}

void losses__add(struct entities *es, const struct entity *e, enum troupe_stop_reason reason)
{
    count(es, 1, entity__name(es, e),
          reason == TROUPE_STOP_CRASH ? "the entity crashed or its state could not be saved"
                                      : "the node lost ownership, or the store refused the row");
}

/* Counts an entity whose commit the store has lost, and names it in the log. One check can find
 * many, so a full line is logged without waiting for the interval. */
void losses__reverted(struct entities *es, const struct store_key *key)
{
    bool fits = strlen(es->losses.names) + key->kind.len + key->id.len + 2 < LOSS_NAMES_BYTES;
    if (!fits && (es->fx->log.taken || es->fx->log.n < LOGS_MAX / 2)) {
        es->losses.next_log_ns = 0;
        losses__report(es);
    }
    snprintf(es->name, sizeof es->name, "%.*s/%.*s", (int)key->kind.len,
             (const char *)key->kind.data, (int)key->id.len, (const char *)key->id.data);
    es->losses.reverted_n++;
    count(es, 1, es->name, "the database has lost commits");
}

static bool may_log(const struct entities *es)
{
    if (!es->fx->log.taken && es->fx->log.n >= LOGS_MAX) /* the line would be dropped */
        return false;
    return es->fx->now.mono_ns >= es->losses.next_log_ns || es->self->phase >= RUNTIME_STOPPING;
}

void losses__report(struct entities *es)
{
    struct change_losses *l = &es->losses;
    struct lineage *lineage = es->self->config.lineage;
    char entities[LOG_NUMBER_BYTES], unnamed[LOG_NUMBER_BYTES];
    if (lineage != NULL && atomic_load(&lineage->unrecovered_n) > 0)
        count(es, atomic_exchange(&lineage->unrecovered_n, 0), "",
              "crash recovery could not save them");
    if (l->unlogged_n == 0 || !may_log(es))
        return;
    log_add(es->fx, RUNTIME_ERROR,
            "acknowledged changes may be lost: discarded unsaved, or missing from the database",
            "entities", log_number(entities, l->unlogged_n), "why", l->unlogged_why, "not_listed",
            log_number(unnamed, l->unlogged_n - l->named_n), "which", l->names, NULL);
    l->unlogged_n = l->named_n = 0;
    l->names[0] = '\0';
    l->next_log_ns = es->fx->now.mono_ns + LOG_INTERVAL_MS * NS_PER_MS;
}

const struct change_losses *entities_losses(const struct entities *es)
{
    return &es->losses;
}
