/* troupe purge KIND/ID: an entity goes, with all that the cluster has of it; troupe purge
 * --tombstones: so do the remains of entities that were deleted long ago. */
#include "tools/cli/data/purge.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/name.h"
#include "tools/cli/common/output.h"

enum { DEFAULT_TIMEOUT_MS = 30000, DAY_MS = 86400000, DAYS_MAX = 36500, QUESTION_BYTES = 2048 };

static const char about[] =
    "Permanently removes an entity, even a deleted one: its loaded and saved state, request\n"
    "ids, reminders, pending messages and tasks, including one that its deletion started.\n"
    "This cannot be undone. Calls that are waiting for unsaved changes fail with ABORTED.\n"
    "A later client call finds a new entity; messages from other entities are rejected for\n"
    "30 days. The command returns when the entries of its tables and logs are deleted too.\n"
    "\n"
    "With --everywhere, entities whose rows refer to it are first called to remove the\n"
    "references, as defined in their maps. States, indexes and collections are searched for\n"
    "its name and id. Run the command again after any failure. Keep the --record file\n"
    "separate from your backups.\n"
    "\n"
    "Examples:\n"
    "  troupe purge user/ann --yes\n"
    "  troupe purge user/7 --everywhere --record purged.jsonl\n"
    "  troupe purge --again purged.jsonl   # after restoring a backup\n"
    "  troupe purge --tombstones --older 90d --yes";

static const char epilogue[] =
    "With an ACL, a rule must name the method `$purge`, as the operate role does; `*` does\n"
    "not include it. Purges are recorded in the audit file.\n"
    "\n"
    "Exit codes: 0 success; 1 error reply, nothing to purge, or you declined; 2 usage\n"
    "error; 3 no reply; 4 purged, but rows or entries remain that no map covers, or a listed\n"
    "history may have its data.";

int purge_ask_user(const struct purge_order *p, const char *what)
{
    char question[QUESTION_BYTES];
    snprintf(question, sizeof question, "Permanently remove %s? %sThis cannot be undone.", what,
             p->tombstones ? "" : "Unfinished tasks and pending messages are dropped. ");
    return p->yes ? OPTIONS_GO_ON : ask_back("purge", question);
}

/* ---- an entity ---- */

void purge_show_dropped(const struct purge_dropped *d, int width)
{
    if (d->reminders + d->messages + d->parked > 0)
        printf("  %-*s%u unfinished task%s or reminder%s, %u pending message%s, %u parked item%s\n",
               width, "dropped", d->reminders, output_s(d->reminders), output_s(d->reminders),
               d->messages, output_s(d->messages), d->parked, output_s(d->parked));
}

static void show(const char *entity, const Troupe__Rpc__Purge *gone)
{
    char state[OUTPUT_NUMBER_BYTES], ids[OUTPUT_NUMBER_BYTES], plans[OUTPUT_NUMBER_BYTES];
    printf("%s is purged\n", entity);
    if (gone->in_memory)
        printf("  memory        removed from its node\n");
    if (gone->saved)
        printf("  saved state   %s, %s\n",
               gone->deleted ? "none: it had been deleted" : output_bytes(gone->state_bytes, state),
               gone->deleted ? "tombstone removed" : "row removed");
    if (gone->ids_bytes > 0)
        printf("  request ids   %s\n", output_bytes(gone->ids_bytes, ids));
    if (gone->plans_bytes > 0)
        printf("  scheduled     %s\n", output_bytes(gone->plans_bytes, plans));
    purge_show_dropped(&(struct purge_dropped){gone->reminders, gone->messages, gone->parked}, 14);
    if (gone->collections > 0)
        printf("  collections   %u, with all entries\n", gone->collections);
    if (gone->blamed)
        printf("  strikes       crash records removed\n");
}

static bool is_nothing(const Troupe__Rpc__Purge *gone)
{
    return !gone->saved && !gone->in_memory && !gone->blamed;
}

