/* What the files of this folder share. */
#ifndef TROUPE_NODE_KINDS_IMPL_H
#define TROUPE_NODE_KINDS_IMPL_H

#include "node/kinds/kinds.h"

/* ---- kinds.c ---- */

/* Returns the kind if this node can run it; else NULL. */
const struct kind *kinds__served(const struct kinds *kinds, struct troupe_bytes name);

/* Returns 0, or TROUPE_EINVAL with what is wrong with the definition in errmsg. */
int kinds__check(const struct troupe_kind *def, char *errmsg, size_t bytes);
/* Sets the kind's definition, name and options. */
void kinds__define(struct kind *k, const struct troupe_kind *def);

/* ---- redeclare.c ---- */

/* Returns a catalog of these kinds that lives as long as the node; NULL: out of memory. */
const struct catalog *kinds__catalog(struct kinds *kinds, const struct troupe_kind *const *defs,
                                     size_t n);

/* ---- mixed.c ---- */

/* Describes the code of this node. `code` is the sum of mixed__program_code over its programs. */
void mixed__describe(struct kinds *kinds, uint64_t code);
uint64_t mixed__program_code(const struct worker_hello *hello, const char *code);
/* Compares this node's code with the code in the other nodes' rows. */
void mixed__review(struct kinds *kinds);

/* ---- lists.c ---- */

/* Reads as kinds_next does, including the names that begin with $. */
bool kinds__next_entry(const char **list, struct troupe_bytes *name, uint32_t *version);

/* A list that is being written. It begins as all zeros, and its writer frees `text`. */
struct kinds_list {
    char *text; /* NULL: empty */
    size_t len, room;
    bool has_failed; /* memory ran out, so the list is incomplete and must not be used */
};

static inline const char *kinds__text(const struct kinds_list *list)
{
    return list->text == NULL ? "" : list->text;
}

[[gnu::format(printf, 2, 3)]] void kinds__append(struct kinds_list *list, const char *format, ...);
/* Adds an entry at the end of a list. */
void kinds__add(struct kinds_list *list, struct troupe_bytes name, uint32_t version);
/* Removes an entry, if the list has it. */
void kinds__remove(struct kinds_list *list, struct troupe_bytes name);
/* Replaces a text on the heap by a copy of another. Returns false if out of memory. */
bool kinds__keep(char **kept, const char *text);

/* ---- maps.c ---- */

bool kinds__is_map(struct troupe_bytes name);
/* Adds the maps of a list at the end of another. */
void kinds__add_maps(struct kinds_list *text, const char *list);
/* Returns whether the entry is the mark of a map that the list does not have. */
bool kinds__is_stale_mark(const struct kinds *kinds, struct troupe_bytes name);
/* Adds a mark to the proposed list for each mapped kind whose version the list raises. */
void kinds__mark_raised(const struct kinds *kinds, struct kinds_list *is);
/* Gives each kind its map, as last learned. */
void kinds__assign_maps(struct kinds *kinds);
/* Gives each kind the map that the cluster's list names. Returns whether any map has changed. */
bool kinds__learn_maps(struct kinds *kinds);

/* ---- protection.c ---- */

/* Adds a newly opening kind to the proposed list. */
void protection__add_kind(struct kinds_list *list, struct troupe_bytes name, uint32_t version);
/* Add the entries for this node's row, and those that the cluster's list should gain. */
void protection__add_own(const struct kinds *kinds, struct kinds_list *list);
void protection__propose(const struct kinds *kinds, struct kinds_list *list);
/* Sets kind.is_protected from the code and the cluster's list. */
void protection__review(struct kinds *kinds);

/* ---- tally.c ---- */

/* Makes room to count the calls of so many methods. Returns false if out of memory. */
bool tally__reserve(struct kinds *kinds, struct kind *kind, size_t methods_n);

/* ---- rows.c ---- */

enum kinds_coverage {
    KINDS_LACKING, /* some active node lacks it */
    KINDS_UNTOLD,  /* no node is known to lack it, and some have not told yet */
    KINDS_ALL,     /* every active node has it */
};

/* Takes the rows of the other active nodes, in place of the earlier ones. False: out of memory, and
 * nothing has changed. */
bool kinds__take_rows(struct kinds_open *o, const struct store_node *others, size_t n);
/* Returns whether every active node has a kind of this node, and the highest version that all have.
 */
enum kinds_coverage kinds__cover(const struct kinds *kinds, const struct kind *k,
                                 uint32_t *version);

/* ---- lacks.c ---- */

/* Looks again for open kinds that this node cannot run; tells the log and, by an upcall, the parts
 * above if that has changed. Returns whether kinds_may_move has. */
bool kinds__find_lacks(struct kinds *kinds);

/* ---- opening.c ---- */

/* Asks the store to change the cluster's list, if it should change and no request is in flight. */
void kinds__propose(struct kinds *kinds);
/* Returns whether the store has failed over since the rows were last read. */
bool kinds__has_failed_over(const struct kinds *kinds);
/* Tells the other nodes of changed kinds, and works out which of them are open. */
void kinds__changed(struct kinds *kinds);
/* Returns false if out of memory. */
bool kinds__init_opened(struct kinds *kinds);

#endif
