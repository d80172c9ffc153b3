/* troupe quarantine: which entities are held back, and why; troupe release KIND/ID: nothing is held
 * against that one any more; troupe release KIND: no node holds the kind back any more. What the
 * store remembers any node can tell, and lift; what a node knows by itself only that one. So every
 * live member is asked. */
#include <string.h>

#include "common/base/name.h"
#include "telemetry.pb-c.h"
#include "tools/cli/admin/quarantine_layout.h"
#include "tools/cli/cluster/question.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/output.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char epilogue[] =
    "Exit codes: 0 success; 1 error reply (release: also if there was nothing to release,\n"
    "or a kind could not be released on every node); 2 usage error; 3 no reply.";

/* ---- quarantine ---- */

static void take_list(void *data, const char *node, const ProtobufCMessage *message)
{
    quarantine_add(data, node, (const Troupe__Rpc__Quarantine *)(const void *)message);
}

static int list(struct connection *connection, void *data)
{
    const struct common *common = connection->common;
    struct quarantine *list = data;
    const struct question question = {.method = "quarantine",
                                      .answer = &troupe__rpc__quarantine__descriptor,
                                      .take = take_list,
                                      .data = list};
    int rc = question_ask(&question, connection, NULL);
    if (rc == EXIT_OK && common->json)
        view_print_json(stdout, quarantine_json(list));
    else if (rc == EXIT_OK)
        quarantine_show(list, stdout);
    return rc;
}

int command_quarantine(int argc, char **argv)
{
    static const char about[] =
        "Lists entities that are quarantined, or were recently, because their code crashed a\n"
        "node or fails repeatedly. Calls to a quarantined entity are rejected. Use\n"
        "`troupe release KIND/ID` to lift a quarantine.\n"
        "\n"
        "Example:\n"
        "  troupe quarantine";
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct quarantine all;
    char *arguments[1];
    int n;
    const struct usage usage = USAGE("quarantine", "[OPTION]...", 0, 0, &common, NULL);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    quarantine_init(&all);
    rc = command_connect(&usage, list, &all);
    quarantine_close(&all);
    return rc;
}

/* ---- release ---- */

static void take_release(void *data, const char *node, const ProtobufCMessage *message)
{
    (void)node;
    *(bool *)data |= ((const Troupe__Rpc__Release *)(const void *)message)->released != 0;
}

static int tell_release(const struct common *common, const char *entity, bool released)
{
    if (common->json)
        view_print_json(stdout, json_pack("{s:o, s:b}", "entity", view_text_json(entity),
                                          "released", released));
    else if (released)
        printf("%s is released and accepts calls again\n", entity);
    else
        fprintf(stderr, "%s is not quarantined: see `troupe quarantine`\n", entity);
    return released ? EXIT_OK : EXIT_ANSWERED;
}

struct held {
    const char *entity;
    struct troupe_bytes kind, id;
};

static int release(struct connection *connection, void *data)
{
    const struct held *held = data;
    char name[64], bytes[256];
    bool released = false;
    Troupe__Rpc__ReleaseRequest what = TROUPE__RPC__RELEASE_REQUEST__INIT;
    snprintf(name, sizeof name, "%.*s", (int)held->kind.len, (const char *)held->kind.data);
    memcpy(bytes, held->id.data, held->id.len);
    what.kind = name;
    what.id = (ProtobufCBinaryData){.len = held->id.len, .data = (uint8_t *)bytes};
    const struct question question = {.method = "release",
                                      .payload = &what.base,
                                      .answer = &troupe__rpc__release__descriptor,
                                      .take = take_release,
                                      .data = &released};
    int rc = question_ask(&question, connection, NULL);
    return rc == EXIT_OK ? tell_release(connection->common, held->entity, released) : rc;
}

/* ---- release of a kind ---- */

struct held_kind {
    char *name;
    const struct common *common;
    json_t *nodes; /* names of the nodes that held the kind back */
};

static void take_kind(void *data, const char *node, const ProtobufCMessage *message)
{
    const struct held_kind *held = data;
    if (!((const Troupe__Rpc__Release *)(const void *)message)->released)
        return;
    json_array_append_new(held->nodes, view_text_json(node));
    if (!held->common->json)
        printf("%s accepts calls to kind %s again\n", node, held->name);
}

static int release_kind(struct connection *connection, void *name)
{
    struct held_kind held = {.name = name, .common = connection->common, .nodes = json_array()};
    json_t *failed = json_array();
    Troupe__Rpc__ReleaseKindRequest what = TROUPE__RPC__RELEASE_KIND_REQUEST__INIT;
    what.kind = name;
    const struct question question = {.method = "release_kind",
                                      .payload = &what.base,
                                      .answer = &troupe__rpc__release__descriptor,
                                      .take = take_kind,
                                      .data = &held};
    int rc = question_ask(&question, connection, failed);
    bool released = json_array_size(held.nodes) > 0, all = json_array_size(failed) == 0;
    if (rc == EXIT_OK && held.common->json)
        view_print_json(stdout, json_pack("{s:s, s:b, s:O, s:O}", "kind", held.name, "released",
                                          released, "nodes", held.nodes, "failed", failed));
    else if (rc == EXIT_OK && !released)
        fprintf(stderr,
                "no node%s has an open circuit breaker for kind %s: see `troupe kinds`. For one "
                "entity, use troupe release %s/ID\n",
                all ? "" : " that replied", held.name, held.name);
    json_decref(held.nodes);
    json_decref(failed);
    return rc != EXIT_OK || (released && all) ? rc : EXIT_ANSWERED;
}

int command_release(int argc, char **argv)
{
    static const char about[] =
        "Releases an entity from quarantine and resets its crash count. See\n"
        "`troupe quarantine`.\n"
        "\n"
        "With only a kind, resets its circuit breaker on all nodes, even if the store is down.\n"
        "The breaker opens when many entities of the kind crash. See `troupe kinds`.\n"
        "\n"
        "Examples:\n"
        "  troupe release venue/42\n"
        "  troupe release venue";
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct held held;
    char *arguments[1];
    int n;
    const struct usage usage = USAGE("release", "[OPTION]... KIND[/ID]", 1, 1, &common, NULL);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    held.entity = arguments[0];
    const char *why;
    if (name_check_kind(troupe_bytes_of(held.entity), &why) == 0)
        return command_connect(&usage, release_kind, arguments[0]);
    return parse_entity("release", held.entity, &held.kind, &held.id)
               ? command_connect(&usage, release, &held)
               : EXIT_USAGE;
}
