/* troupe list KIND: which entities of a kind are saved; troupe export KIND: their states, as lines
 * of JSON. Both read the store by way of a node, in pages, and can go on where they ended. */
#include <inttypes.h>
#include <string.h>

#include "common/base/name.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/output.h"
#include "tools/cli/data/export_all.h"
#include "tools/cli/data/export_lines.h"
#include "tools/cli/data/fresh.h"

enum {
    DEFAULT_TIMEOUT_MS = 30000,
    NAME_BYTES = 4 * INVENTORY_ID_BYTES + 1,
};

static const char about_list[] =
    "Lists the saved entities of a kind with version, state size, save time and id, ordered\n"
    "by partition and then by id. Unsaved changes are included only with --fresh.\n"
    "\n"
    "The store is read in pages, without holding locks or a transaction. Entities that are\n"
    "saved or deleted during the listing may or may not appear.\n"
    "\n"
    "Examples:\n"
    "  troupe list venue\n"
    "  troupe list venue --after 42 --limit 1000";

static const char about_export[] =
    "Prints the saved states and entries of a kind as JSON Lines, in the order of\n"
    "`troupe list`. Each line is consistent, but the export is not a snapshot.\n"
    "docs/reference/import.md describes the format.\n"
    "\n"
    "While the node is serving other calls, the export pauses half of the time. With an\n"
    "ACL, it requires the operate role.\n"
    "\n"
    "Examples:\n"
    "  troupe export venue > venues.jsonl\n"
    "  troupe export venue --after 42 >> venues.jsonl   # resume\n"
    "  troupe export --all DIR                          # all kinds, for troupe import DIR";

static const char epilogue[] =
    "If the command stops early, it prints the --after value with which to resume.\n"
    "\n"
    "Exit codes: 0 success; 1 error reply; 2 usage error; 3 no reply.";

struct listing {
    struct inventory all;
    struct common common;
    const char *command, *after;
    const char *folder; /* of --all */
    bool fresh, drop_pending;
    struct export_writer writer;
    int (*print)(struct listing *l, const Troupe__Rpc__List *page);
    uint32_t limit, n; /* 0: all; how many have been printed */
    char last[INVENTORY_ID_BYTES];
};

static void note_last(struct listing *l, ProtobufCBinaryData id)
{
    size_t len = id.len < sizeof l->last ? id.len : 0;
    memcpy(l->last, id.data, len);
    l->last[len] = '\0';
    l->n++;
}

static bool is_full(const struct listing *l)
{
    return l->limit > 0 && l->n == l->limit;
}

/* ---- lines ---- */

static void print_listed(const struct listing *l, const Troupe__Rpc__ListedEntity *e)
{
    char time[DURATION_TEXT_BYTES], name[NAME_BYTES];
    bool dated = e->saved_ms != 0;
    duration_date(e->saved_ms, time);
    if (l->common.json) {
        export_put_name(stdout, l->all.kind, e->id, e->version, e->epoch);
        printf(",\"saved\":%s%s%s,\"state_bytes\":%" PRIu32 ",\"other_bytes\":%" PRIu32 "}\n",
               dated ? "\"" : "", dated ? time : "null", dated ? "\"" : "", e->state_bytes,
               e->other_bytes);
        return;
    }
    name_escape(troupe_bytes(e->id.data, e->id.len), name, sizeof name);
    printf("%9" PRIu64 "  %9" PRIu32 "  %-20s  %s\n", e->version, e->state_bytes,
           dated ? time : "-", name);
}

static bool print_exported(void *data, const Troupe__Rpc__ExportedEntity *e)
{
    struct listing *l = data;
    if (!export_put_entity(&l->writer, &l->all, l->all.kind, e))
        return false;
    note_last(l, e->id);
    return !is_full(l);
}

static int export_page(struct listing *l, const Troupe__Rpc__List *page)
{
    l->writer.file = stdout;
    int rc = export_fetch(&l->all, page->entities, page->n_entities, l, print_exported);
    return rc != EXIT_OK ? rc : l->writer.rc;
}

static int list_page(struct listing *l, const Troupe__Rpc__List *page)
{
    for (size_t i = 0; i < page->n_entities && !is_full(l); i++) {
        print_listed(l, page->entities[i]);
        note_last(l, page->entities[i]->id);
    }
    return EXIT_OK;
}

/* ---- the commands ---- */

static bool is_saved(const struct listing *l, const char *id)
{
    struct view view;
    if (strlen(id) > NAME_ID_BYTES_MAX)
        return false;
    Troupe__Rpc__Export *page =
        export_fetch_one(l->all.client, l->all.kind, id, l->common.timeout_ms, &view);
    bool saved = page != NULL && page->n_entities > 0;
    troupe__rpc__export__free_unpacked(page, NULL);
    return saved;
}

/* Returns the id of a name KIND/ID of this kind, and other text as it is. */
static const char *without_kind(const char *kind, const char *text)
{
    size_t len = strlen(kind);
    bool named = strncmp(text, kind, len) == 0 && text[len] == '/' && text[len + 1] != '\0';
    return named ? text + len + 1 : text;
}

/* Returns the id that --after means. An id may itself begin with KIND/, and who goes on behind the
 * last line of a list means that one. */
