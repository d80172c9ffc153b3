/* A running entity is given another state: by $import, or because its rows have changed.
 *
 * The state is an *offer*: the kind upgrades it, starts from it and is told of it, while the
 * entity's own state stands aside. Then one of the two is kept. An offer that is not kept leaves
 * nothing behind, and a state that the kind refuses crashes nothing.
 *
 * A worker has to be asked about an offer (errands/offer.c). As with all that a worker runs,
 * whoever makes the offer begins anew when the answer is there. */
#ifndef TROUPE_NODE_ENTITIES_ADMIN_REPLACE_H
#define TROUPE_NODE_ENTITIES_ADMIN_REPLACE_H

#include "node/entities/entities_impl.h"

/* ---- tables/in_reread.c ---- */

/* Takes the outcome of a reread. why: what the kind has said, if the status is not OK; then nothing
 * has changed. May stop or crash the entity. */
typedef void (*reread_cb)(struct entities *es, struct entity *e, enum troupe_status status,
                          const char *why);

/* Gives an active entity that may run the state that its rows make now, and tells the kind by
 * TROUPE_INFO_REREAD. saved: of the kind's own version, copied if need be; NULL: the rows are gone,
 * and the entity is as new. The view and events leave through the gate. Sets `absent`; the version
 * stays, and nothing is to be saved.
 *
 * For a kind in C, `done` is called before this returns; for a worker's, when that has answered,
 * and calls wait until then. It is not called if the entity loses its state before, or is given a
 * newer one. */
void replace__reread(struct entities *es, struct entity *e, const struct troupe_bytes *saved,
                     reread_cb done);

/* Has a worker judge the state from which its entity has just started, before any call gets it: as
 * replace__reread, but the kind is not told. */
void replace__judge_first(struct entities *es, struct entity *e, struct troupe_bytes saved,
                          reread_cb done);

/* A reread that waits for a worker; on the heap. */
struct reread {
    reread_cb done;
    bool gone, first;
    size_t len;
    uint8_t saved[];
};
/* Runs the reread that waits in the entity. False: the worker has to be asked first. */
bool replace__go_on(struct entities *es, struct entity *e);

/* ---- replace.c ---- */

struct offer {
    struct troupe_bytes given;  /* as it is saved */
    uint32_t version;           /* of `given` */
    bool gone;                  /* there is no state: the entity starts as new */
    bool first;                 /* a worker's entity has had no state before, and is not told */
    enum troupe_info_type news; /* TROUPE_INFO_TAKEN or TROUPE_INFO_REREAD */
    struct troupe_bytes before; /* the entity's own state, for the kind to compare; or no bytes */
    bool keeps;                 /* the entity goes on with the state, if the kind takes it */

    /* The saved state before the kind is told (unless `keeps`), and after; valid until the
     * context is closed. */
    struct troupe_bytes read, told;
};

enum offer_end {
    OFFER_TAKEN,
    OFFER_REFUSED, /* ctx->status and ctx->text say why */
    OFFER_ASKED,   /* the worker has to be asked first */
    OFFER_CRASHED, /* the entity has to crash: ctx->crash says why */
};

/* Offers a state, within an open context of the entity. If the state is kept, the context has the
 * view, letters and plans for its end. */
enum offer_end replace__offer(struct troupe_ctx *ctx, struct offer *o);
/* Sets o->before. False: the entity has to crash, and ctx->crash says why. */
bool replace__look_before(struct troupe_ctx *ctx, struct offer *o);
/* Returns what the callback that tells of the state may not do: bits of enum context_bar. */
uint8_t replace__bars(const struct offer *o);

/* ---- errands/offer.c ---- */

/* Returns whether the worker has said what it makes of the offer. If not, the entity's next errand
 * asks that. */
bool errands__know_offer(struct entities *es, struct entity *e, const struct offer *o);
/* Does what the worker has said; only the state is left to errands__keep_offer. False: refused. */
bool errands__run_offer(struct troupe_ctx *ctx, struct offer *o);
/* False: out of memory, and nothing has changed. */
bool errands__keep_offer(struct troupe_ctx *ctx, const struct offer *o);

/* ---- import.c ---- */

/* Returns whether the message is an $import that only asks what the kind makes of a state. */
bool import__only_judges(const struct message *m);
/* Runs a call of $import on an active entity. */
void import__run(struct entities *es, struct entity *e, struct message *m, enum entity_input input);

#endif
