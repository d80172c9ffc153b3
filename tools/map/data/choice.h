/* The entities that `take`, `give-back` and `diff` are about: kinds, ids and --where as they are
 * typed, and the maps in use of those kinds. */
#ifndef TROUPE_TOOLS_MAP_DATA_CHOICE_H
#define TROUPE_TOOLS_MAP_DATA_CHOICE_H

#include "tools/map/install/keepers.h"
#include "troupe/client.h"

#define CHOICE_ARGUMENTS "KIND[,KIND]... [ID]... [OPTION]..."

enum { CHOICE_KINDS_MAX = 64 };

struct choice {
    struct option_texts wheres; /* set by WHERE_OPTION */
    struct chosen kinds[CHOICE_KINDS_MAX];
    size_t kinds_n;
    struct arena arena;
};

#define WHERE_OPTION(choice)                                                                       \
    TEXTS_OPTION("where", &(choice)->wheres, "SQL",                                                \
                 "filter entities by their row in the first `-- rows:`\n"                          \
                 "table; use \"KIND: SQL\" to filter only one kind")

/* Parses a command's words, as options_parse does. Call choice_close in any case. */
int choice_parse(struct choice *choice, const struct usage *usage, int argc, char **argv);
void choice_close(struct choice *choice);

/* Finds the cluster and the maps, tries --where, and checks that the client's node is of that
 * cluster. Returns an exit code, after saying what is wrong. */
int choice_open(struct choice *choice, struct map_session *session, struct troupe_client *client,
                const struct common *common);

#endif
