/* See request.h. */
#include "storage/request.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/name.h"
#include "common/base/section.h"
#include "common/base/utf8.h"

int store__fail(struct store_request *request, int error, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(request->errmsg, sizeof request->errmsg, format, args);
    va_end(args);
    request->error = error;
    request->obstacle = STORE_OBSTACLE_UNKNOWN;
    return error;
}

int store__fail_memory(struct store_request *request)
{
    return store__fail(request, TROUPE_ENOMEM,
                       "out of memory for the result; request less data or raise the limit");
}

int store__fail_no_cluster(struct store_request *request, const char *cluster)
{
    const char *others = request->u.reg.others;
    if (request->u.reg.rejoins)
        return store__fail(request, TROUPE_EUNAVAILABLE,
                           "the cluster '%s' is gone from the database: waiting until it is "
                           "restored; to create a new one, restart the nodes",
                           cluster);
    return store__fail(request, TROUPE_EVERSION,
                       "there is no cluster '%s' in this database (found: %s), and create is "
                       "never: correct cluster or store, or set create to auto once",
                       cluster, others[0] == '\0' ? "none" : others);
}

/* ---- options ---- */

static bool is_text(const char *text, size_t bytes_min, size_t bytes_max)
{
    size_t len = text == NULL ? 0 : strnlen(text, bytes_max + 1);
    return len >= bytes_min && len <= bytes_max && utf8_is_valid(troupe_bytes(text, len));
}

int store__check_options(const struct store_options *options, char errmsg[STORE_ERRMSG_BYTES])
{
    const char *why = NULL;
    if (options->url == NULL || options->url[0] == '\0')
        why = "the store needs a URL, such as sqlite:troupe.db";
    else if (!is_text(options->cluster, 1, STORE_NAME_BYTES_MAX))
        why = "a cluster's name must be 1 to 63 bytes of UTF-8";
    else if (name_partition_bits(store__partitions(options)) < 0)
        why = "the number of partitions must be a power of two from 256 to 65536";
    if (why != NULL)
        snprintf(errmsg, STORE_ERRMSG_BYTES, "%s", why);
    return why == NULL ? 0 : TROUPE_EINVAL;
}

uint32_t store__partitions(const struct store_options *options)
{
    return options->partitions == 0 ? PARTITIONS_DEFAULT : options->partitions;
}

/* ---- requests ---- */

static int check_name(struct store_request *r, const char *name)
{
    if (is_text(name, 1, STORE_NAME_BYTES_MAX))
        return 0;
    return store__fail(r, TROUPE_EINVAL, "a node's name must be 1 to %d bytes of UTF-8",
                       STORE_NAME_BYTES_MAX);
}

static int check_run(struct store_request *r, const char *name, uint64_t generation)
{
    int rc = check_name(r, name);
    if (rc == 0 && generation > INT64_MAX)
        rc = store__fail(r, TROUPE_EINVAL, "a generation must be below 2^63");
    return rc;
}

static bool is_same_run(const char *a, uint64_t a_generation, const char *b, uint64_t b_generation)
{
    return a_generation == b_generation && strcmp(a, b) == 0;
}

static int check_key(struct store_request *r, const struct store_key *key)
{
    const char *why;
    if (name_check_kind(key->kind, &why) != 0 || name_check_id(key->id, &why) != 0)
        return store__fail(r, TROUPE_EINVAL, "%s", why);
    return 0;
}

static int check_death(struct store_request *r, const struct store_death *death)
{
    if (death == NULL)
        return 0;
    if (death->generation == 0 || death->generation > INT64_MAX)
        return store__fail(r, TROUPE_EINVAL, "a generation must be nonzero and below 2^63");
    if (!is_text(death->why, 1, STORE_WHY_BYTES_MAX) || death->version == NULL ||
        !is_text(death->version, 0, STORE_WHY_BYTES_MAX))
        return store__fail(r, TROUPE_EINVAL, "a crash reason must be at most %d bytes of UTF-8",
                           STORE_WHY_BYTES_MAX);
    return death->blamed.kind.len == 0 ? 0 : check_key(r, &death->blamed);
}

static int check_leave(struct store_request *r)
{
    const struct store_leave *leave = &r->u.leave;
    int rc = check_run(r, leave->name, leave->generation);
    if (rc == 0 && leave->death != NULL && leave->death->generation != leave->generation)
        rc = store__fail(r, TROUPE_EINVAL, "the crash report is for another run");
    return rc == 0 ? check_death(r, leave->death) : rc;
}

