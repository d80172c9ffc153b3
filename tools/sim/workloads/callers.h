/* Clients of an author's kinds. Each has one call under way at a time, drawn from the file of
 * calls, and tries again with the same request id until it has an answer, or gives up. Now and then
 * a copy of a call arrives much later, when its client has the answer already.
 *
 * What is checked of each answer, for every kind:
 *   - what is acknowledged as durable is in the store (known.h);
 *   - a call that has changed something is answered once: whoever asks again with its request id
 *     gets the same reply;
 *   - no handler has crashed, and no state was unreadable. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_CALLERS_H
#define TROUPE_TOOLS_SIM_WORKLOADS_CALLERS_H

#include "tools/sim/known.h"
#include "tools/sim/workloads/plugin.h"

enum { CALLER_CHANGES_MAX = 4 };

/* In the ids of clients, as clients.c has it. The lowest byte is the client's number. */
#define CALLER_ID_BIT (UINT64_C(1) << 63)

/* A change that some node has made for a call, with what it answered. Only one is to stay. */
struct caller_change {
    uint64_t version;
    struct troupe_bytes reply;
};

/* A call, to the end of the scenario. */
struct caller_call {
    struct caller_call *next;    /* in the order in which they began */
    struct caller_call *earlier; /* of the same caller */
    struct caller *caller;
    struct call_drawn drawn;
    struct known *entity;
    uint64_t client, sequence, acked;
    uint64_t begin_ns, end_ns; /* end: 0 while it is not answered */
    uint8_t status;
    bool answered, durable, repeated;
    uint32_t sent_n;
    struct troupe_bytes reply, text;
    struct caller_change changes[CALLER_CHANGES_MAX];
    uint32_t changes_n;
    const struct caller_change *kept; /* the one that was acknowledged as durable */
};

struct caller {
    struct world *w;
    uint32_t number, hint;
    uint64_t id, last; /* of its request ids */
    uint64_t ticket, attempt_ns, waits_until_ns, give_up_ns;
    struct caller_call *call;      /* under way, or NULL … */
    struct caller_call *last_call; /* … and the latest one */
};

/* A partition has another owner, or its owner has claimed it again. */
struct caller_move {
    struct caller_move *next;
    uint64_t at_ns;
    uint32_t partition_id, from, to; /* nodes by their places */
    bool first;                      /* nobody had it before */
    bool claimed;                    /* else it was handed over, with what was in memory */
    bool loses;                      /* unsaved changes are lost */
};

struct callers {
    struct plugin *plugin;
    struct caller_move *moves, **last_move;
    struct caller all[CLIENTS_N];
    struct caller_call *first, **last;
    size_t calls_n;
    struct call_state state; /* see call_text_draw */
    bool rest;
    uint64_t rest_ns; /* all nodes are told to stop, at the end; 0: not yet */
    struct known_all known;
    const struct known *about; /* what has failed is about it; NULL: about none alone */
};

void callers_open(struct world *w, struct plugin *plugin);
void callers_close(struct world *w);
/* No more calls; true when none is under way. */
bool callers_are_resting(struct world *w);
/* A partition goes to that node, and has not been given its new owner in w->owners yet. */
void callers_moved(struct world *w, uint32_t partition_id, uint32_t to, bool claimed, bool loses);
/* A scenario has failed, by what was seen of that entity (or NULL). */
void callers_fail(struct world *w, const struct known *about, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ---- changes.c ---- */

/* The world whose handlers are looked at; NULL: none. */
void changes_open(struct world *w);
/* Any answer that reaches the client, also when it does not wait for it any more. */
void changes_check_answer(struct world *w, struct caller_call *call,
                          const struct rpc_result *result);
/* A node sends these calls on to another one, and may do so twice. */
void callers_forwarded(struct world *w, const struct rpc_request *rpc);

#endif
