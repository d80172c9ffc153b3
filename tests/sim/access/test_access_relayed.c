/* A folder's rules hold for the calls that another entity makes for a client, on several nodes. */
#include "tests/sim/access/folder.h"
static struct troupe_kind clerk_kind;
#define SCENARIOS_KINDS &folder_kind, &clerk_kind
#include "tests/sim/fixtures/scenarios.h"

/* ---- a clerk has no policy and no state, and calls the folder of the payload "ID METHOD" ---- */

enum way { CALL, CAST, SEND, ALSO, REMIND, WAYS };

static const struct troupe_method ways[WAYS] = {
    [CALL] = {.name = "call"},
    [CAST] = {.name = "cast"},
    [SEND] = {.name = "send"},
    [ALSO] = {.name = "also", .flags = TROUPE_METHOD_TRANSACTION | TROUPE_METHOD_DURABLE},
    [REMIND] = {.name = "remind"},
};

enum { DELAY_MS = 1000 };

static enum troupe_status heard; /* the last reply, or the last report of a rejected send */

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    *state = &heard;
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    return 0;
}

static enum troupe_outcome pass_on(struct troupe_ctx *ctx, void *state, size_t way,
                                   struct troupe_bytes payload)
{
    char text[32];
    snprintf(text, sizeof text, "%.*s", (int)payload.len, (const char *)payload.data);
    const char *method = strchr(text, ' ') + 1;
    const struct troupe_bytes id = troupe_bytes(text, strcspn(text, " ")), none = {};
    int rc = way == CALL   ? troupe_call(ctx, "folder", id, method, none, 5000, 0)
             : way == CAST ? troupe_cast(ctx, "folder", id, method, none)
             : way == SEND ? troupe_send(ctx, "folder", id, method, none, DELAY_MS)
             : way == ALSO ? troupe_also(ctx, "folder", id, method, none)
                           : troupe_remind(ctx, "r", troupe_now_ms(ctx) + DELAY_MS, 0,
                                           TROUPE_CATCH_UP_ONCE, payload);
    return rc == 0 ? TROUPE_DURABLE : TROUPE_CRASH;
}

static enum troupe_outcome hear(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    if (info->type == TROUPE_INFO_REMINDER)
        return pass_on(ctx, state, CALL, info->payload);
    heard = info->status;
    return TROUPE_DURABLE;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
}

static struct troupe_kind clerk_kind = {.name = "clerk",
                                        .methods = ways,
                                        .methods_n = WAYS,
                                        .options = {.idle_timeout_ms = DELAY_MS / 4},
                                        .start = start,
                                        .call = pass_on,
                                        .info = hear,
                                        .save = save,
                                        .stop = stop};

/* ---- scenarios ---- */

static char folders[2][8]; /* the ids of folders on nodes 0 and 1 */

/* The user "root" has `$bypass`, and NULL is anonymous. */
static struct testcluster_answer call(const char *user, const char *kind, const char *id,
                                      const char *method, const char *payload)
{
    static uint64_t calls_n;
    const struct troupe_caller caller = {.name = user, .proof = TROUPE_PROOF_JWT};
    t.caller = user == NULL ? NULL : &caller;
    t.trusts = user != NULL && strcmp(user, "root") == 0;
    uint64_t sequence = (t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS) + ++calls_n;
    struct testcluster_answer a =
        testcluster_call(&t, 0, kind, id, method, troupe_bytes_of(payload), sequence, 9000);
    t.caller = NULL;
    return a;
}

static uint8_t count_of(const char *id)
{
    return call(id, "folder", id, "read", "").payload.data[0];
}

static void set(const char *id, const char *owner, const char *parent)
{
    char text[40];
    snprintf(text, sizeof text, "%s/%s", owner, parent);
    assert_int_equal(call(NULL, "folder", id, "set", text).status, TROUPE_OK);
}

static void start_two(void)
{
    start_calm(2);
    testcluster_run(&t, 3000);
    memset(folders, 0, sizeof folders);
    for (char id[] = "fa"; folders[0][0] == '\0' || folders[1][0] == '\0'; id[1]++)
        memcpy(folders[call(id, "folder", id, "read", "").owner[0] != '\0'], id, sizeof id);
}

static enum troupe_status relay(const char *user, enum way way, const char *id, const char *method)
{
    char text[32];
    snprintf(text, sizeof text, "%s %s", id, method);
    heard = TROUPE_OK;
    return call(user, "clerk", "1", ways[way].name, text).status;
}

/* Returns what the client or the clerk is told in the end. */
static enum troupe_status outcome_of(const char *user, enum way way, const char *id,
                                     const char *method)
{
    enum troupe_status status = relay(user, way, id, method);
    testcluster_run(&t, 3 * DELAY_MS);
    return status != TROUPE_OK ? status : heard;
}

static void a_rule_holds_however_the_call_arrives(void **state)
{
    static const struct {
        const char *user, *method;
        bool runs;
    } cases[] = {
        {"ann", "add", true},  {"cy", "add", true},   {"eve", "add", false}, {NULL, "add", false},
        {"root", "add", true}, {"eve", "sign", true}, {NULL, "sign", false}, {NULL, "hide", true},
    };
    start_two();
    for (size_t node = 0; node < 2; node++) {
        const char *id = folders[node];
        set(id, "ann", folders[1 - node]);
        set(folders[1 - node], "cy", "");
        for (size_t i = 0; i < WAYS * sizeof cases / sizeof cases[0]; i++) {
            auto c = cases[i / WAYS];
            enum way way = (enum way)(i % WAYS);
            uint8_t before = count_of(id);
            enum troupe_status status = outcome_of(c.user, way, id, c.method);
            if (count_of(id) != before + c.runs ||
                status != (c.runs || way == CAST ? TROUPE_OK : TROUPE_PERMISSION_DENIED))
                fail_msg("case %zu by %s on node %zu: %s", i / WAYS, ways[way].name, node,
                         troupe_status_name(status));
        }
    }
}

static void the_rule_of_the_view_holds_for_reads_of_the_state(void **state)
{
    start_two();
    for (size_t i = 0; i < 4; i++) {
        const char *id = folders[i % 2], *method = i < 2 ? "$view" : "$get";
        set(id, "ann", "");
        assert_int_equal(outcome_of("ann", CALL, id, method), TROUPE_OK);
        assert_int_equal(outcome_of("eve", CALL, id, method), TROUPE_PERMISSION_DENIED);
    }
}

static void the_roles_at_the_delivery_count(void **state)
{
    start_two();
    set(folders[0], "", folders[1]);
    for (size_t i = 0; i < 2; i++) {
        const char *own = folders[i];
        set(own, "", i == 0 ? folders[1] : "");
        assert_int_equal(outcome_of("ann", ALSO, folders[0], "add"), TROUPE_PERMISSION_DENIED);
        assert_int_equal(relay("ann", SEND, folders[0], "add"), TROUPE_OK);
        set(own, "ann", i == 0 ? folders[1] : "");
        testcluster_run(&t, 2 * DELAY_MS);
        assert_int_equal(count_of(folders[0]), i + 1);
        assert_int_equal(relay("ann", SEND, own, "add"), TROUPE_OK);
        set(own, "", i == 0 ? folders[1] : "");
        testcluster_run(&t, 2 * DELAY_MS);
        assert_int_equal(heard, TROUPE_PERMISSION_DENIED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_rule_holds_however_the_call_arrives),
        SCENARIO(the_rule_of_the_view_holds_for_reads_of_the_state),
        SCENARIO(the_roles_at_the_delivery_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
