/* What becomes of a durable send when it is answered: see planning.h. */
#include <string.h>

#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"

enum { DEPLOY_PAUSE_MS_MAX = 5000 };

/* What an attempt came to. */
enum verdict {
    EXECUTED,
    NOT_NOW,
    UNSURE,  /* not now, or it was executed */
    FAULT,   /* not now, and not for ever */
    MISSING, /* there is no such method; a deploy may bring it back */
    REFUSED,
    REFUSED_SO_FAR, /* without a receipt: final only when no earlier copy can arrive */
    OUTNUMBERED,    /* the receiver has a higher receipt from a purged sender of the same name */
    FORGOTTEN,      /* nobody knows any more whether it was executed */
    OUT_OF_ORDER, /* counts as no attempt; the send is repeated when its predecessors have ended */
};

static enum verdict judge_status(enum troupe_status status)
{
    switch (status) {
    case TROUPE_OK:
        return EXECUTED;
    case TROUPE_UNKNOWN:
    case TROUPE_DEADLINE_EXCEEDED:
    case TROUPE_ABORTED:
    case TROUPE_CANCELLED:
        return UNSURE;
    case TROUPE_UNAVAILABLE:
    case TROUPE_RESOURCE_EXHAUSTED:
        return NOT_NOW;
    case TROUPE_UNIMPLEMENTED:
        return MISSING;
    case TROUPE_INTERNAL:
    case TROUPE_DATA_LOSS:
        return FAULT;
    case TROUPE_INVALID_ARGUMENT:
    case TROUPE_NOT_FOUND:
    case TROUPE_ALREADY_EXISTS:
    case TROUPE_PERMISSION_DENIED:
    case TROUPE_FAILED_PRECONDITION:
    case TROUPE_OUT_OF_RANGE:
    case TROUPE_UNAUTHENTICATED:
        return REFUSED;
    }
    return NOT_NOW; /* an unknown status */
}

bool sending__is_final(enum troupe_status status)
{
    enum verdict verdict = judge_status(status);
    return verdict == EXECUTED || verdict == REFUSED;
}

/* Returns whether the receipt with this number is for a later send of this outbox. Then `s` was
 * executed before it. */
static bool has_successor_run(const struct plans *p, const struct plan_send *s, uint64_t sequence)
{
    const struct plan_send *later = plans_find_send(p, sequence);
    return later != NULL && later->recipient == s->recipient &&
           (s->again || later->again || later->out_until_ms != 0);
}

static enum verdict judge_reply(const struct entities *es, struct plans *p,
                                const struct plan_send *s, const struct letter *reply)
{
    if (reply->forgotten > s->sequence)
        return has_successor_run(p, s, reply->forgotten) ? EXECUTED : OUTNUMBERED;
    if (reply->forgotten != 0)
        return FORGOTTEN;
    enum verdict verdict = judge_status((enum troupe_status)reply->status);
    if (s->probing)
        return verdict == EXECUTED ? EXECUTED : MISSING;
    /* This node had the kind and the method when the send left, so a deploy is in progress. */
    const struct troupe_cause cause = cause_of(letter_error(reply));
    if (cause_is_own(&cause, TROUPE_REASON_NO_KIND) ||
        cause_is_own(&cause, TROUPE_REASON_NO_METHOD))
        return NOT_NOW;
    /* A node's refusal has no receipt: a purged or table-backed receiver has no row to hold one. */
    if (verdict == REFUSED && s->again && cause.refused_by.len == 0 &&
        cause.execution == TROUPE_NOT_STARTED &&
        plans_sent_again(p, es->fx->now.mono_ns / NS_PER_MS))
        return REFUSED_SO_FAR;
    return verdict;
}

/* An attempt that names a predecessor fails only if its handler says so, after that predecessor has
 * ended. Any other error may be due to the predecessor. */
