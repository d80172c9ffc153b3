/* See last_store.h. The note has two lines: the store's URL without secrets, and the cluster. */
#include "node/shell/last_store.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "storage/contents.h"
#include "storage/url.h"

#define SQLITE "sqlite:"

enum { URL_BYTES = PATH_MAX + sizeof SQLITE };

struct place {
    char url[URL_BYTES], cluster[CONFIG_TEXT_BYTES];
};

static bool begins_with(const char *url, const char *scheme)
{
    return strncmp(url, scheme, strlen(scheme)) == 0;
}

/* Names a file by its absolute path, so that the note holds in any working directory. */
static void describe(struct place *p, const char *url, const char *cluster)
{
    char path[PATH_MAX];
    if (begins_with(url, SQLITE) && realpath(url + strlen(SQLITE), path) != NULL)
        snprintf(p->url, sizeof p->url, SQLITE "%s", path);
    else
        store_url_show(url, p->url, sizeof p->url);
    snprintf(p->cluster, sizeof p->cluster, "%s", cluster);
}

static bool is_same(const struct place *a, const struct place *b)
{
    return strcmp(a->url, b->url) == 0 && strcmp(a->cluster, b->cluster) == 0;
}

static bool read_line(FILE *file, char *line, int size)
{
    if (fgets(line, size, file) == NULL)
        return false;
    line[strcspn(line, "\n")] = '\0';
    return line[0] != '\0';
}

static bool read_note(const struct config *config, struct place *p)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/store", config->data_folder);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    bool is_read =
        read_line(file, p->url, sizeof p->url) && read_line(file, p->cluster, sizeof p->cluster);
    fclose(file);
    return is_read;
}

void last_store_note(const struct config *config)
{
    char path[PATH_MAX], next[PATH_MAX + 8];
    struct place now, last;
    if (config->data_folder[0] == '\0' || begins_with(config->store, "memory:"))
        return;
    describe(&now, config->store, config->cluster);
    if (read_note(config, &last) && is_same(&now, &last))
        return;
    snprintf(path, sizeof path, "%s/store", config->data_folder);
    snprintf(next, sizeof next, "%s.XXXXXX", path);
    int fd = mkstemp(next);
    if (fd < 0)
        return;
    bool is_written = dprintf(fd, "%s\n%s\n", now.url, now.cluster) > 0;
    if (close(fd) != 0 || !is_written || rename(next, path) != 0)
        unlink(next);
}

/* Returns whether a store may have entities. The note has no password for a server. */
static bool may_have_entities(const struct place *p)
{
    char errmsg[STORE_ERRMSG_BYTES];
    enum store_contents contents;
    return !begins_with(p->url, SQLITE) ||
           store_read_contents(p->url, p->cluster, &contents, errmsg) != 0 ||
           contents == STORE_HAS_ENTITIES;
}

/* Finds other data than the configured store's. A folder can have a database and no note. */
static bool find_other_data(const struct config *config, const struct place *now,
                            struct place *other)
{
    char url[URL_BYTES];
    bool has_note = read_note(config, other);
    if (has_note && is_same(now, other))
        return false;
    if (has_note && may_have_entities(other))
        return true;
    snprintf(url, sizeof url, SQLITE "%s/troupe.db", config->data_folder);
    describe(other, url, config->cluster);
    return !is_same(now, other) && may_have_entities(other);
}

static int await_contents(const struct config *config, enum store_contents *contents,
                          char errmsg[STORE_ERRMSG_BYTES])
{
    time_t until = time(NULL) + (time_t)(config->store_wait_ms / 1000);
    for (;; sleep(1)) {
        int rc = store_read_contents(config->store, config->cluster, contents, errmsg);
        if (rc != TROUPE_EUNAVAILABLE || begins_with(config->store, SQLITE) || time(NULL) >= until)
            return rc;
    }
}

static void refuse(const struct config *config, const struct place *now, const struct place *other)
{
    fprintf(stderr,
            "troupe-node: cluster '%s' in %s is empty, but this application has run as cluster "
            "'%s' in %s.\n"
            "  To keep using that data, restore DATABASE_URL, TROUPE_STORE or TROUPE_CLUSTER.\n",
            now->cluster, now->url, other->cluster, other->url);
    if (strcmp(now->url, other->url) != 0 && !begins_with(now->url, "memory:"))
        fprintf(stderr, "  To move it: troupe-node copy --cluster '%s' --from '%s' --to '%s'\n",
                other->cluster, other->url, now->url);
    fprintf(stderr, "  To start empty, move the contents of %s away.\n", config->data_folder);
}

enum node_exit last_store_check(const struct config *config)
{
    char errmsg[STORE_ERRMSG_BYTES];
    struct place now, other;
    enum store_contents contents;
    if (config->data_folder[0] == '\0')
        return NODE_EXIT_OK;
    describe(&now, config->store, config->cluster);
    if (!find_other_data(config, &now, &other))
        return NODE_EXIT_OK;
    node_release_signals();
    int rc = await_contents(config, &contents, errmsg);
    node_hold_signals();
    if (rc != 0) {
        fprintf(stderr, "troupe-node: cannot check that %s has the data of %s: %s\n", now.url,
                other.url, errmsg);
        return NODE_EXIT_STORE;
    }
    /* A server can have several URLs, and its cluster may never have had entities. */
    bool may_be_same = !begins_with(now.url, SQLITE) && !begins_with(other.url, SQLITE) &&
                       strcmp(now.cluster, other.cluster) == 0;
    if (contents == STORE_HAS_ENTITIES || (contents == STORE_HAS_NO_ENTITIES && may_be_same))
        return NODE_EXIT_OK;
    refuse(config, &now, &other);
    return NODE_EXIT_USAGE;
}
