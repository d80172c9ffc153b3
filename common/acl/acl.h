/* Access control: the rules of an ACL file, and the decision about a call. docs/reference/acl.md
 * has the file's language.
 *
 * Rules speak of roles, and callers have roles. For each method that is known beforehand, a table
 * has the set of roles that may call it, as bits, so that a decision is one look-up. Ids that rules
 * name, callers and tokens are found by hash: no decision costs more because the file is long.
 *
 * Callers have names: a user's (alice), "uid:1000" for a program on the same machine, "node:n1",
 * "@secret" for who only knows the cluster's secret, and "@anybody". Pure. */
#ifndef TROUPE_COMMON_ACL_ACL_H
#define TROUPE_COMMON_ACL_ACL_H

#include <stdbool.h>

#include "troupe/bytes.h"

enum {
    ACL_ROLES_MAX = 64, /* the ready-made ones included */
    ACL_ROLE_BYTES = 64,
    ACL_FILE_BYTES_MAX = 64 << 20,
    ACL_CALLER_BYTES = 256, /* a caller's name, with the zero */
    ACL_TOKEN_HASH_BYTES = 32,
    ACL_ERRMSG_BYTES = 256,
};

#define ACL_ANYBODY "@anybody"
#define ACL_SECRET  "@secret"
/* In binds: the user of a signed token, and who has that role in it. */
#define ACL_JWT   "jwt:"
#define ACL_CLAIM "role:"
/* Used in rules instead of a method. */
#define ACL_POLICY "@policy"
#define ACL_BYPASS "$bypass"
/* Used instead of a file's path: see acl_open_default. */
#define ACL_DEFAULT "@default"

struct acl;

/* A method that there is. The method ACL_POLICY says that the kind has a policy. */
struct acl_method {
    const char *kind, *method;
    bool reads; /* it changes nothing */
};

/* Reads a file, whose lines common/base/text.h has made plain. Errors: TROUPE_EINVAL, and errmsg
 * says line, column and what is wrong; TROUPE_ENOMEM. */
int acl_open(struct acl **acl, struct troupe_bytes file, char errmsg[ACL_ERRMSG_BYTES]);
/* Opens the rules of an application without a file: policies decide about all clients, and the
 * cluster secret and the Unix user `uid` may operate. Returns 0 or TROUPE_ENOMEM. */
int acl_open_default(struct acl **acl, unsigned uid, char errmsg[ACL_ERRMSG_BYTES]);
/* Makes the table. May be left out: then decisions take longer, and nobody knows which methods
 * read. TROUPE_ENOMEM. */
int acl_compile(struct acl *acl, const struct acl_method *methods, size_t n);
/* Returns whether the file has no statement, but at most comments. */
bool acl_is_empty(const struct acl *acl);
/* Finds the next line that is probably not what was meant, and says why. methods: all that there
 * are; n = 0: nothing is known of them. *next is 0 at first. False: there is no more. */
bool acl_lint(const struct acl *acl, const struct acl_method *methods, size_t n, size_t *next,
              char text[ACL_ERRMSG_BYTES]);
/* Frees the rules. NULL is fine. */
void acl_close(struct acl *acl);

/* ---- callers ---- */

/* Returns whether a caller may come with that name: a name as above. */
bool acl_caller_is_valid(struct troupe_bytes name);
/* Returns the roles of that caller, as bits; 0: none. */
uint64_t acl_roles(const struct acl *acl, const char *caller);
/* Returns whose token has that SHA-256; NULL: nobody's. Of two lines with one hash the later
 * counts. The time it takes can tell something of the hashes, from which no token follows. */
const char *acl_token_owner(const struct acl *acl, const uint8_t hash[ACL_TOKEN_HASH_BYTES]);

/* ---- users whom somebody else vouches for, see users.c ---- */

#define ACL_USER_RULE                                                                              \
    "a user name must be 1 to 255 bytes of UTF-8, without spaces or *, and not start with @, "     \
    "uid:, node:, jwt: or role:"

/* A format that takes the name twice. */
#define ACL_RESERVED_NAME                                                                          \
    "the ACL has the name %s for a certificate or an API token, so no login can use it. To give "  \
    "this user a role, write: bind ROLE jwt:%s"

enum acl_way {
    ACL_HIMSELF, /* by a certificate, a token of the file, and so on */
    ACL_SIGNED,
    ACL_IMPERSONATED,
};

struct acl_standing {
    uint64_t roles;
    uint64_t withheld; /* roles of the name that he does not get; their denials hold for him */
    uint64_t end_user; /* roles that the caller has only as an end user: see users.c */
    bool is_reserved;  /* the name is that of a certificate or a token, so there are no roles */
};

