/* Reads time zone files for runtime_config.find_zone. A zone is read at its first use and then
 * cached, so a program without calendar schedules reads nothing.
 *
 * The folders are searched in this order: $TZDIR, /usr/share/zoneinfo, and the copy in the
 * relocatable packages. Former names such as Asia/Calcutta are files too; Debian 13 has them in
 * tzdata-legacy. */
#ifndef TROUPE_COMMON_OS_ZONES_H
#define TROUPE_COMMON_OS_ZONES_H

#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "troupe/bytes.h"

/* Zero-initialized. */
struct zones {
    struct zone_file *files;
    atomic_uint reloads_n;
};

/* Returns the file of an IANA name in any letter case, or no bytes. The bytes are valid until the
 * next call. `zones` is a struct zones; only one thread at a time may use it here. */
struct troupe_bytes zones_find(void *zones, const char *name);
/* Sets `path` to the file that zones_find would read. Returns false if there is none. */
bool zones_path(const char *name, char path[PATH_MAX]);
/* Makes each zone's next use read its file again. A zone whose file is gone keeps its data. Any
 * thread may call this. */
void zones_reload(struct zones *zones);
void zones_close(struct zones *zones);

#endif
