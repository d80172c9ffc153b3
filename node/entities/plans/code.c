/* Plans as bytes: a message of proto/plans.proto, checked whole before any of it counts. */
#include <stdlib.h>
#include <string.h>

#include "common/base/name.h"
#include "node/entities/plans/plans.h"
#include "node/entities/plans/schedule.h"
#include "node/entities/tasks/record.h"
#include "plans.pb-c.h"
#include "proto/behalf.h"
#include "proto/pack.h"
#include "proto/unpack.h"
#include "troupe/entity.h"
#include "troupe/error.h"

enum {
    FORMAT = 1,
    FORMAT_LARGE = 2,             /* parked sends take the outbox past the limits of FORMAT */
    FORMAT_TASKS = 3,             /* has tasks or calendar schedules */
    UNPACKED_BYTES_MAX = 8 << 20, /* far more than the largest plans take */
    RECEIPT_SETTLED = 128,        /* or'ed to a receipt's status */
};

static bool is_large(const struct plans *p)
{
    return p->sends_n > PLANNED_SENDS_MAX || p->sends_bytes > PLANNED_SENDS_BYTES_MAX;
}

/* ---- writing ---- */

static void fill_reminder(Troupe__Plans__Reminder *to, const struct plan_reminder *r)
{
    troupe__plans__reminder__init(to);
    to->name = pack_binary(troupe_bytes_of(r->name));
    to->due_ms = r->due_ms;
    to->period_ms = r->period_ms;
    to->catch_up = r->catch_up;
    to->payload = pack_binary(r->payload);
    to->attempts = r->attempts;
    to->not_before_ms = r->not_before_ms;
    to->parked = r->parked;
    to->failed_turns = r->failed_turns_n;
    to->missed = r->missed;
    to->tag = r->tag;
    to->behalf = pack_binary(r->behalf);
}

static void fill_send(Troupe__Plans__Send *to, const struct plan_send *s)
{
    troupe__plans__send__init(to);
    to->sequence = s->sequence;
    to->kind = pack_binary(s->kind);
    to->id = pack_binary(s->id);
    to->method = pack_binary(s->method);
    to->payload = pack_binary(s->payload);
    to->attempts = s->attempts;
    to->faults = s->faults;
    to->not_before_ms = s->not_before_ms;
    to->parked = s->parked;
    to->status = s->status;
    to->numbered_ms = s->numbered_ms;
    to->tag = s->tag;
    to->error = pack_binary(troupe_bytes_of(s->error));
    to->retried = s->retried;
    to->unverified = s->unverified;
    to->behalf = pack_binary(s->behalf);
}

static bool fill_lists(const struct plans *p, struct arena *a, Troupe__Plans__Plans *to)
{
    to->reminders = arena_alloc(a, p->reminders_n * sizeof(void *));
    to->sends = arena_alloc(a, p->sends_n * sizeof(void *));
    Troupe__Plans__Reminder *reminders = arena_alloc(a, p->reminders_n * sizeof *reminders);
    Troupe__Plans__Send *sends = arena_alloc(a, p->sends_n * sizeof *sends);
    if (to->reminders == NULL || to->sends == NULL || reminders == NULL || sends == NULL)
        return false;
    for (struct list *l = p->reminders.next; l != &p->reminders; l = l->next) {
        Troupe__Plans__Reminder *at = &reminders[to->n_reminders];
        const struct plan_reminder *r = LIST_ENTRY(l, struct plan_reminder, link);
        fill_reminder(at, r);
        if (r->schedule != NULL) {
            to->version = FORMAT_TASKS;
            at->cron = pack_binary(troupe_bytes_of(r->schedule->cron));
            at->zone = pack_binary(troupe_bytes_of(r->schedule->zone));
        }
        if (r->task != NULL) {
            to->version = FORMAT_TASKS;
            at->task = task_write(r->task, a);
            if (at->task == NULL)
                return false;
        }
        to->reminders[to->n_reminders++] = at;
    }
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next) {
        Troupe__Plans__Send *at = &sends[to->n_sends];
        fill_send(at, LIST_ENTRY(l, struct plan_send, link));
        to->sends[to->n_sends++] = at;
    }
    return true;
}

