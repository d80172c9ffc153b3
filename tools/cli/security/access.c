/* troupe access: explains what a kind's policy and the node's ACL let a user do. */
#include <stdio.h>
#include <string.h>

#include "access.pb-c.h"
#include "common/acl/acl.h"
#include "common/base/name.h"
#include "proto/pack.h"
#include "proto/rpc.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char about[] =
    "Shows a user's roles in an entity and its parents, and which methods the kind's policy\n"
    "and the node's ACL allow. No method is called. With an ACL, this requires the operate role.\n"
    "It does not show that a deleted entity refuses `@user` and `@anybody`.\n"
    "\n"
    "USER is the name in a JWT, or `@anybody` for an anonymous caller. METHOD can also be\n"
    "`$view` for views and watches, or `$output` for the output of tasks.\n"
    "\n"
    "Examples:\n"
    "  troupe access ann booking/7\n"
    "  troupe access ann booking/7 cancel --claims '{\"org\": \"acme\"}'";

static const char epilogue[] =
    "Exit codes: 0 success; 1 METHOD is denied, or an error reply; 2 usage error; 3 no reply.";

static void show(const Troupe__Rpc__AccessRequest *request, const Troupe__Rpc__Access *access)
{
    int width = 0;
    if (strcmp(access->protection, "policy") != 0)
        printf("kind %s has no policy\n", request->kind);
    for (size_t i = 0; i < access->n_entities; i++) {
        const Troupe__Rpc__AccessRoles *e = access->entities[i];
        printf("roles of %s in %s%s: %s\n", request->user, i == 0 ? "" : "parent ", e->entity,
               e->roles[0] == '\0' ? "none" : e->roles);
    }
    for (size_t i = 0; i < access->n_methods; i++)
        if ((int)strlen(access->methods[i]->method) > width)
            width = (int)strlen(access->methods[i]->method);
    for (size_t i = 0; i < access->n_methods; i++) {
        const Troupe__Rpc__AccessVerdict *v = access->methods[i];
        printf("%-*s  %-7s  %s", width, v->method, v->allowed ? "allowed" : "denied", v->why);
        if (v->rule[0] != '\0')
            printf(" (rule: %s)", v->rule);
        putchar('\n');
    }
}

static int run(struct connection *connection, void *data)
{
    const Troupe__Rpc__AccessRequest *request = data;
    const struct common *common = connection->common;
    struct view view;
    void *reply = view_call(connection->client, "access", &request->base,
                            &troupe__rpc__access__descriptor, common->timeout_ms, &view);
    Troupe__Rpc__Access *access = reply;
    if (access == NULL)
        return view_show_error(&view, common->json, stdout, stderr);
    if (common->json)
        view_print_json(stdout, view_json(&access->base));
    else
        show(request, access);
    bool ok = request->method[0] == '\0' || (access->n_methods == 1 && access->methods[0]->allowed);
    troupe__rpc__access__free_unpacked(access, NULL);
    return ok ? EXIT_OK : EXIT_ANSWERED;
}

/* Writes the claims compactly, as a node does for a JWT. Returns false if they are invalid. */
static bool read_claims(const char *text, char claims[RPC_CLAIMS_BYTES_MAX + 1])
{
    json_t *json = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    size_t len =
        json_is_object(json) ? json_dumpb(json, claims, RPC_CLAIMS_BYTES_MAX, JSON_COMPACT) : 0;
    json_decref(json);
    return len > 0 && len <= RPC_CLAIMS_BYTES_MAX;
}

int command_access(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    const char *given_claims = NULL, *given_roles = "";
    char *arguments[3], claims[RPC_CLAIMS_BYTES_MAX + 1] = "", roles[RPC_ROLES_BYTES_MAX + 1],
                                                      kind_text[NAME_KIND_BYTES_MAX + 1];
    struct troupe_bytes kind, id;
    int n;
    const struct option options[] = {
        TEXT_OPTION("claims", &given_claims, "JSON", "the user's claims, as the policy sees them"),
        TEXT_OPTION("roles", &given_roles, "ROLE,...", "roles in the user's JWT, for the ACL"),
        {0},
    };
    const struct usage usage = USAGE("access", "USER KIND/ID [METHOD]", 2, 3, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    bool is_anonymous = strcmp(arguments[0], ACL_ANYBODY) == 0;
    if (!is_anonymous && !acl_user_is_valid(troupe_bytes_of(arguments[0])))
        return usage_error("access", "\"%.100s\": %s", arguments[0], ACL_USER_RULE);
    if (!parse_entity("access", arguments[1], &kind, &id))
        return EXIT_USAGE;
    if (given_claims != NULL && !read_claims(given_claims, claims))
        return usage_error("access", "--claims: expected a JSON object of at most 1,024 bytes");
    if (snprintf(roles, sizeof roles, "%s", given_roles) > RPC_ROLES_BYTES_MAX)
        return usage_error("access", "--roles: expected at most %d bytes", RPC_ROLES_BYTES_MAX);
    for (char *comma; (comma = strchr(roles, ',')) != NULL;)
        *comma = ' ';
    snprintf(kind_text, sizeof kind_text, "%.*s", (int)kind.len, (const char *)kind.data);
    Troupe__Rpc__AccessRequest request = TROUPE__RPC__ACCESS_REQUEST__INIT;
    request.kind = kind_text;
    request.id = pack_binary(id);
    request.user = pack_text(is_anonymous ? "" : arguments[0]);
    request.claims = claims;
    request.roles = roles;
    request.method = pack_text(n == 3 ? arguments[2] : "");
    return command_connect(&usage, run, &request);
}
