/* Files: the dashboard, which the program brings with it, and the application's pages in a folder
 * of the machine. A path that leads out of its folder cannot be made: what has a "..", an empty
 * part, a part that begins with a dot, a backslash or a control character is no path of a file. */
#include "common/base/utf8.h"
#include "node/gateway/gateway_impl.h"

enum { FILE_BYTES_MAX = 1024 };

static bool is_file(struct troupe_bytes path)
{
    uint8_t before = '/';
    if (path.len > FILE_BYTES_MAX)
        return false;
    for (size_t i = 0; i < path.len; i++) {
        uint8_t c = path.data[i];
        if (c < ' ' || c == 0x7F || c == '\\' || (before == '/' && (c == '/' || c == '.')))
            return false;
        before = c;
    }
    return true;
}

void gateway__route_file(struct work *w)
{
    static const char app[] = "/app";
    struct troupe_bytes path = w->request->path, decoded;
    struct gateway_route *route = w->route;
    if (troupe_bytes_equal(path, troupe_bytes_of(app))) { /* or its links would lead elsewhere */
        route->what = GATEWAY_ANSWER;
        route->response.status = 308;
        gateway__add_field(&route->response, "Location", troupe_bytes_of("/app/"));
        return;
    }
    bool of_app = path.len > 4 && memcmp(path.data, app, 4) == 0 && path.data[4] == '/';
    size_t from = of_app ? 5 : 1;
    path = troupe_bytes(path.data + from, path.len - from);
    if (gateway__decode(w->arena, path, false, &decoded) != NULL || !is_file(decoded)) {
        gateway__refuse(w, TROUPE_NOT_FOUND,
                        "no such page: the dashboard is at /, and the application is under /app/");
        return;
    }
    route->what = GATEWAY_FILE;
    route->folder = of_app ? GATEWAY_APP : GATEWAY_DASHBOARD;
    route->file = (const char *)decoded.data;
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
    };
    const char *end = strrchr(file, '.');
    if (file[0] == '\0' || file[strlen(file) - 1] == '/')
        end = ".html";
    for (size_t i = 0; end != NULL && i < sizeof types / sizeof types[0]; i++) {
        if (strcmp(end, types[i][0]) == 0)
            return types[i][1];
    }
    return "application/octet-stream";
}
