/* See retired_dialers.h. */
#include "common/net/retired_dialers.h"

#include <pthread.h>
#include <stdlib.h>

#include "common/base/list.h"

struct retired_dialer {
    struct list link;
    nng_stream_dialer *dialer;
    uint64_t due_ms;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct list queue = {&queue, &queue}; /* oldest first */

void retired_dialers_add(nng_stream_dialer *dialer, uint64_t now_ms)
{
    struct retired_dialer *r = malloc(sizeof *r);
    if (r == NULL)
        return;
    *r = (struct retired_dialer){.dialer = dialer, .due_ms = now_ms + RETIRED_DIALER_DELAY_MS};
    pthread_mutex_lock(&mutex);
    list_push(&queue, &r->link);
    pthread_mutex_unlock(&mutex);
}

size_t retired_dialers_free_due(uint64_t now_ms)
{
    size_t freed = 0;
    pthread_mutex_lock(&mutex);
    while (!list_is_empty(&queue) &&
           LIST_ENTRY(queue.next, struct retired_dialer, link)->due_ms <= now_ms) {
        struct retired_dialer *r = LIST_ENTRY(list_pop(&queue), struct retired_dialer, link);
        nng_stream_dialer_free(r->dialer);
        free(r);
        freed++;
    }
    pthread_mutex_unlock(&mutex);
    return freed;
}
