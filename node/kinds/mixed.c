/* See mixed.h. */
#include <inttypes.h>
#include <stdio.h>

#include "node/kinds/kinds_impl.h"

enum {
    READ_PAUSE_MS = 50, /* between two renewals that invalid calls cause */
    READ_WAIT_MS = 500, /* no message waits for a renewal that takes longer */
};

/* ---- the code of the nodes ---- */

uint64_t mixed__program_code(const struct worker_hello *hello, const char *code)
{
    enum { COMPARED_BYTES = 64 }; /* worker_program.code may be cut after that */
    return worker_hash(hello->shape, troupe_bytes(code, strnlen(code, COMPARED_BYTES)));
}

void mixed__describe(struct kinds *kinds, uint64_t code)
{
    struct mixed *x = &kinds->mixed;
    const struct worker_kind *declared[KINDS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < kinds->n; i++) {
        if (kinds->all[i].worker != NULL && !kinds->all[i].removed)
            declared[n++] = kinds->all[i].worker;
    }
    x->own.filter = troupe_bytes(x->filter, interface_build(declared, n, x->filter));
    if (x->own.code == (uint32_t)code)
        return;
    x->own.since_ms = kinds->fx->now.wall_ms;
    x->own.code = (uint32_t)code;
    char text[sizeof "12345678"];
    snprintf(text, sizeof text, "%08" PRIx32, x->own.code);
    log_add(kinds->fx, RUNTIME_INFO, "this node runs the code that `troupe status` shows as CODE",
            "code", text, NULL);
}

/* Returns the interface of node i: the other active nodes first, then this one. */
static const struct interface *interface_at(const struct kinds *kinds, size_t i)
{
    return i < kinds->opened.rows_n ? &kinds->opened.rows[i].interface : &kinds->mixed.own;
}

/* Filters of the same code differ if a schema contains a random default. */
static bool differ(const struct interface *a, const struct interface *b)
{
    return a->filter.len > 0 && b->filter.len > 0 && a->code != b->code &&
           !troupe_bytes_equal(a->filter, b->filter);
}

void mixed__review(struct kinds *kinds)
{
    struct mixed *x = &kinds->mixed;
    x->interfaces_differ = false;
    for (size_t i = 0; i < kinds->opened.rows_n; i++)
        x->interfaces_differ |= differ(&x->own, interface_at(kinds, i));
    if (!x->interfaces_differ)
        x->held_ns = 0;
}

/* Returns since when any node has run this code, so that a restart does not make the code new. */
static uint64_t deployed_ms(const struct kinds *kinds, const struct interface *of)
{
    uint64_t ms = of->since_ms;
    for (size_t i = 0; i <= kinds->opened.rows_n; i++) {
        const struct interface *other = interface_at(kinds, i);
        if (other->code == of->code && other->since_ms < ms)
            ms = other->since_ms;
    }
    return ms;
}

/* ---- judging ---- */

struct names {
    struct troupe_bytes kind, method;
};

static struct names names_of(const struct kinds *kinds, const struct message *m)
{
    if (m->type == MESSAGE_REQUEST) {
        const struct rpc_call *call = &m->request->rpc->calls[m->index];
        return (struct names){call->kind, call->method};
    }
    const struct kind *k = &kinds->all[m->kind];
    return (struct names){k->name, troupe_bytes_of(kind_method_name(k, m->method))};
}

static uint64_t method_of(const struct kinds *kinds, const struct message *m)
{
    struct names names = names_of(kinds, m);
    return interface_method(names.kind, names.method);
}

static bool other_has_method(const struct kinds *kinds, const struct interface *owner,
                             uint64_t method)
{
    for (size_t i = 0; i <= kinds->opened.rows_n; i++) {
        const struct interface *other = interface_at(kinds, i);
        if (differ(owner, other) && interface_has_method(other, method))
            return true;
    }
    return false;
}

bool mixed_is_elsewhere(const struct kinds *kinds, struct troupe_bytes kind,
                        struct troupe_bytes method)
{
    return other_has_method(kinds, &kinds->mixed.own, interface_method(kind, method));
}

/* A call does not wait for older code, because the owner may well ignore a parameter that it has
 * dropped. The order relies on clocks, so a durable send, which has no deadline, waits either way.
 */
static bool other_has_parameter(const struct kinds *kinds, const struct interface *owner,
                                const struct message *m, uint64_t method, struct troupe_bytes name)
{
    for (size_t i = 0; i <= kinds->opened.rows_n; i++) {
        const struct interface *other = interface_at(kinds, i);
        if (other->code != owner->code && interface_has_parameter(other, method, name) &&
            (m->sent || deployed_ms(kinds, other) >= deployed_ms(kinds, owner)))
            return true;
    }
    return false;
}

static bool needs_other_code(const struct kinds *kinds, const struct interface *owner,
                             const struct message *m)
{
    uint64_t method = method_of(kinds, m);
    if (!interface_has_method(owner, method))
        return other_has_method(kinds, owner, method);
    struct json_scan s = json_scan(message_payload(m));
    struct troupe_bytes name, value;
    if (!interface_lists_parameters(owner, method) || !json_scan_enter(&s, '{'))
        return false;
    while (json_scan_next(&s, '}') && json_scan_name(&s, &name) && json_scan_value(&s, &value)) {
        if (!interface_has_parameter(owner, method, name) &&
            other_has_parameter(kinds, owner, m, method, name))
            return true;
    }
    return false;
}

