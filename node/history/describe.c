/* Writes the members of a record that describe a callback: see history_impl.h. */
#include "common/base/utf8.h"
#include "node/entities/run/provenance.h"
#include "node/history/history_impl.h"

static void put_text(struct json_text *t, const char *name, struct troupe_bytes text)
{
    if (text.len == 0)
        return;
    json_text_put_key(t, name);
    json_text_put_mended(t, text);
}

/* ---- the time ---- */

static void put_digits(char *end, uint64_t number)
{
    for (; number > 0; number /= 10)
        *--end = (char)('0' + number % 10);
}

/* Counts years from March 1, so that a leap day is the last day of a year. */
void history__put_time(struct json_text *t, uint64_t unix_ms)
{
    enum { DAY_MS = 86400000, DAYS_TO_1970 = 719468, DAYS_IN_400 = 146097, DAYS_IN_4 = 1461 };
    char text[] = "0000-00-00T00:00:00.000Z";
    uint64_t ms = unix_ms % DAY_MS, quarters = 4 * (unix_ms / DAY_MS + DAYS_TO_1970) + 3;
    uint64_t in_century = quarters % DAYS_IN_400 | 3;
    uint64_t year = quarters / DAYS_IN_400 * 100 + in_century / DAYS_IN_4;
    uint64_t fifths = in_century % DAYS_IN_4 / 4 * 5 + 2, month = fifths / 153 + 2;
    put_digits(text + 4, (year + month / 12) % 10000);
    put_digits(text + 7, month % 12 + 1);
    put_digits(text + 10, fifths % 153 / 5 + 1);
    put_digits(text + 13, ms / 3600000);
    put_digits(text + 16, ms / 60000 % 60);
    put_digits(text + 19, ms / 1000 % 60);
    put_digits(text + 23, ms % 1000);
    json_text_put_literal(t, ",\"at\":\"");
    json_text_put(t, text, sizeof text - 1);
    json_text_put_literal(t, "\"");
}

/* ---- the cause ---- */

/* The payload of `sent` is an error, and that of `watchers` lists users who have called nothing. */
static struct troupe_bytes request_of(const struct troupe_ctx *ctx)
{
    if (ctx->m != NULL && !method_is_built_in(ctx->m->method))
        return message_payload(ctx->m);
    if (ctx->info != NULL && (info__is_timed(ctx->info) || ctx->info->type == TROUPE_INFO_EVENT))
        return ctx->info->payload;
    return troupe_bytes(NULL, 0);
}

/* `task` is empty unless the request is a task's outcome. */
static void put_request(struct json_text *t, struct troupe_bytes request,
                        struct troupe_bytes method, struct troupe_bytes task,
                        const struct redaction *r)
{
    if (request.len == 0 || troupe_bytes_equal(request, troupe_bytes_of("null")))
        return;
    if (request.len > HISTORY_REQUEST_BYTES_MAX || !utf8_is_valid(request) ||
        !history_may_nest(request)) {
        json_text_put_literal(t, ",\"request_omitted\":true");
        return;
    }
    json_text_put_key(t, "request");
    if (redact_has(r, method) || redact_has(r, task))
        json_text_put_literal(t, REDACTED);
    else if (redact_shows(r, method) || redact_shows(r, task))
        redact_put(t, r, REDACT_PLAIN, request);
    else
        redact_put_request(t, r, request);
}

void history__put_cause(struct json_text *t, struct troupe_ctx *ctx, const struct redaction *r)
{
    struct provenance p = provenance__of(ctx);
    if (ctx->m != NULL && ctx->m->method == METHOD_IMPORT)
        p.via = "import";
    else if (p.via[0] == '\0') /* the database has generated keys */
        p.via = "map";
    history__put_time(t, ctx->es->fx->now.wall_ms);
    put_text(t, "method", troupe_bytes_of(p.method));
    put_text(t, "via", troupe_bytes_of(p.via));
    const char *task = ctx->info == NULL ? "" : ctx->info->method;
    put_request(t, request_of(ctx), troupe_bytes_of(p.method), troupe_bytes_of(task), r);
    put_text(t, "user", troupe_bytes_of(behalf_read(context__behalf(ctx)).name));
    put_text(t, "sender", p.sender);
    if (p.trace.len > 0)
        put_text(t, "trace_id", troupe_bytes(p.trace.data + strlen("00-"), TRACE_ID_BYTES - 1));
}

/* ---- effects ---- */

