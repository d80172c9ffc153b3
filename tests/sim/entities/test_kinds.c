/* Scenarios of nodes whose programs differ: in the versions of what they save, and in the kinds
 * that they have. */
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/note.h"
#include "tests/sim/fixtures/scenarios.h"

static const struct troupe_kind *const v0[] = {&note_kind_0, &bag_kind};
static const struct troupe_kind *const v1[] = {&note_kind_1, &bag_kind};
static const struct troupe_kind *const v2[] = {&note_kind_2, &bag_kind};
static const struct troupe_kind *const v2_only[] = {&note_kind_2_only, &bag_kind};
static const struct troupe_kind *const few[] = {&bag_kind};
static const struct troupe_kind *const others[] = {&note_kind_1};

static void start(uint32_t n, const struct troupe_kind *const *kinds, size_t kinds_n)
{
    t.nodes[n].kinds = kinds;
    t.nodes[n].kinds_n = kinds_n;
    testcluster_start(&t, n);
}

static void stop(uint32_t n)
{
    testcluster_stop(&t, n);
    assert_true(testcluster_until(&t, is_down, n, 60000));
}

static enum troupe_status put(uint32_t n, const char *id, const char *method, uint64_t value)
{
    return testcluster_call(&t, n, "note", id, method, troupe_bytes(&value, 8), 0, 5000).status;
}

struct read {
    enum troupe_status status;
    uint64_t number, text;
    char why[512];
};

static struct read look(uint32_t n, const char *id)
{
    struct testcluster_answer a =
        testcluster_call(&t, n, "note", id, "read", troupe_bytes(NULL, 0), 0, 5000);
    struct read r = {.status = a.status};
    if (a.status == TROUPE_OK && a.payload.len == 16) {
        memcpy(&r.number, a.payload.data, 8);
        memcpy(&r.text, a.payload.data + 8, 8);
    }
    memcpy(r.why, a.message, sizeof r.why);
    return r;
}

static void assert_note(uint32_t n, const char *id, uint64_t number, uint64_t text)
{
    struct read r = look(n, id);
    if (r.status != TROUPE_OK)
        print_message("note/%s: %s\n", id, r.why);
    assert_int_equal(r.status, TROUPE_OK);
    assert_int_equal(r.number, number);
    assert_int_equal(r.text, text);
}

/* What `forget_kind` of n answers. */
static enum troupe_status forget(uint32_t n, const char *kind)
{
    Troupe__Rpc__ForgetKind f = TROUPE__RPC__FORGET_KIND__INIT;
    char name[16];
    uint8_t packed[64];
    snprintf(name, sizeof name, "%s", kind);
    f.name = name;
    size_t len = troupe__rpc__forget_kind__pack(&f, packed);
    return testcluster_call(&t, n, "$node", "self", "forget_kind", troupe_bytes(packed, len), 0,
                            5000)
        .status;
}

/* A token into a bag that is new to it; which node has the bag changes with the token. */
static enum troupe_status put_in_bag(uint32_t n, uint64_t token)
{
    return call_bag(n, (uint32_t)token, "put", token, 5000).status;
}

/* Which kinds n says that it refuses, and why; "": none, or more than one. */
static const char *held_by(uint32_t n)
{
    static char held[512];
    testcluster_run(&t, 200);
    Troupe__Rpc__NodeStatus *s = status_of(n);
    snprintf(held, sizeof held, "%s", s->n_kinds_held == 1 ? s->kinds_held[0] : "");
    troupe__rpc__node_status__free_unpacked(s, NULL);
    return held;
}

/* What n says of itself: why it takes no partitions. */
static void get_lacks(uint32_t n, char lacks[256])
{
    testcluster_run(&t, 200); /* an answer is given again for a while */
    Troupe__Rpc__NodeStatus *s = status_of(n);
    snprintf(lacks, 256, "%s", s->lacks);
    troupe__rpc__node_status__free_unpacked(s, NULL);
}

/* What a newer program has saved is neither read nor overwritten by an older one; what an older one
 * has saved is made anew for the newer. */
