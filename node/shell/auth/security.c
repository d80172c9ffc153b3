/* See security.h. */
#include "node/shell/auth/security.h"
#include "common/base/name.h"
#include "node/shell/config/development.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/jwt/download.h"
#include "node/shell/log/log.h"
#include "node/shell/system/clock.h"

#define HOUR_NS (UINT64_C(3600) * 1000000000)

enum { DAY_S = 86400, NOTICE_BYTES_MAX = 300 /* of one of them */ };

void security_name_caller(const struct tls_identity *peer, char name[ACL_CALLER_BYTES])
{
    if (peer->role == TLS_USER || peer->role == TLS_NODE)
        snprintf(name, ACL_CALLER_BYTES, "%s%s", peer->role == TLS_NODE ? "node:" : "", peer->name);
    else
        snprintf(name, ACL_CALLER_BYTES, "%s", peer->role == TLS_MEMBER ? ACL_SECRET : ACL_ANYBODY);
}

static enum tls_policy policy_of(const struct config *c)
{
    return strcmp(c->tls, "off") == 0      ? TLS_OFF
           : strcmp(c->tls, "accept") == 0 ? TLS_ACCEPT
                                           : TLS_REQUIRE;
}

static enum audit_level level_of(const struct config *c)
{
    return strcmp(c->audit, "none") == 0      ? AUDIT_NONE
           : strcmp(c->audit, "operate") == 0 ? AUDIT_OPERATE
                                              : AUDIT_WRITE;
}

static int open_auth(struct security *s, const struct catalog_slot *kinds,
                     char errmsg[TLS_ERRMSG_BYTES])
{
    const struct config *c = s->config;
    const struct auth_signed tokens = {.keys = c->jwt_keys,
                                       .policy = {.issuers = c->jwt_issuer,
                                                  .audiences = c->jwt_audience,
                                                  .name_claim = c->jwt_name_claim,
                                                  .roles_claim = c->jwt_roles_claim,
                                                  .claims = c->jwt_claims,
                                                  .audience_claim = c->jwt_audience_claim,
                                                  .required = c->jwt_require,
                                                  .trusts_email = c->jwt_trust_email},
                                       .ca = c->jwt_ca};
    s->kinds = kinds;
    int rc = auth_open(&s->auth, c->acl, strcmp(c->secret_role, "operate") == 0,
                       c->jwt_keys[0] != '\0' ? &tokens : NULL, kinds, errmsg);
    bool is_public = config_is_behind_proxy(c) && c->http_listen[0] != '\0';
    return rc == 0 && is_public ? auth_make_public(s->auth, errmsg) : rc;
}

static uint64_t now_ms(void)
{
    return clock_now().mono_ns / 1000000;
}

static int open_user_limits(struct security *s, atomic_ullong *refused,
                            char errmsg[TLS_ERRMSG_BYTES])
{
    s->shares = shares_open(&(struct shares_options){
        .calls_max = (uint32_t)s->config->user_calls_max,
        .connections_max = (uint32_t)s->config->user_connections_max,
        .unlimited = s->config->user_unlimited,
        .refused = refused,
        .now_ms = now_ms,
    });
    if (s->auth != NULL)
        s->denials = denials_open(now_ms);
    if (s->shares != NULL && (s->auth == NULL || s->denials != NULL))
        return 0;
    snprintf(errmsg, TLS_ERRMSG_BYTES, "out of memory");
    return TROUPE_ENOMEM;
}

int security_open_tls(struct tls_context **tls, const struct config *c,
                      char errmsg[TLS_ERRMSG_BYTES])
{
    char list[CONFIG_TEXT_BYTES + 8];
    const char *slash = strrchr(c->tls_ca, '/');
    snprintf(list, sizeof list, "%.*scrl.pem", slash == NULL ? 0 : (int)(slash + 1 - c->tls_ca),
             c->tls_ca);
    bool beside_ca = c->tls_crl[0] == '\0' && c->tls_ca[0] != '\0';
    struct tls_options options = {
        .policy = policy_of(c),
        .cluster = c->cluster,
        .node = c->name,
        .certificate = c->tls_cert,
        .key = c->tls_key,
        .ca = c->tls_ca,
        .crl = beside_ca ? list : c->tls_crl,
        .crl_may_come = beside_ca,
        .secret = c->secret_file,
        .anonymous = c->tls_anonymous,
    };
    *tls = NULL;
    return options.policy == TLS_OFF ? 0 : tls_context_open(tls, &options, errmsg);
}

