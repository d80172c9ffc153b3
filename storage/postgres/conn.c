/* One connection, driven by the loop.
 *
 * Happy path: DOWN → begin to connect (dial.c) → PQconnectPoll by uv_poll → a look which server
 * answers (server.c), and whether it takes writes → READY: in pipeline mode, each request is one
 * transaction (send.c); answers come in order, and a request is done when its sync is.
 *
 * When the connection breaks, or an answer does not come in time, all that is under way on it is
 * settled: what cannot have been committed is EUNAVAILABLE (only read) or what the server has
 * refused it with (verdict.h), a write that may have been is EOUTCOME. Then the connection is made
 * anew, with backoff. The server's "might not have been replicated" counts as unknown, too.
 *
 * A server that takes no writes any more keeps its connections. Told so once, all of them are
 * left, and the next attempt looks for a server that does.
 *
 * A path to the server that swallows everything must not cost the lease: its connection waits for
 * an answer only as long as another attempt fits into the lease. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "storage/postgres/ops/entries.h"
#include "storage/postgres/ops/tables.h"
#include "storage/postgres/ops/transact.h"

const char PG_GIVEN_BACK[] = "the connection is given back";

static void on_poll(uv_poll_t *poll, int status, int events);

void pg_conn_init(struct pg_conn *c, struct pg_store *s)
{
    *c = (struct pg_conn){.store = s, .fd = -1, .tail = &c->head};
}

bool pg_conn_can_take(const struct pg_conn *c)
{
    return c->state == PG_READY && c->leaving == NULL && c->in_flight < PG_PIPELINE_MAX;
}

bool pg_conn_is_closed(const struct pg_conn *c)
{
    return c->pg == NULL && !c->resolving;
}

static struct pg_task *task_of(struct store_request *r)
{
    return r->impl;
}

/* ---- the socket ---- */

static void free_poll(uv_handle_t *handle)
{
    free(handle);
}

static void unwatch(struct pg_conn *c)
{
    if (c->poll != NULL) {
        uv_poll_stop(c->poll);
        uv_close((uv_handle_t *)c->poll, free_poll);
    }
    c->poll = NULL;
    c->fd = -1;
    c->events = 0;
}

/* libpq may change its socket while it connects. */
static void watch(struct pg_conn *c, int events)
{
    int fd = PQsocket(c->pg);
    if (fd != c->fd) {
        unwatch(c);
        if (fd < 0)
            return;
        c->poll = calloc(1, sizeof *c->poll);
        if (c->poll == NULL || uv_poll_init(c->store->loop, c->poll, fd) != 0) {
            free(c->poll);
            c->poll = NULL;
            return;
        }
        c->poll->data = c;
        c->fd = fd;
    }
    if (events != c->events && c->poll != NULL)
        uv_poll_start(c->poll, events, on_poll);
    c->events = events;
}

/* ---- breaking ---- */

bool pg_conn_is_lease(const struct pg_conn *c)
{
    return c == &c->store->conns[0];
}

/* Of a database that comes and goes, each short moment must be found by the lease's connection: the
 * others' nodes renew in it, and would evict us. */
static uint64_t backoff_ms(const struct pg_conn *c)
{
    uint64_t max = pg_conn_is_lease(c) ? PG_LEASE_BACKOFF_MS_MAX : PG_BACKOFF_MS_MAX;
    uint64_t wait = (uint64_t)PG_BACKOFF_MS_MIN << (c->failures < 5 ? c->failures : 5);
    wait = wait < max ? wait : max;
    return wait + ((uintptr_t)c >> 4 ^ uv_hrtime()) % (wait / 4 + 1);
}

static void settle(struct pg_conn *c, struct store_request *r, const char *why)
{
    struct pg_task *t = task_of(r);
    bool writes = store_op_writes(r->op);
    if (!writes && !c->store->closing) {
        pg_requeue(c->store, r); /* within its deadline, another connection may do it */
        return;
    }
    if (writes && t->sent && !t->refused && r->error != TROUPE_EOUTCOME)
        store__fail(r, TROUPE_EOUTCOME, "the connection broke before the reply arrived: %s", why);
    else if (r->error == 0)
        store__fail(r, TROUPE_EUNAVAILABLE, "%s", why);
    pg_done(c->store, r);
}

