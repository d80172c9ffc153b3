/* Entities follow their rows: see tables_in.h.
 *
 * Notes become visible in any order, so they are read in *passes*, each from the first to the last.
 * While a pass is long, as others' notes have piled up, every other look is for the newest ones. A
 * note of one of our partitions is *held* until nothing in memory is older than it, and is dropped
 * then. Whatever goes wrong, it is only let go of, and the next pass finds it again.
 *
 * A note for a whole kind is meant for all nodes. Whoever has seen one for ALL_KEPT_MS drops it. So
 * a node that takes nearly as long for two passes may have missed one, and reads all anew. */
#include <stdlib.h>

#include "node/maps/tables_in.h"

enum {
    LOOK_MS = 100,   /* between two passes */
    OTHERS_MS = 20,  /* behind a page that had nothing for this node */
    REVIEW_MS = 5,   /* between two looks at the notes that are held */
    HELD_MS = 10000, /* at most */
    ALL_KEPT_MS = 60000,
    ALL_MISSED_MS = 40000,
    ALL_MAX = 256, /* notes for whole kinds that are remembered */
    /* After a failover numbers may be given anew, and a drop that was under way take a new note. By
     * then no such drop is left, and all is read once more. */
    FAILOVER_MS = 15000,
};

struct held_note {
    uint64_t number; /* first: see by_number */
    uint64_t hash, epoch, since_ns;
    uint8_t kind, id_len;
    bool asked; /* the entity has been queued to be read */
    uint8_t id[NAME_ID_BYTES_MAX];
};

struct tables_follow {
    struct store_slot look, drop;
    uint64_t after, highest; /* where the pass goes on; the highest number seen */
    bool newest;             /* the look under way is not of the pass */
    uint64_t look_ns, newest_ns, review_ns;
    uint64_t pass_ns, last_pass_ns; /* when this pass began, and the last whole one */
    uint64_t timeline_ns, once_more_ns, told_ns;

    struct held_note *held;
    size_t held_n, held_max;
    uint64_t done[STORE_NOTES_MAX], dropping[STORE_NOTES_MAX]; /* numbers */
    size_t done_n;
    struct {
        uint64_t number, since_ns;
    } all[ALL_MAX]; /* a ring */
    uint32_t all_n;
};

static uint64_t in_ms(const struct entities *es, uint64_t ms)
{
    return es->fx->now.mono_ns + ms * NS_PER_MS;
}

static bool is_older(const struct entities *es, uint64_t since_ns, uint64_t ms)
{
    return es->fx->now.mono_ns - since_ns >= ms * NS_PER_MS;
}

/* Returns whether any map may leave notes. */
static bool is_wanted(const struct entities *es)
{
    uint32_t without_in = 0;
    for (size_t i = 0; i < es->kinds->n; i++)
        without_in += es->kinds->all[i].map != 0 && !tables_in__applies(es, (uint8_t)i);
    return es->kinds->maps_n > without_in;
}

static void reread_all(struct entities *es)
{
    for (size_t i = 0; i < es->kinds->n; i++) {
        if (es->kinds->all[i].map != 0)
            tables_in__reread_all(es, (uint8_t)i);
    }
}

/* False: there is no room just now. */
static bool drop_soon(struct tables_follow *f, uint64_t number)
{
    if (f->done_n == STORE_NOTES_MAX)
        return false;
    f->done[f->done_n++] = number;
    return true;
}

/* ---- notes that are held ---- */

/* Sees to it that the note's entity reads anew. Returns whether nothing is left to wait for. */
static bool is_heeded(struct entities *es, struct held_note *n, uint32_t partition_id)
{
    struct troupe_bytes id = troupe_bytes(n->id, n->id_len);
    struct entity *e = table_find(&es->partitions[partition_id], n->hash, n->kind, id);
    if (e == NULL) { /* whoever watches it gets its view anew */
        publish__notify(es, n->kind, id, TOPIC_RESET);
        return true;
    }
    if (!e->table_backed) {
        /* the note is usually older than the take, but the take may be lost */
        save__check(es, e);
        return e->phase != ENTITY_LOADING;
    }
    if (e->phase != ENTITY_ACTIVE && e->phase != ENTITY_QUARANTINED)
        return false;
    if (!n->asked)
        tables_in__want(es, e, true);
    n->asked = true;
    return !tables_in__is_behind(es, e);
}

