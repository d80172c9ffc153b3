/* The state of one scenario: several complete runtimes, a simulated store, a network and clocks.
 * The same seed gives the same trace hash. README.md lists the parts of the simulator.
 *
 *   clients ──requests──▶ ports.c ──▶ nodes.c: step, collect ──▶ disk.c ──▶ storage/memory
 *      ▲                    ▲              │ frames, peers           │
 *      └──────answers───────┴──────────────┘                        └─▶ judge.c
 *
 * The code under test is the product's: runtime, membership, ownership, the memory store's
 * operations, gigbook's kinds. The simulator is everything around it:
 *   - Time (agenda.h) is a list of what happens when. Nothing waits, so an hour takes seconds.
 *   - Processes (nodes.c) are started, and killed or paused at each `enum stage`. Their clocks may
 *     be wrong, and may jump. When a whole machine pauses, its CLOCK_BOOTTIME stands still. A
 *     killed run's store requests may still take effect, for seconds.
 *   - On the network (ports.c), frames and requests arrive late, out of order, twice or never.
 *     Each direction between two nodes can be cut by itself.
 *   - The store (disk.c) can be cut off, be slow, lose answers, crash, and execute requests long
 *     after they were given up. After a failover it lacks the last commits, and the former primary
 *     may still serve some connections (deposed.c).
 *   - Workers (workers/processes.h) run most kinds in half of the scenarios.
 *   - Clients (workloads/) retry with their request ids.
 *
 * What is checked, at every step (judge.c):
 *   - at most one node serves a partition: an answer that a handler gave leaves a node only while
 *     the store has the partition as that run's, or had it so until it failed over, and the node
 *     cannot know yet;
 *   - epochs and generations never go down, and none is handed out twice, whatever a failover has
 *     lost;
 *   - no commit forgets one that came before: each state saved of a ledger continues the stored
 * one;
 *   - what each entity's clients saw is linearizable, but for losses that an ack level admits
 *     (history.h); what was refused as not done is never seen;
 *   - what entities send each other leaves when it is committed, runs once at most, and in its
 *     order; no money is lost between accounts (accounts.c);
 *   - what entities have planned happens exactly once, and in its order (planners.c);
 *   - who watches a topic sees every event, or a view that is not older, and no view is older than
 *     its reader allows (watchers.c);
 *   - never may both the tables and Troupe change an entity, and no write of either is lost
 *     (keepers.h);
 *   - a process that is killed loses nothing (promises.h);
 *   - a call that asks for level replica or durable is acknowledged as durable (ports.c);
 *   - a transaction takes effect in all of its entities or in none (wallets/README.md);
 *   - the features keep their guarantees when one entity uses them all (combined/README.md);
 *   - no slot is booked twice, no booking that was acknowledged is gone;
 *   - a commit that a failover has lost stays lost, and is reported (commits.h);
 *   - a node knows the active runs after each renewal, and evicts on no omitted row (rosters.h);
 *   - after the faults have stopped, all nodes serve all partitions within 30 s.
 * mutants.h breaks the store or the driver on purpose, one safety check at a time, to see that
 * these checks notice. */
#ifndef TROUPE_TOOLS_SIM_WORLD_H
#define TROUPE_TOOLS_SIM_WORLD_H

#include <stdio.h>

#include "common/base/list.h"
#include "node/runtime/runtime.h"
#include "tools/chaos/clients/history.h"
#include "tools/sim/agenda.h"
#include "tools/sim/combined/stats.h"
#include "tools/sim/eras.h"
#include "tools/sim/excuses.h"
#include "tools/sim/faults/groups.h"
#include "tools/sim/mutants/mutants.h"
#include "tools/sim/random.h"
#include "tools/sim/scale/traffic.h"

#define WORLD_MS       UINT64_C(1000000)
#define WORLD_S        (1000 * WORLD_MS)
#define WORLD_BEGIN_NS (1000 * WORLD_S)

enum {
    NODES_MAX = 129, /* 128, and the twin */
    PARTITIONS = 256,
    PARTITION_BITS = 8,
    OUTAGE_GRACE_MS = 12000, /* at most: nodes have different ones */
    KEYS_N = 20,             /* ledgers in use at a time */
    CLIENTS_N = 20,
    VENUES_N = 3,
    SLOTS_N = 40,
    CLAIMS_KEPT = 64,
    OWNERS_BEFORE = 8,
    TRACE_LINES = 400,
    TRACE_LINE_BYTES = 320,
};

