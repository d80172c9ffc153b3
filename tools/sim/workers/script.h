/* The scripted worker's side of docs/reference/worker-protocol.md: it runs the calls of an
 * invocation, as an SDK does.
 *
 * The workloads use C structs as payloads and states, and workers take JSON. So a payload travels
 * as a JSON string of hexadecimal digits, and a state as {"bytes": such a string}.
 *
 * A handler may run more than once, and for a call whose result the node drops. So it cannot fail
 * the scenario when it sees a broken promise. It calls script_complain, which puts the text into
 * the state; the scenario fails if that state is ever saved. */
#ifndef TROUPE_TOOLS_SIM_WORKERS_SCRIPT_H
#define TROUPE_TOOLS_SIM_WORKERS_SCRIPT_H

#include "node/workers/hello.h"
#include "proto/json/scan.h"
#include "proto/json/text.h"
#include "proto/trace.h"
#include "tools/sim/workers/releases.h"

struct world;

/* The first five are the values of `keep`. */
enum script_outcome {
    SCRIPT_READ,
    SCRIPT_VOLATILE,
    SCRIPT_SOON,
    SCRIPT_DURABLE,
    SCRIPT_DELETE,
    SCRIPT_REFUSED,     /* with ALREADY_EXISTS and script_call.text */
    SCRIPT_UNFIT,       /* the request does not fit the parameters */
    SCRIPT_FAILED,      /* as if the handler had thrown an exception */
    SCRIPT_UNAVAILABLE, /* a read has failed */
    SCRIPT_DENIED,      /* script_call.text is the parent that the node has to check, or "" */
    SCRIPT_ROLES,       /* script_call.text is the reply, as JSON */
    SCRIPT_WAITS,       /* script_ask or script_read has returned false */
};

struct script_answer {
    bool ok, is_denied;
    struct troupe_bytes reply;
};

/* A call of an invocation. All bytes are decoded, and live in `arena` until the invocation is
 * answered.
 */
struct script_call {
    struct world *w;
    struct arena *arena;
    const struct release *release; /* the code of the worker */
    const char *kind, *id;
    uint64_t version;                  /* of the state that came with the invocation */
    int type;                          /* enum worker_type; WORKER_TYPES_N for a method */
    size_t method;                     /* the index in the kind */
    const char *name;                  /* of the method, timer, reminder or topic */
    struct troupe_bytes request, json; /* json: the request before decoding */
    struct troupe_bytes extra;         /* as JSON */
    struct troupe_bytes caller;        /* as JSON; empty if the caller is anonymous */
    uint64_t now_ms, random;
    uint64_t missed;     /* of an event; TROUPE_MISSED_SOME: unknown */
    const char *text;    /* of `sent`, and of SCRIPT_REFUSED: the reason */
    const char *cause;   /* of SCRIPT_REFUSED, as JSON; or NULL */
    uint64_t invocation; /* the invocation's number at its node */
    bool again;          /* as an SDK computes it */
    bool is_message;     /* the call is a durable message */
    bool near_batch; /* the invocation offers a batch up to the next call, so the call may repeat */

    struct troupe_bytes state; /* empty for a new entity. The handler replaces it to change it */
    struct troupe_bytes reply;
    char span[TRACE_BYTES];   /* the handler's own; "": none */
    const char *passed_roles; /* for `ask` and `also`, as JSON; or NULL */

    struct troupe_bytes bounds; /* of the logs before the invocation, as JSON */
    const void *writes; /* belongs to the handler; a successful call passes it on to the next */

    /* For script.c. */
    const char *complaint;
    uint32_t index; /* among the calls of the invocation */
    bool has_also, waits_for_read, asks_roles, asks_rows;
    struct json_text effects, question;
    const struct script_answer *answer; /* NULL: the question has not been asked yet */
    struct json_scan *reads;            /* the answers that no read has taken yet */
};

