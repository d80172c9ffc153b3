/* An application's tables in the memory store (storage/store_tables.h). Each map is the simplest
 * one: an entity's rows are its state as JSON. All functions want the database's lock held. */
#ifndef TROUPE_STORAGE_MEMORY_TABLES_H
#define TROUPE_STORAGE_MEMORY_TABLES_H

#include "common/base/name.h"
#include "storage/memory/rows.h"

enum { TABLES_MAPS_MAX = 8 };

#define TABLES_REFUSAL "the table rejects the row"

struct cluster;

struct tables_map {
    char kind[NAME_KIND_BYTES_MAX + 1];
    uint32_t revision;
    bool reads, writes; /* neither: it has been dropped */
    bool takes;
    const char *source; /* NULL: there is no file */
};

struct tables_note {
    uint64_t number, at_ms;
    uint8_t map, id_len;
    uint8_t id[NAME_ID_BYTES_MAX];
};

struct tables {
    struct tables_map maps[TABLES_MAPS_MAX];
    uint32_t maps_n;
    struct rows states;    /* the application's rows; partition id 0 */
    struct rows keepers;   /* names that Troupe keeps; partition id 0 */
    struct rows conflicts; /* states that were set aside; partition id 0 */
    struct rows held;      /* names whose keeper is locked; version: by so many; partition id 0 */
    /* state: why; version: refusals; epoch: when it is due; saved_at_ms: since when. */
    struct rows behind;
    struct tables_note *notes; /* by number */
    size_t notes_n, notes_max;
    uint64_t last_number;
    char refused[STORE_NAME_BYTES_MAX + 1]; /* the prefix of refused ids */
    bool has_refused;                       /* any ids are refused */
};

/* ---- tables.c: what the application does, and the requests of `in` ---- */

/* Makes *to, a copy of the struct, own what it points to. False: out of memory; it can be closed.
 */
bool tables_clone(const struct tables *from, struct tables *to);
void tables_close(struct tables *t);
/* Returns the map of that kind; NULL: none is in use. */
const struct tables_map *tables_map_of(const struct tables *t, struct troupe_bytes kind);
/* Returns whether the tables are the entity's keeper. */
bool tables_keep(const struct cluster *c, const struct store_key *key);
/* Sets *json to what `in` makes of the rows of a name, or fails the request as `refused`. */
int tables_in(const struct tables *t, const struct store_key *key, struct store_request *r,
              struct troupe_bytes *json);
bool tables_refuse(const struct tables *t, struct troupe_bytes id);
/* Puts a row into one of the sets above, or takes it out. Ends the process if there is no memory:
 * only tests have tables here. */
void tables_put(struct rows *rows, const struct store_row *row, uint64_t at_ms);
void tables_remove(struct rows *rows, const struct store_key *key);

/* See store_memory_map, store_memory_force_rows and store_memory_truncate. */
struct tables_map *tables_use_map(struct cluster *c, const char *kind, bool reads, bool writes);
void tables_set(struct cluster *c, uint64_t now_ms, const struct store_key *key, const char *json,
                uint64_t number);
void tables_truncate(struct cluster *c, uint64_t now_ms, const char *kind);

/* Adds a note; number 0: the next one. */
void tables_note(struct tables *t, uint64_t now_ms, const struct store_key *key, uint64_t number);

int tables_list_maps(const struct tables *t, struct store_request *r);
int tables_read(const struct cluster *c, struct store_request *r);
int tables_changes(const struct tables *t, uint64_t now_ms, struct store_request *r);
int tables_drop_changes(struct tables *t, struct store_request *r);

/* ---- tables_out.c ---- */

/* Does what row.tables says, for each row that the store has at that very version. */
void tables_write(struct cluster *c, uint64_t now_ms, const struct store_row *rows, size_t n);
/* Returns whether the tables would refuse the state of a row that does not become a conflict. */
bool tables_would_refuse(const struct tables *t, const struct store_row *row);
/* Fills in store_row.behind. */
void tables_report_behind(const struct tables *t, struct store_request *r);
/* Notes an entity as behind and due, if its kind has a map with `out`. */
void tables_note_behind(struct tables *t, uint64_t now_ms, const struct store_key *key);
int tables_behind(const struct cluster *c, uint64_t now_ms, struct store_request *r);

/* ---- tables_conflicts.c ---- */

/* Repeats the take of a stored row if it has been lost. Returns false if the row became a conflict.
 */
bool tables_check_keeper(struct cluster *c, uint64_t now_ms, const struct store_row *row);
/* Returns whether tables_check_keeper would make the row a conflict. */
bool tables_would_conflict(const struct tables *t, const struct store_row *row);
/* Makes Troupe the keeper of the kind's saved entities, as `troupe map use` does. */
void tables_keep_saved(struct cluster *c, struct troupe_bytes kind);
uint64_t tables_count_conflicts(const struct tables *t, struct troupe_bytes kind);

/* ---- tables_keeper.c ---- */

int tables_move(struct cluster *c, uint64_t now_ms, struct store_request *r);

#endif
