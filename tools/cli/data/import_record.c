/* See import_record.h. */
#include "tools/cli/data/import_record.h"

#include <inttypes.h>
#include <jansson.h>

#include "tools/cli/data/import_seen.h"

struct reading {
    struct import_record *record;
    const char *kind;
    struct arena *arena;
    struct arena scratch;      /* for one line */
    bool has_state, has_entry; /* damaged lines count too */
    char *why;
    /* Entries in ascending order, as in an export, need no search for duplicates. */
    bool is_unordered;
    size_t last_collection, last_key_len;
    uint8_t last_key[ENTRY_KEY_BYTES_MAX];
};

/* ---- collections ---- */

size_t import_record_find(const struct import_record *r, struct troupe_bytes name)
{
    size_t i = 0;
    while (i < r->collections_n && !troupe_bytes_equal(r->collections[i].name, name))
        i++;
    return i;
}

static bool add_collection(struct reading *g, struct import_collection from,
                           char why[CSV_WHY_BYTES])
{
    struct import_record *r = g->record;
    size_t i = import_record_find(r, from.name);
    if (!collection_name_is_valid(from.name))
        return csv_refuse(why, "a collection's name must have 1 to 63 bytes");
    if (i == COLLECTIONS_MAX)
        return csv_refuse(why, "an entity is limited to 16 collections");
    struct import_collection *c = &r->collections[i];
    if (i == r->collections_n) {
        if ((from.name = arena_copy(g->arena, from.name)).data == NULL)
            return csv_refuse(why, "out of memory");
        r->collections[r->collections_n++] = from;
    }
    if ((c->next == 0) != (from.next == 0))
        return csv_refuse(why, "'%s' must be either a log with \"seq\" or a table with \"key\"",
                          (const char *)c->name.data);
    c->first = from.first < c->first ? from.first : c->first;
    c->next = from.next > c->next ? from.next : c->next;
    c->is_listed |= from.is_listed;
    return true;
}

#define LIST_EXPECTED                                                                              \
    "\"collections\" must be a list of {\"name\": …, \"type\": \"table\" or \"log\"}; a log "    \
    "can have \"first\" and \"next\""

static bool add_listed(struct reading *g, json_t *listed, char why[CSV_WHY_BYTES])
{
    const char *name = "", *type = "";
    json_int_t first = 1, next = 1;
    int rc = json_unpack(listed, "{s:s, s:s, s?I, s?I}", "name", &name, "type", &type, "first",
                         &first, "next", &next);
    bool is_log = strcmp(type, "log") == 0;
    if (rc != 0 || (!is_log && strcmp(type, "table") != 0) || first < 1 || next < 1)
        return csv_refuse(why, LIST_EXPECTED);
    return add_collection(g,
                          (struct import_collection){.name = troupe_bytes_of(name),
                                                     .first = is_log ? (uint64_t)first : 0,
                                                     .next = is_log ? (uint64_t)next : 0,
                                                     .is_listed = true},
                          why);
}

static bool add_list(struct reading *g, struct troupe_bytes text, char why[CSV_WHY_BYTES])
{
    json_t *list = json_loadb((const char *)text.data, text.len, 0, NULL);
    bool ok = json_is_array(list) || csv_refuse(why, LIST_EXPECTED);
    for (size_t i = 0; ok && i < json_array_size(list); i++)
        ok = add_listed(g, json_array_get(list, i), why);
    json_decref(list);
    return ok;
}

/* ---- duplicates ---- */

static void note_order(struct reading *g, const struct import_state *line)
{
    uint8_t seq[ENTRY_SEQ_BYTES];
    struct troupe_bytes key = import_line_key(line, seq);
    size_t i = import_record_find(g->record, line->entry.collection);
    bool ascends = i == g->last_collection
                       ? entry_key_compare(key, troupe_bytes(g->last_key, g->last_key_len)) > 0
                       : i > g->last_collection;
    g->is_unordered |= (g->record->entries_n > 0 && !ascends) || key.len > sizeof g->last_key;
    if (g->is_unordered)
        return;
    g->last_collection = i;
    g->last_key_len = key.len;
    memcpy(g->last_key, key.data, key.len);
}

