/* See patterns.h. */
#include "common/acl/patterns.h"

#include <stdlib.h>
#include <string.h>

#include "common/acl/acl_impl.h"
#include "common/base/invariant.h"
#include "common/base/name.h"
#include "common/base/query_name.h"

enum {
    FEW = 4,         /* patterns, which are tried faster than a text is hashed */
    TWINS_TRIED = 8, /* of the patterns with the same ends, whether one is a new one's twin */
    WHOLE = 255,     /* as both lengths of ends: the pattern has no wildcard */
};

/* Most patterns have one of the simple shapes, which need no search. */
enum shape { SHAPE_TEXT, SHAPE_CALLER, SHAPE_ONE_STAR, SHAPE_OTHER };

struct acl_ends {
    uint8_t first, last; /* bytes */
};

struct acl_pattern {
    const char *text;
    uint64_t roles;
    enum shape shape;
    struct acl_ends ends;
    uint8_t len;
};

static struct acl_pattern pattern_of(const char *text, uint64_t roles)
{
    size_t len = strlen(text), first = strcspn(text, "*"), sub_len = sizeof ACL_SUB - 1;
    const char *star = strrchr(text, '*'), *sub = strstr(text, ACL_SUB);
    INVARIANT(len < ACL_WORD_BYTES);
    struct acl_pattern p = {text, roles, SHAPE_TEXT, {WHOLE, WHOLE}, (uint8_t)len};
    if (star == NULL && sub == NULL)
        return p;
    size_t behind = star == NULL ? 0 : (size_t)(star - text) + 1;
    p.shape = behind == first + 1 ? SHAPE_ONE_STAR : SHAPE_OTHER;
    if (sub != NULL) {
        size_t at = (size_t)(sub - text);
        first = at < first ? at : first;
        behind = at + sub_len > behind ? at + sub_len : behind;
        p.shape = len == sub_len ? SHAPE_CALLER : SHAPE_OTHER;
    }
    p.ends = (struct acl_ends){(uint8_t)first, (uint8_t)(len - behind)};
    return p;
}

static bool has_room(struct troupe_bytes text, struct acl_ends ends)
{
    return ends.first == WHOLE || (size_t)ends.first + ends.last <= text.len;
}

static uint32_t hash_ends(struct troupe_bytes text, struct acl_ends ends)
{
    if (ends.first == WHOLE)
        return (uint32_t)name_text_hash(text);
    uint64_t hash = 0;
    if (ends.first > 0)
        hash = name_text_hash(troupe_bytes(text.data, ends.first)) >> 32;
    if (ends.last > 0)
        hash ^= name_text_hash(troupe_bytes(text.data + text.len - ends.last, ends.last)) >> 16;
    return (uint32_t)hash;
}

static bool note_ends(struct acl_patterns *set, struct acl_ends ends)
{
    for (size_t i = 0; i < set->ends_n; i++)
        if (set->ends[i].first == ends.first && set->ends[i].last == ends.last)
            return true;
    struct acl_ends *all = acl__grow(set->ends, set->ends_n, sizeof *all);
    if (all == NULL)
        return false;
    set->ends = all;
    all[set->ends_n++] = ends;
    return true;
}

bool acl__patterns_add(struct acl_patterns *set, const char *pattern, uint64_t roles)
{
    struct acl_pattern p = pattern_of(pattern, roles);
    uint32_t hash = hash_ends(troupe_bytes(pattern, p.len), p.ends), n = set->table.n;
    uint32_t twin = acl__table_first(&set->table, hash);
    for (int tried = 0; twin != ACL_NONE && tried < TWINS_TRIED; tried++) {
        if (strcmp(set->all[twin].text, pattern) == 0) {
            set->all[twin].roles |= roles;
            return true;
        }
        twin = acl__table_next(&set->table, twin);
    }
    struct acl_pattern *all = acl__grow(set->all, n, sizeof *all);
    if (all == NULL)
        return false;
    set->all = all;
    all[n] = p;
    return note_ends(set, p.ends) && acl__table_add(&set->table, hash);
}

static bool is_caller(const char *caller, struct troupe_bytes text)
{
    size_t i = 0;
    while (i < text.len && (uint8_t)caller[i] == text.data[i] && caller[i] != '\0')
        i++;
    return i == text.len && caller[i] == '\0';
}

static inline bool fits(const struct acl_pattern *p, const char *caller, struct troupe_bytes text)
{
    size_t first = p->ends.first, last = p->ends.last;
    switch (p->shape) {
    case SHAPE_TEXT:
        return troupe_bytes_equal(troupe_bytes(p->text, p->len), text);
    case SHAPE_CALLER:
        return caller != NULL && caller[0] != '@' && is_caller(caller, text);
    case SHAPE_ONE_STAR:
        return first + last <= text.len && (first == 0 || memcmp(text.data, p->text, first) == 0) &&
               (last == 0 || memcmp(text.data + text.len - last, p->text + first + 1, last) == 0);
    case SHAPE_OTHER:
        break;
    }
    return acl__glob(p->text, caller, text);
}

static uint64_t look_up(const struct acl_patterns *set, const char *caller,
                        struct troupe_bytes text)
{
    uint64_t roles = 0;
    for (size_t k = 0; k < set->ends_n; k++) {
        if (!has_room(text, set->ends[k]))
            continue;
        uint32_t i = acl__table_first(&set->table, hash_ends(text, set->ends[k]));
        for (; i != ACL_NONE; i = acl__table_next(&set->table, i))
            if ((set->all[i].roles & ~roles) != 0 && fits(&set->all[i], caller, text))
                roles |= set->all[i].roles;
    }
    return roles;
}

uint64_t acl__patterns_roles(const struct acl_patterns *set, const char *caller,
                             struct troupe_bytes text)
{
    uint64_t roles = 0;
    if (text.len > QUERY_ID_BYTES_MAX) /* no name is so long; a client can send 32 MiB */
        return 0;
    if (set->table.n > FEW)
        return look_up(set, caller, text);
    for (uint32_t i = 0; i < set->table.n; i++)
        if (fits(&set->all[i], caller, text))
            roles |= set->all[i].roles;
    return roles;
}

void acl__patterns_close(struct acl_patterns *set)
{
    free(set->all);
    free(set->ends);
    acl__table_close(&set->table);
}
