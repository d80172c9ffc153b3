/* Says in words what is wrong with this node, and with the cluster as this node sees it: the one
 * place where its figures become health conditions (health_conditions.h). What follows from another
 * health condition is left out, or filed under that one's cause, so that one cause is told once. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/kinds/policy_record.h"
#include "node/maps/maps.h"
#include "node/ops/entity/inspect.h"
#include "node/ops/entity/slowed.h"
#include "node/ops/indexes.h"
#include "node/ops/ops_impl.h"
#include "node/plans/entity/planner.h"

enum { DAY_S = 86400, CERTIFICATE_TOLD_DAYS = 30, REFUSAL_TOLD_MS = 60000 };
enum { RECIPIENT_TEXT_BYTES = NAME_KIND_BYTES_MAX + 4 * NAME_ID_BYTES_MAX + 64 };
enum { STUCK_LOCK_MS = 5000 }; /* a transaction's lock lasts at most 2 s while the store answers */

struct words {
    char text[48];
};

/* Writes a time for a printf: span(x).text lives until the end of the full expression. */
static struct words span(uint64_t ms)
{
    struct words w;
    uint64_t s = ms / 1000;
    if (ms < 1000)
        snprintf(w.text, sizeof w.text, "%" PRIu64 " ms", ms);
    else if (s < 60)
        snprintf(w.text, sizeof w.text, "%.1f s", (double)ms / 1000);
    else if (s < 3600)
        snprintf(w.text, sizeof w.text, "%" PRIu64 " min %" PRIu64 " s", s / 60, s % 60);
    else if (s < DAY_S)
        snprintf(w.text, sizeof w.text, "%" PRIu64 " h %" PRIu64 " min", s / 3600, s / 60 % 60);
    else
        snprintf(w.text, sizeof w.text, "%" PRIu64 " d %" PRIu64 " h", s / DAY_S, s / 3600 % 24);
    return w;
}

static bool has_expired(const struct ops *ops)
{
    uint64_t ends_s = ops->past.look.stats.outside.certificate_ends_s;
    return ends_s != 0 && ends_s <= ops->fx->now.wall_ms / 1000;
}

/* ---- the store ---- */

/* A database that reports waiting is reachable, even if no lease can be renewed. */
static enum cause store_cause(const struct ops *ops)
{
    struct store_condition all[STORE_OPS];
    size_t n = health_store_conditions(ops->view, all);
    bool away = health_is_away(ops->view);
    for (size_t i = 0; i < n; i++) {
        if (all[i].obstacle == STORE_OBSTACLE_DISK_FULL)
            return CAUSE_STORE_FULL;
        away = away && all[i].obstacle != STORE_OBSTACLE_WAITING;
    }
    return away ? CAUSE_STORE_AWAY : CAUSE_STORE_FAILS;
}

/* Tells of the store, and of a node that does not serve, which mostly follows from the store. */
static void diagnose_serving(const struct ops *ops, const Troupe__Rpc__NodeStatus *s,
                             struct health_conditions *list)
{
    enum cause store = store_cause(ops);
    bool name_taken = s->n_waits > 0 && s->waits[s->n_waits - 1]->partitions == 0;
    enum cause why_not = s->n_store_troubles > 0 && !s->store_ok ? store : CAUSE_NOT_SERVING;
    bool drained = s->drain_asked && strcmp(s->state, "draining") == 0;
    if (drained && has_expired(ops)) /* by itself, and again if an operator takes that back */
        health_conditions_add(list, CAUSE_CERTIFICATE_ENDED, "",
                              "it is drained, %" PRIu32 " partitions left", s->partitions_owned);
    else if (drained)
        health_conditions_add(list, CAUSE_DRAINED, "",
                              "drained by an operator, %" PRIu32
                              " partitions left; undo with `troupe drain --cancel %s`",
                              s->partitions_owned, s->name);
    else if (ops->members->isolated)
        health_conditions_add(
            list, CAUSE_NODE_ISOLATED, "",
            "it is cut off from the other nodes: it takes no partitions and refuses calls");
    else if (strcmp(s->state, "serving") != 0)
        health_conditions_add(list, why_not, "", "it is not serving; it is %s", s->state);
    if (name_taken)
        health_conditions_add(
            list, CAUSE_NAME_TAKEN, "",
            "an earlier run with its name may still be alive at %s; waiting at most %s. "
            "Stop that run or, if it is gone permanently, run `troupe evict %s`",
            s->waits[s->n_waits - 1]->address, span(s->waits[s->n_waits - 1]->left_ms).text,
            s->name);
    for (size_t i = 0; i < s->n_store_troubles; i++) {
        const Troupe__Rpc__StoreTrouble *t = s->store_troubles[i];
        health_conditions_add(list, store, "", "%s is failing (for %s): %s", t->doing,
                              span(t->for_ms).text, t->why);
    }
    if (!s->store_ok && s->n_store_troubles == 0 && !name_taken)
        health_conditions_add(list, store, "", "it cannot use its store: %s",
                              s->store_error[0] == '\0' ? "no answer" : s->store_error);
}

