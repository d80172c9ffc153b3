/* See entries.h. */
#include "node/plans/entity/entries.h"

#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/plans/entity/code.h"
#include "proto/pack.h"
#include "troupe/error.h"

enum {
    SERIAL_DIGITS = 12,
    CHUNK_DIGITS = 4,
    KEY_BYTES_MAX = SERIAL_DIGITS + 1 + CHUNK_DIGITS,
    CHUNK_BYTES = 2048,     /* of a task's output */
    INPUT_BYTES_MAX = 1024, /* in a task's record */
    ENTRY_BYTES = 128,      /* about what a change costs besides the plan's contents */
    REMOVALS_MIN = 16,
    REMOVALS_KEPT = 1024, /* a longer array is freed when it is empty */
};

/* ---- keys ---- */

static void put_digits(uint8_t *to, uint64_t number, size_t n)
{
    for (; n > 0; number >>= 4)
        to[--n] = (uint8_t) "0123456789abcdef"[number & 15];
}

static struct troupe_bytes make_key(uint8_t key[KEY_BYTES_MAX], uint64_t serial, char part,
                                    uint32_t chunk)
{
    put_digits(key, serial, SERIAL_DIGITS);
    key[SERIAL_DIGITS] = (uint8_t)part;
    put_digits(key + SERIAL_DIGITS + 1, chunk, CHUNK_DIGITS);
    return troupe_bytes(key, part == 'o' ? KEY_BYTES_MAX : SERIAL_DIGITS + 1);
}

/* Returns the key's serial, or 0 if the key does not begin with one. */
static uint64_t serial_of(struct troupe_bytes key)
{
    uint64_t serial = 0;
    for (size_t i = 0; key.len > SERIAL_DIGITS && i < SERIAL_DIGITS; i++) {
        uint8_t c = key.data[i];
        if ((c < '0' || c > '9') && (c < 'a' || c > 'f'))
            return 0;
        serial = serial << 4 | (uint64_t)(c <= '9' ? c - '0' : c - 'a' + 10);
    }
    return serial;
}

/* ---- what has changed ---- */

static struct plan_task *task_of(struct plan *plan)
{
    return plan->type == PLAN_REMINDER ? plans__reminder_of(plan)->task : NULL;
}

void plans__forget_change(struct plan *plan)
{
    list_remove(&plan->change);
    plan->changed = false;
}

void plans__note_change(struct plans *p, struct plan *plan)
{
    if (!p->in_entries || plan->changed || p->reading != NULL)
        return;
    list_remove(&plan->change);
    list_push(&p->changed, &plan->change);
    plan->changed = true;
    p->changed_bytes += ENTRY_BYTES + (plan->stored && task_of(plan) != NULL ? 0 : plan->bytes);
}

static bool reserve_removal(struct plans *p)
{
    if (p->removals_n < p->removals_cap)
        return true;
    uint32_t cap = p->removals_cap == 0 ? REMOVALS_MIN : 2 * p->removals_cap;
    struct plan_removal *grown = realloc(p->removals, cap * sizeof *grown);
    if (grown == NULL)
        return false;
    p->removals = grown;
    p->removals_cap = cap;
    return true;
}

void plans__note_removal(struct plans *p, struct plan *plan)
{
    const struct plan_task *t = task_of(plan);
    if (!p->in_entries || !plan->stored)
        return;
    plan->stored = p->marks_n > 0; /* a rollback brings its entries back with it */
    p->changed_bytes += ENTRY_BYTES;
    if (!reserve_removal(p)) {
        p->lost_removals = true;
        return;
    }
    p->removals[p->removals_n++] = (struct plan_removal){
        plan->serial, t == NULL ? 0 : t->stored_chunks_n, t != NULL && t->has_stored_input};
}

static void each_plan(struct plans *p, void (*visit)(struct plans *p, struct plan *plan))
{
    const struct treap_node *n;
    for (n = treap_first(&p->reminders); n != NULL; n = treap_next(&p->reminders, n))
        visit(p, &TREAP_ENTRY(n, struct plan_reminder, by_serial)->plan);
    for (n = treap_first(&p->sends); n != NULL; n = treap_next(&p->sends, n))
        visit(p, &TREAP_ENTRY(n, struct plan_send, by_sequence)->plan);
    for (n = treap_first(&p->receipts); n != NULL; n = treap_next(&p->receipts, n))
        visit(p, &plans__receipt_of(n)->plan);
}

static void note_unstored(struct plans *p, struct plan *plan)
{
    plan->stored = false;
    plans__note_change(p, plan);
}

void plans_move_to_entries(struct plans *p)
{
    p->in_entries = true;
    each_plan(p, note_unstored);
}

