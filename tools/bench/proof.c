/* See proof.h. */
#include "tools/bench/proof.h"

#include <stdio.h>

#include "common/tls/mint.h"
#include "tools/bench/bench.h"

enum { DAY_S = 86400 };

static int make(const struct proof *p, enum tls_role role, const char *name, const char *to,
                const char *key, char errmsg[TLS_ERRMSG_BYTES])
{
    struct tls_identity who = {.role = role, .cluster = "bench"};
    struct tls_pair ca = {p->ca, p->ca_key};
    struct tls_mint mint = {.out = {to, key}, .to_s = DAY_S};
    snprintf(who.name, sizeof who.name, "%s", name);
    return tls_mint_certificate(&mint, &ca, &who, NULL, errmsg);
}

int proof_make(struct bench *b, struct proof *p, const char *node)
{
    char errmsg[TLS_ERRMSG_BYTES];
    const char *dir = b->sandbox.dir;
    snprintf(p->ca, sizeof p->ca, "%s/%s-ca.pem", dir, node);
    snprintf(p->ca_key, sizeof p->ca_key, "%s/%s-ca.key", dir, node);
    snprintf(p->node, sizeof p->node, "%s/%s.pem", dir, node);
    snprintf(p->node_key, sizeof p->node_key, "%s/%s.key", dir, node);
    snprintf(p->client, sizeof p->client, "%s/%s-client.pem", dir, node);
    snprintf(p->client_key, sizeof p->client_key, "%s/%s-client.key", dir, node);
    struct tls_mint mint = {.out = {p->ca, p->ca_key}, .to_s = DAY_S};
    if (tls_mint_ca(&mint, "bench", errmsg) != 0 ||
        make(p, TLS_NODE, node, p->node, p->node_key, errmsg) != 0 ||
        make(p, TLS_USER, "bench", p->client, p->client_key, errmsg) != 0)
        return bench_fail(b, "%s", errmsg);
    p->tls =
        (struct troupe_client_tls){.ca = p->ca, .certificate = p->client, .key = p->client_key};
    return 0;
}
