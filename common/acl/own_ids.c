/* Keeps one user's `${sub}` from matching the ids of another, as `${sub}-*` would give `ann` those
 * of `ann-marie`.
 *
 * An `allow` rule must end the name with a *separator* wherever a star, or the text of another such
 * rule, could continue it. In the kinds of these rules, a name with that separator has no `${sub}`.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/acl/acl_impl.h"
#include "common/base/query_name.h"
#include "troupe/error.h"

static const char SEPARATORS[] = "/:#~,;!";

_Static_assert(sizeof SEPARATORS <= ACL_SEPARATORS_BYTES, "a group can have all separators");

/* A pattern's text around `${sub}`. */
struct own_id {
    const struct acl_rule *rule;
    struct troupe_bytes before, after;
};

const char *acl__sub(const struct acl_group *g, const char *caller)
{
    bool is_ambiguous =
        g->separators[0] != '\0' && caller != NULL && strpbrk(caller, g->separators) != NULL;
    return is_ambiguous ? NULL : caller;
}

/* Returns whether two rules can be about the same ids. A query's id names no entity. */
static bool share_ids(const struct acl_rule *a, const struct acl_rule *b)
{
    if ((strcmp(a->method, QUERY_METHOD) == 0) != (strcmp(b->method, QUERY_METHOD) == 0))
        return false;
    if (strchr(a->kind, '*') != NULL && strchr(b->kind, '*') != NULL)
        return (a->kind[0] == '$') == (b->kind[0] == '$');
    return acl__glob_kind(a->kind, troupe_bytes_of(b->kind)) ||
           acl__glob_kind(b->kind, troupe_bytes_of(a->kind));
}

/* Makes the first separator in the text one of the rule's kinds. Returns false if there is none. */
static bool separate(struct acl *acl, const struct acl_rule *r, struct troupe_bytes text)
{
    size_t at = 0;
    while (at < text.len && strchr(SEPARATORS, text.data[at]) == NULL)
        at++;
    if (at == text.len)
        return false;
    for (struct acl_group *g = acl->groups; g < acl->groups + acl->groups_table.n; g++) {
        if (!g->first.denies && strchr(g->separators, text.data[at]) == NULL &&
            share_ids(r, &g->first))
            g->separators[strlen(g->separators)] = (char)text.data[at];
    }
    return true;
}

static bool has_star(struct troupe_bytes text)
{
    return memchr(text.data, '*', text.len) != NULL;
}

static bool separate_from_stars(struct acl *acl, const struct own_id *id)
{
    return (!has_star(id->after) || separate(acl, id->rule, troupe_bytes(id->after.data, 1))) &&
           (!has_star(id->before) ||
            separate(acl, id->rule, troupe_bytes(id->before.data + id->before.len - 1, 1)));
}

/* Finds the text that the longer of two prefixes or suffixes has more. Returns false if no id can
 * have both. */
static bool find_surplus(struct troupe_bytes a, struct troupe_bytes b, bool are_suffixes,
                         struct troupe_bytes *surplus)
{
    struct troupe_bytes longer = a.len > b.len ? a : b, shorter = a.len > b.len ? b : a;
    size_t more = longer.len - shorter.len;
    *surplus = troupe_bytes(longer.data + (are_suffixes ? 0 : shorter.len), more);
    return memcmp(longer.data + (are_suffixes ? more : 0), shorter.data, shorter.len) == 0;
}

/* A star matches any text, so only what is outside of it tells two patterns apart. */
static struct own_id without_stars(struct own_id id)
{
    const uint8_t *first = memchr(id.before.data, '*', id.before.len);
    const char *last = strrchr((const char *)id.after.data, '*');
    if (first != NULL)
        id.before.len = (size_t)(first - id.before.data);
    if (last != NULL)
        id.after = troupe_bytes_of(last + 1);
    return id;
}

/* Returns whether all ids of `a` have a separator next to the name, which no id of `b` can have. */
static bool has_own_separator(const struct own_id *a, const struct own_id *b)
{
    const char *other = b->rule->id;
    return strchr(other, '*') == NULL &&
           ((has_star(a->after) && strchr(other, a->after.data[0]) == NULL) ||
            (has_star(a->before) && strchr(other, a->before.data[a->before.len - 1]) == NULL));
}

/* With `${sub}` and `${sub}-cart`, the user `ann-cart` would get Ann's cart. */
static bool separate_from_other(struct acl *acl, const struct own_id *a, const struct own_id *b)
{
    const struct own_id x = without_stars(*a), y = without_stars(*b);
    struct troupe_bytes front, back;
    if (!share_ids(a->rule, b->rule) || has_own_separator(a, b) || has_own_separator(b, a) ||
        !find_surplus(x.before, y.before, false, &front) ||
        !find_surplus(x.after, y.after, true, &back))
        return true;
    if (has_star(a->before) || has_star(b->before))
        front.len = 0;
    if (has_star(a->after) || has_star(b->after))
        back.len = 0;
    return (front.len == 0 || separate(acl, a->rule, front)) &&
           (back.len == 0 || separate(acl, a->rule, back)) &&
           (front.len == 0 || separate(acl, b->rule, front)) &&
           (back.len == 0 || separate(acl, b->rule, back));
}

static int add(struct acl *acl, struct own_id *all, size_t *n, char errmsg[ACL_ERRMSG_BYTES])
{
    const struct own_id *id = &all[*n];
    const struct acl_rule *r = id->rule;
    if (!separate_from_stars(acl, id)) {
        snprintf(errmsg, ACL_ERRMSG_BYTES,
                 "line %u: '%.60s' also matches the ids of users with longer names. Put one of %s "
                 "next to the name, as in ${sub}/*",
                 (unsigned)r->line, r->id, SEPARATORS);
        return TROUPE_EINVAL;
    }
    for (const struct own_id *other = all; other < id; other++) {
        if (other->rule->group == r->group && strcmp(other->rule->id, r->id) == 0)
            return 0;
        if (separate_from_other(acl, id, other))
            continue;
        snprintf(errmsg, ACL_ERRMSG_BYTES,
                 "line %u: '%.40s' and '%.40s' of line %u can match one id for two users. Put one "
                 "of %s next to the name, as in ${sub}/cart",
                 (unsigned)r->line, r->id, other->rule->id, (unsigned)other->rule->line,
                 SEPARATORS);
        return TROUPE_EINVAL;
    }
    (*n)++;
    return 0;
}

int acl__separate_own_ids(struct acl *acl, char errmsg[ACL_ERRMSG_BYTES])
{
    struct own_id *all = malloc(acl->rules_n * sizeof *all);
    size_t n = 0;
    int rc = 0;
    if (all == NULL) {
        snprintf(errmsg, ACL_ERRMSG_BYTES, "out of memory");
        return TROUPE_ENOMEM;
    }
    for (const struct acl_rule *r = acl->rules; rc == 0 && r < acl->rules + acl->rules_n; r++) {
        const char *sub = r->denies ? NULL : strstr(r->id, ACL_SUB);
        if (sub == NULL)
            continue;
        all[n] = (struct own_id){r, troupe_bytes(r->id, (size_t)(sub - r->id)),
                                 troupe_bytes_of(sub + sizeof ACL_SUB - 1)};
        rc = add(acl, all, &n, errmsg);
    }
    free(all);
    return rc;
}
