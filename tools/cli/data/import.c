/* troupe import [KIND] FILE: gives entities the states that a file has. Each entity becomes a
 * call of $import, which load/run.h sends as it does those of `troupe load`. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/base/name.h"
#include "common/os/zones.h"
#include "inventory.pb-c.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/text_reader.h"
#include "tools/cli/data/import_errors.h"
#include "tools/cli/data/import_folder.h"
#include "tools/cli/data/import_group.h"
#include "tools/cli/data/import_input.h"
#include "tools/cli/data/import_seen.h"
#include "tools/cli/data/import_send.h"
#include "tools/cli/data/import_shape.h"
#include "tools/cli/load/backslashes.h"
#include "tools/cli/load/run.h"

enum { DEFAULT_BATCH = 1024, DEFAULT_IN_FLIGHT = 16, OUTCOMES_N = 3, CHUNK_BYTES = 64 << 10 };

static const char about[] =
    "Imports entity states from FILE (\"-\" for standard input) and waits until they are\n"
    "saved. No methods are called. FILE is CSV with an `id` column and one column per state\n"
    "field, or JSON Lines from `troupe export`, which need no KIND. DIR is a directory from\n"
    "`troupe export --all`. docs/reference/import.md describes the formats.\n"
    "\n"
    "An import is safe to repeat: entities with the same state are unchanged, and those\n"
    "with a different state are rejected. Ambiguous values such as 1,234 or 03/04/2026 are\n"
    "rejected unless other cells or an option determine the format.\n"
    "\n"
    "Examples:\n"
    "  troupe import venues.jsonl\n"
    "  troupe import venue venues.csv --id no --set place.name=title --skip notes --dry-run\n"
    "  psql --csv -c 'SELECT id, name AS \"place.name\" FROM venue' | troupe import venue -";

static const char epilogue[] =
    "Exit codes: 0 all states imported; 1 some were rejected; 2 usage error or unusable\n"
    "file; 3 no reply.";

/* In the order of the bits CSV_POINT and CSV_DAY_FIRST, from 1. */
static const char *const decimals[] = {"auto", "point", "comma", NULL};
static const char *const date_orders[] = {"auto", "day-first", "month-first", NULL};
/* In the order of enum csv_format. */
static const char *const formats[] = {"auto", "csv", "copy", "plain", NULL};

struct import {
    /* Options. */
    struct load_run run;
    const char *kind; /* NULL: the lines name theirs */
    const char *path, *encoding, *zone;
    bool replace, dry_run, drop_entries, trust_parents;
    struct option_texts sets, skips;
    int marks, orders, format;
    struct csv_wishes wishes;
    const struct manifest_kind *listed; /* the file's entry, if it is part of a directory */
    bool follows_parents; /* the manifest names the kind's parents, which were checked */

    bool read_all, stopped;
    struct import_input input;
    struct csv_sheet *sheet; /* NULL: the input has lines of JSON */
    struct arena arena;      /* of one record */
    struct import_sender sender;
    struct import_seen seen;
    struct load_backslashes backslashes;
    /* Under the report's lock. */
    struct import_errors errors;
    uint64_t outcomes[OUTCOMES_N];
    uint64_t dropped_reminders, dropped_tasks;
};

/* ---- answers ---- */

static void count_outcome(void *data, struct troupe_bytes reply)
{
    struct import *im = data;
    Troupe__Rpc__Import *answer = troupe__rpc__import__unpack(NULL, reply.len, reply.data);
    if (answer != NULL && (unsigned)answer->outcome < OUTCOMES_N) {
        im->outcomes[answer->outcome]++;
        im->dropped_reminders += answer->dropped_reminders;
        im->dropped_tasks += answer->dropped_tasks;
    }
    troupe__rpc__import__free_unpacked(answer, NULL);
}

static void keep_error(void *data, uint64_t line, const char *status, struct troupe_bytes message)
{
    import_errors_add(&((struct import *)data)->errors, line, status, message);
}

