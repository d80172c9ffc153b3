/* Reads an index from the store, without involving a node. */
#ifndef TROUPE_TESTS_SIM_INDEXES_STORED_INDEX_H
#define TROUPE_TESTS_SIM_INDEXES_STORED_INDEX_H

#include <stdio.h>

#include "proto/index/declared.h"
#include "tests/sim/fixtures/stored.h"

struct stored_index {
    size_t rows_n;
    bool incomplete, stale;
    char text[256]; /* "incomplete " or "stale ", and then "GROUP:ID " for the first rows */
};

/* The result is valid until the next call. */
static inline const struct stored_index *stored_index(struct testcluster *cluster, const char *kind,
                                                      const struct troupe_index *index)
{
    static struct stored_index out;
    struct arena arena;
    struct store_page page = {.number = index_number(&(struct troupe_kind){.name = kind}, index),
                              .from = troupe_bytes("\0\1", 2),
                              .to = troupe_bytes_of("\xfe\xff"),
                              .limit = STORE_PAGE_ROWS_MAX,
                              .bytes_max = STORE_PAGE_BYTES_MAX};
    struct store_request read = {
        .op = STORE_QUERY, .arena = &arena, .done = stored_done, .u.query = {&page, 1}};
    arena_init(&arena, 0, 0);
    store_submit(cluster->store, &read);
    store_memory_poll(cluster->store, SIZE_MAX);
    out = (struct stored_index){
        .rows_n = page.rows_n, .incomplete = page.incomplete, .stale = page.stale};
    int at = sprintf(out.text, "%s", page.incomplete ? "incomplete " : page.stale ? "stale " : "");
    for (size_t i = 0; i < page.rows_n && at < 200; i++)
        at += sprintf(out.text + at, "%.20s:%.*s ", (const char *)page.rows[i].key.data,
                      (int)page.rows[i].id.len, (const char *)page.rows[i].id.data);
    arena_close(&arena);
    return &out;
}

#endif
