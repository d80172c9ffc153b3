/* troupe-chaos-clients: clients that call a cluster while it suffers, and hold what they were
 * answered against what it may have done. The runner (docs/internals/chaos.md) starts it inside of
 * the network under test and reads JSON lines from its standard output; on its standard input it
 * says
 *
 *     mark ID    something has just begun or ended: tell when every pulse has been served again
 *     rest       the faults are over: finish, look at everything once more, and end
 *
 * Each load is a few threads, each of which has one call under way at a time. Exit code: 0 all is
 * as promised, 1 it is not, 2 wrong usage. */
#ifndef TROUPE_TOOLS_CHAOS_CLIENTS_CLIENTS_H
#define TROUPE_TOOLS_CHAOS_CLIENTS_CLIENTS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "troupe/client.h"

enum {
    CALL_MS = 10000,
    REPLY_BYTES_MAX = 32 << 10,
};

struct clients {
    struct troupe_client *client;
    const char *run; /* part of every id, so that no run meets the entities of another */
    uint64_t seed;
    uint32_t think_ms;    /* between two calls of a thread, on average */
    uint32_t patience_ms; /* for what must come true once the cluster is well */
    bool json_kinds;      /* the kinds are those of ../kinds.py, and take JSON (json_form.h) */
    atomic_bool over;     /* the faults are: no more rounds */
    _Atomic(uint64_t) over_ns;
    atomic_uint wrong; /* violations so far */
};

struct load {
    const char *name;
    uint32_t threads;
    /* One thread of it, until `over`; then it looks at what it has not looked at yet. */
    void (*work)(struct clients *c, uint32_t thread);
    /* After all of them have ended: says what was checked (verdict below). */
    void (*end)(struct clients *c);
};

extern const struct load registers_load, counters_load, sends_load, watches_load, bookings_load,
    acks_load, own_load;

/* ---- chance and time ---- */

uint64_t clients_now_ns(void);
/* Whether to go on waiting for what must come true: as long as things go wrong, and then for as
 * long as the clients have patience. */
bool clients_are_patient(const struct clients *c, uint64_t since_ns);
void clients_pause(uint32_t ms);
/* From half to one and a half times as long as the clients think. */
void clients_think(struct clients *c, uint64_t *dice);
uint64_t clients_roll(uint64_t *dice, uint64_t below);

/* ---- calls ---- */

struct call {
    const char *load; /* for the figures */
    const char *kind, *id, *method;
    struct troupe_bytes payload;
    bool json;
    bool hasty;            /* the answer need not be durable */
    enum troupe_ack least; /* of a hasty one */
};

struct reply {
    enum troupe_status status;
    uint64_t begin_ns, end_ns;
    bool answered; /* by a node */
    enum troupe_ack ack;
    uint64_t version;
    size_t len;
    uint8_t data[REPLY_BYTES_MAX + 1]; /* with a NUL behind it */
};

/* Calls once, with a request id, for up to CALL_MS. True: OK. Any other status may have taken
 * effect. */
bool clients_call(struct clients *c, const struct call *call, struct reply *reply);
/* The same until it is answered OK, for as long as the clients have patience. */
bool clients_insist(struct clients *c, const struct call *call, struct reply *reply);

/* ---- what was seen ---- */

/* A line of JSON: members without the braces; `t` is put before them. */
__attribute__((format(printf, 2, 3))) void say(uint64_t at_ns, const char *members, ...);
/* The time as lines have it. */
double say_seconds(uint64_t ns);
/* A promise was broken. */
__attribute__((format(printf, 3, 4))) void say_wrong(struct clients *c, const char *load,
                                                     const char *what, ...);
/* The same of one entity, with its calls: {"t":…,"end":…,"text":…,"outcome":"ok"|"unknown"}, … */
void say_wrong_history(struct clients *c, const char *load, const char *entity, const char *what,
                       const char *history);
__attribute__((format(printf, 3, 4))) void say_verdict(const char *load, uint64_t checked,
                                                       const char *what, ...);
void say_open(uint64_t epoch_ns);
/* Whether it is an answer of the entity itself: what was asked for, or a refusal for good. */
bool is_answer(enum troupe_status status);
/* Counts a call; those that failed or were slow get a line of their own. */
void tally_call(const struct call *call, const struct reply *reply, const char *message);
/* Says what has been counted since the last time. */
void tally_flush(void);

/* ---- pulses: how soon all is served again (pulses.c) ---- */

void pulses_expect(uint32_t n);
/* The calling thread is one of them, if its number is low enough. */
void pulses_join(uint32_t thread);
void pulses_mark(uint32_t id);
/* To be told of each answer. */
void pulses_answered(const struct reply *reply);

#endif