/* Returns whether a signed token, or somebody who impersonates, may bring that name. */
bool acl_user_is_valid(struct troupe_bytes name);
/* Returns the roles whose rules or denials a role of a signed token brings; 0: it has no effect. */
uint64_t acl_claimed(const struct acl *acl, struct troupe_bytes role);
/* Returns the roles of a caller who comes that way. claimed: the roles of his signed token, with
 * blanks between. */
struct acl_standing acl_standing(const struct acl *acl, const char *caller, enum acl_way way,
                                 struct troupe_bytes claimed);
bool acl_may_impersonate(const struct acl *acl, uint64_t roles);
/* Return whether a JWT user, or an anonymous caller, is an end user in all roles: neither an
 * operator nor a backend. from_web: the caller uses the HTTP port. */
bool acl_is_signed_end_user(const struct acl *acl, const struct acl_standing *has);
bool acl_is_anonymous_end_user(const struct acl *acl, const struct acl_standing *has,
                               bool from_web);
/* Returns whether a rule allows anonymous or JWT users anything in the kind. */
bool acl_admits_users(const struct acl *acl, struct troupe_bytes kind, bool has_policy);
/* Tells acl_lint that signed tokens bring roles, so that a role needs no bind. */
void acl_expect_claims(struct acl *acl);
/* Says that users log in with signed tokens. An anonymous client may then be a user who has left
 * out the token, and counts as an end user. Call it before acl_standing. */
void acl_expect_logins(struct acl *acl);
/* Gives clients with the cluster secret the role `operate`. Call it before acl_standing. */
void acl_let_secret_operate(struct acl *acl);

/* ---- decisions ---- */

enum acl_verdict {
    ACL_DENIED,
    ACL_ALLOWED,
    ACL_DEPENDS,   /* on whether the method changes something, which only who has the kind knows */
    ACL_BY_POLICY, /* only `@policy` allows the call, so the kind must have a policy */
};

struct acl_call {
    struct troupe_bytes kind, id, method; /* whatever a client sends */
};

enum acl_verdict acl_decide(const struct acl *acl, const char *caller,
                            const struct acl_standing *has, const struct acl_call *call);
/* Decides the call for a method that only reads, or that does not. Never returns ACL_DEPENDS. */
enum acl_verdict acl_decide_if(const struct acl *acl, const char *caller,
                               const struct acl_standing *has, const struct acl_call *call,
                               bool reads);
/* Decides a watch. An entity's topic needs both `$topic poll` and `$view`, or else `@policy`.
 * Sets *call to the call whose rules decide. Never returns ACL_DEPENDS. */
enum acl_verdict acl_decide_watch(const struct acl *acl, const char *caller,
                                  const struct acl_standing *has, struct troupe_bytes topic,
                                  struct acl_call *call);

enum acl_bypass { ACL_BYPASS_NONE, ACL_BYPASS_ALL, ACL_BYPASS_SOME };

/* Returns for which entities the roles have `$bypass`. For ACL_BYPASS_SOME, ask acl_decide. */
enum acl_bypass acl_bypass(const struct acl *acl, const struct acl_standing *has);

/* Decides whether a call that is allowed by itself may be a part of a client's transaction, in
 * which the client can have it undone. ACL_DEPENDS: only if its method reads, or is declared as a
 * transaction. */
enum acl_verdict acl_decide_transaction(const struct acl *acl, const char *caller,
                                        const struct acl_standing *has,
                                        const struct acl_call *call);
/* Writes a rule that would allow the built-in method to the role whose rule matches `call`. Returns
 * false if no rule matches, if a `deny` is in the way, or if the method is for operators or nodes.
 */
bool acl_suggest_rule(const struct acl *acl, const char *caller, const struct acl_standing *has,
                      const struct acl_call *call, int built_in, char text[ACL_ERRMSG_BYTES]);

/* Which line decides. */
struct acl_reason {
    uint32_t line;               /* 0: none of the file, but a ready-made role, or no rule at all */
    char rule[ACL_ERRMSG_BYTES]; /* as it would be written; "" = no rule allows it */
};

enum acl_verdict acl_explain(const struct acl *acl, const char *caller,
                             const struct acl_standing *has, const struct acl_call *call,
                             struct acl_reason *reason);
/* Returns whether a rule or a bind names that role. */
bool acl_has_role(const struct acl *acl, const char *role);
/* Writes the names of those roles, "read, write"; "" = none. Cut if need be. */
void acl_roles_text(const struct acl *acl, uint64_t roles, char *text, size_t size);

#endif
