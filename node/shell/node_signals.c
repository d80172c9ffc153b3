/* SIGTERM and SIGINT are held until somebody listens; the others that could end a node are ignored.
 * SIGHUP has the node look at its certificates, and start its workers anew. */
#include <pthread.h>
#include <signal.h>

#include "node/shell/node_impl.h"

static void mask_signals(int how)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    pthread_sigmask(how, &set, NULL);
}

void node_hold_signals(void)
{
    mask_signals(SIG_BLOCK);
    signal(SIGPIPE, SIG_IGN); /* a reader that has gone is an error of the write … */
    signal(SIGXFSZ, SIG_IGN); /* … and so is a file that may not grow: both processes go on */
    signal(SIGHUP, SIG_IGN);  /* last: tests see by it that this was called */
}

void node_release_signals(void)
{
    mask_signals(SIG_UNBLOCK);
}

bool node__is_told_to_stop(void)
{
    sigset_t pending;
    return sigpending(&pending) == 0 &&
           (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

/* A node without others has no port for them. */
static void look_at_connections(struct node *n)
{
    rpc_reauthorize(n->rpc);
    if (n->peer_rpc != NULL)
        rpc_reauthorize(n->peer_rpc);
    web_look_again(n->web);
    cluster_look_again(&n->cluster);
}

/* Acts on the outcome of security_look. */
static void apply_security(struct node *n, bool changed, const char *news)
{
    atomic_store(&n->figures.certificate_ends_s, security_ends_s(&n->security));
    if (changed && !n->closing)
        look_at_connections(n);
    if (news == NULL || n->closing)
        return;
    core_push_address(&n->core, RUNTIME_SECURITY, news);
    core_run(&n->core);
}

void node__look_at_security(struct node *n, bool asked)
{
    const char *news = security_look(&n->security, asked);
    apply_security(n, n->security.changed, news);
}

void node__kinds_changed(void *data)
{
    node__look_at_security(data, false);
}

void node__look_at_tokens(struct node *n)
{
    enum { KEYS_TICKS = 5 };
    uint64_t refused, checked;
    if (n->ticks % KEYS_TICKS == 0 && security_has_news(&n->security))
        node__look_at_security(n, false);
    if (n->security.auth == NULL)
        return;
    security_look_at_kinds(&n->security);
    auth_count(n->security.auth, &refused, &checked);
    atomic_store(&n->figures.tokens_refused, refused);
    atomic_store(&n->figures.tokens_checked, checked);
}

void node__reload(void *data)
{
    struct node *n = data;
    const char *news = security_look(&n->security, true);
    bool changed = n->security.changed; /* core_run may start the next reload */
    if (!n->closing) { /* first, because the new files may end the operator's own connection */
        core_push_address(&n->core, RUNTIME_RELOADED, n->security.rejected);
        core_run(&n->core);
    }
    apply_security(n, changed, news);
    zones_reload(&n->zones);
    worker_pool_reload(n->workers);
}

void node__on_hangup(uv_signal_t *handle, int signum)
{
    struct node *n = handle->data;
    (void)signum;
    node__look_at_security(n, true);
    zones_reload(&n->zones);
    worker_pool_renew(n->workers); /* a certificate renewal must not deploy external workers */
}
