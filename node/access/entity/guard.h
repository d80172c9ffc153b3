/* Applies a kind's policy to the calls of clients and to those made for them, and answers $roles.
 * See node/access/README.md. */
#ifndef TROUPE_NODE_ACCESS_ENTITY_GUARD_H
#define TROUPE_NODE_ACCESS_ENTITY_GUARD_H

#include "node/access/access.h"
#include "node/workers/entity/invocation.h"

/* The node's state (es->guard). */
struct guard {
    struct list waits; /* calls that wait for roles: see wait.c */
};

/* ---- screen.c: decisions that need no state ---- */

/* Decides the message by its method, its caller's name, and whether the entity's id is reserved. */
enum rule_verdict guard__screen(const struct entities *es, const struct entity *e,
                                const struct message *m);
/* The same for a message in the mailbox of a worker's entity. RULE_DENIES only means that the
 * message must not go to the worker before its turn. */
enum rule_verdict guard__screen_ahead(const struct entities *es, const struct entity *e,
                                      const struct message *m);
/* Returns the rule for a message, or NULL. */
const char *guard__rule(const struct kind *k, const struct message *m);

/* ---- relayed.c: the calls of entities and tasks ---- */

/* Returns whether the call's rule has to admit the original caller. */
bool guard__checks_relayed(const struct kind *k, const struct message *m);
/* Warns, in development, of a durable send that a rule may reject at its delivery. */
void guard__note_send(struct troupe_ctx *ctx, const struct kind *to, int method,
                      struct troupe_bytes id);

/* ---- passing.c: a parent's roles go with its calls ---- */

/* Returns whether a worker should pass the caller's roles in an entity of this kind. */
bool guard__wants_roles(const struct entities *es, const struct kind *k,
                        struct troupe_bytes behalf);
/* Reads a worker's [parent, roles], and returns a copy of `behalf` in the arena that has them.
 * Returns `behalf` itself if they are invalid. */
struct troupe_bytes guard__pass_roles(const struct worker_entity *a, struct troupe_bytes json,
                                      struct troupe_bytes behalf, struct arena *arena);

/* ---- reserved.c ---- */

/* Like rule_decide, but ignores @user and @anybody. */
enum rule_verdict guard__decide_reserved(const char *rule, struct troupe_bytes caller,
                                         struct troupe_bytes id);

/* ---- turn.c: decisions in the entity's turn ---- */

/* Returns whether the message may take its entity from the application's tables. If not, m is
 * consumed. */
bool guard__admits_take(struct entities *es, struct entity *e, struct message *m);
/* Returns whether a worker's `start` has to wait, because nobody with access has used the entity.
 */
bool guard__delays_start(const struct worker_entity *a);
/* Writes the value of a call's `access` (docs/reference/worker-protocol.md). */
void guard__put_access(const struct worker_entity *a, struct message *m, struct json_text *t);

/* ---- wait.c ---- */

/* Keeps a call in a wait queue until the query is decided. Consumes m. */
void guard__wait(struct entities *es, struct message *m, const struct access_query *q,
                 const char *rule);
void guard__close(struct entities *es);

/* ---- callback.c: troupe_policy.roles ---- */

struct own_roles {
    char list[ROLE_LIST_BYTES];
    char parent_kind[NAME_KIND_BYTES_MAX + 1];
    uint8_t parent_id[NAME_ID_BYTES_MAX];
    uint8_t parent_id_len; /* 0: no parent */
    const char *error;     /* static, or NULL */
};

/* Runs the callback of a kind in C. After an error, the caller has no roles and no parent. */
void roles__evaluate(struct entities *es, struct entity *e, struct troupe_bytes caller,
                     struct own_roles *roles);

/* ---- stamp.c ---- */

/* Returns a number that changes whenever a caller's roles may have changed, or 0 if there is none.
 */
uint64_t roles__stamp(struct entities *es, struct entity *e);

/* ---- roles_call.c: $roles ---- */

void roles__run(struct troupe_ctx *ctx);
/* Reads a worker's list of roles. Returns false if it is invalid. */
bool roles__read_list(struct json_scan *s, struct arena *arena, char list[ROLE_LIST_BYTES]);
/* Returns the call's callers as a JSON array in the arena. */
struct troupe_bytes roles__callers_json(const struct message *m, struct arena *arena);

#endif
