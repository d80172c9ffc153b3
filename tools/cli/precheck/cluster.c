/* Reads a sample of a running cluster's store, as `troupe export` does. Only entities with
 * collections are loaded.
 *
 * Entities are listed by partition, which is a hash of the name, so the first ones are a fair
 * sample. Few entities may have reminders, so the search for those continues past the sample. */
#include <string.h>

#include "tools/cli/cluster/entries.h"
#include "tools/cli/cluster/protection.h"
#include "tools/cli/data/export_lines.h"
#include "tools/cli/data/fresh.h"
#include "tools/cli/data/pending.h"
#include "tools/cli/precheck/local.h"
#include "tools/cli/precheck/precheck.h"

enum { LISTED_PER_SAMPLE = 100 };

struct sampling {
    struct precheck *check;
    struct view view;
    struct inventory all;
    int rc;          /* the exit code after entries or a policy could not be read */
    json_t *foreign; /* the set of kinds that other programs or plugins serve */
    json_t *senders; /* the set of entities whose messages have been checked */
    json_t *owners;  /* the set of entities whose tasks have been checked */
};

/* ---- which kinds the new code has to serve ---- */

static bool shares_a_kind(struct precheck *c, const Troupe__Rpc__WorkerProgram *p)
{
    for (size_t i = 0; i < p->n_kinds; i++)
        if (precheck_find(c, p->kinds[i]) != NULL)
            return true;
    return false;
}

/* Returns whether a kind belongs to a plugin, or to a program that the new code does not replace.
 */
static bool is_foreign(const struct sampling *s, const Troupe__Rpc__Kind *kind)
{
    const Troupe__Rpc__NodeStatus *status = s->view.status;
    const Troupe__Rpc__WorkerProgram *owner = NULL;
    size_t replaced_n = 0;
    if (s->check->workers_n == 0) /* only task workers are checked */
        return true;
    if (precheck_find(s->check, kind->name) != NULL || status->n_programs == 0)
        return false;
    for (size_t i = 0; i < status->n_programs; i++) {
        const Troupe__Rpc__WorkerProgram *p = status->programs[i];
        replaced_n += shares_a_kind(s->check, p);
        for (size_t k = 0; k < p->n_kinds; k++)
            owner = strcmp(p->kinds[k], kind->name) == 0 ? p : owner;
    }
    if (owner == NULL)
        return kind->methods > 0; /* otherwise the node has dropped the kind already */
    /* A command that shares no kind with any program could replace any of them. */
    return !shares_a_kind(s->check, owner) && replaced_n >= s->check->workers_n;
}

static void check_policy(struct sampling *s, const char *kind)
{
    struct precheck *c = s->check;
    const json_t *declared = precheck_worker_kind(precheck_find(c, kind), kind);
    struct precheck_finding f = {.kind = kind, .member = "access"};
    struct view why;
    bool is_protected;
    if (json_is_object(json_object_get(declared, "policy")))
        return;
    if (protection_ask(s->all.client, kind, c->common.timeout_ms, &is_protected, &why)) {
        f.problem = is_protected ? "policy_gone" : NULL;
    } else if (why.answered && why.code == TROUPE_NOT_FOUND) {
        f.problem = "not_checked";
        f.details = "the node does not run this kind, so it cannot say whether it had a policy";
    } else {
        s->rc = view_show_error(&why, c->common.json, stdout, stderr);
    }
    if (f.problem != NULL)
        precheck_report_add(&c->report, f);
}

static void compare_kinds(struct sampling *s)
{
    for (size_t i = 0; s->rc == EXIT_OK && i < s->view.kinds->n_kinds; i++) {
        const Troupe__Rpc__Kind *k = s->view.kinds->kinds[i];
        struct precheck_finding f = {.kind = k->name};
        if (k->name[0] == '$') {
            json_object_set_new(s->foreign, k->name, json_true());
        } else if (is_foreign(s, k)) {
            json_object_set_new(s->foreign, k->name, json_true());
            f.problem = "not_checked";
            f.details = "a plugin or another worker command serves this kind";
        } else if (k->open && precheck_find(s->check, k->name) == NULL) {
            f.problem = "empty_kind_gone";
        } else if (k->open) {
            precheck_version(s->check, k->name, k->version);
            check_policy(s, k->name);
        }
        if (f.problem != NULL)
            precheck_report_add(&s->check->report, f);
    }
}

/* ---- entities ---- */

static struct troupe_bytes bytes_of(ProtobufCBinaryData data)
{
    return troupe_bytes(data.data, data.len);
}

/* Returns no bytes for a task, whose outcome is not known yet. */
static struct troupe_bytes arguments_of(const Troupe__Rpc__PendingCall *call)
{
    return call->payload.len > 0 || call->task ? bytes_of(call->payload) : troupe_bytes_of("null");
}

