/* Watches: their events come in order, over lost connections, and in few polls. The node of these
 * tests has topics that count: the event n of a topic is the text n. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/invariant.h"
#include "fake_node.h"
#include "topic.pb-c.h"
#include "troupe/client.h"

enum { WAIT_S = 10, KEPT = 5 /* events */ };

/* ---- the node ---- */

struct board {
    pthread_mutex_t mu;
    pthread_cond_t cond;
    unsigned last; /* of all topics */
    unsigned polls, places_max;
    atomic_uint leaves_n;
    unsigned busy;      /* so many polls are refused for now */
    uint64_t paused_ms; /* from the last of them to the next poll */
    uint64_t refused_ms;
    uint8_t packed[1 << 20];
};

static uint64_t time_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void add_events(Troupe__Rpc__News *news, unsigned from, unsigned to)
{
    static Troupe__Rpc__Event events[KEPT];
    static Troupe__Rpc__Event *list[KEPT];
    static char texts[KEPT][2][16];
    news->events = list;
    for (unsigned n = from; n <= to; n++) {
        size_t i = news->n_events++;
        troupe__rpc__event__init(&events[i]);
        snprintf(texts[i][0], sizeof texts[i][0], "1.%u", n);
        snprintf(texts[i][1], sizeof texts[i][1], "%u", n);
        events[i].token = texts[i][0];
        events[i].payload = (ProtobufCBinaryData){strlen(texts[i][1]), (uint8_t *)texts[i][1]};
        list[i] = &events[i];
    }
}

/* False: there is nothing to tell. */
static bool tell(struct board *b, const Troupe__Rpc__Watch *w, Troupe__Rpc__News *news)
{
    static char token[16];
    unsigned since = 0;
    bool begins = w->token[0] == '\0';
    if (!begins && sscanf(w->token, "1.%u", &since) != 1)
        return false;
    if (!begins && since == b->last)
        return false;
    news->topic = w->topic;
    news->resync = begins || since + KEPT < b->last;
    snprintf(token, sizeof token, "1.%u", b->last);
    news->token = token;
    if (!news->resync) {
        add_events(news, since + 1, b->last);
    } else if (!begins && w->lag == TROUPE__RPC__LAG__LATEST) {
        news->missed = b->last - since - 1;
        add_events(news, b->last, b->last);
    } else if (!begins) {
        news->missed = b->last - since;
    }
    return true;
}

/* Refuses the whole poll for one of its watches, as a node does. */
static bool refuse(struct board *b, const Troupe__Rpc__PollRequest *poll, struct rpc_result *result)
{
    uint64_t now_ms = time_ms();
    b->paused_ms = b->refused_ms == 0 ? b->paused_ms : now_ms - b->refused_ms;
    b->refused_ms = 0;
    for (size_t i = 0; i < poll->n_watches && result->status == TROUPE_OK; i++) {
        if (strcmp(poll->watches[i]->token, "rubbish") == 0)
            result->status = TROUPE_INVALID_ARGUMENT;
        else if (strcmp(poll->watches[i]->topic, "secret") == 0)
            result->status = TROUPE_PERMISSION_DENIED;
    }
    if (result->status == TROUPE_OK && b->busy > 0) {
        b->busy--;
        b->refused_ms = now_ms;
        result->status = TROUPE_RESOURCE_EXHAUSTED;
    }
    result->message = troupe_bytes_of("the test says so");
    return result->status != TROUPE_OK;
}