static uint64_t skipped_lines(const struct import *im)
{
    return im->sheet != NULL ? im->sheet->skipped_lines : 0;
}

static void show_json(const struct import *im, const struct load_counts *c)
{
    view_print_json(
        stdout,
        json_pack("{s:s*, s:o*, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:f, s:o}", "kind",
                  im->listed != NULL ? im->kind : NULL, "reserved",
                  im->listed != NULL && im->listed->is_reserved ? json_true() : NULL, "created",
                  (json_int_t)im->outcomes[TROUPE__RPC__IMPORT__OUTCOME__CREATED], "same",
                  (json_int_t)im->outcomes[TROUPE__RPC__IMPORT__OUTCOME__SAME], "replaced",
                  (json_int_t)im->outcomes[TROUPE__RPC__IMPORT__OUTCOME__REPLACED], "refused",
                  (json_int_t)(c->failed + c->malformed), "malformed", (json_int_t)c->malformed,
                  "skipped_lines", (json_int_t)skipped_lines(im), "dropped_reminders",
                  (json_int_t)im->dropped_reminders, "dropped_tasks", (json_int_t)im->dropped_tasks,
                  "dry_run", im->dry_run, "seconds", im->run.seconds, "errors",
                  load_report_statuses(c)));
}

static void show_dropped(const struct import *im)
{
    char reminders[OUTPUT_NUMBER_BYTES], tasks[OUTPUT_NUMBER_BYTES];
    if (im->dropped_reminders + im->dropped_tasks > 0)
        fprintf(stderr, "%s %s reminder%s and %s unfinished task%s.\n",
                im->dry_run ? "Would drop" : "Dropped",
                output_number(im->dropped_reminders, reminders), output_s(im->dropped_reminders),
                output_number(im->dropped_tasks, tasks), output_s(im->dropped_tasks));
}

static void show_text(const struct import *im, const struct load_counts *c)
{
    static const char *const words[OUTCOMES_N] = {"created", "unchanged", "replaced"};
    char number[OUTPUT_NUMBER_BYTES];
    uint64_t refused = c->failed + c->malformed, all = c->ok + refused;
    if (im->listed != NULL)
        fprintf(stderr, "%s: ", im->kind);
    fprintf(stderr, "%s%s %s%s: ", im->dry_run ? "Dry run, nothing was changed. " : "",
            output_number(all, number), im->listed != NULL ? manifest_noun(im->listed) : "state",
            output_s(all));
    for (int i = 0; i < (im->replace ? OUTCOMES_N : OUTCOMES_N - 1); i++)
        fprintf(stderr, "%s %s, ", output_number(im->outcomes[i], number), words[i]);
    fprintf(stderr, "%s rejected, in %.2f s\n", output_number(refused, number), im->run.seconds);
    show_dropped(im);
    if (skipped_lines(im) > 0)
        fprintf(stderr, "Skipped %s title or header line%s.\n",
                output_number(skipped_lines(im), number), output_s(skipped_lines(im)));
    load_report_show_statuses(c);
    if (refused > 0 && im->run.errors_path != NULL)
        fprintf(stderr,
                "%s lists the rejected records and the reasons: fix that file and import it%s%s.\n",
                im->run.errors_path,
                im->sheet != NULL && im->sheet->rows.format == CSV_FORMAT_COPY
                    ? " with --format copy"
                    : "",
                im->encoding != NULL ? ", without --encoding" : "");
}

/* ---- calls ---- */

static int refuse(struct import *im, const char *why)
{
    load_report_malformed(&im->run.report, im->run.line, why);
    return 0;
}

static int send_record(struct import *im, const struct import_record *record)
{
    const struct import_state *state = &record->state;
    char why[CSV_WHY_BYTES];
    uint64_t first = import_seen_add(&im->seen, state->kind, state->id, im->run.line);
    if (first != 0 && first != im->run.line) {
        csv_refuse(why, "duplicate of %.*s/%.*s on line %" PRIu64 "; only the first is imported",
                   (int)state->kind.len, state->kind.data, (int)state->id.len, state->id.data,
                   first);
        return refuse(im, why);
    }
    return first == 0 ? refuse(im, "out of memory") : import_send(&im->sender, record);
}

