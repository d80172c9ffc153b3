/* What is looked at without being asked: whether a handler has changed what it says, and whether a
 * state is whole once it was saved. The latter is seen in the mirror, a runtime that never serves:
 * the entity is built there as it would be by the node to which it moves, and saved again.
 *
 * All of it costs time by the size of the state. So a state beyond CHECKED_BYTES is looked at only
 * as often as that costs no more per call than CHECKED_BYTES would. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/collections/entity/entries.h"
#include "node/runtime/runtime_impl.h"
#include "proto/json/json.h"
#include "sdk/testkit/world_impl.h"

enum { CHECKED_BYTES = 4 << 10, SHOWN_BYTES = 300, OUTCOME_MASK = 15 };

bool check__is_due(struct world *w, struct record *r)
{
    r->skipped_bytes += CHECKED_BYTES;
    if (r->skipped_bytes < r->state_bytes)
        return false;
    r->skipped_bytes = 0;
    return true;
}

/* As JSON, if it is short and has a type; else how long it is. */
static const char *show(struct arena *arena, const struct troupe_kind *kind,
                        struct troupe_bytes state)
{
    char why[JSON_WHY_BYTES];
    struct troupe_bytes text;
    if (kind->state != NULL &&
        json_from_message(arena, kind->state, state, false, &text, why) == 0 &&
        text.len <= SHOWN_BYTES)
        return (const char *)text.data;
    return world__print(arena, "%zu bytes", state.len);
}

/* ---- what nodes tell ---- */

static void unheard(void *data, const char *entity, enum troupe_info_type type)
{
    static const char *const news[] = {[TROUPE_INFO_TIMER] = "a timer expired",
                                       [TROUPE_INFO_REPLY] = "a reply arrived",
                                       [TROUPE_INFO_REMINDER] = "a reminder is due",
                                       [TROUPE_INFO_SENT] = "a durable send failed and is parked",
                                       [TROUPE_INFO_EVENT] = "an event arrived",
                                       [TROUPE_INFO_TASK] = "a task ended",
                                       [TROUPE_INFO_ENTRIES] = "entries were read"};
    const struct witness *by = data;
    world__mistake(by->w, "%s: %s, but the kind has no `info` callback to handle it", entity,
                   news[type]);
}

struct entities_watch check__watch(struct witness *by)
{
    return (struct entities_watch){.data = by,
                                   .sends = messages__sends,
                                   .takes = messages__takes,
                                   .refuses = unchecked__refuses,
                                   .unheard = unheard,
                                   .participates = participants__record};
}

/* ---- the mirror ---- */

struct mirror *check__open_mirror(struct world *w, struct program *program)
{
    char errmsg[STORE_ERRMSG_BYTES];
    struct mirror *mirror = world__allocate(sizeof *mirror);
    struct witness *by = &mirror->witness;
    *by =
        (struct witness){.w = w, .program = program, .box = box__open(program), .is_mirror = true};
    by->watch = check__watch(by);
    const struct runtime_config config = {
        .name = "mirror",
        .cluster = "mirror",
        .address = "mirror:1",
        .incarnation = 1,
        .partitions = PARTITIONS_MIN,
        .kinds = program->kinds,
        .kinds_n = program->n,
        .black_box = by->box,
    };
    if (runtime_open(&mirror->rt, &config, errmsg) != 0)
        world__misuse("%s", errmsg);
    mirror->rt->entities.watch = &by->watch;
    return mirror;
}

void check__close_mirror(struct mirror *mirror)
{
    runtime_close(mirror->rt);
    box__close(&mirror->witness);
    free(mirror);
}

/* Returns a section with the bounds of the collections, which `start` can see, and no changes.
 * collections_section cannot be used while the callback's writes are staged. */
static struct troupe_bytes bounds_section(const struct collections *cs, struct arena *arena)
{
    enum { EACH_BYTES = SECTION_COLLECTION_BYTES + COLLECTION_NAME_BYTES_MAX };
    if (cs == NULL)
        return troupe_bytes(NULL, 0);
    uint8_t *begin = arena_alloc(arena, SECTION_HEAD_BYTES + SECTION_COLLECTIONS_MAX * EACH_BYTES);
    if (begin == NULL)
        world__misuse("out of memory");
    uint8_t *end = section_put_head(begin, true);
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        const struct collection *c = collection_at(l);
        if (c->is_system)
            continue;
        const struct section_collection bounds = {.name = troupe_bytes_of(c->name),
                                                  .hidden = c->hidden,
                                                  .number = c->number,
                                                  .floor = c->head,
                                                  .base = c->head,
                                                  .head = c->head,
                                                  .low = c->low,
                                                  .next = c->next};
        end = section_put_collection(end, &bounds);
    }
    return troupe_bytes(begin, (size_t)(end - begin));
}

