/* Containment (docs/operations/troubleshooting.md): what happens to an entity whose callback has
 * ended a node's process. The store remembers that, and tells it with each load of the entity, so
 * that no node can start it unawares: the caller who tries again would have it end one node after
 * the other. Instead its calls are refused, for longer each time.
 *
 * The store's word is asked for anew every second that there are calls, so that a release takes
 * effect whichever node it was asked of. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/entities_impl.h"
#include "node/entities/run/results.h"

enum {
    LOOK_MS = 1000, /* as old may be what is known of a release */
    FORGET_MS = 10000,
};

/* By strikes. */
static const uint64_t HOLD_MS[STORE_STRIKES_MAX] = {0, 10000, 300000};

struct blame {
    uint64_t loaded_ns, age_ms, left_ms; /* of that time */
    uint32_t strikes;
    char version[BLACK_BOX_NAME_BYTES];
    char why[STORE_WHY_BYTES_MAX + 1];
};

uint64_t blame_left_ms(const struct entities *es, struct troupe_bytes kind,
                       const struct store_blame *blame)
{
    const struct kind *k = kinds_named(es->kinds, kind);
    const char *version = k == NULL ? blame->version : es->box->kinds[k - es->kinds->all].version;
    if (strncmp(version, blame->version, BLACK_BOX_NAME_BYTES) != 0)
        return 0;
    if (blame->strikes >= STORE_STRIKES_MAX)
        return BLAME_FOR_EVER;
    uint64_t hold_ms = HOLD_MS[blame->strikes];
    return blame->age_ms < hold_ms ? hold_ms - blame->age_ms : 0;
}

static void quarantine(struct entities *es, struct entity *e, uint64_t left_ms)
{
    uint64_t now = es->fx->now.mono_ns, look_ms = left_ms < LOOK_MS ? left_ms : LOOK_MS;
    es->blamed_n++;
    entity__move(es, e, ENTITY_QUARANTINED);
    e->extra->quarantined_until_ns = now + look_ms * NS_PER_MS;
    wheel_set(&es->fx->wheel, &e->wake, now + FORGET_MS * NS_PER_MS);
    breaker__not_tried(es, e);
    mailbox__return(es, e);
}

bool blame__holds(struct entities *es, struct entity *e, const struct store_blame *blame)
{
    uint64_t left_ms = blame_left_ms(es, es->kinds->all[e->kind].name, blame);
    struct entity_extra *x = left_ms == 0 ? NULL : entity__extra(e);
    if (left_ms == 0)
        return false;
    if (x != NULL && x->blame == NULL)
        x->blame = malloc(sizeof *x->blame);
    if (x == NULL || x->blame == NULL) { /* what waits for it waits on */
        entity__load(es, e);
        return true;
    }
    struct blame *b = x->blame;
    b->loaded_ns = es->fx->now.mono_ns;
    b->age_ms = blame->age_ms;
    b->left_ms = left_ms;
    b->strikes = blame->strikes;
    snprintf(b->version, sizeof b->version, "%s", blame->version);
    snprintf(b->why, sizeof b->why, "%s", blame->why);
    quarantine(es, e, left_ms);
    return true;
}

const char *blame__why(const struct blame *b, uint64_t *until_ns)
{
    *until_ns = b->left_ms == BLAME_FOR_EVER ? UINT64_MAX : b->loaded_ns + b->left_ms * NS_PER_MS;
    return b->why;
}

void blame__refuse(struct entities *es, const struct entity *e, struct message *m)
{
    const struct blame *b = e->extra->blame;
    uint64_t since_ms = (es->fx->now.mono_ns - b->loaded_ns) / NS_PER_MS;
    uint64_t age_s = (b->age_ms + since_ms) / 1000;
    results__note_crash(es, e, "", b->why); /* the process that crashed could not keep this */
    /* A durable send has to come again, so its answer must not be final. */
    enum troupe_status status = m->sent ? TROUPE_UNAVAILABLE : TROUPE_FAILED_PRECONDITION;
    if (b->left_ms == BLAME_FOR_EVER) {
        message_refuse_as(
            es->calls, m, status, MAY_HAVE_RUN(FAULT),
            "this attempt was not executed: the entity has crashed nodes %" PRIu32
            " times, last %" PRIu64
            " s ago: %s. It is quarantined until `troupe release` is run or its plugin "
            "version changes from '%s'",
            b->strikes, age_s, b->why, b->version);
        return;
    }
    uint64_t left_ms = b->left_ms > since_ms ? b->left_ms - since_ms : 0;
    message_refuse_as(es->calls, m, status, MAY_HAVE_RUN(FAULT),
                      "this attempt was not executed: the entity has crashed a node (%" PRIu64
                      " s ago): %s. It is quarantined for another %" PRIu64
                      " s, or until `troupe release` is run",
                      age_s, b->why, (left_ms + 999) / 1000);
}