/* ---- processes ---- */

struct exchange;
struct run_roster;
struct run_trail;

/* Where a run is interrupted: at which effect boundary. */
enum stage {
    STAGE_BEFORE_STEP,
    STAGE_AFTER_STEP,    /* of a client's request, before its collect */
    STAGE_AFTER_COLLECT, /* of something to be sent, before it is */
    STAGE_AFTER_SAVE,    /* has been sent */
    STAGE_AFTER_FORWARD, /* requests to other nodes have been sent */
    STAGE_AFTER_ANSWER,  /* to another node has been sent */
    STAGE_AFTER_RENEWAL, /* of the lease has been sent */
    STAGES,
};

/* One run of a node: from its start to its crash or stop. What remains of it is kept to the end of
 * the scenario, the runtime only until its last store request is through (a zombie). */
struct run {
    struct run *next;
    struct runtime *rt;
    struct node *node;
    uint64_t number, generation; /* generation: 0 until it has registered */
    struct runtime_effects fx;
    uint64_t started_ns;
    uint32_t meter_version; /* of the code with which it started */
    uint64_t reclaimed_ns;  /* the time of its last claim of a partition that it had lost */
    uint64_t wake_ns;       /* the time of the scheduled wakeup */
    uint32_t hasty;         /* how often in a row it had to be woken at once: busy_loop.h */
    bool dead;              /* killed, or stopped */
    bool ended;             /* by the store's word: left, evicted, superseded */
    bool left;              /* of its own accord */
    bool stopping;          /* told to */
    bool gave_up;           /* the run stops after an eviction, which drops what is unsaved */
    bool doomed;            /* the run has died in a callback, and sends nothing more */
    uint64_t lacks_ns; /* it has said then that it takes no partitions, for want of a kind; or 0 */
    uint64_t asked_ns; /* when the request was sent that the store has executed last */
    uint64_t accepted_on[PARTITIONS]; /* 1 + the timeline that committed an accepted handover */
    bool lacks_a_kind;
    bool accepted[PARTITIONS]; /* handovers agreed to before lacks_ns */
    bool uncollected;          /* stepped, and the collect is still to come */
    bool unperformed;          /* collected, and the effects are still to be performed */
    uint64_t renewed_ns;       /* of the lease, in the store */
    bool robbed;               /* silent, its name was taken on a wrong proof */
    uint64_t stepped_ns;       /* when it was stepped first since the last collect */
    uint64_t troubled_ns;      /* the store last failed it, or was slow */
    uint32_t flights;          /* store requests under way */
    uint32_t map_reads;        /* how often it has read the owner map */
    uint64_t timeline;         /* of the store, as its driver was told last */
    uint8_t misled;            /* bits of its connections: they lead to a deposed server … */
    bool all_misled; /* the lease's connection is misled, too, and none breaks by itself */
    uint64_t
        misled_until_ns; /* … but the lease's has, and what it renewed there may last so long */
    uint64_t alone_until_ns; /* the end of a long lease from the deposed server */
    uint64_t scout_until_ns; /* … it looks where a new one leads until then */
    uint64_t heard_ns;       /* of the timeline */
    uint64_t there;          /* … which knows it as this generation */
    struct {
        uint64_t generation;
        bool ended;
    } kept;                                 /* … as the standby has it */
    struct list held;                       /* exchanges that it works on */
    struct list asked;                      /* its own requests to other nodes … */
    struct runtime_peer_request *unsettled; /* … and those given up after its end */

    void *trail; /* NULL: it has none */
    size_t trail_bytes;
    struct run_trail *run_trail;
    struct run_roster *roster; /* see rosters.h */
    struct store_key blamed;   /* for its death; kind.len 0: nobody */
    uint32_t generations_n;    /* how often it has registered */
    bool dies_writing;         /* in its next record */
    bool succeeded;            /* the next run of its machine has ended its lease */
};

