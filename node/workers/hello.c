/* See hello.h. */
#include "node/workers/hello.h"

#include <jansson.h>
#include <stdio.h>

#include "common/base/name.h"
#include "common/base/text.h"
#include "proto/index/declared.h"
#include "proto/json/scan.h"
#include "proto/layout/layout.h"
#include "troupe/error.h"

const char *const worker_type_names[WORKER_TYPES_N] = {
    [WORKER_UPGRADE] = "upgrade",   [WORKER_START] = "start",       [WORKER_TIMER] = "timer",
    [WORKER_REMINDER] = "reminder", [WORKER_EVENT] = "event",       [WORKER_SENT] = "sent",
    [WORKER_JUDGE] = "judge",       [WORKER_TAKEN] = "taken",       [WORKER_REREAD] = "reread",
    [WORKER_VIEW] = "view",         [WORKER_WATCHERS] = "watchers",
};

struct reader {
    uint32_t code; /* for worker_kind.code */
    struct arena *arena;
    char *why; /* WORKER_WHY_BYTES */
    const char *kind, *method;
    int rc;
};

static int fail(struct reader *r, const char *field, const char *wanted)
{
    const char *dot = r->method[0] == '\0' ? "" : ".";
    if (r->rc == 0)
        snprintf(r->why, WORKER_WHY_BYTES, "%s%s%s%s%s: %s", r->kind, dot, r->method,
                 r->kind[0] == '\0' ? "" : ": ", field, wanted);
    return r->rc = TROUPE_EMALFORMED;
}

static int fail_memory(struct reader *r)
{
    if (r->rc == 0)
        snprintf(r->why, WORKER_WHY_BYTES, "the node is out of memory, or the hello is too large");
    return r->rc = TROUPE_ENOMEM;
}

/* ---- fields; each may be missing ---- */

static const char *text(struct reader *r, const json_t *object, const char *field,
                        const char *fallback)
{
    const json_t *value = json_object_get(object, field);
    if (value == NULL || json_is_null(value))
        return fallback;
    if (!json_is_string(value)) {
        fail(r, field, "expected a string");
        return fallback;
    }
    const char *copy = arena_printf(r->arena, "%s", json_string_value(value));
    if (copy == NULL)
        fail_memory(r);
    return copy == NULL ? fallback : copy;
}

static uint32_t number(struct reader *r, const json_t *object, const char *field, uint32_t fallback,
                       uint32_t max)
{
    const json_t *value = json_object_get(object, field);
    if (value == NULL || json_is_null(value))
        return fallback;
    json_int_t n = json_is_integer(value) ? json_integer_value(value) : -1;
    if (n >= 0 && n <= (json_int_t)max)
        return (uint32_t)n;
    char wanted[64];
    snprintf(wanted, sizeof wanted, "expected an integer from 0 to %u", max);
    fail(r, field, wanted);
    return fallback;
}

/* The type of what is JSON itself, by its schema. */
static const ProtobufCMessageDescriptor *type(struct reader *r, const json_t *object,
                                              const char *field)
{
    const json_t *value = json_object_get(object, field);
    struct json_type *t = arena_alloc(r->arena, sizeof *t);
    const char *dot = r->method[0] == '\0' ? "" : ".";
    const char *name = arena_printf(r->arena, "%s%s%s.%s", r->kind, dot, r->method, field);
    char *schema = json_is_object(value) ? json_dumps(value, JSON_COMPACT) : NULL;
    struct troupe_bytes copy = troupe_bytes(NULL, 0);
    if (schema != NULL)
        copy = arena_copy(r->arena, troupe_bytes_of(schema));
    if (value != NULL && !json_is_null(value) && !json_is_object(value))
        fail(r, field, "expected a JSON Schema object");
    else if (t == NULL || name == NULL || (schema != NULL && copy.data == NULL))
        fail_memory(r);
    free(schema);
    if (r->rc != 0)
        return NULL;
    json_type_init(t, name, copy);
    return &t->type;
}