static void newer_state_is_left_alone(void **unused)
{
    (void)unused;
    start(0, v0, 2);
    assert_true(testcluster_until(&t, serves, 0, 10000));
    assert_int_equal(put(0, "x", "set", 7), TROUPE_OK);
    stop(0);

    start(0, v2, 2);
    assert_true(testcluster_until(&t, serves, 0, 10000));
    assert_note(0, "x", 7, 0);
    assert_int_equal(put(0, "x", "annotate", 9), TROUPE_OK);
    stop(0);

    start(0, few, 1); /* an operator gives the kind up, and then thinks better of it */
    assert_true(testcluster_until(&t, serves, 0, 10000));
    assert_int_equal(forget(0, "note"), TROUPE_OK);
    stop(0);
    for (int round = 0; round < 2; round++) {
        start(0, round == 0 ? v0 : v1, 2);
        assert_true(testcluster_until(&t, has_all, 0, 10000));
        struct read r = look(0, "x");
        assert_int_equal(r.status, TROUPE_UNAVAILABLE);
        assert_non_null(strstr(r.why, "version 2"));
        assert_int_equal(put(0, "x", "set", 8), TROUPE_UNAVAILABLE);
        assert_int_equal(put(0, round == 0 ? "y" : "z", "set", 8), TROUPE_OK);
        stop(0);
    }
    start(0, v2, 2);
    assert_true(testcluster_until(&t, serves, 0, 10000));
    assert_note(0, "x", 7, 9);
    assert_note(0, "y", 8, 0);
}

/* A rolling upgrade: while a node of before is there, states are written as it reads them, and what
 * has no place in that is refused; then the new form is used, and who would come back old finds
 * itself without partitions. */
static void a_rolling_upgrade_loses_nothing(void **unused)
{
    (void)unused;
    char id[16], lacks[256];
    start(0, v1, 2);
    start(1, v1, 2);
    assert_true(testcluster_until(&t, has_some, 0, 10000) &&
                testcluster_until(&t, has_some, 1, 10000));
    for (int i = 0; i < 20; i++) {
        snprintf(id, sizeof id, "n%d", i);
        assert_int_equal(put(0, id, "set", 100 + (uint64_t)i), TROUPE_OK);
    }
    stop(0);
    start(0, v2, 2);
    assert_true(testcluster_until(&t, has_some, 0, 10000));
    for (int i = 0; i < 20; i++) {
        snprintf(id, sizeof id, "n%d", i);
        enum troupe_status status = put(0, id, "annotate", 5);
        assert_true(status == TROUPE_UNAVAILABLE || status == TROUPE_UNIMPLEMENTED ||
                    status == TROUPE_OK);
        if (status == TROUPE_OK) /* at the old one it is another method's business */
            continue;
        assert_int_equal(put(0, id, "set", 200 + (uint64_t)i), TROUPE_OK);
    }
    stop(1);
    start(1, v2, 2);
    assert_true(testcluster_until(&t, has_some, 1, 10000));
    testcluster_run(&t, 2000);
    for (int i = 0; i < 20; i++) {
        snprintf(id, sizeof id, "n%d", i);
        assert_int_equal(put(0, id, "annotate", 300 + (uint64_t)i), TROUPE_OK);
    }
    stop(1);
    start(1, v1, 2); /* by mistake */
    assert_true(testcluster_until(&t, serves, 1, 10000));
    testcluster_run(&t, 5000);
    assert_true(has_none(&t, 1));
    assert_true(has_all(&t, 0));
    get_lacks(1, lacks);
    assert_non_null(strstr(lacks, "version 1"));
    for (int i = 0; i < 20; i++) {
        snprintf(id, sizeof id, "n%d", i);
        struct read r = look(1, id);
        assert_int_equal(r.status, TROUPE_OK);
        assert_int_equal(r.text, 300 + i);
    }
}

