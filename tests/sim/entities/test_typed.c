/* Kinds whose state is a message, with a handler for each method: what the node does for them, and
 * what it keeps of changes that may be lost. */
#include "proto/pack.h"
#include "sample.pb-c.h"
#include "tests/sim/fixtures/stage.h"

/* A shelf has a label, leaves with prices, and somebody who looks at it (an_int32: transient). */

static unsigned handled_n, infos_n;
static struct {
    enum troupe_info_type type;
    uint64_t tag;
    enum troupe_status status;
    char name[64], kind[64], id[64], method[64], payload[64];
} infos[16];

static void copy_bytes(char to[64], struct troupe_bytes from)
{
    assert_true(from.len < 64);
    if (from.len > 0)
        memcpy(to, from.data, from.len);
    to[from.len] = '\0';
}

static enum troupe_outcome shelf_label(struct troupe_ctx *ctx, void *state, const void *request)
{
    Sample__Every *shelf = state;
    const Sample__Leaf *r = request;
    handled_n++;
    if (troupe_set_text(&shelf->a_string, r->name) != 0 ||
        troupe_set_bytes(&shelf->a_bytes, troupe_bytes_of(r->name)) != 0)
        return troupe_crash(ctx, "out of memory");
    return TROUPE_DIRTY;
}

/* Adds a leaf; with a negative price, takes so many out from the front. */
static enum troupe_outcome shelf_put(struct troupe_ctx *ctx, void *state, const void *request)
{
    Sample__Every *shelf = state;
    const Sample__Leaf *r = request;
    if (r->price < 0) {
        troupe_list_remove(&shelf->n_leaves, &shelf->leaves, 0, (size_t)-r->price);
        return TROUPE_DURABLE;
    }
    Sample__Leaf *leaf =
        troupe_list_add(&shelf->n_leaves, &shelf->leaves, &sample__leaf__descriptor);
    if (leaf == NULL || troupe_set_text(&leaf->name, r->name) != 0)
        return troupe_crash(ctx, "out of memory");
    leaf->price = r->price;
    return TROUPE_DURABLE;
}

static enum troupe_outcome shelf_look(struct troupe_ctx *ctx, void *state, const void *request)
{
    Sample__Every *shelf = state;
    shelf->a_int32++;
    return TROUPE_TRANSIENT;
}

static enum troupe_outcome shelf_read(struct troupe_ctx *ctx, void *state, const void *request)
{
    troupe_reply_message(ctx, state);
    return TROUPE_UNCHANGED;
}

/* Asks another shelf for itself, and sets timers. */
static enum troupe_outcome shelf_ask(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Sample__Leaf *r = request;
    assert_string_equal(troupe_self_id_text(ctx), "1");
    assert_int_equal(troupe_call_message(ctx, "shelf", r->name, "read", NULL, 1000, 7), 0);
    assert_int_equal(troupe_call_message(ctx, "shelf", r->name, "label", &r->base, 1000, 7), 0);
    assert_int_equal(troupe_timer_set(ctx, 5, 100), 0);
    assert_int_equal(troupe_timer_set_named(ctx, "tea", 50, troupe_bytes_of("cold")), 0);
    assert_int_equal(troupe_timer_set_named(ctx, "tea", 200, troupe_bytes_of("hot")), 0);
    assert_int_equal(troupe_timer_set_named(ctx, "milk", 200, troupe_bytes(NULL, 0)), 0);
    troupe_timer_cancel_named(ctx, "milk");
    troupe_timer_cancel_named(ctx, "sugar");
    assert_int_equal(troupe_timer_set_named(ctx, "", 200, troupe_bytes(NULL, 0)), TROUPE_EINVAL);
    troupe_timer_cancel(ctx, 0); /* which is no timer with a name */
    char name[322], payload[4097] = "";
    memset(name, 'x', sizeof name - 1);
    name[sizeof name - 1] = '\0';
    struct troupe_bytes large = troupe_bytes(payload, sizeof payload);
    assert_int_equal(troupe_timer_set_named(ctx, name, 1, troupe_bytes(NULL, 0)), TROUPE_EINVAL);
    assert_int_equal(troupe_timer_set_named(ctx, "tea", 1, large), TROUPE_ELIMIT);
    assert_int_equal(troupe_call_message(ctx, "shelf", r->name, "deny", NULL, 1000, 7), 0);
    return TROUPE_UNCHANGED;
}

