/* The kinds of this node, with their options filled in, by name and by number. */
#include <stdio.h>

#include "common/base/section.h"
#include "node/kinds/failures.h"
#include "node/kinds/index_registry.h"
#include "node/kinds/kinds_impl.h"
#include "node/kinds/policy.h"
#include "proto/borrowed.h"
#include "proto/index/declared.h"

static const struct troupe_kind_options KIND_DEFAULTS = {
    .idle_timeout_ms = 1800000,
    .persist_interval_ms = 30000,
    .mailbox_max = 65535,
    .max_restarts = 3,
    .restart_window_ms = 5000,
    .request_window_ms = REQUEST_WINDOW_MS,
};

struct kind *kinds_named(const struct kinds *kinds, struct troupe_bytes name)
{
    for (size_t i = 0; i < kinds->n; i++) {
        if (troupe_bytes_equal(kinds->all[i].name, name))
            return &kinds->all[i];
    }
    return NULL;
}

const struct kind *kinds__served(const struct kinds *kinds, struct troupe_bytes name)
{
    const struct kind *k = kinds_named(kinds, name);
    return k != NULL && k->served ? k : NULL;
}

bool state_version_can_write(const struct troupe_kind *def, uint32_t version)
{
    return version == def->state_version ||
           (def->save_as != NULL && version < def->state_version && version >= def->save_as_oldest);
}

/* NULL, or what is wrong with what the kind says of versions. */
static const char *check_versions(const struct troupe_kind *def)
{
    if (def->save_as == NULL && def->save_as_oldest != 0)
        return "save_as_oldest is set, but save_as is not";
    if (def->save_as != NULL && def->save_as_oldest >= def->state_version)
        return "save_as_oldest must be below state_version";
    return NULL;
}

/* NULL, or which callbacks are missing. */
static const char *check_callbacks(const struct troupe_kind *def)
{
    if (def->state_is_message && def->state == NULL)
        return "state_is_message is set, but state does not name a message type";
    if (!def->state_is_message && (def->start == NULL || def->save == NULL || def->stop == NULL))
        return "start, save and stop must be set, or state_is_message";
    if (def->methods != NULL && def->methods_n == 0)
        return "it has methods, but methods_n is 0";
    return NULL;
}

/* NULL, or what is wrong with a method. */
static const char *check_method(const struct troupe_kind *def, size_t i)
{
    const struct troupe_method *method = &def->methods[i];
    const char *why;
    if (method->name == NULL || name_check_kind(troupe_bytes_of(method->name), &why) != 0)
        return "its name must be 1 to 63 characters from a-z, 0-9 and _, starting with a letter; "
               "also check methods_n";
    for (size_t j = 0; j < i; j++) {
        if (strcmp(def->methods[j].name, method->name) == 0)
            return "another method has the same name";
    }
    if (method->handle == NULL && def->call == NULL)
        return "it has no handle, and the kind has no call";
    if (method->handle != NULL && method->request == NULL)
        return "it has a handle, so `request` must name a message type";
    return NULL;
}

static const char *check_collections(const struct troupe_kind *def)
{
    if (def->collections_n > COLLECTIONS_MAX)
        return "a kind can have 16 collections at most";
    if (def->collections_n > 0 && def->collections == NULL)
        return "collections_n is set, but collections is NULL";
    for (size_t i = 0; i < def->collections_n; i++) {
        if (!collection_name_is_valid(troupe_bytes_of(def->collections[i].name)))
            return "the name of a collection must have 1 to 63 bytes of UTF-8";
        for (size_t k = 0; k < i; k++) {
            if (strcmp(def->collections[k].name, def->collections[i].name) == 0)
                return "two collections have the same name";
        }
    }
    return NULL;
}

int kinds__check(const struct troupe_kind *def, char *errmsg, size_t bytes)
{
    const char *name = def->name == NULL ? "" : def->name, *why = NULL;
    if (name_check_kind(troupe_bytes_of(name), &why) != 0 || name[0] == '$')
        why = why != NULL ? why : "names that begin with $ are reserved";
    else if (def->methods_n > METHODS_MAX)
        why = "a kind can have 250 methods at most";
    else
        why = check_callbacks(def);
    if (why == NULL)
        why = check_versions(def);
    if (why == NULL)
        why = check_collections(def);
    if (why != NULL) {
        snprintf(errmsg, bytes, "kind '%.63s': %s", name, why);
        return TROUPE_EINVAL;
    }
    for (size_t i = 0; i < def->methods_n; i++) {
        const char *method = def->methods[i].name;
        why = check_method(def, i);
        if (why == NULL)
            continue;
        snprintf(errmsg, bytes, "kind '%.63s': method %zu, '%.63s': %s", name, i + 1,
                 method == NULL ? "" : method, why);
        return TROUPE_EINVAL;
    }
    if (!indexes_are_valid(def, errmsg, bytes))
        return TROUPE_EINVAL;
    return def->policy == NULL || policy_is_valid(def, errmsg, bytes) ? 0 : TROUPE_EINVAL;
}

