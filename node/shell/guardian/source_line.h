/* Names the place in a plug-in at which a node has died, by asking addr2line of binutils. The
 * guardian does that, not the dying node, whose memory cannot be trusted. */
#ifndef TROUPE_NODE_SHELL_GUARDIAN_SOURCE_LINE_H
#define TROUPE_NODE_SHELL_GUARDIAN_SOURCE_LINE_H

#include "common/base/black_box.h"

enum { SOURCE_LINE_BYTES = 160 };

/* Writes "venue.c:23 in book". Without debug information, without addr2line, if that takes longer
 * than wait_s, or if the file has been replaced since it was loaded, the text is
 * "gigbook.so+0x11f3", with the function if it is known. "": no place was noted. The text is
 * printable ASCII, however damaged the place is. */
void source_line_name(const struct black_box_place *place, unsigned wait_s,
                      char text[SOURCE_LINE_BYTES]);

#endif
