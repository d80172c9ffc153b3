/* See report.h. */
#include "tools/cli/precheck/report.h"

#include <string.h>

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/output.h"

enum { FINDINGS_MAX = 1000, EXAMPLES_MAX = 3, SUBJECT_BYTES = 256, TEXT_BYTES = 2048 };

/* A delivered message stays in the saved outbox until its sender's next save. */
#define TRY_FRESH "If they were just delivered, check the cluster with --fresh."

static const struct problem {
    const char *name;
    bool is_error;
    const char *text, *advice;
} problems[] = {
    {"field_gone", true, "the field has data, but the new code does not declare it",
     "If you renamed it, declare that with `renamed`, or convert it in `upgrade`."},
    {"empty_field_gone", false,
     "the field is gone; it is zero, false or empty in the checked states", ""},
    {"field_shadowed", true, "both names of the renamed field have data; the old name wins",
     "Increase `version` and merge the two values under the old name in `upgrade`."},
    {"empty_field_shadowed", false,
     "the new name is also stored, as zero, false or empty; the old name wins", ""},
    {"state_invalid", true, "the state no longer loads",
     "Accept the stored value, or increase `version` and convert it in `upgrade`."},
    {"type_changed", true, "the stored value has a different type",
     "Convert it in `upgrade`, or allow it in `stateSchema`."},
    {"collection_gone", true,
     "the collection has entries, but the new code does not declare it with the same type",
     "Restore its name and type. To leave the entries unused, list it in `removed`."},
    {"map_has_in", true, "the kind cannot gain a collection or an index while its map has `in`",
     "Take all its entities with `troupe take`, then use a map without `in`."},
    {"field_mapped", true,
     "the kind's map reads the field, but the new code does not declare it in that form",
     "Use a map that reads both forms or omits the field, or run `troupe map drop KIND`. "
     "Otherwise Troupe holds the rows until the map fits."},
    {"entry_invalid", true, "an entry no longer loads",
     "Accept the stored value, or increase `version` and convert it in `upgradeEntry` (Python: "
     "`upgrade_entry`)."},
    {"reminder_gone", true, "the method of a pending reminder or task is gone",
     "Keep the method until these reminders and tasks have ended or are cancelled."},
    {"reminder_invalid", true, "the method rejects the arguments of a pending reminder",
     "Keep the old parameters, and give new ones a default."},
    {"task_gone", true, "a task is pending, but the new code does not declare it",
     "If you renamed it, set its `name` to the old one. Otherwise wait until these tasks have "
     "ended, or cancel them; see `troupe tasks`."},
    {"task_invalid", true, "the task rejects the input or checkpoint of a pending one",
     "Keep the old parameters, and give new ones a default."},
    {"outcome_invalid", true, "the `done` method of a pending task cannot take its outcome",
     "Keep the method's parameter and the result's type until these tasks have ended."},
    {"message_gone", true, "the method of a pending message is gone",
     "Keep the method until these messages are delivered; see `troupe outbox`. " TRY_FRESH},
    {"message_invalid", true, "the method rejects the arguments of a pending message",
     "Keep the old parameters for these messages, and give new ones a default. " TRY_FRESH},
    {"index_invalid", true,
     "the index fails for a stored state, so its lists would lack that entity",
     "Make its getters accept this state, and keep its rows within the limits."},
    {"index_replaced", false,
     "the index has another `by` or `order`, or both other rows and another rule, so its queries "
     "wait until it is rebuilt",
     "To avoid that, add it under a new name, and remove the old index later."},
    {"index_paused", false,
     "the index gets another rule, so its queries wait until its rows are checked",
     "For a large kind, add the index under a new name instead, and remove the old one later."},
    {"index_refreshed", false,
     "the index has other `fields`, `where` or `version`, so queries return old and new rows "
     "until all are refreshed",
     "If you renamed a name in `fields`, clients receive the new name, even with `renamed`. To "
     "keep the old one, list a getter with that name."},
    {"index_gone", false, "the index is gone", "Run `troupe indexes drop` after the deploy."},
    {"policy_gone", true, "the kind would lose its policy and deny its clients",
     "Restore the policy. To remove it on purpose, pass --ignore KIND.access, deploy, and run "
     "`troupe kinds forget '$access.KIND'`."},
    {"kind_gone", true, "the kind has data, but the new code does not declare it",
     "If you renamed the class, set `kind` to the old name. If you removed it on purpose, or "
     "another program serves it, pass --ignore KIND."},
    {"empty_kind_gone", false, "the kind is gone; it has no saved states",
     "Run `troupe kinds forget` after the deploy."},
    {"version_lowered", true, "the state version is too low", "Restore the higher version."},
    {"version_raised", false, "the state version increases, which prevents a rollback", ""},
    {"worker_failed", true, "the new code failed", ""},
    {"unsupported", true, "the worker does not support checks", "Update its Troupe SDK."},
    {"not_checked", false, "not checked", ""},
    {NULL, true, "the worker reported a problem", ""}, /* from a newer SDK */
};

