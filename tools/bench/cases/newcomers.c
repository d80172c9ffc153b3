/* See newcomers.h. */
#include "tools/bench/cases/newcomers.h"

#include <nng/nng.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { CONNECT_MS = 5000 };

bool dialler_open(struct dialler *d, const char *address, struct tls_context *tls)
{
    char url[96];
    *d = (struct dialler){.tls = tls};
    snprintf(url, sizeof url, "tcp://%s", address);
    if (nng_aio_alloc(&d->aio, NULL, NULL) != 0 || nng_stream_dialer_alloc(&d->dialer, url) != 0)
        return false;
    nng_aio_set_timeout(d->aio, CONNECT_MS);
    return nng_stream_dialer_set_bool(d->dialer, NNG_OPT_TCP_NODELAY, true) == 0;
}

void dialler_close(struct dialler *d)
{
    if (d->aio != NULL)
        nng_aio_free(d->aio);
    if (d->dialer != NULL)
        nng_stream_dialer_free(d->dialer);
}

static bool shake(struct dialler *d, struct tls_stream *s)
{
    uint8_t got[8];
    size_t n;
    int rc = 0;
    while (rc == 0 && !tls_stream_is_ready(s)) {
        tls_stream_recv(s, d->aio, got, sizeof got);
        nng_aio_wait(d->aio);
        rc = tls_stream_received(s, d->aio, &n);
    }
    return rc == 0;
}

static bool greet(struct dialler *d, struct tls_stream *s)
{
    uint8_t hello[8] = {0, 'S', 'P', 0, 0, 0x30, 0, 0}, got[8];
    size_t n = 0;
    tls_stream_send(s, d->aio, hello, sizeof hello);
    nng_aio_wait(d->aio);
    int rc = tls_stream_sent(s, d->aio, &n);
    for (n = 0; rc == 0 && n == 0;) {
        tls_stream_recv(s, d->aio, got, sizeof got);
        nng_aio_wait(d->aio);
        rc = tls_stream_received(s, d->aio, &n);
    }
    return rc == 0;
}

bool dialler_connect(struct dialler *d, struct tls_stream *s)
{
    *s = (struct tls_stream){0};
    nng_stream_dialer_dial(d->dialer, d->aio);
    nng_aio_wait(d->aio);
    if (nng_aio_result(d->aio) != 0)
        return false;
    nng_stream *nng = nng_aio_get_output(d->aio, 0);
    if (tls_stream_open(s, nng, d->tls, TLS_PORT_CLIENTS, false))
        return shake(d, s) && greet(d, s);
    nng_stream_free(nng);
    return false;
}

/* ---- many ---- */

struct newcomers {
    struct newcomer {
        struct newcomers *all;
        pthread_t thread;
        struct dialler dialler;
    } each[NEWCOMERS_MAX];
    unsigned threads;
    atomic_bool stops, failed;
    atomic_uint_least64_t n;
};

static void *come_and_go(void *newcomer)
{
    struct newcomer *c = newcomer;
    while (!atomic_load(&c->all->stops)) {
        struct tls_stream s;
        if (dialler_connect(&c->dialler, &s))
            atomic_fetch_add(&c->all->n, 1);
        else
            atomic_store(&c->all->failed, true);
        if (s.nng != NULL)
            tls_stream_close(&s);
        tls_stream_free(&s); /* nothing is under way: the thread has waited for it */
    }
    return NULL;
}

struct newcomers *newcomers_start(const char *address, struct tls_context *tls, unsigned threads)
{
    struct newcomers *all = calloc(1, sizeof *all);
    bool ok = all != NULL;
    for (unsigned i = 0; ok && i < threads && i < NEWCOMERS_MAX; i++) {
        struct newcomer *c = &all->each[i];
        c->all = all;
        ok = dialler_open(&c->dialler, address, tls) &&
             pthread_create(&c->thread, NULL, come_and_go, c) == 0;
        if (ok)
            all->threads++;
        else
            dialler_close(&c->dialler);
    }
    if (ok)
        return all;
    if (all != NULL)
        newcomers_stop(all);
    return NULL;
}

uint64_t newcomers_n(void *newcomers)
{
    return atomic_load(&((struct newcomers *)newcomers)->n);
}

bool newcomers_stop(struct newcomers *all)
{
    atomic_store(&all->stops, true);
    for (unsigned i = 0; i < all->threads; i++) {
        pthread_join(all->each[i].thread, NULL);
        dialler_close(&all->each[i].dialler);
    }
    bool ok = !atomic_load(&all->failed);
    free(all);
    return ok;
}
