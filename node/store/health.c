/* Whether the store does what this node needs, as its answers tell; `troupe status` and the log say
 * so. The node needs several kinds of requests, and each can fail while the others work: a full
 * disk takes no saves and gives what is there, a locked table stops the saves and lets the renewals
 * by. So each is judged by itself, and the store is well when all of them worked when they were
 * last tried. What can be wrong with one:
 *
 *   it is away    no answer, or none that can be relied on;
 *   it refuses    it answers, but not what was asked: the schema is gone or another one, a table
 *                 has gaps;
 *   it is late    there is neither an answer nor an error: calls wait for seconds for their
 *                 commit, changes for longer than the kind's persist interval, a commit or a load
 *                 is under way for seconds, the lease was not renewed for longer than it lasts.
 *
 * A failure ends when the same kind of request works. A request that was given up (a load whose
 * callers have gone) is not repeated, so its failure would never end: it is forgotten after a
 * while, or, if the store was away, when the lease can be renewed again. */
#include <stdio.h>
#include <string.h>

#include "node/store/store_impl.h"

enum {
    FORGET_MS = 30000,    /* longer than any of our waits between two attempts */
    LATE_MS = 2000,       /* beyond when it should have been done */
    LOOK_MS = 500,        /* between two looks for what is late */
    ASK_MS = 5000,        /* between two questions what commits wait for */
    ASK_AGAIN_MS = 1000,  /* the same, if the store could not tell */
    PATIENCE_MS = 1000,   /* of a failure, before the first one */
    WAITS_MS = 100,       /* a save that is under way for longer waits for something */
    LOCK_SEEN_MS = 10000, /* for so long it counts that a save has found the run's lock taken */
};

static bool is_of_the_lease(enum store_op op)
{
    return op == STORE_REGISTER || op == STORE_RENEW;
}

/* Returns whether the request will be tried again, however long that takes. */
static bool is_wanted(const struct store_wants *wants, enum store_op op)
{
    if (op == STORE_SAVE)
        return wants->saves;
    if (op == STORE_LOAD)
        return wants->loads;
    return is_of_the_lease(op) && wants->lease;
}

/* ---- failures ---- */

static bool fails(const struct store_view *view, enum store_op op)
{
    return view->health.ops[op].since_ns != 0;
}

static bool is_away(const struct store_op_health *h)
{
    return h->since_ns != 0 && !h->refused;
}

/* Sets what callers are told: what failed last, and still does. */
static void conclude(struct store_view *view)
{
    const struct store_op_health *last = NULL;
    view->ok = view->health.answered;
    for (size_t op = 0; op < STORE_OPS; op++) {
        const struct store_op_health *h = &view->health.ops[op];
        if (h->since_ns != 0 && (last == NULL || h->failed_ns >= last->failed_ns))
            last = h;
    }
    if (last == NULL)
        return;
    view->ok = false;
    snprintf(view->error, sizeof view->error, "%s", last->why);
}

/* The log has told of what was wrong; when nothing is any more, once of that. */
static void tell_well(struct store_view *view)
{
    struct store_health *health = &view->health;
    bool well = health_is_well(view);
    if (well && !health->well) {
        for (size_t op = 0; op < STORE_OPS; op++)
            health->ops[op].told = false;
        health->why[0] = '\0';
        health->why_told = false;
        health->why_asked_ns = 0; /* the next failure is another one */
        log_add(view->fx, RUNTIME_INFO, "the store is responding", "store",
                view->self->config.store_url, NULL);
    }
    health->well = well;
}

static void forget(struct store_view *view, enum store_op op)
{
    view->health.ops[op].since_ns = 0;
    view->health.ops[op].refused = false;
}

static void works(struct store_view *view, enum store_op op, const struct store_wants *wants)
{
    const struct store_op_health *ops = view->health.ops;
    bool back =
        is_of_the_lease(op) && (is_away(&ops[STORE_REGISTER]) || is_away(&ops[STORE_RENEW]));
    view->health.answered = true;
    if (op != STORE_SAVE || !wants->saves_fail)
        forget(view, op);
    for (size_t other = 0; other < STORE_OPS; other++) {
        if (back && is_away(&ops[other]) && !is_wanted(wants, (enum store_op)other))
            forget(view, (enum store_op)other);
    }
}

/* Once for each kind of request until all is well; that the lease is away says it all. */
static void tell_failure(struct store_view *view, enum store_op op)
{
    struct store_op_health *h = &view->health.ops[op], *lease = &view->health.ops[STORE_RENEW];
    bool tells = !h->told && (h->refused || !is_away(lease) || !lease->told || h == lease);
    h->told = true;
    if (tells && h->refused)
        log_add(view->fx, RUNTIME_WARN, "the store is reachable but rejects requests; trying again",
                "store", view->self->config.store_url, "for", store__purpose(op), "why", h->why,
                NULL);
    else if (tells)
        log_add(view->fx, RUNTIME_WARN,
                is_of_the_lease(op) || !view->health.answered
                    ? "the store cannot be reached; trying again"
                    : "store requests are failing; trying again",
                "store", view->self->config.store_url, "for", store__purpose(op), "why", h->why,
                NULL);
}