/* ---- methods ---- */

static bool read_switch(struct reader *r, const json_t *from, const char *key, bool otherwise)
{
    const json_t *value = json_object_get(from, key);
    if (value != NULL && !json_is_boolean(value))
        fail(r, key, "expected true or false");
    return json_is_boolean(value) ? json_is_true(value) : otherwise;
}

static unsigned read_flags(struct reader *r, const json_t *from)
{
    static const struct {
        const char *name;
        unsigned flags;
    } keeps[] = {{"durable", TROUPE_METHOD_DURABLE},
                 {"soon", 0},
                 {"volatile", 0},
                 {"read", TROUPE_METHOD_READ},
                 {"delete", TROUPE_METHOD_DURABLE}};
    const char *keep = text(r, from, "keep", "durable");
    unsigned flags = read_switch(r, from, "ids", true) ? 0 : TROUPE_METHOD_NO_IDS;
    flags |= read_switch(r, from, "internal", false) ? TROUPE_METHOD_INTERNAL : 0;
    flags |= read_switch(r, from, "transaction", false) ? TROUPE_METHOD_TRANSACTION : 0;
    for (size_t i = 0; i < sizeof keeps / sizeof keeps[0]; i++) {
        if (strcmp(keep, keeps[i].name) == 0)
            return keeps[i].flags | flags;
    }
    fail(r, "keep", "expected durable, soon, volatile, read or delete");
    return 0;
}

static const char *const *read_parameters(struct reader *r, const json_t *method)
{
    json_t *properties = json_object_get(json_object_get(method, "request"), "properties");
    if (!json_is_object(properties) && !json_is_false(json_object_get(method, "takes_request")))
        return NULL;
    const char **names = arena_calloc(r->arena, json_object_size(properties) + 1, sizeof *names);
    bool good = names != NULL;
    void *at = json_object_iter(properties);
    for (size_t i = 0; good && at != NULL; i++, at = json_object_iter_next(properties, at)) {
        names[i] = arena_printf(r->arena, "%s", json_object_iter_key(at));
        good = names[i] != NULL;
    }
    if (!good)
        fail_memory(r);
    return names;
}

static int read_methods(struct reader *r, const json_t *from, struct worker_kind *k)
{
    const json_t *all = json_object_get(from, "methods");
    if (all != NULL && !json_is_array(all))
        return fail(r, "methods", "expected a list");
    size_t n = json_array_size(all);
    struct troupe_method *methods = arena_calloc(r->arena, n + 1, sizeof *methods);
    struct worker_method *details = arena_calloc(r->arena, n + 1, sizeof *details);
    if (methods == NULL || details == NULL)
        return fail_memory(r);
    for (size_t i = 0; i < n && r->rc == 0; i++) {
        const json_t *m = json_array_get(all, i);
        if (!json_is_object(m))
            return fail(r, "methods", "expected a list of objects");
        r->method = "";
        r->method = text(r, m, "name", "");
        methods[i] = (struct troupe_method){.name = r->method,
                                            .request = type(r, m, "request"),
                                            .response = type(r, m, "reply"),
                                            .flags = read_flags(r, m)};
        details[i].timeout_ms = number(r, m, "timeout_ms", WORKER_TIMEOUT_MS, 3600000);
        details[i].is_volatile = strcmp(text(r, m, "keep", "durable"), "volatile") == 0;
        details[i].repeatable = read_switch(r, m, "repeatable", false);
        uint32_t batch_bytes = number(r, m, "batch_bytes", 0, UINT32_MAX);
        details[i].batch_bytes = details[i].repeatable ? batch_bytes : 0;
        details[i].text = text(r, m, "text", "");
        details[i].parameters = read_parameters(r, m);
    }
    r->method = "";
    k->kind.methods = n == 0 ? NULL : methods;
    k->kind.methods_n = n;
    k->methods = details;
    return r->rc;
}

