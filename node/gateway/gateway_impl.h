/* What the files of this folder share. */
#ifndef TROUPE_NODE_GATEWAY_IMPL_H
#define TROUPE_NODE_GATEWAY_IMPL_H

#include "node/gateway/gateway.h"
#include "proto/json/text.h"
#include "proto/json/type.h"
#include "proto/uri.h"

enum {
    PARTS_MAX = 6,    /* of a path: /v1/call/KIND/ID/METHOD, and one that is too many */
    PARAMS_MAX = 256, /* of a query */
    MAX_AGE_MS_MAX = 3600000,
};

/* A parameter of a query. */
struct param {
    struct troupe_bytes name, value;
    bool used;
};

/* ---- a request that is being routed ---- */

struct work {
    const struct gateway_config *config;
    struct arena *arena;
    const struct gateway_request *request;
    struct gateway_route *route;
    struct troupe_bytes parts[PARTS_MAX]; /* of the path, decoded; "v1" is the first */
    size_t parts_n;
    struct param *params;
    size_t params_n;
    bool reads; /* GET or HEAD */
};

/* ---- answer.c: answers, and problems ---- */

void gateway__add_field(struct gateway_response *r, const char *name, struct troupe_bytes value);
/* Refuses with a problem that has an HTTP status of its own. Makes the route an answer and returns
 * false, as gateway__refuse does, so that a check can end with it. */
bool gateway__refuse_as(struct work *w, unsigned http, enum troupe_status status,
                        const char *format, ...) __attribute__((format(printf, 4, 5)));
bool gateway__refuse(struct work *w, enum troupe_status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Writes {"type":"about:blank","title":…}; text may be anything. */
void gateway__put_problem(struct json_text *t, unsigned http, struct rpc_error error);
unsigned gateway__http_status(enum troupe_status status);
const char *gateway__ack_name(unsigned ack);
/* Returns a part of an error text: at most 80 bytes, and printable. */
const char *gateway__show(struct arena *arena, struct troupe_bytes text);

/* ---- origin.c: who asks, and from where ---- */

/* Returns whether the page that asks comes from this node, or from an origin that is allowed. */
bool gateway__is_welcome(const struct gateway_config *config,
                         const struct gateway_request *request);
/* Returns whether the name by which the request calls the node can be its own. */
bool gateway__is_named(const struct gateway_config *config, const struct gateway_request *request);
/* Adds the headers that the page needs to read the answer (CORS). */
void gateway__add_cors(const struct gateway_config *config, const struct gateway_request *request,
                       struct gateway_response *r);
/* Takes the token of the request into rpc, and the user in whose name it calls. False: refused. */
bool gateway__take_token(struct work *w);

/* ---- params.c: the query ---- */

bool gateway__read_params(struct work *w);
/* Returns a parameter of the query; NULL: it is not there. */
const struct param *gateway__param(struct work *w, const char *name);
/* Reads a parameter that is a number; *value stays if there is none. False: refused. */
bool gateway__number_param(struct work *w, const char *name, uint32_t max, uint32_t *value);
/* Refuses other parameters than those that were read, which are a mistake. known: for the text. */
bool gateway__end_params(struct work *w, const char *known);
/* Writes the parameters that are not used yet as the fields of a JSON request. */
bool gateway__params_to_json(struct work *w, const ProtobufCMessageDescriptor *descriptor,
                             struct troupe_bytes *json);

/* ---- calls.c, key.c: what becomes a call ---- */

/* Checks the target of a call. False: refused. */
bool gateway__check_name(struct work *w, struct troupe_bytes kind, struct troupe_bytes id,
                         struct troupe_bytes method);
/* Takes the parameter ack. False: refused. */
bool gateway__take_ack(struct work *w, struct rpc_call *call);
/* Begins a request with one call, and what all of them have: a token, a deadline. NULL: refused. */
struct rpc_call *gateway__begin_call(struct work *w, struct troupe_bytes kind,
                                     struct troupe_bytes id, struct troupe_bytes method);
/* Takes the call's request: the body, or, of a GET, what is in the query. False: refused. */
bool gateway__take_payload(struct work *w, struct rpc_call *call);
/* Takes the body, as JSON or as a message. False: refused. */
bool gateway__take_body(struct work *w, struct rpc_call *call);
void gateway__route_call(struct work *w);
void gateway__route_state(struct work *w);
void gateway__route_view(struct work *w);
/* Returns whether GET may make the call: it changes nothing, as far as this node knows the kind. */
bool gateway__call_reads(const struct work *w);
/* Takes the request id of an Idempotency-Key, if there is one. False: refused. */
bool gateway__take_key(struct work *w);

/* ---- transaction.c ---- */

void gateway__route_transaction(struct work *w);
/* Makes a transaction of a JSON array of calls. The text is UTF-8, and lives as long as the route.
 */
void gateway__route_call_list(struct work *w, struct troupe_bytes list);

/* ---- cluster.c: the kinds $node and $topic ---- */

struct node_method {
    const char *name;
    bool reads; /* it changes nothing */
};

/* Returns a method of $node; NULL: there are no more. */
const struct node_method *gateway__node_method(size_t i);
bool gateway__cluster_reads(const struct work *w);
void gateway__route_cluster(struct work *w);
void gateway__route_node(struct work *w);
void gateway__route_whoami(struct work *w);
void gateway__route_publish(struct work *w);

/* ---- others ---- */

void gateway__route_query(struct work *w);   /* query.c */
void gateway__route_watch(struct work *w);   /* watch.c */
void gateway__route_socket(struct work *w);  /* socket.c */
void gateway__route_openapi(struct work *w); /* openapi.c */
void gateway__route_file(struct work *w);    /* files.c */

#endif