static enum fake_action answer(void *data, const struct rpc_request *request,
                               struct rpc_reply *reply)
{
    struct board *b = data;
    const struct rpc_call *call = &request->calls[0];
    if (!troupe_bytes_equal(call->method, troupe_bytes_of("poll")))
        return FAKE_REPLY;
    Troupe__Rpc__PollRequest *poll =
        troupe__rpc__poll_request__unpack(NULL, call->payload.len, call->payload.data);
    pthread_mutex_lock(&b->mu);
    if (refuse(b, poll, &reply->results[0])) {
        pthread_mutex_unlock(&b->mu);
        troupe__rpc__poll_request__free_unpacked(poll, NULL);
        return FAKE_REPLY;
    }
    b->polls++;
    b->leaves_n += (unsigned)poll->leave;
    b->places_max = poll->n_watches > b->places_max ? (unsigned)poll->n_watches : b->places_max;
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_nsec += 20000000;
    until.tv_sec += until.tv_nsec / 1000000000;
    until.tv_nsec %= 1000000000;
    Troupe__Rpc__News news = TROUPE__RPC__NEWS__INIT;
    size_t len = 0;
    int rc = 0;
    do {
        for (size_t i = 0; i < poll->n_watches; i++) {
            troupe__rpc__news__init(&news);
            if (!tell(b, poll->watches[i], &news))
                continue;
            for (size_t k = 0; poll->json && k < news.n_events; k++)
                news.events[k]->json = (char *)news.events[k]->payload.data;
            /* PollReply.news, one after the other */
            Troupe__Rpc__News *list[] = {&news};
            Troupe__Rpc__PollReply one = TROUPE__RPC__POLL_REPLY__INIT;
            one.news = list;
            one.n_news = 1;
            len += troupe__rpc__poll_reply__pack(&one, b->packed + len);
        }
        if (len == 0)
            rc = pthread_cond_timedwait(&b->cond, &b->mu, &until);
    } while (len == 0 && rc == 0);
    pthread_mutex_unlock(&b->mu);
    troupe__rpc__poll_request__free_unpacked(poll, NULL);
    reply->results[0].payload = troupe_bytes(b->packed, len);
    return FAKE_REPLY;
}

static void publish(struct board *b, unsigned n)
{
    pthread_mutex_lock(&b->mu);
    b->last += n;
    pthread_cond_broadcast(&b->cond);
    pthread_mutex_unlock(&b->mu);
}

/* ---- who watches ---- */

struct seen {
    pthread_mutex_t mu;
    pthread_cond_t cond;
    struct troupe_watch *watch;
    unsigned events, last, states, gaps, ends;
    unsigned as_json; /* events */
    enum troupe_status status;
    unsigned close_at; /* closes itself in the callback of that event */
    char token[32];
};

static void note(struct troupe_watch *watch, const struct troupe_news *news, void *data)
{
    struct seen *s = data;
    pthread_mutex_lock(&s->mu);
    if (news->type == TROUPE_NEWS_EVENT) {
        char text[16] = "";
        memcpy(text, news->payload.data, news->payload.len);
        unsigned n = (unsigned)atoi(text);
        if (s->last != 0 && n != s->last + 1 + news->missed)
            s->gaps += 1000; /* nobody has said so */
        s->last = n;
        s->as_json += strcmp(news->json, text) == 0;
        s->events++;
    } else if (news->type == TROUPE_NEWS_STATE) {
        s->states++;
        s->gaps += news->gap;
        s->last = (unsigned)atoi(news->token + 2);
    } else {
        s->ends++;
        s->status = news->status;
    }
    snprintf(s->token, sizeof s->token, "%s", news->token);
    bool closes = s->close_at != 0 && s->last == s->close_at;
    pthread_cond_broadcast(&s->cond);
    pthread_mutex_unlock(&s->mu);
    if (closes)
        troupe_watch_close(watch);
}

static void wait_for(struct seen *s, const unsigned *counter, unsigned n)
{
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += WAIT_S;
    int rc = 0;
    pthread_mutex_lock(&s->mu);
    while (*counter < n && rc == 0)
        rc = pthread_cond_timedwait(&s->cond, &s->mu, &until);
    unsigned now = *counter;
    pthread_mutex_unlock(&s->mu);
    if (now < n)
        fail_msg("%u, and %u was expected", now, n);
}

struct fixture {
    struct board board;
    struct fake_node *node;
    struct troupe_client *client;
};

