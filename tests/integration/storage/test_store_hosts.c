/* The Postgres store and urls that lead to several places, some of which are of no use. */
#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "storage/postgres/postgres.h"
#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/integration/fixtures/tcp_switch.h"
#include "tests/unit/storage/contract/parts.h"

static const struct store_fixture FIXTURE = {.name = "hosts"};

static struct pg_fixture server;
static struct tcp_switch port;
static bool has_server;

static int set_up(void **state)
{
    char path[TCP_SWITCH_PATH_BYTES];
    (void)state;
    has_server = pg_fixture_open(&server);
    if (!has_server)
        return 0;
    snprintf(path, sizeof path, "%s/.s.PGSQL.5432", server.dir);
    tcp_switch_open(&port, path);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (!has_server)
        return 0;
    tcp_switch_close(&port);
    pg_fixture_close(&server);
    return 0;
}

static struct pg_store *pg_of(const struct contract_store *s)
{
    return (struct pg_store *)(void *)s->store;
}

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

/* Takes connections, and says nothing, as a host whose power is cut: the system waits for that
 * longer than anybody here. */
static int listen_silently(int *number)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, len), 0);
    assert_int_equal(listen(fd, 64), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &len), 0);
    *number = ntohs(address.sin_port);
    return fd;
}

static void wait_until_ready(struct contract_store *s, const struct pg_conn *c)
{
    uint64_t until_ms = now_ms() + CONTRACT_DEADLINE_MS;
    while (c->state != PG_READY) {
        contract_turn(s);
        if (now_ms() > until_ms)
            fail_msg("%s", pg_of(s)->last_error);
    }
}

/* The first connections wait for it, each for its deadline; later ones try it last. */
static void a_silent_first_host_is_passed_over(void **state)
{
    struct contract_store s;
    char url[CONTRACT_URL_BYTES];
    int silent_port = 0, silent = has_server ? listen_silently(&silent_port) : -1;
    (void)state;
    if (!has_server)
        skip();
    pg_fixture_url(&server, "postgres", url, sizeof url); /* makes the schema */
    contract_open(&s, &FIXTURE, url, "c", CONTRACT_PARTITIONS);
    contract_close(&s);
    snprintf(url, sizeof url, "postgres://postgres@127.0.0.1:%d,localhost:%d/postgres", silent_port,
             port.port);
    contract_open(&s, &FIXTURE, url, "c", CONTRACT_PARTITIONS);
    struct pg_store *pg = pg_of(&s);
    for (unsigned i = 0; i < pg->conns_n; i++)
        wait_until_ready(&s, &pg->conns[i]);
    uint64_t from_ms = now_ms();
    pg_conn_break(&pg->conns[1], "of the test");
    wait_until_ready(&s, &pg->conns[1]);
    assert_true(now_ms() - from_ms < PG_CONNECT_MS);
    contract_must_register(&s, "a", 1);
    contract_close(&s);
    close(silent);
}

static bool saves(struct contract_store *s, uint64_t epoch, uint64_t version)
{
    struct contract_request q;
    struct store_row row = contract_row(5, "x", epoch, version, "state");
    contract_init(&q, STORE_SAVE);
    q.r.u.save = (struct store_save){.name = "a", .generation = 1, .rows = &row, .rows_n = 1};
    contract_submit(s, &q);
    bool saved = contract_wait(s, &q) == 0 && q.r.u.save.applied == 1;
    contract_free(&q);
    return saved;
}

/* As when its power is cut: it neither answers nor closes anything. The other one takes over. */
static void a_primary_that_falls_silent_is_left(void **state)
{
    struct contract_store s;
    struct pg_fixture standby;
    char url[CONTRACT_URL_BYTES];
    pid_t pids[PG_CONNECTIONS_MAX];
    (void)state;
    if (!has_server)
        skip();
    pg_fixture_follow(&standby, &server);
    snprintf(url, sizeof url, "postgresql://postgres@/postgres?host=%s,%s", server.dir,
             standby.dir);
    contract_open(&s, &FIXTURE, url, "silent", CONTRACT_PARTITIONS);
    struct pg_store *pg = pg_of(&s);
    contract_must_register(&s, "a", 1);
    uint64_t epoch = contract_must_claim(&s, "a", 1, 5);
    for (unsigned i = 0; i < pg->conns_n; i++)
        wait_until_ready(&s, &pg->conns[i]);
    assert_true(saves(&s, epoch, 1));
    while (!pg_fixture_is(&server, "postgres",
                          "SELECT pg_current_wal_lsn() = replay_lsn FROM pg_stat_replication"))
        contract_turn(&s);
    kill(server.pid, SIGSTOP);
    for (unsigned i = 0; i < pg->conns_n; i++) {
        pids[i] = PQbackendPID(pg->conns[i].pg);
        kill(pids[i], SIGSTOP);
    }
    pg_fixture_sql(&standby, "postgres", "SELECT pg_promote()");
    uint64_t from_ms = now_ms(), until_ms = from_ms + CONTRACT_DEADLINE_MS;
    bool saved = false;
    while (!saved && now_ms() < until_ms)
        saved = saves(&s, epoch, 2);
    uint64_t took_ms = now_ms() - from_ms;
    printf("figure: saved by the other one after %d ms\n", (int)took_ms);
    for (unsigned i = 0; i < pg->conns_n; i++) /* before anything can fail */
        kill(pids[i], SIGCONT);
    kill(server.pid, SIGCONT);
    assert_true(saved);
    assert_true(pg_fixture_is(&standby, "postgres", "SELECT version = 2 FROM troupe.entity"));
    contract_close(&s);
    pg_fixture_close(&standby);
}

