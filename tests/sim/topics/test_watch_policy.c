/* Watches of a kind with a policy, and views that notify. Node 1 owns the club. */
#include "node/runtime/runtime_impl.h"
#include "node/topics/topics_impl.h"
#include "tests/sim/fixtures/topic_scenarios.h"
#include "tests/sim/topics/clubs.h"

enum { FOLLOWER, OWNER, TABS = 4 };

#define TASK "{\"$task\":{}}"

static char id[16], topic[32];
static struct troupe_kind code[2]; /* of each node */
static uint32_t node;              /* where the watchers of a case are */
static size_t tabs_n;
static struct tab {
    struct watcher w;
    struct troupe_caller user;
} tabs[TABS];

static struct troupe_caller user(const char *name)
{
    return (struct troupe_caller){
        .name = name, .proof = TROUPE_PROOF_JWT, .claims = "{}", .through = ""};
}

/* Lets time pass. The tabs poll until they are refused. */
static void pass(uint32_t ms)
{
    for (uint32_t i = 0; i < ms; i += 5) {
        for (struct tab *tab = tabs; tab < tabs + tabs_n; tab++) {
            watch_read(&tab->w);
            t.caller = tab->user.name == NULL ? NULL : &tab->user;
            if (tab->w.poll == NULL && tab->w.status == TROUPE_OK)
                watch_begin(&tab->w, node, 30000);
        }
        t.caller = NULL;
        testcluster_run(&t, 5);
    }
}

static struct watcher *open_tab(const char *name)
{
    tabs[tabs_n] = (struct tab){watcher_of(topic), user(name)};
    return &tabs[tabs_n++].w;
}

static void call(const char *method, const char *text)
{
    assert_int_equal(
        testcluster_call(&t, OWNER, "club", id, method, troupe_bytes_of(text), 0, 5000).status,
        TROUPE_OK);
}

/* Changes the owner's code in place, as a worker's reload does. */
static void set_policy(const struct troupe_policy *policy)
{
    struct kind *k = kinds_named(&t.nodes[OWNER].rt->kinds, troupe_bytes_of("club"));
    code[OWNER].policy = policy;
    k->def = &code[OWNER];
    k->is_protected = policy != NULL;
}

static void start(bool has_policy)
{
    static const struct troupe_kind *const kinds[] = {&code[0], &code[1]};
    int i = 0;
    clubs = (struct clubs){0};
    tabs_n = 0;
    testcluster_open(&t, kinds, 1);
    for (uint32_t n = 0; n < 2; n++) {
        code[n] = club_kind;
        code[n].policy = has_policy ? club_kind.policy : NULL;
        t.nodes[n].kinds = &kinds[n];
        t.nodes[n].kinds_n = 1;
    }
    start_calm(2);
    testcluster_run(&t, 30000); /* lists of watchers are complete by then */
    do
        snprintf(id, sizeof id, "%d", i++);
    while (
        !ownership_is_owned(t.nodes[OWNER].rt->topics.ownership, entity_partition_id("club", id)));
    snprintf(topic, sizeof topic, "club:%s", id);
    call("admit", "ab");
    call("show", "v");
}

static struct topic *topic_on(uint32_t n)
{
    struct troupe_bytes name = troupe_bytes_of(topic);
    return topic__find(&t.nodes[n].rt->topics, name, name_topic_hash(name));
}

static enum troupe_status call_as(const char *name, const char *kind, const char *entity,
                                  const char *method, struct troupe_bytes payload)
{
    const struct troupe_caller caller = user(name);
    t.caller = &caller;
    enum troupe_status status =
        testcluster_call(&t, node, kind, entity, method, payload, 0, 5000).status;
    t.caller = NULL;
    return status;
}

static enum troupe_status read_copy(const char *name)
{
    return call_as(name, "club", id, "$view", troupe_bytes_of("\x08\x90\x4e")); /* up to 10 s old */
}

/* ---- policies ---- */

static void assert_strangers_get_nothing(void)
{
    assert_int_equal(read_copy("x"), TROUPE_PERMISSION_DENIED);
    const struct watcher *x = open_tab("x"), *nobody = open_tab(NULL);
    pass(500);
    assert_int_equal(x->status, TROUPE_PERMISSION_DENIED);
    assert_int_equal(nobody->status, TROUPE_UNAUTHENTICATED);
    assert_string_equal(x->seen, "");
    assert_false(clubs.was_present['x']);
    assert_null(topic_on(OWNER)->view);
    assert_int_equal(call_as("a", "$topic", topic, "publish", troupe_bytes_of("\n\1x")),
                     TROUPE_PERMISSION_DENIED);
}

