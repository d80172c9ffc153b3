/* Stores an entity's plans in a system collection (collections/entity/system.h) while they are
 * large. They return to the row when they have shrunk to a quarter of its share. */
#include "node/plans/entity/entries.h"
#include "node/plans/entity/planning.h"

struct destination {
    struct entities *es;
    struct entity *e;
};

static int put_entry(void *data, struct troupe_bytes key, struct troupe_bytes value)
{
    const struct destination *to = data;
    return system__put(to->es, to->e, &planning__owner, key, value);
}

static int remove_entry(void *data, struct troupe_bytes key)
{
    const struct destination *to = data;
    return system__remove(to->es, to->e, &planning__owner, key);
}

static void clear_entries(void *data)
{
    system__clear(((const struct destination *)data)->e, &planning__owner);
}

/* A table-backed entity knows only its tombstone's row, so that must have all receipts. */
static bool belongs_in_row(const struct entities *es, const struct entity *e, const struct plans *p)
{
    return e->absent && es->kinds->all[e->kind].map != 0 && p->sends_n + p->reminders_n == 0;
}

static void choose_place(struct entities *es, const struct entity *e, struct plans *p)
{
    size_t bytes = plans_stored_bytes(p), row_bytes = es->self->config.backlog.row_bytes;
    if (p->in_entries && !e->undecided && (bytes <= row_bytes / 4 || belongs_in_row(es, e, p)))
        plans_move_to_row(p);
    else if (!p->in_entries && bytes > row_bytes && !belongs_in_row(es, e, p))
        plans_move_to_entries(p);
}

static int write_changes(struct entities *es, struct entity *e)
{
    struct plans *p = entity__plans(e);
    struct destination to = {es, e};
    const struct plans_sink sink = {put_entry, remove_entry, clear_entries, &to};
    if (p == NULL)
        return 0;
    choose_place(es, e, p);
    return p->changed_bytes == 0 ? 0 : plans_write_entries(p, &sink);
}

static bool is_unread(const struct entity *e)
{
    return entity__plans(e) != NULL && entity__plans(e)->reading != NULL;
}

static int read_entry(struct entities *es, struct entity *e, struct troupe_bytes key,
                      struct troupe_bytes value)
{
    (void)es;
    return plans_read_entry(entity__plans(e), key, value);
}

static int finish(struct entities *es, struct entity *e)
{
    struct plans *p = entity__plans(e);
    int rc = plans_finish_reading(p);
    if (rc == 0 && belongs_in_row(es, e, p)) /* a transaction has deleted it, or the map is new */
        entity__distrust_wake(e);
    return rc != 0 ? rc : planning__loaded(es, e);
}

/* Plans in a row count whole, since the next write may turn them all into entries. */
static size_t changed_bytes(const struct entity *e)
{
    const struct plans *p = entity__plans(e);
    if (p == NULL)
        return 0;
    return p->changed_bytes + (p->in_entries ? 0 : plans_stored_bytes(p));
}

const struct system_owner planning__owner = {.name = "\1plans",
                                             .is_unread = is_unread,
                                             .read = read_entry,
                                             .finish = finish,
                                             .write = write_changes,
                                             .changed_bytes = changed_bytes};