/* A place where a run can be: a machine with its addresses, clocks and cables. */
struct node {
    struct world *w;
    uint32_t index;
    char name[24], client[24], gossip[24], peer[24];
    struct run *run; /* NULL: down */
    uint64_t paused_until_ns;
    uint64_t requests_held_until_ns; /* by a pause; they arrive even if the node has restarted */
    uint64_t stands_until_ns;        /* with its machine: nobody can set its clock */
    enum stage interrupt_at;         /* the boundary at which the next pause begins */
    uint64_t interrupt_ns;           /* length of that pause; UINT64_MAX: killed; 0: nothing */
    bool interrupt_stands;           /* whether CLOCK_BOOTTIME stands still in that pause */
    bool cut_to_store, cut_from_store;
    uint64_t mono_base_ns, mono_first_ns;
    int64_t wall_offset_ms;
    bool is_twin; /* bears the name of node 0 */
    uint32_t outage_grace_ms;
    bool outage_fence;
    struct run *recovering;  /* the run whose crash recovery is under way; NULL: none */
    bool waits_for_recovery; /* the next run starts after the crash recovery */
};

/* ---- the store ---- */

struct flight;

/* What the store has of a partition, as the simulator has seen it happen. */
struct owner {
    uint32_t node; /* by its place */
    uint32_t giver;
    uint64_t since_ns, since_wall_ms; /* the latter by the owner's clock */
    uint64_t given_by; /* by the giver's run; 0: it was claimed, or its owner has heard of it */
    uint64_t run_number, generation, epoch; /* run_number 0: nobody's */
    struct {
        uint64_t run_number, until_ns;
    } before[OWNERS_BEFORE]; /* who had it, as a ring */
    uint32_t before_n;
    uint64_t claims_n, claims_ns[CLAIMS_KEPT]; /* claimed anew, the last ones, as a ring */
    uint64_t epoch_max;                        /* ever handed out */
    uint64_t stray;   /* the run that got it of a deposed server, and may not know yet; 0: nobody */
    uint64_t unheard; /* the run that claimed it last, and whose answer got lost; 0: nobody */
    struct {
        uint64_t epoch, run_number, since_ns;
    } restored; /* the ownership that a failover has brought back, and the time of that copy */
    /* Its owner until a failover lost that: it may not know yet. */
    uint64_t displaced, displaced_until_ns; /* by its run; 0: nobody */
    bool undone;                            /* and nobody who is there has it since then */
    uint64_t waiter;    /* the displaced run, while it can claim again and keep its memory */
    uint64_t unsure_ns; /* when a killed process could last lose changes without fault */
};

/* The row of an entity whose clients must account for lost commits. */
struct watch {
    uint32_t partition_id;
    bool behind; /* a failover has taken the row back, and no node has saved it since */
    uint64_t lost_version, lost_ns; /* the version that is missing; the time of the last loss */
    uint8_t *lost;                  /* the state that is missing; a copy */
    size_t lost_len;
};

/* ---- clients ---- */

struct key {
    uint32_t number, partition_id, out;
    char id[16];
    uint64_t born_ns, last_value;
    struct history history; /* its losses: of commits only, until it is judged */
    struct watch watch;
};

struct booking {
    uint32_t reference; /* 0: nobody knows of one */
    uint64_t acked_ns;
};

struct client {
    struct world *w;
    uint32_t number;
    bool busy;
    bool retries;    /* otherwise without a request id, and once */
    uint64_t ticket; /* of the attempt under way */
    uint64_t begun_ns, give_up_ns, attempt_ns, waits_until_ns, sequence;
    uint32_t hint; /* the node that is said to own it */
    uint32_t attempts;
    uint8_t ack;
    struct key *key; /* NULL: books */
    uint32_t op;     /* in the key's history */
    uint8_t method;
    uint32_t venue, slot, reference;
    bool creates, lists; /* the venue; its bookings */
    bool in_overlap;     /* answered by a node that a failover has deposed */
    uint64_t run;        /* that answered last */
    /* Request ids. */
    uint64_t id;         /* which client it is just now: client_id */
    uint64_t last;       /* sequence it has drawn */
    int64_t clock_ms;    /* how wrong its clock is */
    bool refused;        /* the op's id was, at its only attempt; it has another one now */
    uint64_t late_at_ns; /* a copy of a first attempt is to arrive then … */
    struct late_copy {
        uint64_t client, sequence, acked;
        uint8_t ack, method;
        char key[16];
        uint8_t payload[32];
    } late;
};

/* From a run to a node. */
struct link {
    uint64_t run, last_ns; /* what was sent last arrives then */
};

