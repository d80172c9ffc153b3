/* See database.h. One lock over everything: an operation is a few microseconds, and whoever needs
 * more than one core's worth of memory store needs another store. */
#include "storage/memory/database.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "common/base/invariant.h"
#include "storage/conflicts.h"
#include "storage/memory/roster.h"
#include "storage/request.h"

struct database {
    struct database *next; /* in the registry */
    char *name;
    size_t references; /* under the registry's lock; everything else under the database's */
    pthread_mutex_t lock;
    struct cluster *clusters;
    store_memory_clock_cb clock;
    void *clock_data;
};

static pthread_mutex_t registry_lock = PTHREAD_MUTEX_INITIALIZER;
static struct database *registry;

/* ---- databases and clusters ---- */

static struct database *database_new(const char *name)
{
    struct database *db = calloc(1, sizeof *db);
    if (db == NULL)
        return NULL;
    db->name = strdup(name);
    if (db->name == NULL) {
        free(db);
        return NULL;
    }
    pthread_mutex_init(&db->lock, NULL);
    return db;
}

struct database *database_open(const char *name)
{
    pthread_mutex_lock(&registry_lock);
    struct database *db = name[0] == '\0' ? NULL : registry;
    while (db != NULL && strcmp(db->name, name) != 0)
        db = db->next;
    if (db == NULL) {
        db = database_new(name);
        if (db != NULL) {
            db->next = registry;
            registry = db;
        }
    }
    if (db != NULL)
        db->references++;
    pthread_mutex_unlock(&registry_lock);
    return db;
}

static void cluster_free(struct cluster *c)
{
    if (c == NULL)
        return;
    cluster_free(c->kept);
    stored_kinds_close(c);
    rows_close(&c->rows);
    tree_close(&c->entries);
    stored_indexes_close(&c->indexes);
    tables_close(&c->tables);
    free(c->partitions);
    free(c->nodes);
    free(c->blames);
    free(c->marks);
    free(c);
}

/* ---- failover ---- */

/* malloc(0) may be NULL, and that is no error here. */
static void *copy_array(const void *from, size_t n, size_t size, bool *good)
{
    void *to = calloc(n + 1, size);
    *good &= to != NULL;
    if (to != NULL && n > 0)
        memcpy(to, from, n * size);
    return to;
}

bool database_keep(struct database *db, struct cluster *c)
{
    bool good = true;
    pthread_mutex_lock(&db->lock);
    struct cluster *kept = calloc(1, sizeof *kept);
    if (kept == NULL) {
        pthread_mutex_unlock(&db->lock);
        return false;
    }
    *kept = *c;
    kept->kept = NULL;
    kept->nodes_max = c->nodes_n + 1;
    kept->partitions = copy_array(c->partitions, c->partitions_n, sizeof *c->partitions, &good);
    kept->nodes = copy_array(c->nodes, c->nodes_n, sizeof *c->nodes, &good);
    kept->blames_max = c->blames_n + 1;
    kept->blames = copy_array(c->blames, c->blames_n, sizeof *c->blames, &good);
    kept->marks = copy_array(c->marks, c->marks_n, sizeof *c->marks, &good);
    good &= stored_kinds_unshare(kept);
    good &= rows_clone(&c->rows, &kept->rows) == 0;
    good &= tree_clone(&c->entries, &kept->entries);
    good &= stored_indexes_clone(&c->indexes, &kept->indexes);
    good &= tables_clone(&c->tables, &kept->tables);
    if (good) {
        cluster_free(c->kept);
        c->kept = kept;
    } else {
        cluster_free(kept);
    }
    pthread_mutex_unlock(&db->lock);
    return good;
}

/* The copy comes into the place of the data, which are somebody else's by now. */
static void take_over(struct cluster *c)
{
    struct cluster *kept = c->kept, *next = c->next;
    uint64_t timeline = (c->timeline == 0 ? 1 : c->timeline) + 1; /* the first one is 1 */
    *c = *kept; /* handles point to c: it stays where it is */
    c->next = next;
    c->kept = NULL;
    c->timeline = timeline;
    c->has_locked = false; /* locks belong to sessions of the old server */
    free(kept);
}