static bool read_lines(struct import *im, struct csv *at, struct import_record *record,
                       char why[CSV_WHY_BYTES])
{
    struct troupe_bytes line;
    uint64_t number;
    if (!import_record_next(at, im->kind, &im->arena, record, why))
        return false;
    im->run.line = record->line;
    if (record->state.version_1 != 0) /* from `troupe export` */
        return true;
    for (struct csv again = record->start;
         again.offset < at->offset && import_line_next(&again, &line, &number);)
        load_backslashes_note(&im->backslashes, line, number);
    return true;
}

/* Reads the next entity. False: there is none. *why is "" if it is valid. */
static bool read_next(struct import *im, struct csv *at, struct import_record *record,
                      char why[CSV_WHY_BYTES])
{
    struct import_state *state = &record->state;
    const char *id = "";
    *why = '\0';
    if (im->sheet == NULL)
        return read_lines(im, at, record, why);
    if (!csv_sheet_next(im->sheet, at))
        return false;
    im->run.line = im->sheet->record.line;
    *record = (struct import_record){.state.kind = troupe_bytes_of(im->kind)};
    if (csv_sheet_state(im->sheet, &id, &state->json, why))
        state->id = troupe_bytes_of(id);
    return true;
}

static int send_all(struct import *im)
{
    char why[CSV_WHY_BYTES];
    struct import_record record;
    struct csv at = im->sheet != NULL ? im->sheet->rows : im->input.text;
    int rc = 0;
    im->sender =
        (struct import_sender){.run = &im->run,
                               .kind = im->kind,
                               .replace = im->replace,
                               .dry_run = im->dry_run,
                               .drop_entries = im->drop_entries,
                               .refuse_children = !im->follows_parents && !im->trust_parents};
    arena_init(&im->sender.arena, CHUNK_BYTES, 0);
    im->run.whole_bytes = im->input.source.size;
    while (rc == 0 && !load_run_must_stop(&im->run) && read_next(im, &at, &record, why)) {
        im->run.read_bytes = at.offset;
        rc = *why != '\0' ? refuse(im, why) : send_record(im, &record);
        arena_rewind(&im->arena);
    }
    arena_close(&im->sender.arena);
    uint64_t last = im->run.line;
    im->read_all = rc == 0 && !read_next(im, &at, &record, why);
    im->run.line = last;
    return rc;
}

/* Returns whether reading failed or the file has changed, after saying so. */
static bool report_input_error(const struct import *im)
{
    const char *error = import_input_error(&im->input);
    if (error == NULL && im->sheet != NULL)
        error = im->sheet->record.broken;
    if (error != NULL)
        fprintf(stderr, "troupe import: %s: %s\n", im->path, error);
    return error != NULL;
}

static int run(struct import *im)
{
    FILE *errors = im->run.report.errors;
    im->run.report.listener =
        (struct load_listener){.ok = count_outcome, .error = keep_error, .data = im};
    int rc = report_input_error(im) ? EXIT_USAGE : load_run_begin(&im->run);
    if (rc != 0)
        return rc;
    rc = load_run_end(&im->run, send_all(im));
    bool cut_short = report_input_error(im);
    if (errors != NULL && im->sheet != NULL)
        import_errors_write_rows(&im->errors, im->sheet, im->input.marked, errors);
    else if (errors != NULL)
        import_errors_write_lines(&im->errors, im->input.text, im->kind, im->input.marked, errors);
    if (cut_short || report_input_error(im)) {
        im->errors.lost = true;
        rc = EXIT_ANSWERED;
    }
    struct load_counts counts = load_report_counts(&im->run.report);
    (im->run.common.json ? show_json : show_text)(im, &counts);
    load_backslashes_warn(&im->backslashes);
    im->stopped = streams_have_stopped(&im->run.streams);
    /* A signal that came while the last answers were awaited has cut nothing short. */
    if (rc == 0 && im->read_all && counts.ok == counts.calls &&
        counts.failed + counts.malformed == 0)
        return EXIT_OK;
    rc = load_run_exit_code(&im->run, rc);
    if (im->errors.lost || (im->stopped && (!im->read_all || counts.failed > 0)))
        fprintf(stderr,
                "The import and its error list are incomplete: import the whole file again.\n");
    return rc;
}

