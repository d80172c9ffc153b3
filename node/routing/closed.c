/* Calls to kinds that are not open on this node; see node/kinds/kinds.h. One that has opened is run
 * by other nodes, and the call goes there; if there is none, it is refused. One that has not is
 * UNAVAILABLE, with the names of the nodes that hold it up. Only what no node has, and none ever
 * had, is NOT_FOUND. Calls to unknown methods of workers' kinds come here, too. During a deploy,
 * calls are held instead of refused (node/kinds/mixed.h). */
#include <stdio.h>

#include "node/routing/routing_impl.h"

enum { NAMES_BYTES = 256 };

static struct troupe_bytes name_of(const struct router *router, const struct message *m)
{
    if (m->kind != router->kinds->max)
        return router->kinds->all[m->kind].name;
    return m->request->rpc->calls[m->index].kind;
}

static int shown(struct troupe_bytes name)
{
    return (int)(name.len < 80 ? name.len : 80);
}

/* Returns whether another node may have got the kind's code since the rows were read. */
static bool may_have_code_now(const struct kinds *kinds, const struct message *m)
{
    return (m->kind == kinds->max || kinds->all[m->kind].paused) &&
           mixed_judge_unknown(kinds, m) == HOLD_FOR_ROWS;
}

/* The kind is open in the cluster, and this node cannot run it. A partition that is here may be
 * about to move to a node that can. */
static void send_on(struct router *router, struct message *m, struct troupe_bytes name)
{
    char why[KINDS_WHY_BYTES];
    /* The store's next answer may open the kind's new state version. */
    bool may_open = router->kinds->all[m->kind].paused && kinds_is_out(router->kinds);
    if (!ownership_is_owned(router->ownership, m->partition_id))
        route__elsewhere(router, m, true);
    else if (kinds_may_move(router->kinds) && members_is_on(router->members))
        route__park(router, m);
    else if (!may_open && router->kinds->mixed.interfaces_differ &&
             kinds_has_somebody(router->kinds, name))
        mixed_hold(router->kinds, m, HOLD_FOR_CODE);
    else if (may_open || may_have_code_now(router->kinds, m))
        mixed_hold(router->kinds, m, HOLD_FOR_ROWS);
    else
        message_refuse(
            router->calls, m, TROUPE_UNAVAILABLE, "kind %.*s is not served: %s", shown(name),
            (const char *)name.data,
            kinds_refuses(router->kinds, name, why) ? why : "the node that has it is unreachable");
}

static void refuse_closed(struct router *router, struct message *m, struct troupe_bytes name)
{
    char names[NAMES_BYTES];
    if (router->kinds->mixed.interfaces_differ) {
        mixed_hold(router->kinds, m, HOLD_FOR_CODE);
        return;
    }
    kinds_list_lacking(router->kinds, name, names, sizeof names);
    message_refuse(router->calls, m, TROUPE_UNAVAILABLE,
                   "kind %.*s is not open yet: it opens when every node has it. Missing on: %s. "
                   "Start those nodes with it (--kinds), or stop them",
                   shown(name), (const char *)name.data, names);
}

/* No node is known to have the kind. A node that has just registered has not listed its kinds,
 * and may have this one; so may the node that has forwarded the call. */
static void refuse_unknown(struct router *router, struct message *m, struct troupe_bytes name)
{
    char known[NAMES_BYTES];
    enum message_hold hold = mixed_judge_unknown(router->kinds, m);
    if (hold != HOLD_NONE) {
        mixed_hold(router->kinds, m, hold);
        return;
    }
    if (kinds_may_have_somebody(router->kinds) && !forward__has_hopped(m) &&
        forward__target(router, m->partition_id) != NODE_NONE) {
        forward__message(router, m, forward__target(router, m->partition_id));
        return;
    }
    if (kinds_may_have_somebody(router->kinds) ||
        (m->type == MESSAGE_REQUEST && (m->request->from_peer || m->request->rpc->hops > 0))) {
        message_refuse(router->calls, m, TROUPE_UNAVAILABLE,
                       "node %s does not have kind %.*s and does not know which node does: retry",
                       router->self->config.name, shown(name), (const char *)name.data);
        return;
    }
    if (route__deny_unknown(router, m))
        return;
    kinds_list_own(router->kinds, known, sizeof known);
    if (router->kinds->n == 0)
        snprintf(known, sizeof known, "none: start it with --kinds FILE.so");
    message_refuse_as(router->calls, m, TROUPE_NOT_FOUND, NOT_STARTED(NO_KIND),
                      "no kind '%.*s' here; this node's kinds: %s", (int)name.len,
                      (const char *)name.data, known);
}

/* The node that has sent the message here knows more than the last renewal has told: then the rows
 * are read again first. */
static bool was_forwarded(const struct message *m)
{
    return m->type != MESSAGE_REQUEST || m->request->rpc->hops > 0;
}

void route__refuse_method(struct router *router, struct message *m, const struct kind *k)
{
    char why[KINDS_WHY_BYTES];
    if (route__deny_unknown(router, m))
        return;
    kind_explain_no_method(k, m->request->rpc->calls[m->index].method, why);
    request_fail_as(router->calls, m, TROUPE_UNIMPLEMENTED, NOT_STARTED(NO_METHOD), "%s", why);
}

static void route_unknown_method(struct router *router, struct message *m, const struct kind *k)
{
    enum message_hold hold = mixed_judge_unknown(router->kinds, m);
    if (hold == HOLD_NONE)
        route__refuse_method(router, m, k);
    else if (hold == HOLD_FOR_CODE && !ownership_is_owned(router->ownership, m->partition_id))
        route__elsewhere(router, m, true);
    else
        mixed_hold(router->kinds, m, hold);
}

bool route__closed(struct router *router, struct message *m)
{
    struct troupe_bytes name = name_of(router, m);
    const struct kind *k = kinds_named(router->kinds, name);
    bool ready = router->self->phase == RUNTIME_SERVING || router->self->phase == RUNTIME_STOPPING;
    bool unsettled = !ready || !kinds_are_known(router->kinds) || (k != NULL && k->opening);
    if (m->type == MESSAGE_REPLY) {
        bool waits = router->kinds->all[m->kind].paused &&
                     ownership_is_owned(router->ownership, m->partition_id);
        if (waits)
            route__park(router, m);
        return waits;
    }
    if (!unsettled && m->kind == router->kinds->max && k != NULL && !k->removed)
        route_unknown_method(router, m, k);
    else if (!unsettled && kinds_have_opened(router->kinds, name))
        send_on(router, m, name);
    else if (unsettled || (was_forwarded(m) && kinds_look_for_news(router->kinds)))
        route__park(router, m);
    else if (kinds_has_somebody(router->kinds, name))
        refuse_closed(router, m, name);
    else
        refuse_unknown(router, m, name);
    return true;
}