enum { NAME_BYTES = INVENTORY_KIND_BYTES + INVENTORY_ID_BYTES };

static const char *name_of(const char *kind, const Troupe__Rpc__ExportedEntity *e,
                           char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, "%s/%.*s", kind, (int)e->id.len, (const char *)e->id.data);
    return name;
}

static void check_pending(struct sampling *s, const char *kind,
                          const Troupe__Rpc__ExportedEntity *e, enum precheck_type type)
{
    char name[NAME_BYTES];
    bool skips_tasks = json_object_get(s->owners, name_of(kind, e, name)) != NULL;
    for (size_t i = 0; i < e->n_pending; i++) {
        const Troupe__Rpc__PendingCall *call = e->pending[i];
        bool is_message = call->to.len > 0;
        if (is_message != (type == PRECHECK_MESSAGE) || (call->task && skips_tasks) ||
            (is_message &&
             json_object_getn(s->foreign, (const char *)call->to.data, call->to.len) != NULL))
            continue;
        precheck_item(s->check, &(struct precheck_item){.type = type,
                                                        .kind = troupe_bytes_of(kind),
                                                        .id = bytes_of(e->id),
                                                        .to = bytes_of(call->to),
                                                        .method = pending_method(call),
                                                        .json = arguments_of(call),
                                                        .is_done = call->task});
    }
}

static bool take_sender(void *data, const char *kind, const Troupe__Rpc__ExportedEntity *e)
{
    char name[NAME_BYTES];
    struct sampling *s = data;
    json_object_set_new(s->senders, name_of(kind, e, name), json_true());
    check_pending(s, kind, e, PRECHECK_MESSAGE);
    return !s->check->has_failed;
}

static bool take_entry(const struct entries_walk *walk, const struct listed_entry *entry)
{
    struct precheck *c = walk->data;
    precheck_item(c, &(struct precheck_item){.type = PRECHECK_ENTRY,
                                             .kind = walk->kind,
                                             .id = walk->id,
                                             .method = troupe_bytes_of(walk->name),
                                             .json = entry->value,
                                             .version = (uint32_t)entry->version,
                                             .is_log = entry->key.data[0] != '"'});
    return !c->has_failed;
}

/* A sample has both ends of each collection: a log's oldest and newest entries. */
static void check_entries(struct sampling *s, const Troupe__Rpc__ExportedEntity *e)
{
    struct precheck *c = s->check;
    json_t *collections = json_loads(e->collections, 0, NULL);
    for (size_t i = 0; s->rc == EXIT_OK && i < json_array_size(collections); i++) {
        struct entries_walk walk = {.client = s->all.client,
                                    .timeout_ms = c->common.timeout_ms,
                                    .kind = troupe_bytes_of(s->all.kind),
                                    .id = bytes_of(e->id),
                                    .limit = c->sample == 0 ? 0 : PRECHECK_ENTRIES,
                                    .data = c,
                                    .take = take_entry};
        bool ok = entries_walk_listed(&walk, json_array_get(collections, i));
        if (ok && walk.limit != 0 && walk.entries_n == walk.limit) {
            c->report.is_sample = walk.reverse = true;
            ok = entries_walk_listed(&walk, json_array_get(collections, i));
        }
        if (!ok && !walk.why.answered)
            s->rc = view_show_error(&walk.why, c->common.json, stdout, stderr);
        else if (!ok) /* the new code may be the fix for an entity that does not start */
            precheck_report_add(&c->report, (struct precheck_finding){.problem = "not_checked",
                                                                      .kind = s->all.kind,
                                                                      .member = walk.name,
                                                                      .details = walk.why.message});
    }
    json_decref(collections);
}

static bool take_entity(void *data, const Troupe__Rpc__ExportedEntity *e)
{
    char name[NAME_BYTES];
    struct sampling *s = data;
    const char *kind = s->all.kind;
    struct troupe_bytes state = e->json[0] != '\0' ? troupe_bytes_of(e->json) : bytes_of(e->state);
    if (!e->deleted && state.len > 0)
        precheck_item(s->check, &(struct precheck_item){.kind = troupe_bytes_of(kind),
                                                        .id = bytes_of(e->id),
                                                        .json = state,
                                                        .version = e->state_version});
    if (!e->deleted && precheck_find(s->check, kind) != NULL)
        check_entries(s, e);
    check_pending(s, kind, e, PRECHECK_REMINDER);
    if (json_object_get(s->senders, name_of(kind, e, name)) == NULL)
        check_pending(s, kind, e, PRECHECK_MESSAGE);
    return !s->check->has_failed && s->rc == EXIT_OK;
}

/* Moves the entities to check to the front of the page, and returns their number. Those are the
 * first `sample` entities of a kind, and as many again that have plans. */
