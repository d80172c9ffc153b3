/* It is on the way of every call, so it does no more than one addition for each. */
#include "node/kinds/tally.h"

#include "common/base/utf8.h"
#include "node/kinds/kinds_impl.h"

size_t tally_methods(const struct kind *kind)
{
    return kind->def->methods_n + TALLY_BUILT_IN;
}

static inline int row_of(int method)
{
    return method_is_built_in(method) ? method - BUILT_IN_FIRST : method + TALLY_BUILT_IN;
}

const char *tally_method(const struct kind *kind, size_t i)
{
    uint16_t method = (uint16_t)(i < TALLY_BUILT_IN ? i + BUILT_IN_FIRST : i - TALLY_BUILT_IN);
    return kind_method_name(kind, method);
}

bool tally__reserve(struct kinds *kinds, struct kind *kind, size_t methods_n)
{
    struct arena *arena = kinds->self->arena;
    if (kind->tally == NULL)
        kind->tally = arena_calloc(arena, 1, sizeof *kind->tally);
    struct tally *t = kind->tally;
    if (t == NULL || methods_n + TALLY_BUILT_IN <= t->rows_n)
        return t != NULL;
    size_t rows_n = t->rows_n + methods_n + TALLY_BUILT_IN; /* the arena frees nothing */
    uint64_t(*calls)[TALLY_STATUSES] = arena_calloc(arena, rows_n, sizeof *calls);
    if (calls == NULL)
        return false;
    if (t->rows_n > 0)
        memcpy(calls, t->calls, t->rows_n * sizeof *calls);
    t->calls = calls;
    t->rows_n = rows_n;
    return true;
}

/* Calls of one kind, from number i on; returns the number behind them. As a rule a batch is of one
 * kind. */
static size_t count(const struct kind *kind, const struct runtime_request *r, size_t i, uint64_t us,
                    uint32_t bucket)
{
    struct tally *t = kind->tally;
    uint64_t(*calls)[TALLY_STATUSES] = t->calls;
    const struct message *m = &r->calls[i], *end = r->calls + r->reply.results_n;
    const struct rpc_result *result = &r->reply.results[i];
    uint64_t n = 0;
    for (uint8_t number = m->kind; m < end && m->kind == number; m++, result++) {
        if (m->elsewhere)
            continue;
        calls[row_of(m->method)][result->status % TALLY_STATUSES]++;
        n++;
    }
    t->latency.n[bucket] += n;
    t->latency.sum += n * us;
    return (size_t)(m - r->calls);
}

static void note_example(const struct kinds *kinds, struct tally *t,
                         struct troupe_bytes traceparent, uint64_t us, uint32_t bucket)
{
    struct tally_example *example = &t->examples[bucket / HISTOGRAM_DECADE];
    if (!rpc_trace_is_valid(traceparent))
        return;
    memcpy(example->trace_id, traceparent.data + 3, TRACE_ID_BYTES - 1); /* behind "00-" */
    example->us = us;
    example->at_ms = kinds->fx->now.wall_ms;
}

void tally_replies(struct kinds *kinds, const struct runtime_request *replies)
{
    uint64_t now_ns = kinds->fx->now.mono_ns, slow_ms = kinds->self->config.slow_call_ms;
    uint64_t slow_us = slow_ms == 0 ? UINT64_MAX : slow_ms * 1000;
    for (const struct runtime_request *r = replies; r != NULL; r = r->next) {
        uint64_t came_ns = r->deadline_ns - r->rpc->timeout_ms * NS_PER_MS;
        uint64_t us = now_ns > came_ns ? (now_ns - came_ns) / 1000 : 0;
        uint32_t bucket = histogram_bucket(us);
        if (us >= slow_us)
            slow__note(kinds, r, came_ns);
        bool here = r->reply.results_n > 0 && !r->calls[0].elsewhere;
        uint8_t first = here ? r->calls[0].kind : KIND_NONE;
        if (first < kinds->n && message_trace(r->calls).len > 0)
            note_example(kinds, kinds->all[first].tally, message_trace(r->calls), us, bucket);
        for (size_t i = 0; i < r->reply.results_n;) {
            uint8_t kind = r->calls[i].kind;
            i = kind < kinds->n ? count(&kinds->all[kind], r, i, us, bucket) : i + 1;
        }
    }
}

struct tally_background *tally_run(struct kinds *kinds, const struct kind *kind, const char *name,
                                   enum troupe_status status)
{
    struct tally *t = kind->tally;
    struct tally_background *row = t->background;
    size_t len = utf8_cut(troupe_bytes_of(name), sizeof row->name - 1);
    while (row != NULL && (row->name[len] != '\0' || memcmp(row->name, name, len) != 0))
        row = row->next;
    if (row == NULL && t->background_n > TALLY_NAMES_MAX)
        row = t->background;
    if (row == NULL) {
        row = arena_calloc(kinds->self->arena, 1, sizeof *row);
        if (row == NULL)
            return NULL;
        if (t->background_n++ < TALLY_NAMES_MAX)
            memcpy(row->name, name, len);
        else
            memcpy(row->name, "(other)", sizeof "(other)");
        row->next = t->background;
        t->background = row;
    }
    row->runs[status % TALLY_STATUSES]++;
    return row;
}

static void add_row(struct tally_sum *sum, const uint64_t row[TALLY_STATUSES])
{
    for (size_t status = 0; status < TALLY_STATUSES; status++) {
        sum->calls += row[status];
        sum->errors += status == TROUPE_OK ? 0 : row[status];
    }
}

struct tally_sum tally_sum(const struct kind *kind)
{
    struct tally_sum sum = {0};
    for (size_t i = 0; i < tally_methods(kind); i++)
        add_row(&sum, kind->tally->calls[i]);
    return sum;
}

struct tally_sum tally_sum_with_background(const struct kind *kind)
{
    struct tally_sum sum = tally_sum(kind);
    for (const struct tally_background *row = kind->tally->background; row != NULL; row = row->next)
        add_row(&sum, row->runs);
    return sum;
}
