/* See clients.h. */
#include "tools/chaos/clients/clients.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "tools/chaos/clients/call_text.h"
#include "tools/chaos/clients/json_form.h"
#include "tools/chaos/clients/own.h"

enum { LOADS_N = 7, THREADS_MAX = 128, FLUSH_MS = 200 };

static const struct load *const loads[LOADS_N] = {&registers_load, &counters_load, &sends_load,
                                                  &watches_load,   &bookings_load, &acks_load,
                                                  &own_load};

/* ---- chance and time ---- */

uint64_t clients_now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

bool clients_are_patient(const struct clients *c, uint64_t since_ns)
{
    uint64_t over_ns = atomic_load(&c->over_ns), from_ns = since_ns > over_ns ? since_ns : over_ns;
    return over_ns == 0 || clients_now_ns() < from_ns + c->patience_ms * UINT64_C(1000000);
}

void clients_pause(uint32_t ms)
{
    nanosleep(&(struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L}, NULL);
}

uint64_t clients_roll(uint64_t *dice, uint64_t below)
{
    return call_text_roll(dice) % below;
}

void clients_think(struct clients *c, uint64_t *dice)
{
    clients_pause(c->think_ms / 2 + (uint32_t)clients_roll(dice, c->think_ms + 1));
}

/* ---- calls ---- */

bool clients_call(struct clients *c, const struct call *call, struct reply *reply)
{
    struct troupe_answer answer;
    char json[JSON_FORM_BYTES];
    bool changes_form = c->json_kinds && json_form_write(call, json);
    const struct troupe_request request = {
        .kind = call->kind,
        .id = call->id,
        .method = call->method,
        .payload = changes_form ? troupe_bytes_of(json) : call->payload,
        .ack = call->hasty ? call->least : TROUPE_ACK_DURABLE,
        .flags = call->json || changes_form ? TROUPE_CALL_JSON : 0,
        .timeout_ms = CALL_MS};
    reply->len = 0;
    reply->begin_ns = clients_now_ns();
    reply->status = troupe_client_request(c->client, &request, &answer);
    reply->end_ns = clients_now_ns();
    reply->answered = answer.answered;
    reply->ack = answer.ack;
    reply->version = answer.version;
    tally_call(call, reply, reply->status == TROUPE_OK ? "" : answer.message);
    if (is_answer(reply->status))
        pulses_answered(reply);
    if (reply->status == TROUPE_OK) {
        reply->len = answer.payload.len < REPLY_BYTES_MAX ? answer.payload.len : REPLY_BYTES_MAX;
        if (reply->len > 0)
            memcpy(reply->data, answer.payload.data, reply->len);
        troupe_answer_free(&answer);
    } else {
        reply->len =
            (size_t)snprintf((char *)reply->data, sizeof reply->data, "%s", answer.message);
    }
    reply->data[reply->len] = '\0';
    if (changes_form && reply->status == TROUPE_OK)
        json_form_read(call, reply);
    return reply->status == TROUPE_OK;
}

bool clients_insist(struct clients *c, const struct call *call, struct reply *reply)
{
    uint64_t since_ns = clients_now_ns();
    while (!clients_call(c, call, reply)) {
        if (!clients_are_patient(c, since_ns))
            return false;
        clients_pause(50);
    }
    return true;
}

/* ---- the program ---- */

struct worker {
    struct clients *c;
    const struct load *load;
    uint32_t number;
    bool is_pulse;
    pthread_t thread;
};

static atomic_uint working;

static void *work(void *data)
{
    struct worker *w = data;
    if (w->is_pulse)
        pulses_join(w->number);
    w->load->work(w->c, w->number);
    atomic_fetch_sub(&working, 1);
    return NULL;
}

