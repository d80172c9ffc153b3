/* A hash table for items that lie in an array of their owner's, and are never removed. The table
 * has only their numbers: the owner looks at those with a hash, and compares. Chained, so that any
 * number of items may have the same hash. Zeroed memory is an empty table. */
#ifndef TROUPE_COMMON_ACL_TABLE_H
#define TROUPE_COMMON_ACL_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ACL_NONE UINT32_MAX

struct acl_link {
    uint32_t hash, next;
};

struct acl_table {
    struct acl_link *links; /* by the numbers of the items */
    uint32_t *chains;       /* the item of each that was added last */
    uint32_t n, room;       /* room: of both; 0 or a power of two */
};

/* Adds the item with the number table.n. Returns false if there is no memory. */
bool acl__table_add(struct acl_table *table, uint32_t hash);
void acl__table_close(struct acl_table *table);

/* Makes room for one more in an array of n items, by doubling. Returns where the array is now, or
 * NULL if there is no memory. */
void *acl__grow(void *items, size_t n, size_t size);

static inline uint32_t acl__table_from(const struct acl_table *table, uint32_t item, uint32_t hash)
{
    while (item != ACL_NONE && table->links[item].hash != hash)
        item = table->links[item].next;
    return item;
}

/* Returns the item with that hash that was added last, or ACL_NONE. */
static inline uint32_t acl__table_first(const struct acl_table *table, uint32_t hash)
{
    return table->n == 0 ? ACL_NONE
                         : acl__table_from(table, table->chains[hash & (table->room - 1)], hash);
}

/* Returns the item with the same hash that was added before this one, or ACL_NONE. */
static inline uint32_t acl__table_next(const struct acl_table *table, uint32_t item)
{
    return acl__table_from(table, table->links[item].next, table->links[item].hash);
}

#endif
