/* Shared by the files of the test kit. A world is a test cluster (cluster/testcluster.h) of one
 * node, or two while entities move, with kinds that are wrapped (program.h), and a record of what
 * has happened.
 *
 * Every public function that lets entities run does so between world__enter and world__leave:
 * there lies the rehearsal in a child process (child.c), and there a mistake is told, when the node
 * is not in the middle of anything. */
#ifndef TROUPE_SDK_TESTKIT_WORLD_IMPL_H
#define TROUPE_SDK_TESTKIT_WORLD_IMPL_H

#include <stdio.h>

#include "common/os/zones.h"
#include "node/entities/entities.h"
#include "sdk/testkit/cluster/testcluster.h"
#include "sdk/testkit/program.h"
#include "troupe/test.h"

enum {
    WORLD_NAME_BYTES = NAME_KIND_BYTES_MAX + 1 + NAME_ID_BYTES_MAX + 1,
    WORLD_TEXT_BYTES = 1024,
    WORLD_RECORDS = 4096, /* lists of them, by the entity's hash */
    WORLD_SERVES_MS = 60000,
    WORLD_TASK_GRACE_MS = 120000,
    WORLD_GRACE_MS =
        48 * 3600000,  /* a node's lease lasts so long without the store: see settle.c */
    WORLD_CLIENT = 77, /* as the test cluster calls */
};

/* What is remembered of an entity. */
struct record {
    struct record *next;
    struct world_run run; /* its last callback */
    size_t state_bytes;   /* when it was last looked at … */
    size_t skipped_bytes; /* … and for so many bytes of calls since, it was not: see checks.c */
    char name[];
};

/* A call that the test has made. */
struct asked {
    struct asked *next;
    struct arena arena; /* of the call: it may be made again */
    struct rpc_call call;
    struct troupe_caller caller;
    bool is_trusted;
    char trace[TRACE_BYTES];
    const struct troupe_method *method;
    struct testcluster_peer *peer;
    uint32_t node, run; /* of the test cluster, that had it */
    int outcome;
};

/* Somebody's messages of a kind, or to an entity, are in for something. */
struct rule {
    struct rule *next;
    enum { RULE_LOSE, RULE_DELAY, RULE_REFUSE, RULE_FAIL } what;
    char to[WORLD_NAME_BYTES]; /* "": everybody */
    size_t left;
    uint64_t delay_ns;
    int code; /* a status, or an error */
    char text[WORLD_TEXT_BYTES];
};

/* A message that is late. */
struct late_letter {
    struct late_letter *next;
    struct letter *letter;
    uint64_t due_ns;
    uint32_t node, run;
};

/* A message that has left its entity. */
struct sent {
    struct world_message shown;
    uint64_t call_id;                           /* of a call and its reply */
    const ProtobufCMessageDescriptor *type;     /* of the payload … */
    const ProtobufCMessageDescriptor *response; /* … and of the reply to a call; or NULL */
};

struct line {
    struct line *next;
    bool is_error; /* of the node; an application may log errors on purpose */
    bool is_new;   /* no command of a remote test has ended since */
    char text[];
};

enum listed_type { LISTED_REMINDERS, LISTED_SENDS, LISTED_TASKS, LISTED_TYPES_N };

/* The order of one entity's reminders, sends or tasks: see look__plan. */
struct listed_plans {
    const struct plans *of; /* NULL: the order is out of date */
    struct listed_plan *all;
    size_t n;
};

/* Of the callback under way: see unchecked.c. */
struct unchecked {
    const char *what;
    const char *function, *why; /* of the first refusal */
    int rc;
    size_t refusals_n;
    FILE *to_parent; /* in the child */
    char *of_child;  /* in the parent: what the callback has come to in the child; or NULL */
    size_t of_child_len;
};

/* How often a refusal of a callback was tried. */
struct unchecked_tries {
    struct unchecked_tries *next;
    const char *what, *why;
    uint32_t n;
};

struct seen_participant {
    struct seen_participant *next;
    struct world_participant shown;
};

/* What a node's callbacks find in es->watch->data. */
struct witness {
    struct entities_watch watch;
    struct world *w;
    struct program *program;
    struct black_box *box;
    bool is_mirror;
    size_t task_names_n; /* the node's task names that were checked for a declaration */
};

/* A runtime that never serves: where states are started from to see whether they are whole. */
struct mirror {
    struct runtime *rt;
    struct witness witness;
};

