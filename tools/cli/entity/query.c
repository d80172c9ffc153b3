/* troupe query KIND INDEX: one page of an index, or each page of a live query. */
#include "proto/query.h"

#include "common/base/utf8.h"
#include "proto/pack.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/snake_case.h"
#include "tools/cli/csv/time.h"
#include "tools/cli/entity/query_layout.h"
#include "tools/cli/entity/watch_topics.h"

enum { DEFAULT_TIMEOUT_MS = 5000, DEFAULT_LIMIT = 50, LIMIT_MAX = 1000 };

static const char about[] =
    "Prints one page of an index, without loading any entity. `troupe indexes` lists the\n"
    "indexes. With --watch, prints the page again whenever it changes, until Ctrl-C.\n"
    "\n"
    "A bound is a number, a word, an ISO date, or JSON such as '[3, \"b\"]'. A date is sent\n"
    "as milliseconds, and is in UTC unless it has an offset. If the index has a date or a\n"
    "number as text, add JSON quotes: --from '\"2027-03-01\"'.\n"
    "\n"
    "Examples:\n"
    "  troupe query gig by_city --eq berlin --from 2027-03-01 --limit 20\n"
    "  troupe query booking mine --eq ann --watch";

static const char epilogue[] =
    "Exit codes: 0 success, even without rows; 1 error reply; 2 usage error; 3 no reply.";

struct query_options {
    const char *eq, *from, *to, *after;
    uint32_t limit;
    bool reverse, partial, watch;
};

/* ---- input ---- */

static bool begins_with_date(const char *text)
{
    static const char digits[] = "0123456789";
    return strspn(text, digits) == 4 && text[4] == '-' && text[5 + strspn(text + 5, digits)] == '-';
}

/* Converts a bound to JSON. Returns false after a usage error. */
static bool read_bound(struct arena *arena, struct query *q, enum query_option option,
                       const char *text)
{
    struct json_text json = {.arena = arena};
    struct troupe_bytes value;
    struct csv_time time;
    char why[CSV_WHY_BYTES] = "expected a word or valid JSON, such as '[3, \"b\"]'";
    int64_t seconds;
    if (text == NULL)
        return true;
    if (begins_with_date(text)) {
        if (csv_time_read(text, CSV_ANY_ORDER, &time, why) &&
            csv_time_seconds(&time, (struct csv_zone){.is = CSV_ZONE_FIXED}, &seconds, why))
            json_text_put_int(&json, seconds * 1000 + time.us / 1000);
    } else if (json_is_value(troupe_bytes_of(text), &value)) {
        json_text_put_literal(&json, text);
    } else if (text[0] != '[' && text[0] != '"' && utf8_is_valid(troupe_bytes_of(text))) {
        json_text_put_string(&json, troupe_bytes_of(text));
    }
    q->options[option] = troupe_bytes(json.data, json.len);
    if (json.len == 0)
        usage_error("query", "--%s: %s", query_option_names[option], why);
    return json.len > 0;
}

/* Returns false after a usage error. */
static bool read_query(struct arena *arena, char **names, const struct query_options *o,
                       struct query *q)
{
    const char *why;
    *q = (struct query){.kind = snake_case(arena, names[0]), .index = snake_case(arena, names[1])};
    if (name_check_kind(q->kind, &why) != 0 || name_check_kind(q->index, &why) != 0)
        why = "expected the names of a kind and an index, as in: troupe query gig by_city --eq "
              "berlin";
    else
        why = o->eq == NULL ? NULL
                            : query_set(arena, q, troupe_bytes_of("eq"), troupe_bytes_of(o->eq));
    if (why != NULL) {
        usage_error("query", "%s", why);
        return false;
    }
    if (o->after != NULL)
        q->options[QUERY_AFTER] = troupe_bytes_of(o->after);
    if (o->reverse)
        q->options[QUERY_REVERSE] = troupe_bytes_of("true");
    if (o->partial)
        q->options[QUERY_PARTIAL] = troupe_bytes_of("true");
    q->options[QUERY_LIMIT] = troupe_bytes_of(arena_printf(arena, "%u", o->limit));
    return read_bound(arena, q, QUERY_FROM, o->from) && read_bound(arena, q, QUERY_TO, o->to);
}

/* ---- output ---- */

static void show_page(struct troupe_bytes page, const struct common *common)
{
    if (common->json)
        printf("%.*s\n", (int)page.len, (const char *)page.data);
    else
        query_layout(page, stdout, stderr);
}

static void show_news(const struct troupe_news *news, const struct common *common)
{
    if (news->type == TROUPE_NEWS_WAITING) {
        fprintf(stderr, "waiting: %s\n", news->message);
    } else if (news->type == TROUPE_NEWS_END) {
        output_result(&(struct troupe_call_result){.status = news->status,
                                                   .message = troupe_bytes_of(news->message)},
                      common->json);
    } else {
        show_page(news->payload, common);
        if (!common->json)
            putchar('\n');
    }
}

static int query_once(struct connection *connection, void *args)
{
    const struct troupe_call_result *result = connection_call(connection, args);
    if (result == NULL)
        return EXIT_USAGE;
    if (result->status == TROUPE_OK)
        show_page(result->payload, connection->common);
    else
        output_result(result, connection->common->json);
    return (int)output_exit_code(result);
}

static int run(const struct usage *usage, struct arena *arena, const struct query *q, bool watches)
{
    struct call_args args = {.kind = q->kind,
                             .id = query_id(arena, q),
                             .method = troupe_bytes_of(QUERY_METHOD),
                             .payload = query_payload(arena, q),
                             .flags = TROUPE_CALL_JSON};
    const char *topic = (const char *)query_topic(arena, q).data;
    if (args.id.data == NULL || args.payload.data == NULL || topic == NULL)
        return usage_error("query", "out of memory");
    return watches ? watch_topic(usage, pack_text(topic), show_news)
                   : command_connect(usage, query_once, &args);
}

int command_query(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct query_options o = {.limit = DEFAULT_LIMIT};
    const struct option options[] = {
        TEXT_OPTION("eq", &o.eq, "GROUP", "the group; required if the index has `by`"),
        TEXT_OPTION("from", &o.from, "VALUE", "the lower bound, inclusive"),
        TEXT_OPTION("to", &o.to, "VALUE", "the upper bound, exclusive"),
        FLAG_OPTION("reverse", &o.reverse, "begin with the last row"),
        NUMBER_OPTION("limit", &o.limit, 1, LIMIT_MAX, "N", "rows per page (default 50)"),
        TEXT_OPTION("after", &o.after, "CURSOR", "continue after an earlier page"),
        FLAG_OPTION("partial", &o.partial, "do not wait for an incomplete index"),
        FLAG_OPTION("watch", &o.watch, "print the page whenever it changes"),
        {0},
    };
    const struct usage usage = USAGE("query", "KIND INDEX", 2, 2, &common, options);
    char *names[2];
    int n, rc = options_parse(&usage, argc, argv, names, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    struct arena arena;
    struct query q;
    arena_init(&arena, 0, 0);
    rc = read_query(&arena, names, &o, &q) ? run(&usage, &arena, &q, o.watch) : EXIT_USAGE;
    arena_close(&arena);
    return rc;
}
