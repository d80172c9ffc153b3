/* Reads the output of `troupe export`: a file, standard input, or the directory of --all. States
 * reach the worker as they are written, so that numbers keep their precision. An unreadable line
 * ends the check, because a result for part of the data would be misleading. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/name.h"
#include "common/base/utf8.h"
#include "proto/json/scan.h"
#include "tools/cli/data/manifest.h"
#include "tools/cli/data/pending.h"
#include "tools/cli/load/line_reader.h"
#include "tools/cli/precheck/precheck.h"

struct reading {
    struct precheck *check;
    struct arena arena; /* of the current line */
    json_t *counts;     /* states per kind, and entries per KIND.COLLECTION */
};

struct line {
    struct precheck_item item;
    uint64_t state_version, kind_version;
    struct troupe_bytes version; /* a number in an entry; a string in a state */
    bool is_binary;              /* the exporting node could not read the state */
};

static bool is(struct troupe_bytes name, const char *text)
{
    return troupe_bytes_equal(name, troupe_bytes_of(text));
}

static void read_member(struct json_scan *s, struct arena *arena, struct troupe_bytes name,
                        struct line *l)
{
    struct troupe_bytes skipped;
    l->is_binary |= is(name, "state_base64");
    l->item.is_log |= is(name, "seq");
    if (is(name, "kind")) {
        json_scan_string(s, arena, &l->item.kind);
    } else if (is(name, "id")) {
        json_scan_string(s, arena, &l->item.id);
    } else if (is(name, "to")) {
        json_scan_string(s, arena, &l->item.to);
    } else if (is(name, "state_version")) {
        json_scan_uint(s, &l->state_version);
    } else if (is(name, "kind_version")) {
        json_scan_uint(s, &l->kind_version);
    } else if (is(name, "version")) {
        json_scan_value(s, &l->version);
    } else if (is(name, "collection")) {
        l->item.type = PRECHECK_ENTRY;
        json_scan_string(s, arena, &l->item.method);
    } else if (is(name, "reminder") || is(name, "message")) {
        l->item.type = is(name, "message") ? PRECHECK_MESSAGE : PRECHECK_REMINDER;
        if (!json_scan_null(s)) /* a plugin's reminder can have a binary name */
            json_scan_string(s, arena, &l->item.method);
    } else {
        json_scan_value(s, is(name, "state") || is(name, "value") ? &l->item.json : &skipped);
    }
}

/* Returns NULL, or what is wrong with the line. */
static const char *read_line(struct arena *arena, struct troupe_bytes text, struct line *l)
{
    struct json_scan s = json_scan(text);
    struct troupe_bytes name;
    const char *why;
    bool is_object = utf8_is_valid(text) && json_scan_enter(&s, '{');
    while (is_object && json_scan_next(&s, '}') && json_scan_name(&s, &name))
        read_member(&s, arena, name, l);
    if (!is_object || !json_scan_is_done(&s) || l->item.kind.len == 0 ||
        (l->item.type == PRECHECK_STATE && l->item.json.len == 0 && !l->is_binary))
        return "expected a line of `troupe export`: a JSON object with \"kind\", \"id\" and "
               "\"state\"";
    s = json_scan(l->version);
    if (l->item.type == PRECHECK_ENTRY && l->version.len > 0 &&
        !json_scan_uint(&s, &l->state_version))
        return "an entry's version must be a whole number";
    if (l->state_version > UINT32_MAX || l->kind_version > UINT32_MAX)
        return "the state version is too large";
    l->item.version = (uint32_t)l->state_version;
    return name_check_kind(l->item.kind, &why) != 0 || name_check_id(l->item.id, &why) != 0 ? why
                                                                                            : NULL;
}

static void check_state(struct reading *r, const struct line *l)
{
    char kind[INVENTORY_KIND_BYTES];
    struct precheck *c = r->check;
    snprintf(kind, sizeof kind, "%.*s", (int)l->item.kind.len, (const char *)l->item.kind.data);
    json_int_t n = json_integer_value(json_object_get(r->counts, kind));
    json_object_set_new(r->counts, kind, json_integer(n + 1));
    precheck_version(
        c, kind,
        (uint32_t)(l->kind_version > l->state_version ? l->kind_version : l->state_version));
    if (c->sample != 0 && n >= c->sample)
        c->report.is_sample = true;
    else if (l->item.json.len == 0)
        precheck_report_add(&c->report, (struct precheck_finding){
                                            .problem = "not_checked",
                                            .kind = kind,
                                            .details = "states that were not exported as JSON"});
    else
        precheck_item(c, &l->item);
}