/* ---- kinds ---- */

static unsigned read_handles(struct reader *r, const json_t *from)
{
    const json_t *all = json_object_get(from, "handles");
    unsigned handles = 0;
    if (all != NULL && !json_is_array(all))
        fail(r, "handles", "expected a list of names");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *name = json_string_value(json_array_get(all, i));
        for (unsigned t = 0; name != NULL && t < WORKER_TYPES_N;
             t++) /* others are of later nodes */
            handles |= strcmp(name, worker_type_names[t]) == 0 ? 1U << t : 0;
    }
    return handles;
}

static struct troupe_kind_options read_options(struct reader *r, const json_t *from)
{
    const json_t *o = json_object_get(from, "options");
    if (o != NULL && !json_is_object(o))
        fail(r, "options", "expected an object");
    return (struct troupe_kind_options){
        .idle_timeout_ms = number(r, o, "idle_timeout_ms", 0, UINT32_MAX),
        .persist_interval_ms = number(r, o, "persist_interval_ms", 0, UINT32_MAX),
        .mailbox_max = number(r, o, "mailbox_max", 0, UINT16_MAX),
        .max_restarts = number(r, o, "max_restarts", 0, UINT32_MAX),
        .restart_window_ms = number(r, o, "restart_window_ms", 0, UINT32_MAX),
        .request_window_ms = number(r, o, "request_window_ms", 0, UINT32_MAX),
        .request_ids_max = number(r, o, "request_ids_max", 0, UINT32_MAX),
    };
}

static int read_collections(struct reader *r, const json_t *from, struct troupe_kind *kind)
{
    const json_t *all = json_object_get(from, "collections");
    size_t n = json_array_size(all);
    if (all != NULL && !json_is_array(all))
        return fail(r, "collections", "expected a list of objects");
    struct troupe_collection *collections = arena_calloc(r->arena, n, sizeof *collections);
    if (collections == NULL)
        return fail_memory(r);
    for (size_t i = 0; i < n && r->rc == 0; i++) {
        const json_t *one = json_array_get(all, i);
        const char *form = text(r, one, "type", "");
        collections[i] = (struct troupe_collection){.name = text(r, one, "name", ""),
                                                    .is_log = strcmp(form, "log") == 0,
                                                    .value = type(r, one, "value")};
        if (!collections[i].is_log && strcmp(form, "table") != 0)
            return fail(r, "collections", "expected the type \"table\" or \"log\"");
    }
    kind->collections = collections;
    kind->collections_n = n;
    return r->rc;
}

static void read_rules(struct reader *r, json_t *all, struct troupe_policy *policy)
{
    size_t n = json_object_size(all);
    struct troupe_rule *calls = arena_calloc(r->arena, n + 1, sizeof *calls);
    bool has_memory = calls != NULL;
    void *at = json_object_iter(all);
    for (size_t i = 0; has_memory && at != NULL; i++, at = json_object_iter_next(all, at)) {
        calls[i].method = arena_printf(r->arena, "%s", json_object_iter_key(at));
        calls[i].roles = text(r, all, json_object_iter_key(at), "");
        has_memory = calls[i].method != NULL;
    }
    if (!has_memory)
        fail_memory(r);
    policy->calls = n == 0 ? NULL : calls;
    policy->calls_n = n;
}

static int read_policy(struct reader *r, const json_t *kind, struct worker_kind *k)
{
    const json_t *from = json_object_get(kind, "policy");
    json_t *calls = json_object_get(from, "calls");
    const char *why;
    if (from == NULL)
        return r->rc;
    if (!json_is_object(from) || (calls != NULL && !json_is_object(calls)))
        return fail(r, "policy", "expected an object, whose `calls` is an object");
    struct troupe_policy *policy = arena_calloc(r->arena, 1, sizeof *policy);
    if (policy == NULL)
        return fail_memory(r);
    read_rules(r, calls, policy);
    policy->view = text(r, from, "view", "");
    policy->output = text(r, from, "output", "");
    k->kind.policy = policy;
    k->parent = text(r, from, "parent", NULL);
    if (k->parent != NULL &&
        (k->parent[0] == '$' || name_check_kind(troupe_bytes_of(k->parent), &why) != 0))
        return fail(r, "parent", "expected the name of a kind");
    return r->rc;
}