/* One that cannot write what the others read waits for them to go. */
static void a_new_form_waits_for_the_old_nodes(void **unused)
{
    (void)unused;
    char lacks[256];
    start(0, v1, 2);
    assert_true(testcluster_until(&t, serves, 0, 10000));
    assert_int_equal(put(0, "x", "set", 7), TROUPE_OK);
    start(1, v2_only, 2);
    assert_true(testcluster_until(&t, serves, 1, 10000));
    testcluster_run(&t, 5000);
    assert_true(has_all(&t, 0) && has_none(&t, 1));
    get_lacks(1, lacks);
    assert_non_null(strstr(lacks, "at the newer state version"));
    assert_int_equal(put(1, "x", "set", 8), TROUPE_OK);
    stop(0);
    assert_true(testcluster_until(&t, has_all, 1, 20000));
    assert_note(1, "x", 8, 0);
    assert_int_equal(put(1, "x", "annotate", 9), TROUPE_OK);
}

/* A node that was started without a kind takes no partitions, and nobody is told that what there is
 * is not there, whichever node is asked. */
static void a_forgotten_kind_hides_nothing(void **unused)
{
    (void)unused;
    char id[16], lacks[256];
    start(0, v1, 2);
    start(1, v1, 2);
    assert_true(testcluster_until(&t, has_some, 0, 10000) &&
                testcluster_until(&t, has_some, 1, 10000));
    for (int i = 0; i < 50; i++) {
        snprintf(id, sizeof id, "n%d", i);
        assert_int_equal(put(0, id, "set", 100 + (uint64_t)i), TROUPE_OK);
    }
    stop(1);
    start(1, few, 1);
    start(2, few, 1);
    for (int i = 0; i < 50; i++) { /* from its first moment on */
        snprintf(id, sizeof id, "n%d", i);
        assert_int_equal(look(1 + (uint32_t)i % 2, id).status, TROUPE_OK);
    }
    testcluster_run(&t, 5000);
    assert_true(has_none(&t, 1) && has_none(&t, 2) && has_all(&t, 0));
    get_lacks(1, lacks);
    assert_non_null(strstr(lacks, "note"));
    assert_int_equal(forget(1, "note"), TROUPE_FAILED_PRECONDITION); /* n0 has it */
    assert_int_equal(forget(1, "nothing"), TROUPE_NOT_FOUND);
    struct testcluster_answer a =
        testcluster_call(&t, 1, "typo", "x", "read", troupe_bytes(NULL, 0), 0, 5000);
    assert_int_equal(a.status, TROUPE_NOT_FOUND);

    assert_int_equal(put_in_bag(1, 5), TROUPE_OK);
    stop(0); /* now nobody has it: it may be, and nobody says that it is not */
    assert_true(testcluster_until(&t, has_some, 1, 10000) &&
                testcluster_until(&t, has_some, 2, 10000));
    for (int i = 0; i < 50; i++) {
        snprintf(id, sizeof id, "n%d", i);
        struct read r = look(1, id);
        assert_int_equal(r.status, TROUPE_UNAVAILABLE);
        assert_non_null(strstr(r.why, "kind note is not served"));
        assert_non_null(strstr(r.why, "`troupe kinds forget note`"));
    }
    assert_int_equal(put_in_bag(2, 6), TROUPE_OK); /* all others are served */
    get_lacks(1, lacks);
    assert_string_equal(lacks, "");
    assert_non_null(strstr(held_by(1), "note: no node has it"));

    start(0, v1, 2); /* the notes are all there again */
    assert_true(testcluster_until(&t, has_all, 0, 20000));
    for (int i = 0; i < 50; i++) {
        snprintf(id, sizeof id, "n%d", i);
        assert_note(1 + (uint32_t)i % 2, id, 100 + (uint64_t)i, 0);
    }
    stop(0);
    testcluster_run(&t, 1500);
    assert_int_equal(forget(1, "note"), TROUPE_OK);
    assert_true(testcluster_until(&t, has_some, 1, 10000) &&
                testcluster_until(&t, has_some, 2, 10000));
    a = testcluster_call(&t, 1, "note", "n1", "read", troupe_bytes(NULL, 0), 0, 5000);
    assert_int_equal(a.status, TROUPE_NOT_FOUND);
}

/* Starts nodes that have none of the cluster's kinds. */
static void retire_all_kinds(uint32_t nodes_n)
{
    start(0, v1, 2);
    assert_true(testcluster_until(&t, has_all, 0, 10000));
    stop(0);
    for (uint32_t n = 0; n < nodes_n; n++)
        start(n, v1, 0);
    testcluster_run(&t, 10000);
}