struct world_private {
    bool rereads; /* world_reread waits */
    struct testcluster t;
    struct zones zones;
    uint64_t seed;
    struct remote *remote; /* runs the kinds' callbacks; NULL: this process does */
    uint32_t node,
        second; /* node indexes; second is TESTCLUSTER_NODES_MAX if there is only one node */
    struct program *programs;
    struct witness witnesses[TESTCLUSTER_NODES_MAX];

    uint32_t inside;             /* between enter and leave */
    bool rehearses;              /* the process is the child */
    bool has_died;               /* the child has; text tells how */
    struct unchecked *unchecked; /* NULL: no callback is under way */
    struct unchecked_tries *tries;
    char mistake[WORLD_TEXT_BYTES];
    char text[WORLD_TEXT_BYTES];    /* world.text */
    char refusal[WORLD_TEXT_BYTES]; /* of the last start that failed */

    struct arena shown; /* results of functions, valid until entities run again */
    struct listed_plans listed[LISTED_TYPES_N];
    struct arena *spent; /* scratch memory of callbacks that are over */
    size_t spent_n, spent_cap;

    uint64_t sequence;                /* the highest of all calls */
    struct asked *asked;              /* under way */
    struct asked *last;               /* the one whose answer world shows; NULL: there is none */
    struct arena request;             /* the payload of the next call */
    uint8_t caller[BEHALF_BYTES_MAX]; /* of the next call: proto/behalf.h */
    size_t caller_len;
    bool on_behalf, is_trusted;
    struct trace_context trace; /* of the next call */

    struct record *records[WORLD_RECORDS];
    struct world_run slowest;

    struct arena record; /* of sent and lines, since world_forget */
    struct sent **sent;
    size_t sent_n, sent_cap;
    struct world_event **published; /* as it is shown */
    size_t published_n, published_cap;
    struct line *lines;
    bool has_injected_fault; /* in this command, as the test has asked; so errors are expected */
    struct rule *rules;      /* in the order in which they were made */
    struct late_letter *held;
    struct seen_participant *participants; /* in `record` */
    size_t failing_participant;            /* a place in `participants`, from 1; 0: none */
    enum world_failure participant_failure;

    struct arena lasting; /* holds declarations and watchers until the world closes */
    struct task_declaration *declarations;
    struct watcher *watchers;
    struct watcher *latest_watcher; /* open or not */
    uint64_t watched_until_ns;      /* time may not leap before this */
};

/* ---- report.c ---- */

