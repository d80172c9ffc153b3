/* Records the participants of a test's transactions, and fails the one that the test has chosen. */
#include <string.h>

#include "sdk/testkit/world_impl.h"

void world_fail_participant(struct world *w, size_t n, enum world_failure how)
{
    w->p->participants = NULL;
    w->p->failing_participant = n;
    w->p->participant_failure = how;
}

/* An entity counts only once, because a conflict runs a transaction's callbacks again. */
enum troupe_status participants__record(void *data, const char *entity, const char *method)
{
    struct world_private *p = ((const struct witness *)data)->w->p;
    struct seen_participant **at = &p->participants;
    size_t place = 1;
    for (; *at != NULL; at = &(*at)->next, place++) {
        if (strcmp((*at)->shown.entity, entity) == 0)
            return TROUPE_OK;
    }
    if ((*at = arena_calloc(&p->record, 1, sizeof **at)) == NULL)
        world__misuse("out of memory");
    (*at)->shown = (struct world_participant){.entity = world__print(&p->record, "%s", entity),
                                              .method = world__print(&p->record, "%s", method),
                                              .failed = place == p->failing_participant};
    if (!(*at)->shown.failed)
        return TROUPE_OK;
    p->failing_participant = 0;
    p->has_injected_fault = true;
    return p->participant_failure == WORLD_CRASHES ? TROUPE_INTERNAL : TROUPE_FAILED_PRECONDITION;
}

const struct world_participant *world_participant(struct world *w, size_t i)
{
    const struct seen_participant *at = w->p->participants;
    for (; at != NULL && i > 0; i--)
        at = at->next;
    return at == NULL ? NULL : &at->shown;
}
