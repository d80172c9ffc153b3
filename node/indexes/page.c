/* Writes a page as JSON. The values were validated before they were stored. */
#include "node/indexes/indexes_impl.h"
#include "proto/index/shorten.h"

/* With its last row and a stream's framing, a page stays below 1 MiB. */
enum { FULL_BYTES = STORE_PAGE_BYTES_MAX - (32 << 10) };

struct troupe_bytes page__json(struct arena *arena, const struct query_range *range,
                               const struct store_page *page)
{
    struct json_text t = {.arena = arena};
    json_text_put_literal(&t, "{\"rows\":[");
    size_t i = 0;
    for (; i < page->rows_n && t.len < FULL_BYTES; i++) {
        const struct store_page_row *row = &page->rows[i];
        json_text_put_literal(&t, i == 0 ? "{\"id\":" : ",{\"id\":");
        json_text_put_mended(&t, row->id);
        json_text_put_literal(&t, ",\"value\":");
        json_text_put_on_one_line(&t, row->value.len == 0 ? troupe_bytes_of("{}") : row->value);
        json_text_put_literal(&t,
                              index_value_is_shortened(row->value) ? ",\"shortened\":true}" : "}");
    }
    json_text_put_literal(&t, "],\"next\":");
    if (i > 0 && (page->more || i < page->rows_n))
        cursor__put(&t, range, &page->rows[i - 1]);
    else
        json_text_put_literal(&t, "null");
    if (page->incomplete)
        json_text_put_literal(&t, ",\"partial\":true");
    if (page->stale || range->stale)
        json_text_put_literal(&t, ",\"stale\":true");
    json_text_put_literal(&t, "}");
    return t.is_full ? troupe_bytes(NULL, 0) : troupe_bytes(t.data, t.len);
}