static int check_register(struct store_request *r)
{
    struct store_register *reg = &r->u.reg;
    int rc = check_name(r, reg->name);
    if (rc != 0)
        return rc;
    reg->addr = reg->addr == NULL ? "" : reg->addr;
    reg->gossip = reg->gossip == NULL ? "" : reg->gossip;
    reg->proof = reg->proof == NULL ? "" : reg->proof;
    if (!is_text(reg->addr, 0, STORE_ADDR_BYTES_MAX) ||
        !is_text(reg->gossip, 0, STORE_ADDR_BYTES_MAX))
        return store__fail(r, TROUPE_EINVAL, "a node's address must be at most %d bytes of UTF-8",
                           STORE_ADDR_BYTES_MAX);
    if (!is_text(reg->proof, 0, STORE_PROOF_BYTES_MAX))
        return store__fail(r, TROUPE_EINVAL, "a node's proof must be at most %d bytes of UTF-8",
                           STORE_PROOF_BYTES_MAX);
    return check_death(r, reg->former);
}

static int check_claim(struct store_request *r)
{
    const struct store_claim *claim = &r->u.claim;
    int rc = check_run(r, claim->name, claim->generation);
    if (rc != 0)
        return rc;
    if (claim->partition_ids_n > STORE_PARTITION_IDS_MAX)
        return store__fail(r, TROUPE_EINVAL, "a claim is limited to %d partitions",
                           STORE_PARTITION_IDS_MAX);
    for (size_t i = 1; i < claim->partition_ids_n; i++) {
        if (claim->partition_ids[i] <= claim->partition_ids[i - 1])
            return store__fail(r, TROUPE_EINVAL, "the partitions of a claim must ascend");
    }
    return 0;
}

int store__check_partition_ids(struct store_request *r, const store_partition_id *partition_ids,
                               size_t n)
{
    for (size_t i = 1; i < n; i++) {
        if (partition_ids[i] <= partition_ids[i - 1])
            return store__fail(r, TROUPE_EINVAL, "the partitions must ascend");
    }
    return 0;
}

static int check_recent(struct store_request *r)
{
    const struct store_recent *recent = &r->u.recent;
    if (recent->partition_ids_n > STORE_RECENT_MAX || recent->rows_max == 0 ||
        recent->rows_max > STORE_RECENT_MAX)
        return store__fail(r, TROUPE_EINVAL,
                           "expected at most %d partitions and 1 to %d rows per request",
                           STORE_RECENT_MAX, STORE_RECENT_MAX);
    if (recent->within_ms >> 42 != 0)
        return store__fail(r, TROUPE_EINVAL, "a lookback time must be below 2^42 ms");
    int rc = store__check_partition_ids(r, recent->partition_ids, recent->partition_ids_n);
    if (rc != 0 || recent->after.kind.len == 0)
        return rc;
    if (recent->partition_ids_n == 0 || recent->after.partition_id != recent->partition_ids[0])
        return store__fail(r, TROUPE_EINVAL, "the cursor row must be in the first partition");
    return check_key(r, &recent->after);
}

static int check_load(struct store_request *r)
{
    const struct store_load *load = &r->u.load;
    if (load->keys_n > STORE_KEYS_MAX)
        return store__fail(r, TROUPE_EINVAL, "a load is limited to %d keys", STORE_KEYS_MAX);
    for (size_t i = 0; i < load->keys_n; i++) {
        int rc = check_key(r, &load->keys[i]);
        if (rc != 0)
            return rc;
    }
    return 0;
}

static int check_wakes(struct store_request *r)
{
    const struct store_wakes *wakes = &r->u.wakes;
    if (wakes->partition_ids_n > STORE_WAKES_MAX || wakes->rows_max == 0 ||
        wakes->rows_max > STORE_WAKES_MAX)
        return store__fail(r, TROUPE_EINVAL,
                           "expected at most %d partitions and 1 to %d rows per request",
                           STORE_WAKES_MAX, STORE_WAKES_MAX);
    if (wakes->until_ms >= STORE_WAKE_NEVER || wakes->after.wake.due_ms > STORE_WAKE_NEVER)
        return store__fail(r, TROUPE_EINVAL, "a wake time must be below 2^63 ms");
    int rc = store__check_partition_ids(r, wakes->partition_ids, wakes->partition_ids_n);
    if (rc != 0 || wakes->after.key.kind.len == 0)
        return rc;
    if (wakes->partition_ids_n == 0 || wakes->after.key.partition_id != wakes->partition_ids[0])
        return store__fail(r, TROUPE_EINVAL, "the cursor row must be in the first partition");
    return check_key(r, &wakes->after.key);
}

