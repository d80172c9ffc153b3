/* See export_all.h. One walk over the whole store also finds kinds that no node has any more. */
#include "tools/cli/data/export_all.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/name.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/private_file.h"
#include "tools/cli/common/progress.h"
#include "tools/cli/data/export_lines.h"
#include "tools/cli/data/fresh.h"
#include "tools/cli/data/manifest.h"
#include "tools/cli/data/pending.h"

struct export
{
    struct inventory all;
    struct manifest manifest;
    struct progress progress;
    bool drops_pending, is_saved;
    struct pending_file pending;
    uint64_t pending_n; /* reminders, tasks and messages */
    char pending_example[INVENTORY_KIND_BYTES + 4 * INVENTORY_ID_BYTES];
    /* Of the states that are being fetched. */
    const char *kind;
    struct export_writer writer;
    FILE *reserved;
};

static int fail(const char *path, const char *why)
{
    fprintf(stderr, "troupe export: %s: %s\n", path, why);
    return EXIT_ANSWERED;
}

/* Makes the folder, or takes an empty one. Returns the exit code. */
static int make_folder(const char *path)
{
    if (mkdir(path, 0700) == 0)
        return EXIT_OK;
    DIR *folder = errno == EEXIST ? opendir(path) : NULL;
    if (folder == NULL)
        return usage_error("export", "%s: %s", path, strerror(errno));
    bool is_empty = true;
    for (const struct dirent *e; is_empty && (e = readdir(folder)) != NULL;)
        is_empty = strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0;
    closedir(folder);
    return is_empty ? EXIT_OK
                    : usage_error("export", "%s is not empty: choose a new directory, or remove it",
                                  path);
}

/* ---- states ---- */

/* Opens one of the current kind's files for appending, unless it is open. Returns its entry, or
 * NULL after an error, which has been shown. */
static struct manifest_kind *open_file(struct export *x, bool is_reserved, FILE **file)
{
    char path[PATH_MAX];
    struct manifest_kind *k = manifest_find(&x->manifest, x->kind, is_reserved);
    if (*file != NULL)
        return k;
    int flags = O_WRONLY | O_APPEND | (k == NULL ? O_EXCL : 0);
    if (k == NULL && (k = manifest_add(&x->manifest, x->kind, is_reserved)) == NULL) {
        x->writer.rc = fail(x->kind, strerror(ENOMEM));
        return NULL;
    }
    int fd = private_file_open(manifest_path(&x->manifest, k, path), flags);
    *file = fd < 0 ? NULL : fdopen(fd, "a");
    if (*file != NULL)
        return k;
    x->writer.rc = fail(path, strerror(errno));
    if (fd >= 0)
        close(fd);
    return NULL;
}

/* Returns `rc`, or the exit code for a failed write. */
static int close_file(struct export *x, bool is_reserved, FILE **file, int rc)
{
    char path[PATH_MAX];
    if (*file == NULL)
        return rc;
    manifest_path(&x->manifest, manifest_find(&x->manifest, x->kind, is_reserved), path);
    bool failed = ferror(*file) != 0;
    failed |= fclose(*file) != 0;
    *file = NULL;
    return failed ? fail(path, strerror(errno)) : rc;
}

static bool put_reserved(struct export *x, ProtobufCBinaryData id)
{
    struct manifest_kind *k = open_file(x, true, &x->reserved);
    if (k == NULL)
        return false;
    fprintf(x->reserved, "{\"kind\":\"%s\",\"id\":", k->kind);
    output_string(x->reserved, troupe_bytes(id.data, id.len));
    fputs(",\"reserved\":true}\n", x->reserved);
    k->entities++;
    return true;
}

/* Counts the entity's pending work, except for the SDKs' own reminders, whose names begin with $.
 */
static void note_pending(struct export *x, const Troupe__Rpc__ExportedEntity *e)
{
    uint32_t n = e->pending_total;
    for (size_t i = 0; i < e->n_pending && n > 0; i++)
        n -= e->pending[i]->to.len == 0 && e->pending[i]->name.len > 0 &&
             e->pending[i]->name.data[0] == '$';
    if (n > 0 && x->pending_n == 0)
        snprintf(x->pending_example, sizeof x->pending_example, "%s/%.*s", x->kind, (int)e->id.len,
                 (const char *)e->id.data);
    x->pending_n += n;
    pending_file_add(&x->pending, x->kind, e);
}

