/* The journal in a scripted worker. The node has not seen the invocation's writes, so the worker
 * merges them into each read, as an SDK does. */
#include "common/base/invariant.h"
#include "proto/json/scan.h"
#include "tools/sim/journals/journals_impl.h"

/* The invocation's writes, newest first, in script_call.writes. */
struct write {
    const struct write *earlier;
    struct journal_step step;
};

static const char *key_json(struct script_call *c, uint32_t collection, uint32_t key)
{
    struct json_text t = {.arena = c->arena};
    uint8_t room[ENTRY_SEQ_BYTES];
    if (key == 0)
        return "null";
    if (collection == JOURNAL_LOG)
        json_text_put_uint(&t, key);
    else
        json_text_put_string(&t, journal_key(collection, key, room));
    json_text_put(&t, "", 1);
    return t.data;
}

/* ---- writes ---- */

static void remember(struct script_call *c, struct journal_step step)
{
    struct write *write = arena_alloc(c->arena, sizeof *write);
    INVARIANT(write != NULL);
    *write = (struct write){c->writes, step};
    c->writes = write;
}

static void write_step(struct script_call *c, const struct journal_state *s,
                       struct journal_step step)
{
    const char *name = journal_kind.collections[step.collection].name;
    const char *key = key_json(c, step.collection, step.key);
    if (step.op == STEP_PUT)
        script_effect(c, "[\"put\",\"%s\",%s,%u]", name, key, step.value);
    else if (step.op == STEP_CLEAR)
        script_effect(c, "[\"clear\",\"%s\"]", name);
    else
        script_effect(c, "[\"%s\",\"%s\",%s]", step.op == STEP_TRIM ? "trim" : "remove", name, key);
    if (step.op == STEP_TRIM)
        step.key = s->trimmed + 1;
    remember(c, step);
}

/* ---- reads ---- */

struct merge {
    struct journal_range range;
    struct journal_entry entries[4 * JOURNAL_KEYS]; /* in the order of the read, with deletions */
    size_t n;
    uint32_t trimmed;
    bool by_utf16;
};

static int64_t rank(const struct merge *m, uint32_t key)
{
    if (m->by_utf16 && key >= JOURNAL_KEYS - 1)
        key = 2 * JOURNAL_KEYS - 1 - key;
    return m->range.reverse ? -(int64_t)key : key;
}

/* Adds the entry unless a newer one has its key. */
static void add(struct merge *m, struct journal_entry entry)
{
    size_t at = 0;
    while (at < m->n && rank(m, m->entries[at].key) < rank(m, entry.key))
        at++;
    if (at < m->n && m->entries[at].key == entry.key)
        return;
    INVARIANT(m->n < sizeof m->entries / sizeof entry);
    memmove(&m->entries[at + 1], &m->entries[at], (m->n++ - at) * sizeof entry);
    m->entries[at] = entry;
}

/* Returns whether the writes alone answer the read. */
static bool add_writes(struct merge *m, const struct write *write)
{
    for (; write != NULL; write = write->earlier) {
        const struct journal_step *step = &write->step;
        if (step->collection != m->range.collection)
            continue;
        if (step->op == STEP_CLEAR)
            return true;
        if (step->key <= m->trimmed)
            continue;
        if (step->op == STEP_TRIM)
            m->trimmed = step->key - 1;
        else if (journal_in_range(m->range, step->key))
            add(m, (struct journal_entry){step->key, step->op == STEP_PUT ? step->value : 0});
    }
    return m->range.exact && (m->n > 0 || m->range.after < m->trimmed);
}

/* Asks for enough entries to replace those that the invocation has deleted. */
static const char *query(struct script_call *c, const struct merge *m)
{
    struct journal_range r = m->range;
    const char *name = journal_kind.collections[r.collection].name;
    uint32_t after = r.after > m->trimmed ? (uint32_t)r.after : m->trimmed;
    if (r.exact)
        return arena_printf(c->arena, "\"%s\",%s", name, key_json(c, r.collection, after + 1));
    return arena_printf(c->arena, "\"%s\",%s,%s,%zu,%s", name, key_json(c, r.collection, after),
                        key_json(c, r.collection, r.before), (size_t)r.limit + m->n,
                        r.reverse ? "true" : "false");
}

