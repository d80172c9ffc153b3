/* Declarations that the files of this folder share. */
#ifndef TROUPE_NODE_RELEASES_IMPL_H
#define TROUPE_NODE_RELEASES_IMPL_H

#include "node/releases/releases.h"
#include "proto/layout/layout.h"

/* The record lists all accepted code as the layouts of this name, which have only a hash. */
#define ACCEPTED_CODE "$code"

/* Stored data, by the hook that converts it to a higher version. */
enum stored_part { STORED_STATES, STORED_ENTRIES, STORED_PARTS };

/* A kind whose layout the code changes, or a kind of the cluster that the code lacks. */
struct review_kind {
    char name[NAME_KIND_BYTES_MAX + 1];
    json_t *layout; /* worker_layout.text; NULL: the code lacks the kind */
    json_t *removed;
    uint64_t hash, code; /* of the layout; see record__code_hash */
    uint32_t version;
    /* If the code lacks a hook that earlier code had: the version up to which that hook converted.
     */
    uint32_t unconverted_below[STORED_PARTS];

    struct layout_names names;
    bool needs_sample; /* the record cannot decide */
    bool has_saved;    /* the record has a saved layout of the kind */
    /* Stored states will be read with this layout, and no saved layout describes them that way. It
     * is therefore recorded as saved, even if no entity changes. */
    bool inherits;
};

/* The state of one kind's sample. */
struct sample {
    enum store_op next;     /* LIST, LOAD or ENTRIES */
    struct store_key after; /* the cursor; its id is in `id` */
    uint8_t id[NAME_ID_BYTES_MAX];
    bool has_more;
    size_t states_n, bytes;
    struct store_key *keys; /* these point into the slot's arena */
    size_t keys_n;
    struct store_range *ranges;
    struct sampled_collection *collections; /* by range */
    size_t ranges_n;
};

/* The judgment of one release. It copies what it needs, because the worker may go meanwhile. */
struct review {
    uint64_t digest; /* of the worker's hello; unused for the code with which the node starts */
    bool is_development;
    json_t *present; /* the set of the names of all kinds that the node would have */
    bool has_record; /* the record has been read */
    struct review_kind *kinds;
    size_t kinds_n, at;              /* kinds[at] is being sampled */
    const struct review_kind *added; /* a kind that the cluster has never had, or NULL */
    struct sample sample;
    enum worker_verdict verdict;
    char why[WORKER_WHY_BYTES];
};

static inline const json_t *review_fields(const json_t *layout)
{
    return json_object_get(layout, "fields");
}

/* Returns whether the code with this layout has `upgrade`, or `upgradeEntry`. */
static inline bool review_has_hook(const json_t *layout, enum stored_part part)
{
    return json_is_true(
        json_object_get(layout, part == STORED_STATES ? "upgrade" : "upgrade_entry"));
}

/* Returns the layouts of the fields and collections, by name. */
static inline json_t *review_members(const json_t *fields)
{
    return json_object_get(json_array_get(fields, 0), "members");
}

/* Returns the option with the array of a collection's values, or NULL if the layout is another. */
json_t *review_collection(const json_t *layout);

/* ---- verdict.c ---- */

/* Removes from the layout of data of that version what the code converts before it reads it. */
void verdict__skip_converted(const struct review_kind *k, json_t *stored, uint32_t version);
/* Judges the kinds by the record: refuses the review, or marks those that need a sample. Adds the
 * kinds that the code lacks, if they matter. */
void verdict__by_record(struct review *review, const struct store_layouts *record);
/* Refuses the review if the collected names look like a renamed member. */
void verdict__by_names(struct review *review, const struct review_kind *k);

/* ---- sample.c ---- */

/* Fills in the next request for the kind that is being sampled, and returns its operation. */
enum store_op sample__ask(struct review *review, struct store_slot *slot);
/* Takes the answer, and may refuse the review. Returns whether the sample is complete. */
bool sample__take(struct review *review, struct store_slot *slot);

/* ---- refusals.c: each refuses the review, unless it is refused already ---- */

[[gnu::format(printf, 2, 3)]] void refuse__for(struct review *review, const char *format, ...);
void refuse__for_memory(struct review *review);
/* `hidden` and `added` are sets of paths, as in struct layout_names. Neither is empty. */
void refuse__hidden_members(struct review *review, const struct review_kind *k, json_t *hidden,
                            json_t *added);
/* `id` names an entity that has the stored type; len 0: the record shows it. */
void refuse__changed_type(struct review *review, const struct review_kind *k,
                          const struct layout_mismatch *mismatch, struct troupe_bytes id);
void refuse__lost_hook(struct review *review, const struct review_kind *k, enum stored_part part,
                       struct troupe_bytes id);
void refuse__lower_version(struct review *review, const struct review_kind *k, uint32_t stored);
void refuse__hidden_kind(struct review *review, const struct review_kind *gone);

/* ---- record.c ---- */

/* Returns the hash under which the record lists the `code` of a hello. */
uint64_t record__code_hash(const char *code);
/* Notes that a layout that was accepted is to be recorded as saved: see review_kind.inherits. */
void record__inherit(struct release_guard *g, uint64_t hash);
/* Writes the layouts that the record lacks, if the slot is free. */
void record__write(struct release_guard *g);
void record__written(void *guard, struct store_slot *slot);

#endif
