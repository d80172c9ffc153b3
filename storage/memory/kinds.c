/* The cluster's record of its kinds (storage/store_kinds.h), and the lists in the nodes' rows. */
#include <stdlib.h>
#include <string.h>

#include "storage/memory/database.h"
#include "storage/request.h"

static void free_layout(const struct cluster_layout *l)
{
    free(l->kind);
    free(l->text);
}

static bool is_listed(const char *list, const char *kind)
{
    size_t len = strlen(kind);
    for (const char *at = list; (at = strstr(at, kind)) != NULL; at++) {
        if ((at == list || at[-1] == ',') && at[len] == ':')
            return true;
    }
    return false;
}

static void forget_layouts(struct cluster *c, const char *was, const char *is)
{
    size_t n = 0;
    for (size_t i = 0; i < c->layouts_n; i++) {
        if (is_listed(was, c->layouts[i].kind) && !is_listed(is, c->layouts[i].kind))
            free_layout(&c->layouts[i]);
        else
            c->layouts[n++] = c->layouts[i];
    }
    c->layouts_n = n;
}

int stored_kinds_replace(struct cluster *c, struct store_request *r)
{
    struct store_kinds *k = &r->u.kinds;
    if (cluster_find_run(c, k->name, k->generation) == NULL)
        return cluster_fail_fenced(r, k->name, k->generation);
    k->done = strcmp(cluster_kinds(c), k->was) == 0;
    if (!k->done)
        return 0;
    char *list = strdup(k->is);
    int rc = list == NULL ? store__fail_memory(r) : index_states_change(c, r);
    if (rc != 0) {
        free(list);
        return rc;
    }
    forget_layouts(c, k->was, k->is);
    free(c->kinds_open);
    c->kinds_open = list;
    return 0;
}

int stored_kinds_read(const struct cluster *c, struct store_request *r)
{
    struct store_layouts *out = &r->u.layouts;
    *out = (struct store_layouts){.kinds_open = arena_printf(r->arena, "%s", cluster_kinds(c)),
                                  .all = arena_calloc(r->arena, c->layouts_n, sizeof *out->all),
                                  .n = c->layouts_n};
    bool has_memory = out->kinds_open != NULL && out->all != NULL;
    for (size_t i = 0; has_memory && i < out->n; i++) {
        out->all[i] = c->layouts[i].layout;
        out->all[i].kind = arena_printf(r->arena, "%s", c->layouts[i].kind);
        out->all[i].text = arena_printf(r->arena, "%s", c->layouts[i].text);
        has_memory = out->all[i].kind != NULL && out->all[i].text != NULL;
    }
    return has_memory ? 0 : store__fail_memory(r);
}

static int compare_layouts(const struct store_layout *a, const struct store_layout *b)
{
    int order = strcmp(a->kind, b->kind);
    return order != 0 ? order : (a->hash > b->hash) - (a->hash < b->hash);
}

static bool add_layout(struct cluster *c, struct store_layout l)
{
    size_t at = 0;
    while (at < c->layouts_n && compare_layouts(&c->layouts[at].layout, &l) < 0)
        at++;
    if (at < c->layouts_n && compare_layouts(&c->layouts[at].layout, &l) == 0) {
        c->layouts[at].layout.saved |= l.saved;
        return true;
    }
    struct cluster_layout *all = reallocarray(c->layouts, c->layouts_n + 1, sizeof *all);
    if (all == NULL)
        return false;
    c->layouts = all;
    struct cluster_layout added = {.layout = l, .kind = strdup(l.kind), .text = strdup(l.text)};
    if (added.kind == NULL || added.text == NULL) {
        free_layout(&added);
        return false;
    }
    added.layout.kind = added.kind;
    added.layout.text = added.text;
    memmove(all + at + 1, all + at, (c->layouts_n++ - at) * sizeof *all);
    all[at] = added;
    return true;
}

int stored_kinds_add(struct cluster *c, struct store_request *r)
{
    for (size_t i = 0; c->partitions_n != 0 && i < r->u.layouts_add.n; i++) {
        if (!add_layout(c, r->u.layouts_add.all[i]))
            return store__fail_memory(r);
    }
    return 0;
}

static bool unshare_text(char **text)
{
    return *text == NULL || (*text = strdup(*text)) != NULL;
}

bool stored_kinds_unshare(struct cluster *c)
{
    const struct cluster_layout *shared = c->layouts;
    size_t n = c->layouts_n;
    bool has_memory = unshare_text(&c->kinds_open);
    for (uint32_t i = 0; c->nodes != NULL && i < c->nodes_n; i++)
        has_memory &= unshare_text(&c->nodes[i].kinds);
    c->layouts = NULL;
    c->layouts_n = 0;
    for (size_t i = 0; i < n; i++)
        has_memory &= add_layout(c, shared[i].layout);
    return has_memory;
}

void stored_kinds_close(struct cluster *c)
{
    for (uint32_t i = 0; c->nodes != NULL && i < c->nodes_n; i++)
        free(c->nodes[i].kinds);
    for (size_t i = 0; i < c->layouts_n; i++)
        free_layout(&c->layouts[i]);
    free(c->layouts);
    free(c->kinds_open);
}
