/* The round trip of a savepoint: applies each effect to an entity, restores, and compares.
 *
 * The comparison has the row's parts, and every byte of the entity's structs except for the fields
 * that `look` clears. So a new field that an effect changes fails this test until it is restored. A
 * new function of troupe/entity.h fails it until one of the two lists below names it. */
#include "node/collections/entity/entries.h"
#include "node/entities/deferred/deferred.h"
#include "node/entities/rollback/savepoint.h"
#include "node/tasks/attempt.h"
#include "tests/sim/tasks/jobs.h"

enum { HOUR_MS = 3600000, PARTS_MAX = 64 };

static struct entities *es;
static struct entity *e;
static struct arena arena;

#define B(text) troupe_bytes_of(text)

/* ---- the effects ---- */

static struct deferred *owed(void)
{
    return LIST_ENTRY(e->extra->deferred_replies.next, struct deferred, link);
}

static uint64_t in_an_hour(struct troupe_ctx *ctx)
{
    return troupe_now_ms(ctx) + HOUR_MS;
}

static int change_state(struct troupe_ctx *ctx)
{
    strcpy(ctx->e->state, "changed");
    return 0;
}

static int add_id(struct troupe_ctx *ctx)
{
    const struct dedup_id id = {.client = 5, .sequence = 1};
    const struct dedup_time time = dedup_time(es, e);
    size_t before = dedup_memory(e->dedup);
    int rc = dedup_add(&e->dedup, &id, &time, &(struct dedup_reply){.payload = B("reply")});
    dedup_call__account(es, e, before);
    return rc;
}

/* Each row: a function of troupe/entity.h, a name for the case, and an expression that is 0. */
#define EFFECTS(X)                                                                                 \
    X(none, state, change_state(ctx))                                                              \
    X(none, request_id, add_id(ctx))                                                               \
    X(troupe_cast, cast, troupe_cast(ctx, "job", B("c"), "outcomes", B("")))                       \
    X(troupe_call, call, troupe_call(ctx, "job", B("c"), "outcomes", B(""), 5000, 1))              \
    X(troupe_send, send, troupe_send(ctx, "job", B("c"), "outcomes", B(""), 0))                    \
    X(troupe_send_tagged, send_later,                                                              \
      troupe_send_tagged(ctx, "job", B("c"), "outcomes", B(""), HOUR_MS, 1))                       \
    X(troupe_reply_to, answer, troupe_reply_to(ctx, owed()->number, B("late")))                    \
    X(troupe_fail_to_with, refuse_with,                                                            \
      troupe_fail_to_with(ctx, owed()->number, TROUPE_ABORTED, NULL, "no"))                        \
    X(troupe_fail_to, refuse, troupe_fail_to(ctx, owed()->number, TROUPE_ABORTED, "no"))           \
    X(troupe_timer_set, timer, troupe_timer_set(ctx, 2, HOUR_MS))                                  \
    X(troupe_timer_cancel, no_timer, (troupe_timer_cancel(ctx, 1), 0))                             \
    X(troupe_timer_set_named, named, troupe_timer_set_named(ctx, "old", 5, B("new")))              \
    X(troupe_timer_cancel_named, no_named, (troupe_timer_cancel_named(ctx, "old"), 0))             \
    X(troupe_remind, remind, troupe_remind(ctx, "new", in_an_hour(ctx), 0, 0, B("")))              \
    X(troupe_remind, replace, troupe_remind(ctx, "old", in_an_hour(ctx), 0, 0, B("new")))          \
    X(troupe_remind_cron, cron, troupe_remind_cron(ctx, "new", "0 0 1 1 *", "UTC", 0, B("")))      \
    X(troupe_remind_cancel, forget, (troupe_remind_cancel(ctx, "old"), 0))                         \
    X(troupe_publish, publish, troupe_publish(ctx, NULL, B("event")))                              \
    X(troupe_view_set, view, troupe_view_set(ctx, B("new")))                                       \
    X(troupe_subscribe, subscribe, troupe_subscribe(ctx, "new"))                                   \
    X(troupe_unsubscribe, unsubscribe, (troupe_unsubscribe(ctx, "old"), 0))                        \
    X(troupe_task_start, task, troupe_task_start(ctx, "work", "new", NULL))                        \
    X(troupe_task_cancel, cancel_running, (troupe_task_cancel(ctx, "work", "running"), 0))         \
    X(troupe_task_cancel, cancel_waiting, (troupe_task_cancel(ctx, "work", "failed"), 0))          \
    X(troupe_task_cancel, cancel_queued, (troupe_task_cancel(ctx, "unserved", ""), 0))             \
    X(troupe_entry_put, put, troupe_entry_put(ctx, "table", B("old"), B("new")))                   \
    X(troupe_entry_delete, remove, troupe_entry_delete(ctx, "table", B("old")))                    \
    X(troupe_entry_append, append, troupe_entry_append(ctx, "log", B("new"), NULL))                \
    X(troupe_entries_trim, trim, troupe_entries_trim(ctx, "log", 2))                               \
    X(troupe_entries_clear, clear, troupe_entries_clear(ctx, "table"))                             \
    X(troupe_entry_get, get, troupe_entry_get(ctx, "table", B("old"), 1))                          \
    X(troupe_entries_read, list,                                                                   \
      troupe_entries_read(ctx, "log", &(struct troupe_range){.limit = 1}, 1))

