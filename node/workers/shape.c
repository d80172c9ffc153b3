/* Hashes what a worker declares about a kind. See `shape` in hello.h. */
#include <endian.h>

#include "common/base/name.h"
#include "node/workers/hello.h"

uint64_t worker_hash(uint64_t hash, struct troupe_bytes more)
{
    const uint64_t both[] = {htole64(hash), htole64(name_text_hash(more))};
    return name_text_hash(troupe_bytes(both, sizeof both));
}

static uint64_t shape_of_policy(const struct worker_kind *k, uint64_t kind)
{
    const struct troupe_policy *p = k->kind.policy;
    if (p == NULL)
        return 0;
    uint64_t sum = worker_hash(kind, troupe_bytes_of(k->parent));
    sum = worker_hash(worker_hash(sum, troupe_bytes_of(p->view)), troupe_bytes_of(p->output));
    for (size_t i = 0; i < p->calls_n; i++)
        sum += worker_hash(worker_hash(~kind, troupe_bytes_of(p->calls[i].method)),
                           troupe_bytes_of(p->calls[i].roles));
    return sum;
}

/* Results list their rows in the order of the indexes, so this hash depends on that order. */
static uint64_t shape_of_indexes(const struct troupe_kind *def, uint64_t kind)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < def->indexes_n; i++) {
        const struct troupe_index *index = &def->indexes[i];
        const char *texts[] = {index->name,  index->by,       index->order,
                               index->roles, index->roles_of, index->order_types};
        hash += kind + index->version;
        for (size_t t = 0; t < sizeof texts / sizeof texts[0]; t++)
            hash = worker_hash(hash, troupe_bytes_of(texts[t]));
    }
    return hash;
}

static uint64_t shape_of_history(const struct worker_history *h, uint64_t kind)
{
    if (h == NULL)
        return 0;
    uint64_t numbers = (uint64_t)h->changes << 32 | h->days << 1 | h->after_delete;
    uint64_t seed = worker_hash(kind + numbers, troupe_bytes_of("history")), sum = seed;
    for (size_t i = 0; i < h->redact.n; i++)
        sum += worker_hash(seed, troupe_bytes_of(h->redact.names[i]));
    for (size_t i = 0; i < h->redact.shown_n; i++)
        sum += worker_hash(~seed, troupe_bytes_of(h->redact.shown[i]));
    return sum;
}

/* Adds up the hashes of the parts, so that their order does not matter. */
uint64_t worker_kind_shape(const struct worker_kind *k)
{
    uint64_t kind = worker_hash((uint64_t)k->kind.state_version << 32 | k->handles,
                                troupe_bytes_of(k->kind.name));
    uint64_t sum = kind + k->code + shape_of_policy(k, kind) + shape_of_indexes(&k->kind, kind) +
                   shape_of_history(k->history, kind);
    for (size_t i = 0; i < k->kind.collections_n; i++) {
        const struct troupe_collection *c = &k->kind.collections[i];
        sum += worker_hash(~kind + c->is_log, troupe_bytes_of(c->name));
    }
    for (size_t i = 0; i < k->kind.methods_n; i++) {
        const struct troupe_method *m = &k->kind.methods[i];
        uint64_t method = worker_hash(kind + m->flags, troupe_bytes_of(m->name));
        sum += method;
        for (const char *const *p = k->methods[i].parameters; p != NULL && *p != NULL; p++)
            sum += worker_hash(method, troupe_bytes_of(*p));
    }
    return sum;
}