static void add_reply(struct script_call *c, struct merge *m, struct troupe_bytes reply)
{
    struct json_scan s = json_scan(reply);
    struct troupe_bytes name, row;
    bool good = json_scan_enter(&s, '{') && json_scan_next(&s, '}') && json_scan_name(&s, &name) &&
                json_scan_enter(&s, '[');
    while (good && json_scan_next(&s, ']') && json_scan_value(&s, &row)) {
        struct json_scan in = json_scan(row);
        struct troupe_bytes key = {0}, value = {0};
        uint8_t room[ENTRY_SEQ_BYTES];
        uint64_t seq = 0;
        good = json_scan_enter(&in, '[') && json_scan_next(&in, ']') &&
               (m->range.collection == JOURNAL_LOG ? json_scan_uint(&in, &seq)
                                                   : json_scan_string(&in, c->arena, &key)) &&
               json_scan_next(&in, ']') && json_scan_value(&in, &value);
        add(m,
            journal_entry(m->range.collection, seq != 0 ? entry_seq_key(seq, room) : key, value));
    }
    INVARIANT(good && !s.failed);
}

/* Returns SCRIPT_READ if the call can go on. */
static enum script_outcome read_step(struct script_call *c, const struct journal_state *s,
                                     struct journal_range range)
{
    struct merge m = {.range = range,
                      .by_utf16 =
                          c->w->mutant == MUTANT_KEYS_UTF16 && range.collection == JOURNAL_TABLE};
    if (!add_writes(&m, c->writes)) {
        struct script_answer answer;
        if (!script_read(c, query(c, &m), &answer))
            return SCRIPT_WAITS;
        if (!answer.ok)
            return SCRIPT_UNAVAILABLE;
        add_reply(c, &m, answer.reply);
    }
    size_t n = 0;
    for (size_t i = 0; i < m.n && n < range.limit; i++) {
        if (m.entries[i].value != 0)
            m.entries[n++] = m.entries[i];
    }
    journals__check_read(c->id, s, range, m.entries, n);
    return SCRIPT_READ;
}

/* ---- calls ---- */

static void check_bounds(const struct script_call *c, const struct journal_state *s)
{
    const char *expected =
        s->last == 0 ? "{}"
                     : arena_printf(c->arena, "{\"log\":[%u,%u]}", s->trimmed + 1, s->last + 1);
    if (!troupe_bytes_equal(c->bounds, troupe_bytes_of(expected)))
        world_fail(c->w, "journal/%s: an invocation has the bounds %.*s, not %s", c->id,
                   (int)c->bounds.len, (const char *)c->bounds.data, expected);
}

static enum script_outcome finish(struct script_call *c, struct journal_state s,
                                  const struct journal_request *r)
{
    c->text = "refused on request";
    if (r->end == END_REFUSE || r->end == END_CRASH)
        return r->end == END_REFUSE ? SCRIPT_REFUSED : SCRIPT_FAILED;
    journal_take_token(&s, r);
    c->state = arena_copy(c->arena, troupe_bytes(&s, r->end == END_DELETE ? 0 : sizeof s));
    if (r->end == END_STOP)
        script_effect(c, "[\"stop\"]");
    if (r->end != END_DELETE)
        return c->method == JOURNAL_JOT ? SCRIPT_SOON : SCRIPT_DURABLE;
    for (uint32_t i = 0; i < JOURNAL_COLLECTIONS; i++)
        remember(c, (struct journal_step){.op = STEP_CLEAR, .collection = i});
    return SCRIPT_DELETE;
}

enum script_outcome journal_script(struct script_call *c)
{
    struct journal_state s = journal_unpack(c->state);
    struct journal_request r;
    script_request(c, &r, sizeof r);
    struct dice dice = {r.seed};
    if (c->writes == NULL)
        check_bounds(c, &s);
    for (uint32_t i = 0; i <= r.seed % JOURNAL_STEPS_MAX; i++) {
        struct journal_step step = journal_step(&s, &dice, c->method == JOURNAL_LOOK);
        if (step.op != STEP_READ) {
            write_step(c, &s, step);
            continue;
        }
        enum script_outcome outcome = read_step(c, &s, step.range);
        if (outcome != SCRIPT_READ)
            return outcome;
    }
    return c->method == JOURNAL_LOOK ? SCRIPT_READ : finish(c, s, &r);
}
