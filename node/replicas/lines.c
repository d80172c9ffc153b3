/* The owner's view of each backup: whether it is there and keeps up, and what it may free. */
#include <stdbool.h>
#include <stdlib.h>

#include "node/replicas/held_saved.h"
#include "node/replicas/replicas_impl.h"

enum {
    CALM_MS = 1000, /* a backup that was slow or full is asked again when it has kept up so long */
    TELL_MS = 100,  /* news of saves waits so long for records to go with */
    TELL_BYTES_MAX = 4 << 20, /* more of it is dropped: the backup frees old records by itself */
};

bool growing__reserve(struct growing *g, size_t bytes)
{
    if (g->cap - g->len >= bytes)
        return true;
    size_t cap = g->len + bytes > 2 * g->cap ? g->len + bytes : 2 * g->cap;
    uint8_t *data = realloc(g->data, cap);
    if (data == NULL)
        return false;
    g->data = data;
    g->cap = cap;
    return true;
}

/* ---- what the backup may free ---- */

/* Returns room for so many bytes at the end; NULL: there is none. */
static uint8_t *tell(struct line *line, struct growing *g, size_t bytes)
{
    if (line->gone || g->len + bytes > TELL_BYTES_MAX || !growing__reserve(g, bytes))
        return NULL;
    if (line->tell_ns == UINT64_MAX)
        line->tell_ns = line->replicas->fx->now.mono_ns + TELL_MS * NS_PER_MS;
    g->len += bytes;
    return g->data + g->len - bytes;
}

static void saved(struct copy_queue *queue, const struct store_key *key, uint64_t epoch,
                  uint64_t version)
{
    struct line *line = LIST_ENTRY(queue, struct line, queue);
    struct held_saved entry = {
        .pid = key->pid, .epoch = epoch, .version = version, .kind = key->kind, .id = key->id};
    uint8_t *to = tell(line, &line->saved, held_saved_size(&entry));
    if (to != NULL)
        held_saved_write(to, &entry);
}

void lines__forget(struct line *line, uint32_t pid, uint64_t epoch)
{
    Troupe__Peer__Partition partition = TROUPE__PEER__PARTITION__INIT, *one = &partition;
    Troupe__Peer__Copy copy = TROUPE__PEER__COPY__INIT;
    partition.pid = pid;
    partition.epoch = epoch;
    copy.forget = &one;
    copy.n_forget = 1;
    uint8_t *to = tell(line, &line->forget, troupe__peer__copy__get_packed_size(&copy));
    if (to != NULL)
        troupe__peer__copy__pack(&copy, to);
}

/* ---- lines come and go ---- */

struct line *lines__to(struct replicas *r, uint32_t node)
{
    struct list *all = &r->pairs->lines;
    for (struct list *l = all->next; l != all; l = l->next) {
        struct line *line = LIST_ENTRY(l, struct line, link);
        if (line->node == node && !line->gone)
            return line;
    }
    const struct node_info *n = members_node(r->members, node);
    struct line *line = n == NULL ? NULL : malloc(sizeof *line);
    if (line == NULL)
        return NULL;
    *line = (struct line){.queue = {.closed = FALLBACK_UNPAIRED, .saved = saved},
                          .node = node,
                          .generation = n->generation,
                          .own_generation = r->self->generation,
                          .serial = ++r->pairs->lines_n,
                          .tell_ns = UINT64_MAX,
                          .replicas = r};
    memcpy(line->name, n->name, sizeof line->name);
    list_init(&line->queue.waiting);
    list_init(&line->flights);
    list_push(all, &line->link);
    return line;
}

struct line *lines__find(const struct replicas *r, uint64_t serial)
{
    const struct list *all = &r->pairs->lines;
    for (struct list *l = all->next; l != all; l = l->next) {
        struct line *line = LIST_ENTRY(l, struct line, link);
        if (line->serial == serial && !line->gone)
            return line;
    }
    return NULL;
}

bool lines__mark_gone(struct replicas *r)
{
    bool marked = false;
    for (struct list *l = r->pairs->lines.next; l != &r->pairs->lines; l = l->next) {
        struct line *line = LIST_ENTRY(l, struct line, link);
        const struct node_info *n = members_node(r->members, line->node);
        if (line->gone ||
            (line->own_generation == r->self->generation && n != NULL && node_may_own(n) &&
             n->generation == line->generation && strcmp(n->name, line->name) == 0))
            continue;
        line->gone = marked = true;
    }
    return marked;
}

void lines__free(struct line *line)
{
    struct list *l;
    INVARIANT(list_is_empty(&line->queue.waiting));
    while ((l = list_pop(&line->flights)) != NULL) {
        struct flight *f = LIST_ENTRY(l, struct flight, link);
        INVARIANT(list_is_empty(&f->copies));
        f->line = NULL;
    }
    list_remove(&line->link);
    free(line->saved.data);
    free(line->forget.data);
    free(line);
}

/* ---- whether the backup keeps up ---- */

void lines__close(struct line *line, enum fallback why)
{
    struct replicas *r = line->replicas;
    line->calm_ns = 0;
    if (line->queue.closed != FALLBACKS)
        return;
    line->queue.closed = why;
    log_add(r->fx, RUNTIME_INFO, "calls at level replica wait for the store instead of a backup",
            "backup", line->name, "why",
            why == FALLBACK_NO_ROOM ? "it is full (copies-max)" : "it did not confirm in time",
            NULL);
    copies_hurry(r->entities, &line->queue.waiting, why);
    for (struct list *l = line->flights.next; l != &line->flights; l = l->next)
        copies_hurry(r->entities, &LIST_ENTRY(l, struct flight, link)->copies, why);
}

void lines__kept_up(struct line *line)
{
    uint64_t now = line->replicas->fx->now.mono_ns;
    if (line->queue.closed == FALLBACKS)
        return;
    if (line->calm_ns == 0)
        line->calm_ns = now;
    if (line->greeted && now - line->calm_ns < CALM_MS * NS_PER_MS)
        return;
    line->queue.closed = FALLBACKS;
    if (line->greeted)
        log_add(line->replicas->fx, RUNTIME_INFO, "retrying replication to a backup", "backup",
                line->name, NULL);
    else
        line->replicas->pairs->review_ns = now;
    line->greeted = true;
}
