/* troupe acl: what the ACL says, without a node. */
#include <stdio.h>
#include <string.h>

#include "common/acl/queries.h"
#include "common/base/built_in.h"
#include "common/base/name.h"
#include "common/base/query_name.h"
#include "tools/cli/common/options.h"
#include "tools/cli/common/settings.h"
#include "tools/cli/security/acl_file.h"

static const char about[] =
    "Checks whether the ACL allows a call, and shows the deciding rule. Without a caller,\n"
    "validates the file and warns about suspicious lines. The command does not contact a\n"
    "node, so it cannot know which methods are read-only, or what a kind's policy allows.\n"
    "\n"
    "CALLER is a user (alice), a JWT user (jwt:ann), a local process (uid:1000), a node\n"
    "(node:n1), `@secret` (a client with only the cluster secret) or `@anybody`.\n"
    "\n"
    "Examples:\n"
    "  troupe acl check\n"
    "  troupe acl check alice venue/42 book\n"
    "  troupe acl check jwt:ann venue/42 book --roles seller\n"
    "  troupe acl check jwt:ann venue/42 '$transaction'\n"
    "  troupe acl check hooks venue/42 '$bypass'\n"
    "  troupe acl check shop venue/42 book --user ann   # shop impersonates ann";

static const char epilogue[] =
    "Exit codes: 0 allowed, or the file is valid; 1 not allowed, or the file is invalid;\n"
    "2 usage error.";

static void print_reason(const struct acl_reason *why)
{
    if (why->rule[0] == '\0')
        printf("no rule allows it\n");
    else if (why->line == 0)
        printf("built-in rule: %s\n", why->rule);
    else
        printf("line %u: %s\n", (unsigned)why->line, why->rule);
}

/* The caller in question. */
struct asker {
    const char *name;
    enum acl_way way;
    const char *roles, *user; /* the options; NULL: not given */
};

static const char *verdict_text(enum acl_verdict verdict, int built_in)
{
    if (verdict == ACL_BY_POLICY)
        return "it depends on the kind's policy (see troupe access); without one, not allowed";
    if (verdict != ACL_DEPENDS)
        return verdict == ACL_ALLOWED ? "allowed" : "not allowed";
    return built_in == METHOD_TRANSACTION
               ? "it depends on the calls: an end user's must be read-only or declared as "
                 "\"transaction\""
               : "it depends on whether the method is read-only (see troupe methods)";
}

/* Returns whether the call watches a topic that only `@policy` opens, and then sets *why. */
static bool is_watch_by_policy(const struct acl *acl, const char *caller,
                               const struct acl_standing *has, const struct acl_call *call,
                               struct acl_reason *why)
{
    struct acl_call view;
    if (!troupe_bytes_equal(call->kind, troupe_bytes_of("$topic")) ||
        !troupe_bytes_equal(call->method, troupe_bytes_of("poll")) ||
        acl_decide_watch(acl, caller, has, call->id, &view) != ACL_BY_POLICY)
        return false;
    acl_explain(acl, caller, has, &view, why);
    return true;
}

static int explain(const struct acl *acl, const char *caller, struct acl_standing has,
                   const struct acl_call *call)
{
    char roles[256], rule[ACL_ERRMSG_BYTES];
    struct acl_reason why;
    int built_in = built_in_named(call->method);
    enum acl_verdict verdict = acl_explain(acl, caller, &has, call, &why);
    if (built_in == METHOD_TRANSACTION && has.roles != 0)
        verdict = acl_decide_transaction(acl, caller, &has, call);
    if (is_watch_by_policy(acl, caller, &has, call, &why))
        verdict = ACL_BY_POLICY;
    acl_roles_text(acl, has.roles, roles, sizeof roles);
    printf("%s\n", verdict_text(verdict, built_in));
    printf("  roles of %s: %s\n  ", caller, roles[0] == '\0' ? "none" : roles);
    acl_roles_text(acl, has.withheld, roles, sizeof roles);
    if (has.is_reserved)
        printf(ACL_RESERVED_NAME "\n  ", caller, caller);
    else if (has.withheld != 0)
        printf("not granted, because users can choose their names: %s\n  ", roles);
    print_reason(&why);
    if (verdict != ACL_ALLOWED && acl_suggest_rule(acl, caller, &has, call, built_in, rule)) {
        printf("  wildcards do not grant it; this rule would: %s\n", rule);
        if (name_is_query_method(call->method) && acl_hides_entities(acl, &has, call->kind))
            printf("  warning: the index can then show entities that a `deny` hides\n");
    }
    return verdict == ACL_ALLOWED ? EXIT_OK : EXIT_ANSWERED;
}

