/* Walks over JSON text without making anything of it, for what is passed on as it is, or needs only
 * parts of it. As strict as RFC 8259, but for two things: UTF-8 is not looked at
 * (common/base/utf8.h does that, for a whole text at once), and numbers are not limited. */
#ifndef TROUPE_PROTO_JSON_SCAN_H
#define TROUPE_PROTO_JSON_SCAN_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "troupe/bytes.h"

/* Workers wrap what callers have sent into states, results and frames. */
enum { JSON_SCAN_DEPTH_MAX = 128, JSON_CALLER_DEPTH_MAX = 64 };

/* A place in a text. After an error nothing more is read, and all functions return false. */
struct json_scan {
    const char *at, *end;
    const char *wrong; /* where the text was not as it has to be; NULL: nowhere */
    bool failed;
    unsigned depth; /* so many levels less may a value have */
};

static inline struct json_scan json_scan(struct troupe_bytes text)
{
    const char *from = text.data == NULL ? "" : (const char *)text.data; /* NULL + 0 is undefined */
    return (struct json_scan){.at = from, .end = from + text.len};
}

/* Steps over one value, which is *value then, without blanks around it. False: an error. */
bool json_scan_value(struct json_scan *s, struct troupe_bytes *value);
/* Enters an array, by '[', or an object, by '{'. False: the value is something else. */
bool json_scan_enter(struct json_scan *s, char bracket);
/* Steps to the next element, the first one at first, of the array or object that was entered, and
 * ends with that bracket. False: there is none, and the bracket has been passed; or an error. */
bool json_scan_next(struct json_scan *s, char closing);
/* Reads the name of a member, and the colon. Names with escapes are given as they stand. */
bool json_scan_name(struct json_scan *s, struct troupe_bytes *name);
/* Steps to the value of an object's next member, and reads its name as json_scan_string does. */
bool json_scan_member(struct json_scan *s, struct arena *arena, struct troupe_bytes *name);
/* Read a value of that type. An error: it is of another one. */
bool json_scan_uint(struct json_scan *s, uint64_t *value);
bool json_scan_bool(struct json_scan *s, bool *value);
/* Reads a string, without escapes, in the arena if it had some. */
bool json_scan_string(struct json_scan *s, struct arena *arena, struct troupe_bytes *value);
/* Reads null, if that is what comes. False: it is something else, and nothing has been read. */
bool json_scan_null(struct json_scan *s);
/* Returns whether nothing but blanks follows, and there was no error. */
bool json_scan_is_done(struct json_scan *s);

/* Returns whether the text is one value. *value: it without the blanks around it. */
bool json_is_value(struct troupe_bytes text, struct troupe_bytes *value);

enum { JSON_SCAN_WHY_BYTES = 96 };
/* Says at which byte a text stops being JSON, and what stands there. False: it is one value. */
bool json_scan_explain(struct troupe_bytes text, char why[JSON_SCAN_WHY_BYTES]);

#endif