static bool has_met_fault(struct testcluster *tc, uint32_t n)
{
    (void)n;
    return tc->fault.n == 0;
}

static void a_late_renewal_does_not_restore_a_forgotten_kind(void **unused)
{
    (void)unused;
    retire_all_kinds(1);
    t.fault.op = STORE_RENEW;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.back_ns = 200 * TESTCLUSTER_MS};
    assert_true(testcluster_until(&t, has_met_fault, 0, 10000));
    testcluster_run(&t, 50);
    assert_int_equal(forget(0, "note"), TROUPE_OK);
    for (int ms = 0; ms < 300; ms++) {
        testcluster_run(&t, 1);
        assert_false(kinds_have_opened(&t.nodes[0].rt->kinds, troupe_bytes_of("note")));
    }
    assert_int_equal(forget(0, "bag"), TROUPE_OK);
    assert_string_equal(held_by(0), "");
}

static void forgetting_with_an_unknown_outcome_fails_and_keeps_the_list(void **unused)
{
    (void)unused;
    retire_all_kinds(1);
    t.fault.op = STORE_KINDS;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.error = TROUPE_EOUTCOME};
    assert_int_equal(forget(0, "note"), TROUPE_UNAVAILABLE);
    assert_true(kinds_have_opened(&t.nodes[0].rt->kinds, troupe_bytes_of("note")));
    testcluster_run(&t, 10000);
    assert_false(kinds_have_opened(&t.nodes[0].rt->kinds, troupe_bytes_of("note")));
}

static void a_kind_is_forgotten_after_the_call_has_timed_out(void **unused)
{
    (void)unused;
    retire_all_kinds(1);
    t.fault.op = STORE_KINDS;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.to_ns = 5500 * TESTCLUSTER_MS};
    assert_int_equal(forget(0, "note"), TROUPE_UNAVAILABLE);
    testcluster_run(&t, 600);
    assert_false(kinds_have_opened(&t.nodes[0].rt->kinds, troupe_bytes_of("note")));
}

static size_t count_listed_kinds(void)
{
    struct troupe_bytes packed = ask_node(0, "kinds").payload;
    Troupe__Rpc__Kinds *all = troupe__rpc__kinds__unpack(NULL, packed.len, packed.data);
    size_t n = all->n_kinds;
    troupe__rpc__kinds__free_unpacked(all, NULL);
    return n;
}

static void a_forgotten_kind_leaves_the_cached_listing_at_once(void **unused)
{
    (void)unused;
    retire_all_kinds(1);
    assert_int_equal(count_listed_kinds(), 2);
    assert_int_equal(forget(0, "note"), TROUPE_OK);
    assert_int_equal(count_listed_kinds(), 1);
}

static void forgetting_with_an_outdated_list_fails_and_can_be_retried(void **unused)
{
    (void)unused;
    retire_all_kinds(2);
    assert_int_equal(forget(0, "note"), TROUPE_OK);
    assert_int_equal(forget(1, "bag"), TROUPE_UNAVAILABLE);
    testcluster_run(&t, 20);
    assert_int_equal(forget(1, "bag"), TROUPE_OK);
    assert_string_equal(held_by(1), "");
}

static uint32_t claims_of_n1;

static void fail_claims_of_n1(struct testcluster *tc, uint32_t n,
                              const struct store_request *request, struct testcluster_fate *fate)
{
    (void)tc;
    if (n == 1 && request->op == STORE_OWNERS && claims_of_n1 > 0) /* else it learns the owner */
        *fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EOUTCOME};
    if (n != 1 || request->op != STORE_CLAIM)
        return;
    claims_of_n1++;
    *fate = (struct testcluster_fate){
        .lost = true, .error = TROUPE_EOUTCOME, .back_ns = 2000 * TESTCLUSTER_MS};
}

static bool n1_has_claimed(struct testcluster *tc, uint32_t n)
{
    (void)tc;
    (void)n;
    return claims_of_n1 > 0;
}

