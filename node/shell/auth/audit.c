/* See audit.h. */
#include "node/shell/auth/audit.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/acl/acl.h"
#include "common/base/built_in.h"
#include "common/base/name.h"
#include "node/gateway/gateway.h"
#include "node/shell/log/log.h"
#include "node/shell/system/clock.h"
#include "proto/transaction.h"

enum { BUCKETS = 256, SERVERS = 64, FIELDS_MAX = 12, NAME_BYTES = 400, NUMBER_BYTES = 24 };

/* Of the addresses that fall into one bucket. */
struct refusals {
    uint64_t since_s;
    uint32_t n;
    uint32_t held_back; /* not told of yet */
};

/* Somebody who calls in the names of users. */
struct server {
    char name[ACL_CALLER_BYTES];
    uint64_t told_s;
    uint64_t calls_n; /* not told of yet */
};

struct audit {
    const char *path;
    enum audit_level level;
    const struct catalog_slot *kinds;
    pthread_mutex_t lock;
    int fd;
    unsigned long lost; /* lines, not told of yet */
    struct refusals refusals[BUCKETS];
    struct server servers[SERVERS];
};

/* ---- the file ---- */

int audit_reopen(struct audit *a, char errmsg[AUDIT_ERRMSG_BYTES])
{
    int fd = open(a->path, O_WRONLY | O_CREAT | O_APPEND | O_NONBLOCK | O_CLOEXEC, 0640);
    if (fd < 0) {
        snprintf(errmsg, AUDIT_ERRMSG_BYTES, "audit-file: %.200s: %s", a->path, strerror(errno));
        return TROUPE_EINVAL;
    }
    pthread_mutex_lock(&a->lock);
    int old = a->fd;
    a->fd = fd;
    pthread_mutex_unlock(&a->lock);
    if (old >= 0)
        close(old);
    return 0;
}

int audit_open(struct audit **audit, const char *path, enum audit_level level,
               const struct catalog_slot *kinds, char errmsg[AUDIT_ERRMSG_BYTES])
{
    struct audit *a = calloc(1, sizeof *a);
    if (a == NULL) {
        snprintf(errmsg, AUDIT_ERRMSG_BYTES, "out of memory");
        return TROUPE_ENOMEM;
    }
    *a = (struct audit){.path = path, .level = level, .kinds = kinds, .fd = -1};
    pthread_mutex_init(&a->lock, NULL);
    int rc = audit_reopen(a, errmsg);
    if (rc == 0)
        *audit = a;
    else
        audit_close(a);
    return rc;
}

void audit_close(struct audit *a)
{
    if (a == NULL)
        return;
    if (a->fd >= 0)
        close(a->fd);
    pthread_mutex_destroy(&a->lock);
    free(a);
}

/* ---- lines ---- */

struct fields {
    struct log_field all[FIELDS_MAX];
    size_t n;
};

static void add(struct fields *f, const char *key, const char *value)
{
    INVARIANT(f->n < FIELDS_MAX);
    f->all[f->n++] = (struct log_field){key, value};
}

/* Under the lock. */
static void write_line(struct audit *a, const char *what, struct fields f)
{
    char line[LOG_LINE_BYTES_MAX], time[LOG_TIME_BYTES], lost[NUMBER_BYTES];
    if (a->lost > 0) {
        snprintf(lost, sizeof lost, "%lu", a->lost);
        add(&f, "lines_lost", lost);
    }
    log_time(time);
    size_t len = log_format_line(line, LOG_FORMAT_JSON, time, LOG_LEVEL_INFO, what, f.all, f.n);
    a->lost = write(a->fd, line, len) == (ssize_t)len ? 0 : a->lost + 1;
}

static uint32_t bucket_of(const uint8_t *host)
{
    uint32_t sum = 0;
    for (size_t i = 0; i < SLOTS_HOST_BYTES; i++)
        sum = sum * 31 + host[i];
    return sum % BUCKETS;
}