static bool can_read_rows(const struct kinds *kinds)
{
    const struct lease *l = kinds->lease;
    return l->held && l->failures == 0 &&
           (!l->in_flight || kinds->fx->now.mono_ns - l->sent_ns < READ_WAIT_MS * NS_PER_MS);
}

enum message_hold mixed_judge(const struct kinds *kinds, const struct message *m, const char *owner)
{
    const struct kinds_open *o = &kinds->opened;
    if (m->kind == KIND_TOPIC || method_is_built_in(m->method) ||
        (m->type == MESSAGE_CAST && m->sent))
        return HOLD_NONE;
    if (owner == NULL)
        return needs_other_code(kinds, &kinds->mixed.own, m) ? HOLD_FOR_CODE : HOLD_NONE;
    for (size_t i = 0; i < o->rows_n; i++) {
        if (strcmp(o->rows[i].name, owner) == 0 &&
            needs_other_code(kinds, &o->rows[i].interface, m))
            return HOLD_FOR_CODE;
    }
    /* The owner must be able to find the sender's code in this node's row. */
    return m->sent && !o->told && can_read_rows(kinds) ? HOLD_FOR_ROWS : HOLD_NONE;
}

/* Returns HOLD_FOR_ROWS if a node may have changed its code between the last reading of the rows
 * and the message's arrival. */
static enum message_hold doubt_rows(const struct kinds *kinds, const struct message *m)
{
    const struct runtime_request *r = m->type == MESSAGE_REQUEST ? m->request : NULL;
    uint64_t came_ns = kinds->fx->now.mono_ns;
    if (r != NULL) {
        came_ns = r->deadline_ns - r->rpc->timeout_ms * NS_PER_MS;
    } else {
        uint64_t until_ns = ((const struct letter *)(const void *)m)->parked_until_ns;
        came_ns = until_ns == 0 ? came_ns : until_ns - LETTER_PARKED_MS * NS_PER_MS;
    }
    bool has_others = kinds->opened.rows_n > 0 || (r != NULL && r->from_peer);
    bool in_doubt =
        has_others && kinds->mixed.own.filter.len > 0 && kinds->mixed.asked_ns < came_ns;
    return in_doubt && can_read_rows(kinds) ? HOLD_FOR_ROWS : HOLD_NONE;
}

enum message_hold mixed_judge_unknown(const struct kinds *kinds, const struct message *m)
{
    return other_has_method(kinds, &kinds->mixed.own, method_of(kinds, m)) ? HOLD_FOR_CODE
                                                                           : doubt_rows(kinds, m);
}

enum message_hold mixed_judge_unfit(const struct kinds *kinds, const struct message *m)
{
    const struct troupe_method *ours = &kinds->all[m->kind].def->methods[m->method];
    uint64_t method = method_of(kinds, m);
    for (size_t i = 0; i < kinds->opened.rows_n; i++) {
        const struct interface *other = interface_at(kinds, i);
        if (differ(&kinds->mixed.own, other) && interface_has_method(other, method) &&
            !interface_has_schema(other, method, ours))
            return HOLD_FOR_CODE;
    }
    return doubt_rows(kinds, m);
}

/* ---- holding ---- */

void mixed_refuse(const struct kinds *kinds, struct message *m)
{
    message_refuse_as(kinds->calls, m, TROUPE_UNAVAILABLE, NOT_STARTED(AWAITS_DEPLOY),
                      "the entity's node does not run the code that this call needs. Retry when "
                      "all nodes run the same code: see `troupe status`");
}

static void note_held(struct kinds *kinds, const struct message *m)
{
    struct names n = names_of(kinds, m);
    const char *why;
    if (name_check_kind(n.method, &why) != 0)
        return;
    kinds->mixed.held_ns = kinds->fx->now.mono_ns;
    snprintf(kinds->mixed.held, sizeof kinds->mixed.held, "%.*s.%.*s", (int)n.kind.len,
             (const char *)n.kind.data, (int)n.method.len, (const char *)n.method.data);
}

static void read_rows_soon(struct kinds *kinds)
{
    uint64_t now_ns = kinds->fx->now.mono_ns,
             at_ns = kinds->lease->sent_ns + READ_PAUSE_MS * NS_PER_MS;
    if (can_read_rows(kinds) && at_ns < kinds->lease->next_ns)
        lease_renew_at(kinds->lease, at_ns > now_ns ? at_ns : now_ns);
}

void mixed_hold(struct kinds *kinds, struct message *m, enum message_hold hold)
{
    uint64_t now_ns = kinds->fx->now.mono_ns;
    bool is_request = m->type == MESSAGE_REQUEST;
    bool is_retried =
        m->sent || (is_request && (m->request->from_peer || m->request->rpc->calls_n > 1));
    if (hold == HOLD_FOR_CODE)
        note_held(kinds, m);
    else
        read_rows_soon(kinds);
    if ((hold == HOLD_FOR_CODE && is_retried) ||
        (!is_request && letter_has_waited(letter_of(m), now_ns))) {
        mixed_refuse(kinds, m);
        return;
    }
    m->hold = (uint8_t)hold;
    kinds->opened.wanted = true;
    calls_retry_at(kinds->calls, now_ns + READ_WAIT_MS * NS_PER_MS);
    calls_park(kinds->calls, m);
}
