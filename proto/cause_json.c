/* The JSON form of a cause, for HTTP problems, workers and the test kit. See cause.h. */
#include <string.h>

#include "proto/cause.h"

static const char *execution_name(enum troupe_execution execution)
{
    return execution == TROUPE_NOT_STARTED ? "NOT_STARTED" : "MAY_HAVE_RUN";
}

static void put_optional(struct json_text *t, const char *start, struct troupe_bytes text)
{
    if (text.len == 0)
        return;
    json_text_put_literal(t, start);
    json_text_put_mended(t, text);
}

static void put_application(struct json_text *t, const struct troupe_cause *cause)
{
    json_text_put_literal(t, "{\"message\":");
    json_text_put_mended(t, cause->message);
    put_optional(t, ",\"code\":", cause->code);
    if (cause->data.len > 0) {
        json_text_put_literal(t, ",\"data\":");
        json_text_put_on_one_line(t, cause->data);
    }
    json_text_put_literal(t, "}");
}

void cause_put_members(struct json_text *t, const struct troupe_cause *cause)
{
    json_text_put_literal(t, "\"reason\":\"");
    json_text_put_literal(t, troupe_reason_name((int)cause->reason));
    json_text_put_literal(t, "\",\"execution\":\"");
    json_text_put_literal(t, execution_name(cause->execution));
    json_text_put_literal(t, "\"");
    put_optional(t, ",\"refused_by\":", cause->refused_by);
    put_optional(t, ",\"error_id\":", cause->error_id);
    if (cause->reason == TROUPE_REASON_APPLICATION) {
        json_text_put_literal(t, ",\"application\":");
        put_application(t, cause);
    }
}

/* ---- reading ---- */

static bool is(struct troupe_bytes name, const char *other)
{
    return troupe_bytes_equal(name, troupe_bytes_of(other));
}

static enum troupe_reason reason_named(struct troupe_bytes name)
{
    for (int reason = 1; reason < TROUPE_REASON_COUNT; reason++) {
        if (is(name, troupe_reason_name(reason)))
            return (enum troupe_reason)reason;
    }
    return TROUPE_REASON_NODE;
}

static bool scan_application(struct json_scan *s, struct arena *arena, struct troupe_cause *cause)
{
    struct troupe_bytes name, skipped;
    bool good = json_scan_enter(s, '{');
    while (good && json_scan_next(s, '}') && json_scan_name(s, &name)) {
        if (is(name, "data"))
            good = json_scan_value(s, &cause->data);
        else if (is(name, "code") || is(name, "message"))
            good = json_scan_null(s) ||
                   json_scan_string(s, arena, is(name, "code") ? &cause->code : &cause->message);
        else
            good = json_scan_value(s, &skipped);
    }
    return good && !s->failed;
}

static bool scan_member(struct json_scan *s, struct arena *arena, struct troupe_bytes name,
                        struct troupe_cause *cause)
{
    struct troupe_bytes value;
    bool is_passed_on;
    if (json_scan_null(s))
        return true;
    if (is(name, "application"))
        return scan_application(s, arena, cause);
    if (is(name, "refused_by"))
        return json_scan_string(s, arena, &cause->refused_by);
    if (is(name, "reason") && json_scan_string(s, arena, &value))
        cause->reason = reason_named(value);
    else if (is(name, "passed_on") && json_scan_bool(s, &is_passed_on))
        cause->execution = is_passed_on ? TROUPE_MAY_HAVE_RUN : TROUPE_EXECUTION_NONE;
    else
        json_scan_value(s, &value);
    return !s->failed;
}

bool cause_scan(struct json_scan *s, struct arena *arena, struct troupe_cause *cause)
{
    struct troupe_bytes name;
    bool good = json_scan_enter(s, '{');
    *cause = (struct troupe_cause){0};
    while (good && json_scan_next(s, '}') && json_scan_name(s, &name))
        good = scan_member(s, arena, name, cause);
    return good && !s->failed;
}
