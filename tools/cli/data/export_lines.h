/* Saved states as the lines of `troupe export`. */
#ifndef TROUPE_TOOLS_CLI_DATA_EXPORT_LINES_H
#define TROUPE_TOOLS_CLI_DATA_EXPORT_LINES_H

#include "tools/cli/data/inventory.h"

/* Takes a state. False: no more are wanted. */
typedef bool (*export_cb)(void *data, const Troupe__Rpc__ExportedEntity *entity);

/* Fetches the states of listed entities, which are all of one kind, a few at a time. Returns the
 * exit code; an error has been shown. */
int export_fetch(struct inventory *all, Troupe__Rpc__ListedEntity *const *listed, size_t n,
                 void *data, export_cb take);
/* Returns the answer for one entity, which the caller frees; it is empty if that is not saved.
 * NULL: see `why`. */
Troupe__Rpc__Export *export_fetch_one(struct troupe_client *client, const char *kind,
                                      const char *id, uint32_t timeout_ms, struct view *why);

/* Begins a line: up to and including "epoch". */
void export_put_name(FILE *file, const char *kind, ProtobufCBinaryData id, uint64_t version,
                     uint64_t epoch);
/* Writes the members that tell the state, each after a comma. */
void export_put_state(FILE *file, const Troupe__Rpc__ExportedEntity *entity);

struct export_writer {
    FILE *file;
    uint64_t entries_n;              /* written for the last entity */
    bool is_incomplete;              /* the entries of some entity could not be read */
    int rc;                          /* the exit code after an error that ends the export */
    char kind[INVENTORY_KIND_BYTES]; /* the last one with entries */
    bool is_served;                  /* some node has that kind */
};

/* Writes an entity's entries and then its state, so that a cut file has no state without its
 * entries. Warns of entries that have changed or cannot be read. Returns false if the export must
 * end. */
bool export_put_entity(struct export_writer *writer, struct inventory *all, const char *kind,
                       const Troupe__Rpc__ExportedEntity *entity);

#endif
