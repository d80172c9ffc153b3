/* The contract of storage/store_tables.h against a real server, with a map that is written by hand.
 * tables_out_sql.py has what only PostgreSQL can do to a map. */
#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/unit/storage/contract/constraints.h"
#include "tests/unit/storage/contract/parts.h"
#include "tests/unit/storage/contract/tables.h"

_Static_assert(TABLES_REFUSED == 13 && TABLES_POISON == 66, "in the SQL below");

static struct pg_fixture server;

static const char TABLE[] =
    "CREATE TABLE t (id text PRIMARY KEY, n int CHECK (n <> 13));"
    "CREATE FUNCTION troupe.map_in_1(ids text[]) RETURNS TABLE (id text, state text)"
    " LANGUAGE sql AS $$ SELECT id, json_build_object('n', n + 0 / (n - 66))::text FROM public.t"
    " WHERE id = ANY (ids) $$;"
    "CREATE FUNCTION troupe.map_out_1(ids text[], states jsonb[], gone text[]) RETURNS void"
    " LANGUAGE sql AS $$ DELETE FROM public.t WHERE id = ANY (gone); INSERT INTO public.t"
    " SELECT id, (state->>'n')::int FROM unnest(ids, states) s (id, state)"
    " ON CONFLICT (id) DO UPDATE SET n = excluded.n $$;"
    "INSERT INTO troupe.map (cluster_id, kind, revision, source, reads, writes)"
    " VALUES (1, 'k', 1, '', false, true);"
    "CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
    " IF current_setting('troupe.writes', true) = 'k' THEN RETURN NULL; END IF;"
    " INSERT INTO troupe.keeper SELECT 1, 'k', convert_to(coalesce(NEW.id, OLD.id), 'UTF8'), "
    "'tables'"
    " ON CONFLICT DO NOTHING; PERFORM FROM troupe.keeper"
    " WHERE id = convert_to(coalesce(NEW.id, OLD.id), 'UTF8') FOR SHARE;"
    " IF NOT (SELECT reads FROM troupe.map) OR coalesce(NEW.id, OLD.id) IN"
    " (SELECT convert_from(id, 'UTF8') FROM troupe.keeper WHERE keeper = 'troupe')"
    " THEN RAISE 'kept by Troupe'; END IF;"
    " INSERT INTO troupe.changed (cluster_id, kind, id) VALUES (1, 'k', coalesce(NEW.id, OLD.id));"
    " RETURN NULL; END $$;"
    "CREATE TRIGGER guard AFTER INSERT OR UPDATE OR DELETE ON t"
    " FOR EACH ROW EXECUTE FUNCTION guard();"
    "CREATE FUNCTION put(p_id text, p_n int) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN"
    " IF p_n < 0 THEN DELETE FROM t WHERE id = p_id; ELSE INSERT INTO t VALUES (p_id, p_n)"
    " ON CONFLICT (id) DO UPDATE SET n = p_n; END IF; RETURN true;"
    " EXCEPTION WHEN raise_exception THEN RETURN false; END $$";

static const char READS[] = "UPDATE troupe.map SET reads = true; INSERT INTO troupe.keeper"
                            " SELECT 1, kind, id, 'troupe' FROM troupe.entity WHERE NOT deleted";

static void create(const struct store_fixture *fixture, char url[CONTRACT_URL_BYTES])
{
    (void)fixture;
    pg_fixture_url(&server, "postgres", url, CONTRACT_URL_BYTES);
}

static void destroy(const struct store_fixture *fixture, const char *url)
{
    (void)fixture;
    (void)url;
    pg_fixture_sql(&server, "postgres",
                   "SET client_min_messages = warning; DROP SCHEMA public CASCADE;"
                   "CREATE SCHEMA public; DROP FUNCTION IF EXISTS troupe.map_in_1, "
                   "troupe.map_out_1, troupe.map_out_2;"
                   "TRUNCATE troupe.kind_entry, troupe.cluster_meta, troupe.entity, troupe.keeper, "
                   "troupe.changed, "
                   "troupe.conflict,"
                   " troupe.entry_key, troupe.behind, troupe.wrote, troupe.wake, troupe.purge_mark "
                   "RESTART IDENTITY CASCADE");
}

static void use_map(const struct store_fixture *fixture, const char *url, bool reads)
{
    (void)fixture;
    (void)url;
    pg_fixture_sql(&server, "postgres", TABLE);
    if (reads)
        pg_fixture_sql(&server, "postgres", READS);
}

