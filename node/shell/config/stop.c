/* The times of a stop. With a budget, those that are not set get a share of it:
 *
 *   | stop-linger | stop-timeout                              | closing |
 *                 | task-grace beside drain-timeout | saving  |
 */
#include <inttypes.h>

#include "node/shell/config/config_impl.h"

enum {
    BUDGET_MS_MIN = 2000,
    LINGER_MS_MAX = 5000,
    SAVING_MS_MAX = 30000,
    CLOSING_MS_MAX = 1000, /* for workers, connections and the guardian to end */
    SECOND_MS = 1000,
};

static const uint64_t UNSET = UINT64_MAX;
static const char *const times[] = {"stop-linger", "task-grace", "drain-timeout", "stop-timeout"};

static uint64_t *time_of(struct config *config, const struct config_option *o)
{
    return (void *)((char *)config + o->offset);
}

void config__unset_stop_times(struct config *config)
{
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++)
        *time_of(config, config__find(times[i])) = UNSET;
}

static int use_defaults(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < sizeof times / sizeof times[0]; i++) {
        const struct config_option *o = config__find(times[i]);
        if (*time_of(config, o) == UNSET)
            rc = config__set(config, o, o->fallback, false, errmsg);
    }
    return rc;
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static int refuse(const char *name, uint64_t most_ms, char errmsg[CONFIG_ERRMSG_BYTES])
{
    return config__fail(errmsg,
                        "%s does not fit into stop-budget, which leaves it %" PRIu64
                        " ms. Raise stop-budget, and the time that your platform allows for a stop",
                        name, most_ms);
}

static int share_budget(struct config *c, char errmsg[CONFIG_ERRMSG_BYTES])
{
    if (c->stop_budget_ms < BUDGET_MS_MIN)
        return config__fail(errmsg, "stop-budget must be at least 2s, or 0 for no budget");
    uint64_t left_ms = c->stop_budget_ms - smaller(c->stop_budget_ms / 4, CLOSING_MS_MAX);
    if (c->stop_linger_ms == UNSET)
        c->stop_linger_ms = smaller(c->stop_budget_ms / 4, LINGER_MS_MAX) / SECOND_MS * SECOND_MS;
    uint64_t linger_ms = (c->stop_linger_ms + SECOND_MS - 1) / SECOND_MS * SECOND_MS;
    if (linger_ms + SECOND_MS > left_ms)
        return refuse("stop-linger", (left_ms - SECOND_MS) / SECOND_MS * SECOND_MS, errmsg);
    left_ms -= linger_ms;
    if (c->stop_timeout_ms == UNSET)
        c->stop_timeout_ms = left_ms;
    if (c->stop_timeout_ms > left_ms)
        return refuse("stop-timeout", left_ms, errmsg);
    if (c->drain_timeout_ms == UNSET)
        c->drain_timeout_ms =
            c->stop_timeout_ms - smaller(c->stop_timeout_ms * 2 / 5, SAVING_MS_MAX);
    if (c->drain_timeout_ms >= c->stop_timeout_ms)
        return refuse("drain-timeout", c->stop_timeout_ms - 1, errmsg);
    left_ms -= c->stop_timeout_ms - c->drain_timeout_ms;
    if (c->task_grace_ms == UNSET)
        c->task_grace_ms = left_ms;
    return c->task_grace_ms > left_ms ? refuse("task-grace", left_ms, errmsg) : 0;
}

int config__settle_stop_times(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    int rc =
        config->stop_budget_ms == 0 ? use_defaults(config, errmsg) : share_budget(config, errmsg);
    if (rc != 0 || config->drain_timeout_ms < config->stop_timeout_ms)
        return rc;
    return config__fail(errmsg,
                        "drain-timeout (%" PRIu64 " ms) must be less than stop-timeout "
                        "(%" PRIu64 " ms)",
                        config->drain_timeout_ms, config->stop_timeout_ms);
}
