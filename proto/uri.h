/* Percent-encoding, exact both ways (RFC 3986). */
#ifndef TROUPE_PROTO_URI_H
#define TROUPE_PROTO_URI_H

#include "proto/json/text.h"

/* The result of uri_decode if the arena is full. */
extern const char URI_NO_MEMORY[];

/* Decodes %XX into *out, in the arena with a zero behind it. Returns NULL, or what is wrong. form:
 * '+' is a blank, as pages write queries. */
const char *uri_decode(struct arena *arena, struct troupe_bytes text, bool form,
                       struct troupe_bytes *out);
/* Writes everything but letters, digits and -._~ as %XX. */
void uri_encode(struct json_text *to, struct troupe_bytes text);
/* Takes what stands before the first `end` off *from, and `end` with it. */
struct troupe_bytes uri_take(struct troupe_bytes *from, char end);

#endif
