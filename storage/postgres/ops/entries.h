/* The requests of storage/store_entries.h. Most of their work is done by functions of the database:
 * functions_entries*.sql in storage/schema/postgres. */
#ifndef TROUPE_STORAGE_POSTGRES_OPS_ENTRIES_H
#define TROUPE_STORAGE_POSTGRES_OPS_ENTRIES_H

#include "storage/postgres/ops/left_out.h"

/* ---- entries.c ---- */
void pg_entries_params(const struct pg_store *s, const struct store_request *r,
                       struct pg_params *p);
int pg_entries_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_reap_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_reap_result(const struct pg_store *s, struct store_request *r, const PGresult *result);

/* ---- sections.c ---- */
bool pg_save_has_sections(const struct store_save *save);
/* Returns whether the row's section neither creates a collection nor removes an entry. */
bool pg_section_only_puts(const struct store_row *row);
/* Returns the time that a save gets for its entries and index rows, beyond the usual limits; 0 if
 * it has few. */
uint32_t pg_sections_extra_ms(const struct store_save *save);
void pg_sections_limit_params(const struct pg_store *s, const struct store_request *r,
                              struct pg_params *p);
/* Adds the c_* and e_* arrays of troupe.save_entries. */
void pg_add_collections(const struct store_save *save, struct pg_params *p);
/* Adds the r_* arrays, too. */
void pg_add_sections(const struct store_save *save, struct pg_params *p);
/* Adds all arguments of troupe.save_entries. */
void pg_sections_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p);

#endif