static enum verdict judge(const struct entities *es, struct plans *p, const struct plan_send *s,
                          const struct letter *reply)
{
    enum verdict verdict = judge_reply(es, p, s, reply);
    if (verdict == EXECUTED || s->after == 0)
        return verdict;
    enum troupe_reason reason = cause_of(letter_error(reply)).reason;
    bool is_from_handler = reason == TROUPE_REASON_APPLICATION || reason == TROUPE_REASON_FAULT;
    return is_from_handler && plans_predecessor(s) == NULL ? verdict : OUT_OF_ORDER;
}

/* Records a failed attempt in `s` alone. Sets s->parked if the attempt was the last. */
static void count(struct plan_send *s, enum verdict verdict, const struct letter *reply,
                  uint64_t now_ms)
{
    s->again |= verdict == UNSURE;
    plans_send_failed(s,
                      verdict == FORGOTTEN ? TROUPE_UNKNOWN
                      : verdict == MISSING ? TROUPE_UNIMPLEMENTED
                                           : reply->status,
                      now_ms);
    if (verdict == MISSING) /* earlier failures must not stretch the time until it is parked */
        s->not_before_ms = now_ms + plans__pause_ms(++s->misses, SEND_PAUSE_MS_MIN);
    /* A deploy ends without notice, and later sends to the same receiver wait behind this one. */
    const struct troupe_cause cause = cause_of(letter_error(reply));
    bool awaits_deploy = s->misses > 0 || cause_is_own(&cause, TROUPE_REASON_AWAITS_DEPLOY);
    if (verdict == NOT_NOW && awaits_deploy && s->not_before_ms > now_ms + DEPLOY_PAUSE_MS_MAX)
        s->not_before_ms = now_ms + DEPLOY_PAUSE_MS_MAX;
    s->parked |= verdict == REFUSED || verdict == FORGOTTEN || s->misses >= SEND_MISSES_MAX;
    s->unverified = s->parked && verdict == MISSING && s->probing && s->again &&
                    reply->status != TROUPE_INVALID_ARGUMENT;
}

static struct troupe_bytes error_of(const struct plan_send *s, const struct letter *reply)
{
    return s->probing ? troupe_bytes_of("the recipient's kind or method no longer exists")
                      : reply->payload;
}

/* Fills in what the sender is told of s. */
static void tell(struct given_up *g, const struct plan_send *s, const struct letter *reply)
{
    *g = (struct given_up){.origin = {s->behalf, s->trace}};
    memcpy(g->kind, s->kind.data, s->kind.len < sizeof g->kind ? s->kind.len : 0);
    memcpy(g->method, s->method.data, s->method.len < sizeof g->method ? s->method.len : 0);
    g->info = (struct troupe_info){
        .type = TROUPE_INFO_SENT,
        .tag = s->tag,
        .status = s->unverified ? TROUPE_UNKNOWN : (enum troupe_status)s->status,
        .payload = error_of(s, reply),
        .name = "",
        .kind = g->kind,
        .id = s->id,
        .method = g->method,
        .request = s->payload,
        .cause = s->probing ? (struct troupe_cause){.reason = TROUPE_REASON_NO_METHOD,
                                                    .execution = TROUPE_MAY_HAVE_RUN}
                            : cause_of(letter_error(reply)),
    };
}

/* Gives up a send that `count` has parked. Returns whether there is a sender to tell. */
static bool give_up(struct entities *es, struct entity *e, struct plan_send *s,
                    enum verdict verdict, const struct letter *reply, struct given_up *g)
{
    tell(g, s, reply);
    if (verdict == REFUSED)
        parking__refused(es, e, s);
    else
        parking__keep(es, e, s);
    if (e->absent) { /* it was deleted since */
        save__changed(es, e, true);
        return false;
    }
    planning__try(e, s->sequence);
    return true;
}

