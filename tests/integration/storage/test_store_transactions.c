/* TRANSACT against a real server, where other sessions run at the same time. A request that writes
 * the state "pause" stops just before its commit, until the test releases an advisory lock. */
#include <libpq-fe.h>
#include <stdlib.h>

#include "storage/postgres/postgres.h"
#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/unit/storage/contract/entries_rig.h"
#include "tests/unit/storage/contract/transactions_rig.h"

enum { OURS = 5, THEIRS = 6, SHORT_MS = 50 };

static const char PAUSES[] =
    "CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS $$ BEGIN"
    " PERFORM pg_advisory_xact_lock_shared(1); RETURN NULL; END $$;"
    "CREATE CONSTRAINT TRIGGER pause AFTER INSERT OR UPDATE ON troupe.entity INITIALLY DEFERRED"
    " FOR EACH ROW WHEN (NEW.state = 'pause') EXECUTE FUNCTION pause()";

static const char MAP[] =
    "CREATE TABLE t (id text PRIMARY KEY, n int);"
    "CREATE FUNCTION troupe.map_out_1(ids text[], states jsonb[], gone text[]) RETURNS void"
    " LANGUAGE sql AS $$ SELECT pg_sleep(60) WHERE 'slow' = ANY (ids); INSERT INTO public.t"
    " SELECT id, (state->>'n')::int FROM unnest(ids, states) s (id, state)"
    " ON CONFLICT (id) DO UPDATE SET n = excluded.n $$;"
    "INSERT INTO troupe.map (cluster_id, kind, revision, source, reads, writes)"
    " SELECT max(id), 'k', 1, '', false, true FROM troupe.cluster_meta;"
    "INSERT INTO t VALUES ('x', 0)";

#define OF_THE_CLUSTER " cluster_id = (SELECT max(id) FROM troupe.cluster_meta)"

static const struct store_fixture FIXTURE = {.name = "postgres"};
static struct pg_fixture server;

/* A cluster of its own for each test. "a" owns OURS, with "x"; "b" owns THEIRS, with "y". */
static struct {
    struct contract_store a, b, c;
    PGconn *other;
    uint64_t epoch;
    struct commit first, second;
} w;

static long sql(const char *text)
{
    PGresult *result = PQexec(w.other, text);
    if (PQresultStatus(result) != PGRES_TUPLES_OK && PQresultStatus(result) != PGRES_COMMAND_OK)
        fail_msg("%.200s: %s", text, PQerrorMessage(w.other));
    bool has_value = PQntuples(result) > 0 && PQnfields(result) > 0;
    long number = has_value ? strtol(PQgetvalue(result, 0, 0), NULL, 10) : 0;
    PQclear(result);
    return number;
}

static void wait_for_locks(struct contract_store *s, uint32_t lock_ms)
{
    struct pg_store *pg = (struct pg_store *)(void *)s->store;
    pg->timeout_ms = CONTRACT_DEADLINE_MS;
    pg_settings(pg, CONTRACT_DEADLINE_MS, pg->settings);
    pg_settings(pg, lock_ms, pg->settings_save);
}

static struct store_row row(store_partition_id pid, const char *id, uint64_t version,
                            const char *state)
{
    struct store_row made = contract_row(pid, id, w.epoch, version, state);
    made.stored = true;
    return made;
}

static uint64_t version_of(store_partition_id pid, const char *id)
{
    return commit_stored_version(&w.c, row(pid, id, 0, "").key);
}

