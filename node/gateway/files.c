/* Files: the dashboard, which the program brings with it, and the application's pages in a folder
 * of the machine. A path that leads out of its folder cannot be made: what has a "..", an empty
 * part, a part that begins with a dot, a backslash or a control character is no path of a file.
 * The one exception is /.well-known/ (RFC 8615). */
#include <strings.h>

#include "common/base/utf8.h"
#include "node/gateway/gateway_impl.h"

enum { FILE_BYTES_MAX = 1024 };

static const char WELL_KNOWN[] = ".well-known/";

struct mount {
    const char *prefix;
    enum gateway_folder folder;
};

static bool begins(struct troupe_bytes text, const char *prefix)
{
    return text.len >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

static bool is_file(struct troupe_bytes path)
{
    uint8_t before = '/';
    if (path.len > FILE_BYTES_MAX)
        return false;
    for (size_t i = begins(path, WELL_KNOWN) ? strlen(WELL_KNOWN) : 0; i < path.len; i++) {
        uint8_t c = path.data[i];
        if (c < ' ' || c == 0x7F || c == '\\' || (before == '/' && (c == '/' || c == '.')))
            return false;
        before = c;
    }
    return true;
}

const char *gateway_no_such_page(const struct gateway_config *config)
{
    return config->web_root
               ? "no such page"
               : "no such page: the dashboard is at /, and the application is under /app/";
}

/* Returns the mount that the path is in, or that it names without the final slash. */
static struct mount find_mount(const struct gateway_config *config, struct troupe_bytes path)
{
    static const struct mount mounts[] = {{"/app/", GATEWAY_APP}, {"/_troupe/", GATEWAY_DASHBOARD}};
    for (size_t i = 0; i < sizeof mounts / sizeof mounts[0]; i++) {
        const char *prefix = mounts[i].prefix;
        if (begins(path, prefix) ||
            troupe_bytes_equal(path, troupe_bytes(prefix, strlen(prefix) - 1)))
            return mounts[i];
    }
    return (struct mount){"/", config->web_root ? GATEWAY_APP : GATEWAY_DASHBOARD};
}

/* Browsers name HTML in Accept when they navigate, and not for scripts, images or fetch(). */
static bool is_navigation(const struct gateway_request *request)
{
    static const char html[] = "text/html";
    struct troupe_bytes accept = request->accept;
    return accept.len > 0 && memmem(accept.data, accept.len, html, sizeof html - 1) != NULL;
}

void gateway_add_slash(struct arena *arena, const struct gateway_request *request,
                       struct gateway_response *response)
{
    struct troupe_bytes path = request->path, query = request->query;
    const char *location = arena_printf(
        arena, "%.*s/%s%.*s", (int)path.len, (const char *)path.data, query.len > 0 ? "?" : "",
        (int)query.len, query.len > 0 ? (const char *)query.data : "");
    response->status = location == NULL ? 503 : 308;
    gateway__add_field(response, "Cache-Control", troupe_bytes_of("no-cache"));
    if (location != NULL)
        gateway__add_field(response, "Location", troupe_bytes_of(location));
}

void gateway__route_file(struct work *w)
{
    struct troupe_bytes path = w->request->path, file;
    struct gateway_route *route = w->route;
    struct mount mount = find_mount(w->config, path);
    size_t from = strlen(mount.prefix);
    if (path.len < from) {
        route->what = GATEWAY_ANSWER;
        gateway_add_slash(w->arena, w->request, &route->response);
        return;
    }
    path = troupe_bytes(path.data + from, path.len - from);
    if (uri_decode(w->arena, path, false, &file) != NULL || !is_file(file)) {
        gateway__refuse(w, TROUPE_NOT_FOUND, "%s", gateway_no_such_page(w->config));
        return;
    }
    route->what = GATEWAY_FILE;
    route->folder = mount.folder;
    route->file = (const char *)file.data;
    if (mount.folder != GATEWAY_APP)
        return;
    route->may_be_route = is_navigation(w->request) && !begins(file, WELL_KNOWN);
    if (w->config->web_root && from > 1 && file.data[0] != '.') /* the files may include app/ */
        route->other_file = arena_printf(w->arena, "%s%s", mount.prefix + 1, route->file);
}

const char *gateway_content_type(const char *file)
{
    static const char *const types[][2] = {
        {".html", "text/html; charset=utf-8"},
        {".js", "text/javascript; charset=utf-8"},
        {".mjs", "text/javascript; charset=utf-8"},
        {".css", "text/css; charset=utf-8"},
        {".json", "application/json"},
        {".map", "application/json"},
        {".webmanifest", "application/manifest+json"},
        {".svg", "image/svg+xml"},
        {".png", "image/png"},
        {".jpg", "image/jpeg"},
        {".webp", "image/webp"},
        {".ico", "image/x-icon"},
        {".woff2", "font/woff2"},
        {".txt", "text/plain; charset=utf-8"},
        {".md", "text/plain; charset=utf-8"},
        {".htm", "text/html; charset=utf-8"},
        {".cjs", "text/javascript; charset=utf-8"},
        {".wasm", "application/wasm"},
        {".xml", "application/xml"},
        {".pdf", "application/pdf"},
        {".csv", "text/csv; charset=utf-8"},
        {".vtt", "text/vtt; charset=utf-8"},
        {".jpeg", "image/jpeg"},
        {".jfif", "image/jpeg"},
        {".pjpeg", "image/jpeg"},
        {".pjp", "image/jpeg"},
        {".apng", "image/apng"},
        {".gif", "image/gif"},
        {".avif", "image/avif"},
        {".jxl", "image/jxl"},
        {".bmp", "image/bmp"},
        {".cur", "image/x-icon"},
        {".woff", "font/woff"},
        {".ttf", "font/ttf"},
        {".otf", "font/otf"},
        {".eot", "application/vnd.ms-fontobject"},
        {".mp4", "video/mp4"},
        {".webm", "video/webm"},
        {".mov", "video/quicktime"},
        {".mp3", "audio/mpeg"},
        {".m4a", "audio/mp4"},
        {".aac", "audio/aac"},
        {".ogg", "audio/ogg"},
        {".opus", "audio/ogg"},
        {".wav", "audio/wav"},
        {".flac", "audio/flac"},
    };
    const char *end = strrchr(file, '.');
    if (file[0] == '\0' || file[strlen(file) - 1] == '/')
        end = ".html";
    for (size_t i = 0; end != NULL && i < sizeof types / sizeof types[0]; i++) {
        if (strcasecmp(end, types[i][0]) == 0)
            return types[i][1];
    }
    return "application/octet-stream";
}