enum { ARGUMENTS_N = 3, TEXT_BYTES_MAX = 512 };

/* An effect's type, and its first arguments as JSON. */
struct effect {
    struct troupe_bytes type, arguments[ARGUMENTS_N];
};

struct items {
    struct json_text text;
    uint64_t n;
};

static bool read_effect(struct json_scan *s, struct arena *arena, struct effect *e)
{
    struct troupe_bytes other;
    *e = (struct effect){0};
    if (!json_scan_next(s, ']') || !json_scan_enter(s, '[') || !json_scan_next(s, ']') ||
        !json_scan_string(s, arena, &e->type))
        return false;
    for (size_t i = 0; json_scan_next(s, ']'); i++)
        json_scan_value(s, i < ARGUMENTS_N ? &e->arguments[i] : &other);
    return !s->failed;
}

/* Returns nothing for an argument that is no string. */
static struct troupe_bytes text_of(const struct effect *e, size_t i, struct arena *arena)
{
    struct json_scan s = json_scan(e->arguments[i]);
    struct troupe_bytes text;
    return json_scan_string(&s, arena, &text)
               ? troupe_bytes(text.data, utf8_cut(text, TEXT_BYTES_MAX))
               : troupe_bytes("", 0);
}

static void put_entry(struct json_text *t, const struct effect *e, const struct redaction *r)
{
    struct troupe_bytes name = text_of(e, 0, t->arena);
    put_text(t, "collection", name);
    put_text(t, "action", e->type);
    if (e->arguments[1].len == 0)
        return;
    json_text_put_key(t, "key");
    redact_put(t, r, redact_member(r, name), e->arguments[1]);
}

static void put_message(struct json_text *t, const struct effect *e, const struct redaction *r)
{
    struct troupe_bytes kind = text_of(e, 0, t->arena), id = text_of(e, 1, t->arena);
    uint8_t room[SENDER_BYTES_MAX];
    (void)r;
    put_text(t, "type", e->type);
    if (kind.len + id.len < sizeof room)
        put_text(t, "to", provenance__name(kind, id, room));
    put_text(t, "method", text_of(e, 2, t->arena));
}

static void put_named(struct json_text *t, const struct effect *e, const struct redaction *r)
{
    (void)r;
    put_text(t, "type", e->type);
    put_text(t, "name", text_of(e, 0, t->arena));
}

static void put_items(struct json_text *t, const char *name, const char *omitted,
                      const struct items *items)
{
    if (items->n == 0)
        return;
    json_text_put_key(t, name);
    json_text_put(t, items->text.data, items->text.len);
    json_text_put_literal(t, "]");
    t->is_full |= items->text.is_full;
    if (items->n <= HISTORY_ITEMS_MAX)
        return;
    json_text_put_key(t, omitted);
    json_text_put_uint(t, items->n - HISTORY_ITEMS_MAX);
}

static const struct effect_writer {
    const char *type;
    void (*put)(struct json_text *t, const struct effect *e, const struct redaction *r);
} writers[] = {
    {"put", put_entry},    {"remove", put_entry},  {"trim", put_entry},
    {"clear", put_entry},  {"send", put_message},  {"cast", put_message},
    {"also", put_message}, {"remind", put_named},  {"schedule", put_named},
    {"forget", put_named}, {"task", put_named},    {"cancel_task", put_named},
    {"timer", put_named},  {"publish", put_named},
};

static const struct effect_writer *writer_of(const struct effect *e)
{
    for (size_t i = 0; i < sizeof writers / sizeof writers[0]; i++) {
        if (troupe_bytes_equal(e->type, troupe_bytes_of(writers[i].type)))
            return &writers[i];
    }
    return NULL;
}

void history__put_effects(struct json_text *t, struct troupe_bytes effects,
                          const struct redaction *r)
{
    struct items entries = {.text.arena = t->arena}, others = entries;
    struct effect e;
    for (struct json_scan s = history_enter_list(effects); read_effect(&s, t->arena, &e);) {
        const struct effect_writer *writer = writer_of(&e);
        struct items *items = writer != NULL && writer->put == put_entry ? &entries : &others;
        if (writer == NULL || ++items->n > HISTORY_ITEMS_MAX)
            continue;
        json_text_put_literal(&items->text, items->n == 1 ? "[{" : ",{");
        writer->put(&items->text, &e, r);
        json_text_put_literal(&items->text, "}");
    }
    put_items(t, "entries", "entries_omitted", &entries);
    put_items(t, "effects", "effects_omitted", &others);
}
