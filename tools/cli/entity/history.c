/* troupe history KIND/ID: lists an entity's records, shows an earlier state, or clears them. */
#include <ctype.h>
#include <inttypes.h>

#include "common/base/invariant.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "proto/history/undo.h"
#include "tools/cli/cluster/history_pages.h"
#include "tools/cli/common/output.h"
#include "tools/cli/entity/history_layout.h"

enum { DEFAULT_TIMEOUT_MS = 5000, DEFAULT_LIMIT = 100, TRACE_ID_DIGITS = 32 };

#define NO_LIMIT_GIVEN UINT32_MAX
#define HOW_TO_KEEP    "declare `keepHistory()` or `keep_history()` in the kind"

static const char about[] =
    "Lists the changes of an entity, newest first: when, by which call, for whom, and which\n"
    "fields changed. The kind must keep a history. --json prints each whole record on one line,\n"
    "with its request.\n"
    "\n"
    "Examples:\n"
    "  troupe history booking/7 --field cents\n"
    "  troupe history booking/7 --at 41";

static const char epilogue[] =
    "With an ACL, reading needs `$history` and clearing needs `$purge`. The operate role has "
    "both.\n"
    "\n"
    "Exit codes: 0 success, even without records; 1 error reply, or the earlier state is unknown;\n"
    "2 usage error; 3 no reply.";

struct order {
    struct history_pages pages;
    struct arena arena;
    const char *field, *method, *trace, *at;
    uint32_t limit;
    uint64_t change; /* of --at */
    bool clears, yes;
};

static int show_error(const struct history_pages *h)
{
    output_result(&h->error, h->connection->common->json);
    return (int)output_exit_code(&h->error);
}

/* ---- listing ---- */

static void show_notes(const struct history_pages *h)
{
    fflush(stdout);
    if (h->records_n == 0)
        fputs(h->newest == 0 ? "the entity has no records\n" : "no record matches\n", stderr);
    else if (h->before != 0)
        fputs("There are older records: use --limit 0 for all\n", stderr);
    if (h->is_off)
        fputs("Changes are not recorded: " HOW_TO_KEEP "\n", stderr);
}

static int list(struct history_pages *h)
{
    bool as_json = h->connection->common->json;
    struct table table;
    history_layout_init(&table);
    while (history_pages_next(h)) {
        if (as_json)
            printf("%.*s\n", (int)h->text.len, (const char *)h->text.data);
        else
            history_layout_add(&table, &h->record, &h->arena);
    }
    if (!as_json && h->records_n > 0)
        table_print(&table, stdout);
    table_close(&table);
    if (h->error.status != TROUPE_OK)
        return show_error(h);
    show_notes(h);
    return EXIT_OK;
}

/* ---- going back ---- */

static int refuse(struct history_pages *h, enum troupe_status status, const char *start,
                  uint64_t change, const char *end)
{
    const char *text = arena_printf(&h->arena, "%s %" PRIu64 "%s", start, change, end);
    h->error = (struct troupe_call_result){
        .status = status, .answered = true, .message = troupe_bytes_of(text)};
    return show_error(h);
}

static int show_state(const struct history_pages *h, struct troupe_bytes state)
{
    if (h->has_collections)
        fputs("Only fields are shown: a history has no values of tables and logs\n", stderr);
    if (h->connection->common->json)
        printf("%.*s\n", (int)state.len, (const char *)state.data);
    else
        output_indented(stdout, state);
    return EXIT_OK;
}

static int show_end(struct history_pages *h, const struct history_undo *u, enum history_step step)
{
    switch (step) {
    case HISTORY_FOUND:
        return h->record.is_deleted
                   ? refuse(h, TROUPE_NOT_FOUND, "change", u->change, " deleted the entity")
                   : show_state(h, u->state);
    case HISTORY_GO_ON:
        return refuse(h, TROUPE_OUT_OF_RANGE, "the records up to change", u->change,
                      " are no longer kept");
    case HISTORY_GAP:
        return refuse(h, TROUPE_FAILED_PRECONDITION, "the history has a gap: change", u->change,
                      " was too large to record, so earlier states are unknown");
    case HISTORY_MISSING:
        return refuse(h, TROUPE_FAILED_PRECONDITION, "the history has a gap: the record of change",
                      u->change, " is missing");
    case HISTORY_MISMATCH:
        return refuse(h, TROUPE_FAILED_PRECONDITION, "the history has a gap after change",
                      u->change, ": recording was off for a time, or `redact` has changed");
    case HISTORY_NO_MEMORY:
        break;
    }
    return refuse(h, TROUPE_RESOURCE_EXHAUSTED, "out of memory at change", u->change, "");
}

static int go_back(struct history_pages *h, uint64_t change)
{
    struct history_undo undo;
    enum history_step step = HISTORY_GO_ON;
    if (h->state.len == 0)
        return refuse(h, TROUPE_FAILED_PRECONDITION, "cannot go back to change", change,
                      ": " HOW_TO_KEEP);
    if (h->newest == 0)
        return refuse(h, TROUPE_OUT_OF_RANGE, "there is no change", change,
                      ": the entity has no records");
    if (change > h->newest)
        return refuse(h, TROUPE_OUT_OF_RANGE, "the newest change is", h->newest, "");
    history_undo_init(&undo, h->state, h->newest, change);
    while (step == HISTORY_GO_ON && history_pages_next(h))
        step = history_undo_step(&undo, &h->record);
    int rc = h->error.status == TROUPE_OK ? show_end(h, &undo, step) : show_error(h);
    history_undo_close(&undo);
    return rc;
}

