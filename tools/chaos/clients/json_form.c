/* See json_form.h. */
#include "tools/chaos/clients/json_form.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "tools/chaos/clients/ledger.h"

static bool is_of(const struct call *call, const char *kind)
{
    return strcmp(call->kind, kind) == 0;
}

/* ---- requests ---- */

static void write_order(const struct desk_order *o, char json[JSON_FORM_BYTES])
{
    snprintf(json, JSON_FORM_BYTES,
             "{\"to\":\"%s\",\"first\":%" PRIu64 ",\"count\":%" PRIu64 ",\"after_ms\":%" PRIu64 "}",
             o->to, o->first, o->count, o->after_ms);
}

bool json_form_write(const struct call *call, char json[JSON_FORM_BYTES])
{
    struct ledger_request r;
    struct desk_order order;
    uint64_t token;
    if (is_of(call, "ledger") && call->payload.len == sizeof r) {
        memcpy(&r, call->payload.data, sizeof r);
        snprintf(json, JSON_FORM_BYTES,
                 "{\"token\":%" PRIu64 ",\"expected\":%" PRIu64 ",\"flags\":%" PRIu64 "}", r.token,
                 r.expected, r.flags);
    } else if (is_of(call, "desk") && call->payload.len == sizeof order) {
        memcpy(&order, call->payload.data, sizeof order);
        write_order(&order, json);
    } else if (is_of(call, "desk") && call->payload.len == sizeof token) {
        memcpy(&token, call->payload.data, sizeof token);
        snprintf(json, JSON_FORM_BYTES, "{\"token\":%" PRIu64 "}", token);
    } else if (is_of(call, "desk")) {
        snprintf(json, JSON_FORM_BYTES, "{}");
    } else {
        return false;
    }
    return true;
}

/* ---- replies ---- */

static size_t read_ledger(json_t *json, uint8_t *to)
{
    json_int_t count, value, done;
    if (json_unpack(json, "{s:I, s:I, s:I}", "count", &count, "value", &value, "done", &done) != 0)
        return 0;
    const struct ledger_reply reply = {
        .count = (uint64_t)count, .value = (uint64_t)value, .done = (uint64_t)done};
    memcpy(to, &reply, sizeof reply);
    return sizeof reply;
}

static size_t read_entries(json_t *json, uint8_t *to)
{
    size_t i, at = 0;
    json_t *entry;
    json_array_foreach(json, i, entry)
    {
        json_int_t token, reminded;
        if (json_unpack(entry, "[I, I]", &token, &reminded) != 0 ||
            at + sizeof(struct desk_entry) > REPLY_BYTES_MAX)
            return 0;
        const struct desk_entry e = {.token = (uint64_t)token, .reminded = (uint64_t)reminded};
        memcpy(to + at, &e, sizeof e);
        at += sizeof e;
    }
    return at;
}

void json_form_read(const struct call *call, struct reply *reply)
{
    json_t *json = json_loadb((const char *)reply->data, reply->len, JSON_DECODE_ANY, NULL);
    reply->len =
        is_of(call, "ledger") ? read_ledger(json, reply->data) : read_entries(json, reply->data);
    json_decref(json);
}

void json_form_read_news(struct troupe_bytes json, struct desk_news *news)
{
    json_int_t n = 0;
    json_t *read = json_loadb((const char *)json.data, json.len, 0, NULL);
    if (json_unpack(read, "{s:I}", "n", &n) != 0)
        n = 0;
    news->n = (uint64_t)n;
    json_decref(read);
}
