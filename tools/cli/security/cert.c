/* troupe cert: certificates for a cluster, as files. It needs no node. The CA's key is wanted only
 * here, so it can be kept where no node runs. */
#include <stdio.h>
#include <string.h>

#include "common/tls/mint.h"
#include "tools/cli/common/options.h"

enum {
    PATH_BYTES = 1024,
    HOSTS_MAX = 32,
    DAY_S = 86400,
    DAYS_DEFAULT = 365,
    DAYS_OF_CA = 3650,
    DAYS_MAX = 36500,
    CLOCKS_DIFFER_S = 3600,
};

static const char about[] =
    "Creates and revokes TLS certificates for nodes and clients. For a node, NAME must\n"
    "match its name setting. Existing certificates and keys are never overwritten.\n"
    "\n"
    "Each node and client needs ca.pem and its own certificate and key. Do not give them\n"
    "ca.key, which signs new certificates.\n"
    "\n"
    "Examples:\n"
    "  troupe cert ca --cluster shop           # ca.pem and ca.key, once per cluster\n"
    "  troupe cert node n1 --host n1.example   # n1.pem and n1.key\n"
    "  troupe cert client alice                # alice.pem and alice.key\n"
    "  troupe cert revoke alice                # adds alice.pem to crl.pem";

static const char epilogue[] =
    "Exit codes: 0 success; 1 cannot read or write a file; 2 usage error.";

struct cert {
    const char *dir, *cluster, *hosts;
    uint32_t days;
    char ca[PATH_BYTES], ca_key[PATH_BYTES], certificate[PATH_BYTES], key[PATH_BYTES];
    char list[PATH_BYTES];
    char errmsg[TLS_ERRMSG_BYTES];
};

static void path(const struct cert *c, char to[PATH_BYTES], const char *name, const char *end)
{
    if (strcmp(c->dir, ".") == 0)
        snprintf(to, PATH_BYTES, "%s%s", name, end);
    else
        snprintf(to, PATH_BYTES, "%s/%s%s", c->dir, name, end);
}

static int failed(const struct cert *c)
{
    fprintf(stderr, "troupe cert: %s\n", c->errmsg);
    return EXIT_ANSWERED;
}

static struct tls_mint mint_of(const struct cert *c, uint32_t days)
{
    return (struct tls_mint){.out = {c->certificate, c->key},
                             .from_s = -CLOCKS_DIFFER_S,
                             .to_s = (int64_t)(c->days == 0 ? days : c->days) * DAY_S};
}

static int make_ca(struct cert *c)
{
    const char *cluster = c->cluster == NULL ? "troupe" : c->cluster;
    struct tls_mint mint = mint_of(c, DAYS_OF_CA);
    if (tls_mint_ca(&mint, cluster, c->errmsg) != 0)
        return failed(c);
    printf("%s and %s: the CA of the cluster %s. Anyone with this key can join the cluster: do not "
           "copy it to the nodes\n",
           c->certificate, c->key, cluster);
    return EXIT_OK;
}

/* Splits a list at its commas, in place. */
static bool split_hosts(char *text, const char *hosts[HOSTS_MAX + 1])
{
    size_t n = 0;
    char *save;
    for (char *p = strtok_r(text, ",", &save); p != NULL; p = strtok_r(NULL, ",", &save)) {
        if (n == HOSTS_MAX)
            return false;
        hosts[n++] = p;
    }
    hosts[n] = NULL;
    return true;
}

static int make_certificate(struct cert *c, enum tls_role role, const char *name)
{
    char text[PATH_BYTES], uri[TLS_URI_BYTES];
    const char *hosts[HOSTS_MAX + 1];
    struct tls_identity who = {.role = role};
    struct tls_pair ca = {c->ca, c->ca_key};
    struct tls_mint mint = mint_of(c, DAYS_DEFAULT);
    snprintf(who.name, sizeof who.name, "%s", name);
    snprintf(text, sizeof text, "%s", c->hosts == NULL ? "" : c->hosts);
    if (!split_hosts(text, hosts))
        return usage_error("cert", "more than %d hosts", HOSTS_MAX);
    if (c->cluster != NULL)
        snprintf(who.cluster, sizeof who.cluster, "%s", c->cluster);
    else if (tls_mint_cluster(c->ca, who.cluster, c->errmsg) != 0)
        return failed(c);
    if (tls_mint_certificate(&mint, &ca, &who, hosts, c->errmsg) != 0)
        return failed(c);
    tls_identity_format(&who, uri);
    printf("%s and %s: %s\n", c->certificate, c->key, uri);
    return EXIT_OK;
}

static int revoke(struct cert *c)
{
    struct tls_pair ca = {c->ca, c->ca_key};
    if (tls_mint_revoke(&ca, c->certificate, c->list, c->errmsg) != 0)
        return failed(c);
    printf(
        "%s is revoked in %s: copy the list to each node, next to ca.pem or to the tls-crl path\n",
        c->certificate, c->list);
    return EXIT_OK;
}

static int run(struct cert *c, const char *what, const char *name)
{
    bool is_ca = strcmp(what, "ca") == 0, is_node = strcmp(what, "node") == 0;
    bool is_client = strcmp(what, "client") == 0, revokes = strcmp(what, "revoke") == 0;
    if (!is_ca && !is_node && !is_client && !revokes)
        return usage_error("cert", "unknown action \"%s\": expected ca, node, client or revoke",
                           what);
    if (is_ca != (name == NULL))
        return usage_error(
            "cert", is_ca ? "ca takes no NAME" : "a name is required: troupe cert %s NAME", what);
    name = is_ca ? "ca" : name;
    if (!tls_name_is_valid(name) || (c->cluster != NULL && !tls_name_is_valid(c->cluster)))
        return usage_error("cert", "a name must have 1 to 63 letters, digits, '.', '_' or '-', and "
                                   "cannot start with '.' or '-'");
    if (!is_ca && strcmp(name, "ca") == 0)
        return usage_error("cert", "the name \"ca\" is reserved for the CA's files: choose another "
                                   "name, or another --dir");
    path(c, c->ca, "ca", ".pem");
    path(c, c->ca_key, "ca", ".key");
    path(c, c->certificate, name, ".pem");
    path(c, c->key, name, ".key");
    path(c, c->list, "crl", ".pem");
    if (is_ca)
        return make_ca(c);
    return revokes ? revoke(c) : make_certificate(c, is_node ? TLS_NODE : TLS_USER, name);
}

int command_cert(int argc, char **argv)
{
    char *arguments[2];
    int n;
    struct cert c = {.dir = "."};
    const struct option options[] = {
        TEXT_OPTION("dir", &c.dir, "DIR", "certificate directory (default: the current directory)"),
        TEXT_OPTION("cluster", &c.cluster, "NAME",
                    "the nodes' cluster setting (default: troupe for a new CA,\n"
                    "otherwise the CA's cluster)"),
        TEXT_OPTION("host", &c.hosts, "HOST,...",
                    "host names and addresses of the node, for clients that\n"
                    "verify them (libtroupe does not)"),
        NUMBER_OPTION("days", &c.days, 1, DAYS_MAX, "N",
                      "validity period (default: 365, or 3650 for a CA)"),
        {0},
    };
    const struct usage usage = USAGE("cert", "ca|node|client|revoke [NAME]", 1, 2, NULL, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    return rc != OPTIONS_GO_ON ? rc : run(&c, arguments[0], n > 1 ? arguments[1] : NULL);
}