static bool put(void *data, const Troupe__Rpc__ExportedEntity *e)
{
    struct export *x = data;
    note_pending(x, e);
    if (e->deleted)
        return !e->reserved || put_reserved(x, e->id);
    struct manifest_kind *k = open_file(x, false, &x->writer.file);
    if (k == NULL || !export_put_entity(&x->writer, &x->all, k->kind, e))
        return false;
    k->entries += x->writer.entries_n;
    k->entities++;
    return true;
}

static int write_kind(struct export *x, Troupe__Rpc__ListedEntity *const *listed, size_t n)
{
    const char *why;
    x->kind = listed[0]->kind;
    if (name_check_kind(troupe_bytes_of(x->kind), &why) != 0) /* becomes part of a path */
        return view_refuse(TROUPE_INTERNAL, why, x->all.common->json);
    int rc = export_fetch(&x->all, listed, n, x, put);
    rc = close_file(x, false, &x->writer.file, rc != EXIT_OK ? rc : x->writer.rc);
    return close_file(x, true, &x->reserved, rc);
}

static int by_kind_and_id(const void *a, const void *b)
{
    const Troupe__Rpc__ListedEntity *x = *(Troupe__Rpc__ListedEntity *const *)a;
    const Troupe__Rpc__ListedEntity *y = *(Troupe__Rpc__ListedEntity *const *)b;
    int order = strcmp(x->kind, y->kind);
    if (order == 0 && x->id.len == y->id.len)
        return memcmp(x->id.data, y->id.data, x->id.len);
    return order != 0 ? order : x->id.len < y->id.len ? -1 : 1;
}

static int write_page(struct export *x, Troupe__Rpc__List *page)
{
    Troupe__Rpc__ListedEntity **all = page->entities;
    int rc = EXIT_OK;
    if (page->n_entities > 0)
        qsort(all, page->n_entities, sizeof(Troupe__Rpc__ListedEntity *), by_kind_and_id);
    for (size_t from = 0, to = 0; rc == EXIT_OK && from < page->n_entities; from = to) {
        while (to < page->n_entities && strcmp(all[to]->kind, all[from]->kind) == 0)
            to++;
        rc = write_kind(x, all + from, to - from);
    }
    for (size_t i = 0; rc == EXIT_OK && i < page->n_parents; i++)
        if (!manifest_add_parent(&x->manifest, page->parents[i]->child, page->parents[i]->parent,
                                 page->parents[i]->mapped))
            rc = fail(x->manifest.folder, strerror(ENOMEM));
    return rc;
}

static int walk(struct export *x)
{
    int rc = EXIT_OK;
    progress_init(&x->progress, !x->all.common->json, now_ms());
    x->progress.what = "states";
    while (rc == EXIT_OK && !x->all.ended && (x->drops_pending || x->pending_n == 0)) {
        Troupe__Rpc__List *page = inventory_next(&x->all, &rc);
        if (page == NULL)
            break;
        rc = write_page(x, page);
        troupe__rpc__list__free_unpacked(page, NULL);
        if (x->progress.on)
            progress_show(&x->progress, now_ms(), manifest_entities(&x->manifest), 0, 0, 0);
    }
    progress_wipe(&x->progress);
    return rc;
}

/* ---- pending work ---- */

static int refuse_pending(const struct export *x, const char *entity)
{
    char why[sizeof x->pending_example + 320];
    snprintf(why, sizeof why,
             "%s has pending messages, reminders or tasks, which an export would lose. Let them "
             "finish (see `troupe outbox`, `troupe reminders` and `troupe tasks`), or move "
             "everything with `troupe-node copy`. To export without them, add --drop-pending",
             entity);
    return view_refuse(TROUPE_FAILED_PRECONDITION, why, x->all.common->json);
}

/* Fails if messages are on their way. One that arrives during the walk could be in neither file. */
static int check_outbox(struct export *x)
{
    int rc = EXIT_OK;
    Troupe__Rpc__Planned *planned = (Troupe__Rpc__Planned *)(void *)inventory_ask(
        &x->all, "planned", NULL, &troupe__rpc__planned__descriptor, &rc);
    if (planned == NULL)
        return rc;
    if (planned->n_entities > 0)
        rc = refuse_pending(x, planned->entities[0]->entity);
    troupe__rpc__planned__free_unpacked(planned, NULL);
    return rc;
}

