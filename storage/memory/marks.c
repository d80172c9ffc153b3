/* Marks of purged names: see struct store_mark. A list, as tests purge few. */
#include <stdlib.h>

#include "storage/memory/database.h"
#include "storage/request.h"

static bool counts(const struct cluster_mark *m, uint64_t now_ms)
{
    return now_ms < m->mark.at_ms + STORE_MARK_MS;
}

int marks_leave(struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    const struct store_purge *purge = &r->u.purge;
    uint64_t hash = store_mark_hash(purge->mark_secret, &purge->key);
    struct cluster_mark *marks = realloc(c->marks, (c->marks_n + 1) * sizeof *marks);
    if (marks == NULL)
        return store__fail_memory(r);
    uint64_t version = purge->version;
    if (purge->found && purge->was.version > version)
        version = purge->was.version;
    size_t n = 0;
    for (size_t i = 0; i < c->marks_n; i++) {
        if (marks[i].hash == hash && marks[i].mark.version > version)
            version = marks[i].mark.version;
        if (marks[i].hash != hash && counts(&marks[i], now_ms))
            marks[n++] = marks[i];
    }
    marks[n] = (struct cluster_mark){hash, {purge->epoch, version, now_ms}};
    c->marks = marks;
    c->marks_n = n + 1;
    return 0;
}

int marks_load(const struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_load *load = &r->u.load;
    load->marks = NULL;
    for (size_t i = 0; c->marks_n > 0 && i < load->keys_n; i++) {
        uint64_t hash = store_mark_hash(load->mark_secret, &load->keys[i]);
        for (const struct cluster_mark *m = c->marks; m < c->marks + c->marks_n; m++) {
            if (m->hash == hash && counts(m, now_ms) && store__found_mark(r, i, m->mark) != 0)
                return r->error;
        }
    }
    return 0;
}

bool marks_cover(const struct cluster *c, uint64_t now_ms, uint64_t secret,
                 const struct store_row *row)
{
    uint64_t hash = store_mark_hash(secret, &row->key);
    for (size_t i = 0; i < c->marks_n; i++) {
        const struct store_mark *mark = &c->marks[i].mark;
        if (c->marks[i].hash == hash && counts(&c->marks[i], now_ms))
            return mark->epoch != row->epoch ? mark->epoch > row->epoch
                                             : mark->version >= row->version;
    }
    return false;
}
