/* The model of the members' indexes, and what the files of this folder share. See README.md. */
#ifndef TROUPE_TOOLS_SIM_COMBINED_INDEXES_MODEL_H
#define TROUPE_TOOLS_SIM_COMBINED_INDEXES_MODEL_H

#include "tools/sim/combined/indexes/indexes.h"
#include "tools/sim/combined/model.h"

enum member_index { BY_MEMBER, RANKED, MEMBER_INDEXES };
enum edition { EDITION_NONE, EDITION_ONE, EDITION_BOTH, EDITION_REVISED, EDITIONS };

enum {
    RANKS = 5,
    QUERIERS = 4,
    LIVE_MS = 1000, /* after a change, a live page is current within this time */
};

/* The rows of one state in one index. They differ only in their groups. */
struct member_rows {
    unsigned groups; /* a bit for the slot of each permanent member; RANKED has only bit 0 */
    uint32_t rank;
    char value[56];
};

/* The parts of a member's stored set. */
struct member_parts {
    bool exists; /* the member has a row that is no tombstone */
    struct member_part {
        bool is_present, is_missing, is_stale, has_failed;
        bool agrees[2]; /* with the rows of an earlier edition, and of EDITION_REVISED */
        struct member_rows rows;
    } of[MEMBER_INDEXES];
};

struct model_row {
    const struct member *member;
    uint32_t group;
    struct member_rows rows;
};

/* The contents of an index for a period of time. */
struct snapshot {
    struct snapshot *earlier;
    uint64_t since_ns, until_ns; /* until_ns is UINT64_MAX for the current one */
    bool incomplete, stale;
    size_t n;
    struct model_row *rows; /* by group, rank and id */
};

struct model_query {
    enum member_index index;
    uint32_t group, from, to, limit; /* `from` 0 and `to` RANKS are not sent */
    bool reverse, partial;
    struct model_row after; /* member NULL: no cursor */
    char cursor[96];
};

/* A client that repeats or watches one query at one node for some time. */
struct querier {
    struct guest_watcher g; /* `member` gives the group, and `polls` makes the query live */
    struct model_query query;
    uint64_t timeline; /* as in struct order */
    uint64_t since_ns; /* a page must have been current at some time since then */
    char page[1024];   /* the live page; "": none, or the query is waiting */
};

struct member_indexes {
    struct troupe_kind kinds[EDITIONS];
    uint32_t disks[NODES_MAX], started[NODES_MAX]; /* editions; `started` is for kinds in C */
    uint32_t target, next_node;                    /* of the deploy in progress */
    bool has_deploys;
    bool delays_pages;
    struct snapshot *current[MEMBER_INDEXES];
    struct troupe_bytes cursor; /* of the change log, at the last check */
    struct querier queriers[QUERIERS];
};

/* ---- editions.c ---- */

struct troupe_kind editions__kind(enum edition edition);
const char *editions__index_name(enum member_index index);
uint64_t editions__number(enum member_index index);
bool editions__is_revised(const struct world *w, enum member_index index, uint32_t revision);
struct member_rows editions__rows(enum edition edition, enum member_index index,
                                  const struct member_state *s);
const char *editions__group(enum member_index index, uint32_t group);

/* ---- deploys.c ---- */

/* Gives a node the edition. Workers are reloaded; a node whose kind is in C is told to stop. */
void deploys__give(struct world *w, struct node *n, enum edition edition);

/* ---- pages.c ---- */

int pages__compare_rows(const void *left, const void *right);
/* Returns the oldest snapshot since that time that gives this page, or NULL. Sets *last, if not
 * NULL, to the page's last row. */
const struct snapshot *pages__find(struct world *w, const struct model_query *query,
                                   const char *page, uint64_t since_ns, struct model_row *last);
/* Returns the topic of the live query. */
char *pages__topic(const struct model_query *query, struct arena *arena);
struct rpc_call pages__call(const struct model_query *query, struct arena *arena);

/* ---- queriers.c ---- */

void queriers__start(struct world *w);
/* Makes the querier watch a query at a random node, until it is told otherwise. */
void queriers__watch(struct querier *q, struct model_query query, uint32_t user);
/* Checks that the live page has been current at some time since then. */
void queriers__check_current(struct querier *q, uint64_t since_ns);

#endif
