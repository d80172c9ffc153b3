/* Dials that time out just as they connect. */
#include <arpa/inet.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/net/dial.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    DIALERS = 8,
    DIALS = 4000, /* of each dialer; about one dial in 10,000 connects just as it times out */
    TIMEOUT_MS = 1,
};

static struct address_list server;

struct dialer {
    pthread_t thread;
    sem_t ended;
    atomic_uint reports;
};

/* Greets each connection and resets it, so that no port stays in TIME_WAIT. */
static void *serve(void *listener)
{
    static const uint8_t hello[] = WIRE_HELLO(WIRE_REP);
    for (int fd; (fd = accept(*(int *)listener, NULL, NULL)) >= 0; close(fd)) {
        send(fd, hello, sizeof hello, MSG_NOSIGNAL);
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1},
                   sizeof(struct linger));
    }
    return NULL;
}

static void on_done(void *data, int rc)
{
    struct dialer *d = data;
    (void)rc;
    atomic_fetch_add(&d->reports, 1);
    sem_post(&d->ended);
}

static void *dial_repeatedly(void *data)
{
    struct dialer *d = data;
    struct dial dial;
    dial_init(&dial);
    for (int i = 0; i < DIALS; i++) {
        const struct dial_options options = {.node = "",
                                             .ours = WIRE_REQ,
                                             .theirs = WIRE_REP,
                                             .timeout_ms = TIMEOUT_MS,
                                             .done = on_done,
                                             .data = d};
        if (dial_begin(&dial, &server.items[0], &options) != 0)
            break;
        sem_wait(&d->ended);
        dial_end(&dial);
    }
    pthread_mutex_destroy(&dial.mu);
    return NULL;
}

static void each_dial_reports_once(void **state)
{
    (void)state;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(listener, SOMAXCONN), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &(socklen_t){sizeof at}), 0);
    char text[32];
    snprintf(text, sizeof text, "127.0.0.1:%u", ntohs(at.sin_port));
    assert_int_equal(address_list_of_node(&server, text), 0);
    pthread_t serving;
    assert_int_equal(pthread_create(&serving, NULL, serve, &listener), 0);

    static struct dialer dialers[DIALERS];
    for (int i = 0; i < DIALERS; i++) {
        sem_init(&dialers[i].ended, 0, 0);
        assert_int_equal(pthread_create(&dialers[i].thread, NULL, dial_repeatedly, &dialers[i]), 0);
    }
    for (int i = 0; i < DIALERS; i++)
        pthread_join(dialers[i].thread, NULL);
    shutdown(listener, SHUT_RDWR);
    pthread_join(serving, NULL);
    close(listener);
    address_list_close(&server);
    for (int i = 0; i < DIALERS; i++)
        assert_int_equal(atomic_load(&dialers[i].reports), DIALS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_dial_reports_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
