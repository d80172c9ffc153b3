/* See line.h. */
#include "tools/cli/load/line.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/name.h"
#include "common/base/utf8.h"
#include "proto/json/number.h"
#include "proto/json/scan.h"
#include "proto/transaction.h"
#include "tools/cli/common/near.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/text_reader.h"

/* The keys that an object may have. */
struct shape {
    const char *keys[4];
    int keys_n;
    const char *expected;
};

static const struct shape of_call = {
    {"entity", "method", "payload", "ack"}, 4, "entity, method, payload or ack"};
static const struct shape of_transaction = {{"transaction", "ack"}, 2, "only ack with transaction"};
static const struct shape of_participant = {
    {"entity", "method", "payload"}, 3, "entity, method or payload"};

static bool wrong(char why[LOAD_WHY_BYTES], const char *format, const char *what)
{
    snprintf(why, LOAD_WHY_BYTES, format, what);
    return false;
}

static bool check_key(const char *key, const struct shape *shape, char why[LOAD_WHY_BYTES])
{
    static const char *const transaction = "transaction";
    for (int i = 0; i < shape->keys_n; i++)
        if (strcmp(key, shape->keys[i]) == 0)
            return true;
    const char *meant = near_find(key, shape->keys, shape->keys_n);
    if (meant == NULL && shape == &of_call)
        meant = near_find(key, &transaction, 1);
    if (meant == NULL)
        snprintf(why, LOAD_WHY_BYTES, "unknown key \"%.60s\"; expected %s", key, shape->expected);
    else
        snprintf(why, LOAD_WHY_BYTES, "unknown key \"%.60s\"; did you mean \"%s\"?", key, meant);
    return false;
}

static bool check_keys(json_t *object, const struct shape *shape, char why[LOAD_WHY_BYTES])
{
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at))
        if (!check_key(json_object_iter_key(at), shape, why))
            return false;
    return true;
}

static bool take_ack(const json_t *json, enum troupe_ack *ack, char why[LOAD_WHY_BYTES])
{
    const char *name = json_string_value(json);
    for (unsigned i = 0; output_acks[i] != NULL && name != NULL; i++)
        if (strcmp(output_acks[i], name) == 0) {
            *ack = (enum troupe_ack)i;
            return true;
        }
    return wrong(why, "%s", "\"ack\" must be \"memory\", \"replica\" or \"durable\"");
}

static bool take_text(const json_t *json, const char *key, struct troupe_bytes *text,
                      char why[LOAD_WHY_BYTES])
{
    if (json == NULL)
        return wrong(why, "\"%s\" is missing", key);
    if (!json_is_string(json))
        return wrong(why, "\"%s\" must be a string", key);
    *text = troupe_bytes(json_string_value(json), json_string_length(json));
    return true;
}

static bool take_payload(struct load_line *line, struct troupe_bytes text, char why[LOAD_WHY_BYTES])
{
    const json_t *json = json_object_get(line->json, "payload");
    if (json == NULL)
        return true;
    struct troupe_bytes source = troupe_bytes(NULL, 0);
    if (json_number_may_round(text))
        source = json_member_source(line->json, text, "payload");
    line->dumped = source.len > 0 ? strndup((const char *)source.data, source.len)
                                  : json_dumps(json, JSON_COMPACT | JSON_ENCODE_ANY);
    if (line->dumped == NULL)
        return wrong(why, "%s", "out of memory");
    line->payload = troupe_bytes_of(line->dumped);
    return true;
}

/* Reads the call in line->json, which was loaded from `text`. */
static bool take_call(struct load_line *line, struct troupe_bytes text, char why[LOAD_WHY_BYTES])
{
    const char *name_why = "";
    struct troupe_bytes entity;
    if (!take_text(json_object_get(line->json, "entity"), "entity", &entity, why) ||
        !take_text(json_object_get(line->json, "method"), "method", &line->method, why))
        return false;
    if (name_parse(entity, &line->kind, &line->id, &name_why) != 0)
        return wrong(why, "\"entity\": %s", name_why);
    return take_payload(line, text, why);
}

/* Reads one call of a transaction. Its payload lives in the arena, and its names in `json`. */
static bool take_participant(struct arena *arena, json_t *json, struct troupe_bytes text,
                             struct rpc_call *call, char why[LOAD_WHY_BYTES])
{
    struct load_line part = {.json = json};
    if (!json_is_object(json))
        return wrong(why, "%s", "expected an object, {\"entity\": …, \"method\": …}");
    if (!check_keys(json, &of_participant, why) || !take_call(&part, text, why))
        return false;
    *call = (struct rpc_call){.kind = part.kind,
                              .id = part.id,
                              .method = part.method,
                              .payload = arena_copy(arena, part.payload),
                              .format = RPC_JSON};
    free(part.dumped);
    return call->payload.data != NULL || wrong(why, "%s", "out of memory");
}

