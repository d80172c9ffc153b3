/* See form.h. */
#include "node/entities/admin/form.h"

#include <jansson.h>
#include <stdio.h>

#include "troupe/error.h"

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

int form_to_json(const struct kind *k, uint32_t version, struct troupe_bytes saved,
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

int form_from_json(const struct kind *k, uint32_t version, struct troupe_bytes json,
                   struct arena *arena, struct troupe_bytes *saved, char why[JSON_WHY_BYTES])
{
    int rc = check_known(k->def, version, why);
    if (rc != 0)
        return rc;
    if ((rc = json_to_message(arena, k->def->state, json, saved, why)) != 0)
        return rc;
    if (k->worker != NULL && (saved->len == 0 || saved->data[0] != '{'))
        return fail(TROUPE_EMALFORMED, why,
                    "the state must be a JSON object, such as {\"name\": 1}");
    return 0;
}

bool form_is_same(const struct kind *k, struct troupe_bytes a, struct troupe_bytes b)
{
    if (troupe_bytes_equal(a, b))
        return true;
    if (k->worker == NULL || a.len == 0 || b.len == 0)
        return false;
    json_t *x = json_loadb((const char *)a.data, a.len, JSON_ALLOW_NUL, NULL);
    json_t *y = json_loadb((const char *)b.data, b.len, JSON_ALLOW_NUL, NULL);
    bool same = json_equal(x, y) != 0;
    json_decref(x);
    json_decref(y);
    return same;
}