static void review(struct entities *es, struct tables_follow *f)
{
    size_t kept = 0;
    for (size_t i = 0; i < f->held_n; i++) {
        struct held_note *n = &f->held[i];
        uint32_t partition_id = name_partition(n->hash, es->self->partition_bits);
        bool ours = tables_in__stands(es, partition_id) && !is_older(es, n->since_ns, HELD_MS) &&
                    partition__stood(es, partition_id, n->epoch, n->since_ns);
        if (!ours || (is_heeded(es, n, partition_id) && drop_soon(f, n->number)))
            es->maps->in->kinds[n->kind].notes_n--;
        else if (kept++ != i)
            f->held[kept - 1] = *n;
    }
    f->held_n = kept;
    f->review_ns = in_ms(es, REVIEW_MS);
}

static void hold(struct entities *es, struct tables_follow *f, const struct store_note *note,
                 uint8_t kind, uint64_t hash)
{
    struct tables_kind *k = &es->maps->in->kinds[kind];
    if (k->notes_n >= 2 * STORE_NOTES_MAX)
        return;
    if (f->held_n == f->held_max) {
        struct held_note *more = realloc(f->held, (f->held_max * 2 + 64) * sizeof *more);
        if (more == NULL)
            return;
        f->held = more;
        f->held_max = f->held_max * 2 + 64;
    }
    struct held_note *n = &f->held[f->held_n++];
    k->notes_n++;
    *n = (struct held_note){
        .number = note->number,
        .hash = hash,
        .epoch = es->ownership->entries[name_partition(hash, es->self->partition_bits)].epoch,
        .since_ns = f->look.sent_ns,
        .kind = kind,
        .id_len = (uint8_t)note->id.len};
    memcpy(n->id, note->id.data, note->id.len);
}

/* ---- looks ---- */

static void take_whole_kind(struct entities *es, struct tables_follow *f,
                            const struct store_note *note, bool wanted[KINDS_MAX])
{
    const struct kind *k = kinds_named(es->kinds, note->kind);
    for (uint32_t i = 0; i < f->all_n && i < ALL_MAX; i++) {
        if (f->all[i].number != note->number)
            continue;
        if (is_older(es, f->all[i].since_ns, ALL_KEPT_MS))
            drop_soon(f, note->number);
        return;
    }
    uint32_t at = f->all_n % ALL_MAX;
    if (f->all_n < ALL_MAX || is_older(es, f->all[at].since_ns, ALL_KEPT_MS + ALL_MISSED_MS)) {
        f->all[at].number = note->number;
        f->all[at].since_ns = es->fx->now.mono_ns;
        f->all_n++;
    }
    if (k != NULL)
        wanted[k - es->kinds->all] = true;
}

