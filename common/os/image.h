/* Where a program or a library lies in memory: its code, literals and static variables. */
#ifndef TROUPE_COMMON_OS_IMAGE_H
#define TROUPE_COMMON_OS_IMAGE_H

#include "troupe/bytes.h"

/* Returns the memory of the program or library that has this address; len 0: none has. */
struct troupe_bytes image_of(const void *address);

#endif