static uint32_t start(struct clients *c, const char *names, struct worker workers[THREADS_MAX])
{
    uint32_t n = 0;
    const struct load *pulse = strstr(names, counters_load.name) != NULL ? &counters_load : NULL;
    for (size_t i = 0; i < LOADS_N; i++) {
        if (strstr(names, loads[i]->name) == NULL)
            continue;
        if (pulse == NULL)
            pulse = loads[i];
        if (pulse == loads[i])
            pulses_expect(pulse->threads);
        for (uint32_t k = 0; k < loads[i]->threads && n < THREADS_MAX; k++) {
            workers[n] = (struct worker){
                .c = c, .load = loads[i], .number = k, .is_pulse = loads[i] == pulse};
            atomic_fetch_add(&working, 1);
            if (pthread_create(&workers[n].thread, NULL, work, &workers[n]) != 0)
                abort();
            n++;
        }
    }
    return n;
}

static void finish(struct clients *c)
{
    if (atomic_load(&c->over))
        return;
    atomic_store(&c->over_ns, clients_now_ns());
    atomic_store(&c->over, true);
}

/* False: the runner has gone, or wants the clients to finish. */
static bool obey(struct clients *c)
{
    static char line[64];
    static size_t len;
    ssize_t n = read(0, line + len, sizeof line - 1 - len);
    if (n <= 0)
        return false;
    line[len += (size_t)n] = '\0';
    for (char *end; (end = strchr(line, '\n')) != NULL;) {
        if (strncmp(line, "mark ", 5) == 0)
            pulses_mark((uint32_t)strtoul(line + 5, NULL, 10));
        if (strncmp(line, "rest", 4) == 0)
            finish(c);
        len -= (size_t)(end + 1 - line);
        memmove(line, end + 1, len + 1);
    }
    return !atomic_load(&c->over);
}

static void run(struct clients *c, const char *names)
{
    static struct worker workers[THREADS_MAX];
    struct pollfd input = {.fd = 0, .events = POLLIN};
    uint32_t n = start(c, names, workers);
    while (atomic_load(&working) > 0) {
        if (poll(&input, 1, FLUSH_MS) > 0 && !obey(c)) {
            finish(c);
            input.fd = -1;
        }
        tally_flush();
    }
    for (uint32_t i = 0; i < n; i++)
        pthread_join(workers[i].thread, NULL);
    for (size_t i = 0; i < LOADS_N; i++) {
        if (strstr(names, loads[i]->name) != NULL)
            loads[i]->end(c);
    }
    tally_flush();
}

static int wrong_usage(const char *what)
{
    fprintf(stderr,
            "troupe-chaos-clients: %s\n"
            "usage: troupe-chaos-clients ADDRESSES LOADS RUN SEED THINK_MS PATIENCE_MS EPOCH_NS "
            "structs|json [KINDS CALLS]\n",
            what);
    return 2;
}

int main(int argc, char **argv)
{
    static struct clients c;
    char errmsg[1100];
    if (argc != 9 && argc != 11)
        return wrong_usage("it is started by troupe-chaos");
    c.run = argv[3];
    c.seed = strtoull(argv[4], NULL, 10);
    c.think_ms = (uint32_t)strtoul(argv[5], NULL, 10);
    c.patience_ms = (uint32_t)strtoul(argv[6], NULL, 10);
    say_open(strtoull(argv[7], NULL, 10));
    c.json_kinds = strcmp(argv[8], "json") == 0;
    if (argc == 11 && own_open(argv[9], argv[10], errmsg, sizeof errmsg) != 0)
        return wrong_usage(errmsg);
    const struct troupe_client_tls tls = {.ca = getenv("TROUPE_TLS_CA"),
                                          .certificate = getenv("TROUPE_TLS_CERT"),
                                          .key = getenv("TROUPE_TLS_KEY"),
                                          .secret = getenv("TROUPE_CLUSTER_SECRET_FILE")};
    const struct troupe_client_options options = {.addresses = argv[1],
                                                  .retry_delay_ms = 10,
                                                  .tls = tls.ca || tls.secret ? &tls : NULL,
                                                  .token_file = getenv("TROUPE_TOKEN_FILE")};
    if (troupe_client_open(&c.client, &options, errmsg, sizeof errmsg) != 0)
        return wrong_usage(errmsg);
    run(&c, argv[2]);
    troupe_client_close(c.client);
    return atomic_load(&c.wrong) > 0;
}