/* Stands in for troupe_index.rows: a worker sends the rows with its results. */
static int rows_of_worker(struct troupe_ctx *ctx, const void *state)
{
    (void)ctx, (void)state;
    return TROUPE_EINVAL;
}

static struct troupe_index read_index(struct reader *r, const json_t *from)
{
    r->method = "";
    r->method = text(r, from, "name", "");
    uint32_t version =
        index_worker_version(number(r, from, "version", 0, UINT32_MAX), text(r, from, "where", ""),
                             text(r, from, "fields", ""));
    return (struct troupe_index){.name = r->method,
                                 .by = text(r, from, "by", NULL),
                                 .order = text(r, from, "order", NULL),
                                 .order_types = text(r, from, "order_types", NULL),
                                 .version = version,
                                 .rows = rows_of_worker,
                                 .value = type(r, from, "value"),
                                 .roles = text(r, from, "roles", NULL),
                                 .roles_of = text(r, from, "roles_of", NULL)};
}

static struct worker_groups read_groups(struct reader *r, const json_t *from)
{
    const json_t *all = json_object_get(from, "by_values");
    struct worker_groups groups = {.type = text(r, from, "by_type", "")};
    size_t n = json_array_size(all);
    const char **values = n == 0 ? NULL : arena_calloc(r->arena, n + 1, sizeof *values);
    if (n > 0 && values == NULL)
        fail_memory(r);
    for (size_t i = 0; r->rc == 0 && values != NULL && i < n; i++) {
        const char *value = json_string_value(json_array_get(all, i));
        if (value == NULL)
            fail(r, "by_values", "expected a list of strings");
        else if ((values[i] = arena_printf(r->arena, "%s", value)) == NULL)
            fail_memory(r);
    }
    groups.values = values;
    return groups;
}

static int read_indexes(struct reader *r, const json_t *from, struct worker_kind *k)
{
    const json_t *all = json_object_get(from, "indexes");
    size_t n = json_array_size(all);
    if (all != NULL && !json_is_array(all))
        return fail(r, "indexes", "expected a list of objects");
    struct troupe_index *indexes = arena_calloc(r->arena, n, sizeof *indexes);
    struct worker_groups *groups = arena_calloc(r->arena, n, sizeof *groups);
    if (indexes == NULL || groups == NULL)
        return fail_memory(r);
    for (size_t i = 0; i < n; i++) {
        indexes[i] = read_index(r, json_array_get(all, i));
        groups[i] = read_groups(r, json_array_get(all, i));
    }
    r->method = "";
    k->kind.indexes = n == 0 ? NULL : indexes;
    k->kind.indexes_n = n;
    k->groups = groups;
    k->code = n == 0 ? 0 : r->code;
    return r->rc;
}

/* Returns the last name of a path such as "profile.iban", "/card/pin" or "card.*", without blanks.
 * Hiding that name at every depth hides at least what the author meant. */
static const char *last_name(struct reader *r, const char *path)
{
    char *rest = arena_printf(r->arena, "%s.", path);
    const char *last = rest == NULL ? NULL : path;
    while (rest != NULL && *rest != '\0') {
        char *step = rest;
        rest += strcspn(rest, "./[]*\"'\r\n");
        *rest++ = '\0';
        step = text_trim(step);
        last = step[strspn(step, "0123456789")] == '\0' ? last : step;
    }
    return last;
}