#define DEFINE(function, name, expression)                                                         \
    static int apply_##name(struct troupe_ctx *ctx)                                                \
    {                                                                                              \
        return expression;                                                                         \
    }
EFFECTS(DEFINE)

#define ROW(function, name, expression) {#function, #name, apply_##name},
static const struct effect {
    const char *function, *name;
    int (*apply)(struct troupe_ctx *ctx);
} effects[] = {EFFECTS(ROW)};
enum { EFFECTS_N = sizeof effects / sizeof effects[0] };

/* Functions that change at most the call's reply, roles, index rows or participant, which end with
 * the call. */
static const char without_effect[] =
    " troupe_reply troupe_fail troupe_reply_later troupe_also troupe_crash troupe_log troupe_parse "
    "troupe_scratch troupe_scratch_array troupe_caller troupe_claim troupe_info troupe_room_left "
    "troupe_task_result troupe_entries_next troupe_seq_key troupe_now_ms troupe_random "
    "troupe_fail_with troupe_self_id troupe_self_id_text troupe_state_version "
    "troupe_role_add troupe_parent_set troupe_index_add ";

/* ---- looking at the entity ---- */

struct picture {
    size_t n;
    struct {
        const char *what;
        struct troupe_bytes bytes;
    } parts[PARTS_MAX];
};

static void add(struct picture *p, const char *what, struct troupe_bytes bytes)
{
    assert_true(p->n < PARTS_MAX);
    p->parts[p->n].what = what;
    p->parts[p->n++].bytes = arena_copy(&arena, bytes);
}

