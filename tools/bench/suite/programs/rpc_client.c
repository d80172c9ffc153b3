/* Troupe's counterpart of redis-benchmark. Uses only the public client library.
 *
 * `incr` and `incr_durable` increment random counters and print the calls per second. `read` reads
 * the counters in order and prints their sum. Each reply sends the next batch. A failed call ends
 * the program. */
#include <inttypes.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "troupe/client.h"

enum { TIMEOUT_MS = 60000, IN_FLIGHT_MAX = 256, ID_BYTES = 20 };

struct run {
    struct troupe_bytes method;
    bool reads;
    uint64_t entities, calls, batch_calls, in_flight;
    _Atomic uint64_t next, sum;
    sem_t finished;
};

static _Noreturn void fail(struct troupe_bytes message)
{
    fprintf(stderr, "error: %.*s\n", (int)message.len,
            message.len > 0 ? (const char *)message.data : "");
    _Exit(1);
}

/* Maps a call's number to a pseudorandom one, with the multipliers of SplitMix64. */
static uint64_t scatter(uint64_t number)
{
    uint64_t x = number * 0x9E3779B97F4A7C15U;
    return ((x ^ (x >> 31)) * 0xBF58476D1CE4E5B9U) >> 24;
}

/* Formats an ID without snprintf, which would take CPU time from the node. */
static struct troupe_bytes format_id(char text[ID_BYTES], uint64_t number)
{
    size_t at = ID_BYTES;
    do {
        text[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    return troupe_bytes(text + at, ID_BYTES - at);
}

/* Decodes a counter's reply: a one-byte tag and a varint, or nothing for 0. */
static uint64_t decode_count(struct troupe_bytes reply)
{
    const uint8_t *bytes = (const uint8_t *)reply.data;
    uint64_t count = 0;
    for (size_t at = reply.len; at > 1; at--)
        count = (count << 7) | (bytes[at - 1] & 0x7FU);
    return count;
}

static void on_reply(struct troupe_batch *batch, void *data);

static void send_next(struct run *run, struct troupe_batch *batch)
{
    uint64_t first = atomic_fetch_add(&run->next, run->batch_calls);
    if (first >= run->calls) {
        sem_post(&run->finished);
        return;
    }
    for (uint64_t i = first; i < first + run->batch_calls && i < run->calls; i++) {
        char text[ID_BYTES];
        struct troupe_bytes id = format_id(text, run->reads ? i : scatter(i) % run->entities);
        if (troupe_batch_add(batch, troupe_bytes_of("counter"), id, run->method,
                             troupe_bytes_of(""), TROUPE_ACK_MEMORY, 0) != 0)
            fail(troupe_bytes_of("cannot add a call to the batch"));
    }
    if (troupe_batch_send(batch, TIMEOUT_MS, on_reply, run) != 0)
        fail(troupe_bytes_of("cannot send the batch"));
}

static void on_reply(struct troupe_batch *batch, void *data)
{
    struct run *run = data;
    for (size_t i = 0, n = troupe_batch_count(batch); i < n; i++) {
        const struct troupe_call_result *result = troupe_batch_result(batch, i);
        if (result->status != TROUPE_OK)
            fail(result->message);
        if (run->reads)
            atomic_fetch_add(&run->sum, decode_count(result->payload));
    }
    troupe_batch_reset(batch);
    send_next(run, batch);
}

static double now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Makes all calls, and returns the seconds that they took. */
static double call_all(struct run *run, struct troupe_client *client)
{
    struct troupe_batch *batches[IN_FLIGHT_MAX];
    const uint64_t n = run->in_flight;
    double began_s = now_s();
    for (uint64_t i = 0; i < n; i++) {
        batches[i] = troupe_batch_new(client);
        if (batches[i] == NULL)
            fail(troupe_bytes_of("out of memory"));
        send_next(run, batches[i]);
    }
    for (uint64_t finished = 0; finished < n;)
        finished += sem_wait(&run->finished) == 0;
    double seconds = now_s() - began_s;
    for (uint64_t i = 0; i < n; i++)
        troupe_batch_free(batches[i]);
    return seconds;
}

int main(int argc, char **argv)
{
    if (argc != 7)
        fail(troupe_bytes_of(
            "expected ADDRESS ENTITIES incr|incr_durable|read CALLS BATCH IN_FLIGHT"));
    struct run run = {
        .entities = strtoull(argv[2], NULL, 10),
        .method = troupe_bytes_of(argv[3]),
        .reads = strcmp(argv[3], "read") == 0,
        .calls = strtoull(argv[4], NULL, 10),
        .batch_calls = strtoull(argv[5], NULL, 10),
        .in_flight = strtoull(argv[6], NULL, 10),
    };
    if (run.entities == 0 || run.in_flight == 0 || run.in_flight > IN_FLIGHT_MAX)
        fail(troupe_bytes_of("ENTITIES must be positive, and IN_FLIGHT from 1 to 256"));

    struct troupe_client *client;
    struct troupe_client_options options = {.addresses = argv[1]};
    char errmsg[256];
    if (troupe_client_open(&client, &options, errmsg, sizeof errmsg) != 0)
        fail(troupe_bytes_of(errmsg));
    sem_init(&run.finished, 0, 0);
    double seconds = call_all(&run, client);
    troupe_client_close(client);
    sem_destroy(&run.finished);

    if (run.reads)
        printf("%" PRIu64 "\n", atomic_load(&run.sum));
    else
        printf("%f\n", (double)run.calls / seconds);
    return 0;
}
