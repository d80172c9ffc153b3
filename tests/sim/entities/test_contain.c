/* An entity whose callback has ended a node, as the store tells: its calls are refused for a while,
 * longer each time, until it is released or its plug-in has another version. */
#include "common/base/black_box.h"
#include "proto/unpack.h"
#include "telemetry.pb-c.h"
#include "tests/sim/fixtures/stage.h"

/* A run of n2 has died in bag/ID, of a plug-in of that version. */
static void blame(const char *id, const char *version)
{
    struct store_death death = {
        .generation = register_other().generation,
        .why = "abort() in the method add of bag/1",
        .blamed = {.partition_id = partition_of(id),
                   .kind = troupe_bytes_of("bag"),
                   .id = troupe_bytes_of(id)},
        .version = version,
    };
    struct store_request request = {
        .u.leave = {.name = "n2", .generation = death.generation, .dead = true, .death = &death}};
    ask_store(STORE_LEAVE, &request);
}

static struct ask *tried(const char *id)
{
    struct ask *a = call(id, "add", 1);
    pass_ms(50);
    return a;
}

/* Without a black box of the driver's, kinds have the version "". */
static void calls_are_refused_for_longer_each_time(void **state)
{
    (void)state;
    blame("1", "");
    struct ask *a = tried("1");
    assert_status(a, TROUPE_FAILED_PRECONDITION);
    assert_true(says(a, "abort() in the method add of bag/1"));
    assert_true(says(a, "for another 10 s"));
    assert_true(says(a, "`troupe release`"));
    assert_status(tried("2"), TROUPE_OK);
    assert_int_equal(stats().entities_quarantined, 1);
    pass_ms(8000);
    assert_status(tried("1"), TROUPE_FAILED_PRECONDITION);
    pass_ms(2000);
    assert_status(tried("1"), TROUPE_OK);

    blame("3", "");
    blame("3", "");
    assert_true(says(tried("3"), "for another 300 s"));
    pass_ms(290000);
    assert_status(tried("3"), TROUPE_FAILED_PRECONDITION);
    pass_ms(10000);
    assert_status(tried("3"), TROUPE_OK);

    for (int i = 0; i < 3; i++)
        blame("4", "");
    assert_true(says(tried("4"), "until `troupe release`"));
    pass_ms(3600000);
    assert_status(tried("4"), TROUPE_FAILED_PRECONDITION);
}

static void a_release_takes_effect_within_a_second(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++)
        blame("1", "");
    assert_status(tried("1"), TROUPE_FAILED_PRECONDITION);
    struct store_request request = {.u.release.key = {.partition_id = partition_of("1"),
                                                      .kind = troupe_bytes_of("bag"),
                                                      .id = troupe_bytes_of("1")}};
    ask_store(STORE_RELEASE, &request);
    assert_true(request.u.release.released);
    pass_ms(1000);
    assert_status(tried("1"), TROUPE_OK);
}

static const Troupe__Rpc__Quarantine *list(struct arena *arena)
{
    struct ask *a = send_off(prepare("$node", "self", "quarantine", 0));
    ProtobufCMessage *message;
    pass_ms(50);
    assert_status(a, TROUPE_OK);
    assert_int_equal(
        unpack_message(arena, &troupe__rpc__quarantine__descriptor, result(a)->payload, &message),
        0);
    return (const Troupe__Rpc__Quarantine *)(const void *)message;
}

static bool released(const char *id)
{
    uint8_t packed[64];
    char kind[] = "bag", name[8];
    Troupe__Rpc__ReleaseRequest what = TROUPE__RPC__RELEASE_REQUEST__INIT;
    snprintf(name, sizeof name, "%s", id);
    what.kind = kind;
    what.id = (ProtobufCBinaryData){.data = (uint8_t *)name, .len = strlen(name)};
    struct ask *a = prepare("$node", "self", "release", 0);
    a->call.payload = troupe_bytes(packed, troupe__rpc__release_request__pack(&what, packed));
    send_off(a);
    pass_ms(50);
    assert_status(a, TROUPE_OK);
    return result(a)->payload.len > 0; /* its one field is true */
}

