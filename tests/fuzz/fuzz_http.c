/* What comes on the web port: heads, and chunked bodies. The first byte says which, and into how
 * large pieces a body is cut. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/http/body.h"
#include "common/http/head.h"

static void read_head(uint8_t *bytes, size_t len)
{
    struct http_head head;
    const char *why;
    unsigned status = http_head_read((char *)bytes, len, &head, &why);
    INVARIANT(status == 0 || (status >= 400 && why[0] != '\0'));
    INVARIANT(status != 0 || (head.path.len > 0 && head.fields_n <= HTTP_FIELDS_MAX));
    INVARIANT(status != 0 || !head.chunked || head.length == 0);
}

/* Pieces do not change what comes out. */
static size_t read_body(const uint8_t *bytes, size_t len, size_t piece, uint8_t *body, bool *good)
{
    struct http_chunks chunks;
    http_chunks_begin(&chunks);
    const uint8_t *raw = body;
    uint8_t *to = body;
    if (len > 0)
        memcpy(body, bytes, len);
    *good = true;
    while (*good && !chunks.done && raw < body + len) {
        size_t left = (size_t)(body + len - raw);
        *good = http_chunks_read(&chunks, &raw, left < piece ? left : piece, &to);
        INVARIANT(to <= raw);
    }
    return (size_t)(to - body);
}

static void read_bodies(const uint8_t *bytes, size_t len, size_t piece)
{
    uint8_t *whole = malloc(len + 1), *parts = malloc(len + 1);
    bool good, good_in_parts;
    size_t n = read_body(bytes, len, len + 1, whole, &good);
    size_t m = read_body(bytes, len, piece, parts, &good_in_parts);
    INVARIANT(good == good_in_parts && n == m && memcmp(whole, parts, n) == 0);
    free(whole);
    free(parts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    uint8_t *copy = malloc(size);
    memcpy(copy, data, size);
    if (data[0] % 2 == 0)
        read_head(copy + 1, size - 1);
    else
        read_bodies(copy + 1, size - 1, 1 + data[0] / 2);
    free(copy);
    return 0;
}
