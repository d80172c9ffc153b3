/* See output.h. */
#include "tools/cli/common/output.h"

#include <inttypes.h>
#include <jansson.h>
#include <locale.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <wchar.h>

#include "proto/json/base64.h"
#include "proto/transaction.h"
#include "tools/cli/common/terminal.h"

static json_t *parse(struct troupe_bytes text)
{
    return json_loadb((const char *)text.data, text.len, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
}

static void new_line(FILE *file, int depth)
{
    fprintf(file, "\n%*s", 2 * depth, "");
}

/* The string that begins at data[at], with its quotes; the place after it. */
static size_t copy_string(FILE *file, struct troupe_bytes json, size_t at)
{
    size_t end = at + 1;
    while (json.data[end] != '"')
        end += json.data[end] == '\\' ? 2 : 1;
    fwrite(json.data + at, 1, end + 1 - at, file);
    return end + 1;
}

/* Works on the text, since jansson would write the number 42.4 as 42.399999999999999. */
void output_indented(FILE *file, struct troupe_bytes json)
{
    int depth = 0;
    bool empty = false; /* nothing has come since the last bracket was opened */
    for (size_t i = 0; i < json.len;) {
        char c = (char)json.data[i];
        bool opens = c == '{' || c == '[', closes = c == '}' || c == ']';
        if (strchr(" \t\r\n", c) != NULL) {
            i++;
            continue;
        }
        depth -= closes;
        if (empty != closes)
            new_line(file, depth);
        if (c == '"') {
            i = copy_string(file, json, i);
        } else {
            putc(c, file);
            i++;
        }
        if (c == ',')
            new_line(file, depth);
        if (c == ':')
            putc(' ', file);
        depth += opens;
        empty = opens;
    }
}

/* Prints a payload and a newline: JSON indented on a terminal, else as it came. Programs get byte
 * for byte what the filter would give another meaning. An empty payload is not printed at all. */
static void put_payload(struct troupe_bytes payload)
{
    if (payload.len == 0)
        return;
    bool terminal = isatty(STDOUT_FILENO) != 0;
    json_t *json = parse(payload);
    if (terminal && json != NULL)
        output_indented(stdout, payload);
    else if (terminal || (json != NULL && memchr(payload.data, '\r', payload.len) == NULL))
        fwrite(payload.data, 1, payload.len, stdout);
    else
        terminal_put_raw(stdout, payload);
    json_decref(json);
    putchar('\n');
}

void output_string(FILE *file, struct troupe_bytes text)
{
    json_t *json = json_stringn((const char *)text.data, text.len);
    if (json == NULL || json_dumpf(json, file, JSON_ENCODE_ANY) != 0)
        fputs("null", file);
    json_decref(json);
}

void output_base64(FILE *file, struct troupe_bytes bytes)
{
    char *text = malloc(json_base64_size(bytes.len) + 1);
    if (text == NULL)
        fputs("null", file);
    else
        fprintf(file, "\"%.*s\"", (int)json_base64_encode(bytes, text), text);
    free(text);
}

const char *const output_acks[] = {"memory", "replica", "durable", NULL};

static json_t *text_of(struct troupe_bytes bytes)
{
    json_t *json = json_stringn((const char *)bytes.data, bytes.len);
    return json != NULL ? json : json_string("(not UTF-8)");
}

void output_refusal(const char *why)
{
    json_t *all =
        json_pack("{s:s, s:o, s:b}", "status", troupe_status_name(TROUPE_INVALID_ARGUMENT),
                  "message", text_of(troupe_bytes_of(why)), "answered", 0);
    json_dumpf(all, stdout, JSON_COMPACT);
    putchar('\n');
    json_decref(all);
}

static void add_cause(json_t *all, const struct troupe_cause *cause)
{
    struct arena arena;
    if (cause->reason == TROUPE_REASON_NONE)
        return;
    arena_init(&arena, 0, 0);
    struct json_text t = {.arena = &arena};
    json_text_put_literal(&t, "{");
    cause_put_members(&t, cause);
    json_text_put_literal(&t, "}");
    json_t *members = t.is_full ? NULL : parse(troupe_bytes(t.data, t.len));
    if (members == NULL && !t.is_full) /* the data has an integer beyond 64 bits */
        members = json_loadb(t.data, t.len, JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
    json_object_update(all, members);
    json_decref(members);
    arena_close(&arena);
}

/* Prints one object. The version is a string, as ProtoJSON has 64-bit integers. */
static void result_as_json(const struct troupe_call_result *r)
{
    char version[24];
    json_t *all = json_object();
    json_object_set_new(all, "status", json_string(troupe_status_name((int)r->status)));
    if (r->status == TROUPE_OK) {
        snprintf(version, sizeof version, "%" PRIu64, r->version);
        json_object_set_new(
            all, "ack",
            json_string(r->ack <= TROUPE_ACK_DURABLE ? output_acks[r->ack] : output_acks[0]));
        json_object_set_new(all, "version", json_string(version));
        json_t *reply = r->payload.len == 0 ? json_null() : parse(r->payload);
        json_object_set_new(all, "reply", reply != NULL ? reply : text_of(r->payload));
        if (r->message.len > 0)
            json_object_set_new(all, "warning", text_of(r->message));
    } else {
        json_object_set_new(all, "message", text_of(r->message));
        json_object_set_new(all, "answered", json_boolean(r->answered));
        add_cause(all, &r->cause);
    }
    if (r->owner_address.len != 0) {
        json_object_set_new(all, "owner", text_of(r->owner_node));
        json_object_set_new(all, "owner_address", text_of(r->owner_address));
    }
    json_dumpf(all, stdout, JSON_COMPACT);
    putchar('\n');
    json_decref(all);
}

/* An owner is told with whatever the owner has said, too. Only where it may not have been reached
 * is it worth asking it oneself. */
static bool may_help_to_ask_owner(const struct troupe_call_result *r)
{
    return r->status == TROUPE_UNAVAILABLE || r->status == TROUPE_DEADLINE_EXCEEDED;
}

void output_result(const struct troupe_call_result *r, bool json)
{
    if (json) {
        result_as_json(r);
        return;
    }
    if (r->status == TROUPE_OK) {
        put_payload(r->payload);
        if (r->message.len > 0)
            fprintf(stderr, "warning: %.*s\n", (int)r->message.len, (const char *)r->message.data);
        return;
    }
    fprintf(stderr, "%s: %.*s\n", troupe_status_name((int)r->status), (int)r->message.len,
            (const char *)r->message.data);
    if (r->cause.code.len > 0)
        fprintf(stderr, "code: %.*s\n", (int)r->cause.code.len, (const char *)r->cause.code.data);
    if (r->cause.data.len > 0)
        fprintf(stderr, "data: %.*s\n", (int)r->cause.data.len, (const char *)r->cause.data.data);
    if (r->owner_address.len != 0 && may_help_to_ask_owner(r))
        fprintf(stderr, "Its owner is %.*s at %.*s; try --node %.*s.\n", (int)r->owner_node.len,
                (const char *)r->owner_node.data, (int)r->owner_address.len,
                (const char *)r->owner_address.data, (int)r->owner_address.len,
                (const char *)r->owner_address.data);
}

struct troupe_call_result output_transaction(struct arena *arena,
                                             const struct troupe_call_result *result)
{
    struct troupe_call_result shown = *result;
    if (result->status != TROUPE_OK ||
        rpc_transaction_reply_to_json(arena, result->payload, &shown.payload) == 0)
        return shown;
    return (struct troupe_call_result){
        .status = TROUPE_INTERNAL,
        .answered = true,
        .message = troupe_bytes_of("executed, but the transaction's reply cannot be read")};
}

enum exit_code output_exit_code(const struct troupe_call_result *r)
{
    if (r->status == TROUPE_OK)
        return EXIT_OK;
    return r->answered && r->status != TROUPE_DEADLINE_EXCEEDED ? EXIT_ANSWERED : EXIT_UNREACHED;
}

/* Within quotes of the shell only their like means something. */
void output_call(FILE *file, const char *kind, const char *id, const char *method,
                 const char *request)
{
    fprintf(file, "call %s/%s %s", kind, id, method);
    if (request[0] == '\0' || strcmp(request, "{}") == 0)
        return;
    fputs(" '", file);
    for (; *request != '\0'; request++)
        if (*request == '\'')
            fputs("'\\''", file);
        else
            putc(*request, file);
    putc('\'', file);
}

static locale_t utf8_locale;

static void open_utf8_locale(void)
{
    utf8_locale = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
}

/* Adds up wcwidth, because wcswidth has no result for a text with one unprintable character. */
size_t output_width(const char *text, size_t len)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, open_utf8_locale);
    locale_t before = uselocale(utf8_locale);
    size_t width = 0;
    for (size_t at = 0; at < len;) {
        wchar_t c;
        size_t n = mbrtowc(&c, text + at, len - at, &(mbstate_t){0});
        bool is_valid = n > 0 && n <= len - at;
        int columns = is_valid ? wcwidth(c) : -1;
        width += columns < 0 ? 1 : (size_t)columns;
        at += is_valid ? n : 1;
    }
    uselocale(before);
    return width;
}

const char *output_number(uint64_t number, char text[OUTPUT_NUMBER_BYTES])
{
    char digits[24];
    int n = snprintf(digits, sizeof digits, "%" PRIu64, number);
    char *out = text;
    for (int i = 0; i < n; i++) {
        if (i > 0 && (n - i) % 3 == 0)
            *out++ = ',';
        *out++ = digits[i];
    }
    *out = '\0';
    return text;
}

const char *output_s(uint64_t number)
{
    return number == 1 ? "" : "s";
}

const char *output_bytes(uint64_t bytes, char text[OUTPUT_NUMBER_BYTES])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    double value = (double)bytes;
    size_t unit = 0;
    while (value >= 1024 && unit + 1 < sizeof units / sizeof units[0]) {
        value /= 1024;
        unit++;
    }
    snprintf(text, OUTPUT_NUMBER_BYTES, unit == 0 ? "%.0f %s" : "%.1f %s", value, units[unit]);
    return text;
}