static void operators_see_and_lift_it(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++)
        blame("1", "");
    assert_status(tried("1"), TROUPE_FAILED_PRECONDITION);
    for (int i = 0; i < 5; i++)
        call("2", "crash", 0);
    pass_ms(50);
    const Troupe__Rpc__Quarantine *all = list(&stage.arena);
    assert_int_equal(all->n_entities, 2);
    assert_string_equal(all->entities[0]->entity, "bag/1");
    assert_true(all->entities[0]->ended_node && all->entities[0]->until_released);
    assert_int_equal(all->entities[0]->strikes, 3);
    assert_string_equal(all->entities[1]->entity, "bag/2");
    assert_true(!all->entities[1]->ended_node && all->entities[1]->left_ms > 0);

    assert_status(tried("2"), TROUPE_UNAVAILABLE);
    assert_true(released("1"));
    assert_true(released("2"));
    assert_status(tried("1"), TROUPE_OK);
    assert_status(tried("2"), TROUPE_OK);
    assert_false(released("1"));
    assert_int_equal(list(&stage.arena)->n_entities, 0);
}

static void with_version(struct runtime_config *config)
{
    static struct black_box box;
    black_box_add_kind(&box, "bag", "1.1");
    config->black_box = &box;
}

static void another_version_lifts_it(void **state)
{
    (void)state;
    open_with(with_version);
    blame("1", "1.0");
    blame("2", "1.1");
    assert_status(tried("1"), TROUPE_OK);
    assert_status(tried("2"), TROUPE_FAILED_PRECONDITION);
}

/* ---- many at once ---- */

static void crash_many(int from, int to)
{
    char id[16];
    for (int i = from; i < to; i++) {
        snprintf(id, sizeof id, "b%d", i);
        call(id, "crash", 0);
    }
    pass_ms(50);
}

static void crashes_are_listed_as_failures(void **state)
{
    (void)state;
    crash_many(0, 3);
    blame("1", "");
    tried("1");
    struct ask *a = prepare("$node", "self", "failures", 0);
    a->call.payload.len = 0;
    send_off(a);
    pass_ms(50);
    assert_status(a, TROUPE_OK);
    Troupe__Rpc__Failures *all =
        troupe__rpc__failures__unpack(NULL, result(a)->payload.len, result(a)->payload.data);
    assert_true(all->n_failures == 2 && all->n_refusals == 0);
    assert_string_equal(all->failures[0]->method, "crash");
    assert_string_equal(all->failures[0]->error_class, "Crash");
    assert_int_equal((int)all->failures[0]->count, 3);
    assert_non_null(strstr(all->failures[1]->examples[0]->text, "abort() in the method add"));
    troupe__rpc__failures__free_unpacked(all, NULL);
}

static void a_kind_that_crashes_in_numbers_is_held_back(void **state)
{
    (void)state;
    assert_status(tried("good"), TROUPE_OK);
    crash_many(0, 15);
    crash_many(0, 2); /* they count once */
    assert_status(tried("good"), TROUPE_OK);
    crash_many(15, 16);
    struct ask *a = tried("good");
    assert_status(a, TROUPE_UNAVAILABLE);
    assert_true(
        says(a, "circuit breaker of kind bag is open on node n1: 16 of its entities have crashed"));
    assert_int_equal(stats().entities_dirty, 0);
    pass_ms(1000);
    assert_int_equal(stats().entities_resident, 1); /* the last that has crashed, and is back */

    crash_many(20, 21); /* is let through */
    pass_ms(1100);
    assert_status(tried("good"), TROUPE_UNAVAILABLE);
    pass_ms(1000);
    assert_status(tried("good"), TROUPE_OK);
    assert_status(tried("other"), TROUPE_OK);
    assert_int_equal(tokens("good"), 3);
}

/* What is refused or answered without the kind's code says nothing about that code. */
static void only_a_call_that_runs_tells_of_the_kind(void **state)
{
    (void)state;
    blame("held", "");
    assert_status(tried("held"), TROUPE_FAILED_PRECONDITION);
    crash_many(0, 16);
    assert_status(tried("good"), TROUPE_UNAVAILABLE);
    pass_ms(1100);
    assert_status(tried("held"), TROUPE_FAILED_PRECONDITION);
    assert_status(tried("held"), TROUPE_FAILED_PRECONDITION);
    struct ask *a = call("nobody", "$get", 0);
    pass_ms(50);
    assert_status(a, TROUPE_UNAVAILABLE);
    assert_status(tried("good"), TROUPE_OK);
    assert_status(tried("other"), TROUPE_OK);
}