static void a_stranger_gets_nothing_until_admitted(void **state)
{
    start(true);
    assert_strangers_get_nothing();
    call("admit", "x");
    const struct watcher *x = open_tab("x");
    pass(100);
    assert_string_equal(x->seen, "![v]");
}

static void a_new_entity_does_not_replay_the_events_of_a_deleted_one(void **state)
{
    start(true);
    const struct watcher *a = open_tab("a");
    pass(100);
    const struct watcher earlier = *a;
    call("say", "secret");
    call("close", "");
    pass(100);
    assert_non_null(strstr(a->seen, "secret"));
    const struct troupe_caller self = user(id);
    t.caller = &self;
    call("admit", "x");
    t.caller = NULL;
    struct watcher *x = open_tab("x");
    memcpy(x->token, earlier.token, sizeof x->token);
    pass(100);
    assert_string_equal(x->seen, "!");
}

static void a_new_watcher_does_not_reach_a_deleted_entity(void **state)
{
    start(true);
    pass(30000); /* the lists of watchers are no longer partial */
    call("close", "");
    const struct watcher *p = open_tab("p");
    pass(1000);
    assert_int_equal(p->status, TROUPE_OK);
    assert_false(clubs.was_present['p']);
}

static void the_owners_policy_counts(void **state)
{
    start(false);
    set_policy(club_kind.policy);
    assert_strangers_get_nothing();
}

static void revocation_ends_a_quiet_watch_and_its_presence(void **state)
{
    start(true);
    const struct watcher *a = open_tab("a"), *b = open_tab("b");
    pass(5000);
    unsigned roles_n = clubs.roles_n;
    pass(10000);
    assert_int_equal(clubs.roles_n, roles_n);
    assert_string_equal(clubs.present, "ab");
    call("admit", "b");
    pass(5000);
    assert_int_equal(a->status, TROUPE_PERMISSION_DENIED);
    assert_string_equal(clubs.present, "b");
    call("say", "1");
    pass(50);
    assert_string_equal(b->seen, "![v]1");
}

static void a_new_policy_reaches_open_watches(void **state)
{
    start(false);
    const struct watcher *a = open_tab("a"), *x = open_tab("x");
    pass(1000);
    assert_false(access_is_used(&t.nodes[node].rt->access));
    set_policy(club_kind.policy);
    pass(500);
    assert_int_equal(x->status, TROUPE_PERMISSION_DENIED);
    assert_int_equal(a->status, TROUPE_OK);
    set_policy(NULL);
    pass(200);
    assert_false(topic_on(node)->is_marked || topic_on(node)->has_policy);
}

static void a_busy_topic_does_not_hide_a_denial(void **state)
{
    Troupe__Rpc__Watch club = TROUPE__RPC__WATCH__INIT, busy = club, *watches[] = {&busy, &club};
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    uint8_t packed[128];
    char busy_topic[] = "busy"; /* without a token, it always has news */
    start(true);
    club.topic = topic;
    busy.topic = busy_topic;
    request.watches = watches;
    request.n_watches = 2;
    request.wait_ms = 1;
    t.answer_ns = 20 * TESTCLUSTER_MS;
    struct troupe_bytes poll = {packed, troupe__rpc__poll_request__pack(&request, packed)};
    for (int i = 0; i < 3; i++) {
        call_as("x", "$topic", "self", "poll", poll);
        pass(100);
    }
    assert_int_equal(call_as("x", "$topic", "self", "poll", poll), TROUPE_PERMISSION_DENIED);
}

static void emit(void)
{
    struct calls *calls = &t.nodes[OWNER].rt->calls;
    struct troupe_bytes name = troupe_bytes_of(topic);
    calls_post(calls,
               &letter_new(calls, MESSAGE_CAST, KIND_TOPIC, TOPIC_PUBLISH, name_topic_hash(name),
                           name, troupe_bytes_of(TASK), troupe_bytes(NULL, 0))
                    ->m);
    testcluster_wake(&t, OWNER);
}

