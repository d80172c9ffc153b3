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
    bool fresh;
    struct pending_file pending;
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

static bool put(void *data, const Troupe__Rpc__ExportedEntity *e)
{
    struct export *x = data;
    if (e->deleted)
        return !e->reserved || put_reserved(x, e->id);
    struct manifest_kind *k = open_file(x, false, &x->writer.file);
    if (k == NULL || !export_put_entity(&x->writer, &x->all, k->kind, e))
        return false;
    k->entries += x->writer.entries_n;
    pending_file_add(&x->pending, k->kind, e);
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
    while (rc == EXIT_OK && !x->all.ended) {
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

static bool put_if_deleted(void *data, const char *kind, const Troupe__Rpc__ExportedEntity *e)
{
    if (e->deleted)
        pending_file_add(data, kind, e);
    return true;
}

/* Adds the messages of deleted entities, which the walk leaves out, and closes the file. */
static int finish_pending(struct export *x, int rc)
{
    bool more;
    if (rc == EXIT_OK)
        rc = pending_fetch_senders(&x->all, &more, &x->pending, put_if_deleted);
    int error = pending_file_close(&x->pending);
    return rc == EXIT_OK && error != 0 ? fail(PENDING_FILE, strerror(error)) : rc;
}

/* ---- the last word ---- */

/* Returns what is said of messages between entities that are not executed yet. */
static const char *say_messages(struct export *x, char *text, size_t size)
{
    char number[OUTPUT_NUMBER_BYTES];
    struct view view;
    uint64_t n = 0;
    Troupe__Rpc__Planned *planned = (Troupe__Rpc__Planned *)(void *)view_call(
        x->all.client, "planned", NULL, &troupe__rpc__planned__descriptor,
        x->all.common->timeout_ms, &view);
    if (planned == NULL)
        return "pending messages: see `troupe outbox`";
    for (size_t i = 0; i < planned->n_entities; i++)
        n += planned->entities[i]->messages;
    snprintf(text, size, "pending messages: %s%s now (`troupe outbox`)",
             planned->more ? "more than " : "", output_number(n, number));
    troupe__rpc__planned__free_unpacked(planned, NULL);
    return text;
}

static void tell(struct export *x)
{
    const struct manifest *m = &x->manifest;
    char number[OUTPUT_NUMBER_BYTES], messages[160];
    const char *left_out[] = {
        "entities owned by SQL tables (`troupe map`): dump the tables, or `troupe take` them first",
        "reminders: the kind must schedule them again on import",
        "unfinished tasks: see `troupe tasks`",
        say_messages(x, messages, sizeof messages),
        "request ids: a call that is retried in the new cluster runs again",
        "which entities were deleted or purged, apart from reserved ids of kinds without a map",
        x->fresh ? NULL : "unsaved changes: --fresh saves them first",
    };
    size_t left_n = sizeof left_out / sizeof left_out[0] - x->fresh;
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

int export_all(struct connection *connection, const char *folder, bool fresh)
{
    char why[CSV_WHY_BYTES];
    struct view view;
    struct export x = {.all = {.client = connection->client,
                               .common = connection->common,
                               .kind = "",
                               .with_reserved = true,
                               .pending = true,
                               .must_save = !fresh},
                       .pending.folder = folder,
                       .manifest.folder = folder,
                       .fresh = fresh};
    int rc = make_folder(folder);
    if (rc != EXIT_OK)
        return rc;
    if (fresh && !fresh_save(x.all.client, x.all.common->timeout_ms, &view))
        return view_show_error(&view, x.all.common->json, stdout, stderr);
    rc = finish_pending(&x, walk(&x));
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