static int set_up(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    char errmsg[256];
    pthread_mutex_init(&f->board.mu, NULL);
    pthread_cond_init(&f->board.cond, NULL);
    f->node = fake_node_start(0, NULL, answer, &f->board);
    struct troupe_client_options options = {.addresses = fake_node_address(f->node)};
    assert_int_equal(troupe_client_open(&f->client, &options, errmsg, sizeof errmsg), 0);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    troupe_client_close(f->client);
    fake_node_stop(f->node);
    free(f);
    return 0;
}

static void watch_as(struct fixture *f, struct seen *s, const char *topic, const char *token,
                     enum troupe_watch_policy policy, unsigned flags)
{
    memset(s, 0, sizeof *s);
    pthread_mutex_init(&s->mu, NULL);
    pthread_cond_init(&s->cond, NULL);
    assert_int_equal(troupe_watch_open(&s->watch, f->client, topic, token, policy, flags, note, s),
                     0);
}

static void watch(struct fixture *f, struct seen *s, const char *topic, const char *token,
                  enum troupe_watch_policy policy)
{
    watch_as(f, s, topic, token, policy, 0);
}

static unsigned refused_left(struct fixture *f)
{
    pthread_mutex_lock(&f->board.mu);
    unsigned n = f->board.busy;
    pthread_mutex_unlock(&f->board.mu);
    return n;
}

static void refuse_polls(struct fixture *f, unsigned n)
{
    pthread_mutex_lock(&f->board.mu);
    f->board.busy = n;
    pthread_mutex_unlock(&f->board.mu);
    for (int i = 0; i < 1000 * WAIT_S && refused_left(f) > 0; i++)
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    assert_int_equal(refused_left(f), 0);
}

static uint64_t paused_ms(struct fixture *f)
{
    pthread_mutex_lock(&f->board.mu);
    uint64_t ms = f->board.paused_ms;
    pthread_mutex_unlock(&f->board.mu);
    return ms;
}

static void events_come_in_order_over_lost_connections(void **state)
{
    struct fixture *f = *state;
    struct seen s;
    watch(f, &s, "x", NULL, TROUPE_WATCH_RESYNC);
    wait_for(&s, &s.states, 1);
    for (unsigned i = 1; i <= 40; i++) {
        publish(&f->board, 1 + i % 3);
        if (i % 8 == 0)
            fake_node_hang_up(f->node);
        wait_for(&s, &s.last, f->board.last);
    }
    assert_int_equal(s.events, f->board.last);
    assert_int_equal(s.gaps, 0);
    troupe_watch_close(s.watch);
}

/* The pauses between refused polls double, and are short again after a good one. */
static void refused_polls_come_again(void **state)
{
    enum { REFUSED = 6, FIRST_MS = 50, LAST_MS = FIRST_MS << (REFUSED - 1) };
    struct fixture *f = *state;
    struct seen s;
    watch(f, &s, "x", NULL, TROUPE_WATCH_RESYNC);
    wait_for(&s, &s.states, 1);
    refuse_polls(f, REFUSED);
    publish(&f->board, 1);
    wait_for(&s, &s.last, 1);
    assert_true(paused_ms(f) >= LAST_MS);
    refuse_polls(f, 1);
    publish(&f->board, 1);
    wait_for(&s, &s.last, 2);
    assert_in_range(paused_ms(f), FIRST_MS, LAST_MS);
    troupe_watch_close(s.watch);
}

static void who_missed_something_is_told(void **state)
{
    struct fixture *f = *state;
    struct seen resync, latest, strict, back;
    publish(&f->board, 3);
    watch(f, &back, "a", "1.1", TROUPE_WATCH_RESYNC); /* from an earlier run of the program */
    wait_for(&back, &back.last, 3);
    assert_int_equal(back.states, 0);
    publish(&f->board, 20);
    watch(f, &resync, "b", "1.1", TROUPE_WATCH_RESYNC);
    watch(f, &latest, "c", "1.1", TROUPE_WATCH_LATEST);
    watch(f, &strict, "d", "1.1", TROUPE_WATCH_CLOSE);
    wait_for(&resync, &resync.gaps, 1);
    wait_for(&latest, &latest.last, 23);
    wait_for(&strict, &strict.ends, 1);
    assert_int_equal(strict.status, TROUPE_OUT_OF_RANGE);
    publish(&f->board, 1);
    wait_for(&resync, &resync.last, 24);
    assert_int_equal(strict.events + strict.states, 0);
    struct seen *all[] = {&resync, &latest, &strict, &back};
    for (size_t i = 0; i < 4; i++)
        troupe_watch_close(all[i]->watch);
}