static const struct problem *find_problem(const char *name)
{
    const struct problem *p = problems;
    while (p->name != NULL && strcmp(p->name, name) != 0)
        p++;
    return p;
}

/* `renamed` applies only to the fields of the entity itself. */
static const char *advice_for(const struct problem *p, const struct precheck_finding *f)
{
    if (strcmp(f->problem, "field_gone") != 0)
        return p->advice;
    if (f->is_entry)
        return "If you renamed it, increase `version` and convert the entries in `upgradeEntry` "
               "(Python: `upgrade_entry`).";
    return f->member != NULL && strchr(f->member, '.') != NULL
               ? "If you renamed it, increase `version` and convert it in `upgrade`."
               : p->advice;
}

static bool is_ignored(const struct precheck_report *r, const char *subject)
{
    for (size_t i = 0; i < r->ignored.n; i++) {
        size_t len = strlen(r->ignored.all[i]);
        if (len > 0 && strncmp(subject, r->ignored.all[i], len) == 0 &&
            (subject[len] == '\0' || subject[len] == '.'))
            return true;
    }
    return false;
}

static const char *text_at(const json_t *finding, const char *key)
{
    const char *text = json_string_value(json_object_get(finding, key));
    return text != NULL ? text : "";
}

static void join(char *text, size_t size, const char *first, const char *between,
                 const char *second)
{
    bool has_second = second != NULL && second[0] != '\0';
    if (snprintf(text, size, "%s%s%s", first != NULL ? first : "", has_second ? between : "",
                 has_second ? second : "") >= (int)size)
        memcpy(text + size - 4, "...", 4);
}

/* Counts an entity once: its findings arrive one after the other. */
static void count_entity(json_t *finding, const char *entity)
{
    json_t *count = json_object_get(finding, "entities"),
           *examples = json_object_get(finding, "examples");
    if (strcmp(text_at(finding, "last"), entity) == 0)
        return;
    json_object_set_new(finding, "last", view_text_json(entity));
    json_integer_set(count, json_integer_value(count) + 1);
    if (json_array_size(examples) < EXAMPLES_MAX)
        json_array_append_new(examples, view_text_json(entity));
}

void precheck_report_add(struct precheck_report *r, struct precheck_finding f)
{
    char subject[SUBJECT_BYTES], key[2 * SUBJECT_BYTES], text[TEXT_BYTES];
    const struct problem *p = find_problem(f.problem);
    join(subject, sizeof subject, f.kind, ".", f.member);
    if (is_ignored(r, subject))
        return;
    r->has_errors |= p->is_error;
    if (r->findings == NULL)
        r->findings = json_object();
    join(key, sizeof key, f.problem, " ", subject);
    if (json_object_get(r->findings, key) == NULL) {
        r->is_truncated |= json_object_size(r->findings) == FINDINGS_MAX;
        if (r->is_truncated)
            return;
        join(text, sizeof text, p->text, ": ", f.details);
        json_object_set_new_nocheck(r->findings, key,
                                    json_pack("{s:s, s:s, s:o, s:o, s:s, s:i, s:[]}", "level",
                                              p->is_error ? "error" : "note", "problem", f.problem,
                                              "subject", view_text_json(subject), "text",
                                              view_text_json(text), "advice", advice_for(p, &f),
                                              "entities", 0, "examples"));
    }
    if (f.entity != NULL)
        count_entity(json_object_get(r->findings, key), f.entity);
}