static bool fill_rejections(const struct plans *p, struct arena *a, Troupe__Plans__Plans *to)
{
    size_t n = 0;
    for (const struct plan_rejection *r = p->rejections; r != NULL; r = r->next)
        n++;
    if (n == 0)
        return true;
    Troupe__Plans__Rejection *all = arena_alloc(a, n * sizeof *all);
    to->rejections = arena_alloc(a, n * sizeof(Troupe__Plans__Rejection *));
    if (all == NULL || to->rejections == NULL)
        return false;
    for (const struct plan_rejection *r = p->rejections; r != NULL; r = r->next, all++) {
        troupe__plans__rejection__init(all);
        all->sender = r->sender;
        all->sequence = r->sequence;
        all->error = pack_binary(troupe_bytes(r->stored, r->len));
        to->rejections[to->n_rejections++] = all;
    }
    return true;
}

static bool fill_receipts(const struct plans *p, struct arena *a, Troupe__Plans__Plans *to)
{
    uint32_t n = p->receipts_n;
    to->receipt_senders = arena_alloc(a, n * sizeof *to->receipt_senders);
    to->receipt_sequences = arena_alloc(a, n * sizeof *to->receipt_sequences);
    to->receipt_at_s = arena_alloc(a, n * sizeof *to->receipt_at_s);
    uint8_t *statuses = arena_alloc(a, n);
    if (to->receipt_senders == NULL || to->receipt_sequences == NULL || to->receipt_at_s == NULL ||
        statuses == NULL)
        return false;
    for (uint32_t i = 0; i < n; i++) {
        const struct plan_receipt *r = &p->receipts[i];
        to->receipt_senders[i] = r->sender;
        to->receipt_sequences[i] = r->sequence;
        to->receipt_at_s[i] = r->at_s;
        statuses[i] = r->status | (r->settled ? RECEIPT_SETTLED : 0);
    }
    to->receipt_statuses = pack_binary(troupe_bytes(statuses, n));
    to->n_receipt_senders = to->n_receipt_sequences = to->n_receipt_at_s = n;
    return true;
}

struct troupe_bytes plans_write(const struct plans *p, struct arena *arena)
{
    Troupe__Plans__Plans to = TROUPE__PLANS__PLANS__INIT;
    if (plans_are_empty(p))
        return troupe_bytes(NULL, 0);
    to.version = is_large(p) ? FORMAT_LARGE : FORMAT;
    if (!fill_lists(p, arena, &to) || !fill_receipts(p, arena, &to) ||
        !fill_rejections(p, arena, &to))
        return troupe_bytes(NULL, 1);
    to.last_sequence = p->last_sequence;
    to.again = p->again;
    if (p->taken)
        to.fingerprint = pack_binary(troupe_bytes(p->fingerprint, sizeof p->fingerprint));
    to.receipts_from = p->receipts_from;
    struct troupe_bytes packed = pack_message(arena, &to.base);
    return packed.data == NULL ? troupe_bytes(NULL, 1) : packed;
}

/* ---- reading ---- */

static struct troupe_bytes bytes_of(ProtobufCBinaryData from)
{
    return troupe_bytes(from.data, from.len);
}

