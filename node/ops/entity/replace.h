/* Replaces the state of a running entity, for $import or because its table rows have changed.
 *
 * The candidate state is an *offer*. The entity's own state is set aside while the kind runs
 * `upgrade`, `start` and `info` on the offer. Then one of the two states is kept. A discarded offer
 * has no side effects, and a state that the kind refuses does not crash the entity.
 *
 * For a worker's kind, an invocation asks the worker about the offer (workers/entity/offer.c). When
 * the answer arrives, the operation that made the offer runs again from its beginning. */
#ifndef TROUPE_NODE_OPS_ENTITY_REPLACE_H
#define TROUPE_NODE_OPS_ENTITY_REPLACE_H

#include "node/entities/format/offer.h"

/* ---- maps/in_reread.c ---- */

/* Receives the outcome of a reread. If status is not OK, nothing has changed and `why` is the
 * kind's reason. The callback may stop or crash the entity. */
typedef void (*reread_cb)(struct entities *es, struct entity *e, enum troupe_status status,
                          const char *why);

/* Gives an entity the state made from its current rows, and notifies the kind with
 * TROUPE_INFO_REREAD. The entity must be active and allowed to run. `saved` is in the kind's
 * current version, and is copied if needed; NULL means that the rows are gone and the entity starts
 * as new. The view and events pass through the gate. Updates e->absent, keeps the version, and
 * saves nothing.
 *
 * For a kind in C, `done` is called before this function returns. For a worker's kind, `done` is
 * called when the worker has answered, and calls wait until then. `done` is not called if the
 * entity first loses its state or is given a newer state. */
void replace__reread(struct entities *es, struct entity *e, const struct troupe_bytes *saved,
                     reread_cb done);

/* Has the worker validate the state from which the entity has just started, before any call sees
 * that state. Works like replace__reread, but without TROUPE_INFO_REREAD. */
void replace__judge_first(struct entities *es, struct entity *e, struct troupe_bytes saved,
                          reread_cb done);

/* A reread that waits for a worker. Heap-allocated; `gone` and `first` are as in struct offer. */
struct reread {
    reread_cb done;
    bool gone, first;
    size_t len;
    uint8_t saved[];
};
/* Runs the entity's pending reread. Returns false if the worker must be asked first. */
bool replace__go_on(struct entities *es, struct entity *e);

/* ---- replace.c ---- */

enum offer_end {
    OFFER_TAKEN,
    OFFER_REFUSED, /* ctx->status and ctx->text say why */
    OFFER_ASKED,   /* the worker must be asked first */
    OFFER_CRASHED, /* the caller must crash the entity; ctx->crash says why */
};

/* Offers a state to the entity of an open context. If the state is kept, the new view, letters and
 * plans stay in the context until the context is concluded. */
enum offer_end replace__offer(struct troupe_ctx *ctx, struct offer *o);
/* Serializes the entity's own state into o->before, unless the entity is absent. Returns false if
 * the entity must crash; ctx->crash says why. */
bool replace__look_before(struct troupe_ctx *ctx, struct offer *o);

/* ---- workers/entity/offer.c ---- */

/* Returns whether the worker's verdict on the offer is known. If not, the entity's next invocation
 * asks for the verdict. */
bool invocations__know_offer(struct entities *es, struct entity *e, const struct offer *o);
/* Has the worker validate an offer that `only_judges`. The result is not OFFER_CRASHED. */
enum offer_end invocations__judge(struct troupe_ctx *ctx, const struct offer *o);
/* Returns offer.bounds of the offer that the entity's invocation is about, or NULL. */
const char *invocations__offered_bounds(const struct entity *e);
/* Runs the effects that the worker returned for the offer, and sets o->read and o->told. Does not
 * install the state. Returns false if the offer is refused. */
bool invocations__run_offer(struct troupe_ctx *ctx, struct offer *o);
/* Installs o->told as the entity's state. Returns false, with nothing changed, if out of memory. */
bool invocations__keep_offer(struct troupe_ctx *ctx, const struct offer *o);

/* ---- import.c ---- */

/* Returns whether the message is an $import that only validates a state (judge_only). */
bool import__only_judges(const struct message *m);

#endif
