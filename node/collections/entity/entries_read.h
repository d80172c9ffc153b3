/* Reads of collections: answered from memory if possible, and otherwise by the store, in batches.
 *
 * A read holds no pointer to its entity. It looks the entity up at each step, and ends if the
 * entity is gone or its reader has lost interest. */
#ifndef TROUPE_NODE_COLLECTIONS_ENTITY_ENTRIES_READ_H
#define TROUPE_NODE_COLLECTIONS_ENTITY_ENTRIES_READ_H

#include "node/collections/entity/entries.h"
#include "node/collections/page.h"

enum {
    ENTRY_READS_MAX = 65536,    /* in progress on a node */
    ENTRY_READ_RETRY_MS = 2000, /* an older read is not retried after a failure of the store */
};

struct entry_query;

/* Valid during the call of `done`. The entries are not changed by writes in that call. */
struct entry_answer {
    enum troupe_status status;
    const char *why; /* unless the status is OK */
    struct page_result page;
};

struct entry_reader {
    bool uses_cache; /* a reader that passes through all entries once would only displace others */
    /* Returns whether the active entity still waits for the read. */
    bool (*waits)(const struct entity *e, const struct entry_query *q);
    /* Receives the answer, which is current, while the entity admits INPUT_ENTRIES. */
    void (*done)(struct entities *es, struct entity *e, const struct entry_query *q,
                 const struct entry_answer *answer);
    /* Optional. Replaces `done` if the read is abandoned. es is NULL if the node is closing. */
    void (*dropped)(struct entities *es, const struct entry_query *q);
};

struct entry_query {
    const struct entry_reader *reader;
    uint64_t ids[2]; /* private to the reader */
    struct troupe_bytes name;
    bool is_log;
    bool is_system;            /* see system.h */
    struct troupe_bytes key;   /* the only key to read; NULL data: read the range */
    struct troupe_range range; /* a limit of 0 is allowed */
};

/* Copies the query and starts it; `done` is called later. Errors, with a static text in *why:
 * TROUPE_EINVAL, TROUPE_ELIMIT, TROUPE_ENOMEM. */
int entries__read(struct entities *es, const struct entity *e, const struct entry_query *q,
                  const char **why);
/* Checks the length and encoding of a key. Fails like entries__read. */
int entries__check_key(struct troupe_bytes key, bool is_log, const char **why);

/* The following functions require es->entries. */

/* Answers the reads that are ready, and sends the others to the store. */
void entries__run_reads(struct entities *es);
/* Makes the reads ready that have waited for the entity's lock. */
void entries__resume_reads(struct entities *es, const struct entity *e);
uint64_t entries__reads_next_ns(const struct entities *es);
bool entries__reads_are_out(const struct entities *es);
void entries__close_reads(struct entities *es);

#define ENTRIES_OTHER_TYPE                                                                         \
    "a saved table cannot become a log, or the reverse; use another name, or clear it first"

#endif
