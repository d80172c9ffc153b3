/* gigbook on the real runtime, through crashes, outages and lost answers (single.h): clients
 * book and cancel, retrying with their request ids until they know. When it is quiet again:
 *   - a booking that was acknowledged, and not cancelled, is there;
 *   - of a slot, no two bookings were acknowledged without a cancellation in between;
 *   - at the venue whose bookings lapse, all that were not cancelled have lapsed;
 *   - every user's list says exactly what the venues say. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/list.h"
#include "gigbook.pb-c.h"
#include "slot.h"
#include "tests/sim/fixtures/single.h"
#include "user.h"
#include "venue.h"

enum {
    VENUES = 6,
    USERS = 5,
    SLOTS = 10,
    OPS_MAX = 4000,
    OUT_MAX = 20,
    SEEDS = 25,
    SCENARIO_MS = 90000,
    ATTEMPTS_MAX = 200,
    HASTY_VENUE = 0, /* where bookings lapse, as nobody pays */
    HOLD_S = 10,
};

static const uint32_t FIRST_SLOT = 30000000;

enum op_type { OP_BOOK, OP_CANCEL };
enum op_state { OP_OUT, OP_RETRY, OP_DONE, OP_REFUSED, OP_UNKNOWN };

struct op {
    uint64_t sequence, retry_ms;
    uint32_t number, attempts;
    uint32_t venue, slot, user;
    uint32_t booking; /* of a cancellation: the number of what it cancels */
    uint8_t type, state;
};

struct attempt {
    struct list link;
    struct runtime_request request;
    struct rpc_request rpc;
    struct rpc_call call;
    struct arena arena;
    struct op *op; /* NULL: nobody waits for it */
    char id[16];
    uint8_t payload[256];
    /* Of what is not an op: */
    void (*then)(void *data, const struct rpc_result *result);
    void *data;
};

struct scenario {
    struct testcluster t;
    struct single single;
    uint64_t outage_until_ns;
    struct op ops[OPS_MAX];
    uint32_t ops_n, out;
    struct list attempts;
    uint32_t done[2], crashes;
};

static uint64_t now_ms(const struct scenario *s)
{
    return s->t.now.mono_ns / TESTCLUSTER_MS;
}

/* ---- requests ---- */

static struct attempt *attempt_new(struct scenario *s, const struct troupe_kind *kind, uint32_t id,
                                   const char *method, const ProtobufCMessage *request)
{
    struct attempt *a = calloc(1, sizeof *a);
    assert_non_null(a);
    arena_init(&a->arena, 1024, 0);
    snprintf(a->id, sizeof a->id, "%u", id);
    size_t len = request == NULL ? 0 : protobuf_c_message_get_packed_size(request);
    assert_true(len <= sizeof a->payload);
    if (request != NULL)
        protobuf_c_message_pack(request, a->payload);
    a->call = (struct rpc_call){
        .kind = troupe_bytes_of(kind->name),
        .id = troupe_bytes_of(a->id),
        .method = troupe_bytes_of(method),
        .payload = troupe_bytes(a->payload, len),
    };
    a->rpc = (struct rpc_request){.timeout_ms = 3000, .calls = &a->call, .calls_n = 1};
    a->request.data = a;
    list_init(&a->link);
    list_push(&s->attempts, &a->link);
    return a;
}

static void attempt_send(struct scenario *s, struct attempt *a)
{
    assert_int_equal(runtime_request_init(&a->request, &a->arena, &a->rpc), 0);
    single_step(&s->t, &a->request);
    testcluster_collect(&s->t, NODE);
}

static void attempt_free(struct attempt *a)
{
    list_remove(&a->link);
    arena_close(&a->arena);
    free(a);
}

static void op_send(struct scenario *s, struct op *op)
{
    char slot[SLOT_TEXT_LEN + 1], user[16], reference[16];
    struct attempt *a;
    slot_format(FIRST_SLOT + op->slot, slot);
    snprintf(user, sizeof user, "%u", op->user);
    snprintf(reference, sizeof reference, "r%u", op->type == OP_BOOK ? op->number : op->booking);
    if (op->type == OP_BOOK) {
        Gigbook__BookRequest r = GIGBOOK__BOOK_REQUEST__INIT;
        r.slot = slot;
        r.user = user;
        r.reference = reference;
        a = attempt_new(s, &venue_kind, op->venue, "book", &r.base);
    } else {
        Gigbook__CancelRequest r = GIGBOOK__CANCEL_REQUEST__INIT;
        r.slot = slot;
        r.user = user;
        r.reference = reference;
        a = attempt_new(s, &venue_kind, op->venue, "cancel", &r.base);
    }
    a->rpc.client = 1 + op->number % 3;
    a->call.sequence = op->sequence;
    a->op = op;
    op->state = OP_OUT;
    op->attempts++;
    s->out++;
    attempt_send(s, a);
}

