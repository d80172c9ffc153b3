/* An entity follows its rows: see replace.h. */
#include <stdio.h>
#include <stdlib.h>

#include "node/ops/entity/replace.h"
#include "node/workers/entity/invocation.h"

static void free_pending(struct entities *es, struct entity *e)
{
    struct worker_entity *a = invocations__worker_entity(es, e);
    if (a == NULL)
        return;
    free(a->reread);
    a->reread = NULL;
}

/* False: the worker has to be asked first. */
static bool run(struct entities *es, struct entity *e, struct troupe_bytes saved, bool gone,
                bool first, reread_cb done)
{
    struct troupe_ctx ctx;
    char why[WORKER_WHY_BYTES];
    INVARIANT(entity__admits(es, e, INPUT_ROWS));
    context__open(&ctx, es, e, NULL);
    struct offer o = {.given = saved,
                      .version = ctx.kind->def->state_version,
                      .gone = gone,
                      .first = first,
                      .news = TROUPE_INFO_REREAD,
                      .keeps = true};
    enum offer_end end = replace__look_before(&ctx, &o) ? replace__offer(&ctx, &o) : OFFER_CRASHED;
    if (end == OFFER_ASKED) {
        context__close(&ctx);
        return false;
    }
    enum troupe_status status = ctx.status;
    snprintf(why, sizeof why, "%s", end == OFFER_REFUSED ? ctx.text : "");
    free_pending(es, e);
    if (end == OFFER_TAKEN)
        entity__set_absent(e, gone);
    handler__conclude(&ctx, end == OFFER_CRASHED ? TROUPE_CRASH : TROUPE_UNCHANGED);
    if (end != OFFER_CRASHED)
        done(es, e, status, why);
    return true;
}

bool replace__go_on(struct entities *es, struct entity *e)
{
    const struct reread *r = invocations__worker_entity(es, e)->reread;
    return run(es, e, troupe_bytes(r->saved, r->len), r->gone, r->first, r->done);
}

void replace__reread(struct entities *es, struct entity *e, const struct troupe_bytes *saved,
                     reread_cb done)
{
    INVARIANT((entity__stops(es, e, INPUT_ROWS) & ~(WAIT_WORKER | WAIT_CODE)) == 0);
    struct troupe_bytes bytes = saved == NULL ? troupe_bytes(NULL, 0) : *saved;
    struct worker_entity *a = invocations__worker_entity(es, e);
    if (a == NULL) {
        run(es, e, bytes, saved == NULL, false, done);
        return;
    }
    struct reread *r = malloc(sizeof *r + bytes.len);
    if (r == NULL) {
        done(es, e, TROUPE_RESOURCE_EXHAUSTED, "the node has no memory for the state");
        return;
    }
    *r = (struct reread){.done = done, .gone = saved == NULL, .len = bytes.len};
    r->first = a->reread != NULL && a->reread->first;
    if (bytes.len > 0)
        memcpy(r->saved, bytes.data, bytes.len);
    free_pending(es, e);
    a->reread = r;
    invocations__want(es, e);
}

void replace__judge_first(struct entities *es, struct entity *e, struct troupe_bytes saved,
                          reread_cb done)
{
    replace__reread(es, e, &saved, done);
    struct worker_entity *a = e->phase == ENTITY_ACTIVE ? invocations__worker_entity(es, e) : NULL;
    if (a != NULL && a->reread != NULL)
        a->reread->first = true;
}
