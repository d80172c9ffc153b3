/* Effects of docs/reference/worker-protocol.md, which a worker wants beside the change of the
 * state: each done by the function of include/troupe/entity.h that kinds in C call.
 *
 * TROUPE_EINVAL means a wrong value, which the handler may have from its caller. TROUPE_EMALFORMED
 * means a mistake in the handler's code. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/access/entity/guard.h"
#include "node/plans/entity/planning.h"
#include "node/plans/entity/schedule.h"
#include "node/tasks/tasks_impl.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/entries.h"
#include "node/workers/entity/invocation.h"
#include "proto/json/json.h"

struct reader {
    struct troupe_ctx *ctx;
    struct worker_entity *a;
    struct json_scan s;
    char *why;     /* WORKER_WHY_BYTES */
    bool is_trial; /* see invocations__try_effects */
    bool has_nul;
    unsigned classes; /* the effects to run; bits of enum effect_class */
};

/* ---- arguments; none is left after an error ---- */

static const char *text(struct reader *r)
{
    struct troupe_bytes bytes;
    if (!json_scan_next(&r->s, ']') || !json_scan_string(&r->s, &r->ctx->es->scratch, &bytes)) {
        r->s.failed = true;
        return "";
    }
    const char *copy = (const char *)arena_copy(&r->ctx->es->scratch, bytes).data;
    r->has_nul |= copy != NULL && strlen(copy) != bytes.len; /* no name has a U+0000 */
    r->s.failed |= copy == NULL || r->has_nul;
    return copy == NULL ? "" : copy;
}

static bool is_null(struct reader *r)
{
    return json_scan_null(&r->s);
}

/* NULL for null. */
static const char *text_or_null(struct reader *r)
{
    struct json_scan before = r->s;
    if (json_scan_next(&r->s, ']') && is_null(r))
        return NULL;
    r->s = before;
    return text(r);
}

/* Times are whole ms; a fraction is dropped. */
static uint64_t number(struct reader *r)
{
    struct troupe_bytes value;
    if (!json_scan_next(&r->s, ']') || !json_scan_value(&r->s, &value)) {
        r->s.failed = true;
        return 0;
    }
    char digits[32];
    snprintf(digits, sizeof digits, "%.*s", value.len < 31 ? (int)value.len : 31,
             (const char *)value.data);
    double n = strtod(digits, NULL);
    return n <= 0 ? 0 : n >= 0x1p63 ? UINT64_C(1) << 63 : (uint64_t)n;
}

/* The value as it stands; no bytes for null. */
static struct troupe_bytes value(struct reader *r)
{
    struct troupe_bytes bytes = {0};
    if (!json_scan_next(&r->s, ']') || (!is_null(r) && !json_scan_value(&r->s, &bytes)))
        r->s.failed = true;
    return bytes;
}

/* ---- messages to other entities ---- */

int invocations__convert(const struct entities *es, struct arena *arena, struct troupe_bytes kind,
                         struct troupe_bytes method, struct troupe_bytes *payload,
                         char why[WORKER_WHY_BYTES])
{
    const struct kind *k = kinds_named(es->kinds, kind);
    int at = k == NULL ? -1 : kind_method(k, method);
    char what[JSON_WHY_BYTES];
    if (k == NULL) {
        snprintf(why, WORKER_WHY_BYTES,
                 "there is no kind %.*s on this node: export its class from a worker, or pass it "
                 "to World",
                 kind.len < 64 ? (int)kind.len : 64, (const char *)kind.data);
        return TROUPE_EMALFORMED;
    }
    if (at < 0 || method_is_built_in(at)) {
        snprintf(why, WORKER_WHY_BYTES, "there is no method %.*s of kind %.*s on this node",
                 method.len < 64 ? (int)method.len : 64, (const char *)method.data,
                 kind.len < 64 ? (int)kind.len : 64, (const char *)kind.data);
        return TROUPE_EMALFORMED;
    }
    const ProtobufCMessageDescriptor *type = k->def->methods[at].request;
    if (type == NULL) /* opaque bytes */
        return 0;
    int rc = json_to_message(arena, type, *payload, payload, what);
    if (rc != 0)
        snprintf(why, WORKER_WHY_BYTES, "%s.%s: %s", k->def->name, k->def->methods[at].name, what);
    return rc == 0 || rc == TROUPE_ENOMEM ? rc : TROUPE_EINVAL;
}

