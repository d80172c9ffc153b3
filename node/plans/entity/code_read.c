/* Reads plans from messages, which are checked whole before any of them counts: see code.h. */
#include <string.h>

#include "common/base/name.h"
#include "node/history/summary.h"
#include "node/plans/entity/code.h"
#include "node/plans/entity/entries.h"
#include "node/plans/entity/schedule.h"
#include "node/tasks/record.h"
#include "proto/behalf.h"
#include "proto/unpack.h"
#include "troupe/entity.h"
#include "troupe/error.h"

enum { UNPACKED_BYTES_MAX = 128 << 20 }; /* far more than the largest row takes */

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
        from->payload.len > PLAN_PAYLOAD_BYTES_MAX)
        return TROUPE_EMALFORMED;
    struct plan_reminder *r = plans_new_reminder(p, name, bytes_of(from->payload),
                                                 behalf_checked(bytes_of(from->behalf)), false);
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
    r->trace = trace_load(bytes_of(from->trace));
    int rc = is_task ? task_read(from->task, r) : 0;
    if (from->cron.len > 0)
        rc = schedule_read(&r->schedule, bytes_of(from->cron), bytes_of(from->zone));
    if (rc == 0)
        plans_reminder_changed(p, r);
    else
        plans__free_reminder(p, r);
    return rc;
}

static int read_send(struct plans *p, const Troupe__Plans__Send *from)
{
    const char *why;
    struct plan_message m = {bytes_of(from->kind),
                             bytes_of(from->id),
                             bytes_of(from->method),
                             bytes_of(from->payload),
                             from->tag,
                             behalf_checked(bytes_of(from->behalf)),
                             trace_load(bytes_of(from->trace))};
    if (name_check_kind(m.kind, &why) != 0 || name_check_id(m.id, &why) != 0 || m.method.len == 0 ||
        from->status >= TROUPE_STATUS_COUNT || from->not_before_ms > 2 * PLAN_TIME_MS_MAX ||
        from->sequence == UINT64_MAX || plans_find_send(p, from->sequence) != NULL)
        return TROUPE_EMALFORMED;
    struct plan_send *s = plans__new_send(p, &m, false);
    if (s == NULL)
        return TROUPE_ENOMEM;
    s->sequence = from->sequence;
    s->not_before_ms = from->not_before_ms;
    s->attempts = from->attempts;
    s->faults = from->faults;
    s->status = (uint8_t)from->status;
    s->parked = from->parked;
    s->retried = from->retried;
    s->unverified = from->unverified;
    plans_set_error(s, bytes_of(from->error));
    s->again = true; /* the previous owner may have sent it */
    plans_send_changed(p, s);
    return 0;
}

static int read_receipts(struct plans *p, const Troupe__Plans__Plans *from)
{
    size_t n = from->n_receipt_senders;
    if (from->n_receipt_sequences != n || from->n_receipt_at_s != n ||
        from->receipt_statuses.len != n)
        return TROUPE_EMALFORMED;
    for (size_t i = 0; i < n; i++) {
        uint8_t status = from->receipt_statuses.data[i];
        if ((status & ~RECEIPT_SETTLED) >= TROUPE_STATUS_COUNT ||
            plans_find_receipt(p, from->receipt_senders[i]) != NULL)
            return TROUPE_EMALFORMED;
        struct plan_receipt *r = plans__new_receipt(p, from->receipt_senders[i]);
        if (r == NULL)
            return TROUPE_ENOMEM;
        r->sequence = from->receipt_sequences[i];
        r->at_s = from->receipt_at_s[i];
        r->status = status & ~RECEIPT_SETTLED;
        r->settled = (status & RECEIPT_SETTLED) != 0;
        plans__receipt_changed(p, r);
    }
    for (size_t i = 0; i < from->n_rejections; i++) {
        const Troupe__Plans__Rejection *r = from->rejections[i];
        plans_note_rejection(p, r->sender, r->sequence,
                             error_from_stored(TROUPE_UNKNOWN, bytes_of(r->error)));
    }
    return 0;
}

/* The numbers of sends ascend, and those without one come last. */
static bool are_in_order(const Troupe__Plans__Plans *from)
{
    for (size_t i = 1; i < from->n_sends; i++) {
        uint64_t previous = from->sends[i - 1]->sequence, own = from->sends[i]->sequence;
        if (own != 0 && (previous == 0 || own <= previous))
            return false;
    }
    return true;
}

int code__read_lists(struct plans *p, const Troupe__Plans__Plans *from)
{
    int rc = are_in_order(from) ? 0 : TROUPE_EMALFORMED;
    for (size_t i = 0; i < from->n_reminders && rc == 0; i++)
        rc = read_reminder(p, from->reminders[i]);
    for (size_t i = 0; i < from->n_sends && rc == 0; i++)
        rc = read_send(p, from->sends[i]);
    return rc != 0 ? rc : read_receipts(p, from);
}

static int read_summary(struct plans *p, const Troupe__Plans__Summary *from)
{
    if (p->last_serial != 0 || from->parked_reminders > from->reminders ||
        from->parked_sends > from->sends || from->wake_ms > STORE_WAKE_NEVER)
        return TROUPE_EMALFORMED;
    const struct plans_summary summary = {
        .reminders_n = from->reminders,
        .sends_n = from->sends,
        .receipts_n = from->receipts,
        .tasks_n = from->tasks,
        .backlog_bytes = from->backlog_bytes,
        .wake = {.due_ms = from->wake_ms,
                 .reminders_n = from->reminders - from->parked_reminders,
                 .sends_n = from->sends - from->parked_sends,
                 .parked_n = from->parked_reminders + from->parked_sends}};
    return plans__begin_reading(p, &summary);
}

static int read_all(struct plans *p, const Troupe__Plans__Plans *from)
{
    int rc = from->version == 0               ? TROUPE_EMALFORMED
             : from->version > FORMAT_HISTORY ? TROUPE_EVERSION
                                              : code__read_lists(p, from);
    if (rc == 0 && from->summary != NULL)
        rc = read_summary(p, from->summary);
    if (rc == 0 && from->history != NULL)
        rc = summary_read(from->history, &p->history);
    p->receipts_from = from->receipts_from;
    p->last_sequence = from->last_sequence;
    p->again = from->again != 0;
    p->taken = from->fingerprint.len == sizeof p->fingerprint;
    if (p->taken)
        memcpy(p->fingerprint, from->fingerprint.data, sizeof p->fingerprint);
    return rc;
}

int code__unpack(struct troupe_bytes bytes, struct arena *arena, Troupe__Plans__Plans **message)
{
    ProtobufCMessage *unpacked;
    if (unpack_message(arena, &troupe__plans__plans__descriptor, bytes, &unpacked) != 0)
        return TROUPE_EMALFORMED;
    *message = (Troupe__Plans__Plans *)(void *)unpacked;
    return 0;
}

int plans_parse(struct plans **out, struct troupe_bytes bytes)
{
    *out = NULL;
    if (bytes.len == 0)
        return 0;
    struct arena arena;
    Troupe__Plans__Plans *message;
    arena_init(&arena, 0, UNPACKED_BYTES_MAX);
    struct plans *p = plans_new();
    int rc = p == NULL ? TROUPE_ENOMEM : code__unpack(bytes, &arena, &message);
    if (rc == 0)
        rc = read_all(p, message);
    arena_close(&arena);
    if (rc != 0) {
        plans_free(p);
        return rc;
    }
    *out = p;
    return 0;
}