/* ---- the file ---- */

static int refuse_file(const struct import *im, const char *why)
{
    fprintf(stderr, "troupe import: %s: %s\n", im->path, why);
    return EXIT_USAGE;
}

static int run_sheet(struct import *im)
{
    struct csv_sheet sheet;
    json_t *schema = NULL;
    if (im->kind == NULL)
        return usage_error("import", "CSV input requires a kind: use troupe import KIND FILE");
    int rc = import_shape_ask(im->run.client, &im->run.common, im->kind, &schema);
    if (rc != 0)
        return rc;
    if (!csv_sheet_open(&sheet, im->input.text, schema, &im->wishes, stderr)) {
        report_input_error(im);
        rc = refuse_file(im, "nothing was imported");
    } else {
        im->sheet = &sheet;
        rc = run(im);
        im->sheet = NULL;
    }
    csv_sheet_close(&sheet);
    json_decref(schema);
    return rc;
}

static bool has_wishes(const struct import *im)
{
    const struct csv_wishes *w = &im->wishes;
    return w->id != NULL || w->sets_n > 0 || w->skips_n > 0 || w->skip_unknown || w->null != NULL ||
           w->marks != 0 || w->orders != 0 || im->zone != NULL || w->format != CSV_FORMAT_AUTO ||
           w->header_line != 0 || w->no_header;
}

/* The first line tells lines of JSON from CSV. */
static int run_input(struct import *im)
{
    struct csv at = im->input.text;
    struct troupe_bytes first;
    uint64_t number;
    if (!import_line_next(&at, &first, &number))
        return run(im);
    if (im->wishes.no_header) /* the first cell may be JSON */
        return run_sheet(im);
    if (first.data[0] == '[' && (first.len == 1 || strchr("{ ", first.data[1]) != NULL))
        return refuse_file(
            im, "expected JSON Lines, found an array; convert it with `jq -c '.[]' FILE`");
    if (first.data[0] == '{' && first.len == 1)
        return refuse_file(im,
                           "each object must be on one line; convert the file with `jq -c . FILE`");
    if (first.data[0] != '{' && csv_source_read(at.source, im->input.text.offset, 1).data[0] != '{')
        return run_sheet(im);
    if (has_wishes(im))
        return refuse_file(im, "CSV options do not apply to JSON Lines");
    char why[CSV_WHY_BYTES];
    return import_group_lines(&im->input, im->kind, why) ? run(im) : refuse_file(im, why);
}

static int run_file(struct import *im)
{
    char why[CSV_WHY_BYTES];
    bool is_stdin = strcmp(im->path, "-") == 0;
    int fd = is_stdin ? STDIN_FILENO : open(im->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT && im->kind == NULL)
        return refuse_file(im, "no such file; for standard input, use troupe import KIND -");
    if (fd < 0)
        return refuse_file(im, strerror(errno));
    im->path = is_stdin ? "standard input" : im->path;
    arena_init(&im->arena, CHUNK_BYTES, 0);
    import_seen_init(&im->seen);
    import_errors_init(&im->errors);
    const char *encoding = im->encoding != NULL ? im->encoding : TEXT_READER_DEFAULT;
    /* All of a pipe is read first: it may come from the file that --errors will empty. */
    bool is_read = import_input_open(&im->input, fd, im->listed != NULL ? NULL : encoding, why);
    int rc = is_read ? load_run_open(&im->run, fd) : refuse_file(im, why);
    if (is_read)
        rc = load_run_close(&im->run, rc == 0 ? run_input(im) : rc);
    import_input_close(&im->input);
    import_errors_close(&im->errors);
    import_seen_close(&im->seen);
    arena_close(&im->arena);
    if (!is_stdin)
        close(fd);
    return rc;
}

