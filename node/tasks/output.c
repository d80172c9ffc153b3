/* Shows the output of tasks to watchers: as events on the entity's topic, and by the method
 * $output, from which clients fill gaps. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/tasks/ended.h"
#include "node/tasks/tasks_impl.h"
#include "proto/json/scan.h"

/* ---- JSON ---- */

const char *tasks__key_in(uint64_t entity_hash, const struct plan_task *t, char key[TASK_KEY_BYTES])
{
    snprintf(key, TASK_KEY_BYTES, "%016" PRIx64 "%016" PRIx64, t->reminder->tag, entity_hash);
    return key;
}

const char *tasks__key(const struct plan_task *t, char key[TASK_KEY_BYTES])
{
    return tasks__key_in(t->e->hash, t, key);
}

void tasks__put_identity(struct json_text *json, const struct plan_task *t)
{
    char key[TASK_KEY_BYTES];
    json_text_put_literal(json, "{\"name\":");
    json_text_put_string(json, troupe_bytes_of(t->name));
    json_text_put_literal(json, ",\"label\":");
    json_text_put_string(json, t->label);
    json_text_put_literal(json, ",\"key\":");
    json_text_put_string(json, troupe_bytes_of(tasks__key(t, key)));
    json_text_put_literal(json, ",\"attempt\":");
    json_text_put_uint(json, t->attempt);
}

void tasks__put_value(struct json_text *json, struct troupe_bytes value)
{
    if (value.len == 0)
        json_text_put_literal(json, "null");
    else
        json_text_put(json, (const char *)value.data, value.len);
}

void tasks__put_items(struct json_text *json, struct troupe_bytes items)
{
    json_text_put_literal(json, "[");
    size_t first = json->len;
    if (items.len > 0)
        json_text_put(json, (const char *)items.data, items.len - 1);
    for (size_t i = first; !json->is_full && i < json->len; i++) {
        if (json->data[i] == '\n')
            json->data[i] = ',';
    }
    json_text_put_literal(json, "]");
}

const char *tasks__outcome_name(const struct plan_task *t)
{
    if (t->phase != TASK_FINISHED || t->status == TROUPE_CANCELLED)
        return "cancelled";
    return t->status == TROUPE_OK ? "ok" : "failed";
}

/* Writes the task with some of its items, and leaves the object open. */
static void put_update(struct json_text *json, const struct plan_task *t, uint32_t from,
                       struct troupe_bytes items)
{
    tasks__put_identity(json, t);
    json_text_put_literal(json, ",\"from\":");
    json_text_put_uint(json, from);
    json_text_put_literal(json, ",\"items\":");
    tasks__put_items(json, items);
}

static void put_ended(struct json_text *json, const struct plan_task *t)
{
    json_text_put_literal(json, ",\"ended\":");
    json_text_put_string(json, troupe_bytes_of(tasks__outcome_name(t)));
}

/* ---- events ---- */

/* Returns NULL if the entity has no topic or memory has run out. Watchers then notice a gap. */
static struct letter *make_event(const struct plan_task *t, uint32_t from,
                                 struct troupe_bytes items, bool ended)
{
    struct entities *es = t->queue->es;
    struct json_text json = {.arena = &es->tasks->scratch};
    char name[NAME_ID_BYTES_MAX];
    struct troupe_bytes topic = publish__own_topic(es, t->e, name);
    json_text_put_literal(&json, "{\"$task\":");
    put_update(&json, t, from, items);
    if (ended)
        put_ended(&json, t);
    json_text_put_literal(&json, "}}");
    struct letter *l = NULL;
    if (topic.len > 0 && !json.is_full && (ended || letters_have_room(es->calls, KIND_TOPIC)))
        l = publish__letter(es, t->e, TOPIC_PUBLISH, topic, troupe_bytes(json.data, json.len));
    if (l != NULL)
        letter_count(es->calls, l);
    arena_reset(&es->tasks->scratch);
    return l;
}

/* Returns the first items that fit into one event, and their number in *n. */
static struct troupe_bytes first_chunk(struct troupe_bytes items, uint32_t *n)
{
    size_t len = 0;
    *n = 0;
    for (size_t i = 0; i < items.len && i <= TASK_ITEM_BYTES_MAX; i++) {
        if (items.data[i] == '\n') {
            len = i + 1;
            ++*n;
        }
    }
    INVARIANT(*n > 0 || items.len == 0);
    return troupe_bytes(items.data, len);
}

