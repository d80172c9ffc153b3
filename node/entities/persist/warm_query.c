/* Looks: asking the store which entities of some partitions were saved lately. What is found is
 * loaded by warm.c, and then the next look goes on behind it. */
#include <string.h>

#include "node/entities/entities_impl.h"

enum {
    WARM_ROWS_MIN = 64, /* that one look reads */
    WARM_ROWS_BEGIN = 256,
    WARM_ROWS_MAX = 2048,
    WARM_LOOK_MS_SHORT = 3, /* after a look that took less, the next one reads more */
    WARM_LOOK_MS_LONG = 10, /* after one that took more, the next one reads less */
    WARM_FAILURES_MAX = 8,  /* of looks, in a row */
};

_Static_assert((int)WARM_ROWS_MAX <= (int)STORE_RECENT_MAX &&
                   (int)WARM_PARTITION_IDS_MAX <= (int)STORE_RECENT_MAX,
               "a look fits the store's limits");

static uint64_t idle_ms_max(const struct entities *es)
{
    uint64_t most = 0;
    for (size_t i = 0; i < es->kinds->n; i++) {
        uint64_t ms = es->kinds->all[i].options.idle_timeout_ms;
        most = ms > most ? ms : most;
    }
    return most;
}

/* The partitions of the next look: what is left of the last one's, or the next that are wanted.
 * Those that are not ours any more are forgotten. */
static void choose(struct entities *es)
{
    struct warm *w = es->warm;
    uint32_t n = 0;
    for (uint32_t i = 0; i < w->partition_ids_n; i++) {
        if (ownership_is_owned(es->ownership, w->partition_ids[i]))
            w->partition_ids[n++] = w->partition_ids[i];
        else if (i == 0)
            w->after = (struct store_key){0};
    }
    w->partition_ids_n = n;
    for (; n == 0 && w->wanted_n > 0; w->cursor = (w->cursor + 1) % es->self->config.partitions) {
        if (w->cursor == 0 && w->partition_ids_n > 0) /* they must ascend */
            break;
        if (!w->wanted[w->cursor])
            continue;
        w->wanted[w->cursor] = false;
        w->wanted_n--;
        if (ownership_is_owned(es->ownership, w->cursor))
            w->partition_ids[w->partition_ids_n++] = w->cursor;
        if (w->partition_ids_n == WARM_PARTITION_IDS_MAX)
            break;
    }
}

void warm__look(struct entities *es)
{
    struct warm *w = es->warm;
    choose(es);
    if (w->partition_ids_n == 0)
        return;
    w->found_n = w->found_at = 0; /* they lie in the arena */
    arena_reset(&w->look.arena);
    w->look.request.u.recent = (struct store_recent){
        .partition_ids = w->partition_ids,
        .partition_ids_n = w->partition_ids_n,
        .after = w->after,
        .within_ms = idle_ms_max(es),
        .rows_max = w->rows_max,
    };
    slot_submit(es->fx, &w->look, STORE_RECENT);
}

/* The key lies in the arena that the next look is answered in. */
static void keep_after(struct warm *w, const struct store_key *last)
{
    INVARIANT(last->kind.len <= NAME_KIND_BYTES_MAX && last->id.len <= NAME_ID_BYTES_MAX);
    memcpy(w->after_bytes, last->kind.data, last->kind.len);
    memcpy(w->after_bytes + last->kind.len, last->id.data, last->id.len);
    w->after = (struct store_key){
        .partition_id = last->partition_id,
        .kind = troupe_bytes(w->after_bytes, last->kind.len),
        .id = troupe_bytes(w->after_bytes + last->kind.len, last->id.len),
    };
}

static void go_on_behind(struct warm *w, const struct store_recent *recent)
{
    uint32_t done = 0;
    const char *why;
    bool good = recent->more && name_check_kind(recent->last.kind, &why) == 0 &&
                name_check_id(recent->last.id, &why) == 0;
    while (done < w->partition_ids_n &&
           !(good && w->partition_ids[done] == recent->last.partition_id))
        done++;
    w->partition_ids_n -= done;
    memmove(w->partition_ids, w->partition_ids + done,
            w->partition_ids_n * sizeof w->partition_ids[0]);
    w->after = (struct store_key){0};
    if (w->partition_ids_n > 0)
        keep_after(w, &recent->last);
}

static void adapt(struct warm *w, uint64_t took_ns)
{
    if (took_ns > WARM_LOOK_MS_LONG * NS_PER_MS && w->rows_max > WARM_ROWS_MIN)
        w->rows_max /= 2;
    else if (took_ns < WARM_LOOK_MS_SHORT * NS_PER_MS && w->rows_max < WARM_ROWS_MAX)
        w->rows_max *= 2;
}

static void looked(void *owner, struct store_slot *slot)
{
    struct entities *es = owner;
    struct warm *w = es->warm;
    const struct store_request *request = &slot->request;
    uint64_t took_ns = es->fx->now.mono_ns - slot->sent_ns;
    if (!w->active)
        return;
    if (request->error != 0) {
        bool may_pass = request->error == TROUPE_EUNAVAILABLE || request->error == TROUPE_EOUTCOME;
        slot_failed(es->fx, &w->look);
        w->rows_max = w->rows_max > WARM_ROWS_MIN ? w->rows_max / 2 : w->rows_max;
        if (!may_pass || w->look.failures > WARM_FAILURES_MAX)
            warm__end(es, request->errmsg);
        return;
    }
    slot_worked(&w->look);
    adapt(w, took_ns);
    warm__rest(es, took_ns);
    w->found = request->u.recent.saved;
    w->found_n = request->u.recent.saved_n;
    w->found_at = 0;
    go_on_behind(w, &request->u.recent);
}

void warm__init_look(struct entities *es)
{
    slot_init(&es->warm->look, looked, es);
    es->warm->rows_max = WARM_ROWS_BEGIN;
}
