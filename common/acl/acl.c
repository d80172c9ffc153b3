/* The ACL's life, its callers and tokens, and the roles that are ready-made. */
#include "common/acl/acl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/acl/acl_impl.h"
#include "common/base/name.h"
#include "troupe/error.h"

/* Every role may call `$node status`, by which clients identify the node. `observe` may call only
 * the methods of $node that change nothing, so each is named. `operate` has every built-in method,
 * including those that `*` does not match. */
static const char READY_MADE[] = "allow * $node status\n"
                                 "allow view * $view\n"
                                 "allow view $topic poll\n"
                                 "allow read * @read\n"
                                 "allow read * $query\n"
                                 "allow read $topic poll\n"
                                 "allow read $node methods\n"
                                 "allow write * *\n"
                                 "allow write * $query\n"
                                 "allow write $topic *\n"
                                 "allow write $node methods\n"
                                 "allow observe $node members\n"
                                 "allow observe $node ring\n"
                                 "allow observe $node transfers\n"
                                 "allow observe $node history\n"
                                 "allow observe $node owners\n"
                                 "allow observe $node kinds\n"
                                 "allow observe $node methods\n"
                                 "allow observe $node quarantine\n"
                                 "allow observe $node planned\n"
                                 "allow observe $node tasks\n"
                                 "allow observe $node saved_tasks\n"
                                 "allow observe $node indexes\n"
                                 "allow observe $node list\n"
                                 "allow observe $node metrics\n"
                                 "allow observe $node series\n"
                                 "allow observe $node rates\n"
                                 "allow observe $node heat\n"
                                 "allow observe $node top\n"
                                 "allow observe $node inspect\n"
                                 "allow observe $node log\n"
                                 "allow observe $node settings\n"
                                 "allow observe $node last_reload\n"
                                 "allow observe $node failure_counts\n"
                                 "allow operate $node failures\n"
                                 "allow operate $node saved_entities\n"
                                 "allow operate * *\n"
                                 "allow operate * $*\n"
                                 "allow operate * $bypass\n"
                                 "allow operate * $query\n"
                                 "allow operate $* *\n";

int acl_open(struct acl **out, struct troupe_bytes file, char errmsg[ACL_ERRMSG_BYTES])
{
    size_t own = sizeof READY_MADE - 1;
    if (file.len > ACL_FILE_BYTES_MAX) {
        snprintf(errmsg, ACL_ERRMSG_BYTES, "the file is larger than %d MiB",
                 ACL_FILE_BYTES_MAX >> 20);
        return TROUPE_EINVAL;
    }
    struct acl *acl = calloc(1, sizeof *acl);
    if (acl != NULL)
        acl->text = malloc(own + file.len + 1);
    if (acl == NULL || acl->text == NULL) {
        acl_close(acl);
        snprintf(errmsg, ACL_ERRMSG_BYTES, "out of memory");
        return TROUPE_ENOMEM;
    }
    memcpy(acl->text, READY_MADE, own);
    if (file.len > 0)
        memcpy(acl->text + own, file.data, file.len);
    acl->text[own + file.len] = '\0';
    int rc = acl__parse(acl, own, own + file.len, errmsg);
    if (rc == 0)
        rc = acl__separate_own_ids(acl, errmsg);
    if (rc != 0) {
        acl_close(acl);
        return rc;
    }
    acl__weigh_roles(acl);
    acl__find_bypasses(acl);
    *out = acl;
    return 0;
}

void acl_close(struct acl *acl)
{
    if (acl == NULL)
        return;
    acl__groups_close(acl);
    acl__patterns_close(&acl->users);
    acl__patterns_close(&acl->others);
    acl__patterns_close(&acl->logins);
    acl__patterns_close(&acl->signed_users);
    acl__patterns_close(&acl->claims);
    acl__patterns_close(&acl->token_owners);
    acl__table_close(&acl->tokens_table);
    free(acl->cells);
    free(acl->index);
    free(acl->names);
    free(acl->rules);
    free(acl->binds);
    free(acl->tokens);
    free(acl->text);
    free(acl);
}

bool acl_is_empty(const struct acl *acl)
{
    bool ruled = acl->rules_n > 0 && acl->rules[acl->rules_n - 1].line > 0;
    return !ruled && acl->binds_n == 0 && acl->tokens_n == 0;
}

/* ---- callers ---- */

/* As names of users and nodes in certificates. */
static bool is_name(struct troupe_bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        bool word = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                    c == '_' || (i > 0 && (c == '.' || c == '-'));
        if (!word)
            return false;
    }
    return name.len > 0 && name.len < 64;
}

static bool begins(struct troupe_bytes *name, const char *with)
{
    size_t len = strlen(with);
    if (name->len < len || memcmp(name->data, with, len) != 0)
        return false;
    *name = troupe_bytes(name->data + len, name->len - len);
    return true;
}