/* Under the lock. False: it is held back. */
static bool may_tell(struct audit *a, const uint8_t *host, struct fields *f,
                     char number[NUMBER_BYTES])
{
    struct refusals *r = &a->refusals[bucket_of(host)];
    uint64_t now_s = clock_now().mono_ns / UINT64_C(1000000000);
    if (now_s - r->since_s >= AUDIT_WINDOW_S) {
        r->since_s = now_s;
        r->n = 0;
    }
    if (r->n == AUDIT_BURST) {
        r->held_back++;
        return false;
    }
    r->n++;
    if (r->held_back > 0) {
        snprintf(number, NUMBER_BYTES, "%u", r->held_back);
        add(f, "held_back", number);
        r->held_back = 0;
    }
    return true;
}

void audit_no_proof(struct audit *a, const struct audit_who *who, const char *why)
{
    char number[NUMBER_BYTES], address[SLOTS_TEXT_BYTES];
    struct fields f = {.n = 0};
    slots_host_text(who->host, address);
    add(&f, "address", address);
    add(&f, "why", why);
    pthread_mutex_lock(&a->lock);
    if (may_tell(a, who->host, &f, number))
        write_line(a, "no proof", f);
    pthread_mutex_unlock(&a->lock);
}

/* ---- calls ---- */

/* What is not known to read counts as a change. */
static enum audit_level level_of(const struct audit *a, const struct rpc_call *call)
{
    int method = built_in_named(call->method);
    if (troupe_bytes_equal(call->kind, troupe_bytes_of("$node")))
        return gateway_node_reads(call->method) ? AUDIT_NONE : AUDIT_OPERATE;
    if (method_has(method, BUILT_IN_OPERATES))
        return AUDIT_OPERATE;
    if (a->level < AUDIT_WRITE || method_has(method, BUILT_IN_READS) ||
        troupe_bytes_equal(call->method, troupe_bytes_of("poll")) ||
        catalog_reads(a->kinds, call->kind, call->method))
        return AUDIT_NONE;
    return AUDIT_WRITE;
}

static bool is_refusal(uint8_t status)
{
    return status == TROUPE_UNAUTHENTICATED || status == TROUPE_PERMISSION_DENIED;
}

static bool wants_call(const struct audit *a, const struct rpc_call *call, uint8_t status)
{
    enum audit_level level = level_of(a, call);
    return is_refusal(status) || (level != AUDIT_NONE && level <= a->level);
}

/* Returns whether the call is a well-formed transaction, which is audited by the calls inside. */
static bool open_transaction(const struct rpc_call *call, struct rpc_transaction *transaction)
{
    return rpc_call_is_transaction(call) && rpc_transaction_open(call, transaction) == NULL;
}

static bool wants(const struct audit *a, const struct runtime_request *r, size_t i)
{
    struct rpc_transaction transaction;
    uint8_t status = r->reply.results[i].status;
    if (!open_transaction(&r->rpc->calls[i], &transaction))
        return wants_call(a, &r->rpc->calls[i], status);
    for (size_t k = 0; k < transaction.calls_n; k++)
        if (wants_call(a, &transaction.calls[k], status))
            return true;
    return false;
}

static bool wants_server(const struct audit *a, const struct runtime_request *r)
{
    return r->rpc->through.len > 0 && a->level >= AUDIT_OPERATE;
}

bool audit_wants(const struct audit *a, const struct runtime_request *r)
{
    if (wants_server(a, r))
        return true;
    for (size_t i = 0; i < r->reply.results_n; i++)
        if (wants(a, r, i))
            return true;
    return false;
}