static void check_entry(struct reading *r, const struct precheck_item *item)
{
    char key[INVENTORY_KIND_BYTES + INVENTORY_ID_BYTES];
    struct precheck *c = r->check;
    snprintf(key, sizeof key, "%.*s.%.*s", (int)item->kind.len, (const char *)item->kind.data,
             (int)item->method.len, (const char *)item->method.data);
    json_int_t n = json_integer_value(json_object_get(r->counts, key));
    json_object_set_new(r->counts, key, json_integer(n + 1));
    if (c->sample != 0 && n >= (json_int_t)c->sample * 2 * PRECHECK_ENTRIES)
        c->report.is_sample = true;
    else
        precheck_item(c, item);
}

/* Returns NULL, or why the reader's current line cannot be checked. */
static const char *check_lines(struct reading *r, struct line_reader *reader)
{
    struct troupe_bytes text;
    enum line_result result;
    while (!r->check->has_failed && (result = line_reader_next(reader, &text)) != LINE_END) {
        if (result == LINE_INTERRUPTED)
            continue;
        if (result != LINE_OK)
            return result == LINE_TOO_LONG ? "the line is longer than 16 MiB" : reader->text.why;
        struct json_scan blank = json_scan(text);
        struct line line = {0};
        if (json_scan_is_done(&blank))
            continue;
        arena_reset(&r->arena);
        const char *why = read_line(&r->arena, text, &line);
        if (why != NULL)
            return why;
        if (line.item.type == PRECHECK_STATE)
            check_state(r, &line);
        else if (line.item.type == PRECHECK_ENTRY)
            check_entry(r, &line.item);
        else
            precheck_item(r->check, &line.item);
    }
    return NULL;
}

static int check_file(struct reading *r, const char *path)
{
    struct line_reader reader;
    int fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return usage_error(PRECHECK_COMMAND, "%s: %s", path, strerror(errno));
    line_reader_init(&reader, fd);
    const char *why = check_lines(r, &reader);
    int rc = why == NULL
                 ? EXIT_OK
                 : usage_error(PRECHECK_COMMAND, "%s:%" PRIu64 ": %s", path, reader.number, why);
    line_reader_close(&reader);
    close(fd);
    return rc;
}

/* Skips the checksums: an export that is kept for CI may have been shortened or anonymized. */
static int check_folder(struct reading *r, const char *folder)
{
    char path[PATH_MAX], why[CSV_WHY_BYTES];
    struct manifest m = {.folder = folder};
    int rc =
        manifest_read(&m, why) ? EXIT_OK : usage_error(PRECHECK_COMMAND, "%s: %s", folder, why);
    for (size_t i = 0; rc == EXIT_OK && i < m.kinds_n; i++)
        if (!m.kinds[i].is_reserved)
            rc = check_file(r, manifest_path(&m, &m.kinds[i], path));
    manifest_close(&m);
    snprintf(path, sizeof path, "%s/" PENDING_FILE, folder);
    return rc == EXIT_OK && access(path, F_OK) == 0 ? check_file(r, path) : rc;
}

int precheck_exports(struct precheck *c, const struct option_texts *paths)
{
    struct reading r = {.check = c, .counts = json_object()};
    int rc = EXIT_OK;
    arena_init(&r.arena, 0, 0);
    precheck_start(c, NULL, NULL);
    for (size_t i = 0; rc == EXIT_OK && i < paths->n; i++) {
        struct stat info;
        bool is_folder = stat(paths->all[i], &info) == 0 && S_ISDIR(info.st_mode);
        rc = is_folder ? check_folder(&r, paths->all[i]) : check_file(&r, paths->all[i]);
    }
    if (rc == EXIT_OK && !c->has_failed &&
        json_object_size(r.counts) + c->report.reminders_n + c->report.messages_n == 0)
        rc = usage_error(PRECHECK_COMMAND, "the export is empty, so nothing was checked");
    arena_close(&r.arena);
    json_decref(r.counts);
    return rc;
}
