/* The kinds of a node, and how they open, by the rows of other nodes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/kinds/index_registry.h"
#include "node/kinds/kinds.h"
#include "tests/unit/node/node_parts.h"

/* ---- kinds, none of which ever runs ---- */

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    return -1;
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    return TROUPE_CRASH;
}

static enum troupe_outcome handle(struct troupe_ctx *ctx, void *state, const void *request)
{
    return TROUPE_CRASH;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    return -1;
}

static int save_as(struct troupe_ctx *ctx, const void *state, uint32_t version,
                   struct troupe_buffer *out)
{
    return -1;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
}

#define CALLBACKS .start = start, .call = call, .save = save, .stop = stop

/* What comes behind a name in memory is none of it. */
static const char book[] = "book\0later";
static const struct troupe_method methods[] = {{.name = book}, {.name = "booked"}};
/* Writes versions 1 and 2. */
static const struct troupe_kind venue = {.name = "venue",
                                         .methods = methods,
                                         .methods_n = 2,
                                         .state_version = 2,
                                         .save_as = save_as,
                                         .save_as_oldest = 1,
                                         CALLBACKS};
static const struct troupe_kind user = {.name = "user", CALLBACKS};

/* ---- one node, and what the store tells it ---- */

/* What kinds_init says of kinds that cannot be. */
static char refusal[STORE_ERRMSG_BYTES];

static int open_kinds(struct node_parts *p, const struct troupe_kind *const *all, size_t n)
{
    refusal[0] = '\0';
    node_parts_open_lower(p);
    lease_ask(&p->lease, p->fx.now.mono_ns, p->fx.now.wall_ms);
    lease_grant(&p->lease, p->fx.now.mono_ns, p->fx.now.wall_ms);
    p->self.config.kinds = all;
    p->self.config.kinds_n = n;
    int rc = kinds_init(&p->kinds, &p->self.config, refusal);
    assert_int_equal(rc != 0, refusal[0] != '\0');
    kinds_registered(&p->kinds);
    return rc;
}

static void open_venue(struct node_parts *p)
{
    static const struct troupe_kind *const all[] = {&venue};
    assert_int_equal(open_kinds(p, all, 1), 0);
}

/* A renewal comes back: what is open, and the row of node-2; kinds NULL: there is no node-2. */
static void renewed(struct node_parts *p, const char *open, const char *kinds, uint64_t renew_seq)
{
    struct store_node other = {
        .name = "node-2", .generation = 5, .kinds = kinds, .renew_seq = renew_seq};
    struct store_renew renew = {
        .kinds_open = open, .others = &other, .others_n = kinds == NULL ? 0 : 1};
    kinds_renewed(&p->kinds, &renew);
}

/* The node wants the store to remember this, and the store does. */
static void expect_opening(struct node_parts *p, const char *was, const char *is)
{
    struct store_request *request = node_parts_asked_once(p, STORE_KINDS);
    assert_string_equal(request->u.kinds.was, was);
    assert_string_equal(request->u.kinds.is, is);
    assert_true(kinds_is_out(&p->kinds));
    request->u.kinds.done = true;
    node_parts_answer(p, request, 0);
    assert_false(kinds_is_out(&p->kinds));
}

/* ---- the kinds of this node ---- */

static void kinds_that_cannot_be_are_refused(void **state)
{
    (void)state;
    static const struct troupe_kind nameless = {CALLBACKS}, system = {.name = "$node", CALLBACKS},
                                    idle = {.name = "idle", .start = start},
                                    odd = {.name = "odd", .save_as_oldest = 1, CALLBACKS};
    static const struct troupe_method twice[] = {{.name = "book"}, {.name = "book"}};
    static const struct troupe_method blind[] = {{.name = "book", .handle = handle}};
    static const struct troupe_kind
        twin = {.name = "twin", .methods = twice, .methods_n = 2, CALLBACKS},
        unread = {.name = "unread", .methods = blind, .methods_n = 1, CALLBACKS},
        mute = {.name = "mute",
                .methods = methods,
                .methods_n = 1,
                .start = start,
                .save = save,
                .stop = stop},
        vague = {.name = "vague", .state_is_message = true},
        countless = {.name = "countless", .methods = methods, CALLBACKS};
    const struct troupe_kind *const bad[][2] = {
        {&user, &nameless}, {&user, &system}, {&user, &idle}, {&user, &odd},   {&user, &user},
        {&user, &twin},     {&user, &unread}, {&user, &mute}, {&user, &vague}, {&user, &countless}};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        struct node_parts p;
        assert_int_equal(open_kinds(&p, bad[i], 2), TROUPE_EINVAL);
        if (bad[i][1] == &twin)
            assert_string_equal(refusal,
                                "kind 'twin': method 2, 'book': another method has the same name");
        node_parts_close(&p);
    }
}