/* A path counts as its last name only for what is hidden. */
static const char *const *read_names(struct reader *r, const json_t *history, const char *key,
                                     bool has_paths, size_t *count)
{
    enum { NAMES_MAX = 64, NAME_BYTES_MAX = 255 };
    const json_t *all = json_object_get(history, key);
    const char **names = arena_calloc(r->arena, 2 * json_array_size(all) + 1, sizeof *names);
    bool is_valid = all == NULL || (json_is_array(all) && json_array_size(all) <= NAMES_MAX);
    bool has_memory = names != NULL;
    size_t n = 0;
    for (size_t i = 0; is_valid && has_memory && i < json_array_size(all); i++) {
        const char *given = json_string_value(json_array_get(all, i));
        is_valid = given != NULL && given[0] != '\0' && strlen(given) <= NAME_BYTES_MAX &&
                   strchr(given, ',') == NULL;
        const char *name = is_valid ? arena_printf(r->arena, "%s", given) : "";
        const char *last = name == NULL ? NULL : last_name(r, name);
        has_memory = last != NULL;
        names[n++] = name;
        if (has_memory && has_paths && strcmp(name, last) != 0)
            names[n++] = last;
    }
    if (!is_valid)
        fail(r, key, "expected a list of at most 64 names of 1 to 255 bytes, without commas");
    if (!has_memory)
        fail_memory(r);
    *count = n;
    return names;
}

static int read_history(struct reader *r, const json_t *kind, struct worker_kind *k)
{
    enum { CHANGES = 1000, CHANGES_MAX = 1000000, DAYS = 30, DAYS_MAX = 3650 };
    const json_t *from = json_object_get(kind, "history");
    if (from == NULL || !json_is_object(from))
        return from == NULL ? r->rc : fail(r, "history", "expected an object");
    struct worker_history *history = arena_alloc(r->arena, sizeof *history);
    if (history == NULL)
        return fail_memory(r);
    history->changes = number(r, from, "changes", CHANGES, CHANGES_MAX);
    history->days = number(r, from, "days", DAYS, DAYS_MAX);
    history->redact.names = read_names(r, from, "redact", true, &history->redact.n);
    history->redact.shown = read_names(r, from, "requests", false, &history->redact.shown_n);
    history->after_delete = read_switch(r, from, "after_delete", false);
    k->history = history;
    if (history->changes == 0 || history->days == 0)
        return fail(r, "history", "`changes` and `days` must be at least 1");
    return r->rc;
}

/* Takes the reference to `value`, which may be NULL. */
static const char *dump(struct reader *r, json_t *value)
{
    char *dumped = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);
    const char *copy = dumped == NULL ? NULL : arena_printf(r->arena, "%s", dumped);
    free(dumped);
    json_decref(value);
    if (copy == NULL)
        fail_memory(r);
    return copy;
}

static int read_layout(struct reader *r, const json_t *kind, struct worker_kind *k)
{
    json_t *from = json_object_get(kind, "layout"), *removed = json_object_get(from, "removed");
    const json_t *schema = json_object_get(from, "schema");
    if (from == NULL)
        return r->rc;
    if (!json_is_object(schema) || (removed != NULL && !json_is_array(removed)))
        return fail(r, "layout", "expected an object with a `schema`, whose `removed` is a list");
    k->layout.text =
        dump(r, json_pack("{ss sb sb so}", "language", text(r, from, "language", ""), "upgrade",
                          read_switch(r, from, "upgrade", false), "upgrade_entry",
                          read_switch(r, from, "upgrade_entry", false), "fields",
                          layout_of_schema(schema)));
    k->layout.removed = dump(r, removed == NULL ? json_array() : json_incref(removed));
    uint64_t hash = worker_hash(k->kind.state_version, troupe_bytes_of(k->kind.name));
    k->layout.hash = worker_hash(hash, troupe_bytes_of(k->layout.text)) >> 1 | 1;
    return r->rc;
}