static int check_planned(struct store_request *r)
{
    const struct store_planned *planned = &r->u.planned;
    const char *why;
    if (planned->rows_max == 0 || planned->rows_max > STORE_PLANNED_MAX)
        return store__fail(r, TROUPE_EINVAL, "a list must request 1 to %d rows", STORE_PLANNED_MAX);
    if (planned->kind.len == 0 && planned->id.len > 0)
        return store__fail(r, TROUPE_EINVAL, "an id needs its kind");
    if ((planned->kind.len > 0 && name_check_kind(planned->kind, &why) != 0) ||
        (planned->after.kind.len > 0 && (name_check_kind(planned->after.kind, &why) != 0 ||
                                         name_check_id(planned->after.id, &why) != 0)) ||
        (planned->id.len > 0 && name_check_id(planned->id, &why) != 0))
        return store__fail(r, TROUPE_EINVAL, "%s", why);
    return 0;
}

static int check_list(struct store_request *r)
{
    const struct store_list *list = &r->u.list;
    const struct store_key *after = &list->after;
    const char *why;
    if (list->rows_max == 0 || list->rows_max > STORE_LIST_MAX)
        return store__fail(r, TROUPE_EINVAL, "a list must request 1 to %d rows", STORE_LIST_MAX);
    if (list->older_ms >> 42 != 0)
        return store__fail(r, TROUPE_EINVAL, "an age must be below 2^42 ms");
    if (list->kind.len > 0 && name_check_kind(list->kind, &why) != 0)
        return store__fail(r, TROUPE_EINVAL, "%s", why);
    if (after->kind.len == 0)
        return after->id.len == 0 ? 0 : store__fail(r, TROUPE_EINVAL, "an id needs its kind");
    if (list->kind.len > 0 && !troupe_bytes_equal(list->kind, after->kind))
        return store__fail(r, TROUPE_EINVAL, "the cursor row belongs to another kind");
    return check_key(r, after);
}

static int check_purge(struct store_request *r)
{
    struct store_purge *purge = &r->u.purge;
    purge->collections_n = 0;
    int rc = check_run(r, purge->name, purge->generation);
    if (rc == 0 && (purge->epoch > INT64_MAX || purge->version > INT64_MAX))
        rc = store__fail(r, TROUPE_EINVAL, "epochs and versions must be below 2^63");
    return rc == 0 ? check_key(r, &purge->key) : rc;
}

static int check_sweep(struct store_request *r)
{
    const struct store_sweep *sweep = &r->u.sweep;
    int rc = 0;
    if (sweep->keys_n > STORE_LIST_MAX)
        return store__fail(r, TROUPE_EINVAL, "a sweep is limited to %d rows", STORE_LIST_MAX);
    if (sweep->older_ms >> 42 != 0)
        return store__fail(r, TROUPE_EINVAL, "an age must be below 2^42 ms");
    for (size_t i = 0; rc == 0 && i < sweep->keys_n; i++)
        rc = check_key(r, &sweep->keys[i]);
    return rc;
}

static int check_wake(struct store_request *r, const struct store_wake *wake)
{
    if (!wake->changed)
        return 0;
    if (wake->due_ms > STORE_WAKE_NEVER)
        return store__fail(r, TROUPE_EINVAL, "a wake time must be below 2^63 ms");
    if (wake->due_ms == 0 && (wake->reminders_n | wake->sends_n | wake->parked_n) != 0)
        return store__fail(r, TROUPE_EINVAL,
                           "an entity with reminders or sends must have a wake time");
    if (wake->reminders_n > INT32_MAX || wake->sends_n > INT32_MAX || wake->parked_n > INT32_MAX)
        return store__fail(r, TROUPE_EINVAL,
                           "an entity must have fewer than 2^31 reminders and sends");
    return 0;
}

