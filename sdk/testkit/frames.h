/* The line between troupe-world and the test that has started it: frames of
 * docs/reference/worker-protocol.md, over two descriptors, which may be the same socket. Both sides
 * speak in turn, so nothing here has to wait for two things at once. */
#ifndef TROUPE_SDK_TESTKIT_FRAMES_H
#define TROUPE_SDK_TESTKIT_FRAMES_H

#include "troupe/bytes.h"

struct frames {
    int in, out;
    uint8_t *bytes; /* input; from `at` to `len` it is not taken yet */
    size_t at, len, room;
};

/* Waits for the next frame, which is valid until the one after it. When the other side has gone,
 * there is nobody to test for: then the program ends here. */
struct troupe_bytes frames_receive(struct frames *f);
void frames_send(struct frames *f, struct troupe_bytes frame);
/* Sends {"refused": why}, and ends the program: the line is of no more use. */
__attribute__((noreturn)) void frames_refuse(struct frames *f, const char *why);

#endif