/* Appends the findings of a level. A finding about data replaces its "empty_" counterpart. */
static void collect(const struct precheck_report *r, const char *level, json_t *list)
{
    const char *key;
    json_t *finding;
    json_object_foreach(r->findings, key, finding)
    {
        bool is_replaced =
            strncmp(key, "empty_", 6) == 0 && json_object_get(r->findings, key + 6) != NULL;
        json_object_del(finding, "last");
        if (!is_replaced && strcmp(text_at(finding, "level"), level) == 0)
            json_array_append(list, finding);
    }
}

static void print_finding(const json_t *finding)
{
    char number[OUTPUT_NUMBER_BYTES];
    const json_t *examples = json_object_get(finding, "examples");
    const char *subject = text_at(finding, "subject"), *advice = text_at(finding, "advice");
    uint64_t n = (uint64_t)json_integer_value(json_object_get(finding, "entities"));
    printf("%s: %s%s%s\n", text_at(finding, "level"), subject, subject[0] == '\0' ? "" : ": ",
           text_at(finding, "text"));
    if (n > 0) {
        printf("  %s %s:", output_number(n, number), n == 1 ? "entity" : "entities");
        for (size_t i = 0; i < json_array_size(examples); i++)
            printf("%s %s", i == 0 ? "" : ",", json_string_value(json_array_get(examples, i)));
        puts(n > EXAMPLES_MAX ? ", ..." : "");
    }
    if (advice[0] != '\0')
        printf("  %s\n", advice);
}

static void print_summary(const struct precheck_report *r, size_t errors_n)
{
    char numbers[3][OUTPUT_NUMBER_BYTES];
    if (r->is_truncated)
        printf("Only the first %d findings are listed.\n", FINDINGS_MAX);
    printf("Checked %s state%s, ", output_number(r->states_n, numbers[0]), output_s(r->states_n));
    if (r->entries_n > 0)
        printf("%s %s, ", output_number(r->entries_n, numbers[0]),
               r->entries_n == 1 ? "entry" : "entries");
    if (r->tasks_n > 0)
        printf("%s task%s, ", output_number(r->tasks_n, numbers[0]), output_s(r->tasks_n));
    printf("%s reminder%s and %s message%s: %zu error%s.\n",
           output_number(r->reminders_n, numbers[1]), output_s(r->reminders_n),
           output_number(r->messages_n, numbers[2]), output_s(r->messages_n), errors_n,
           output_s(errors_n));
    if (r->is_sample)
        puts("This was a sample; --sample 0 checks all entities.");
}

int precheck_report_print(const struct precheck_report *r, bool json)
{
    json_t *list = json_array();
    collect(r, "error", list);
    size_t errors_n = json_array_size(list);
    collect(r, "note", list);
    if (json) {
        view_print_json(stdout,
                        json_pack("{s:b, s:I, s:I, s:I, s:I, s:I, s:b, s:b, s:O}", "ok",
                                  !r->has_errors, "states", (json_int_t)r->states_n, "entries",
                                  (json_int_t)r->entries_n, "reminders", (json_int_t)r->reminders_n,
                                  "messages", (json_int_t)r->messages_n, "tasks",
                                  (json_int_t)r->tasks_n, "sampled", r->is_sample, "truncated",
                                  r->is_truncated, "findings", list));
    } else {
        for (size_t i = 0; i < json_array_size(list); i++)
            print_finding(json_array_get(list, i));
        print_summary(r, errors_n);
    }
    json_decref(list);
    return r->has_errors ? EXIT_ANSWERED : EXIT_OK;
}

void precheck_report_close(struct precheck_report *r)
{
    json_decref(r->findings);
    r->findings = NULL;
}
