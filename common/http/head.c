/* See head.h. llhttp reads; what it hands out is whole, since it gets the head as one piece. */
#include "common/http/head.h"

#include <ctype.h>
#include <llhttp.h>
#include <string.h>
#include <strings.h>

enum { BAD = 400, TOO_LARGE = 431, NOT_IMPLEMENTED = 501, VERSION = 505 };

struct reading {
    struct http_head *head;
    struct troupe_bytes target;
    unsigned hosts, lengths, codings;
    unsigned status; /* 0: all is well */
    const char *why;
};

/* HPE_USER ends the parser. */
static int fail(struct reading *r, unsigned status, const char *why)
{
    if (r->status == 0) { /* the first reason counts */
        r->status = status;
        r->why = why;
    }
    return HPE_USER;
}

static bool is(struct troupe_bytes text, const char *word)
{
    size_t len = strlen(word);
    return text.len == len && strncasecmp((const char *)text.data, word, len) == 0;
}

/* ---- the first line ---- */

static int on_url(llhttp_t *parser, const char *at, size_t len)
{
    ((struct reading *)parser->data)->target = troupe_bytes(at, len);
    return 0;
}

/* "/path?query", "http://host/path?query" or "*". */
static bool split_target(struct troupe_bytes target, struct http_head *head)
{
    static const char *const schemes[] = {"http://", "https://"};
    const uint8_t *at = target.data, *end = target.data + target.len;
    for (size_t i = 0; i < 2; i++) {
        size_t len = strlen(schemes[i]);
        if (target.len <= len || strncasecmp((const char *)at, schemes[i], len) != 0)
            continue;
        at = memchr(at + len, '/', target.len - len);
        if (at == NULL)
            return false;
    }
    if (at == end || (*at != '/' && !is(target, "*")) ||
        memchr(at, '#', (size_t)(end - at)) != NULL)
        return false;
    const uint8_t *mark = memchr(at, '?', (size_t)(end - at));
    head->path = troupe_bytes(at, (size_t)((mark == NULL ? end : mark) - at));
    head->query =
        mark == NULL ? troupe_bytes(NULL, 0) : troupe_bytes(mark + 1, (size_t)(end - mark - 1));
    return true;
}

/* ---- fields ---- */

static int on_name(llhttp_t *parser, const char *at, size_t len)
{
    struct reading *r = parser->data;
    struct http_head *h = r->head;
    if (len == 0)
        return fail(r, BAD, "a header without a name");
    if (h->fields_n == HTTP_FIELDS_MAX)
        return fail(r, TOO_LARGE, "the request has more than 64 headers");
    char *name = (char *)(uintptr_t)at; /* the text is http_head_read's to change */
    for (size_t i = 0; i < len; i++)
        name[i] = (char)tolower((unsigned char)name[i]);
    h->fields[h->fields_n++] = (struct http_field){
        .name = troupe_bytes(at, len), .value = troupe_bytes(at + len, 0) /* there may be none */
    };
    return 0;
}

static int on_value(llhttp_t *parser, const char *at, size_t len)
{
    struct reading *r = parser->data;
    struct http_field *f = &r->head->fields[r->head->fields_n - 1];
    if (f->value.len > 0)
        return fail(r, BAD, "a header must be on one line");
    while (len > 0 && (at[len - 1] == ' ' || at[len - 1] == '\t'))
        len--;
    f->value = troupe_bytes(at, len);
    return 0;
}

static void understand(struct reading *r, const struct http_field *f)
{
    struct http_head *h = r->head;
    if (is(f->name, "host"))
        r->hosts++;
    else if (is(f->name, "expect"))
        h->continues |= is(f->value, "100-continue");
    else if (is(f->name, "upgrade"))
        h->upgrades |= is(f->value, "websocket");
    else if (is(f->name, "content-length") && r->lengths++ > 0)
        fail(r, BAD, "Content-Length must be one number");
    else if (is(f->name, "transfer-encoding") && (r->codings++ > 0 || !is(f->value, "chunked")))
        fail(r, NOT_IMPLEMENTED, "only chunked Transfer-Encoding is supported");
}

