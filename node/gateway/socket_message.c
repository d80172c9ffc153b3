/* Messages that clients send over a WebSocket; socket.c has the formats. A call is routed as if it
 * had come as a separate request. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/gateway/stream.h"
#include "proto/json/number.h"

enum { LOAD_FLAGS = JSON_REJECT_DUPLICATES };

static const char no_memory[] = "{\"problem\":{\"title\":\"UNAVAILABLE\"}}";

struct saying {
    const struct gateway_config *config;
    struct arena *arena;
    struct gateway_socket_message *said;
};

/* {"n":1,"problem":{…}}; problem is JSON. */
static void answer_problem(struct saying *s, struct troupe_bytes problem)
{
    struct json_text t = {.arena = s->arena};
    json_text_put_literal(&t, "{");
    if (s->said->number.len > 0) {
        json_text_put_literal(&t, "\"n\":");
        json_text_put(&t, (const char *)s->said->number.data, s->said->number.len);
        json_text_put_literal(&t, ",");
    }
    json_text_put_literal(&t, "\"problem\":");
    json_text_put(&t, (const char *)problem.data, problem.len);
    json_text_put_literal(&t, "}");
    s->said->what = GATEWAY_MESSAGE_PROBLEM;
    s->said->text = t.is_full ? troupe_bytes_of(no_memory) : troupe_bytes(t.data, t.len);
}

static void refuse(struct saying *s, const char *why)
{
    struct json_text t = {.arena = s->arena};
    gateway__put_problem(
        &t, 400,
        (struct rpc_error){TROUPE_INVALID_ARGUMENT, troupe_bytes_of(why), NOT_STARTED(NODE)});
    answer_problem(s, troupe_bytes(t.data, t.len));
}

/* A member that is a string; empty if there is none. */
static struct troupe_bytes member_text(struct arena *arena, const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    if (!json_is_string(value))
        return troupe_bytes("", 0);
    struct troupe_bytes text =
        arena_copy(arena, troupe_bytes(json_string_value(value), json_string_length(value)));
    return text.data == NULL ? troupe_bytes("", 0) : text;
}

/* A value as JSON text in the arena; empty if there is none, or no memory. */
static struct troupe_bytes dump(struct arena *arena, const json_t *value)
{
    size_t flags = JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(17);
    size_t len = value == NULL ? 0 : json_dumpb(value, NULL, 0, flags);
    char *text = len == 0 ? NULL : arena_alloc(arena, len);
    if (text == NULL || json_dumpb(value, text, len, flags) != len)
        return troupe_bytes(NULL, 0);
    return troupe_bytes(text, len);
}

/* ---- keys ---- */

enum { N_BYTES_MAX = 64 };

static bool is_text(const json_t *value)
{
    return json_is_string(value);
}

static bool is_text_or_null(const json_t *value)
{
    return json_is_string(value) || json_is_null(value);
}

static bool is_object(const json_t *value)
{
    return json_is_object(value);
}

static bool is_label(const json_t *value)
{
    return json_is_integer(value) ||
           (json_is_string(value) && json_string_length(value) <= N_BYTES_MAX);
}

static bool is_boolean(const json_t *value)
{
    return json_is_boolean(value);
}

static bool is_topics(const json_t *value)
{
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (!json_is_string(json_array_get(value, i)))
            return false;
    }
    return json_is_array(value) || json_is_null(value);
}

struct key {
    const char *name;
    bool (*takes)(const json_t *value); /* NULL: the value is checked where it is used */
    const char *wanted;
};

/* The keys that an object may have. Any other is refused: a "key" that is passed over lets a retry
 * run twice, and a misspelled "request" makes an empty call. */
struct shape {
    const char *where, *example;
    struct key keys[10]; /* up to one without a name */
};

#define A_TEXT  "a string"
#define A_LABEL "an integer, or a string of up to 64 bytes"
#define A_LIST  "an array of strings, such as [\"venue:42\"]"
#define THE_CALL                                                                                   \
    "{\"call\":{\"kind\":\"venue\",\"id\":\"42\",\"method\":\"book\",\"request\":{},\"key\":"      \
    "\"order-17\",\"ack\":\"durable\",\"timeout_ms\":5000},\"n\":1}"

static const struct shape beside_call = {
    "next to \"call\"", THE_CALL, {{"call", is_object, "an object"}, {"n", is_label, A_LABEL}}};
