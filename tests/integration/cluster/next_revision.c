/* Takes the place of the generated revision, for a second build of the node. */
#include "common/os/revision.h"

const char revision[] = "next";
