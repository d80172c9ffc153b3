/* See history.h. */
#include "tools/sim/combined/history.h"

#include "common/base/section.h"
#include "proto/history/undo.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/json.h"
#include "tools/sim/workers/processes.h"

enum { LIMIT_MS = 30000, EXPIRY_S = 120, LOOK_MS = 250, IDLE_MS = 3000, DAY_MS = 86400000 };

#define SECRET "swordfish"

void member_declare_history(struct json_text *t, const struct release *release)
{
    if (release->history_changes > 0)
        json_text_put_literal(
            t,
            arena_printf(t->arena,
                         ",\"state_version\":%u,\"history\":{\"changes\":%u,\"days\":%d,"
                         "\"requests\":[\"soon\",\"durable\",\"transaction\",\"ask\",\"later\","
                         "\"event\",\"label\"],"
                         "\"redact\":[\"pin\"]}",
                         release->member_version, release->history_changes, MEMBER_HISTORY_DAYS));
}

void member_put_fields(struct json_text *t, const struct script_call *c)
{
    if (c->release->history_changes > 0)
        json_text_put_literal(t,
                              arena_printf(t->arena,
                                           ",\"version\":%u,\"key\":%" PRIu64
                                           ",\"cards\":[{\"pin\":\"" SECRET "%" PRIu64 "\"}]",
                                           c->release->member_version, c->random, c->random % 3));
}

/* ---- reading the store ---- */

static struct store_range read_newest(struct world *w, const struct member *m, uint64_t number)
{
    struct store_range range = {.partition_id = m->key.partition_id,
                                .number = number,
                                .reverse = true,
                                .limit = w->combined->history_changes,
                                .bytes_max = ENTRIES_READ_BYTES_MAX};
    struct store_request read = {.op = STORE_ENTRIES, .arena = &w->combined->scratch};
    read.u.entries = (struct store_entries){&range, 1};
    disk_run(w, &read);
    INVARIANT(read.error == 0);
    return range;
}

/* A rescued row still has some of its records. */
static struct troupe_bytes find_record(const struct section_collection *log,
                                       const struct store_range *stored, uint64_t change)
{
    struct section_change pending;
    for (struct troupe_bytes rest = log->changes; section_next_change(&rest, &pending);) {
        if (entry_key_seq(pending.key) == change)
            return pending.value;
    }
    for (size_t i = 0; i < stored->entries_n; i++) {
        if (entry_key_seq(stored->entries[i].key) == change)
            return stored->entries[i].value;
    }
    return troupe_bytes(NULL, 0);
}

static struct section_collection find_log(const struct store_row *row)
{
    struct section section;
    for (size_t n = section_of_row(row->envelope, &section) ? section.n : 0; n-- > 0;) {
        if (troupe_bytes_equal(section.all[n].name, troupe_bytes_of(HISTORY_COLLECTION)))
            return section.all[n];
    }
    return (struct section_collection){.low = 1, .next = 1};
}

/* ---- going back ---- */

struct walk {
    struct world *w;
    const struct member *m;
    struct arena *arena;
    struct history_undo undo;
    const struct step *step; /* the newest step whose record is still to come */
    struct troupe_bytes text;
    struct history_record record;
};

static void fail(const struct walk *k, const char *why)
{
    world_fail(k->w, "member/%s, change %" PRIu64 ": %s: %.*s", k->m->id, k->undo.change, why,
               (int)k->text.len, k->text.len == 0 ? "" : (const char *)k->text.data);
}

static bool is_via(const struct walk *k, const char *via)
{
    return troupe_bytes_equal(k->record.via, troupe_bytes_of(via));
}

static const struct order *order_of(const struct walk *k)
{
    struct troupe_bytes json = sim_json_member(k->text, "request");
    if (json.len == 0)
        return NULL;
    struct member_request request = is_via(k, "done")
                                        ? member_request_of_label(sim_json_string(json, "label"))
                                        : member_request_of(script_decode(k->arena, json));
    return combined__order(k->w, request.order);
}

static void check_state(const struct walk *k)
{
    struct troupe_bytes json = k->undo.state;
    struct member_state state =
        member_unpack(script_decode(k->arena, sim_json_member(json, "bytes")));
    if (k->step == NULL ? state.head != 0
                        : memcmp(&state, &k->step->state, sizeof state) != 0 ||
                              !troupe_bytes_equal(sim_json_member(json, "version"),
                                                  sim_json_member(k->text, "version")))
        fail(k, "going back gives a state that the member did not have");
}

