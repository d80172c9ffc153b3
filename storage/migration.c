/* See migration.h. */
#include "storage/migration.h"

#include <stdio.h>
#include <time.h>

enum { POLL_MS = 100 };

static int fail_live(const struct migration_lease *lease, char errmsg[STORE_ERRMSG_BYTES])
{
    snprintf(errmsg, STORE_ERRMSG_BYTES,
             "node '%.64s' of cluster '%.48s' is running an earlier version of Troupe; nothing was "
             "changed. To upgrade: stop all nodes, migrate, start",
             lease->name, lease->cluster);
    return TROUPE_EVERSION;
}

int migration_await_silence(migration_find_fn find, void *db,
                            void (*report)(void *data, const char *line), void *data,
                            char errmsg[STORE_ERRMSG_BYTES])
{
    struct migration_lease lease;
    char line[STORE_ERRMSG_BYTES];
    int rc = find(db, &lease, errmsg);
    if (rc != 0 || !lease.found)
        return rc;
    snprintf(line, sizeof line,
             "waiting to see whether node '%.64s' of cluster '%.48s' is still running", lease.name,
             lease.cluster);
    report(data, line);
    int64_t first_ms = lease.renewed_ms;
    while (rc == 0 && lease.found) {
        if (lease.renewed_ms > first_ms)
            return fail_live(&lease, errmsg);
        nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
        rc = find(db, &lease, errmsg);
    }
    return rc;
}

int migration_check_silence(migration_find_fn find, void *db, char errmsg[STORE_ERRMSG_BYTES])
{
    struct migration_lease lease;
    int rc = find(db, &lease, errmsg);
    return rc == 0 && lease.found ? fail_live(&lease, errmsg) : rc;
}
