/* troupe reminders KIND/ID: what an entity will be reminded of; troupe outbox: which messages of
 * troupe_send are not executed yet. Both try again, or drop, what is parked. The store tells which
 * entities have any, and each of them what exactly. */
#include <string.h>

#include "proto/pack.h"
#include "tools/cli/cluster/plan_pages.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/entity/plans_layout.h"

enum { DEFAULT_TIMEOUT_MS = 5000, MESSAGE_ID_BYTES_MAX = 16 };

static const char epilogue[] =
    "Exit codes: 0 success; 1 error reply, or nothing to retry or drop; 2 usage error; 3 no\n"
    "reply.";

struct order {
    struct common common;
    char *entity;        /* NULL: all that have any */
    const char *message; /* the id of the only message to change; NULL: all */
    bool reminders, retry, drop;
    uint32_t changed, entities;
};

/* ---- one entity ---- */

/* Returns the plans, which the caller frees; NULL: everything has been said, and *rc is the exit
 * code. */
static Troupe__Rpc__Plans *ask_entity(struct order *o, struct connection *connection,
                                      struct troupe_bytes kind, struct troupe_bytes id, int *rc)
{
    Troupe__Rpc__PlansRequest request = TROUPE__RPC__PLANS_REQUEST__INIT;
    request.reminders = o->reminders;
    request.messages = !o->reminders;
    request.retry = o->retry;
    request.drop = o->drop;
    request.message = pack_text(o->message == NULL ? "" : o->message);
    request.quiet = o->entity == NULL;
    struct plan_pages pages = {connection, kind, id, !o->common.json, NULL};
    Troupe__Rpc__Plans *plans = plan_pages_fetch(&pages, &request);
    const struct troupe_call_result *r = pages.result;
    *rc = r == NULL ? EXIT_USAGE : (int)output_exit_code(r);
    if (r == NULL)
        return NULL;
    if (r->status != TROUPE_OK)
        output_result(r, o->common.json);
    else if (plans == NULL)
        *rc = view_refuse(TROUPE_INTERNAL, "cannot decode the reply", o->common.json);
    return plans;
}

static json_t *plans_json(const Troupe__Rpc__Plans *plans)
{
    static const char *const paging[] = {"next", "keys_done", "reminders_total", "messages_total",
                                         "tasks_total"};
    json_t *json = view_json(&plans->base);
    for (size_t i = 0; i < sizeof paging / sizeof paging[0]; i++)
        json_object_del(json, paging[i]);
    return json;
}

static int show_entity(struct order *o, struct connection *connection)
{
    struct troupe_bytes kind, id;
    int rc;
    if (!parse_entity(connection->command, o->entity, &kind, &id))
        return EXIT_USAGE;
    Troupe__Rpc__Plans *plans = ask_entity(o, connection, kind, id, &rc);
    if (plans == NULL)
        return rc;
    if (o->message != NULL && plans->changed == 0) {
        troupe__rpc__plans__free_unpacked(plans, NULL);
        return view_refuse(TROUPE_NOT_FOUND,
                           "the outbox has no failed or parked message with this ID",
                           o->common.json);
    }
    if (o->common.json)
        view_print_json(stdout, plans_json(plans));
    else if (o->reminders)
        plans_show_reminders(plans, wall_ms(), stdout);
    else
        plans_show_messages(plans, wall_ms(), stdout);
    bool idle = (o->retry || o->drop) && plans->changed == 0;
    if (idle && !o->common.json)
        fprintf(stderr, "%s has no %s items\n", o->entity, o->retry ? "failed" : "parked");
    troupe__rpc__plans__free_unpacked(plans, NULL);
    return idle ? EXIT_ANSWERED : EXIT_OK;
}

/* ---- all entities ---- */

static Troupe__Rpc__Planned *list(const struct order *o, struct connection *connection,
                                  const Troupe__Rpc__PlannedEntity *after, int *rc)
{
    struct view view;
    Troupe__Rpc__PlannedRequest request = TROUPE__RPC__PLANNED_REQUEST__INIT;
    request.parked = o->retry || o->drop;
    if (after != NULL) {
        request.after_kind = after->kind;
        request.after_id = after->id;
    }
    ProtobufCMessage *message =
        view_call(connection->client, "planned", &request.base, &troupe__rpc__planned__descriptor,
                  o->common.timeout_ms, &view);
    if (message == NULL)
        *rc = view_show_error(&view, o->common.json, stdout, stderr);
    return (Troupe__Rpc__Planned *)(void *)message;
}

/* Tries again, or drops, what is parked of each. */
static int order_page(struct order *o, struct connection *connection,
                      const Troupe__Rpc__Planned *planned)
{
    int rc = EXIT_OK, worst = EXIT_OK;
    for (size_t i = 0; i < planned->n_entities; i++) {
        const Troupe__Rpc__PlannedEntity *e = planned->entities[i];
        Troupe__Rpc__Plans *plans = ask_entity(o, connection, troupe_bytes_of(e->kind),
                                               troupe_bytes(e->id.data, e->id.len), &rc);
        worst = rc > worst ? rc : worst;
        if (plans == NULL)
            continue;
        o->changed += plans->changed;
        o->entities += plans->changed > 0;
        troupe__rpc__plans__free_unpacked(plans, NULL);
    }
    return worst;
}

