/* See export_lines.h. */
#include "tools/cli/data/export_lines.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/name.h"
#include "proto/pack.h"
#include "tools/cli/cluster/entries.h"
#include "tools/cli/common/output.h"
#include "tools/cli/data/fresh.h"

enum {
    EXPORT_BYTES = 128 << 10, /* of states that are asked for at once, unless one has more */
    EXPORT_IDS = 1000,
    EXPORT_IDS_BUSY = 256, /* others wait while the node makes the answer */
};

static bool has_collections(const Troupe__Rpc__Export *page)
{
    for (size_t i = 0; i < page->n_entities; i++)
        if (page->entities[i]->collections[0] != '\0')
            return true;
    return false;
}

/* States come from the store, but entries include unsaved changes. A failure does not end the
 * export, which warns of each entity whose entries have changed. */
static void save_changes(struct inventory *all)
{
    struct view why;
    all->must_save = false;
    if (!fresh_save(all->client, all->common->timeout_ms, &why))
        fprintf(stderr, "warning: cannot save pending changes first: %s\n", why.message);
    all->node_calls = 0;
}

/* Moves the page's pending calls and position to `to`. Returns false if out of memory. */
static bool move_pending(Troupe__Rpc__ExportedEntity *to, Troupe__Rpc__ExportedEntity *page)
{
    void **all = realloc(to->pending, (to->n_pending + page->n_pending + 1) * sizeof *all);
    if (all == NULL)
        return false;
    if (page->n_pending > 0)
        memcpy(all + to->n_pending, page->pending, page->n_pending * sizeof *all);
    to->pending = (void *)all;
    to->n_pending += page->n_pending;
    page->n_pending = 0;
    ProtobufCBinaryData done = to->more_pending;
    to->more_pending = page->more_pending;
    page->more_pending = done;
    return true;
}

/* Fetches the further pages of the entity's pending calls. Returns the exit code. */
static int complete_pending(struct inventory *all, char *kind, Troupe__Rpc__ExportedEntity *e)
{
    int rc = EXIT_OK;
    Troupe__Rpc__ExportRequest request = TROUPE__RPC__EXPORT_REQUEST__INIT;
    request.kind = kind;
    request.ids = &e->id;
    request.n_ids = 1;
    request.pending = request.knows_collections = true;
    for (bool exists = true; exists && rc == EXIT_OK && e->more_pending.len > 0;) {
        request.pending_from = e->more_pending;
        Troupe__Rpc__Export *page = (Troupe__Rpc__Export *)(void *)inventory_ask(
            all, "export", &request.base, &troupe__rpc__export__descriptor, &rc);
        exists = page != NULL && page->n_entities > 0;
        if (exists && !move_pending(e, page->entities[0]))
            rc = view_refuse(TROUPE_RESOURCE_EXHAUSTED, "out of memory", all->common->json);
        troupe__rpc__export__free_unpacked(page, NULL);
    }
    return rc;
}

int export_fetch(struct inventory *all, Troupe__Rpc__ListedEntity *const *listed, size_t n,
                 void *data, export_cb take)
{
    ProtobufCBinaryData ids[EXPORT_IDS];
    int rc = EXIT_OK;
    size_t expected = EXPORT_IDS; /* a node loads all that is asked for, even if it answers fewer */
    for (bool wanted = true; wanted && n > 0;) {
        size_t most = all->is_busy && expected > EXPORT_IDS_BUSY ? EXPORT_IDS_BUSY : expected;
        Troupe__Rpc__ExportRequest request = TROUPE__RPC__EXPORT_REQUEST__INIT;
        request.kind = listed[0]->kind;
        request.ids = ids;
        request.pending = all->pending;
        request.knows_collections = true;
        for (size_t i = 0, bytes = 0; i < n && i < most && bytes < EXPORT_BYTES; i++) {
            bytes += listed[i]->state_bytes;
            ids[request.n_ids++] = listed[i]->id;
        }
        Troupe__Rpc__Export *page = (Troupe__Rpc__Export *)(void *)inventory_ask(
            all, "export", &request.base, &troupe__rpc__export__descriptor, &rc);
        if (page == NULL)
            return rc;
        if (all->must_save && has_collections(page)) {
            troupe__rpc__export__free_unpacked(page, NULL);
            save_changes(all);
            continue;
        }
        for (size_t i = 0; i < page->n_entities && wanted; i++) {
            rc = complete_pending(all, request.kind, page->entities[i]);
            wanted = rc == EXIT_OK && take(data, page->entities[i]);
        }
        size_t answered = page->answered < request.n_ids ? page->answered : request.n_ids;
        troupe__rpc__export__free_unpacked(page, NULL);
        if (answered == 0)
            return view_refuse(TROUPE_INTERNAL, "the node sent an empty reply", all->common->json);
        expected = answered < EXPORT_IDS / 4 ? 4 * answered : EXPORT_IDS;
        listed += answered;
        n -= answered;
    }
    return rc;
}

Troupe__Rpc__Export *export_fetch_one(struct troupe_client *client, const char *kind,
                                      const char *id, uint32_t timeout_ms, struct view *why)
{
    ProtobufCBinaryData ids = pack_binary(troupe_bytes_of(id));
    Troupe__Rpc__ExportRequest request = TROUPE__RPC__EXPORT_REQUEST__INIT;
    request.kind = pack_text(kind);
    request.ids = &ids;
    request.n_ids = 1;
    request.knows_collections = true;
    return (Troupe__Rpc__Export *)(void *)view_call(
        client, "export", &request.base, &troupe__rpc__export__descriptor, timeout_ms, why);
}