static void use_taking_map(const struct store_fixture *fixture, const char *url)
{
    (void)fixture;
    (void)url;
    pg_fixture_sql(&server, "postgres",
                   "UPDATE troupe.map SET revision = revision + 1, takes = true, writes = false");
}

static void hold(const struct store_fixture *fixture, const char *url, const char *id)
{
    static PGconn *pg;
    char sql[512] = "COMMIT";
    (void)fixture;
    if (id != NULL) {
        pg = PQconnectdb(url);
        snprintf(sql, sizeof sql, "BEGIN; UPDATE t SET n = n WHERE id = $id$%s$id$", id);
    }
    PGresult *result = PQexec(pg, sql);
    assert_int_equal(PQresultStatus(result), PGRES_COMMAND_OK);
    PQclear(result);
    if (id == NULL)
        PQfinish(pg);
}

static bool set(const struct store_fixture *fixture, const char *url, const char *id, int n)
{
    char sql[512];
    (void)fixture;
    (void)url;
    snprintf(sql, sizeof sql, "SELECT put($id$%s$id$, %d)", id, n);
    return pg_fixture_is(&server, "postgres", sql);
}

static int get(const struct store_fixture *fixture, const char *url, const char *id)
{
    int n = TABLES_NO_ROW;
    (void)fixture;
    PGconn *pg = PQconnectdb(url);
    PGresult *result =
        PQexecParams(pg, "SELECT n FROM t WHERE id = $1", 1, NULL, &id, NULL, NULL, 0);
    assert_int_equal(PQresultStatus(result), PGRES_TUPLES_OK);
    if (PQntuples(result) > 0)
        n = (int)strtol(PQgetvalue(result, 0, 0), NULL, 10);
    PQclear(result);
    PQfinish(pg);
    return n;
}

static void use_constrained_maps(const char *url)
{
    (void)url;
    pg_fixture_sql(
        &server, "postgres",
        CONSTRAINTS_TABLES
        "CREATE SEQUENCE line;"
        "CREATE FUNCTION bar() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'is barred';"
        " END $$; CREATE TRIGGER bar BEFORE INSERT ON child FOR EACH ROW"
        " WHEN (NEW.id = 'barred') EXECUTE FUNCTION bar();"
        "CREATE FUNCTION troupe.map_out_1(ids text[], states jsonb[], gone text[]) RETURNS void"
        " LANGUAGE plpgsql AS $$ BEGIN"
        " PERFORM troupe.assign_keys('k', id, '[\"lines\"]', 'public.line',"
        " state, '[\"id\"]', 'number') FROM unnest(ids, states) s (id, state);"
        " INSERT INTO public.child SELECT id, state->>'email', (state->>'n')::int,"
        " state->>'parent', state->>'friend' FROM unnest(ids, states) s (id, state)"
        " ON CONFLICT (id) DO UPDATE SET email = excluded.email; END $$;"
        "CREATE FUNCTION troupe.map_out_2(ids text[], states jsonb[], gone text[]) RETURNS void"
        " LANGUAGE sql AS $$ INSERT INTO public.parent SELECT unnest(ids)"
        " ON CONFLICT DO NOTHING $$;"
        "INSERT INTO troupe.map (cluster_id, kind, revision, source, reads, writes)"
        " VALUES (1, 'k', 1, '', false, true), (1, 'p', 1, '', false, true)");
}

static long count_children(const char *url, const char *condition)
{
    char sql[512];
    snprintf(sql, sizeof sql, "SELECT FROM child WHERE %s", condition);
    PGconn *pg = PQconnectdb(url);
    PGresult *result = PQexec(pg, sql);
    assert_int_equal(PQresultStatus(result), PGRES_TUPLES_OK);
    long n = PQntuples(result);
    PQclear(result);
    PQfinish(pg);
    return n;
}

int main(void)
{
    static const struct store_fixture store = {
        .name = "postgres", .create = create, .destroy = destroy};
    if (!pg_fixture_open(&server))
        return 77;
    int failed =
        store_contract_tables_run(&(struct store_tables_fixture){.store = &store,
                                                                 .use_map = use_map,
                                                                 .set = set,
                                                                 .get = get,
                                                                 .use_taking_map = use_taking_map,
                                                                 .hold = hold});
    failed += store_contract_constraints_run(&(struct store_constraints_fixture){
        &store, use_constrained_maps, count_children, "one_email", "has_parent", "has_friend"});
    pg_fixture_close(&server);
    return failed;
}
