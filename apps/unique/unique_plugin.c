/* The entry of unique.so. */
#include "unique.h"

TROUPE_PLUGIN("unique", "1", &unique_kind)
