/* The limits of connections to a database server. */
#ifndef TROUPE_STORAGE_CONNECTIONS_H
#define TROUPE_STORAGE_CONNECTIONS_H

#include <stdbool.h>

enum { STORE_REQUESTS_PER_CONNECTION = 4 }; /* in flight at once */

/* Each is the lowest value among the role, the database and the server. */
struct store_connections {
    long allowed, unused;
};

/* Blocks. Returns false if the store has no such limits, or cannot be reached. */
bool store_count_connections(const char *url, struct store_connections *counts);

#endif