void export_put_name(FILE *file, const char *kind, ProtobufCBinaryData id, uint64_t version,
                     uint64_t epoch)
{
    fprintf(file, "{\"kind\":\"%s\",\"id\":", kind);
    output_string(file, troupe_bytes(id.data, id.len));
    fprintf(file, ",\"version\":\"%" PRIu64 "\",\"epoch\":\"%" PRIu64 "\"", version, epoch);
}

void export_put_state(FILE *file, const Troupe__Rpc__ExportedEntity *e)
{
    if (e->state_version != 0 || e->kind_version != 0)
        fprintf(file, ",\"state_version\":%" PRIu32 ",\"kind_version\":%" PRIu32, e->state_version,
                e->kind_version);
    if (e->json[0] != '\0') {
        fprintf(file, ",\"state\":%s", e->json);
        return;
    }
    fputs(",\"state_base64\":", file);
    output_base64(file, troupe_bytes(e->state.data, e->state.len));
    fputs(",\"why\":", file);
    output_string(file, troupe_bytes_of(e->why));
}

static bool put_entry(const struct entries_walk *walk, const struct listed_entry *entry)
{
    struct export_writer *w = walk->data;
    fprintf(w->file, "{\"kind\":\"%.*s\",\"id\":", (int)walk->kind.len,
            (const char *)walk->kind.data);
    output_string(w->file, walk->id);
    fputs(",\"collection\":", w->file);
    output_string(w->file, troupe_bytes_of(walk->name));
    putc(',', w->file);
    entries_put_members(w->file, entry);
    putc('\n', w->file);
    w->entries_n++;
    return !ferror(w->file);
}

static void put_collections(FILE *file, json_t *collections, uint64_t entries_n)
{
    for (size_t i = 0; i < json_array_size(collections); i++)
        json_object_del(json_array_get(collections, i), "revision");
    fputs(",\"collections\":", file);
    json_dumpf(collections, file, JSON_COMPACT);
    fprintf(file, ",\"entries\":%" PRIu64, entries_n);
}

static void warn(const char *kind, const struct entries_walk *walk)
{
    char id[4 * INVENTORY_ID_BYTES];
    name_escape(walk->id, id, sizeof id);
    if (walk->why.code != TROUPE_OK)
        fprintf(stderr, "troupe export: cannot read the entries of %s/%s: %s\n", kind, id,
                walk->why.message);
    else
        fprintf(stderr,
                "warning: %s/%s has changed since its state was saved, so some entries may be "
                "newer or missing; export it again while it is idle\n",
                kind, id);
}

/* Each call to a retired kind would wait for its timeout. */
static bool check_served(struct export_writer *w, const char *kind, struct entries_walk *walk)
{
    struct view view;
    if (strcmp(w->kind, kind) != 0) {
        view_ask(walk->client, VIEW_KINDS, walk->timeout_ms, &view);
        w->is_served = view.kinds == NULL || inventory_has_kind(view.kinds, kind);
        snprintf(w->kind, sizeof w->kind, "%s", kind);
        view_close(&view);
    }
    if (!w->is_served)
        walk->why =
            (struct view){.code = TROUPE_UNAVAILABLE,
                          .answered = true,
                          .message = "no node has the kind; start one, or use `troupe-node copy`"};
    return w->is_served;
}

bool export_put_entity(struct export_writer *w, struct inventory *all, const char *kind,
                       const Troupe__Rpc__ExportedEntity *e)
{
    struct entries_walk walk = {.client = all->client,
                                .timeout_ms = all->common->timeout_ms,
                                .kind = troupe_bytes_of(kind),
                                .id = troupe_bytes(e->id.data, e->id.len),
                                .data = w,
                                .take = put_entry};
    json_t *collections = NULL;
    bool ok = true;
    w->entries_n = 0;
    if (e->collections[0] != '\0' && (collections = json_loads(e->collections, 0, NULL)) == NULL)
        w->rc = view_refuse(TROUPE_INTERNAL, "cannot decode the reply", all->common->json);
    for (size_t i = 0; ok && i < json_array_size(collections); i++) {
        ok = check_served(w, kind, &walk) &&
             entries_walk_listed(&walk, json_array_get(collections, i));
        all->node_calls = 0; /* the export's own calls are no sign of a busy node */
    }
    if (!ok && (!walk.why.answered || walk.why.code == TROUPE_PERMISSION_DENIED))
        w->rc = view_show_error(&walk.why, all->common->json, stdout, stderr);
    else if (!ok || walk.changed)
        warn(kind, &walk);
    if (w->rc == EXIT_OK) {
        export_put_name(w->file, kind, e->id, e->version, e->epoch);
        export_put_state(w->file, e);
        if (collections != NULL)
            put_collections(w->file, collections, w->entries_n);
        if (!ok)
            fprintf(w->file, ",\"entries_error\":\"%s\"", troupe_status_name((int)walk.why.code));
        fputs("}\n", w->file);
    }
    w->is_incomplete |= !ok;
    json_decref(collections);
    return w->rc == EXIT_OK && !ferror(w->file);
}
