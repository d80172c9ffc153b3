/* See target.h. */
#include <stdio.h>

#include "node/indexes/indexes_impl.h"
#include "node/kinds/declarers.h"
#include "node/kinds/policy_record.h"

#define SHOWN(bytes) (int)(bytes).len, (const char *)(bytes).data

/* ---- problems ---- */

bool problem__set(struct query_problem *problem, enum troupe_status status, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(problem->text, sizeof problem->text, format, args);
    va_end(args);
    problem->status = status;
    problem->is_passing = status == TROUPE_UNAVAILABLE;
    return false;
}

bool problem__incomplete(struct query_problem *problem, const struct query *query,
                         const struct query_range *range)
{
    if (range->has_new_rule)
        return problem__set(problem, TROUPE_UNAVAILABLE,
                            "index %.*s of %.*s has a new rule, which shows no rows until all are "
                            "current: see `troupe indexes`",
                            SHOWN(query->index), SHOWN(query->kind));
    return problem__set(problem, TROUPE_UNAVAILABLE,
                        "index %.*s of %.*s is still being built: see "
                        "`troupe indexes`. Retry when it is complete, or set `partial`",
                        SHOWN(query->index), SHOWN(query->kind));
}

bool problem__store(struct query_problem *problem, const struct indexes *ix, const char *error)
{
    if (error[0] == '\0')
        error = health_error(ix->view);
    if (error[0] == '\0')
        error = reads__are_safe(ix) ? "it is slow" : "it has not confirmed this node's lease";
    return problem__set(
        problem, TROUPE_UNAVAILABLE,
        "the query is waiting for the store (%.300s): see `troupe status`. Retry later", error);
}

/* ---- the index ---- */

/* Returns whether another node may have declared an index since the rows were read. */
static bool has_old_rows(const struct indexes *ix, const struct runtime_request *r)
{
    enum { FRESH_MS = 200 };
    uint64_t came_ns = r->deadline_ns - r->rpc->timeout_ms * NS_PER_MS;
    return ix->kinds->opened.rows_n > 0 && health_is_ok(ix->view) &&
           ix->kinds->mixed.asked_ns + FRESH_MS * NS_PER_MS < came_ns;
}

struct query_target target_find(const struct indexes *ix, const struct query *query,
                                const struct runtime_request *request)
{
    const struct kind *k = kinds_named(ix->kinds, query->kind);
    struct query_target t = {.query = query, .kind = k == NULL || k->removed ? NULL : k};
    t.index = t.kind == NULL ? NULL : index_named(k->def, query->index);
    t.number = t.index == NULL ? 0 : index_number(k->def, t.index);
    t.is_unsure = t.index == NULL && has_old_rows(ix, request);
    if (t.is_unsure)
        kinds_look_for_news(ix->kinds);
    return t;
}

static bool explain_missing(const struct indexes *ix, const struct query_target *t,
                            struct query_problem *problem)
{
    const struct query *q = t->query;
    const char *node = declarers_find(ix->kinds, q->kind, q->index);
    char names[INDEXES_MAX * (NAME_KIND_BYTES_MAX + 2) + 1] = "none";
    if (!kinds_are_known(ix->kinds) || t->is_unsure)
        return problem__store(problem, ix, "");
    if (node != NULL && t->kind == NULL && kinds_have_opened(ix->kinds, q->kind))
        return problem__set(problem, TROUPE_FAILED_PRECONDITION,
                            "this node does not run kind %.*s: send the query to a node that does",
                            SHOWN(q->kind));
    if (node != NULL)
        return problem__set(problem, TROUPE_UNAVAILABLE,
                            "node %s has index %.*s of %.*s, but node %s does not: see `troupe "
                            "indexes`. Retry after the deploy",
                            node, SHOWN(q->index), SHOWN(q->kind), ix->self->config.name);
    if (t->kind == NULL)
        return problem__set(problem, TROUPE_NOT_FOUND, "no kind '%.*s' here: see `troupe kinds`",
                            SHOWN(q->kind));
    for (size_t i = 0, at = 0; i < t->kind->def->indexes_n; i++)
        at += (size_t)snprintf(names + at, sizeof names - at, "%s%s", i == 0 ? "" : ", ",
                               t->kind->def->indexes[i].name);
    return problem__set(problem, TROUPE_NOT_FOUND, "%.*s has no index '%.*s'; it has %s",
                        SHOWN(q->kind), SHOWN(q->index), names);
}

static bool has_fitting_eq(const struct query_target *t)
{
    return (t->index->by != NULL) == (t->query->options[QUERY_EQ].data != NULL);
}