static void task_events_need_their_own_right(void **state)
{
    start(true);
    const struct watcher *a = open_tab("a"), *b = open_tab("b");
    pass(100);
    emit();
    call("say", "1");
    emit();
    pass(100);
    assert_string_equal(a->seen, "![v]1");
    assert_string_equal(b->seen, "![v]" TASK "1" TASK);
    assert_string_equal(a->token, b->token);
    assert_int_equal(a->missed, 0);
}

static void a_watch_pauses_while_roles_are_unknown(void **state)
{
    start(true);
    const struct watcher *a = open_tab("a");
    pass(100);
    struct watcher *p = open_tab("p");
    memcpy(p->token, a->token, sizeof p->token);
    clubs.is_parent_broken = true;
    call("say", "1");
    pass(3000);
    assert_string_equal(p->seen, "");
    assert_string_equal(clubs.present, "a");
    clubs.is_parent_broken = false;
    pass(10000);
    assert_string_equal(p->seen, "1");
    assert_string_equal(clubs.present, "ap");
}

static void the_owners_policy_covers_a_copied_view(void **state)
{
    start(false);
    set_policy(club_kind.policy);
    for (int i = 0; i < 4; i++, pass(700))
        assert_int_equal(read_copy("a"), TROUPE_OK);
    assert_int_equal(read_copy("x"), TROUPE_PERMISSION_DENIED);
}

static void a_copied_view_is_checked(void **state)
{
    start(true);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(read_copy("a"), TROUPE_OK);
        pass(700);
    }
    uint64_t before_ns = t.now.mono_ns;
    assert_int_equal(read_copy("a"), TROUPE_OK);
    assert_true(t.now.mono_ns - before_ns < 2 * TESTCLUSTER_LATENCY_NS);
    assert_int_equal(read_copy("x"), TROUPE_PERMISSION_DENIED);
    call("admit", "b");
    pass(5000);
    assert_int_equal(read_copy("a"), TROUPE_PERMISSION_DENIED);
}

/* ---- views that notify ---- */

static void changed_views_follow_their_events(void **state)
{
    static const char *const steps[][2] = {
        {"show", "w"}, {"show", "w"}, {"both", "1"}, {"say", "2"}, {"close", ""}};
    start(false);
    struct watcher *a = open_tab("a"), *b = open_tab("b"), *latest = open_tab("c");
    a->views = latest->views = true;
    latest->lag = TROUPE__RPC__LAG__LATEST;
    pass(100);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        call(steps[i][0], steps[i][1]);
        pass(80);
    }
    assert_string_equal(a->seen, "![v]<w>1<1>2<>");
    assert_string_equal(latest->seen, "!<v><w>1<1>2<>");
    assert_string_equal(b->seen, "![v]12");
}

static void changed_views_are_merged(void **state)
{
    start(true);
    struct watcher *a = open_tab("a");
    a->views = true;
    pass(100);
    for (char text[] = "1"; text[0] <= '4'; text[0]++) {
        call("both", text);
        pass(5);
    }
    pass(10);
    assert_string_equal(a->seen, "![v]1<1>234");
    pass(40);
    assert_string_equal(a->seen, "![v]1<1>234<4>");
}

static int at_follower(void **state)
{
    node = FOLLOWER;
    return 0;
}

static int at_owner(void **state)
{
    node = OWNER;
    return 0;
}

#define AT(where, name)                                                                            \
    ((struct CMUnitTest){#where ": " #name, name, at_##where, close_scenario, NULL})
#define AT_BOTH(name) AT(follower, name), AT(owner, name)

int main(void)
{
    const struct CMUnitTest tests[] = {
        AT_BOTH(a_stranger_gets_nothing_until_admitted),
        AT_BOTH(a_new_entity_does_not_replay_the_events_of_a_deleted_one),
        AT_BOTH(a_new_watcher_does_not_reach_a_deleted_entity),
        AT(follower, the_owners_policy_counts),
        AT_BOTH(revocation_ends_a_quiet_watch_and_its_presence),
        AT_BOTH(a_new_policy_reaches_open_watches),
        AT_BOTH(a_busy_topic_does_not_hide_a_denial),
        AT_BOTH(task_events_need_their_own_right),
        AT(follower, a_watch_pauses_while_roles_are_unknown),
        AT(follower, the_owners_policy_covers_a_copied_view),
        AT(follower, a_copied_view_is_checked),
        AT_BOTH(changed_views_follow_their_events),
        AT_BOTH(changed_views_are_merged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