void pg_conn_drop(struct pg_conn *c)
{
    unwatch(c);
    if (c->pg != NULL)
        PQfinish(c->pg);
    c->pg = NULL;
    c->farewell[0] = '\0';
    c->server = 0;
}

static void note_refusal(struct pg_conn *c, const char *why)
{
    if (c->dial.met_full && !c->found_full)
        pg_room_ask_soon(c->store);
    c->found_full = c->dial.met_full;
    if (!pg_conn_is_lease(c))
        pg_share_refused(c->store, why);
}

void pg_conn_break(struct pg_conn *c, const char *why)
{
    struct pg_store *s = c->store;
    char text[PG_TEXT_BYTES];
    snprintf(text, sizeof text, "%.*s", (int)strcspn(why, "\n"), why);
    /* The node works without an optional connection. */
    bool optional = pg_redial_is_scout(c) || pg_extra_is(c) || why == PG_GIVEN_BACK;
    bool was_opening = c->state != PG_READY && c->state != PG_DOWN;
    bool news = c->state == PG_READY || (c->failures == 0 && c->state != PG_DOWN);
    pg_conn_drop(c);
    c->state = PG_DOWN;
    memset(c->prepared, 0, sizeof c->prepared);
    c->unreplicated = false;
    c->leaving = NULL;
    c->retry_ms = pg_now_ms(s) + backoff_ms(c);
    c->failures++;
    if (pg_extra_is(c))
        pg_extra_pause(s);
    if (!optional)
        snprintf(s->last_error, sizeof s->last_error, "%s", text);
    if (news && !optional && !s->closing)
        pg_log_rarely(s, "postgres: connection closed: %s", text);
    if (was_opening && !optional)
        note_refusal(c, text);
    if (pg_conn_is_lease(c))
        s->shares_lease = false;
    struct store_request *r = c->head;
    c->head = NULL;
    c->tail = &c->head;
    c->in_flight = 0;
    while (r != NULL) {
        struct store_request *next = r->next;
        settle(c, r, text);
        r = next;
    }
}

/* ---- connecting ---- */

/* Keeps the server's reason if the result says that it ends the connection. Returns whether so. */
static bool keep_farewell(struct pg_conn *c, const PGresult *result)
{
    const char *severity = PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED);
    const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    if (severity == NULL || strcmp(severity, "FATAL") != 0 || message == NULL)
        return false;
    snprintf(c->farewell, sizeof c->farewell, "%s", message);
    return true;
}

static void on_notice(void *data, const PGresult *result)
{
    struct pg_conn *c = data;
    const char *text = PQresultErrorMessage(result);
    const char *severity = PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED);
    const char *function = PQresultErrorField(result, PG_DIAG_SOURCE_FUNCTION);
    c->unreplicated |= pg_verdict_is_unreplicated(severity, function, text);
    if (!keep_farewell(c, result) && severity != NULL && strcmp(severity, "NOTICE") != 0)
        pg_log_rarely(c->store, "postgres: server warning: %.*s", (int)strcspn(text, "\n"), text);
}

void pg_conn_begun(struct pg_conn *c)
{
    PQsetNoticeReceiver(c->pg, on_notice, c);
    PQsetErrorVerbosity(c->pg, PQERRORS_VERBOSE); /* see on_refused */
    watch(c, UV_WRITABLE);
}

void pg_conn_move(struct pg_conn *to, struct pg_conn *from)
{
    INVARIANT(from->state == PG_READY && from->in_flight == 0 && to->state != PG_READY);
    pg_conn_drop(to);
    unwatch(from);
    to->pg = from->pg;
    to->dial = from->dial;
    to->server = from->server;
    to->system = from->system;
    to->takes_writes = from->takes_writes;
    memcpy(to->prepared, from->prepared, sizeof to->prepared);
    to->state = PG_READY;
    to->failures = 0;
    to->found_full = false;
    from->pg = NULL;
    pg_conn_break(from, PG_GIVEN_BACK);
    PQsetNoticeReceiver(to->pg, on_notice, to);
    watch(to, UV_READABLE);
    pg_room_ask_soon(to->store);
}

#define TAKES_WRITES "SELECT pg_catalog.current_setting('transaction_read_only')"