static const struct shape within_call = {"inside \"call\"",
                                         THE_CALL,
                                         {{"kind", is_text, A_TEXT},
                                          {"id", is_text, A_TEXT},
                                          {"method", is_text, A_TEXT},
                                          {"request", NULL, NULL},
                                          {"key", is_text, A_TEXT},
                                          {"ack", is_text, A_TEXT},
                                          {"timeout_ms", NULL, NULL},
                                          {"attempt", NULL, NULL},
                                          {"traceparent", is_text, A_TEXT}}};
static const struct shape within_transaction = {
    "inside \"call\" in a transaction",
    "{\"call\":{\"transaction\":[{\"kind\":\"venue\",\"id\":\"42\",\"method\":\"book\","
    "\"request\":{}}],\"key\":\"order-17\",\"timeout_ms\":5000},\"n\":1}",
    {{"transaction", NULL, NULL},
     {"key", is_text, A_TEXT},
     {"ack", is_text, A_TEXT},
     {"timeout_ms", NULL, NULL},
     {"attempt", NULL, NULL},
     {"traceparent", is_text, A_TEXT}}};
static const struct shape of_topics = {
    "in a watch message",
    "{\"watch\":[\"venue:42\"],\"unwatch\":[\"venue:7\"],\"lag\":\"resync\",\"id\":\"THE LAST "
    "ID\"}",
    {{"watch", is_topics, A_LIST},
     {"unwatch", is_topics, A_LIST},
     {"lag", is_text_or_null, A_TEXT},
     {"ids", is_text_or_null, A_TEXT},
     {"id", is_text_or_null, A_TEXT},
     {"views", is_boolean, "true or false"},
     {"n", NULL, NULL}}};

static const struct key *find_key(const struct shape *shape, const char *name)
{
    for (const struct key *k = shape->keys; k->name != NULL; k++) {
        if (strcmp(k->name, name) == 0)
            return k;
    }
    return NULL;
}

/* Refuses an object with another key than those of the shape, or with a value of another type.
 * other: where a misplaced key may belong; may be NULL. Returns false if it has refused. */
static bool check_keys(struct saying *s, json_t *object, const struct shape *shape,
                       const struct shape *other)
{
    char why[512];
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *name = json_object_iter_key(at);
        const struct key *k = find_key(shape, name);
        if (k != NULL && (k->takes == NULL || k->takes(json_object_iter_value(at))))
            continue;
        if (k != NULL)
            snprintf(why, sizeof why, "not executed: \"%s\" must be %s", name, k->wanted);
        else if (other != NULL && find_key(other, name) != NULL)
            snprintf(why, sizeof why, "not executed: \"%s\" belongs %s: write %s", name,
                     other->where, other == &within_transaction ? other->example : shape->example);
        else
            snprintf(why, sizeof why, "not executed: \"%s\" is not allowed %s: write %s",
                     gateway__show(s->arena, troupe_bytes_of(name)), shape->where, shape->example);
        refuse(s, why);
        return false;
    }
    return true;
}

/* ---- calls ---- */

static void add_param(struct work *w, const char *name, struct troupe_bytes value)
{
    if (value.len > 0)
        w->params[w->params_n++] = (struct param){.name = troupe_bytes_of(name), .value = value};
}

static bool is_transaction(const json_t *call)
{
    return json_object_get(call, "transaction") != NULL;
}

/* Returns false if the message has been refused. */
static bool check_call(struct saying *s, json_t *message, json_t *call)
{
    const struct shape *within = is_transaction(call) ? &within_transaction : &within_call;
    if (!check_keys(s, message, &beside_call, within) || !check_keys(s, call, within, &beside_call))
        return false;
    if (s->said->number.len == 0)
        refuse(s, "a call needs an \"n\": a number or string that identifies its reply");
    else if (!is_transaction(call) &&
             (json_object_get(call, "kind") == NULL || json_object_get(call, "id") == NULL ||
              json_object_get(call, "method") == NULL))
        refuse(s, "not executed: a call needs \"kind\", \"id\" and \"method\": write " THE_CALL);
    else
        return true;
    return false;
}

/* Without memory the name is empty, which is refused; with none the server would call as itself. */
static struct troupe_bytes copy_user(struct arena *arena, struct troupe_bytes user)
{
    if (user.data == NULL)
        return user;
    struct troupe_bytes copy = arena_copy(arena, user);
    return copy.data != NULL ? copy : troupe_bytes("", 0);
}

