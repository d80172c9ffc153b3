/* Compares the indexes of the new code with the deployed ones, and with the stored rows. */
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
    bool will_refresh =
        strcmp(deployed->state, "refreshing") == 0 ||
        (deployed->revision != 0 && index_revision(kind, index) != deployed->revision);
    if (will_refresh && index_rule(index) != deployed->rule)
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

static bool is_same_value(struct troupe_bytes a, struct troupe_bytes b)
{
    enum { FLAGS = JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL };
    json_t *x = json_loadb((const char *)a.data, a.len, FLAGS, NULL);
    json_t *y = json_loadb((const char *)b.data, b.len, FLAGS, NULL);
    bool is_same = json_equal(x, y) != 0;
    json_decref(x);
    json_decref(y);
    return is_same;
}

/* Returns whether index i gives other rows than the stored ones, which no refresh will replace. */
static bool has_changed(const struct index_builder *b, size_t i, struct troupe_bytes stored)
{
    const struct index_row *rows = b->rows + b->parts[i].from;
    struct index_part part;
    size_t n = 0;
    if (!index_set_find(stored, index_number(b->def, &b->def->indexes[i]), &part) ||
        part.revision != index_revision(b->def, &b->def->indexes[i]))
        return false;
    for (; index_part_next(&part); n++) {
        if (index_key_is_placeholder(part.row.key))
            return false;
        if (n == b->parts[i].n || !troupe_bytes_equal(part.row.key, rows[n].key) ||
            !is_same_value(part.row.value, rows[n].value))
            return true;
    }
    return n != b->parts[i].n;
}

void precheck_index_rows(struct precheck *c, const char *rows, struct troupe_bytes stored,
                         struct precheck_finding f)
{
    struct arena arena;
    struct index_builder b;
    struct declaration d;
    read_declaration(precheck_worker_kind(precheck_find(c, f.kind), f.kind), &d);
    arena_init(&arena, 0, 0);
    index_builder_init(&b, &d.kind, &arena);
    index_builder_read_json(&b, troupe_bytes_of(rows));
    const char *why = b.why; /* of the first failure */
    for (size_t i = 0; i < b.parts_n; i++) {
        bool has_failed = b.parts[i].has_failed;
        f.member = d.indexes[i].name;
        f.problem = has_failed ? "index_invalid" : "index_changed";
        f.details = has_failed ? why : NULL;
        why = has_failed ? NULL : why;
        if (has_failed || has_changed(&b, i, stored))
            precheck_report_add(&c->report, f);
    }
    arena_close(&arena);
}
