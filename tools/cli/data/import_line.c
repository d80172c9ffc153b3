/* See import_line.h. */
#include "tools/cli/data/import_line.h"

#include "common/base/name.h"
#include "common/base/section.h"
#include "common/base/text.h"
#include "proto/json/base64.h"
#include "proto/json/scan.h"
#include "tools/cli/common/near.h"
#include "tools/cli/csv/sheet.h"
#include "tools/cli/load/line.h"

enum key {
    KIND,
    ID,
    STATE,
    BASE64,
    STATE_VERSION,
    EPOCH,
    VERSION,
    COLLECTIONS,
    ENTRIES,
    ENTRIES_ERROR,
    RESERVED,
    COLLECTION,
    KEY,
    SEQ,
    VALUE,
    SAVED,
    KEYS_N = SAVED + 4
};

static const char *const keys[KEYS_N] = {
    "kind",        "id",      "state",         "state_base64", "state_version", "epoch", "version",
    "collections", "entries", "entries_error", "reserved",     "collection",    "key",   "seq",
    "value",       "saved",   "kind_version",  "why",          CSV_ERROR_COLUMN};

/* ---- lines ---- */

static struct troupe_bytes behind(struct troupe_bytes text, size_t n)
{
    return troupe_bytes(text.data + n, text.len - n);
}

/* `cat` brings byte-order marks to other lines than the first. */
static struct troupe_bytes without_blanks(struct troupe_bytes line)
{
    line = text_skip_mark(line);
    while (line.len > 0 && (line.data[0] == ' ' || line.data[0] == '\t'))
        line = behind(line, 1);
    return line;
}

struct troupe_bytes import_line_members(struct troupe_bytes line)
{
    static const char first[] = "{\"" CSV_ERROR_COLUMN "\":";
    struct troupe_bytes why;
    if (line.len < sizeof first || memcmp(line.data, first, sizeof first - 1) != 0)
        return behind(line, 1);
    struct json_scan s = json_scan(behind(line, sizeof first - 1));
    if (!json_scan_value(&s, &why))
        return behind(line, 1);
    line = behind(line, (size_t)(why.data + why.len - line.data));
    return behind(line, line.len > 0 && line.data[0] == ',');
}

static bool is_only_an_error(struct troupe_bytes line)
{
    struct troupe_bytes members = line.data[0] == '{' ? import_line_members(line) : line;
    return line.len > 2 && members.len == 1 && members.data[0] == '}';
}

static uint64_t take_number(struct troupe_bytes *line)
{
    uint64_t number = 0;
    bool is_too_long = line->len > CSV_LINE_BYTES_MAX; /* such a line may have been cut */
    size_t i = 0;
    for (; i < line->len && line->data[i] != ' '; i++)
        number = 10 * number + (uint64_t)(line->data[i] - '0');
    if (i < line->len && !is_too_long)
        *line = behind(*line, i + 1);
    return number;
}

bool import_line_next(struct csv *at, struct troupe_bytes *line, uint64_t *number)
{
    while (csv_next_line(at, line)) {
        *number = at->is_numbered ? take_number(line) : at->line - 1;
        if (line->len > CSV_LINE_BYTES_MAX)
            return true;
        *line = without_blanks(*line);
        if (line->len > 0 && !is_only_an_error(*line))
            return true;
    }
    return false;
}

static const uint8_t *find_text(struct troupe_bytes line, const char *text)
{
    return memmem(line.data, line.len, text, strlen(text));
}

bool import_line_may_be_entry(struct troupe_bytes line)
{
    return find_text(line, "\"collection\"") != NULL || find_text(line, "\"state") == NULL ||
           find_text(line, "\"value\"") != NULL;
}

/* ---- members ---- */

static bool refuse_key(struct troupe_bytes name, char why[CSV_WHY_BYTES])
{
    char key[61];
    snprintf(key, sizeof key, "%.*s", (int)name.len, name.data);
    const char *meant = near_find(key, keys, KEYS_N);
    if (strcmp(key, "entity") == 0 || strcmp(key, "method") == 0)
        return csv_refuse(why, "this is a call, not a state: use `troupe load` for calls");
    if (meant != NULL)
        return csv_refuse(why, "unknown key \"%s\"; did you mean \"%s\"?", key, meant);
    return csv_refuse(why, "unknown key \"%s\"; expected {\"id\": …, \"state\": {…}}", key);
}

static bool refuse_syntax(struct troupe_bytes line, char why[CSV_WHY_BYTES])
{
    char where[JSON_SCAN_WHY_BYTES];
    if (load_line_is_of_copy(line))
        return csv_refuse(why, "%s", LOAD_LINE_OF_COPY);
    if (json_scan_explain(line, where))
        return csv_refuse(why, "not JSON: %s", where);
    return csv_refuse(why, "a line must be a JSON object, {\"id\": …, \"state\": {…}}");
}