/* What it says could as well be an empty message. */
static enum troupe_outcome shelf_deny(struct troupe_ctx *ctx, void *state, const void *request)
{
    return troupe_fail(ctx, TROUPE_NOT_FOUND, "%s", "");
}

static enum troupe_outcome shelf_info(struct troupe_ctx *ctx, void *state,
                                      const struct troupe_info *info)
{
    assert_true(infos_n < 16);
    infos[infos_n].type = info->type;
    infos[infos_n].tag = info->tag;
    infos[infos_n].status = info->status;
    copy_bytes(infos[infos_n].name, troupe_bytes_of(info->name));
    copy_bytes(infos[infos_n].kind, troupe_bytes_of(info->kind));
    copy_bytes(infos[infos_n].id, info->id);
    copy_bytes(infos[infos_n].method, troupe_bytes_of(info->method));
    const Sample__Every *other = troupe_info_message(ctx, info, &sample__every__descriptor);
    assert_true(other == NULL || info->status == TROUPE_OK);
    if (info->type == TROUPE_INFO_TIMER)
        copy_bytes(infos[infos_n].payload, info->payload);
    else if (other != NULL)
        copy_bytes(infos[infos_n].payload, troupe_bytes_of(other->a_string));
    infos_n++;
    return TROUPE_UNCHANGED;
}

#define LEAF &sample__leaf__descriptor
static const struct troupe_method shelf_methods[] = {
    {.name = "label", .request = LEAF, .handle = shelf_label},
    {.name = "put", .request = LEAF, .handle = shelf_put},
    {.name = "look", .request = LEAF, .handle = shelf_look},
    {.name = "read", .request = LEAF, .flags = TROUPE_METHOD_READ, .handle = shelf_read},
    {.name = "ask", .request = LEAF, .handle = shelf_ask},
    {.name = "hurry", .request = LEAF, .flags = TROUPE_METHOD_NO_IDS, .handle = shelf_label},
    {.name = "deny", .request = LEAF, .handle = shelf_deny},
};

static const struct troupe_kind shelf_kind = {
    .name = "shelf",
    .methods = shelf_methods,
    .methods_n = sizeof shelf_methods / sizeof shelf_methods[0],
    .state = &sample__every__descriptor,
    .state_is_message = true,
    .info = shelf_info,
};

/* The same as a program has it that knows the first field only. */
static const struct troupe_kind old_shelf_kind = {
    .name = "shelf",
    .methods = shelf_methods + 3,
    .methods_n = 1,
    .state = &sample__leaf__descriptor,
    .state_is_message = true,
};

/* Nothing but bytes, which it takes as they come. */
static int raw_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    *state = calloc(1, 64);
    return 0;
}

static enum troupe_outcome raw_call(struct troupe_ctx *ctx, void *state, size_t method,
                                    struct troupe_bytes payload)
{
    copy_bytes(state, payload);
    return TROUPE_DURABLE;
}

static int raw_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    memcpy(troupe_buffer_add(out, strlen(state)), state, strlen(state));
    return 0;
}

static void raw_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static const struct troupe_kind raw_shelf_kind = {
    .name = "shelf",
    .methods = (const struct troupe_method[]){{.name = "set"}},
    .methods_n = 1,
    .start = raw_start,
    .call = raw_call,
    .save = raw_save,
    .stop = raw_stop,
};

/* ---- scenarios ---- */

static const struct troupe_kind *kinds[1]; /* of the next run */

static void with_kinds(struct runtime_config *config)
{
    config->kinds = kinds;
    config->kinds_n = 1;
}

static int open_shelves(void **state)
{
    (void)state;
    handled_n = infos_n = 0;
    kinds[0] = &shelf_kind;
    open_with(with_kinds);
    return 0;
}