static void kinds_and_methods_are_found_by_name(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    const struct kind *k = kinds_named(&p.kinds, troupe_bytes_of("venue"));
    assert_ptr_equal(k, &p.kinds.all[0]);
    assert_null(kinds_named(&p.kinds, troupe_bytes_of("venu")));
    assert_int_equal(k->options.mailbox_max, 65535); /* by default */
    assert_int_equal(kind_method(k, troupe_bytes_of("book")), 0);
    assert_int_equal(kind_method(k, troupe_bytes_of("booked")), 1);
    assert_int_equal(kind_method(k, troupe_bytes_of("boo")), -1);
    assert_int_equal(kind_method(k, troupe_bytes(book, 4)), 0);
    for (size_t len = 5; len <= sizeof book; len++)
        assert_int_equal(kind_method(k, troupe_bytes(book, len)), -1);
    assert_int_equal(kind_method(k, troupe_bytes_of("$get")), METHOD_GET);
    assert_int_equal(kind_method(k, troupe_bytes_of("$import")), METHOD_IMPORT);
    assert_int_equal(kind_method(k, troupe_bytes_of("$keeper")), METHOD_KEEPER);
    assert_int_equal(kind_method(k, troupe_bytes_of("$plans")), METHOD_PLANS);
    assert_int_equal(kind_method(k, troupe_bytes_of("$purge")), METHOD_PURGE);
    assert_int_equal(kind_method(k, troupe_bytes_of("$view")), METHOD_VIEW);
    assert_int_equal(kind_method(k, troupe_bytes_of("")), -1);
    assert_string_equal(kind_method_name(k, METHOD_LATER), "$later");
    assert_int_equal(kind_method(k, troupe_bytes_of("$later")), -1); /* clients cannot call it */
    node_parts_close(&p);
}

static void lists_skip_what_makes_no_sense(void **state)
{
    (void)state;
    const char *list = "venue:2,,:3,user,user:x,user:99999999999,user:7", *at = list;
    struct troupe_bytes name;
    uint32_t version;
    assert_true(kinds_next(&at, &name, &version));
    assert_true(troupe_bytes_equal(name, troupe_bytes_of("venue")) && version == 2);
    assert_true(kinds_next(&at, &name, &version));
    assert_true(troupe_bytes_equal(name, troupe_bytes_of("user")) && version == 7);
    assert_false(kinds_next(&at, &name, &version));
    assert_true(kinds_find(list, troupe_bytes_of("user"), &version) && version == 7);
    assert_false(kinds_find(list, troupe_bytes_of("use"), &version));
    struct arena arena;
    arena_init(&arena, 0, 0);
    assert_string_equal(kinds_without("a:1,b:2,c:3", troupe_bytes_of("b"), &arena), "a:1,c:3");
    arena_close(&arena);
}

/* ---- opening ---- */

static void a_node_tells_its_kinds_until_a_renewal_took_them(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    assert_string_equal(kinds_to_tell(&p.kinds), "1;,venue:2");
    renewed(&p, "venue:2", NULL, 0);
    assert_null(kinds_to_tell(&p.kinds));
    p.self.generation = 2;
    kinds_registered(&p.kinds);
    assert_string_equal(kinds_to_tell(&p.kinds), "2;,venue:2");
    node_parts_close(&p);
}

/* A failed renewal may reach the store at any later time, with its old list. */
static void a_node_repeats_its_kinds_after_a_failed_renewal(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    for (int attempt = 0; attempt < 2; attempt++) /* the first fails */
        assert_string_equal(kinds_to_tell(&p.kinds), "1;,venue:2");
    renewed(&p, "venue:2", NULL, 0);
    kinds_serve(&p.kinds, &p.kinds.all[0], false);
    for (int renewal = 0; renewal < 3; renewal++) {
        const char *list = kinds_to_tell(&p.kinds);
        assert_non_null(list);
        assert_string_equal(list, "1;");
        renewed(&p, "venue:2", NULL, 0);
    }
    p.self.generation = 2; /* the store refuses renewals of an earlier generation */
    kinds_registered(&p.kinds);
    assert_non_null(kinds_to_tell(&p.kinds));
    renewed(&p, "venue:2", NULL, 0);
    assert_null(kinds_to_tell(&p.kinds));
    node_parts_close(&p);
}