bool target__exists(const struct indexes *ix, const struct query_target *t,
                    struct query_problem *problem)
{
    if (t->index == NULL)
        return explain_missing(ix, t, problem);
    if (has_fitting_eq(t))
        return true;
    if (t->index->by == NULL)
        return problem__set(problem, TROUPE_INVALID_ARGUMENT,
                            "index %s has no `by`, so leave out option 'eq'", t->index->name);
    return problem__set(problem, TROUPE_INVALID_ARGUMENT,
                        "index %s is grouped by %s, so option 'eq' is required", t->index->name,
                        t->index->by);
}

bool target__is_ready(const struct indexes *ix, const struct query_target *t, bool explains,
                      struct query_problem *problem)
{
    const struct registered_index *entry = registry_find(ix->kinds, t->number);
    char why[KINDS_WHY_BYTES];
    if (!reads__are_safe(ix))
        return problem__store(problem, ix, "");
    /* A node without workers misses deploys, so its policy may be out of date. */
    if (!t->kind->served && t->kind->is_protected) {
        problem__set(problem, TROUPE_UNAVAILABLE,
                     "kind %s has no worker on node %s. Retry on another node", t->kind->def->name,
                     ix->self->config.name);
        problem->is_passing = false;
        return false;
    }
    if (entry != NULL && registry_can_serve(entry, t->index))
        return true;
    return problem__set(problem, TROUPE_UNAVAILABLE,
                        "index %s of %s is not ready (%s): see `troupe indexes`", t->index->name,
                        t->kind->def->name,
                        explains && registry_obstacle(ix->kinds, t->kind, t->index, why)
                            ? why
                            : "the cluster has not registered it yet");
}

bool target__is_stale(const struct indexes *ix, const struct query_target *t)
{
    const struct registered_index *entry = registry_find(ix->kinds, t->number);
    return entry != NULL &&
           entry->revision != index_revision(t->kind->def, t->index, t->kind->code);
}

bool target__has_new_rule(const struct indexes *ix, const struct query_target *t)
{
    const struct registered_index *entry = registry_find(ix->kinds, t->number);
    return entry != NULL && entry->rule != index_rule(t->index);
}

/* ---- the policy ---- */

/* Callers who depend on policies do not learn which kinds and indexes exist. */
static enum access_verdict authorize_missing(const struct indexes *ix, const struct query *q,
                                             unsigned marks)
{
    return marks == ACCESS_NEEDS_POLICY && kinds_are_known(ix->kinds) &&
                   declarers_find(ix->kinds, q->kind, q->index) == NULL
               ? ACCESS_DENIED
               : ACCESS_ALLOWED;
}

enum access_verdict target_authorize(struct indexes *ix, const struct query_target *t,
                                     struct access_query who, unsigned marks)
{
    if (t->index == NULL)
        return t->is_unsure ? ACCESS_PENDING : authorize_missing(ix, t->query, marks);
    if (!t->kind->is_protected)
        return (marks & ACCESS_NEEDS_POLICY) == 0 ? ACCESS_ALLOWED : ACCESS_DENIED;
    if ((marks & ACCESS_BYPASS) != 0)
        return ACCESS_ALLOWED;
    const char *rule = policy_is_lost(t->kind) ? NULL : t->index->roles;
    struct troupe_bytes name = troupe_bytes_of(behalf_read(who.caller).name);
    if (!has_fitting_eq(t)) /* the error is for callers who might be allowed in some group */
        return rule_decide(rule, name, name) == RULE_DENIES ? ACCESS_DENIED : ACCESS_ALLOWED;
    who.kind = troupe_bytes_of(t->index->roles_of);
    who.id = t->query->options[QUERY_EQ];
    enum rule_verdict verdict = rule_decide(rule, name, who.id);
    if (verdict == RULE_NEEDS_ROLES)
        return access_check_roles(ix->access, &who, rule);
    return verdict == RULE_ALLOWS ? ACCESS_ALLOWED : ACCESS_DENIED;
}

struct rpc_error target_denial(struct indexes *ix, const struct query *query,
                               struct troupe_bytes caller, char room[ERROR_TEXT_BYTES])
{
    const struct kind *k = kinds_named(ix->kinds, query->kind);
    const char *name = behalf_read(caller).name;
    char eq[100];
    if (k != NULL && policy_is_lost(k))
        return error_format(
            room, TROUPE_PERMISSION_DENIED, NOT_STARTED(NODE),
            "the policy of %s was removed. Restore it, or run: troupe kinds forget '$access.%s'",
            k->def->name, k->def->name);
    name_escape(query->options[QUERY_EQ], eq, sizeof eq);
    bool is_named = name[0] != '\0';
    return error_format(
        room, is_named ? TROUPE_PERMISSION_DENIED : TROUPE_UNAUTHENTICATED, NOT_STARTED(NODE),
        "%sno policy lets %s query index %.*s of %.*s%s%s",
        is_named ? "" : "authentication required: ", is_named ? name : "an anonymous caller",
        SHOWN(query->index), SHOWN(query->kind), eq[0] == '\0' ? "" : " for ", eq);
}
