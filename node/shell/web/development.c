/* See development.h. */
#include "node/shell/web/development.h"

#include <string.h>

#include "node/shell/config/development.h"
#include "node/shell/log/log.h"
#include "node/shell/web/web_impl.h"

/* Returns whether each item of a comma-separated list of hosts or origins is on loopback. */
static bool are_loopback(struct troupe_bytes list)
{
    for (size_t start = 0, i = 0; i <= list.len && list.len > 0; i++) {
        if (i == list.len || list.data[i] == ',') {
            if (!development_is_loopback(troupe_bytes(list.data + start, i - start)))
                return false;
            start = i + 1;
        } else if (i == start && list.data[i] == ' ') {
            start++;
        } else if (list.len - i >= 3 && memcmp(list.data + i, "://", 3) == 0) {
            start = i + 3;
        }
    }
    return true;
}

/* Forwarded and Via always point to another machine, because their values are not plain hosts. */
static bool has_foreign_header(const struct http_request *http)
{
    static const char *const names[] = {
        "host",      "origin", "x-forwarded-for", "x-forwarded-host", "x-real-ip",
        "forwarded", "via",    "cf-connecting-ip"};
    for (size_t i = 0; i < http->fields_n; i++)
        for (size_t k = 0; k < sizeof names / sizeof names[0]; k++)
            if (troupe_bytes_equal(http->fields[i].name, troupe_bytes_of(names[k])) &&
                !are_loopback(http->fields[i].value))
                return true;
    return false;
}

bool web__has_dev_login(const struct http_request *http)
{
    return development_is_on() && !has_foreign_header(http);
}

static bool needs_bundler(const struct web_call *c)
{
    static const char *const endings[] = {".ts", ".mts", ".tsx", ".jsx", ".vue", ".svelte"};
    if (c->route.what != GATEWAY_FILE ||
        !troupe_bytes_equal(http_find(c->http, "sec-fetch-dest"), troupe_bytes_of("script")))
        return false;
    const char *ending = strrchr(c->route.file, '.');
    for (size_t i = 0; ending != NULL && i < sizeof endings / sizeof endings[0]; i++)
        if (strcmp(ending, endings[i]) == 0)
            return true;
    return false;
}

/* Sends a script that shows a message, because the page would otherwise stay blank. */
bool web__explain_bundler(struct web_call *c)
{
    if (!needs_bundler(c))
        return false;
    static const char script[] =
        "document.documentElement.append(Object.assign(document.createElement('p'), {role: "
        "'alert', textContent: 'troupe dev cannot compile a script of this page. Serve the page "
        "with a bundler, such as Vite: see docs/guides/development.md.'}));\n";
    const struct gateway_response r = {
        .status = 200,
        .fields = {{"Content-Type", troupe_bytes_of("text/javascript")},
                   {"Cache-Control", troupe_bytes_of("no-store")}},
        .fields_n = 2,
        .body = troupe_bytes_of(script),
        .head = c->route.response.head,
    };
    log_line(LOG_LEVEL_INFO, "a page needs a bundler", "file", c->route.file, NULL);
    web__finish(c, &r);
    return true;
}
