/* What the files of the ACL share. */
#ifndef TROUPE_COMMON_ACL_ACL_IMPL_H
#define TROUPE_COMMON_ACL_ACL_IMPL_H

#include "common/acl/acl.h"
#include "common/acl/patterns.h"

enum { ACL_WORD_BYTES = 256 }; /* of a pattern, with the zero */
enum { ACL_SEPARATORS_BYTES = 8 };

#define ACL_SUB         "${sub}"
#define ACL_IMPERSONATE "impersonate"

struct acl_rule {
    uint64_t roles;
    uint32_t line; /* 0: ready-made */
    uint32_t group;
    bool denies;
    bool names_ids;  /* the rule is not for all ids */
    bool reads;      /* only for methods that change nothing: "@read" */
    bool by_policy;  /* only for the requests that a policy decides: "@policy" */
    bool is_implied; /* a built-in role's `$query`, which a `deny` for entities withdraws */
    const char *role, *kind, *id, *method; /* patterns; in acl.text, as are all texts */
};

/* The rules that differ from the first one in nothing but roles and ids. Built-in rules share no
 * group with those of the file, because their wildcards match more. */
struct acl_group {
    struct acl_rule first;
    uint64_t roles; /* of all its rules */
    struct acl_patterns ids;
    char separators[ACL_SEPARATORS_BYTES]; /* a name with one of these has no `${sub}`: own_ids.c */
};

struct acl_bind {
    uint64_t role;
    uint32_t line;
    const char *caller; /* a pattern */
};

struct acl_token {
    uint8_t hash[ACL_TOKEN_HASH_BYTES];
    uint32_t line;
    const char *caller;
};

/* What is known of a method. */
struct acl_cell {
    struct troupe_bytes kind, method; /* in acl.names; kind.len 0: the place is free */
    uint64_t allowed, denied;         /* roles that are, whatever the id */
    uint64_t by_policy;               /* roles that have `@policy`, whatever the id */
    uint64_t denied_ids;              /* roles to which some ids are denied */
    size_t groups_at, groups_n;       /* in acl.index: those for the method that name ids */
    bool reads;
};

struct acl {
    char *text; /* the ready-made rules and the file; words end with zeros */
    struct acl_rule *rules;
    struct acl_bind *binds;
    struct acl_token *tokens;
    size_t rules_n, binds_n, tokens_n;
    struct acl_group *groups;
    struct acl_table groups_table, tokens_table;
    struct acl_patterns users, others;        /* bound callers; others: uid:, node:, @secret */
    uint64_t anybody;                         /* roles that all have */
    struct acl_patterns signed_users, claims; /* bound as jwt:NAME, and as role:NAME */
    struct acl_patterns logins; /* bound by plain names that no certificate or token can have */
    struct acl_patterns token_owners;
    uint64_t for_logins;   /* roles that a bind gives to JWT users */
    uint64_t assigned;     /* roles that are bound to certificates, tokens or processes */
    uint64_t all_users;    /* roles that are bound to "*"; not in `users` */
    uint64_t all_signed;   /* roles that are bound to "jwt:*"; not in `signed_users` */
    uint64_t ready_made;   /* the built-in roles */
    uint64_t impersonate;  /* 0: the role is not bound, or is the file's own */
    uint64_t mighty;       /* see users.c */
    uint64_t secret_roles; /* of @secret, besides those that are bound */
    uint64_t unclaimable;  /* roles that a claim does not give by their name */
    /* Roles with an `allow` of `$bypass` for all entities, with any such rule, and with a `deny`.
     */
    uint64_t bypass_all, bypass_some, bypass_denied;
    bool expects_claims, expects_logins;
    const char *roles[ACL_ROLES_MAX];
    size_t roles_n;
    uint64_t bound;    /* roles that somebody has */
    uint64_t mistaken; /* roles that nobody has, with the name of a caller */
    char *names;
    struct acl_cell *cells; /* open addressing; a power of two of them */
    size_t cells_mask;
    uint32_t *index; /* into groups */
    size_t index_n;
};

/* Returns whether the text fits the pattern, in which "*" is any text, and "${sub}" the caller's
 * name, which has no "*" in it. Without a caller, "${sub}" is nobody's. */
bool acl__glob(const char *pattern, const char *caller, struct troupe_bytes text);
/* Returns whether the kind fits the pattern, in which "*" is any kind but the node's own, which
 * begin with "$". */
bool acl__glob_kind(const char *pattern, struct troupe_bytes kind);

/* Puts the rule into its group, which it notes in the rule. Returns false if there is no memory. */
bool acl__group_rule(struct acl *acl, struct acl_rule *rule);
void acl__groups_close(struct acl *acl);
/* Returns whether the rule is for that method; one with "@read" is for any. */
bool acl__is_for(const struct acl_rule *rule, struct troupe_bytes kind, struct troupe_bytes method);

/* Returns whether the rule allows methods without naming a built-in one. */
bool acl__is_wildcard_grant(const struct acl_rule *rule);
/* Returns the roles for which the group has a rule that covers the id. caller: as of acl__glob. */
uint64_t acl__group_roles(const struct acl_group *group, const char *caller,
                          struct troupe_bytes id);
/* Returns whether a `deny` applies to a call of a built-in method. */
bool acl__denies(const struct acl *acl, const char *caller, const struct acl_standing *has,
                 const struct acl_call *call);

struct acl_search {
    uint32_t hashes[4], tried, at;
};

/* Begins a search for the groups that may be for that method; acl__is_for tells which are. */
struct acl_search acl__search(struct troupe_bytes kind, struct troupe_bytes method);
/* Returns the next group, or NULL. */
const struct acl_group *acl__search_next(const struct acl *acl, struct acl_search *search);

/* Adds a bind, or a token. Returns false if there is no memory. */
bool acl__add_bind(struct acl *acl, const struct acl_bind *bind);
bool acl__add_token(struct acl *acl, const struct acl_token *token);

/* Returns the caller's name, or NULL if the group's `${sub}` must not match it. */
const char *acl__sub(const struct acl_group *group, const char *caller);
/* Finds the separators of each group, when all lines have been read. Returns TROUPE_EINVAL if one
 * user's `${sub}` could match the ids of another. */
int acl__separate_own_ids(struct acl *acl, char errmsg[ACL_ERRMSG_BYTES]);
/* Finds which roles have `$bypass`, when all lines have been read. */
void acl__find_bypasses(struct acl *acl);
/* Finds which roles are mighty, when all lines have been read. */
void acl__weigh_roles(struct acl *acl);

/* Reads acl.text, whose first part, up to `own`, is ready-made. */
int acl__parse(struct acl *acl, size_t own, size_t len, char errmsg[ACL_ERRMSG_BYTES]);

#endif
