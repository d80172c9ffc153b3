/* Which kinds the cluster has opened: what this node tells of its own, what follows from what the
 * others tell, and what that means for this node. See kinds.h. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/kinds/index_registry.h"
#include "node/kinds/kinds_impl.h"

enum { FRESH_MS = 100 }; /* so long the rows are not read again because of a call */

static const struct {
    enum kinds_mark mark;
    const char *name;
} MARKS[] = {{MARK_ENTRIES, "$entries"}, {MARK_BACKLOG, "$backlog"}, {MARK_HISTORY, "$history"}};

enum { MARKS_N = sizeof MARKS / sizeof MARKS[0] };

/* ---- telling ---- */

/* Returns false if out of memory. */
static bool write_mine(struct kinds *kinds)
{
    struct kinds_list mine = {0};
    kinds__append(&mine, "%" PRIu64 ";", kinds->self->generation);
    for (size_t i = 0; i < kinds->n; i++) {
        if (kinds->all[i].served)
            kinds__add(&mine, kinds->all[i].name, kinds->all[i].def->state_version);
    }
    kinds__add_maps(&mine, kinds->opened.maps);
    protection__add_own(kinds, &mine);
    registry__add_own(kinds, &mine);
    if (kinds->mixed.own.since_ms == 0) /* kinds_init does not know the time */
        kinds->mixed.own.since_ms = kinds->fx->now.wall_ms;
    interface_write(&kinds->mixed.own, &mine);
    bool is_written = !mine.has_failed && kinds__keep(&kinds->opened.mine, mine.text);
    free(mine.text);
    return is_written;
}

static void renew_now(struct kinds *kinds)
{
    if (kinds->lease->held)
        lease_renew_at(kinds->lease, kinds->fx->now.mono_ns);
}

static void tell_anew(struct kinds *kinds)
{
    kinds->opened.told = kinds->opened.telling = false;
    renew_now(kinds);
}

void kinds_registered(struct kinds *kinds)
{
    kinds->opened.told = kinds->opened.telling = false;
    kinds->opened.unanswered = kinds->opened.repeats = false;
    kinds->registry->is_unread = true;
}

bool kinds_are_settled(const struct kinds *kinds)
{
    bool settled = kinds->opened.known && !kinds->registry->is_unread;
    for (size_t i = 0; i < kinds->n; i++)
        settled &= !kinds->all[i].opening;
    return settled;
}

const char *kinds_to_tell(struct kinds *kinds)
{
    struct kinds_open *o = &kinds->opened;
    o->replaced_n = 0;
    o->telling = !o->told && write_mine(kinds);
    /* A failed renewal may still reach the store, and replace a newer list with its own. */
    o->repeats |= o->unanswered;
    o->unanswered = o->telling;
    return o->telling || o->repeats ? o->mine : NULL;
}

/* ---- opening ---- */

/* Makes the list that the store should remember: what it does, and what can be added or raised. */
static void propose(struct kinds *kinds, struct kinds_list *is)
{
    struct kinds_open *o = &kinds->opened;
    const char *list = o->open;
    struct troupe_bytes name;
    uint32_t version, all;
    while (kinds__next_entry(&list, &name, &version)) {
        if (kinds__is_stale_mark(kinds, name))
            continue;
        struct kind *k = kinds_named(kinds, name);
        bool raised = kinds__served(kinds, name) != NULL &&
                      kinds__cover(kinds, k, &all) == KINDS_ALL && all > version;
        if (k != NULL)
            k->opening = raised && !state_version_can_write(k->def, version) &&
                         state_version_can_write(k->def, all);
        kinds__add(is, name, raised ? all : version);
    }
    for (size_t i = 0; i < kinds->n; i++) {
        struct kind *k = &kinds->all[i];
        if (kinds_find(o->open, k->name, &version))
            continue;
        enum kinds_coverage covered = k->served ? kinds__cover(kinds, k, &all) : KINDS_LACKING;
        k->opening = covered != KINDS_LACKING;
        if (covered == KINDS_ALL)
            protection__add_kind(is, k->name, all);
    }
    for (size_t i = 0; i < MARKS_N; i++) {
        name = troupe_bytes_of(MARKS[i].name);
        if (kinds_has_mark(kinds, MARKS[i].mark) && !kinds_have_opened(kinds, name))
            kinds__add(is, name, 0);
    }
    kinds__mark_raised(kinds, is);
    protection__propose(kinds, is);
    registry__propose(kinds, is);
}