static void diagnose_connections(const struct ops *ops, struct health_conditions *list)
{
    const struct outside_figures *f = &ops->past.look.stats.outside;
    if (f->store_shares_lease)
        health_conditions_add(
            list, CAUSE_CONNECTION_SHARED, "",
            "it cannot open more database connections, so loads and saves share its lease "
            "connection and are slower; check the database's connection limit");
    if (f->store_is_low)
        health_conditions_add(
            list, CAUSE_CONNECTIONS_LOW, "",
            "the database is running out of connections (%" PRIu32 " of %" PRIu32
            " in use%s): raise its limit, lower store-connections, or use a pooler",
            f->store_used, f->store_allowed,
            f->store_used < f->store_allowed ? "" : ", so new nodes cannot start");
}

static void diagnose_standbys(const struct ops *ops, struct health_conditions *list)
{
    if (ops->past.look.stats.outside.store_has_async_standbys_only)
        health_conditions_add(
            list, CAUSE_STANDBYS_ASYNC, "",
            "the database has only asynchronous standbys, so a failover can lose durable "
            "changes: name a standby in PostgreSQL's synchronous_standby_names");
}

/* ---- kinds and entities ---- */

static bool is_held_back(const struct ops *ops, const char *kind)
{
    for (size_t i = 0; kind != NULL && i < ops->kinds->n; i++)
        if (strcmp(ops->kinds->all[i].def->name, kind) == 0)
            return breaker_why(&ops->kinds->all[i])[0] != '\0';
    return false;
}

static void diagnose_kinds(const struct ops *ops, const Troupe__Rpc__NodeStatus *s,
                           struct health_conditions *list)
{
    if (s->lacks[0] != '\0')
        health_conditions_add(list, CAUSE_KIND_LACKING, "",
                              "it takes no partitions: %s; see `troupe kinds`", s->lacks);
    for (size_t i = 0; i < s->n_kinds_closed; i++)
        health_conditions_add(
            list, CAUSE_KIND_CLOSED, s->kinds_closed[i],
            "kind %s is not open because other nodes do not have it: see `troupe kinds`",
            s->kinds_closed[i]);
    for (size_t i = 0; i < ops->kinds->n; i++) {
        const struct kind *k = &ops->kinds->all[i];
        if (policy_is_lost(k))
            health_conditions_add(
                list, CAUSE_POLICY_REMOVED, k->def->name,
                "it denies clients' calls to kind %s, whose policy was removed: restore "
                "the policy, or run `troupe kinds forget '$access.%s'`",
                k->def->name, k->def->name);
    }
    for (size_t i = 0; i < s->n_kinds_held; i++) {
        const char *held = s->kinds_held[i];
        const char *kind = arena_printf(list->arena, "%.*s", (int)strcspn(held, ":"), held);
        health_conditions_add(list, is_held_back(ops, kind) ? CAUSE_KIND_HELD : CAUSE_KIND_UNSERVED,
                              kind, "it rejects calls to kind %s", held);
    }
}

static void diagnose_load(const struct ops *ops, struct health_conditions *list)
{
    const struct runtime_config *c = &ops->self->config;
    struct pressure_sums sums = pressure_sum(&ops->pressure, c->slow_call_ms);
    ops__tell_busy(ops, list);     /* first: others may follow from it */
    if (health_is_well(ops->view)) /* else they follow from that */
        pressure_judge(&sums, c->slow_commit_ms, c->slow_call_ms, list);
    pressure_judge_trail(&sums, list);
}

