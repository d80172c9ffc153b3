/* Publishing, and reading views: calls that wait, with the messages that the nodes expect. */
#include "sdk/c/batch.h"
#include "topic.pb-c.h"

enum troupe_status troupe_client_publish(struct troupe_client *client, const char *topic,
                                         struct troupe_bytes payload, struct troupe_answer *answer)
{
    Troupe__Rpc__PublishRequest publish = TROUPE__RPC__PUBLISH_REQUEST__INIT;
    publish.payload.data = (uint8_t *)(uintptr_t)payload.data; /* which is only read */
    publish.payload.len = payload.len;
    const struct troupe_request request = {.kind = "$topic",
                                           .id = topic,
                                           .method = "publish",
                                           .request = &publish.base,
                                           .flags = TROUPE_CALL_NO_ID};
    return troupe_client_request(client, &request, answer);
}

enum troupe_status troupe_client_view(struct troupe_client *client, const char *kind,
                                      const char *id, uint32_t max_age_ms,
                                      const struct ProtobufCMessageDescriptor *type,
                                      struct troupe_answer *answer)
{
    Troupe__Rpc__ViewRequest view = TROUPE__RPC__VIEW_REQUEST__INIT;
    view.max_age_ms = max_age_ms;
    return troupe_client_call(client, kind, id, "$view", &view.base, type, answer);
}