/* The test asks for what cannot be: ends the program. */
__attribute__((noreturn, format(printf, 1, 2))) void world__misuse(const char *format, ...);
/* The first one is told by world__leave. */
__attribute__((format(printf, 2, 3))) void world__mistake(struct world *w, const char *format, ...);
/* Memory, or the program ends. */
void *world__allocate(size_t size);
char *world__print(struct arena *arena, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- world.c ---- */

struct world_start {
    uint64_t seed, now_ms; /* now_ms 0: some day */
    struct remote *remote;
};
/* Opens a world, whose the program is then. */
struct world *world__open(struct program *program, const struct world_start *start);
/* False: entities ran in a child process, and it has died; p->text tells how. world__leave is not
 * due then. */
bool world__enter(struct world *w);
void world__leave(struct world *w);
/* Starts node n with that program, and waits until it serves. */
void world__start(struct world *w, uint32_t n, struct program *program);

/* ---- child.c ---- */

/* Where the callbacks of a node are written down; shared with children. */
struct black_box *box__open(const struct program *program);
void box__close(struct witness *by);

/* False: the child has died, and p->text tells how. In the child, true and p->rehearses. */
bool child__rehearse(struct world *w);
__attribute__((noreturn)) void child__end(void);
/* Makes this process, which was just forked, a child that ends after so long at the latest. */
void child__begin(struct world *w, uint32_t ms);
/* Ends a child that has left its callback by a failed assertion of a test framework, before it goes
 * on with other tests. */
void child__keep_in(void);

/* ---- unchecked.c ---- */

/* To be called around each callback of a kind; `what` is static. has_state: the entity's state can
 * be saved now. */
void unchecked__begin(struct world *w, struct unchecked *h, const char *what);
void unchecked__end(struct world *w, struct troupe_ctx *ctx, int outcome, bool has_state);
int unchecked__refuses(void *data, int rc, const char *function, const char *why);
void unchecked__close(struct world *w);

/* ---- inspect.c ---- */

struct place {
    struct runtime *rt;
    uint32_t node;
    struct troupe_bytes kind, id;
    uint64_t hash;
    struct entity *e; /* NULL: not in memory */
};

/* "counter/7", which has a kind that is there. */
struct place look__find(struct world *w, const char *entity);
/* Calls $get or $view. False: NOT_FOUND. */
bool look__ask(struct world *w, const struct place *at, const char *method,
               struct troupe_bytes *reply);
/* Calls like look__ask, with a payload. */
bool look__call(struct world *w, const struct place *at, const char *method,
                struct troupe_bytes payload, struct troupe_bytes *reply);

/* The payload as a message of that type; NULL: it is none. */
const void *look__message(struct arena *arena, const ProtobufCMessageDescriptor *type,
                          struct troupe_bytes payload);

/* ---- plans.c ---- */

/* Returns the entity's plans, or NULL if it has none. Loads the entity if necessary. */
const struct plans *look__plans(struct world *w, const char *entity);
/* Returns an entity's plan i, or NULL: a struct plan_send for LISTED_SENDS, else a struct
 * plan_reminder. Reminders are ordered by time, and tasks by creation. The order is computed for
 * i = 0 and kept until look__forget_plans, so a loop over all plans does not repeat that work. */
const void *look__plan(struct world *w, const char *entity, enum listed_type type, size_t i);
void look__forget_plans(struct world *w);

/* ---- task_workers.c ---- */

/* Queues a worker's frame for node n. */
void world__hear(struct world *w, uint32_t n, uint64_t worker, struct troupe_bytes frame);
/* Connects a task worker with this `hello` to every node. Returns false if it is invalid. */
bool world__declare_tasks(struct world *w, struct troupe_bytes frame, char why[WORKER_WHY_BYTES]);
/* Connects all declared task workers to a node that has just started. */
void world__connect_task_workers(struct world *w, uint32_t n);
/* Declares the new task names of node n in a C test, or reports them in a remote one. */
void world__find_undeclared_tasks(struct world *w, uint32_t n);
bool world__is_task_worker(uint64_t worker);
/* Returns whether the task workers send `finish` for cancelled attempts too. */
bool world__tasks_finish(const struct world *w);
/* Disconnects a task worker from node n, and connects it again. */
void world__restart_task_worker(struct world *w, uint32_t n, uint64_t worker);

/* ---- watchers.c, watcher_polls.c ---- */

struct watcher {
    struct watcher *next;
    struct watcher *earlier; /* links all watchers, including the closed ones */
    uint64_t number;         /* from 1, in the order of opening */
    const char *topic;
    struct troupe_caller user;
    enum troupe_status status; /* not OK: the node has ended the watch */
    const char *text;          /* the message for `status` */
    char token[WORLD_NAME_BYTES];
    struct testcluster_peer *poll; /* NULL: none is in progress */
    uint32_t node, run;            /* where the poll is */
    uint64_t retry_ns;
    atomic_bool left;

    /* For live queries. */
    bool is_query;
    const char *page;       /* the latest one; NULL: there is none, or the query is waiting */
    struct json_text pages; /* unread pages, separated by commas */
};

/* Renews the polls that have ended. */
void watchers__poll(struct world *w);
/* Adds a watcher of the topic. `user` NULL: the test's caller. */
struct watcher *watchers__add(struct world *w, const char *topic, const char *user);
/* Returns the watcher with this number, or NULL. */
struct watcher *watchers__find(const struct world *w, uint64_t number);
/* Closes a watch, unless it has ended. */
void watchers__close(struct world *w, struct watcher *u);
/* Returns why the user cannot watch the entity, or NULL. */
const char *watchers__check(const char *entity, const char *user);

/* ---- queries.c ---- */

/* Opens a live query as the test's caller, and waits for its first page. Returns its number. */
uint64_t queries__watch(struct world *w, const char *topic);

/* ---- published.c ---- */

/* An entity publishes. */
void published__note(struct world *w, const char *from, const struct letter *letter);
/* The kind, of the node that takes the calls. */
const struct troupe_kind *look__kind(struct world *w, struct troupe_bytes name);

/* ---- records.c ---- */

struct record *record__of(struct world *w, const char *name);
/* A callback is over. */
void record__run(struct world *w, struct record *r, const struct world_run *run);
void record__log(struct world *w, const struct runtime_effects *fx);

/* ---- messages.c ---- */

int messages__sends(void *data, struct troupe_bytes kind, struct troupe_bytes id,
                    struct troupe_bytes method, bool known);
bool messages__takes(void *data, const struct entity *from, struct letter *letter);
/* When the next late message is due; UINT64_MAX: none is. */
uint64_t messages__next_ns(const struct world *w);
void messages__deliver(struct world *w);
void messages__close(struct world *w);

/* ---- calls.c ---- */

/* Returns the method of this name that a test may call, or NULL. */
const struct troupe_method *calls__method(const struct troupe_kind *kind, const char *name);
/* The next thing that happens, late messages among them, if it is due until then. */
bool world__once(struct world *w, uint64_t until_ns);
/* As world_begin, with the payload. */
/* Calls a method that need not be the kind's own, and waits for the answer. */
enum troupe_status calls__call(struct world *w, const char *entity, const struct troupe_method *m,
                               struct troupe_bytes payload);
uint64_t calls__begin(struct world *w, const char *entity, const char *method,
                      struct troupe_bytes payload);
/* Begins one of the kit's own calls, which no policy checks. */
struct testcluster_peer *calls__begin_trusted(struct world *w, struct rpc_call *call,
                                              uint32_t timeout_ms);
/* The handler of a call of the test has returned. */
void calls__ran(struct world *w, uint64_t sequence, int outcome);
/* Nodes have ended or begun: calls that got lost with one are made again, with their request ids.
 */
void calls__reconnect(struct world *w);
/* Does as world_as_caller. Returns what is wrong with the caller; NULL: nothing. */
const char *caller__set(struct world *w, const struct troupe_caller *caller);
/* Gives a new call the caller that was set last. */
void caller__give(const struct world *w, struct asked *a);
void calls__close(struct world *w);

/* Returns a message of the method's request type as a payload in the arena. */
struct troupe_bytes calls__pack(struct arena *arena, const char *entity,
                                const struct troupe_method *method, const void *request);
/* Like calls__pack, for a request in JSON. */
struct troupe_bytes calls__pack_json(struct arena *arena, const char *entity,
                                     const struct troupe_method *method, const char *json);

/* ---- transactions.c ---- */

/* Returns whether a step of a transaction may name this method. */
bool transactions__knows(const struct troupe_kind *kind, const char *method);
/* Returns the payload of `$transaction` for these steps, in the arena. */
struct troupe_bytes transactions__pack(struct world *w, struct arena *arena,
                                       const struct world_step *steps, size_t n);
/* Decodes the last reply into w->p->shown. Has no results unless it is a transaction's OK. */
struct rpc_reply transactions__replies(struct world *w);

/* ---- participants.c ---- */

/* Implements entities_watch.participates. */
enum troupe_status participants__record(void *data, const char *entity, const char *method);

/* ---- settle.c ---- */

/* Runs until messages have arrived, and changes are saved that will be saved at once. */
void calm__rest(struct world *w);
/* Has the next thing happen later, if nothing does until then but what nodes do all the time. */
void calm__leap(struct world *w, uint64_t until_ns);

/* ---- remote.c ---- */

/* Ends or begins the worker's connection to the node with that index in the test cluster. */
void remote__leave(struct world *w, uint32_t n);
void remote__join(struct world *w, uint32_t n);
/* Passes a node's frame to the worker. */
void remote__forward(struct world *w, const struct worker_frame *f);
/* When the worker goes on by itself; UINT64_MAX: it does not wait for a time. */
uint64_t remote__next_ns(const struct world *w);
/* Returns whether a handler is waiting in the worker. */
bool remote__has_invocations(const struct world *w);
/* Lets the worker go on at the present time. */
void remote__wake(struct world *w);

/* ---- take.c ---- */

/* Takes the state as it would be saved, in the arena. False: it cannot be. */
bool check__take(struct troupe_ctx *ctx, struct arena *arena, struct troupe_bytes *state);

/* ---- checks.c ---- */

/* Returns what a node needs to tell the world of its entities. */
struct entities_watch check__watch(struct witness *by);
/* Whether to look at the state around the next callback: of a large one not each time. */
bool check__is_due(struct world *w, struct record *r);
/* The program's mirror. Ends the program if the node would not take its kinds. */
struct mirror *check__open_mirror(struct world *w, struct program *program);
void check__close_mirror(struct mirror *mirror);
/* `what` has returned; the state was `before`, if that was looked at. `flags` are its method's. */
void check__changes(struct troupe_ctx *ctx, struct world *w, const char *what, int outcome,
                    unsigned flags, const struct troupe_bytes *before);

#endif
