/* See tables.h. */
#include "node/maps/tables.h"

#include "node/maps/keeper.h"
#include "node/maps/map_fit.h"
#include "node/maps/tables_in.h"
#include "node/maps/tables_out.h"

int tables__init(struct entities *es)
{
    int rc = behind__init(es);
    if (rc == 0)
        rc = map_fit__init(es);
    return rc != 0 ? rc : keeper__init(es);
}

void tables__close(struct entities *es)
{
    keeper__close(es);
    map_fit__close(es);
    behind__close(es);
}

void tables__tick(struct entities *es)
{
    keeper__flush(es);
    behind__tick(es);
}

uint64_t tables__next_ns(const struct entities *es)
{
    uint64_t behind = behind__next_ns(es), keeper = keeper__next_ns(es);
    uint64_t next = behind < keeper ? behind : keeper, maps = map_fit__next_ns(es);
    return maps < next ? maps : next;
}

bool tables_may_read(const struct entities *es, const struct kind *kind)
{
    return tables_in__applies(es, (uint8_t)(kind - es->kinds->all));
}