/* A caller's one role, and the id of a parent of the same kind. Each may be "". */
struct script_roles {
    const char *role, *parent;
};

struct script_kind {
    const struct troupe_kind *def; /* gives the name, the methods and the options */
    unsigned handles;              /* bits of enum worker_type */
    bool plain_state;              /* the handler reads and writes the state's JSON itself */
    enum script_outcome (*run)(struct script_call *c);
    unsigned unbatched; /* bits of the methods that are not repeatable, and get no batches */
};

enum { SCRIPT_KINDS = 13 };
extern const struct script_kind script_kinds[SCRIPT_KINDS];

/* ---- for handlers ---- */

/* Copies the request, which must have exactly this size. */
void script_request(const struct script_call *c, void *request, size_t bytes);
void script_reply(struct script_call *c, const void *reply, size_t bytes);
/* Adds an effect, given as JSON. */
void script_effect(struct script_call *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Adds a call to the transaction, before any other effect. The invocation then ends with this call.
 */
void script_also(struct script_call *c, const char *kind, const char *id, const char *method,
                 const char *request_json);
/* Returns the bytes as a JSON string, for script_effect. */
const char *script_json(struct script_call *c, const void *data, size_t bytes);
/* Calls another entity. Returns false at first: the handler returns SCRIPT_WAITS, and is run again
 * from its beginning when c->answer is there. A call can ask one question. */
bool script_ask(struct script_call *c, const char *kind, const char *id, const char *method,
                struct troupe_bytes request, uint32_t timeout_ms);
/* Reads a collection; `query` is the request from the name on. Returns false at first: the handler
 * returns SCRIPT_WAITS, and the whole invocation is run again. The reply is JSON. */
bool script_read(struct script_call *c, const char *query, struct script_answer *answer);
/* Reports a broken promise. Returns the outcome by which the report is saved. */
enum script_outcome script_complain(struct script_call *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- for the worker process ---- */

/* How the worker spoils its answer to an invocation. */
enum script_fault {
    SCRIPT_WELL,
    SCRIPT_FEWER,      /* leaves out the results behind the first */
    SCRIPT_MORE,       /* adds a result for which there is no call */
    SCRIPT_THROWS,     /* the last handler fails */
    SCRIPT_BAD_EFFECT, /* the last result ends with an effect that the node must refuse */
    SCRIPT_NO_RESULT,  /* the last result is none of the protocol's */
    SCRIPT_FAULTS,
};

#define SCRIPT_FAILURE "the handler has thrown an exception"

/* Writes the value of the message `hello`. omitted: bits of script_kinds. */
void script_hello(struct json_text *t, const struct release *release, unsigned omitted);

enum script_message { SCRIPT_SENDS_DONE, SCRIPT_SENDS_CALL, SCRIPT_SENDS_READ };

/* Runs an invocation, and writes the message that the worker sends next. A `call` or `read` bears
 * the invocation's number, and the invocation is to be run again: with `answer` after a call, and
 * with the answer's JSON appended to `invocation` after a read. */
enum script_message script_run(struct world *w, const struct release *release,
                               struct troupe_bytes invocation, const struct script_answer *answer,
                               enum script_fault fault, struct json_text *t);

/* ---- the encoding ---- */

struct troupe_bytes script_encode(struct arena *arena, struct troupe_bytes bytes);
struct troupe_bytes script_encode_state(struct arena *arena, struct troupe_bytes bytes);
/* Decodes a payload or a state. Returns no bytes for `null` and for no text. */
struct troupe_bytes script_decode(struct arena *arena, struct troupe_bytes json);
/* Parses [number, status, reply], and returns the number. The reply stays JSON. */
uint64_t script_parse_answer(struct troupe_bytes json, struct script_answer *answer);
/* Returns the complaint that a state carries; len 0: it has none. */
struct troupe_bytes script_complaint(struct troupe_bytes state);

#endif
