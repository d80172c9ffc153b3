/* See watchers.h. A mailbox holds at most one list. A list that cannot run or wait is dropped
 * without an answer, and node/topics repeats it. */
#include "node/entities/run/watchers.h"

static void notify(struct entities *es, uint8_t kind, struct troupe_bytes id,
                   enum watchers_notice notice, uint64_t serial)
{
    struct troupe_bytes name = es->kinds->all[kind].name, none = {NULL, 0};
    char text[NAME_ID_BYTES_MAX];
    if (name.len + 1 + id.len > sizeof text) /* the entity has no topic */
        return;
    memcpy(text, name.data, name.len);
    text[name.len] = ':';
    memcpy(text + name.len + 1, id.data, id.len);
    struct troupe_bytes topic = troupe_bytes(text, name.len + 1 + id.len);
    struct letter *l = letter_new(es->calls, MESSAGE_CAST, KIND_TOPIC, TOPIC_WATCHERS,
                                  name_topic_hash(topic), topic, none, none);
    if (l == NULL)
        return;
    l->status = (uint8_t)notice;
    l->call_id = serial;
    calls_post(es->calls, &l->m);
}

static void answer(struct entities *es, struct letter *list, enum watchers_notice notice)
{
    notify(es, list->m.kind, list->id, notice, list->call_id);
    letter_free(list);
}

static bool has_list_waiting(const struct entity *e)
{
    for (struct list *at = e->mailbox.next; at != &e->mailbox; at = at->next) {
        if (message_is_watchers(LIST_ENTRY(at, struct message, link)))
            return true;
    }
    return false;
}

void watchers__request(struct entities *es, struct entity *e, bool is_new)
{
    if (!has_list_waiting(e))
        notify(es, e->kind, troupe_bytes(e->id, e->id_len),
               is_new ? WATCHERS_STARTED : WATCHERS_RESUMED, 0);
}

void watchers__drop_first_list(struct entities *es, struct entity *e)
{
    struct message *m =
        e->mailbox_n == 1 ? LIST_ENTRY(e->mailbox.next, struct message, link) : NULL;
    if (m != NULL && message_is_watchers(m) && (letter_of(m)->status & WATCHERS_CHANGED) == 0)
        answer(es, letter_of(mailbox__pop(es, e)), WATCHERS_DONE);
}

/* Returns whether the callback could undo a removal. A new watcher may recreate a deleted entity,
 * as a call may, but not a purged one. In a partial list, a user who seems new may only have
 * reconnected after a move or a restart. */
static bool would_recreate(const struct entity *e, const struct letter *list)
{
    bool has_joined = (list->status & (WATCHERS_JOINED | WATCHERS_PARTIAL)) == WATCHERS_JOINED;
    return e->absent && !e->transient && (e->purged || (e->version > 0 && !has_joined));
}

static void deliver_to_active(struct entities *es, struct entity *e, struct message *m)
{
    unsigned stops = entity__stops(es, e, INPUT_EVENT);
    if (stops == 0)
        watchers__run(es, e, m, INPUT_EVENT);
    else if ((stops & ~WAITS_TURN) == 0 && !mailbox__is_full(es, e) && runqueue__wait(es, e))
        mailbox__push(es, e, m);
    else
        letter_free(letter_of(m));
}

void watchers__deliver(struct entities *es, struct entity *e, struct message *m)
{
    const struct kind *k = &es->kinds->all[m->kind];
    struct letter *list = letter_of(m);
    if (!k->open || k->breaker.tripped || partition__waits(es, m->partition_id) != 0 ||
        (e != NULL && has_list_waiting(e)))
        letter_free(list);
    else if (e != NULL && e->phase == ENTITY_ACTIVE)
        deliver_to_active(es, e, m);
    else if ((list->status & WATCHERS_CHANGED) != 0)
        entities_deliver(es, m); /* loads the entity, and puts the list into its mailbox */
    else
        answer(es, list, WATCHERS_DONE); /* the next start requests another list */
}

/* ---- the callback ---- */

/* Sets the array of names from the payload. Returns false if out of memory. */
static bool split_names(struct arena *arena, struct troupe_info *info)
{
    for (size_t i = 0; i < info->payload.len; i++)
        info->watchers_n += info->payload.data[i] == '\0';
    const char **names = arena_calloc(arena, info->watchers_n + 1, sizeof *names);
    const char *name = (const char *)info->payload.data;
    for (size_t i = 0; names != NULL && i < info->watchers_n; i++, name += strlen(name) + 1)
        names[i] = name;
    info->watchers = names;
    return names != NULL;
}

/* Replaces the names with a worker's request. Returns false if out of memory. */
static bool write_request(struct entities *es, const struct entity *e, struct arena *arena,
                          struct troupe_info *info)
{
    struct json_text json = {.arena = arena};
    json_text_put_literal(&json, "{\"users\":[");
    for (size_t i = 0; i < info->watchers_n; i++) {
        json_text_put_literal(&json, i == 0 ? "" : ",");
        json_text_put_string(&json, troupe_bytes_of(info->watchers[i]));
    }
    json_text_put_literal(&json, info->partial ? "],\"partial\":true," : "],\"partial\":false,");
    announced__put(es, e, info->payload.len, &json);
    json_text_put_literal(&json, "}");
    info->payload = troupe_bytes(json.data, json.len);
    info->watchers = NULL;
    info->watchers_n = 0;
    return !json.is_full;
}

void watchers__run(struct entities *es, struct entity *e, struct message *m,
                   enum entity_input input)
{
    struct letter *list = letter_of(m);
    if (would_recreate(e, list) || guard__is_reserved(es, e)) {
        answer(es, list, list->payload.len == 0 ? WATCHERS_DONE : WATCHERS_DECLINED);
        return;
    }
    bool in_worker = es->kinds->all[e->kind].worker != NULL;
    if (in_worker && !announced__are_known(es, e)) {
        letter_free(list);
        return;
    }
    struct info_origin nobody = {0};
    struct troupe_info info = {.type = TROUPE_INFO_WATCHERS,
                               .payload = list->payload,
                               .name = "",
                               .kind = "",
                               .method = "",
                               .label = "",
                               .key = "",
                               .partial = (list->status & WATCHERS_PARTIAL) != 0};
    struct arena arena;
    arena_init(&arena, 0, 0);
    if (!split_names(&arena, &info) || (in_worker && !write_request(es, e, &arena, &info))) {
        letter_free(list);
    } else if (!invocations__may_tell(es, e, &info, nobody)) {
        invocations__keep(es, e, m);
    } else {
        if ((list->status & WATCHERS_CHANGED) != 0)
            entity__use(es, e);
        announced__forget(e);
        handler__info(es, e, &info, nobody, input);
        answer(es, list, WATCHERS_DONE);
    }
    arena_close(&arena);
}
