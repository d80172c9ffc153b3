/* The kind of unique.so. */
#ifndef TROUPE_UNIQUE_UNIQUE_H
#define TROUPE_UNIQUE_UNIQUE_H

#include "troupe/entity.h"

extern const struct troupe_kind unique_kind;

#endif