/* Has the payload as the receiver's kind wants it. */
static int convert(struct reader *r, const char *kind, const char *method,
                   struct troupe_bytes *payload)
{
    struct entities *es = r->ctx->es;
    int rc = invocations__convert(es, &es->scratch, troupe_bytes_of(kind), troupe_bytes_of(method),
                                  payload, r->why);
    if (rc == 0)
        invocations__note_recipient(r->a, troupe_bytes_of(kind), troupe_bytes_of(method));
    return rc;
}

#define MESSAGE(to_kind, to_id, name, request)                                                     \
    ((struct plan_message){.kind = troupe_bytes_of(to_kind),                                       \
                           .id = troupe_bytes_of(to_id),                                           \
                           .method = troupe_bytes_of(name),                                        \
                           .payload = (request)})

static int run_send(struct reader *r)
{
    const char *kind = text(r), *id = text(r), *method = text(r);
    struct troupe_bytes payload = value(r);
    uint64_t delay_ms = number(r);
    int rc = r->s.failed ? 0 : convert(r, kind, method, &payload);
    if (rc != 0 || r->s.failed)
        return rc;
    rc = troupe_send(r->ctx, kind, troupe_bytes_of(id), method, payload, delay_ms);
    if (rc != 0)
        invocations__why_not_sent(r->ctx, &MESSAGE(kind, id, method, payload), delay_ms, r->why);
    return rc;
}

static int run_cast(struct reader *r)
{
    const char *kind = text(r), *id = text(r), *method = text(r);
    struct troupe_bytes payload = value(r);
    int rc = r->s.failed ? 0 : convert(r, kind, method, &payload);
    if (rc != 0 || r->s.failed)
        return rc;
    rc = troupe_cast(r->ctx, kind, troupe_bytes_of(id), method, payload);
    if (rc != 0)
        invocations__why_not_cast(r->ctx, &MESSAGE(kind, id, method, payload), rc, r->why);
    return rc;
}

static int run_also(struct reader *r)
{
    const char *kind = text(r), *id = text(r), *method = text(r);
    struct troupe_bytes payload = value(r);
    if (r->ctx->participant == NULL) {
        snprintf(r->why, WORKER_WHY_BYTES,
                 "`also` works only in methods and reminders, and must be the first effect");
        return TROUPE_EMALFORMED;
    }
    int rc = r->s.failed ? 0 : convert(r, kind, method, &payload);
    if (rc != 0 || r->s.failed)
        return rc;
    if (invocations__has_asked_to_write(r->a))
        locks__spoil(r->ctx, TROUPE_FAILED_PRECONDITION, INVOCATION_NO_ASK);
    struct participant *p = r->ctx->participant;
    uint32_t at = p->added_n;
    rc = troupe_also(r->ctx, kind, troupe_bytes_of(id), method, payload);
    struct json_scan ahead = r->s;
    struct troupe_bytes roles;
    if (p->added_n > at && json_scan_next(&ahead, ']') && json_scan_value(&ahead, &roles))
        p->added[at].behalf = guard__pass_roles(r->a, roles, p->added[at].behalf, p->arena);
    return rc;
}

/* ---- time ---- */

/* Returns what the call that a timer or reminder leads to will be known by. */
static uint64_t number_for(const struct reader *r, const char *name)
{
    return invocations__mix(r->a->random, name_text_hash(troupe_bytes_of(name)), r->a->e->hash);
}

static enum troupe_catch_up catch_up(struct reader *r)
{
    const char *name = text(r);
    return strcmp(name, "each") == 0   ? TROUPE_CATCH_UP_EACH
           : strcmp(name, "skip") == 0 ? TROUPE_CATCH_UP_SKIP
                                       : TROUPE_CATCH_UP_ONCE;
}

/* Reads the last member of `remind`. A worker may omit it, and then gives one period from now for a
 * plain interval. */
static bool is_fixed(struct reader *r, const struct reminder_spec *spec)
{
    enum { INVOCATION_MS_MAX = 60000 };
    struct json_scan ahead = r->s;
    bool flag;
    if (json_scan_next(&ahead, ']') && json_scan_bool(&ahead, &flag)) {
        r->s = ahead;
        return flag;
    }
    uint64_t plain_ms = r->ctx->es->fx->now.wall_ms + spec->period_ms;
    return spec->due_ms > plain_ms || plain_ms - spec->due_ms > INVOCATION_MS_MAX;
}