/* Why a claim may go without a change that was acknowledged. */
enum loss {
    LOSS_NONE,
    /* From memory: */
    LOSS_MACHINE,   /* the owner's machine has died, or it had no trail */
    LOSS_EVICTED,   /* the owner has lost its lease while it lived */
    LOSS_OVERTAKEN, /* others have evicted the dead run, and claimed, before its crash recovery was
                       over */
    LOSS_BLAMED,    /* the entity has ended the process */
    /* At any level; counts what a failover finds unsaved, of which most is saved later. */
    LOSS_FAILOVER,
    LOSSES,
};

extern const char *const loss_names[LOSSES];

struct world_stats {
    uint64_t ops, acks, durable, unknown, refused, retries, booked, losses;
    uint64_t ids_refused, late_copies;
    uint64_t keys, undecided, starts, crashes, pauses, evictions, claims, transfers;
    uint64_t failovers, strays, behind, reported_losses, commits_lost, overlaps;
    uint64_t planned; /* orders to entities that plan */
    uint64_t events, calm_ms, payments, batches, scribbled, wiped, spoilt;
    uint64_t watched, resyncs, views; /* events seen, and views in their place; views read */
    uint64_t sprung, withheld;        /* traps, and calls to them that were refused */
    uint64_t written, shelved;        /* writes of shelves that were acknowledged: SQL, calls */
    uint64_t taken, given_back;
    uint64_t retaken, conflicts; /* outcomes of takes that a failover had lost */
    uint64_t recoveries, recovered,
        torn;                  /* trails written, their records; deaths inside a record */
    uint64_t rescued, awaited; /* rows written in another's name; claims that have waited */
    uint64_t purged;
    uint64_t partial_renewals, roster_resets; /* answers that omit a row; wrong digests */
    uint64_t excused[EXCUSES], synchronous_failovers;
    uint64_t invocations, worker_batches, questions, worker_faults;
    uint64_t releases, rollbacks, releases_refused, jobs;
    uint64_t tasks, task_attempts, task_resumes, task_results, task_calls, task_items;
    uint64_t schedule_turns, presence_lists;
    uint64_t journal_writes, entry_reads, store_reads, reverts, rescued_sections, reaped;
    uint64_t journal_imports, cache_hits;
    uint64_t transactions, transactions_refused, transactions_aborted;
    uint64_t sequels, audits; /* transactions of reminders and durable sends; joint reads */
    uint64_t resolved, found; /* rows in doubt that the store has decided; … as committed */
    uint64_t tickets;         /* deferred replies */
    uint64_t heard,
        gaps; /* events that listeners were asked about; those that follow missed ones */
    uint64_t counted_gaps; /* gaps whose number of missed events is known */
    uint64_t lost[LOSSES]; /* entities */
    struct combined_stats combined;
    struct traffic traffic;
};

enum failover_kind { FAILOVER_NONE, FAILOVER_SYNCHRONOUS, FAILOVER_LOSSY };

/* The evidence available for a run that has ended: see store_node.fate. */
enum proofs { PROOFS_AT_RANDOM, PROOFS_NEVER, PROOFS_ALWAYS };

struct world {
    struct dice dice;
    uint64_t now_ns, end_ns;
    struct agenda agenda;
    enum mutant mutant;
    bool store_faults, store_failovers, trace, trace_all;
    bool no_faults;     /* quiet from the start */
    bool quiet;         /* no more faults */
    bool lease_stolen;  /* a cloned machine has taken the lease of a running node */
    bool wrong_proofs;  /* machines are copies: that a run is gone is believed of some that live */
    uint32_t neighbors; /* for runtime_config; 0: the default */
    enum proofs proofs;
    enum failover_kind mutant_after;
    enum mutant waiting_mutant;
    uint64_t groups;
    uint64_t fault_kinds, fault_every_ms, strike_every_ms;
    uint64_t hash;

    struct node nodes[NODES_MAX];
    uint32_t nodes_n;
    uint32_t seconds; /* of faults */
    struct run *runs; /* all, zombies as well */
    uint64_t runs_made;

    /* the network */
    bool cut[NODES_MAX][NODES_MAX]; /* from, to */
    bool network_is_bad;
    uint32_t served_during_cut; /* see faults/lasting_cuts.h */
    uint32_t break_per_mille;   /* of requests between nodes */
    uint32_t loss_per_mille, twice_per_mille, late_per_mille;
    struct link links[NODES_MAX][NODES_MAX];
    uint64_t network_bad_ns;   /* the network was bad until then */
    uint64_t stray_request_ns; /* when the last request of a broken link arrives */
    uint64_t poisoned_ns;      /* somebody was told of wrong owners then */
    uint64_t latency_ns, jitter_ns;