/* Makes the line one call of `$transaction`. */
static bool take_transaction(struct load_line *line, struct arena *arena, struct troupe_bytes text,
                             char why[LOAD_WHY_BYTES])
{
    const json_t *list = json_object_get(line->json, "transaction");
    struct rpc_call calls[RPC_TRANSACTION_CALLS_MAX], packed = {0};
    struct json_scan source = json_scan(json_member_source(line->json, text, "transaction"));
    size_t n = json_array_size(list);
    if (n == 0 || n > RPC_TRANSACTION_CALLS_MAX) {
        snprintf(why, LOAD_WHY_BYTES, "\"transaction\" must be an array of 1 to %d calls",
                 RPC_TRANSACTION_CALLS_MAX);
        return false;
    }
    json_scan_enter(&source, '[');
    for (size_t i = 0; i < n; i++) {
        char call_why[LOAD_WHY_BYTES];
        struct troupe_bytes element;
        if (!json_scan_next(&source, ']') || !json_scan_value(&source, &element))
            return wrong(why, "%s", "the transaction is nested too deeply");
        if (!take_participant(arena, json_array_get(list, i), element, &calls[i], call_why)) {
            snprintf(why, LOAD_WHY_BYTES, "call %zu of the transaction: %.200s", i + 1, call_why);
            return false;
        }
    }
    if (rpc_transaction_pack(arena, calls, n, &packed) != 0 ||
        (line->dumped = malloc(packed.payload.len)) == NULL)
        return wrong(why, "%s", "out of memory");
    memcpy(line->dumped, packed.payload.data, packed.payload.len);
    line->kind = packed.kind;
    line->id = packed.id;
    line->method = packed.method;
    line->payload = troupe_bytes(line->dumped, packed.payload.len);
    return true;
}

static bool take_all(struct load_line *line, struct troupe_bytes text, char why[LOAD_WHY_BYTES])
{
    if (!json_is_object(line->json))
        return wrong(why, "%s", "a line must be a JSON object, {\"entity\": …, \"method\": …}");
    bool is_transaction = json_object_get(line->json, "transaction") != NULL;
    const json_t *ack = json_object_get(line->json, "ack");
    if (!check_keys(line->json, is_transaction ? &of_transaction : &of_call, why) ||
        (ack != NULL && !take_ack(ack, &line->ack, why)))
        return false;
    if (!is_transaction)
        return take_call(line, text, why);
    struct arena arena;
    arena_init(&arena, 0, 0);
    bool taken = take_transaction(line, &arena, text, why);
    arena_close(&arena);
    return taken;
}

bool load_line_is_of_copy(struct troupe_bytes text)
{
    struct troupe_bytes value;
    uint8_t *plain = json_is_value(text, &value) ? NULL : malloc(text.len + 1);
    size_t len = 0;
    if (plain == NULL)
        return false;
    for (size_t i = 0; i < text.len; i++) {
        plain[len++] = text.data[i];
        i += text.data[i] == '\\' && i + 1 < text.len && text.data[i + 1] == '\\';
    }
    bool is_json = json_is_value(troupe_bytes(plain, len), &value);
    free(plain);
    return is_json;
}

bool load_line_parse(struct load_line *line, struct troupe_bytes text, enum troupe_ack ack,
                     char why[LOAD_WHY_BYTES])
{
    json_error_t error;
    *line = (struct load_line){.ack = ack};
    line->json =
        json_number_load(text, JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, &error);
    if (text.len > 0 && text.data[0] == '[')
        wrong(why, "%s", "a line must be a JSON object; convert an array with `jq -c '.[]' FILE`");
    else if (text.len > 1 && memchr(text.data, 0, text.len) != NULL)
        wrong(why, "%s", "the line has NUL bytes: " TEXT_READER_ADVICE);
    else if (line->json == NULL && !utf8_is_valid(text))
        wrong(why, "%s", "not UTF-8: " TEXT_READER_ADVICE);
    else if (line->json == NULL && load_line_is_of_copy(text))
        wrong(why, "%s", LOAD_LINE_OF_COPY);
    else if (line->json == NULL)
        snprintf(why, LOAD_WHY_BYTES, "not JSON: column %d: %s", error.column, error.text);
    else if (take_all(line, text, why))
        return true;
    load_line_close(line);
    return false;
}

void load_line_close(struct load_line *line)
{
    free(line->dumped);
    json_decref(line->json);
    *line = (struct load_line){0};
}