void database_fail_over(struct database *db, struct cluster *c)
{
    pthread_mutex_lock(&db->lock);
    INVARIANT(c->kept != NULL);
    stored_kinds_close(c);
    free(c->partitions);
    free(c->nodes);
    free(c->blames);
    free(c->marks);
    rows_close(&c->rows);
    tree_close(&c->entries);
    stored_indexes_close(&c->indexes);
    tables_close(&c->tables);
    take_over(c);
    pthread_mutex_unlock(&db->lock);
}

void database_depose(struct database *db, struct cluster *c, struct database *other,
                     struct cluster *old)
{
    pthread_mutex_lock(&db->lock);
    pthread_mutex_lock(&other->lock);
    INVARIANT(c->kept != NULL && old->partitions == NULL && db != other);
    struct cluster *next = old->next;
    *old = *c;
    old->next = next;
    old->kept = NULL;
    take_over(c);
    pthread_mutex_unlock(&other->lock);
    pthread_mutex_unlock(&db->lock);
}

void database_close(struct database *db)
{
    pthread_mutex_lock(&registry_lock);
    INVARIANT(db->references > 0);
    bool last = --db->references == 0;
    if (last) {
        struct database **at = &registry;
        while (*at != db)
            at = &(*at)->next;
        *at = db->next;
    }
    pthread_mutex_unlock(&registry_lock);
    if (!last)
        return;
    while (db->clusters != NULL) {
        struct cluster *c = db->clusters;
        db->clusters = c->next;
        cluster_free(c);
    }
    pthread_mutex_destroy(&db->lock);
    free(db->name);
    free(db);
}

struct cluster *database_cluster(struct database *db, const char *name)
{
    pthread_mutex_lock(&db->lock);
    struct cluster *c = db->clusters;
    while (c != NULL && strcmp(c->name, name) != 0)
        c = c->next;
    if (c == NULL && (c = calloc(1, sizeof *c)) != NULL) {
        snprintf(c->name, sizeof c->name, "%s", name);
        c->next = db->clusters;
        db->clusters = c;
    }
    pthread_mutex_unlock(&db->lock);
    return c;
}

void database_lock(struct database *db, struct cluster *cluster, const char *prefix)
{
    pthread_mutex_lock(&db->lock);
    cluster->has_locked = prefix != NULL;
    snprintf(cluster->locked, sizeof cluster->locked, "%s", prefix == NULL ? "" : prefix);
    pthread_mutex_unlock(&db->lock);
}

void database_set_clock(struct database *db, store_memory_clock_cb clock, void *data)
{
    pthread_mutex_lock(&db->lock);
    db->clock = clock;
    db->clock_data = data;
    pthread_mutex_unlock(&db->lock);
}