static void op_answered(struct scenario *s, struct op *op, const struct rpc_result *result)
{
    switch (result->status) {
    case TROUPE_OK:
        assert_int_equal(result->ack, TROUPE_ACK_DURABLE);
        op->state = OP_DONE;
        s->done[op->type]++;
        return;
    case TROUPE_ALREADY_EXISTS:      /* to book */
    case TROUPE_NOT_FOUND:           /* to cancel */
    case TROUPE_FAILED_PRECONDITION: /* to cancel what somebody else has booked since */
        op->state = OP_REFUSED;
        return;
    case TROUPE_UNAVAILABLE:
    case TROUPE_ABORTED:
    case TROUPE_UNKNOWN:
    case TROUPE_DEADLINE_EXCEEDED:
    case TROUPE_RESOURCE_EXHAUSTED: /* too many users have yet to hear of earlier changes */
        op->state = op->attempts < ATTEMPTS_MAX ? OP_RETRY : OP_UNKNOWN;
        op->retry_ms = now_ms(s) + 20 + dice_below(&s->single.dice, 500);
        return;
    case TROUPE_OUT_OF_RANGE: /* too old to be told */
        op->state = OP_UNKNOWN;
        return;
    default:
        fail_msg("%s: %.*s", troupe_status_name(result->status), (int)result->message.len,
                 (const char *)result->message.data);
    }
}

static void on_reply(void *data, struct runtime_request *request)
{
    struct scenario *s = data;
    struct attempt *a = request->data;
    assert_int_equal(request->reply.results_n, 1);
    if (a->op != NULL) {
        s->out--;
        op_answered(s, a->op, &request->reply.results[0]);
    } else if (a->then != NULL) {
        a->then(a->data, &request->reply.results[0]);
    }
    attempt_free(a);
}

/* Asks until there is an answer. */
struct answer {
    bool came;
    uint8_t status;
    uint8_t *payload;
    size_t len;
};

static void keep_answer(void *data, const struct rpc_result *result)
{
    struct answer *answer = data;
    answer->came = true;
    answer->status = result->status;
    answer->len = result->payload.len;
    answer->payload = malloc(result->payload.len + 1);
    assert_non_null(answer->payload);
    if (result->payload.len > 0)
        memcpy(answer->payload, result->payload.data, result->payload.len);
}

static void *ask(struct scenario *s, const struct troupe_kind *kind, uint32_t id,
                 const char *method, const ProtobufCMessage *request,
                 const ProtobufCMessageDescriptor *response)
{
    for (int attempt = 0; attempt < 100; attempt++) {
        struct answer answer = {0};
        struct attempt *a = attempt_new(s, kind, id, method, request);
        a->call.ack = TROUPE_ACK_DURABLE;
        a->then = keep_answer;
        a->data = &answer;
        attempt_send(s, a);
        while (!answer.came)
            testcluster_run(&s->t, 10);
        void *message = NULL;
        if (answer.status == TROUPE_OK)
            message = protobuf_c_message_unpack(response, NULL, answer.len, answer.payload);
        free(answer.payload);
        if (message != NULL)
            return message;
        testcluster_run(&s->t, 100);
    }
    fail_msg("%s/%u never answers %s", kind->name, id, method);
    return NULL;
}

/* ---- the scenario ---- */

static struct op *op_new(struct scenario *s, enum op_type type)
{
    assert_true(s->ops_n < OPS_MAX);
    struct op *op = &s->ops[s->ops_n];
    *op = (struct op){.number = s->ops_n++, .type = (uint8_t)type};
    op->sequence = s->t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS | op->number;
    return op;
}

static void somebody_books(struct scenario *s)
{
    struct op *op = op_new(s, OP_BOOK);
    op->venue = (uint32_t)dice_below(&s->single.dice, VENUES);
    op->slot = (uint32_t)dice_below(&s->single.dice, SLOTS);
    op->user = (uint32_t)dice_below(&s->single.dice, USERS);
    op_send(s, op);
}

/* Only what is known to be booked is cancelled, and only once. */
static void somebody_cancels(struct scenario *s)
{
    uint32_t at = (uint32_t)dice_below(&s->single.dice, s->ops_n);
    const struct op *booking = &s->ops[at];
    if (booking->type != OP_BOOK || booking->state != OP_DONE)
        return;
    for (uint32_t i = at + 1; i < s->ops_n; i++)
        if (s->ops[i].type == OP_CANCEL && s->ops[i].booking == at)
            return;
    struct op *op = op_new(s, OP_CANCEL);
    op->venue = booking->venue;
    op->slot = booking->slot;
    op->user = booking->user;
    op->booking = at;
    op_send(s, op);
}

