/* troupe why KIND/ID: where an entity lives, and how its partition came there. */
#include "common/base/name.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/cluster/why_layout.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/now.h"

enum { DEFAULT_TIMEOUT_MS = 5000, OWNER_TIMEOUT_MS = 1000, PARTITION_NONE = UINT32_MAX };

static const char about[] =
    "Shows an entity's partition, its owner, and the last 8 ownership changes with their\n"
    "causes. If a transaction has locked the entity, shows for how long, its phase and\n"
    "coordinator, and how many calls wait. The entity does not have to exist. The store\n"
    "must be available, except to show a lock.\n"
    "\n"
    "Examples:\n"
    "  troupe why venue/42\n"
    "  troupe why --partition 7";

static const char epilogue[] = "Exit codes: 0 success; 1 error reply; 2 usage error; 3 no reply.";

struct asked {
    struct common common;
    const char *entity;
    struct troupe_bytes kind, id;
    uint32_t partition;
};

/* Returns the owner's view of the entity, or NULL. A silent owner must not delay the rest. */
static ProtobufCMessage *ask_owner(const struct asked *a, struct troupe_client *client,
                                   const Troupe__Rpc__Ring *ring, uint32_t partition)
{
    char kind[NAME_KIND_BYTES_MAX + 1];
    struct view failed = {0};
    Troupe__Rpc__InspectRequest request = TROUPE__RPC__INSPECT_REQUEST__INIT;
    uint32_t timeout_ms = a->common.timeout_ms;
    if (a->entity == NULL || ring->owner[partition] == 0)
        return NULL;
    snprintf(kind, sizeof kind, "%.*s", (int)a->kind.len, (const char *)a->kind.data);
    request.kind = kind;
    request.id = (ProtobufCBinaryData){a->id.len, (uint8_t *)(uintptr_t)a->id.data};
    return view_call_node(client, ring->nodes[ring->owner[partition] - 1], "inspect", &request.base,
                          &troupe__rpc__inspect__descriptor,
                          timeout_ms < OWNER_TIMEOUT_MS ? timeout_ms : OWNER_TIMEOUT_MS, &failed);
}

static int show(const struct asked *a, struct troupe_client *client, const struct view *view)
{
    struct view failed;
    uint32_t n = (uint32_t)view->ring->n_owner;
    int bits = name_partition_bits(n);
    Troupe__Rpc__HistoryRequest request = TROUPE__RPC__HISTORY_REQUEST__INIT;
    request.partition = a->partition;
    if (a->entity != NULL && bits > 0)
        request.partition = name_partition(name_hash(a->kind, a->id), (unsigned)bits);
    if (request.partition >= n)
        return usage_error("why", "there is no partition %u: expected 0 to %u", request.partition,
                           n == 0 ? 0 : n - 1);
    ProtobufCMessage *owners_view = ask_owner(a, client, view->ring, request.partition);
    const Troupe__Rpc__Inspect *inspect = (const void *)owners_view;
    ProtobufCMessage *message =
        view_call(client, "history", &request.base, &troupe__rpc__history__descriptor,
                  a->common.timeout_ms, &failed);
    if (message == NULL) {
        if (!a->common.json) /* locks last longest while the store is away */
            why_layout_lock(stdout, inspect);
        protobuf_c_message_free_unpacked(owners_view, NULL);
        return view_show_error(&failed, a->common.json, stdout, stderr);
    }
    view_ask(client, VIEW_OWNERS, a->common.timeout_ms, &failed);
    struct why why = {.owners = failed.code == TROUPE_OK ? failed.owners : NULL,
                      .entity = a->entity,
                      .partition = request.partition,
                      .asked = view->status->name,
                      .ring = view->ring,
                      .history = (const Troupe__Rpc__History *)(const void *)message,
                      .inspect = inspect,
                      .now_ms = wall_ms()};
    if (a->common.json)
        view_print_json(stdout, why_json(&why));
    else
        why_layout(stdout, &why);
    view_close(&failed);
    protobuf_c_message_free_unpacked(owners_view, NULL);
    protobuf_c_message_free_unpacked(message, NULL);
    return EXIT_OK;
}

static int run(struct connection *connection, void *data)
{
    const struct asked *a = data;
    int rc;
    struct view view;
    view_ask(connection->client, VIEW_STATUS | VIEW_RING, a->common.timeout_ms, &view);
    if (view.code != TROUPE_OK)
        rc = view_show_error(&view, a->common.json, stdout, stderr);
    else
        rc = show(a, connection->client, &view);
    view_close(&view);
    return rc;
}

int command_why(int argc, char **argv)
{
    struct asked a = {.common.timeout_ms = DEFAULT_TIMEOUT_MS, .partition = PARTITION_NONE};
    char *arguments[1];
    int n;
    const struct option options[] = {
        NUMBER_OPTION("partition", &a.partition, 0, PARTITIONS_MAX - 1, "N",
                      "look up a partition instead of an entity"),
        {0},
    };
    const struct usage usage = USAGE("why", "KIND/ID | --partition N", 0, 1, &a.common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if ((n == 1) == (a.partition != PARTITION_NONE))
        return usage_error("why", "expected either KIND/ID or --partition N");
    if (n == 1) {
        a.entity = arguments[0];
        if (!parse_entity("why", a.entity, &a.kind, &a.id))
            return EXIT_USAGE;
    }
    return command_connect(&usage, run, &a);
}
