/* The checks that every request has to pass before it may reach a database. All implementations
 * share them, so that all stores refuse the same things with the same words. */
#ifndef TROUPE_STORAGE_REQUEST_H
#define TROUPE_STORAGE_REQUEST_H

#include "storage/store.h"

/* 0, or TROUPE_EINVAL with errmsg: the names and numbers of the options, not the url's inside. */
int store__check_options(const struct store_options *options, char errmsg[STORE_ERRMSG_BYTES]);

/* options->partitions with its default. */
uint32_t store__partitions(const struct store_options *options);

/* Sets request->error and errmsg; returns error. */
int store__fail(struct store_request *request, int error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The caller's arena could not take the answer. */
int store__fail_memory(struct store_request *request);
/* Fails a registration: there is no such cluster, and it is not to be made. `others` is filled in.
 */
int store__fail_no_cluster(struct store_request *request, const char *cluster);

/* 0, or store__fail: TROUPE_EINVAL for what no correct caller sends, TROUPE_EREJECTED for data that
 * are too large. After it: names fit, partition ids and the rows of a save ascend,
 * kinds and ids are valid, numbers fit into 63 bits, no entity is there twice, all rows of a
 * partition bear the same epoch, optional strings are "" instead of NULL. */
int store__check_request(struct store_request *request);
/* The part of it for the requests of store_tables.h. */
int store__check_tables(struct store_request *request);
/* The parts for store_entries.h. The last two also reset the request's outputs. */
int store__check_section(struct store_request *r, const struct store_row *row);
int store__check_entries(struct store_request *r);
int store__check_reap(struct store_request *r);
/* The part for the groups of a TRANSACT, whose rows have been checked. Resets the outputs. */
int store__check_groups(struct store_request *r);
/* The parts for store_indexes.h: its requests, whose outputs are reset, and the changes of KINDS.
 */
int store__check_indexes(struct store_request *r);
int store__check_index_set(struct store_request *r, const struct store_row *row);
int store__check_partition_ids(struct store_request *r, const store_partition_id *partition_ids,
                               size_t n);

/* Resets the outputs of a TRANSACT: all groups are WRITTEN. */
void store__reset_groups(struct store_request *r);
/* Gives the group of rows[culprit] its outcome, unless it already has one other than WRITTEN. `why`
 * is not copied, may be NULL, and is ignored for outcomes that have no text. */
void store__stop_group(struct store_request *r, size_t culprit, enum store_group_outcome outcome,
                       const char *why);

struct section;
/* Returns whether the section has a collection with this number. */
bool store__lists(const struct section *section, uint64_t number);
/* Appends a copy of an entry to a range's result, and adds its value's size to *bytes, which starts
 * at 0. Returns false if the result is complete, or if the request has failed. */
bool store__add_entry(struct store_request *r, struct store_range *range,
                      const struct store_entry *entry, size_t *bytes);

/* Returns the index set in the row's envelope; len 0: none. */
struct troupe_bytes store__index_set(const struct store_row *row);
struct index_part;
/* Moves to the next row of a set, in whichever part. *part starts as zeros. */
bool store__next_index_row(struct troupe_bytes *set, struct index_part *part);
bool store__find_index_row(struct troupe_bytes set, uint64_t number, struct troupe_bytes key,
                           struct troupe_bytes *value);
/* Lists the partitions of a bitmap as the state's `pending`. Returns 0, or the request's error. */
int store__read_pending(struct store_request *r, struct store_index_state *state,
                        struct troupe_bytes bitmap);
/* Merges a page's bounds and cursor. Its rows are those with ends[0] < (key, id) < ends[1]. */
void store__page_ends(const struct store_page *page, struct store_page_row ends[2]);
/* Offer the next row to a page or an INDEX_SCAN, which copies it or sets `more`. The counter starts
 * at 0. Both return false if the result is complete, or if the request has failed. */
bool store__add_page_row(struct store_request *r, struct store_page *page,
                         const struct store_page_row *row, size_t *bytes);
bool store__add_scanned(struct store_request *r, store_partition_id partition_id,
                        struct troupe_bytes id, bool deleted, size_t *examined_n);
/* Returns the key of the placeholders that a scan lists. */
struct troupe_bytes store__scanned_key(const struct store_index_scan *scan);
/* Begins an INDEX_CHANGES in a store whose cursor is a counter, encoded by entry_seq_key. Returns
 * whether the caller must add the tags after *seen. */
bool store__count_changes(struct store_request *r, uint64_t counter, uint64_t *seen);

/* Returns whether the row belongs in the list: see struct store_list. */
bool store__is_listed(const struct store_list *list, const struct store_listed *row);

/* Adds a partition to those that a claim awaits, with a copy of its owner's name. awaited_n is 0
 * before the first. False: the arena is full. */
bool store__await(struct store_request *r, struct store_awaited awaited, struct troupe_bytes owner);
/* Adds a partition to a claim's `missed`. Returns false if out of memory. */
bool store__miss(struct store_request *r, store_partition_id partition_id, uint64_t epoch,
                 struct troupe_bytes owner);

/* Gives key i of a load its mark. Returns 0, or the request's error. */
int store__found_mark(struct store_request *r, size_t i, struct store_mark mark);

#define STORE_MARK_MS (STORE_MARK_DAYS * UINT64_C(86400000))

#endif
