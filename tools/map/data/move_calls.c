/* Calls `$keeper` of the entities, as `troupe load` makes its calls, kind after kind.
 *
 * Those that are busy are asked again. A message from an entity that Troupe still keeps may take
 * one that has been given back, so `give-back` ends only when the database has none left. */
#include <string.h>

#include "common/base/name.h"
#include "keeper.pb-c.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/now.h"
#include "tools/map/common/catalog.h"
#include "tools/map/data/move.h"

enum { PAUSE_MS_MIN = 10, PAUSE_MS_MAX = 320 };

static const char TAKEN_AGAIN[] = "calls or messages have taken it again: stop them, or give back "
                                  "their senders, too";

/* ---- finding ---- */

static void mark(struct move *m, struct kept *e)
{
    bool is_there = e->by_troupe == m->to_troupe;
    const char *why = NULL;
    if (e->end == MOVE_WAITS && is_there) {
        e->end = MOVE_BEFORE;
    } else if (e->end == MOVE_WAITS && name_check_id(troupe_bytes_of(e->id), &why) != 0) {
        e->end = MOVE_REFUSED;
        e->why = why;
    } else if ((e->end == MOVE_MOVED || e->end == MOVE_BEFORE) && !is_there) {
        e->end = MOVE_BUSY;
        e->why = TAKEN_AGAIN;
    }
}

bool move__find(struct move *m)
{
    for (size_t k = 0; k < m->choice.kinds_n; k++) {
        struct kept_list *list = &m->lists[k];
        if (!keepers_list(&m->session, &m->choice.kinds[k],
                          m->to_troupe ? KEEPERS_WITH_ROWS : KEEPERS_OF_TROUPE, list))
            return false;
        for (size_t i = 0; i < list->n; i++)
            mark(m, &list->all[i]);
    }
    return true;
}

/* ---- answers ---- */

/* Returns a copy; the reason of many entities in a row is kept once. */
static const char *keep_why(struct move *m, struct troupe_bytes why)
{
    if (m->last_why == NULL || !troupe_bytes_equal(troupe_bytes_of(m->last_why), why))
        m->last_why = catalog_printf(&m->whys, "%.*s", (int)why.len,
                                     why.len > 0 ? (const char *)why.data : "");
    return m->last_why;
}

static void take_reply(struct move *m, struct kept *e, const Troupe__Rpc__Keeper *reply)
{
    const struct chosen *kind = &m->choice.kinds[m->asking];
    switch (reply->outcome) {
    case TROUPE__RPC__KEEPER__OUTCOME__MOVED:
    case TROUPE__RPC__KEEPER__OUTCOME__ALREADY: /* since it was found, perhaps by a first attempt */
        e->end = MOVE_MOVED;
        e->by_troupe = m->to_troupe;
        break;
    case TROUPE__RPC__KEEPER__OUTCOME__NO_ROWS:
        e->end = kind->ids_n > 0 ? MOVE_REFUSED : MOVE_NO_ROWS;
        e->lacks_rows = true;
        e->why = KEEPERS_NO_ROWS;
        break;
    default:
        e->end = MOVE_BUSY;
        e->why = keep_why(m, troupe_bytes_of(reply->why));
    }
    for (size_t i = 0; i < reply->n_dropped; i++)
        json_array_append_new(
            m->dropped,
            json_pack("{s:o, s:o}", "entity",
                      view_text_json(catalog_printf(&m->whys, "%s/%s", kind->kind, e->id)), "what",
                      view_text_json(reply->dropped[i])));
}

static bool passes(enum troupe_status status)
{
    return status == TROUPE_UNAVAILABLE || status == TROUPE_ABORTED || status == TROUPE_UNKNOWN ||
           status == TROUPE_DEADLINE_EXCEEDED || status == TROUPE_RESOURCE_EXHAUSTED;
}