/* Returns whether a line that is not JSON may have lost a part of its id, or be two lines. */
static bool has_doubtful_id(struct troupe_bytes line, struct troupe_bytes id)
{
    const uint8_t *first = find_text(line, "\"id\"");
    return first == NULL || id.len == 0 ||
           (id.data[0] != '"' && id.data + id.len == line.data + line.len) ||
           find_text(behind(line, (size_t)(first - line.data) + 1), "\"id\"") != NULL;
}

/* Fills in as many values as can be read, even after an error. */
static bool split(struct troupe_bytes line, struct troupe_bytes values[KEYS_N], bool *is_json,
                  char why[CSV_WHY_BYTES])
{
    struct json_scan s = json_scan(line);
    struct troupe_bytes name, value;
    bool ok = true, has_two_ids = false;
    *is_json = false;
    if (!json_scan_enter(&s, '{'))
        return refuse_syntax(line, why);
    while (json_scan_next(&s, '}') && json_scan_name(&s, &name) && json_scan_value(&s, &value)) {
        size_t key = 0;
        while (key < KEYS_N && !troupe_bytes_equal(name, troupe_bytes_of(keys[key])))
            key++;
        has_two_ids |= key == ID && values[ID].len > 0;
        if (key == KEYS_N)
            ok = ok && refuse_key(name, why);
        else if (values[key].len > 0)
            ok = ok && csv_refuse(why, "duplicate key \"%s\"", keys[key]);
        else
            values[key] = value;
    }
    *is_json = json_scan_is_done(&s);
    if (has_two_ids || (!*is_json && has_doubtful_id(line, values[ID])))
        values[ID].len = 0;
    return ok && (*is_json || refuse_syntax(line, why));
}

static bool take_string(const struct troupe_bytes values[KEYS_N], enum key key, struct arena *arena,
                        struct troupe_bytes *text, char why[CSV_WHY_BYTES])
{
    struct json_scan s = json_scan(values[key]);
    if (values[key].len == 0)
        return csv_refuse(why, "\"%s\" is missing%s", keys[key],
                          key == KIND ? ": use troupe import KIND FILE" : "");
    return json_scan_string(&s, arena, text) ||
           csv_refuse(why, "\"%s\" must be a string", keys[key]);
}

static bool is_whole_number(struct troupe_bytes value)
{
    for (size_t i = 0; i < value.len; i++)
        if ((value.data[i] < '0' || value.data[i] > '9') && value.data[i] != '-')
            return false;
    return value.len > 0;
}

static bool take_name(const struct troupe_bytes values[KEYS_N], const char *kind,
                      struct arena *arena, struct import_state *state, char why[CSV_WHY_BYTES])
{
    const char *wrong;
    if (kind != NULL && values[KIND].len == 0)
        state->kind = troupe_bytes_of(kind);
    else if (!take_string(values, KIND, arena, &state->kind, why))
        return false;
    if (is_whole_number(values[ID]))
        state->id = values[ID];
    else if (!take_string(values, ID, arena, &state->id, why))
        return false;
    if (name_check_kind(state->kind, &wrong) != 0 || name_check_id(state->id, &wrong) != 0)
        return csv_refuse(why, "%s", wrong);
    return kind == NULL || troupe_bytes_equal(state->kind, troupe_bytes_of(kind)) ||
           csv_refuse(why, "the line has kind %.*s, expected %s", (int)state->kind.len,
                      state->kind.data, kind);
}

static bool take_value(const struct troupe_bytes values[KEYS_N], enum key json, enum key base64,
                       struct arena *arena, struct import_state *state, char why[CSV_WHY_BYTES])
{
    struct troupe_bytes text = {0};
    if ((values[json].len > 0) == (values[base64].len > 0))
        return csv_refuse(why, "expected either \"%s\" or \"%s\"", keys[json], keys[base64]);
    if (values[json].len > 0) {
        state->json = (const char *)arena_copy(arena, values[json]).data;
        return state->json != NULL || csv_refuse(why, "out of memory");
    }
    if (!take_string(values, base64, arena, &text, why))
        return false;
    uint8_t *bytes = arena_alloc(arena, text.len + 3);
    long len = bytes == NULL ? -1 : json_base64_decode(text, bytes);
    state->saved = troupe_bytes(bytes, len < 0 ? 0 : (size_t)len);
    return len >= 0 || csv_refuse(why, "\"%s\" is not base64", keys[base64]);
}

