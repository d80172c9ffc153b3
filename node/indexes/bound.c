/* Checks a query's group and bounds against the types of the index. A value of another type would
 * silently select all rows or none. */
#include <stdio.h>

#include "node/indexes/indexes_impl.h"
#include "proto/index/order.h"
#include "proto/uri.h"

/* ---- the group ---- */

static bool is_integer(struct troupe_bytes text)
{
    size_t from = text.len > 1 && text.data[0] == '-';
    for (size_t i = from; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
    }
    return text.len == 1 || (text.len > 1 && text.data[from] != '0');
}

static bool is_uuid(struct troupe_bytes text)
{
    static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    for (size_t i = 0; i < text.len && form[i] != '\0'; i++) {
        if (text.data[i] == '\0' ||
            strchr(form[i] == '-' ? "-" : "0123456789abcdef", text.data[i]) == NULL)
            return false;
    }
    return text.len == strlen(form);
}

static bool check_choice(const char *const *choices, struct troupe_bytes group,
                         struct query_problem *problem)
{
    char listed[200] = "";
    for (size_t i = 0, at = 0; choices[i] != NULL; i++) {
        if (troupe_bytes_equal(group, troupe_bytes_of(choices[i])))
            return true;
        if (at + strlen(choices[i]) + sizeof ", , ..." <= sizeof listed)
            at += (size_t)snprintf(listed + at, sizeof listed - at, "%s%s", i == 0 ? "" : ", ",
                                   choices[i]);
        else
            snprintf(listed + at, sizeof listed - at, ", ...");
    }
    return problem__set(problem, TROUPE_INVALID_ARGUMENT, "option 'eq': expected one of: %s",
                        listed);
}

bool bound__check_group(const struct query_target *t, struct query_problem *problem)
{
    struct troupe_bytes group = t->query->options[QUERY_EQ];
    if (t->kind->worker == NULL || t->index->by == NULL)
        return true;
    const struct worker_groups *groups = &t->kind->worker->groups[t->index - t->kind->def->indexes];
    const char *expected = NULL;
    if (strcmp(groups->type, "integer") == 0 && !is_integer(group))
        expected = "an integer without quotes, a plus sign, leading zeros or decimals";
    else if (strcmp(groups->type, "uuid") == 0 && !is_uuid(group))
        expected = "a UUID in lower case, with its hyphens";
    if (expected != NULL)
        return problem__set(problem, TROUPE_INVALID_ARGUMENT, "option 'eq': expected %s", expected);
    return groups->values == NULL || check_choice(groups->values, group, problem);
}

/* ---- bounds ---- */

#define NUMBER_START "-0123456789{" /* a date is {"$date": TEXT} */

enum order_type { TYPE_DATE, TYPE_NUMBER, TYPE_STRING, TYPE_BOOLEAN, TYPE_ANY };

static const struct {
    const char *name, *starts, *expected;
} TYPES[TYPE_ANY] = {
    {"date", NUMBER_START,
     "the order has a date: expected milliseconds, or text such as \"2027-03-01T20:00Z\""},
    {"number", NUMBER_START, "the order has a number: expected a number without quotes"},
    {"string", "\"", "the order has text: expected a JSON string, with its quotes"},
    {"boolean", "tf", "the order has a boolean: expected true or false"},
};

/* An unknown type counts as `any`, because it may come from a newer worker. */
static enum order_type take_type(struct troupe_bytes *types)
{
    struct troupe_bytes name = uri_take(types, ' ');
    enum order_type type = TYPE_DATE;
    while (type < TYPE_ANY && !troupe_bytes_equal(name, troupe_bytes_of(TYPES[type].name)))
        type++;
    return type;
}

static void add_value(struct index_key *key, struct troupe_bytes json, enum order_type type,
                      struct arena *scratch)
{
    bool is_date_text =
        (type == TYPE_DATE || type == TYPE_ANY) && order_is_date_text(json, scratch);
    if (is_date_text && type == TYPE_ANY)
        key->wrong = "the bound is ambiguous, because the order could have dates or text. For a "
                     "date, send milliseconds or {\"$date\": \"...\"}, or else declare the type "
                     "of the order value";
    else if (is_date_text)
        index_key_add_date(key, json, scratch);
    else if (type != TYPE_ANY && json.data[0] != 'n' &&
             strchr(TYPES[type].starts, json.data[0]) == NULL)
        key->wrong = TYPES[type].expected;
    else if (json.data[0] == '[')
        key->wrong = "an order value cannot be an array";
    else
        index_key_add_json(key, json, scratch);
}

size_t bound__add(struct index_key *key, struct troupe_bytes json, const char *types,
                  struct arena *scratch)
{
    struct troupe_bytes rest = troupe_bytes_of(types);
    struct json_scan s = json_scan(json);
    size_t n = 0;
    if (!json_scan_enter(&s, '[')) {
        add_value(key, json, take_type(&rest), scratch);
        return 1;
    }
    for (; key->wrong == NULL && json_scan_next(&s, ']') && json_scan_value(&s, &json); n++)
        add_value(key, json, take_type(&rest), scratch);
    return n;
}
