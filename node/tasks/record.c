/* See record.h. */
#include "node/tasks/record.h"

#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/tasks/tasks_impl.h"

void task_clear_bytes(struct troupe_bytes *field)
{
    if (field->len > 0)
        free((void *)(uintptr_t)field->data);
    *field = troupe_bytes("", 0);
}

bool task_set_bytes(struct troupe_bytes *field, struct troupe_bytes bytes)
{
    uint8_t *copy = bytes.len == 0 ? NULL : malloc(bytes.len);
    if (copy == NULL && bytes.len > 0)
        return false;
    task_clear_bytes(field);
    if (copy != NULL) {
        memcpy(copy, bytes.data, bytes.len);
        field->data = copy;
        field->len = bytes.len;
    }
    return true;
}

struct plan_task *task_new(struct troupe_bytes name, struct troupe_bytes label,
                           struct troupe_bytes input)
{
    INVARIANT(worker_is_task_name(name));
    struct plan_task *t = calloc(1, sizeof *t);
    if (t == NULL)
        return NULL;
    memcpy(t->name, name.data, name.len);
    list_init(&t->cancel);
    list_init(&t->commit);
    list_init(&t->block);
    t->runner = t->checkpoint = t->result = troupe_bytes("", 0);
    if (task_set_bytes(&t->label, label) && task_set_bytes(&t->input, input))
        return t;
    task_free(t);
    return NULL;
}

void task_free(struct plan_task *t)
{
    if (t == NULL)
        return;
    if (t->queue != NULL)
        tasks__untrack(t);
    task_clear_bytes(&t->label);
    task_clear_bytes(&t->input);
    task_clear_bytes(&t->runner);
    task_clear_bytes(&t->checkpoint);
    task_clear_bytes(&t->result);
    task_clear_bytes(&t->cause);
    free(t->output.data);
    free(t);
}

size_t task_bytes(const struct plan_task *t)
{
    return t == NULL
               ? 0
               : task_data_bytes(t) + strlen(t->name) + t->label.len + t->result.len + t->cause.len;
}

/* ---- rollback ---- */

bool task_remember(const struct plan_task *t, struct task_before *before)
{
    before->phase = t->phase;
    before->status = t->status;
    before->released = t->released;
    before->undecided = t->undecided;
    if (task_set_bytes(&before->result, t->result) && task_set_bytes(&before->cause, t->cause))
        return true;
    task_forget(before);
    return false;
}

void task_restore(struct plan_task *t, struct task_before *before)
{
    const struct troupe_bytes result = t->result, cause = t->cause;
    t->phase = before->phase;
    t->status = before->status;
    t->released = before->released;
    t->undecided = before->undecided;
    t->result = before->result;
    t->cause = before->cause;
    before->result = result;
    before->cause = cause;
}

void task_forget(struct task_before *before)
{
    task_clear_bytes(&before->result);
    task_clear_bytes(&before->cause);
}

/* ---- time ---- */

uint64_t task_backoff_ms(const struct plan_task *t)
{
    uint32_t n = t->failures + (t->losses > 0 ? t->losses - 1 : 0); /* the first loss is free */
    return n == 0 ? 0 : plans__pause_ms(n, PLAN_PAUSE_MS_MIN);
}

bool task_follow_clock(struct plan_reminder *r, uint64_t now_ms)
{
    uint64_t longest_ms = r->task->phase == TASK_BACKOFF ? task_backoff_ms(r->task) : 0;
    if (r->due_ms <= now_ms + longest_ms + PLAN_CLOCK_STEP_MS)
        return false;
    r->due_ms = now_ms;
    return true;
}

/* ---- output ---- */

bool task_is_value(struct troupe_bytes bytes)
{
    struct troupe_bytes value;
    return bytes.len == 0 || (bytes.len <= TASK_VALUE_BYTES_MAX && utf8_is_valid(bytes) &&
                              json_is_value(bytes, &value));
}

struct troupe_bytes task_skip_items(struct troupe_bytes items, uint32_t n)
{
    for (; n > 0 && items.len > 0; n--) {
        const uint8_t *end = memchr(items.data, '\n', items.len);
        size_t len = end == NULL ? items.len : (size_t)(end - items.data) + 1;
        items = troupe_bytes(items.data + len, items.len - len);
    }
    return items;
}

bool task_are_items(struct troupe_bytes items)
{
    while (items.len > 0) {
        struct troupe_bytes rest = task_skip_items(items, 1);
        size_t len = items.len - rest.len;
        if (len > TASK_ITEM_BYTES_MAX + 1 || items.data[len - 1] != '\n' ||
            !task_is_value(troupe_bytes(items.data, len)))
            return false;
        items = rest;
    }
    return true;
}

