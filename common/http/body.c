/* See body.h. */
#include "common/http/body.h"

#include <string.h>

static int on_body(llhttp_t *parser, const char *at, size_t len)
{
    struct http_chunks *c = parser->data;
    memmove(c->to, at, len);
    c->to += len;
    return 0;
}

static int on_chunk(llhttp_t *parser)
{
    ((struct http_chunks *)parser->data)->chunks_n++;
    return 0;
}

static int on_done(llhttp_t *parser)
{
    ((struct http_chunks *)parser->data)->done = true;
    return HPE_PAUSED; /* what follows is another request's */
}

static const llhttp_settings_t settings = {
    .on_body = on_body, .on_chunk_header = on_chunk, .on_message_complete = on_done};

/* The head has been read elsewhere, and a parser begins with one. */
void http_chunks_begin(struct http_chunks *c)
{
    static const char head[] = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
    *c = (struct http_chunks){0};
    llhttp_init(&c->parser, HTTP_REQUEST, &settings);
    c->parser.data = c;
    llhttp_execute(&c->parser, head, sizeof head - 1);
}

/* llhttp takes a bare line feed as the empty line at the end. Others see a trailer there that goes
 * on, and the next request in it. */
static bool ends_well(const struct http_chunks *c, const uint8_t *raw, const uint8_t *end)
{
    return (end - raw >= 2 ? end[-2] : c->last) == '\r';
}

bool http_chunks_read(struct http_chunks *c, const uint8_t **raw, size_t len, uint8_t **to)
{
    uint8_t *begin = c->to = *to;
    c->parser.data = c; /* it may have been moved */
    llhttp_errno_t error = llhttp_execute(&c->parser, (const char *)*raw, len);
    const uint8_t *end =
        error == HPE_PAUSED ? (const uint8_t *)llhttp_get_error_pos(&c->parser) : *raw + len;
    bool good = error == HPE_OK || (error == HPE_PAUSED && c->done && ends_well(c, *raw, end));
    c->extra += (uint64_t)(end - *raw) - (uint64_t)(c->to - begin);
    if (end > *raw)
        c->last = end[-1];
    *raw = end;
    *to = c->to;
    return good && c->extra <= HTTP_CHUNK_EXTRA_BYTES_MAX + c->chunks_n * HTTP_CHUNK_LINE_BYTES_MAX;
}

uint64_t http_chunks_left(const struct http_chunks *c)
{
    return c->done ? 0 : c->parser.content_length;
}