static size_t choose(Troupe__Rpc__List *page, uint64_t sample, uint64_t chosen_n)
{
    size_t n = 0;
    for (size_t i = 0; i < page->n_entities; i++) {
        Troupe__Rpc__ListedEntity *e = page->entities[i];
        if (sample != 0 && chosen_n + n >= (e->has_plans ? 2 * sample : sample))
            continue;
        page->entities[i] = page->entities[n];
        page->entities[n++] = e;
    }
    return n;
}

static int sample_kind(struct sampling *s, const char *kind)
{
    struct precheck *c = s->check;
    uint64_t sample = c->sample, listed_n = 0, chosen_n = 0;
    int rc = EXIT_OK;
    s->all = (struct inventory){
        .client = s->all.client, .common = &c->common, .kind = kind, .pending = s->all.pending};
    while (rc == EXIT_OK && !s->all.ended && !c->has_failed &&
           (sample == 0 || (chosen_n < 2 * sample && listed_n < LISTED_PER_SAMPLE * sample))) {
        Troupe__Rpc__List *page = inventory_next(&s->all, &rc);
        if (page == NULL)
            break;
        size_t n = choose(page, sample, chosen_n);
        listed_n += page->n_entities;
        chosen_n += n;
        rc = export_fetch(&s->all, page->entities, n, s, take_entity);
        rc = rc != EXIT_OK ? rc : s->rc;
        troupe__rpc__list__free_unpacked(page, NULL);
    }
    c->report.is_sample |= !c->has_failed && (!s->all.ended || chosen_n < listed_n);
    return rc;
}

static int check_tasks(struct sampling *s, struct connection *connection)
{
    json_t *replaced = json_object();
    for (size_t i = 0; i < s->view.status->n_programs; i++) {
        const Troupe__Rpc__WorkerProgram *p = s->view.status->programs[i];
        if (shares_a_kind(s->check, p))
            json_object_set_new(replaced, p->name, json_true());
    }
    int rc = precheck_tasks(s->check, connection, replaced, s->owners);
    json_decref(replaced);
    return rc;
}

static int sample_all(struct sampling *s, struct connection *connection)
{
    struct precheck *c = s->check;
    struct view why;
    bool more = false;
    if (c->fresh && !fresh_save(s->all.client, c->common.timeout_ms, &why))
        return view_show_error(&why, c->common.json, stdout, stderr);
    compare_kinds(s);
    precheck_indexes(c, s->all.client);
    int rc = s->rc != EXIT_OK ? s->rc : check_tasks(s, connection);
    if (rc == EXIT_OK)
        rc = pending_fetch_senders(&s->all, &more, s, take_sender);
    if (rc == EXIT_OK)
        rc = precheck_maps(c, s->all.client, s->view.kinds);
    for (size_t i = 0; rc == EXIT_OK && i < s->view.kinds->n_kinds; i++)
        if (json_object_get(s->foreign, s->view.kinds->kinds[i]->name) == NULL)
            rc = sample_kind(s, s->view.kinds->kinds[i]->name);
    if (more)
        precheck_report_add(
            &c->report,
            (struct precheck_finding){
                .problem = "not_checked",
                .details = "some messages, because more than 1,000 entities have pending ones"});
    return rc;
}

/* Starts the commands of --worker, or else those of the local node. Returns the exit code. */
static int start_workers(struct connection *connection, struct precheck *c)
{
    struct local_node node;
    if (c->commands.n + c->task_commands.n > 0) {
        precheck_start(c, NULL, NULL);
        precheck_start_tasks(c, NULL, NULL);
        return EXIT_OK;
    }
    const char *why = local_node_open(&node, connection, &c->commands, &c->task_commands);
    if (why == NULL && !c->common.json)
        fprintf(stderr, "Checking the code in %s\n", node.directory);
    if (why == NULL) {
        precheck_start(c, node.directory, node.environment);
        precheck_start_tasks(c, node.directory, node.environment);
    }
    int rc = why == NULL ? EXIT_OK
                         : usage_error(PRECHECK_COMMAND,
                                       "%s; name the new code with --worker COMMAND", why);
    local_node_close(&node);
    return rc;
}

int precheck_cluster(struct connection *connection, void *check)
{
    struct precheck *c = check;
    struct sampling s = {
        .check = c,
        .all = {.client = connection->client, .common = &c->common, .pending = true},
        .foreign = json_object(),
        .senders = json_object(),
        .owners = json_object()};
    int rc;
    view_ask(connection->client, VIEW_STATUS | VIEW_KINDS, c->common.timeout_ms, &s.view);
    if (s.view.status == NULL || s.view.kinds == NULL) {
        rc = view_show_error(&s.view, c->common.json, stdout, stderr);
    } else {
        rc = start_workers(connection, c);
        if (rc == EXIT_OK && !c->has_failed)
            rc = sample_all(&s, connection);
    }
    view_close(&s.view);
    json_decref(s.foreign);
    json_decref(s.senders);
    json_decref(s.owners);
    return rc;
}
