/* The built-in methods, which every kind has: $get, $view and so on. No handler of the kind runs
 * for them.
 *
 * A table lists the names and properties. Routing, entities, the ACL, the audit log and the
 * HTTP gateway ask for a property, not for a method. A new method needs a row in built_in.c, its
 * message types (node/kinds/methods.c), and a function in its feature's table
 * (node/entities/features.h). BUILT_IN_END follows the last value.
 * tests/unit/common/acl/test_acl_built_ins.c needs a row that says who may call the method. */
#ifndef TROUPE_COMMON_BASE_BUILT_IN_H
#define TROUPE_COMMON_BASE_BUILT_IN_H

#include <stdbool.h>

#include "troupe/bytes.h"

/* A kind's own methods have the numbers below these. */
enum built_in_method {
    METHOD_IMPORT = 250,
    METHOD_PURGE,
    METHOD_VIEW,
    METHOD_PLANS,
    METHOD_LATER, /* a node asks for a deferred reply */
    METHOD_GET,
    METHOD_KEEPER,
    METHOD_TASK,          /* a node reports on an attempt of a task */
    METHOD_OUTPUT,        /* reads the output of running tasks */
    METHOD_ENTRIES,       /* lists collections and reads their entries */
    METHOD_TRANSACTION,   /* runs the calls in its payload as one transaction */
    METHOD_ROLES,         /* a node asks for the roles of callers */
    METHOD_QUERY,         /* reads a page of an index; the id is the index and the group */
    METHOD_INDEX,         /* a backfill computes and saves the index rows of an entity */
    METHOD_HISTORY,       /* reads records of changes */
    METHOD_CLEAR_HISTORY, /* the ACL treats it as $purge */
};
enum { BUILT_IN_FIRST = METHOD_IMPORT, BUILT_IN_END = METHOD_CLEAR_HISTORY + 1 };

enum built_in_flag {
    /* Only reads: the ACL's @read and HTTP GET allow it, and it is not audited. */
    BUILT_IN_READS = 1 << 0,
    /* For operators: entities may not call it, `*` in an ACL does not allow it, and it is
     * audited. */
    BUILT_IN_OPERATES = 1 << 1,
    /* Overwrites or removes the state. */
    BUILT_IN_CHANGES = 1 << 2,
    /* Is answered after a save, like a durable method. */
    BUILT_IN_DURABLE = 1 << 3,
    /* Does not count as a use: an entity that was loaded for it stops afterwards. */
    BUILT_IN_VISITS = 1 << 4,
    /* May be retried without a request id. */
    BUILT_IN_IDEMPOTENT = 1 << 5,
    /* Continues a call that was executed already. Only nodes send it, with a payload of their own
     * and the call's deadline. */
    BUILT_IN_CONTINUES = 1 << 6,
    /* Runs before a worker's `start` callback. */
    BUILT_IN_BEFORE_START = 1 << 7,
    /* Runs without loading the entity, and never takes it from its tables. */
    BUILT_IN_NO_STATE = 1 << 8,
    /* May be answered from another node's copy of the entity's view. */
    BUILT_IN_FROM_COPY = 1 << 9,
    /* Answers NOT_FOUND for an entity that does not exist. */
    BUILT_IN_MUST_EXIST = 1 << 10,
    /* Changes which side keeps the entity: Troupe or the application's tables. */
    BUILT_IN_MOVES = 1 << 11,
    /* Only nodes may call it. */
    BUILT_IN_NODES_ONLY = 1 << 12,
    /* Does not use the state, so it need not wait for earlier messages or a running handler. */
    BUILT_IN_OVERTAKES = 1 << 13,
    /* The payload is an encoded request, and the reply an encoded reply (proto/rpc.h). The ACL
     * applies to each call inside (acl_decide_transaction). */
    BUILT_IN_HAS_CALLS = 1 << 14,
    /* Can cancel, repeat or undo what a kind's own method has done, so `*` in an ACL does not allow
     * it to end users. */
    BUILT_IN_NOT_FOR_END_USERS = 1 << 15,
};

struct built_in {
    const char *name;
    unsigned flags;           /* of enum built_in_flag */
    const char *operators_do; /* with BUILT_IN_OPERATES: completes "only operators … entities" */
};

extern const struct built_in built_ins[BUILT_IN_END - BUILT_IN_FIRST];

static inline bool method_is_built_in(int method)
{
    return method >= BUILT_IN_FIRST;
}

/* Returns the method's row; NULL for a kind's own method. */
static inline const struct built_in *method_built_in(int method)
{
    return method_is_built_in(method) ? &built_ins[method - BUILT_IN_FIRST] : NULL;
}

/* Returns whether the method is built in and has one of these flags. */
static inline bool method_has(int method, unsigned flags)
{
    return method_is_built_in(method) && (built_ins[method - BUILT_IN_FIRST].flags & flags) != 0;
}

/* Returns the number of the built-in method with this name, or -1. */
int built_in_named(struct troupe_bytes name);

#endif
