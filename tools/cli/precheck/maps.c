/* Compares the installed maps with the new code. Predicts which rows a node would hold
 * (node/maps/map_fit.h), and which code it would refuse (node/workers/entity/reload.c). */
#include <stdlib.h>
#include <string.h>

#include "inventory.pb-c.h"
#include "proto/map/fit.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/precheck/precheck.h"

struct comparison {
    struct precheck *check;
    const Troupe__Rpc__Methods *deployed;
    const json_t *declared; /* the kind in the new code */
    struct arena arena;
};

static void report(struct comparison *c, const char *problem, const char *member)
{
    precheck_report_add(
        &c->check->report,
        (struct precheck_finding){.problem = problem, .kind = c->deployed->kind, .member = member});
}

static const char *collection_at(const struct comparison *c, size_t i)
{
    const json_t *collection = json_array_get(json_object_get(c->declared, "collections"), i);
    return json_string_value(json_object_get(collection, "name"));
}

static bool has_collection(const Troupe__Rpc__Methods *kind, const char *name)
{
    for (size_t i = 0; i < kind->n_collections; i++)
        if (strcmp(kind->collections[i]->name, name) == 0)
            return true;
    return false;
}

static void compare_collections(struct comparison *c)
{
    const char *name;
    for (size_t i = 0; (name = collection_at(c, i)) != NULL; i++)
        if (!has_collection(c->deployed, name) && strcmp(c->deployed->map_direction, "in") == 0)
            report(c, "map_has_in", name);
}

static bool find_new_suspects(struct comparison *c, const struct map_read *reads,
                              struct map_suspect **suspects)
{
    const json_t *collections = json_object_get(c->declared, "collections");
    const char **names = arena_calloc(&c->arena, json_array_size(collections) + 1, sizeof *names);
    char *schema = json_dumps(json_object_get(c->declared, "state"), JSON_COMPACT);
    /* With a version, only declared members count. */
    struct map_kind kind = {.schema = troupe_bytes_of(schema != NULL ? schema : "{}"),
                            .version = 1,
                            .collections = names};
    while (names != NULL && (names[kind.collections_n] = collection_at(c, kind.collections_n)))
        kind.collections_n++;
    bool ok = names != NULL && map_suspects_find(reads, &kind, &c->arena, suspects);
    free(schema);
    return ok;
}

/* Reports the reads of which the new code declares less than the deployed code. An inferred schema
 * omits members that the states may have, so a read that neither declares says nothing. Returns
 * false when out of memory. */
static bool compare_fields(struct comparison *c, const char *source, bool is_sqlite)
{
    struct sqlmap *map = arena_alloc(&c->arena, sizeof *map);
    struct map_kind deployed = {.schema = troupe_bytes_of(c->deployed->state_schema), .version = 1};
    struct sqlmap_mistake mistake;
    struct map_read *reads;
    struct map_suspect *before, *after;
    if (map == NULL)
        return false;
    sqlmap_parse_stored(map, troupe_bytes_of(source), is_sqlite ? SQL_SQLITE : SQL_POSTGRES,
                        &c->arena, &mistake);
    if (!map_reads_find(map, &c->arena, &reads) ||
        !map_suspects_find(reads, &deployed, &c->arena, &before) ||
        !find_new_suspects(c, reads, &after))
        return false;
    for (; after != NULL; after = after->next) {
        char path[MAP_PATH_BYTES];
        const struct map_suspect *was = before;
        while (was != NULL && was->read != after->read)
            was = was->next;
        if (was != NULL && was->declared_n <= after->declared_n)
            continue;
        map_read_write_path(after->read,
                            after->declared_n + (after->declared_n < after->read->steps_n), path);
        report(c, "field_mapped", path);
    }
    return true;
}

static const char *source_of(const Troupe__Rpc__Maps *maps, const char *kind)
{
    for (size_t i = 0; maps != NULL && i < maps->n_maps; i++)
        if (strcmp(maps->maps[i]->kind, kind) == 0)
            return maps->maps[i]->source;
    return NULL;
}

/* `maps` is NULL if the node has not listed them, for the reason in `why`. */
static void compare(struct comparison *c, const Troupe__Rpc__Maps *maps, const char *why)
{
    const char *source = source_of(maps, c->deployed->kind);
    if (c->deployed->map_direction[0] == '\0')
        return;
    compare_collections(c);
    const json_t *index = json_array_get(json_object_get(c->declared, "indexes"), 0);
    if (index != NULL && strcmp(c->deployed->map_direction, "in") == 0)
        report(c, "map_has_in", json_string_value(json_object_get(index, "name")));
    arena_init(&c->arena, 0, 0);
    if (maps == NULL || (source != NULL && !compare_fields(c, source, maps->sqlite)))
        precheck_report_add(&c->check->report,
                            (struct precheck_finding){.problem = "not_checked",
                                                      .kind = c->deployed->kind,
                                                      .member = "map",
                                                      .details = maps ? "out of memory" : why});
    arena_close(&c->arena);
}

int precheck_maps(struct precheck *check, struct troupe_client *client,
                  const Troupe__Rpc__Kinds *kinds)
{
    struct view unlisted, why;
    Troupe__Rpc__MapsRequest list = TROUPE__RPC__MAPS_REQUEST__INIT;
    ProtobufCMessage *maps = view_call(client, "maps", &list.base, &troupe__rpc__maps__descriptor,
                                       check->common.timeout_ms, &unlisted);
    int rc = EXIT_OK;
    for (size_t i = 0; rc == EXIT_OK && i < kinds->n_kinds; i++) {
        const Troupe__Rpc__Kind *kind = kinds->kinds[i];
        const struct precheck_worker *w = precheck_find(check, kind->name);
        if (w == NULL || kind->methods == 0)
            continue;
        Troupe__Rpc__MethodsRequest request = TROUPE__RPC__METHODS_REQUEST__INIT;
        request.kind = kind->name;
        request.schemas = true;
        ProtobufCMessage *deployed =
            view_call_node(client, kinds->node, "methods", &request.base,
                           &troupe__rpc__methods__descriptor, check->common.timeout_ms, &why);
        if (deployed == NULL) {
            rc = view_show_error(&why, check->common.json, stdout, stderr);
            break;
        }
        compare(&(struct comparison){.check = check,
                                     .deployed = (const void *)deployed,
                                     .declared = precheck_worker_kind(w, kind->name)},
                (const void *)maps, unlisted.message);
        protobuf_c_message_free_unpacked(deployed, NULL);
    }
    if (maps != NULL)
        protobuf_c_message_free_unpacked(maps, NULL);
    return rc;
}
