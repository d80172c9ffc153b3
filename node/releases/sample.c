/* Judges a kind by its stored states and entries, where the record cannot. Each round lists some
 * entities, loads them, and reads a few entries of their collections. Ids are spread over the
 * partitions by their hashes, so the first entities in key order are a random sample. */
#include "common/base/section.h"
#include "node/releases/releases_impl.h"

enum {
    SAMPLE_STATES = 1000,
    SAMPLE_BYTES = 8 << 20, /* a sample is complete when it has this size */
    ROUND_STATES = 64,
    ROUND_BYTES = 256 << 10, /* bounds the time that one step takes from serving */
    RANGE_ENTRIES = 10,
    RANGE_BYTES = 16 << 10,
};

struct sampled_collection {
    struct troupe_bytes id, name;
    bool is_log;
    uint8_t from[ENTRY_SEQ_BYTES];
};

/* ---- comparing ---- */

/* Compares the layout of a state, and takes the reference to it. */
static void compare(struct review *review, struct troupe_bytes id, json_t *stored)
{
    struct review_kind *k = &review->kinds[review->at];
    const json_t *declared = review_fields(k->layout);
    struct layout_mismatch mismatch;
    if (stored == NULL || !layout_collect_names(declared, stored, &k->names))
        refuse__for_memory(review);
    else if (layout_compare(declared, stored, &mismatch) == LAYOUT_MISMATCH)
        refuse__changed_type(review, k, &mismatch, id);
    json_decref(stored);
}

