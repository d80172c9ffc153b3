/* Adds the ACL's verdicts to a call of `$node access`, because the runtime does not know the ACL.
 */
#include "access.pb-c.h"
#include "node/shell/auth/check.h"
#include "proto/pack.h"
#include "proto/unpack.h"

/* Fills in `out`. Returns false if out of memory. */
static bool decide_all(const struct auth_session *s, struct arena *arena,
                       const Troupe__Rpc__AccessRequest *in, Troupe__Rpc__AccessAcl *out)
{
    const struct acl *acl = s->rules->acl;
    bool has_user = in->user[0] != '\0';
    const char *name = has_user ? in->user : ACL_ANYBODY;
    struct acl_standing has =
        acl_standing(acl, name, has_user ? ACL_SIGNED : ACL_HIMSELF, troupe_bytes_of(in->roles));
    struct acl_call call = {troupe_bytes_of(in->kind), troupe_bytes(in->id.data, in->id.len),
                            troupe_bytes_of(ACL_BYPASS)};
    const struct troupe_kind *kind = catalog_kind(s->kinds, call.kind);
    if (kind == NULL || call.id.len == 0) /* the runtime refuses the call */
        return true;
    size_t n = kind->methods_n;
    out->bypass = acl_decide(acl, name, &has, &call) == ACL_ALLOWED;
    out->denied = arena_calloc(arena, n + 2, sizeof *out->denied);
    for (size_t i = 0; out->denied != NULL && i < n + 2; i++) {
        const char *method = i < n ? kind->methods[i].name : i == n ? "$view" : "$output";
        bool reads = i >= n || (kind->methods[i].flags & TROUPE_METHOD_READ) != 0;
        call.method = troupe_bytes_of(method);
        enum acl_verdict verdict = acl_decide_if(acl, name, &has, &call, reads);
        if (verdict == ACL_DENIED || (verdict == ACL_BY_POLICY && kind->policy == NULL))
            out->denied[out->n_denied++] = pack_text(method);
    }
    return out->denied != NULL;
}

void auth__explain(const struct auth_session *s, struct runtime_request *r, size_t i)
{
    struct troupe_bytes *payload = &r->rpc->calls[i].payload, packed = {0};
    ProtobufCMessage *message;
    if (unpack_message(r->arena, &troupe__rpc__access_request__descriptor, *payload, &message) != 0)
        return; /* the runtime refuses the call */
    Troupe__Rpc__AccessRequest in = *(Troupe__Rpc__AccessRequest *)(void *)message;
    Troupe__Rpc__AccessAcl acl = TROUPE__RPC__ACCESS_ACL__INIT;
    if (in.user[0] != '\0' && !acl_user_is_valid(troupe_bytes_of(in.user))) {
        runtime_request_refuse(r, i, TROUPE_INVALID_ARGUMENT, ACL_USER_RULE);
        return;
    }
    in.acl = &acl;
    if (decide_all(s, r->arena, &in, &acl))
        packed = pack_message(r->arena, &in.base);
    if (packed.data == NULL)
        runtime_request_refuse(r, i, TROUPE_RESOURCE_EXHAUSTED, AUTH_NO_MEMORY);
    else
        *payload = packed;
}
