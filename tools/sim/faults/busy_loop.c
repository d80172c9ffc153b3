/* See busy_loop.h. */
#include "tools/sim/faults/busy_loop.h"

#include "tools/sim/peek.h"
#include "tools/sim/workloads/callers.h"

enum { HASTY_MAX = 100 }; /* slices; up to 10,000 messages between entities are one */

/* Which callback ran last, of an author's kinds; "" of others. */
static void last_callback(const struct world *w, char what[BLACK_BOX_TEXT_BYTES])
{
    struct black_box_report last;
    what[0] = '\0';
    if (w->callers != NULL && black_box_read(&w->callers->plugin->shared->box, &last))
        black_box_describe(&last, what);
}

void busy_loop_check(struct run *run)
{
    const struct node *n = run->node;
    char what[BLACK_BOX_TEXT_BYTES];
    run->hasty = run->fx.wake_at_ns <= node_time(n).mono_ns ? run->hasty + 1 : 0;
    if (run->hasty <= HASTY_MAX)
        return;
    if (!peek_has_messages(run->rt)) {
        world_fail(n->w, "%s repeatedly requests an immediate wakeup", n->name);
        return;
    }
    last_callback(n->w, what);
    world_fail(n->w,
               "the entities of %s send messages without end, at last in %s. What is refused may "
               "be refused at once: let a timer repeat it",
               n->name, what);
}