static uint64_t now_ms(const struct database *db)
{
    struct timespec now;
    if (db->clock != NULL)
        return db->clock(db->clock_data);
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Random, but the same in every run of a simulation. */
static int make_uid(const struct database *db, struct cluster *c)
{
    uint64_t bits[2];
    if (db->clock != NULL) {
        bits[0] = XXH3_64bits_withSeed(c->name, strlen(c->name), 1);
        bits[1] = XXH3_64bits_withSeed(c->name, strlen(c->name), 2);
    } else if (getrandom(bits, sizeof bits, 0) != (ssize_t)sizeof bits) {
        return TROUPE_EUNAVAILABLE;
    }
    snprintf(c->uid, sizeof c->uid, "%08x-%04x-4%03x-%04x-%012llx", (unsigned)(bits[0] >> 32),
             (unsigned)(bits[0] >> 16 & 0xFFFF), (unsigned)(bits[0] & 0xFFF),
             (unsigned)(bits[1] >> 48 & 0x3FFF) | 0x8000u,
             (unsigned long long)(bits[1] & 0xFFFFFFFFFFFF));
    return 0;
}

/* ---- node rows ---- */

struct cluster_node *cluster_find_node(struct cluster *c, const char *name)
{
    for (uint32_t i = 0; i < c->nodes_n; i++) {
        if (strcmp(c->nodes[i].name, name) == 0)
            return &c->nodes[i];
    }
    return NULL;
}

/* The row of this very run, if it is active. */
struct cluster_node *cluster_find_run(struct cluster *c, const char *name, uint64_t generation)
{
    struct cluster_node *n = cluster_find_node(c, name);
    bool active = n != NULL && n->state == STORE_NODE_ACTIVE && n->generation == generation;
    return active ? n : NULL;
}

static struct cluster_node *add_node(struct cluster *c, const char *name)
{
    if (c->nodes_n == c->nodes_max) {
        uint32_t max = c->nodes_max == 0 ? 8 : c->nodes_max * 2;
        struct cluster_node *nodes = realloc(c->nodes, max * sizeof *nodes);
        if (nodes == NULL)
            return NULL;
        c->nodes = nodes;
        c->nodes_max = max;
    }
    struct cluster_node *n = &c->nodes[c->nodes_n++];
    *n = (struct cluster_node){.state = STORE_NODE_LEFT};
    snprintf(n->name, sizeof n->name, "%s", name);
    return n;
}

static bool copy_out(struct arena *a, const char *text, const char **out)
{
    *out = (const char *)arena_copy(a, troupe_bytes_of(text)).data;
    return *out != NULL;
}

/* ---- the lease ---- */

/* The cluster begins with the first node that registers. */
static int create_cluster(struct database *db, struct cluster *c, uint32_t partitions)
{
    if (make_uid(db, c) != 0)
        return TROUPE_EUNAVAILABLE;
    c->partitions = calloc(partitions, sizeof *c->partitions);
    if (c->partitions == NULL)
        return TROUPE_ENOMEM;
    for (uint32_t partition_id = 0; partition_id < partitions; partition_id++)
        c->partitions[partition_id].node = UINT32_MAX;
    c->partitions_n = partitions;
    return 0;
}

static int check_cluster(struct database *db, struct cluster *c, uint32_t partitions,
                         struct store_request *r)
{
    int rc = c->partitions_n == 0 ? create_cluster(db, c, partitions) : 0;
    if (rc != 0)
        return store__fail(r, rc, "the cluster cannot be created: %s", troupe_error_text(rc));
    if (c->partitions_n != partitions)
        return store__fail(r, TROUPE_EVERSION,
                           "cluster '%s' has %u partitions and this node is configured for %u; "
                           "configure %u",
                           c->name, c->partitions_n, partitions, c->partitions_n);
    return 0;
}

static uint64_t next_join(struct cluster *c)
{
    uint64_t floor = cluster_epoch_floor(c);
    c->joins = (c->joins > floor ? c->joins : floor) + 1;
    return c->joins;
}

static int run_register(struct database *db, struct cluster *c, uint32_t partitions,
                        struct store_request *r)
{
    struct store_register *reg = &r->u.reg;
    int rc = check_cluster(db, c, partitions, r);
    if (rc != 0)
        return rc;
    struct cluster_node *n = cluster_find_node(c, reg->name);
    if (n == NULL && (n = add_node(c, reg->name)) == NULL)
        return store__fail_memory(r);
    bool held = n->state == STORE_NODE_ACTIVE;
    bool same = held && n->incarnation == reg->incarnation;
    bool superseded = reg->supersede && n->generation == reg->supersede_generation &&
                      n->renew_seq == reg->supersede_renew_seq;
    if (held && !same && !superseded) {
        if (!roster_show(n, now_ms(db), r->arena, &reg->holder))
            return store__fail_memory(r);
        return store__fail(r, TROUPE_EBUSY, "the name '%s' is held by a run at %s", n->name,
                           n->addr);
    }
    if (reg->former != NULL && !blames_note(c, now_ms(db), n, reg->former))
        return store__fail_memory(r);
    if (!same)
        n->seen = 0;
    if (!same && !(superseded && reg->former_gone))
        n->joined = next_join(c);
    if (!same) { /* none comes twice, whatever a failover has lost */
        uint64_t first = UINT64_C(1) << 40, floor = cluster_epoch_floor(c);
        floor = floor > first ? floor - first : 0;
        n->generation = (n->generation > floor ? n->generation : floor) + 1;
    }
    n->incarnation = reg->incarnation;
    n->renew_seq++;
    n->renewed_at_ms = now_ms(db);
    n->ttl_ms = reg->ttl_ms;
    n->outage_ms = reg->outage_ms;
    n->draining = reg->draining;
    n->state = STORE_NODE_ACTIVE;
    snprintf(n->addr, sizeof n->addr, "%s", reg->addr);
    snprintf(n->gossip, sizeof n->gossip, "%s", reg->gossip);
    snprintf(n->proof, sizeof n->proof, "%s", reg->proof);
    roster_stamp(c, n, now_ms(db));
    reg->generation = n->generation;
    reg->joined = n->joined;
    memcpy(reg->cluster_uid, c->uid, sizeof reg->cluster_uid);
    return 0;
}

uint64_t cluster_epoch_floor(const struct cluster *c)
{
    return c->forgetful ? 0 : c->timeline << 40;
}

int cluster_fail_fenced(struct store_request *r, const char *name, uint64_t generation)
{
    return store__fail(r, TROUPE_EFENCED, "run %llu of '%s' is not active any more",
                       (unsigned long long)generation, name);
}

static int run_renew(struct database *db, struct cluster *c, struct store_request *r)
{
    struct store_renew *renew = &r->u.renew;
    struct cluster_node *own = cluster_find_run(c, renew->name, renew->generation);
    if (own == NULL)
        return cluster_fail_fenced(r, renew->name, renew->generation);
    if (!roster_list(c, own, now_ms(db), r))
        return store__fail_memory(r);
    if (!copy_out(r->arena, cluster_kinds(c), &renew->kinds_open))
        return store__fail_memory(r);
    bool has_new_kinds = renew->kinds != NULL && renew->kinds[0] != '\0' &&
                         (own->kinds == NULL || strcmp(own->kinds, renew->kinds) != 0);
    if (has_new_kinds) {
        char *kinds = strdup(renew->kinds);
        if (kinds == NULL)
            return store__fail_memory(r);
        free(own->kinds);
        own->kinds = kinds;
    }
    own->renew_seq++;
    own->renewed_at_ms = now_ms(db);
    if (has_new_kinds || own->ttl_ms != renew->ttl_ms ||
        (renew->ends_outage && own->outage_ms != 0))
        roster_stamp(c, own, now_ms(db));
    own->ttl_ms = renew->ttl_ms;
    own->seen = renew->seen;
    if (renew->ends_outage)
        own->outage_ms = 0;
    renew->renew_seq = own->renew_seq;
    renew->joins = c->joins;
    return 0;
}

static void end_run(struct cluster *c, struct cluster_node *n, enum store_node_state state,
                    uint64_t now_ms)
{
    n->state = state;
    roster_stamp(c, n, now_ms);
}

static int run_leave(struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    const struct store_leave *leave = &r->u.leave;
    struct cluster_node *n = cluster_find_node(c, leave->name);
    if (n != NULL && leave->death != NULL && !blames_note(c, now_ms, n, leave->death))
        return store__fail_memory(r);
    struct cluster_node *run = cluster_find_run(c, leave->name, leave->generation);
    if (run != NULL)
        end_run(c, run, leave->dead ? STORE_NODE_DEAD : STORE_NODE_LEFT, now_ms);
    return 0;
}

static void forget_node(struct cluster *c, struct cluster_node *target, uint64_t now_ms)
{
    for (uint32_t partition_id = 0; partition_id < c->partitions_n; partition_id++) {
        if (cluster_is_owned_by(c, &c->partitions[partition_id], target, target->generation))
            return;
    }
    if (target->state == STORE_NODE_ACTIVE)
        return;
    end_run(c, target, STORE_NODE_LEFT, now_ms);
    target->addr[0] = target->gossip[0] = target->proof[0] = '\0';
    free(target->kinds);
    target->kinds = NULL;
    target->death[0] = '\0';
}

static int run_evict(struct database *db, struct cluster *c, struct store_request *r)
{
    struct store_evict *evict = &r->u.evict;
    evict->evicted = false;
    if (cluster_find_run(c, evict->name, evict->generation) == NULL)
        return cluster_fail_fenced(r, evict->name, evict->generation);
    struct cluster_node *target = cluster_find_node(c, evict->target);
    bool ordered = evict->why == STORE_EVICT_ORDERED;
    bool any = evict->why >= STORE_EVICT_ORDERED && evict->target_generation == 0;
    if (target == NULL || (!any && target->generation != evict->target_generation))
        return 0;
    if (evict->why == STORE_EVICT_FORGET) {
        forget_node(c, target, now_ms(db));
        evict->evicted = target->state == STORE_NODE_LEFT && target->addr[0] == '\0';
        return 0;
    }
    enum store_node_state end = ordered ? STORE_NODE_LEFT : STORE_NODE_DEAD;
    bool may = !any && target->state == STORE_NODE_ACTIVE &&
               target->renew_seq == evict->target_renew_seq &&
               (evict->why != STORE_EVICT_SILENT || roster_is_expired(target, now_ms(db)));
    if (may || (ordered && target->state == STORE_NODE_DEAD))
        end_run(c, target, end, now_ms(db));
    evict->evicted = target->state == end;
    return 0;
}

static int run_drain(struct database *db, struct cluster *c, struct store_request *r)
{
    struct store_drain *drain = &r->u.drain;
    struct cluster_node *own = cluster_find_run(c, drain->name, drain->generation);
    if (own == NULL)
        return cluster_fail_fenced(r, drain->name, drain->generation);
    drain->refused = drain->drain;
    for (uint32_t i = 0; i < c->nodes_n; i++) {
        const struct cluster_node *n = &c->nodes[i];
        if (n != own && n->state == STORE_NODE_ACTIVE && !n->draining &&
            !roster_is_expired(n, now_ms(db)))
            drain->refused = false;
    }
    if (!drain->refused && own->draining != drain->drain) {
        own->draining = drain->drain;
        roster_stamp(c, own, now_ms(db));
    }
    return 0;
}

/* ---- ownership ---- */

bool cluster_is_owned_by(const struct cluster *c, const struct cluster_partition *p,
                         const struct cluster_node *n, uint64_t generation)
{
    return n != NULL && p->node == (uint32_t)(n - c->nodes) && p->generation == generation;
}

static int run_owners(struct database *db, struct cluster *c, struct store_request *r)
{
    struct store_owners *map = &r->u.owners;
    map->owners = arena_calloc(r->arena, c->partitions_n, sizeof *map->owners);
    map->nodes = arena_calloc(r->arena, c->nodes_n, sizeof *map->nodes);
    if (map->owners == NULL || map->nodes == NULL)
        return store__fail_memory(r);
    memcpy(map->cluster_uid, c->uid, sizeof map->cluster_uid);
    map->owners_n = c->partitions_n;
    map->nodes_n = c->nodes_n;
    for (uint32_t partition_id = 0; partition_id < c->partitions_n; partition_id++) {
        const struct cluster_partition *p = &c->partitions[partition_id];
        map->owners[partition_id] =
            (struct store_owner){.epoch = p->epoch, .generation = p->generation, .node = p->node};
    }
    for (uint32_t i = 0; i < c->nodes_n; i++) {
        const struct cluster_node *n = &c->nodes[i];
        if (!roster_show(n, now_ms(db), r->arena, &map->nodes[i]) ||
            !copy_out(r->arena, n->death, &map->nodes[i].death))
            return store__fail_memory(r);
        map->nodes[i].death_age_ms = n->death_generation == 0 || n->death_at_ms > now_ms(db)
                                         ? 0
                                         : now_ms(db) - n->death_at_ms;
    }
    return 0;
}

/* ---- rows ---- */

static int run_load(const struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_load *load = &r->u.load;
    load->rows = arena_calloc(r->arena, load->keys_n, sizeof *load->rows);
    load->found = arena_calloc(r->arena, load->keys_n, sizeof *load->found);
    if (load->rows == NULL || load->found == NULL)
        return store__fail_memory(r);
    for (size_t i = 0; i < load->keys_n; i++) {
        const struct stored_row *row = rows_find(&c->rows, &load->keys[i]);
        if (row == NULL)
            continue;
        load->found[i] = true;
        load->rows[i] = (struct store_row){
            .epoch = row->epoch,
            .version = row->version,
            .deleted = row->deleted,
            .state = arena_copy(r->arena, stored_row_state(row)),
            .envelope = arena_copy(r->arena, stored_row_dedup(row)),
            .plans = arena_copy(r->arena, stored_row_plans(row)),
        };
        if (load->rows[i].state.data == NULL || load->rows[i].envelope.data == NULL ||
            load->rows[i].plans.data == NULL)
            return store__fail_memory(r);
    }
    tables_report_behind(&c->tables, r);
    return marks_load(c, now_ms, r) == 0 ? blames_load(c, now_ms, r) : r->error;
}

bool cluster_is_locked(const struct cluster *c, const struct store_key *key)
{
    size_t len = strlen(c->locked);
    return c->has_locked && key->id.len >= len && memcmp(key->id.data, c->locked, len) == 0;
}

bool cluster_may_write(const struct cluster *c, const struct cluster_node *n, uint64_t generation,
                       const struct store_row *row)
{
    if (row->key.partition_id >= c->partitions_n)
        return false;
    const struct cluster_partition *p = &c->partitions[row->key.partition_id];
    return p->epoch == row->epoch && cluster_is_owned_by(c, p, n, generation);
}

/* Returns whether a rescued row would undo a purge or a give-back. */
static bool undoes(const struct cluster *c, uint64_t now_ms, const struct store_save *save,
                   const struct store_row *row)
{
    const struct stored_row *stored = rows_find(&c->rows, &row->key);
    return marks_cover(c, now_ms, save->mark_secret, row) ||
           (tables_keep(c, &row->key) &&
            store_rescue_is_late(row, stored == NULL ? 0 : stored->version));
}

struct stored_row *cluster_prepare_row(struct cluster *c, uint64_t now_ms, struct arena *arena,
                                       struct store_row *row, bool rescue)
{
    bool has_section = envelope_has_section(row->envelope);
    const struct stored_row *was = rows_find(&c->rows, &row->key);
    row->gap = stored_row_lacks_base(was, row);
    if (row->gap || (has_section && (!stored_entries_save(&c->entries, row, rescue) || row->gap)))
        return NULL;
    if (row->index_changed && !stored_indexes_stage(&c->indexes, &row->key, store__index_set(row)))
        return NULL;
    struct store_row stored = *row;
    if (!row->wake.changed)
        stored.wake = was == NULL ? (struct store_wake){0} : was->wake;
    if (!has_section || rescue)
        return rows_copy(&stored, now_ms);
    stored.envelope = section_strip(row->envelope, arena);
    return stored.envelope.data == NULL ? NULL : rows_copy(&stored, now_ms);
}

/* Finds what each row of a save has to do: a copy to put, or NULL. Changes nothing yet. */
static int prepare_save(struct cluster *c, uint64_t now_ms, struct store_request *r,
                        struct stored_row **copies)
{
    struct store_save *save = &r->u.save;
    const struct cluster_node *own = cluster_find_node(c, save->name);
    save->applied = save->skipped = save->fenced_n = 0;
    for (size_t i = 0; i < save->rows_n; i++) {
        struct store_row *row = &save->rows[i];
        store_partition_id partition_id = row->key.partition_id;
        if (!cluster_may_write(c, own, save->generation, row)) {
            if (save->fenced_n == 0 || save->fenced[save->fenced_n - 1] != partition_id)
                save->fenced[save->fenced_n++] = partition_id;
            continue;
        }
        const struct stored_row *stored = rows_find(&c->rows, &row->key);
        if (cluster_is_locked(c, &row->key)) {
            row->locked_by = "another session";
            save->locked_n++;
            continue;
        }
        if (stored_row_is_newer(stored, row) || (save->rescue && undoes(c, now_ms, save, row))) {
            save->skipped++;
            continue;
        }
        copies[i] = cluster_prepare_row(c, now_ms, r->arena, row, save->rescue);
        if (row->gap) {
            save->gaps_n++;
            continue;
        }
        if (copies[i] == NULL)
            return TROUPE_ENOMEM;
        save->applied++;
    }
    return rows_reserve(&c->rows, save->applied);
}

static int run_save(struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_save *save = &r->u.save;
    struct stored_row **copies = arena_calloc(r->arena, save->rows_n, sizeof *copies);
    save->fenced = arena_calloc(r->arena, save->rows_n, sizeof *save->fenced);
    if (copies == NULL || save->fenced == NULL)
        return store__fail_memory(r);
    int rc = prepare_save(c, now_ms, r, copies);
    tree_finish(&c->entries, rc == 0);
    stored_indexes_finish(&c->indexes, rc == 0);
    for (size_t i = 0; i < save->rows_n; i++) {
        const struct store_row *row = &save->rows[i];
        if (rc != 0 || copies[i] == NULL) {
            free(copies[i]);
            continue;
        }
        if (save->rescue && !stored_row_is_same(rows_find(&c->rows, &row->key), row))
            tables_note_behind(&c->tables, now_ms, &row->key);
        rows_put(&c->rows, &row->key, copies[i]);
        if ((save->rescue || row->tables != STORE_TABLES_NOTHING) &&
            !tables_check_keeper(c, now_ms, row)) {
            save->applied--;
            save->skipped++;
        }
        tables_write(c, now_ms, row, 1);
    }
    tables_report_behind(&c->tables, r);
    return rc == 0 ? 0 : store__fail_memory(r);
}

/* ---- */

static int run_tables_write(struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    tables_write(c, now_ms, r->u.tables_write.rows, r->u.tables_write.rows_n);
    tables_report_behind(&c->tables, r);
    return 0;
}

static int run_on_kinds(struct cluster *c, struct store_request *r)
{
    if (r->op == STORE_KINDS)
        return stored_kinds_replace(c, r);
    return r->op == STORE_LAYOUTS ? stored_kinds_read(c, r) : stored_kinds_add(c, r);
}

static int run_on_entries(struct cluster *c, struct store_request *r)
{
    if (r->op == STORE_ENTRIES)
        return stored_entries_read(&c->entries, r);
    stored_entries_reap(&c->entries, &r->u.reap);
    return 0;
}

static int run_on_indexes(struct cluster *c, struct store_request *r)
{
    switch (r->op) {
    case STORE_QUERY:
        return stored_indexes_query(&c->indexes, r);
    case STORE_INDEX_CHANGES:
        return index_log_read(&c->indexes, r);
    case STORE_INDEX_TRIM:
        index_log_trim(&c->indexes, &r->u.index_trim);
        return 0;
    case STORE_INDEX_STATES:
        return index_states_read(&c->indexes, r);
    case STORE_INDEX_SCAN:
        return r->u.index_scan.what == STORE_SCAN_KIND ? inventory_scan(c, r)
                                                       : stored_indexes_scan(&c->indexes, r);
    default:
        INVARIANT(r->op == STORE_INDEX_BUILT);
        return index_states_built(c, r);
    }
}

static int run(struct database *db, struct cluster *c, uint32_t partitions, struct store_request *r)
{
    if (store_server_limit(r) != 0 && cluster_server(c) >= store_server_limit(r))
        return store__fail(r, TROUPE_EUNAVAILABLE, "the database has failed over");
    switch (r->op) {
    case STORE_REGISTER:
        return run_register(db, c, partitions, r);
    case STORE_RENEW:
        return run_renew(db, c, r);
    case STORE_LEAVE:
        return run_leave(c, now_ms(db), r);
    case STORE_CLAIM:
        return partitions_claim(c, now_ms(db), r);
    case STORE_LOAD:
        return run_load(c, now_ms(db), r);
    case STORE_SAVE:
        return run_save(c, now_ms(db), r);
    case STORE_TRANSACT:
        return transact_run(c, now_ms(db), r);
    case STORE_OWNERS:
        return run_owners(db, c, r);
    case STORE_EVICT:
        return run_evict(db, c, r);
    case STORE_TRANSFER:
        return partitions_transfer(c, now_ms(db), r);
    case STORE_HOLD:
        return partitions_hold(c, r);
    case STORE_HISTORY:
        return partitions_history(c, r);
    case STORE_RECENT:
        return recent_find(c, now_ms(db), r);
    case STORE_KINDS:
    case STORE_LAYOUTS:
    case STORE_LAYOUTS_ADD:
        return run_on_kinds(c, r);
    case STORE_BLAMES:
        return blames_list(c, now_ms(db), r);
    case STORE_RELEASE:
        return blames_release(c, r);
    case STORE_DRAIN:
        return run_drain(db, c, r);
    case STORE_WAKES:
        return wakes_find(c, r);
    case STORE_PLANNED:
        return wakes_list(c, r);
    case STORE_WAITS: /* nobody else is in it */
        r->u.waits.why = "";
        return 0;
    case STORE_LIST:
        return inventory_list(c, now_ms(db), r);
    case STORE_PURGE:
        return inventory_purge(c, now_ms(db), r);
    case STORE_SWEEP:
        return inventory_sweep(c, now_ms(db), r);
    case STORE_TABLES_READ:
        return tables_read(c, r);
    case STORE_TABLES_WRITE:
        return run_tables_write(c, now_ms(db), r);
    case STORE_CHANGES:
        return tables_changes(&c->tables, now_ms(db), r);
    case STORE_CHANGES_DROP:
        return tables_drop_changes(&c->tables, r);
    case STORE_MAPS:
        return tables_list_maps(&c->tables, r);
    case STORE_BEHIND:
        return tables_behind(c, now_ms(db), r);
    case STORE_KEEPER:
        return tables_move(c, now_ms(db), r);
    case STORE_ENTRIES:
    case STORE_REAP:
        return run_on_entries(c, r);
    case STORE_QUERY:
    case STORE_INDEX_CHANGES:
    case STORE_INDEX_TRIM:
    case STORE_INDEX_STATES:
    case STORE_INDEX_SCAN:
    case STORE_INDEX_BUILT:
        return run_on_indexes(c, r);
    }
    return TROUPE_EINVAL;
}

void database_run(struct database *db, struct cluster *cluster, uint32_t partitions,
                  struct store_request *request)
{
    pthread_mutex_lock(&db->lock);
    int rc = run(db, cluster, partitions, request);
    INVARIANT(rc == request->error);
    request->timeline = cluster->timeline;
    request->server = cluster_server(cluster);
    pthread_mutex_unlock(&db->lock);
}

struct entered database_enter(struct database *db, struct cluster *cluster)
{
    pthread_mutex_lock(&db->lock);
    return (struct entered){.db = db, .cluster = cluster, .now_ms = now_ms(db)};
}

void database_leave(struct entered in)
{
    pthread_mutex_unlock(&in.db->lock);
}

void database_forget_timeline(struct database *db, struct cluster *c)
{
    pthread_mutex_lock(&db->lock);
    c->forgetful = true;
    pthread_mutex_unlock(&db->lock);
}

bool database_evict(struct database *db, struct cluster *cluster, const char *name)
{
    pthread_mutex_lock(&db->lock);
    struct cluster_node *n = cluster_find_node(cluster, name);
    bool active = n != NULL && n->state == STORE_NODE_ACTIVE;
    if (active)
        end_run(cluster, n, STORE_NODE_DEAD, now_ms(db));
    pthread_mutex_unlock(&db->lock);
    return active;
}