void kinds__propose(struct kinds *kinds)
{
    struct kinds_open *o = &kinds->opened;
    if (kinds->set.out || !kinds->lease->held || kinds->self->phase >= RUNTIME_STOPPING)
        return;
    struct kinds_list list = {0};
    const char *was = NULL, *is = NULL;
    propose(kinds, &list);
    if (!list.has_failed && strcmp(kinds__text(&list), o->open) != 0) {
        arena_reset(&kinds->set.arena);
        was = arena_printf(&kinds->set.arena, "%s", o->open);
        is = arena_printf(&kinds->set.arena, "%s", kinds__text(&list));
    }
    free(list.text);
    if (was == NULL || is == NULL)
        return;
    kinds->set.request.u.kinds =
        (struct store_kinds){.name = kinds->self->config.name,
                             .generation = kinds->self->generation,
                             .was = was,
                             .is = is,
                             .indexes = kinds->registry->changes,
                             .indexes_n = kinds->registry->changes_n,
                             .server_limit = kinds->registry->server_limit};
    slot_submit(kinds->fx, &kinds->set, STORE_KINDS);
}

bool kinds_has_mark(const struct kinds *kinds, enum kinds_mark mark)
{
    return (kinds->opened.marks & mark) == mark;
}

void kinds_set_mark(struct kinds *kinds, enum kinds_mark mark)
{
    if (kinds_has_mark(kinds, mark))
        return;
    kinds->opened.marks |= mark;
    kinds__propose(kinds);
}

/* ---- what follows ---- */

static void log_opened(struct kinds *kinds, const struct kind *k)
{
    char version[24];
    snprintf(version, sizeof version, "%u", k->write_version);
    log_add(kinds->fx, RUNTIME_INFO, "a kind is open", "kind", k->def->name, "state_version",
            version, NULL);
}

static bool open_kinds(struct kinds *kinds)
{
    struct kinds_open *o = &kinds->opened;
    bool changed = false;
    for (size_t i = 0; i < kinds->n; i++) {
        struct kind *k = &kinds->all[i];
        uint32_t version = 0, was = k->write_version;
        bool opened = kinds_find(o->open, k->name, &version);
        bool writes = opened && state_version_can_write(k->def, version),
             open = k->served && writes;
        k->paused = k->removed || (k->worker != NULL && opened && !writes);
        if (open)
            k->write_version = version;
        if (open && (!k->open || version != was))
            log_opened(kinds, k);
        changed |= open != k->open;
        k->open = open;
    }
    return changed;
}

/* Tells once which kind is held up by a node that lacks it, and again when that changes. */
static void tell_closed(struct kinds *kinds)
{
    char names[256];
    for (size_t i = 0; i < kinds->n; i++) {
        struct kind *k = &kinds->all[i];
        uint32_t version;
        bool closed = !k->removed && !k->open && !k->opening &&
                      !kinds_find(kinds->opened.open, k->name, &version);
        if (closed && !k->closed_told) {
            kinds_list_lacking(kinds, k->name, names, sizeof names);
            log_add(kinds->fx, RUNTIME_WARN, "a kind is not open: some nodes do not have it yet",
                    "kind", k->def->name, "nodes", names, NULL);
        }
        k->closed_told = closed;
    }
}

static void review(struct kinds *kinds)
{
    for (size_t i = 0; i < MARKS_N; i++) {
        if (kinds_have_opened(kinds, troupe_bytes_of(MARKS[i].name)))
            kinds->opened.marks |= MARKS[i].mark;
    }
    if (kinds__learn_maps(kinds))
        tell_anew(kinds);
    mixed__review(kinds);
    protection__review(kinds);
    kinds__propose(kinds);
    bool changed = open_kinds(kinds);
    changed |= kinds__find_lacks(kinds);
    tell_closed(kinds);
    if (changed || !kinds->opened.known)
        calls_retry_now(kinds->calls);
    kinds->opened.known = true;
    kinds->has_news_for_record = true;
}

bool kinds__has_failed_over(const struct kinds *kinds)
{
    return kinds->opened.known && kinds->opened.read_ns <= kinds->self->timeline_ns;
}

/* Returns whether the renewal read the list before this node changed it. */
static bool is_outdated(const struct kinds *kinds, const char *list)
{
    const struct kinds_open *o = &kinds->opened;
    if (kinds__has_failed_over(kinds)) /* the change may really be lost */
        return false;
    for (uint32_t i = 0; i < o->replaced_n; i++) {
        if (o->replaced[i] == name_text_hash(troupe_bytes_of(list)))
            return true;
    }
    return false;
}

