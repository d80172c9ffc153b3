/* Who asks, and from where.
 *
 * A browser lets any page of the web send requests to this node, with the cookies that are the
 * node's; it only keeps the answers from the page. So what changes something, and WebSockets, whose
 * messages any page may read, are for pages of the node itself, and for origins that the node's
 * operator has allowed. Programs that are no browsers send no Origin.
 *
 * A page can also let its own name lead to this machine (DNS rebinding). To the browser the node is
 * then that page's server. Where names are all that tells them apart, only those count that lead to
 * this machine anyway. */
#include <ctype.h>
#include <strings.h>

#include "node/gateway/gateway_impl.h"

static bool is_same(struct troupe_bytes a, struct troupe_bytes b)
{
    return a.len == b.len &&
           (a.len == 0 || strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0);
}

static struct troupe_bytes trim(struct troupe_bytes text)
{
    while (text.len > 0 && isspace(text.data[0]))
        text = troupe_bytes(text.data + 1, text.len - 1);
    while (text.len > 0 && isspace(text.data[text.len - 1]))
        text.len--;
    return text;
}

static struct troupe_bytes allowed_origins(const struct gateway_config *config,
                                           const struct gateway_request *request)
{
    return troupe_bytes_of(request->has_dev_login ? "*" : config->cors);
}

/* Returns the entry of the list that allows the request's origin; .len 0: none. */
static struct troupe_bytes find_allowed(const struct gateway_config *config,
                                        const struct gateway_request *request)
{
    struct troupe_bytes list = allowed_origins(config, request), origin = request->origin;
    while (list.len > 0) {
        struct troupe_bytes entry = trim(uri_take(&list, ','));
        if (entry.len > 0 &&
            (troupe_bytes_equal(entry, troupe_bytes_of("*")) || is_same(entry, origin)))
            return entry;
    }
    return troupe_bytes(NULL, 0);
}

/* The host and port of "https://host:port" are those of the Host header. The scheme may differ, for
 * something before the node may end TLS. Some proxies add the scheme's default port to Host. */
static bool is_own(const struct gateway_request *request)
{
    struct troupe_bytes host = request->origin;
    const uint8_t *at = memmem(host.data, host.len, "://", 3);
    if (at == NULL)
        return false;
    host = troupe_bytes(at + 3, host.len - (size_t)(at + 3 - host.data));
    if (host.len == 0 || request->host.len < host.len ||
        !is_same(host, troupe_bytes(request->host.data, host.len)))
        return false;
    struct troupe_bytes port =
        troupe_bytes(request->host.data + host.len, request->host.len - host.len);
    bool https = is_same(troupe_bytes(request->origin.data, (size_t)(at - request->origin.data)),
                         troupe_bytes_of("https"));
    return port.len == 0 || is_same(port, troupe_bytes_of(https ? ":443" : ":80"));
}

bool gateway__is_welcome(const struct gateway_config *config, const struct gateway_request *request)
{
    return request->origin.len == 0 || is_own(request) || find_allowed(config, request).len > 0;
}

/* An address in digits, or localhost: nobody else can own these. */
static bool is_machine(struct troupe_bytes host)
{
    if (host.len > 0 && host.data[0] == '[')
        return true;
    host = uri_take(&host, ':');
    size_t digits = 0;
    while (digits < host.len && (isdigit(host.data[digits]) || host.data[digits] == '.'))
        digits++;
    return digits == host.len || is_same(host, troupe_bytes_of("localhost"));
}

bool gateway__is_named(const struct gateway_config *config, const struct gateway_request *request)
{
    if (!config->trusts_machine || is_machine(request->host))
        return true;
    struct troupe_bytes list = allowed_origins(config, request);
    while (list.len > 0) {
        struct gateway_request known = {.origin = trim(uri_take(&list, ',')),
                                        .host = request->host};
        if (troupe_bytes_equal(known.origin, troupe_bytes_of("*")) || is_own(&known))
            return true;
    }
    return false;
}