static void begin(uint32_t lock_ms)
{
    static unsigned clusters;
    char url[CONTRACT_URL_BYTES], cluster[16];
    struct contract_store *stores[] = {&w.a, &w.b, &w.c};
    snprintf(cluster, sizeof cluster, "c%u", ++clusters);
    pg_fixture_url(&server, "postgres", url, sizeof url);
    for (size_t i = 0; i < 3; i++) {
        contract_open(stores[i], &FIXTURE, url, cluster, CONTRACT_PARTITIONS);
        wait_for_locks(stores[i], lock_ms);
        contract_must_register(stores[i], (const char *[]){"a", "b", "c"}[i], i + 1);
    }
    w.other = PQconnectdb(url);
    sql("SET application_name = 'by hand'");
    if (clusters == 1)
        sql(PAUSES);
    w.epoch = contract_must_claim(&w.a, "a", 1, OURS);
    contract_must_claim(&w.b, "b", 1, THEIRS);
    assert_int_equal(contract_must_save(&w.a, "a", 1, row(OURS, "x", 1, "")), 1);
    assert_int_equal(contract_must_save(&w.a, "a", 1, row(OURS, "z", 1, "")), 1);
    assert_int_equal(contract_must_save(&w.b, "b", 1, row(THEIRS, "y", 1, "")), 1);
    contract_must_renew(&w.a, "a", 1, CONTRACT_TTL_MS); /* clears the claim's xmax */
}

static void end(void)
{
    PQfinish(w.other);
    contract_close(&w.a);
    contract_close(&w.b);
    contract_close(&w.c);
    commit_reset(&w.first);
    commit_reset(&w.second);
}

/* Runs the stores until n sessions wait for a lock, one of them for this request. */
static void expect_waiting(const struct contract_request *q, long n)
{
    uint64_t deadline = uv_hrtime() + (uint64_t)CONTRACT_DEADLINE_MS * 1000000;
    while (sql("SELECT count(*) FROM pg_locks WHERE NOT granted") < n) {
        contract_turn(&w.a);
        contract_turn(&w.b);
        contract_turn(&w.c);
        assert_true(!q->done && uv_hrtime() < deadline);
    }
}

static void submit_paused(struct contract_store *s, struct commit *c)
{
    sql("SELECT pg_advisory_lock(1)");
    commit_submit(s, c);
    expect_waiting(&c->q, 1);
}

static void resume(void)
{
    sql("SELECT pg_advisory_unlock(1)");
}

static void finish(struct contract_store *s, struct commit *c, enum store_group_outcome outcome)
{
    contract_wait(s, &c->q);
    commit_expect(c, 0, outcome, NULL);
}

/* Submits a request that takes a partition from its owner: a claim by "c", or a transfer to it. */
static void submit_takeover(struct contract_request *q, bool claims, store_partition_id pid)
{
    static struct store_move move;
    const char *owner = pid == OURS ? "a" : "b";
    move = (struct store_move){.partition_id = pid, .epoch = w.epoch};
    if (claims) {
        assert_int_equal(contract_leave(&w.c, q, owner, 1), 0);
        contract_free(q);
        contract_init(q, STORE_CLAIM);
        q->r.u.claim = (struct store_claim){.name = "c",
                                            .generation = 1,
                                            .partition_ids = &move.partition_id,
                                            .partition_ids_n = 1};
    } else {
        contract_init(q, STORE_TRANSFER);
        q->r.u.transfer = (struct store_transfer){.name = owner,
                                                  .generation = 1,
                                                  .to = "c",
                                                  .to_generation = 1,
                                                  .cause = STORE_CAUSE_JOIN,
                                                  .moves = &move,
                                                  .moves_n = 1};
    }
    contract_submit(&w.c, q);
}

/* Rewrites "x" and "y", after which "a" commits them with one UPDATE. */
static void learn_partitions(void)
{
    commit_add(&w.first, 0, RUN_A, row(OURS, "x", 1, ""));
    commit_add(&w.first, 0, RUN_B, row(THEIRS, "y", 1, ""));
    commit_run(&w.a, &w.first);
    commit_reset(&w.first);
    contract_must_renew(&w.b, "b", 1, CONTRACT_TTL_MS);
}

