/* See fit.h. The schema is compared with the reads once. States are searched only for the reads
 * that the schema does not cover, so a map that matches its kind costs nothing per save. */
#include "proto/map/fit.h"

#include <jansson.h>
#include <string.h>

#include "proto/json/scan.h"

enum { COVERED = MAP_STEPS_MAX + 1, SCHEMA_DEPTH_MAX = 64 };

/* ---- the schema ---- */

struct comparison {
    const json_t *root;
    const struct map_read *read;
    bool trusts_untyped;  /* a part of the schema without a type covers every read */
    bool trusts_compound; /* an object or a list may be read as one value */
    bool is_complete;     /* an object has only the members that the schema lists */
};

static const json_t *get(const json_t *schema, const char *keyword)
{
    return json_object_get(schema, keyword);
}

static bool has_type(const json_t *schema, const char *name)
{
    const json_t *type = get(schema, "type");
    for (size_t i = 0; i == 0 || i < json_array_size(type); i++) {
        const char *text = json_string_value(json_is_array(type) ? json_array_get(type, i) : type);
        if (text != NULL && strcmp(text, name) == 0)
            return true;
    }
    return false;
}

static bool is_untyped(const json_t *schema)
{
    return get(schema, "type") == NULL && get(schema, "properties") == NULL &&
           get(schema, "enum") == NULL && get(schema, "const") == NULL;
}

/* Returns whether a draft would not read the value as a scalar: see tools/map/draft/shape.c. */
static bool is_compound(const json_t *schema)
{
    const json_t *example = json_array_get(get(schema, "examples"), 0);
    if (is_untyped(schema)) /* a Date or bytes of TypeScript */
        return get(schema, "format") != NULL || get(example, "$date") != NULL;
    return json_object_size(get(schema, "properties")) > 0 ||
           json_is_object(get(schema, "additionalProperties")) ||
           (has_type(schema, "array") && get(schema, "prefixItems") == NULL);
}

static unsigned max_of(unsigned a, unsigned b)
{
    return a > b ? a : b;
}

static unsigned count_declared(const struct comparison *c, const json_t *schema, unsigned at,
                               unsigned depth);

static unsigned count_in_member(const struct comparison *c, const json_t *schema, unsigned at,
                                unsigned depth)
{
    const json_t *members = get(schema, "properties"),
                 *others = get(schema, "additionalProperties");
    const json_t *member = get(members, c->read->steps[at].name);
    if (member != NULL)
        return count_declared(c, member, at + 1, depth);
    if (json_is_object(others))
        return count_declared(c, others, at + 1, depth);
    if (!has_type(schema, "object"))
        return at;
    bool is_dictionary = json_is_true(others) || (members == NULL && at > 0);
    return is_dictionary || (!c->is_complete && c->trusts_untyped) ? COVERED : at;
}

static unsigned count_in_entries(const struct comparison *c, const json_t *schema, unsigned at,
                                 unsigned depth)
{
    if (has_type(schema, "array"))
        return get(schema, "prefixItems") != NULL
                   ? COVERED
                   : count_declared(c, get(schema, "items"), at + 1, depth);
    if (c->read->steps[at].type == MAP_ELEMENTS || !has_type(schema, "object"))
        return at;
    json_t *members = json_object_get(schema, "properties");
    const json_t *others = get(schema, "additionalProperties");
    if (json_is_object(others) || members == NULL)
        return count_declared(c, others, at + 1, depth);
    unsigned n = at;
    for (void *it = json_object_iter(members); it != NULL && !c->read->is_drafted;
         it = json_object_iter_next(members, it))
        n = max_of(n, count_declared(c, json_object_iter_value(it), at + 1, depth));
    return n;
}

static unsigned count_in_choices(const struct comparison *c, const json_t *choices, unsigned at,
                                 unsigned depth)
{
    unsigned n = at, typed_n = 0;
    for (size_t i = 0; i < json_array_size(choices); i++) {
        const json_t *choice = json_array_get(choices, i);
        if (json_is_string(get(choice, "type")) && has_type(choice, "null"))
            continue;
        typed_n++;
        n = max_of(n, count_declared(c, choice, at, depth));
    }
    return at == c->read->steps_n && typed_n != 1 ? COVERED : n;
}

/* Returns how many steps of the read are declared, or COVERED. `schema` belongs to the value before
 * step `at`; NULL is a schema without a type. */
static unsigned count_declared(const struct comparison *c, const json_t *schema, unsigned at,
                               unsigned depth)
{
    static const char *const unions[] = {"anyOf", "oneOf", "allOf"};
    const char *ref = json_string_value(get(schema, "$ref"));
    if (depth++ == SCHEMA_DEPTH_MAX)
        return COVERED;
    if (ref != NULL && strrchr(ref, '/') != NULL)
        return count_declared(c, get(get(c->root, "$defs"), strrchr(ref, '/') + 1), at, depth);
    for (size_t i = 0; i < sizeof unions / sizeof *unions; i++)
        if (get(schema, unions[i]) != NULL)
            return count_in_choices(c, get(schema, unions[i]), at, depth);
    if (at == c->read->steps_n)
        return c->read->is_scalar && !c->trusts_compound && is_compound(schema) ? at : COVERED;
    if (is_untyped(schema))
        return c->trusts_untyped ? COVERED : at;
    return c->read->steps[at].type == MAP_MEMBER ? count_in_member(c, schema, at, depth)
                                                 : count_in_entries(c, schema, at, depth);
}

