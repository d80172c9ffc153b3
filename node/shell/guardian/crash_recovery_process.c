/* See crash_recovery_process.h. */
#include "node/shell/guardian/crash_recovery_process.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "common/base/trail.h"
#include "node/effects/effects.h"
#include "node/shell/log/log.h"
#include "node/shell/system/clock.h"
#include "node/shell/system/lineage.h"
#include "node/trail/redo.h"

enum {
    MARK_MS = 5000,
    CLOSE_MS = 1000,
    WAIT_TOLD_FIRST_MS = 1000,
    WAIT_TOLD_MS = 60000,
    NUMBER_BYTES = 24,
    NAMED_MAX = 8,   /* partitions in a line that reports a loss */
    LISTED_MAX = 64, /* partitions in a line of the whole list */
    LIST_BYTES = LISTED_MAX * sizeof "4294967295:4294967295 ",
};

struct process {
    uv_loop_t loop;
    uv_timer_t timer;
    struct store *store;
    int code; /* to exit with */

    const struct crash_recovery *recovery;
    bool resumed; /* the trail is a held one */
    struct redo *redo;
    uint64_t began_ns, tell_ns;
};

/* ---- both ---- */

static _Noreturn void leave(const struct process *p)
{
    log_flush(true);
    _exit(p->code);
}

static void on_late(uv_timer_t *timer)
{
    leave(timer->data);
}

static void on_closed(void *data)
{
    leave(data);
}

static void finish(struct process *p, int code)
{
    p->code = code;
    uv_timer_start(&p->timer, on_late, CLOSE_MS, 0);
    store_close(p->store, on_closed, p);
}

/* Exits with p->code if that fails. */
static void open_store(struct process *p, const struct config *config, uint32_t connections)
{
    char errmsg[STORE_ERRMSG_BYTES];
    struct store_options options = {
        .url = config->store,
        .cluster = config->cluster,
        .partitions = (uint32_t)config->partitions,
        .create_never = true,
        /* The trail needs the new schema, and a renewal on the old one would stop the migration. */
        .upgrades = strcmp(config->migrate, "auto") == 0,
        .loop = &p->loop,
        .connections = connections,
        .prepared_statements = config->prepared_statements,
        .timeline_none = strcmp(config->store_timeline, "none") == 0,
    };
    if (uv_loop_init(&p->loop) != 0)
        leave(p);
    uv_timer_init(&p->loop, &p->timer);
    p->timer.data = p;
    int rc = store_open(&p->store, &options, errmsg);
    if (rc == TROUPE_EINVAL)
        p->code = CRASH_RECOVERY_EXIT_FIRST + REDO_REFUSED;
    if (rc != 0)
        leave(p);
}

/* ---- the lease ---- */

static void on_marked(struct store_request *request)
{
    finish(request->data, request->error != 0);
}

void crash_recovery__mark_dead(const struct config *config, uint64_t generation,
                               const struct store_death *death)
{
    static struct process p = {.code = 1};
    struct store_request request = {.data = &p, .op = STORE_LEAVE, .done = on_marked};
    request.u.leave = (struct store_leave){
        .name = config->name, .generation = generation, .dead = true, .death = death};
    open_store(&p, config, 1);
    uv_timer_start(&p.timer, on_late, MARK_MS, 0);
    store_submit(p.store, &request);
    uv_run(&p.loop, UV_RUN_DEFAULT);
    _exit(p.code);
}

/* ---- the trail: what came of it ---- */

static const char *number(char text[NUMBER_BYTES], uint64_t value)
{
    snprintf(text, NUMBER_BYTES, "%" PRIu64, value);
    return text;
}

static uint32_t count_fenced(const struct rescue_partition *p)
{
    return p->fenced_n + p->dropped_n;
}

static uint32_t count_unwritten(const struct rescue_partition *p)
{
    return p->rows_n - p->written_n - p->fenced_n;
}

static uint32_t count_written(const struct rescue_partition *p)
{
    return p->written_n - p->gaps_n;
}

static uint32_t count_gaps(const struct rescue_partition *p)
{
    return p->gaps_n;
}

typedef uint32_t count_fn(const struct rescue_partition *p);

struct tally {
    uint64_t entities_n, partitions_n;
    char entities[NUMBER_BYTES], partitions[NUMBER_BYTES];
};

static struct tally tally(const struct redo_report *r, count_fn *count)
{
    struct tally t = {0};
    for (size_t i = 0; i < r->partitions_n; i++) {
        t.entities_n += count(&r->partitions[i]);
        t.partitions_n += count(&r->partitions[i]) > 0;
    }
    number(t.entities, t.entities_n);
    number(t.partitions, t.partitions_n);
    return t;
}

/* Writes "17:3 88:1": up to `most` partitions from *next on, each with its number of entities.
 * Returns the length. */