/* A pooler takes connections also when there is no server behind it. */
static void set_up(struct pg_conn *c)
{
    char questions[PG_QUESTIONS_BYTES];
    bool may_hold_lease = c->store->conns[0].state != PG_READY; /* see share.c */
    c->state = PG_SETTING_UP;
    PQsetErrorVerbosity(c->pg, PQERRORS_DEFAULT);
    snprintf(questions, sizeof questions, PG_READ_COMMITTED "; " TAKES_WRITES "; %s; %s",
             pg_server_question(c->store), may_hold_lease ? PG_ADVICE_QUESTION : "");
    if (PQsetnonblocking(c->pg, 1) != 0 || PQsendQuery(c->pg, questions) == 0)
        pg_dial_next(c, PQerrorMessage(c->pg));
    else
        watch(c, UV_READABLE | UV_WRITABLE);
}

/* libpq gives the SQLSTATE of a refusal only inside its verbose message: "FATAL:  53300: …". The
 * code is taken out, which leaves the usual message. A full PgBouncer has no code of its own, but
 * names its setting. */
static void on_refused(struct pg_conn *c)
{
    enum { CODE_LEN = 5 };
    char why[2 * PG_TEXT_BYTES];
    const char *message = PQerrorMessage(c->pg);
    snprintf(why, sizeof why, "%.*s", (int)strcspn(message, "\n"), message);
    char *code = strstr(why, ":  ");
    code = code == NULL ? why : code + 3;
    if (strspn(code, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == CODE_LEN &&
        strncmp(code + CODE_LEN, ": ", 2) == 0) {
        c->dial.met_full |= strncmp(code, "53300", CODE_LEN) == 0; /* too_many_connections */
        memmove(code, code + CODE_LEN + 2, strlen(code + CODE_LEN + 2) + 1);
    }
    c->dial.met_full |= strstr(why, "(max_client_conn)") != NULL;
    pg_dial_next(c, why);
}

static void on_connecting(struct pg_conn *c)
{
    switch (PQconnectPoll(c->pg)) {
    case PGRES_POLLING_READING:
        watch(c, UV_READABLE);
        return;
    case PGRES_POLLING_WRITING:
        watch(c, UV_WRITABLE);
        return;
    case PGRES_POLLING_OK:
        set_up(c);
        return;
    default:
        on_refused(c);
    }
}

/* The database is there, as this connection shows: the lease's need not wait any more, be it for
 * its next attempt or for one that was begun before the database came back. */
static void lease_too(const struct pg_conn *c)
{
    struct pg_conn *lease = &c->store->conns[0];
    bool hangs = (lease->state == PG_CONNECTING || lease->state == PG_SETTING_UP) &&
                 lease->started_ms + PG_LEASE_BACKOFF_MS_MAX < c->started_ms;
    if (hangs || lease->state == PG_DOWN)
        pg_dial_follow(lease, c);
}

static bool is_narrow(PGconn *pg)
{
    const char *encoding = PQparameterStatus(pg, "server_encoding");
    return encoding != NULL && strcmp(encoding, "UTF8") != 0 && strcmp(encoding, "SQL_ASCII") != 0;
}

/* Makes the connection ready: all answers are as they should be. */
static void arrive(struct pg_conn *c)
{
    if (PQenterPipelineMode(c->pg) == 0) {
        pg_dial_next(c, "cannot enter pipeline mode");
        return;
    }
    if (pg_server_is_asked(c->store) && c->server != c->store->server.number) {
        pg_dial_next(c, "another connection found a newer primary");
        return;
    }
    if (pg_redial_arrived(c))
        return;
    c->store->narrow = is_narrow(c->pg);
    c->state = PG_READY;
    c->failures = 0;
    c->found_full = false;
    watch(c, UV_READABLE);
    pg_share_arrived(c->store);
    if (pg_conn_is_lease(c))
        pg_room_ask_soon(c->store);
    lease_too(c);
    pg_dispatch(c->store);
}

/* Returns why a server that takes no writes is of no use. Where there is only one, that is for the
 * database to say, and what a pooler has behind it may change. The extra connection never writes,
 * so the database would never say it. */
static const char *on_takes_writes(struct pg_conn *c, const PGresult *result)
{
    bool is_only = c->dial.hosts.n == 1 && !pg_dial_has_more(c) && !pg_extra_is(c);
    c->takes_writes = strcmp(PQgetvalue(result, 0, 0), "off") == 0;
    return c->takes_writes || is_only ? NULL : "the server is read-only";
}

/* Returns why the connection is of no use; NULL: it may be. */
static const char *on_look(struct pg_conn *c, const PGresult *result)
{
    if (PQresultStatus(result) == PGRES_FATAL_ERROR) {
        const char *why = pg_server_hidden(c, PQresultErrorField(result, PG_DIAG_SQLSTATE));
        return why != NULL ? why : PQresultErrorMessage(result);
    }
    if (PQresultStatus(result) != PGRES_TUPLES_OK)
        return NULL;
    if (PQnfields(result) == 1 && PQntuples(result) == 1)
        return on_takes_writes(c, result);
    if (!pg_advice_is(result))
        return pg_server_met(c, result);
    pg_advice_told(c->store, result);
    return NULL;
}

static void on_setting_up(struct pg_conn *c)
{
    if (PQflush(c->pg) < 0 || PQconsumeInput(c->pg) == 0) {
        pg_dial_next(c, PQerrorMessage(c->pg));
        return;
    }
    while (!PQisBusy(c->pg)) {
        PGresult *result = PQgetResult(c->pg);
        if (result == NULL) {
            arrive(c);
            return;
        }
        char text[PG_TEXT_BYTES] = "";
        const char *why = on_look(c, result);
        if (why != NULL)
            snprintf(text, sizeof text, "%s", why);
        PQclear(result);
        if (why != NULL) {
            pg_dial_next(c, text);
            return;
        }
    }
    watch(c, UV_READABLE);
}

/* ---- sending ---- */

static bool flush(struct pg_conn *c)
{
    int rc = PQflush(c->pg);
    if (rc < 0)
        return false;
    watch(c, rc == 0 ? UV_READABLE : UV_READABLE | UV_WRITABLE);
    return true;
}

void pg_conn_send(struct pg_conn *c, struct store_request *r)
{
    struct pg_store *s = c->store;
    struct pg_task *t = task_of(r);
    struct pg_params params[PG_REQUEST_STATEMENTS_MAX];
    t->extra_ms = r->op == STORE_SAVE       ? pg_sections_extra_ms(&r->u.save)
                  : r->op == STORE_TRANSACT ? pg_transact_extra_ms(&r->u.transact)
                                            : 0;
    t->shares = pg_conn_is_lease(c) && !pg_is_of_lease(r);
    t->grace_ms = t->extra_ms;
    for (struct store_request *ahead = c->head; ahead != NULL; ahead = ahead->next)
        t->grace_ms += task_of(ahead)->extra_ms;
    if (pg_conn_is_lease(c))
        t->grace_ms = 0;
    if (pg_send_plan(c, r, params) != 0) { /* done must not be called from within submit */
        r->next = s->rejected;
        s->rejected = r;
        return;
    }
    t->sent_ms = pg_now_ms(s);
    t->turns = s->restored.turns;
    t->sent = true;
    t->blocked = t->declined = t->left_out = t->timed_out = t->refused = false;
    r->error = 0;
    r->refused = false;
    r->next = NULL;
    *c->tail = r;
    c->tail = &r->next;
    c->in_flight++;
    int unsent = pg_send_steps(c, t, params) ? PQflush(c->pg) : -1;
    if (unsent < 0) {
        pg_conn_break(c, PQerrorMessage(c->pg));
        return;
    }
    /* When the socket is full, libpq reads while it sends: answers may lie in its buffer now, and
     * the socket would never say so. So the next turn of the loop looks, by way of "writable". If
     * this request is alone and its sync has just left, its last answer is still to come. */
    if (c->in_flight > 1 || unsent > 0)
        watch(c, UV_READABLE | UV_WRITABLE);
}

/* ---- reading ---- */

static void finish_head(struct pg_conn *c)
{
    struct store_request *r = c->head;
    INVARIANT(r != NULL);
    c->head = r->next;
    if (c->head == NULL)
        c->tail = &c->head;
    c->in_flight--;
    if (r->error == 0 && c->unreplicated && store_op_writes(r->op))
        store__fail(r, TROUPE_EOUTCOME, "the commit might not have been replicated");
    c->unreplicated = false;
    pg_server_stamp(c, r);
    pg_hang_answered(c->store, r);
    if (task_of(r)->blocked) { /* nothing has changed: once more, around what is locked */
        task_of(r)->around = true;
        pg_requeue(c->store, r);
    } else if (task_of(r)->timed_out) {
        task_of(r)->note_only = true;
        pg_requeue(c->store, r);
    } else if (task_of(r)->left_out || (task_of(r)->declined && r->error == 0)) {
        pg_requeue(c->store, r);
    } else {
        pg_done(c->store, r);
    }
}

static void leave_server(struct pg_store *s, const char *why)
{
    for (unsigned i = 0; i < s->conns_n; i++) {
        if (s->conns[i].state == PG_READY)
            s->conns[i].leaving = why;
    }
}

static void on_error(struct pg_conn *c, struct store_request *r, const PGresult *result)
{
    struct pg_task *t = task_of(r);
    const char *severity = PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED);
    const char *sqlstate = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *text = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    const struct pg_verdict *v = pg_verdict_of(severity, sqlstate);
    if (t->refused) /* what comes after that is about the connection */
        return;
    pg_send_failed(c, t, sqlstate);
    pg_server_stamp(c, r); /* it holds, even if the connection breaks before the end */
    t->refused = v->refused != PG_IN_DOUBT;
    t->left_out = t->refused && (pg_leave_out(r, result) || pg_transact_declined(r, sqlstate));
    r->refused = v->refused == PG_REFUSED_ROW && !t->left_out;
    t->blocked = r->op == STORE_SAVE && t->refused && strcmp(sqlstate, "55P03") == 0 &&
                 !t->around && !r->u.save.around;
    t->timed_out = t->refused && pg_tables_timed_out(r, sqlstate);
    pg_op_fail(r, v, sqlstate, text == NULL ? PQresultErrorMessage(result) : text, PQuser(c->pg));
    pg_restored_missing(c->store, r);
    if (v->stay == PG_LEAVES)
        c->leaving = "the connection is no longer usable";
    else if (v->stay == PG_LEAVES_SERVER)
        leave_server(c->store, "the server is read-only: looking for a writable one");
}

