/* See model.h. */
#include "tools/sim/journals/model.h"

/* In the order of their bytes. UTF-16 swaps the last two. */
static const struct {
    const char *text;
    size_t len;
} keys[JOURNAL_KEYS] = {{"", 0},    {"\0", 1},     {"\"", 1},     {"a", 1},
                        {"a\0", 2}, {"aa", 2},     {"ab", 2},     {"b", 1},
                        {"z", 1},   {"\u00e9", 2}, {"\uff21", 3}, {"\U0001f600", 4}};

struct troupe_bytes journal_key(uint32_t collection, uint32_t key, uint8_t room[ENTRY_SEQ_BYTES])
{
    if (key == 0)
        return troupe_bytes(NULL, 0);
    return collection == JOURNAL_LOG ? entry_seq_key(key, room)
                                     : troupe_bytes(keys[key - 1].text, keys[key - 1].len);
}

struct journal_entry journal_entry(uint32_t collection, struct troupe_bytes key,
                                   struct troupe_bytes value)
{
    struct journal_entry entry = {.key = (uint32_t)entry_key_seq(key)};
    for (uint32_t i = 0; collection == JOURNAL_TABLE && i < JOURNAL_KEYS; i++) {
        if (troupe_bytes_equal(key, troupe_bytes(keys[i].text, keys[i].len)))
            entry.key = i + 1;
    }
    for (size_t i = 0; i < value.len; i++)
        entry.value = entry.value * 10 + (uint32_t)(value.data[i] - '0');
    return entry;
}

struct journal_state journal_unpack(struct troupe_bytes saved)
{
    struct journal_state s = {0};
    if (saved.len == sizeof s)
        memcpy(&s, saved.data, sizeof s);
    return s;
}

void journal_take_token(struct journal_state *s, const struct journal_request *r)
{
    s->repeats += s->tokens[r->client] == r->token;
    if (s->tokens[r->client] < r->token)
        s->tokens[r->client] = r->token;
}

/* ---- steps ---- */

/* A log's key may be trimmed, or past the end. */
static uint32_t draw_key(const struct journal_state *s, struct dice *dice, uint32_t collection)
{
    uint32_t from = collection == JOURNAL_LOG && s->trimmed > 0 ? s->trimmed : 1;
    uint32_t to = collection == JOURNAL_LOG ? s->last + 2 : JOURNAL_KEYS;
    return from + (uint32_t)dice_below(dice, to - from + 1);
}

static struct journal_range draw_range(const struct journal_state *s, struct dice *dice,
                                       const struct journal_step *step)
{
    enum { KEY_MASK = (1 << 28) - 1 };
    struct journal_range range = {.collection = step->collection == JOURNAL_LOG};
    range.limit = (1 + dice_below(dice, JOURNAL_KEYS + 1)) & 31;
    range.reverse = dice_below(dice, 2) == 0;
    range.exact = dice_below(dice, 4) == 0;
    if (range.exact || dice_below(dice, 3) == 0)
        range.after = (step->key - (range.exact ? 1 : 0)) & KEY_MASK;
    if (range.exact)
        range.before = (step->key + 1) & KEY_MASK;
    else if (dice_below(dice, 3) == 0)
        range.before = draw_key(s, dice, step->collection) & KEY_MASK;
    return range;
}

static void write_table(struct journal_state *s, struct journal_step *step, uint64_t percent)
{
    step->op = percent < 3 ? STEP_CLEAR : percent < 35 ? STEP_REMOVE : STEP_PUT;
    s->values[JOURNAL_TABLE][step->key % JOURNAL_KEYS] = step->op == STEP_PUT ? step->value : 0;
    if (step->op == STEP_CLEAR)
        memset(s->values[JOURNAL_TABLE], 0, sizeof s->values[JOURNAL_TABLE]);
}

static void write_log(struct journal_state *s, struct journal_step *step, uint64_t percent)
{
    uint32_t *values = s->values[JOURNAL_LOG];
    bool exists = step->key > s->trimmed && step->key <= s->last;
    if (percent < 6 || s->last - s->trimmed == JOURNAL_KEYS) {
        step->op = percent < 2 ? STEP_CLEAR : STEP_TRIM;
        while (s->trimmed < s->last && (step->op == STEP_CLEAR || s->trimmed + 1 < step->key))
            values[++s->trimmed % JOURNAL_KEYS] = 0;
    } else if (percent < 25) {
        step->op = STEP_REMOVE;
        if (exists)
            values[step->key % JOURNAL_KEYS] = 0;
    } else {
        step->op = STEP_PUT;
        if (percent >= 40 || !exists)
            step->key = ++s->last;
        values[step->key % JOURNAL_KEYS] = step->value;
    }
}

struct journal_step journal_step(struct journal_state *s, struct dice *dice, bool read_only)
{
    struct journal_step step = {.op = STEP_READ};
    step.collection = (uint32_t)dice_below(dice, JOURNAL_COLLECTIONS);
    step.key = draw_key(s, dice, step.collection);
    step.value = 1 + (uint32_t)dice_below(dice, 999999);
    if (read_only || dice_below(dice, 5) == 0)
        step.range = draw_range(s, dice, &step);
    else if (step.collection == JOURNAL_LOG)
        write_log(s, &step, dice_below(dice, 100));
    else
        write_table(s, &step, dice_below(dice, 100));
    return step;
}

/* ---- reads ---- */

bool journal_in_range(struct journal_range range, uint32_t key)
{
    return key > range.after && (range.before == 0 || key < range.before);
}

bool journal_matches(const struct journal_state *s, struct journal_range range,
                     const struct journal_entry *entries, size_t n)
{
    uint32_t below = range.collection == JOURNAL_LOG ? s->trimmed : 0;
    size_t at = 0;
    for (uint32_t i = 0; i < JOURNAL_KEYS && at < range.limit; i++) {
        uint32_t key = below + (range.reverse ? JOURNAL_KEYS - i : i + 1);
        uint32_t value = s->values[range.collection][key % JOURNAL_KEYS];
        if (value == 0 || !journal_in_range(range, key))
            continue;
        if (at == n || entries[at].key != key || entries[at].value != value)
            return false;
        at++;
    }
    return at == n;
}
