/* The clocks for the runtime, read afresh each time and never cached. */
#ifndef TROUPE_NODE_SHELL_SYSTEM_CLOCK_H
#define TROUPE_NODE_SHELL_SYSTEM_CLOCK_H

#include "node/runtime/runtime.h"

struct runtime_time clock_now(void);

#endif
