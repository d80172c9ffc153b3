/* Compares the indexes of the new code with the deployed ones, and tries them on stored states. */
#include <string.h>

#include "indexes.pb-c.h"
#include "proto/index/builder.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/precheck/precheck.h"

/* The texts point into the worker's hello. */
struct declaration {
    struct troupe_kind kind;
    struct troupe_index indexes[INDEXES_MAX];
};

static const char *text_of(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static uint32_t version_of(const json_t *object, const char *key)
{
    double version = json_number_value(json_object_get(object, key));
    return version > 0 && version <= UINT32_MAX ? (uint32_t)version : 0;
}

static void read_declaration(const json_t *kind, struct declaration *d)
{
    const json_t *all = json_object_get(kind, "indexes");
    d->kind = (struct troupe_kind){.name = text_of(kind, "name"),
                                   .state_version = version_of(kind, "state_version"),
                                   .indexes = d->indexes};
    for (size_t i = 0; i < INDEXES_MAX && text_of(json_array_get(all, i), "name") != NULL; i++) {
        const json_t *one = json_array_get(all, i);
        d->indexes[d->kind.indexes_n++] = (struct troupe_index){
            .name = text_of(one, "name"),
            .by = text_of(one, "by"),
            .order = text_of(one, "order"),
            .roles = text_of(one, "roles"),
            .roles_of = text_of(one, "roles_of"),
            .version = index_worker_version(version_of(one, "version"), text_of(one, "where"),
                                            text_of(one, "fields"))};
    }
}

/* ---- declarations ---- */

static const char *problem_of(const struct troupe_kind *kind, const Troupe__Rpc__Index *deployed)
{
    const struct troupe_index *index = index_named(kind, troupe_bytes_of(deployed->name));
    if (index == NULL)
        return "index_gone";
    if (index_number(kind, index) != deployed->number ||
        index_conflicts(index, deployed->version, deployed->rule))
        return "index_replaced";
    if (index_rule(index) != deployed->rule)
        return "index_paused";
    return deployed->revision != 0 && index->version != deployed->version ? "index_refreshed"
                                                                          : NULL;
}

static void compare_deployed(struct precheck *c, const Troupe__Rpc__Index *deployed)
{
    const struct precheck_worker *w = precheck_find(c, deployed->kind);
    struct declaration d;
    if (w == NULL || strcmp(deployed->state, "waiting") == 0 ||
        strcmp(deployed->state, "unused") == 0 || strcmp(deployed->state, "dropping") == 0)
        return;
    read_declaration(precheck_worker_kind(w, deployed->kind), &d);
    const struct precheck_finding f = {
        .problem = problem_of(&d.kind, deployed), .kind = deployed->kind, .member = deployed->name};
    if (f.problem != NULL)
        precheck_report_add(&c->report, f);
}

void precheck_indexes(struct precheck *c, struct troupe_client *client)
{
    struct view why;
    Troupe__Rpc__Indexes *all = (void *)view_call(
        client, "indexes", NULL, &troupe__rpc__indexes__descriptor, c->common.timeout_ms, &why);
    if (all == NULL)
        precheck_report_add(&c->report, (struct precheck_finding){.problem = "not_checked",
                                                                  .details = why.message});
    for (size_t i = 0; all != NULL && i < all->n_indexes; i++)
        compare_deployed(c, all->indexes[i]);
    troupe__rpc__indexes__free_unpacked(all, NULL);
}

/* ---- rows ---- */

void precheck_index_rows(struct precheck *c, const char *rows, struct precheck_finding f)
{
    struct arena arena;
    struct index_builder b;
    struct declaration d;
    read_declaration(precheck_worker_kind(precheck_find(c, f.kind), f.kind), &d);
    arena_init(&arena, 0, 0);
    index_builder_init(&b, &d.kind, 0, &arena);
    index_builder_read_json(&b, troupe_bytes_of(rows));
    f.problem = "index_invalid";
    f.details = b.why; /* of the first failure */
    for (size_t i = 0; i < b.parts_n; i++) {
        if (!b.parts[i].has_failed)
            continue;
        f.member = d.indexes[i].name;
        precheck_report_add(&c->report, f);
        f.details = NULL;
    }
    arena_close(&arena);
}
