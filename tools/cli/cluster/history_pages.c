/* See history_pages.h. */
#include "tools/cli/cluster/history_pages.h"

#include "common/base/section.h"
#include "common/base/utf8.h"

static bool fail(struct history_pages *h, const char *why)
{
    h->error = (struct troupe_call_result){
        .status = TROUPE_INTERNAL, .answered = true, .message = troupe_bytes_of(why)};
    return false;
}

static void put_filter(struct json_text *t, const char *name, struct troupe_bytes text)
{
    if (text.len == 0)
        return;
    json_text_put_key(t, name);
    json_text_put_string(t, text);
}

static struct troupe_bytes write_request(struct history_pages *h)
{
    struct json_text t = {.arena = &h->arena};
    uint64_t left = h->limit == 0 ? UINT64_MAX : h->limit - h->records_n;
    json_text_put_literal(&t, "{\"limit\":");
    json_text_put_uint(&t, left < ENTRIES_READ_MAX ? left : ENTRIES_READ_MAX);
    if (h->before != 0) {
        json_text_put_key(&t, "before");
        json_text_put_uint(&t, h->before);
    }
    put_filter(&t, "field", h->filter.field);
    put_filter(&t, "method", h->filter.method);
    put_filter(&t, "trace", h->filter.trace);
    json_text_put_literal(&t, h->wants_state && h->before == 0 ? ",\"state\":true}" : "}");
    return troupe_bytes(t.data, t.len);
}

static bool is(struct troupe_bytes text, const char *word)
{
    return troupe_bytes_equal(text, troupe_bytes_of(word));
}

static uint64_t number_of(struct troupe_bytes json)
{
    struct json_scan s = json_scan(json);
    uint64_t number;
    return json_scan_uint(&s, &number) ? number : 0;
}

static void read_status(struct history_pages *h, struct troupe_bytes name,
                        struct troupe_bytes value)
{
    if (is(name, "state"))
        h->state = value;
    if (is(name, "newest"))
        h->newest = number_of(value);
    h->has_collections |= is(name, "has_collections") && is(value, "true");
    h->is_off |= is(name, "recording") && is(value, "\"off\"");
}

static bool read_page(struct history_pages *h)
{
    const struct call_args args = {.kind = h->kind,
                                   .id = h->id,
                                   .method = troupe_bytes_of("$history"),
                                   .payload = write_request(h)};
    const struct troupe_call_result *r = connection_call(h->connection, &args);
    if (r == NULL)
        return fail(h, "the call could not be sent");
    if (r->status != TROUPE_OK) {
        h->error = *r;
        return false;
    }
    struct json_scan s = json_scan(r->payload);
    struct troupe_bytes name, value, records = {0};
    bool is_first = h->before == 0;
    h->before = 0;
    json_scan_enter(&s, '{');
    while (json_scan_member(&s, &h->arena, &name) && json_scan_value(&s, &value)) {
        if (is(name, "records"))
            records = value;
        else if (is(name, "next"))
            h->before = number_of(value);
        else if (is_first)
            read_status(h, name, value);
    }
    h->page = history_enter_list(records);
    return (json_scan_is_done(&s) && utf8_is_valid(r->payload)) ||
           fail(h, "cannot decode the reply of $history");
}

bool history_pages_open(struct history_pages *h)
{
    arena_init(&h->arena, 0, 0);
    return read_page(h);
}

bool history_pages_next(struct history_pages *h)
{
    if (h->error.status != TROUPE_OK || (h->limit != 0 && h->records_n == h->limit))
        return false;
    arena_rewind(&h->arena);
    while (!json_scan_next(&h->page, ']')) {
        if (h->before == 0 || !read_page(h))
            return false;
    }
    h->records_n++;
    return (json_scan_value(&h->page, &h->text) &&
            history_read_record(h->text, &h->arena, &h->record)) ||
           fail(h, "cannot decode a record of $history");
}

void history_pages_close(struct history_pages *h)
{
    arena_close(&h->arena);
}