static int check_row(struct store_request *r, const struct store_row *row)
{
    int rc = check_key(r, &row->key);
    if (rc != 0)
        return rc;
    if (row->epoch > INT64_MAX || row->version > INT64_MAX || row->base.version > INT64_MAX)
        return store__fail(r, TROUPE_EINVAL, "epochs and versions must be below 2^63");
    if (row->deleted && row->state.len != 0)
        return store__fail(r, TROUPE_EINVAL, "a deleted row must not have a state");
    size_t dedup_bytes = row->envelope.len;
    if (envelope_has_section(row->envelope) && dedup_bytes <= STORE_SECTION_BYTES_MAX)
        dedup_bytes = 0;
    size_t longest = row->state.len > dedup_bytes ? row->state.len : dedup_bytes;
    longest = row->plans.len > longest ? row->plans.len : longest;
    if (longest > STORE_STATE_BYTES_MAX)
        return store__fail(r, TROUPE_EREJECTED,
                           "a state of %zu bytes is over the limit of %d; keep less in one entity",
                           longest, STORE_STATE_BYTES_MAX);
    if (envelope_has_section(row->envelope) && store__check_section(r, row) != 0)
        return r->error;
    if (envelope_has_index_set(row->envelope) && store__check_index_set(r, row) != 0)
        return r->error;
    return check_wake(r, &row->wake);
}

static int check_rows(struct store_request *r, struct store_row *rows, size_t rows_n)
{
    if (rows_n > STORE_ROWS_MAX)
        return store__fail(r, TROUPE_EINVAL, "a save is limited to %d rows", STORE_ROWS_MAX);
    for (size_t i = 0; i < rows_n; i++) {
        rows[i].locked_by = NULL;
        rows[i].gap = false;
        int rc = check_row(r, &rows[i]);
        if (rc != 0)
            return rc;
    }
    for (size_t i = 1; i < rows_n; i++) {
        const struct store_row *a = &rows[i - 1], *b = &rows[i];
        int order = store_compare_rows(a, b);
        if (order > 0)
            return store__fail(r, TROUPE_EINVAL,
                               "the rows of a save must be sorted by partition, kind and id");
        if (order == 0)
            return store__fail(r, TROUPE_EINVAL, "two rows of one save are for the same entity");
        if (a->key.partition_id == b->key.partition_id && a->epoch != b->epoch &&
            r->op != STORE_TRANSACT)
            return store__fail(r, TROUPE_EINVAL, "two rows of one partition have different epochs");
    }
    return 0;
}

static int check_save(struct store_request *r)
{
    struct store_save *save = &r->u.save;
    int rc = check_run(r, save->name, save->generation);
    save->locked_n = save->gaps_n = 0;
    save->lock_holder = NULL;
    for (size_t i = 0; rc == 0 && save->rescue && i < save->rows_n; i++) {
        save->rows[i].wake.changed = save->rows[i].index_changed = true;
        if (save->rows[i].tables != STORE_TABLES_NOTHING)
            rc =
                store__fail(r, TROUPE_EINVAL, "a recovery write must not write application tables");
    }
    return rc != 0 ? rc : check_rows(r, save->rows, save->rows_n);
}

static int check_transact(struct store_request *r)
{
    const struct store_transact *t = &r->u.transact;
    int rc = 0;
    if (t->runs_n == 0 || t->runs_n > STORE_ROWS_MAX + 1)
        return store__fail(r, TROUPE_EINVAL, "a commit must name 1 to %d runs", STORE_ROWS_MAX + 1);
    for (size_t i = 0; rc == 0 && i < t->runs_n; i++)
        rc = check_run(r, t->runs[i].name, t->runs[i].generation);
    if (rc == 0)
        rc = check_rows(r, t->rows, t->rows_n);
    return rc != 0 ? rc : store__check_groups(r);
}

static int check_keeper(struct store_request *r)
{
    const struct store_keeper *keeper = &r->u.keeper;
    int rc = check_run(r, keeper->name, keeper->generation);
    if (rc == 0)
        rc = check_rows(r, keeper->rows, keeper->rows_n);
    for (size_t i = 0; rc == 0 && i < keeper->rows_n; i++)
        keeper->rows[i].index_changed |= envelope_has_index_set(keeper->rows[i].envelope);
    return rc != 0 ? rc : store__check_tables(r);
}

