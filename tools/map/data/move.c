/* troupe take and troupe give-back: the commands, and what they check before anything moves. */
#include "tools/map/data/move.h"

#include <limits.h>
#include <string.h>

#include "tools/map/install/change.h"
#include "tools/map/install/schema.h"
#include "tools/map/install/writers.h"

enum {
    DEFAULT_BATCH = 1024,
    DEFAULT_IN_FLIGHT = 4,
    CALL_MS_MIN = 10000, /* a short --timeout is meant for busy entities, not for full batches */
};

static const char take_about[] =
    "Transfers write ownership of entities from the SQL tables to Troupe. Afterwards,\n"
    "calls change them, and the application's writes to their rows are rejected. The\n"
    "transfer needs no downtime. An entity is refused if writing its state back would\n"
    "change its rows.\n\n"
    "Examples:\n"
    "  troupe take venue --where \"country = 'FR'\"\n"
    "  troupe take venue/42 user/7\n"
    "  troupe take venue,user\n\n"
    "Entities whose rows are being written are retried until --timeout. After Ctrl-C\n"
    "or a crash, run the command again: it skips entities that are already taken.";

static const char give_back_about[] =
    "Returns write ownership of entities to the SQL tables. Troupe writes their rows, and\n"
    "the application can change them again. An entity is refused if its rows do not yield\n"
    "its state, or if it has reminders, tasks, or delayed or parked messages. Fields\n"
    "without a column are dropped and listed.\n\n"
    "Examples:\n"
    "  troupe give-back venue,user\n"
    "  troupe give-back venue/42\n\n"
    "Entities with messages in flight, and entities that a message takes again, are\n"
    "retried until --timeout. List the senders' kind first. After Ctrl-C or a crash,\n"
    "run the command again.";

static const char epilogue[] =
    "Exit codes: 0 all transferred; 1 some are refused, busy or left; 2 usage error;\n"
    "3 no reply from the nodes or the database.";

static bool check_map(struct move *m, const struct chosen *kind)
{
    struct db *db = &m->session.db;
    if (kind->map->in.sql == NULL)
        return db_fail(db, "the map of %s has no `in`, so Troupe owns all of its entities",
                       kind->kind);
    if (m->to_troupe && !schema_require(&m->session, kind->map))
        return false;
    if (kind->map->out_n > 0 || (m->to_troupe ? m->one_way : m->discard))
        return true;
    return db_fail(db,
                   m->to_troupe
                       ? "the map of %s has no `out`, so changes in Troupe could never be written "
                         "back to the rows. Add `out`, or use --one-way"
                       : "the map of %s has no `out`, so the tables do not have the changes made "
                         "in Troupe. Add `out`, or drop those changes with --discard",
                   kind->kind);
}

static int check_maps(struct move *m)
{
    struct map_session *s = &m->session;
    for (size_t k = 0; k < m->choice.kinds_n; k++)
        if (!check_map(m, &m->choice.kinds[k]))
            return map_failed(s, NULL);
    for (size_t k = 0; k < m->choice.kinds_n; k++) {
        const struct chosen *kind = &m->choice.kinds[k];
        if (!nodes_confirmed(s, kind->kind, kind->revision, m->common.timeout_ms)) {
            map_failed(s, NULL);
            return EXIT_UNREACHED;
        }
        troupe__rpc__keeper_request__init(&m->rules[k]);
        if (!m->to_troupe && !rules_of_map(s, kind->map, &m->whys, &m->rules[k]))
            return map_failed(s, NULL);
    }
    return EXIT_OK;
}

static bool warn_of_writers(struct move *m)
{
    for (size_t k = 0; k < m->choice.kinds_n; k++) {
        uint64_t counts[MOVE_ENDS_N] = {0};
        move__count(&m->lists[k], counts);
        if (counts[MOVE_WAITS] == 0)
            continue;
        writers_tell_if_unknown(&m->session, m->choice.kinds[k].kind, stderr);
        json_t *writers = writers_of(&m->session, m->choice.kinds[k].kind);
        if (writers == NULL)
            return false;
        json_array_extend(m->writers, writers);
        json_decref(writers);
    }
    if (json_array_size(m->writers) > 0 && !m->common.json) {
        fprintf(stderr,
                "These SQL writers will no longer be able to change the rows of taken entities:\n");
        writers_print(m->writers, stderr);
        fputc('\n', stderr);
    }
    return true;
}

