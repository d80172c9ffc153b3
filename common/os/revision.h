/* Of which revision of the sources this program is. Only main files include it, and hand it on:
 * what knows it is built anew with each commit. */
#ifndef TROUPE_COMMON_OS_REVISION_H
#define TROUPE_COMMON_OS_REVISION_H

enum { REVISION_BYTES_MAX = 20 };

/* "1f0c2d9ab", with a + behind it if files were changed since; "": unknown. */
extern const char revision[];

#endif