static void on_answer(struct pg_conn *c, struct store_request *r, const struct pg_op *op,
                      const PGresult *result)
{
    if (op->result == NULL || r->error != 0)
        return;
    int rc = op->result(c->store, r, result);
    if (r->op == STORE_REGISTER || r->op == STORE_RENEW)
        pg_restored_told(c, r, result);
    r->error = pg_verdict_unread(r->op, store_op_writes(r->op), rc);
}

/* The settings tell which server it is that answers. Not the right one: nothing that is on its way
 * is worth more. */
static void on_step(struct pg_conn *c, struct store_request *r, struct pg_step step,
                    const PGresult *result)
{
    if (step.prepares || step.statement == PG_ISOLATION || step.statement == PG_TIME_LEFT)
        return;
    if (step.statement < PG_OPS) {
        on_answer(c, r, pg_op(step.statement), result);
        return;
    }
    const char *why = pg_server_told(c, result);
    if (why != NULL)
        pg_conn_break(c, why);
}

static void on_result(struct pg_conn *c, PGresult *result)
{
    struct store_request *r = c->head;
    ExecStatusType status = PQresultStatus(result);
    if (r == NULL)
        return;
    struct pg_task *t = task_of(r);
    if (status == PGRES_PIPELINE_SYNC) {
        finish_head(c);
    } else if (status == PGRES_FATAL_ERROR || status == PGRES_BAD_RESPONSE) {
        keep_farewell(c, result);
        on_error(c, r, result);
    } else if (status == PGRES_PIPELINE_ABORTED) {
        return; /* the error before it says why */
    } else if (t->at < t->steps_n) {
        on_step(c, r, t->steps[t->at++], result);
    }
}

