/* The kinds that the clients of troupe-chaos call, for nodes: --kinds chaos.so. */
#include "tools/chaos/clients/desk.h"
#include "tools/chaos/clients/ledger.h"

TROUPE_PLUGIN("chaos", "1", &ledger_kind, &desk_kind)