static int run_remind(struct reader *r)
{
    struct reminder_spec spec = {.name = text(r)};
    spec.due_ms = number(r);
    spec.period_ms = number(r);
    spec.catch_up = catch_up(r);
    spec.payload = value(r);
    spec.is_fixed = is_fixed(r, &spec);
    spec.tag = number_for(r, spec.name);
    int rc = r->s.failed ? 0 : api__remind(r->ctx, &spec);
    if (rc != 0)
        invocations__why_no_reminder(r->ctx, spec.name, spec.due_ms, spec.period_ms, spec.payload,
                                     r->why);
    return rc;
}

static int run_schedule(struct reader *r)
{
    const char *name = text(r), *cron = text(r), *zone = text_or_null(r);
    struct reminder_spec spec = {.name = name, .tag = number_for(r, name)};
    char why[CRON_WHY_BYTES];
    spec.catch_up = catch_up(r);
    spec.payload = value(r);
    int rc = r->s.failed ? 0 : api__remind_cron(r->ctx, spec, cron, zone, why);
    if (rc != 0 && why[0] == '\0')
        invocations__why_no_reminder(r->ctx, name, 0, 0, spec.payload, r->why);
    else if (rc != 0)
        snprintf(r->why, WORKER_WHY_BYTES, "cannot set the reminder '%.*s': %s",
                 (int)utf8_cut(troupe_bytes_of(name), SHOWN_REMINDER_BYTES), name, why);
    return rc;
}

static int run_forget(struct reader *r)
{
    troupe_remind_cancel(r->ctx, text(r));
    return 0;
}

static int run_timer(struct reader *r)
{
    const char *name = text(r);
    struct json_scan before = r->s;
    if (json_scan_next(&r->s, ']') && is_null(r)) {
        value(r);
        troupe_timer_cancel_named(r->ctx, name);
        return 0;
    }
    r->s = before;
    uint64_t delay_ms = number(r);
    struct troupe_bytes payload = value(r);
    int rc = r->s.failed ? 0 : troupe_timer_set_named(r->ctx, name, delay_ms, payload);
    if (rc == 0 && !r->s.failed)
        timers__named(r->ctx->e->extra, name)->tag = number_for(r, name);
    if (rc != 0)
        invocations__why_no_timer(r->ctx, name, payload, r->why);
    return rc;
}

/* ---- tasks ---- */

static int run_task(struct reader *r)
{
    const char *name = text(r), *label = text(r), *why;
    struct troupe_bytes input = value(r);
    const char *done = text_or_null(r);
    int rc = r->s.failed ? 0 : tasks__start(r->ctx, name, label, input, done, &why);
    if (rc != 0)
        snprintf(r->why, WORKER_WHY_BYTES, "cannot start task %.*s: %s",
                 (int)utf8_cut(troupe_bytes_of(name), TASK_NAME_BYTES_MAX), name, why);
    return rc == TROUPE_EINVAL && !tasks__may_start(r->ctx) ? TROUPE_EMALFORMED : rc;
}

static int run_cancel_task(struct reader *r)
{
    const char *name = text(r), *label = text(r);
    troupe_task_cancel(r->ctx, name, label);
    return 0;
}

/* ---- collections ---- */

static int run_put(struct reader *r)
{
    return invocations__write_entry(r->ctx, r->a, ENTRY_PUT, &r->s, r->why);
}

static int run_remove(struct reader *r)
{
    return invocations__write_entry(r->ctx, r->a, ENTRY_REMOVE, &r->s, r->why);
}

static int run_trim(struct reader *r)
{
    return invocations__write_entry(r->ctx, r->a, ENTRY_TRIM, &r->s, r->why);
}

static int run_clear(struct reader *r)
{
    return invocations__write_entry(r->ctx, r->a, ENTRY_CLEAR, &r->s, r->why);
}

/* ---- topics ---- */

static int run_publish(struct reader *r)
{
    const char *topic = text_or_null(r);
    struct troupe_bytes event = value(r);
    int rc = r->s.failed ? 0 : troupe_publish(r->ctx, topic, event);
    if (rc != 0)
        invocations__why_not_told(r->ctx, topic, event, rc, r->why);
    return rc;
}

