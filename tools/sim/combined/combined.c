/* Sets the workload up, and keeps its members, orders and steps. See README.md. */
#include <stdarg.h>
#include <stdlib.h>

#include "common/base/name.h"
#include "node/entities/entities_state.h"
#include "node/transactions/entity/locks.h"
#include "tools/sim/combined/indexes/indexes.h"
#include "tools/sim/combined/model.h"
#include "tools/sim/kinds.h"
#include "tools/sim/wrap.h"

enum { THINK_MS_MIN = 300, TASK_GRACE_MS = 2000 };

static struct world *the_world;

struct world *combined__world(void)
{
    return the_world;
}

void *combined__alloc(struct world *w, size_t bytes)
{
    void *memory = arena_calloc(&w->combined->scenario, 1, bytes);
    INVARIANT(memory != NULL);
    return memory;
}

uint32_t combined__register(struct registry *r, void *element)
{
    if (++r->n >= r->room) {
        r->room = 2 * r->n;
        r->all = realloc(r->all, r->room * sizeof(void *));
        INVARIANT(r->all != NULL);
    }
    r->all[r->n] = element;
    return r->n;
}

struct order *combined__order(const struct world *w, uint32_t number)
{
    INVARIANT(number >= 1 && number <= w->combined->orders.n);
    return w->combined->orders.all[number];
}

struct step *combined__step(const struct world *w, uint32_t number)
{
    INVARIANT(number <= w->combined->steps.n);
    return number == 0 ? NULL : w->combined->steps.all[number];
}

void combined__add_member(struct world *w, uint32_t slot)
{
    struct combined *all = w->combined;
    struct member *m = combined__alloc(w, sizeof *m);
    *m = (struct member){.next = all->members, .slot = slot};
    snprintf(m->id, sizeof m->id, "m%u", all->next_id++);
    m->key.kind = troupe_bytes_of(member_kind.name);
    m->key.id = troupe_bytes_of(m->id);
    m->key.partition_id = name_partition(name_hash(m->key.kind, m->key.id), PARTITION_BITS);
    all->members = all->active[slot] = m;
}

struct member *combined__find(const struct world *w, const struct store_key *key)
{
    if (!troupe_bytes_equal(key->kind, troupe_bytes_of(member_kind.name)))
        return NULL;
    struct member *m = w->combined->members;
    while (m != NULL && !troupe_bytes_equal(m->key.id, key->id))
        m = m->next;
    return m;
}

void combined__fail(struct world *w, const struct order *o, const char *format, ...)
{
    char text[400];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    world_fail(w, "member/%s, order %u (%s): %s", o->member->id, o->number,
               o->parent == NULL ? "client" : member_effects[o->via].name, text);
}

bool combined__excuses(struct world *w, const struct order *o, enum excuse excuse)
{
    return excuse_if(w, excuse, o->timeline != w->timeline);
}

WRAP(void, wait_queue_add, (struct entities * es, struct wait_queue *a, struct message *m))
{
    if (m->waiter != NULL && /* a call that waits for roles has none yet */
        troupe_bytes_equal(es->kinds->all[m->kind].name, troupe_bytes_of(member_kind.name)))
        the_world->stats.combined.stepped_aside++;
    __real_wait_queue_add(es, a, m);
}

void combined_print(const struct world *w)
{
    const struct combined_stats *s = &w->stats.combined;
    if (w->combined == NULL)
        return;
    printf("           combined:");
    for (int i = 0; i < EFFECTS; i++)
        printf(" %" PRIu64 " %s%s", s->committed[i], member_effects[i].name,
               i + 1 < EFFECTS ? "," : ";");
    printf(" %" PRIu64 " listed, %" PRIu64 " refused, %" PRIu64 " after another caller, %" PRIu64
           " keys compared, %" PRIu64 " steps lost, %" PRIu64 " across a cut, %" PRIu64
           " stepped aside; %" PRIu64 " healthy and %" PRIu64 " dead tasks\n",
           s->listed, s->refusals, s->mixed_callers, s->repeated_keys, s->lost_steps,
           s->cut_transactions, s->stepped_aside, s->healthy_tasks, s->dead_tasks);
    printf("           guests: %" PRIu64 " calls with own and %" PRIu64
           " with inherited roles, %" PRIu64 " denied (through members: %" PRIu64 ", %" PRIu64
           " denied); %" PRIu64 " deliveries, %" PRIu64 " denied; %" PRIu64 " revocations\n",
           s->own_roles, s->inherited_roles, s->denied_calls, s->relayed_calls, s->denied_relayed,
           s->deliveries, s->denied_watches, s->revocations);
    printf("           indexes: %" PRIu64 " pages, %" PRIu64 " live, %" PRIu64
           " found current; %" PRIu64 " backfills, %" PRIu64 " placeholders\n",
           s->pages, s->live_pages, s->current_pages, s->backfills, s->placeholders);
    printf("           history: %" PRIu64 " records checked, %" PRIu64 " volatile; %" PRIu64
           " expiries\n",
           s->history_records, s->history_volatile, s->history_expiries);
}

void combined_configure(struct world *w, uint32_t node, struct runtime_config *config)
{
    if (w->combined == NULL)
        return;
    sim_kinds_add(&w->combined->scenario, config, combined__kind_for(w, node));
    config->code_of = combined__code_of;
    config->code_data = w;
    config->task_grace_ms = world_chance(w, 500) ? TASK_GRACE_MS : 0;
    if (w->combined->has_relays)
        config->backlog.bytes_max = SMALL_BACKLOG_BYTES;
}

void combined_open(struct world *w)
{
    if (!group_is_on(w, GROUP_COMBINED))
        return;
    struct combined *all = w->combined = calloc(1, sizeof *all);
    INVARIANT(all != NULL);
    the_world = w;
    arena_init(&all->scenario, 64 << 10, 0);
    arena_init(&all->scratch, 16 << 10, 0);
    all->think_ms = (uint32_t)THINK_MS_MIN << dice_below(&w->dice, 3);
    all->has_relays = world_chance(w, 500);
    all->has_slow_roles = world_chance(w, 250);
    all->next_id = 1000 + (uint32_t)dice_below(&w->dice, 8000); /* varies the partitions */
    for (uint32_t slot = 0; slot < MEMBERS_ACTIVE; slot++)
        combined__add_member(w, slot);
    if (group_is_on(w, GROUP_WORKERS) && all->next_id % 3 != 0)
        all->history_changes = 4 + all->next_id % 16;
    combined__start_clients(w);
    combined__start_watchers(w);
    combined__open_indexes(w);
}

void combined_close(struct world *w)
{
    if (w->combined == NULL)
        return;
    the_world = NULL;
    arena_close(&w->combined->scenario);
    arena_close(&w->combined->scratch);
    free(w->combined->orders.all);
    free(w->combined->steps.all);
    free(w->combined);
}