/* Watches of one topic that differ in what they want are told each in its way. */
static void each_gets_what_it_wants(void **state)
{
    struct fixture *f = *state;
    struct seen new, json, behind, far, latest, strict;
    publish(&f->board, KEPT + 5);
    watch(f, &new, "x", NULL, TROUPE_WATCH_RESYNC);
    watch(f, &behind, "x", "1.8", TROUPE_WATCH_RESYNC);
    watch_as(f, &json, "x", "1.7", TROUPE_WATCH_RESYNC, TROUPE_WATCH_JSON);
    watch(f, &far, "x", "1.2", TROUPE_WATCH_RESYNC);
    watch(f, &latest, "x", "1.2", TROUPE_WATCH_LATEST);
    watch(f, &strict, "x", "1.2", TROUPE_WATCH_CLOSE);
    struct seen *all[] = {&new, &behind, &json, &far, &latest, &strict};
    static const unsigned events[] = {0, 2, 3, 0, 1, 0}, states[] = {1, 0, 0, 1, 0, 0};
    for (size_t i = 0; i < 5; i++) {
        wait_for(all[i], &all[i]->last, KEPT + 5);
        assert_int_equal(all[i]->events, events[i]);
        assert_int_equal(all[i]->states, states[i]);
        assert_int_equal(all[i]->gaps, all[i] == &far);
        assert_int_equal(all[i]->as_json, all[i] == &json ? events[i] : 0);
    }
    wait_for(&strict, &strict.ends, 1);
    for (size_t i = 0; i < 6; i++)
        troupe_watch_close(all[i]->watch);
}

/* A watch that is refused ends by itself, also if it was polled together with others. */
static void refused_watches_end_and_the_others_go_on(void **state)
{
    struct fixture *f = *state;
    struct seen good[3], bad[2];
    pthread_mutex_lock(&f->board.mu);
    f->board.busy = 1;
    pthread_mutex_unlock(&f->board.mu);
    watch(f, &good[0], "a", NULL, TROUPE_WATCH_RESYNC); /* refused at first, as all of them */
    watch(f, &good[1], "b", NULL, TROUPE_WATCH_RESYNC);
    watch(f, &bad[0], "c", "rubbish", TROUPE_WATCH_RESYNC);
    watch(f, &bad[1], "secret", NULL, TROUPE_WATCH_RESYNC);
    watch(f, &good[2], "d", "1.0", TROUPE_WATCH_RESYNC);
    for (size_t i = 0; i < 2; i++) {
        wait_for(&bad[i], &bad[i].ends, 1);
        assert_int_equal(bad[i].status,
                         i == 0 ? TROUPE_INVALID_ARGUMENT : TROUPE_PERMISSION_DENIED);
    }
    publish(&f->board, 1);
    for (size_t i = 0; i < 3; i++) {
        wait_for(&good[i], &good[i].last, 1);
        assert_int_equal(good[i].ends, 0);
        troupe_watch_close(good[i].watch);
    }
    for (size_t i = 0; i < 2; i++)
        troupe_watch_close(bad[i].watch);

    struct troupe_watch *w;
    char long_name[257];
    memset(long_name, 'x', 256);
    long_name[256] = '\0';
    const char *const names[] = {"", "\xff", long_name};
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(
            troupe_watch_open(&w, f->client, names[i], NULL, TROUPE_WATCH_RESYNC, 0, note, NULL),
            TROUPE_EINVAL);
    assert_int_equal(
        troupe_watch_open(&w, f->client, "x", long_name, TROUPE_WATCH_RESYNC, 0, note, NULL),
        TROUPE_EINVAL);
}