#define SHELVES(name) cmocka_unit_test_setup_teardown(name, open_shelves, close_scenario)

static void restart_with(const struct troupe_kind *kind)
{
    testcluster_crash(&t, NODE);
    kinds[0] = kind;
    start();
}

static struct ask *prepare_leaf(const char *id, const char *method, const char *name, int64_t price)
{
    struct ask *a = prepare("shelf", id, method, 0);
    Sample__Leaf leaf = SAMPLE__LEAF__INIT;
    union {
        const char *from;
        char *to;
    } text = {.from = name};
    leaf.name = text.to;
    leaf.price = price;
    a->call.payload = pack_message(&a->arena, &leaf.base);
    return a;
}

static struct ask *tell(const char *id, const char *method, const char *name, int64_t price)
{
    struct ask *a = send_off(prepare_leaf(id, method, name, price));
    pass_ms(100);
    return a;
}

static Sample__Every *look_at(const char *id)
{
    static Sample__Every *last;
    struct ask *a = tell(id, "read", "", 0);
    assert_status(a, TROUPE_OK);
    if (last != NULL)
        sample__every__free_unpacked(last, NULL);
    struct troupe_bytes payload = result(a)->payload;
    last = sample__every__unpack(NULL, payload.len, payload.data);
    assert_non_null(last);
    return last;
}

static void a_state_is_kept_and_changed_as_a_message(void **state)
{
    (void)state;
    assert_status(tell("1", "label", "herbs", 0), TROUPE_OK);
    assert_status(tell("1", "label", "spices", 0), TROUPE_OK);
    for (int i = 1; i <= 5; i++)
        assert_status(tell("1", "put", "pepper", i), TROUPE_OK);
    assert_status(tell("1", "put", "", -2), TROUPE_OK);
    uint64_t bytes = stats().memory_bytes;
    restart_with(&shelf_kind);
    const Sample__Every *shelf = look_at("1");
    assert_string_equal(shelf->a_string, "spices");
    assert_int_equal(shelf->a_bytes.len, 6);
    assert_int_equal(shelf->n_leaves, 3);
    assert_int_equal(shelf->leaves[0]->price, 3);
    assert_string_equal(shelf->leaves[2]->name, "pepper");
    assert_int_equal(stats().memory_bytes, bytes);
    assert_true(bytes > sizeof(Sample__Every) + 3 * sizeof(Sample__Leaf));
    assert_status(tell("1", "put", "", -99), TROUPE_OK);
    assert_int_equal(look_at("1")->n_leaves, 0);
}

static void a_request_of_another_type_does_not_reach_the_handler(void **state)
{
    (void)state;
    struct ask *a = prepare("shelf", "1", "label", 0);
    a->call.payload = troupe_bytes_of("\x0A\xFF\xFF");
    send_off(a);
    pass_ms(50);
    assert_status(a, TROUPE_INVALID_ARGUMENT);
    assert_true(says(a, "sample.Leaf"));
    assert_int_equal(handled_n, 0);
}

static void a_saved_state_of_another_type_is_left_alone(void **state)
{
    (void)state;
    restart_with(&raw_shelf_kind);
    struct ask *a = prepare("shelf", "1", "set", 0);
    a->call.payload = troupe_bytes_of("\x0A\x7F none");
    send_off(a);
    pass_ms(100);
    assert_status(a, TROUPE_OK);
    restart_with(&shelf_kind);
    a = tell("1", "label", "new", 0);
    assert_status(a, TROUPE_DATA_LOSS);
    assert_true(says(a, "sample.Every"));
}

static void fields_that_a_program_does_not_know_survive_it(void **state)
{
    (void)state;
    assert_status(tell("1", "put", "mint", 4), TROUPE_OK);
    restart_with(&old_shelf_kind);
    assert_status(tell("1", "read", "", 0), TROUPE_OK);
    restart_with(&shelf_kind);
    assert_int_equal(look_at("1")->n_leaves, 1);
}

