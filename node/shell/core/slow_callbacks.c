/* See slow_callbacks.h. */
#include "node/shell/core/slow_callbacks.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>

#include "node/effects/effects.h"
#include "node/shell/log/log.h"

/* Of box->slow, which the thread that steps writes. */
static pthread_mutex_t slow_lock = PTHREAD_MUTEX_INITIALIZER;

void slow_callbacks_begin(struct slow_callbacks *l, uint64_t now_ns)
{
    l->at_ns = now_ns;
    l->turn = l->box == NULL ? 0 : atomic_load_explicit(&l->box->turn, memory_order_relaxed);
}

static void log_slow(struct slow_callbacks *l, uint64_t ms, uint64_t callbacks)
{
    char took[24], among[24] = "", untold[16] = "";
    snprintf(took, sizeof took, "%" PRIu64, ms);
    if (callbacks > 1)
        snprintf(among, sizeof among, "%" PRIu64, callbacks);
    if (l->untold > 0)
        snprintf(untold, sizeof untold, "%u", l->untold);
    log_line(
        LOG_LEVEL_WARN,
        "a slow callback delayed all other entities: does it block, or is the machine overloaded?",
        "callback", l->box->slow.what, "ms", took, "or_one_before_of", among, "held_back", untold,
        NULL);
}

void slow_callbacks_tell(struct slow_callbacks *l, uint64_t now_ns)
{
    struct black_box_report report;
    struct black_box_slow *slow = &l->box->slow;
    uint64_t callbacks = (atomic_load(&l->box->turn) - l->turn + 1) / 2;
    if (callbacks == 0 || !black_box_read(l->box, &report))
        return;
    pthread_mutex_lock(&slow_lock);
    black_box_describe(&report, slow->what);
    slow->at_ns = now_ns;
    slow->ms = (now_ns - l->at_ns) / NS_PER_MS;
    slow->n++;
    pthread_mutex_unlock(&slow_lock);
    if (l->told_ns != 0 && now_ns - l->told_ns < SLOW_CALLBACKS_TOLD_EVERY_MS * NS_PER_MS) {
        l->untold++;
        return;
    }
    log_slow(l, slow->ms, callbacks);
    l->told_ns = now_ns;
    l->untold = 0;
}

void slow_callbacks_blame(const struct slow_callbacks *l, uint64_t now_ns, uint64_t within_ms,
                          char text[BLACK_BOX_TEXT_BYTES])
{
    struct black_box_report report;
    uint64_t within_ns = within_ms * NS_PER_MS;
    text[0] = '\0';
    if (l->box == NULL)
        return;
    if (black_box_read(l->box, &report) && report.running && now_ns - report.step_ns >= within_ns) {
        black_box_describe(&report, text);
        return;
    }
    pthread_mutex_lock(&slow_lock);
    const struct black_box_slow *slow = &l->box->slow;
    if (slow->n > 0 && now_ns - slow->at_ns < within_ns)
        snprintf(text, BLACK_BOX_TEXT_BYTES, "%s", slow->what);
    pthread_mutex_unlock(&slow_lock);
}