/* The second commit could share the locks of the first, but must not pass the takeover. */
static void a_takeover_waits_for_a_commit_and_is_not_passed(void **state)
{
    (void)state;
    for (int round = 0; round < 6; round++) {
        struct contract_request q;
        store_partition_id pid = round < 2 ? OURS : THEIRS;
        uint16_t run = pid == OURS ? RUN_A : RUN_B;
        const char *id = pid == OURS ? "z" : "y";
        begin(CONTRACT_DEADLINE_MS);
        if (round >= 4)
            learn_partitions();
        commit_add(&w.first, 0, RUN_A, row(OURS, "x", 2, "pause"));
        commit_add(&w.first, 0, run, row(pid, id, 2, ""));
        submit_paused(&w.a, &w.first);
        assert_true(version_of(OURS, "x") == 1 && version_of(pid, id) == 1);
        submit_takeover(&q, round % 2 == 0, pid);
        expect_waiting(&q, 2);
        commit_add(&w.second, 0, run, row(pid, "later", 1, ""));
        commit_submit(&w.b, &w.second);
        expect_waiting(&w.second.q, 3);
        resume();
        assert_int_equal(contract_wait(&w.c, &q), 0);
        assert_true(version_of(OURS, "x") == 2 && version_of(pid, id) == 2);
        finish(&w.a, &w.first, STORE_GROUP_WRITTEN);
        finish(&w.b, &w.second, STORE_GROUP_FENCED);
        contract_free(&q);
        end();
    }
}

/* The renewals clear the takeover's xmax, so that only `state` or `takeovers` can tell. */
static void a_known_partition_is_fenced_after_a_takeover(void **state)
{
    (void)state;
    for (int round = 0; round < 4; round++) {
        struct contract_request q;
        store_partition_id pid = round < 2 ? OURS : THEIRS;
        begin(CONTRACT_DEADLINE_MS);
        learn_partitions();
        submit_takeover(&q, round % 2 == 0, pid);
        assert_int_equal(contract_wait(&w.c, &q), 0);
        sql("UPDATE troupe.node_lease SET renewed_at = now()");
        commit_add(&w.first, 0, RUN_A, row(OURS, "x", 2, ""));
        commit_add(&w.first, 0, RUN_B, row(THEIRS, "y", 2, ""));
        commit_run(&w.a, &w.first);
        commit_expect(&w.first, 0, STORE_GROUP_FENCED, pid == OURS ? "x" : "y");
        assert_true(version_of(OURS, "x") == 1 && version_of(THEIRS, "y") == 1);
        contract_free(&q);
        end();
    }
}

/* The takeover does not take the run's lock, so the partition's row is the only fence. */
static void a_commit_sees_a_takeover_that_it_has_waited_for(void **state)
{
    (void)state;
    begin(CONTRACT_DEADLINE_MS);
    sql("BEGIN; UPDATE troupe.partition SET owner = 'c', epoch = epoch + 1 WHERE pid = 6 "
        "AND" OF_THE_CLUSTER);
    commit_add(&w.first, 0, RUN_A, row(OURS, "x", 2, ""));
    commit_add(&w.first, 0, RUN_B, row(THEIRS, "y", 2, ""));
    commit_submit(&w.a, &w.first);
    expect_waiting(&w.first.q, 1);
    sql("COMMIT");
    finish(&w.a, &w.first, STORE_GROUP_FENCED);
    assert_true(version_of(OURS, "x") == 1 && version_of(THEIRS, "y") == 1);
    end();
}

/* The entity in question is another run's, new, the caller's own, or another run's in a known
 * partition. The last two are one UPDATE. */
static void a_resolve_and_a_late_commit_agree(void **state)
{
    (void)state;
    static const char *const ids[] = {"y", "new", "z", "y"};
    for (int round = 0; round < 8; round++) {
        bool commits = round % 2 == 0;
        const char *id = ids[round / 2];
        store_partition_id pid = round / 2 == 2 ? OURS : THEIRS;
        uint16_t run = pid == OURS ? RUN_A : RUN_B;
        begin(CONTRACT_DEADLINE_MS);
        if (round >= 6)
            learn_partitions();
        commit_add(&w.first, 0, RUN_A, row(OURS, "x", 2, ""));
        commit_add(&w.first, 0, run, row(pid, id, 2, commits ? "pause" : ""));
        commit_add_resolve(&w.second, run, row(pid, id, 3, commits ? "" : "pause"), 2);
        struct commit *late = commits ? &w.second : &w.first;
        submit_paused(commits ? &w.a : &w.b, commits ? &w.first : &w.second);
        commit_submit(commits ? &w.b : &w.a, late);
        expect_waiting(&late->q, 2);
        resume();
        finish(&w.a, &w.first, commits ? STORE_GROUP_WRITTEN : STORE_GROUP_OUTDATED);
        finish(&w.b, &w.second, commits ? STORE_GROUP_FOUND : STORE_GROUP_WRITTEN);
        assert_int_equal(version_of(OURS, "x"), commits ? 2 : 1);
        assert_int_equal(version_of(pid, id), commits ? 2 : 3);
        end();
    }
}

