/* HOLD: the write lock of the file keeps claims out until the commit. */
#include "storage/request.h"
#include "storage/sqlite/sqlite.h"

int sqlite__hold(struct sqlite_connection *c, struct store_request *r)
{
    struct store_hold *h = &r->u.hold;
    uint64_t begins = h->what == STORE_HOLD_BEGIN, ends = h->what == STORE_HOLD_END;
    int rc = sqlite__find_cluster(c, r);
    if (rc != 0)
        return rc;
    h->done = arena_calloc(r->arena, h->partitions_n, sizeof *h->done);
    if (h->done == NULL)
        return store__fail_memory(r);
    for (size_t i = 0; rc == 0 && i < h->partitions_n; i++) {
        const struct store_held *p = &h->partitions[i];
        rc = sqlite__run(c, r, SQL_CHANGE_HOLD,
                         SQLITE_VALUES(VALUE(p->partition_id), VALUE(p->epoch), VALUE(h->name),
                                       VALUE(begins), VALUE(ends)),
                         NULL);
        h->done[i] = sqlite3_changes(c->db) == 1;
    }
    return rc;
}
