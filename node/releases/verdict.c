/* Judges a release by the cluster's record: see README.md. */
#include <stdio.h>
#include <stdlib.h>

#include "node/releases/releases_impl.h"

/* The record's part about one kind. */
struct kind_record {
    const struct store_layout *all;
    size_t n;
    uint32_t version; /* of the cluster's states, if the kind is open */
    bool is_open, has_saved;
};

static struct kind_record record_of(const struct store_layouts *record, const char *kind)
{
    struct kind_record r = {0};
    r.is_open = kinds_find(record->kinds_open, troupe_bytes_of(kind), &r.version);
    for (size_t i = 0; i < record->n; i++) {
        if (strcmp(record->all[i].kind, kind) != 0)
            continue;
        if (r.n++ == 0)
            r.all = &record->all[i];
        r.has_saved |= record->all[i].saved;
    }
    return r;
}

/* ---- names ---- */

void verdict__by_names(struct review *review, const struct review_kind *k)
{
    json_t *hidden = json_object(), *added = json_object(), *layout;
    const char *path;
    int rc = 0;
    json_object_foreach(k->names.hidden, path, layout)
    {
        if (!layout_lists(k->removed, path))
            rc |= json_object_set_nocheck(hidden, path, layout);
    }
    json_object_foreach(k->names.missed, path, layout)
    {
        if (json_object_get(k->names.read, path) == NULL)
            rc |= json_object_set_nocheck(added, path, layout);
    }
    if (rc != 0)
        refuse__for_memory(review);
    else if (json_object_size(hidden) > 0 && json_object_size(added) > 0)
        refuse__hidden_members(review, k, hidden, added);
    json_decref(hidden);
    json_decref(added);
}

/* ---- a kind that the code has ---- */

json_t *review_collection(const json_t *layout)
{
    const char *tag = layout_tag(json_array_get(layout, 0));
    bool is_collection = tag != NULL && (strcmp(tag, "$table") == 0 || strcmp(tag, "$log") == 0);
    return is_collection ? json_array_get(json_object_get(review_members(layout), tag), 0) : NULL;
}

static bool is_converted(const struct review_kind *k, enum stored_part part, uint32_t version)
{
    return version < (review_has_hook(k->layout, part) ? k->version : k->unconverted_below[part]);
}

/* A layout without options is read by any. The SDKs move a field into a collection automatically:
 * if the version rises, or if the field is empty. */
void verdict__skip_converted(const struct review_kind *k, json_t *stored, uint32_t version)
{
    json_t *members = review_members(stored), *each;
    const char *name;
    void *next;
    json_object_foreach_safe(members, next, name, each)
    {
        const json_t *ours = json_object_get(review_members(review_fields(k->layout)), name);
        json_t *values = review_collection(each);
        bool moves =
            review_collection(ours) != NULL && (version < k->version || layout_is_empty(each));
        if (values != NULL && is_converted(k, STORED_ENTRIES, version))
            json_array_clear(json_object_get(values, "items"));
        else if (values == NULL && ours != NULL &&
                 (moves || is_converted(k, STORED_STATES, version)))
            json_array_clear(each);
        else if (values == NULL && is_converted(k, STORED_STATES, version))
            json_object_del(members, name);
    }
}

static void note_hooks(struct review_kind *k, const json_t *saved, uint32_t version)
{
    for (enum stored_part part = 0; part < STORED_PARTS; part++) {
        if (review_has_hook(saved, part) && !review_has_hook(k->layout, part) &&
            version > k->unconverted_below[part]) {
            k->unconverted_below[part] = version;
            k->needs_sample = true;
        }
    }
}

static const struct store_layout *find_hash(const struct kind_record *r, uint64_t hash)
{
    for (size_t i = 0; i < r->n; i++) {
        if (r->all[i].hash == hash)
            return &r->all[i];
    }
    return NULL;
}

/* A rollback or a restart must work, so it passes even if later code has widened a type. New code
 * with an earlier layout does not. In development, any code passes whose layout has saved a state.
 */
static bool was_accepted(const struct review *review, const struct review_kind *k,
                         const struct kind_record *r, const struct kind_record *codes)
{
    const struct store_layout *own = find_hash(r, k->hash);
    return own != NULL && (review->is_development ? own->saved : find_hash(codes, k->code) != NULL);
}

