/* Says which limit an effect exceeds, how large that is, and what the effect has. The functions
 * that do effects are those of kinds in C, and answer by a code; who reads why a call is refused
 * has no other clue. Each of these is asked when one of them has refused, and writes nothing if the
 * reason is another one. */
#include <stdio.h>

#include "common/base/task_event.h"
#include "common/base/utf8.h"
#include "node/collections/entity/system.h"
#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"
#include "node/workers/entity/invocation.h"

enum { SHOWN_BYTES = 200 };

static char *say_size(char why[WORKER_WHY_BYTES], const char *what, size_t bytes, size_t max)
{
    snprintf(why, WORKER_WHY_BYTES, "%s has %zu bytes; %zu is the limit", what, bytes, max);
    return why;
}

static char *say_count(char why[WORKER_WHY_BYTES], const char *what, size_t max, const char *of)
{
    snprintf(why, WORKER_WHY_BYTES, "%s would be number %zu %s; %zu is the limit", what, max + 1,
             of, max);
    return why;
}

static void advise(char why[WORKER_WHY_BYTES], const char *advice)
{
    size_t len = strlen(why);
    snprintf(why + len, WORKER_WHY_BYTES - len, ". %s", advice);
}

/* End users see this refusal, so it names no recipient or label. */
static void say_backlog(const struct troupe_ctx *ctx, char why[WORKER_WHY_BYTES], const char *what,
                        const struct backlog_addition *added)
{
    const char *reason = backlog__why_not(ctx, added);
    if (reason != NULL)
        snprintf(why, WORKER_WHY_BYTES, "%s does not fit: %s", what, reason);
}

/* Returns whether a name is too short or too long; then that is said. */
static bool is_no_name(char why[WORKER_WHY_BYTES], const char *what, const char *name, size_t max)
{
    size_t len = strlen(name);
    if (len == 0 || len > max)
        snprintf(why, WORKER_WHY_BYTES, "the name of a %s has %zu bytes; expected 1 to %zu", what,
                 len, max);
    return len == 0 || len > max;
}

/* ---- messages to other entities ---- */

static const char *name_message(const struct plan_message *m, char text[SHOWN_BYTES])
{
    char id[SHOWN_BYTES / 2];
    name_escape(m->id, id, sizeof id);
    snprintf(text, SHOWN_BYTES, "the message to %.*s/%s", (int)m->kind.len,
             (const char *)m->kind.data, id);
    return text;
}

void invocations__why_not_sent(const struct troupe_ctx *ctx, const struct plan_message *m,
                               uint64_t delay_ms, char why[WORKER_WHY_BYTES])
{
    const char *id_why;
    char text[SHOWN_BYTES];
    const char *what = name_message(m, text);
    const struct backlog_addition added = {.bytes = plans_message_bytes(m)};
    if (name_check_id(m->id, &id_why) != 0)
        snprintf(why, WORKER_WHY_BYTES, "%s: %s", what, id_why);
    else if (delay_ms > PLAN_TIME_MS_MAX)
        snprintf(why, WORKER_WHY_BYTES, "%s has a delay above 2^53 ms", what);
    else if (added.bytes > SEND_BYTES_MAX)
        say_size(why, what, added.bytes, SEND_BYTES_MAX);
    else
        say_backlog(ctx, why, "a message", &added);
}

/* Messages that are not kept, and events, leave in letters. */
static void say_letters(const struct troupe_ctx *ctx, const char *what, const char *to,
                        char why[WORKER_WHY_BYTES])
{
    if (ctx->letters_n == SENDS_MAX)
        say_count(why, what, SENDS_MAX, "sent by this call");
    else
        snprintf(why, WORKER_WHY_BYTES,
                 "%s cannot be queued: %d MiB are already waiting for %s. Try again later", what,
                 LETTERS_BYTES_MAX >> 20, to);
}

void invocations__why_not_cast(const struct troupe_ctx *ctx, const struct plan_message *m, int rc,
                               char why[WORKER_WHY_BYTES])
{
    const char *id_why;
    char text[SHOWN_BYTES];
    const char *what = name_message(m, text);
    if (name_check_id(m->id, &id_why) != 0)
        snprintf(why, WORKER_WHY_BYTES, "%s: %s", what, id_why);
    else if (rc == TROUPE_ELIMIT)
        say_letters(ctx, what, "entities of that kind", why);
}