static void failed(struct store_view *view, const struct store_request *request, bool refused)
{
    struct store_op_health *h = &view->health.ops[request->op];
    if (h->since_ns == 0)
        h->since_ns = view->fx->now.mono_ns;
    h->failed_ns = view->fx->now.mono_ns;
    h->refused = refused;
    h->obstacle = request->obstacle;
    h->row = request->op == STORE_SAVE && request->refused && request->u.save.rows_n == 1;
    snprintf(h->why, sizeof h->why, "%s", request->errmsg);
    view->health.well = false;
    tell_failure(view, request->op);
}

static void forget_the_unwanted(struct store_view *view, const struct store_wants *wants)
{
    for (size_t op = 0; op < STORE_OPS; op++) {
        const struct store_op_health *h = &view->health.ops[op];
        if (h->since_ns != 0 && view->fx->now.mono_ns - h->failed_ns > FORGET_MS * NS_PER_MS &&
            !is_wanted(wants, (enum store_op)op))
            forget(view, (enum store_op)op);
    }
}

/* Returns whether somebody has been keeping the run's lock, for longer than a transfer does. */
static bool is_lock_kept(const struct store_view *view)
{
    const struct store_health *health = &view->health;
    return health->lock.since_ns != 0 &&
           health->lock.seen_ns - health->lock.since_ns >= PATIENCE_MS * NS_PER_MS &&
           view->fx->now.mono_ns - health->lock.seen_ns < LOCK_SEEN_MS * NS_PER_MS;
}

static void note_lock(struct store_view *view, const char *holder)
{
    struct store_health *health = &view->health;
    if (holder == NULL) {
        health->lock.since_ns = 0;
        health->lock.told = false;
        return;
    }
    snprintf(health->lock.why, sizeof health->lock.why,
             "another database session holds its lock (%.128s), so saves are slower and its "
             "partitions cannot move; end that session",
             holder);
    health->lock.seen_ns = view->fx->now.mono_ns;
    if (health->lock.since_ns == 0)
        health->lock.since_ns = health->lock.seen_ns;
    if (health->lock.told || !is_lock_kept(view))
        return;
    health->lock.told = true;
    log_add(view->fx, RUNTIME_WARN,
            "another database session holds this node's lock: saves are slower, and partitions "
            "cannot move",
            "locked_by", holder, NULL);
}

void health_answered(struct store_view *view, const struct store_request *request,
                     const struct store_wants *wants)
{
    enum store_verdict verdict = store__verdict(request);
    if (verdict == STORE_WORKS)
        works(view, request->op, wants);
    else if (verdict != STORE_LOOKS && store__purpose(request->op) != NULL)
        failed(view, request, verdict == STORE_REFUSES);
    if (request->op == STORE_SAVE && request->error == 0 && !request->u.save.around)
        note_lock(view, request->u.save.lock_holder);
    forget_the_unwanted(view, wants);
    conclude(view);
    tell_well(view);
}

/* ---- lateness ---- */

/* When it should have been done; 0: nothing is to be done. */
static uint64_t due_ns(const struct store_wants *wants, enum store_op op)
{
    if (op == STORE_SAVE)
        return wants->save_due_ns;
    return op == STORE_LOAD ? wants->load_due_ns : wants->renewed_ns;
}

static void look_at(struct store_view *view, enum store_op op, const struct store_wants *wants)
{
    struct store_op_health *h = &view->health.ops[op];
    uint64_t grace_ms = op == STORE_RENEW ? view->self->config.lease_ttl_ms : LATE_MS;
    uint64_t due = due_ns(wants, op);
    bool late = due != 0 && view->fx->now.mono_ns > due &&
                view->fx->now.mono_ns - due > grace_ms * NS_PER_MS && !fails(view, op);
    h->late_ns = late ? due : 0;
    if (!late)
        return;
    view->health.well = false;
    if (!h->told)
        log_add(view->fx, RUNTIME_WARN, "the store is slow to respond; waiting", "store",
                view->self->config.store_url, "for", store__purpose(op), NULL);
    h->told = true;
}

bool health_is_due(const struct store_view *view)
{
    return view->fx->now.mono_ns - view->health.looked_ns >= LOOK_MS * NS_PER_MS;
}

void health_look(struct store_view *view, const struct store_wants *wants)
{
    struct store_health *health = &view->health;
    health->looked_ns = view->fx->now.mono_ns;
    look_at(view, STORE_RENEW, wants);
    look_at(view, STORE_LOAD, wants);
    look_at(view, STORE_SAVE, wants);
    if (health->answered)
        tell_well(view);
}

/* ---- what it waits for ---- */

