/* One entity: who owns it, and, on that node, how it is. An operator may have it saved or stopped.
 */
#include "node/ops/entity/inspect.h"
#include "node/ops/ops_impl.h"

static const char example[] = "{\"kind\": \"venue\", \"id\": \"NDI=\"}, the id as base64";

/* The entity that the request names. False: the call has been refused. */
static bool read_key(struct ops *ops, struct message *m, struct store_key *key)
{
    const char *why = NULL;
    const Troupe__Rpc__InspectRequest *in =
        ops__read(ops, m, &troupe__rpc__inspect_request__descriptor, example);
    if (in == NULL)
        return false;
    *key = (struct store_key){.kind = troupe_bytes_of(in->kind),
                              .id = troupe_bytes(in->id.data, in->id.len)};
    if (name_check_kind(key->kind, &why) == 0 && name_check_id(key->id, &why) == 0) {
        key->partition_id =
            name_partition(name_hash(key->kind, key->id), ops->self->partition_bits);
        return true;
    }
    request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT, "%s: %s", why, example);
    return false;
}

static const char *name_of(const struct ops *ops, uint32_t node)
{
    const struct node_info *n = members_node(ops->members, node);
    return n == NULL ? "" : n->name;
}

static void fill_owner(const struct ops *ops, uint32_t partition_id, Troupe__Rpc__Inspect *out)
{
    uint32_t owner = ops__owner_of(ops, partition_id);
    const struct node_info *n = members_node(ops->members, owner);
    out->partition = partition_id;
    out->owner = pack_text(name_of(ops, owner));
    out->owner_address = pack_text(n == NULL ? "" : n->address);
    out->epoch = (double)ops->ownership->entries[partition_id].epoch;
    out->proposed = pack_text(name_of(ops, members_is_on(ops->members)
                                               ? members_owner(ops->members, partition_id)
                                               : ops->members->me));
}

static double age_ms(const struct ops *ops, uint64_t since_ns)
{
    uint64_t ms = (ops->fx->now.mono_ns - since_ns) / NS_PER_MS;
    return since_ns == 0 ? -1 : (double)ms;
}

static double left_ms(const struct ops *ops, uint64_t until_ns)
{
    uint64_t now = ops->fx->now.mono_ns, ms = until_ns > now ? (until_ns - now) / NS_PER_MS : 0;
    return until_ns == UINT64_MAX ? -1 : (double)ms;
}

static bool fill_timers(const struct ops *ops, const struct entity_look *look, struct arena *arena,
                        Troupe__Rpc__Inspect *out)
{
    Troupe__Rpc__InspectTimer *all = arena_calloc(arena, look->timers_n + 1, sizeof *all);
    out->timers = arena_calloc(arena, look->timers_n + 1, sizeof(Troupe__Rpc__InspectTimer *));
    if (all == NULL || out->timers == NULL)
        return false;
    for (size_t i = 0; i < look->timers_n; i++) {
        troupe__rpc__inspect_timer__init(&all[i]);
        all[i].name = pack_text(look->timers[i].name);
        all[i].due_in_ms = left_ms(ops, look->timers[i].due_ns);
        out->timers[out->n_timers++] = &all[i];
    }
    return true;
}

static void fill_state(const struct ops *ops, const struct entity_look *look,
                       Troupe__Rpc__Inspect *out)
{
    out->phase = pack_text(look->phase);
    out->version = (double)look->version;
    out->saved_version = (double)look->saved;
    out->unsaved_ms = age_ms(ops, look->dirty_ns);
    out->idle_ms = age_ms(ops, look->used_ns);
    out->mailbox = look->mailbox;
    out->gated = look->gated;
    out->memory_bytes = (double)look->bytes;
    out->calls_out = look->calls_out;
    out->answers_owed = look->owed;
    out->reminders = look->reminders;
    out->messages = look->sends;
    out->subscriptions = look->subscriptions;
    out->crashes = look->crashes;
    if (look->held == NULL)
        return;
    out->quarantine = pack_text(look->held);
    out->quarantine_left_ms = left_ms(ops, look->held_until_ns);
}

static void answer(struct ops *ops, struct message *m, const struct store_key *key)
{
    struct arena *arena = m->request->arena;
    char id[4 * NAME_ID_BYTES_MAX + 1];
    struct entity_look look;
    Troupe__Rpc__Inspect out = TROUPE__RPC__INSPECT__INIT;
    Troupe__Rpc__InspectLock lock = TROUPE__RPC__INSPECT_LOCK__INIT;
    name_escape(key->id, id, sizeof id);
    const char *entity =
        arena_printf(arena, "%.*s/%s", (int)key->kind.len, (const char *)key->kind.data, id);
    if (entity == NULL || !entities_look(ops->entities, key->kind, key->id, arena, &look) ||
        !fill_timers(ops, &look, arena, &out)) {
        request_finish_packed(ops->calls, m, troupe_bytes(NULL, 0));
        return;
    }
    out.node = pack_text(ops->self->config.name);
    out.entity = pack_text(entity);
    fill_owner(ops, key->partition_id, &out);
    fill_state(ops, &look, &out);
    if (look.lock_phase != NULL) {
        lock.phase = pack_text(look.lock_phase);
        lock.age_ms = age_ms(ops, look.locked_ns);
        lock.coordinator = pack_text(look.lock_coordinator);
        out.lock = &lock;
    }
    request_finish_packed(ops->calls, m, pack_message(arena, &out.base));
}

void ops__inspect(struct ops *ops, struct message *m)
{
    struct store_key key;
    if (read_key(ops, m, &key))
        answer(ops, m, &key);
}

void ops__persist(struct ops *ops, struct message *m)
{
    struct store_key key;
    if (!read_key(ops, m, &key))
        return;
    entities_save_one(ops->entities, key.kind, key.id);
    answer(ops, m, &key);
}

void ops__stop(struct ops *ops, struct message *m)
{
    struct store_key key;
    if (!read_key(ops, m, &key))
        return;
    if (entities_stop_one(ops->entities, key.kind, key.id)) {
        answer(ops, m, &key);
        return;
    }
    request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                 "the entity is not running on this node, %s: use `inspect` to find its owner",
                 ops->self->config.name);
}