static void a_kind_opens_when_every_node_has_it(void **state)
{
    (void)state;
    struct node_parts p;
    char lacking[64];
    open_venue(&p);
    assert_false(kinds_are_known(&p.kinds));
    renewed(&p, "", "5;user:1", 1);
    assert_true(kinds_are_known(&p.kinds) && kinds_are_settled(&p.kinds));
    assert_false(p.kinds.all[0].open || p.kinds.all[0].opening);
    kinds_list_lacking(&p.kinds, troupe_bytes_of("venue"), lacking, sizeof lacking);
    assert_string_equal(lacking, "node-2");
    assert_int_equal(node_parts_take_logged(&p, "a kind is not open"), 1);
    assert_null(effects_take_store(&p.fx));
    renewed(&p, "", "5;user:1,venue:1", 2);
    expect_opening(&p, "", "$bound_keys:0,venue:1");
    assert_true(p.kinds.all[0].open);
    assert_int_equal(p.kinds.all[0].write_version, 1); /* which node-2 can read */
    assert_true(calls_retry_is_due(&p.calls));
    renewed(&p, "venue:1", "5;user:1,venue:3", 3);
    expect_opening(&p, "venue:1", "venue:2");
    assert_int_equal(p.kinds.all[0].write_version, 2);
    node_parts_close(&p);
}

static void a_row_that_does_not_tell_yet_holds_up(void **state)
{
    (void)state;
    static const struct troupe_kind *const all[] = {&user};
    struct node_parts p;
    assert_int_equal(open_kinds(&p, all, 1), 0);
    renewed(&p, "", "4;user:0", 7); /* of an earlier run: that is not what this one has */
    assert_true(p.kinds.all[0].opening);
    assert_false(kinds_are_settled(&p.kinds));
    assert_true(kinds_may_have_somebody(&p.kinds));
    renewed(&p, "", "4;user:0", 7);
    assert_null(effects_take_store(&p.fx));
    renewed(&p, "", "4;user:0", 8);
    assert_null(effects_take_store(&p.fx));
    renewed(&p, "", "5;,user:0", 9);
    expect_opening(&p, "", "$bound_keys:0,user:0");
    assert_true(kinds_are_settled(&p.kinds) && p.kinds.all[0].open);
    node_parts_close(&p);
}

/* The store remembers something else by now: the lease is renewed at once, which tells what. */
static void who_is_too_late_looks_again(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    kinds_to_tell(&p.kinds);
    renewed(&p, "", NULL, 0);
    struct store_request *request = node_parts_asked_once(&p, STORE_KINDS);
    assert_false(lease_renewal_is_due(&p.lease, p.fx.now.mono_ns));
    node_parts_answer(&p, request, 0);
    assert_false(p.kinds.all[0].open);
    assert_true(lease_renewal_is_due(&p.lease, p.fx.now.mono_ns));
    node_parts_close(&p);
}

static void a_late_renewal_does_not_undo_a_change_of_the_list(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    kinds_to_tell(&p.kinds);
    renewed(&p, "", NULL, 0);
    kinds_to_tell(&p.kinds);
    expect_opening(&p, "", "$bound_keys:0,venue:2");
    renewed(&p, "", NULL, 0);
    assert_true(p.kinds.all[0].open);
    assert_true(lease_renewal_is_due(&p.lease, p.fx.now.mono_ns));

    kinds_to_tell(&p.kinds); /* this renewal is newer, so the store has really lost the change */
    renewed(&p, "", NULL, 0);
    assert_false(p.kinds.all[0].open);
    node_parts_close(&p);
}

/* Calls wait for `told`, and only an accepted renewal releases the earlier ones. */
static void a_late_renewal_does_not_count_as_telling(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "", NULL, 0);
    assert_non_null(kinds_to_tell(&p.kinds));
    expect_opening(&p, "", "$bound_keys:0,venue:2");
    renewed(&p, "", NULL, 0);
    assert_false(kinds_opened(&p.kinds)->told);
    assert_non_null(kinds_to_tell(&p.kinds));
    renewed(&p, "venue:2", NULL, 0);
    assert_true(kinds_opened(&p.kinds)->told);
    node_parts_close(&p);
}