/* Reads the record again, and sets g->why if two entries have the same key. */
static void find_duplicate(struct reading *g)
{
    uint8_t seq[ENTRY_SEQ_BYTES];
    struct csv at = g->record->start;
    struct import_seen seen;
    struct import_state line;
    struct troupe_bytes text;
    uint64_t number;
    import_seen_init(&seen);
    while (*g->why == '\0' && seen.n < g->record->entries_n &&
           import_line_next(&at, &text, &number)) {
        arena_rewind(&g->scratch);
        if (!import_line_parse(text, g->kind, &g->scratch, &line, g->why) || !line.is_entry)
            continue;
        uint64_t first =
            import_seen_add(&seen, line.entry.collection, import_line_key(&line, seq), number);
        if (first == 0)
            csv_refuse(g->why, "out of memory");
        else if (first != number)
            csv_refuse(g->why, "lines %" PRIu64 " and %" PRIu64 " have the same \"%s\"; remove one",
                       first, number, line.entry.seq != 0 ? "seq" : "key");
    }
    import_seen_close(&seen);
}

/* ---- lines ---- */

static bool add_line(struct reading *g, const struct import_state *line, char why[CSV_WHY_BYTES])
{
    struct import_record *r = g->record;
    uint64_t seq = line->entry.seq;
    r->has_collections |= line->is_entry || line->collections.len > 0;
    if (line->is_entry) {
        note_order(g, line);
        r->entries_n++;
        return add_collection(g,
                              (struct import_collection){.name = line->entry.collection,
                                                         .first = seq,
                                                         .next = seq == 0 ? 0 : seq + 1},
                              why);
    }
    r->state.json = line->json;
    r->state.saved = line->saved;
    r->state.is_reserved = line->is_reserved;
    r->state.version_1 = line->version_1;
    r->state.entries_n = line->entries_n;
    return line->collections.len == 0 || add_list(g, line->collections, why);
}

/* A line without a name is a record by itself. So is a second state, unless there are entries. */
static bool belongs(const struct reading *g, const struct import_state *line)
{
    const struct import_state *own = &g->record->state;
    if (line->id.len == 0 || (g->has_state && !line->is_entry && !g->has_entry))
        return false;
    return troupe_bytes_equal(line->kind, own->kind) && troupe_bytes_equal(line->id, own->id);
}

/* Returns false if the line begins another record. */
static bool take_line(struct reading *g, struct troupe_bytes text, uint64_t number)
{
    char why[CSV_WHY_BYTES];
    struct import_record *r = g->record;
    struct import_state line;
    bool may_be_entry = import_line_may_be_entry(text);
    if (g->has_state && !g->has_entry && !may_be_entry)
        return false;
    bool ok = import_line_parse(text, g->kind, may_be_entry ? &g->scratch : g->arena, &line, why);
    if (r->line != 0 && !belongs(g, &line))
        return false;
    if (g->has_state && !line.is_entry)
        ok = csv_refuse(why, "a second state; an entity with entries must have exactly one");
    if (ok && may_be_entry && !line.is_entry) /* a state must outlive the scratch arena */
        ok = import_line_parse(text, g->kind, g->arena, &line, why);
    if (r->state.id.len == 0 && line.id.len > 0) {
        struct troupe_bytes id = arena_copy(g->arena, line.id);
        r->state.kind = arena_copy(g->arena, line.kind);
        if (id.data != NULL && r->state.kind.data != NULL)
            r->state.id = id;
        else
            ok = csv_refuse(why, "out of memory");
    }
    r->line = r->line == 0 ? number : r->line;
    g->has_state |= !line.is_entry;
    g->has_entry |= line.is_entry;
    if ((ok && add_line(g, &line, why)) || *g->why != '\0')
        return true;
    if (number == r->line)
        csv_refuse(g->why, "%s", why);
    else
        csv_refuse(g->why, "on the entity's line %" PRIu64 ": %s", number, why);
    return true;
}

bool import_record_next(struct csv *at, const char *kind, struct arena *arena,
                        struct import_record *r, char why[CSV_WHY_BYTES])
{
    struct reading g = {.record = r, .kind = kind, .arena = arena, .why = why};
    struct troupe_bytes text;
    uint64_t number;
    *r = (struct import_record){.start = *at};
    *why = '\0';
    arena_init(&g.scratch, 0, 0);
    for (struct csv ahead = *at;
         import_line_next(&ahead, &text, &number) && take_line(&g, text, number); *at = ahead)
        arena_rewind(&g.scratch);
    if (*why == '\0' && g.is_unordered)
        find_duplicate(&g);
    arena_close(&g.scratch);
    if (*why == '\0' && (!g.has_state || (r->state.is_reserved && g.has_entry)))
        csv_refuse(why, "entries without a state: add a line with the entity's id and \"state\"");
    else if (*why == '\0' && r->entries_n < r->state.entries_n)
        csv_refuse(why,
                   "found %" PRIu64 " of the entity's %" PRIu64 " entries; if you removed the "
                   "others on purpose, also remove the key \"entries\"",
                   r->entries_n, r->state.entries_n);
    return r->line != 0;
}
