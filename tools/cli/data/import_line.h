/* Lines of `troupe export`, read back: {"kind": "venue", "id": "42", "state": {…}}. The state is
 * passed on as it stands. */
#ifndef TROUPE_TOOLS_CLI_DATA_IMPORT_LINE_H
#define TROUPE_TOOLS_CLI_DATA_IMPORT_LINE_H

#include <inttypes.h>

#include "common/base/section.h"
#include "tools/cli/csv/csv.h"

/* The state that an entity is to have, from a line or from a row. For an entry, `json`, `saved`
 * and `version_1` describe its value. */
struct import_state {
    struct troupe_bytes kind, id;
    const char *json; /* or NULL, and `saved` has it */
    struct troupe_bytes saved;
    uint32_t version_1;              /* of the state, plus 1; 0: that of the kind */
    struct troupe_bytes collections; /* the state's list of them, as JSON; or empty */
    uint64_t entries_n;              /* how many were exported with the state */
    bool is_reserved;                /* the entity was deleted, and has no state */
    bool is_exported;                /* the line has "epoch" */
    bool is_entry;                   /* also set for a damaged line that is not clearly a state */
    bool has_entry_keys;             /* the line has a key that only entries have */
    struct {
        struct troupe_bytes collection, key;
        uint64_t seq; /* 0 in a table */
    } entry;
};

/* Returns an entry's key as it is saved. That of a log is written to `seq`. */
static inline struct troupe_bytes import_line_key(const struct import_state *line,
                                                  uint8_t seq[ENTRY_SEQ_BYTES])
{
    return line->entry.seq != 0 ? entry_seq_key(line->entry.seq, seq) : line->entry.key;
}

/* The format of the number before each line of a text that is_numbered. */
#define IMPORT_LINE_NUMBER "%" PRIu64 " "

/* Returns false if the line cannot be an entry. This is cheaper than parsing it. */
bool import_line_may_be_entry(struct troupe_bytes line);
/* Steps to the next line that has a state, or should have one. False: there is none. */
bool import_line_next(struct csv *at, struct troupe_bytes *line, uint64_t *number);
/* Reads it, into the arena. kind: which the command has named, or NULL. False with why;
 * `kind` and `id` are then still set if the damage leaves no doubt about them. */
bool import_line_parse(struct troupe_bytes line, const char *kind, struct arena *arena,
                       struct import_state *state, char why[CSV_WHY_BYTES]);
/* Returns the members of a line that begins with `{`, without the first one if that tells why the
 * line was refused before. */
struct troupe_bytes import_line_members(struct troupe_bytes line);

#endif