static const char *after_id(const struct listing *l)
{
    const char *id = without_kind(l->all.kind, l->after);
    if (id == l->after || !is_saved(l, l->after))
        return id;
    fprintf(stderr, "troupe %s: resuming after %s/%s; for %s, use --after '%s'\n", l->command,
            l->all.kind, l->after, l->after, id);
    return l->after;
}

static int walk(struct listing *l)
{
    int rc = EXIT_OK;
    if (l->after != NULL)
        inventory_begin_behind(&l->all, after_id(l));
    while (rc == EXIT_OK && !l->all.ended && !is_full(l) && !ferror(stdout)) {
        Troupe__Rpc__List *page = inventory_next(&l->all, &rc);
        if (page == NULL)
            break;
        rc = l->print(l, page);
        troupe__rpc__list__free_unpacked(page, NULL);
    }
    if (rc != EXIT_OK && l->n > 0)
        fprintf(stderr, "troupe %s: stopped early; resume with --after '%s'\n", l->command,
                l->last);
    return rc;
}

/* Nothing was listed: is there such a kind at all? If not, the name is mistyped, or the cluster is
 * another one, and a script that saves what it gets should notice. Who goes on behind an id has
 * seen some, perhaps of a kind that was given up. */
static int explain_nothing(struct listing *l)
{
    char text[INVENTORY_KIND_BYTES + 80];
    bool known = l->after != NULL;
    int rc = EXIT_OK;
    Troupe__Rpc__Kinds *kinds = (Troupe__Rpc__Kinds *)(void *)inventory_ask(
        &l->all, "kinds", NULL, &troupe__rpc__kinds__descriptor, &rc);
    if (kinds == NULL)
        return rc;
    for (size_t i = 0; i < kinds->n_kinds; i++)
        known = known || strcmp(kinds->kinds[i]->name, l->all.kind) == 0;
    troupe__rpc__kinds__free_unpacked(kinds, NULL);
    if (!known) {
        snprintf(text, sizeof text,
                 "there is no kind %s, and no saved entities of it: see `troupe kinds`",
                 l->all.kind);
        return view_refuse(TROUPE_NOT_FOUND, text, l->common.json);
    }
    if (!l->common.json)
        fprintf(stderr, "no saved entities of kind %s%s\n", l->all.kind,
                l->after == NULL ? "" : " after that id");
    return EXIT_OK;
}

static int show(struct connection *connection, void *data)
{
    struct listing *l = data;
    struct view view;
    l->all.client = connection->client;
    if (l->folder != NULL)
        return export_all(connection, l->folder, l->drop_pending);
    if (l->fresh && !fresh_save(connection->client, l->common.timeout_ms, &view))
        return view_show_error(&view, l->common.json, stdout, stderr);
    if (!l->common.json && l->print == list_page)
        printf("%9s  %9s  %-20s  %s\n", "VERSION", "BYTES", "SAVED", "ID");
    int rc = walk(l);
    if (rc == EXIT_OK && l->writer.is_incomplete)
        return EXIT_ANSWERED;
    return rc == EXIT_OK && !ferror(stdout) && l->n == 0 ? explain_nothing(l) : rc;
}

static int run(const char *command, const char *about, int argc, char **argv,
               int (*print)(struct listing *l, const Troupe__Rpc__List *page))
{
    struct listing l = {
        .command = command, .common.timeout_ms = DEFAULT_TIMEOUT_MS, .print = print};
    char *arguments[1];
    const char *why;
    int n;
    bool exports = print == export_page, all = false;
    const struct option options[] = {
        FLAG_OPTION("all", &all, "export all kinds to the new directory DIR, with checksums"),
        FLAG_OPTION("drop-pending", &l.drop_pending,
                    "with --all: leave out pending messages, reminders and tasks,\n"
                    "and changes that cannot be saved, instead of failing"),
        FLAG_OPTION("fresh", &l.fresh, "save pending changes first; requires the operate role"),
        TEXT_OPTION("after", &l.after, "ID",
                    "start after this id, which need not exist; KIND/ID also\n"
                    "works, unless that whole string is a saved id"),
        NUMBER_OPTION("limit", &l.limit, 1, UINT32_MAX, "N", "stop after N entities"),
        {0},
    };
    const struct usage usage =
        USAGE(command, exports ? "[OPTION]... KIND | --all DIR" : "[OPTION]... KIND", 1, 1,
              &l.common, exports ? options : options + 2);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (all && (l.after != NULL || l.limit > 0))
        return usage_error(command, "--after and --limit cannot be combined with --all");
    if (l.drop_pending && !all)
        return usage_error(command, "--drop-pending requires --all");
    l.folder = all ? arguments[0] : NULL;
    if (all)
        return command_connect(&usage, show, &l);
    if (name_check_kind(troupe_bytes_of(arguments[0]), &why) != 0 ||
        (l.after != NULL &&
         name_check_id(troupe_bytes_of(without_kind(arguments[0], l.after)), &why) != 0))
        return usage_error(command, "%s", why);
    l.all = (struct inventory){.common = &l.common, .kind = arguments[0], .must_save = !l.fresh};
    return command_connect(&usage, show, &l);
}

int command_list(int argc, char **argv)
{
    return run("list", about_list, argc, argv, list_page);
}

int command_export(int argc, char **argv)
{
    return run("export", about_export, argc, argv, export_page);
}
