/* See built_in.h. */
#include "common/base/built_in.h"

#define ROW(method) [(method)-BUILT_IN_FIRST]

const struct built_in built_ins[BUILT_IN_END - BUILT_IN_FIRST] = {
    ROW(METHOD_IMPORT) = {.name = "$import",
                          .flags = BUILT_IN_OPERATES | BUILT_IN_CHANGES | BUILT_IN_DURABLE |
                                   BUILT_IN_VISITS | BUILT_IN_BEFORE_START,
                          .operators_do = "import"},
    ROW(METHOD_PURGE) = {.name = "$purge",
                         .flags = BUILT_IN_OPERATES | BUILT_IN_CHANGES | BUILT_IN_NO_STATE,
                         .operators_do = "purge"},
    ROW(METHOD_VIEW) = {.name = "$view", .flags = BUILT_IN_READS | BUILT_IN_FROM_COPY},
    ROW(METHOD_PLANS) = {.name = "$plans", .flags = BUILT_IN_NOT_FOR_END_USERS},
    ROW(METHOD_LATER) = {.name = "$later", .flags = BUILT_IN_CONTINUES | BUILT_IN_IDEMPOTENT},
    ROW(METHOD_GET) = {.name = "$get", .flags = BUILT_IN_READS | BUILT_IN_MUST_EXIST},
    ROW(METHOD_KEEPER) = {.name = "$keeper",
                          .flags = BUILT_IN_OPERATES | BUILT_IN_MOVES | BUILT_IN_VISITS |
                                   BUILT_IN_IDEMPOTENT,
                          .operators_do = "take and give back"},
    ROW(METHOD_TASK) = {.name = "$task",
                        .flags = BUILT_IN_NODES_ONLY | BUILT_IN_OVERTAKES | BUILT_IN_IDEMPOTENT |
                                 BUILT_IN_BEFORE_START},
    ROW(METHOD_OUTPUT) = {.name = "$output", .flags = BUILT_IN_READS | BUILT_IN_OVERTAKES},
    ROW(METHOD_ENTRIES) = {.name = "$entries",
                           .flags = BUILT_IN_OPERATES | BUILT_IN_IDEMPOTENT | BUILT_IN_VISITS,
                           .operators_do = "list the entries of"},
    ROW(METHOD_TRANSACTION) = {.name = "$transaction",
                               .flags = BUILT_IN_HAS_CALLS | BUILT_IN_NOT_FOR_END_USERS},
    ROW(METHOD_INDEX) = {.name = "$index",
                         .flags = BUILT_IN_NODES_ONLY | BUILT_IN_IDEMPOTENT | BUILT_IN_VISITS |
                                  BUILT_IN_BEFORE_START},
    ROW(METHOD_ROLES) = {.name = "$roles", .flags = BUILT_IN_NODES_ONLY | BUILT_IN_IDEMPOTENT},
    ROW(METHOD_QUERY) = {.name = "$query", .flags = BUILT_IN_READS | BUILT_IN_IDEMPOTENT},
    ROW(METHOD_HISTORY) = {.name = "$history",
                           .flags = BUILT_IN_OPERATES | BUILT_IN_IDEMPOTENT | BUILT_IN_VISITS |
                                    BUILT_IN_BEFORE_START,
                           .operators_do = "read the history of"},
    ROW(METHOD_CLEAR_HISTORY) = {.name = "$clear_history",
                                 .flags = BUILT_IN_OPERATES | BUILT_IN_IDEMPOTENT |
                                          BUILT_IN_VISITS | BUILT_IN_BEFORE_START,
                                 .operators_do = "clear the history of"},
};

int built_in_named(struct troupe_bytes name)
{
    if (name.len == 0 || name.data[0] != '$')
        return -1;
    for (int method = BUILT_IN_END - 1; method >= BUILT_IN_FIRST;
         method--) { /* $get is called most */
        if (troupe_bytes_equal(name, troupe_bytes_of(method_built_in(method)->name)))
            return method;
    }
    return -1;
}