/* Finds out whether a worker has the kind. */
static void find_worker(struct kind *k, const struct runtime_config *config)
{
    for (size_t i = 0; i < config->programs_n; i++) {
        const struct worker_hello *p = config->programs[i];
        for (size_t j = 0; j < p->kinds_n; j++) {
            if (&p->kinds[j].kind != k->def)
                continue;
            k->worker = &p->kinds[j];
            k->program = (uint16_t)i;
        }
    }
}

/* Finds out where a state that is a message has pointers. False: out of memory. */
static bool lay_out_state(struct kind *k, struct arena *arena)
{
    if (!k->def->state_is_message)
        return true;
    const struct borrowed_layout *layout = borrowed_lay_out(arena, k->def->state);
    k->search_ns = arena_calloc(arena, k->def->methods_n + 1, sizeof *k->search_ns);
    if (layout != NULL && layout->leaves_n + layout->branches_n > 0)
        k->layout = layout;
    return layout != NULL && k->search_ns != NULL;
}

void kinds__define(struct kind *k, const struct troupe_kind *def)
{
    const struct troupe_kind_options *o = &def->options, *d = &KIND_DEFAULTS;
    k->def = def;
    k->name = troupe_bytes_of(def->name);
    k->is_protected |= def->policy != NULL;
    k->is_indexed |= def->indexes_n > 0;
    k->options.idle_timeout_ms = or_default(o->idle_timeout_ms, d->idle_timeout_ms);
    k->options.persist_interval_ms = or_default(o->persist_interval_ms, d->persist_interval_ms);
    k->options.mailbox_max = or_default(o->mailbox_max, d->mailbox_max);
    k->options.max_restarts = or_default(o->max_restarts, d->max_restarts);
    k->options.restart_window_ms = or_default(o->restart_window_ms, d->restart_window_ms);
    k->options.request_window_ms = or_default(o->request_window_ms, d->request_window_ms);
    k->options.request_ids_max = o->request_ids_max;
    if (k->options.max_restarts >= RESTARTS_REMEMBERED)
        k->options.max_restarts = RESTARTS_REMEMBERED - 1;
    if (k->options.mailbox_max > UINT16_MAX)
        k->options.mailbox_max = UINT16_MAX;
}

void kinds_list_own(const struct kinds *kinds, char *text, size_t bytes)
{
    const struct catalog *c = catalog_current(kinds->catalog);
    text[0] = '\0';
    for (size_t i = 0, at = 0; i < c->n && at < bytes; i++)
        at +=
            (size_t)snprintf(text + at, bytes - at, "%s%s", i == 0 ? "" : ", ", c->kinds[i]->name);
}

int kinds_init(struct kinds *kinds, const struct runtime_config *config, char *errmsg)
{
    const struct catalog *catalog = kinds__catalog(kinds, config->kinds, config->kinds_n);
    kinds->max = config->programs_n > 0 ? KINDS_MAX : config->kinds_n;
    kinds->all = arena_calloc(kinds->self->arena, kinds->max + 1, sizeof *kinds->all);
    kinds->registry = arena_calloc(kinds->self->arena, 1, sizeof *kinds->registry);
    kinds->failures = arena_calloc(kinds->self->arena, 1, sizeof *kinds->failures);
    if (kinds->all == NULL || kinds->registry == NULL || kinds->failures == NULL || catalog == NULL)
        return TROUPE_ENOMEM;
    kinds->failures->arena = kinds->self->arena;
    atomic_init(&kinds->own_catalog.current, catalog);
    kinds->catalog = config->catalog != NULL ? config->catalog : &kinds->own_catalog;
    for (size_t i = 0; i < config->kinds_n; i++) {
        const struct troupe_kind *def = config->kinds[i];
        int rc = kinds__check(def, errmsg, STORE_ERRMSG_BYTES);
        if (rc != 0)
            return rc;
        if (kinds_named(kinds, troupe_bytes_of(def->name)) != NULL) {
            snprintf(errmsg, STORE_ERRMSG_BYTES, "kind '%s': the name is taken by another kind",
                     def->name);
            return TROUPE_EINVAL;
        }
        struct kind *k = &kinds->all[kinds->n++];
        kinds__define(k, def);
        k->served = true;
        k->write_version = def->state_version;
        list_init(&k->dirty);
        find_worker(k, config);
        if (k->worker != NULL)
            k->code = k->worker->code;
        else if (config->code_of != NULL)
            k->code = config->code_of(config->code_data, def);
        if (config->image_of != NULL && def->stop == NULL) /* `stop` may take such pointers out */
            k->image = config->image_of(def->state);
        if (!tally__reserve(kinds, k, def->methods_n) || !lay_out_state(k, kinds->self->arena))
            return TROUPE_ENOMEM;
    }
    uint64_t code = 0;
    for (size_t i = 0; i < config->programs_n; i++)
        code += mixed__program_code(config->programs[i], config->programs[i]->code);
    if (config->programs_n > 0)
        mixed__describe(kinds, code);
    return kinds__init_opened(kinds) ? 0 : TROUPE_ENOMEM;
}
