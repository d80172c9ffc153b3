/* A journal's state, and the steps of a call. Keys are numbers from 1: a log's sequence number, or
 * the rank of a table's key. Values are numbers, and 0 means that there is no entry. */
#ifndef TROUPE_TOOLS_SIM_JOURNALS_MODEL_H
#define TROUPE_TOOLS_SIM_JOURNALS_MODEL_H

#include "common/base/section.h"
#include "tools/sim/random.h"

enum { JOURNAL_KEYS = 12, JOURNAL_CLIENTS = 6, JOURNAL_STEPS_MAX = 6 };
enum { JOURNAL_TABLE, JOURNAL_LOG, JOURNAL_COLLECTIONS };

/* A new journal is all zeros. */
struct journal_state {
    uint32_t values[JOURNAL_COLLECTIONS][JOURNAL_KEYS]; /* by key modulo JOURNAL_KEYS */
    uint32_t trimmed, last;                             /* the log has trimmed < seq <= last */
    uint32_t tokens[JOURNAL_CLIENTS];                   /* of each client's latest write */
    uint32_t repeats; /* calls that ran twice; the node must drop such a result of a worker */
};

enum journal_method { JOURNAL_LOOK, JOURNAL_JOT, JOURNAL_WRITE, JOURNAL_METHODS };
/* The action of a handler after its steps. */
enum journal_end { END_REPLY, END_REFUSE, END_STOP, END_DELETE, END_CRASH };

struct journal_request {
    uint32_t seed, client, token;
    uint32_t end; /* enum journal_end */
};

/* Fits into the tag of a read. */
struct journal_range {
    uint64_t after : 28, before : 28; /* exclusive; 0: no bound */
    uint64_t limit : 5, collection : 1, reverse : 1;
    uint64_t exact : 1; /* get the one key between the bounds */
};

struct journal_step {
    enum { STEP_PUT, STEP_REMOVE, STEP_TRIM, STEP_CLEAR, STEP_READ } op;
    uint32_t collection, key, value;
    struct journal_range range;
};

struct journal_entry {
    uint32_t key, value;
};

struct journal_state journal_unpack(struct troupe_bytes saved);
void journal_take_token(struct journal_state *s, const struct journal_request *r);
/* Draws the next step of a call, and applies it to the state. */
struct journal_step journal_step(struct journal_state *s, struct dice *dice, bool read_only);
bool journal_in_range(struct journal_range range, uint32_t key);
/* Returns whether the entries are the result of this read. */
bool journal_matches(const struct journal_state *s, struct journal_range range,
                     const struct journal_entry *entries, size_t n);

/* Returns the bytes of a key, which may be in `room`. Key 0 yields NULL data. */
struct troupe_bytes journal_key(uint32_t collection, uint32_t key, uint8_t room[ENTRY_SEQ_BYTES]);
/* Parses a key and a decimal value. */
struct journal_entry journal_entry(uint32_t collection, struct troupe_bytes key,
                                   struct troupe_bytes value);

#endif