static void a_renewal_after_a_failover_can_undo_a_change_of_the_list(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "", NULL, 0);
    kinds_to_tell(&p.kinds);
    expect_opening(&p, "", "$bound_keys:0,venue:2");
    p.self.timeline_ns = p.fx.now.mono_ns;
    renewed(&p, "", NULL, 0);
    assert_false(p.kinds.all[0].open);
    node_parts_close(&p);
}

static void another_nodes_later_change_is_kept_in_any_order_of_replies(void **state)
{
    (void)state;
    for (int renewal_first = 0; renewal_first < 2; renewal_first++) {
        struct node_parts p;
        open_venue(&p);
        renewed(&p, "", NULL, 0);
        kinds_to_tell(&p.kinds);
        if (renewal_first)
            renewed(&p, "venue:2,user:1", NULL, 0);
        expect_opening(&p, "", "$bound_keys:0,venue:2");
        if (!renewal_first)
            renewed(&p, "venue:2,user:1", NULL, 0);
        assert_string_equal(kinds_opened(&p.kinds)->open, "venue:2,user:1");
        node_parts_close(&p);
    }
}

static void a_late_renewal_does_not_undo_any_of_several_changes(void **state)
{
    (void)state;
    enum { CHANGES = KINDS_REPLACED_MAX + 2 };
    char lists[CHANGES + 1][32];
    for (int i = 0; i <= CHANGES; i++)
        snprintf(lists[i], sizeof lists[i], "venue:2,user:%d", i);
    for (int late = 0; late < KINDS_REPLACED_MAX; late++) {
        struct node_parts p;
        open_venue(&p);
        renewed(&p, lists[0], NULL, 0);
        kinds_to_tell(&p.kinds);
        for (int i = 0; i < CHANGES; i++) {
            struct store_kinds change = {.was = lists[i], .is = lists[i + 1], .done = true};
            kinds_note_change(&p.kinds, &change);
        }
        assert_int_equal(kinds_opened(&p.kinds)->replaced_n, KINDS_REPLACED_MAX);
        renewed(&p, lists[late], NULL, 0);
        assert_string_equal(kinds_opened(&p.kinds)->open, lists[CHANGES]);
        node_parts_close(&p);
    }
}

/* A reply from a former primary has both `done` and an error. */
static void a_failed_change_opens_nothing(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "", NULL, 0);
    struct store_request *request = node_parts_asked_once(&p, STORE_KINDS);
    request->u.kinds.done = true;
    node_parts_answer(&p, request, TROUPE_EOUTCOME);
    assert_false(p.kinds.all[0].open);
    node_parts_close(&p);
}

static void an_answer_for_an_earlier_run_opens_nothing(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "", NULL, 0);
    struct store_request *request = node_parts_asked_once(&p, STORE_KINDS);
    p.self.generation++; /* the node was evicted, and has registered anew */
    kinds_registered(&p.kinds);
    request->u.kinds.done = true;
    node_parts_answer(&p, request, 0);
    assert_false(p.kinds.all[0].open);
    node_parts_close(&p);
}

static void a_call_for_a_closed_kind_has_the_rows_read_again(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "", "5;user:1", 1);
    assert_false(kinds_look_for_news(&p.kinds)); /* they have just been read */
    node_parts_pass(&p, 100);
    assert_true(kinds_look_for_news(&p.kinds));
    assert_true(lease_renewal_is_due(&p.lease, p.fx.now.mono_ns));
    calls_begin_retry(&p.calls);
    renewed(&p, "", "5;user:1", 2);
    assert_true(calls_retry_is_due(&p.calls)); /* the call learns that nothing has changed */
    node_parts_close(&p);
}

/* ---- lacks ---- */

static void a_node_that_lacks_an_open_kind_says_so(void **state)
{
    (void)state;
    struct node_parts p;
    char why[KINDS_WHY_BYTES];
    open_venue(&p);
    renewed(&p, "venue:2,user:1", "5;venue:2,user:1", 1);
    assert_true(kinds_lacks(&p.kinds));
    assert_string_equal(kinds_why(&p.kinds), "it does not have kind user");
    assert_string_equal(kinds_holder(&p.kinds, troupe_bytes_of("user")), "node-2");
    assert_false(kinds_refuses(&p.kinds, troupe_bytes_of("user"), why)); /* node-2 runs them */
    assert_int_equal(p.heard.kinds_changed, 1);
    assert_int_equal(node_parts_take_logged(&p, "this node takes no partitions"), 1);
    node_parts_close(&p);
}

