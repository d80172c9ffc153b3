/* See context.h. Here: which keys are in force. */
#include "common/tls/context.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/tls/keys.h"
#include "troupe/error.h"

enum { FILES = 5, FILE_CRL = 3, PATH_BYTES = 1024 };

/* By which a file is known to be another one. */
struct look {
    dev_t device;
    ino_t inode;
    off_t size;
    struct timespec changed;
};

struct tls_context {
    struct tls_options options; /* its texts are these copies */
    char paths[FILES][PATH_BYTES];
    char cluster[TLS_NAME_BYTES], node[TLS_NAME_BYTES];
    struct look looks[FILES]; /* of the files in force */
    pthread_mutex_t mu;       /* for keys */
    struct tls_keys *keys;
};

static const char *copy(char *to, size_t bytes, const char *from)
{
    snprintf(to, bytes, "%s", from == NULL ? "" : from);
    return to;
}

static void copy_options(struct tls_context *c, const struct tls_options *o)
{
    c->options = *o;
    c->options.certificate = copy(c->paths[0], PATH_BYTES, o->certificate);
    c->options.key = copy(c->paths[1], PATH_BYTES, o->key);
    c->options.ca = copy(c->paths[2], PATH_BYTES, o->ca);
    c->options.crl = copy(c->paths[FILE_CRL], PATH_BYTES, o->crl);
    c->options.secret = copy(c->paths[4], PATH_BYTES, o->secret);
    c->options.cluster = copy(c->cluster, sizeof c->cluster, o->cluster);
    c->options.node = copy(c->node, sizeof c->node, o->node);
}

static void look_at(const struct tls_context *c, struct look looks[FILES])
{
    struct stat st;
    memset(looks, 0, FILES * sizeof *looks);
    for (int i = 0; i < FILES; i++) {
        if (c->paths[i][0] == '\0' || stat(c->paths[i], &st) != 0)
            continue;
        looks[i].device = st.st_dev;
        looks[i].inode = st.st_ino;
        looks[i].size = st.st_size;
        looks[i].changed = st.st_mtim;
    }
}

/* Refuses keys that would lock out everyone who trusts only the node's CA. A certificate from
 * another CA is valid as such, since the CA file verifies the other side; so only the change from a
 * verified certificate to an unverified one is an error. */
static int check_successor(const struct tls_context *c, const struct tls_keys *keys,
                           char errmsg[TLS_ERRMSG_BYTES])
{
    if (c->node[0] == '\0' || c->keys == NULL || c->keys->unverified != NULL ||
        keys->unverified == NULL)
        return 0;
    return tls__fail(errmsg,
                     "%.140s: tls-ca (%.140s) does not verify the certificate (%.60s), so new "
                     "connections would fail. Add its CA to tls-ca on all machines first, or "
                     "restart the node if this is intended",
                     c->options.certificate, c->options.ca, keys->unverified);
}

static int load(struct tls_context *c, const struct look looks[FILES], struct tls_keys **keys,
                char errmsg[TLS_ERRMSG_BYTES])
{
    struct tls_options options = c->options;
    bool absent = looks[FILE_CRL].inode == 0;
    if (options.crl_may_come && absent)
        options.crl = NULL;
    int rc = tls_keys_load(keys, &options, errmsg);
    if (rc == 0 && (rc = check_successor(c, *keys, errmsg)) != 0)
        tls_keys_unref(*keys);
    if (rc == 0 && !absent)
        c->options.crl_may_come = false;
    return rc;
}

int tls_context_open(struct tls_context **context, const struct tls_options *options,
                     char errmsg[TLS_ERRMSG_BYTES])
{
    struct tls_context *c = calloc(1, sizeof *c);
    if (c == NULL) {
        snprintf(errmsg, TLS_ERRMSG_BYTES, "out of memory for TLS");
        return TROUPE_ENOMEM;
    }
    copy_options(c, options);
    look_at(c, c->looks); /* before reading: what changes meanwhile is seen the next time */
    int rc = load(c, c->looks, &c->keys, errmsg);
    if (rc != 0) {
        free(c);
        return rc;
    }
    pthread_mutex_init(&c->mu, NULL);
    *context = c;
    return 0;
}

void tls_context_close(struct tls_context *c)
{
    if (c == NULL)
        return;
    tls_keys_unref(c->keys);
    pthread_mutex_destroy(&c->mu);
    free(c);
}

enum tls_policy tls_context_policy(const struct tls_context *c)
{
    return c->options.policy;
}

struct tls_keys *tls_context_keys(struct tls_context *c)
{
    pthread_mutex_lock(&c->mu);
    struct tls_keys *keys = c->keys;
    tls_keys_ref(keys);
    pthread_mutex_unlock(&c->mu);
    return keys;
}

int tls_context_reload(struct tls_context *c, bool force, bool *changed,
                       char errmsg[TLS_ERRMSG_BYTES])
{
    struct look looks[FILES];
    struct tls_keys *keys;
    *changed = false;
    look_at(c, looks);
    if (!force && memcmp(looks, c->looks, sizeof looks) == 0)
        return 0;
    int rc = load(c, looks, &keys, errmsg);
    if (rc != 0)
        return rc;
    memcpy(c->looks, looks, sizeof looks);
    pthread_mutex_lock(&c->mu);
    struct tls_keys *former = c->keys;
    c->keys = keys;
    pthread_mutex_unlock(&c->mu);
    tls_keys_unref(former);
    *changed = true;
    return 0;
}

int64_t tls_context_expires(struct tls_context *c, const char **file)
{
    struct tls_keys *keys = tls_context_keys(c);
    bool ca_first = keys->ca_ends_s < keys->certificate_ends_s;
    int64_t ends_s = ca_first ? keys->ca_ends_s : keys->certificate_ends_s;
    *file = ca_first ? c->options.ca : c->options.certificate;
    tls_keys_unref(keys);
    return ends_s;
}