static struct addrinfo *address(const char *text)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST}, *found;
    char number[16];
    snprintf(number, sizeof number, "%d", port.port);
    assert_int_equal(getaddrinfo(text, number, &hints, &found), 0);
    return found;
}

/* As of "localhost", which is ::1 and 127.0.0.1 for most, and only one of them for the server. */
static void all_addresses_of_a_name_are_tried(void **state)
{
    struct contract_store s;
    char url[CONTRACT_URL_BYTES];
    (void)state;
    if (!has_server)
        skip();
    snprintf(url, sizeof url, "postgres://postgres@127.0.0.1:%d/postgres", port.port);
    contract_open(&s, &FIXTURE, url, "c", CONTRACT_PARTITIONS);
    struct pg_store *pg = pg_of(&s);
    struct pg_conn *c = &pg->conns[1];
    wait_until_ready(&s, c);
    pg_conn_break(c, "of the test");
    snprintf(c->dial.hosts.all[0].name, PG_HOST_BYTES, "database.invalid");
    c->dial.hosts.all[0].address[0] = '\0';
    c->dial.host_at = 0;
    c->state = PG_RESOLVING;
    c->started_ms = now_ms();
    struct addrinfo *found = address("127.0.0.2"); /* nobody listens there */
    found->ai_next = address("127.0.0.1");
    c->resolve.cb(&c->resolve, 0, found);
    uint64_t from_ms = now_ms();
    wait_until_ready(&s, c);
    assert_true(now_ms() - from_ms < PG_CONNECT_MS);
    assert_string_equal(PQhost(c->pg), "database.invalid");
    assert_string_equal(PQhostaddr(c->pg), "127.0.0.1");
    contract_close(&s);
}

/* By the environment, as by a service file. There is no standby. */
static void the_session_that_is_wanted_is_looked_for(void **state)
{
    struct contract_store s;
    char url[CONTRACT_URL_BYTES];
    (void)state;
    if (!has_server)
        skip();
    pg_fixture_url(&server, "postgres", url, sizeof url);
    contract_open(&s, &FIXTURE, url, "c", CONTRACT_PARTITIONS);
    setenv("PGTARGETSESSIONATTRS", "standby", 1);
    uint64_t until_ms = now_ms() + CONTRACT_DEADLINE_MS;
    while (strstr(pg_of(&s)->last_error, "standby") == NULL) {
        contract_turn(&s);
        assert_int_not_equal(pg_of(&s)->conns[1].state, PG_READY);
        assert_true(now_ms() < until_ms);
    }
    unsetenv("PGTARGETSESSIONATTRS");
    wait_until_ready(&s, &pg_of(&s)->conns[1]);
    contract_close(&s);
}

static int option_of(const struct pg_conn *c, int option)
{
    int value = -1;
    socklen_t len = sizeof value;
    assert_int_equal(getsockopt(PQsocket(c->pg), IPPROTO_TCP, option, &value, &len), 0);
    return value;
}

/* A firewall may forget a connection that says nothing for some minutes. */
static void idle_connections_are_kept_alive(void **state)
{
    static const struct {
        const char *parameters;
        int idle_s, user_ms;
    } CASES[] = {
        {"", PG_KEEPALIVE_IDLE_S, PG_KEEPALIVE_MS},
        {"?keepalives_idle=77&tcp_user_timeout=1234", 77, 1234},
    };
    (void)state;
    if (!has_server)
        skip();
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct contract_store s;
        char url[CONTRACT_URL_BYTES];
        snprintf(url, sizeof url, "postgres://postgres@127.0.0.1:%d/postgres%s", port.port,
                 CASES[i].parameters);
        contract_open(&s, &FIXTURE, url, "c", CONTRACT_PARTITIONS);
        const struct pg_conn *c = &pg_of(&s)->conns[1];
        wait_until_ready(&s, c);
        assert_int_equal(option_of(c, TCP_KEEPIDLE), CASES[i].idle_s);
        assert_int_equal(option_of(c, TCP_USER_TIMEOUT), CASES[i].user_ms);
        contract_close(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_first_host_is_passed_over),
        cmocka_unit_test(a_primary_that_falls_silent_is_left),
        cmocka_unit_test(all_addresses_of_a_name_are_tried),
        cmocka_unit_test(the_session_that_is_wanted_is_looked_for),
        cmocka_unit_test(idle_connections_are_kept_alive),
    };
    return cmocka_run_group_tests_name("store_hosts", tests, set_up, tear_down);
}
