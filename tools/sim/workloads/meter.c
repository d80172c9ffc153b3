/* The declaration and the handlers of `meter` and `gauge`; see meters.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/sim/workloads/meters.h"
#include "tools/sim/world.h"

enum { REMIND_MS_MAX = 1500 };

#define REQUEST_HEAD "{\"job\":"

static const struct troupe_method methods[FEATURES] = {
    [FEATURE_BASE] = {.name = "add"},       [FEATURE_METHOD] = {.name = "extra"},
    [FEATURE_PARAMETER] = {.name = "step"}, [FEATURE_SCHEMA] = {.name = "resize"},
    [FEATURE_KIND] = {.name = "measure"},
};

const char *meter_kind(enum release_feature feature)
{
    return feature == FEATURE_KIND ? "gauge" : "meter";
}

const char *meter_method(enum release_feature feature)
{
    return methods[feature].name;
}

const char *meter_request(struct arena *arena, uint32_t job, enum release_feature feature,
                          bool sent)
{
    bool has_by = feature == FEATURE_PARAMETER || feature == FEATURE_SCHEMA;
    return arena_printf(arena, REQUEST_HEAD "%u%s%s}", job, sent ? ",\"sent\":true" : "",
                        has_by ? ",\"by\":500" : "");
}

/* ---- hello ---- */

static void declare_method(struct json_text *t, const struct release *r, enum release_feature f)
{
    const char *by = "";
    if ((f == FEATURE_PARAMETER || f == FEATURE_SCHEMA) && release_has(r, f))
        by = ",\"by\":{}";
    else if (f == FEATURE_SCHEMA)
        by = ",\"by\":{\"maximum\":9}";
    json_text_put_literal(t,
                          arena_printf(t->arena,
                                       "%s{\"name\":\"%s\",\"timeout_ms\":1000,\"request\":"
                                       "{\"properties\":{\"job\":{},\"sent\":{}%s}}}",
                                       t->data[t->len - 1] == '[' ? "" : ",", methods[f].name, by));
}

/* Each release replaces a member of `notes`, and declares that. Renaming `jobs` is not declared.
 * `gauge` has no layout, because a node that lacks another kind would refuse it as new. */
static const char *layout_of(struct arena *arena, const struct release *r)
{
    return arena_printf(arena,
                        "\"layout\":{\"removed\":[\"notes\",\"work\"],\"schema\":{\"type\":"
                        "\"object\",\"properties\":{"
                        "\"%s\":{},\"notes\":{\"type\":\"object\",\"properties\":{\"n%u\":{}}}}}},",
                        r->hides_data ? "work" : "jobs", r->number);
}

static void begin_kind(struct json_text *t, const struct release *r, const char *name,
                       uint32_t version)
{
    json_text_put_literal(
        t,
        arena_printf(t->arena,
                     ",{\"name\":\"%s\",\"state_version\":%u,\"options\":{\"idle_timeout_ms\":%u},"
                     "%s\"handles\":[\"upgrade\",\"reminder\",\"sent\"],\"methods\":[",
                     name, version, 500U << r->number % 4,
                     strcmp(name, "meter") == 0 ? layout_of(t->arena, r) : ""));
}

void meter_declare(struct json_text *t, const struct release *r)
{
    begin_kind(t, r, "meter", r->version);
    for (uint32_t i = 0; i < FEATURE_KIND; i++) {
        enum release_feature f = (i + r->number) % FEATURE_KIND;
        if (f != FEATURE_METHOD || release_has(r, f))
            declare_method(t, r, f);
    }
    json_text_put_literal(t, "]}");
    if (!release_has(r, FEATURE_KIND))
        return;
    begin_kind(t, r, "gauge", 0);
    declare_method(t, r, FEATURE_KIND);
    json_text_put_literal(t, "]}");
}

/* ---- handlers ---- */

static const struct meter_job *job_of(const struct script_call *c)
{
    const char *number = (const char *)c->json.data + strlen(REQUEST_HEAD);
    return meters_job(c->w, (uint32_t)strtoul(number, NULL, 10));
}