int security_open(struct security *s, const struct config *c, const struct catalog_slot *kinds,
                  atomic_ullong *beyond_share, char errmsg[TLS_ERRMSG_BYTES])
{
    *s = (struct security){.config = c, .days_told = INT64_MAX};
    int rc = security_open_tls(&s->tls, c, errmsg);
    if (rc == 0 && c->acl[0] != '\0')
        rc = open_auth(s, kinds, errmsg);
    if (rc == 0 && c->audit_file[0] != '\0')
        rc = audit_open(&s->audit, c->audit_file, level_of(c), kinds, errmsg);
    return rc == 0 ? open_user_limits(s, beyond_share, errmsg) : rc;
}

void security_close(struct security *s)
{
    tls_context_close(s->tls);
    auth_close(s->auth);
    s->tls = NULL;
    s->auth = NULL;
    audit_close(s->audit);
    s->audit = NULL;
    denials_close(s->denials);
    s->denials = NULL;
    shares_close(s->shares);
    s->shares = NULL;
}

uint64_t security_ends_s(const struct security *s)
{
    const char *file;
    int64_t ends_s = s->tls == NULL ? INT64_MAX : tls_context_expires(s->tls, &file);
    return ends_s == INT64_MAX ? 0 : ends_s < 1 ? 1 : (uint64_t)ends_s;
}

/* ---- what there is to say ---- */

static void add(char notice[RUNTIME_SECURITY_BYTES], const char *text)
{
    size_t len = strlen(notice);
    if (len > 0)
        len += (size_t)snprintf(notice + len, RUNTIME_SECURITY_BYTES - len, "; ");
    if (len < RUNTIME_SECURITY_BYTES)
        snprintf(notice + len, RUNTIME_SECURITY_BYTES - len, "%.*s", NOTICE_BYTES_MAX, text);
}

static void reject(struct security *s, const char *what, const char *why)
{
    char text[NOTICE_BYTES_MAX];
    if (why[0] == '\0')
        return;
    snprintf(text, sizeof text, "%s: %.250s", what, why);
    add(s->rejected, text);
}

/* Strangers can come in. */
static void look_at_doors(struct security *s, char notice[RUNTIME_SECURITY_BYTES])
{
    uint64_t now_ns = clock_now().mono_ns;
    const char *open = config_open_address(s->config);
    if (open == NULL || policy_of(s->config) == TLS_REQUIRE)
        return;
    const char *why = s->tls == NULL ? "other machines can reach it without TLS: insecure = on"
                                     : "other machines can reach it without TLS: tls = accept";
    add(notice, why);
    if (s->warned_ns != 0 && now_ns - s->warned_ns < HOUR_NS)
        return;
    s->warned_ns = now_ns;
    log_line(LOG_LEVEL_WARN, "INSECURE: anyone who can reach this node has full access", "why", why,
             "setting", open, NULL);
}

static void look_at_files(struct security *s, bool asked, char notice[RUNTIME_SECURITY_BYTES])
{
    bool changed;
    char errmsg[TLS_ERRMSG_BYTES] = "";
    if (tls_context_reload(s->tls, asked, &changed, errmsg) != 0 &&
        (asked || strcmp(errmsg, s->bad) != 0))
        log_line(LOG_LEVEL_ERROR,
                 "cannot reload certificates or secrets; keeping the previous ones", "why", errmsg,
                 NULL);
    s->changed |= changed;
    if (changed)
        log_line(LOG_LEVEL_INFO, "reloaded certificates and secrets", NULL);
    memcpy(s->bad, errmsg, sizeof s->bad);
    reject(s, "certificates and secrets", errmsg);
    if (errmsg[0] != '\0')
        add(notice, errmsg);
}

