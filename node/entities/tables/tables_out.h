/* Rows of an application's tables follow from the states of entities (storage/store_tables.h).
 *
 * tables_out.c gives the rows of a save their JSON. An entity remembers a hash of the state that
 * was last committed together with its JSON, and the same state goes without. The hash is forgotten
 * as soon as other JSON is on its way, whatever becomes of that, and when a commit may be lost.
 *
 * out_backlog.c writes what the store has noted as behind: rows that a table has refused, and all
 * of a kind after `troupe map rebuild`. */
#ifndef TROUPE_NODE_ENTITIES_TABLES_TABLES_OUT_H
#define TROUPE_NODE_ENTITIES_TABLES_TABLES_OUT_H

#include "node/entities/entities_impl.h"

/* ---- tables_out.c ---- */

/* Fills in `tables` and `json` of the batch's window, which is about to be sent. again: an earlier
 * attempt has been made. */
void tables_out__fill(struct entities *es, struct save_batch *b, bool again);
/* Returns whether the node has learnt of a map since the window was sent without JSON for it. */
bool tables_out__was_early(const struct entities *es, const struct save_batch *b);
/* Notes that the row of an entity that is alive has been committed with its JSON. */
void tables_out__given(struct entities *es, struct entity *e, const struct store_row *row);
/* Fills in `tables` and `json` of a row of kind k, in the arena; NULL: this node lacks the kind.
 * e: the entity, if it is active. Returns TROUPE_EVERSION if the state has to be upgraded first. */
int tables_out__say(struct entities *es, const struct kind *k, struct entity *e,
                    struct arena *arena, struct store_row *row);

/* ---- out_backlog.c ---- */

enum { REFUSAL_BYTES = 800 /* of the text that says why a table refuses */ };

/* TROUPE_ENOMEM; behind__close is due all the same. */
int behind__init(struct entities *es);
void behind__close(struct entities *es);
/* Asks the store what is behind, if it is time. */
void behind__tick(struct entities *es);
/* Writes for people which entity of a kind has been refused for longest, by what, and why. */
void behind__write_refusal(const struct store_behind_kind *from, char text[REFUSAL_BYTES]);
uint64_t behind__next_ns(const struct entities *es);
void behind__stats(const struct entities *es, struct runtime_stats *stats);

#endif
