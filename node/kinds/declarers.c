/* See declarers.h. */
#include "node/kinds/declarers.h"

#include "node/kinds/index_registry.h"
#include "node/kinds/kinds_impl.h"

const char *declarers_find(const struct kinds *kinds, struct troupe_bytes kind,
                           struct troupe_bytes index)
{
    struct registered_index entry;
    struct troupe_bytes name;
    uint32_t build;
    for (size_t i = 0; i < kinds->opened.rows_n; i++) {
        const char *list = kinds->opened.rows[i].kinds;
        while (list != NULL && kinds__next_entry(&list, &name, &build)) {
            if (registry__parse(name, &entry) &&
                troupe_bytes_equal(kind, troupe_bytes_of(entry.kind)) &&
                troupe_bytes_equal(index, troupe_bytes_of(entry.name)))
                return kinds->opened.rows[i].name;
        }
    }
    return NULL;
}
