/* A connection that hangs while others answer: a path that swallows everything, a server process
 * that was stopped. To wait for it as long as for a server that is merely slow would hold up all
 * that is on its way there, so it is given up after a second.
 *
 * A proof is an answer on another connection to what was sent later. For a save that must be a
 * write: when the server's disk is what hangs, commits wait for it, and reads do not.
 *
 * A save or load may take longer than a second by itself, over a slow line, say. Then giving up the
 * connection helps nobody: the store waits for twice as long as it has seen such requests take, or
 * has waited in vain, within the last minute or two. The time allowed for many entries
 * (pg_task.grace_ms) does not count. */
#include "storage/postgres/postgres.h"

enum {
    HANGS_MS = 1000,
    AWAY_MS = 100, /* then other connections are the better choice */
    /* So they are for a write that a much later one has overtaken: it probably waits for a lock. */
    OVERTAKEN_MS = 10,
    AWAY_LOAD = 2 * PG_PIPELINE_MAX, /* outweighs the preferences of postgres.c */
    SLOW_FOR_MS = 60000,
};

static const struct pg_task *head_of(const struct pg_conn *c)
{
    return c->head == NULL ? NULL : c->head->impl;
}

static uint64_t waited_ms(const struct pg_task *t, uint64_t now_ms)
{
    uint64_t from_ms = t->sent_ms + t->grace_ms;
    return now_ms > from_ms ? now_ms - from_ms : 0;
}

static void note_slow(struct pg_hang *h, uint64_t took_ms, uint64_t now_ms)
{
    if (took_ms < h->slow_ms)
        return;
    h->slow_ms = took_ms;
    h->slow_until_ms = now_ms + SLOW_FOR_MS;
}

void pg_hang_answered(struct pg_store *s, const struct store_request *r)
{
    const struct pg_task *t = r->impl;
    struct pg_hang *h = &s->hang;
    uint64_t now_ms = pg_now_ms(s);
    if (t->sent_ms > h->read_ms)
        h->read_ms = t->sent_ms;
    if (store_op_writes(r->op) && t->sent_ms > h->written_ms)
        h->written_ms = t->sent_ms;
    if (store_op_saves(r->op) || r->op == STORE_LOAD)
        note_slow(h, waited_ms(t, now_ms), now_ms);
}

bool pg_hang_is_sure(struct pg_conn *c, uint64_t now_ms)
{
    const struct pg_task *t = head_of(c);
    struct pg_hang *h = &c->store->hang;
    if (h->slow_ms > 0 && now_ms > h->slow_until_ms) {
        h->slow_ms /= 2;
        h->slow_until_ms = now_ms + SLOW_FOR_MS;
    }
    if (t == NULL || (!store_op_saves(c->head->op) && c->head->op != STORE_LOAD))
        return false;
    uint64_t lockwait_ms = h->slow_ms * 2 > HANGS_MS ? h->slow_ms * 2 : HANGS_MS;
    uint64_t proof_ms = store_op_saves(c->head->op) ? h->written_ms : h->read_ms;
    if (waited_ms(t, now_ms) < lockwait_ms || proof_ms <= t->sent_ms)
        return false;
    note_slow(h, lockwait_ms, now_ms);
    return true;
}

unsigned pg_hang_load(const struct pg_conn *c, uint64_t now_ms)
{
    const struct pg_task *t = head_of(c);
    if (t == NULL)
        return 0;
    bool overtaken =
        store_op_writes(c->head->op) && c->store->hang.written_ms > t->sent_ms + OVERTAKEN_MS;
    bool away = overtaken || t->extra_ms > 0 || now_ms - t->sent_ms > AWAY_MS;
    return c->in_flight + (away ? AWAY_LOAD : 0);
}
