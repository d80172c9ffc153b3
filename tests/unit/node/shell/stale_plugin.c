/* A plugin that was built for the interface before the current one. */
#include "troupe/entity.h"

const struct troupe_plugin *troupe_plugin(void)
{
    static const struct troupe_kind kind = {.name = "stale"};
    static const struct troupe_kind *const kinds[] = {&kind};
    static const struct troupe_plugin plugin = {TROUPE_ENTITY_ABI - 1, "stale", "1", kinds, 1};
    return &plugin;
}
