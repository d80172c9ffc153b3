/* Kinds of plug-ins that were compiled against an older include/troupe/entity.h. */
#ifndef TROUPE_NODE_SHELL_CORE_KINDS_OLD_H
#define TROUPE_NODE_SHELL_CORE_KINDS_OLD_H

#include "troupe/entity.h"

enum { KINDS_PRESENT_ABI = 11 }; /* the last interface that changed the structs of a kind */

/* Writes the plugin's kind i as the present header has it; what the older header lacked is 0. The
 * plugin's interface is below KINDS_PRESENT_ABI. Converted methods are on the heap, for as long as
 * the process lives. Returns 0 or TROUPE_ENOMEM. */
int kinds_old_convert(const struct troupe_plugin *plugin, size_t i, struct troupe_kind *to);

#endif
