/* Facts about runs of nodes that this machine knows and the store does not: how the previous run
 * ended, and whether silent runs are gone (system/proof.h). */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/shell/guardian/crash_recovery.h"
#include "node/shell/log/log.h"
#include "node/shell/node_impl.h"
#include "node/shell/system/clock.h"
#include "node/shell/system/proof.h"
#include "node/shell/system/siblings.h"

enum {
    SILENT_MS = 1200, /* a run that renews each second is younger: its proof need not be read */
    HOLD_POLL_MS = 2,
    HOLD_MS = 2000, /* then the registration fails, so that log and status tell why it waits */
};

/* Sends the generation to the guardian, which needs it for the crash recovery of this run. The pipe
 * does not block. If thousands of registrations in one run have filled it, the report is lost and
 * the lease expires by itself. */
static void report_generation(const struct node *n, uint64_t generation)
{
    int fd = n->guardian_link.report_fd;
    black_box_set_generation(n->guardian_link.box, generation); /* for a guardian after this one */
    if (fd >= 0 && write(fd, &generation, sizeof generation) < 0)
        log_line(LOG_LEVEL_WARN, "cannot send this run's generation to the guardian", "why",
                 strerror(errno), NULL);
}

/* Whether a run is gone, unless the store knows. */
static void judge_run(struct store_node *row, bool same_name)
{
    if (row->fate == STORE_FATE_UNKNOWN && row->proof != NULL &&
        proof_is_gone(row->proof, same_name))
        row->fate = STORE_FATE_GONE;
}

/* A registration that finds the name taken: whether its holder is gone. */
static void judge_holder(const struct node *n, struct store_register *reg)
{
    /* A trail in the locked run folder proves the end of a run that no guardian has seen. */
    uint64_t written =
        n->guardian_link.recovery == NULL ? 0 : atomic_load(&n->guardian_link.recovery->buried);
    uint64_t generation = reg->holder.generation;
    uint64_t seen = n->guardian_link.buried;
    if ((seen != 0 && (generation == seen || generation == seen + STORE_RENUMBERED)) ||
        (written != 0 && generation == written))
        reg->holder.fate = STORE_FATE_BURIED;
    else if (reg->holder.proof != NULL && proof_has_other_guardian(reg->holder.proof, getppid()))
        reg->holder.fate = STORE_FATE_UNKNOWN; /* a restarted run may be giving promises */
    else
        judge_run(&reg->holder, true);
}

/* Those that have gone without renewing for a while. */
static void judge_others(const struct store_renew *renew)
{
    for (size_t i = 0; i < renew->others_n; i++) {
        if (renew->others[i].expired || renew->others[i].age_ms >= SILENT_MS)
            judge_run(&renew->others[i], false);
    }
}

static bool waits_for_trail(const struct node *n)
{
    if (n->guardian_link.recovery == NULL)
        return false;
    return atomic_load(&n->guardian_link.recovery->pending) ||
           (siblings_link() != NULL && !siblings_finish_recovery(siblings_link()));
}

static void on_hold(uv_timer_t *timer)
{
    struct node *n = timer->data;
    struct store_request *request = n->held;
    bool waits = waits_for_trail(n);
    if (waits && !n->stopping && clock_now().mono_ns < n->held_until_ns)
        return;
    uv_timer_stop(timer);
    n->held = NULL;
    if (!waits) {
        store_submit(n->store, request);
        return;
    }
    request->next = NULL;
    request->server = request->timeline = 0;
    request->refused = false;
    request->error = TROUPE_EUNAVAILABLE;
    const char *problem = n->guardian_link.recovery->problem;
    if (siblings_link() != NULL && !atomic_load(&n->guardian_link.recovery->pending))
        problem = "waiting for another node of this machine";
    snprintf(request->errmsg, sizeof request->errmsg,
             "the previous run's trail is not in the store yet%s%s", problem[0] == '\0' ? "" : ": ",
             problem);
    request->done(request);
}

/* How the run before has died is told with the registration, so that nobody serves what it had
 * without knowing that. The registration frees that run's partitions, so it waits for its trail. */
bool node__store_asked(void *data, struct store_request *request)
{
    struct node *n = data;
    if (request->op != STORE_REGISTER)
        return true;
    request->u.reg.former = n->guardian_link.former;
    if (!waits_for_trail(n))
        return true;
    n->held = request;
    n->held_until_ns = clock_now().mono_ns + HOLD_MS * NS_PER_MS;
    uv_timer_start(&n->hold, on_hold, HOLD_POLL_MS, HOLD_POLL_MS);
    return false;
}

void node__store_answered(void *data, struct store_request *request)
{
    struct node *n = data;
    if (request->op == STORE_RENEW && request->error == 0)
        judge_others(&request->u.renew);
    if (request->op != STORE_REGISTER)
        return;
    if (request->error == 0) {
        if (request->u.reg.supersede && n->guardian_link.buried == 0 &&
            n->guardian_link.former == NULL)
            log_line(
                LOG_LEVEL_WARN,
                "the previous run ended for an unknown reason; no entity is quarantined for it",
                "name", n->config->name, NULL);
        n->guardian_link.former = NULL;
        report_generation(n, request->u.reg.generation);
    } else if (request->error == TROUPE_EBUSY) {
        judge_holder(n, &request->u.reg);
    }
}
