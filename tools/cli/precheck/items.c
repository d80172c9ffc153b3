/* Presents stored items to the new code, and reports its answers. */
#include <string.h>

#include "proto/layout/layout.h"
#include "tools/cli/data/inventory.h"
#include "tools/cli/precheck/precheck.h"

static const struct {
    const char *name, *gone, *invalid;
} types[] = {
    [PRECHECK_STATE] = {"state", "kind_gone", "state_invalid"},
    [PRECHECK_REMINDER] = {"reminder", "reminder_gone", "reminder_invalid"},
    [PRECHECK_MESSAGE] = {"message", "message_gone", "message_invalid"},
    [PRECHECK_ENTRY] = {"entry", "collection_gone", "entry_invalid"},
    [PRECHECK_OUTCOME] = {"outcome", "reminder_gone", "outcome_invalid"},
};

void precheck_fail(struct precheck *c, const struct precheck_worker *w, const char *entity)
{
    c->has_failed = true;
    precheck_report_add(
        &c->report,
        (struct precheck_finding){.problem = "worker_failed", .details = w->why, .entity = entity});
}

void precheck_start(struct precheck *c, const char *directory, char *const *environment)
{
    while (c->workers_n < c->commands.n && !c->has_failed) {
        struct precheck_worker *w = &c->workers[c->workers_n];
        *w = (struct precheck_worker){.command = c->commands.all[c->workers_n],
                                      .directory = directory,
                                      .environment = environment,
                                      .timeout_ms = c->common.timeout_ms};
        c->workers_n++;
        if (!precheck_worker_start(w))
            precheck_fail(c, w, NULL);
    }
}

struct precheck_worker *precheck_find(struct precheck *c, const char *kind)
{
    for (size_t i = 0; i < c->workers_n; i++)
        if (precheck_worker_kind(&c->workers[i], kind) != NULL)
            return &c->workers[i];
    return NULL;
}

static uint32_t version_of(const struct precheck_worker *w, const char *kind)
{
    double version =
        json_number_value(json_object_get(precheck_worker_kind(w, kind), "state_version"));
    return version > 0 && version <= UINT32_MAX ? (uint32_t)version : 0;
}

void precheck_version(struct precheck *c, const char *kind, uint32_t deployed)
{
    char details[64];
    const struct precheck_worker *w = precheck_find(c, kind);
    uint32_t version = w == NULL ? deployed : version_of(w, kind);
    if (version == deployed)
        return;
    snprintf(details, sizeof details, "it changes from %u to %u", deployed, version);
    precheck_report_add(&c->report,
                        (struct precheck_finding){.problem = version > deployed ? "version_raised"
                                                                                : "version_lowered",
                                                  .kind = kind,
                                                  .details = details});
}

static const char *chars(struct troupe_bytes text)
{
    return text.len == 0 ? "" : (const char *)text.data;
}

static const char *text_at(const json_t *array, size_t i)
{
    const char *text = json_string_value(json_array_get(array, i));
    return text != NULL ? text : "";
}

/* Adds a finding, unless it is about stored data that the kind lists as `removed`. */
static void report(struct precheck *c, struct precheck_finding f)
{
    const struct precheck_worker *w = precheck_find(c, f.kind);
    const json_t *layout =
        w == NULL ? NULL : json_object_get(precheck_worker_kind(w, f.kind), "layout");
    bool is_gone =
        strstr(f.problem, "field_gone") != NULL || strcmp(f.problem, "collection_gone") == 0;
    if (!is_gone || !layout_lists(json_object_get(layout, "removed"), f.member))
        precheck_report_add(&c->report, f);
}

/* Reports the findings in a result, or `f` itself if the call has failed. */
static void report_result(struct precheck *c, const json_t *result, struct precheck_finding f)
{
    const json_t *findings = json_array_get(result, 1);
    if (!json_is_array(findings)) {
        f.details = text_at(result, json_array_size(result) - 1);
        precheck_report_add(&c->report, f);
    }
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *found = json_array_get(findings, i);
        f.problem = text_at(found, 0);
        f.member = text_at(found, 1);
        f.details = text_at(found, 2);
        report(c, f);
    }
}

/* Returns whether the kind has a collection with this name and type. */
static bool declares(const json_t *kind, const char *name, bool is_log)
{
    const json_t *all = json_object_get(kind, "collections");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *has = "", *type = "";
        if (json_unpack(json_array_get(all, i), "{s:s, s:s}", "name", &has, "type", &type) == 0 &&
            strcmp(has, name) == 0)
            return (strcmp(type, "log") == 0) == is_log;
    }
    return false;
}

void precheck_item(struct precheck *c, const struct precheck_item *item)
{
    char kind[INVENTORY_KIND_BYTES], id[INVENTORY_ID_BYTES], method[INVENTORY_ID_BYTES];
    char entity[sizeof kind + sizeof id];
    struct troupe_bytes to = item->type == PRECHECK_MESSAGE ? item->to : item->kind;
    if (c->has_failed)
        return;
    snprintf(kind, sizeof kind, "%.*s", (int)to.len, chars(to));
    snprintf(id, sizeof id, "%.*s", (int)item->id.len, chars(item->id));
    snprintf(method, sizeof method, "%.*s", (int)item->method.len, chars(item->method));
    snprintf(entity, sizeof entity, "%.*s/%s", (int)item->kind.len, chars(item->kind), id);
    c->report.states_n += item->type == PRECHECK_STATE;
    c->report.entries_n += item->type == PRECHECK_ENTRY;
    c->report.reminders_n += item->type == PRECHECK_REMINDER && !item->is_done;
    c->report.messages_n += item->type == PRECHECK_MESSAGE;

    struct precheck_finding f = {.problem = types[item->type].gone,
                                 .kind = kind,
                                 .member = method,
                                 .entity = entity,
                                 .is_entry = item->type == PRECHECK_ENTRY};
    struct precheck_worker *w = precheck_find(c, kind);
    if (w == NULL || (item->type == PRECHECK_ENTRY &&
                      !declares(precheck_worker_kind(w, kind), method, item->is_log))) {
        report(c, f);
    } else if (item->version > version_of(w, kind)) {
        precheck_version(c, kind, item->version);
    } else if (!json_is_true(json_object_get(precheck_worker_kind(w, kind), "check"))) {
        precheck_report_add(&c->report,
                            (struct precheck_finding){.problem = "unsupported", .kind = kind});
    } else if (item->type == PRECHECK_ENTRY && item->json.len == 0) {
        f.problem = "not_checked";
        f.details = "entries that are not JSON";
        precheck_report_add(&c->report, f);
    } else {
        json_t *result =
            precheck_worker_ask(w, kind, id,
                                json_pack("{s:s, s:s, s:s%, s:I}", "item", types[item->type].name,
                                          "name", method, "json", chars(item->json), item->json.len,
                                          "version", (json_int_t)item->version));
        f.problem = types[item->type].invalid;
        if (result == NULL)
            precheck_fail(c, w, entity);
        else
            report_result(c, result, f);
        if (json_is_string(json_array_get(result, 4)))
            precheck_index_rows(c, text_at(result, 4), f);
        json_decref(result);
    }
}
