/* See report_layout.h. */
#include "tools/cli/admin/report_layout.h"

#include <ctype.h>
#include <string.h>

#include "telemetry.pb-c.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/duration.h"

/* The report, its nodes, a node, a part, a field of that. What is deeper shares a line. */
enum { OPEN_DEPTH = 5, ONE_LINE = JSON_COMPACT | JSON_ENSURE_ASCII | JSON_ENCODE_ANY };

/* ---- parts ---- */

static json_t *lines_of(const char *text)
{
    json_t *lines = json_array();
    while (*text != '\0') {
        size_t len = strcspn(text, "\n");
        json_array_append_new(lines, json_stringn(text, len));
        text += len + (text[len] == '\n');
    }
    return lines;
}

/* Returns a line as the node's own log has it in JSON. */
static json_t *log_line(const Troupe__Rpc__LogLine *line)
{
    char date[DURATION_TEXT_BYTES];
    uint64_t at_ms = line->at_ms >= 1 && line->at_ms < 1e15 ? (uint64_t)line->at_ms : 0;
    duration_date(at_ms, date);
    json_t *json = json_pack("{s:o, s:o, s:o}", "ts",
                             json_sprintf("%.19s.%03uZ", date, (unsigned)(at_ms % 1000)), "level",
                             view_text_json(line->level), "msg", view_text_json(line->message));
    for (size_t i = 0; i < line->n_fields; i++)
        if (json_object_get(json, line->fields[i]->key) == NULL)
            json_object_set_new(json, line->fields[i]->key, view_text_json(line->fields[i]->value));
    return json;
}

json_t *report_part(const ProtobufCMessage *answer)
{
    const void *message = answer;
    if (answer->descriptor == &troupe__rpc__metrics__descriptor)
        return lines_of(((const Troupe__Rpc__Metrics *)message)->text);
    if (answer->descriptor == &troupe__rpc__log__descriptor) {
        const Troupe__Rpc__Log *log = message;
        json_t *lines = json_array();
        for (size_t i = 0; i < log->n_lines; i++)
            json_array_append_new(lines, log_line(log->lines[i]));
        return json_pack("{s:o}", "lines", lines);
    }
    json_t *json = view_json(answer);
    if (answer->descriptor == &troupe__rpc__settings__descriptor)
        json_object_set_new(json, "text", lines_of(((const Troupe__Rpc__Settings *)message)->text));
    return json;
}

/* ---- printing ---- */

/* Returns whether it is a list of numbers, of which a ring has thousands. Those of 64 bits are
 * strings. */
static bool has_numbers(const json_t *json)
{
    const json_t *first = json_array_get(json, 0);
    return json_is_number(first) ||
           (json_is_string(first) && isdigit((unsigned char)json_string_value(first)[0]));
}

static void print_key(FILE *out, const char *key)
{
    json_t *text = view_text_json(key);
    json_dumpf(text, out, ONE_LINE);
    json_decref(text);
    fputs(": ", out);
}

static void print(FILE *out, json_t *json, int depth)
{
    bool is_object = json_is_object(json);
    size_t n = is_object ? json_object_size(json) : json_array_size(json);
    if (n == 0 || depth == OPEN_DEPTH || has_numbers(json)) {
        json_dumpf(json, out, ONE_LINE | JSON_REAL_PRECISION(15));
        return;
    }
    void *at = json_object_iter(json);
    fputc(is_object ? '{' : '[', out);
    for (size_t i = 0; i < n; i++, at = json_object_iter_next(json, at)) {
        fprintf(out, "%s\n%*s", i == 0 ? "" : ",", depth + 1, "");
        if (is_object)
            print_key(out, json_object_iter_key(at));
        print(out, is_object ? json_object_iter_value(at) : json_array_get(json, i), depth + 1);
    }
    fprintf(out, "\n%*s%c", depth, "", is_object ? '}' : ']');
}

void report_print(FILE *out, json_t *report)
{
    print(out, report, 0);
    fputc('\n', out);
}
