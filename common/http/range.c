/* See range.h. */
#include "common/http/range.h"

#include <stdckdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* FIRST-LAST, FIRST- or -LAST. In the last form, LAST counts bytes from the end. */
struct spec {
    bool has_first, has_last;
    size_t first, last;
};

/* Reads digits up to SIZE_MAX. Returns false if there are none. */
static bool read_number(const uint8_t **at, const uint8_t *end, size_t *number)
{
    const uint8_t *begin = *at;
    for (*number = 0; *at < end && **at >= '0' && **at <= '9'; (*at)++) {
        if (ckd_mul(number, *number, 10) || ckd_add(number, *number, **at - '0'))
            *number = SIZE_MAX;
    }
    return *at > begin;
}

static bool parse(struct troupe_bytes header, struct spec *spec)
{
    static const char unit[] = "bytes=";
    const size_t n = sizeof unit - 1;
    if (header.len < n || strncasecmp((const char *)header.data, unit, n) != 0)
        return false;
    const uint8_t *at = header.data + n, *end = header.data + header.len;
    spec->has_first = read_number(&at, end, &spec->first);
    if (at == end || *at++ != '-')
        return false;
    spec->has_last = read_number(&at, end, &spec->last);
    if (at != end)
        return false;
    return spec->has_first ? !spec->has_last || spec->first <= spec->last : spec->has_last;
}

struct http_range http_range_of(const struct http_request *request, size_t size,
                                struct troupe_bytes etag)
{
    struct http_range range = {.status = 200, .len = size};
    struct troupe_bytes condition = http_find(request, "if-range");
    struct spec spec;
    if (!troupe_bytes_equal(request->method, troupe_bytes_of("GET")) || size == 0 ||
        (condition.data != NULL && !troupe_bytes_equal(condition, etag)) ||
        !parse(http_find(request, "range"), &spec))
        return range;
    size_t first = spec.has_first ? spec.first : size - (spec.last < size ? spec.last : size);
    size_t last = spec.has_first && spec.has_last && spec.last < size ? spec.last : size - 1;
    if (first >= size) {
        range = (struct http_range){.status = 416};
        snprintf(range.content_range, sizeof range.content_range, "bytes */%zu", size);
    } else {
        range = (struct http_range){.status = 206, .first = first, .len = last - first + 1};
        snprintf(range.content_range, sizeof range.content_range, "bytes %zu-%zu/%zu", first, last,
                 size);
    }
    return range;
}