static void a_kind_opens_though_no_call_comes(void **state)
{
    (void)state;
    crash_many(0, 16);
    pass_ms(19000);
    assert_int_equal(stats().kinds_held, 1);
    pass_ms(1100);
    assert_int_equal(stats().kinds_held, 0);
    crash_many(20, 35); /* the count has begun anew */
    assert_status(tried("good"), TROUPE_OK);
    crash_many(35, 36);
    assert_status(tried("good"), TROUPE_UNAVAILABLE);
}

static void a_kind_is_held_back_for_as_long_as_it_crashes(void **state)
{
    (void)state;
    crash_many(0, 16);
    for (int i = 0; i < 40; i++) {
        pass_ms(4000);
        crash_many(100 + i, 101 + i);
        assert_int_equal(stats().kinds_held, 1);
    }
    pass_ms(8000); /* however long the fault has lasted */
    assert_status(tried("good"), TROUPE_OK);
    assert_int_equal(stats().kinds_held, 0);
}

static struct ask *release_kind(const char *kind)
{
    static uint8_t packed[64];
    Troupe__Rpc__ReleaseKindRequest what = TROUPE__RPC__RELEASE_KIND_REQUEST__INIT;
    what.kind = (char *)(uintptr_t)kind;
    struct ask *a = prepare("$node", "self", "release_kind", 0);
    a->call.payload = troupe_bytes(packed, troupe__rpc__release_kind_request__pack(&what, packed));
    send_off(a);
    pass_ms(50);
    return a;
}

static bool kind_released(const char *kind)
{
    struct ask *a = release_kind(kind);
    assert_status(a, TROUPE_OK);
    return result(a)->payload.len > 0; /* the answer's one field is true */
}

static void an_operator_releases_a_kind(void **state)
{
    (void)state;
    assert_false(kind_released("bag"));
    crash_many(0, 16);
    assert_false(kind_released("other"));
    assert_status(release_kind(""), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(stats().kinds_held, 1);
    assert_true(kind_released("bag"));
    assert_int_equal(stats().kinds_held, 0);
    assert_status(tried("good"), TROUPE_OK);
    assert_false(kind_released("bag"));
}

static void with_little_patience(struct runtime_config *config)
{
    static struct troupe_kind impatient;
    static const struct troupe_kind *const kinds[] = {&impatient};
    impatient = bag_kind;
    impatient.escalate = TROUPE_ESCALATE_NODE;
    impatient.breaker_entities = 3;
    config->kinds = kinds;
}

static void a_kind_may_end_the_node(void **state)
{
    (void)state;
    open_with(with_little_patience);
    assert_status(tried("good"), TROUPE_OK); /* not saved yet */
    crash_many(0, 2);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_SERVING);
    crash_many(2, 3);
    pass_ms(1000);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_STOPPED);
    assert_int_not_equal(single.failure_code, 0);
    assert_non_null(strstr(single.failure, "3 of its entities have crashed"));
    testcluster_crash(&t, NODE); /* there is nothing left of it */
    testcluster_start(&t, NODE);
    assert_true(single_serve(&t, 5000));
    assert_int_equal(tokens("good"), 1);
}

/* As of a plug-in whose interface does not know that a kind can be held back. */
static void with_patience(struct runtime_config *config)
{
    static struct troupe_kind patient;
    static const struct troupe_kind *const kinds[] = {&patient};
    patient = bag_kind;
    patient.breaker_entities = UINT32_MAX;
    config->kinds = kinds;
}

static void a_kind_may_never_be_held_back(void **state)
{
    (void)state;
    open_with(with_patience);
    crash_many(0, 100);
    assert_status(tried("good"), TROUPE_OK);
}

/* ---- callbacks are written down ---- */

static struct black_box box;
static unsigned noted[BLACK_BOX_CALLBACKS_N];