/* ---- all of it ---- */

/* llhttp 8 takes a bare line feed behind the first line, and a value that begins on the next one.
 * Others read such a head otherwise, or cannot see the header at all. */
static bool has_whole_lines(const char *text, size_t len)
{
    const char *end = text + len, *at = text;
    while ((at = memchr(at, '\n', (size_t)(end - at))) != NULL) {
        if (at == text || at[-1] != '\r')
            return false;
        at++;
        if (at < end && (*at == ' ' || *at == '\t'))
            return false;
    }
    return true;
}

static int on_head(llhttp_t *parser)
{
    struct reading *r = parser->data;
    struct http_head *h = r->head;
    bool is_old = parser->http_minor == 0;
    for (size_t i = 0; i < h->fields_n; i++)
        understand(r, &h->fields[i]);
    if (parser->http_major != 1 || parser->http_minor > 1)
        fail(r, VERSION, "unsupported HTTP version: use HTTP/1.1");
    if (!split_target(r->target, h))
        fail(r, BAD, "the target must begin with a slash and must not contain '#'");
    if (r->hosts > 1 || (r->hosts == 0 && !is_old))
        fail(r, BAD, "the request needs one Host header");
    if (r->codings > 0 && (r->lengths > 0 || is_old))
        fail(r, BAD,
             "send Content-Length or Transfer-Encoding, not both; HTTP/1.0 allows only "
             "Content-Length");
    h->chunked = r->codings > 0;
    h->length = h->chunked ? 0 : parser->content_length;
    h->keeps = !is_old && (parser->flags & F_CONNECTION_CLOSE) == 0;
    return r->status == 0 ? HPE_PAUSED : HPE_USER; /* the body is read elsewhere */
}

static const llhttp_settings_t settings = {
    .on_url = on_url,
    .on_header_field = on_name,
    .on_header_value = on_value,
    .on_headers_complete = on_head,
};

static bool has_field(const struct http_head *head, const char *name)
{
    for (size_t i = 0; i < head->fields_n; i++) {
        if (is(head->fields[i].name, name))
            return true;
    }
    return false;
}

/* Turns llhttp's error into a status and a message. Versions of llhttp notice some errors at
 * different points and report them by different codes; the status must not depend on that. */
static void explain(struct reading *r, const llhttp_t *parser, llhttp_errno_t error)
{
    if (error == HPE_INVALID_VERSION)
        fail(r, VERSION, "unsupported HTTP version: use HTTP/1.1");
    else if (error == HPE_INVALID_TRANSFER_ENCODING && has_field(r->head, "content-length"))
        fail(r, BAD, "send Content-Length or Transfer-Encoding, not both");
    else if (error == HPE_INVALID_TRANSFER_ENCODING)
        fail(r, NOT_IMPLEMENTED, "only chunked Transfer-Encoding is supported");
    else
        fail(r, BAD,
             parser->reason != NULL && parser->reason[0] != '\0' ? parser->reason
                                                                 : "malformed HTTP request");
}

unsigned http_head_read(char *text, size_t len, struct http_head *head, const char **why)
{
    struct reading r = {.head = head, .why = ""};
    llhttp_t parser;
    memset(head, 0, offsetof(struct http_head, fields));
    memset(&head->fields_n, 0, sizeof *head - offsetof(struct http_head, fields_n));
    llhttp_init(&parser, HTTP_REQUEST, &settings);
    parser.data = &r;
    llhttp_errno_t error = llhttp_execute(&parser, text, len);
    if (!has_whole_lines(text, len))
        fail(&r, BAD, "each header must be on one line, which ends with CR LF");
    else if (error != HPE_PAUSED)
        explain(&r, &parser, error);
    else if (llhttp_get_error_pos(&parser) != text + len)
        fail(&r, BAD, "unexpected empty line in the headers");
    const char *space = memchr(text, ' ', len);
    head->method = troupe_bytes(text, space == NULL ? 0 : (size_t)(space - text));
    if (r.status == 0 && (const char *)r.target.data != text + head->method.len + 1)
        fail(&r, BAD, "there is more than one space before the target");
    *why = r.why;
    return r.status;
}
