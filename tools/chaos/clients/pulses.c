/* The pulse of a cluster: the threads of one load, which never rest. They tell how soon a fault is
 * over: when each of them has had an answer to a call that began after it. */
#include <pthread.h>

#include "tools/chaos/clients/clients.h"

enum { PULSES_MAX = 64, MARKS_MAX = 64 };

struct mark {
    uint32_t id, served_n;
    uint64_t at_ns;
    bool served[PULSES_MAX];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct mark marks[MARKS_MAX];
static uint32_t marks_n, pulses_n;
static _Thread_local uint32_t pulse; /* from 1; 0: this thread is none */

void pulses_expect(uint32_t n)
{
    pulses_n = n < PULSES_MAX ? n : PULSES_MAX;
}

void pulses_join(uint32_t thread)
{
    pulse = thread < pulses_n ? thread + 1 : 0;
}

void pulses_mark(uint32_t id)
{
    pthread_mutex_lock(&lock);
    if (marks_n < MARKS_MAX)
        marks[marks_n++] = (struct mark){.id = id, .at_ns = clients_now_ns()};
    pthread_mutex_unlock(&lock);
}

void pulses_answered(const struct reply *reply)
{
    if (pulse == 0)
        return;
    pthread_mutex_lock(&lock);
    for (uint32_t i = 0; i < marks_n; i++) {
        struct mark *m = &marks[i];
        if (reply->begin_ns < m->at_ns || m->served[pulse - 1])
            continue;
        m->served[pulse - 1] = true;
        if (++m->served_n < pulses_n)
            continue;
        say(reply->end_ns, "\"what\":\"served\",\"id\":%u,\"seconds\":%.3f", m->id,
            (double)(reply->end_ns - m->at_ns) / 1e9);
        marks[i--] = marks[--marks_n];
    }
    pthread_mutex_unlock(&lock);
}