bool acl_caller_is_valid(struct troupe_bytes name)
{
    if (troupe_bytes_equal(name, troupe_bytes_of(ACL_ANYBODY)) ||
        troupe_bytes_equal(name, troupe_bytes_of(ACL_SECRET)))
        return true;
    if (!begins(&name, "uid:"))
        begins(&name, "node:");
    return is_name(name);
}

/* Users are kept apart from the others, as "*" is any user and nobody else. */
static bool is_user(const char *name)
{
    struct troupe_bytes rest = troupe_bytes_of(name);
    return name[0] != '@' && !begins(&rest, "uid:") && !begins(&rest, "node:");
}

static bool bind_users(struct acl_patterns *some, uint64_t *all, const char *pattern, uint64_t role)
{
    if (pattern[strspn(pattern, "*")] != '\0')
        return acl__patterns_add(some, pattern, role);
    *all |= role;
    return true;
}

/* Returns whether the pattern can match the name of a certificate or an API token. */
static bool can_match_credential(const char *pattern)
{
    char name[ACL_WORD_BYTES];
    size_t len = 0;
    for (const char *at = pattern; *at != '\0' && len < sizeof name; at++) {
        if (*at != '*' || at == pattern)
            name[len++] = *at == '*' ? 'x' : *at;
    }
    return is_name(troupe_bytes(name, len));
}

static bool bind_plain_name(struct acl *acl, const struct acl_bind *b)
{
    bool is_all = b->caller[strspn(b->caller, "*")] == '\0';
    bool is_login = !can_match_credential(b->caller);
    acl->for_logins |= is_all || is_login ? b->role : 0;
    acl->assigned |= is_all || is_login ? 0 : b->role;
    return bind_users(is_login ? &acl->logins : &acl->users, &acl->all_users, b->caller, b->role);
}

bool acl__add_bind(struct acl *acl, const struct acl_bind *b)
{
    struct acl_bind *binds = acl__grow(acl->binds, acl->binds_n, sizeof *binds);
    if (binds == NULL)
        return false;
    acl->binds = binds;
    binds[acl->binds_n++] = *b;
    acl->bound |= b->role;
    struct troupe_bytes rest = troupe_bytes_of(b->caller);
    if (strcmp(b->caller, ACL_ANYBODY) == 0) {
        acl->anybody |= b->role;
        return true;
    }
    if (begins(&rest, ACL_JWT)) {
        acl->for_logins |= b->role;
        return bind_users(&acl->signed_users, &acl->all_signed, (const char *)rest.data, b->role);
    }
    if (begins(&rest, ACL_CLAIM)) {
        acl->for_logins |= b->role;
        return acl__patterns_add(&acl->claims, (const char *)rest.data, b->role);
    }
    if (is_user(b->caller))
        return bind_plain_name(acl, b);
    acl->assigned |= b->role;
    return acl__patterns_add(&acl->others, b->caller, b->role);
}

uint64_t acl_roles(const struct acl *acl, const char *caller)
{
    struct troupe_bytes name = troupe_bytes_of(caller);
    if (!is_user(caller))
        return acl->anybody | acl__patterns_roles(&acl->others, NULL, name);
    return acl->anybody | acl->all_users | acl__patterns_roles(&acl->users, NULL, name) |
           acl__patterns_roles(&acl->logins, NULL, name);
}

/* Hashes that people have made up for a trial begin with zeros, so all bytes count. */
static uint32_t hash_token(const uint8_t hash[ACL_TOKEN_HASH_BYTES])
{
    return (uint32_t)name_text_hash(troupe_bytes(hash, ACL_TOKEN_HASH_BYTES));
}

bool acl__add_token(struct acl *acl, const struct acl_token *t)
{
    struct acl_token *tokens = acl__grow(acl->tokens, acl->tokens_n, sizeof *tokens);
    if (tokens == NULL)
        return false;
    acl->tokens = tokens;
    tokens[acl->tokens_n++] = *t;
    return acl__table_add(&acl->tokens_table, hash_token(t->hash)) &&
           acl__patterns_add(&acl->token_owners, t->caller, 1);
}

const char *acl_token_owner(const struct acl *acl, const uint8_t hash[ACL_TOKEN_HASH_BYTES])
{
    uint32_t i = acl__table_first(&acl->tokens_table, hash_token(hash));
    while (i != ACL_NONE && memcmp(acl->tokens[i].hash, hash, ACL_TOKEN_HASH_BYTES) != 0)
        i = acl__table_next(&acl->tokens_table, i);
    return i == ACL_NONE ? NULL : acl->tokens[i].caller;
}

bool acl_has_role(const struct acl *acl, const char *role)
{
    size_t i = 0;
    while (i < acl->roles_n && strcmp(acl->roles[i], role) != 0)
        i++;
    return i < acl->roles_n;
}

void acl_roles_text(const struct acl *acl, uint64_t roles, char *text, size_t size)
{
    size_t at = 0;
    text[0] = '\0';
    for (size_t i = 0; i < acl->roles_n && at < size; i++)
        if ((roles >> i & 1) != 0)
            at +=
                (size_t)snprintf(text + at, size - at, "%s%s", at == 0 ? "" : ", ", acl->roles[i]);
}
