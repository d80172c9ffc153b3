/* An entity's name, for logs and messages. Apart from entity.c, which calls many that need it. */
#include <stdio.h>

#include "node/entities/entities_impl.h"

const char *entity__name(struct entities *es, const struct entity *e)
{
    snprintf(es->name, sizeof es->name, "%s/%.*s", es->kinds->all[e->kind].def->name,
             (int)e->id_len, (const char *)e->id);
    return es->name;
}