static void unstore(struct plans *p, struct plan *plan)
{
    plans__forget_change(plan);
    plans__note_removal(p, plan);
}

void plans_move_to_row(struct plans *p)
{
    INVARIANT(p->marks_n == 0);
    each_plan(p, unstore);
    p->in_entries = false;
}

/* Notes that all entries are gone, so that they are written again. */
static void forget_entries(struct plans *p)
{
    p->removals_n = 0;
    p->lost_removals = false;
    each_plan(p, note_unstored);
    for (size_t i = 0; i < p->marks_n; i++) {
        const struct plans_mark *m = &p->marks[i];
        for (struct list *l = m->removed.next; l != &m->removed; l = l->next)
            LIST_ENTRY(l, struct plan, change)->was_clean = false;
    }
}

/* ---- writing ---- */

static int put(const struct plans_sink *sink, uint64_t serial, char part, uint32_t chunk,
               struct troupe_bytes value)
{
    uint8_t key[KEY_BYTES_MAX];
    return sink->put(sink->data, make_key(key, serial, part, chunk), value);
}

static int remove_part(const struct plans_sink *sink, uint64_t serial, char part, uint32_t chunk)
{
    uint8_t key[KEY_BYTES_MAX];
    return sink->remove(sink->data, make_key(key, serial, part, chunk));
}

static int write_removal(const struct plan_removal *r, const struct plans_sink *sink)
{
    int rc = r->has_input ? remove_part(sink, r->serial, 'i', 0) : 0;
    for (uint32_t i = 0; rc == 0 && i < r->chunks_n; i++)
        rc = remove_part(sink, r->serial, 'o', i);
    return rc != 0 ? rc : remove_part(sink, r->serial, 'r', 0);
}

static int write_output(struct plan_task *t, uint64_t serial, const struct plans_sink *sink)
{
    struct task_output *o = &t->output;
    uint32_t chunks_n = (uint32_t)((o->len + CHUNK_BYTES - 1) / CHUNK_BYTES);
    for (; t->stored_chunks_n > chunks_n; t->stored_chunks_n--) {
        int rc = remove_part(sink, serial, 'o', t->stored_chunks_n - 1);
        if (rc != 0)
            return rc;
    }
    while (o->stored_len < o->len) {
        uint32_t chunk = (uint32_t)(o->stored_len / CHUNK_BYTES);
        size_t from = (size_t)chunk * CHUNK_BYTES;
        size_t len = o->len - from < CHUNK_BYTES ? o->len - from : CHUNK_BYTES;
        int rc = put(sink, serial, 'o', chunk, troupe_bytes(o->data + from, len));
        if (rc != 0)
            return rc;
        o->stored_len = from + len;
        if (chunk >= t->stored_chunks_n)
            t->stored_chunks_n = chunk + 1;
    }
    return 0;
}

/* Writes the parts that have changed, and takes them out of the record. */
static int write_parts(struct plan_task *t, Troupe__Plans__Task *record,
                       const struct plans_sink *sink)
{
    struct plan *plan = &t->reminder->plan;
    if (!plan->stored) {
        t->has_stored_input = false;
        t->stored_chunks_n = 0;
        t->output.stored_len = 0;
        plan->stored = true;
    }
    if (t->input.len > INPUT_BYTES_MAX && !t->has_stored_input) {
        int rc = put(sink, plan->serial, 'i', 0, t->input);
        if (rc != 0)
            return rc;
        t->has_stored_input = true;
    }
    record->parts_bytes = (uint32_t)(t->output.len + (t->has_stored_input ? t->input.len : 0));
    record->output.len = 0;
    if (t->has_stored_input)
        record->input.len = 0;
    return write_output(t, plan->serial, sink);
}

static int write_plan(struct plan *plan, struct arena *arena, const struct plans_sink *sink)
{
    Troupe__Plans__Plans record = TROUPE__PLANS__PLANS__INIT;
    struct plan_task *t = task_of(plan);
    if (!code__fill_one(plan, arena, &record))
        return TROUPE_ENOMEM;
    int rc = t == NULL ? 0 : write_parts(t, record.reminders[0]->task, sink);
    struct troupe_bytes value = pack_message(arena, &record.base);
    if (rc == 0)
        rc = value.data == NULL ? TROUPE_ENOMEM : put(sink, plan->serial, 'r', 0, value);
    plan->stored |= rc == 0;
    return rc;
}

static int write_removals(struct plans *p, const struct plans_sink *sink)
{
    if (p->lost_removals) {
        sink->clear(sink->data);
        forget_entries(p);
    }
    for (; p->removals_n > 0; p->removals_n--) {
        int rc = write_removal(&p->removals[p->removals_n - 1], sink);
        if (rc != 0)
            return rc;
    }
    if (p->removals_cap > REMOVALS_KEPT) {
        free(p->removals);
        p->removals = NULL;
        p->removals_cap = 0;
    }
    return 0;
}