/* ---- the command ---- */

static int run(struct connection *connection, void *data)
{
    struct order *o = data;
    struct history_pages *h = &o->pages;
    h->connection = connection;
    int rc = !history_pages_open(h) ? show_error(h)
             : o->at != NULL        ? go_back(h, o->change)
                                    : list(h);
    history_pages_close(h);
    return rc;
}

static int clear(const struct usage *usage, const struct order *o, const char *name)
{
    char question[400];
    snprintf(question, sizeof question, "Delete the whole history of %.320s?", name);
    struct call_args args = {.kind = o->pages.kind,
                             .id = o->pages.id,
                             .method = troupe_bytes_of("$clear_history"),
                             .flags = TROUPE_CALL_JSON};
    int rc = o->yes ? OPTIONS_GO_ON : ask_back("history", question);
    return rc == OPTIONS_GO_ON ? command_connect(usage, connection_show, &args) : rc;
}

/* Returns a copy without the blanks and line ends that come with pasted text. */
static char *trimmed(struct order *o, const char *text)
{
    text = text == NULL ? "" : text;
    char *copy = arena_printf(&o->arena, "%.*s", (int)strcspn(text, "\r\n"), text);
    INVARIANT(copy != NULL);
    return text_trim(copy);
}

/* Accepts the start of a trace id, also with dashes or "0x", or a whole traceparent. Returns
 * nothing for another text. */
static struct troupe_bytes read_trace(char *text)
{
    bool is_traceparent = strncmp(text, "00-", 3) == 0;
    const char *at = text + (is_traceparent ? 3 : strncmp(text, "0x", 2) == 0 ? 2 : 0);
    size_t n = 0;
    for (; n < TRACE_ID_DIGITS && (isxdigit((unsigned char)*at) || *at == '-'); at++) {
        if (*at != '-')
            text[n++] = *at;
    }
    bool ends = is_traceparent ? *at == '-' : *at == '\0' || strcmp(at, "…") == 0;
    return troupe_bytes(text, ends ? n : 0);
}

/* Fills in o->pages and o->change. Returns what is wrong, or NULL. */
static const char *read_order(struct order *o)
{
    struct history_pages *h = &o->pages;
    struct json_scan at = json_scan(troupe_bytes_of(trimmed(o, o->at)));
    bool lists =
        o->field != NULL || o->method != NULL || o->trace != NULL || o->limit != NO_LIMIT_GIVEN;
    if (lists + o->clears + (o->at != NULL) > 1)
        return "--at and --clear cannot be combined with each other or with a filter";
    if (o->at != NULL &&
        !(json_scan_uint(&at, &o->change) && json_scan_is_done(&at) && o->change > 0))
        return "--at: expected a change number from the first column, such as 41";
    if (o->trace != NULL && (h->filter.trace = read_trace(trimmed(o, o->trace))).len == 0)
        return "--trace: expected a trace id, its first digits, or a traceparent";
    h->filter.field = troupe_bytes_of(trimmed(o, o->field));
    h->filter.method = troupe_bytes_of(trimmed(o, o->method));
    h->wants_state = o->at != NULL;
    h->limit = h->wants_state ? 0 : o->limit == NO_LIMIT_GIVEN ? DEFAULT_LIMIT : o->limit;
    return utf8_is_valid(h->filter.field) && utf8_is_valid(h->filter.method)
               ? NULL
               : "--field and --method must be UTF-8";
}

int command_history(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct order o = {.limit = NO_LIMIT_GIVEN};
    const struct option options[] = {
        TEXT_OPTION("field", &o.field, "NAME", "only changes of this field, collection or /a/path"),
        TEXT_OPTION("method", &o.method, "NAME", "only changes by this method"),
        TEXT_OPTION("trace", &o.trace, "ID",
                    "only changes in this trace; its first digits suffice"),
        NUMBER_OPTION("limit", &o.limit, 0, 1000000, "N",
                      "at most N records (default 100; 0: all)"),
        TEXT_OPTION("at", &o.at, "CHANGE", "print the fields as they were after this change"),
        FLAG_OPTION("clear", &o.clears, "delete all records"),
        FLAG_OPTION("yes", &o.yes, "with --clear: do not ask for confirmation"),
        {0},
    };
    const struct usage usage = USAGE("history", "KIND/ID", 1, 1, &common, options);
    char *name;
    int n, rc = options_parse(&usage, argc, argv, &name, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (!parse_entity("history", name, &o.pages.kind, &o.pages.id))
        return EXIT_USAGE;
    arena_init(&o.arena, 0, 0);
    const char *why = read_order(&o);
    rc = why != NULL ? usage_error("history", "%s", why)
         : o.clears  ? clear(&usage, &o, name)
                     : command_connect(&usage, run, &o);
    arena_close(&o.arena);
    return rc;
}