static void a_kind_that_nobody_has_stops_no_other(void **state)
{
    (void)state;
    struct node_parts p;
    char why[KINDS_WHY_BYTES];
    open_venue(&p);
    renewed(&p, "venue:2,user:1", NULL, 0);
    assert_false(kinds_lacks(&p.kinds));
    assert_string_equal(kinds_why(&p.kinds), "");
    assert_true(p.kinds.all[0].open);
    assert_true(kinds_refuses(&p.kinds, troupe_bytes_of("user"), why));
    assert_non_null(strstr(why, "`troupe kinds forget user`"));
    assert_false(kinds_refuses(&p.kinds, troupe_bytes_of("venue"), why));
    assert_int_equal(node_parts_take_logged(&p, "rejecting calls to kinds"), 1);
    renewed(&p, "venue:2,user:1", "5;,venue:2", 1); /* node-2 does not have it either */
    assert_false(kinds_lacks(&p.kinds));
    assert_int_equal(node_parts_take_logged(&p, "rejecting calls to kinds"), 0);
    struct store_kinds forget = {.was = "venue:2,user:1", .is = "venue:2", .done = true};
    kinds_note_change(&p.kinds, &forget);
    assert_false(kinds_refuses(&p.kinds, troupe_bytes_of("user"), why));
    assert_int_equal(node_parts_take_logged(&p, "all kinds are served again"), 1);
    node_parts_close(&p);
}

/* Each of two nodes has something that the other lacks. One of them takes the partitions: that with
 * the kind that opened first. */
static void of_two_that_lack_something_one_serves(void **state)
{
    (void)state;
    static const struct {
        const char *open, *theirs;
        bool lacks;
    } cases[] = {
        {"venue:2,user:1", "5;,user:1", false},
        {"user:1,venue:2", "5;,user:1", true},
        {"user:1,venue:2", "5;user:1,venue:2", true},
        {"user:1,venue:2,seat:1", "5;,user:1,venue:2", true},
        {"user:2,venue:2", "5;,user:1,venue:2", false}, /* too old for it */
        {"user:1,venue:2,$map.user:1", "5;,user:1,venue:2", true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct node_parts p;
        open_venue(&p);
        renewed(&p, cases[i].open, cases[i].theirs, 1);
        assert_int_equal(kinds_lacks(&p.kinds), cases[i].lacks);
        node_parts_close(&p);
    }
}

static void maps_are_learned_and_confirmed(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "$map.user:7,$map.venue:3", NULL, 1);
    expect_opening(&p, "$map.user:7,$map.venue:3",
                   "$map.user:7,$map.venue:3,$bound_keys:0,venue:2");
    assert_int_equal(p.kinds.all[0].map, 3);
    assert_int_equal(p.kinds.maps_n, 2);
    assert_false(kinds_lacks(&p.kinds));
    assert_false(kinds_have_opened(&p.kinds, troupe_bytes_of("$map.venue")));
    assert_true(lease_renewal_is_due(&p.lease, p.fx.now.mono_ns));
    assert_string_equal(kinds_to_tell(&p.kinds), "1;,venue:2,$map.user:7,$map.venue:3");
    renewed(&p, "$map.user:7,$map.venue:3,venue:2", NULL, 1);
    assert_null(kinds_to_tell(&p.kinds));
    renewed(&p, "$map.user:7,venue:2", NULL, 1);
    assert_int_equal(p.kinds.all[0].map, 0);
    assert_string_equal(kinds_to_tell(&p.kinds), "1;,venue:2,$map.user:7");
    node_parts_close(&p);
}

static void a_version_raised_under_a_map_is_marked(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "venue:2,$map.venue:3", NULL, 1);
    assert_false(kinds_may_differ_from_map(&p.kinds, &p.kinds.all[0]));
    renewed(&p, "venue:1,$map.venue:3", NULL, 1);
    expect_opening(&p, "venue:1,$map.venue:3", "venue:2,$map.venue:3,$map.venue/changed:1");
    assert_true(kinds_may_differ_from_map(&p.kinds, &p.kinds.all[0]));
    assert_int_equal(p.kinds.all[0].map, 3);
    renewed(&p, "venue:2,$map.venue/changed:1", NULL, 1); /* the mark has no map */
    expect_opening(&p, "venue:2,$map.venue/changed:1", "venue:2");
    node_parts_close(&p);
}