static size_t list(char text[LIST_BYTES], const struct redo_report *r, count_fn *count,
                   size_t *next, size_t most)
{
    size_t len = 0;
    for (; *next < r->partitions_n && most > 0; ++*next) {
        const struct rescue_partition *p = &r->partitions[*next];
        if (count(p) == 0)
            continue;
        len += (size_t)snprintf(text + len, LIST_BYTES - len, "%s%u:%u", len > 0 ? " " : "",
                                p->partition_id, count(p));
        most--;
    }
    return len;
}

/* The error is short, as it may be sent to people. No other place knows the partitions, so lines
 * of a lower level have the rest. */
static void tell_lost(const struct redo_report *r, count_fn *count, const char *why)
{
    char text[LIST_BYTES];
    struct tally t = tally(r, count);
    size_t next = 0, len = list(text, r, count, &next, NAMED_MAX);
    if (len == 0)
        return;
    lineage_note_unrecovered(t.entities_n);
    if (t.partitions_n > NAMED_MAX)
        snprintf(text + len, sizeof text - len, " and %" PRIu64 " more",
                 t.partitions_n - NAMED_MAX);
    log_line(LOG_LEVEL_ERROR, "changes in the trail are lost", "entities", t.entities, "partitions",
             t.partitions, "why", why, "by_partition", text, NULL);
    while (list(text, r, count, &next, LISTED_MAX) > 0)
        log_line(LOG_LEVEL_INFO, "more partitions with lost trail changes", "by_partition", text,
                 NULL);
}

static void tell_gaps(const struct redo_report *r)
{
    tell_lost(r, count_gaps,
              "a failover or restore of the database has lost commits that they build on");
}

static void tell_settled(const struct process *p, const struct redo_report *r)
{
    struct tally t = tally(r, count_written);
    const struct crash_recovery *b = p->recovery;
    char a[NUMBER_BYTES], ms[NUMBER_BYTES], callback[BLACK_BOX_TEXT_BYTES];
    char text[LIST_BYTES];
    log_line(LOG_LEVEL_INFO, "wrote the trail to the store", "name", b->config->name, "generation",
             number(a, r->generation), "entities", t.entities, "partitions", t.partitions, "ms",
             number(ms, (clock_now().mono_ns - p->began_ns) / NS_PER_MS), NULL);
    for (size_t next = 0; list(text, r, count_written, &next, LISTED_MAX) > 0;)
        log_line(LOG_LEVEL_DEBUG, "partitions recovered from the trail", "by_partition", text,
                 NULL);
    tell_lost(r, count_fenced, "their partitions now have other owners");
    tell_gaps(r);
    lineage_note_unrecovered((uint64_t)r->left_out + r->damaged_n);
    if (r->left_out) {
        black_box_describe(&b->death.death.at, callback);
        log_line(LOG_LEVEL_WARN,
                 "discarded the unsaved changes of the entity that crashed the node", "callback",
                 callback, "partition", number(a, r->blamed_partition_id), NULL);
    }
    if (r->damaged_n > 0 || r->missing || b->files.dead.torn)
        log_line(LOG_LEVEL_ERROR, "the trail is incomplete: changes may be lost in any partition",
                 "damaged_records", number(a, r->damaged_n), "why",
                 b->files.dead.torn ? "the machine has rebooted since it was written"
                 : r->damaged_n > 0 ? "it was overwritten, possibly by a wild pointer"
                                    : "acknowledged changes are missing from it",
                 NULL);
}

static void tell_held(const struct redo_report *r)
{
    char text[LIST_BYTES] = "";
    size_t next = 0;
    struct tally t = tally(r, count_unwritten);
    if (list(text, r, count_unwritten, &next, NAMED_MAX) > 0)
        log_line(LOG_LEVEL_WARN,
                 "some partitions wait until the store accepts the rest of the trail", "entities",
                 t.entities, "partitions", t.partitions, "why", r->problem, "by_partition", text,
                 NULL);
}

static void tell_holds_ended(const struct process *p, const struct redo_report *r)
{
    char names[LIST_BYTES], entities[NUMBER_BYTES];
    uint64_t lost_n = redo_abandoned(p->redo, names, sizeof names);
    lineage_note_unrecovered(lost_n);
    if (lost_n > 0)
        log_line(LOG_LEVEL_ERROR, "changes in the trail are lost", "entities",
                 number(entities, lost_n), "why",
                 "an operator abandoned them, or their hold expired", "among", names, NULL);
    tell_gaps(r);
    log_line(LOG_LEVEL_INFO, "no partition waits for the trail any more", "entities_written",
             tally(r, count_written).entities, NULL);
}

