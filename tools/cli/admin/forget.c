/* troupe forget NODE: a name that will not come back goes from the store's rows and from what the
 * nodes remember. The store decides whether it may; then all nodes are asked, for each remembers
 * the dead for itself. */
#include <string.h>

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/output.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char about[] =
    "Removes a retired node from the output of `troupe members` and `troupe status`. Fails\n"
    "if the node may still be running or owns partitions; run `troupe evict` first. A node\n"
    "that starts with the same name later joins as a new member.\n"
    "\n"
    "Example:\n"
    "  troupe forget node-2";

static const char epilogue[] = "Exit codes: 0 success; 1 rejected; 2 usage error; 3 no reply.";

/* Returns the answer, or NULL: `view` tells why. */
static ProtobufCMessage *ask(struct troupe_client *client, char *name, uint32_t timeout_ms,
                             struct view *view)
{
    Troupe__Rpc__ForgetRequest what = TROUPE__RPC__FORGET_REQUEST__INIT;
    what.node = name;
    return view_call(client, "forget", &what.base, &troupe__rpc__forget__descriptor, timeout_ms,
                     view);
}

/* Whether that node has forgotten it, too. */
static bool ask_at(const char *address, char *name, uint32_t timeout_ms)
{
    struct troupe_client *client;
    struct view view;
    char errmsg[VIEW_MESSAGE_BYTES];
    if (client_open(&client, address, timeout_ms, errmsg, sizeof errmsg) != 0)
        return false;
    ProtobufCMessage *message = ask(client, name, timeout_ms, &view);
    troupe_client_close(client);
    if (message == NULL)
        return false;
    protobuf_c_message_free_unpacked(message, NULL);
    return true;
}

/* Returns how many of the other nodes still show it. */
static size_t ask_others(struct troupe_client *client, char *name, uint32_t timeout_ms)
{
    struct view view;
    size_t left = 0;
    view_ask(client, VIEW_MEMBERS, timeout_ms, &view);
    for (size_t i = 0; view.members != NULL && i < view.members->n_members; i++) {
        const Troupe__Rpc__Member *m = view.members->members[i];
        if (!m->self && !view_is_gone(m))
            left += !ask_at(m->address, name, timeout_ms);
    }
    view_close(&view);
    return left;
}

static int run(struct connection *connection, void *name)
{
    struct view view;
    struct troupe_client *client = connection->client;
    const struct common *common = connection->common;
    ProtobufCMessage *message = ask(client, name, common->timeout_ms, &view);
    if (message == NULL)
        return view_show_error(&view, common->json, stdout, stderr);
    protobuf_c_message_free_unpacked(message, NULL);
    size_t left = ask_others(client, name, common->timeout_ms);
    if (common->json)
        view_print_json(stdout, json_pack("{s:s, s:s, s:I}", "node", (char *)name, "state",
                                          "forgotten", "still_shown_by", (json_int_t)left));
    else if (left == 0)
        printf("%s was removed from the member list\n", (char *)name);
    else
        printf("%s was removed from the member list. %zu node%s could not be notified and may show "
               "it for another hour\n",
               (char *)name, left, output_s(left));
    return EXIT_OK;
}

int command_forget(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    char *arguments[1];
    int n;
    const struct usage usage = USAGE("forget", "NODE", 1, 1, &common, NULL);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    return rc != OPTIONS_GO_ON ? rc : command_connect(&usage, run, arguments[0]);
}