/* Starts an entity from that state, and saves it. False: it does not start. */
static bool reflect(struct troupe_ctx *ctx, struct world *w, struct arena *arena,
                    struct troupe_bytes state, struct troupe_bytes *again)
{
    const struct witness *by = ctx->es->watch->data;
    struct runtime *mirror = by->program->mirror->rt;
    struct entities *es = &mirror->entities;
    const struct entity *e = ctx->e;
    uint32_t partition_id = name_partition(e->hash, es->self->partition_bits);
    const struct envelope parts = {.version = ctx->kind->write_version,
                                   .section = bounds_section(entity__collections(e), arena)};
    Troupe__Peer__Entity image = TROUPE__PEER__ENTITY__INIT;
    image.kind = pack_binary(ctx->kind->name);
    image.id = pack_binary(troupe_bytes(e->id, e->id_len));
    image.version = image.saved = 1;
    image.state = pack_binary(state);
    image.envelope = pack_binary(envelope_write(&parts, arena));
    mirror->fx.now = ctx->es->fx->now;
    es->kinds->all[e->kind].write_version = ctx->kind->write_version;
    w->p->refusal[0] = '\0';
    if (!image_build(es, &image))
        return false;
    struct entity *twin =
        table_find(&es->partitions[partition_id], e->hash, e->kind, troupe_bytes(e->id, e->id_len));
    const Troupe__Peer__Entity *out = image_capture(es, arena, twin);
    if (out != NULL)
        *again = arena_copy(arena, troupe_bytes(out->state.data, out->state.len));
    partition_drop_moved(es, partition_id);
    return out != NULL;
}

static void check_whole(struct troupe_ctx *ctx, struct world *w, const char *what,
                        struct arena *arena, struct troupe_bytes state)
{
    const struct troupe_kind *kind = ctx->kind->def;
    struct troupe_bytes again;
    if (!reflect(ctx, w, arena, state, &again)) {
        world__mistake(w,
                       "%s, after %s: cannot start from its own saved state (%s): %s. Check start, "
                       "save and their limits",
                       entity__name(ctx->es, ctx->e), what,
                       w->p->refusal[0] == '\0' ? "no reason given" : w->p->refusal,
                       show(arena, kind, state));
    } else if (!troupe_bytes_equal(state, again)) {
        world__mistake(w,
                       "%s, after %s: the state changed in a save/start round trip: %s became %s. "
                       "start or save drops or adds data",
                       entity__name(ctx->es, ctx->e), what, show(arena, kind, state),
                       show(arena, kind, again));
    }
}

/* ---- after a handler ---- */

void check__changes(struct troupe_ctx *ctx, struct world *w, const char *what, int outcome,
                    unsigned flags, const struct troupe_bytes *before)
{
    struct arena arena;
    struct troupe_bytes after;
    int did = outcome & OUTCOME_MASK;
    bool reads = (flags & TROUPE_METHOD_READ) != 0;
    bool fails = did == TROUPE_UNCHANGED && context__has_failed(ctx) && !reads;
    if (outcome < 0 || (fails && (flags & TROUPE_METHOD_CHECKS_FIRST) == 0))
        return;
    if (reads && did != TROUPE_UNCHANGED)
        world__mistake(w, "%s: %s is a TROUPE_METHOD_READ but reported a change",
                       entity__name(ctx->es, ctx->e), what);
    if (before == NULL || did == TROUPE_DELETE)
        return;
    arena_init(&arena, 0, 0);
    if (check__take(ctx, &arena, &after)) {
        record__of(w, entity__name(ctx->es, ctx->e))->state_bytes = after.len;
        if (did != TROUPE_UNCHANGED || (ctx->wrote && !context__has_failed(ctx)))
            check_whole(ctx, w, what, &arena, after);
        else if (fails && !troupe_bytes_equal(*before, after))
            world__mistake(w,
                           "%s: %s changed the state from %s to %s and then failed, so the change "
                           "would stay: check first, or remove %s",
                           entity__name(ctx->es, ctx->e), what,
                           show(&arena, ctx->kind->def, *before),
                           show(&arena, ctx->kind->def, after),
                           ctx->info == NULL ? "TROUPE_METHOD_CHECKS_FIRST" : "info_checks_first");
        else if (!troupe_bytes_equal(*before, after))
            world__mistake(w,
                           "%s: %s returned TROUPE_UNCHANGED but changed the state from %s to %s: "
                           "the change would never be saved",
                           entity__name(ctx->es, ctx->e), what,
                           show(&arena, ctx->kind->def, *before),
                           show(&arena, ctx->kind->def, after));
    }
    arena_close(&arena);
}
