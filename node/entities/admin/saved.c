/* A saved state as people can read it: see inspect.h. */
#include "node/entities/admin/inspect.h"

#include "node/entities/admin/form.h"
#include "node/entities/entities_impl.h"

bool entities_read_saved(const struct entities *es, struct troupe_bytes kind,
                         const struct store_row *row, struct arena *arena, struct entity_saved *out)
{
    const struct kind *k = kinds_named(es->kinds, kind);
    struct troupe_bytes window;
    char why[JSON_WHY_BYTES];
    *out = (struct entity_saved){0};
    if (state_version__unseal(row->dedup, &out->version, &window) != 0) {
        out->why = "nobody can tell of which version the state is: the row is damaged";
    } else if (k == NULL) {
        out->why = "the node that was asked does not have the kind";
    } else {
        out->kind_version = k->def->state_version;
        if (form_to_json(k, out->version, row->state, arena, &out->json, why) != 0)
            out->why = arena_printf(arena, "%s", why);
    }
    return out->json.data != NULL || out->why != NULL;
}
