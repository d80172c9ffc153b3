/* Reports which worker code this node runs, and where it differs from the disk or other nodes. */
#include <inttypes.h>

#include "node/ops/ops_impl.h"

enum { HELD_SHOWN_S = 60 };

static bool describe(const struct ops *ops, size_t program, struct arena *arena,
                     Troupe__Rpc__WorkerProgram *out)
{
    const struct worker_program *p = &ops->entities->workers->programs[program];
    struct workers_census census = workers_count(p);
    troupe__rpc__worker_program__init(out);
    out->name = pack_text(p->hello->program);
    out->code = pack_text(p->code);
    out->stale = census.stale;
    out->workers = census.serving_n;
    out->superseded = census.superseded_n;
    out->kinds = arena_calloc(arena, ops->kinds->n, sizeof *out->kinds);
    for (size_t i = 0; out->kinds != NULL && i < ops->kinds->n; i++) {
        const struct kind *k = &ops->kinds->all[i];
        if (k->worker != NULL && k->program == program && !k->removed)
            out->kinds[out->n_kinds++] = pack_text(k->def->name);
    }
    return out->kinds != NULL;
}

bool ops__list_code(const struct ops *ops, struct arena *arena, Troupe__Rpc__NodeStatus *status)
{
    if (ops->self->config.programs_n == 0)
        return true;
    size_t n = ops->entities->workers->programs_n;
    Troupe__Rpc__WorkerProgram *all = arena_calloc(arena, n, sizeof *all);
    status->programs = arena_calloc(arena, n, sizeof(Troupe__Rpc__WorkerProgram *));
    status->code = arena_printf(arena, "%08" PRIx32, ops->kinds->mixed.own.code);
    bool good = all != NULL && status->programs != NULL && status->code != NULL;
    for (size_t i = 0; good && i < n; i++) {
        good = describe(ops, i, arena, &all[i]);
        if (all[i].n_kinds > 0)
            status->programs[status->n_programs++] = &all[i];
    }
    return good;
}

void ops__diagnose_code(const struct ops *ops, const Troupe__Rpc__NodeStatus *status,
                        struct health_conditions *list)
{
    const struct kinds_open *o = kinds_opened(ops->kinds);
    const struct mixed *x = &ops->kinds->mixed;
    for (size_t i = 0; i < status->n_programs; i++) {
        if (status->programs[i]->stale)
            health_conditions_add(
                list, CAUSE_CODE_STALE, "",
                "the code on disk is not the code that runs (%s): run `troupe reload`, or "
                "restore the files",
                status->programs[i]->name);
    }
    for (size_t i = 0; i < o->rows_n && status->n_programs > 0; i++) {
        if (o->rows[i].interface.filter.len == 0 || o->rows[i].interface.code == x->own.code)
            continue;
        health_conditions_add(list, CAUSE_CODE_MIXED, "", "it runs other code than %s",
                              o->rows[i].name);
        break;
    }
    if (x->held_ns != 0 && ops->fx->now.mono_ns - x->held_ns < HELD_SHOWN_S * NS_PER_S)
        health_conditions_add(
            list, CAUSE_CODE_AWAITED, "",
            "calls or messages wait for code that only some nodes run, most recently for %s",
            x->held);
}