/* If the rows cannot be read, what was known before stands. */
void kinds_renewed(struct kinds *kinds, const struct store_renew *renew)
{
    struct kinds_open *o = &kinds->opened;
    o->unanswered = false;
    if (renew->kinds_open != NULL && is_outdated(kinds, renew->kinds_open)) {
        renew_now(kinds);
        return;
    }
    o->told |= o->telling;
    if (!o->told) /* the kinds changed during this renewal, whose end has postponed the next */
        tell_anew(kinds);
    if (renew->kinds_open == NULL || !kinds__take_rows(o, renew->others, renew->others_n) ||
        !kinds__keep(&o->open, renew->kinds_open))
        return;
    if (o->known && o->read_ns < kinds->self->timeline_ns)
        tell_anew(kinds); /* the failover may have lost this node's list */
    if (registry__learn(kinds))
        tell_anew(kinds);
    review(kinds);
    o->read_ns = kinds->fx->now.mono_ns;
    kinds->mixed.asked_ns = kinds->lease->sent_ns;
    if (o->wanted)
        calls_retry_now(kinds->calls);
    o->wanted = false;
}

void kinds_note_change(struct kinds *kinds, const struct store_kinds *change)
{
    struct kinds_open *o = &kinds->opened;
    if (!change->done) { /* another change came first */
        renew_now(kinds);
        return;
    }
    if (o->replaced_n < KINDS_REPLACED_MAX)
        o->replaced[o->replaced_n++] = name_text_hash(troupe_bytes_of(change->was));
    if (strcmp(o->open, change->was) == 0) /* otherwise a renewal has brought a later list */
        kinds__keep(&o->open, change->is);
    review(kinds);
}

void kinds__changed(struct kinds *kinds)
{
    registry__assign(kinds);
    tell_anew(kinds);
    if (kinds->opened.known)
        review(kinds);
}

void kinds_serve(struct kinds *kinds, struct kind *kind, bool serves)
{
    if (kind->served == serves)
        return;
    kind->served = serves;
    kinds__changed(kinds);
}

static void set_done(void *owner, struct store_slot *slot)
{
    struct kinds *kinds = owner;
    const struct store_request *request = &slot->request;
    if (request->error == 0 && request->u.kinds.generation == kinds->self->generation)
        kinds_note_change(kinds, &request->u.kinds);
    if (!registry__matches(kinds, kinds->opened.open))
        tell_anew(kinds); /* the registry learns only from a renewal */
}

/* ---- from the start to the end ---- */

bool kinds__init_opened(struct kinds *kinds)
{
    struct kinds_open *o = &kinds->opened;
    for (uint32_t i = 0; i < 2; i++)
        arena_init(&o->arenas[i], 0, 0);
    slot_init(&kinds->set, set_done, kinds);
    return kinds__keep(&o->open, "") && kinds__keep(&o->mine, "") && kinds__keep(&o->maps, "");
}

void kinds_close(struct kinds *kinds)
{
    for (uint32_t i = 0; i < 2; i++)
        arena_close(&kinds->opened.arenas[i]);
    arena_close(&kinds->set.arena);
    free(kinds->opened.open);
    free(kinds->opened.mine);
    free(kinds->opened.maps);
}

/* ---- what others may ask ---- */

bool kinds_is_out(const struct kinds *kinds)
{
    return kinds->set.out;
}

bool kinds_look_for_news(struct kinds *kinds)
{
    struct kinds_open *o = &kinds->opened;
    if (!kinds->lease->held || kinds->fx->now.mono_ns - o->read_ns < FRESH_MS * NS_PER_MS)
        return false;
    o->wanted = true;
    lease_renew_at(kinds->lease, kinds->fx->now.mono_ns);
    return true;
}

bool kinds_are_known(const struct kinds *kinds)
{
    return kinds->opened.known;
}

bool kinds_have_opened(const struct kinds *kinds, struct troupe_bytes name)
{
    uint32_t version;
    return kinds_find(kinds->opened.open, name, &version);
}

const char *kinds_why(const struct kinds *kinds)
{
    return kinds->opened.why;
}

bool kinds_may_move(const struct kinds *kinds)
{
    return kinds->opened.lacks || kinds->opened.untold;
}

const struct kinds_open *kinds_opened(const struct kinds *kinds)
{
    return &kinds->opened;
}