/* They are in force all the same. */
static void look_at_warnings(struct security *s, char notice[RUNTIME_SECURITY_BYTES])
{
    char text[AUTH_ERRMSG_BYTES + 16];
    const char *warnings = auth_lint(s->auth);
    if (warnings[0] != '\0' && strcmp(warnings, s->warnings) != 0)
        log_line(LOG_LEVEL_WARN, "the ACL has lines that are probably mistakes", "why", warnings,
                 NULL);
    snprintf(s->warnings, sizeof s->warnings, "%s", warnings);
    snprintf(text, sizeof text, "the ACL, %s", warnings);
    if (warnings[0] != '\0')
        add(notice, text);
}

static void look_at_rules(struct security *s, bool asked, char notice[RUNTIME_SECURITY_BYTES])
{
    bool changed;
    char errmsg[AUTH_ERRMSG_BYTES] = "";
    if (auth_reload(s->auth, &changed, errmsg) != 0 && (asked || strcmp(errmsg, s->bad_rules) != 0))
        log_line(LOG_LEVEL_ERROR, "the ACL is invalid; keeping the previous one", "why", errmsg,
                 NULL);
    s->changed |= changed;
    if (changed)
        log_line(LOG_LEVEL_INFO, "reloaded the ACL", NULL);
    look_at_warnings(s, notice);
    memcpy(s->bad_rules, errmsg, sizeof s->bad_rules);
    reject(s, "ACL", errmsg);
    if (errmsg[0] != '\0')
        add(notice, errmsg);
}

void security_look_at_kinds(struct security *s)
{
    const struct config *c = s->config;
    if (s->auth == NULL || c->http_listen[0] == '\0' ||
        !(config_is_behind_proxy(c) || development_is_on()))
        return;
    const struct catalog *kinds = catalog_current(s->kinds);
    if (kinds == s->judged && auth_version(s->auth) == s->judged_version)
        return;
    s->judged = kinds;
    s->judged_version = auth_version(s->auth);
    uint64_t closed = 0;
    for (size_t i = 0; i < kinds->n; i++) {
        const char *why = auth_why_closed(s->auth, kinds->kinds[i]);
        if (why != NULL)
            closed += name_hash(troupe_bytes_of(kinds->kinds[i]->name), troupe_bytes_of(why));
    }
    for (size_t i = 0; closed != s->closed && i < kinds->n; i++) {
        const char *why = auth_why_closed(s->auth, kinds->kinds[i]);
        if (why != NULL)
            log_line(LOG_LEVEL_WARN, "browsers cannot reach a kind", "kind", kinds->kinds[i]->name,
                     "why", why, NULL);
    }
    s->closed = closed;
}

static bool has_keys(const struct security *s)
{
    return s->auth != NULL && s->config->jwt_keys[0] != '\0';
}

/* Returns 0, or the errno that says why the folder of the setting `web` cannot be served. */
static int check_web_folder(const struct config *c)
{
    struct stat about;
    if (c->web[0] == '\0' || c->http_listen[0] == '\0')
        return 0;
    if (stat(c->web, &about) != 0)
        return errno;
    if (!S_ISDIR(about.st_mode))
        return ENOTDIR;
    return access(c->web, X_OK) == 0 ? 0 : errno;
}

/* The node runs without the folder, which a deployment may create later. */
static void look_at_web_folder(struct security *s, char notice[RUNTIME_SECURITY_BYTES])
{
    char text[NOTICE_BYTES_MAX];
    const char *folder = s->config->web;
    int error = check_web_folder(s->config);
    if (error != 0 && error != s->web_error)
        log_line(LOG_LEVEL_WARN, "cannot read the web directory; pages are not served", "directory",
                 folder, "why", strerror(error), NULL);
    else if (error == 0 && s->web_error != 0)
        log_line(LOG_LEVEL_INFO, "the web directory is readable now", "directory", folder, NULL);
    s->web_error = error;
    if (error == 0)
        return;
    snprintf(text, sizeof text, "cannot read the web directory %.200s: %s", folder,
             strerror(error));
    add(notice, text);
}

bool security_has_news(struct security *s)
{
    struct auth_keys_news news;
    if (check_web_folder(s->config) != s->web_error)
        return true;
    if (!has_keys(s))
        return false;
    auth_reload_keys(s->auth, &news);
    s->keys_changed |= news.changed;
    return s->keys_changed || strcmp(news.bad, s->bad_keys) != 0;
}