/* ---- time ---- */

void invocations__why_no_reminder(const struct troupe_ctx *ctx, const char *name, uint64_t due_ms,
                                  uint64_t period_ms, struct troupe_bytes payload,
                                  char why[WORKER_WHY_BYTES])
{
    const struct plans *p = entity__plans(ctx->e);
    const struct backlog_addition added = {
        payload.len, strlen(name),
        p == NULL ? NULL : plans_find_reminder(p, troupe_bytes_of(name))};
    char what[SHOWN_BYTES];
    if (is_no_name(why, "reminder", name, PLAN_NAME_BYTES_MAX))
        return;
    snprintf(what, sizeof what, "the reminder '%.*s'",
             (int)utf8_cut(troupe_bytes_of(name), SHOWN_REMINDER_BYTES), name);
    if (due_ms > PLAN_TIME_MS_MAX || period_ms > PLAN_TIME_MS_MAX)
        snprintf(why, WORKER_WHY_BYTES, "%s has a time above 2^53 ms", what);
    else if (period_ms != 0 && period_ms < PLAN_PERIOD_MS_MIN)
        snprintf(why, WORKER_WHY_BYTES, "%s has a period of %u ms; %d is the minimum", what,
                 (unsigned)period_ms, PLAN_PERIOD_MS_MIN);
    else if (payload.len > PLAN_PAYLOAD_BYTES_MAX)
        say_size(why, what, payload.len, PLAN_PAYLOAD_BYTES_MAX);
    else
        say_backlog(ctx, why, "a reminder", &added);
}

void invocations__why_no_timer(const struct troupe_ctx *ctx, const char *name,
                               struct troupe_bytes payload, char why[WORKER_WHY_BYTES])
{
    const struct entity_extra *x = ctx->e->extra;
    char what[SHOWN_BYTES];
    if (is_no_name(why, "timer", name, TIMER_NAME_BYTES_MAX))
        return;
    snprintf(what, sizeof what, "the timer '%.*s'",
             (int)utf8_cut(troupe_bytes_of(name), SHOWN_BYTES / 2), name);
    if (payload.len > TIMER_PAYLOAD_BYTES_MAX)
        say_size(why, what, payload.len, TIMER_PAYLOAD_BYTES_MAX);
    else if (x != NULL && x->timers_n == TIMERS_MAX)
        advise(say_count(why, what, TIMERS_MAX, "of this entity"), "Use reminders for more");
}

/* ---- topics ---- */

void invocations__why_not_told(const struct troupe_ctx *ctx, const char *topic,
                               struct troupe_bytes event, int rc, char why[WORKER_WHY_BYTES])
{
    char own[NAME_ID_BYTES_MAX];
    const char *topic_why;
    if (topic != NULL && name_check_topic(troupe_bytes_of(topic), &topic_why) != 0)
        snprintf(why, WORKER_WHY_BYTES, "invalid event topic: %s", topic_why);
    else if (topic == NULL && publish__own_topic(ctx->es, ctx->e, own).len == 0)
        snprintf(why, WORKER_WHY_BYTES,
                 "the entity has no topic: KIND:ID would be longer than %d bytes",
                 NAME_ID_BYTES_MAX);
    else if (event.len > TROUPE_EVENT_BYTES_MAX)
        say_size(why, "the event", event.len, TROUPE_EVENT_BYTES_MAX);
    else if (event_imitates_task(event))
        snprintf(why, WORKER_WHY_BYTES, TASK_EVENT_REFUSAL);
    else if (rc == TROUPE_ELIMIT)
        say_letters(ctx, "the event", "watchers", why);
}

void invocations__why_not_subscribed(const char *topic, int rc, char why[WORKER_WHY_BYTES])
{
    const char *topic_why;
    if (name_check_topic(troupe_bytes_of(topic), &topic_why) != 0)
        snprintf(why, WORKER_WHY_BYTES, "invalid subscription topic: %s", topic_why);
    else if (rc == TROUPE_ELIMIT)
        say_count(why, "the subscription", TROUPE_SUBSCRIPTIONS_MAX, "of this entity");
}