/* Removals come first, because a removed plan can return with the same serial. */
int plans_write_entries(struct plans *p, const struct plans_sink *sink)
{
    struct arena arena;
    INVARIANT(p->reading == NULL && list_is_empty(&p->fresh) && list_is_empty(&p->gone));
    arena_init(&arena, 0, 0);
    int rc = write_removals(p, sink);
    while (rc == 0 && !list_is_empty(&p->changed)) {
        struct plan *plan = LIST_ENTRY(p->changed.next, struct plan, change);
        rc = write_plan(plan, &arena, sink);
        arena_rewind(&arena);
        if (rc == 0)
            plans__forget_change(plan);
        if (rc == 0 && p->marks_n > 0)
            list_push(&p->marks[p->marks_n - 1].written, &plan->change);
    }
    arena_close(&arena);
    if (rc == 0)
        p->changed_bytes = 0;
    return rc;
}

/* ---- reading ---- */

int plans__begin_reading(struct plans *p, const struct plans_summary *summary)
{
    p->reading = calloc(1, sizeof *p->reading);
    if (p->reading == NULL)
        return TROUPE_ENOMEM;
    p->reading->summary = *summary;
    arena_init(&p->reading->arena, 0, 0);
    p->in_entries = true;
    return 0;
}

void plans__end_reading(struct plans *p)
{
    if (p->reading == NULL)
        return;
    arena_close(&p->reading->arena);
    free(p->reading->output.data);
    free(p->reading);
    p->reading = NULL;
}

static int read_record(struct plans *p, uint64_t serial, struct troupe_bytes value)
{
    struct plans_reading *r = p->reading;
    Troupe__Plans__Plans *record;
    int rc = code__unpack(value, &r->arena, &record);
    if (rc != 0 || record->n_reminders + record->n_sends + record->n_receipt_senders != 1)
        return TROUPE_EMALFORMED;
    Troupe__Plans__Task *task = record->n_reminders == 0 ? NULL : record->reminders[0]->task;
    if (task == NULL ? r->serial != 0 : task->parts_bytes != r->input.len + r->output.len)
        return TROUPE_EMALFORMED;
    if (task != NULL)
        task->output = pack_binary(task_output_items(&r->output));
    if (task != NULL && r->input.len > 0)
        task->input = pack_binary(r->input);
    p->last_serial = serial - 1;
    rc = code__read_lists(p, record);
    if (rc == 0 && task != NULL) {
        struct plan_task *t = plans_reminder_after(p, serial - 1)->task;
        t->has_stored_input = r->input.len > 0;
        t->output.stored_len = t->output.len;
        t->stored_chunks_n = (uint32_t)((t->output.len + CHUNK_BYTES - 1) / CHUNK_BYTES);
    }
    r->serial = r->input.len = r->output.len = r->output.n = 0;
    arena_rewind(&r->arena);
    return rc;
}

int plans_read_entry(struct plans *p, struct troupe_bytes key, struct troupe_bytes value)
{
    struct plans_reading *r = p->reading;
    uint8_t room[KEY_BYTES_MAX];
    uint64_t serial = serial_of(key);
    if (serial <= p->last_serial || (r->serial != 0 && r->serial != serial))
        return TROUPE_EMALFORMED;
    char part = (char)key.data[SERIAL_DIGITS];
    uint32_t chunk = (uint32_t)(r->output.len / CHUNK_BYTES);
    if (!troupe_bytes_equal(key, make_key(room, serial, part, chunk)))
        return TROUPE_EMALFORMED;
    if (part == 'r')
        return read_record(p, serial, value);
    r->serial = serial;
    if (part == 'o')
        return task_output_append(&r->output, value) ? 0 : TROUPE_ENOMEM;
    if (part != 'i')
        return TROUPE_EMALFORMED;
    r->input = arena_copy(&r->arena, value);
    return r->input.data == NULL ? TROUPE_ENOMEM : 0;
}

static void note_stored(struct plans *p, struct plan *plan)
{
    if (plan->type == PLAN_SEND)
        recipients__enter(p, (struct plan_send *)(void *)plan);
    plan->stored = true;
}

int plans_finish_reading(struct plans *p)
{
    const struct plans_summary *s = &p->reading->summary;
    if (p->reading->serial != 0 || s->reminders_n != p->reminders_n || s->sends_n != p->sends_n ||
        s->receipts_n != p->receipts_n)
        return TROUPE_EMALFORMED;
    plans__end_reading(p);
    each_plan(p, note_stored);
    return 0;
}