static void diagnose_entities(const Troupe__Rpc__NodeStatus *s, struct health_conditions *list)
{
    if (s->crowded[0] != '\0')
        health_conditions_add(
            list, CAUSE_ENTITY_CROWDED, "",
            "%s is hot: up to %" PRIu64
            " calls were queued for it. An entity runs one call at a time: send fewer "
            "calls, or split it into several entities",
            s->crowded, s->mailbox_highest);
    if (s->entities_quarantined != 0)
        health_conditions_add(
            list, CAUSE_ENTITIES_QUARANTINED, "",
            "%" PRIu64
            " %s in quarantine because of crashes or invalid rows: see `troupe quarantine`",
            s->entities_quarantined, s->entities_quarantined == 1 ? "entity is" : "entities are");
}

static void diagnose_slowed(const struct ops *ops, struct health_conditions *list)
{
    struct slowed_entity e;
    uint32_t n = ops->entities->planner->backlog.slowed_n;
    if (n == 0)
        return;
    if (!entities_most_slowed(ops->entities, list->arena, &e)) {
        list->failed = true;
        return;
    }
    char others[48] = "", recipient[RECIPIENT_TEXT_BYTES] = "";
    if (n > 1)
        snprintf(others, sizeof others, " (%" PRIu32 " entities are slowed)", n);
    if (e.recipient != NULL)
        snprintf(recipient, sizeof recipient, "; its slowest recipient is %s, with %" PRIu32,
                 e.recipient, e.recipient_sends_n);
    health_conditions_add(list, CAUSE_ENTITY_SLOWED, "",
                          "%s is slowed by its backlog%s: %" PRIu32 " queued tasks and %" PRIu32
                          " pending messages%s. See `troupe %s %s`",
                          e.name, others, e.tasks_n, e.sends_n, recipient,
                          e.tasks_n > e.sends_n ? "tasks" : "outbox", e.name);
}

static void diagnose_refused(const struct ops *ops, struct health_conditions *list)
{
    const struct entities *es = ops->entities;
    uint64_t age_ms = (ops->fx->now.mono_ns - es->planner->backlog.refused_ns) / NS_PER_MS;
    if (es->planner->backlog.refused_n > 0 && age_ms < REFUSAL_TOLD_MS)
        health_conditions_add(
            list, CAUSE_BACKLOG_FULL, "",
            "%s could not add a message, reminder or task %s ago: its backlog has %s",
            es->planner->backlog.refused_name, span(age_ms).text,
            es->planner->backlog.refused_for_memory
                ? "used up its share of memory-max; raise memory-max"
            : ops->self->config.backlog.bytes_max < BACKLOG_BYTES_MAX
                ? "reached backlog-max; raise backlog-max"
                : "reached the highest backlog-max; spread the work over more entities");
}

static void diagnose_transactions(const struct ops *ops, const Troupe__Rpc__NodeTransactions *t,
                                  struct health_conditions *list)
{
    if (t->lock_ms < STUCK_LOCK_MS || !health_is_well(ops->view)) /* the store is then the cause */
        return;
    const char *entity = entities_longest_locked(ops->entities, list->arena);
    list->failed |= entity == NULL;
    if (entity != NULL)
        health_conditions_add(list, CAUSE_TRANSACTION_STUCK, "",
                              "a transaction has kept %s locked for %s; locked entities: %" PRIu64
                              ", transactions in doubt: %" PRIu64,
                              entity, span(t->lock_ms).text, t->locked, t->in_doubt);
}

static void diagnose_parked(const struct ops *ops, struct health_conditions *list)
{
    uint64_t n = ops->reminders->parked.n;
    if (n > 0)
        health_conditions_add(
            list, CAUSE_MESSAGES_PARKED, "",
            "%" PRIu64 " %s parked in the cluster: see `troupe outbox` and `troupe tasks`", n,
            n == 1 ? "message, reminder or task is" : "messages, reminders or tasks are");
}

static void diagnose_schedules(const struct ops *ops, struct health_conditions *list)
{
    const struct entities *es = ops->entities;
    uint64_t n = es->planner->failed_turns.n;
    uint64_t age_ms = (ops->fx->now.mono_ns - es->planner->failed_turns.last_ns) / NS_PER_MS;
    if (n > 0 && age_ms / 1000 < DAY_S)
        health_conditions_add(
            list, CAUSE_SCHEDULE_FAILS, "",
            "%" PRIu64 " %s failed, most recently %s ago: see `troupe reminders %s`", n,
            n == 1 ? "occurrence of a repeating reminder" : "occurrences of repeating reminders",
            span(age_ms).text, es->planner->failed_turns.last_name);
}

