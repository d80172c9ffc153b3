/* Who could reach the node, and whether it would keep strangers out. Without TLS anybody who
 * reaches a port may do everything, so then only programs on this machine can, unless somebody says
 * that he wants it otherwise. */
#include <string.h>

#include "common/acl/acl.h"
#include "common/base/utf8.h"
#include "common/tls/networks.h"
#include "node/shell/config/config_impl.h"
#include "troupe/error.h"

bool config_is_alone(const struct config *config)
{
    return !config->gossip || strncmp(config->store, "memory:", 7) == 0;
}

bool config_is_local(const char *address)
{
    static const char *const hosts[] = {"127.", "localhost:", "[::1]:", "ipc://"};
    for (size_t i = 0; i < sizeof hosts / sizeof hosts[0]; i++)
        if (strncmp(address, hosts[i], strlen(hosts[i])) == 0)
            return true;
    return false;
}

bool config_has_https(const struct config *config)
{
    return strcmp(config->http_tls, "on") == 0;
}

bool config_is_behind_proxy(const struct config *config)
{
    return strcmp(config->http_tls, "proxy") == 0;
}

static bool is_web_reachable(const struct config *config)
{
    return config->http_listen[0] != '\0' && !config_is_local(config->http_listen) &&
           !config_is_behind_proxy(config);
}

const char *config_open_address(const struct config *config)
{
    if (!config_is_local(config->listen))
        return "listen";
    if (is_web_reachable(config))
        return "http-listen";
    if (config_is_alone(config))
        return NULL;
    if (!config_is_local(config->peer_listen))
        return "peer-listen";
    return config_is_local(config->gossip_listen) ? NULL : "gossip-listen";
}

/* The other ports may be safe, and this one open all the same. */
static bool is_web_open(const struct config *config)
{
    return is_web_reachable(config) && !config_has_https(config);
}

static int check_proxy(const struct config *c, char errmsg[CONFIG_ERRMSG_BYTES])
{
    struct networks proxies;
    char why[NETWORKS_ERRMSG_BYTES];
    if (networks_parse(&proxies, c->http_proxies, why) != 0)
        return config__fail(errmsg, "http-proxies: %s", why);
    if (config_is_behind_proxy(c) && c->http_listen[0] != '\0' && c->acl[0] == '\0')
        return config__fail(errmsg, "http-tls = proxy needs acl: without an ACL, every visitor "
                                    "could read or change all data (docs/operations/security.md)");
    return 0;
}

static int check_signed_tokens(const struct config *c, char errmsg[CONFIG_ERRMSG_BYTES])
{
    if (c->jwt_keys[0] == '\0') {
        bool any = c->jwt_issuer[0] != '\0' || c->jwt_audience[0] != '\0' ||
                   c->jwt_roles_claim[0] != '\0' || c->jwt_claims[0] != '\0' ||
                   c->jwt_require[0] != '\0' || c->jwt_ca[0] != '\0';
        return !any ? 0
                    : config__fail(errmsg,
                                   "the jwt-* settings need jwt-keys: `discover`, or the URL or "
                                   "file of the identity provider's public keys (JWKS)");
    }
    if (c->jwt_issuer[0] == '\0' || c->jwt_audience[0] == '\0')
        return config__fail(errmsg,
                            "jwt-keys needs %s, or tokens issued for other applications would be "
                            "accepted. For tokens from `troupe token sign`, use: troupe",
                            c->jwt_issuer[0] == '\0' ? "jwt-issuer" : "jwt-audience");
    return 0;
}

/* The dashboard makes links of this address, so another scheme could run a script there. */
static int check_trace_url(const char *url, char errmsg[CONFIG_ERRMSG_BYTES])
{
    size_t scheme = strncmp(url, "https://", 8) == 0 ? 8 : strncmp(url, "http://", 7) == 0 ? 7 : 0;
    size_t host = strcspn(url + scheme, "/?#@{\\ ");
    if (url[0] == '\0' || (scheme > 0 && host > 0 && url[scheme + host] == '/' &&
                           utf8_is_valid(troupe_bytes_of(url))))
        return 0;
    return config__fail(errmsg, "trace-url: expected an http or https URL with a path and without "
                                "a password, such as https://jaeger.example.com/trace/{trace_id}");
}

int config__check_security(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    if (config->jwt_keys[0] != '\0' && config->acl[0] == '\0')
        snprintf(config->acl, sizeof config->acl, ACL_DEFAULT);
    if (config->secret_role[0] == '\0')
        snprintf(config->secret_role, sizeof config->secret_role, "%s",
                 strcmp(config->acl, ACL_DEFAULT) == 0 ? "operate" : "none");
    if (config__check_origins(config, errmsg) != 0 || check_signed_tokens(config, errmsg) != 0 ||
        check_proxy(config, errmsg) != 0 || check_trace_url(config->trace_url, errmsg) != 0)
        return TROUPE_EINVAL;
    bool proof = config->tls_cert[0] != '\0' || config->secret_file[0] != '\0';
    const char *open = config_open_address(config);
    if (config->tls[0] == '\0')
        snprintf(config->tls, sizeof config->tls, "%s", proof ? "require" : "off");
    bool off = strcmp(config->tls, "off") == 0;
    if (!off && !proof)
        return config__fail(errmsg,
                            "tls = %s needs tls-cert, tls-key and tls-ca, or cluster-secret-file",
                            config->tls);
    if (config->insecure)
        return 0;
    if (is_web_open(config))
        return config__fail(
            errmsg,
            "http-tls = off: other machines could reach http-listen without TLS and read tokens in "
            "transit. Listen on 127.0.0.1, set http-tls = proxy if a proxy terminates TLS, or set "
            "insecure = on if the whole network is trusted");
    if (!off || open == NULL)
        return 0;
    return config__fail(
        errmsg,
        "%s: other machines could reach this node and read or change all data. Set tls-cert, "
        "tls-key and tls-ca, or cluster-secret-file (docs/operations/security.md); or set insecure "
        "= on if the whole network is trusted",
        open);
}