/* Returns the JSON text of the call's "request" or "transaction", with its numbers unchanged. */
static struct troupe_bytes request_text(struct arena *arena, json_t *message,
                                        struct troupe_bytes text)
{
    json_t *call = json_object_get(message, "call");
    const char *name = is_transaction(call) ? "transaction" : "request";
    struct troupe_bytes source = troupe_bytes(NULL, 0);
    if (json_number_may_round(text))
        source = json_member_source(call, json_member_source(message, text, "call"), name);
    return source.len > 0 ? arena_copy(arena, source) : dump(arena, json_object_get(call, name));
}

/* Returns the call's own traceparent, or else the handshake's. Copies it, because the socket may
 * end before the call. */
static struct troupe_bytes trace_of(struct arena *arena, const struct gateway_request *handshake,
                                    const json_t *call)
{
    if (json_object_get(call, "traceparent") != NULL)
        return member_text(arena, call, "traceparent");
    return arena_copy(arena, handshake->traceparent);
}

static void say_call(struct saying *s, const struct gateway_request *request, const json_t *call,
                     struct troupe_bytes body)
{
    struct gateway_route *route = &s->said->call;
    struct param params[3];
    struct gateway_request own = {
        .method = troupe_bytes_of("POST"),
        .content_type = troupe_bytes_of("application/json"),
        .authorization = request->authorization,
        .cookie = request->cookie,
        .user = copy_user(s->arena, request->user),
        .now_ms = request->now_ms,
        .body = body,
        .idempotency_key = json_object_get(call, "key") == NULL
                               ? troupe_bytes(NULL, 0)
                               : member_text(s->arena, call, "key"),
        .traceparent = trace_of(s->arena, request, call),
    };
    struct work w = {
        .config = s->config,
        .arena = s->arena,
        .request = &own,
        .route = route,
        .params = params,
        .parts = {troupe_bytes_of("v1"), troupe_bytes_of("call"),
                  member_text(s->arena, call, "kind"), member_text(s->arena, call, "id"),
                  member_text(s->arena, call, "method")},
        .parts_n = 5,
    };
    add_param(&w, "ack", member_text(s->arena, call, "ack"));
    add_param(&w, "timeout_ms", dump(s->arena, json_object_get(call, "timeout_ms")));
    add_param(&w, "attempt", dump(s->arena, json_object_get(call, "attempt")));
    *route = (struct gateway_route){.request = own};
    if (is_transaction(call))
        gateway__route_call_list(&w, body);
    else
        gateway__route_call(&w);
    s->said->what = GATEWAY_MESSAGE_CALL;
    if (route->what != GATEWAY_CALL)
        answer_problem(s, route->response.body);
}

struct troupe_bytes gateway_socket_reply(const struct gateway_config *config, struct arena *arena,
                                         const struct gateway_socket_message *said,
                                         const struct rpc_reply *reply)
{
    struct gateway_socket_message answered = {.number = said->number};
    struct saying s = {config, arena, &answered};
    struct gateway_response r;
    gateway_answer(config, arena, &said->call, reply, &r);
    if (r.status != 200) {
        answer_problem(&s, r.body);
        bool is_written = answered.text.data != (const uint8_t *)no_memory;
        return is_written ? answered.text : troupe_bytes(NULL, 0);
    }
    struct json_text t = {.arena = arena};
    json_text_put_literal(&t, "{\"n\":");
    json_text_put(&t, (const char *)said->number.data, said->number.len);
    bool is_json = troupe_bytes_equal(r.fields[0].value, troupe_bytes_of("application/json"));
    json_text_put_literal(&t, is_json ? ",\"reply\":" : ",\"bytes\":");
    if (is_json)
        json_text_put(&t, (const char *)r.body.data, r.body.len);
    else
        json_text_put_base64(&t, r.body);
    const char *ack = gateway__ack_name(reply->results[0].ack);
    json_text_put_literal(&t, ",\"ack\":\"");
    json_text_put(&t, ack, strlen(ack));
    json_text_put_literal(&t, "\",\"version\":");
    json_text_put_uint(&t, reply->results[0].version);
    if (reply->results[0].message.len > 0) {
        json_text_put_literal(&t, ",\"warning\":");
        json_text_put_string(&t, reply->results[0].message);
    }
    json_text_put_literal(&t, "}");
    return t.is_full ? troupe_bytes(NULL, 0) : troupe_bytes(t.data, t.len);
}

