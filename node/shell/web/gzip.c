/* Answers that are worth it are compressed for those who take that: what the dashboard asks for
 * every two seconds, and the figures for Prometheus, shrink to a tenth. Event streams are left as
 * they are, since a compressor for each would take more memory than all else. */
#include <string.h>

#include "node/shell/web/web_impl.h"

enum {
    WORTH_BYTES = 1400,   /* less fits a packet as it is */
    LEVEL = 1,            /* 40 MB/s and more */
    WINDOW_BITS = 15 + 16 /* with gzip's head */
};

static bool begins(struct troupe_bytes text, const char *with)
{
    size_t len = strlen(with);
    return text.len >= len && memcmp(text.data, with, len) == 0;
}

static bool is_text(const struct gateway_response *r)
{
    bool text = false;
    for (size_t i = 0; i < r->fields_n; i++) {
        const struct gateway_field *f = &r->fields[i];
        if (strcmp(f->name, "Content-Encoding") == 0 || strcmp(f->name, "ETag") == 0)
            return false; /* a file: it may have a smaller one beside it */
        if (strcmp(f->name, "Content-Type") == 0)
            text = begins(f->value, "text/") || begins(f->value, "application/json") ||
                   begins(f->value, "application/openmetrics-text");
    }
    return text;
}

static bool reset(struct web *w)
{
    if (w->zips)
        return deflateReset(&w->zip) == Z_OK;
    w->zips = deflateInit2(&w->zip, LEVEL, Z_DEFLATED, WINDOW_BITS, 8, Z_DEFAULT_STRATEGY) == Z_OK;
    return w->zips;
}

bool web__takes_gzip(const struct http_request *http)
{
    struct troupe_bytes accepted = http_find(http, "accept-encoding");
    return accepted.len > 0 && memmem(accepted.data, accepted.len, "gzip", 4) != NULL;
}

static void add(struct gateway_response *r, const char *name, const char *value)
{
    r->fields[r->fields_n++] = (struct gateway_field){name, troupe_bytes_of(value)};
}

bool web__compress(struct web_call *c, const struct gateway_response *r,
                   struct gateway_response *small)
{
    struct web *w = c->job.web;
    if (r->body.len < WORTH_BYTES || r->head || r->fields_n + 2 > GATEWAY_FIELDS_MAX ||
        !is_text(r) || !web__takes_gzip(c->http) || !reset(w))
        return false;
    size_t room = deflateBound(&w->zip, r->body.len);
    uint8_t *to = arena_alloc(&c->arena, room);
    if (to == NULL)
        return false;
    w->zip.next_in = (Bytef *)(uintptr_t)r->body.data; /* zlib only reads it */
    w->zip.avail_in = (uInt)r->body.len;
    w->zip.next_out = to;
    w->zip.avail_out = (uInt)room;
    if (deflate(&w->zip, Z_FINISH) != Z_STREAM_END)
        return false;
    *small = *r;
    small->body = troupe_bytes(to, room - w->zip.avail_out);
    add(small, "Content-Encoding", "gzip");
    add(small, "Vary", "Accept-Encoding");
    return true;
}

void web__end_gzip(struct web *w)
{
    if (w->zips)
        deflateEnd(&w->zip);
}
