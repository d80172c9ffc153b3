/* See auth.h. The rules in force are counted by the sessions that use them, so that they can be
 * replaced while others decide by them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/acl/default.h"
#include "node/shell/auth/auth_impl.h"
#include "node/shell/config/development.h"
#include "troupe/error.h"

static void free_rules(struct auth_rules *rules)
{
    if (rules == NULL)
        return;
    acl_close(rules->acl);
    free(rules->text);
    free(rules);
}

void auth__unref(struct auth *g, struct auth_rules *rules)
{
    pthread_mutex_lock(&g->lock);
    bool last = rules != NULL && --rules->refs == 0;
    pthread_mutex_unlock(&g->lock);
    if (last)
        free_rules(rules);
}

void auth__ref(struct auth *g, struct auth_session *s)
{
    pthread_mutex_lock(&g->lock);
    s->rules = g->rules;
    s->rules->refs++;
    s->version = atomic_load(&g->version);
    pthread_mutex_unlock(&g->lock);
}

static void put_in_force(struct auth *g, struct auth_rules *rules)
{
    rules->refs = 1;
    pthread_mutex_lock(&g->lock);
    struct auth_rules *old = g->rules;
    g->rules = rules;
    atomic_fetch_add(&g->version, 1);
    pthread_mutex_unlock(&g->lock);
    auth__unref(g, old);
}

/* A file is empty for a moment while some programs write it, and for good when the disk is full. */
static bool would_lock_out(const struct auth *g, const struct acl *acl)
{
    const struct auth_rules *old = g->rules;
    return old != NULL && !acl_is_empty(old->acl) && acl_is_empty(acl);
}

static int check_public(const struct auth *g, const struct acl *acl, char errmsg[AUTH_ERRMSG_BYTES])
{
    struct acl_standing has = acl_standing(acl, ACL_ANYBODY, ACL_HIMSELF, troupe_bytes(NULL, 0));
    if (!g->is_public || acl_is_anonymous_end_user(acl, &has, true))
        return 0;
    snprintf(errmsg, AUTH_ERRMSG_BYTES,
             "%.200s: " ACL_ANYBODY " has a privileged role, such as operate or observe, which "
             "every visitor would get with http-tls = proxy. Bind it to a token instead (troupe "
             "token create)",
             g->path);
    return TROUPE_EINVAL;
}

static bool has_file(const struct auth *g)
{
    return strcmp(g->path, ACL_DEFAULT) != 0;
}

static int take_file(struct auth *g, const char *text, char errmsg[AUTH_ERRMSG_BYTES])
{
    char why[ACL_ERRMSG_BYTES], warnings[AUTH_ERRMSG_BYTES];
    struct auth_rules *rules = calloc(1, sizeof *rules);
    if (rules != NULL)
        *rules = (struct auth_rules){.text = strdup(text), .catalog = catalog_current(g->kinds)};
    int rc = rules == NULL || rules->text == NULL ? TROUPE_ENOMEM
             : has_file(g)        ? acl_open(&rules->acl, troupe_bytes_of(text), why)
             : g->secret_operates ? acl_open_default(&rules->acl, geteuid(), why)
                                  : acl_open_default_without_secret(&rules->acl, geteuid(), why);
    if (rc == 0 && would_lock_out(g, rules->acl)) {
        snprintf(why, sizeof why, "the file has no rules; to deny all access, write: deny * * *");
        rc = TROUPE_EINVAL;
    }
    bool has_roles_claim = g->policy.roles_claim != NULL && g->policy.roles_claim[0] != '\0';
    if (rc == 0 && (has_roles_claim || development_is_on()))
        acl_expect_claims(rules->acl);
    if (rc == 0 && g->accepts_jwts)
        acl_expect_logins(rules->acl);
    if (rc == 0 && g->secret_operates)
        acl_let_secret_operate(rules->acl);
    if (rc == 0)
        rc = auth_compile(rules->acl, rules->catalog, warnings);
    if (rc != 0) {
        snprintf(errmsg, AUTH_ERRMSG_BYTES, "%.200s: %s", g->path,
                 rc == TROUPE_ENOMEM ? "out of memory" : why);
        free_rules(rules);
        return rc;
    }
    if (check_public(g, rules->acl, errmsg) != 0) {
        free_rules(rules);
        return TROUPE_EINVAL;
    }
    memcpy(g->warnings, warnings, sizeof warnings);
    put_in_force(g, rules);
    return 0;
}

const char *auth_lint(const struct auth *g)
{
    return g->warnings;
}

unsigned auth_version(const struct auth *g)
{
    return atomic_load(&g->version);
}

void auth_count(const struct auth *g, uint64_t *refused, uint64_t *checked)
{
    *refused = atomic_load(&g->refused_n);
    *checked = atomic_load(&g->checked_n);
}

int auth_reload(struct auth *g, bool *changed, char errmsg[AUTH_ERRMSG_BYTES])
{
    bool other;
    int rc = 0;
    *changed = false;
    /* The rules in force follow the kinds even if the file has become invalid. */
    if (g->rules != NULL && g->rules->catalog != catalog_current(g->kinds))
        rc = take_file(g, g->rules->text, errmsg);
    if (!has_file(g))
        return g->rules == NULL ? take_file(g, "", errmsg) : rc;
    if (rc == 0)
        rc = auth_text_read(&g->text, g->path, ACL_FILE_BYTES_MAX, &other, errmsg);
    if (rc != 0 || !other)
        return rc;
    rc = take_file(g, (const char *)g->text.bytes.data, errmsg);
    *changed = rc == 0;
    if (rc != 0)
        auth_text_forget(&g->text); /* so that it is complained of as long as it is bad */
    return rc;
}

int auth_open(struct auth **auth, const char *path, bool secret_operates,
              const struct auth_signed *tokens, const struct catalog_slot *kinds,
              char errmsg[AUTH_ERRMSG_BYTES])
{
    bool changed;
    struct auth *g = calloc(1, sizeof *g);
    if (g == NULL) {
        snprintf(errmsg, AUTH_ERRMSG_BYTES, "out of memory");
        return TROUPE_ENOMEM;
    }
    g->path = path;
    g->kinds = kinds;
    g->secret_operates = secret_operates;
    pthread_mutex_init(&g->lock, NULL);
    g->accepts_jwts = tokens != NULL;
    if (tokens != NULL)
        g->policy = tokens->policy;
    int rc = auth_reload(g, &changed, errmsg);
    if (rc == 0 && tokens != NULL)
        rc = auth__open_keys(g, tokens, errmsg);
    if (rc == 0)
        *auth = g;
    else
        auth_close(g);
    return rc;
}

int auth_make_public(struct auth *g, char errmsg[AUTH_ERRMSG_BYTES])
{
    g->is_public = true;
    return check_public(g, g->rules->acl, errmsg);
}

void auth_close(struct auth *g)
{
    if (g == NULL)
        return;
    auth__unref(g, g->rules);
    auth__close_keys(g);
    auth__close_token_cache(g);
    auth_text_forget(&g->text);
    pthread_mutex_destroy(&g->lock);
    free(g);
}
