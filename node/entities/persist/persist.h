/* The way between entities and the store: loads and saves in batches, and the gate in which outputs
 * wait for a commit. Part of entities_impl.h. */
#ifndef TROUPE_NODE_ENTITIES_PERSIST_PERSIST_H
#define TROUPE_NODE_ENTITIES_PERSIST_PERSIST_H

#include "node/entities/entity.h"

/* ---- batch_size.c: how many rows go to the store in one request ---- */

enum {
    PART_REFUSED_MAX = 8,  /* rows in a row that are tried without a pause */
    PART_FAILURES_MAX = 3, /* in a row, for whatever reason; then a row may be to blame, as one
                                that ends the server's process each time */
};

/* Returns whether the store has found fault with the rows of a save or a load. */
bool batch_size__is_refused(const struct store_request *request);
/* Returns whether a request that has failed took so long that it may have been too large. */
bool batch_size__was_slow(const struct entities *es, uint64_t sent_ns);
/* Says where the next attempt at so many rows ends, after one of which a row may be to blame: in
 * their middle. False: it is one row. *most: rows of later requests, lowered if this one was slow.
 */
bool batch_size__cut(const struct entities *es, uint32_t *rows, uint64_t sent_ns, uint32_t *most);
/* Raises *most, up to the limit, if the request that has succeeded was quick. */
void batch_size__grow(const struct entities *es, uint64_t sent_ns, uint32_t *most, uint32_t limit);

/* ---- load.c ---- */

struct load_batch {
    struct store_request request;
    struct store_callback callback;
    struct arena arena;
    struct store_key *keys;
    uint64_t *epochs; /* at which the keys' partitions were ours when it was sent */
    struct entity **entities;
    uint32_t keys_n;
    uint32_t done_n;     /* settled, from the front: started, or refused by the store */
    uint32_t batch_size; /* keys of one request, from `from` on */
    uint32_t from;       /* the first key of the request */
    uint32_t refused_n;  /* keys, one after the other */
    uint64_t sent_ns;
    bool used; /* some are not settled */
    bool came; /* the store has answered, and not all of the request is started */
};

/* TROUPE_ENOMEM; load__close is due all the same. */
int load__init(struct entities *es);
void load__close(struct entities *es);
/* Sends the load queue to the store, in batches. */
void load__flush(struct entities *es);
uint64_t load__next_ns(const struct entities *es);
bool load__is_out(const struct entities *es);
/* Goes on with what has come and is not started yet, as far as there is time. */
void load__go_on(struct entities *es);
/* Returns whether a batch that nobody waits for may go: no call waits for a load, and the next one
 * that does will find a free batch. */
bool load__has_room(const struct entities *es);

/* ---- gate.c ---- */

/* Puts m behind the entity's gate; if the gate is open, m leaves at once. */
void save__output(struct entities *es, struct entity *e, struct message *m);
/* Posts a letter that nothing holds back any more. */
void gate__post(struct entities *es, const struct entity *e, struct message *m);
/* Lets out what has reached its level. committing_at: see struct message. */
void gate__pass(struct entities *es, struct entity *e, uint32_t committing_at);
/* Lets out what waited for a version that is saved now. */
void gate__open(struct entities *es, struct entity *e);
/* Answers messages that wait for a later version than this one with an error: that version is lost.
 */
void save__abort_gate(struct entities *es, struct entity *e, uint64_t version,
                      enum troupe_status status, const char *why);
/* Answers what waits for more than the save under way, of an entity that has crashed, with an
 * error. */
void save__abort_crashed(struct entities *es, struct entity *e);

/* Puts the view that a callback has set behind the gate: others see it when the gate lets it out.
 */
void view__output(struct entities *es, struct entity *e, struct letter *view);

/* ---- dirty.c: which change is persisted when ---- */

/* Notes that a handler has changed the state; durable: somebody waits for the commit. */
void save__changed(struct entities *es, struct entity *e, bool durable);
/* Notes that somebody waits for the commit of the version in memory. */
void save__want_durable(struct entities *es, struct entity *e);
/* Makes the change due now, though nobody waits for it. */
void save__want_soon(struct entities *es, struct entity *e);
/* Puts the change before all that nobody waits for, without holding back what the entity puts out.
 */
