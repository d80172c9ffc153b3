/* Authorizes the watches of a poll. */
#include "node/shell/auth/check.h"
#include "proto/unpack.h"
#include "topic.pb-c.h"

static enum acl_verdict decide_watch(const struct auth_session *s, struct troupe_bytes topic,
                                     struct acl_call *call)
{
    const struct auth_caller *c = s->caller;
    enum acl_verdict verdict = acl_decide_watch(s->rules->acl, c->name, &c->has, topic, call);
    if (auth__is_exempt(s, call))
        return ACL_ALLOWED;
    return verdict == ACL_BY_POLICY && auth__lacks_policy(s, call->kind) ? ACL_DENIED : verdict;
}

void auth__authorize_poll(const struct auth_session *s, struct runtime_request *r, size_t i,
                          struct troupe_bytes payload)
{
    ProtobufCMessage *message;
    if (unpack_message(r->arena, &troupe__rpc__poll_request__descriptor, payload, &message) != 0) {
        runtime_request_refuse(r, i, TROUPE_INVALID_ARGUMENT,
                               "the payload is not a valid PollRequest");
        return;
    }
    const Troupe__Rpc__PollRequest *poll = (const Troupe__Rpc__PollRequest *)(const void *)message;
    for (size_t k = 0; k < poll->n_watches; k++) {
        struct acl_call call;
        enum acl_verdict verdict = decide_watch(s, troupe_bytes_of(poll->watches[k]->topic), &call);
        if (verdict == ACL_DENIED) {
            auth__refuse(s, r, i, &call);
            return;
        }
        if (!auth__mark_inner(r, i, k, poll->n_watches,
                              auth__marks(s, &call, verdict == ACL_BY_POLICY)))
            return;
    }
}
