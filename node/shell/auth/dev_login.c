/* See dev_login.h. */
#include "node/shell/auth/dev_login.h"

#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/built_in.h"
#include "node/shell/config/development.h"

#define INVALID "invalid development token: "

static const char PREFIX[] = "dev:";
static const char MALFORMED[] =
    INVALID "expected dev:NAME or dev:NAME?roles=A,B&claims=JSON, with percent-encoded values";

bool dev_login_is_token(struct troupe_bytes token)
{
    return token.len >= sizeof PREFIX - 1 && memcmp(token.data, PREFIX, sizeof PREFIX - 1) == 0;
}

/* Decodes percent-encoding in place. Returns false if it is malformed, or encodes a zero byte. */
static bool decode(char *text, bool plus_is_space)
{
    char *to = text;
    for (; *text != '\0'; text++) {
        char c = *text;
        if (c == '%') {
            if (!isxdigit((unsigned char)text[1]) || !isxdigit((unsigned char)text[2]))
                return false;
            c = (char)strtol((char[]){text[1], text[2], '\0'}, NULL, 16);
            text += 2;
        } else if (c == '+' && plus_is_space) {
            c = ' ';
        }
        if (c == '\0')
            return false;
        *to++ = c;
    }
    *to = '\0';
    return true;
}

/* Copies a list of roles, which fits because who->roles is as large as a whole token. */
static void read_roles(char *list, struct jwt_identity *who)
{
    char *to = who->roles;
    for (const char *role; (role = strsep(&list, ", ")) != NULL;)
        if (role[0] != '\0')
            to = stpcpy(to, role) + 1;
    *to = '\0';
}

static bool read_claims(const char *text, struct jwt_identity *who)
{
    json_t *claims = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    size_t len = json_is_object(claims)
                     ? json_dumpb(claims, who->claims, JWT_CLAIMS_BYTES_MAX, JSON_COMPACT)
                     : 0;
    json_decref(claims);
    if (len == 0 || len > JWT_CLAIMS_BYTES_MAX)
        return false;
    who->claims[len] = '\0';
    return true;
}

static const char *read_query(char *query, struct jwt_identity *who)
{
    for (char *value; (value = strsep(&query, "&")) != NULL;) {
        if (value[0] == '\0')
            continue;
        const char *key = strsep(&value, "=");
        if (value == NULL || !decode(value, true))
            return MALFORMED;
        if (strcmp(key, "roles") == 0 && who->roles[0] == '\0')
            read_roles(value, who);
        else if (strcmp(key, "claims") != 0 || who->claims[0] != '\0')
            return MALFORMED;
        else if (!read_claims(value, who))
            return INVALID "claims must be a JSON object of at most 1,024 bytes";
    }
    return NULL;
}

bool dev_login_is_withheld(struct troupe_bytes token)
{
    return development_is_on() && dev_login_is_token(token);
}

const char *dev_login_read(struct troupe_bytes token, struct jwt_identity *who)
{
    char text[JWT_TOKEN_BYTES_MAX + 1] = "", *rest = text + sizeof PREFIX - 1;
    if (!development_is_on())
        return "development tokens (dev:NAME) need the login of `troupe dev`: use a token from "
               "your identity provider";
    if (token.len >= sizeof text || memchr(token.data, '\0', token.len) != NULL)
        return MALFORMED;
    memcpy(text, token.data, token.len);
    char *name = strsep(&rest, "?");
    if (!decode(name, false))
        return MALFORMED;
    if (strlen(name) >= sizeof who->name || !acl_user_is_valid(troupe_bytes_of(name)))
        return INVALID ACL_USER_RULE;
    memset(who, 0, sizeof *who);
    memcpy(who->name, name, strlen(name) + 1);
    return read_query(rest, who);
}

bool dev_login_is_tooling(const struct acl_call *call)
{
    return troupe_bytes_equal(call->kind, troupe_bytes_of("$node")) ||
           (troupe_bytes_equal(call->kind, troupe_bytes_of("$topic")) &&
            troupe_bytes_equal(call->id, troupe_bytes_of("dev:pages"))) ||
           (troupe_bytes_equal(call->kind, troupe_bytes_of("dev")) &&
            troupe_bytes_equal(call->id, troupe_bytes_of("pages")) &&
            (troupe_bytes_equal(call->method, troupe_bytes_of("$view")) ||
             troupe_bytes_equal(call->method, troupe_bytes_of("$output"))));
}

void dev_login_exempt_tools(struct runtime_request *r)
{
    const struct rpc_request *rpc = r->rpc;
    if (rpc->token.len > 0 || rpc->user.len > 0)
        return;
    for (size_t i = 0; i < rpc->calls_n; i++) {
        int method = built_in_named(rpc->calls[i].method);
        if (method == METHOD_GET || method == METHOD_PLANS || method == METHOD_ENTRIES ||
            method == METHOD_QUERY || method == METHOD_HISTORY)
            r->calls[i].access = ACCESS_BYPASS;
    }
}