/* A node that lacks a kind claims only while no other node has the kind. */
static void a_failed_claim_is_not_repeated_by_a_node_that_lacks_a_kind(void **unused)
{
    (void)unused;
    start(0, v1, 2);
    assert_true(testcluster_until(&t, has_all, 0, 10000));
    start(1, few, 1);
    assert_true(testcluster_until(&t, serves, 1, 10000));
    t.on_store = fail_claims_of_n1;
    stop(0);
    assert_true(testcluster_until(&t, n1_has_claimed, 1, 20000));
    start(0, v1, 2);
    testcluster_run(&t, 10000);
    assert_true(has_all(&t, 0));
    assert_int_equal(claims_of_n1, 1);
}

/* Of two nodes each lacks a kind that has opened. One of them serves what it has. */
static void nodes_that_lack_different_kinds_go_on(void **unused)
{
    (void)unused;
    start(0, v1, 2);
    assert_true(testcluster_until(&t, has_all, 0, 10000));
    testcluster_run(&t, 1500);
    assert_int_equal(put(0, "x", "set", 7), TROUPE_OK);
    assert_int_equal(put_in_bag(0, 1), TROUPE_OK);
    stop(0);
    start(0, few, 1);
    start(1, others, 1);
    assert_true(testcluster_until(&t, has_all, 1, 10000)); /* notes have opened first */
    testcluster_run(&t, 3000);
    for (uint32_t n = 0; n < 2; n++) {
        assert_note(n, "x", 7, 0);
        struct testcluster_answer a = call_bag(n, 1, "list", 0, 5000);
        assert_int_equal(a.status, TROUPE_UNAVAILABLE);
        assert_non_null(strstr(a.message, "start every node with all kinds"));
    }
}

/* A kind fails on one node for a while, then on the other one, too. */
static void a_kind_may_fail_on_a_running_node(void **unused)
{
    (void)unused;
    char id[16];
    struct kinds *kinds[2];
    for (uint32_t n = 0; n < 2; n++)
        start(n, v1, 2);
    for (uint32_t n = 0; n < 2; n++) {
        assert_true(testcluster_until(&t, has_half, n, 20000));
        kinds[n] = &t.nodes[n].rt->kinds;
    }
    for (int i = 0; i < 50; i++) {
        snprintf(id, sizeof id, "n%d", i);
        assert_int_equal(put(0, id, "set", (uint64_t)i), TROUPE_OK);
    }
    kinds_serve(kinds[0], &kinds[0]->all[0], false);
    for (int i = 0; i < 50; i++) { /* they wait for their partition to move */
        snprintf(id, sizeof id, "n%d", i);
        assert_note((uint32_t)i % 2, id, (uint64_t)i, 0);
    }
    assert_true(testcluster_until(&t, has_all, 1, 20000));
    kinds_serve(kinds[1], &kinds[1]->all[0], false);
    assert_true(testcluster_until(&t, has_half, 0, 20000));
    for (uint32_t n = 0; n < 2; n++) {
        assert_int_equal(look(n, "n1").status, TROUPE_UNAVAILABLE);
        assert_int_equal(put_in_bag(n, n), TROUPE_OK);
    }
    for (uint32_t n = 0; n < 2; n++)
        kinds_serve(kinds[n], &kinds[n]->all[0], true);
    testcluster_run(&t, 3000);
    for (int i = 0; i < 50; i++) {
        snprintf(id, sizeof id, "n%d", i);
        assert_note((uint32_t)i % 2, id, (uint64_t)i, 0);
    }
}

/* A kind that is new opens when the last node has it. */
static void a_new_kind_opens_when_all_have_it(void **unused)
{
    (void)unused;
    start(0, few, 1);
    start(1, few, 1);
    assert_true(testcluster_until(&t, has_some, 0, 10000) &&
                testcluster_until(&t, has_some, 1, 10000));
    stop(0);
    start(0, v1, 2);
    assert_true(testcluster_until(&t, has_some, 0, 10000));
    testcluster_run(&t, 1500);
    for (uint32_t n = 0; n < 2; n++) {
        struct read r = look(n, "x");
        assert_int_equal(r.status, TROUPE_UNAVAILABLE);
        assert_non_null(strstr(r.why, "Missing on: n1"));
    }
    stop(1);
    start(1, v1, 2);
    assert_int_equal(put(1, "x", "set", 7), TROUPE_OK);
    assert_note(0, "x", 7, 0);
}