/* Leaves the send due, so that it is repeated without a pause. */
static void repeat(const struct entities *es, struct plans *p, struct plan_send *s,
                   const struct letter *reply)
{
    s->again |= s->doubted || cause_of(letter_error(reply)).execution != TROUPE_NOT_STARTED;
    if (judge_status((enum troupe_status)reply->status) == UNSURE)
        plans_note_again(p, es->fx->now.mono_ns / NS_PER_MS);
    plans_end_flight(p, s);
}

/* Shortens the pause, because later sends to the same receiver wait behind this one. */
static void retry_when_final(const struct plans *p, struct plan_send *s, uint64_t now_ms,
                             uint64_t mono_ms)
{
    uint64_t final_ms = now_ms + (p->again_ms + RECEIPT_SETTLED_S * UINT64_C(1000) + 1 - mono_ms);
    if (s->not_before_ms > final_ms)
        s->not_before_ms = final_ms;
}

/* Whether it is given up. */
static bool judged(struct entities *es, struct entity *e, struct plan_send *s,
                   const struct letter *reply, struct given_up *g)
{
    struct plans *p = entity__plans(e);
    uint64_t now_ms = es->fx->now.wall_ms, mono_ms = es->fx->now.mono_ns / NS_PER_MS;
    enum verdict verdict = s->doubted ? OUT_OF_ORDER : judge(es, p, s, reply);
    switch (verdict) {
    case OUT_OF_ORDER:
        repeat(es, p, s, reply);
        return false;
    case EXECUTED:
        plans_adapt_window(p, s, now_ms);
        es->planner->sent_n += plans_settle_executed(p, s, e->version + 1, mono_ms);
        break;
    case OUTNUMBERED:
        plans_end_flight(p, s);
        plans_number_above(p, s, reply->forgotten, now_ms, e->version + 1);
        break;
    case FORGOTTEN:
    case REFUSED:
    case REFUSED_SO_FAR:
    case MISSING:
    case UNSURE:
    case FAULT:
    case NOT_NOW:
        if (verdict == UNSURE)
            plans_note_again(p, mono_ms);
        plans_end_flight(p, s);
        count(s, verdict, reply, now_ms);
        if (verdict == REFUSED_SO_FAR)
            retry_when_final(p, s, now_ms, mono_ms);
        plans_set_error(s, error_of(s, reply));
        plans_send_changed(p, s);
        if (s->parked)
            return give_up(es, e, s, verdict, reply, g);
        break;
    }
    /* So that a pause, too, outlives the entity's memory. */
    save__changed(es, e, verdict == OUTNUMBERED || (verdict == EXECUTED && reply->crowded));
    planning__hurry_sends(es, e);
    return false;
}

bool sending__gives_up(const struct entities *es, const struct entity *e,
                       const struct letter *reply, struct given_up *g)
{
    struct plans *p = entity__plans(e);
    const struct plan_send *s = p == NULL ? NULL : plans_find_send(p, reply->call_id);
    if (s == NULL || s->out_until_ms == 0 || s->doubted || e->absent)
        return false;
    enum verdict verdict = judge(es, p, s, reply);
    if (verdict == EXECUTED || verdict == OUTNUMBERED || verdict == OUT_OF_ORDER)
        return false;
    struct plan_send after = *s;
    count(&after, verdict, reply, es->fx->now.wall_ms);
    tell(g, &after, reply);
    return after.parked;
}

bool sending__answered(struct entities *es, struct entity *e, const struct letter *reply,
                       struct given_up *g)
{
    struct plans *p = entity__plans(e);
    struct plan_send *s = p == NULL ? NULL : plans_find_send(p, reply->call_id);
    if (s == NULL || s->out_until_ms == 0)
        return false;
    s->recipient->answered_ms = es->fx->now.wall_ms;
    if (judged(es, e, s, reply, g))
        return true;
    sending__flush(es, e);
    backlog__review(es, e);
    planning__rest(es, e);
    timers__rearm(es, e);
    return false;
}