static int tell(const struct purge_order *p, const char *entity, const struct troupe_call_result *r)
{
    if (r->status != TROUPE_OK) {
        output_result(r, p->common.json);
        return (int)output_exit_code(r);
    }
    Troupe__Rpc__Purge *gone = troupe__rpc__purge__unpack(NULL, r->payload.len, r->payload.data);
    if (gone == NULL)
        return view_refuse(TROUPE_INTERNAL, "cannot decode the reply", p->common.json);
    bool nothing = is_nothing(gone);
    if (p->common.json) {
        json_t *json =
            json_pack("{s:o, s:b}", "entity", view_text_json(entity), "purged", !nothing);
        json_object_set_new(json, "was", view_json(&gone->base));
        view_print_json(stdout, json);
    } else if (nothing) {
        fprintf(stderr, "nothing to purge for %s\n", entity);
    } else {
        show(entity, gone);
    }
    troupe__rpc__purge__free_unpacked(gone, NULL);
    return nothing ? EXIT_ANSWERED : EXIT_OK;
}

int purge_check_kind(const struct purge_order *p, const Troupe__Rpc__Kinds *kinds, const char *kind)
{
    char text[INVENTORY_KIND_BYTES + 160];
    bool is_claimable = false;
    for (size_t i = 0; i < kinds->n_kinds; i++)
        is_claimable |= kinds->kinds[i]->claimable && strcmp(kinds->kinds[i]->name, kind) == 0;
    if (p->free_id || !is_claimable)
        return EXIT_OK;
    snprintf(text, sizeof text,
             "nothing was removed: a stranger could claim a purged id of %s, and get roles in any "
             "children. Delete them, then purge with --free-id",
             kind);
    return view_refuse(TROUPE_FAILED_PRECONDITION, text, p->common.json);
}

/* A mistyped kind would stand in the record for ever, and fail each --again. */
int purge_write_record(const struct purge_order *p, struct troupe_client *client)
{
    char text[INVENTORY_KIND_BYTES + 80];
    struct view view;
    int rc;
    snprintf(text, sizeof text, "nothing was removed: there is no kind %s: see `troupe kinds`",
             p->entry.kind);
    view_ask(client, VIEW_KINDS, p->common.timeout_ms, &view);
    if (view.kinds == NULL)
        rc = view_show_error(&view, p->common.json, stdout, stderr);
    else if (!inventory_has_kind(view.kinds, p->entry.kind))
        rc = view_refuse(TROUPE_NOT_FOUND, text, p->common.json);
    else if ((rc = purge_check_kind(p, view.kinds, p->entry.kind)) == EXIT_OK)
        rc = purge_record_add(p->record, &p->entry);
    view_close(&view);
    return rc;
}

static int purge_entity(struct connection *connection, void *data)
{
    const struct purge_order *p = data;
    uint8_t packed[sizeof(Troupe__Rpc__PurgeRequest)];
    Troupe__Rpc__PurgeRequest request = TROUPE__RPC__PURGE_REQUEST__INIT;
    request.free_id = p->free_id;
    size_t len = troupe__rpc__purge_request__pack(&request, packed);
    const struct call_args args = {.kind = troupe_bytes_of(p->entry.kind),
                                   .id = troupe_bytes_of(p->entry.id),
                                   .method = troupe_bytes_of("$purge"),
                                   .payload = troupe_bytes(packed, len)};
    int rc = p->record == NULL ? EXIT_OK : purge_write_record(p, connection->client);
    if (rc != EXIT_OK)
        return rc;
    const struct troupe_call_result *r = connection_call(connection, &args);
    return r == NULL ? EXIT_USAGE : tell(p, p->entity, r);
}

/* ---- tombstones ---- */

