/* Range requests (RFC 9110, section 14) for a body whose size is known. One range of bytes is
 * served. Several ranges, other units and malformed headers get the whole body, as the RFC allows.
 */
#ifndef TROUPE_COMMON_HTTP_RANGE_H
#define TROUPE_COMMON_HTTP_RANGE_H

#include "common/http/http.h"

enum { HTTP_CONTENT_RANGE_BYTES = 72 };

struct http_range {
    unsigned status;                              /* 200, 206 or 416 */
    size_t first, len;                            /* the part of the body to send */
    char content_range[HTTP_CONTENT_RANGE_BYTES]; /* Content-Range; "" with 200 */
};

/* Returns the answer to the request's Range and If-Range, for a body with this size and ETag. */
struct http_range http_range_of(const struct http_request *request, size_t size,
                                struct troupe_bytes etag);

#endif