void save__want_first(struct entities *es, struct entity *e);
/* Puts an entity with changes into the queue it belongs in. */
void save__enqueue(struct entities *es, struct entity *e);
/* Moves changes that are old enough into the due queue. */
void save__tick(struct entities *es);
/* Returns when the first change of a kind becomes due, e being the first in its dirty list. */
uint64_t dirty__due_ns(const struct entities *es, const struct kind *k, const struct entity *e);
/* Returns the low bits of the clock in ms. */
uint32_t dirty__low_ms(const struct entities *es);

/* ---- save.c: batches on their way ---- */

struct save_batch {
    struct store_request request;
    struct store_callback callback;
    struct arena arena;      /* captured states */
    struct arena outputs;    /* the store's */
    struct store_row *rows;  /* row.data = the entity */
    uint32_t rows_n;         /* captured */
    uint32_t done_n;         /* settled, from the front */
    uint32_t batch_size;     /* rows of one request, from done_n on */
    bool used;               /* some rows are not settled */
    bool out;                /* a request is at the store */
    bool around;             /* waits for no locked row: see locked.c */
    uint32_t uncertain_n;    /* rows, from the front, of which an attempt's outcome is unknown */
    uint32_t failures;       /* in a row */
    uint32_t maps_changes_n; /* as of when it was sent */
    uint64_t sent_ns, retry_ns;
    uint64_t oldest_ns; /* the oldest change in it */
    uint64_t risk_ns;   /* … that was acknowledged; UINT64_MAX: there is none */
    uint64_t moved_ns;  /* when it began, or the store last took some of it */
};

/* TROUPE_ENOMEM; save__close is due all the same. */
int save__init(struct entities *es);
void save__close(struct entities *es);
/* Makes the row of an entity, with copies in the arena of what may change. Not 0: why says what is
 * wrong; TROUPE_ELIMIT: the state is too large. */
int save__make_row(struct entities *es, struct entity *e, struct arena *arena,
                   struct store_row *row, char *why, size_t why_bytes);
/* Does save__make_row for a row that goes to the store, and notes that it does. */
int save__capture(struct entities *es, struct entity *e, struct arena *arena, struct store_row *row,
                  char *why, size_t why_bytes);
/* Sends what is due to the store, in batches, and again what has failed. */
void save__flush(struct entities *es);
uint64_t save__next_ns(const struct entities *es);

/* ---- lag.c ---- */

/* Returns the age of the oldest change that is not persisted. */
uint64_t save__lag_ms(const struct entities *es);
/* Returns since when the oldest durable change waits: to be sent, or for the commit under way. */
uint64_t save__durable_wait_ms(const struct entities *es);
/* Returns the age of the oldest change that was acknowledged, and is not persisted. */
uint64_t save__loss_ms(const struct entities *es);
/* Returns whether a change of the entity was acknowledged that is not persisted. */
bool save__is_at_risk(const struct entity *e);

/* ---- commit.c ---- */

/* Takes the store's answer to a save. */
void save__done(void *owner, struct store_request *request);
/* Sets the rows of the batch's next request: as many as go at once, of those not settled. */
void save__next_part(const struct entities *es, struct save_batch *b);

/* ---- locked.c ---- */

void locked__init(struct entities *es);
/* Notes that a save has gone around the entity's row, which is locked; by: by whom, or "". */
void locked__found(struct entities *es, struct entity *e, const char *by);
/* Notes that the row of an entity that was found locked has been saved. */
void locked__saved(struct entities *es, struct entity *e);
/* Forgets that the entity's row was locked. */
void locked__over(struct entities *es, struct entity *e);
/* Marks an entity whose row the store cannot write, or not any more. */
static inline void entity__mark_unwritten(struct entities *es, struct entity *e, bool unwritten)
{
    es->unwritten_n += (uint32_t)unwritten - e->unwritten;
    e->unwritten = unwritten;
}
/* Returns whether it is time to save entities again whose rows were locked. */
bool locked__is_due(const struct entities *es);

