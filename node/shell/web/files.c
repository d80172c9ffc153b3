/* Pages: those that the node brings with it, and the application's out of the folder that the
 * setting `web` names. A file is read anew each time; browsers ask whether it has changed, by its
 * ETag. Beside FILE there may be FILE.gz, for those who take that. A browser that navigates to a
 * path without a file gets index.html, whose script has the route. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/http/range.h"
#include "node/dashboard/assets.h"
#include "node/shell/web/web_impl.h"

enum { FILE_BYTES_MAX = 32 << 20 };

static void add(struct gateway_response *r, const char *name, const char *value)
{
    if (r->fields_n < GATEWAY_FIELDS_MAX)
        r->fields[r->fields_n++] = (struct gateway_field){name, troupe_bytes_of(value)};
}

/* NULL: there is none, or it is no file. */
static const uint8_t *read_file(struct arena *arena, const char *path, struct stat *about)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    uint8_t *bytes = NULL;
    size_t n = 0;
    ssize_t got = 1;
    if (fd < 0)
        return NULL;
    if (fstat(fd, about) == 0 && S_ISREG(about->st_mode) && about->st_size <= FILE_BYTES_MAX)
        bytes = arena_alloc(arena, (size_t)about->st_size + 1);
    while (bytes != NULL && n < (size_t)about->st_size && got > 0) {
        got = read(fd, bytes + n, (size_t)about->st_size - n);
        n += got > 0 ? (size_t)got : 0;
    }
    close(fd);
    return n == (size_t)about->st_size ? bytes : NULL; /* else it is being written */
}

static bool find_encoded(struct web_call *c, const char *file, bool gzip)
{
    struct gateway_response *r = &c->route.response;
    struct stat about = {0};
    const char *folder = c->job.web->config->web;
    size_t len = strlen(file);
    bool index = len == 0 || file[len - 1] == '/';
    char *path = arena_printf(&c->arena, "%s/%s%s%s", folder, file, index ? "index.html" : "",
                              gzip ? ".gz" : "");
    const uint8_t *bytes =
        path == NULL || folder[0] == '\0' ? NULL : read_file(&c->arena, path, &about);
    if (bytes == NULL)
        return false;
    r->body = troupe_bytes(bytes, (size_t)about.st_size);
    /* Not the file's time: it differs between machines, and some image builders never change it. */
    char *tag = arena_printf(&c->arena, "\"%lx-%zx%s\"", crc32_z(0, bytes, r->body.len),
                             r->body.len, gzip ? "-gz" : "");
    add(r, "ETag", tag == NULL ? "\"\"" : tag);
    add(r, "Content-Type", gateway_content_type(file));
    add(r, "Vary", "Accept-Encoding");
    if (gzip)
        add(r, "Content-Encoding", "gzip");
    return true;
}

static bool find_file(struct web_call *c, const char *file)
{
    return file != NULL && ((web__takes_gzip(c->http) && find_encoded(c, file, true)) ||
                            find_encoded(c, file, false));
}

/* Returns whether the name is that of a folder with an index.html, without the final slash. */
static bool lacks_slash(struct web_call *c)
{
    const char *folder = c->job.web->config->web;
    const char *index = arena_printf(&c->arena, "%s/%s/index.html", folder, c->route.file);
    return folder[0] != '\0' && c->asked.path.data[c->asked.path.len - 1] != '/' && index != NULL &&
           access(index, R_OK) == 0;
}

/* The browser has it already. */
static void spare_body(const struct web_call *c, struct gateway_response *r)
{
    struct troupe_bytes known = http_find(c->http, "if-none-match");
    for (size_t i = 0; i < r->fields_n; i++) {
        struct troupe_bytes tag = r->fields[i].value;
        if (strcmp(r->fields[i].name, "ETag") == 0 && known.len > 0 &&
            memmem(known.data, known.len, tag.data, tag.len) != NULL) {
            r->status = 304;
            r->body = troupe_bytes(NULL, 0);
        }
    }
}

/* Cuts the body to the range that the request asks for, if any. */
static void select_range(struct web_call *c, struct gateway_response *r)
{
    struct troupe_bytes etag = troupe_bytes(NULL, 0);
    for (size_t i = 0; i < r->fields_n; i++)
        if (strcmp(r->fields[i].name, "ETag") == 0)
            etag = r->fields[i].value;
    struct http_range range = http_range_of(c->http, r->body.len, etag);
    const char *header =
        range.status == 200 ? NULL : arena_printf(&c->arena, "%s", range.content_range);
    if (header != NULL) {
        add(r, "Content-Range", header);
        r->status = range.status;
        r->body = troupe_bytes(r->body.data + range.first, range.len);
    }
    add(r, "Accept-Ranges", "bytes");
}

static bool find_asset(struct web_call *c)
{
    struct gateway_response *r = &c->route.response;
    const struct web_asset *asset = web_asset_find(troupe_bytes_of(c->route.file));
    if (asset == NULL)
        return false;
    bool gzip = asset->gzip.len > 0 && web__takes_gzip(c->http);
    r->body = gzip ? asset->gzip : asset->plain;
    add(r, "ETag", asset->etag);
    add(r, "Content-Type", asset->type);
    add(r, "Content-Security-Policy", WEB_ASSET_POLICY);
    add(r, "Vary", "Accept-Encoding");
    if (gzip)
        add(r, "Content-Encoding", "gzip");
    return true;
}

static void send_found(struct web_call *c)
{
    struct gateway_response *r = &c->route.response;
    r->status = 200;
    add(r, "Cache-Control", "no-cache");
    add(r, "X-Content-Type-Options", "nosniff");
    spare_body(c, r);
    if (r->status == 200)
        select_range(c, r);
    web__finish(c, r);
}

static void send_missing(struct web_call *c)
{
    struct web *w = c->job.web;
    struct gateway_response *r = &c->route.response;
    if (c->route.may_be_route && find_file(c, "")) {
        add(r, "Vary", "Accept");
        send_found(c);
        return;
    }
    gateway_problem(&w->gateway, &c->arena, &c->asked, TROUPE_NOT_FOUND,
                    c->route.folder == GATEWAY_APP && w->config->web[0] == '\0'
                        ? "this node serves no application files: set `web` to their directory"
                        : gateway_no_such_page(&w->gateway),
                    r);
    add(r, "Vary", "Accept");
    web__finish(c, r);
}

void web__send_file(struct web_call *c)
{
    bool of_app = c->route.folder == GATEWAY_APP;
    if (of_app ? find_file(c, c->route.file) || find_file(c, c->route.other_file) : find_asset(c)) {
        send_found(c);
    } else if (of_app && lacks_slash(c)) {
        gateway_add_slash(&c->arena, &c->asked, &c->route.response);
        web__finish(c, &c->route.response);
    } else {
        send_missing(c);
    }
}