static bool take_result(void *data, uint64_t place, const struct troupe_call_result *result)
{
    struct move *m = data;
    struct kept *e = &m->lists[m->asking].all[place];
    if (result->status == TROUPE_CANCELLED) /* never sent */
        return false;
    if (!result->answered) {
        m->silence = keep_why(m, result->message);
        return false;
    }
    Troupe__Rpc__Keeper *reply =
        result->status != TROUPE_OK
            ? NULL
            : troupe__rpc__keeper__unpack(NULL, result->payload.len, result->payload.data);
    if (reply != NULL) {
        take_reply(m, e, reply);
        troupe__rpc__keeper__free_unpacked(reply, NULL);
    } else {
        e->end = passes(result->status) ? MOVE_BUSY : MOVE_REFUSED;
        e->why = keep_why(m, result->message);
    }
    return e->end != MOVE_BUSY;
}

/* ---- calls ---- */

static uint64_t count_open(const struct move *m)
{
    uint64_t counts[MOVE_ENDS_N] = {0};
    for (size_t k = 0; k < m->choice.kinds_n; k++)
        move__count(&m->lists[k], counts);
    return counts[MOVE_WAITS] + counts[MOVE_BUSY];
}

/* Moves the bar by the entities that have come to an end, and returns whether to stop. */
static bool must_stop(struct move *m)
{
    struct load_counts counts = load_report_counts(&m->run.report);
    m->run.read_bytes = counts.ok + counts.failed;
    return load_run_must_stop(&m->run);
}

static void while_waiting(void *data)
{
    must_stop(data);
}

/* Asks each entity of a kind that waits or was busy, and awaits the answers. */
static int ask_kind(struct move *m, size_t place)
{
    struct load_run *run = &m->run;
    const struct kept_list *list = &m->lists[place];
    Troupe__Rpc__KeeperRequest request = m->rules[place];
    request.keeper = m->to_troupe ? TROUPE__RPC__KEEPER_REQUEST__SIDE__TROUPE
                                  : TROUPE__RPC__KEEPER_REQUEST__SIDE__TABLES;
    request.discard = m->discard;
    request.drop_pending = m->drop_pending;
    uint8_t *packed = catalog_alloc(&m->session.db.arena,
                                    troupe__rpc__keeper_request__get_packed_size(&request), 1);
    struct load_line call = {
        .kind = troupe_bytes_of(m->choice.kinds[place].kind),
        .method = troupe_bytes_of("$keeper"),
        .payload = troupe_bytes(packed, troupe__rpc__keeper_request__pack(&request, packed)),
        .ack = TROUPE_ACK_MEMORY, /* the method itself waits for the commit */
    };
    int code = EXIT_OK;
    m->asking = place;
    for (size_t i = 0; i < list->n && code == EXIT_OK; i++) {
        if (list->all[i].end != MOVE_WAITS && list->all[i].end != MOVE_BUSY)
            continue;
        if (must_stop(m))
            break;
        call.id = troupe_bytes_of(list->all[i].id);
        run->line = i;
        code = load_run_add(run, &call);
    }
    code = load_run_end(run, code);
    move__show_dropped(m);
    return code;
}

static int ask_all(struct move *m)
{
    int code = EXIT_OK;
    m->run.whole_bytes = m->run.read_bytes + count_open(m);
    for (size_t k = 0; k < m->choice.kinds_n && code == EXIT_OK; k++)
        code = ask_kind(m, k);
    m->stopped = must_stop(m);
    progress_wipe(&m->run.progress);
    return code;
}

int move__all(struct move *m)
{
    m->run.report.listener = (struct load_listener){.result = take_result, .data = m};
    int code = load_run_begin(&m->run);
    m->run.progress.what = "entities";
    m->run.streams.waiting = while_waiting;
    m->run.streams.waiting_data = m;
    uint64_t until_ms = 0, pause = PAUSE_MS_MIN;
    while (code == EXIT_OK && (code = ask_all(m)) == EXIT_OK && !m->stopped) {
        if (until_ms == 0)
            until_ms = now_ms() + m->common.timeout_ms;
        bool is_over = now_ms() >= until_ms;
        if (!m->to_troupe && (is_over || count_open(m) == 0) && !move__find(m)) {
            db_fail(&m->session.db,
                    "%s. Run the command again: some entities may have been retaken",
                    m->session.db.error);
            return map_failed(&m->session, NULL);
        }
        if (is_over || count_open(m) == 0)
            break;
        pause_ms(pause);
        pause = pause < PAUSE_MS_MAX ? 2 * pause : pause;
    }
    return code;
}