static int check_evict(struct store_request *r)
{
    const struct store_evict *evict = &r->u.evict;
    int rc = check_run(r, evict->name, evict->generation);
    if (rc == 0)
        rc = check_run(r, evict->target, evict->target_generation);
    if (rc != 0)
        return rc;
    if (evict->why == STORE_EVICT_FORGET && evict->target_generation != 0)
        return store__fail(r, TROUPE_EINVAL, "forget applies to a name, not to a run");
    if (evict->why > STORE_EVICT_FORGET)
        return store__fail(r, TROUPE_EINVAL, "there is no reason number %d", (int)evict->why);
    if (evict->target_renew_seq > INT64_MAX)
        return store__fail(r, TROUPE_EINVAL, "a renew_seq must be below 2^63");
    if (is_same_run(evict->name, evict->generation, evict->target, evict->target_generation))
        return store__fail(r, TROUPE_EINVAL, "a run cannot evict itself; it must leave");
    return 0;
}

static int check_transfer(struct store_request *r)
{
    const struct store_transfer *t = &r->u.transfer;
    int rc = check_run(r, t->name, t->generation);
    if (rc == 0)
        rc = check_run(r, t->to, t->to_generation);
    if (rc != 0)
        return rc;
    if (is_same_run(t->name, t->generation, t->to, t->to_generation))
        return store__fail(r, TROUPE_EINVAL, "a transfer must go to another run");
    if (t->cause != STORE_CAUSE_JOIN && t->cause != STORE_CAUSE_DRAIN)
        return store__fail(r, TROUPE_EINVAL, "the cause of a transfer must be join or drain");
    if (t->moves_n > STORE_PARTITION_IDS_MAX)
        return store__fail(r, TROUPE_EINVAL, "a transfer is limited to %d partitions",
                           STORE_PARTITION_IDS_MAX);
    for (size_t i = 0; i < t->moves_n; i++) {
        if (i > 0 && t->moves[i].partition_id <= t->moves[i - 1].partition_id)
            return store__fail(r, TROUPE_EINVAL, "the partitions of a transfer must ascend");
        if (t->moves[i].epoch > INT64_MAX)
            return store__fail(r, TROUPE_EINVAL, "epochs and versions must be below 2^63");
    }
    return 0;
}

static int check_hold(struct store_request *r)
{
    const struct store_hold *h = &r->u.hold;
    int rc = check_name(r, h->name);
    if (rc != 0)
        return rc;
    if (h->what < STORE_HOLD_BEGIN || h->what > STORE_HOLD_END)
        return store__fail(r, TROUPE_EINVAL, "the action of a hold must be begin, renew or end");
    if (h->partitions_n > STORE_PARTITION_IDS_MAX)
        return store__fail(r, TROUPE_EINVAL, "expected at most %d partitions per request",
                           STORE_PARTITION_IDS_MAX);
    for (size_t i = 0; i < h->partitions_n; i++) {
        if (i > 0 && h->partitions[i].partition_id <= h->partitions[i - 1].partition_id)
            return store__fail(r, TROUPE_EINVAL, "the partitions must ascend");
        if (h->partitions[i].epoch > INT64_MAX)
            return store__fail(r, TROUPE_EINVAL, "epochs and versions must be below 2^63");
    }
    return 0;
}

static int check_kinds(struct store_request *r, const char *kinds)
{
    if (kinds == NULL || utf8_is_valid(troupe_bytes_of(kinds)))
        return 0;
    return store__fail(r, TROUPE_EINVAL, "a list of kinds must be UTF-8");
}

static int check_layouts(struct store_request *r)
{
    const struct store_layouts_add *add = &r->u.layouts_add;
    for (const struct store_layout *l = add->all; l < add->all + add->n; l++) {
        if (!is_text(l->kind, 1, NAME_KIND_BYTES_MAX) || l->hash > INT64_MAX || l->text == NULL ||
            !utf8_is_valid(troupe_bytes_of(l->text)))
            return store__fail(r, TROUPE_EINVAL,
                               "a layout needs a kind, a hash below 2^63 and a text of UTF-8");
    }
    return 0;
}

static int check_renew(struct store_request *r)
{
    int rc = check_run(r, r->u.renew.name, r->u.renew.generation);
    return rc != 0 ? rc : check_kinds(r, r->u.renew.kinds);
}