/* "90d", "2w" or "36h"; 0: it is none of these. */
static uint64_t read_age_ms(const char *text)
{
    char *end;
    unsigned long n = strtoul(text, &end, 10);
    uint64_t unit_ms = strcmp(end, "d") == 0   ? DAY_MS
                       : strcmp(end, "w") == 0 ? UINT64_C(7) * DAY_MS
                       : strcmp(end, "h") == 0 ? DAY_MS / 24
                                               : 0;
    bool fits = text[0] >= '0' && text[0] <= '9' && n <= DAYS_MAX;
    return fits ? n * unit_ms : 0;
}

/* Removes the tombstones of one page. */
static int sweep_page(struct inventory *all, const Troupe__Rpc__List *page, uint64_t *removed)
{
    int rc = EXIT_OK;
    if (page->n_entities == 0)
        return rc;
    Troupe__Rpc__SweptEntity *each = calloc(page->n_entities, sizeof *each);
    Troupe__Rpc__SweptEntity **list = calloc(page->n_entities, sizeof(Troupe__Rpc__SweptEntity *));
    Troupe__Rpc__SweepRequest request = TROUPE__RPC__SWEEP_REQUEST__INIT;
    ProtobufCMessage *answer = NULL;
    for (size_t i = 0; each != NULL && list != NULL && i < page->n_entities; i++) {
        troupe__rpc__swept_entity__init(&each[i]);
        each[i].kind = page->entities[i]->kind;
        each[i].id = page->entities[i]->id;
        list[i] = &each[i];
    }
    request.older_ms = all->older_ms;
    request.entities = list;
    request.n_entities = list == NULL ? 0 : page->n_entities;
    if (each != NULL && list != NULL)
        answer = inventory_ask(all, "sweep", &request.base, &troupe__rpc__sweep__descriptor, &rc);
    if (answer != NULL) {
        *removed += ((const Troupe__Rpc__Sweep *)(const void *)answer)->removed;
        protobuf_c_message_free_unpacked(answer, NULL);
    }
    free(each);
    free(list);
    return rc;
}

/* An empty sweep: the node refuses an age that is too low before anything is looked for. */
static int check_age(struct inventory *all)
{
    int rc = EXIT_OK;
    Troupe__Rpc__SweepRequest request = TROUPE__RPC__SWEEP_REQUEST__INIT;
    request.older_ms = all->older_ms;
    ProtobufCMessage *answer =
        inventory_ask(all, "sweep", &request.base, &troupe__rpc__sweep__descriptor, &rc);
    if (answer != NULL)
        protobuf_c_message_free_unpacked(answer, NULL);
    return rc;
}

static int sweep_all(struct connection *connection, void *data)
{
    const struct purge_order *p = data;
    struct inventory all = {.client = connection->client,
                            .common = &p->common,
                            .kind = "",
                            .deleted = true,
                            .older_ms = p->older_ms};
    uint64_t removed = 0;
    char number[OUTPUT_NUMBER_BYTES];
    int rc = check_age(&all);
    while (rc == EXIT_OK && !all.ended) {
        Troupe__Rpc__List *page = inventory_next(&all, &rc);
        if (page == NULL)
            break;
        rc = sweep_page(&all, page, &removed);
        troupe__rpc__list__free_unpacked(page, NULL);
    }
    if (rc != EXIT_OK && removed == 0)
        return rc;
    if (p->common.json)
        view_print_json(stdout, json_pack("{s:I, s:b}", "tombstones", (json_int_t)removed,
                                          "complete", rc == EXIT_OK));
    else
        printf("%s tombstone%s removed%s\n", output_number(removed, number), output_s(removed),
               rc == EXIT_OK ? "" : "; there are more: try again");
    return rc;
}

/* ---- the command ---- */

static int take_entity(struct purge_order *p, const char *name)
{
    struct troupe_bytes kind, id;
    if (!parse_entity("purge", name, &kind, &id))
        return EXIT_USAGE;
    p->entity = name;
    memcpy(p->entry.kind, kind.data, kind.len);
    memcpy(p->entry.id, id.data, id.len);
    return OPTIONS_GO_ON;
}