static int by_number(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Returns whether any of the notes was news for this node. */
static bool take_notes(struct entities *es, struct tables_follow *f, const struct store_changes *c)
{
    bool whole[KINDS_MAX] = {false};
    size_t held_n = f->held_n, done_n = f->done_n;
    if (held_n > 1)
        qsort(f->held, held_n, sizeof *f->held, by_number);
    for (const struct store_note *note = c->notes; note < c->notes + c->notes_n; note++) {
        if (note->id.len == 0) {
            take_whole_kind(es, f, note, whole);
            continue;
        }
        uint64_t hash = name_hash(note->kind, note->id);
        if (!tables_in__stands(es, name_partition(hash, es->self->partition_bits)))
            continue;
        const struct kind *k = kinds_named(es->kinds, note->kind);
        if (k == NULL || note->id.len > NAME_ID_BYTES_MAX)
            drop_soon(f, note->number);
        else if (held_n == 0 ||
                 bsearch(&note->number, f->held, held_n, sizeof *f->held, by_number) == NULL)
            hold(es, f, note, (uint8_t)(k - es->kinds->all), hash);
    }
    for (size_t i = 0; i < es->kinds->n; i++) {
        if (whole[i])
            tables_in__reread_all(es, (uint8_t)i);
    }
    f->review_ns = 0;
    return f->held_n > held_n || f->done_n > done_n;
}

static void end_pass(struct entities *es, struct tables_follow *f)
{
    if (f->last_pass_ns != 0 && is_older(es, f->last_pass_ns, ALL_MISSED_MS))
        reread_all(es);
    f->last_pass_ns = f->pass_ns;
    f->after = 0;
    f->look_ns = in_ms(es, LOOK_MS);
}

static void fail(struct entities *es, struct store_slot *slot)
{
    if (tables_in__may_tell(es, &es->maps->in->follow->told_ns))
        log_add(es->fx, RUNTIME_WARN,
                "cannot read or delete change records: entities may lag behind their tables", "why",
                slot->request.errmsg, NULL);
    slot_failed(es->fx, slot);
}

static void looked(void *owner, struct store_slot *slot)
{
    struct entities *es = owner;
    struct tables_follow *f = es->maps->in->follow;
    const struct store_changes *c = &slot->request.u.changes;
    if (slot->request.error != 0) {
        fail(es, slot);
        return;
    }
    slot_worked(slot);
    if (es->self->timeline_ns != 0 && slot->sent_ns <= es->self->timeline_ns)
        return;
    bool news = take_notes(es, f, c);
    uint64_t last = c->notes_n == 0 ? c->after : c->notes[c->notes_n - 1].number;
    f->highest = last > f->highest ? last : f->highest;
    f->look_ns = in_ms(es, news ? REVIEW_MS : OTHERS_MS);
    if (f->newest || c->after == 0)
        f->newest_ns = in_ms(es, f->newest && c->more ? 0 : LOOK_MS);
    if (!f->newest && c->more)
        f->after = last;
    else if (!f->newest)
        end_pass(es, f);
}

static void look(struct entities *es, struct tables_follow *f)
{
    f->newest =
        !f->newest && f->after != 0 && f->after < f->highest && es->fx->now.mono_ns >= f->newest_ns;
    if (f->after == 0)
        f->pass_ns = es->fx->now.mono_ns;
    if (f->last_pass_ns == 0)
        f->last_pass_ns = f->pass_ns;
    arena_reset(&f->look.arena);
    f->look.request.u.changes = (struct store_changes){.after = f->newest ? f->highest : f->after,
                                                       .rows_max = STORE_NOTES_MAX};
    slot_submit(es->fx, &f->look, STORE_CHANGES);
}

/* ---- drops ---- */

static void dropped(void *owner, struct store_slot *slot)
{
    if (slot->request.error != 0)
        fail(owner, slot);
    else
        slot_worked(slot);
}

static void drop(struct entities *es, struct tables_follow *f)
{
    memcpy(f->dropping, f->done, f->done_n * sizeof f->done[0]);
    arena_reset(&f->drop.arena);
    f->drop.request.u.changes_drop =
        (struct store_changes_drop){.numbers = f->dropping, .numbers_n = f->done_n};
    f->done_n = 0;
    slot_submit(es->fx, &f->drop, STORE_CHANGES_DROP);
}

/* ---- the part ---- */

static void fail_over(struct entities *es, struct tables_follow *f)
{
    f->timeline_ns = es->self->timeline_ns;
    f->after = f->highest = f->done_n = f->all_n = 0;
    f->once_more_ns = in_ms(es, FAILOVER_MS);
    reread_all(es);
}

void tables_follow__tick(struct entities *es)
{
    struct tables_follow *f = es->maps->in->follow;
    uint64_t now = es->fx->now.mono_ns;
    if (f->timeline_ns != es->self->timeline_ns)
        fail_over(es, f);
    if (now >= f->once_more_ns) {
        f->once_more_ns = UINT64_MAX;
        reread_all(es);
    }
    if (f->held_n > 0 && now >= f->review_ns)
        review(es, f);
    if (f->done_n > 0 && slot_is_free(es->fx, &f->drop))
        drop(es, f);
    if (now >= f->look_ns && slot_is_free(es->fx, &f->look) && is_wanted(es))
        look(es, f);
}

uint64_t tables_follow__next_ns(const struct entities *es)
{
    const struct tables_follow *f = es->maps->in->follow;
    uint64_t next = slot_next_ns(es->fx, &f->look, is_wanted(es));
    next = earlier_ns(next < f->look_ns ? f->look_ns : next, f->once_more_ns);
    next = earlier_ns(next, slot_next_ns(es->fx, &f->drop, f->done_n > 0));
    return f->held_n > 0 ? earlier_ns(next, f->review_ns) : next;
}

bool tables_follow__is_out(const struct entities *es)
{
    return es->maps->in->follow->look.out || es->maps->in->follow->drop.out;
}

int tables_follow__init(struct entities *es)
{
    struct tables_follow *f = es->maps->in->follow = calloc(1, sizeof *f);
    if (f == NULL)
        return TROUPE_ENOMEM;
    slot_init(&f->look, looked, es);
    slot_init(&f->drop, dropped, es);
    f->once_more_ns = UINT64_MAX;
    return 0;
}

void tables_follow__close(struct entities *es)
{
    struct tables_follow *f = es->maps->in->follow;
    if (f == NULL)
        return;
    arena_close(&f->look.arena);
    arena_close(&f->drop.arena);
    free(f->held);
    free(f);
}