static void diagnose_losses(const struct ops *ops, struct health_conditions *list)
{
    const struct change_losses *l = entities_losses(ops->entities);
    uint64_t age_ms = (ops->fx->now.mono_ns - l->last_ns) / NS_PER_MS;
    char reverted[64] = "";
    if (l->total_n == 0 || age_ms / 1000 >= DAY_S)
        return;
    if (l->reverted_n > 0 && l->reverted_n < l->total_n)
        snprintf(reverted, sizeof reverted, " (%" PRIu64 " through lost database commits)",
                 l->reverted_n);
    health_conditions_add(list, CAUSE_CHANGES_LOST, "",
                          "acknowledged changes of %" PRIu64
                          " %s%s %s LOST, most recently %s%s%s ago: %s; "
                          "for the names, search its log for \"may be lost\"",
                          l->total_n, l->total_n == 1 ? "entity" : "entities", reverted,
                          l->reverted_n == l->total_n ? "are" : "may be", l->last_name,
                          l->last_name[0] == '\0' ? "" : ", ", span(age_ms).text, l->last_why);
}

static void diagnose_tables(const struct ops *ops, struct health_conditions *list)
{
    for (size_t i = 0; i < ops->kinds->n; i++) {
        const char *refusal = behind_refusal(ops->entities, i);
        if (refusal[0] != '\0')
            health_conditions_add(list, CAUSE_ROWS_REFUSED, ops->kinds->all[i].def->name,
                                  "rows are not being written, starting with %s", refusal);
        uint64_t conflicts_n = behind_conflicts(ops->entities, i);
        if (conflicts_n > 0)
            health_conditions_add(
                list, CAUSE_ROWS_CONFLICT, ops->kinds->all[i].def->name,
                "%" PRIu64 " conflict%s between states and table rows: see `troupe map conflicts`",
                conflicts_n, conflicts_n == 1 ? "" : "s");
    }
}

/* ---- holds ---- */

/* The claimant knows which partitions wait; the node that has the records knows why. */
static void diagnose_unwritten(const struct ops *ops, struct health_conditions *list)
{
    const char *why = ops->self->config.recovery_problem;
    if (why != NULL && why[0] != '\0')
        health_conditions_add(list, CAUSE_HOLD_AWAITED, "",
                              "cannot write the unsaved changes of its previous run: %s", why);
    for (uint32_t i = 0; i < ops->members->nodes.n; i++) {
        uint32_t first = 0, n = claims_awaiting(ops->ownership_part, i, &first);
        const char *name = ops->members->nodes.all[i]->name;
        if (n > 0)
            health_conditions_add(list, CAUSE_HOLD_AWAITED, "",
                                  "%" PRIu32 " partitions (first: %" PRIu32
                                  ") are waiting for %s to write "
                                  "unsaved changes; `troupe abandon %s` discards the changes",
                                  n, first, name, name);
    }
}

static void diagnose_holds(const struct ops *ops, const Troupe__Rpc__NodeCopies *c,
                           struct health_conditions *list)
{
    uint64_t now_ms = ops->fx->now.wall_ms;
    diagnose_unwritten(ops, list);
    for (size_t i = 0; i < c->n_losses; i++) {
        const Troupe__Rpc__CopiesLoss *l = c->losses[i];
        health_conditions_add(
            list, CAUSE_COPIES_LOST, "",
            "unsaved changes may be LOST in %" PRIu32 " partitions (first: %" PRIu32
            ") that it took over %s ago: the crash recovery of %s %s",
            l->partitions, l->first_partition, span(now_ms > l->at_ms ? now_ms - l->at_ms : 0).text,
            l->owner[0] == '\0' ? "(unknown)" : l->owner,
            l->abandoned ? "was abandoned by an operator" : "stopped before it had written them");
    }
}

/* ---- security ---- */