static bool read_number(struct troupe_bytes value, uint64_t max, uint64_t *number)
{
    struct json_scan s = json_scan(value);
    return json_scan_uint(&s, number) && json_scan_is_done(&s) && *number <= max;
}

/* An export, which has the key "epoch", leaves the version 0 out. Lines that others have written
 * are of the version that the kind has now. */
static bool take_version(const struct troupe_bytes values[KEYS_N], enum key key,
                         struct import_state *state, char why[CSV_WHY_BYTES])
{
    uint64_t version;
    state->version_1 = values[EPOCH].len > 0;
    if (values[key].len == 0)
        return true;
    if (!read_number(values[key], UINT32_MAX - 1, &version))
        return csv_refuse(why, "\"%s\" must be a whole number", keys[key]);
    state->version_1 = (uint32_t)version + 1;
    return true;
}

static bool take_state(const struct troupe_bytes values[KEYS_N], struct arena *arena,
                       struct import_state *state, char why[CSV_WHY_BYTES])
{
    if (values[ENTRIES_ERROR].len > 0)
        return csv_refuse(why, "the export could not read all entries; to import the rest, remove "
                               "the key \"entries_error\"");
    if (values[ENTRIES].len > 0 && !read_number(values[ENTRIES], UINT64_MAX, &state->entries_n))
        return csv_refuse(why, "\"entries\" must be a count; each entry needs its own line");
    for (size_t key = KEY; key <= SAVED; key++)
        if (values[key].len > 0)
            return csv_refuse(why, "unknown key \"%s\"; only an entry with \"collection\" has it",
                              keys[key]);
    state->collections = values[COLLECTIONS];
    return take_value(values, STATE, BASE64, arena, state, why) &&
           take_version(values, STATE_VERSION, state, why);
}

static bool take_reservation(const struct troupe_bytes values[KEYS_N], struct import_state *state,
                             char why[CSV_WHY_BYTES])
{
    for (size_t key = STATE; key <= SAVED; key++)
        if (key != RESERVED && values[key].len > 0)
            return csv_refuse(why, "a line with \"reserved\" cannot have \"%s\"", keys[key]);
    state->is_reserved = troupe_bytes_equal(values[RESERVED], troupe_bytes_of("true"));
    return state->is_reserved || csv_refuse(why, "\"reserved\" must be true");
}

static bool take_entry(const struct troupe_bytes values[KEYS_N], struct arena *arena,
                       struct import_state *state, char why[CSV_WHY_BYTES])
{
    if (values[STATE].len + values[BASE64].len > 0)
        return csv_refuse(why, "a state and an entry need separate lines");
    if ((values[KEY].len > 0) == (values[SEQ].len > 0))
        return csv_refuse(why, "expected either \"key\" for a table or \"seq\" for a log");
    if (values[SEQ].len > 0 &&
        (!read_number(values[SEQ], ENTRY_SEQ_MAX, &state->entry.seq) || state->entry.seq == 0))
        return csv_refuse(why, "\"seq\" must be a whole number from 1 to 2^53 - 1");
    if (is_whole_number(values[KEY]))
        state->entry.key = values[KEY];
    else if (values[KEY].len > 0 && !take_string(values, KEY, arena, &state->entry.key, why))
        return false;
    return take_string(values, COLLECTION, arena, &state->entry.collection, why) &&
           take_value(values, VALUE, SAVED, arena, state, why) &&
           take_version(values, VERSION, state, why);
}

bool import_line_parse(struct troupe_bytes line, const char *kind, struct arena *arena,
                       struct import_state *state, char why[CSV_WHY_BYTES])
{
    struct troupe_bytes values[KEYS_N] = {0};
    char unused[CSV_WHY_BYTES];
    bool is_json, ok = split(line, values, &is_json, why);
    *state = (struct import_state){.is_exported = values[EPOCH].len > 0};
    if (line.len > CSV_LINE_BYTES_MAX)
        ok = csv_refuse(why, "longer than 32 MiB");
    ok = take_name(values, kind, arena, state, ok ? why : unused) && ok;
    if (is_json) {
        state->has_entry_keys = values[COLLECTION].len + values[VALUE].len > 0;
        state->is_entry = values[COLLECTION].len > 0 ||
                          (values[STATE].len + values[BASE64].len + values[RESERVED].len == 0 &&
                           import_line_may_be_entry(line));
    } else {
        state->has_entry_keys = find_text(line, "\"collection\"") != NULL;
        state->is_entry = state->has_entry_keys || find_text(line, "\"state") == NULL;
    }
    if (values[RESERVED].len > 0)
        return ok && take_reservation(values, state, why);
    return ok && (values[COLLECTION].len > 0 ? take_entry : take_state)(values, arena, state, why);
}