static void tell_outcome(const struct process *p, const struct redo_report *r)
{
    if (r->outcome == REDO_HELD)
        tell_held(r);
    if (r->outcome == REDO_SETTLED && p->resumed)
        tell_holds_ended(p, r);
    else if (r->outcome == REDO_SETTLED || r->outcome == REDO_HELD)
        tell_settled(p, r);
    else if (r->outcome == REDO_REFUSED)
        log_line(LOG_LEVEL_WARN, "the store rejected the trail", "why", r->problem, NULL);
}

/* ---- the trail: writing it ---- */

static void note_progress(struct process *p, const struct redo_report *r, uint64_t now_ns)
{
    struct crash_recovery_board *board = p->recovery->board;
    char left[NUMBER_BYTES];
    if (!p->resumed) {
        atomic_store(&board->records_n, r->records_n - r->left_out);
        atomic_store(&board->written_n, r->written_n);
    }
    strncpy(p->resumed ? board->held_problem : board->problem, r->problem,
            sizeof board->problem - 1);
    if (r->problem[0] == '\0' || now_ns < p->tell_ns || r->outcome != REDO_PENDING)
        return;
    p->tell_ns = now_ns + WAIT_TOLD_MS * NS_PER_MS;
    log_line(LOG_LEVEL_WARN, "trail recovery is waiting for the store", "entities",
             number(left, r->records_n - r->written_n), "why", r->problem, NULL);
    log_flush(true);
}

static void on_answer(struct store_request *request);
static void on_due(uv_timer_t *timer);

static void go_on(struct process *p)
{
    struct redo_report report;
    uint64_t now_ns = clock_now().mono_ns;
    for (struct store_request *r; (r = redo_next(p->redo, now_ns)) != NULL;) {
        r->data = p;
        r->done = on_answer;
        store_submit(p->store, r);
    }
    redo_report(p->redo, &report);
    note_progress(p, &report, now_ns);
    uint64_t at_ns = redo_deadline(p->redo);
    if (redo_is_done(p->redo)) {
        bool recovered = report.outcome == REDO_SETTLED || report.outcome == REDO_HELD;
        if (recovered && !p->resumed && !p->recovery->files.dead.torn)
            atomic_store(&p->recovery->board->buried, report.generation);
        tell_outcome(p, &report);
        finish(p, CRASH_RECOVERY_EXIT_FIRST + (int)report.outcome);
    } else if (at_ns == UINT64_MAX) {
        uv_timer_stop(&p->timer);
    } else {
        uv_update_time(&p->loop);
        uv_timer_start(&p->timer, on_due, at_ns > now_ns ? (at_ns - now_ns) / NS_PER_MS + 1 : 1, 0);
    }
}

static void on_answer(struct store_request *request)
{
    struct process *p = request->data;
    if (request->op == STORE_OWNERS && !p->resumed)
        atomic_store(&p->recovery->board->store_reached, request->error == 0);
    redo_answer(p->redo, request, clock_now().mono_ns);
    go_on(p);
}

static void on_due(uv_timer_t *timer)
{
    go_on(timer->data);
}

/* Returns the entity whose record is left out, if any. The kernel strikes at any moment when memory
 * is short, and damages no state: such a death is held against an entity, but costs it nothing. */
static struct store_key blamed_of(const struct crash_recovery *b, const struct untold_death *death,
                                  struct troupe_bytes trail)
{
    struct trail_reader reader;
    trail_read(&reader, trail.data, trail.len);
    if (death->generation == 0 || death->generation != reader.generation || death->death.starved)
        return (struct store_key){0};
    return death_for_store(&death->death, reader.generation, (uint32_t)b->config->partitions)
        .blamed;
}

void crash_recovery__write_trail(const struct crash_recovery *b, const struct trail_file *file,
                                 const struct untold_death *death)
{
    static struct process p = {.code = CRASH_RECOVERY_EXIT_FIRST + REDO_NO_MEMORY};
    p.recovery = b;
    p.resumed = file != &b->files.dead;
    p.began_ns = clock_now().mono_ns;
    p.tell_ns = p.began_ns + WAIT_TOLD_FIRST_MS * NS_PER_MS;
    struct troupe_bytes trail = trail_file_read(file);
    if (trail.data == NULL)
        leave(&p);
    open_store(&p, b->config, p.resumed ? 1 : (uint32_t)b->config->store_connections);
    p.redo = redo_open(
        &(struct redo_options){.name = b->config->name,
                               .trail = trail.data,
                               .trail_bytes = trail.len,
                               .blamed = blamed_of(b, death, trail),
                               .torn = file->torn,
                               .resumed = p.resumed,
                               .never_holds = trail_files_free_slot(&b->files) == TRAILS_HELD_MAX,
                               .lease_ttl_ms = (uint32_t)b->config->lease_ttl_ms});
    if (p.redo == NULL)
        leave(&p);
    go_on(&p);
    uv_run(&p.loop, UV_RUN_DEFAULT);
    leave(&p);
}
