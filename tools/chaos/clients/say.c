/* What the clients tell the runner, as JSON lines; see clients.h. */
#include <inttypes.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/chaos/clients/clients.h"

enum { LOADS_MAX = 8, TIMES_MAX = 512, SLOW_MS = 1000, LINE_BYTES = 2048, HISTORY_BYTES = 8192 };

/* Since the last flush. */
struct tally {
    const char *load;
    uint32_t ok, refused, failed, times_n;
    uint32_t replica; /* of `ok`: calls that asked for the level `replica` */
    uint32_t statuses[TROUPE_STATUS_COUNT];
    float ms[TIMES_MAX], max_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER, printing = PTHREAD_MUTEX_INITIALIZER;
static struct tally tallies[LOADS_MAX];
static uint64_t epoch_ns, flushed_ns;

void say_open(uint64_t epoch)
{
    epoch_ns = epoch;
    flushed_ns = clients_now_ns();
}

double say_seconds(uint64_t ns)
{
    return (double)(int64_t)(ns - epoch_ns) / 1e9;
}

static void print(uint64_t at_ns, const char *members)
{
    pthread_mutex_lock(&printing);
    printf("{\"t\":%.4f,%s}\n", say_seconds(at_ns), members);
    fflush(stdout);
    pthread_mutex_unlock(&printing);
}

void say(uint64_t at_ns, const char *members, ...)
{
    char line[LINE_BYTES + HISTORY_BYTES];
    va_list args;
    va_start(args, members);
    vsnprintf(line, sizeof line, members, args);
    va_end(args);
    print(at_ns, line);
}

/* Nothing that ends a JSON string. */
static void make_plain(char *text)
{
    for (; *text != '\0'; text++) {
        if (*text == '"' || *text == '\\')
            *text = '\'';
        else if ((unsigned char)*text < ' ')
            *text = ' ';
    }
}

void say_wrong(struct clients *c, const char *load, const char *what, ...)
{
    char text[LINE_BYTES - 200];
    va_list args;
    va_start(args, what);
    vsnprintf(text, sizeof text, what, args);
    va_end(args);
    make_plain(text);
    atomic_fetch_add(&c->wrong, 1);
    say(clients_now_ns(), "\"what\":\"violation\",\"load\":\"%s\",\"text\":\"%s\"", load, text);
}

void say_wrong_history(struct clients *c, const char *load, const char *entity, const char *what,
                       const char *history)
{
    atomic_fetch_add(&c->wrong, 1);
    say(clients_now_ns(),
        "\"what\":\"violation\",\"load\":\"%s\",\"text\":\"%s: "
        "%s\",\"entity\":\"%s\",\"history\":[%s]",
        load, entity, what, entity, history);
}

void say_verdict(const char *load, uint64_t checked, const char *what, ...)
{
    char text[LINE_BYTES - 200];
    va_list args;
    va_start(args, what);
    vsnprintf(text, sizeof text, what, args);
    va_end(args);
    make_plain(text);
    say(clients_now_ns(),
        "\"what\":\"verdict\",\"load\":\"%s\",\"checked\":%" PRIu64 ",\"text\":\"%s\"", load,
        checked, text);
}

/* ---- calls ---- */

static struct tally *tally_of(const char *load)
{
    for (size_t i = 0; i < LOADS_MAX; i++) {
        if (tallies[i].load == NULL)
            tallies[i].load = load;
        if (strcmp(tallies[i].load, load) == 0)
            return &tallies[i];
    }
    return &tallies[0];
}

static bool is_refusal(enum troupe_status status)
{
    return status == TROUPE_ALREADY_EXISTS || status == TROUPE_FAILED_PRECONDITION ||
           status == TROUPE_NOT_FOUND || status == TROUPE_OUT_OF_RANGE;
}

bool is_answer(enum troupe_status status)
{
    return status == TROUPE_OK || is_refusal(status);
}

void tally_call(const struct call *call, const struct reply *reply, const char *message)
{
    float ms = (float)(reply->end_ns - reply->begin_ns) / 1e6F;
    bool refused = is_refusal(reply->status), ok = reply->status == TROUPE_OK;
    pthread_mutex_lock(&lock);
    struct tally *t = tally_of(call->load);
    t->ok += ok;
    t->replica += ok && call->least == TROUPE_ACK_REPLICA;
    t->refused += refused;
    t->failed += !ok && !refused;
    t->statuses[(int)reply->status < TROUPE_STATUS_COUNT ? (int)reply->status : TROUPE_UNKNOWN]++;
    t->max_ms = ms > t->max_ms ? ms : t->max_ms;
    if (t->times_n < TIMES_MAX)
        t->ms[t->times_n++] = ms;
    pthread_mutex_unlock(&lock);
    if (ms < SLOW_MS && (ok || refused))
        return;
    char text[400];
    snprintf(text, sizeof text, "%s", message);
    make_plain(text);
    say(reply->begin_ns,
        "\"what\":\"call\",\"end\":%.4f,\"load\":\"%s\",\"entity\":\"%s/%s\",\"method\":\"%s\","
        "\"status\":\"%s\",\"message\":\"%s\"",
        say_seconds(reply->end_ns), call->load, call->kind, call->id, call->method,
        troupe_status_name(reply->status), text);
}

static int compare(const void *a, const void *b)
{
    float x = *(const float *)a, y = *(const float *)b;
    return (x > y) - (x < y);
}

static void flush_one(const struct tally *t, uint64_t since_ns, uint64_t now_ns)
{
    char statuses[400] = "";
    size_t at = 0;
    for (int i = 1; i < TROUPE_STATUS_COUNT; i++) {
        if (t->statuses[i] > 0)
            at += (size_t)snprintf(statuses + at, sizeof statuses - at, "%s\"%s\":%u",
                                   at == 0 ? "" : ",", troupe_status_name(i), t->statuses[i]);
    }
    say(since_ns,
        "\"what\":\"calls\",\"ms\":%" PRIu64 ",\"load\":\"%s\",\"ok\":%u,\"refused\":%u,"
        "\"failed\":%u,\"replica\":%u,\"p50_ms\":%.2f,\"max_ms\":%.2f,\"statuses\":{%s}",
        (now_ns - since_ns) / 1000000, t->load, t->ok, t->refused, t->failed, t->replica,
        (double)t->ms[t->times_n / 2], (double)t->max_ms, statuses);
}

void tally_flush(void)
{
    static struct tally copies[LOADS_MAX];
    pthread_mutex_lock(&lock);
    memcpy(copies, tallies, sizeof copies);
    for (size_t i = 0; i < LOADS_MAX; i++)
        tallies[i] = (struct tally){.load = tallies[i].load};
    uint64_t since_ns = flushed_ns;
    flushed_ns = clients_now_ns();
    pthread_mutex_unlock(&lock);
    for (size_t i = 0; i < LOADS_MAX; i++) {
        if (copies[i].times_n == 0)
            continue;
        qsort(copies[i].ms, copies[i].times_n, sizeof copies[i].ms[0], compare);
        flush_one(&copies[i], since_ns, flushed_ns);
    }
}
