/* troupe map rebuild: notes all of a kind as behind, and watches the nodes write it, page by page.
 * The notes are in the store, so the work goes on if the command ends. */
#include <stdio.h>

#include "tools/cli/common/duration.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/progress.h"
#include "tools/map/install/change.h"

static const char about[] =
    "Rewrites the rows of a kind's Troupe-owned entities from their saved states, and\n"
    "waits until each is written or rejected. The nodes continue if you interrupt\n"
    "the command.";

static const char epilogue[] =
    "Exit codes: 0 all rows written; 1 a table rejected some; 3 no node is writing them.";

enum { LOOK_EVERY_MS = 100 };

struct rebuild {
    const char *kind;
    uint32_t timeout_ms;
    uint64_t all_n;
    bool stalled;
    struct map_facts facts;
};

static uint64_t waiting(const struct map_facts *facts)
{
    return facts->behind_n - facts->refused_n;
}

/* Looks until nothing waits, or no fewer have for the timeout. */
static bool watch(struct map_session *s, struct rebuild *r)
{
    struct progress progress;
    uint64_t fewest = UINT64_MAX, moved_ms = 0;
    bool ok;
    progress_init(&progress, true, now_ms());
    progress.what = "entities";
    for (;;) {
        uint64_t asked_ms = now_ms();
        ok = change_facts(s, r->kind, false, &r->facts);
        if (ok && waiting(&r->facts) < fewest) {
            fewest = waiting(&r->facts);
            moved_ms = now_ms();
        }
        if (!ok || fewest == 0 || now_ms() >= moved_ms + r->timeout_ms)
            break;
        uint64_t done = fewest < r->all_n ? r->all_n - fewest : 0;
        progress_show(&progress, now_ms(), done, r->facts.refused_n, done, r->all_n);
        /* Counting costs as much as there is behind, and is to leave the database to the nodes. */
        pause_ms(LOOK_EVERY_MS + 4 * (now_ms() - asked_ms));
    }
    progress_wipe(&progress);
    r->stalled = fewest > 0;
    return ok;
}

static bool check_map(struct map_session *s, struct rebuild *r)
{
    if (!change_facts(s, r->kind, false, &r->facts))
        return false;
    if (r->facts.revision == 0)
        return db_fail(&s->db, "%s has no map; `troupe map` lists those in use", r->kind);
    return r->facts.writes ||
           db_fail(&s->db, "the map of %s has no `out`, so it writes no rows", r->kind);
}

static int run(struct map_session *s, void *data)
{
    struct rebuild *r = data;
    char number[OUTPUT_NUMBER_BYTES], all[OUTPUT_NUMBER_BYTES], time[DURATION_TEXT_BYTES];
    if (!change_open(s, true) || !check_map(s, r) ||
        !change_note_behind(s, r->kind, r->timeout_ms, &r->all_n) || !watch(s, r) ||
        !check_map(s, r))
        return map_failed(s, NULL);
    uint64_t left_n = r->facts.behind_n < r->all_n ? r->facts.behind_n : r->all_n;
    printf("%s: the rows of %s of %s entities are written.\n", r->kind,
           output_number(r->all_n - left_n, number), output_number(r->all_n, all));
    if (r->facts.refused_n > 0) {
        printf("%s rejected; the nodes will retry:\n", output_number(r->facts.refused_n, number));
        if (!change_print_refusals(s, r->kind))
            return map_failed(s, NULL);
    }
    if (!r->stalled)
        return r->facts.refused_n == 0 ? EXIT_OK : EXIT_ANSWERED;
    db_fail(&s->db,
            "no node has written any rows for %s (--timeout): see `troupe status`. The rest stay "
            "queued",
            duration_text(r->timeout_ms, time));
    map_failed(s, NULL);
    return EXIT_UNREACHED;
}

int map_rebuild(int argc, char **argv)
{
    struct map_session session = {.command = "map rebuild"};
    struct rebuild rebuild = {.timeout_ms = 30000};
    const struct option options[] = {
        MAP_OPTIONS(&session),
        DURATION_OPTION("timeout", &rebuild.timeout_ms, "fail after this long without progress"),
        {0},
    };
    const struct usage usage = USAGE(session.command, "KIND", 1, 1, NULL, options);
    char *arguments[1];
    int n, code = options_parse(&usage, argc, argv, arguments, &n);
    if (code != OPTIONS_GO_ON)
        return code;
    rebuild.kind = arguments[0];
    return map_connect(&session, run, &rebuild);
}
