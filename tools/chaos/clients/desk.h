/* A kind for troupe-chaos: a desk on which all that comes is written down in its order, durable
 * sends of other desks and reminders, so that what came twice, or never, can be seen by looking.
 * Its topic and its view tell how much is there: struct desk_news. */
#ifndef TROUPE_TOOLS_CHAOS_CLIENTS_DESK_H
#define TROUPE_TOOLS_CHAOS_CLIENTS_DESK_H

#include "troupe/entity.h"

enum desk_method {
    DESK_MAIL,     /* struct desk_order: durable sends of `take` to the desk `to` */
    DESK_SCHEDULE, /* the same: a reminder for each token, `after_ms` from now */
    DESK_TAKE,     /* a token */
    DESK_READ,     /* struct desk_entry[] */
    DESK_METHODS,
};

enum { DESK_ENTRIES_MAX = 1000, DESK_TOKENS_MAX = 32 };

struct desk_order {
    char to[32];
    uint64_t first, count; /* tokens, one after the other */
    uint64_t after_ms;
};

struct desk_entry {
    uint64_t token;
    uint64_t reminded; /* 1: by a reminder; 0: it was sent */
};

struct desk_news {
    uint64_t n; /* entries so far */
};

extern const struct troupe_kind desk_kind;

#endif
