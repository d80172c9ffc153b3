/* See results.h. */
#include "node/workers/results.h"

/* Nesting in the value of `done`: of an invocation's list of results, and of a result's members. */
enum { RESULTS_DEPTH = 2, MEMBER_DEPTH = 4 };

enum troupe_status worker_error_named(struct troupe_bytes name)
{
    for (int i = TROUPE_OK + 1; i < TROUPE_STATUS_COUNT; i++) {
        if (troupe_bytes_equal(name, troupe_bytes_of(troupe_status_name(i))))
            return (enum troupe_status)i;
    }
    return TROUPE_UNKNOWN;
}

static bool read_status(struct json_scan *s, struct arena *arena, struct invocation_result *r)
{
    struct troupe_bytes name;
    if (!json_scan_next(s, ']') || !json_scan_string(s, arena, &name))
        return false;
    r->status = worker_error_named(name);
    return true;
}

static bool read_keep(struct troupe_bytes name, enum troupe_outcome *keep)
{
    static const struct {
        const char *name;
        enum troupe_outcome outcome;
    } all[] = {{"durable", TROUPE_DURABLE},
               {"read", TROUPE_UNCHANGED},
               {"soon", TROUPE_DIRTY},
               {"volatile", TROUPE_TRANSIENT},
               {"delete", TROUPE_DELETE}};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        if (troupe_bytes_equal(name, troupe_bytes_of(all[i].name))) {
            *keep = all[i].outcome;
            return true;
        }
    }
    return false;
}

static bool read_value(struct json_scan *s, struct troupe_bytes *value)
{
    return json_scan_next(s, ']') && json_scan_value(s, value);
}

static bool read_worked(struct json_scan *s, struct invocation_result *r)
{
    bool good = read_value(s, &r->reply) && json_scan_next(s, ']');
    if (good && !json_scan_null(s))
        good = json_scan_value(s, &r->state);
    return good && read_value(s, &r->effects);
}

static bool read_result(struct json_scan *s, struct arena *arena, struct invocation_result *r)
{
    struct troupe_bytes what;
    *r = (struct invocation_result){.what = INVOCATION_WORKED};
    bool good =
        json_scan_enter(s, '[') && json_scan_next(s, ']') && json_scan_string(s, arena, &what);
    if (!good)
        return false;
    if (read_keep(what, &r->keep)) {
        good = read_worked(s, r);
        if (good && !json_scan_next(s, ']'))
            return !s->failed;
        good = good && json_scan_value(s, &r->index_rows);
    } else if (troupe_bytes_equal(what, troupe_bytes_of("batched"))) {
        r->what = INVOCATION_BATCHED;
        good = read_value(s, &r->reply) && read_value(s, &r->effects);
    } else if (troupe_bytes_equal(what, troupe_bytes_of("omitted"))) {
        r->what = INVOCATION_OMITTED;
    } else if (troupe_bytes_equal(what, troupe_bytes_of("denied"))) {
        *r = (struct invocation_result){
            .what = INVOCATION_REFUSED, .status = TROUPE_PERMISSION_DENIED, .denied = true};
        good = json_scan_next(s, ']') && json_scan_string(s, arena, &r->text);
    } else {
        bool failed = troupe_bytes_equal(what, troupe_bytes_of("failed"));
        r->what = failed ? INVOCATION_FAILED : INVOCATION_REFUSED;
        r->unfit = troupe_bytes_equal(what, troupe_bytes_of("unfit"));
        r->status = r->unfit ? TROUPE_INVALID_ARGUMENT : TROUPE_INTERNAL;
        good = failed || r->unfit ||
               (troupe_bytes_equal(what, troupe_bytes_of("refused")) && read_status(s, arena, r));
        good = good && json_scan_next(s, ']') && json_scan_string(s, arena, &r->text);
        if (good && !failed && !r->unfit) {
            if (!json_scan_next(s, ']'))
                return !s->failed;
            good = json_scan_value(s, &r->cause);
        }
    }
    return good && !json_scan_next(s, ']') && !s->failed;
}

/* Returns false at an invalid result; *n then counts the earlier ones. */
static bool read_results(struct json_scan *s, struct arena *arena,
                         struct invocation_result all[INVOCATION_CALLS_MAX + 1], uint32_t *n)
{
    s->depth = MEMBER_DEPTH;
    if (!json_scan_enter(s, '['))
        return false;
    while (json_scan_next(s, ']')) {
        if (!read_result(s, arena, &all[*n]))
            return false;
        if (all[*n].what == INVOCATION_OMITTED && (*n == 0 || json_scan_next(s, ']')))
            return false;
        if (all[*n].what == INVOCATION_OMITTED) {
            *n += *n < INVOCATION_CALLS_MAX;
            break;
        }
        *n += *n < INVOCATION_CALLS_MAX;
    }
    return !s->failed;
}

/* Reads [[index, note], …]. A note for a missing result is ignored. */
static bool read_notes(struct json_scan *s, struct arena *arena, struct invocation_result *results,
                       uint32_t n)
{
    struct invocation_result ignored = {0};
    uint64_t i;
    bool good = json_scan_enter(s, '[');
    while (good && json_scan_next(s, ']'))
        good = json_scan_enter(s, '[') && json_scan_next(s, ']') && json_scan_uint(s, &i) &&
               json_scan_next(s, ']') &&
               worker_note_read(s, arena, i < n ? &results[i] : &ignored) &&
               !json_scan_next(s, ']');
    return good && !s->failed;
}

struct invocation_answer *invocation_answer_read(struct json_scan *s, struct arena *arena)
{
    const char *from = s->at;
    struct invocation_result all[INVOCATION_CALLS_MAX + 1];
    uint64_t number;
    uint32_t n = 0;
    if (!json_scan_enter(s, '[') || !json_scan_next(s, ']') || !json_scan_uint(s, &number) ||
        !json_scan_next(s, ']'))
        return NULL;
    const struct json_scan start = *s;
    bool malformed = !read_results(s, arena, all, &n);
    if (malformed) { /* the frame may still be valid JSON */
        struct troupe_bytes skipped;
        *s = start;
        s->depth = RESULTS_DEPTH;
        json_scan_value(s, &skipped);
        all[n] = (struct invocation_result){
            .what = INVOCATION_FAILED,
            .status = TROUPE_INTERNAL,
            .text = troupe_bytes_of("the worker returned an invalid result")};
        n += n < INVOCATION_CALLS_MAX;
    }
    if (json_scan_next(s, ']') && (!read_notes(s, arena, all, n) || json_scan_next(s, ']')))
        return NULL;
    struct invocation_answer *answer = arena_alloc(arena, sizeof *answer + n * sizeof all[0]);
    if (answer == NULL || s->failed)
        return NULL;
    *answer = (struct invocation_answer){.number = number,
                                         .text = troupe_bytes(from, (size_t)(s->at - from)),
                                         .malformed = malformed,
                                         .n = n};
    memcpy(answer->results, all, n * sizeof all[0]);
    return answer;
}

bool invocation_answers_read(struct json_scan *s, struct arena *arena,
                             struct invocation_answer **list)
{
    *list = NULL;
    if (!json_scan_enter(s, '['))
        return false;
    while (json_scan_next(s, ']')) {
        if ((*list = invocation_answer_read(s, arena)) == NULL)
            return false;
        list = &(*list)->next;
    }
    return !s->failed;
}
