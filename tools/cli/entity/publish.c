/* troupe publish TOPIC [PAYLOAD]: one event, from JSON if the topic is an entity's. */
#include <stdio.h>
#include <string.h>

#include "common/base/name.h"
#include "proto/pack.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/output.h"
#include "tools/cli/entity/topic_lines.h"
#include "topic.pb-c.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char about[] =
    "Publishes an event to a topic. For an entity's topic (KIND:ID), EVENT is JSON in the\n"
    "kind's event type. For any other topic, it is a string.\n"
    "\n"
    "Prints the event's resume token, or an empty line if the topic has no watchers. The\n"
    "request is not retried; if there is no reply, the event may have been published.\n"
    "\n"
    "Examples:\n"
    "  troupe publish announcements 'the doors are open'\n"
    "  troupe publish venue:42 '{\"cancelled\": {\"slot\": \"2026-12-31T20:00Z\"}}'";

static const char epilogue[] = "Exit codes: 0 success; 1 error reply; 2 usage error; 3 no reply.";

static int show(const struct troupe_answer *answer, bool json)
{
    struct view view = {.code = answer->status, .answered = answer->answered};
    if (answer->status != TROUPE_OK) {
        snprintf(view.message, sizeof view.message, "%.300s", answer->message);
        return view_show_error(&view, json, stdout, stderr);
    }
    const Troupe__Rpc__PublishReply *reply = answer->reply;
    if (json)
        view_print_json(stdout, json_pack("{s:s, s:s}", "status", "OK", "token", reply->token));
    else
        printf("%s\n", reply->token);
    return EXIT_OK;
}

struct event {
    const char *topic;
    char *text;
    bool is_text; /* whatever the topic */
};

static int publish(struct connection *connection, void *data)
{
    const struct event *e = data;
    struct troupe_bytes kind, id;
    struct troupe_answer answer;
    Troupe__Rpc__PublishRequest message = TROUPE__RPC__PUBLISH_REQUEST__INIT;
    if (e->is_text || !name_split_topic(troupe_bytes_of(e->topic), &kind, &id))
        message.payload = pack_binary(troupe_bytes_of(e->text));
    else
        message.json = e->text;
    const struct troupe_request request = {.kind = "$topic",
                                           .id = e->topic,
                                           .method = "publish",
                                           .request = &message.base,
                                           .reply = &troupe__rpc__publish_reply__descriptor,
                                           .flags = TROUPE_CALL_NO_ID};
    troupe_client_request(connection->client, &request, &answer);
    int rc = show(&answer, connection->common->json);
    troupe_answer_free(&answer);
    return rc;
}

int command_publish(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    char *arguments[2], empty[] = "";
    int n;
    struct event event = {0};
    const struct option options[] = {
        FLAG_OPTION("text", &event.is_text, "send EVENT as a string, even to an entity's topic"),
        {0},
    };
    const struct usage usage = USAGE("publish", "TOPIC [EVENT]", 1, 2, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc == OPTIONS_GO_ON)
        rc = topic_check("publish", arguments[0], false);
    if (rc != OPTIONS_GO_ON)
        return rc;
    event.topic = arguments[0];
    event.text = n == 2 ? arguments[1] : empty;
    return command_connect(&usage, publish, &event);
}