static int read_kind(struct reader *r, const json_t *from, const struct troupe_kind *callbacks,
                     struct worker_kind *k)
{
    if (!json_is_object(from))
        return fail(r, "kinds", "expected a list of objects");
    r->kind = "";
    r->kind = text(r, from, "name", "");
    k->kind = (struct troupe_kind){
        .name = r->kind,
        .options = read_options(r, from),
        .start = callbacks->start,
        .call = callbacks->call,
        .info = callbacks->info,
        .save = callbacks->save,
        .stop = callbacks->stop,
        .memory = callbacks->memory,
        .state = type(r, from, "state"),
        .events = type(r, from, "events"),
        .view = type(r, from, "view"),
        .state_version = number(r, from, "state_version", 0, UINT32_MAX),
    };
    k->handles = read_handles(r, from);
    k->has_watchers_table = read_switch(r, from, "watchers_table", false);
    k->has_varying_defaults = read_switch(r, from, "varying_defaults", false);
    k->kind.wants_watchers = (k->handles & (1U << WORKER_WATCHERS)) != 0;
    if (read_policy(r, from, k) != 0 || read_collections(r, from, &k->kind) != 0 ||
        read_indexes(r, from, k) != 0 || read_history(r, from, k) != 0 ||
        read_layout(r, from, k) != 0)
        return r->rc;
    return read_methods(r, from, k);
}

static int read_kinds(struct reader *r, const json_t *from, const struct troupe_kind *callbacks,
                      struct worker_hello *hello)
{
    const json_t *all = json_object_get(from, "kinds");
    size_t n = json_array_size(all);
    if (n == 0)
        return fail(r, "kinds", "expected a list of at least one kind");
    struct worker_kind *kinds = arena_calloc(r->arena, n, sizeof *kinds);
    if (kinds == NULL)
        return fail_memory(r);
    for (size_t i = 0; i < n && read_kind(r, json_array_get(all, i), callbacks, &kinds[i]) == 0;
         i++)
        hello->shape += worker_kind_shape(&kinds[i]);
    char *declared = json_dumps(all, JSON_COMPACT);
    if (declared == NULL)
        return fail_memory(r);
    hello->digest = name_text_hash(troupe_bytes_of(declared));
    for (size_t i = 0; i < n; i++)
        hello->digest += kinds[i].code;
    free(declared);
    hello->kinds = kinds;
    hello->kinds_n = n;
    return r->rc;
}

/* ---- tasks ---- */

bool worker_is_task_name(struct troupe_bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!letter && !(c >= '0' && c <= '9') && c != '_' && c != '.' && c != '-')
            return false;
    }
    return name.len > 0 && name.len <= TASK_NAME_BYTES_MAX;
}

const struct worker_task *worker_hello_task(const struct worker_hello *hello, const char *name)
{
    for (size_t i = 0; i < hello->tasks_n; i++) {
        if (strcmp(hello->tasks[i].name, name) == 0)
            return &hello->tasks[i];
    }
    return NULL;
}

static int read_tasks(struct reader *r, const json_t *from, struct worker_hello *hello)
{
    const json_t *all = json_object_get(from, "tasks");
    size_t n = json_array_size(all);
    if (!json_is_array(all) || n > WORKER_TASKS_MAX)
        return fail(r, "tasks", "expected a list of at most 250 tasks");
    struct worker_task *tasks = arena_calloc(r->arena, n + 1, sizeof *tasks);
    if (tasks == NULL)
        return fail_memory(r);
    hello->tasks = tasks;
    hello->finishes = json_is_true(json_object_get(from, "finishes"));
    hello->overdue = json_is_true(json_object_get(from, "overdue"));
    hello->starts_spares = json_is_true(json_object_get(from, "spares"));
    hello->is_spare = json_is_true(json_object_get(from, "spare"));
    for (; hello->tasks_n < n && r->rc == 0; hello->tasks_n++) {
        const json_t *one = json_array_get(all, hello->tasks_n);
        struct worker_task *t = &tasks[hello->tasks_n];
        r->kind = "";
        t->name = text(r, one, "name", "");
        if (!worker_is_task_name(troupe_bytes_of(t->name)))
            return fail(r, "tasks",
                        "a name must have 1 to 63 ASCII letters, digits, '_', '.' or '-'");
        r->kind = t->name;
        if (worker_hello_task(hello, t->name) != NULL)
            return fail(r, "name", "two tasks have this name");
        t->timeout_ms = number(r, one, "timeout_ms", TASK_TIMEOUT_MS, TASK_TIMEOUT_MS_MAX);
        t->attempts = number(r, one, "attempts", TASK_ATTEMPTS, TASK_ATTEMPTS_MAX);
        t->concurrency = number(r, one, "concurrency", 0, UINT32_MAX);
        if (t->timeout_ms == 0 || t->attempts == 0)
            fail(r, t->attempts == 0 ? "attempts" : "timeout_ms", "expected at least 1");
    }
    return r->rc;
}

