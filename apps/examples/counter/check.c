/* What must be true of counters, whatever befalls the cluster. troupe-sim runs this at the end of
 * each of its scenarios (docs/reference/c-testing.md). */
#include "troupe/check.h"
#include "counter.pb-c.h"

/* How much the call adds if it is executed. */
static uint64_t amount(const struct troupe_check_call *call)
{
    if (strcmp(call->method, "incr") != 0 && strcmp(call->method, "incr_durable") != 0)
        return 0;
    const Counter__IncrRequest *r = call->request;
    return r->by == 0 ? 1 : r->by;
}

/* Each counter has what was acknowledged as durable, and nothing that nobody has asked for. */
int troupe_check(struct troupe_check *check)
{
    for (size_t i = 0; i < check->entities_n; i++) {
        const struct troupe_check_entity *e = &check->entities[i];
        const Counter__State *state = e->state;
        uint64_t value = state == NULL ? 0 : state->value, least = 0, most = 0;
        for (size_t k = 0; k < check->calls_n; k++) {
            const struct troupe_check_call *call = &check->calls[k];
            if (call->entity != e)
                continue;
            least += troupe_check_must_be_kept(call) ? amount(call) : 0;
            most += troupe_check_may_have_run(call) ? amount(call) : 0;
        }
        if (value < least || value > most)
            return troupe_check_fail(check, e, "its value is %llu, and must be from %llu to %llu",
                                     (unsigned long long)value, (unsigned long long)least,
                                     (unsigned long long)most);
    }
    return 0;
}