/* Counts what waits as moved. Only an id that was typed can lack rows. */
static bool pretend(struct move *m)
{
    for (size_t k = 0; k < m->choice.kinds_n; k++) {
        const struct chosen *kind = &m->choice.kinds[k];
        for (size_t i = 0; i < m->lists[k].n; i++) {
            struct kept *e = &m->lists[k].all[i];
            bool has_rows = true;
            if (e->end != MOVE_WAITS)
                continue;
            if (m->to_troupe && kind->ids_n > 0 &&
                !keepers_has_rows(&m->session, kind, e->id, &has_rows))
                return false;
            e->end = has_rows ? MOVE_MOVED : MOVE_REFUSED;
            e->lacks_rows = !has_rows;
            e->why = KEEPERS_NO_ROWS;
        }
    }
    return true;
}

/* Tells what typed ids without rows may have meant. The tables keep every name that Troupe does
 * not, so a mistyped one would count as given back before. */
static void refuse_missing(struct move *m)
{
    for (size_t k = 0; k < m->choice.kinds_n; k++) {
        const struct chosen *kind = &m->choice.kinds[k];
        for (size_t i = 0; kind->ids_n > 0 && i < m->lists[k].n; i++) {
            struct kept *e = &m->lists[k].all[i];
            bool is_suspect =
                m->to_troupe ? e->end == MOVE_REFUSED && e->lacks_rows : e->end == MOVE_BEFORE;
            const char *why = is_suspect ? keepers_missing(&m->session, kind, e->id) : NULL;
            if (why != NULL) {
                e->end = MOVE_REFUSED;
                e->why = why;
            }
        }
    }
}

static int run(struct map_session *s, void *data)
{
    struct move *m = data;
    int code = choice_open(&m->choice, s, m->run.client, &m->common);
    if (code != EXIT_OK || (code = check_maps(m)) != EXIT_OK)
        return code;
    if (!move__find(m) || (m->to_troupe && !warn_of_writers(m)) || (m->dry_run && !pretend(m)))
        return map_failed(s, NULL);
    if (!m->dry_run)
        code = move__all(m);
    refuse_missing(m);
    int outcome = move__report(m);
    return code != EXIT_OK ? code : outcome;
}

static int connect_and_run(struct move *m)
{
    m->run.common = m->common;
    if (m->run.common.timeout_ms < CALL_MS_MIN)
        m->run.common.timeout_ms = CALL_MS_MIN;
    arena_init(&m->whys, 0, 0);
    m->dropped = db__must(json_array());
    m->writers = db__must(json_array());
    int code = load_run_open(&m->run, -1);
    if (code == EXIT_OK)
        code = map_connect(&m->session, run, m);
    code = load_run_close(&m->run, code);
    for (size_t k = 0; k < m->choice.kinds_n; k++)
        keepers_free(&m->lists[k]);
    json_decref(m->writers);
    json_decref(m->dropped);
    arena_close(&m->whys);
    return code;
}

static int move(bool to_troupe, int argc, char **argv)
{
    const char *command = to_troupe ? "take" : "give-back";
    const char *about = to_troupe ? take_about : give_back_about;
    struct move m = {
        .to_troupe = to_troupe,
        .common.timeout_ms = LOAD_TIMEOUT_MS,
        .session.command = command,
        .run = {.command = command, .batch_calls = DEFAULT_BATCH, .in_flight = DEFAULT_IN_FLIGHT},
    };
    const struct option options[] = {
        FLAG_OPTION(to_troupe ? "one-way" : "drop-pending",
                    to_troupe ? &m.one_way : &m.drop_pending,
                    to_troupe ? "proceed even if the map has no `out`"
                              : "drop and list reminders, tasks, and delayed or\n"
                                "parked messages"),
        WHERE_OPTION(&m.choice),
        FLAG_OPTION("dry-run", &m.dry_run, "only count the entities"),
        FLAG_OPTION("discard", &m.discard,
                    to_troupe ? "discard row values that the state cannot hold"
                              : "discard changes that are not in the tables"),
        NUMBER_OPTION("batch", &m.run.batch_calls, 1, 4096, "N",
                      "entities per message (default 1024)"),
        NUMBER_OPTION("in-flight", &m.run.in_flight, 1, STREAMS_MAX, "N",
                      "maximum messages in flight (default 4)"),
        MAP_OPTIONS(&m.session),
        {0},
    };
    const struct usage usage = USAGE(command, CHOICE_ARGUMENTS, 1, INT_MAX, &m.common, options);
    int code = choice_parse(&m.choice, &usage, argc, argv);
    if (code == OPTIONS_GO_ON)
        code = connect_and_run(&m);
    choice_close(&m.choice);
    return code;
}

int map_take(int argc, char **argv)
{
    return move(true, argc, argv);
}

int map_give_back(int argc, char **argv)
{
    return move(false, argc, argv);
}