/* Empties the folder, so that the command can be repeated. */
static void remove_files(const struct export *x)
{
    char path[PATH_MAX];
    for (size_t i = 0; i < x->manifest.kinds_n; i++)
        unlink(manifest_path(&x->manifest, &x->manifest.kinds[i], path));
    snprintf(path, sizeof path, "%s/" PENDING_FILE, x->manifest.folder);
    unlink(path);
}

/* ---- the last word ---- */

static void tell(struct export *x)
{
    const struct manifest *m = &x->manifest;
    char number[OUTPUT_NUMBER_BYTES], pending[96];
    snprintf(pending, sizeof pending, "pending messages, reminders and tasks: %s",
             output_number(x->pending_n, number));
    const char *left_out[] = {
        "entities owned by SQL tables (`troupe map`): dump the tables, or `troupe take` them first",
        pending,
        "request ids: a call that is retried in the new cluster runs again",
        "which entities were deleted or purged, apart from reserved ids of kinds without a map",
        "unsaved changes: some node could not save them",
    };
    size_t left_n = sizeof left_out / sizeof left_out[0] - x->is_saved;
    uint64_t n = manifest_entities(m);
    if (x->all.common->json) {
        json_t *kinds = json_object(), *reserved = json_object(), *left = json_array();
        for (size_t i = 0; i < m->kinds_n; i++)
            json_object_set_new(m->kinds[i].is_reserved ? reserved : kinds, m->kinds[i].kind,
                                json_integer((json_int_t)m->kinds[i].entities));
        for (size_t i = 0; i < left_n; i++)
            json_array_append_new(left, json_string(left_out[i]));
        view_print_json(stdout, json_pack("{s:I, s:o, s:o, s:o}", "entities", (json_int_t)n,
                                          "kinds", kinds, "reserved", reserved, "left_out", left));
        return;
    }
    printf("%s has %s state%s\n", m->folder, output_number(n, number), output_s(n));
    for (size_t i = 0; i < m->kinds_n; i++) {
        const struct manifest_kind *k = &m->kinds[i];
        printf("  %11s  %s", output_number(k->entities, number), k->kind);
        if (k->is_reserved)
            printf(" (reserved ids)");
        if (k->entries > 0)
            printf(", with %s %s", output_number(k->entries, number),
                   k->entries == 1 ? "entry" : "entries");
        putchar('\n');
    }
    printf("Not included:\n");
    for (size_t i = 0; i < left_n; i++)
        printf("  %s\n", left_out[i]);
}

int export_all(struct connection *connection, const char *folder, bool drops_pending)
{
    char why[CSV_WHY_BYTES];
    struct view view;
    struct export x = {.all = {.client = connection->client,
                               .common = connection->common,
                               .kind = "",
                               .with_reserved = true,
                               .pending = true},
                       .pending.folder = folder,
                       .manifest.folder = folder,
                       .drops_pending = drops_pending};
    int rc = make_folder(folder);
    if (rc != EXIT_OK)
        return rc;
    x.is_saved = fresh_save(x.all.client, x.all.common->timeout_ms, &view);
    if (!x.is_saved && !drops_pending)
        return view_show_error(&view, x.all.common->json, stdout, stderr);
    rc = drops_pending ? EXIT_OK : check_outbox(&x);
    if (rc == EXIT_OK)
        rc = walk(&x);
    int error = pending_file_close(&x.pending);
    if (rc == EXIT_OK && error != 0)
        rc = fail(PENDING_FILE, strerror(error));
    if (rc == EXIT_OK && x.pending_n > 0 && !drops_pending) {
        remove_files(&x);
        manifest_close(&x.manifest);
        return refuse_pending(&x, x.pending_example);
    }
    if (rc == EXIT_OK && !manifest_write(&x.manifest, why))
        rc = fail(folder, why);
    if (rc == EXIT_OK)
        tell(&x);
    else if (x.manifest.kinds_n > 0)
        fail(folder, "the export is incomplete: remove the directory and try again");
    manifest_close(&x.manifest);
    return rc == EXIT_OK && x.writer.is_incomplete
               ? fail(folder, "the export lacks the entries that could not be read")
               : rc;
}