static void diagnose_security(const struct ops *ops, const Troupe__Rpc__NodeStatus *s,
                              struct health_conditions *list)
{
    uint64_t ends_s = ops->past.look.stats.outside.certificate_ends_s;
    uint64_t now_s = ops->fx->now.wall_ms / 1000;
    if (s->security[0] != '\0')
        health_conditions_add(list, CAUSE_SECURITY, "", "%s", s->security);
    if (has_expired(ops))
        health_conditions_add(
            list, CAUSE_CERTIFICATE_ENDED, "",
            "its certificate or a CA certificate has expired (%s ago): new connections fail",
            span((now_s - ends_s) * 1000).text);
    else if (ends_s != 0 && ends_s - now_s < (uint64_t)CERTIFICATE_TOLD_DAYS * DAY_S)
        health_conditions_add(list, CAUSE_CERTIFICATE_ENDS, "",
                              "its certificate or a CA certificate expires in %s",
                              span((ends_s - now_s) * 1000).text);
}

static void diagnose_keys(const struct ops *ops, struct health_conditions *list)
{
    const char *entity = entities_evicting_keys(ops->entities);
    if (entity != NULL)
        health_conditions_add(
            list, CAUSE_KEYS_EVICTED, "",
            "%s dropped idempotency keys early to stay within its size limit or request_ids_max: "
            "a late retry can run again",
            entity);
}

/* ---- the others ---- */

static bool is_waited_for(const Troupe__Rpc__NodeStatus *s, const char *name)
{
    for (size_t i = 0; i < s->n_waits; i++)
        if (strcmp(s->waits[i]->node, name) == 0)
            return true;
    return false;
}

static void diagnose_link(const struct ops *ops, const struct node_info *n,
                          struct health_conditions *list)
{
    const struct node_info *via = members_node(ops->members, n->link.via);
    health_conditions_add(list, CAUSE_LINK_CUT, n->name, "the link from %s to %s (%s) is cut: %s%s",
                          ops->self->config.name, n->name, n->peer,
                          via == NULL ? "no node can relay calls" : "calls are relayed through ",
                          via == NULL ? "" : via->name);
}

/* Sentences about other nodes have no times in them: all nodes then say the same, and a page can
 * show it once. */
static void diagnose_cluster(const struct ops *ops, const Troupe__Rpc__NodeStatus *s,
                             struct health_conditions *list)
{
    const struct members *m = ops->members;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (i == m->me || ops__is_forgotten(n))
            continue;
        if (n->row_active && n->link.cut)
            diagnose_link(ops, n, list);
        else if (n->state == GOSSIP_DEAD)
            health_conditions_add(list, CAUSE_NODE_DEAD, n->name,
                                  "%s has died, or cannot be reached", n->name);
        else if (n->suspect && !is_waited_for(s, n->name))
            health_conditions_add(list, CAUSE_NODE_SUSPECT, n->name,
                                  "%s does not answer the other nodes", n->name);
    }
    for (size_t i = 0; i < s->n_waits; i++)
        if (s->waits[i]->partitions > 0)
            health_conditions_add(list, CAUSE_PARTITIONS_WAIT, s->waits[i]->node,
                                  "%" PRIu32
                                  " partitions wait for %s, which is unresponsive but may still "
                                  "serve them without the store",
                                  s->waits[i]->partitions, s->waits[i]->node);
    /* A node that has no lease, or no store, does not know who owns what. */
    if (s->partitions_unowned != 0 && s->store_ok && ops->self->phase == RUNTIME_SERVING)
        health_conditions_add(list, CAUSE_PARTITIONS_UNOWNED, "",
                              "%" PRIu32 " partitions have no owner: calls to their entities wait",
                              s->partitions_unowned);
}

void ops__diagnose(const struct ops *ops, const Troupe__Rpc__NodeStatus *status,
                   struct health_conditions *list)
{
    diagnose_serving(ops, status, list);
    diagnose_connections(ops, list);
    diagnose_standbys(ops, list);
    diagnose_kinds(ops, status, list);
    ops__diagnose_tasks(ops, list);
    ops__diagnose_indexes(ops, list);
    ops__diagnose_code(ops, status, list);
    diagnose_load(ops, list);
    diagnose_entities(status, list);
    diagnose_slowed(ops, list);
    diagnose_refused(ops, list);
    diagnose_transactions(ops, status->transactions, list);
    diagnose_losses(ops, list);
    diagnose_keys(ops, list);
    diagnose_parked(ops, list);
    diagnose_schedules(ops, list);
    diagnose_tables(ops, list);
    diagnose_holds(ops, status->copies, list);
    diagnose_security(ops, status, list);
    diagnose_cluster(ops, status, list);
}
