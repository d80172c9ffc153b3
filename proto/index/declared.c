/* See declared.h. Stored data depends on these hashes, so they must never change. */
#include "proto/index/declared.h"

#include <endian.h>
#include <stdio.h>

#include "common/base/name.h"

#define SEPARATORS " ,"

static uint64_t mix(uint64_t hash, struct troupe_bytes more)
{
    const uint64_t both[] = {htole64(hash), htole64(name_text_hash(more))};
    return name_text_hash(troupe_bytes(both, sizeof both));
}

uint32_t index_worker_version(uint32_t version, const char *where, const char *fields)
{
    return (uint32_t)mix(mix(version, troupe_bytes_of(where)), troupe_bytes_of(fields));
}

uint32_t index_worker_code(const char *code, const char *packages)
{
    if (code[0] == '\0' && packages[0] == '\0')
        return 0;
    return (uint32_t)mix(mix(0, troupe_bytes_of(code)), troupe_bytes_of(packages));
}

/* Takes the next name off a list, which may be NULL. Returns no bytes at its end. */
static struct troupe_bytes next_name(const char **list)
{
    const char *name = *list == NULL ? "" : *list + strspn(*list, SEPARATORS);
    size_t len = strcspn(name, SEPARATORS);
    *list = name + len;
    return troupe_bytes(name, len);
}

size_t index_order_n(const struct troupe_index *index)
{
    size_t n = 0;
    for (const char *list = index->order; next_name(&list).len > 0;)
        n++;
    return n;
}

uint64_t index_number(const struct troupe_kind *def, const struct troupe_index *index)
{
    uint64_t hash = mix(0, troupe_bytes_of(def->name));
    hash = mix(mix(hash, troupe_bytes_of(index->name)), troupe_bytes_of(index->by));
    const char *list = index->order;
    for (struct troupe_bytes name; (name = next_name(&list)).len > 0;)
        hash = mix(hash, name);
    return hash >> 1 | 1;
}

uint32_t index_revision(const struct troupe_kind *def, const struct troupe_index *index,
                        uint32_t code)
{
    uint64_t versions = (uint64_t)def->state_version << 32 | index->version;
    uint32_t bytes = htole32(code);
    return (uint32_t)mix(versions, troupe_bytes(&bytes, code == 0 ? 0 : sizeof bytes)) | 1;
}

uint32_t index_rule(const struct troupe_index *index)
{
    return (uint32_t)mix(mix(0, troupe_bytes_of(index->roles)), troupe_bytes_of(index->roles_of));
}

bool index_conflicts(const struct troupe_index *index, uint32_t version, uint32_t rule)
{
    return index->version != version && index_rule(index) != rule;
}

const struct troupe_index *index_named(const struct troupe_kind *def, struct troupe_bytes name)
{
    for (size_t i = 0; i < def->indexes_n; i++) {
        if (troupe_bytes_equal(name, troupe_bytes_of(def->indexes[i].name)))
            return &def->indexes[i];
    }
    return NULL;
}

/* Returns what is wrong with the index, or NULL. */
static const char *check_index(const struct troupe_kind *def, const struct troupe_index *index)
{
    struct troupe_bytes name = troupe_bytes_of(index->name);
    const char *why;
    if (index->name == NULL || name_check_kind(name, &why) != 0 || index->name[0] == '$')
        return "its name must be 1 to 63 characters from a-z, 0-9 and _, starting with a letter";
    if (index_named(def, name) != index)
        return "another index has the same name";
    if (index->by != NULL && index->by[0] == '\0')
        return "`by` is empty; leave it out for an index with one group";
    if (index_order_n(index) > INDEX_ORDER_MAX)
        return "`order` can name at most three values";
    if (def->policy == NULL && (index->roles != NULL || index->roles_of != NULL))
        return "it has `roles`, which protect nothing unless the kind has a policy";
    return index->rows == NULL ? "`rows` is not set" : NULL;
}

bool indexes_are_valid(const struct troupe_kind *def, char *why, size_t why_bytes)
{
    if (def->indexes_n > INDEXES_MAX || (def->indexes_n == 0) != (def->indexes == NULL)) {
        snprintf(why, why_bytes, "kind '%s': %s", def->name,
                 def->indexes_n > INDEXES_MAX ? "a kind can have at most 8 indexes"
                                              : "set both `indexes` and `indexes_n`");
        return false;
    }
    for (size_t i = 0; i < def->indexes_n; i++) {
        const char *name = def->indexes[i].name, *wrong = check_index(def, &def->indexes[i]);
        if (wrong == NULL)
            continue;
        snprintf(why, why_bytes, "kind '%s': index '%.63s': %s", def->name,
                 name == NULL ? "" : name, wrong);
        return false;
    }
    return true;
}
