/* Reads an entity's collections through $entries, page by page. Values stay JSON text, so that no
 * number is rounded. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_ENTRIES_H
#define TROUPE_TOOLS_CLI_CLUSTER_ENTRIES_H

#include "tools/cli/cluster/view.h"

struct listed_entry {
    struct troupe_bytes json;       /* the whole object */
    struct troupe_bytes key, value; /* JSON; the value is empty for opaque bytes */
    uint64_t version;
};

struct entries_walk {
    struct troupe_client *client;
    uint32_t timeout_ms;
    struct troupe_bytes kind, id;
    const char *name;
    const char *after, *before; /* a key or a sequence number; NULL: no bound */
    uint64_t limit;             /* 0: all */
    bool reverse;
    const char *revision; /* the expected one, or NULL */
    void *data;
    /* Receives each entry; entries_n counts the earlier ones. Returns false to end the walk. */
    bool (*take)(const struct entries_walk *walk, const struct listed_entry *entry);

    /* Results. */
    uint64_t entries_n;
    bool changed; /* a page had another revision */
    struct view why;
};

/* Reads the entries of walk->name. Returns false on an error, which is in walk->why. */
bool entries_walk(struct entries_walk *walk);
/* Does the same for an element of a list of collections. Leaves out what was appended to a log
 * after the list was made. */
bool entries_walk_listed(struct entries_walk *walk, const json_t *collection);
/* Writes the entry's members and its closing brace, without line breaks. */
void entries_put_members(FILE *file, const struct listed_entry *entry);

#endif