/* Somebody who drains takes no partitions; who has not told yet may have everything. */
static void a_node_that_drains_is_no_better(void **state)
{
    (void)state;
    struct node_parts p;
    char why[KINDS_WHY_BYTES];
    struct store_node other = {
        .name = "node-2", .generation = 5, .kinds = "5;,venue:2,user:1", .draining = true};
    struct store_renew renew = {.kinds_open = "venue:2,user:1", .others = &other, .others_n = 1};
    open_venue(&p);
    kinds_renewed(&p.kinds, &renew);
    assert_false(kinds_lacks(&p.kinds));
    assert_true(kinds_refuses(&p.kinds, troupe_bytes_of("user"), why));
    assert_non_null(strstr(why, "node-2"));
    renewed(&p, "venue:2,user:1", "", 1);
    assert_false(kinds_lacks(&p.kinds));
    assert_true(kinds_may_move(&p.kinds));
    assert_false(kinds_refuses(&p.kinds, troupe_bytes_of("user"), why));
    node_parts_close(&p);
}

/* Whether a node can run a kind may change while it runs. */
static void a_kind_may_cease_to_be_served(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    const char *telling = kinds_to_tell(&p.kinds);
    assert_string_equal(telling, "1;,venue:2");
    kinds_serve(&p.kinds, &p.kinds.all[0], false);
    assert_string_equal(telling, "1;,venue:2"); /* the store may still read it */
    renewed(&p, "venue:2", "5;,venue:2", 1);
    assert_true(kinds_lacks(&p.kinds) && !p.kinds.all[0].open);
    assert_string_equal(kinds_why(&p.kinds), "it does not have kind venue");
    assert_string_equal(kinds_to_tell(&p.kinds), "1;");
    renewed(&p, "venue:2", "5;,venue:2", 2);
    assert_null(kinds_to_tell(&p.kinds));
    kinds_serve(&p.kinds, &p.kinds.all[0], true);
    assert_true(!kinds_lacks(&p.kinds) && p.kinds.all[0].open);
    assert_true(lease_renewal_is_due(&p.lease, p.fx.now.mono_ns));
    assert_string_equal(kinds_to_tell(&p.kinds), "1;,venue:2");
    node_parts_close(&p);
}

static void a_version_that_cannot_be_written_is_lacking(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "venue:3", "5;venue:3", 1);
    assert_true(kinds_lacks(&p.kinds) && !p.kinds.all[0].open);
    assert_string_equal(kinds_why(&p.kinds),
                        "it has kind venue at version 2, but states have version 3");
    renewed(&p, "venue:0", "5;venue:0", 2);
    assert_true(kinds_lacks(&p.kinds) && !p.kinds.all[0].open);
    renewed(&p, "venue:1", "5;venue:1", 3);
    assert_true(!kinds_lacks(&p.kinds) && p.kinds.all[0].open);
    node_parts_close(&p);
}

static void a_newer_version_waits_without_an_error(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "venue:0", "5;venue:0", 1);
    assert_string_equal(kinds_why(&p.kinds), "it has kind venue at the newer state version 2, and "
                                             "waits for the nodes that have version 0");
    assert_false(node_parts_logged(&p, "this node takes no partitions: it cannot run"));
    assert_int_equal(node_parts_take_logged(&p, "this node takes no partitions until"), 1);
    renewed(&p, "venue:0,user:0", "5;venue:0,user:0", 2); /* a missing kind is still an error */
    assert_int_equal(node_parts_take_logged(&p, "this node takes no partitions: it cannot run"), 1);
    node_parts_close(&p);
}

/* Two nodes have both kinds, each one of them in a new version, and neither can write the old one.
 * One of them takes the partitions. */
static void nodes_never_give_way_to_each_other(void **state)
{
    (void)state;
    static const struct troupe_kind seat_2 = {.name = "seat", .state_version = 2, CALLBACKS},
                                    seat_3 = {.name = "seat", .state_version = 3, CALLBACKS},
                                    user_1 = {.name = "user", .state_version = 1, CALLBACKS},
                                    user_2 = {.name = "user", .state_version = 2, CALLBACKS};
    static const struct troupe_kind *const all[2][2] = {{&seat_3, &user_1}, {&seat_2, &user_2}};
    static const char *const theirs[] = {"5;,seat:2,user:2", "5;,seat:3,user:1"};
    for (size_t i = 0; i < 2; i++) {
        struct node_parts p;
        assert_int_equal(open_kinds(&p, all[i], 2), 0);
        renewed(&p, "seat:2,user:1", theirs[i], 1);
        assert_int_equal(kinds_lacks(&p.kinds), i == 0);
        node_parts_close(&p);
    }
}

