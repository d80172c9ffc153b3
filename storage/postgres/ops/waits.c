/* WAITS: what commits wait for, in words. */
#include <inttypes.h>
#include <stdio.h>

#include "storage/postgres/postgres.h"

void pg_waits_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    (void)r;
    pg_add_text(p, s->cluster);
}

enum { IS_STANDBY, STANDBYS, PID, PROGRAM, ROLE, STATE, SECONDS };

/* Of another role's session most is hidden: its state, and for how long. */
static const char *describe_holder(struct arena *arena, const PGresult *result)
{
    const char *program = PQgetvalue(result, 0, PROGRAM), *state = PQgetvalue(result, 0, STATE);
    char since[64] = "";
    if (state[0] != '\0')
        snprintf(since, sizeof since, ", %.30s for %" PRIu64 " s", state,
                 pg_get_int(result, 0, SECONDS));
    return arena_printf(arena,
                        "a database session holds a lock: pid %" PRIu64
                        ", %.40s%swith role %.40s%s; end it, or run pg_terminate_backend(pid)",
                        pg_get_int(result, 0, PID), program, program[0] == '\0' ? "" : " ",
                        PQgetvalue(result, 0, ROLE), since);
}

int pg_waits_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    struct store_waits *waits = &r->u.waits;
    (void)s;
    waits->why = "";
    if (PQntuples(result) == 0)
        return 0;
    if (pg_get_bool(result, 0, IS_STANDBY))
        waits->why = arena_printf(r->arena,
                                  "commits wait for a synchronous standby: start it, or remove it "
                                  "from synchronous_standby_names (now '%.60s')",
                                  PQgetvalue(result, 0, STANDBYS));
    else
        waits->why = describe_holder(r->arena, result);
    return waits->why == NULL ? store__fail_memory(r) : 0;
}