static int order_all(struct order *o, struct connection *connection)
{
    int worst = EXIT_OK;
    bool more = true;
    Troupe__Rpc__Planned *page = list(o, connection, NULL, &worst);
    if (page == NULL)
        return worst;
    while (page != NULL) {
        int rc = order_page(o, connection, page);
        more = page->more && page->n_entities > 0;
        const Troupe__Rpc__PlannedEntity *last = more ? page->entities[page->n_entities - 1] : NULL;
        Troupe__Rpc__Planned *next = more ? list(o, connection, last, &rc) : NULL;
        worst = rc > worst ? rc : worst;
        troupe__rpc__planned__free_unpacked(page, NULL);
        page = next;
    }
    char messages[OUTPUT_NUMBER_BYTES], entities[OUTPUT_NUMBER_BYTES];
    if (o->common.json)
        view_print_json(stdout, json_pack("{s:i, s:i, s:b}", "changed", (int)o->changed, "entities",
                                          (int)o->entities, "more", more));
    else
        printf("%s message%s of %s entit%s %s%s\n", output_number(o->changed, messages),
               output_s(o->changed), output_number(o->entities, entities),
               o->entities == 1 ? "y" : "ies", o->retry ? "sent again" : "dropped",
               more ? "; more remain, so run the command again" : "");
    return worst == EXIT_OK && o->changed == 0 ? EXIT_ANSWERED : worst;
}

static int show_all(struct order *o, struct connection *connection)
{
    int rc = EXIT_OK;
    Troupe__Rpc__Planned *planned = list(o, connection, NULL, &rc);
    if (planned == NULL)
        return rc;
    if (o->common.json)
        view_print_json(stdout, view_json(&planned->base));
    else
        plans_show_entities(planned, wall_ms(), stdout);
    troupe__rpc__planned__free_unpacked(planned, NULL);
    return rc;
}

/* ---- the commands ---- */

static int show(struct connection *connection, void *data)
{
    struct order *o = data;
    if (o->entity != NULL)
        return show_entity(o, connection);
    return o->retry || o->drop ? order_all(o, connection) : show_all(o, connection);
}

static int run(struct order *o, const char *command, const char *arguments_text, const char *about,
               int arguments_min, int argc, char **argv)
{
    char *arguments[1];
    int n;
    const struct option one =
        TEXT_OPTION("message", &o->message, "ID", "retry or discard only this message");
    const struct option options[] = {
        FLAG_OPTION("retry", &o->retry, "retry failed items now, including parked ones"),
        FLAG_OPTION("drop", &o->drop, "discard parked items"),
        o->reminders ? (struct option){0} : one,
        {0},
    };
    const struct usage usage =
        USAGE(command, arguments_text, arguments_min, 1, &o->common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (o->retry && o->drop)
        return usage_error(command, "use --retry or --drop, not both");
    if (o->message != NULL && (n == 0 || (!o->retry && !o->drop)))
        return usage_error(command, "--message needs KIND/ID, and --retry or --drop");
    if (o->message != NULL && (o->message[0] == '\0' || strlen(o->message) > MESSAGE_ID_BYTES_MAX))
        return usage_error(command, "--message needs an ID that `troupe outbox KIND/ID` lists");
    o->entity = n == 1 ? arguments[0] : NULL;
    return command_connect(&usage, show, o);
}

int command_reminders(int argc, char **argv)
{
    struct order o = {.common.timeout_ms = DEFAULT_TIMEOUT_MS, .reminders = true};
    return run(
        &o, "reminders", "[OPTION]... KIND/ID",
        "Lists the reminders of an entity. After 16 failures, a reminder is parked: it is no\n"
        "longer retried automatically. Fix the cause, then use --retry. A repeating reminder\n"
        "continues with its next occurrence instead.\n"
        "\n"
        "The table shows up to 2,000 reminders. --json, --retry and --drop cover all.\n"
        "\n"
        "Examples:\n"
        "  troupe reminders table/7\n"
        "  troupe reminders table/7 --retry",
        1, argc, argv);
}

int command_outbox(int argc, char **argv)
{
    struct order o = {.common.timeout_ms = DEFAULT_TIMEOUT_MS};
    return run(
        &o, "outbox", "[OPTION]... [KIND/ID]",
        "Lists the durable messages that an entity has sent and that are pending or parked.\n"
        "A parked message is no longer retried automatically: it failed 16 times, its method\n"
        "is gone, or it was rejected and the sender did not handle that. For a single entity,\n"
        "--drop also discards messages to a kind or method that its node does not have.\n"
        "The table shows up to 2,000 messages. --json, --retry and --drop cover all.\n"
        "\n"
        "Without KIND/ID, lists up to 1,000 entities with pending messages or parked items.\n"
        "This list can be 30 seconds old. --retry and --drop then apply to all entities with\n"
        "parked items.\n"
        "\n"
        "Examples:\n"
        "  troupe outbox\n"
        "  troupe outbox table/7 --retry",
        0, argc, argv);
}