static void many_watches_share_few_polls(void **state)
{
    enum { WATCHES = 1500 };
    struct fixture *f = *state;
    struct seen *all = calloc(WATCHES, sizeof *all);
    char topic[16];
    /* The server answers nothing meanwhile. Else a slow loop would get a poll for each watch. */
    pthread_mutex_lock(&f->board.mu);
    for (unsigned i = 0; i < WATCHES; i++) {
        snprintf(topic, sizeof topic, "t%u", i % 300);
        watch(f, &all[i], topic, NULL, TROUPE_WATCH_RESYNC);
    }
    pthread_mutex_unlock(&f->board.mu);
    for (unsigned i = 0; i < WATCHES; i++)
        wait_for(&all[i], &all[i].states, 1);
    publish(&f->board, 1);
    for (unsigned i = 0; i < WATCHES; i++)
        wait_for(&all[i], &all[i].last, 1);
    pthread_mutex_lock(&f->board.mu);
    unsigned places_max = f->board.places_max, polls = f->board.polls;
    pthread_mutex_unlock(&f->board.mu);
    assert_in_range(places_max, 200, 300);
    assert_in_range(polls, 2, 200);
    /* Half are closed, half are left to the client. */
    for (unsigned i = 0; i < WATCHES; i += 2)
        troupe_watch_close(all[i].watch);
    troupe_client_close(f->client);
    f->client = NULL;
    free(all);
}

static void a_callback_may_close_its_watch(void **state)
{
    struct fixture *f = *state;
    struct seen s, other;
    watch(f, &other, "x", NULL, TROUPE_WATCH_RESYNC);
    watch(f, &s, "x", NULL, TROUPE_WATCH_RESYNC);
    wait_for(&other, &other.states, 1);
    wait_for(&s, &s.states, 1);
    pthread_mutex_lock(&s.mu);
    s.close_at = 2;
    pthread_mutex_unlock(&s.mu);
    publish(&f->board, 4);
    wait_for(&other, &other.last, 4);
    publish(&f->board, 1);
    wait_for(&other, &other.last, 5);
    assert_int_equal(s.last, 2);
    troupe_watch_close(other.watch);
}

static void closing_asks_the_node_to_end_the_poll(void **state)
{
    struct fixture *f = *state;
    struct seen s;
    /* A watch that is closed between two polls has none to end, so this may take several tries. */
    for (uint64_t end_ms = time_ms() + WAIT_S * 1000; f->board.leaves_n == 0;) {
        assert_true(time_ms() < end_ms);
        watch(f, &s, "room:1", NULL, TROUPE_WATCH_RESYNC);
        wait_for(&s, &s.states, 1);
        nanosleep(&(struct timespec){.tv_nsec = 5000000}, NULL);
        troupe_watch_close(s.watch);
    }
}

/* ---- closed by another thread ---- */

static _Thread_local struct troupe_client *closes; /* the client of the watch that it closes */
static atomic_bool callback_runs, waits, callback_is_over;
static _Atomic(void *) needed; /* the watch, while a thread waits for its callback */

int __real_pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mu);
int __wrap_pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mu);
void __real_free(void *memory);
void __wrap_free(void *memory);

/* Returns when all that had come for the client before is dealt with. */
static void wait_for_an_answer(struct troupe_client *c)
{
    struct troupe_batch *b = troupe_batch_new(c);
    assert_int_equal(troupe_batch_add(b, troupe_bytes_of("k"), troupe_bytes_of("1"),
                                      troupe_bytes_of("get"), troupe_bytes(NULL, 0),
                                      TROUPE_ACK_MEMORY, 0),
                     0);
    assert_int_equal(troupe_batch_send_wait(b, 1000 * WAIT_S), 0);
    troupe_batch_free(b);
}