static void marks_are_stored_and_outlast_a_failover(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "venue:2,$tasks:0,$backlog:0,$history:0", NULL, 0);
    assert_false(kinds_lacks(&p.kinds) || kinds_is_out(&p.kinds));
    assert_true(kinds_has_mark(&p.kinds, MARK_HISTORY));
    assert_false(kinds_has_mark(&p.kinds, MARK_ENTRIES));
    kinds_set_mark(&p.kinds, MARK_ENTRIES);
    assert_true(kinds_has_mark(&p.kinds, MARK_ENTRIES));
    expect_opening(&p, "venue:2,$tasks:0,$backlog:0,$history:0",
                   "venue:2,$tasks:0,$backlog:0,$history:0,$entries:0");
    renewed(&p, "venue:2", NULL, 0);
    expect_opening(&p, "venue:2", "venue:2,$entries:0,$backlog:0,$history:0");
    node_parts_close(&p);
}

static void a_history_sets_the_mark_of_backlogs_too(void **state)
{
    (void)state;
    struct node_parts p;
    open_venue(&p);
    renewed(&p, "venue:2", NULL, 0);
    kinds_set_mark(&p.kinds, MARK_HISTORY);
    expect_opening(&p, "venue:2", "venue:2,$backlog:0,$history:0");
    node_parts_close(&p);

    open_venue(&p);
    renewed(&p, "venue:2,$backlog:0", NULL, 0);
    assert_false(kinds_has_mark(&p.kinds, MARK_HISTORY));
    node_parts_close(&p);

    open_venue(&p);
    renewed(&p, "venue:2,$history:0", NULL, 0); /* as in data of 0.5 */
    assert_true(kinds_has_mark(&p.kinds, MARK_BACKLOG));
    expect_opening(&p, "venue:2,$history:0", "venue:2,$history:0,$backlog:0");
    node_parts_close(&p);
}

static void the_stored_list_says_whether_keys_are_bound(void **state)
{
    (void)state;
    static const struct {
        const char *open;
        bool is_bound;
    } cases[] = {
        {"", true},
        {"user:0", true},
        {"venue:2", false},
        {"venue:2,$bound_keys:0,user:0", false},
        {"user:0,$bound_keys:0,venue:2", true},
        {"venue:2,$access.venue:0", true},
        {"venue:2,$keys.venue:1", true},
        {"venue:2,$keys.venue:0,$access.venue:0", false},
        {"$keys.venue:0,$bound_keys:0,venue:2", false}, /* forgotten, and opened again */
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct node_parts p;
        open_venue(&p);
        renewed(&p, cases[i].open, "5;,user:0", 1);
        assert_int_equal(p.kinds.all[0].binds_call_keys, cases[i].is_bound);
        node_parts_close(&p);
    }
}

static int no_rows(struct troupe_ctx *, const void *)
{
    return 0;
}

static void the_most_kinds_policies_and_indexes_with_the_longest_names_are_recorded(void **state)
{
    (void)state;
    static char names[KINDS_MAX][NAME_KIND_BYTES_MAX + 1];
    static struct troupe_kind defs[KINDS_MAX];
    static const struct troupe_policy policy = {0};
    const struct troupe_index index = {.name = names[0], .rows = no_rows};
    const struct troupe_kind *all[KINDS_MAX];
    struct node_parts p;
    for (int i = 0; i < KINDS_MAX; i++) {
        snprintf(names[i], sizeof names[i], "k%062d", i);
        defs[i] = (struct troupe_kind){.name = names[i],
                                       .state_version = UINT32_MAX,
                                       .policy = &policy,
                                       .indexes = &index,
                                       .indexes_n = 1,
                                       CALLBACKS};
        all[i] = &defs[i];
    }
    assert_int_equal(open_kinds(&p, all, KINDS_MAX), 0);
    renewed(&p, "", NULL, 0);
    struct store_request *request = node_parts_asked_once(&p, STORE_KINDS);
    assert_int_equal(request->u.kinds.indexes_n, REGISTRY_MAX);
    request->u.kinds.done = true;
    node_parts_answer(&p, request, 0);
    for (const struct kind *k = p.kinds.all; k < p.kinds.all + KINDS_MAX; k++)
        assert_true(k->open && k->binds_call_keys && k->is_policy_recorded);
    assert_true(strlen(kinds_to_tell(&p.kinds)) > (size_t)KINDS_MAX * 4 * NAME_KIND_BYTES_MAX);
    node_parts_close(&p);
}