static int check_order(struct purge_order *p, int entities_n)
{
    if (entities_n + p->tombstones + (p->again != NULL) != 1 ||
        (p->older != NULL && !p->tombstones))
        return usage_error("purge", "expected KIND/ID, --tombstones with --older, or --again FILE");
    if (entities_n == 0 && (p->entry.everywhere || p->record != NULL))
        return usage_error("purge", "--everywhere and --record require KIND/ID");
    if ((p->store != NULL || p->cluster != NULL) && !p->entry.everywhere && p->again == NULL)
        return usage_error("purge", "--store and --cluster require --everywhere or --again");
    if (p->free_id && p->tombstones)
        return usage_error("purge", "--free-id requires KIND/ID or --again");
    if (p->newer && p->again == NULL)
        return usage_error("purge", "--newer requires --again");
    if (p->record != NULL && strcmp(p->record, "-") == 0)
        return usage_error("purge", "--record requires a regular file");
    p->older_ms = p->older == NULL ? 0 : read_age_ms(p->older);
    if (p->tombstones && p->older_ms == 0)
        return usage_error("purge", "--tombstones needs --older, an age such as 90d, 12w or 48h");
    return OPTIONS_GO_ON;
}

int purge_parse(struct purge_order *p, int argc, char **argv)
{
    char *arguments[1];
    int n;
    *p = (struct purge_order){.common.timeout_ms = DEFAULT_TIMEOUT_MS};
    const struct option options[] = {
        FLAG_OPTION("yes", &p->yes, "skip the confirmation; required without a terminal"),
        FLAG_OPTION("everywhere", &p->entry.everywhere,
                    "first remove references to it from other entities"),
        FLAG_OPTION("free-id", &p->free_id,
                    "purge a parent whose id a stranger could claim;\n"
                    "delete its children first"),
        TEXT_OPTION("record", &p->record, "FILE",
                    "append its name to FILE and sync it before purging"),
        TEXT_OPTION("again", &p->again, "FILE", "repeat all purges in a --record file"),
        FLAG_OPTION("newer", &p->newer,
                    "with --again: also purge entities saved after their purge"),
        TEXT_OPTION("store", &p->store, "URL",
                    "the nodes' store, for --everywhere and --again\n"
                    "(default: $TROUPE_STORE, or sqlite:troupe.db)"),
        TEXT_OPTION("cluster", &p->cluster, "NAME",
                    "the cluster's name (default: $TROUPE_CLUSTER, or troupe)"),
        FLAG_OPTION("tombstones", &p->tombstones, "remove the tombstones of deleted entities"),
        TEXT_OPTION("older", &p->older, "AGE",
                    "minimum tombstone age, at least 24h: 48h, 90d, 12w"),
        {0},
    };
    const struct usage usage =
        USAGE("purge", "[OPTION]... KIND/ID | --again FILE | --tombstones --older AGE", 0, 1,
              &p->common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc == OPTIONS_GO_ON)
        rc = check_order(p, n);
    return rc == OPTIONS_GO_ON && n == 1 ? take_entity(p, arguments[0]) : rc;
}

int purge_connect(struct purge_order *p, int (*run)(struct connection *connection, void *data),
                  void *data)
{
    const struct usage usage = {.command = "purge", .common = &p->common};
    return command_connect(&usage, run, data);
}

int command_purge(int argc, char **argv)
{
    char old[80];
    struct purge_order p;
    int rc = purge_parse(&p, argc, argv);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (p.entry.everywhere || p.again != NULL)
        return command_with_database(argc, argv);
    snprintf(old, sizeof old, "all tombstones that are older than %.20s",
             p.older == NULL ? "" : p.older);
    rc = purge_ask_user(&p, p.tombstones ? old : p.entity);
    return rc != OPTIONS_GO_ON ? rc
                               : purge_connect(&p, p.tombstones ? sweep_all : purge_entity, &p);
}
