/* Gathers the findings of a check, and prints them. Memory does not grow with the number of rows:
 * of each group the first finding is kept, and only the file of --errors has all. */
#include <string.h>

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/output.h"
#include "tools/map/check/check.h"

enum { GROUPS_MAX = 200, GROUPS_SHOWN = 8, LABEL_WIDTH = 25, TEXT_BYTES = 600, SAMPLE_BYTES = 160 };

static const struct {
    const char *name, *label;
} TOPICS[TOPICS_N] = {
    [TOPIC_UNREAD] = {"unread", "cannot be read"},
    [TOPIC_KIND] = {"refused_by_kind", "rejected by the kind"},
    [TOPIC_TABLE] = {"refused_by_table", "rejected by a table"},
    [TOPIC_DIFFERENT] = {"different", "come back different"},
    [TOPIC_OVERWRITTEN] = {"overwritten", "saved states overwrite"},
    [TOPIC_UNWATCHED] = {"not_in_rows", "missing in `rows`"},
    [TOPIC_SLOW] = {"slow", "too slow"},
    [TOPIC_SHARED] = {"two_maps", "written by two maps"},
    [TOPIC_STALE] = {"stale", "outdated conversion"},
    [TOPIC_RIGHTS] = {"rights", "the nodes need"},
    [TOPIC_COLUMNS] = {"columns", "columns without a field"},
    [TOPIC_FIELDS] = {"fields", "fields without a column"},
    [TOPIC_FOREIGN] = {"filled", "tables that have rows"},
    [TOPIC_CONSTRAINTS] = {"constraints", "the kind must enforce"},
    [TOPIC_SLOW_LATER] = {"slow_later", "slow as tables grow"},
    [TOPIC_TRIGGERS] = {"triggers", "triggers and cascades"},
    [TOPIC_OWN_RIGHTS] = {"own_rights", "`map use` needs"},
    [TOPIC_BUSY] = {"busy", "not tested"},
    [TOPIC_SEQUENCE] = {"sequences", "numbers used up"},
};

/* Returns a message without its numbers and what it quotes, which differ from row to row. */
static const char *group_of(struct check *c, const char *text)
{
    char *group = catalog_alloc(&c->page, strlen(text) + 1, 1), *to = group;
    for (bool quoted = false; *text != '\0'; text++) {
        quoted ^= *text == '"';
        if (!quoted && (*text < '0' || *text > '9'))
            *to++ = *text;
    }
    return group;
}

static json_t *json_of(struct finding f)
{
    return json_pack("{s:s, s:o*, s:o*, s:o}", "what", TOPICS[f.topic].name, "id",
                     f.id != NULL ? view_text_json(f.id) : NULL, "table",
                     f.table != NULL ? view_text_json(f.table) : NULL, "why",
                     view_text_json(f.text));
}

const char *check__topic_name(enum topic topic)
{
    return TOPICS[topic].name;
}

void check__note(struct check *c, struct finding f)
{
    if (c->diff != NULL) {
        c->diff(c, &f);
        return;
    }
    if (c->errors != NULL && f.id != NULL)
        view_print_json(c->errors, json_of(f));
    if (c->findings[f.topic] == NULL)
        c->findings[f.topic] = db__must(json_object());
    json_t *all = c->findings[f.topic];
    const char *group = f.group != NULL ? f.group : f.id != NULL ? group_of(c, f.text) : f.text;
    json_t *first = json_object_get(all, group);
    c->counts[f.topic]++;
    if (first == NULL && json_object_size(all) == GROUPS_MAX)
        return;
    if (first == NULL)
        json_object_set_new_nocheck(all, group, first = db__must(json_of(f)));
    json_int_t count = json_integer_value(json_object_get(first, "count"));
    json_object_set_new(first, "count", json_integer(count + 1));
}

bool check__note_lines(struct check *c, enum topic topic, const char *lines)
{
    for (const char *at = lines; at != NULL && *at != '\0';) {
        at += strspn(at, "\n ");
        int len = (int)strcspn(at, "\n");
        check__note(c, (struct finding){.topic = topic, .text = TEXT("%.*s", len, at)});
        at += len;
    }
    return lines != NULL;
}

static const char *member(struct check *c, const json_t *finding, const char *name)
{
    const char *text = json_string_value(json_object_get(finding, name));
    return text == NULL ? NULL : catalog_harmless(&c->arena, text, TEXT_BYTES);
}

