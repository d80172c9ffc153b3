/* Reads an entity's history through $history, page by page, newest record first. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_HISTORY_PAGES_H
#define TROUPE_TOOLS_CLI_CLUSTER_HISTORY_PAGES_H

#include "proto/history/record.h"
#include "tools/cli/common/connect.h"

struct history_pages {
    /* Set by the caller. */
    struct connection *connection;
    struct troupe_bytes kind, id;
    struct history_filter filter; /* UTF-8; `field` can be a plain name */
    uint64_t limit;               /* of records; 0: none */
    bool wants_state;

    /* From the first page. `state` is valid until history_pages_next, and empty without one. */
    struct troupe_bytes state;
    uint64_t newest;
    bool is_off, has_collections;

    /* The current record. */
    struct troupe_bytes text;
    struct history_record record;
    uint64_t records_n;
    struct arena arena; /* is rewound for each record */

    struct troupe_call_result error; /* the status is OK unless reading has failed */

    uint64_t before; /* the next page; 0: there is none */
    struct json_scan page;
};

/* Reads the first page. Returns false on an error. Call history_pages_close in either case. */
bool history_pages_open(struct history_pages *h);
/* Steps to the next record. Returns false at the end, or on an error. */
bool history_pages_next(struct history_pages *h);
void history_pages_close(struct history_pages *h);

#endif
