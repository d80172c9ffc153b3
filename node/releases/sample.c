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

static bool is_collection(const json_t *layout)
{
    const char *tag = layout_tag(json_array_get(layout, 0));
    return tag != NULL && (strcmp(tag, "$table") == 0 || strcmp(tag, "$log") == 0);
}

/* A field may become a collection without an upgrade, while it is empty. */
static void compare_state(struct review *review, struct troupe_bytes id, json_t *state)
{
    const json_t *declared = json_array_get(review_fields(review->kinds[review->at].layout), 0);
    json_t *stored = layout_of_value(state), *each;
    json_t *members = json_object_get(json_array_get(stored, 0), "members");
    const char *name;
    json_object_foreach(json_object_get(declared, "members"), name, each)
    {
        if (is_collection(each) && layout_is_empty(json_object_get(members, name)))
            json_object_del(members, name);
    }
    compare(review, id, stored);
}

/* Returns whether the code converts data of that version before it reads it, or never reads it. */
static bool is_of_other_version(const struct review_kind *k, uint32_t version)
{
    return version > k->version || (version < k->version && k->upgrades);
}

static void compare_entries(struct review *review, const struct sampled_collection *c,
                            const struct store_range *range)
{
    json_t *values = json_array();
    for (const struct store_entry *e = range->entries; e < range->entries + range->entries_n; e++) {
        json_t *value =
            is_of_other_version(&review->kinds[review->at], e->version) ? NULL : parse(e->value);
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
    s->after = (struct store_key){.pid = after.pid};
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
            .pid = key->pid,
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
        if (!load->found[i] || row->deleted || !envelope_read(row->dedup, &envelope) ||
            is_of_other_version(&review->kinds[review->at], envelope.version))
            continue;
        json_t *state = parse(row->state);
        if (json_is_object(state))
            compare_state(review, s->keys[i].id, state);
        json_decref(state);
        plan_ranges(s, &s->keys[i], row->dedup);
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
    k->inherits = !k->has_saved && s->states_n > 0;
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
