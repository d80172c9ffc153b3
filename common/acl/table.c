/* See table.h. */
#include "common/acl/table.h"

#include <stdlib.h>
#include <string.h>

enum { ROOM_MIN = 4 };

static void chain(struct acl_table *t, uint32_t item)
{
    uint32_t *first = &t->chains[t->links[item].hash & (t->room - 1)];
    t->links[item].next = *first;
    *first = item;
}

static bool enlarge(struct acl_table *t)
{
    uint32_t room = t->room == 0 ? ROOM_MIN : 2 * t->room;
    struct acl_link *links = realloc(t->links, room * sizeof *links);
    if (links == NULL)
        return false;
    t->links = links;
    uint32_t *chains = malloc(room * sizeof *chains);
    if (chains == NULL)
        return false;
    free(t->chains);
    t->chains = memset(chains, 0xFF, room * sizeof *chains); /* ACL_NONE */
    t->room = room;
    for (uint32_t i = 0; i < t->n; i++)
        chain(t, i);
    return true;
}

bool acl__table_add(struct acl_table *t, uint32_t hash)
{
    if (t->n == t->room && !enlarge(t))
        return false;
    t->links[t->n].hash = hash;
    chain(t, t->n++);
    return true;
}

void acl__table_close(struct acl_table *t)
{
    free(t->links);
    free(t->chains);
}

void *acl__grow(void *items, size_t n, size_t size)
{
    if (n != 0 && (n & (n - 1)) != 0)
        return items;
    return realloc(items, (n == 0 ? 1 : 2 * n) * size);
}
