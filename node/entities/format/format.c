/* The parts that both formats share: see format.h. */
#include "node/entities/format/format.h"

#include <stdio.h>

#include "common/base/utf8.h"
#include "proto/json/scan.h"
#include "proto/json/type.h"
#include "troupe/error.h"

/* The SDKs allow 100 levels, and their encoding can add a few. A frame needs the rest. */
enum { SAVED_DEPTH_MAX = 112 };

void format__assign(struct kinds *kinds)
{
    for (size_t i = 0; i <= kinds->max; i++) {
        bool in_worker = i < kinds->n ? kinds->all[i].worker != NULL : i < kinds->max;
        kinds->all[i].format = in_worker ? &format_worker : &format_plugin;
    }
}

static int fail(int rc, char why[JSON_WHY_BYTES], const char *text)
{
    snprintf(why, JSON_WHY_BYTES, "%s", text);
    return rc;
}

static int check_known(const struct troupe_kind *def, uint32_t version, char why[JSON_WHY_BYTES])
{
    if (def->state == NULL)
        return fail(TROUPE_EINVAL, why, "the kind does not declare a state type");
    if (version > def->state_version)
        return fail(TROUPE_EVERSION, why,
                    "the state version is newer than this node's version of the kind");
    if (version < def->state_version && def->upgrade != NULL)
        return fail(TROUPE_EVERSION, why,
                    "the state has an older version; it is upgraded when the entity starts");
    return 0;
}

int format_to_json(const struct kind *k, uint32_t version, struct troupe_bytes saved,
                   struct arena *arena, struct troupe_bytes *json, char why[JSON_WHY_BYTES])
{
    char what[JSON_WHY_BYTES];
    *json = troupe_bytes(NULL, 0);
    int rc = check_known(k->def, version, why);
    if (rc != 0 || (rc = json_from_message(arena, k->def->state, saved, true, json, what)) == 0)
        return rc;
    *json = troupe_bytes(NULL, 0);
    snprintf(why, JSON_WHY_BYTES, "the state is not a valid %.60s: %.160s", k->def->state->name,
             what);
    return rc;
}

int format_pack(struct arena *arena, const ProtobufCMessageDescriptor *type,
                struct troupe_bytes json, struct troupe_bytes *saved, char why[JSON_WHY_BYTES])
{
    struct json_scan s = json_scan(json);
    s.depth = JSON_SCAN_DEPTH_MAX - SAVED_DEPTH_MAX;
    if (json_type_of(type) != NULL && utf8_is_valid(json) && json_scan_value(&s, saved) &&
        json_scan_is_done(&s))
        return 0;
    return json_to_message(arena, type, json, saved, why); /* also explains invalid JSON */
}

int format__from_json(const struct kind *k, uint32_t version, struct troupe_bytes json,
                      struct arena *arena, struct troupe_bytes *saved, char why[JSON_WHY_BYTES])
{
    int rc = check_known(k->def, version, why);
    return rc != 0 ? rc : format_pack(arena, k->def->state, json, saved, why);
}

const struct troupe_collection *format_collection(const struct troupe_kind *def,
                                                  struct troupe_bytes name)
{
    for (size_t i = 0; i < def->collections_n; i++) {
        if (troupe_bytes_equal(troupe_bytes_of(def->collections[i].name), name))
            return &def->collections[i];
    }
    return NULL;
}