static int read_reminder(struct plans *p, const Troupe__Plans__Reminder *from)
{
    struct troupe_bytes name = bytes_of(from->name);
    bool is_task = from->task != NULL;
    if (name.len > PLAN_NAME_BYTES_MAX ||
        (name.len > 0 && memchr(name.data, 0, name.len) != NULL) ||
        from->due_ms > 2 * PLAN_TIME_MS_MAX || from->period_ms > PLAN_TIME_MS_MAX ||
        (from->period_ms != 0 && (is_task || from->period_ms < PLAN_PERIOD_MS_MIN)) ||
        (from->cron.len > 0 && (is_task || from->period_ms != 0)) ||
        from->catch_up > TROUPE_CATCH_UP_SKIP || from->not_before_ms > 2 * PLAN_TIME_MS_MAX ||
        (!is_task && (name.len == 0 || plans_find_reminder(p, name) != NULL)) ||
        from->payload.len > PLAN_PAYLOAD_BYTES_MAX || p->reminders_n >= REMINDERS_MAX)
        return TROUPE_EMALFORMED;
    struct plan_reminder *r = plans__append_reminder(p, name, bytes_of(from->payload),
                                                     behalf_checked(bytes_of(from->behalf)));
    if (r == NULL)
        return TROUPE_ENOMEM;
    r->due_ms = from->due_ms;
    r->period_ms = from->period_ms;
    r->catch_up = (uint8_t)from->catch_up;
    r->attempts = from->attempts;
    r->not_before_ms = from->not_before_ms;
    r->parked = from->parked;
    r->failed_turns_n = from->failed_turns;
    r->missed = from->missed;
    r->tag = from->tag;
    if (from->cron.len > 0)
        return schedule_read(&r->schedule, bytes_of(from->cron), bytes_of(from->zone));
    return is_task ? task_read(from->task, r) : 0;
}

/* The numbers ascend, and those without one come last. */
static int read_send(struct plans *p, const Troupe__Plans__Send *from, uint64_t *last)
{
    const char *why;
    struct plan_message m = {
        bytes_of(from->kind),    bytes_of(from->id), bytes_of(from->method),
        bytes_of(from->payload), from->tag,          behalf_checked(bytes_of(from->behalf))};
    bool ordered = from->sequence == 0 || from->sequence > *last;
    if (!ordered || name_check_kind(m.kind, &why) != 0 || name_check_id(m.id, &why) != 0 ||
        m.method.len == 0 || from->status >= TROUPE_STATUS_COUNT ||
        from->not_before_ms > 2 * PLAN_TIME_MS_MAX || from->numbered_ms > PLAN_TIME_MS_MAX)
        return TROUPE_EMALFORMED;
    struct plan_send *s = plans__append_send(p, &m);
    if (s == NULL)
        return TROUPE_ENOMEM;
    if (p->sends_n > PLANNED_SENDS_MAX + PARKED_SENDS_MAX ||
        p->sends_bytes > PLANNED_SENDS_BYTES_MAX + PARKED_SENDS_BYTES_MAX)
        return TROUPE_EMALFORMED;
    *last = from->sequence == 0 ? UINT64_MAX : from->sequence;
    s->sequence = from->sequence;
    s->numbered_ms = from->numbered_ms;
    s->not_before_ms = from->not_before_ms;
    s->attempts = from->attempts;
    s->faults = from->faults;
    s->status = (uint8_t)from->status;
    s->parked = from->parked;
    s->retried = from->retried;
    s->unverified = from->unverified;
    plans_set_error(s, bytes_of(from->error));
    s->again = true; /* whoever has written this may have sent it */
    return 0;
}

static int read_receipts(struct plans *p, const Troupe__Plans__Plans *from)
{
    size_t n = from->n_receipt_senders;
    if (n > RECEIPTS_MAX || from->n_receipt_sequences != n || from->n_receipt_at_s != n ||
        from->receipt_statuses.len != n)
        return TROUPE_EMALFORMED;
    for (size_t i = 0; i < n; i++) {
        uint8_t status = from->receipt_statuses.data[i];
        if ((status & ~RECEIPT_SETTLED) >= TROUPE_STATUS_COUNT)
            return TROUPE_EMALFORMED;
        if (plans__reserve_receipts(p) != 0)
            return TROUPE_ENOMEM;
        p->receipts[p->receipts_n++] = (struct plan_receipt){
            .sender = from->receipt_senders[i],
            .sequence = from->receipt_sequences[i],
            .at_s = from->receipt_at_s[i],
            .status = status & ~RECEIPT_SETTLED,
            .settled = (status & RECEIPT_SETTLED) != 0,
        };
    }
    for (size_t i = 0; i < from->n_rejections; i++) {
        const Troupe__Plans__Rejection *r = from->rejections[i];
        plans_note_rejection(p, r->sender, r->sequence,
                             error_from_stored(TROUPE_UNKNOWN, bytes_of(r->error)));
    }
    p->receipts_from = from->receipts_from;
    return 0;
}

