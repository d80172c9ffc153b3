/* The lease: a node's right to own anything, as the holder itself sees it (Gray & Cheriton,
 * "Leases", SOSP 1989; docs/internals/ownership.md). Pure: the caller tells when a renewal was sent
 * and what came back, and learns until when the node may answer calls.
 *
 * The lease errs on the safe side. The holder's deadline counts from before the renewal was sent,
 * that of the others from when the store saw it, and the holder stops a margin earlier.
 *
 * A node that is alone asks for a long lease (outage_grace). Nobody else can evict it before that
 * is over, so it can serve from memory while the store is away. In company the TTL is short, so
 * that others take over quickly; during an outage they promise not to, see lease_promised.
 *
 * Times are ns of CLOCK_BOOTTIME, which runs on while the machine sleeps. But a virtual machine
 * that is stopped, or restored from a snapshot, goes on with its old BOOTTIME and gets a new
 * REALTIME. So a jump between the two clocks counts as loss of the lease, until a renewal that was
 * sent after the jump comes back. An answer to an earlier renewal does not count, since nobody
 * knows how old it is. The same holds for promises. */
#ifndef TROUPE_CLUSTER_LEASE_H
#define TROUPE_CLUSTER_LEASE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    LEASE_MARGIN_MS = 500,
    LEASE_CLOCK_JUMP_MS = 400, /* a larger difference is a jump; the margin covers smaller ones */
    /* After news of another node, the lease is renewed every ACQUAINT_RENEW_MS for ACQUAINT_MS. */
    LEASE_ACQUAINT_MS = 1500,
    LEASE_ACQUAINT_RENEW_MS = 200,
};

_Static_assert((int)LEASE_CLOCK_JUMP_MS < (int)LEASE_MARGIN_MS,
               "who stands still unnoticed stops in time all the same");

struct lease_config {
    uint64_t ttl_ns, renew_ns;
    uint64_t outage_grace_ns; /* the TTL to ask for while no other node is registered */
    bool outage_fence;        /* ask for ttl_ns in any case, and count no promise */
};

struct lease {
    struct lease_config config;
    bool held;                /* granted, and not known to be lost */
    bool alone;               /* the last renewal saw no other active node */
    bool in_flight;           /* a renewal is on its way */
    bool void_in_flight;      /* the clocks have jumped since the renewal was sent */
    bool shortened_in_flight; /* lease_shorten came after the last request was sent */
    bool jumped; /* the clocks jumped, or the store failed over, since the last valid renewal */
    uint64_t sent_ns;       /* when the renewal or registration on its way was sent */
    int64_t sent_clocks_ms; /* wall - mono at that moment */
    uint64_t sent_ttl_ns;   /* the TTL that it asks for */
    uint64_t renewed_ns;    /* when the last successful renewal was sent */
    uint64_t next_ns;       /* send the next renewal then */
    uint64_t soon_until_ns; /* until then the renewals follow each other sooner */
    uint64_t deadline_ns;   /* may serve until then … */
    uint64_t promised_ns;   /* … or then, as nobody will evict us before; 0 = no promise */
    uint32_t failures;      /* renewals in a row that did not come back well */
    int64_t clocks_ms;      /* wall - mono when the last renewal that counts was sent */
};

void lease_init(struct lease *l, const struct lease_config *config);
/* Notes that a registration is sent now, for config.ttl_ns. wall_ms, here and below:
 * CLOCK_REALTIME. */
void lease_ask(struct lease *l, uint64_t now_ns, uint64_t wall_ms);
/* Notes that the registration has succeeded. The lease stands, unless the clocks have jumped since
 * it was sent. */
void lease_grant(struct lease *l, uint64_t now_ns, uint64_t wall_ms);
/* Notes that a renewal is sent now. Returns the TTL in ns that it has to ask for. */
uint64_t lease_send(struct lease *l, uint64_t now_ns, uint64_t wall_ms);
/* Notes that the renewal has succeeded. others: active nodes besides this one that the store knows.
 * False: the clocks have jumped since it was sent, so it does not count, and the next one is due.
 */
bool lease_renewed(struct lease *l, uint64_t now_ns, uint64_t wall_ms, uint32_t others);
/* Has some renewals follow soon, as another run of a node has appeared, or this one is new. They
 * tell both nodes of each other, and a node may be evicted sooner if it knows the other. They also
 * end a long lease that this node has because it was alone; if it crashed, nobody could take over
 * for as long. */
void lease_company(struct lease *l, uint64_t now_ns);
/* Permanently gives up long leases and promises, and has a renewal say so at once. A stopping node
 * may be killed at any moment, and its successor then waits only for the TTL. */
void lease_shorten(struct lease *l, uint64_t now_ns);
/* Ends the lease until the new server answers a renewal: the store has failed over to another copy
 * of the data. in_flight_counts: the renewal on its way went to the new server. */
void lease_void(struct lease *l, uint64_t now_ns, bool in_flight_counts);
/* Notes that the renewal has failed: the store cannot be reached, or the outcome is unknown. */
void lease_failed(struct lease *l, uint64_t now_ns);
/* Prolongs the lease by a promise: every node that could evict this one has said, when asked at
 * asked_ns or later, that it will not do so for config.ttl_ns. The promise holds for at most
 * outage_grace_ns after the last renewal. It does not hold after a jump of the clocks, since this
 * node may have been evicted while they stood. */
void lease_promised(struct lease *l, uint64_t asked_ns);
/* Gives up the current promises and long lease. The lease then ends one TTL after its last renewal,
 * which may have passed. */
void lease_end_grace(struct lease *l);
/* Returns until when the node may serve. */
uint64_t lease_end_ns(const struct lease *l);
/* Ends the lease: the store says that this node has lost it. */
void lease_lose(struct lease *l);
/* Returns whether the node may answer at this moment. Notices jumps of the clocks, too. */
bool lease_is_valid(struct lease *l, uint64_t now_ns, uint64_t wall_ms);
/* Sets when the next renewal is due, whatever was planned. */
void lease_renew_at(struct lease *l, uint64_t ns);
bool lease_renewal_is_due(const struct lease *l, uint64_t now_ns);

#endif
