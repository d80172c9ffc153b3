/* troupe token sign: a short token, for an application that checks passwords itself. Only the token
 * goes to stdout, as a program reads it. */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/acl/acl.h"
#include "common/os/text_file.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/options.h"
#include "tools/cli/security/token.h"
#include "troupe/error.h"

enum { VALID_DAYS_MAX = 365 };

/* Returns the option that sets one of the token's own claims; NULL: the name is free. */
static const char *option_of(const char *claim)
{
    static const char *const OWN[][2] = {
        {"sub", "--for"},   {"iss", "--issuer"}, {"aud", "--audience"},
        {"exp", "--valid"}, {"iat", "--valid"},  {TOKEN_ROLES_CLAIM, "--role"},
    };
    for (size_t i = 0; i < sizeof OWN / sizeof *OWN; i++)
        if (strcmp(claim, OWN[i][0]) == 0)
            return OWN[i][1];
    return NULL;
}

/* Adds NAME=TEXT or NAME:=JSON. The sign alone decides, so that a user's text stays text, whatever
 * it looks like. */
static int add_claim(json_t *claims, const char *word)
{
    char name[256];
    size_t len = strcspn(word, "=");
    const char *text = word + len + 1;
    bool is_json = len > 0 && word[len - 1] == ':';
    if (word[len] != '=' || len - is_json == 0 || len >= sizeof name)
        return usage_error("token", "--claim takes NAME=TEXT or NAME:=JSON, not \"%.60s\"", word);
    snprintf(name, sizeof name, "%.*s", (int)(len - is_json), word);
    if (option_of(name) != NULL)
        return usage_error("token", "the claim %s is set by %s", name, option_of(name));
    if (json_object_get(claims, name) != NULL)
        return usage_error("token", "the claim %s is given twice; for a list: %s:='[\"a\",\"b\"]'",
                           name, name);
    json_t *value = is_json ? json_loads(text, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, NULL)
                            : json_string(text);
    if (json_object_set_new(claims, name, value) != 0)
        return usage_error("token", "the claim %s is not %s", name,
                           is_json ? "JSON: for a string, use = without the colon" : "UTF-8");
    return 0;
}

static int add_roles(json_t *claims, const struct token_values *roles)
{
    if (roles->n > 0 && json_object_set_new(claims, TOKEN_ROLES_CLAIM, json_array()) != 0)
        return token_fail("out of memory");
    for (size_t i = 0; i < roles->n; i++) {
        const char *role = roles->values[i];
        if (role[0] == 0 || strpbrk(role, ", \t\r\n") != NULL ||
            json_array_append_new(json_object_get(claims, TOKEN_ROLES_CLAIM), json_string(role)) !=
                0)
            return usage_error("token", "--role takes one word, not \"%.60s\": --role a --role b",
                               role);
    }
    return 0;
}

static int make_claims(json_t **claims, const struct token_wish *wish)
{
    uint64_t valid_ms;
    if (wish->name == NULL)
        return usage_error("token", "--for is required, as in --for ann");
    if (!acl_user_is_valid(troupe_bytes_of(wish->name)))
        return usage_error("token", "--for: %s", ACL_USER_RULE);
    if (!duration_parse_up_to(wish->valid, VALID_DAYS_MAX * UINT64_C(86400000), &valid_ms) ||
        valid_ms < 1000)
        return usage_error("token",
                           "--valid must be a time from 1s to %dd, like 15m or 8h, not \"%s\"",
                           VALID_DAYS_MAX, wish->valid);
    json_int_t now = (json_int_t)(wall_ms() / 1000);
    *claims = json_pack("{ss ss ss sI sI}", "iss", wish->issuer, "aud", wish->audience, "sub",
                        wish->name, "iat", now, "exp", now + (json_int_t)(valid_ms / 1000));
    if (*claims == NULL || wish->issuer[0] == 0 || wish->audience[0] == 0)
        return usage_error("token",
                           "--issuer and --audience must be UTF-8 strings, such as " TOKEN_PARTY);
    int rc = add_roles(*claims, &wish->roles);
    for (size_t i = 0; rc == 0 && i < wish->claims.n; i++)
        rc = add_claim(*claims, wish->claims.values[i]);
    return rc;
}

static int sign(const char *path, const char *claims)
{
    char errmsg[TEXT_FILE_ERRMSG_BYTES], why[JWT_ERRMSG_BYTES], token[JWT_TOKEN_BYTES_MAX + 1];
    char *key = NULL;
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return token_fail(
            "%s not found: create a key with troupe token key, or select one with --key", path);
    if (text_file_read(path, JWT_KEYS_FILE_BYTES_MAX, &key, errmsg) != 0)
        return token_fail("%s", errmsg);
    int rc = jwt_sign(troupe_bytes_of(key), claims, token, why);
    free(key);
    if (rc != 0)
        return rc == TROUPE_ELIMIT ? usage_error("token", "%s", why)
                                   : token_fail("%s: %s", path, why);
    if (text_file_check_private(path, errmsg) != 0)
        return token_fail("%s", errmsg);
    if (puts(token) < 0 || fflush(stdout) != 0)
        return token_fail("cannot print the token: %s", strerror(errno));
    return 0;
}

int token_sign(const struct token_wish *wish)
{
    json_t *claims = NULL;
    int rc = make_claims(&claims, wish);
    char *text = rc == 0 ? json_dumps(claims, JSON_COMPACT) : NULL;
    if (rc == 0)
        rc = text != NULL ? sign(wish->key, text) : token_fail("out of memory");
    free(text);
    json_decref(claims);
    return rc;
}