/* The SDKs infer schemas that have no keyword besides these two. */
static bool is_inferred(const json_t *root)
{
    return json_object_size(root) ==
           (size_t)(get(root, "type") != NULL) + (get(root, "properties") != NULL);
}

static unsigned count_for(const json_t *root, const struct map_kind *kind,
                          const struct map_read *read)
{
    for (size_t i = 0; i < kind->collections_n; i++)
        if (strcmp(read->steps[0].name, kind->collections[i]) == 0)
            return 0;
    struct comparison c = {.root = root, .read = read, .is_complete = !is_inferred(root)};
    if (kind->is_unchanged && !c.is_complete)
        return COVERED;
    c.trusts_compound = kind->is_unchanged;
    c.trusts_untyped =
        kind->is_unchanged || (!read->is_drafted && (c.is_complete || kind->version == 0));
    return count_declared(&c, root, 0, 0);
}

static bool has_covered_choice(const json_t *root, const struct map_kind *kind,
                               const struct map_read *reads, uint32_t choice)
{
    for (const struct map_read *r = reads; r != NULL && choice != 0; r = r->next)
        if (r->choice == choice && count_for(root, kind, r) == COVERED)
            return true;
    return false;
}

bool map_suspects_find(const struct map_read *reads, const struct map_kind *kind,
                       struct arena *arena, struct map_suspect **suspects)
{
    json_t *root =
        json_loadb((const char *)kind->schema.data, kind->schema.len, JSON_ALLOW_NUL, NULL);
    bool ok = true;
    *suspects = NULL;
    for (const struct map_read *r = reads; r != NULL && ok; r = r->next) {
        unsigned n = count_for(root, kind, r);
        if (n == COVERED || has_covered_choice(root, kind, reads, r->choice))
            continue;
        *suspects = arena_alloc(arena, sizeof **suspects);
        ok = *suspects != NULL;
        if (ok) {
            **suspects = (struct map_suspect){.read = r, .declared_n = n};
            suspects = &(*suspects)->next;
        }
    }
    json_decref(root);
    return ok;
}

/* ---- a state ---- */

struct walk {
    const struct map_suspect *suspect;
    struct map_misfit *misfit;
    struct arena arena; /* for names with escapes */
};

/* Returns whether a failure at step `at` is a misfit. The schema excuses the steps it declares. */
static bool fail_at(struct walk *w, unsigned at, bool is_missing)
{
    if (at < w->suspect->declared_n)
        return false;
    map_read_write_path(w->suspect->read, at + is_missing, w->misfit->path);
    w->misfit->is_missing = is_missing;
    return true;
}

static bool has_name(struct walk *w, struct troupe_bytes name, const char *wanted)
{
    struct json_scan s = json_scan(troupe_bytes(name.data - 1, name.len + 2));
    arena_rewind(&w->arena);
    return json_scan_string(&s, &w->arena, &name) &&
           troupe_bytes_equal(name, troupe_bytes_of(wanted));
}

static bool is_misfit(struct walk *w, struct troupe_bytes value, unsigned at)
{
    const struct map_read *read = w->suspect->read;
    struct json_scan s = json_scan(value);
    struct troupe_bytes name, inner;
    if (json_scan_null(&s))
        return false;
    bool is_array = value.data[0] == '[', is_object = value.data[0] == '{';
    if (at == read->steps_n)
        return read->is_scalar && (is_array || is_object) && fail_at(w, at, false);
    enum map_step_type type = read->steps[at].type;
    if (read->steps[at].parses_text && value.data[0] == '"')
        return false;
    if (is_array ? type == MAP_MEMBER : !is_object || type == MAP_ELEMENTS)
        return fail_at(w, at, false);
    json_scan_enter(&s, is_array ? '[' : '{');
    while (json_scan_next(&s, is_array ? ']' : '}') && (is_array || json_scan_name(&s, &name)) &&
           json_scan_value(&s, &inner)) {
        if (type == MAP_MEMBER && has_name(w, name, read->steps[at].name))
            return is_misfit(w, inner, at + 1);
        if (type != MAP_MEMBER && is_misfit(w, inner, at + 1))
            return true;
    }
    return type == MAP_MEMBER && fail_at(w, at, true);
}

bool map_misfit_find(const struct map_suspect *suspects, struct troupe_bytes state,
                     struct map_misfit *misfit)
{
    struct walk w = {.suspect = suspects, .misfit = misfit};
    bool found = false;
    if (suspects == NULL || !json_is_value(state, &state))
        return false;
    arena_init(&w.arena, 0, 0);
    while (w.suspect != NULL && !found) {
        uint32_t choice = w.suspect->read->choice;
        found = true;
        do { /* one argument of a `coalesce` is enough */
            found = found && is_misfit(&w, state, 0);
            w.suspect = w.suspect->next;
        } while (choice != 0 && w.suspect != NULL && w.suspect->read->choice == choice);
    }
    arena_close(&w.arena);
    return found;
}
