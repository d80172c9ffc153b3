/* See payload.h. */
#include "tools/cli/entity/payload.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text.h"
#include "proto/json/number.h"
#include "tools/cli/common/options.h"
#include "tools/cli/common/output.h"

enum { PAYLOAD_BYTES_MAX = 32 << 20 };

/* Reads all of a file; false after saying why not. */
static bool read_file(const char *command, FILE *file, const char *name, char **text, size_t *len)
{
    size_t capacity = 0;
    *text = NULL;
    *len = 0;
    for (;;) {
        if (*len == capacity) {
            capacity = capacity == 0 ? 65536 : capacity * 2;
            char *larger =
                capacity > 2 * (size_t)PAYLOAD_BYTES_MAX ? NULL : realloc(*text, capacity);
            if (larger == NULL) {
                usage_error(command, "%s exceeds the payload limit of 32 MiB", name);
                return false;
            }
            *text = larger;
        }
        size_t n = fread(*text + *len, 1, capacity - *len, file);
        *len += n;
        if (n == 0)
            break;
    }
    if (ferror(file))
        usage_error(command, "%s: %s", name, strerror(errno));
    return !ferror(file);
}

bool payload_find(const char *command, const char *argument, char **owned,
                  struct troupe_bytes *payload)
{
    size_t len = 0;
    *owned = NULL;
    if (strcmp(argument, "-") == 0) {
        if (!read_file(command, stdin, "standard input", owned, &len))
            return false;
        *payload = text_skip_mark(troupe_bytes(*owned, len));
        return true;
    }
    if (argument[0] != '@') {
        *payload = troupe_bytes_of(argument);
        return true;
    }
    FILE *file = fopen(argument + 1, "re");
    if (file == NULL) {
        usage_error(command, "%s: %s", argument + 1, strerror(errno));
        return false;
    }
    bool ok = read_file(command, file, argument + 1, owned, &len);
    fclose(file);
    *payload = text_skip_mark(troupe_bytes(*owned, len));
    return ok;
}

bool payload_is_json(struct troupe_bytes payload, char why[PAYLOAD_WHY_BYTES])
{
    if (payload.len == 0)
        return true;
    json_error_t error;
    json_t *json = json_number_load(
        payload, JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &error);
    if (json == NULL)
        snprintf(why, PAYLOAD_WHY_BYTES, "line %d, column %d: %s", error.line, error.column,
                 error.text);
    json_decref(json);
    return json != NULL;
}

int payload_run_command(int (*run)(int argc, char **argv), int argc, char **argv)
{
    int rc = run(argc, argv);
    for (int i = 1; rc == EXIT_USAGE && i < argc; i++) {
        if (strcmp(argv[i], "--json") != 0)
            continue;
        output_refusal(usage_last_error());
        break;
    }
    return rc;
}
