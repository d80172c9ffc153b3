/* Durable sends leave their entity: see planning.h. */
#include <stdlib.h>

#include "node/entities/run/provenance.h"
#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"

enum { DEPLOY_PAUSE_MS = 1000 }; /* between looks for a method that only other nodes have */

bool sending__has_method(const struct entities *es, const struct plan_send *s)
{
    const struct kind *k = kinds_named(es->kinds, s->kind);
    int method = k == NULL || k->removed ? -1 : kind_method(k, s->method);
    return method >= 0 && !method_is_built_in(method) &&
           (k->worker == NULL || kind_worker_method(k, (size_t)method) != NULL);
}

bool sending__leaves_receipt(const struct kind *k, size_t method)
{
    const struct worker_method *declared = k->worker == NULL ? NULL : kind_worker_method(k, method);
    return (k->def->methods[method].flags & TROUPE_METHOD_READ) == 0 &&
           (declared == NULL || !declared->is_volatile);
}

/* Makes a letter to the receiver of `s`, whose kind this node must have. */
static struct letter *make_letter(struct entities *es, const struct entity *e,
                                  enum message_type type, const struct plan_send *s,
                                  struct troupe_bytes method, struct troupe_bytes payload)
{
    const struct kind *k = kinds_named(es->kinds, s->kind);
    uint8_t sender[SENDER_BYTES_MAX];
    bool call = type == MESSAGE_CALL;
    struct letter *l =
        letter_new_for(es->calls, type, (uint8_t)(k - es->kinds->all),
                       (uint16_t)kind_method(k, method), plans_receiver_hash(s), s->id, payload,
                       call ? troupe_bytes(e->id, e->id_len) : troupe_bytes(NULL, 0),
                       call ? s->behalf : troupe_bytes(NULL, 0),
                       call ? provenance__sender(es, e, k, sender) : troupe_bytes(NULL, 0));
    if (l == NULL)
        return NULL;
    trace_format(&s->trace, l->trace); /* another call's trace may be current */
    l->m.sent = true;
    l->m.ack = call ? TROUPE_ACK_DURABLE : TROUPE_ACK_MEMORY;
    l->call_id = s->sequence;
    l->again = s->again;
    l->timeline = es->self->timeline;
    l->backlog = call ? (uint32_t)plans_backlog_bytes(entity__plans(e)) : 0;
    l->m.retried = s->attempts > 0 || s->retried;
    l->caller_kind = e->kind;
    l->caller_hash = e->hash;
    return l;
}

/* Makes the letter for a send whose method this node lacks. If an earlier attempt may have run, the
 * letter asks for its receipt: a malformed $plans call carries the send's number, and nodes of all
 * versions answer it from the receipt, or else with TROUPE_INVALID_ARGUMENT. Otherwise the letter
 * is this node's own refusal. */
static struct letter *make_probe(struct entities *es, const struct entity *e,
                                 const struct plan_send *s)
{
    const struct troupe_bytes none = {0};
    const struct kind *k = kinds_named(es->kinds, s->kind);
    if (s->again && k != NULL && k->open)
        return make_letter(es, e, MESSAGE_CALL, s, troupe_bytes_of("$plans"),
                           troupe_bytes_of("\xff"));
    struct letter *l = letter_new(es->calls, MESSAGE_REPLY, e->kind, 0, e->hash,
                                  troupe_bytes(e->id, e->id_len), none, none);
    if (l == NULL)
        return NULL;
    l->m.sent = true;
    l->status = TROUPE_UNIMPLEMENTED;
    l->call_id = s->sequence;
    return l;
}

/* Returns whether another node may have the method. Nodes do not announce their plugins' methods.
 */
static bool may_be_elsewhere(const struct entities *es, const struct plan_send *s)
{
    const struct kind *k = kinds_named(es->kinds, s->kind);
    if (k != NULL && k->worker == NULL)
        return kinds_opened(es->kinds)->rows_n > 0;
    return mixed_is_elsewhere(es->kinds, s->kind, s->method);
}

/* Starts an attempt, or makes the send wait. */
static void attempt(struct entities *es, struct entity *e, struct plan_send *s)
{
    struct plans *p = entity__plans(e);
    uint64_t now_ms = es->fx->now.wall_ms;
    s->probing = !sending__has_method(es, s);
    if (s->probing && plans_predecessor(s) != NULL) {
        plans_send_singly(p, s);
        return;
    }
    if (s->probing && may_be_elsewhere(es, s)) {
        s->misses = 0;
        s->status = TROUPE_UNAVAILABLE;
        plans_set_error(s,
                        troupe_bytes_of("the code on the sender's node lacks the kind or method"));
        s->not_before_ms = now_ms + DEPLOY_PAUSE_MS;
        plans_send_changed(p, s);
        return;
    }
    if ((s->probing || s->misses > 0) && plans_is_known_missing(p, s))
        s->misses = SEND_MISSES_MAX - 1; /* so that the waits of a queue do not add up */
    if (!s->probing && plans_overtake(p, s)) {
        plans_hold_sends(p, s, e->version + 1);
        save__changed(es, e, true);
        return;
    }
    struct letter *l = s->probing ? make_probe(es, e, s)
                                  : make_letter(es, e, MESSAGE_CALL, s, s->method, s->payload);
    if (l == NULL) {
        plans_send_failed(s, TROUPE_UNAVAILABLE, now_ms);
        plans_send_changed(p, s);
        save__changed(es, e, false);
        return;
    }
    s->is_single = s->probing || !sending__leaves_receipt(&es->kinds->all[l->m.kind], l->m.method);
    plans_begin_flight(p, s, now_ms);
    l->after = s->after;
    if (s->probing) /* the test kit lists only the application's messages */
        calls_post(es->calls, &l->m);
    else
        gate__post(es, e, &l->m);
}

void sending__flush(struct entities *es, struct entity *e)
{
    struct plans *p = entity__plans(e);
    uint64_t now_ms = es->fx->now.wall_ms;
    struct plan_send *s;
    if (p == NULL || p->sends_n == 0 || e->partial || es->self->phase != RUNTIME_SERVING ||
        (partition__waits(es, entity__partition_id(es, e)) & WAIT_LEASE) != 0)
        return;
    const struct backlog_config *c = &es->self->config.backlog;
    p->limits = (struct plans_flight_limits){c->window, c->flights_max, c->flight_bytes_max};
    while ((s = plans_next_send(p, now_ms, e->saved)) != NULL)
        attempt(es, e, s);
    backlog__review(es, e);
}

void sending__settle(struct entities *es, struct entity *e)
{
    struct plans *p = entity__plans(e);
    struct plan_send *s;
    bool is_last;
    while ((s = plans_next_settled(p, e->saved, &is_last)) != NULL) {
        struct letter *l = NULL;
        if (is_last && sending__has_method(es, s))
            l = make_letter(es, e, MESSAGE_CAST, s, s->method, troupe_bytes(NULL, 0));
        plans_forget_settled(p, s);
        if (l != NULL)
            l->again = plans_sent_again(p, es->fx->now.mono_ns / NS_PER_MS);
        if (l != NULL)
            calls_post(es->calls, &l->m);
    }
}