/* Types of different languages say little about each other: a TypeScript number may always have
 * been an integer. */
static void compare_with(struct review *review, struct review_kind *k, json_t *saved,
                         uint32_t version)
{
    struct layout_mismatch mismatch;
    const json_t *ours = review_fields(k->layout);
    json_t *theirs = json_object_get(saved, "fields");
    verdict__skip_converted(k, theirs, version);
    enum layout_fit fit = layout_compare(ours, theirs, &mismatch);
    bool is_certain = !review->is_development && json_equal(json_object_get(saved, "language"),
                                                            json_object_get(k->layout, "language"));
    if (!layout_collect_names(ours, theirs, &k->names))
        refuse__for_memory(review);
    else if (fit == LAYOUT_MISMATCH && is_certain)
        refuse__changed_type(review, k, &mismatch, troupe_bytes("", 0));
    k->needs_sample |= fit != LAYOUT_READS;
}

static void compare_with_saved(struct review *review, struct review_kind *k,
                               const struct kind_record *r)
{
    json_t *all = json_array();
    for (size_t i = 0; i < r->n; i++) {
        bool counts = r->all[i].saved && r->all[i].version <= k->version;
        if (json_array_append_new(all,
                                  counts ? json_loads(r->all[i].text, 0, NULL) : json_null()) != 0)
            refuse__for_memory(review);
        note_hooks(k, json_array_get(all, i), r->all[i].version);
    }
    for (size_t i = 0; i < r->n; i++) {
        if (json_is_object(json_array_get(all, i)))
            compare_with(review, k, json_array_get(all, i), r->all[i].version);
    }
    json_decref(all);
}

static void judge_kind(struct review *review, struct review_kind *k, const struct kind_record *r,
                       const struct kind_record *codes)
{
    k->has_saved = k->inherits = r->has_saved;
    for (size_t i = 0; i < r->n; i++)
        k->inherits &= !r->all[i].saved || r->all[i].version < k->version;
    if (r->is_open && k->version < r->version)
        refuse__lower_version(review, k, r->version);
    if (review->verdict == WORKER_REFUSED || was_accepted(review, k, r, codes))
        return;
    compare_with_saved(review, k, r);
    if (!review->is_development)
        verdict__by_names(review, k);
    json_object_clear(k->names.hidden); /* a sample shows which members really have data */
    k->needs_sample |= r->is_open && (review->is_development || !r->has_saved);
}

/* ---- kinds that the code lacks ---- */

static void add_gone(struct review *review, struct troupe_bytes name,
                     const struct store_layouts *record)
{
    struct review_kind gone = {.needs_sample = true};
    snprintf(gone.name, sizeof gone.name, "%.*s", (int)name.len, (const char *)name.data);
    if (json_object_get(review->present, gone.name) != NULL)
        return;
    if (record_of(record, gone.name).has_saved && !review->is_development)
        refuse__hidden_kind(review, &gone);
    review->kinds[review->kinds_n++] = gone;
}

/* `added` is the place of a new kind, which may be the new name of one that is gone. */
static void judge_gone(struct review *review, size_t added, const struct store_layouts *record)
{
    struct troupe_bytes name;
    uint32_t version;
    size_t n = review->kinds_n;
    for (const char *list = record->kinds_open; kinds_next(&list, &name, &version);)
        n++;
    struct review_kind *kinds = realloc(review->kinds, n * sizeof *kinds);
    if (kinds == NULL) {
        refuse__for_memory(review);
        return;
    }
    review->kinds = kinds;
    review->added = &kinds[added];
    for (const char *list = record->kinds_open; kinds_next(&list, &name, &version);)
        add_gone(review, name, record);
}

void verdict__by_record(struct review *review, const struct store_layouts *record)
{
    struct kind_record codes = record_of(record, ACCEPTED_CODE);
    size_t added = SIZE_MAX;
    for (size_t i = 0; i < review->kinds_n && review->verdict == WORKER_UNDECIDED; i++) {
        struct kind_record r = record_of(record, review->kinds[i].name);
        if (!r.is_open && r.n == 0 && added == SIZE_MAX)
            added = i;
        judge_kind(review, &review->kinds[i], &r, &codes);
    }
    if (added != SIZE_MAX)
        judge_gone(review, added, record);
}