/* Adds a struct, and yields its copy, in which the caller clears what may differ. */
#define ADD(p, from)                                                                               \
    (add(p, #from, troupe_bytes(from, sizeof *(from))),                                            \
     (__typeof__(from))(uintptr_t)(p)->parts[(p)->n - 1].bytes.data)
#define CLEAR(field) memset(&(field), 0, sizeof(field))

/* A timer's neighbors in the wheel may differ, but not its time. */
static void clear_links(struct timer *timer)
{
    if (timer->prev_next == NULL)
        timer->tick = 0;
    timer->next = NULL;
    timer->prev_next = NULL;
}

static void look_at_plans(struct picture *p, struct planning *planning)
{
    struct plans *plans = planning->plans;
    ADD(p, planning)->sure = false; /* causes only one more write of the wake time */
    struct plans *copy = ADD(p, plans);
    CLEAR(copy->last_serial); /* these three only grow */
    CLEAR(copy->completed_n);
    CLEAR(copy->last_recipient);
    CLEAR(copy->marks);           /* stays allocated */
    CLEAR(copy->unsaved_version); /* only a lower bound */
    for (struct plan_task *task = task_first(plans); task != NULL; task = task_next(plans, task)) {
        struct plan_task *fields =
            ADD(p, task); /* with its lease, attempt and place in the queue */
        fields->label.data = fields->input.data = fields->runner.data =
            NULL; /* the row has the contents */
        fields->checkpoint.data = fields->result.data = fields->output.data = NULL;
        fields->cause.data = NULL;
        fields->output.cap = 0;
        fields->reminder = NULL;
        clear_links(&fields->timer);
        if (!task->undecided)
            fields->decided_phase = 0;
        if (task->granted != NULL)
            clear_links(&ADD(p, task->granted)->timer);
    }
    for (struct plan_reminder *reminder = plans_reminder_after(plans, 0); reminder != NULL;
         reminder = plans_reminder_after(plans, reminder->plan.serial))
        (void)ADD(p, reminder);
    for (struct plan_send *send = NULL; (send = plans_send_after(plans, send)) != NULL;) {
        (void)ADD(p, send);
        (void)ADD(p, send->recipient);
    }
}

/* An assignment leaves any bytes after the last member. */
static void clear_padding(struct collection_point *point)
{
    size_t used = offsetof(struct collection_point, hidden) + sizeof point->hidden;
    _Static_assert(sizeof *point == 4 * sizeof(uint64_t), "`hidden` is the last member");
    memset((char *)point + used, 0, sizeof *point - used);
}

/* The order of the collections in a row has no meaning, and a rollback may change it. */
static void look_at_collection(struct picture *p, const char *name)
{
    const struct list *all = &entity__collections(e)->all;
    for (const struct list *l = all->next; l != all; l = l->next) {
        struct collection *collection = collection_at(l);
        if (strcmp(collection->name, name) != 0)
            continue;
        struct collection *copy = ADD(p, collection);
        CLEAR(copy->link);
        clear_padding(&copy->kept);
        for (size_t i = 0; i < COLLECTIONS_MARKS_MAX; i++)
            clear_padding(&copy->marks[i].point);
        if (collection->overlay != NULL)
            add(p, "an entry", entry_change_value(collection->overlay));
    }
}

static void look(struct picture *p)
{
    struct troupe_bytes state;
    char why[160];
    p->n = 0;
    assert_int_equal(context__capture(es, e, &arena, &state, why, sizeof why), 0);
    add(p, "the row's state", state);
    add(p, "the row's plans", plans_write(entity__plans(e), &arena));
    add(p, "the row's request ids", dedup_write(e->dedup, &arena));
    look_at_collection(p, "log");
    look_at_collection(p, "table");
    struct entity *copy = ADD(p, e);
    copy->state = copy->dedup = NULL;
    clear_links(&copy->wake);
    struct entity_extra *extra = ADD(p, e->extra);
    CLEAR(extra->ended); /* a cache, which is read only for tasks that are gone */
    CLEAR(extra->timers);
    CLEAR(extra->timers_cap);
    CLEAR(extra->subscriptions);
    for (uint32_t i = 0; i < e->extra->timers_n; i++) {
        struct entity_timer *timer = &e->extra->timers[i];
        ADD(p, timer)->label = NULL;
        if (timer->label != NULL)
            add(p, "a timer's payload", timer->label->payload);
    }
    for (struct subscription *s = e->extra->subscriptions; s != NULL; s = s->next)
        add(p, "a subscription", B(s->topic));
    (void)ADD(p, owed());
    look_at_plans(p, e->extra->planning);
    const size_t counts[] = {es->dirty_n, es->planner->sends_out_n, es->tasks->ready_n,
                             entity__collections(e)->marks_n};
    add(p, "the node's counts", troupe_bytes(counts, sizeof counts));
}

/* Returns the first part that differs, or NULL. */
static const char *difference(const struct picture *a, const struct picture *b)
{
    for (size_t i = 0; i < a->n && i < b->n; i++) {
        struct troupe_bytes x = a->parts[i].bytes, y = b->parts[i].bytes;
        size_t at = 0;
        while (at < x.len && at < y.len && x.data[at] == y.data[at])
            at++;
        if (at < x.len || at < y.len)
            return arena_printf(&arena, "%s at byte %zu", a->parts[i].what, at);
    }
    return a->n == b->n ? NULL : "the number of parts";
}

/* ---- the round trips ---- */

/* Gives job/a something of everything. Its tasks run, wait for a retry, and wait for a worker. */
static int set_up(void **state)
{
    struct troupe_ctx ctx;
    struct rpc_call defer = {.kind = B("job"), .id = B("a"), .method = B("defer"), .sequence = 1};
    open_jobs(state);
    arena_init(&arena, 0, 0);
    call("a", "start", "work running");
    call("a", "start", "work failed");
    call("a", "start", "unserved");
    say(0, "emit", "1");
    testcluster_begin(&t, 0, &defer, 1, 60000);
    testcluster_lock(&t, "b"); /* keeps a send in flight */
    es = &t.nodes[0].rt->entities;
    e = table_find(&es->partitions[entity_partition_id("job", "a")], name_hash(B("job"), B("a")), 0,
                   B("a"));
    context__open(&ctx, es, e, NULL);
    assert_int_equal(troupe_timer_set(&ctx, 1, HOUR_MS), 0);
    assert_int_equal(troupe_timer_set_named(&ctx, "old", HOUR_MS, B("old")), 0);
    assert_int_equal(troupe_send(&ctx, "job", B("b"), "start", B("unserved"), 0), 0);
    assert_int_equal(troupe_subscribe(&ctx, "old"), 0);
    assert_int_equal(troupe_view_set(&ctx, B("old")), 0);
    assert_int_equal(troupe_entry_append(&ctx, "log", B("old"), NULL), 0);
    assert_int_equal(troupe_entry_put(&ctx, "table", B("old"), B("old")), 0);
    assert_int_equal(troupe_remind(&ctx, "old", in_an_hour(&ctx), 0, 0, B("old")), 0);
    handler__conclude(&ctx, TROUPE_DURABLE);
    testcluster_run(&t, 100);
    say(1, "finish", "\"UNAVAILABLE\",\"busy\"");
    assert_int_equal(entity__plans(e)->flights_n, 1);
    return 0;
}

static int tear_down(void **state)
{
    arena_close(&arena);
    return close_scenario(state);
}

/* Records the outcome as a transaction does, unless it is TROUPE_UNCHANGED. */
static void round_trip(const struct effect *effect, enum troupe_outcome outcome)
{
    static struct picture before, between, after;
    struct troupe_ctx ctx;
    struct savepoint s;
    bool records = outcome != TROUPE_UNCHANGED;
    look(&before);
    context__open(&ctx, es, e, NULL);
    unsigned parts = SAVEPOINT_EFFECTS | SAVEPOINT_STATE | SAVEPOINT_IDS;
    assert_int_equal(savepoint_take(&s, &ctx, parts | (records ? SAVEPOINT_RECORDED : 0)), 0);
    e->undecided = records;
    assert_int_equal(effect->apply(&ctx), 0);
    if (records) {
        handler__record(&ctx, outcome);
        handler__send_letters(&ctx);
        context__close(&ctx);
        context__open(&ctx, es, e, NULL);
    }
    if (ctx.letters_n == 0 && ctx.view == NULL && !ctx.wrote) {
        look(&between);
        if (difference(&before, &between) == NULL)
            fail_msg("%s has no effect", effect->name);
    }
    assert_int_equal(savepoint_restore(&s, &ctx), 0);
    savepoint_release(&s);
    e->undecided = false;
    assert_true(list_is_empty(&ctx.letters) && ctx.view == NULL && ctx.deferred_replies == NULL);
    assert_false(ctx.planned || ctx.wrote);
    context__close(&ctx);
    look(&after);
    if (difference(&before, &after) != NULL)
        fail_msg("after %s, this is not restored: %s", effect->name, difference(&before, &after));
}

static void a_running_callback_is_undone(void **state)
{
    for (size_t i = 0; i < EFFECTS_N; i++)
        round_trip(&effects[i], TROUPE_UNCHANGED);
}

/* A transaction cannot give a deferred reply, but its savepoint is the same otherwise. */
static void a_recorded_callback_is_undone(void **state)
{
    for (size_t i = 0; i < EFFECTS_N; i++) {
        if (effects[i].apply == apply_answer || effects[i].apply == apply_refuse ||
            effects[i].apply == apply_refuse_with)
            continue;
        round_trip(&effects[i], TROUPE_DURABLE);
        round_trip(&effects[i], TROUPE_DELETE);
    }
    say(0, "finish", "\"OK\",2");
    assert_outcomes("a", "OK(2)[1];");
}

/* Events can pass between a recorded callback and its rollback, but not during a callback. */
static void a_subscription_that_was_away_reports_a_gap(void **state)
{
    const struct effect unsubscribe = {.name = "unsubscribe", .apply = apply_unsubscribe};
    round_trip(&unsubscribe, TROUPE_UNCHANGED);
    assert_int_equal(e->extra->subscriptions->missed, 0);
    round_trip(&unsubscribe, TROUPE_DURABLE);
    assert_int_equal(e->extra->subscriptions->missed, TROUPE_MISSED_SOME);
}

/* A variant with `_message` in its name only packs its argument. */
static bool is_listed(char *function)
{
    char word[80], *variant = strstr(function, "_message");
    if (variant != NULL)
        memmove(variant, variant + strlen("_message"), strlen(variant) - strlen("_message") + 1);
    snprintf(word, sizeof word, " %s ", function);
    bool listed = strstr(without_effect, word) != NULL;
    for (size_t i = 0; i < EFFECTS_N; i++)
        listed |= strcmp(effects[i].function, function) == 0;
    return listed;
}

static void every_function_of_a_context_is_listed(void **state)
{
    char line[256], function[64];
    size_t functions_n = 0;
    FILE *header = fopen(ENTITY_HEADER, "r");
    assert_non_null(header);
    while (fgets(line, sizeof line, header) != NULL) {
        const char *end = strchr(line, '('), *name = end;
        if (strstr(line, "TROUPE_API") == NULL || strstr(line, "struct troupe_ctx *") == NULL)
            continue;
        while (name[-1] != ' ' && name[-1] != '*')
            name--;
        snprintf(function, sizeof function, "%.*s", (int)(end - name), name);
        if (!is_listed(function))
            fail_msg("add %s to EFFECTS, or to without_effect", function);
        functions_n++;
    }
    fclose(header);
    assert_true(functions_n > EFFECTS_N);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_running_callback_is_undone, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_recorded_callback_is_undone, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_subscription_that_was_away_reports_a_gap, set_up,
                                        tear_down),
        cmocka_unit_test(every_function_of_a_context_is_listed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
