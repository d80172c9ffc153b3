/* The methods `failures` and `failure_counts`. They are two, so that the ACL can allow the counts
 * without the examples, whose texts may contain users' data. */
#include <inttypes.h>

#include "node/kinds/failures.h"
#include "node/ops/ops_impl.h"

struct listing {
    struct arena *arena;
    const char *key; /* "": all groups */
    uint32_t examples_max;
};

static void fill_example(const struct failure_example *x, Troupe__Rpc__FailureExample *out)
{
    troupe__rpc__failure_example__init(out);
    out->id = pack_binary(troupe_bytes(x->id, x->id_len));
    out->at_ms = (double)x->at_ms;
    out->via = pack_text(x->via);
    out->status = pack_text(troupe_status_name((int)x->status));
    out->text = pack_text(x->text);
    out->sender = pack_text(x->sender);
    out->trace_id = pack_text(x->trace_id);
}

static bool fill_group(const struct listing *l, const struct failure_group *g,
                       Troupe__Rpc__FailureGroup *out)
{
    size_t n = g->examples_n < l->examples_max ? g->examples_n : l->examples_max;
    out->kind = pack_text(g->kind);
    out->method = pack_text(g->method);
    out->error_class = pack_text(g->error_class);
    out->frame = pack_text(g->frame);
    out->count = (double)g->count;
    out->first_ms = (double)g->first_ms;
    out->last_ms = (double)g->last_ms;
    if (n == 0)
        return true;
    if (l->key[0] != '\0')
        out->stack = pack_text(g->stack);
    Troupe__Rpc__FailureExample *all = arena_calloc(l->arena, n, sizeof *all);
    out->examples = arena_calloc(l->arena, n, sizeof(Troupe__Rpc__FailureExample *));
    if (all == NULL || out->examples == NULL)
        return false;
    for (size_t i = 0; i < n; i++) {
        fill_example(&g->examples[i], &all[i]);
        out->examples[out->n_examples++] = &all[i];
    }
    return true;
}

/* Returns *n groups, or NULL if out of memory. */
static Troupe__Rpc__FailureGroup **list_groups(const struct listing *l,
                                               const struct failure_table *t, size_t *n)
{
    Troupe__Rpc__FailureGroup *all = arena_calloc(l->arena, t->n + 1, sizeof *all);
    Troupe__Rpc__FailureGroup **list =
        arena_calloc(l->arena, t->n + 1, sizeof(Troupe__Rpc__FailureGroup *));
    if (all == NULL || list == NULL)
        return NULL;
    for (uint32_t i = 0; i < t->n; i++) {
        troupe__rpc__failure_group__init(&all[i]);
        all[i].key = arena_printf(l->arena, "%016" PRIx64, t->keys[i]);
        if (all[i].key == NULL)
            return NULL;
        if (l->key[0] != '\0' && strcmp(l->key, all[i].key) != 0)
            continue;
        if (!fill_group(l, t->groups[i], &all[i]))
            return NULL;
        list[(*n)++] = &all[i];
    }
    return list;
}

static void answer(struct ops *ops, struct message *m, uint32_t examples_max)
{
    const Troupe__Rpc__FailuresRequest *in =
        ops__read(ops, m, &troupe__rpc__failures_request__descriptor, "{\"examples\": 1}");
    if (in == NULL)
        return;
    if (in->examples != 0 && in->examples < examples_max)
        examples_max = in->examples;
    const struct failures *all = ops->kinds->failures;
    const struct listing l = {m->request->arena, in->key, examples_max};
    Troupe__Rpc__Failures out = TROUPE__RPC__FAILURES__INIT;
    out.node = pack_text(ops->self->config.name);
    out.failures = list_groups(&l, &all->failed, &out.n_failures);
    out.refusals = list_groups(&l, &all->refused, &out.n_refusals);
    out.replaced = (double)all->failed.replaced_n;
    bool done = out.failures != NULL && out.refusals != NULL;
    request_finish_packed(ops->calls, m,
                          done ? pack_message(l.arena, &out.base) : troupe_bytes(NULL, 0));
}

void ops__failures(struct ops *ops, struct message *m)
{
    answer(ops, m, FAILURE_EXAMPLES_MAX);
}

void ops__failure_counts(struct ops *ops, struct message *m)
{
    answer(ops, m, 0);
}