static void a_commit_sees_a_purge_that_it_has_waited_for(void **state)
{
    (void)state;
    char purge[512];
    begin(CONTRACT_DEADLINE_MS);
    struct store_row purged = row(THEIRS, "never saved", 1, "");
    snprintf(purge, sizeof purge,
             "BEGIN; SELECT troupe.rescue_lock(name, 'b', 1, false) FROM troupe.cluster_meta;"
             "INSERT INTO troupe.purge_mark (cluster_id, hash, epoch, version, at)"
             " SELECT max(id), %lld, %lld, 1, now() FROM troupe.cluster_meta",
             (long long)store_mark_hash(COMMIT_MARK_SECRET, &purged.key), (long long)w.epoch);
    sql(purge);
    commit_add(&w.first, 0, RUN_B, purged);
    commit_submit(&w.a, &w.first);
    expect_waiting(&w.first.q, 1);
    sql("COMMIT");
    finish(&w.a, &w.first, STORE_GROUP_OUTDATED);
    end();
}

static void a_locked_row_stops_only_its_group(void **state)
{
    (void)state;
    static const struct {
        const char *sql, *id;
    } locks[] = {
        {"SELECT FROM troupe.entity WHERE id = 'y' AND" OF_THE_CLUSTER " FOR UPDATE", "y"},
        {"SELECT FROM troupe.partition WHERE pid = 6 AND" OF_THE_CLUSTER " FOR UPDATE", "y"},
        {"SELECT FROM troupe.wake WHERE" OF_THE_CLUSTER " FOR UPDATE", "y"},
        {"SELECT FROM troupe.collection WHERE" OF_THE_CLUSTER " FOR UPDATE", "y"},
        {"INSERT INTO troupe.entity SELECT max(id), 6, 'k', 'new', 1, 1, false, '', ''"
         " FROM troupe.cluster_meta",
         "new"},
    };
    struct arena a;
    struct section_collection log = {
        .name = troupe_bytes_of("l"), .number = 1, .low = 1, .next = 1};
    arena_init(&a, 0, 0);
    begin(SHORT_MS);
    struct store_row busy = row(THEIRS, "y", 2, "");
    busy.wake = (struct store_wake){.changed = true, .due_ms = 1};
    contract_push(&a, &log, "first");
    busy.envelope = contract_section(&a, &log, 1);
    assert_int_equal(contract_must_save(&w.b, "b", 1, busy), 1);
    contract_push(&a, &log, "second");
    busy.envelope = contract_section(&a, &log, 1);
    busy.version++;
    for (size_t i = 0; i < sizeof locks / sizeof locks[0]; i++) {
        bool is_new = strcmp(locks[i].id, "new") == 0;
        sql("BEGIN");
        sql(locks[i].sql);
        commit_reset(&w.first);
        commit_add(&w.first, 0, RUN_A, row(OURS, "x", 2, ""));
        commit_add(&w.first, 0, RUN_B, is_new ? row(THEIRS, "new", 1, "") : busy);
        commit_add(&w.first, 1, RUN_A, row(OURS, "z", 2 + i, ""));
        commit_run(&w.a, &w.first);
        commit_expect(&w.first, 0, STORE_GROUP_LOCKED, locks[i].id);
        commit_expect(&w.first, 1, STORE_GROUP_WRITTEN, NULL);
        assert_true(is_new || strstr(w.first.groups[0].why, "application by hand") != NULL);
        assert_true(version_of(OURS, "x") == 1 && version_of(OURS, "z") == 2 + i);
        sql("ROLLBACK");
    }
    arena_close(&a);
    end();
}

