/* The keys that verify JWTs, from a file or from the identity provider.
 *
 * They are read again regularly, and when a token names an unknown key: some providers sign with a
 * new key as soon as they publish it. If reading fails, the old keys stay active. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/shell/auth/auth_impl.h"
#include "node/shell/auth/key_fetcher.h"
#include "node/shell/system/clock.h"
#include "troupe/error.h"

#define UNKNOWN_KEY_PAUSE_NS UINT64_C(250000000) /* between two readings that tokens cause */

struct key_set {
    struct jwt_keys *keys;
    unsigned refs; /* under auth.lock */
};

struct auth_keys {
    const char *path;            /* the setting jwt-keys */
    struct key_fetcher *fetcher; /* NULL: the keys are in a file */
    struct key_set *set;         /* under auth.lock; empty before the first download */
    pthread_mutex_t reading;     /* for what follows */
    struct auth_text text;
    uint64_t asked_ns; /* when a token last had the file read */
    struct auth_keys_news news;
};

static struct key_set *ref(struct auth *g)
{
    pthread_mutex_lock(&g->lock);
    struct key_set *set = g->keys->set;
    set->refs++;
    pthread_mutex_unlock(&g->lock);
    return set;
}

static void unref(struct auth *g, struct key_set *set)
{
    pthread_mutex_lock(&g->lock);
    bool last = set != NULL && --set->refs == 0;
    pthread_mutex_unlock(&g->lock);
    if (!last)
        return;
    jwt_keys_close(set->keys);
    free(set);
}

/* ---- reading ---- */

static int install(struct auth *g, struct troupe_bytes text, char errmsg[AUTH_ERRMSG_BYTES])
{
    struct auth_keys *k = g->keys;
    char why[JWT_ERRMSG_BYTES];
    struct key_set *set = calloc(1, sizeof *set);
    int rc = set == NULL ? TROUPE_ENOMEM : jwt_keys_open(&set->keys, text, why);
    if (rc != 0) {
        snprintf(errmsg, AUTH_ERRMSG_BYTES, "%.180s: %s", k->path,
                 rc == TROUPE_ENOMEM ? "out of memory" : why);
        free(set);
        auth_text_forget(&k->text); /* so that it is complained of as long as it is bad */
        return rc;
    }
    const char *doubt = jwt_keys_lint(set->keys, 0);
    snprintf(k->news.left_out, sizeof k->news.left_out, "%s", doubt == NULL ? "" : doubt);
    k->news.keys_n = jwt_keys_count(set->keys);
    k->news.changed = true;
    set->refs = 1;
    pthread_mutex_lock(&g->lock);
    struct key_set *old = k->set;
    k->set = set;
    atomic_fetch_add(&g->version, 1);
    pthread_mutex_unlock(&g->lock);
    unref(g, old);
    return 0;
}

/* Under `reading`. */
static int read_file(struct auth *g)
{
    struct auth_keys *k = g->keys;
    bool other;
    k->news.bad[0] = '\0';
    int rc = auth_text_read(&k->text, k->path, JWT_KEYS_FILE_BYTES_MAX, &other, k->news.bad);
    return rc != 0 || !other ? rc : install(g, k->text.bytes, k->news.bad);
}

static bool on_fetched(void *data, char *text, const char *why)
{
    struct auth *g = data;
    struct auth_keys *k = g->keys;
    pthread_mutex_lock(&k->reading);
    k->news.pending = false;
    snprintf(k->news.bad, sizeof k->news.bad, "%s", why);
    bool is_valid = text != NULL && (!auth_text_replace(&k->text, text) ||
                                     install(g, k->text.bytes, k->news.bad) == 0);
    if (k->news.keys_n > 0)
        atomic_store(&g->awaits_keys, false);
    pthread_mutex_unlock(&k->reading);
    return is_valid;
}

/* Starts without keys, so that an outage of the provider cannot keep the node from starting. Only
 * /readyz waits for them. */
