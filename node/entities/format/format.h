/* How a kind's states and entries are represented. A plugin's state is a value of its own, saved as
 * protobuf or as opaque bytes (plugin.c). A worker's state is JSON text, both in memory and in the
 * store (worker.c). Other code treats a state as opaque, and uses `kind->format` for anything that
 * depends on the representation. The table of operations follows nng's nni_proto_sock_ops. */
#ifndef TROUPE_NODE_ENTITIES_FORMAT_FORMAT_H
#define TROUPE_NODE_ENTITIES_FORMAT_FORMAT_H

#include "node/entities/entities_impl.h"
#include "proto/json/json.h"

struct offer;
struct savepoint;

struct state_format {
    /* ---- conversion ---- */

    /* Saved states and entries are JSON, so an import checks them with from_json or format_pack. */
    bool saves_json;
    /* Converts JSON to a saved state, which points into the arena or into `json`. Errors:
     * TROUPE_EINVAL and TROUPE_EVERSION as for format_to_json, and those of json_to_message. For a
     * protobuf state, `why` gives the path of an unknown or mistyped field. For a worker's kind,
     * any JSON object passes; the worker validates the fields (ops/entity/replace.h). */
    int (*from_json)(const struct kind *k, uint32_t version, struct troupe_bytes json,
                     struct arena *arena, struct troupe_bytes *saved, char why[JSON_WHY_BYTES]);
    /* Converts row->state, of `version`, to the object that a map reads, in row->json. `e` is the
     * running entity, which may upgrade an older state, or NULL. Errors: as for format_to_json, and
     * those of the kind's `upgrade`. */
    int (*to_map_json)(struct entities *es, const struct kind *k, struct entity *e,
                       uint32_t version, struct arena *arena, struct store_row *row,
                       char why[JSON_WHY_BYTES]);
    /* Returns the type of a collection's values, or NULL for opaque bytes. */
    const ProtobufCMessageDescriptor *(*entry_type)(const struct kind *k, struct troupe_bytes name);

    /* ---- comparison of saved states and entries ---- */

    /* Both ignore escapes, whitespace and the order of members in JSON. */
    bool (*is_same)(struct troupe_bytes a, struct troupe_bytes b);
    uint64_t (*hash)(struct troupe_bytes saved);

    /* ---- versions ---- */

    /* Returns the newest version of a state or entry that this node may write. */
    uint32_t (*version_max)(const struct kind *k);
    /* Returns the version to save with the entity's current state. */
    uint32_t (*version_of)(const struct kind *k, const struct entity *e);
    /* Returns whether a running entity's state has the same version as the results of an offer. */
    bool (*is_upgraded)(const struct kind *k, const struct entity *e);
    /* Returns whether a state of `version` needs an `upgrade` that to_map_json cannot run. */
    bool (*awaits_upgrade)(const struct kind *k, uint32_t version);

    /* ---- the state in memory ---- */

    /* Points *saved at a running entity's state, until its next callback. Returns false if only
     * the kind's `save` can produce the saved form. */
    bool (*peek)(const struct entity *e, struct troupe_bytes *saved);
    /* Returns an estimate of the saved state's size. */
    uint32_t (*saved_bytes)(const struct entity *e);
    /* Returns the entity to the savepoint's state. After an error, the entity must crash. */
    int (*restore)(const struct savepoint *s, struct troupe_ctx *ctx);
    /* Returns whether run_offer can decide now. If not, the entity's next invocation asks a worker.
     */
    bool (*knows_offer)(struct entities *es, struct entity *e, const struct offer *o);
    /* Runs the kind's callbacks on an offer, and installs the result if o->keeps. Returns false if
     * the offer is refused; ctx->status and ctx->text then say why. */
    bool (*run_offer)(struct troupe_ctx *ctx, struct offer *o);
};

extern const struct state_format format_plugin;

/* Sets the format of each kind, including the kinds that workers may declare later. */
void format__assign(struct kinds *kinds);

/* Returns the version to save with the entity's current state. */
static inline uint32_t format_version_of(const struct entities *es, const struct entity *e)
{
    const struct kind *k = &es->kinds->all[e->kind];
    return k->format->version_of(k, e);
}

/* Converts a saved state of `version` to one line of NUL-terminated JSON in the arena, including
 * fields that have their default value. Errors, described in `why`: TROUPE_EINVAL (the kind has no
 * state schema), TROUPE_EVERSION (no schema for `version`), and those of json_from_message. */
int format_to_json(const struct kind *k, uint32_t version, struct troupe_bytes saved,
                   struct arena *arena, struct troupe_bytes *json, char why[JSON_WHY_BYTES]);
/* Does the part of `from_json` that both formats share. */
int format__from_json(const struct kind *k, uint32_t version, struct troupe_bytes json,
                      struct arena *arena, struct troupe_bytes *saved, char why[JSON_WHY_BYTES]);
/* Works like json_to_message, for a state or an entry, which may be nested deeper than a request.
 */
int format_pack(struct arena *arena, const ProtobufCMessageDescriptor *type,
                struct troupe_bytes json, struct troupe_bytes *saved, char why[JSON_WHY_BYTES]);

/* Returns the kind's declaration of the collection, or NULL. */
const struct troupe_collection *format_collection(const struct troupe_kind *def,
                                                  struct troupe_bytes name);

#endif