static int run_view(struct reader *r)
{
    struct troupe_bytes view = value(r);
    return r->s.failed ? 0 : troupe_view_set(r->ctx, view);
}

static int run_view_failed(struct reader *r)
{
    struct troupe_bytes why;
    if (json_scan_next(&r->s, ']') && json_scan_string(&r->s, &r->ctx->es->scratch, &why))
        return api__fail_view(r->ctx, why);
    r->s.failed = true;
    return 0;
}

static int run_subscribe(struct reader *r)
{
    const char *topic = text(r);
    int rc = r->s.failed ? 0 : troupe_subscribe(r->ctx, topic);
    if (rc != 0)
        invocations__why_not_subscribed(topic, rc, r->why);
    return rc;
}

static int run_unsubscribe(struct reader *r)
{
    troupe_unsubscribe(r->ctx, text(r));
    return 0;
}

/* ---- answers that come later ---- */

static int run_later(struct reader *r)
{
    if (r->ctx->m == NULL || troupe_reply_later(r->ctx) != 0)
        return 0;
    snprintf(r->why, WORKER_WHY_BYTES, "%s", r->ctx->text);
    return TROUPE_ELIMIT;
}

static int run_answer(struct reader *r)
{
    uint64_t later = number(r);
    struct troupe_bytes reply = value(r);
    if (!r->s.failed) /* no mistake if that is owed no more: the caller is gone */
        troupe_reply_to(r->ctx, later, reply.len == 0 ? troupe_bytes_of("null") : reply);
    return 0;
}

static int run_refuse(struct reader *r)
{
    uint64_t later = number(r);
    const char *name = text(r), *why = text(r);
    enum troupe_status status = worker_error_named(troupe_bytes_of(name));
    struct troupe_bytes cause = {0};
    struct json_scan ahead = r->s;
    if (json_scan_next(&ahead, ']') && json_scan_value(&ahead, &cause))
        r->s = ahead;
    const struct refusal refusal = {
        .status = status,
        .text = troupe_bytes_of(why),
        .cause = invocations__given_cause(status, cause, false, &r->ctx->es->scratch)};
    struct error_room room;
    if (!r->s.failed)
        api__fail_deferred(r->ctx, later, api__refusal(&refusal, &room));
    return 0;
}

static int run_stop(struct reader *r)
{
    r->a->stops = TROUPE_STOP;
    return 0;
}

/* apply.c has looked for this effect before. */
static int run_unchanged(struct reader *r)
{
    (void)r;
    return 0;
}

/* ---- all of them ---- */

static const struct effect {
    const char *name;
    int (*run)(struct reader *r);
    uint16_t of_class; /* enum effect_class */
    uint8_t bar;       /* of enum context_bar */
    bool in_batches;   /* a trial predicts the real run, and can be undone without a trace */
} all_effects[] = {
    {"send", run_send, EFFECT_SENDS, BAR_SEND, true},
    {"cast", run_cast, EFFECT_OTHER, BAR_CAST, true},
    {"also", run_also, EFFECT_OTHER, 0, false},
    {"remind", run_remind, EFFECT_PLANS, BAR_REMIND, true},
    {"schedule", run_schedule, EFFECT_PLANS, BAR_REMIND, true},
    {"forget", run_forget, EFFECT_CANCELS, 0, true},
    {"task", run_task, EFFECT_PLANS, 0, true},
    {"cancel_task", run_cancel_task, EFFECT_CANCELS, 0, false},
    {"timer", run_timer, EFFECT_WAKES, 0, true},
    {"publish", run_publish, EFFECT_OTHER, BAR_PUBLISH, true},
    {"view", run_view, EFFECT_VIEW, 0, true},
    {"put", run_put, EFFECT_PUTS, 0, true},
    {"remove", run_remove, EFFECT_REMOVES, 0, true},
    {"trim", run_trim, EFFECT_REMOVES, 0, true},
    {"clear", run_clear, EFFECT_REMOVES, 0, true},
    {"subscribe", run_subscribe, EFFECT_WAKES, 0, false},
    {"later", run_later, EFFECT_REPLIES, 0, false},
    {"answer", run_answer, EFFECT_REPLIES, 0, false},
    {"refuse", run_refuse, EFFECT_REPLIES, 0, false},
    {"stop", run_stop, EFFECT_OTHER, 0, false},
    {"unsubscribe", run_unsubscribe, EFFECT_WAKES, 0, false},
    {"unchanged", run_unchanged, EFFECT_UNCHANGED, 0, true},
    {"view_failed", run_view_failed, EFFECT_VIEW, 0, true},
};

