/* Lists a page of an entity's plans for $plans. */
#include <inttypes.h>

#include "node/plans/entity/call.h"
#include "node/plans/entity/schedule.h"
#include "node/tasks/tasks_impl.h"

enum { PAGE_ITEMS = 2000, PAGE_BYTES = 3 << 20 }; /* of each list */

static char *text_of(struct arena *a, struct troupe_bytes bytes)
{
    return arena_printf(a, "%.*s", (int)bytes.len, (const char *)bytes.data);
}

static void *new_list(struct arena *a, uint32_t n)
{
    return arena_calloc(a, (n < PAGE_ITEMS ? n : PAGE_ITEMS) + 1, sizeof(void *));
}

/* Returns NULL if out of memory. */
static Troupe__Rpc__PlannedReminder *describe_reminder(const struct plan_reminder *r,
                                                       struct arena *a)
{
    static const char *const policies[] = {"once", "each", "skip"};
    Troupe__Rpc__PlannedReminder *to = arena_alloc(a, sizeof *to);
    if (to == NULL)
        return NULL;
    troupe__rpc__planned_reminder__init(to);
    to->name = pack_text(r->name);
    to->due_ms = r->due_ms;
    to->period_ms = r->period_ms;
    if (r->schedule != NULL) {
        to->cron = r->schedule->cron;
        to->zone = r->schedule->zone;
    }
    to->catch_up = pack_text(policies[r->catch_up]);
    to->payload_bytes = (uint32_t)r->payload.len;
    to->attempts = r->attempts;
    to->not_before_ms = r->not_before_ms;
    to->parked = r->parked;
    to->failed_occurrences = r->failed_turns_n;
    return to;
}

/* Returns NULL if out of memory. */
static Troupe__Rpc__PlannedMessage *describe_send(const struct plan_send *s, struct arena *a)
{
    char id[4 * NAME_ID_BYTES_MAX + 1];
    Troupe__Rpc__PlannedMessage *to = arena_alloc(a, sizeof *to);
    if (to == NULL)
        return NULL;
    troupe__rpc__planned_message__init(to);
    name_escape(s->id, id, sizeof id);
    to->to = arena_printf(a, "%.*s/%s", (int)s->kind.len, (const char *)s->kind.data, id);
    to->method = text_of(a, s->method);
    if (s->sequence != 0)
        to->id = arena_printf(a, "%" PRIx64, s->sequence);
    to->error = pack_text(plans_error(s));
    to->payload_bytes = (uint32_t)s->payload.len;
    to->attempts = s->attempts;
    to->status = pack_text(s->status == 0 ? "" : troupe_status_name(s->status));
    to->not_before_ms = s->not_before_ms;
    to->parked = s->parked;
    to->sent = s->out_until_ms != 0;
    return to->to == NULL || to->id == NULL || to->method == NULL ? NULL : to;
}

static bool list_reminders(const struct plans *p, struct plans_walk *w, struct arena *a,
                           Troupe__Rpc__Plans *out)
{
    const struct plan_reminder *r =
        out->reminders_total == 0 ? NULL : plans_reminder_after(p, w->at.reminder);
    if ((out->reminders = new_list(a, out->reminders_total)) == NULL)
        return false;
    for (uint32_t n = 0; r != NULL && n < PLANS_CALL_VISITS_MAX && out->n_reminders < PAGE_ITEMS;
         n++) {
        if (r->task == NULL &&
            (out->reminders[out->n_reminders++] = describe_reminder(r, a)) == NULL)
            return false;
        w->at.reminder = r->plan.serial;
        r = plans_reminder_after(p, r->plan.serial);
    }
    w->request.reminders = r != NULL;
    return true;
}

static bool list_sends(const struct plans *p, struct plans_walk *w, struct arena *a,
                       Troupe__Rpc__Plans *out)
{
    const struct plan_send *s = plans_walk_next_send(p, w);
    if ((out->messages = new_list(a, p->sends_n)) == NULL)
        return false;
    for (size_t bytes = 0; s != NULL && bytes < PAGE_BYTES && out->n_messages < PAGE_ITEMS;) {
        Troupe__Rpc__PlannedMessage *to = out->messages[out->n_messages++] = describe_send(s, a);
        if (to == NULL)
            return false;
        bytes += protobuf_c_message_get_packed_size(&to->base);
        plans_walk_pass_send(w, s);
        s = plans_send_after(p, s);
    }
    w->request.messages = s != NULL;
    return true;
}

/* Returns the size of what was added, or 0 if out of memory. */
static size_t add_task(const struct plan_task *t, bool with_data, struct arena *a,
                       Troupe__Rpc__Plans *out)
{
    Troupe__Rpc__PlannedTask *to = out->tasks[out->n_tasks++] = tasks__describe(t, a);
    size_t bytes = to == NULL ? 0 : protobuf_c_message_get_packed_size(&to->base);
    if (to == NULL || !with_data || t->reminder->parked)
        return bytes;
    Troupe__Rpc__TaskData *data = out->task_data[out->n_task_data++] = tasks__describe_data(t, a);
    return data == NULL ? 0 : bytes + protobuf_c_message_get_packed_size(&data->base);
}

static bool list_tasks(const struct plans *p, struct plans_walk *w, struct arena *a,
                       Troupe__Rpc__Plans *out)
{
    const struct plan_task *t = task_after(p, w->at.task);
    out->tasks = new_list(a, out->tasks_total);
    out->task_data = new_list(a, out->tasks_total);
    if (out->tasks == NULL || out->task_data == NULL)
        return false;
    for (size_t bytes = 0; t != NULL && bytes < PAGE_BYTES && out->n_tasks < PAGE_ITEMS;) {
        size_t added = add_task(t, w->request.task_data, a, out);
        if (added == 0)
            return false;
        bytes += added;
        w->at.task = t->reminder->plan.serial;
        t = task_next(p, t);
    }
    w->request.tasks = t != NULL;
    return true;
}

bool plans_call__list(const struct plans *p, struct plans_walk *w, struct arena *arena,
                      Troupe__Rpc__Plans *out)
{
    out->tasks_total = p->counts[PLANS_TASKS];
    out->reminders_total = p->reminders_n - out->tasks_total;
    out->messages_total = p->sends_n;
    return (!w->request.reminders || list_reminders(p, w, arena, out)) &&
           (!w->request.messages || list_sends(p, w, arena, out)) &&
           (!w->request.tasks || list_tasks(p, w, arena, out));
}