static int check_open_kinds(struct store_request *r)
{
    const struct store_kinds *k = &r->u.kinds;
    int rc = check_run(r, k->name, k->generation);
    if (rc == 0 && (k->was == NULL || k->is == NULL))
        rc = store__fail(r, TROUPE_EINVAL, "the old and new lists of kinds are required");
    if (rc == 0)
        rc = check_kinds(r, k->was);
    if (rc == 0)
        rc = check_kinds(r, k->is);
    return rc != 0 ? rc : store__check_indexes(r);
}

static int check_index_built(struct store_request *r)
{
    int rc = check_run(r, r->u.index_built.name, r->u.index_built.generation);
    return rc != 0 ? rc : store__check_indexes(r);
}

int store__check_request(struct store_request *r)
{
    if (r->arena == NULL && r->op != STORE_LEAVE)
        return store__fail(r, TROUPE_EINVAL, "the request has no arena");
    switch (r->op) {
    case STORE_REGISTER:
        return check_register(r);
    case STORE_RENEW:
        return check_renew(r);
    case STORE_LEAVE:
        return check_leave(r);
    case STORE_CLAIM:
        return check_claim(r);
    case STORE_LOAD:
        return check_load(r);
    case STORE_SAVE:
        return check_save(r);
    case STORE_OWNERS:
    case STORE_HISTORY:
    case STORE_BLAMES:
    case STORE_LAYOUTS:
    case STORE_WAITS:
        return 0;
    case STORE_RELEASE:
        return check_key(r, &r->u.release.key);
    case STORE_EVICT:
        return check_evict(r);
    case STORE_TRANSFER:
        return check_transfer(r);
    case STORE_RECENT:
        return check_recent(r);
    case STORE_WAKES:
        return check_wakes(r);
    case STORE_PLANNED:
        return check_planned(r);
    case STORE_LIST:
        return check_list(r);
    case STORE_PURGE:
        return check_purge(r);
    case STORE_SWEEP:
        return check_sweep(r);
    case STORE_KINDS:
        return check_open_kinds(r);
    case STORE_LAYOUTS_ADD:
        return check_layouts(r);
    case STORE_DRAIN:
        return check_run(r, r->u.drain.name, r->u.drain.generation);
    case STORE_TABLES_READ:
    case STORE_TABLES_WRITE:
    case STORE_CHANGES:
    case STORE_CHANGES_DROP:
    case STORE_BEHIND:
        return store__check_tables(r);
    case STORE_MAPS:
        return 0;
    case STORE_KEEPER:
        return check_keeper(r);
    case STORE_HOLD:
        return check_hold(r);
    case STORE_ENTRIES:
        return store__check_entries(r);
    case STORE_REAP:
        return store__check_reap(r);
    case STORE_TRANSACT:
        return check_transact(r);
    case STORE_QUERY:
    case STORE_INDEX_CHANGES:
    case STORE_INDEX_TRIM:
    case STORE_INDEX_STATES:
    case STORE_INDEX_SCAN:
        return store__check_indexes(r);
    case STORE_INDEX_BUILT:
        return check_index_built(r);
    }
    return store__fail(r, TROUPE_EINVAL, "there is no operation number %d", (int)r->op);
}

bool store__is_listed(const struct store_list *list, const struct store_listed *row)
{
    if (!list->deleted)
        return !row->deleted || list->with_tombstones;
    return row->deleted && row->plans_bytes == 0 && row->age_ms >= list->older_ms;
}

bool store__miss(struct store_request *r, store_partition_id partition_id, uint64_t epoch,
                 struct troupe_bytes owner)
{
    struct store_claim *claim = &r->u.claim;
    if (claim->missed_n == 0)
        claim->missed = arena_calloc(r->arena, claim->partition_ids_n, sizeof *claim->missed);
    const char *name = (const char *)arena_copy(r->arena, owner).data;
    if (claim->missed == NULL || name == NULL)
        return false;
    claim->missed[claim->missed_n++] =
        (struct store_missed){.partition_id = partition_id, .epoch = epoch, .owner = name};
    return true;
}

bool store__await(struct store_request *r, struct store_awaited awaited, struct troupe_bytes owner)
{
    struct store_claim *claim = &r->u.claim;
    if (claim->awaited_n == 0)
        claim->awaited = arena_calloc(r->arena, claim->partition_ids_n, sizeof *claim->awaited);
    awaited.owner = (const char *)arena_copy(r->arena, owner).data;
    if (claim->awaited == NULL || awaited.owner == NULL)
        return false;
    claim->awaited[claim->awaited_n++] = awaited;
    return true;
}
