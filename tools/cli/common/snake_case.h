/* Accepts the names of kinds and indexes as source code spells them. */
#ifndef TROUPE_TOOLS_CLI_COMMON_SNAKE_CASE_H
#define TROUPE_TOOLS_CLI_COMMON_SNAKE_CASE_H

#include "common/base/arena.h"

/* Converts byCity or by-city to by_city, as the SDKs do. A zero byte follows the result. */
struct troupe_bytes snake_case(struct arena *arena, const char *name);

#endif
