/* A kind that makes and consumes large backlogs. Its state only counts. */
#ifndef TROUPE_TESTS_SIM_ENTITIES_MILL_H
#define TROUPE_TESTS_SIM_ENTITIES_MILL_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "troupe/entity.h"

struct mill {
    uint64_t sent, taken, reminded, told;
    uint64_t last;      /* the token of the latest message */
    uint64_t disorders; /* messages whose token was not above `last` */
};

/* The payload of all methods. */
struct mill_order {
    char to[8];        /* "": each message goes to the mill that its token names */
    uint32_t count;    /* of messages or reminders */
    uint32_t delay_ms; /* of each */
    uint32_t hops;     /* how often a message is passed back to its sender */
    uint64_t token;    /* of a message */
    char from[8];
};

static struct mill_script {
    enum troupe_status all;  /* `take` fails with this */
    uint64_t rejected_every; /* `take` rejects each token that is a multiple of this */
    uint64_t runs_n;         /* of `take` */
} mill_script;

enum { MILL_SEND, MILL_REMIND, MILL_TAKE, MILL_READ, MILL_ERASE, MILL_SELL };

static inline int mill_send(struct troupe_ctx *ctx, struct mill_order o)
{
    char id[24];
    snprintf(id, sizeof id, "%llu", (unsigned long long)o.token);
    snprintf(o.from, sizeof o.from, "%s", troupe_self_id_text(ctx));
    return troupe_send(ctx, "mill", troupe_bytes_of(o.to[0] == '\0' ? id : o.to), "take",
                       troupe_bytes(&o, sizeof o), o.delay_ms);
}

static inline enum troupe_outcome mill_take(struct troupe_ctx *ctx, struct mill *m,
                                            struct mill_order o)
{
    mill_script.runs_n++;
    if (mill_script.all != TROUPE_OK)
        return troupe_fail(ctx, mill_script.all, "not now");
    if (mill_script.rejected_every != 0 && o.token % mill_script.rejected_every == 0)
        return troupe_fail(ctx, TROUPE_NOT_FOUND, "never");
    memcpy(o.to, o.from, sizeof o.to);
    if (o.hops-- > 0 && mill_send(ctx, o) != 0)
        return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "full");
    m->disorders += o.token <= m->last;
    m->last = o.token;
    m->taken++;
    return TROUPE_DURABLE;
}

static inline enum troupe_outcome mill_call(struct troupe_ctx *ctx, void *state, size_t method,
                                            struct troupe_bytes payload)
{
    struct mill *m = state;
    struct mill_order o = {0};
    int rc = 0;
    if (payload.len == sizeof o)
        memcpy(&o, payload.data, sizeof o);
    if (method == MILL_READ)
        return troupe_reply(ctx, troupe_bytes(m, sizeof *m)), TROUPE_UNCHANGED;
    if (method == MILL_TAKE)
        return mill_take(ctx, m, o);
    for (uint32_t i = 1; rc == 0 && i <= o.count; i++) {
        char name[24];
        o.token = m->sent + i;
        snprintf(name, sizeof name, "r%llu", (unsigned long long)o.token);
        rc = method == MILL_REMIND ? troupe_remind(ctx, name, troupe_now_ms(ctx) + o.delay_ms, 0,
                                                   TROUPE_CATCH_UP_ONCE, payload)
                                   : mill_send(ctx, o);
    }
    if (rc != 0)
        return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "full");
    m->sent += o.count;
    return method == MILL_ERASE ? TROUPE_DELETE : TROUPE_DURABLE;
}

static inline enum troupe_outcome mill_info(struct troupe_ctx *ctx, void *state,
                                            const struct troupe_info *info)
{
    struct mill *m = state;
    m->reminded += info->type == TROUPE_INFO_REMINDER;
    m->told += info->type == TROUPE_INFO_SENT;
    return TROUPE_DURABLE;
}

static inline int mill_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new,
                             void **state)
{
    *state = calloc(1, sizeof(struct mill));
    if (saved.len > 0)
        memcpy(*state, saved.data, sizeof(struct mill));
    return 0;
}

static inline int mill_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    memcpy(troupe_buffer_add(out, sizeof(struct mill)), state, sizeof(struct mill));
    return 0;
}

static inline void mill_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static const struct troupe_method mill_methods[] = {
    {.name = "send"},  {.name = "remind"},
    {.name = "take"},  {.name = "read", .flags = TROUPE_METHOD_READ},
    {.name = "erase"}, {.name = "sell", .flags = TROUPE_METHOD_TRANSACTION}};

static const struct troupe_kind mill_kind = {.name = "mill",
                                             .methods = mill_methods,
                                             .methods_n = MILL_SELL + 1,
                                             .start = mill_start,
                                             .call = mill_call,
                                             .info = mill_info,
                                             .save = mill_save,
                                             .stop = mill_stop};

#endif
