/* Commands of a test to troupe-world: the functions of troupe/test.h, as messages. docs/
 * testing-kinds.md describes each. */
#ifndef TROUPE_SDK_TESTKIT_COMMANDS_H
#define TROUPE_SDK_TESTKIT_COMMANDS_H

#include "sdk/testkit/frames.h"
#include "troupe/test.h"

struct commands {
    struct world *w;
    struct frames *frames;
    uint64_t *begun; /* calls that were begun, by the number that the test knows, from 1 on */
    size_t begun_n, begun_cap;
};

/* Does what a message `test` says, and answers it. False: it is no such message. */
bool commands_run(struct commands *c, struct troupe_bytes frame);
void commands_close(struct commands *c);

#endif