/* Sets of login services have keys for other uses as a rule, so those that are left out are only
 * told beside the others. */
static void look_at_keys(struct security *s, bool asked, char notice[RUNTIME_SECURITY_BYTES])
{
    struct auth_keys_news news;
    char number[24], text[sizeof news.left_out + 80];
    if (asked)
        auth_download_keys(s->auth);
    auth_reload_keys(s->auth, &news);
    bool complains = news.bad[0] != '\0' && (asked || strcmp(news.bad, s->bad_keys) != 0);
    if (complains && jwt_source_is_remote(s->config->jwt_keys))
        log_line(LOG_LEVEL_ERROR, "cannot download the JWT keys; keeping the previous ones", "why",
                 news.bad, NULL);
    else if (complains)
        log_line(LOG_LEVEL_ERROR, "the JWT keys are invalid; keeping the previous ones", "why",
                 news.bad, NULL);
    memcpy(s->bad_keys, news.bad, sizeof s->bad_keys);
    if (!jwt_source_is_remote(s->config->jwt_keys)) /* a download ends after the reload */
        reject(s, "JWT keys", news.bad);
    snprintf(number, sizeof number, "%zu", news.keys_n);
    if (news.changed || s->keys_changed) {
        s->changed = true;
        log_line(LOG_LEVEL_INFO, "reloaded the JWT keys", "keys", number,
                 news.left_out[0] == '\0' ? NULL : "left_out", news.left_out, NULL);
    }
    s->keys_changed = false;
    if (news.bad[0] != '\0')
        add(notice, news.bad);
    snprintf(text, sizeof text, "jwt-keys has no key, so all JWTs are rejected%s%s",
             news.left_out[0] == '\0' ? "" : ": ", news.left_out);
    if (news.keys_n == 0 && !news.pending)
        add(notice, text);
}

/* Logs at 30, 7 and 1 days, and at the end. The status has it from security_ends_s. */
static void look_at_end(struct security *s)
{
    static const int64_t marks[] = {0, 1, 7, 30};
    const char *file;
    char text[RUNTIME_SECURITY_BYTES];
    int64_t left_s = tls_context_expires(s->tls, &file) - (int64_t)(clock_now().wall_ms / 1000);
    int64_t days = left_s <= 0 ? 0 : left_s / DAY_S + 1;
    size_t i = 0, n = sizeof marks / sizeof marks[0];
    while (i < n && days > marks[i])
        i++;
    if (i == n) {
        s->days_told = INT64_MAX;
        return;
    }
    if (days == 0)
        snprintf(text, sizeof text, "%.150s has expired", file);
    else
        snprintf(text, sizeof text, "%.150s expires within %" PRId64 " day%s", file, days,
                 days == 1 ? "" : "s");
    if (marks[i] >= s->days_told)
        return;
    s->days_told = marks[i];
    log_line(days <= 1 ? LOG_LEVEL_ERROR : LOG_LEVEL_WARN,
             "a certificate is expiring; replace the file, which is reloaded within a minute",
             "why", text, NULL);
}

const char *security_look(struct security *s, bool asked)
{
    char notice[RUNTIME_SECURITY_BYTES] = "";
    s->changed = false;
    s->rejected[0] = '\0';
    look_at_doors(s, notice);
    if (s->tls != NULL) {
        look_at_files(s, asked, notice);
        look_at_end(s);
    }
    char errmsg[AUDIT_ERRMSG_BYTES];
    if (s->audit != NULL && asked && audit_reopen(s->audit, errmsg) != 0) {
        log_line(LOG_LEVEL_ERROR, "cannot reopen the audit file; keeping the previous one", "why",
                 errmsg, NULL);
        reject(s, "audit file", errmsg);
    }
    if (s->auth != NULL)
        look_at_rules(s, asked, notice);
    if (has_keys(s))
        look_at_keys(s, asked, notice);
    look_at_web_folder(s, notice);
    if (strcmp(notice, s->told) == 0)
        return NULL;
    memcpy(s->told, notice, sizeof s->told);
    return s->told;
}