/* Called in a callback: whether the box tells of this one. */
static void note(enum black_box_callback callback, const char *what)
{
    struct black_box_report report;
    char text[BLACK_BOX_TEXT_BYTES];
    assert_true(black_box_read(&box, &report));
    black_box_describe(&report, text);
    assert_true(report.running);
    assert_int_equal(report.callback, callback);
    assert_string_equal(text, what);
    noted[callback]++;
}

static int probe_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    static int nothing;
    *state = &nothing;
    note(BLACK_BOX_START, "start of probe/1");
    return troupe_timer_set(ctx, 5, 10);
}

static enum troupe_outcome probe_call(struct troupe_ctx *ctx, void *state, size_t method,
                                      struct troupe_bytes payload)
{
    note(BLACK_BOX_CALL,
         method == 0 ? "the method first of probe/1" : "the method second of probe/1");
    return TROUPE_DURABLE;
}

static enum troupe_outcome probe_info(struct troupe_ctx *ctx, void *state,
                                      const struct troupe_info *info)
{
    note(BLACK_BOX_INFO, "info of probe/1");
    return TROUPE_UNCHANGED;
}

static int probe_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    note(BLACK_BOX_SAVE, "save of probe/1");
    return 0;
}

static size_t probe_memory(const void *state)
{
    note(BLACK_BOX_MEMORY, "memory of probe/1");
    return 100;
}

static void probe_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    note(BLACK_BOX_STOP, "stop of probe/1");
}

static int probe_roles(struct troupe_ctx *ctx, const void *state)
{
    note(BLACK_BOX_ROLES, "roles of probe/1");
    troupe_role_add(ctx, "owner");
    return 0;
}

static const struct troupe_policy probe_policy = {
    .roles = probe_roles, .calls = &(const struct troupe_rule){"second", "owner"}, .calls_n = 1};

static int probe_rows(struct troupe_ctx *ctx, const void *state)
{
    note(BLACK_BOX_INDEX, "index rows of probe/1");
    return 0;
}

static const struct troupe_kind probe_kind = {
    .name = "probe",
    .indexes = &(const struct troupe_index){.name = "all", .rows = probe_rows},
    .indexes_n = 1,
    .methods = (const struct troupe_method[]){{.name = "first"}, {.name = "second"}},
    .methods_n = 2,
    .start = probe_start,
    .call = probe_call,
    .info = probe_info,
    .save = probe_save,
    .stop = probe_stop,
    .memory = probe_memory,
    .policy = &probe_policy,
};

static void with_probe(struct runtime_config *config)
{
    static const struct troupe_kind *const kinds[] = {&probe_kind};
    config->kinds = kinds;
    black_box_add_kind(&box, "probe", "1");
    black_box_add_method(&box, "first");
    black_box_add_method(&box, "second");
    config->black_box = &box;
}

static void each_callback_is_written_down(void **state)
{
    (void)state;
    struct black_box_report report;
    open_with(with_probe);
    struct ask *a = prepare("probe", "1", "second", 0);
    const struct troupe_caller ann = {.name = "ann", .proof = TROUPE_PROOF_JWT};
    testcluster_put_caller(&a->rpc, &ann);
    send_off(a);
    pass_ms(100);
    assert_status(a, TROUPE_OK);
    assert_true(single_stop(&t, 5000));
    for (int i = 0; i < BLACK_BOX_CALLBACKS_N; i++)
        assert_int_equal(noted[i] > 0, i != BLACK_BOX_UPGRADE);
    assert_true(black_box_read(&box, &report));
    assert_false(report.running);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(calls_are_refused_for_longer_each_time),
        SCENARIO(a_release_takes_effect_within_a_second),
        SCENARIO(operators_see_and_lift_it),
        SCENARIO_OPENED(another_version_lifts_it),
        SCENARIO(crashes_are_listed_as_failures),
        SCENARIO(a_kind_that_crashes_in_numbers_is_held_back),
        SCENARIO(only_a_call_that_runs_tells_of_the_kind),
        SCENARIO(a_kind_opens_though_no_call_comes),
        SCENARIO(a_kind_is_held_back_for_as_long_as_it_crashes),
        SCENARIO(an_operator_releases_a_kind),
        SCENARIO_OPENED(a_kind_may_end_the_node),
        SCENARIO_OPENED(a_kind_may_never_be_held_back),
        SCENARIO_OPENED(each_callback_is_written_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