bool worker_hello_is_for_tasks(struct troupe_bytes bytes)
{
    struct json_scan s = json_scan(bytes);
    struct troupe_bytes name, value;
    bool has_tasks = false;
    if (!json_scan_enter(&s, '{'))
        return false;
    while (json_scan_next(&s, '}') && json_scan_name(&s, &name)) {
        if (troupe_bytes_equal(name, troupe_bytes_of("kinds")) || !json_scan_value(&s, &value))
            return false;
        has_tasks |= troupe_bytes_equal(name, troupe_bytes_of("tasks"));
    }
    return has_tasks;
}

/* ---- the whole message ---- */

int worker_hello_read(struct arena *arena, struct troupe_bytes bytes,
                      const struct troupe_kind *callbacks, struct worker_hello *hello,
                      char why[WORKER_WHY_BYTES])
{
    struct reader r = {.arena = arena, .why = why, .kind = "", .method = ""};
    json_error_t error;
    json_t *from = json_loadb((const char *)bytes.data, bytes.len, JSON_REJECT_DUPLICATES, &error);
    *hello = (struct worker_hello){.program = "", .code = ""};
    why[0] = '\0';
    if (!json_is_object(from)) {
        snprintf(why, WORKER_WHY_BYTES, "hello: expected an object: %s", error.text);
        json_decref(from);
        return TROUPE_EMALFORMED;
    }
    if (number(&r, from, "protocol", 0, UINT32_MAX) != WORKER_PROTOCOL && r.rc == 0) {
        snprintf(why, WORKER_WHY_BYTES, "the node supports only worker protocol %d",
                 WORKER_PROTOCOL);
        r.rc = TROUPE_EVERSION;
    }
    hello->program = text(&r, from, "program", "");
    hello->code = text(&r, from, "code", "");
    r.code = index_worker_code(hello->code, text(&r, from, "packages", ""));
    hello->replaces = text(&r, from, "replaces", "");
    hello->has_tasks = json_is_true(json_object_get(from, "has_tasks"));
    hello->wants_causes = json_is_true(json_object_get(from, "causes"));
    hello->wants_room = json_is_true(json_object_get(from, "room"));
    bool for_tasks = worker_hello_is_for_tasks(bytes);
    hello->slots =
        number(&r, from, "slots", for_tasks ? WORKER_TASK_SLOTS : WORKER_SLOTS, WORKER_SLOTS_MAX);
    if (hello->slots == 0)
        fail(&r, "slots", "expected at least 1");
    if (r.rc == 0 && for_tasks)
        read_tasks(&r, from, hello);
    else if (r.rc == 0)
        read_kinds(&r, from, callbacks, hello);
    json_decref(from);
    return r.rc;
}

const struct worker_kind *worker_hello_kind(const struct worker_hello *hello, const char *name)
{
    for (size_t i = 0; i < hello->kinds_n; i++) {
        if (strcmp(hello->kinds[i].kind.name, name) == 0)
            return &hello->kinds[i];
    }
    return NULL;
}
