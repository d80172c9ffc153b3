/* See copy.h. The work is done by storage/copy.h. */
#include "node/shell/copy.h"

#include <stdio.h>
#include <string.h>

#include "node/shell/maintenance.h"
#include "storage/copy.h"

static const char help[] =
    "Usage: troupe-node copy --from STORE --to STORE [--cluster NAME] [--keep-source]\n"
    "       troupe-node copy --reopen STORE [--cluster NAME]\n\n"
    "Copies a cluster to another store of the same or a different type, including its entities,\n"
    "request ids, reminders and messages. Stop all nodes first, and start them on the new store\n"
    "afterwards. The source store keeps its data, but refuses nodes from then on.\n\n"
    "  troupe-node copy --from sqlite:troupe.db --to postgres://troupe@db.example/troupe\n\n"
    "Options:\n"
    "  --from STORE     source store: sqlite:FILE or postgres://…\n"
    "  --to STORE       destination store; must not contain a cluster with this name\n"
    "  --cluster NAME   cluster to copy (default: troupe)\n"
    "  --keep-source    leave the source open to nodes, for a backup or a test copy\n"
    "  --reopen STORE   open the source of an earlier copy to nodes again\n"
    "  --help           show this help\n\n"
    "If the copy is interrupted, run it again. Nodes do not use an incomplete copy.\n"
    "Exit codes: 0 copied; 2 invalid usage, or the cluster is missing from the source or exists\n"
    "in the destination; 3 a store cannot be used; 4 a node may still be running.\n";

struct words {
    const char *from, *to, *cluster, *reopen;
    bool keeps_source;
};

/* Where the value of that option goes; NULL: there is no such option. */
static const char **place_of(struct words *w, const char *word, size_t len)
{
    if (len == 6 && strncmp(word, "--from", len) == 0)
        return &w->from;
    if (len == 4 && strncmp(word, "--to", len) == 0)
        return &w->to;
    if (len == 8 && strncmp(word, "--reopen", len) == 0)
        return &w->reopen;
    return len == 9 && strncmp(word, "--cluster", len) == 0 ? &w->cluster : NULL;
}

/* "--from STORE" or "--from=STORE". */
static bool read_words(struct words *w, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--keep-source") == 0) {
            w->keeps_source = true;
            continue;
        }
        size_t len = strcspn(argv[i], "=");
        const char **place = place_of(w, argv[i], len);
        if (place == NULL || (argv[i][len] == '\0' && i + 1 == argc))
            return false;
        *place = argv[i][len] == '=' ? argv[i] + len + 1 : argv[++i];
    }
    bool is_complete = w->reopen != NULL ? w->from == NULL && w->to == NULL && !w->keeps_source
                                         : w->from != NULL && w->to != NULL;
    return is_complete && w->cluster[0] != '\0' && strlen(w->cluster) <= STORE_NAME_BYTES_MAX;
}

int node_copy(int argc, char **argv)
{
    struct words w = {.cluster = "troupe"};
    char errmsg[STORE_ERRMSG_BYTES];
    if (argc == 2 && strcmp(argv[1], "--help") == 0) {
        fputs(help, stdout);
        return NODE_EXIT_OK;
    }
    if (!read_words(&w, argc, argv)) {
        fprintf(stderr,
                "troupe-node copy: expected --from STORE --to STORE, or --reopen STORE; see "
                "`troupe-node copy --help`\n");
        return NODE_EXIT_USAGE;
    }
    int rc = w.reopen != NULL
                 ? store_reopen(w.reopen, w.cluster, maintenance_report, stdout, errmsg)
                 : store_copy(w.from, w.to, w.cluster, w.keeps_source, maintenance_report, stdout,
                              errmsg);
    return maintenance_end(rc, "copy", errmsg);
}