static bool reserve(struct task_output *o, size_t more)
{
    if (o->len + more <= o->cap)
        return true;
    size_t cap = 2 * o->len + more;
    uint8_t *data = realloc(o->data, cap);
    if (data == NULL)
        return false;
    o->data = data;
    o->cap = cap;
    return true;
}

bool task_output_append(struct task_output *o, struct troupe_bytes items)
{
    if (!reserve(o, items.len))
        return false;
    for (size_t i = 0; i < items.len; i++) {
        o->data[o->len++] = items.data[i];
        o->n += items.data[i] == '\n';
    }
    return true;
}

bool task_output_add(struct task_output *o, struct troupe_bytes value)
{
    if (!reserve(o, value.len + 1))
        return false;
    for (size_t i = 0; i < value.len; i++) /* JSON has control characters only as white space */
        o->data[o->len++] = value.data[i] < ' ' ? ' ' : value.data[i];
    o->data[o->len++] = '\n';
    o->n++;
    return true;
}

void task_output_truncate(struct task_output *o, uint32_t n)
{
    INVARIANT(n <= o->n);
    o->len -= task_skip_items(task_output_items(o), n).len;
    o->n = n;
    if (o->stored_len > o->len) /* the last chunk has to be written again */
        o->stored_len = o->len == 0 ? 0 : o->len - 1;
}

/* ---- serialization ---- */

Troupe__Plans__Task *task_write(const struct plan_task *t, struct arena *arena)
{
    Troupe__Plans__Task *to = arena_alloc(arena, sizeof *to);
    if (to == NULL)
        return NULL;
    troupe__plans__task__init(to);
    to->name = pack_binary(troupe_bytes_of(t->name));
    to->output = pack_binary(task_output_items(&t->output));
    to->label = pack_binary(t->label);
    to->input = pack_binary(t->input);
    to->runner = pack_binary(t->runner);
    to->checkpoint = pack_binary(t->checkpoint);
    to->result = pack_binary(t->result);
    to->cause = pack_binary(t->cause);
    to->phase = t->phase;
    to->started_ms = t->started_ms;
    to->attempt = t->attempt;
    to->attempts_max = t->attempts_max;
    to->failures = t->failures;
    to->losses = t->losses;
    to->token = t->token;
    to->runner_incarnation = t->runner_incarnation;
    to->checkpoint_items = t->checkpoint_items;
    to->checkpoint_number = t->checkpoint_number;
    to->status = t->status;
    to->emitted = t->emitted;
    to->released = t->released;
    to->group_max = t->group_max;
    to->outlives_entity = t->outlives_entity;
    return to;
}

static bool is_valid(const Troupe__Plans__Task *from)
{
    struct troupe_bytes result = tasks__bytes(from->result);
    return worker_is_task_name(tasks__bytes(from->name)) && from->phase <= TASK_FINISHED &&
           from->status < TROUPE_STATUS_COUNT && from->label.len <= TASK_LABEL_BYTES_MAX &&
           utf8_is_valid(tasks__bytes(from->label)) && task_is_value(tasks__bytes(from->input)) &&
           task_is_value(tasks__bytes(from->checkpoint)) &&
           task_are_items(tasks__bytes(from->output)) &&
           (from->status == TROUPE_OK ? task_is_value(result) : utf8_is_valid(result));
}

int task_read(const Troupe__Plans__Task *from, struct plan_reminder *r)
{
    if (!is_valid(from) || (r->parked && from->phase != TASK_FINISHED))
        return TROUPE_EMALFORMED;
    struct plan_task *t =
        task_new(tasks__bytes(from->name), tasks__bytes(from->label), tasks__bytes(from->input));
    r->task = t;
    if (t == NULL || !task_set_bytes(&t->runner, tasks__bytes(from->runner)) ||
        !task_set_bytes(&t->checkpoint, tasks__bytes(from->checkpoint)) ||
        !task_set_bytes(&t->result, tasks__bytes(from->result)) ||
        !task_set_bytes(&t->cause, tasks__bytes(from->cause)) ||
        !task_output_append(&t->output, tasks__bytes(from->output)))
        return TROUPE_ENOMEM;
    t->reminder = r;
    t->phase = from->phase == TASK_POSTPONED ? TASK_QUEUED : (enum task_phase)from->phase;
    t->started_ms = from->started_ms;
    t->attempt = from->attempt;
    t->attempts_max = from->attempts_max;
    t->failures = from->failures;
    t->losses = from->losses;
    t->token = from->token;
    t->runner_incarnation = from->runner_incarnation;
    t->checkpoint_items = from->checkpoint_items;
    t->checkpoint_number = from->checkpoint_number;
    t->status = (enum troupe_status)from->status;
    t->emitted = from->emitted;
    t->released = from->released;
    t->group_max = from->group_max;
    t->outlives_entity = from->outlives_entity;
    t->deliverable = t->phase == TASK_FINISHED;
    return t->checkpoint_items <= t->output.n ? 0 : TROUPE_EMALFORMED;
}