static void own_rows_and_resolves_meet_a_locked_row(void **state)
{
    (void)state;
    begin(SHORT_MS);
    sql("BEGIN; SELECT FROM troupe.entity WHERE id = 'z' AND" OF_THE_CLUSTER " FOR UPDATE");
    commit_add(&w.first, 0, RUN_A, row(OURS, "z", 2, ""));
    commit_add(&w.first, 1, RUN_A, row(OURS, "x", 2, ""));
    commit_run(&w.a, &w.first);
    commit_expect(&w.first, 0, STORE_GROUP_LOCKED, "z");
    commit_expect(&w.first, 1, STORE_GROUP_WRITTEN, NULL);
    for (uint64_t in_question = 1; in_question <= 2; in_question++) {
        commit_reset(&w.first);
        commit_add_resolve(&w.first, RUN_A, row(OURS, "z", 3, ""), in_question);
        commit_run(&w.a, &w.first);
        commit_expect(&w.first, 0, in_question == 1 ? STORE_GROUP_FOUND : STORE_GROUP_LOCKED, "z");
    }
    end();
}

static void commits_go_on_while_a_session_keeps_a_runs_lock(void **state)
{
    (void)state;
    begin(SHORT_MS);
    learn_partitions();
    sql("SELECT pg_advisory_lock(hashtext('troupe.run'), troupe.run_key(name, 'b', 1))"
        " FROM troupe.cluster_meta");
    for (uint64_t version = 2; version <= 3; version++) {
        commit_reset(&w.first);
        commit_add(&w.first, 0, RUN_B, row(THEIRS, "y", version, ""));
        commit_run(&w.a, &w.first);
        assert_int_equal(version_of(THEIRS, "y"), version);
        assert_true(((struct pg_store *)(void *)w.a.store)->held->runs_locked);
    }
    end();
}

static void own_stored_rows_need_no_function(void **state)
{
    (void)state;
    begin(CONTRACT_DEADLINE_MS);
    contract_must_claim(&w.a, "a", 1, 7);
    contract_must_renew(&w.a, "a", 1, CONTRACT_TTL_MS);
    for (uint64_t version = 2; version <= 3; version++) {
        commit_reset(&w.first);
        commit_add(&w.first, 0, RUN_A, row(OURS, "x", version, ""));
        commit_add(&w.first, 0, RUN_A, row(7, "w", version, ""));
        commit_submit(&w.a, &w.first);
        finish(&w.a, &w.first, STORE_GROUP_WRITTEN);
        sql(version == 2 ? "ALTER FUNCTION troupe.transact RENAME TO away"
                         : "ALTER FUNCTION troupe.away RENAME TO transact");
    }
    assert_true(version_of(OURS, "x") == 3 && version_of(7, "w") == 3);
    end();
}

static void known_rows_of_another_run_need_no_function(void **state)
{
    (void)state;
    begin(CONTRACT_DEADLINE_MS);
    learn_partitions();
    sql("ALTER FUNCTION troupe.transact RENAME TO away");
    commit_add(&w.first, 0, RUN_A, row(OURS, "x", 2, ""));
    commit_add(&w.first, 0, RUN_B, row(THEIRS, "y", 2, ""));
    commit_submit(&w.a, &w.first);
    int rc = contract_wait(&w.a, &w.first.q);
    sql("ALTER FUNCTION troupe.away RENAME TO transact");
    assert_int_equal(rc, 0);
    assert_true(version_of(OURS, "x") == 2 && version_of(THEIRS, "y") == 2);
    end();
}

static struct store_row mapped(const char *id)
{
    struct store_row made = row(OURS, id, 2, "");
    made.tables = STORE_TABLES_STATE;
    made.json = troupe_bytes_of("{\"n\":1}");
    return made;
}

