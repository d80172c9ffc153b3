/* See entries.h. */
#include "tools/cli/cluster/entries.h"

#include <stdlib.h>

#include "common/base/section.h"
#include "proto/json/scan.h"
#include "tools/cli/common/terminal.h"

struct page {
    uint64_t n;
    struct troupe_bytes last; /* the last key, as JSON */
    bool truncated, stopped;
};

static bool fail(struct entries_walk *w, enum troupe_status code, bool answered,
                 struct troupe_bytes message)
{
    w->why = (struct view){.code = code, .answered = answered};
    snprintf(w->why.message, sizeof w->why.message, "%.*s", (int)message.len,
             message.len > 0 ? (const char *)message.data : "");
    terminal_clean(w->why.message);
    return false;
}

static bool is(struct troupe_bytes name, const char *text)
{
    return troupe_bytes_equal(name, troupe_bytes_of(text));
}

static bool read_entry(struct json_scan *s, struct listed_entry *entry)
{
    struct troupe_bytes name, skipped;
    if (!json_scan_enter(s, '{'))
        return false;
    const char *start = s->at - 1;
    while (json_scan_next(s, '}') && json_scan_name(s, &name)) {
        if (is(name, "version"))
            json_scan_uint(s, &entry->version);
        else if (is(name, "key") || is(name, "seq"))
            json_scan_value(s, &entry->key);
        else
            json_scan_value(s, is(name, "value") ? &entry->value : &skipped);
    }
    entry->json = troupe_bytes(start, (size_t)(s->at - start));
    return !s->failed && entry->key.len > 0;
}

static bool read_entries(struct entries_walk *w, struct json_scan *s, struct page *page)
{
    bool ok = json_scan_enter(s, '[');
    while (ok && json_scan_next(s, ']')) {
        struct listed_entry entry = {0};
        ok = read_entry(s, &entry);
        page->stopped = page->stopped || !ok || !w->take(w, &entry);
        page->last = entry.key;
        page->n++;
        w->entries_n += !page->stopped;
    }
    return ok;
}

static bool read_page(struct entries_walk *w, struct troupe_bytes text, struct page *page)
{
    struct json_scan s = json_scan(text);
    struct troupe_bytes name, value;
    bool ok = json_scan_enter(&s, '{');
    while (ok && json_scan_next(&s, '}') && json_scan_name(&s, &name)) {
        if (is(name, "entries"))
            ok = read_entries(w, &s, page);
        else if (is(name, "truncated"))
            json_scan_bool(&s, &page->truncated);
        else if (json_scan_value(&s, &value) && is(name, "revision") && w->revision != NULL)
            w->changed |=
                value.len < 2 || !is(troupe_bytes(value.data + 1, value.len - 2), w->revision);
    }
    return (ok && json_scan_is_done(&s)) ||
           fail(w, TROUPE_INTERNAL, true, troupe_bytes_of("cannot decode the reply of $entries"));
}

static bool fetch(struct entries_walk *w, struct troupe_batch *batch, const json_t *request,
                  struct page *page)
{
    char *text = json_dumps(request, JSON_COMPACT);
    int rc = text == NULL || batch == NULL
                 ? TROUPE_ENOMEM
                 : troupe_batch_add(batch, w->kind, w->id, troupe_bytes_of("$entries"),
                                    troupe_bytes_of(text), TROUPE_ACK_MEMORY, 0);
    if (rc == 0)
        rc = troupe_batch_send_wait(batch, w->timeout_ms);
    free(text);
    if (rc != 0)
        return fail(w, TROUPE_INTERNAL, false, troupe_bytes_of(troupe_error_text(rc)));
    const struct troupe_call_result *r = troupe_batch_result(batch, 0);
    return r->status == TROUPE_OK ? read_page(w, r->payload, page)
                                  : fail(w, r->status, r->answered, r->message);
}

bool entries_walk(struct entries_walk *w)
{
    json_t *request = json_pack("{s:s, s:s?, s:s?, s:b}", "name", w->name, "after", w->after,
                                "before", w->before, "reverse", w->reverse);
    bool ok = request != NULL || fail(w, TROUPE_INVALID_ARGUMENT, true,
                                      troupe_bytes_of("names and keys must be UTF-8"));
    w->entries_n = 0;
    for (uint64_t left = w->limit == 0 ? UINT64_MAX : w->limit; ok && left > 0;) {
        uint64_t limit = left < ENTRIES_READ_MAX ? left : ENTRIES_READ_MAX;
        struct troupe_batch *batch = troupe_batch_new(w->client);
        struct page page = {0};
        json_object_set_new(request, "limit", json_integer((json_int_t)limit));
        ok = fetch(w, batch, request, &page);
        bool more = ok && !page.stopped && page.n > 0 && (page.truncated || page.n == limit);
        if (more && json_object_set_new(request, w->reverse ? "before" : "after",
                                        json_loadb((const char *)page.last.data, page.last.len,
                                                   JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL)) != 0)
            ok = fail(w, TROUPE_INTERNAL, true, troupe_bytes_of("cannot decode an entry's key"));
        left = more ? left - page.n : 0;
        troupe_batch_free(batch);
    }
    json_decref(request);
    return ok;
}

bool entries_walk_listed(struct entries_walk *w, const json_t *collection)
{
    char before[24];
    const json_t *next = json_object_get(collection, "next");
    snprintf(before, sizeof before, "%" JSON_INTEGER_FORMAT, json_integer_value(next));
    w->name = json_string_value(json_object_get(collection, "name"));
    w->revision = json_string_value(json_object_get(collection, "revision"));
    w->before = next != NULL ? before : NULL;
    bool ok = entries_walk(w);
    w->before = NULL;
    return ok;
}

void entries_put_members(FILE *file, const struct listed_entry *entry)
{
    const uint8_t *end = entry->json.data + entry->json.len;
    for (const uint8_t *from = entry->json.data + 1, *to = from; to < end; from = to + (to < end)) {
        for (to = from; to < end && *to != '\n' && *to != '\r';)
            to++;
        fwrite(from, 1, (size_t)(to - from), file);
    }
}