void tasks__publish(const struct plan_task *t, uint32_t from, struct troupe_bytes items)
{
    do {
        uint32_t n;
        struct letter *l = make_event(t, from, first_chunk(items, &n), false);
        if (l != NULL)
            save__output(t->queue->es, t->e, &l->m);
        from += n;
        items = task_skip_items(items, n);
    } while (items.len > 0);
}

static void keep_output(const struct plan_task *t)
{
    struct entities *es = t->queue->es;
    struct json_text json = {.arena = &es->tasks->scratch};
    put_update(&json, t, 0, task_output_items(&t->output));
    put_ended(&json, t);
    json_text_put_literal(&json, "}");
    if (!json.is_full)
        ended__keep(es, t->e, t->reminder->tag, troupe_bytes(json.data, json.len));
    arena_reset(&es->tasks->scratch);
}

void tasks__publish_end(const struct plan_task *t, struct troupe_ctx *ctx)
{
    if (!t->emitted)
        return;
    keep_output(t);
    struct letter *l = make_event(t, t->output.n, troupe_bytes(NULL, 0), true);
    if (l != NULL && ctx != NULL)
        list_push(&ctx->letters, &l->m.link);
    else if (l != NULL)
        save__output(t->queue->es, t->e, &l->m);
}

/* ---- $output ---- */

/* Returns the JSON of the ended task with that key. Empty: it is not kept, or runs again. */
static struct troupe_bytes find_ended(const struct troupe_ctx *ctx, struct troupe_bytes key)
{
    const struct plans *p = entity__plans(ctx->e);
    char hex[TASK_KEY_BYTES / 2 + 1] = "";
    if (key.len != TASK_KEY_BYTES - 1 || ctx->e->absent)
        return troupe_bytes(NULL, 0);
    memcpy(hex, key.data, sizeof hex - 1);
    uint64_t tag = strtoull(hex, NULL, 16);
    const struct plan_task *t = task_with_tag(p, tag);
    return t != NULL && t->emitted ? troupe_bytes(NULL, 0) : ended__find(ctx->es, ctx->e, tag);
}

/* Appends the ended tasks that the request names, as in {"keys":["9f..."]}, each at most once. */
static void put_requested(struct json_text *json, const struct troupe_ctx *ctx,
                          const char *separator)
{
    struct json_scan s = json_scan(message_payload(ctx->m));
    const uint8_t *listed[ENDED_OUTPUTS_MAX];
    size_t listed_n = 0;
    struct troupe_bytes name, key;
    if (!json_scan_enter(&s, '{') || !json_scan_next(&s, '}') || !json_scan_name(&s, &name) ||
        !troupe_bytes_equal(name, troupe_bytes_of("keys")) || !json_scan_enter(&s, '['))
        return;
    while (json_scan_next(&s, ']') && json_scan_string(&s, json->arena, &key)) {
        struct troupe_bytes ended = find_ended(ctx, key);
        size_t i = 0;
        while (i < listed_n && listed[i] != ended.data)
            i++;
        if (ended.len == 0 || i < listed_n)
            continue;
        INVARIANT(listed_n < ENDED_OUTPUTS_MAX);
        listed[listed_n++] = ended.data;
        json_text_put_literal(json, separator);
        json_text_put(json, (const char *)ended.data, ended.len);
        separator = ",";
    }
}

void tasks__read_output(struct troupe_ctx *ctx)
{
    const struct plans *p = entity__plans(ctx->e);
    struct json_text json = {.arena = &ctx->es->scratch};
    const char *separator = "";
    json_text_put_literal(&json, "{\"tasks\":[");
    for (const struct plan_task *t = NULL; (t = task_next_emitting(p, t)) != NULL;) {
        json_text_put_literal(&json, separator);
        put_update(&json, t, 0, task_output_items(&t->output));
        json_text_put_literal(&json, "}");
        separator = ",";
    }
    put_requested(&json, ctx, separator);
    json_text_put_literal(&json, "]}");
    if (json.is_full)
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "no memory for the reply: retry");
    else
        troupe_reply(ctx, troupe_bytes(json.data, json.len));
    handler__conclude(ctx, TROUPE_UNCHANGED);
}
