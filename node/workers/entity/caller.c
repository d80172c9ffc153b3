/* The callers of an invocation's calls: what the worker is told of them, and on whose behalf a
 * handler asks another entity. The calls of one invocation may be of many users. */
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/workers/entity/invocation.h"

/* ---- telling the worker ---- */

/* The claims may have come from another node or from the store, and become part of a frame. */
static bool is_object(struct troupe_bytes text)
{
    struct troupe_bytes value;
    return utf8_is_valid(text) && json_is_value(text, &value) && value.data[0] == '{';
}

void invocations__put_caller(struct json_text *t, struct troupe_bytes behalf, bool on_behalf)
{
    struct troupe_caller c = behalf_read(behalf);
    json_text_put_literal(t, ",{\"name\":");
    json_text_put_mended(t, troupe_bytes_of(c.name));
    json_text_put_literal(t, ",\"proof\":\"");
    json_text_put_literal(t, behalf_proof_word(c.proof));
    json_text_put_literal(t, "\"");
    if (strcmp(c.claims, "{}") != 0 && is_object(troupe_bytes_of(c.claims))) {
        json_text_put_literal(t, ",\"claims\":");
        json_text_put_literal(t, c.claims);
    }
    if (c.through[0] != '\0') {
        json_text_put_literal(t, ",\"through\":");
        json_text_put_mended(t, troupe_bytes_of(c.through));
    }
    json_text_put_literal(t, on_behalf ? ",\"on_behalf\":true}" : "}");
}

bool invocations__same_caller(const struct message *a, const struct message *b)
{
    if (message_is_on_behalf(a) != message_is_on_behalf(b))
        return false;
    struct troupe_bytes of_a = message_relayed_behalf(a), of_b = message_relayed_behalf(b);
    if (of_a.len > 0 || of_b.len > 0)
        return troupe_bytes_equal(of_a, of_b);
    const struct rpc_request *x = a->request->rpc, *y = b->request->rpc;
    return x == y ||
           (x->proof == y->proof && troupe_bytes_equal(x->caller, y->caller) &&
            troupe_bytes_equal(x->through, y->through) && troupe_bytes_equal(x->claims, y->claims));
}

/* ---- questions ---- */

/* Returns the message that is call i of the invocation; NULL: it has left the mailbox. */
static const struct message *message_at(const struct worker_entity *a, uint32_t i)
{
    const struct list *mailbox = &a->e->mailbox;
    struct list *l = mailbox->next;
    for (uint32_t n = 0; l != mailbox && n <= i; l = l->next, n++) {
        const struct message *m = LIST_ENTRY(l, struct message, link);
        if (m->invocation == invocations__mark(a, i))
            return m;
    }
    return NULL;
}

bool invocations__origin_of(const struct worker_entity *a, uint64_t i,
                            uint8_t room[BEHALF_BYTES_MAX], struct info_origin *origin)
{
    *origin = (struct info_origin){0};
    if (i >= a->invocation.calls_n)
        return false;
    if (i < (uint64_t)__builtin_popcount(a->todo)) /* `upgrade` and `start` */
        return true;
    if (a->info != NULL) {
        *origin = *a->origin;
        return true;
    }
    const struct message *m = message_at(a, (uint32_t)i);
    if (m != NULL)
        *origin = (struct info_origin){message_behalf(m, room), trace_parse(message_trace(m))};
    return m != NULL;
}

struct troupe_bytes invocations__behalf_of(const struct worker_entity *a, uint64_t call,
                                           uint8_t room[BEHALF_BYTES_MAX])
{
    const struct list *mailbox = &a->e->mailbox;
    bool is_alone = a->invocation.calls_n == 1 && a->todo == 0;
    if (invocations__is_todo(a, call))
        return troupe_bytes(NULL, 0);
    if (a->info != NULL)
        return a->origin->behalf;
    for (struct list *l = mailbox->next; l != mailbox; l = l->next) {
        const struct message *m = LIST_ENTRY(l, struct message, link);
        if (!invocations__is_in_invocation(a, m))
            break;
        if (is_alone || m->random == call)
            return message_behalf(m, room);
    }
    return behalf_bind(room, 0, troupe_bytes(NULL, 0));
}

/* ---- traces ---- */

struct call_trace {
    struct call_trace *next;
    uint64_t call; /* the call's `random` number */
    struct trace_context trace;
};

void invocations__keep_trace(struct worker_entity *a, const struct message *m)
{
    struct troupe_bytes text = message_trace(m);
    struct call_trace *kept = text.len == 0 ? NULL : malloc(sizeof *kept);
    if (kept == NULL)
        return;
    *kept = (struct call_trace){a->traces, m->random, trace_parse(text)};
    a->traces = kept;
}

void invocations__forget_traces(struct worker_entity *a)
{
    for (struct call_trace *kept; (kept = a->traces) != NULL; free(kept))
        a->traces = kept->next;
}

struct trace_context invocations__trace_of(const struct worker_entity *a, uint64_t call)
{
    bool is_alone = a->invocation.calls_n == 1 && a->todo == 0;
    if (a->info != NULL && is_alone)
        return a->origin->trace;
    for (const struct call_trace *kept = a->traces; kept != NULL; kept = kept->next) {
        if (is_alone || kept->call == call)
            return kept->trace;
    }
    return (struct trace_context){0};
}
