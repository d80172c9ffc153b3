/* See declarers.h. Clients can cause many of these searches, so the lists are not parsed. */
#include "node/kinds/declarers.h"

#include "node/kinds/index_registry.h"

const char *declarers_find(const struct kinds *kinds, struct troupe_bytes kind,
                           struct troupe_bytes index)
{
    struct registered_index entry = {0};
    char prefix[REGISTRY_ENTRY_BYTES];
    INVARIANT(kind.len < sizeof entry.kind && index.len < sizeof entry.name);
    memcpy(entry.kind, kind.data, kind.len);
    memcpy(entry.name, index.data, index.len);
    registry__name(&entry, prefix);
    strstr(prefix, ".0")[1] = '\0'; /* cuts off the number; no name begins with a digit */
    for (size_t i = 0; i < kinds->opened.rows_n; i++) {
        const struct kinds_row *row = &kinds->opened.rows[i];
        if (row->kinds != NULL && strstr(row->kinds, prefix) != NULL)
            return row->name;
    }
    return NULL;
}