/* ---- a changing rule of an index ---- */

static void only_a_rule_is_limited_to_the_server_of_the_last_renewal(void **state)
{
    (void)state;
    static const struct troupe_index by_city = {.name = "by_city", .by = "city"};
    char name[REGISTRY_ENTRY_BYTES], list[2 * REGISTRY_ENTRY_BYTES];
    struct troupe_kind indexed = venue;
    struct node_parts p;
    indexed.indexes = &by_city;
    indexed.indexes_n = 1;
    open_venue(&p);
    p.self.server = 1;
    p.kinds.all[0].def = &indexed;
    struct registered_index entry = registry__declared(&p.kinds.all[0], &by_city);
    entry.rule = REGISTRY_RULE_CHANGING;
    registry__name(&entry, name);
    snprintf(list, sizeof list, "venue:2,%s:7", name);
    renewed(&p, list, NULL, 0);

    p.self.server = 2; /* another reply has revealed a failover */
    registry_note_fresh(&p.kinds, registry_find(&p.kinds, entry.number));
    struct store_request *request = node_parts_asked_once(&p, STORE_KINDS);
    assert_int_equal(store_server_limit(request), 2);
    node_parts_answer(&p, request, TROUPE_EUNAVAILABLE);

    renewed(&p, "", NULL, 0);
    assert_int_equal(store_server_limit(node_parts_asked_once(&p, STORE_KINDS)), 0);
    node_parts_close(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kinds_that_cannot_be_are_refused),
        cmocka_unit_test(kinds_and_methods_are_found_by_name),
        cmocka_unit_test(lists_skip_what_makes_no_sense),
        cmocka_unit_test(a_node_tells_its_kinds_until_a_renewal_took_them),
        cmocka_unit_test(a_node_repeats_its_kinds_after_a_failed_renewal),
        cmocka_unit_test(a_kind_opens_when_every_node_has_it),
        cmocka_unit_test(a_row_that_does_not_tell_yet_holds_up),
        cmocka_unit_test(who_is_too_late_looks_again),
        cmocka_unit_test(a_late_renewal_does_not_undo_a_change_of_the_list),
        cmocka_unit_test(a_late_renewal_does_not_count_as_telling),
        cmocka_unit_test(a_renewal_after_a_failover_can_undo_a_change_of_the_list),
        cmocka_unit_test(another_nodes_later_change_is_kept_in_any_order_of_replies),
        cmocka_unit_test(a_late_renewal_does_not_undo_any_of_several_changes),
        cmocka_unit_test(a_failed_change_opens_nothing),
        cmocka_unit_test(an_answer_for_an_earlier_run_opens_nothing),
        cmocka_unit_test(a_call_for_a_closed_kind_has_the_rows_read_again),
        cmocka_unit_test(a_node_that_lacks_an_open_kind_says_so),
        cmocka_unit_test(a_kind_that_nobody_has_stops_no_other),
        cmocka_unit_test(of_two_that_lack_something_one_serves),
        cmocka_unit_test(maps_are_learned_and_confirmed),
        cmocka_unit_test(a_version_raised_under_a_map_is_marked),
        cmocka_unit_test(a_node_that_drains_is_no_better),
        cmocka_unit_test(a_kind_may_cease_to_be_served),
        cmocka_unit_test(a_version_that_cannot_be_written_is_lacking),
        cmocka_unit_test(a_newer_version_waits_without_an_error),
        cmocka_unit_test(marks_are_stored_and_outlast_a_failover),
        cmocka_unit_test(a_history_sets_the_mark_of_backlogs_too),
        cmocka_unit_test(the_stored_list_says_whether_keys_are_bound),
        cmocka_unit_test(the_most_kinds_policies_and_indexes_with_the_longest_names_are_recorded),
        cmocka_unit_test(nodes_never_give_way_to_each_other),
        cmocka_unit_test(only_a_rule_is_limited_to_the_server_of_the_last_renewal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
