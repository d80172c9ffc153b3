/* See import_folder.h. */
#include "tools/cli/data/import_folder.h"

#include <string.h>
#include <sys/stat.h>

#include "tools/cli/common/output.h"

static int refuse(const struct import_folder *f, const char *why)
{
    fprintf(stderr, "troupe import: %s: %s\n", f->manifest.folder, why);
    return EXIT_USAGE;
}

static bool is_wanted(const struct import_folder *f, const char *kind)
{
    for (size_t i = 0; i < f->skips->n; i++)
        if (strcmp(f->skips->all[i], kind) == 0)
            return false;
    return f->kind == NULL || strcmp(f->kind, kind) == 0;
}

/* Returns whether --errors names that file. */
static bool would_empty(const struct import_folder *f, const char *path)
{
    struct stat a, b;
    return f->errors_path != NULL && stat(f->errors_path, &a) == 0 && stat(path, &b) == 0 &&
           a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

static bool is_exported(const struct manifest *m, const char *kind)
{
    return manifest_find(m, kind, false) != NULL || manifest_find(m, kind, true) != NULL;
}

static bool check_options(const struct import_folder *f, char why[CSV_WHY_BYTES])
{
    char path[PATH_MAX];
    const struct manifest *m = &f->manifest;
    for (size_t i = 0; i <= f->skips->n; i++) {
        const char *kind = i < f->skips->n ? f->skips->all[i] : f->kind;
        if (kind != NULL && !is_exported(m, kind))
            return csv_refuse(why, "the export has no kind %.80s", kind);
    }
    snprintf(path, sizeof path, "%s/manifest.json", m->folder);
    bool empties = would_empty(f, path);
    for (size_t i = 0; i < m->kinds_n; i++)
        empties |= would_empty(f, manifest_path(m, &m->kinds[i], path));
    return !empties ||
           csv_refuse(why, "--errors would overwrite a file of the export: choose another path");
}

/* Checks that no stranger can claim a parent of the children once they are imported. */
static bool check_parent(const struct import_folder *f, const struct manifest_kind *child,
                         const char *parent, char why[CSV_WHY_BYTES])
{
    const struct manifest *m = &f->manifest;
    const struct manifest_kind *states = manifest_find(m, parent, false);
    if (is_exported(m, parent) && !is_wanted(f, parent))
        return csv_refuse(why,
                          "%s needs its parent kind %s, whose ids a stranger could otherwise "
                          "claim. Import both, or use --trust-parents if the cluster already has "
                          "the parents",
                          child->kind, parent);
    if (manifest_is_mapped(m, parent))
        return csv_refuse(why,
                          "%s inherits roles from %s, which had a map, so the export lacks its "
                          "reserved ids. Check that every child's parent will exist, then use "
                          "--trust-parents",
                          child->kind, parent);
    if (states != NULL && states >= child)
        return csv_refuse(why,
                          "%s may inherit roles from %s, whose states do not come first, so a "
                          "stranger could claim them meanwhile. Keep clients out until the import "
                          "has succeeded, and use --trust-parents",
                          child->kind, parent);
    return true;
}

static bool check_parents(const struct import_folder *f, char why[CSV_WHY_BYTES])
{
    const struct manifest *m = &f->manifest;
    for (size_t i = 0; i < m->kinds_n && !f->trust_parents; i++) {
        const char *kind = m->kinds[i].kind, *parent;
        if (m->kinds[i].is_reserved || !is_wanted(f, kind))
            continue;
        for (size_t k = 0; (parent = manifest_parent(m, kind, k)) != NULL; k++)
            if (!check_parent(f, &m->kinds[i], parent, why))
                return false;
    }
    return true;
}

static int check_files(struct import_folder *f)
{
    char why[CSV_WHY_BYTES];
    struct manifest *m = &f->manifest;
    int rc = EXIT_OK;
    size_t wanted_n = 0;
    for (size_t i = 0; i < m->kinds_n; i++) {
        if (!is_wanted(f, m->kinds[i].kind))
            continue;
        if (!manifest_verify(m, &m->kinds[i], why))
            rc = refuse(f, why);
        m->kinds[wanted_n++] = m->kinds[i];
    }
    m->kinds_n = wanted_n;
    if (rc != EXIT_OK)
        fprintf(stderr, "Nothing was imported. Copy or export the directory again. To import an "
                        "edited file, pass its own path.\n");
    return rc;
}

static int check_kinds(struct connection *connection, void *data)
{
    const struct manifest *m = &((const struct import_folder *)data)->manifest;
    char number[OUTPUT_NUMBER_BYTES], text[INVENTORY_KIND_BYTES * 2 + 200];
    bool json = connection->common->json;
    struct view view;
    view_ask(connection->client, VIEW_KINDS, connection->common->timeout_ms, &view);
    int rc = view.kinds != NULL ? EXIT_OK : view_show_error(&view, json, stdout, stderr);
    for (size_t i = 0; view.kinds != NULL && i < m->kinds_n; i++) {
        const struct manifest_kind *k = &m->kinds[i];
        if (inventory_has_kind(view.kinds, k->kind))
            continue;
        snprintf(text, sizeof text,
                 "nothing was imported: no node has the kind %s (%s %s%s). Start the nodes with "
                 "it, or use --skip %s",
                 k->kind, output_number(k->entities, number), manifest_noun(k),
                 output_s(k->entities), k->kind);
        rc = view_refuse(TROUPE_NOT_FOUND, text, json);
    }
    view_close(&view);
    return rc;
}

int import_folder_check(struct import_folder *f, const struct usage *usage)
{
    char why[CSV_WHY_BYTES];
    if (!manifest_read(&f->manifest, why) || !check_options(f, why) || !check_parents(f, why))
        return refuse(f, why);
    int rc = check_files(f);
    return rc != EXIT_OK ? rc : command_connect(usage, check_kinds, f);
}
