/* What waits for the next turn; any thread brings it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/shell/core/core_impl.h"

void core_push_request(struct core *core, struct runtime_request *request)
{
    PUSH(&core->requests, request);
}

void core_push_stop(struct core *core)
{
    atomic_store(&core->stop, true);
}

static void push_news(struct core *core, enum runtime_event_type type, const void *bytes,
                      size_t len, const char *speaker)
{
    struct core_news *n = NULL;
    if (atomic_fetch_add(&core->news_n, 1) < CORE_NEWS_MAX)
        n = malloc(sizeof *n + len);
    if (n == NULL) {
        atomic_fetch_sub(&core->news_n, 1);
        atomic_fetch_add(&core->news_dropped, 1);
        return;
    }
    n->type = type;
    n->len = (uint32_t)len;
    snprintf(n->speaker, sizeof n->speaker, "%s", speaker == NULL ? "" : speaker);
    if (len > 0)
        memcpy(n->bytes, bytes, len);
    PUSH(&core->news, n);
}

void core_push_frame(struct core *core, struct troupe_bytes frame, const char *speaker)
{
    push_news(core, RUNTIME_FRAME, frame.data, frame.len, speaker);
}

void core_push_address(struct core *core, enum runtime_event_type type, const char *address)
{
    push_news(core, type, address, strlen(address) + 1, NULL);
}

void core_push_peers(struct core *core, struct runtime_peer_request *finished)
{
    while (finished != NULL) {
        struct runtime_peer_request *next = finished->next;
        PUSH(&core->peers_done, finished);
        finished = next;
    }
}

void core_push_workers(struct core *core, struct worker_frame *frames)
{
    while (frames != NULL) {
        struct worker_frame *next = frames->next;
        PUSH(&core->workers, frames);
        frames = next;
    }
}