static int open_remote(struct auth *g, const struct auth_signed *tokens,
                       char errmsg[AUTH_ERRMSG_BYTES])
{
    struct auth_keys *k = g->keys;
    const struct jwt_source source = {tokens->keys, tokens->policy.issuers, tokens->ca};
    int rc = install(g, troupe_bytes_of("[]"), errmsg);
    k->news = (struct auth_keys_news){.pending = true};
    atomic_store(&g->awaits_keys, true);
    return rc != 0 ? rc : key_fetcher_open(&k->fetcher, &source, g, on_fetched, errmsg);
}

int auth__open_keys(struct auth *g, const struct auth_signed *tokens,
                    char errmsg[AUTH_ERRMSG_BYTES])
{
    struct auth_keys *k = g->keys = calloc(1, sizeof *k);
    if (k == NULL) {
        snprintf(errmsg, AUTH_ERRMSG_BYTES, "out of memory");
        return TROUPE_ENOMEM;
    }
    k->path = tokens->keys;
    pthread_mutex_init(&k->reading, NULL);
    if (jwt_source_is_remote(tokens->keys))
        return open_remote(g, tokens, errmsg);
    int rc = read_file(g);
    if (rc != 0)
        snprintf(errmsg, AUTH_ERRMSG_BYTES, "jwt-keys: %.500s", k->news.bad);
    k->news.changed = false;
    return rc;
}

void auth__close_keys(struct auth *g)
{
    if (g->keys == NULL)
        return;
    key_fetcher_close(g->keys->fetcher);
    unref(g, g->keys->set);
    auth_text_forget(&g->keys->text);
    pthread_mutex_destroy(&g->keys->reading);
    free(g->keys);
}

void auth_reload_keys(struct auth *g, struct auth_keys_news *news)
{
    struct auth_keys *k = g->keys;
    pthread_mutex_lock(&k->reading);
    if (k->fetcher == NULL)
        (void)read_file(g);
    *news = k->news;
    k->news.changed = false;
    pthread_mutex_unlock(&k->reading);
}

bool auth_awaits_keys(const struct auth *g)
{
    return atomic_load(&g->awaits_keys);
}

void auth_download_keys(struct auth *g)
{
    if (g->keys->fetcher != NULL)
        key_fetcher_request(g->keys->fetcher);
}

/* ---- tokens ---- */

static void read_for_unknown_key(struct auth *g)
{
    struct auth_keys *k = g->keys;
    pthread_mutex_lock(&k->reading);
    uint64_t now_ns = clock_now().mono_ns;
    if (k->asked_ns == 0 || now_ns - k->asked_ns >= UNKNOWN_KEY_PAUSE_NS) {
        k->asked_ns = now_ns;
        (void)read_file(g);
    }
    pthread_mutex_unlock(&k->reading);
}

static int check(struct auth *g, struct troupe_bytes token, struct jwt_identity *who,
                 char refusal[JWT_ERRMSG_BYTES])
{
    struct key_set *set = ref(g);
    int rc = jwt_check(set->keys, &g->policy, token, (int64_t)clock_now().wall_ms, who, refusal);
    unref(g, set);
    atomic_fetch_add(&g->checked_n, 1);
    return rc;
}

int auth__verify_jwt(struct auth *g, struct troupe_bytes token, struct jwt_identity *who,
                     char refusal[JWT_ERRMSG_BYTES])
{
    unsigned version = atomic_load(&g->version);
    int rc = check(g, token, who, refusal);
    if (rc == TROUPE_EREJECTED) /* the provider may have replaced the key and kept its ID */
        auth_download_keys(g);
    if (rc != TROUPE_ENOTFOUND)
        return rc;
    if (g->keys->fetcher == NULL) {
        read_for_unknown_key(g);
    } else if (key_fetcher_await(g->keys->fetcher, token)) {
        snprintf(refusal, JWT_ERRMSG_BYTES,
                 "the node has not downloaded the token's key from the identity provider yet: try "
                 "again. If this lasts, see `troupe status`");
        rc = TROUPE_EUNAVAILABLE;
    }
    return version == atomic_load(&g->version) ? rc : check(g, token, who, refusal);
}