/* ---- topics ---- */

static bool say_watch(struct saying *s, struct stream *stream, const json_t *topics,
                      const json_t *views)
{
    for (size_t i = 0; i < json_array_size(topics); i++) {
        const json_t *topic = json_array_get(topics, i);
        struct troupe_bytes name =
            troupe_bytes(json_string_value(topic), json_string_length(topic));
        const char *why = stream__add(stream, name);
        if (why != NULL) {
            refuse(s, why);
            return false;
        }
        if (views != NULL)
            stream__find(stream, name)->wants_views = json_is_true(views);
    }
    return true;
}

static void say_unwatch(struct stream *stream, const json_t *topics)
{
    for (size_t i = 0; i < json_array_size(topics); i++) {
        const json_t *topic = json_array_get(topics, i);
        struct stream_topic *found =
            stream__find(stream, troupe_bytes(json_string_value(topic), json_string_length(topic)));
        if (found != NULL)
            *found = stream->topics[--stream->topics_n];
    }
}

static void say_topics(struct saying *s, struct troupe_bytes state, const json_t *message)
{
    struct stream stream;
    const json_t *watch = json_object_get(message, "watch");
    struct troupe_bytes lag = member_text(s->arena, message, "lag");
    struct troupe_bytes ids = member_text(s->arena, message, "ids");
    if (!stream__read(s->arena, state, &stream)) {
        refuse(s, "there is no memory left: try again later");
        return;
    }
    if (lag.len > 0 && !stream__set_lag(&stream, lag)) {
        refuse(s, "lag: expected resync, latest or close");
        return;
    }
    if (ids.len > 0 && !stream__set_ids(&stream, ids)) {
        refuse(s, "ids: expected each or sparse");
        return;
    }
    say_unwatch(&stream, json_object_get(message, "unwatch"));
    if (!say_watch(s, &stream, watch, json_object_get(message, "views")))
        return;
    stream__resume(s->arena, &stream, member_text(s->arena, message, "id"));
    s->said->what = GATEWAY_MESSAGE_TOPICS;
    s->said->state = stream__write(s->arena, &stream);
    if (s->said->state.len == 0)
        refuse(s, "there is no memory left: try again later");
}

/* ---- all messages ---- */

/* NULL: it has been refused. */
static json_t *load(struct saying *s, struct troupe_bytes message)
{
    char why[JSON_ERROR_TEXT_LENGTH + 64];
    json_error_t error;
    if (message.len > GATEWAY_SOCKET_BYTES_MAX) {
        refuse(s, "the message is larger than 256 KiB");
        return NULL;
    }
    json_t *json = json_number_load(message, LOAD_FLAGS, &error);
    if (json == NULL) {
        snprintf(why, sizeof why, "the message is not JSON: %s (at byte %d)", error.text,
                 error.position);
        refuse(s, why);
    }
    return json;
}

_Static_assert(GATEWAY_SOCKET_BYTES_MAX == 256 << 10, "the text names it");

void gateway_socket_read(const struct gateway_config *config, struct arena *arena,
                         const struct gateway_request *request, struct troupe_bytes state,
                         struct troupe_bytes message, struct gateway_socket_message *said)
{
    static const char forms[] =
        "the message is neither {\"watch\":[\"venue:42\"]}, {\"unwatch\":[\"venue:42\"]} nor "
        "{\"call\":{\"kind\":\"venue\",\"id\":\"42\",\"method\":\"book\",\"request\":{}},\"n\":1}";
    struct saying s = {config, arena, said};
    *said = (struct gateway_socket_message){.state = state};
    json_t *json = load(&s, message);
    if (json == NULL)
        return;
    json_t *n = json_object_get(json, "n"), *call = json_object_get(json, "call");
    if (is_label(n))
        said->number = dump(arena, n);
    if (call != NULL) {
        if (check_call(&s, json, call))
            say_call(&s, request, call, request_text(arena, json, message));
    } else if (json_object_get(json, "watch") != NULL || json_object_get(json, "unwatch") != NULL) {
        if (check_keys(&s, json, &of_topics, NULL))
            say_topics(&s, state, json);
    } else if (is_transaction(json)) {
        check_keys(&s, json, &beside_call, &within_transaction); /* says where it belongs */
    } else {
        refuse(&s, forms);
    }
    json_decref(json);
}