static void a_locked_or_slow_table_stops_its_group(void **state)
{
    (void)state;
    begin(SHORT_MS);
    sql(MAP);
    sql("BEGIN; SELECT FROM t FOR UPDATE");
    commit_add(&w.first, 0, RUN_A, mapped("x"));
    commit_add(&w.first, 0, RUN_B, row(THEIRS, "y", 2, ""));
    commit_add(&w.first, 1, RUN_A, mapped("z"));
    commit_run(&w.a, &w.first);
    commit_expect(&w.first, 0, STORE_GROUP_LOCKED, "x");
    commit_expect(&w.first, 1, STORE_GROUP_WRITTEN, NULL);
    sql("ROLLBACK");
    assert_true(version_of(OURS, "x") == 1 && version_of(THEIRS, "y") == 1);
    assert_int_equal(sql("SELECT count(*) FROM t WHERE n = 1 AND id = 'z'"), 1);

    sql("BEGIN; SELECT pg_advisory_xact_lock(hashtext('troupe.map'), hashtext(cluster_id || '/k'))"
        " FROM troupe.map");
    commit_run(&w.a, &w.first);
    commit_expect(&w.first, 0, STORE_GROUP_LOCKED, "x");
    commit_expect(&w.first, 1, STORE_GROUP_WRITTEN, NULL);
    sql("ROLLBACK; DELETE FROM troupe.behind");

    commit_add(&w.second, 0, RUN_A, mapped("slow"));
    commit_add(&w.second, 1, RUN_B, row(THEIRS, "y", 2, ""));
    commit_submit(&w.a, &w.second);
    finish(&w.a, &w.second, STORE_GROUP_LOCKED);
    assert_true(version_of(OURS, "slow") == 0 && version_of(THEIRS, "y") == 2);
    assert_int_equal(sql("SELECT count(*) FROM troupe.behind"), 0);
    end();
}

static void a_restored_entity_waits_for_its_comparison(void **state)
{
    (void)state;
    begin(SHORT_MS);
    sql("INSERT INTO troupe.map (cluster_id, kind, revision, source, reads, writes)"
        " SELECT max(id), 'k', 1, '', true, true FROM troupe.cluster_meta;"
        "INSERT INTO troupe.keeper (cluster_id, kind, id, keeper, store_oid)"
        " SELECT max(id), 'k', 'x', 'troupe', 0 FROM troupe.cluster_meta");
    commit_add(&w.first, 0, RUN_A, mapped("x"));
    commit_add(&w.first, 0, RUN_B, row(THEIRS, "y", 2, ""));
    for (int repeat = 0; repeat < 2; repeat++) {
        commit_run(&w.a, &w.first);
        commit_expect(&w.first, 0, STORE_GROUP_LOCKED, "x");
    }
    assert_true(version_of(OURS, "x") == 1 && version_of(THEIRS, "y") == 1);
    assert_int_equal(sql("SELECT version FROM troupe.restored WHERE" OF_THE_CLUSTER), 1);
    assert_int_equal(sql("SELECT count(*) FROM troupe.behind WHERE" OF_THE_CLUSTER), 1);
    end();
}

/* The second round is without prepared statements, as behind a pooler. */
static void a_broken_connection_leaves_a_commit_in_doubt(void **state)
{
    (void)state;
    for (int round = 0; round < 2; round++) {
        begin(CONTRACT_DEADLINE_MS);
        ((struct pg_store *)(void *)w.a.store)->prepare = round == 0;
        commit_add(&w.first, 0, RUN_A, row(OURS, "x", 2, "pause"));
        commit_add(&w.first, 0, RUN_A, row(OURS, "z", 2, ""));
        submit_paused(&w.a, &w.first);
        sql("SELECT pg_terminate_backend(pid) FROM pg_locks WHERE NOT granted");
        assert_int_equal(contract_wait(&w.a, &w.first.q), TROUPE_EOUTCOME);
        resume();
        commit_run(&w.a, &w.first);
        commit_expect(&w.first, 0, STORE_GROUP_WRITTEN, NULL);
        assert_true(version_of(OURS, "x") == 2 && version_of(OURS, "z") == 2);
        end();
    }
}