static const struct effect *effect_named(const char *name)
{
    for (size_t i = 0; i < sizeof all_effects / sizeof all_effects[0]; i++) {
        if (strcmp(all_effects[i].name, name) == 0)
            return &all_effects[i];
    }
    return NULL;
}

static int run_one(struct reader *r, const char *name)
{
    const struct effect *effect = effect_named(name);
    if (effect == NULL) {
        snprintf(r->why, WORKER_WHY_BYTES, "unknown effect '%.60s'", name);
        return TROUPE_EMALFORMED;
    }
    if ((effect->of_class & r->classes) == 0)
        return 0;
    if (r->is_trial && !effect->in_batches)
        return TROUPE_EINVAL;
    if ((r->ctx->barred & effect->bar) == 0)
        return effect->run(r);
    snprintf(r->why, WORKER_WHY_BYTES, "%s", api__why_barred(r->ctx->barred));
    return TROUPE_EMALFORMED;
}

unsigned invocations__classes_of(struct troupe_bytes effects)
{
    struct json_scan s = json_scan(effects);
    struct troupe_bytes name, more;
    unsigned classes = 0;
    json_scan_enter(&s, '[');
    while (json_scan_next(&s, ']') && json_scan_enter(&s, '[') && json_scan_next(&s, ']') &&
           json_scan_value(&s, &name)) {
        char bare[16] = "";
        if (name.len > 2 && name.len - 2 < sizeof bare) /* without its quotes */
            memcpy(bare, name.data + 1, name.len - 2);
        const struct effect *effect = effect_named(bare);
        classes |= effect == NULL ? EFFECT_OTHER : effect->of_class;
        while (json_scan_next(&s, ']'))
            json_scan_value(&s, &more);
    }
    return classes;
}

static int run_all(struct troupe_ctx *ctx, struct worker_entity *a, struct troupe_bytes effects,
                   unsigned classes, bool is_trial, char why[WORKER_WHY_BYTES])
{
    struct reader r = {.ctx = ctx,
                       .a = a,
                       .s = json_scan(effects),
                       .why = why,
                       .is_trial = is_trial,
                       .classes = classes};
    why[0] = '\0';
    if (!json_scan_enter(&r.s, '['))
        r.s.failed = true;
    while (json_scan_next(&r.s, ']')) {
        struct troupe_bytes more;
        if (!json_scan_enter(&r.s, '['))
            break;
        const char *name = text(&r);
        int rc = r.s.failed ? 0 : run_one(&r, name);
        while (rc == 0 && json_scan_next(&r.s, ']')) /* members of a newer worker */
            json_scan_value(&r.s, &more);
        if (rc == 0 && !r.s.failed)
            continue;
        if (why[0] == '\0')
            snprintf(why, WORKER_WHY_BYTES, "the effect '%.60s' %s", name,
                     r.has_nul             ? "has a name or id with the character U+0000"
                     : r.s.failed          ? "has missing or unexpected fields"
                     : rc == TROUPE_ENOMEM ? "ran out of memory"
                                           : "has an invalid value");
        return rc != 0 ? rc : r.has_nul ? TROUPE_EINVAL : TROUPE_EMALFORMED;
    }
    return r.s.failed ? TROUPE_EMALFORMED : 0;
}

int invocations__run_effects(struct troupe_ctx *ctx, struct worker_entity *a,
                             struct troupe_bytes effects, char why[WORKER_WHY_BYTES])
{
    return run_all(ctx, a, effects, ~0U, false, why);
}

int invocations__run_some_effects(struct troupe_ctx *ctx, struct worker_entity *a,
                                  struct troupe_bytes effects, unsigned classes,
                                  char why[WORKER_WHY_BYTES])
{
    return run_all(ctx, a, effects, classes, false, why);
}

bool invocations__try_effects(struct troupe_ctx *ctx, struct worker_entity *a,
                              struct troupe_bytes effects)
{
    char why[WORKER_WHY_BYTES];
    return run_all(ctx, a, effects, ~0U, true, why) == 0;
}