/* From when on it is of interest what such a request waits for. */
static uint64_t stuck_ns(const struct store_view *view, enum store_op op)
{
    const struct store_op_health *h = &view->health.ops[op];
    if (h->since_ns != 0)
        return h->since_ns + PATIENCE_MS * NS_PER_MS;
    return h->late_ns != 0 ? h->late_ns : UINT64_MAX;
}

uint64_t health_why_due_ns(const struct store_view *view, uint64_t save_sent_ns)
{
    const struct store_health *health = &view->health;
    uint64_t waits_ns = save_sent_ns + WAITS_MS * NS_PER_MS;
    uint64_t save_ns = save_sent_ns != 0 ? stuck_ns(view, STORE_SAVE) : UINT64_MAX;
    uint64_t due = stuck_ns(view, STORE_RENEW), asked_ns = health->why_asked_ns;
    save_ns = save_ns > waits_ns ? save_ns : waits_ns;
    due = save_ns < due ? save_ns : due;
    if (asked_ns == 0)
        return due;
    asked_ns += (health->why_ns >= asked_ns ? ASK_MS : ASK_AGAIN_MS) * NS_PER_MS;
    return due > asked_ns ? due : asked_ns;
}

bool health_is_calm(const struct store_view *view)
{
    return view->health.well;
}

void health_asks_why(struct store_view *view)
{
    view->health.why_asked_ns = view->fx->now.mono_ns;
}

void health_told_why(struct store_view *view, const char *why)
{
    struct store_health *health = &view->health;
    if (health->well || why[0] == '\0') /* it comes too late to be of interest; or nothing waits */
        return;
    snprintf(health->why, sizeof health->why, "%s", why);
    health->why_ns = view->fx->now.mono_ns;
    if (health->why_told)
        return;
    health->why_told = true;
    log_add(view->fx, RUNTIME_WARN, "commits are blocked in the database", "store",
            view->self->config.store_url, "why", health->why, NULL);
}

/* ---- what others see ---- */

bool health_is_well(const struct store_view *view)
{
    for (size_t op = 0; op < STORE_OPS; op++) {
        if (view->health.ops[op].late_ns != 0)
            return false;
    }
    return view->ok;
}

bool health_is_ok(const struct store_view *view)
{
    return view->ok;
}

const char *health_error(const struct store_view *view)
{
    return view->ok ? "" : view->error;
}

void health_init(struct store_view *view)
{
    snprintf(view->error, sizeof view->error, "not connected yet");
}

bool health_is_away(const struct store_view *view)
{
    const struct store_op_health *ops = view->health.ops;
    return !view->health.answered || is_away(&ops[STORE_REGISTER]) || is_away(&ops[STORE_RENEW]);
}

bool health_takes_writes(const struct store_view *view)
{
    return view->health.answered && !fails(view, STORE_REGISTER) && !fails(view, STORE_RENEW) &&
           (!fails(view, STORE_SAVE) || view->health.ops[STORE_SAVE].row);
}

static const char *lateness(enum store_op op)
{
    return op == STORE_SAVE || op == STORE_LOAD
               ? "the store has not responded: check that it runs, and its load and locks"
               : "no answer within the lease period";
}

/* Returns whether the store has recently told what such a request waits for. */
static bool is_explained(const struct store_view *view, enum store_op op)
{
    const struct store_health *health = &view->health;
    bool fresh = view->fx->now.mono_ns - health->why_ns < 2 * ASK_MS * NS_PER_MS;
    return health->why[0] != '\0' && fresh && (op == STORE_SAVE || op == STORE_RENEW);
}

static const char *why_of(const struct store_view *view, enum store_op op)
{
    if (is_explained(view, op))
        return view->health.why;
    return fails(view, op) ? view->health.ops[op].why : lateness(op);
}

static enum store_obstacle obstacle_of(const struct store_view *view, enum store_op op)
{
    if (is_explained(view, op))
        return STORE_OBSTACLE_WAITING;
    return fails(view, op) ? view->health.ops[op].obstacle : STORE_OBSTACLE_UNKNOWN;
}

size_t health_store_conditions(const struct store_view *view, struct store_condition out[STORE_OPS])
{
    size_t n = 0;
    for (size_t op = 0; op < STORE_OPS; op++) {
        const struct store_op_health *h = &view->health.ops[op];
        uint64_t since = h->since_ns != 0 ? h->since_ns : h->late_ns;
        if (since == 0)
            continue;
        out[n++] = (struct store_condition){
            .doing = store__purpose((enum store_op)op),
            .why = why_of(view, (enum store_op)op),
            .for_ms = (view->fx->now.mono_ns - since) / NS_PER_MS,
            .obstacle = obstacle_of(view, (enum store_op)op),
        };
    }
    if (is_lock_kept(view)) /* there is room: several operations never count as failed */
        out[n++] = (struct store_condition){
            .doing = "saving with the advisory lock",
            .why = view->health.lock.why,
            .for_ms = (view->fx->now.mono_ns - view->health.lock.since_ns) / NS_PER_MS,
            .obstacle = STORE_OBSTACLE_WAITING,
        };
    return n;
}
