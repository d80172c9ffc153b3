/* The wallet in a scripted worker. */
#include <inttypes.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/wallets/wallets_impl.h"

static const char *request_json(struct script_call *c, const struct wallet_call *call)
{
    return script_json(c, &call->request, sizeof call->request);
}

static enum script_outcome start(struct script_call *c, const struct wallet_state *s)
{
    for (size_t i = 0; i < WALLET_TIMERS; i++) {
        if (s->timers[i] != 0)
            script_effect(c, "[\"timer\",\"%s\",0,%s]", wallet_timer_names[i],
                          script_json(c, &s->timers[i], sizeof s->timers[i]));
    }
    if (wallet_listens(c->id))
        script_effect(c, "[\"subscribe\",\"" WALLET_TOPIC "\"]");
    return SCRIPT_READ;
}

/* Returns SCRIPT_READ if the call can go on. After a write of the same invocation, an SDK would
 * answer the read itself. */
static enum script_outcome read_entry(struct script_call *c, const struct wallet_state *s)
{
    struct wallet_request r;
    struct script_answer answer;
    script_request(c, &r, sizeof r);
    const struct transfer *t = c->w->wallets->transfers.all[r.transfer];
    if ((t->legs[r.leg].extras & EXTRA_READ) == 0 || c->writes != NULL)
        return SCRIPT_READ;
    if (!script_read(c, "\"" WALLET_TABLE "\",\"" WALLET_KEY "\"", &answer))
        return SCRIPT_WAITS;
    if (!answer.ok)
        return SCRIPT_UNAVAILABLE;
    struct json_scan in = json_scan(answer.reply);
    struct troupe_bytes name, key, value = {0};
    bool good = json_scan_enter(&in, '{') && json_scan_next(&in, '}') &&
                json_scan_name(&in, &name) && json_scan_enter(&in, '[');
    if (good && json_scan_next(&in, ']'))
        good = json_scan_enter(&in, '[') && json_scan_next(&in, ']') &&
               json_scan_value(&in, &key) && json_scan_next(&in, ']') &&
               json_scan_value(&in, &value);
    INVARIANT(good);
    wallet_take_entry(c->id, s, value);
    return SCRIPT_READ;
}

static void act(struct script_call *c, const struct wallet_acts *a)
{
    const char *step = script_json(c, &a->reply.step, sizeof a->reply.step);
    for (const struct wallet_call *call = a->also; call < a->also + a->also_n; call++)
        script_also(c, "wallet", call->id, call->method, request_json(c, call));
    if (a->send.id != NULL)
        script_effect(c, "[\"send\",\"wallet\",\"%s\",\"%s\",%s,0]", a->send.id, a->send.method,
                      request_json(c, &a->send));
    if (a->reminder.id != NULL)
        script_effect(c, "[\"remind\",\"%u\",%" PRIu64 ",0,\"once\",%s]", a->reply.step,
                      c->now_ms + a->delay_ms, request_json(c, &a->reminder));
    if ((a->extras & EXTRA_TIMER) != 0)
        script_effect(c, "[\"timer\",\"%s\",%u,%s]", wallet_timer_names[a->timer], a->delay_ms,
                      step);
    if ((a->extras & EXTRA_PUT) != 0)
        script_effect(c, "[\"put\",\"" WALLET_TABLE "\",\"" WALLET_KEY "\",%u]", a->reply.step);
    if ((a->extras & EXTRA_CAST) != 0)
        script_effect(c, "[\"cast\",\"wallet\",\"%s\",\"hear\",%s]", a->listener, step);
    if ((a->extras & EXTRA_PUBLISH) != 0)
        script_effect(c, "[\"publish\",\"" WALLET_TOPIC "\",%s]", step);
    if ((a->extras & EXTRA_VIEW) != 0)
        script_effect(c, "[\"view\",%s]", step);
    if ((a->extras & EXTRA_STOP) != 0)
        script_effect(c, "[\"stop\"]");
    if ((a->extras & EXTRA_PUT) != 0 || a->outcome == WALLET_DELETED)
        c->writes = &wallet_script_kind; /* any pointer: see read_entry */
}

static enum script_outcome run(struct script_call *c, struct wallet_state *s)
{
    enum script_outcome outcome = read_entry(c, s);
    if (outcome != SCRIPT_READ)
        return outcome;
    struct wallet_acts a = wallet_run(s, c->request);
    c->text = arena_printf(c->arena, WALLET_REFUSAL "%u", a.reply.step);
    if (a.outcome == WALLET_REFUSED || a.outcome == WALLET_CRASHED)
        return a.outcome == WALLET_REFUSED ? SCRIPT_REFUSED : SCRIPT_FAILED;
    act(c, &a);
    script_reply(c, &a.reply, sizeof a.reply);
    if (a.outcome == WALLET_UNCHANGED && c->type == WORKER_TYPES_N && c->method == WALLET_LOOK)
        return SCRIPT_READ;
    if (a.outcome != WALLET_UNCHANGED)
        c->state =
            arena_copy(c->arena, troupe_bytes(s, a.outcome == WALLET_DELETED ? 0 : sizeof *s));
    if (a.outcome == WALLET_DELETED)
        return SCRIPT_DELETE;
    return c->type == WORKER_REMINDER || c->method == WALLET_LEAD ? SCRIPT_DURABLE : SCRIPT_SOON;
}

enum script_outcome wallet_script(struct script_call *c)
{
    struct wallet_state s = wallet_unpack(c->state);
    switch (c->type) {
    case WORKER_START:
        return start(c, &s);
    case WORKER_TIMER:
        wallet_take_timer(c->id, &s, c->name, c->request);
        c->state = arena_copy(c->arena, troupe_bytes(&s, sizeof s));
        return SCRIPT_SOON;
    case WORKER_EVENT:
        wallet_take_event(c->request);
        return SCRIPT_READ;
    case WORKER_SENT: /* a refused send is dropped, not parked */
        return SCRIPT_READ;
    default:
        if (c->type == WORKER_REMINDER || c->method != WALLET_HEAR)
            return run(c, &s);
        wallet_take_cast(c->request);
        return SCRIPT_READ;
    }
}
