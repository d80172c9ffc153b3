/* Calls with JSON payloads: translates them to protobuf before they go in, and the replies back to
 * JSON, by the descriptors of the kinds' methods. This happens outside of the core's lock. */
#ifndef TROUPE_NODE_SHELL_CORE_JSON_CALLS_H
#define TROUPE_NODE_SHELL_CORE_JSON_CALLS_H

#include "node/runtime/runtime.h"

/* Translates the calls of a request from JSON, and refuses those that cannot be translated. rpc:
 * the same that the request was made for. */
void json_calls_in(const struct runtime *rt, struct runtime_request *request,
                   struct rpc_request *rpc);
void json_calls_out(const struct runtime *rt, struct runtime_request *request);

#endif