/* position: of the call in its transaction, such as "2/3"; NULL outside of one. */
static void tell(struct audit *a, const struct audit_who *who, const struct rpc_request *rpc,
                 const struct rpc_call *call, uint8_t status, const char *position)
{
    char user[ACL_CALLER_BYTES];
    char address[SLOTS_TEXT_BYTES], entity[NAME_BYTES], method[NAME_KIND_BYTES_MAX + 1],
        number[NUMBER_BYTES];
    struct fields f = {.n = 0};
    int len =
        snprintf(entity, sizeof entity, "%.*s/",
                 (int)(call->kind.len < NAME_KIND_BYTES_MAX ? call->kind.len : NAME_KIND_BYTES_MAX),
                 (const char *)call->kind.data);
    name_escape(call->id, entity + len, sizeof entity - (size_t)len);
    name_escape(call->method, method, sizeof method);
    add(&f, "caller", who->caller);
    if (rpc->through.len > 0)
        add(&f, "through", (const char *)rpc->through.data);
    name_escape(rpc->user, user, sizeof user);
    if (rpc->user.len > 0) /* whom he was not allowed to impersonate */
        add(&f, "user", rpc->user.len < sizeof user ? user : "(too long)");
    slots_host_text(who->host, address);
    add(&f, "address", address);
    add(&f, "entity", entity);
    add(&f, "method", method);
    if (position != NULL)
        add(&f, "transaction", position);
    add(&f, "status", troupe_status_name(status));
    if (!is_refusal(status) || may_tell(a, who->host, &f, number))
        write_line(a, is_refusal(status) ? "refused" : "call", f);
}

/* Writes the lines for call i of the request. */
static void tell_of_call(struct audit *a, const struct audit_who *who,
                         const struct runtime_request *r, size_t i)
{
    struct rpc_transaction transaction;
    const struct rpc_call *call = &r->rpc->calls[i];
    uint8_t status = r->reply.results[i].status;
    if (!open_transaction(call, &transaction)) {
        if (wants_call(a, call, status))
            tell(a, who, r->rpc, call, status, NULL);
        return;
    }
    for (size_t k = 0; k < transaction.calls_n; k++) {
        char position[2 * NUMBER_BYTES];
        snprintf(position, sizeof position, "%zu/%zu", k + 1, transaction.calls_n);
        if (wants_call(a, &transaction.calls[k], status))
            tell(a, who, r->rpc, &transaction.calls[k], status, position);
    }
}

/* Returns the server's entry. If it has none, reuses the entry that was logged longest ago. */
static struct server *find_server(struct audit *a, const char *name)
{
    struct server *oldest = a->servers;
    for (struct server *s = a->servers; s < a->servers + SERVERS; s++) {
        if (strcmp(s->name, name) == 0)
            return s;
        oldest = s->told_s < oldest->told_s ? s : oldest;
    }
    *oldest = (struct server){0};
    snprintf(oldest->name, sizeof oldest->name, "%s", name);
    return oldest;
}

static void tell_of_server(struct audit *a, const struct audit_who *who,
                           const struct rpc_request *rpc)
{
    char address[SLOTS_TEXT_BYTES], number[NUMBER_BYTES];
    struct fields f = {.n = 0};
    struct server *s = find_server(a, (const char *)rpc->through.data);
    uint64_t now_s = clock_now().mono_ns / UINT64_C(1000000000) + 1;
    s->calls_n += rpc->calls_n;
    if (s->told_s != 0 && now_s - s->told_s < AUDIT_SERVER_S)
        return;
    slots_host_text(who->host, address);
    snprintf(number, sizeof number, "%llu", (unsigned long long)s->calls_n);
    add(&f, "caller", who->caller);
    add(&f, "through", s->name);
    add(&f, "address", address);
    add(&f, "calls", number);
    write_line(a, "impersonates", f);
    s->told_s = now_s;
    s->calls_n = 0;
}

void audit_request(struct audit *a, const struct audit_who *who, const struct runtime_request *r)
{
    pthread_mutex_lock(&a->lock);
    if (wants_server(a, r))
        tell_of_server(a, who, r->rpc);
    for (size_t i = 0; i < r->reply.results_n; i++)
        tell_of_call(a, who, r, i);
    pthread_mutex_unlock(&a->lock);
}
