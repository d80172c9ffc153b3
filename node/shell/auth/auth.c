/* See auth.h. The rules in force are counted by the sessions that use them, so that they can be
 * replaced while others decide by them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/shell/auth/auth_impl.h"
#include "troupe/error.h"

void guard__unref(struct guard *g, struct guard_rules *rules)
{
    pthread_mutex_lock(&g->lock);
    bool last = rules != NULL && --rules->refs == 0;
    pthread_mutex_unlock(&g->lock);
    if (!last)
        return;
    acl_close(rules->acl);
    free(rules);
}

void guard__ref(struct guard *g, struct guard_session *s)
{
    pthread_mutex_lock(&g->lock);
    s->rules = g->rules;
    s->rules->refs++;
    s->version = atomic_load(&g->version);
    pthread_mutex_unlock(&g->lock);
}

static void put_in_force(struct guard *g, struct guard_rules *rules)
{
    rules->refs = 1;
    pthread_mutex_lock(&g->lock);
    struct guard_rules *old = g->rules;
    g->rules = rules;
    atomic_fetch_add(&g->version, 1);
    pthread_mutex_unlock(&g->lock);
    guard__unref(g, old);
}

/* A file is empty for a moment while some programs write it, and for good when the disk is full. */
static bool would_lock_out(const struct guard *g, const struct acl *acl)
{
    const struct guard_rules *old = g->rules;
    return old != NULL && !acl_is_empty(old->acl) && acl_is_empty(acl);
}

static int take_file(struct guard *g, char errmsg[GUARD_ERRMSG_BYTES])
{
    char why[ACL_ERRMSG_BYTES], doubts[GUARD_ERRMSG_BYTES];
    struct guard_rules *rules = calloc(1, sizeof *rules);
    int rc = rules == NULL ? TROUPE_ENOMEM : acl_open(&rules->acl, g->text.bytes, why);
    if (rc == 0 && would_lock_out(g, rules->acl)) {
        snprintf(why, sizeof why,
                 "there is no rule in it; if nobody is to do anything any more, "
                 "write: deny * * *");
        rc = TROUPE_EINVAL;
    }
    if (rc == 0 && g->policy.roles_claim != NULL && g->policy.roles_claim[0] != '\0')
        acl_expect_claims(rules->acl);
    if (rc == 0)
        rc = guard_compile(rules->acl, g->kinds, doubts);
    if (rc != 0) {
        snprintf(errmsg, GUARD_ERRMSG_BYTES, "%.200s: %s", g->path,
                 rc == TROUPE_ENOMEM ? "out of memory" : why);
        if (rules != NULL)
            acl_close(rules->acl);
        free(rules);
        return rc;
    }
    memcpy(g->doubts, doubts, sizeof doubts);
    put_in_force(g, rules);
    return 0;
}

const char *guard_doubts(const struct guard *g)
{
    return g->doubts;
}

unsigned guard_version(const struct guard *g)
{
    return atomic_load(&g->version);
}

void guard_count(const struct guard *g, uint64_t *refused, uint64_t *checked)
{
    *refused = atomic_load(&g->refused_n);
    *checked = atomic_load(&g->checked_n);
}

int guard_reload(struct guard *g, bool *changed, char errmsg[GUARD_ERRMSG_BYTES])
{
    bool other;
    *changed = false;
    int rc = guard_text_read(&g->text, g->path, ACL_FILE_BYTES_MAX, &other, errmsg);
    if (rc != 0 || !other)
        return rc;
    rc = take_file(g, errmsg);
    *changed = rc == 0;
    if (rc != 0)
        guard_text_forget(&g->text); /* so that it is complained of as long as it is bad */
    return rc;
}

int guard_open(struct guard **guard, const char *path, const struct guard_signed *tokens,
               const struct kinds *kinds, char errmsg[GUARD_ERRMSG_BYTES])
{
    bool changed;
    struct guard *g = calloc(1, sizeof *g);
    if (g == NULL) {
        snprintf(errmsg, GUARD_ERRMSG_BYTES, "out of memory");
        return TROUPE_ENOMEM;
    }
    g->path = path;
    g->kinds = kinds;
    pthread_mutex_init(&g->lock, NULL);
    if (tokens != NULL)
        g->policy = tokens->policy;
    int rc = guard_reload(g, &changed, errmsg);
    if (rc == 0 && tokens != NULL)
        rc = guard__open_keys(g, tokens->keys, errmsg);
    if (rc == 0)
        *guard = g;
    else
        guard_close(g);
    return rc;
}

void guard_close(struct guard *g)
{
    if (g == NULL)
        return;
    guard__unref(g, g->rules);
    guard__close_keys(g);
    auth__close_token_cache(g);
    guard_text_forget(&g->text);
    pthread_mutex_destroy(&g->lock);
    free(g);
}