    uint64_t handed_off_ns; /* the time of the last handoff */

    /* the store */
    struct store *store;
    struct store *deposed; /* deposed.c: the server before, while it lives; or NULL */
    uint64_t deposed_since_ns, deposed_until_ns;
    uint64_t strays_until_ns; /* who has not heard of the failover by then does not answer */
    int64_t store_offset_ms;
    uint64_t store_doubt_ns; /* its clock was set then, or it failed over: ages of rows are wrong */
    uint64_t outage_until_ns, slow_until_ns;
    uint32_t store_fault_percent;
    uint64_t late_until_ns; /* when the last request that a fault has delayed is answered */
    uint32_t doubts, doubt_per_mille; /* bits of store_op; store_faults.c */
    struct flight *flights;
    struct list exchanges, frames; /* on their way */
    struct owner owners[PARTITIONS];
    uint64_t generations[NODES_MAX];     /* the latest of each name */
    uint64_t generations_max[NODES_MAX]; /* ever handed out */
    struct standby *standby;             /* failover.c */
    uint64_t timeline;                   /* begun by the last lossy failover, or 0 */
    uint64_t era, era_ns;                /* the latest era, and when it began; see eras.h */
    uint64_t failover_runs;              /* runs that had started before the last failover */
    struct watch venues[VENUES_N];
    struct mutant_state *mutant_state;
    struct judge *judge;
    struct commits *commits;
    struct accounts *accounts;
    struct batches *batches;
    struct slate_clients *slate_clients;
    struct planners *planners;
    struct watchers *watchers;
    struct traps *traps;
    struct promises *promises;   /* NULL: the scenario has no trails */
    struct keepers *keepers;     /* NULL: the scenario has none */
    struct processes *processes; /* NULL: the scenario has no workers */
    struct projects *projects;   /* NULL: the scenario has no tasks */
    struct journals *journals;   /* NULL: the scenario has no collections */
    struct wallets *wallets;     /* NULL: the scenario has no transactions */
    struct combined *combined;   /* NULL: the scenario lacks the combined workload */
    struct tickets *tickets;
    struct releases *releases;
    struct meters *meters;
    struct callers *callers; /* of an author's kinds; NULL: the nodes run the simulator's own */

    /* clients */
    bool clients_rest;
    bool has_skipped_days; /* at the end, the clocks of all nodes have jumped ahead */
    bool ledgers_rest;     /* at the end: only those go on who have something to settle */
    struct client clients[CLIENTS_N];
    struct key *keys[KEYS_N];
    uint32_t keys_made, references;
    uint64_t tokens;
    uint64_t arrivals; /* of requests; mutants/wire.c */
    struct booking bookings[VENUES_N][SLOTS_N];
    uint64_t created_ns[VENUES_N]; /* acknowledged; 0: not created, or lost */

    struct world_stats stats;
    bool failed;
    char failure[512];
    struct history failed_history; /* ops_n 0: it is not about one */
    char (*trace_lines)[TRACE_LINE_BYTES];
    uint64_t traced;
};

struct plugin;

struct world_options {
    uint64_t seed;
    uint32_t nodes, seconds;
    enum mutant mutant;
    bool no_faults;                  /* only workloads and releases */
    bool store_faults;               /* outages, slowness, lost answers, late effects */
    bool store_failovers;            /* synchronous and lossy ones */
    enum failover_kind mutant_after; /* the run has one such failover, which enables the mutant */
    uint64_t groups_on, groups_off;  /* bits of groups.h: always, never; others now and then */
    struct plugin *plugin;           /* an author's kinds; NULL: the simulator's own */
    bool trace;                      /* keep the last lines of what happens */
    bool trace_all;                  /* print every event to stderr at once */
};