/* ---- a folder ---- */

/* A rejected state does not stop the import, unless it is a claimable parent's or a reserved id.
 * A stranger who took that id would get roles in the children. */
static int run_kinds(const struct import *options, const struct manifest *manifest)
{
    char path[PATH_MAX];
    int worst = EXIT_OK;
    if (manifest->kinds_n == 0)
        fprintf(stderr, "%s has nothing to import.\n", manifest->folder);
    for (size_t i = 0; i < manifest->kinds_n; i++) {
        struct import im = *options;
        im.kind = manifest->kinds[i].kind;
        im.listed = &manifest->kinds[i];
        im.follows_parents = manifest_parent(manifest, im.listed->kind, 0) != NULL;
        im.path = manifest_path(manifest, im.listed, path);
        im.run.appends = i > 0;
        int rc = run_file(&im);
        worst = rc > worst ? rc : worst;
        if (im.listed->is_reserved && (im.stopped || rc != EXIT_OK)) {
            fprintf(stderr, "No states were imported, because ids of %s could not be reserved.\n",
                    im.kind);
            return worst == EXIT_OK ? EXIT_ANSWERED : worst;
        }
        bool lacks_parents = rc == EXIT_ANSWERED && manifest_is_parent(manifest, im.kind);
        if (lacks_parents && !im.stopped && i + 1 < manifest->kinds_n) {
            fprintf(stderr,
                    "The kinds after %s were not imported, because they may inherit roles from its "
                    "rejected entities. Check those, then use --replace or pass each file's path "
                    "with --trust-parents.\n",
                    im.kind);
            return worst;
        }
        if ((im.stopped || rc > EXIT_ANSWERED) && i + 1 < manifest->kinds_n) {
            fprintf(stderr, "The kinds after %s were not imported: import the directory again.\n",
                    im.kind);
            return worst == EXIT_OK ? EXIT_ANSWERED : worst;
        }
    }
    return worst;
}

static int run_folder(struct import *im, const struct usage *usage)
{
    struct import_folder folder = {.manifest.folder = im->path,
                                   .kind = im->kind,
                                   .skips = &im->skips,
                                   .trust_parents = im->trust_parents,
                                   .errors_path = im->run.errors_path};
    im->wishes.skips_n = 0;
    if (has_wishes(im) || im->encoding != NULL)
        return refuse_file(im, "CSV options do not apply to a directory");
    int rc = import_folder_check(&folder, usage);
    if (rc == EXIT_OK)
        rc = run_kinds(im, &folder.manifest);
    manifest_close(&folder.manifest);
    return rc;
}

static bool is_folder(const char *path)
{
    struct stat file;
    return strcmp(path, "-") != 0 && stat(path, &file) == 0 && S_ISDIR(file.st_mode);
}

/* ---- options ---- */

/* The C library takes a zone that it does not know for UTC, without a word. */
static bool set_zone(const char *name, struct csv_zone *zone)
{
    char path[1 + PATH_MAX] = ":";
    if (csv_zone_read(name, zone))
        return true;
    if (!zones_path(name, path + 1) || setenv("TZ", path, 1) != 0)
        return false;
    tzset();
    zone->is = CSV_ZONE_LOCAL;
    return true;
}

