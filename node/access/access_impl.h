/* The cache's records, shared by the files of this folder. */
#ifndef TROUPE_NODE_ACCESS_IMPL_H
#define TROUPE_NODE_ACCESS_IMPL_H

#include "node/access/access.h"
#include "roles.pb-c.h"

/* The first member of a subject and of an entry. Only cache__trim frees one. */
struct cache_item {
    struct cache_item *next; /* in its bucket */
    struct list link;        /* in access.items */
    struct subject *subject; /* of an entry; NULL in a subject */
    struct troupe_bytes key; /* a subject's kind, NUL and id; an entry's caller */
    uint64_t hash, used_ns;
    uint64_t asked_ns; /* when the request for the current answer was sent; 0: no answer */
    uint64_t stamp;    /* of that answer */
};

/* A subject's requests of one type. At most one is in flight. */
struct lane {
    struct list link;  /* in access.probes, access.fetches or a fetch_group */
    uint64_t retry_ns; /* after a failure, nothing is sent before this time */
    bool is_out;
};

/* An entity whose roles or rules are cached. */
struct subject {
    struct cache_item item;
    struct troupe_bytes kind, id;
    struct lane probe, fetch;
    struct list wanted; /* entries for the next fetch */
    struct list waiters;
    char *rules; /* on the heap: the rule for views, NUL, the rule for output, NUL */
    uint32_t entries_n;
    Troupe__Peer__Roles__Protection protection;
};

/* The own roles that a subject gives to one caller. */
struct role_entry {
    struct cache_item item;
    struct list fetch_link; /* in subject.wanted, or in a flight */
    char *roles;            /* on the heap, followed by the parent's name */
    struct troupe_bytes parent_kind, parent_id;
};

/* ---- cache.c ---- */

/* Return the record and mark it as used. A missing one is added if `adds` is set. NULL: the record
 * is missing, or there is no room. */
struct subject *cache__subject(struct access *a, struct troupe_bytes kind, struct troupe_bytes id,
                               bool adds);
struct role_entry *cache__entry(struct access *a, struct subject *s, struct troupe_bytes caller,
                                bool adds);
/* Store an answer to a request that was sent at asked_ns. Return false if out of memory. */
bool cache__store_rules(struct subject *s, const Troupe__Peer__Roles *answer, uint64_t asked_ns);
bool cache__store_roles(struct role_entry *e, const Troupe__Peer__CallerRoles *answer,
                        uint64_t stamp, uint64_t asked_ns);
/* Frees the records that are unused, or beyond the limit. */
void cache__trim(struct access *a);
void cache__close(struct access *a);

/* ---- fetch.c ---- */

/* Schedule a request. Return false during the pause after a failure. */
bool fetch__probe(struct access *a, struct subject *s);
bool fetch__roles(struct access *a, struct role_entry *e);
void fetch__send(struct access *a);
void fetch__close(struct access *a);

#endif