static void leave(struct pg_conn *c)
{
    if (c->state == PG_READY && c->leaving != NULL && c->in_flight == 0)
        pg_conn_break(c, c->leaving);
}

/* Breaks a lost connection, with the server's reason if it gave one; libpq knows only that the
 * connection is closed. The reason may still be in libpq's buffer: on an idle connection as a
 * notice, otherwise as the next result. */
static void lose(struct pg_conn *c)
{
    char why[PG_TEXT_BYTES];
    snprintf(why, sizeof why, "%s", PQerrorMessage(c->pg));
    if (!PQisBusy(c->pg) && c->head != NULL) {
        PGresult *result = PQgetResult(c->pg);
        keep_farewell(c, result);
        PQclear(result);
    }
    pg_conn_break(c, c->farewell[0] == '\0' ? why : c->farewell);
}

static void on_ready(struct pg_conn *c, int events)
{
    if (PQconsumeInput(c->pg) == 0 || ((events & UV_WRITABLE) != 0 && !flush(c))) {
        lose(c);
        return;
    }
    if (c->head == NULL)
        PQisBusy(c->pg);
    int ends = 0; /* a NULL ends each statement's results; two in a row: nothing more */
    while (c->state == PG_READY && c->head != NULL && ends < 2 && !PQisBusy(c->pg)) {
        PGresult *result = PQgetResult(c->pg);
        ends = result == NULL ? ends + 1 : 0;
        if (result != NULL)
            on_result(c, result);
        PQclear(result);
    }
    if (c->state == PG_READY && PQstatus(c->pg) == CONNECTION_BAD)
        lose(c);
    leave(c);
    pg_dispatch(c->store);
}