/* ---- resave.c ---- */

/* Returns whether what was committed then is of the time shortly before the last failover.
 * failed_over: of a failover that the node which committed it did not know of. */
bool save__may_be_lost(const struct entities *es, uint64_t committed_ns, bool failed_over);
/* Notes that the entity need not be written again before the node serves (see resave.c). */
void save__end_resave(struct entities *es, struct entity *e);
/* After a failover, or a restore, a node answers nobody until all that may be missing is written
 * again. It goes on without an entity whose row cannot be written for now: what comes from now on
 * waits in the entity's gate. But replies from before the failover, whosever, may tell of what it
 * did: those that have not left get UNKNOWN. */
void save__go_on_without(struct entities *es, struct entity *e);

/* ---- state_version.c ---- */

/* Returns what is kept beside the state: its version, and the window of request ids. With no
 * version that is the window itself; else it is in the arena. A length without data: out of memory.
 */
struct troupe_bytes state_version__seal(struct arena *arena, uint32_t version,
                                        struct troupe_bytes batch_size);
/* Reads what state_version__seal has made: TROUPE_EMALFORMED, or 0; *window is within sealed. */
int state_version__unseal(struct troupe_bytes sealed, uint32_t *version,
                          struct troupe_bytes *batch_size);
/* Turns *saved, of that version, into what the kind's start reads; within the callback of ctx.
 * TROUPE_EVERSION: it is newer than the kind. Else non-zero: a crash, and ctx->crash says why. */
int state_version__upgrade(struct troupe_ctx *ctx, uint32_t version, struct troupe_bytes *saved);
/* Writes the state, as the kind's save does, in the version in which the kind is written at
 * present. */
int state_version__save(struct troupe_ctx *ctx, struct troupe_buffer *out);

/* ---- warm.c ---- */

/* See warm.c. A look asks the store which entities of some partitions were saved lately. */
struct warm {
    struct store_slot look;
    bool *wanted; /* by partition: not looked at yet */
    uint32_t wanted_n, cursor;

    /* Partitions of the look under way, or what is left of those of the last one, which goes on
     * behind the row `after`, whose key lies in after_bytes. */
    store_pid pids[WARM_PIDS_MAX];
    uint32_t pids_n;
    struct store_key after;
    uint8_t after_bytes[NAME_KIND_BYTES_MAX + NAME_ID_BYTES_MAX];

    const struct store_saved *found; /* in the look's arena */
    size_t found_n, found_at;        /* the first one that is not loaded yet */
    uint32_t loading_n;              /* entities in the load under way */
    size_t loading_at;               /* the first of `found` that it began with */
    bool load_failed;                /* that load is made again */
    uint32_t rows_max;               /* of the next look */
    uint64_t begun_ns, loads_ns;
    uint64_t next_ns;    /* no look and no load before */
    uint64_t entities_n; /* loaded since begun_ns */
    bool active;
};

/* TROUPE_ENOMEM; warm__close is due all the same. */
int warm__init(struct entities *es);
void warm__close(struct entities *es);
/* Begins the next look or load, if it is time. */
void warm__tick(struct entities *es);
uint64_t warm__next_ns(const struct entities *es);
/* Returns how many partitions are still to be looked at. */
uint32_t warm__partitions(const struct entities *es);
/* Takes the answer to a load of an entity with the mark `warm`. False: there is nothing to start,
 * and the mark is gone. */
bool warm__loaded(struct entities *es, struct entity *e, const struct store_row *row);
/* Clears the mark `warm` of an entity whose load has failed. */
void warm__load_failed(struct entities *es, struct entity *e);
/* Gives up what is left; why: for the log. */
void warm__end(struct entities *es, const char *why);
/* Pauses after an answer that took so long. */
void warm__rest(struct entities *es, uint64_t took_ns);

/* ---- warm_query.c ---- */

void warm__init_look(struct entities *es);
/* Asks about the next partitions, if any are left that are ours. */
void warm__look(struct entities *es);

#endif
