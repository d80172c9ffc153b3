/* $node settings: with which settings the node runs. $node log_level: changes the one that an
 * operator may change meanwhile. The driver has both. */
#include "node/ops/ops_impl.h"

/* Returns NULL after refusing the call: the driver has no settings, as in a simulation. */
static const struct outside *driver(struct ops *ops, struct message *m)
{
    const struct outside *outside = ops->self->config.outside;
    if (outside != NULL && outside->settings != NULL)
        return outside;
    request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                 "this node is simulated, and has neither settings nor a log");
    return NULL;
}

static Troupe__Rpc__LogLevel log_level_of(const struct outside *outside)
{
    Troupe__Rpc__LogLevel out = TROUPE__RPC__LOG_LEVEL__INIT;
    struct outside_log_level now = outside->log_level();
    out.level = pack_text(now.level);
    out.configured = pack_text(now.configured);
    out.left_ms = now.left_ms;
    return out;
}

void ops__settings(struct ops *ops, struct message *m)
{
    const struct outside *outside = driver(ops, m);
    if (outside == NULL)
        return;
    Troupe__Rpc__Settings out = TROUPE__RPC__SETTINGS__INIT;
    Troupe__Rpc__LogLevel level = log_level_of(outside);
    out.node = pack_text(ops->self->config.name);
    out.text = pack_text(outside->settings);
    out.log_level = &level;
    if (outside->trace_url != NULL)
        out.trace_url = pack_text(outside->trace_url);
    request_finish_packed(ops->calls, m, pack_message(m->request->arena, &out.base));
}

void ops__log_level(struct ops *ops, struct message *m)
{
    const Troupe__Rpc__LogLevelRequest *in =
        ops__read(ops, m, &troupe__rpc__log_level_request__descriptor,
                  "{\"level\": \"debug\", \"for_ms\": 600000}");
    const struct outside *outside = in == NULL ? NULL : driver(ops, m);
    if (outside == NULL)
        return;
    if (!outside->set_log_level(in->level, in->for_ms)) {
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                     "unknown level '%.40s': expected debug, info, warn or error", in->level);
        return;
    }
    Troupe__Rpc__LogLevel out = log_level_of(outside);
    request_finish_packed(ops->calls, m, pack_message(m->request->arena, &out.base));
}