static const char *line_of(struct check *c, const json_t *finding, uint64_t n)
{
    char number[OUTPUT_NUMBER_BYTES];
    const char *id = member(c, finding, "id"), *table = member(c, finding, "table");
    const char *why = member(c, finding, "why");
    if (id == NULL)
        return why;
    return TEXT("%s%s, %s %s/%s: %s", output_number(n, number),
                table != NULL ? TEXT(" row%s of %s", output_s(n), table) : "",
                table != NULL ? (n == 1 ? "in" : "first in") : (n == 1 ? "which is" : "first"),
                c->map.kind, id, why);
}

void check__print_topic(struct check *c, enum topic topic)
{
    char number[OUTPUT_NUMBER_BYTES];
    const char *label = TOPICS[topic].label, *group;
    uint64_t left = c->counts[topic], shown = 0;
    bool was_tried = topic == TOPIC_KIND ? c->map.in.sql != NULL
                     : topic == TOPIC_TABLE
                         ? c->map.out_n > 0
                         : topic == TOPIC_DIFFERENT && c->map.in.sql != NULL && c->map.out_n > 0;
    json_t *finding;
    if (left == 0 && was_tried)
        printf("%-*s0\n", LABEL_WIDTH, label);
    json_object_foreach(c->findings[topic], group, finding)
    {
        uint64_t n = (uint64_t)json_integer_value(json_object_get(finding, "count"));
        if (json_object_get(finding, "id") != NULL && shown++ == GROUPS_SHOWN)
            break;
        printf("%-*s%s\n", LABEL_WIDTH, label, line_of(c, finding, n));
        label = "";
        left -= n;
    }
    if (left > 0)
        printf("%-*sand %s more\n", LABEL_WIDTH, "", output_number(left, number));
    if (topic == TOPIC_OVERWRITTEN && c->counts[topic] > 0)
        printf("%-*s%s\n", LABEL_WIDTH, "",
               "Troupe owns the entities in the store. To keep their rows, purge them before `map "
               "use`");
    if (topic == TOPIC_FOREIGN && c->counts[topic] > 0)
        printf("%-*s%s\n", LABEL_WIDTH, "",
               "Entities would overwrite them. Add `-- in`, or pass --overwrite to `map use`");
    if (topic == TOPIC_CONSTRAINTS && c->counts[topic] > 0)
        printf("%-*s%s\n", LABEL_WIDTH, "",
               "They refuse a durable call. Without `in`, declare the method a transaction");
}

static void print_for_people(struct check *c, bool is_ready)
{
    char number[OUTPUT_NUMBER_BYTES];
    printf("%s: %s %s%s\n", c->map.kind, output_number(c->entities_n, number),
           c->entities_n == 1 ? "entity" : "entities",
           c->samples_n > 0 ? "; the first:" : ", so the statements were tested without data");
    for (size_t i = 0; i < c->samples_n; i++)
        printf("  %s\n", catalog_harmless(&c->arena, c->samples[i], SAMPLE_BYTES));
    for (enum topic topic = 0; topic < TOPICS_N; topic++)
        check__print_topic(c, topic);
    uint64_t rows_n = 0;
    for (enum topic topic = 0; topic <= TOPIC_OVERWRITTEN; topic++)
        rows_n += c->counts[topic];
    if (is_ready)
        printf("%-*stroupe map use %s%s\n", LABEL_WIDTH, "ready", c->path,
               c->accept_types ? " --accept-types" : "");
    else if (rows_n == 0)
        puts("not ready");
    else
        printf("%-*s%s has every row, with its reason\n", LABEL_WIDTH, "not ready",
               c->errors != NULL ? c->errors_path : "--errors FILE");
}

static void print_json(struct check *c, bool is_ready)
{
    json_t *all = json_array(), *counts = json_object(), *finding;
    const char *group;
    for (enum topic topic = 0; topic < TOPICS_N; topic++) {
        json_object_set_new(counts, TOPICS[topic].name, json_integer((json_int_t)c->counts[topic]));
        json_object_foreach(c->findings[topic], group, finding) json_array_append(all, finding);
    }
    view_print_json(stdout, json_pack("{s:s, s:I, s:b, s:o, s:o}", "kind", c->map.kind, "entities",
                                      (json_int_t)c->entities_n, "ready", is_ready, "counts",
                                      counts, "findings", all));
}

int check__report(struct check *c)
{
    bool is_ready = true;
    for (enum topic topic = 0; topic < TOPIC_NOTES; topic++)
        is_ready &= c->counts[topic] == 0;
    (c->connection->common->json ? print_json : print_for_people)(c, is_ready);
    return is_ready ? EXIT_OK : EXIT_DISAGREED;
}