void gateway__add_cors(const struct gateway_config *config, const struct gateway_request *request,
                       struct gateway_response *r)
{
    if (allowed_origins(config, request).len == 0)
        return;
    struct troupe_bytes allowed = find_allowed(config, request);
    gateway__add_field(r, "Vary", troupe_bytes_of("Origin"));
    if (request->origin.len == 0 || allowed.len == 0)
        return;
    gateway__add_field(r, "Access-Control-Allow-Origin", allowed);
    if (request->access_control_request_method.len == 0)
        gateway__add_field(
            r, "Access-Control-Expose-Headers",
            troupe_bytes_of("Troupe-Version, Troupe-Ack, Troupe-Warning, Retry-After"));
}

/* ---- the token ---- */

/* Looks at eight bytes at once, as a signed token has a thousand and comes with each request. */
static bool is_token(struct troupe_bytes token)
{
    const uint64_t ones = UINT64_MAX / 0xFF;
    uint64_t bad = 0; /* has a byte's high bit if it is below '!' or beyond '~' */
    size_t i = 0;
    for (uint64_t x; i + sizeof x <= token.len; i += sizeof x) {
        memcpy(&x, token.data + i, sizeof x);
        bad |= x | (x + ones) | (x - ones * '!');
    }
    while (i < token.len && isgraph(token.data[i]))
        i++;
    return (bad & ones * 0x80) == 0 && i == token.len && token.len > 0;
}

/* Takes the token T out of "a=1; troupe-token=T; b=2". */
static struct troupe_bytes cookie_token(struct troupe_bytes cookies)
{
    static const char name[] = "troupe-token=";
    while (cookies.len > 0) {
        struct troupe_bytes cookie = trim(uri_take(&cookies, ';'));
        if (cookie.len >= sizeof name - 1 && memcmp(cookie.data, name, sizeof name - 1) == 0)
            return troupe_bytes(cookie.data + sizeof name - 1, cookie.len - (sizeof name - 1));
    }
    return troupe_bytes(NULL, 0);
}

/* An empty name is a server's mistake, whose call must not be made with its own rights. */
static bool take_user(struct work *w)
{
    w->route->rpc.user = trim(w->request->user);
    if (w->request->user.data == NULL ||
        (w->route->rpc.user.len > 0 && w->route->rpc.user.len <= RPC_CALLER_BYTES_MAX))
        return true;
    return gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                           "not executed: Troupe-User must be a user name of 1 to %d bytes",
                           RPC_CALLER_BYTES_MAX);
}

bool gateway__take_token(struct work *w)
{
    struct troupe_bytes rest = trim(w->request->authorization);
    struct troupe_bytes *token = &w->route->rpc.token;
    bool by_cookie = rest.len == 0;
    struct troupe_bytes scheme = by_cookie ? rest : uri_take(&rest, ' ');
    *token = by_cookie ? cookie_token(w->request->cookie) : trim(rest);
    if (token->len > RPC_TOKEN_BYTES_MAX)
        return gateway__refuse(w, TROUPE_UNAUTHENTICATED,
                               "the token has %zu bytes, but the limit is %d: configure the "
                               "identity provider to include fewer claims",
                               token->len, RPC_TOKEN_BYTES_MAX);
    if (by_cookie && token->len > 0 && !is_token(*token))
        return gateway__refuse(
            w, TROUPE_UNAUTHENTICATED,
            "the cookie troupe-token is not a valid token: remove it and log in again");
    if (!by_cookie && (!is_same(scheme, troupe_bytes_of("Bearer")) || !is_token(*token)))
        return gateway__refuse(w, TROUPE_UNAUTHENTICATED,
                               "this node requires a token: send `Authorization: Bearer TOKEN`, "
                               "with a token of at most %d characters",
                               RPC_TOKEN_BYTES_MAX);
    return take_user(w);
}