static void transient_changes_are_in_memory_only(void **state)
{
    (void)state;
    uint64_t rows = stats().rows_saved;
    for (int i = 0; i < 3; i++)
        assert_status(tell("1", "look", "", 0), TROUPE_OK);
    pass_ms(60000);
    assert_int_equal(look_at("1")->a_int32, 3); /* it is no blank: those are gone by now */
    assert_int_equal(stats().rows_saved, rows);
    assert_status(tell("1", "put", "mint", 4), TROUPE_OK); /* saves all of it */
    assert_status(tell("1", "look", "", 0), TROUPE_OK);
    restart_with(&shelf_kind);
    assert_int_equal(look_at("1")->a_int32, 3);
}

/* The reply may tell of what is only in memory yet. */
static void a_transient_change_is_acknowledged_as_safely(void **state)
{
    (void)state;
    assert_status(tell("1", "label", "herbs", 0), TROUPE_OK);
    struct ask *a = prepare_leaf("1", "look", "", 0);
    a->call.ack = TROUPE_ACK_DURABLE;
    send_off(a);
    pass_ms(50);
    assert_status(a, TROUPE_OK);
    assert_int_equal(result(a)->ack, TROUPE_ACK_DURABLE);
}

static void retries_run_again_where_ids_do_not_count(void **state)
{
    (void)state;
    static const char *const methods[] = {"label", "hurry"};
    for (uint64_t m = 0; m < 2; m++) {
        handled_n = 0;
        for (int i = 0; i < 2; i++) {
            struct ask *a = prepare_leaf("1", methods[m], "x", 0);
            a->rpc.client = 9;
            a->call.sequence = (t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS) - (m << 20);
            if (i == 1)
                a->call.sequence = stage.asks[stage.n - 2].call.sequence;
            send_off(a);
            pass_ms(50);
            assert_status(a, TROUPE_OK);
        }
        assert_int_equal(handled_n, m + 1);
    }
}

static void ids_that_do_not_count_take_no_memory(void **state)
{
    (void)state;
    uint64_t bytes = 0;
    for (uint64_t i = 0; i < 20; i++) {
        struct ask *a = prepare_leaf("1", "hurry", "x", 0);
        a->rpc.client = 9 + i;
        a->call.sequence = t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
        send_off(a);
        pass_ms(50);
        assert_status(a, TROUPE_OK);
        bytes = i == 0 ? stats().memory_bytes : bytes;
    }
    assert_int_equal(stats().memory_bytes, bytes);
}

static void an_answer_says_who_gives_it(void **state)
{
    (void)state;
    assert_status(tell("2", "label", "two", 0), TROUPE_OK);
    assert_status(tell("1", "ask", "2", 0), TROUPE_OK);
    pass_ms(500);
    assert_int_equal(infos_n, 5);
    assert_int_equal(infos[2].status, TROUPE_NOT_FOUND);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(infos[i].type, TROUPE_INFO_REPLY);
        assert_int_equal(infos[i].tag, 7);
        assert_string_equal(infos[i].kind, "shelf");
        assert_string_equal(infos[i].id, "2");
        assert_string_equal(infos[i].method, i == 0 ? "read" : "label");
        assert_string_equal(infos[i].payload, i == 0 ? "two" : "");
    }
    assert_int_equal(infos[3].type, TROUPE_INFO_TIMER);
    assert_int_equal(infos[3].tag, 5);
    assert_string_equal(infos[3].name, "");
    assert_string_equal(infos[4].name, "tea");
    assert_string_equal(infos[4].payload, "hot");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SHELVES(a_state_is_kept_and_changed_as_a_message),
        SHELVES(a_request_of_another_type_does_not_reach_the_handler),
        SHELVES(a_saved_state_of_another_type_is_left_alone),
        SHELVES(fields_that_a_program_does_not_know_survive_it),
        SHELVES(transient_changes_are_in_memory_only),
        SHELVES(a_transient_change_is_acknowledged_as_safely),
        SHELVES(retries_run_again_where_ids_do_not_count),
        SHELVES(ids_that_do_not_count_take_no_memory),
        SHELVES(an_answer_says_who_gives_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