static void crash(struct scenario *s)
{
    testcluster_crash(&s->t, NODE);
    s->crashes++;
    for (struct list *l = s->attempts.next; l != &s->attempts; l = l->next) {
        struct attempt *a = LIST_ENTRY(l, struct attempt, link);
        if (a->op != NULL) {
            a->op->state = OP_RETRY;
            a->op->retry_ms = now_ms(s) + 100;
        }
        a->op = NULL;
        a->then = NULL;
    }
    s->out = 0;
    testcluster_start(&s->t, NODE);
}

static void something_happens(struct scenario *s)
{
    struct dice *dice = &s->single.dice;
    switch (dice_below(dice, 6)) {
    case 0:
        s->t.store_down = true;
        s->outage_until_ns = s->t.now.mono_ns + dice_below(dice, 6000) * TESTCLUSTER_MS;
        break;
    case 1:
        s->single.lost_percent = (unsigned)dice_below(dice, 30);
        break;
    case 2:
        s->single.lost_percent = 0;
        break;
    default:
        crash(s);
    }
}

static void retry_due(struct scenario *s)
{
    for (uint32_t i = 0; i < s->ops_n; i++)
        if (s->ops[i].state == OP_RETRY && s->ops[i].retry_ms <= now_ms(s) && s->out < OUT_MAX)
            op_send(s, &s->ops[i]);
}

static void tell(struct scenario *s)
{
    struct dice *dice = &s->single.dice;
    uint64_t until = now_ms(s) + SCENARIO_MS, next_event = now_ms(s) + 2000;
    while (now_ms(s) < until) {
        s->t.store_down &= s->t.now.mono_ns < s->outage_until_ns;
        testcluster_run(&s->t, 1 + dice_below(dice, 100));
        if (now_ms(s) >= next_event) {
            something_happens(s);
            next_event = now_ms(s) + 500 + dice_below(dice, 4000);
        }
        if (s->out < OUT_MAX && dice_below(dice, 2) == 0)
            somebody_books(s);
        if (s->out < OUT_MAX && s->ops_n > 0 && dice_below(dice, 3) == 0)
            somebody_cancels(s);
        retry_due(s);
    }
}

/* No more faults; longer than the longest pause before a user is told again. */
static void calm_down(struct scenario *s)
{
    s->single.lost_percent = 0;
    s->t.store_down = false;
    for (int i = 0; i < 10000; i++) {
        testcluster_run(&s->t, 50);
        retry_due(s);
    }
    for (uint32_t i = 0; i < s->ops_n; i++)
        assert_true(s->ops[i].state >= OP_DONE);
}

/* ---- the judgement ---- */

/* What a slot should be by the clients' answers: the numbers of bookings acknowledged less those of
 * cancellations, and whether an outcome is not known. */
static void judge_slot(const struct scenario *s, uint32_t venue, uint32_t slot, int64_t found)
{
    int stands = 0;
    bool unknown = false;
    for (uint32_t i = 0; i < s->ops_n; i++) {
        const struct op *op = &s->ops[i];
        if (op->venue != venue || op->slot != slot)
            continue;
        unknown |= op->state == OP_UNKNOWN;
        if (op->state == OP_DONE)
            stands += op->type == OP_BOOK ? 1 : -1;
        /* A cancellation names its booking, and nothing brings it back. */
        if (op->type == OP_CANCEL && op->state == OP_DONE)
            assert_int_not_equal(found, op->booking);
    }
    if (venue == HASTY_VENUE)
        assert_int_equal(found, -1);
    if (unknown || venue == HASTY_VENUE)
        return;
    assert_int_equal(stands, found >= 0 ? 1 : 0);
    if (found >= 0)
        assert_int_equal(s->ops[found].state, OP_DONE);
}

struct seen {
    uint32_t user, venue, slot;
};

