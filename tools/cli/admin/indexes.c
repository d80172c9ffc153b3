/* troupe indexes: shows the state of each index, or drops one. Only its owner knows why an entity
 * cannot be indexed, so every node is asked. */
#include <string.h>

#include "common/base/name.h"
#include "indexes.pb-c.h"
#include "proto/pack.h"
#include "tools/cli/admin/indexes_layout.h"
#include "tools/cli/cluster/question.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/snake_case.h"

enum { DEFAULT_TIMEOUT_MS = 5000, POLL_MS = 200 };

static const char about[] =
    "Lists the indexes with the progress of their builds, and the entities that cannot be\n"
    "indexed.\n"
    "\n"
    "`drop KIND INDEX` removes an index that no node declares any more, in the background.\n"
    "\n"
    "Examples:\n"
    "  troupe indexes\n"
    "  troupe indexes drop gig by_city";

static const char epilogue[] = "Exit codes: 0 success; 1 error reply; 2 usage error; 3 no reply.";

/* ---- listing ---- */

struct listing {
    json_t *indexes; /* by number */
    json_t *failures;
};

static void take_answer(void *data, const char *node, const ProtobufCMessage *message)
{
    const Troupe__Rpc__Indexes *answer = (const void *)message;
    const struct listing *l = data;
    char key[OUTPUT_NUMBER_BYTES], entity[NAME_KIND_BYTES_MAX + NAME_ID_BYTES_MAX + 2];
    for (size_t i = 0; i < answer->n_indexes; i++) {
        const Troupe__Rpc__Index *index = answer->indexes[i];
        const char *number = output_number(index->number, key);
        if (json_object_get(l->indexes, number) != NULL && index->why[0] == '\0')
            continue;
        json_object_set_new(l->indexes, number,
                            json_pack("{s:s, s:s, s:s, s:o, s:i, s:i, s:i, s:i}", "kind",
                                      index->kind, "name", index->name, "state", index->state,
                                      "why", view_text_json(index->why), "partitions",
                                      (int)answer->partitions, "pending", (int)index->pending,
                                      "missing", (int)index->missing, "stale", (int)index->stale));
    }
    for (size_t i = 0; i < answer->n_failures; i++) {
        const Troupe__Rpc__IndexFailure *f = answer->failures[i];
        snprintf(entity, sizeof entity, "%s/%.*s", f->kind, (int)f->id.len,
                 (const char *)f->id.data);
        json_array_append_new(l->failures,
                              json_pack("{s:o, s:o, s:o}", "entity", view_text_json(entity), "node",
                                        view_text_json(node), "why", view_text_json(f->why)));
    }
}

static int list(struct connection *connection, void *unused)
{
    (void)unused;
    struct listing l = {json_object(), json_array()};
    json_t *indexes = json_array(), *failed = json_array();
    const struct question question = {.method = "indexes",
                                      .answer = &troupe__rpc__indexes__descriptor,
                                      .take = take_answer,
                                      .data = &l};
    int rc = question_ask(&question, connection, failed);
    for (void *at = json_object_iter(l.indexes); at != NULL;
         at = json_object_iter_next(l.indexes, at))
        json_array_append(indexes, json_object_iter_value(at));
    if (rc == EXIT_OK && connection->common->json) {
        view_print_json(stdout, json_pack("{s:O, s:O, s:O}", "indexes", indexes, "failures",
                                          l.failures, "failed", failed));
    } else if (rc == EXIT_OK) {
        indexes_layout(stdout, indexes, l.failures);
    }
    json_decref(l.indexes);
    json_decref(l.failures);
    json_decref(indexes);
    json_decref(failed);
    return rc;
}

/* ---- dropping ---- */

static bool has_begun(const struct connection *connection, const Troupe__Rpc__DropIndex *request)
{
    struct view why;
    Troupe__Rpc__Indexes *all =
        (void *)view_call(connection->client, "indexes", NULL, &troupe__rpc__indexes__descriptor,
                          connection->common->timeout_ms, &why);
    bool is_begun = all != NULL;
    for (size_t i = 0; is_begun && i < all->n_indexes; i++) {
        const Troupe__Rpc__Index *index = all->indexes[i];
        is_begun = strcmp(index->kind, request->kind) != 0 ||
                   strcmp(index->name, request->name) != 0 || strcmp(index->state, "dropping") == 0;
    }
    troupe__rpc__indexes__free_unpacked(all, NULL);
    return is_begun;
}

static int drop(struct connection *connection, void *data)
{
    const Troupe__Rpc__DropIndex *request = data;
    const struct common *common = connection->common;
    struct view why;
    uint64_t until_ms = now_ms() + common->timeout_ms;
    ProtobufCMessage *reply =
        view_call(connection->client, "drop_index", &request->base,
                  &troupe__rpc__drop_index__descriptor, common->timeout_ms, &why);
    if (reply == NULL)
        return view_show_error(&why, common->json, stdout, stderr);
    protobuf_c_message_free_unpacked(reply, NULL);
    while (!has_begun(connection, request)) {
        if (now_ms() >= until_ms)
            return view_refuse(TROUPE_UNAVAILABLE,
                               "the store has not recorded the drop yet: see `troupe indexes`",
                               common->json);
        pause_ms(POLL_MS);
    }
    return list(connection, NULL);
}

int command_indexes(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    Troupe__Rpc__DropIndex request = TROUPE__RPC__DROP_INDEX__INIT;
    char *arguments[3];
    int n;
    const struct usage usage =
        USAGE("indexes", "[OPTION]... [drop KIND INDEX]", 0, 3, &common, NULL);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (n == 0)
        return command_connect(&usage, list, NULL);
    if (n != 3 || strcmp(arguments[0], "drop") != 0)
        return usage_error("indexes", "expected no arguments, or drop KIND INDEX");
    struct arena arena;
    arena_init(&arena, 0, 0);
    request.kind = pack_text((const char *)snake_case(&arena, arguments[1]).data);
    request.name = pack_text((const char *)snake_case(&arena, arguments[2]).data);
    rc = command_connect(&usage, drop, &request);
    arena_close(&arena);
    return rc;
}
