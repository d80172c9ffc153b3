/* The entry of nickname.so. */
#include "unique.h"

TROUPE_PLUGIN("nickname", "1", &nickname_kind)
