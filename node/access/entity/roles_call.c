/* The built-in method $roles (proto/roles.proto). Its reply passes the gate like any other, so it
 * never shows a change that may be undone. */
#include "node/access/entity/guard.h"
#include "node/entities/run/results.h"
#include "proto/unpack.h"
#include "roles.pb-c.h"

static void describe_policy(const struct kind *k, Troupe__Peer__Roles *reply)
{
    const struct troupe_policy *policy = k->def->policy;
    troupe__peer__roles__init(reply);
    if (!k->is_protected)
        reply->protection = TROUPE__PEER__ROLES__PROTECTION__NONE;
    if (policy == NULL)
        return;
    reply->protection = TROUPE__PEER__ROLES__PROTECTION__POLICY;
    reply->view = pack_text(policy->view == NULL ? "" : policy->view);
    reply->output = pack_text(policy->output == NULL ? "" : policy->output);
}

bool roles__answer_early(struct entities *es, struct message *m)
{
    const struct kind *k = &es->kinds->all[m->kind];
    Troupe__Peer__Roles reply;
    if (m->type != MESSAGE_REQUEST || m->sent || !m->request->from_entity) {
        message_decline(es->calls, m, TROUPE_PERMISSION_DENIED, "only nodes can call $roles");
        return true;
    }
    if (k->def->policy != NULL && message_payload(m).len > 0)
        return false;
    describe_policy(k, &reply);
    struct entity *e =
        table_find(&es->partitions[m->partition_id], m->hash, m->kind, message_id(m));
    if (e != NULL && e->phase == ENTITY_ACTIVE && k->def->policy != NULL) {
        entity__use(es, e);
        reply.stamp = roles__stamp(es, e);
    }
    m->losses_n = es->ownership->losses_n;
    m->executed = m->request->executed = true; /* the reply needs the lease */
    request_finish_packed(es->calls, m, pack_message(m->request->arena, &reply.base));
    return true;
}

/* ---- the request ---- */

static struct troupe_bytes caller_at(const Troupe__Peer__RolesRequest *request, size_t i)
{
    return troupe_bytes(request->callers[i].data, request->callers[i].len);
}

/* Returns NULL if the request is invalid. */
static const Troupe__Peer__RolesRequest *read_request(const struct message *m, struct arena *arena)
{
    ProtobufCMessage *message;
    if (unpack_message(arena, &troupe__peer__roles_request__descriptor, message_payload(m),
                       &message) != 0)
        return NULL;
    const Troupe__Peer__RolesRequest *request = (const void *)message;
    for (size_t i = 0; i < request->n_callers; i++) {
        if (behalf_read(caller_at(request, i)).name[0] == '\0')
            return NULL;
    }
    return request->n_callers <= ACCESS_CALLERS_MAX ? request : NULL;
}

struct troupe_bytes roles__callers_json(const struct message *m, struct arena *arena)
{
    const Troupe__Peer__RolesRequest *request = read_request(m, arena);
    struct json_text t = {.arena = arena};
    for (size_t i = 0; request != NULL && i < request->n_callers; i++)
        invocations__put_caller(&t, caller_at(request, i), false);
    json_text_put_literal(&t, "]");
    if (t.is_full || t.len == 1)
        return troupe_bytes_of("[]");
    t.data[0] = '['; /* replaces the first caller's comma */
    return troupe_bytes(t.data, t.len);
}

/* ---- the reply ---- */

/* Returns false if out of memory. */
static bool add_caller(struct arena *arena, Troupe__Peer__Roles *reply, const char *roles,
                       const char *parent_kind, struct troupe_bytes parent_id)
{
    Troupe__Peer__CallerRoles *c = arena_alloc(arena, sizeof *c);
    if (c == NULL)
        return false;
    troupe__peer__caller_roles__init(c);
    c->roles = arena_printf(arena, "%s", roles);
    c->parent_kind = pack_binary(arena_copy(arena, troupe_bytes_of(parent_kind)));
    c->parent_id = pack_binary(arena_copy(arena, parent_id));
    reply->callers[reply->n_callers++] = c;
    return c->roles != NULL && c->parent_kind.data != NULL && c->parent_id.data != NULL;
}

