/* Shows a collection to a test, by paging through $entries. */
#include <jansson.h>
#include <stdlib.h>

#include "node/collections/entity/api.h"
#include "node/runtime/runtime_impl.h"
#include "sdk/testkit/world_impl.h"

static const char *print(struct world *w, const json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT | JSON_ENCODE_ANY);
    if (text == NULL)
        world__misuse("out of memory");
    const char *kept = world__print(&w->p->shown, "%s", text);
    free(text);
    return kept;
}

static void add_entry(struct world *w, json_t *entry, json_t *request, json_t *all)
{
    json_t *key = json_object_get(entry, "key"), *seq = json_object_get(entry, "seq");
    json_t *value = json_object_get(entry, "value");
    if (value == NULL)
        value = json_object_get(entry, "saved");
    if (key != NULL)
        json_object_setn(all, json_string_value(key), json_string_length(key), value);
    else
        json_object_set(all, print(w, seq), value);
    json_object_set(request, "after", key != NULL ? key : seq);
}

/* Adds the next page to `all`, and advances the request. Returns whether more may follow. */
static bool add_page(struct world *w, const struct place *at, json_t *request, json_t *all)
{
    struct troupe_bytes reply;
    if (!look__call(w, at, "$entries", troupe_bytes_of(print(w, request)), &reply))
        return false;
    json_t *page = json_loadb((const char *)reply.data, reply.len, JSON_ALLOW_NUL, NULL);
    if (page == NULL)
        world__misuse("world_entries_json: an entry cannot be shown as JSON");
    json_t *entries = json_object_get(page, "entries");
    size_t n = json_array_size(entries);
    for (size_t i = 0; i < n; i++)
        add_entry(w, json_array_get(entries, i), request, all);
    bool more = n == ENTRIES_READ_MAX || json_is_true(json_object_get(page, "truncated"));
    json_decref(page);
    return more;
}

const char *world_entries_json(struct world *w, const char *entity, const char *collection)
{
    struct place at = look__find(w, entity);
    json_t *request = json_pack("{s:s, s:i}", "name", collection, "limit", ENTRIES_READ_MAX);
    if (request == NULL)
        world__misuse("world_entries_json: the name of the collection is not UTF-8");
    json_t *all = json_object();
    while (add_page(w, &at, request, all))
        continue;
    const struct kind *kind = kinds_named(&w->p->t.nodes[w->p->node].rt->kinds, at.kind);
    if (json_object_size(all) == 0 &&
        format_collection(kind->def, troupe_bytes_of(collection)) == NULL)
        world__misuse("%s has no collection \"%s\"", entity, collection);
    const char *text = print(w, all);
    json_decref(request);
    json_decref(all);
    return text;
}