/* Why the other end is gone: libpq sees it when it reads beyond what had come before. */
static const char *why_closed(struct pg_conn *c)
{
    if (c->farewell[0] != '\0')
        return c->farewell;
    return PQconsumeInput(c->pg) == 0 ? PQerrorMessage(c->pg)
                                      : "the server or a pooler closed the connection";
}

/* libuv calls any error of the socket EBADF, and has stopped watching it; libpq knows which. */
static void on_socket_error(struct pg_conn *c)
{
    c->events = 0;
    if (c->state == PG_CONNECTING) { /* there may be other addresses to try */
        on_connecting(c);
        return;
    }
    if (c->state == PG_READY)
        on_ready(c, UV_READABLE); /* what came before the error counts */
    else if (c->state == PG_SETTING_UP)
        on_setting_up(c);
    if (c->state == PG_SETTING_UP)
        pg_dial_next(c, why_closed(c));
    else if (c->state == PG_READY)
        pg_conn_break(c, why_closed(c));
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct pg_conn *c = poll->data;
    if (status < 0) {
        on_socket_error(c);
        return;
    }
    switch (c->state) {
    case PG_CONNECTING:
        on_connecting(c);
        return;
    case PG_SETTING_UP:
        on_setting_up(c);
        return;
    case PG_READY:
        on_ready(c, events);
        return;
    case PG_DOWN:
    case PG_RESOLVING:
        return;
    }
}

/* ---- time ---- */

/* A renewal that comes through late is worth little: the lease counts from when it was sent. A
 * registration may have to make the cluster first, and there is no lease yet that it could cost. */
uint32_t pg_lockwait_ms(const struct store_request *r, uint32_t most_ms)
{
    if (r->op != STORE_RENEW)
        return most_ms;
    uint32_t half = r->u.renew.ttl_ms / 2; /* a slow commit may end, and another try is in time */
    uint32_t ms = half > PG_LEASE_ANSWER_MS_MIN ? half : PG_LEASE_ANSWER_MS_MIN;
    return ms < most_ms ? ms : most_ms;
}

static bool is_overdue(const struct pg_conn *c, struct store_request *r, uint64_t now_ms)
{
    return r != NULL && now_ms > task_of(r)->sent_ms + task_of(r)->grace_ms +
                                     pg_lockwait_ms(r, c->store->timeout_ms + PG_SLACK_MS);
}

/* A request that shares the lease connection must not extend the wait of a renewal behind it. */
static bool is_late(const struct pg_conn *c, uint64_t now_ms)
{
    return is_overdue(c, c->head, now_ms) ||
           (c->head != NULL && task_of(c->head)->shares && is_overdue(c, c->head->next, now_ms));
}

void pg_conn_tick(struct pg_conn *c, uint64_t now_ms)
{
    if (c->state == PG_DOWN) {
        if (now_ms >= c->retry_ms && !pg_room_withholds(c))
            pg_dial(c);
    } else if (c->state != PG_READY) {
        pg_dial_tick(c, now_ms);
    } else if (!pg_conn_is_lease(c) && pg_hang_is_sure(c, now_ms)) {
        pg_conn_break(c, "one connection is unresponsive while others work: reconnecting");
    } else if (is_late(c, now_ms)) {
        pg_dial_note_silent(c);
        pg_conn_break(c, "the server did not respond in time");
        if (pg_conn_is_lease(c)) /* the server may be well: another path to it may be open */
            c->retry_ms = now_ms;
    } else {
        leave(c);
    }
}
