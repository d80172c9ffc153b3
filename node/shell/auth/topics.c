/* Authorizes the watches of a poll. */
#include "node/shell/auth/check.h"
#include "proto/query.h"
#include "proto/unpack.h"
#include "proto/uri.h"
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

/* Decides a live query as its call of $query. The runtime refuses a malformed topic by itself,
 * without ending the poll's other watches. */
static enum acl_verdict decide_query(const struct auth_session *s, struct arena *arena,
                                     struct troupe_bytes topic, struct acl_call *call)
{
    struct query q;
    *call = (struct acl_call){troupe_bytes_of("$topic"), topic, troupe_bytes_of("poll")};
    const char *why = query_from_topic(arena, topic, &q);
    if (why != NULL)
        return why == URI_NO_MEMORY ? ACL_DENIED : ACL_BY_POLICY;
    *call = (struct acl_call){q.kind, query_id(arena, &q), troupe_bytes_of(QUERY_METHOD)};
    return call->id.data == NULL ? ACL_DENIED : auth__decide(s, call);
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
        struct troupe_bytes topic = troupe_bytes_of(poll->watches[k]->topic);
        enum acl_verdict verdict = name_is_query_topic(topic)
                                       ? decide_query(s, r->arena, topic, &call)
                                       : decide_watch(s, topic, &call);
        if (verdict == ACL_DENIED) {
            auth__refuse(s, r, i, &call);
            return;
        }
        if (!auth__mark_inner(r, i, k, poll->n_watches,
                              auth__marks(s, &call, verdict == ACL_BY_POLICY)))
            return;
    }
}