/* Returns NULL if the text is not JSON, or has an integer beyond 64 bits. */
static json_t *parse(struct troupe_bytes text)
{
    return json_loadb((const char *)text.data, text.len, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
}

/* Returns whether the code reads data of that version as it is. Refuses the review if the data
 * needs a hook that the code has lost. */
static bool reads_unconverted(struct review *review, enum stored_part part, uint32_t version,
                              struct troupe_bytes id)
{
    const struct review_kind *k = &review->kinds[review->at];
    if (version < k->unconverted_below[part])
        refuse__lost_hook(review, k, part, id);
    return version == k->version || (version < k->version && !review_has_hook(k->layout, part));
}

static void compare_state(struct review *review, struct troupe_bytes id, struct troupe_bytes text,
                          uint32_t version)
{
    json_t *state = reads_unconverted(review, STORED_STATES, version, id) ? parse(text) : NULL;
    if (json_is_object(state)) {
        json_t *stored = layout_of_value(state);
        verdict__skip_converted(&review->kinds[review->at], stored, version);
        compare(review, id, stored);
    }
    json_decref(state);
}

static void compare_entries(struct review *review, const struct sampled_collection *c,
                            const struct store_range *range)
{
    json_t *values = json_array();
    for (const struct store_entry *e = range->entries; e < range->entries + range->entries_n; e++) {
        json_t *value =
            reads_unconverted(review, STORED_ENTRIES, e->version, c->id) ? parse(e->value) : NULL;
        json_array_append_new(values, value == NULL ? json_array() : layout_of_value(value));
        json_decref(value);
        review->sample.bytes += e->value.len;
    }
    json_t *collection = json_pack("[{ss s{s[{ss so}]}}]", "is", "object", "members",
                                   c->is_log ? "$log" : "$table", "is", "array", "prefix", values);
    compare(review, c->id,
            json_pack("[{ss s{s%o}}]", "is", "object", "members", c->name.data, c->name.len,
                      collection));
}

/* ---- answers ---- */

static void take_list(struct review *review, struct store_slot *slot)
{
    struct sample *s = &review->sample;
    const struct store_list *list = &slot->request.u.list;
    struct store_key after = list->next;
    size_t bytes = 0;
    s->has_more = list->more;
    s->keys_n = 0;
    s->keys = arena_calloc(&slot->arena, list->rows_n, sizeof *s->keys);
    if (s->keys == NULL) {
        refuse__for_memory(review);
        return;
    }
    for (; s->keys_n < list->rows_n && bytes < ROUND_BYTES; s->keys_n++) {
        s->keys[s->keys_n] = list->rows[s->keys_n].key;
        bytes += (size_t)list->rows[s->keys_n].state_bytes + list->rows[s->keys_n].dedup_bytes;
    }
    if (s->keys_n < list->rows_n) {
        after = s->keys[s->keys_n - 1];
        s->has_more = true;
    }
    s->after = (struct store_key){.partition_id = after.partition_id};
    if (s->has_more && after.kind.len > 0) {
        s->after.kind = troupe_bytes_of(review->kinds[review->at].name);
        s->after.id = troupe_bytes(memcpy(s->id, after.id.data, after.id.len), after.id.len);
    }
    s->states_n += s->keys_n;
    s->bytes += bytes;
    s->next = s->keys_n > 0 ? STORE_LOAD : STORE_LIST;
}

static void plan_ranges(struct sample *s, const struct store_key *key, struct troupe_bytes dedup)
{
    struct section section;
    if (!section_of_row(dedup, &section))
        return;
    for (size_t i = 0; i < section.n && s->ranges_n < STORE_RANGES_MAX; i++) {
        const struct section_collection *from = &section.all[i];
        struct sampled_collection *c = &s->collections[s->ranges_n];
        if (from->hidden)
            continue;
        *c = (struct sampled_collection){
            .id = key->id, .name = from->name, .is_log = from->next != 0};
        s->ranges[s->ranges_n++] = (struct store_range){
            .partition_id = key->partition_id,
            .number = from->number,
            .from = c->is_log ? entry_seq_key(from->low, c->from) : troupe_bytes("", 0),
            .limit = RANGE_ENTRIES,
            .bytes_max = RANGE_BYTES};
    }
}

static void take_rows(struct review *review, struct store_slot *slot)
{
    struct sample *s = &review->sample;
    const struct store_load *load = &slot->request.u.load;
    s->ranges_n = 0;
    s->ranges = arena_calloc(&slot->arena, STORE_RANGES_MAX, sizeof *s->ranges);
    s->collections = arena_calloc(&slot->arena, STORE_RANGES_MAX, sizeof *s->collections);
    if (s->ranges == NULL || s->collections == NULL) {
        refuse__for_memory(review);
        return;
    }
    for (size_t i = 0; i < load->keys_n; i++) {
        const struct store_row *row = &load->rows[i];
        struct envelope envelope;
        if (!load->found[i] || row->deleted || !envelope_read(row->envelope, &envelope))
            continue;
        compare_state(review, s->keys[i].id, row->state, envelope.version);
        plan_ranges(s, &s->keys[i], row->envelope);
    }
    s->next = s->ranges_n > 0 ? STORE_ENTRIES : STORE_LIST;
}

static void take_entries(struct review *review)
{
    struct sample *s = &review->sample;
    for (size_t i = 0; i < s->ranges_n; i++) {
        if (s->ranges[i].entries_n > 0)
            compare_entries(review, &s->collections[i], &s->ranges[i]);
    }
    s->next = STORE_LIST;
}

bool sample__take(struct review *review, struct store_slot *slot)
{
    struct review_kind *k = &review->kinds[review->at];
    struct sample *s = &review->sample;
    if (slot->request.op == STORE_LIST)
        take_list(review, slot);
    else if (slot->request.op == STORE_LOAD)
        take_rows(review, slot);
    else
        take_entries(review);
    if (k->layout == NULL && s->states_n > 0)
        refuse__hidden_kind(review, k);
    if (s->next != STORE_LIST ||
        (s->has_more && s->states_n < SAMPLE_STATES && s->bytes < SAMPLE_BYTES))
        return false;
    k->inherits |= !k->has_saved && s->states_n > 0;
    verdict__by_names(review, k);
    return true;
}

/* ---- requests ---- */

enum store_op sample__ask(struct review *review, struct store_slot *slot)
{
    const struct sample *s = &review->sample;
    struct store_request *r = &slot->request;
    if (s->next == STORE_LOAD) {
        r->u.load = (struct store_load){.keys = s->keys, .keys_n = s->keys_n};
        return STORE_LOAD;
    }
    if (s->next == STORE_ENTRIES) {
        r->u.entries = (struct store_entries){.ranges = s->ranges, .ranges_n = s->ranges_n};
        return STORE_ENTRIES;
    }
    arena_reset(&slot->arena);
    r->u.list = (struct store_list){.kind = troupe_bytes_of(review->kinds[review->at].name),
                                    .after = s->after,
                                    .rows_max = ROUND_STATES};
    return STORE_LIST;
}