void world_open(struct world *w, const struct world_options *options);
void world_close(struct world *w);
void world_at(struct world *w, uint64_t at_ns, agenda_cb happen, void *data);
/* Everything that is due until then; returns early after a failure. */
void world_run(struct world *w, uint64_t until_ns);
void world_note(struct world *w, uint64_t what); /* into the hash */
void world_trace(struct world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* A promise is broken. The first one counts. */
void world_fail(struct world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
void world_print_failure(const struct world *w, FILE *out);
/* Up to max_ns, short ones more often. */
uint64_t world_while(struct world *w, uint64_t max_ns);
bool world_chance(struct world *w, uint32_t per_mille);

/* ---- nodes.c ---- */
void nodes_open(struct world *w, uint32_t nodes);
void nodes_close(struct world *w);
/* Starts a run, as soon as the crash recovery of the last one has ended. */
void node_start(struct node *n);
/* An event for world_at: starts the node in `data`, unless it runs or is the twin. */
void node_start_again(struct world *w, void *data);
/* Kills the process. */
void node_kill(struct node *n);
/* Kills the machine, with the run or the crash recovery on it, if there is one. */
void node_lose(struct node *n);
/* Ends a run from inside its own code: nothing of it leaves any more, and it is killed at once. */
void run_doom(struct run *run);
/* Returns the place of the node whose name this one bears. */
uint32_t node_name(const struct node *n);
/* At the next such boundary: paused for so long, or killed (UINT64_MAX). */
void node_interrupt(struct node *n, enum stage stage, uint64_t ns);
/* The same, with its machine: of the clocks, only that of the day goes on. */
void node_stand_still(struct node *n, enum stage stage, uint64_t ns);
void node_stop(struct node *n);
struct runtime_time node_time(const struct node *n);
/* Gives a run an event now; if its node is paused, the caller has to come again. */
void run_step(struct run *run, const struct runtime_event *event);
bool node_is_paused(const struct node *n);
struct node *node_by_address(struct world *w, const char *address);

/* Runs that are dead, and whose last store request is through. */
void nodes_free_dead(struct world *w);

/* ---- ports.c ---- */
void ports_send_frames(struct run *from, struct runtime_frame *frames);
void ports_send_peers(struct run *from, struct runtime_peer_request *peers);
/* A client's request to a node. Its answer may come once; let_out_ns: when the node gave it. */
typedef void (*ports_answered_cb)(void *data, uint64_t ticket, const struct rpc_reply *reply,
                                  uint64_t let_out_ns);
void ports_ask(struct world *w, uint32_t node, const struct rpc_request *rpc,
               ports_answered_cb answered, void *data, uint64_t ticket);
/* A ports_answered_cb for a request whose answer does not matter. */
void ports_ignore(void *data, uint64_t ticket, const struct rpc_reply *reply, uint64_t let_out_ns);
/* Replies that a run lets out. */
void ports_reply(struct run *run, struct runtime_request *replies);
void ports_let_out(struct run *run, struct runtime_request *replies); /* … from now on */
void ports_forget(struct run *run);                                   /* it has been killed */
void ports_settle(struct run *run);                                   /* before it is closed */
void ports_free_dead(struct run *run); /* the run's runtime is closed */
void ports_drop_frames(struct runtime_frame *frames);
void ports_close(struct world *w);

/* ---- disk.c ---- */
void disk_open(struct world *w);
void disk_close(struct world *w);
void disk_submit(struct run *run, struct store_request *requests);
/* Sends a request of the run's crash recovery, whose answer goes to trails_answer. */
void disk_submit_for_dead(struct run *run, struct store_request *request);
void disk_forget(struct run *run);
/* The database dies with what is under way, and is back after a while. */
void disk_crash(struct world *w, uint64_t ns);
/* A standby has come so far … */
void disk_keep(struct world *w);
/* … and takes over now: the database dies with what is under way, and with what was committed since
 * then. */
void disk_fail_over(struct world *w, uint64_t ns);

/* ---- judge.c ---- */
void judge_open(struct world *w);
void judge_close(struct world *w);
/* NULL: there is none. */
struct run *judge_find_run(const struct world *w, const char *name, uint64_t generation);
/* The run's lease has ended, by the store's word. */
void judge_ended(struct world *w, const char *name, uint64_t generation);
/* An answer leaves the run, to a request that it has had since then. */
void judge_executed(struct run *run, const struct runtime_request *request, uint64_t since_ns);
void judge_before(struct world *w, struct run *run, const struct store_request *request);
void judge_after(struct world *w, struct run *run, const struct store_request *request);
/* Returns the caller's own row by which the group was fenced, or NULL. */
const struct store_row *judge_own_fenced_row(const struct store_transact *t, size_t group);
void judge_key(struct world *w, struct key *key);

/* ---- failover.c ---- */
void failover_open(struct world *w);
void failover_close(struct world *w);
void failover_forget(struct watch *watch);
void failover_keep(struct world *w);
/* Returns the time of the standby's copy. */
uint64_t failover_kept_ns(const struct world *w);
void failover_begins(struct world *w); /* before the data go back … */
void failover_ends(struct world *w);   /* … and after */
/* The row that is watched, of an entity; NULL: it is not. */
struct watch *failover_watch(struct world *w, const struct store_key *key);
void failover_saved(struct world *w, const struct run *run, const struct store_key *key,
                    const struct store_row *now, bool applied, bool rescue);
/* A request has taken effect on a deposed server. */
void failover_stray(struct world *w, struct run *run, const struct store_request *request);
void failover_fenced(struct world *w, const struct run *run, uint32_t partition_id);
void failover_loaded(struct world *w, const struct run *run, const struct store_load *load);
/* Notes a claim whose answer is lost. After a failover, epochs are not consecutive. So the repeated
 * claim cannot rule out another owner in between, and the run drops the partition's entities. */
void failover_unheard(struct world *w, const struct run *run, const struct store_claim *claim);
void failover_claimed_again(struct world *w, const struct run *run, uint32_t partition_id);
/* Notes a claim that takes effect, before the partition has its new owner. */
void failover_claimed(struct world *w, const struct run *run, uint32_t partition_id);
/* A request takes effect in the name of this generation: whether it is that run's. */
void failover_acted(struct world *w, const struct run *run, uint64_t generation);
/* A run that is not the partition's owner by the store lets an answer out; whether it may. */
bool failover_admits(struct world *w, const struct run *run, uint32_t partition_id,
                     uint64_t client);
/* Returns whether a node may still act by what a failover has lost. */
bool failover_is_shaking(const struct world *w);

/* ---- clients.c ---- */
void clients_open(struct world *w);
void clients_close(struct world *w);
/* Draws the level of a call that need not be durable. It is sometimes `replica` in scenarios with
 * trails, whose strikes aim at owners. */
enum troupe_ack clients_draw_ack(struct world *w);
/* A call of a ledger, as those in batches.c do it, too. */
struct ledger_op {
    struct key *key;
    uint32_t op; /* in its history */
    uint8_t method, ack;
};
enum { LEDGER_PAYLOAD_BYTES = 24 };
/* Draws one; false: there is none just now. */
bool clients_begin_ledger(struct world *w, struct ledger_op *l);
/* The call itself, which is about to be sent. */
void clients_ledger_call(struct world *w, const struct ledger_op *l,
                         uint8_t payload[LEDGER_PAYLOAD_BYTES], struct rpc_call *call);
/* A node sends these calls on to another one. It may send those with a request id once more, to a
 * third one, or execute them itself in the end, and the first copy may be executed as well. */
void clients_forwarded(struct world *w, const struct rpc_request *rpc);
/* It has been answered by that run with OK. */
void clients_ledger_done(struct world *w, const struct ledger_op *l, uint64_t run,
                         const struct rpc_result *result, uint64_t let_out_ns);
bool clients_says_not_done(const struct rpc_result *result);
/* An answer of that run is about to leave for that client … */
void clients_told(struct world *w, uint64_t client, const struct store_key *key, uint64_t run);
/* … and is none, as a failover has deposed the run. */
void clients_overlap(struct world *w, uint64_t client);
/* All give up what they wait for, and ask for something else. */
void clients_begin_anew(struct world *w);
/* Clears `clients_rest`, and lets the clients make calls again. */
void clients_resume(struct world *w);
/* The ledgers in use, as far as they have come. */
void clients_judge(struct world *w);

/* ---- faults.c ---- */
void faults_open(struct world *w);
/* No more faults, and those that last are over; only pauses that have begun go on. */
void faults_end(struct world *w);
/* Starts what is down. */
void faults_restart(struct world *w);

/* ---- scenario.c ---- */
/* Opens the world and tells the scenario of a seed; false: a promise was broken. */
bool scenario_tell(struct world *w, const struct world_options *options);
/* Returns whether the run that the store names as the owner serves the partition. */
bool scenario_is_served(const struct world *w, uint32_t partition_id);
/* Starts what is down, and waits until all nodes serve all partitions. */
void scenario_wait_for_calm(struct world *w);

#endif