static int take_arguments(struct import *im, char **arguments, int n)
{
    const char *why;
    im->kind = n == 2 ? arguments[0] : NULL;
    im->path = arguments[n - 1];
    if (im->kind != NULL && name_check_kind(troupe_bytes_of(im->kind), &why) != 0)
        return usage_error("import", "%s", why);
    if (im->zone != NULL && !set_zone(im->zone, &im->wishes.zone))
        return usage_error("import",
                           "--zone %s is unknown: use UTC, an offset such as +01:00, or a tzdata "
                           "name such as Europe/Paris",
                           im->zone);
    if (im->drop_entries && !im->replace)
        return usage_error("import", "--drop-entries requires --replace");
    if (im->wishes.no_header && im->wishes.header_line != 0)
        return usage_error("import", "use either --header or --no-header");
    im->wishes.format = (enum csv_format)im->format;
    im->wishes.sets = im->sets.all;
    im->wishes.sets_n = im->sets.n;
    im->wishes.skips = im->skips.all;
    im->wishes.skips_n = im->skips.n;
    im->wishes.marks = (unsigned)im->marks;
    im->wishes.orders = (unsigned)im->orders;
    return OPTIONS_GO_ON;
}

int command_import(int argc, char **argv)
{
    struct import im = {.run = {.command = "import",
                                .contents = "states",
                                .common.timeout_ms = LOAD_TIMEOUT_MS,
                                .batch_calls = DEFAULT_BATCH,
                                .in_flight = DEFAULT_IN_FLIGHT}};
    char *arguments[2];
    int n;
    const struct option options[] = {
        FLAG_OPTION("dry-run", &im.dry_run, "show what would happen without changing anything"),
        FLAG_OPTION("replace", &im.replace,
                    "overwrite entities that have a different state,\n"
                    "and recreate purged ones"),
        FLAG_OPTION("drop-entries", &im.drop_entries,
                    "with --replace: let an older version's state without\n"
                    "entries delete the entity's collections"),
        FLAG_OPTION("trust-parents", &im.trust_parents,
                    "import children of a claimable kind unchecked; no\n"
                    "stranger must be able to create their parents"),
        TEXT_OPTION("errors", &im.run.errors_path, "FILE",
                    "write rejected records and reasons to FILE, to fix and\n"
                    "import again (default: show the first 10 errors)"),
        TEXT_OPTION("id", &im.wishes.id, "COLUMN", "name or number of the id column (default: id)"),
        TEXTS_OPTION("set", &im.sets, "FIELD=COLUMN", "fill FIELD from COLUMN; may be repeated"),
        TEXTS_OPTION("skip", &im.skips, "COLUMN",
                     "skip a column, or a kind in DIR; may be repeated"),
        FLAG_OPTION("skip-unknown", &im.wishes.skip_unknown,
                    "skip all columns that match no field"),
        NUMBER_OPTION("header", &im.wishes.header_line, 1, 1000000, "LINE",
                      "line number of the header (default: detect it)"),
        FLAG_OPTION("no-header", &im.wishes.no_header,
                    "the first line is a row; select columns by number"),
        CHOICE_OPTION("format", &im.format, formats, "FORMAT", "how cells are quoted or escaped"),
        CHOICE_OPTION("decimal", &im.marks, decimals, "MARK", "decimal separator"),
        CHOICE_OPTION("dates", &im.orders, date_orders, "ORDER",
                      "how to read dates such as 03/04/2026"),
        TEXT_OPTION("zone", &im.zone, "ZONE", "default time zone: UTC, +01:00, Europe/Paris"),
        TEXT_OPTION("null", &im.wishes.null, "TEXT",
                    "treat cells with this text as missing values"),
        TEXT_OPTION("encoding", &im.encoding, "NAME", TEXT_READER_HELP),
        NUMBER_OPTION("batch", &im.run.batch_calls, 1, 4096, "N",
                      "states per batch (default 1,024)"),
        NUMBER_OPTION("in-flight", &im.run.in_flight, 1, STREAMS_MAX, "N",
                      "concurrent batches (default 16)"),
        {0},
    };
    const struct usage usage =
        USAGE("import", "[OPTION]... [KIND] FILE|DIR", 1, 2, &im.run.common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc == OPTIONS_GO_ON)
        rc = take_arguments(&im, arguments, n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    return is_folder(im.path) ? run_folder(&im, &usage) : run_file(&im);
}