static void check_record(struct walk *k)
{
    const struct history_filter steps = {.field = troupe_bytes_of("/bytes")};
    const struct order *o = order_of(k);
    struct combined_stats *stats = &k->w->stats.combined;
    if (memmem(k->text.data, k->text.len, SECRET, strlen(SECRET)) != NULL)
        fail(k, "the record has a secret");
    check_state(k);
    stats->history_records++;
    stats->history_volatile += is_via(k, "volatile");
    if (!history_matches(&k->record, &steps, k->arena)) {
        if (o != NULL && order_has(o, EFFECT_STATE) && k->record.error.len == 0)
            fail(k, "a call without effect has a record");
    } else if (k->step == NULL || (o != NULL && o != k->step->order) ||
               sim_json_number(sim_json_member(k->undo.state, "key")) != k->step->key) {
        fail(k, "the record is not that of a stored step");
    } else {
        k->step = k->step->parent;
    }
}

/* Returns whether it has reached the oldest record. */
static bool go_back(struct walk *k, const struct section_collection *log)
{
    struct store_range stored = read_newest(k->w, k->m, log->number);
    while (!k->w->failed && k->undo.change >= log->low) {
        k->text = find_record(log, &stored, k->undo.change);
        if (!history_read_record(k->text, k->arena, &k->record)) {
            if (!excuse_if(k->w, EXCUSE_COMMITS, k->w->timeline != 0))
                fail(k, "the record is missing");
            return false;
        }
        check_record(k);
        if (history_undo_step(&k->undo, &k->record) != HISTORY_GO_ON)
            fail(k, "the record does not match the state");
    }
    return true;
}

void combined__check_history(struct world *w, struct member *m, const struct store_row *row)
{
    static const char *const secrets[] = {"pin"};
    uint32_t changes = w->combined->history_changes;
    if (changes == 0)
        return;
    struct section_collection log = find_log(row);
    struct walk k = {.w = w, .m = m, .arena = &w->combined->scratch, .step = m->stored};
    struct json_text state = {.arena = k.arena};
    uint64_t all_n = row->deleted ? 0 : log.next - 1;
    m->records_n = log.next - log.low;
    m->history_number = log.number != 0 ? log.number : m->history_number;
    if (m->records_n != (all_n < changes ? all_n : changes) && !w->has_skipped_days)
        world_fail(w, "member/%s keeps %" PRIu64 " of %" PRIu64 " records", m->id, m->records_n,
                   all_n);
    redact_put(&state, &(struct redaction){.names = secrets, .n = 1}, REDACT_PLAIN,
               row->state.len == 0 ? troupe_bytes_of("{}") : row->state);
    history_undo_init(&k.undo, troupe_bytes(state.data, state.len), log.next - 1, 0);
    if ((log.number == 0 || go_back(&k, &log)) && log.low == 1 && k.step != NULL)
        fail(&k, "a stored step has no record");
    history_undo_close(&k.undo);
    m->oldest_change = log.low;
}

/* ---- the end of the run ---- */

static void pass(struct world *w, uint64_t ms)
{
    world_run(w, w->now_ns + ms * WORLD_MS);
    faults_restart(w);
}

static void check_purged(struct world *w)
{
    struct store_row row;
    for (struct member *m = w->combined->members; m != NULL; m = m->next) {
        if (m->history_number == 0 || disk_load(w, &m->key, &w->combined->scratch, &row))
            continue;
        m->records_n = read_newest(w, m, m->history_number).entries_n;
        if (m->records_n > 0)
            world_fail(w, "member/%s has no row, but its records remain", m->id);
    }
}

static void upgrade(struct world *w)
{
    w->combined->member_version++;
    for (struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        if (n->run != NULL)
            processes_reload(n->run);
    }
    pass(w, IDLE_MS);
    for (uint32_t slot = 0; slot < MEMBERS_PERMANENT && !w->failed; slot++) {
        struct order *o =
            combined__make_roles(w, w->combined->active[slot], (struct member_roles){0});
        const char *error = combined__complete(w, o, NODES_MAX, LIMIT_MS);
        if (error != NULL)
            combined__fail(w, o, "it fails after an upgrade: %s", error);
    }
}

static void expire(struct world *w)
{
    for (struct member *m = w->combined->members; m != NULL; m = m->next)
        m->first_unexpired = m->oldest_change + m->records_n;
    w->has_skipped_days = true;
    for (struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++)
        n->wall_offset_ms += INT64_C(2) * MEMBER_HISTORY_DAYS * DAY_MS;
    uint64_t end_ns = w->now_ns + EXPIRY_S * WORLD_S;
    for (const struct member *m = w->combined->members; m != NULL; m = m->next) {
        while (!w->failed && m->records_n > 0 && m->oldest_change < m->first_unexpired) {
            if (w->now_ns >= end_ns)
                world_fail(w, "member/%s: its expired records remain", m->id);
            pass(w, LOOK_MS);
        }
    }
    w->stats.combined.history_expiries++;
}

void combined_test_history(struct world *w)
{
    if (w->combined == NULL || w->failed || w->combined->history_changes == 0)
        return;
    check_purged(w);
    if (!world_chance(w, 500))
        return;
    scenario_wait_for_calm(w);
    upgrade(w);
    expire(w);
}