static int read_all(struct plans *p, const Troupe__Plans__Plans *from)
{
    uint64_t last = 0;
    int rc = from->version == 0             ? TROUPE_EMALFORMED
             : from->version > FORMAT_TASKS ? TROUPE_EVERSION
                                            : 0;
    for (size_t i = 0; i < from->n_reminders && rc == 0; i++)
        rc = read_reminder(p, from->reminders[i]);
    for (size_t i = 0; i < from->n_sends && rc == 0; i++)
        rc = read_send(p, from->sends[i], &last);
    if (rc == 0 && from->version < FORMAT_LARGE && is_large(p))
        rc = TROUPE_EMALFORMED;
    if (rc == 0)
        rc = read_receipts(p, from);
    p->last_sequence = from->last_sequence;
    p->again = from->again != 0;
    p->taken = from->fingerprint.len == sizeof p->fingerprint;
    if (p->taken)
        memcpy(p->fingerprint, from->fingerprint.data, sizeof p->fingerprint);
    plans_keep(p, 0);
    return rc;
}

int plans_parse(struct plans **out, struct troupe_bytes bytes)
{
    *out = NULL;
    if (bytes.len == 0)
        return 0;
    struct arena arena;
    ProtobufCMessage *message;
    arena_init(&arena, 0, UNPACKED_BYTES_MAX);
    struct plans *p = plans_new();
    int rc = p == NULL ? TROUPE_ENOMEM
                       : unpack_message(&arena, &troupe__plans__plans__descriptor, bytes, &message);
    if (rc == 0)
        rc = read_all(p, (const Troupe__Plans__Plans *)(const void *)message);
    else if (p != NULL)
        rc = TROUPE_EMALFORMED;
    arena_close(&arena);
    if (rc != 0) {
        plans_free(p);
        return rc;
    }
    *out = p;
    return 0;
}

/* ---- what the store is told beside them ---- */

struct store_wake plans_wake(const struct plans *p)
{
    struct store_wake wake = {0};
    uint64_t due_ms = STORE_WAKE_NEVER;
    for (struct list *l = p->reminders.next; l != &p->reminders; l = l->next) {
        const struct plan_reminder *r = LIST_ENTRY(l, struct plan_reminder, link);
        wake.reminders_n += !r->parked;
        wake.parked_n += r->parked;
        uint64_t at =
            r->task == NULL || r->task->phase == TASK_POSTPONED ? r->due_ms : PLAN_WAKE_NOW;
        due_ms = !r->parked && at < due_ms ? at : due_ms;
    }
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next) {
        const struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        uint64_t at = s->sequence == 0 ? s->not_before_ms : PLAN_WAKE_NOW;
        wake.sends_n += !s->parked;
        wake.parked_n += s->parked;
        due_ms = !s->parked && at < due_ms ? at : due_ms;
    }
    if (wake.reminders_n + wake.sends_n + wake.parked_n > 0)
        wake.due_ms = due_ms == 0 ? PLAN_WAKE_NOW : due_ms;
    return wake;
}

size_t plans_memory(const struct plans *p)
{
    size_t bytes = sizeof *p + p->sends_bytes + p->sends_n * sizeof(struct plan_send) +
                   p->receipts_cap * sizeof *p->receipts + p->rejections_bytes;
    for (struct list *l = p->reminders.next; l != &p->reminders; l = l->next) {
        const struct plan_reminder *r = LIST_ENTRY(l, struct plan_reminder, link);
        bytes += sizeof *r + r->payload.len + r->behalf.len + task_memory(r->task);
        if (r->schedule != NULL)
            bytes += sizeof *r->schedule + strlen(r->schedule->cron);
    }
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next)
        bytes += LIST_ENTRY(l, struct plan_send, link)->behalf.len;
    return bytes;
}