/* Nodes that begin at once open their kinds without ado. */
static void equal_nodes_start_at_once(void **unused)
{
    (void)unused;
    start(0, v1, 2);
    uint64_t begun = t.now.mono_ns;
    assert_int_equal(put(0, "x", "set", 7), TROUPE_OK);
    assert_true(t.now.mono_ns - begun < 250 * TESTCLUSTER_MS);
    for (uint32_t n = 1; n < 4; n++)
        start(n, v1, 2);
    for (uint32_t n = 1; n < 4; n++)
        assert_int_equal(put(n, "x", "set", 7), TROUPE_OK);
    assert_true(t.now.mono_ns - begun < 2500 * TESTCLUSTER_MS);
}

static void call_names(const char *own, size_t own_len, size_t kind_n, size_t id_n, size_t method_n,
                       uint8_t with)
{
    static uint8_t name[400];
    memset(name, with, sizeof name);
    struct rpc_call call = {
        .kind = kind_n == 0 ? troupe_bytes(own, own_len) : troupe_bytes(name, kind_n - 1),
        .id = troupe_bytes(name, id_n),
        .method = troupe_bytes(name, method_n),
    };
    struct testcluster_peer *p = testcluster_begin(&t, 0, &call, 1, 50);
    for (uint32_t ms = 0; ms < 500 && testcluster_answered(p) == NULL; ms += 10)
        testcluster_run(&t, 10);
    assert_non_null(testcluster_answered(p));
    assert_int_not_equal(testcluster_answered(p)->results[0].status, TROUPE_OK);
    testcluster_end(p);
}

/* Whoever writes the protocol by hand writes names of any length, of any bytes, and of kinds that
 * there are and are not. Each is answered, on both ports, before and after kinds are known. */
static void names_of_any_length_are_answered(void **state)
{
    (void)state;
    static const size_t lengths[] = {0, 1, 62, 63, 64, 65, 127, 128, 254, 255, 256, 257, 300};
    static const uint8_t bytes[] = {'x', '$', 0, 0xFF};
    enum { LENGTHS = sizeof lengths / sizeof lengths[0] };
    start(0, v1, 2);
    testcluster_run(&t, 2000);
    start(1, v1, 2);
    testcluster_run(&t, 2000);
    for (uint32_t as_node = 0; as_node < 2; as_node++) {
        t.as_node = as_node != 0;
        for (size_t b = 0; b < sizeof bytes; b++) {
            for (size_t k = 0; k < LENGTHS; k++) {
                for (size_t i = 0; i < LENGTHS; i++)
                    call_names("note", 4, lengths[k] + 1, lengths[i], 1, bytes[b]);
                call_names("note", 4, 0, 1, lengths[k], bytes[b]);
                call_names("note", 4, lengths[k] + 1, 1, lengths[k], bytes[b]);
                call_names("$node", 5, 0, lengths[k], lengths[k], bytes[b]);
                call_names("$peer", 5, 0, lengths[k], lengths[k], bytes[b]);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(newer_state_is_left_alone),
        SCENARIO(a_rolling_upgrade_loses_nothing),
        SCENARIO(a_new_form_waits_for_the_old_nodes),
        SCENARIO(a_forgotten_kind_hides_nothing),
        SCENARIO(a_late_renewal_does_not_restore_a_forgotten_kind),
        SCENARIO(forgetting_with_an_unknown_outcome_fails_and_keeps_the_list),
        SCENARIO(a_kind_is_forgotten_after_the_call_has_timed_out),
        SCENARIO(a_forgotten_kind_leaves_the_cached_listing_at_once),
        SCENARIO(forgetting_with_an_outdated_list_fails_and_can_be_retried),
        SCENARIO(a_failed_claim_is_not_repeated_by_a_node_that_lacks_a_kind),
        SCENARIO(nodes_that_lack_different_kinds_go_on),
        SCENARIO(a_kind_may_fail_on_a_running_node),
        SCENARIO(a_new_kind_opens_when_all_have_it),
        SCENARIO(equal_nodes_start_at_once),
        SCENARIO(names_of_any_length_are_answered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
