/* Output gates: a reply or a letter of an entity with uncommitted durable changes waits in its gate
 * until the highest version it could have seen is committed (node/entities/README.md). Because
 * whole states are saved, one commit settles all versions up to its own. The gate is one queue:
 * nothing overtakes its head. */
#include <stdlib.h>

#include "node/entities/entities_impl.h"

void gate__post(struct entities *es, const struct entity *e, struct message *m)
{
    if (es->watch == NULL || !es->watch->takes(es->watch->data, e, letter_of(m)))
        calls_post(es->calls, m);
}

/* Nothing holds the output back any more. What it tells of may still be younger than the commit it
 * waited for. */
static void let_out(struct entities *es, struct entity *e, struct message *m)
{
    if (message_is_view(m)) {
        view__show(es, e, letter_of(m));
        return;
    }
    if (m->type != MESSAGE_REQUEST) {
        if (m->type == MESSAGE_REPLY && e->durable <= e->saved && !entity__is_clean(e))
            losses__acked(e, e->version);
        gate__post(es, e, m);
        return;
    }
    struct rpc_result *result = &m->request->reply.results[m->index];
    if (m->durable && result->version > e->saved) /* the saved version has the change */
        result->version = e->saved;
    result->ack = result->version <= e->saved ? TROUPE_ACK_DURABLE : TROUPE_ACK_MEMORY;
    if (result->ack == TROUPE_ACK_MEMORY)
        losses__acked(e, result->version);
    if (e->extra != NULL && e->extra->maps != NULL)
        rows_warning__attach(es, e, m);
    request_complete(es->calls, m);
}

static inline bool is_open(const struct entity *e)
{
    return e->durable <= e->saved;
}

void save__output(struct entities *es, struct entity *e, struct message *m)
{
    if (is_open(e)) {
        let_out(es, e, m);
        return;
    }
    message_gate(es->calls, m, &e->gate, e->durable);
}

/* A view that waits for the same commit is replaced where it stands, so that an entity keeps few of
 * them, however many calls a commit has. Its commit cannot have been taken yet if it is not the one
 * in flight; the next one has both changes. */
void view__output(struct entities *es, struct entity *e, struct letter *view)
{
    struct letter *waiting = e->extra->gated_view;
    bool gated = !is_open(e);
    if (gated && waiting != NULL && waiting->m.gate_version > e->saving) {
        message_gate(es->calls, &view->m, &waiting->m.link, waiting->m.gate_version);
        message_unlink(es->calls, &waiting->m);
        letter_free(waiting);
    } else {
        save__output(es, e, &view->m);
    }
    e->extra->gated_view = gated ? view : NULL;
}

void gate__open(struct entities *es, struct entity *e)
{
    while (!list_is_empty(&e->gate)) {
        struct message *m = LIST_ENTRY(e->gate.next, struct message, link);
        if (m->gate_version > e->saved)
            break;
        message_unlink(es->calls, m);
        m->committing_at = message_ticks(es->committed_ns);
        let_out(es, e, m);
    }
}

static void abort_output(struct entities *es, struct message *m, struct rpc_error error)
{
    struct error_room room;
    message_unlink(es->calls, m);
    if (m->unsure) { /* an earlier attempt may have had an effect that stays */
        error = error_admit_start(error, &room);
        error.status = TROUPE_UNKNOWN;
    }
    if (m->type == MESSAGE_REQUEST) {
        m->executed = false;
        request_fail_with(es->calls, m, error);
        return;
    }
    struct letter *l = letter_of(m);
    if (m->type == MESSAGE_REPLY) { /* whoever waits for it learns that it came to nothing */
        struct letter *reply = letter_new_error(es->calls, m->kind, m->hash, l->id, error);
        if (reply != NULL) {
            reply->call_id = l->call_id;
            reply->m.sent = m->sent;
            calls_post(es->calls, &reply->m);
        }
    }
    letter_free(l);
}

/* Returns whether what the message tells is kept, which it is if that version is: it waits for the
 * version, and knows of no younger change. */
static bool is_kept(const struct message *m, uint64_t version)
{
    if (m->gate_version > version)
        return false;
    return m->type != MESSAGE_REQUEST || m->request->reply.results[m->index].version <= version;
}

void save__abort_gate(struct entities *es, struct entity *e, uint64_t version,
                      enum troupe_status status, struct troupe_bytes cause, const char *why)
{
    char room[ERROR_TEXT_BYTES];
    struct list kept;
    if (list_is_empty(&e->gate))
        return;
    struct rpc_error error = error_format(room, status, cause, "%s", why);
    list_init(&kept);
    struct list *node;
    while ((node = list_pop(&e->gate)) != NULL) {
        struct message *m = LIST_ENTRY(node, struct message, link);
        if (is_kept(m, version)) {
            list_push(&kept, node);
            continue;
        }
        view__aborted(e, m);
        abort_output(es, m, error);
    }
    list_splice(&e->gate, &kept);
}

/* The change on its way to the store may still be kept; what is newer is lost. */
void save__abort_crashed(struct entities *es, struct entity *e)
{
    save__abort_gate(es, e, e->saving, e->unsure ? TROUPE_UNKNOWN : TROUPE_ABORTED,
                     MAY_HAVE_RUN(RETRY_SAME_ID),
                     e->unsure ? "the entity crashed while the commit's outcome was unknown: retry "
                                 "with the same request id"
                               : "the entity crashed before this was persisted: retry with the "
                                 "same request id");
}