static int answer(const struct acl *acl, const struct asker *who, const struct acl_call *call)
{
    char claimed[1024];
    snprintf(claimed, sizeof claimed, "%s", who->roles == NULL ? "" : who->roles);
    for (char *comma; (comma = strchr(claimed, ',')) != NULL;)
        *comma = ' ';
    struct acl_standing has = acl_standing(acl, who->name, who->way, troupe_bytes_of(claimed));
    if (who->user == NULL)
        return explain(acl, who->name, has, call);
    if (!acl_may_impersonate(acl, has.roles)) {
        printf("not allowed\n"
               "  %s does not have the built-in role impersonate\n",
               who->name);
        return EXIT_ANSWERED;
    }
    has = acl_standing(acl, who->user, ACL_IMPERSONATED, troupe_bytes(NULL, 0));
    return explain(acl, who->user, has, call);
}

/* Takes the caller's word. Returns 0 or EXIT_USAGE. */
static int read_asker(struct asker *who, const char *word)
{
    bool has_prefix = strncmp(word, ACL_JWT, strlen(ACL_JWT)) == 0;
    who->name = has_prefix ? word + strlen(ACL_JWT) : word;
    who->way = has_prefix || who->roles != NULL ? ACL_SIGNED : ACL_HIMSELF;
    if (who->way == ACL_SIGNED && !acl_user_is_valid(troupe_bytes_of(who->name)))
        return usage_error("acl", "\"%.100s\": %s", word, ACL_USER_RULE);
    if (who->way == ACL_HIMSELF && !acl_caller_is_valid(troupe_bytes_of(word)))
        return usage_error("acl",
                           "invalid caller \"%.100s\": expected a form like alice, jwt:NAME, "
                           "uid:1000, node:n1, @secret or @anybody",
                           word);
    if (who->user != NULL && !acl_user_is_valid(troupe_bytes_of(who->user)))
        return usage_error("acl", "--user: %s", ACL_USER_RULE);
    return 0;
}

/* Of kinds and methods only a node knows, which tells about them in its log and `troupe status`. */
static void list_warnings(const struct acl *acl, const char *path)
{
    char text[ACL_ERRMSG_BYTES];
    size_t next = 0, n = 0;
    for (; acl_lint(acl, NULL, 0, &next, text); n++)
        printf("%s: %s\n", path, text);
    printf(n == 0 ? "%s: no errors\n" : "%s: valid, but review these lines\n", path);
}

static int check(const char *path, struct asker *who, char **words, int n)
{
    bool ends;
    struct acl *acl;
    struct acl_call call = {0};
    const char *why = "";
    if (strcmp(words[0], "check") != 0)
        return usage_error("acl", "unknown action \"%s\": expected check", words[0]);
    if (n != 1 && n != 4)
        return usage_error(
            "acl",
            "expected a caller, an entity and a method: troupe acl check alice venue/42 book");
    if (n == 4 && read_asker(who, words[1]) != 0)
        return EXIT_USAGE;
    if (n == 4 && name_parse(troupe_bytes_of(words[2]), &call.kind, &call.id, &why) != 0)
        return usage_error("acl", "\"%.300s\": %s", words[2], why);
    if (n == 4 && name_is_query_topic(call.id) &&
        troupe_bytes_equal(call.kind, troupe_bytes_of("$topic")) && strcmp(words[3], "poll") == 0)
        return usage_error("acl", "check a live query as its call: KIND/INDEX/EQ '$query'");
    int rc = acl_file_read("acl", path, false, &acl, &ends);
    if (rc != 0)
        return rc;
    if (n == 4) {
        if (setting_of("TROUPE_JWT_KEYS") != NULL)
            acl_expect_logins(acl);
        call.method = troupe_bytes_of(words[3]);
        rc = answer(acl, who, &call);
    } else {
        if (who->roles != NULL)
            acl_expect_claims(acl);
        list_warnings(acl, path);
    }
    acl_close(acl);
    return rc;
}

int command_acl(int argc, char **argv)
{
    char *arguments[4];
    int n;
    const char *path = acl_file_default();
    struct asker who = {0};
    const struct option options[] = {
        OPTION_ACL(&path),
        TEXT_OPTION("roles", &who.roles, "ROLE,...", "roles in the caller's JWT"),
        TEXT_OPTION("user", &who.user, "NAME", "the caller impersonates this user"),
        {0}};
    const struct usage usage = USAGE("acl", "check [CALLER KIND/ID METHOD]", 1, 4, NULL, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    return rc != OPTIONS_GO_ON ? rc : check(path, &who, arguments, n);
}
