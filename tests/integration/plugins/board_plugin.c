/* A plug-in of the kind `board`, whose entities publish what is put up on them. */
#include "tests/sim/fixtures/board.h"

static const struct troupe_kind *const kinds[] = {&board_kind};
static const struct troupe_plugin plugin = {
    .abi = TROUPE_ENTITY_ABI, .name = "board", .version = "1", .kinds = kinds, .kinds_n = 1};

const struct troupe_plugin *troupe_plugin(void)
{
    return &plugin;
}
