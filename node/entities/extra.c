/* The part of an entity that few need, which is made on first use. */
#include <stdlib.h>

#include "node/entities/entities_impl.h"

struct entity_extra *entity__extra(struct entity *e)
{
    if (e->extra == NULL) {
        e->extra = calloc(1, sizeof *e->extra);
        if (e->extra != NULL) {
            list_init(&e->extra->outcalls);
            list_init(&e->extra->laters);
        }
    }
    return e->extra;
}
