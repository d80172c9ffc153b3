/* The setting http-origins. An entry is compared with the header Origin as text, so one that is
 * written otherwise than browsers do (RFC 6454, section 6.2) never matches, and is refused. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/text.h"
#include "node/shell/config/config_impl.h"

/* A page that opens a WebSocket has the origin of the page. */
static const struct scheme {
    const char *written, *sent, *port;
} SCHEMES[] = {{"http:", "http", ":80"},
               {"https:", "https", ":443"},
               {"ws:", "http", ":80"},
               {"wss:", "https", ":443"}};

/* Returns the scheme of a web site, and where the rest begins. NULL: it is an app's own one, such
 * as capacitor://localhost. */
static const struct scheme *find_scheme(const char *origin, const char **rest)
{
    for (size_t i = 0; i < sizeof SCHEMES / sizeof SCHEMES[0]; i++) {
        size_t len = strlen(SCHEMES[i].written);
        if (strncasecmp(origin, SCHEMES[i].written, len) == 0) {
            *rest = origin + len + strspn(origin + len, "/");
            return &SCHEMES[i];
        }
    }
    const char *slashes = strstr(origin, "://");
    *rest = slashes != NULL ? slashes + 3 : origin + strspn(origin, "/");
    return slashes != NULL ? NULL : &SCHEMES[config_is_local(*rest) ? 0 : 1];
}

/* Writes the origin as browsers send it. Returns false if it has no host. */
static bool correct(const char *origin, char right[CONFIG_TEXT_BYTES])
{
    const char *host;
    const struct scheme *scheme = find_scheme(origin, &host);
    size_t len = strcspn(host, "/?#");
    if (scheme == NULL) {
        snprintf(right, CONFIG_TEXT_BYTES, "%.*s", (int)((size_t)(host - origin) + len), origin);
        return true;
    }
    for (const char *at; (at = memchr(host, '@', len)) != NULL; host = at + 1)
        len -= (size_t)(at + 1 - host);
    size_t port = strlen(scheme->port);
    if (len >= port && strncmp(host + len - port, scheme->port, port) == 0)
        len -= port;
    len -= len > 0 && host[len - 1] == ':';
    snprintf(right, CONFIG_TEXT_BYTES, "%s://%.*s", scheme->sent, (int)len, host);
    return len > 0 && host[0] != ':';
}

/* Returns what to do about an entry that cannot be corrected, or NULL. */
static const char *advice_for(const char *origin)
{
    for (const char *at = origin; *at != '\0'; at++) {
        if (text_quote(at) > 0)
            return ": write the origins without quotation marks";
        if (*at == ' ' || *at == ';' || *at == '|')
            return ": separate origins with commas only";
        if ((unsigned char)*at > '~')
            return ": use the Punycode form (xn--) that the browser shows as location.origin";
    }
    const char *host;
    bool site = find_scheme(origin, &host) != NULL;
    if (strchr(origin, '*') != NULL || (site && host[0] == '.'))
        return ": patterns are not supported; list each origin, or write * for all";
    return NULL;
}

static int check_origin(const char *origin, char errmsg[CONFIG_ERRMSG_BYTES])
{
    char right[CONFIG_TEXT_BYTES];
    if (origin[0] == '\0' || strcmp(origin, "*") == 0 || strcmp(origin, "null") == 0)
        return 0;
    const char *advice = advice_for(origin);
    if (advice == NULL && !correct(origin, right))
        advice = ": expected an origin such as https://example.org";
    if (advice != NULL)
        return config__fail(errmsg, "http-origins: '%.200s' never matches%s", origin, advice);
    if (strcasecmp(right, origin) == 0)
        return 0;
    return config__fail(errmsg,
                        "http-origins: '%.200s' never matches what browsers send: write %.200s",
                        origin, right);
}

int config__check_origins(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    char list[CONFIG_TEXT_BYTES], *rest = list, *entry;
    int rc = 0;
    text_plain_blanks(config->http_origins); /* the gateway skips only plain ones */
    memcpy(list, config->http_origins, sizeof list);
    while (rc == 0 && (entry = strsep(&rest, ",")) != NULL)
        rc = check_origin(text_trim(entry), errmsg);
    return rc;
}
