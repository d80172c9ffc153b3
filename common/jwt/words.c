/* Messages that may go into a log or onto a page, whatever a token or a file of keys has in it. */
#include <stdarg.h>
#include <stdio.h>

#include "common/jwt/jwt_impl.h"

struct jwt_shown jwt__show(struct troupe_bytes text)
{
    static const char CUT[] = "...\"";
    struct jwt_shown shown = {"\""};
    size_t n = 1, i = 0;
    for (; i < text.len && n < sizeof shown.text - sizeof CUT; i++) {
        uint8_t c = text.data[i];
        bool harmless = c >= ' ' && c <= '~' && strchr("\"'\\<>&`$%", c) == NULL;
        shown.text[n++] = (char)(harmless ? c : '?');
    }
    snprintf(shown.text + n, sizeof shown.text - n, "%s", i < text.len ? CUT : "\"");
    return shown;
}

int jwt__fail(char errmsg[JWT_ERRMSG_BYTES], int code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(errmsg, JWT_ERRMSG_BYTES, format, arguments);
    va_end(arguments);
    return code;
}

const char *jwt__json_fault(const json_error_t *error)
{
    switch (json_error_code(error)) {
    case json_error_duplicate_key:
        return "it has a duplicate key";
    case json_error_null_character:
    case json_error_null_byte_in_key:
        return "a string contains a NUL character";
    case json_error_invalid_utf8:
        return "it is not UTF-8";
    case json_error_numeric_overflow:
        return "a number is too large";
    case json_error_stack_overflow:
        return "it is nested too deeply";
    case json_error_premature_end_of_input:
        return "the JSON ends too early";
    case json_error_end_of_input_expected:
        return "there is extra data after the JSON";
    default:
        return "it is not JSON";
    }
}