/* Two nodes write the same entities, with their runs in opposite orders, beside saves and
 * transfers. Nobody gives up on a lock, so a deadlock would fail a request. */
static void concurrent_requests_do_not_deadlock(void **state)
{
    (void)state;
    static const struct store_run swapped[] = {{"b", 1}, {"a", 1}};
    begin(CONTRACT_DEADLINE_MS);
    for (uint64_t version = 2; version < 100; version += 2) {
        struct contract_request save, transfer;
        struct store_row rows[] = {row(OURS, "x", 1, ""), row(OURS, "z", 1, "")};
        struct store_move move = {.partition_id = OURS + (store_partition_id)(version / 2 % 2),
                                  .epoch = 0};
        struct commit *both[] = {&w.first, &w.second};
        for (uint16_t i = 0; i < 2; i++) {
            commit_reset(both[i]);
            commit_add(both[i], 0, i, row(OURS, "x", version + i, ""));
            commit_add(both[i], 0, i, row(OURS, "z", version + i, ""));
            commit_add(both[i], 0, !i, row(THEIRS, "y", version + i, ""));
        }
        struct store_transact *t = commit_prepare(&w.second);
        t->runs = swapped;
        t->runs_n = 2;
        contract_init(&save, STORE_SAVE);
        save.r.u.save =
            (struct store_save){.name = "a", .generation = 1, .rows = rows, .rows_n = 2};
        commit_submit(&w.a, &w.first);
        contract_submit(&w.b, &w.second.q);
        contract_submit(&w.a, &save);
        contract_init(&transfer, STORE_TRANSFER); /* takes all its locks, and moves nothing */
        transfer.r.u.transfer =
            (struct store_transfer){.name = move.partition_id == OURS ? "a" : "b",
                                    .generation = 1,
                                    .to = "c",
                                    .to_generation = 1,
                                    .cause = STORE_CAUSE_JOIN,
                                    .moves = &move,
                                    .moves_n = 1};
        contract_submit(&w.c, &transfer);
        assert_int_equal(contract_wait(&w.c, &transfer), 0);
        assert_int_equal(contract_wait(&w.a, &w.first.q), 0);
        assert_int_equal(contract_wait(&w.a, &save), 0);
        finish(&w.b, &w.second, STORE_GROUP_WRITTEN);
        assert_int_equal(
            sql("SELECT count(DISTINCT version) FROM troupe.entity WHERE" OF_THE_CLUSTER), 1);
        contract_free(&save);
        contract_free(&transfer);
    }
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_takeover_waits_for_a_commit_and_is_not_passed),
        cmocka_unit_test(a_known_partition_is_fenced_after_a_takeover),
        cmocka_unit_test(a_commit_sees_a_takeover_that_it_has_waited_for),
        cmocka_unit_test(a_resolve_and_a_late_commit_agree),
        cmocka_unit_test(a_commit_sees_a_purge_that_it_has_waited_for),
        cmocka_unit_test(a_locked_row_stops_only_its_group),
        cmocka_unit_test(own_rows_and_resolves_meet_a_locked_row),
        cmocka_unit_test(commits_go_on_while_a_session_keeps_a_runs_lock),
        cmocka_unit_test(own_stored_rows_need_no_function),
        cmocka_unit_test(known_rows_of_another_run_need_no_function),
        cmocka_unit_test(a_locked_or_slow_table_stops_its_group),
        cmocka_unit_test(a_restored_entity_waits_for_its_comparison),
        cmocka_unit_test(a_broken_connection_leaves_a_commit_in_doubt),
        cmocka_unit_test(concurrent_requests_do_not_deadlock),
    };
    if (!pg_fixture_open(&server))
        return 77;
    int failed = cmocka_run_group_tests_name("transactions on postgres", tests, NULL, NULL);
    pg_fixture_close(&server);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
