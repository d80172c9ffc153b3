/* Writes entities' states to the application's tables (storage/store_tables.h).
 *
 * tables_out.c adds the state as JSON to the rows of a save. e->given is a hash of the last state
 * committed with its JSON, so an unchanged state is saved without JSON. The hash is cleared as soon
 * as other JSON is sent, whatever the outcome, and when a commit may have been lost.
 *
 * out_backlog.c writes the entities that the store lists as *behind*: those whose rows a table
 * refused, and all entities of a kind after `troupe map rebuild`. */
#ifndef TROUPE_NODE_MAPS_TABLES_OUT_H
#define TROUPE_NODE_MAPS_TABLES_OUT_H

#include "node/entities/entities_impl.h"
#include "node/maps/maps.h"

/* ---- tables_out.c ---- */

/* Keeps the next save of a clean entity from running `out`, unless its state changes first. */
void tables_out__spare(struct entities *es, struct entity *e);
/* Sets e->given after a live entity's row has been committed with its JSON. Also applies the keys
 * of new entries (entry_keys.h), which can change or crash the entity. */
void tables_out__given(struct entities *es, struct entity *e, const struct store_row *row);
/* Fills in `tables` and `json` of a row, in the arena. `k` is NULL if this node lacks the kind. `e`
 * is the entity if it is running, else NULL. On an error, marks the row as behind, with the reason
 * in `json`. Returns TROUPE_EVERSION if the state must be upgraded first. */
int tables_out__convert(struct entities *es, const struct kind *k, struct entity *e,
                        struct arena *arena, struct store_row *row);
/* Works like tables_out__convert, for rows that are to be committed. Also fails with the errors of
 * map_fit__check. */
int tables_out__say(struct entities *es, const struct kind *k, struct entity *e,
                    struct arena *arena, struct store_row *row);
/* Works like tables_out__say for a transaction's row, and counts it in the statistics. */
int tables_out__give(struct entities *es, struct entity *e, struct arena *arena,
                     struct store_row *row);
/* Converts the entity's own saved state to JSON, with zone names, in the scratch memory of an open
 * context. Errors are those of format_to_json. */
int tables_out__to_json(struct entities *es, struct entity *e, struct troupe_bytes saved,
                        struct troupe_bytes *json);

/* ---- out_refuse.c ---- */

/* Returns whether a table that rejects the entity's rows refuses its durable changes. */
bool tables_out__may_refuse(const struct entities *es, uint8_t kind);
/* Returns whether the message is a durable call whose change such a table may refuse. */
bool tables_out__may_transact(const struct entities *es, const struct message *m);
/* The same for the reminder or task outcome that is due. */
bool tables_out__reminder_transacts(const struct entities *es, const struct entity *e);

/* ---- out_backlog.c ---- */

enum { REFUSAL_BYTES = 800 /* of the text that says why a table refuses */ };

/* Returns 0 or TROUPE_ENOMEM. Call behind__close even after a failure. */
int behind__init(struct entities *es);
void behind__close(struct entities *es);
/* Polls the store for entities that are behind, if a poll is due. */
void behind__tick(struct entities *es);
/* Formats for users the kind's oldest refusal: the entity, the table and the reason. */
void behind__write_refusal(const struct store_behind_kind *from, char text[REFUSAL_BYTES]);
uint64_t behind__next_ns(const struct entities *es);
void behind__stats(const struct entities *es, struct runtime_stats *stats);

#endif