static bool ask_plugin(struct troupe_ctx *ctx, const Troupe__Peer__RolesRequest *request,
                       Troupe__Peer__Roles *reply)
{
    struct own_roles own;
    for (size_t i = 0; i < request->n_callers; i++) {
        roles__evaluate(ctx->es, ctx->e, caller_at(request, i), &own);
        if (!add_caller(&ctx->es->scratch, reply, own.list, own.parent_kind,
                        troupe_bytes(own.parent_id, own.parent_id_len)))
            return false;
    }
    return true;
}

bool roles__read_list(struct json_scan *s, struct arena *arena, char list[ROLE_LIST_BYTES])
{
    struct troupe_bytes role;
    bool is_valid = json_scan_enter(s, '[');
    list[0] = '\0';
    while (is_valid && json_scan_next(s, ']'))
        is_valid = json_scan_string(s, arena, &role) && role_list_add(list, role);
    return is_valid && !s->failed;
}

/* Reads a worker's reply: the parent's id, and then the roles of each caller. */
static bool read_result(const struct worker_entity *a, const struct invocation_result *result,
                        size_t callers_n, Troupe__Peer__Roles *reply)
{
    struct arena *arena = &a->es->scratch;
    struct json_scan s = json_scan(result->reply);
    struct troupe_bytes parent = {0};
    char list[ROLE_LIST_BYTES];
    bool is_valid = result->what == INVOCATION_WORKED && json_scan_enter(&s, '[') &&
                    json_scan_next(&s, ']') && json_scan_string(&s, arena, &parent);
    if (parent.len > NAME_ID_BYTES_MAX)
        parent.len = 0;
    while (is_valid && reply->n_callers < callers_n && json_scan_next(&s, ']')) {
        if (json_scan_null(&s))
            is_valid = add_caller(arena, reply, "", "", troupe_bytes(NULL, 0));
        else
            is_valid = roles__read_list(&s, arena, list) &&
                       add_caller(arena, reply, list, a->declared->parent, parent);
    }
    return is_valid && reply->n_callers == callers_n;
}

static int answer(struct troupe_ctx *ctx, struct worker_entity *a,
                  const struct invocation_result *result)
{
    struct arena *arena = &ctx->es->scratch;
    const Troupe__Peer__RolesRequest *request = read_request(ctx->m, arena);
    Troupe__Peer__CallerRoles *callers[ACCESS_CALLERS_MAX];
    Troupe__Peer__Roles reply;
    if (request == NULL)
        return context__decline(ctx, TROUPE_INVALID_ARGUMENT,
                                "the payload is not a valid RolesRequest");
    describe_policy(ctx->kind, &reply);
    reply.callers = callers;
    if (ctx->kind->def->policy != NULL) {
        /* The roles of earlier code must not meet the rules of later code. */
        if (a != NULL && (result == NULL || a->revision != ctx->kind->revision))
            return OUTCOME_NEEDS_WORKER;
        if (!(a == NULL ? ask_plugin(ctx, request, &reply)
                        : read_result(a, result, request->n_callers, &reply)))
            return context__fail(ctx, TROUPE_UNAVAILABLE, "the policy has given no roles");
        reply.stamp = roles__stamp(ctx->es, ctx->e);
    }
    struct troupe_bytes packed = pack_message(arena, &reply.base);
    if (packed.data == NULL)
        return context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory");
    troupe_reply(ctx, packed);
    return TROUPE_UNCHANGED;
}

void roles__run(struct troupe_ctx *ctx)
{
    struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    const struct invocation_result *result = a == NULL ? NULL : a->result;
    if (a != NULL)
        a->result = NULL;
    breaker__not_tried(ctx->es, ctx->e);
    ctx->result = result;
    if (result != NULL)
        invocations__note_caught(ctx, result);
    int outcome = answer(ctx, a, result);
    results__note_any(ctx, outcome);
    handler__conclude(ctx, outcome);
}
