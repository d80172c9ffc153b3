/* The change log of indexes; see indexes.h. A cursor is the number of the last commit. */
#include "common/base/index_key.h"
#include "storage/memory/indexes.h"
#include "storage/request.h"

enum { PATH_BYTES = 2 * ENTRY_SEQ_BYTES };

static struct troupe_bytes path_of(uint8_t path[PATH_BYTES], uint64_t commit, uint32_t tag)
{
    entry_seq_key(commit, path);
    entry_seq_key(tag, path + ENTRY_SEQ_BYTES);
    return troupe_bytes(path, PATH_BYTES);
}

bool index_log_stage(struct stored_indexes *x, uint64_t number, struct troupe_bytes key)
{
    uint8_t path[PATH_BYTES];
    uint32_t tag = index_tag(number, key);
    return tree_stage(&x->log, &(struct section_change){.key = path_of(path, x->commits + 1, tag),
                                                        .version = tag});
}

/* Returns the number of tags after the commit `seen`, and writes them unless `tags` is NULL. */
static size_t collect(const struct tree *log, uint64_t seen, uint32_t *tags)
{
    uint8_t path[PATH_BYTES];
    size_t n = 0;
    for (const struct tree_item *item = tree_after(log, path_of(path, seen, UINT32_MAX));
         item != NULL; item = tree_after(log, tree_key(item)), n++) {
        if (tags != NULL)
            tags[n] = item->version;
    }
    return n;
}

static int compare_tags(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

int index_log_read(const struct stored_indexes *x, struct store_request *r)
{
    struct store_index_changes *changes = &r->u.index_changes;
    uint64_t seen;
    if (!store__count_changes(r, x->commits, &seen))
        return r->error;
    size_t n = collect(&x->log, seen, NULL), distinct_n = 0;
    uint32_t *tags = arena_calloc(r->arena, n + 1, sizeof *tags);
    if (tags == NULL)
        return store__fail_memory(r);
    collect(&x->log, seen, tags);
    qsort(tags, n, sizeof *tags, compare_tags);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || tags[i] != tags[distinct_n - 1])
            tags[distinct_n++] = tags[i];
    }
    changes->all = distinct_n > STORE_TAGS_MAX;
    changes->tags = tags;
    changes->tags_n = changes->all ? 0 : distinct_n;
    return 0;
}

void index_log_trim(struct stored_indexes *x, struct store_index_trim *trim)
{
    uint8_t path[PATH_BYTES];
    struct troupe_bytes end = path_of(path, entry_key_seq(trim->seen), UINT32_MAX);
    const struct tree_item *item;
    for (size_t n = 0; (item = tree_first(&x->log, troupe_bytes("", 0), end, false)) != NULL; n++) {
        trim->more = n == STORE_REAP_MAX;
        if (trim->more)
            return;
        tree_remove(&x->log, tree_key(item));
    }
}