static size_t look_at_venues(struct scenario *s, struct seen *seen)
{
    size_t n = 0;
    for (uint32_t v = 0; v < VENUES; v++) {
        Gigbook__VenueBookingsResponse *list =
            ask(s, &venue_kind, v, "bookings", NULL, &gigbook__venue_bookings_response__descriptor);
        int64_t found[SLOTS];
        memset(found, 0xff, sizeof found);
        for (size_t i = 0; i < list->n_bookings; i++) {
            const Gigbook__Booking *b = list->bookings[i];
            uint32_t minute = 0;
            assert_true(slot_parse(b->slot, &minute));
            uint32_t slot = minute - FIRST_SLOT;
            assert_true(b->user_informed);
            found[slot] = strtol(b->reference + 1, NULL, 10);
            assert_int_equal(s->ops[found[slot]].user, strtoul(b->user, NULL, 10));
            seen[n++] = (struct seen){(uint32_t)strtoul(b->user, NULL, 10), v, slot};
        }
        for (uint32_t slot = 0; slot < SLOTS; slot++)
            judge_slot(s, v, slot, found[slot]);
        gigbook__venue_bookings_response__free_unpacked(list, NULL);
    }
    return n;
}

static void look_at_users(struct scenario *s, const struct seen *seen, size_t n)
{
    size_t listed = 0;
    for (uint32_t u = 0; u < USERS; u++) {
        Gigbook__UserBookingsResponse *list =
            ask(s, &user_kind, u, "bookings", NULL, &gigbook__user_bookings_response__descriptor);
        for (size_t i = 0; i < list->n_bookings; i++) {
            uint32_t minute = 0, venue = (uint32_t)strtoul(list->bookings[i]->venue, NULL, 10);
            bool known = false;
            assert_true(slot_parse(list->bookings[i]->slot, &minute));
            for (size_t k = 0; k < n; k++)
                known |= seen[k].user == u && seen[k].venue == venue &&
                         seen[k].slot == minute - FIRST_SLOT;
            assert_true(known);
        }
        listed += list->n_bookings;
        gigbook__user_bookings_response__free_unpacked(list, NULL);
    }
    assert_int_equal(listed, n);
}

static uint64_t run_scenario(uint64_t seed, struct scenario *s)
{
    static const struct troupe_kind *const kinds[] = {&user_kind, &venue_kind};
    struct seen seen[VENUES * SLOTS];
    memset(s, 0, sizeof *s);
    list_init(&s->attempts);
    s->single = (struct single){.reply = on_reply, .data = s};
    single_open(&s->t, &s->single, seed, kinds, 2);
    testcluster_start(&s->t, NODE);
    for (uint32_t v = 0; v < VENUES; v++) {
        Gigbook__CreateVenueRequest r = GIGBOOK__CREATE_VENUE_REQUEST__INIT;
        char name[] = "Ordino", country[] = "AD";
        r.name = name;
        r.country = country;
        r.hold_s = v == HASTY_VENUE ? HOLD_S : 0;
        gigbook__create_venue_response__free_unpacked(
            ask(s, &venue_kind, v, "create", &r.base, &gigbook__create_venue_response__descriptor),
            NULL);
    }
    tell(s);
    calm_down(s);
    look_at_users(s, seen, look_at_venues(s, seen));
    /* The same from the store. */
    assert_true(single_stop(&s->t, 60000));
    testcluster_start(&s->t, NODE);
    look_at_users(s, seen, look_at_venues(s, seen));
    uint64_t hash = s->single.hash;
    testcluster_close(&s->t);
    while (!list_is_empty(&s->attempts))
        attempt_free(LIST_ENTRY(s->attempts.next, struct attempt, link));
    return hash;
}

static void venues_and_users_agree_in_the_end(void **state)
{
    static struct scenario s;
    const char *only = getenv("TROUPE_TEST_SEED");
    uint64_t from = only == NULL ? 1 : strtoull(only, NULL, 0), to = only == NULL ? SEEDS : from;
    uint64_t booked = 0, cancelled = 0, crashes = 0;
    for (uint64_t seed = from; seed <= to; seed++) {
        printf("seed %llu\n", (unsigned long long)seed);
        run_scenario(seed, &s);
        booked += s.done[OP_BOOK];
        cancelled += s.done[OP_CANCEL];
        crashes += s.crashes;
    }
    printf("%llu booked, %llu cancelled, %llu crashes\n", (unsigned long long)booked,
           (unsigned long long)cancelled, (unsigned long long)crashes);
    assert_true(only != NULL || (booked > 1000 && cancelled > 500 && crashes > 100));
}

static void the_same_seed_is_the_same_scenario(void **state)
{
    static struct scenario s;
    uint64_t first = run_scenario(4711, &s);
    assert_true(first == run_scenario(4711, &s));
    assert_true(first != run_scenario(4712, &s));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(venues_and_users_agree_in_the_end),
        cmocka_unit_test(the_same_seed_is_the_same_scenario),
    };
    return cmocka_run_group_tests_name("gigbook_sim", tests, NULL, NULL);
}
