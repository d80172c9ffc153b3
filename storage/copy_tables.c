/* The tables of a cluster, as both sorts of stores have them: see copy.h. Whoever adds a table or a
 * column adds it here, too; tests/unit/storage/test_copy.c compares this with the schema. */
#include "storage/copy.h"

#include <string.h>

#define INT(name)                                                                                  \
    {                                                                                              \
        name, COPY_INT, COPY_AS_IS                                                                 \
    }
#define EPOCH(name)                                                                                \
    {                                                                                              \
        name, COPY_INT, COPY_EPOCH                                                                 \
    }
#define GENERATION(name)                                                                           \
    {                                                                                              \
        name, COPY_INT, COPY_GENERATION                                                            \
    }
#define BOOL(name)                                                                                 \
    {                                                                                              \
        name, COPY_BOOL, COPY_AS_IS                                                                \
    }
#define TIME(name)                                                                                 \
    {                                                                                              \
        name, COPY_TIME, COPY_AS_IS                                                                \
    }
#define TEXT(name)                                                                                 \
    {                                                                                              \
        name, COPY_TEXT, COPY_AS_IS                                                                \
    }
#define ID(name)                                                                                   \
    {                                                                                              \
        name, COPY_ID, COPY_AS_IS                                                                  \
    }
#define BYTES(name)                                                                                \
    {                                                                                              \
        name, COPY_BYTES, COPY_AS_IS                                                               \
    }

/* Of the first two, copy.h names columns by their places. */
const struct copy_table copy_tables[] = {
    {"node_lease",
     false,
     16,
     {TEXT("name"), INT("state"), TIME("renewed_at"), INT("ttl_ms"), INT("outage_ms"),
      GENERATION("generation"), EPOCH("joined"), EPOCH("seen"), INT("incarnation"), TEXT("addr"),
      TEXT("proof"), INT("renew_seq"), TEXT("gossip"), BOOL("draining"), TEXT("kinds"),
      INT("protocol")}},
    {"partition",
     true,
     6,
     {INT("pid"), EPOCH("epoch"), TEXT("owner"), GENERATION("owner_generation"), INT("changes"),
      INT("hold")}},
    {"partition_history",
     true,
     7,
     {INT("pid"), INT("slot"), EPOCH("epoch"), TEXT("owner"), TEXT("previous"), INT("cause"),
      TIME("at")}},
    {"node_death", false, 4, {TEXT("name"), GENERATION("generation"), TEXT("why"), TIME("at")}},
    {"blame",
     true,
     9,
     {INT("pid"), TEXT("kind"), ID("id"), TEXT("node"), GENERATION("generation"), TEXT("why"),
      TEXT("version"), INT("strikes"), TIME("at")}},
    {"purge_mark", false, 4, {INT("hash"), EPOCH("epoch"), INT("version"), TIME("at")}},
    {"entity",
     true,
     10,
     {INT("pid"), TEXT("kind"), ID("id"), EPOCH("epoch"), INT("version"), BOOL("deleted"),
      BYTES("state"), BYTES("dedup"), TIME("saved_at"), BYTES("plans")}},
    {"wake",
     true,
     7,
     {INT("pid"), TEXT("kind"), ID("id"), INT("due_ms"), INT("reminders_n"), INT("sends_n"),
      INT("parked_n")}},
    /* PostgreSQL's `reaped` is only a hint, and starts again from its default. */
    {"collection",
     true,
     9,
     {INT("pid"), INT("number"), TEXT("kind"), ID("id"), ID("name"), BOOL("hidden"), INT("applied"),
      INT("low"), BOOL("garbage")}},
    {"entry", true, 5, {INT("pid"), INT("number"), BYTES("key"), INT("version"), BYTES("value")}},
    /* The change log is not copied: only running nodes read it. */
    {"index_row",
     true,
     7,
     {INT("pid"), TEXT("kind"), ID("id"), INT("number"), BYTES("key"), INT("tag"), BYTES("value")}},
    {"index_state", false, 4, {INT("number"), INT("build"), BOOL("complete"), BYTES("pending")}},
    {"kind_entry", false, 3, {TEXT("name"), INT("number"), INT("place")}},
    {"kind_layout",
     false,
     5,
     {TEXT("kind"), INT("hash"), INT("version"), BOOL("saved"), TEXT("layout")}},
};

const size_t copy_tables_n = sizeof copy_tables / sizeof copy_tables[0];

const char *copy_sqlite_prefix(const struct copy_table *table)
{
    static const char *const PREFIXED[] = {"collection",  "entry",      "index_row",
                                           "index_state", "kind_entry", "kind_layout"};
    for (size_t i = 0; i < sizeof PREFIXED / sizeof PREFIXED[0]; i++) {
        if (strcmp(table->name, PREFIXED[i]) == 0)
            return "troupe_";
    }
    return "";
}