/* A thread that closes a watch wakes up late: the poll that has called back is over by then. */
int __wrap_pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mu)
{
    struct troupe_client *c = closes;
    closes = NULL;
    atomic_store(&waits, c != NULL || atomic_load(&waits));
    int rc = __real_pthread_cond_wait(cond, mu);
    if (c == NULL)
        return rc;
    pthread_mutex_unlock(mu);
    wait_for_an_answer(c);
    pthread_mutex_lock(mu);
    atomic_store(&needed, NULL);
    return rc;
}

void __wrap_free(void *memory)
{
    INVARIANT(memory == NULL || memory != atomic_load(&needed));
    __real_free(memory);
}

static void wait_until(const atomic_bool *flag)
{
    for (int i = 0; i < 1000 * WAIT_S && !atomic_load(flag); i++)
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
}

static void stay_until_it_is_closed(struct troupe_watch *watch, const struct troupe_news *news,
                                    void *data)
{
    (void)watch;
    (void)news;
    (void)data;
    atomic_store(&callback_runs, true);
    wait_until(&waits);
    atomic_store(&callback_is_over, true);
}

static void closing_waits_for_the_callback(void **state)
{
    struct fixture *f = *state;
    struct troupe_watch *w;
    assert_int_equal(troupe_watch_open(&w, f->client, "x", NULL, TROUPE_WATCH_RESYNC, 0,
                                       stay_until_it_is_closed, NULL),
                     0);
    wait_until(&callback_runs);
    closes = f->client;
    atomic_store(&needed, w);
    troupe_watch_close(w);
    assert_true(atomic_load(&callback_is_over));
}

static atomic_bool begun;
static atomic_uint events_n;

/* The first event takes until somebody closes the watch. */
static void count_events(struct troupe_watch *watch, const struct troupe_news *news, void *data)
{
    (void)watch;
    (void)data;
    atomic_store(&begun, true);
    if (news->type != TROUPE_NEWS_EVENT)
        return;
    atomic_fetch_add(&events_n, 1);
    atomic_store(&callback_runs, true);
    wait_until(&waits);
}

static void closing_waits_for_one_callback(void **state)
{
    struct fixture *f = *state;
    struct troupe_watch *w;
    atomic_store(&callback_runs, false);
    atomic_store(&waits, false);
    assert_int_equal(
        troupe_watch_open(&w, f->client, "x", NULL, TROUPE_WATCH_RESYNC, 0, count_events, NULL), 0);
    wait_until(&begun);
    publish(&f->board, KEPT); /* they come with one answer */
    wait_until(&callback_runs);
    closes = f->client;
    atomic_store(&needed, w);
    troupe_watch_close(w);
    assert_int_equal(atomic_load(&events_n), 1);
}

/* After a refused poll, both watches wait for the next one with the same topic and token. */
static void watches_at_one_position_keep_their_own_policies(void **state)
{
    struct fixture *f = *state;
    struct seen resync, latest;
    publish(&f->board, 2);
    watch(f, &resync, "x", "1.1", TROUPE_WATCH_RESYNC);
    watch(f, &latest, "x", "1.1", TROUPE_WATCH_LATEST);
    wait_for(&resync, &resync.last, 2);
    wait_for(&latest, &latest.last, 2);
    refuse_polls(f, 3);
    publish(&f->board, 20);
    wait_for(&resync, &resync.last, 22);
    wait_for(&latest, &latest.last, 22);
    troupe_watch_close(resync.watch);
    troupe_watch_close(latest.watch);
    assert_int_equal(resync.events, 1);
    assert_int_equal(resync.gaps, 1);
    assert_int_equal(latest.events, 2);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(events_come_in_order_over_lost_connections),
        TEST(refused_polls_come_again),
        TEST(who_missed_something_is_told),
        TEST(each_gets_what_it_wants),
        TEST(refused_watches_end_and_the_others_go_on),
        TEST(many_watches_share_few_polls),
        TEST(a_callback_may_close_its_watch),
        TEST(closing_asks_the_node_to_end_the_poll),
        TEST(closing_waits_for_the_callback),
        TEST(closing_waits_for_one_callback),
        TEST(watches_at_one_position_keep_their_own_policies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