static enum script_outcome run_once(struct script_call *c, uint32_t *done, const char *what)
{
    const struct meter_job *job = job_of(c);
    if ((*done & meter_bit(job)) != 0 && !era_excuses(c->w, job->era))
        return script_complain(c, "the %s of job %u runs twice", what, job->number);
    *done |= meter_bit(job);
    return SCRIPT_DURABLE;
}

static enum script_outcome begin_job(struct script_call *c, struct meter_state *s)
{
    const struct meter_job *job = job_of(c);
    enum release_feature f = release_has(c->release, job->send) ? job->send : FEATURE_BASE;
    const char *request = meter_request(c->arena, job->number, f, true);
    script_effect(c, "[\"send\",\"%s\",\"%s\",\"%s\",%s,0]", meter_kind(f), job->to.text,
                  meter_method(f), request);
    if (job->reminds)
        script_effect(c, "[\"remind\",\"%u\",%" PRIu64 ",0,\"once\",%s]", job->number,
                      c->now_ms + c->random % REMIND_MS_MAX, request);
    return run_once(c, &s->called, "call");
}

static enum script_outcome run_method(struct script_call *c, struct meter_state *s)
{
    enum release_feature f = (enum release_feature)c->method;
    bool understands = release_has(c->release, f);
    if (!understands && f == FEATURE_SCHEMA)
        return SCRIPT_UNFIT;
    if (!understands && f != FEATURE_PARAMETER)
        return script_complain(c, "release %u has no method %s", c->release->number, c->name);
    if (memmem(c->json.data, c->json.len, "sent", 4) == NULL)
        return begin_job(c, s);
    if (!understands && meters_can_rely_on(c->w, job_of(c), f))
        return script_complain(c, "the message of job %u loses its parameter", job_of(c)->number);
    return run_once(c, &s->received, "message");
}

/* The node does not say which message it was, so any of the entity's jobs may explain it. */
static enum script_outcome note_refusal(struct script_call *c, const struct meter_state *s)
{
    uint32_t first = (uint32_t)strtoul(c->id, NULL, 10) / METER_JOBS * METER_JOBS;
    bool explained = false;
    for (uint32_t i = 0; i < METER_JOBS; i++) {
        struct meter_job *job = (s->called >> i & 1) != 0 ? meters_job(c->w, first + i) : NULL;
        if (job != NULL && job->send != FEATURE_BASE &&
            strcmp(c->name, meter_method(job->send)) == 0 &&
            !meters_can_rely_on(c->w, job, job->send))
            explained = job->refused = true;
    }
    if (explained || era_excuses(c->w, era_of(troupe_bytes_of(c->id))))
        return SCRIPT_DURABLE;
    return script_complain(c, "a message to %s is refused: %.200s", c->name, c->text);
}

static enum script_outcome run_meter(struct script_call *c)
{
    uint32_t version = strcmp(c->kind, "meter") == 0 ? c->release->version : 0;
    struct meter_state s = {.version = version};
    if (c->state.len == sizeof s)
        memcpy(&s, c->state.data, sizeof s);
    bool upgrades = c->type == WORKER_UPGRADE;
    if (upgrades ? s.version != c->version || s.version >= version : s.version != version)
        return script_complain(c, "code of version %u gets a state of version %u, labeled %" PRIu64,
                               version, s.version, c->version);
    s.version = version;
    enum script_outcome outcome = SCRIPT_VOLATILE;
    if (c->type == WORKER_REMINDER)
        outcome = run_once(c, &s.reminded, "reminder");
    else if (c->type == WORKER_SENT)
        outcome = note_refusal(c, &s);
    else if (!upgrades)
        outcome = run_method(c, &s);
    c->state = arena_copy(c->arena, troupe_bytes(&s, sizeof s));
    return outcome;
}

static const struct troupe_kind def = {.name = "meter", .methods = methods, .methods_n = FEATURES};

const struct script_kind meter_script = {
    &def, 1U << WORKER_UPGRADE | 1U << WORKER_REMINDER | 1U << WORKER_SENT, false, run_meter, 0};
