/* Files that are imported: whatever the text, each row or line is refused with a reason in UTF-8,
 * or gives a name and a state that is JSON. */
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "common/base/utf8.h"
#include "proto/json/scan.h"
#include "tools/cli/data/import_errors.h"
#include "tools/cli/data/import_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char schema_text[] =
    "{\"properties\":{\"t\":{\"type\":\"string\"},\"n\":{\"type\":\"integer\"},"
    "\"x\":{\"type\":[\"number\",\"null\"]},\"b\":{\"type\":\"boolean\"},\"e\":{\"enum\":[\"A\",1]}"
    ","
    "\"at_ms\":{\"type\":\"string\",\"format\":\"int64\"},\"any\":{},"
    "\"when\":{\"type\":\"string\",\"format\":\"date-time\"},"
    "\"day\":{\"type\":\"string\",\"format\":\"date\"},"
    "\"raw\":{\"type\":\"string\",\"contentEncoding\":\"base64\"},"
    "\"all\":{\"type\":\"array\",\"items\":{\"$ref\":\"#\"}},\"in\":{\"$ref\":\"#\"}}}";

static void check(bool ok, struct troupe_bytes id, const char *json, const char *why)
{
    struct troupe_bytes value;
    if (!ok) {
        INVARIANT(*why != '\0' && utf8_is_valid(troupe_bytes_of(why)));
        return;
    }
    INVARIANT(name_check_id(id, &why) == 0);
    /* JSON in a cell may be as deep as the scanner allows, and the state is deeper then. */
    INVARIANT(json == NULL || strlen(json) > JSON_SCAN_DEPTH_MAX * 2 ||
              json_is_value(troupe_bytes_of(json), &value));
}

static void read_rows(struct csv text, struct csv_wishes wishes, const json_t *schema,
                      FILE *nowhere)
{
    static struct csv_sheet sheet;
    wishes.skip_unknown = true;
    wishes.zone.is = CSV_ZONE_FIXED;
    struct import_errors errors;
    import_errors_init(&errors);
    if (csv_sheet_open(&sheet, text, schema, &wishes, nowhere)) {
        for (struct csv at = sheet.rows; csv_sheet_next(&sheet, &at);) {
            char why[CSV_WHY_BYTES] = "";
            const char *id = "", *json = NULL;
            bool ok = csv_sheet_state(&sheet, &id, &json, why);
            check(ok, troupe_bytes_of(ok ? id : ""), json, why);
            import_errors_add(&errors, sheet.record.line, "", troupe_bytes_of(why));
        }
        import_errors_write_rows(&errors, &sheet, false, nowhere);
    }
    csv_sheet_close(&sheet);
    import_errors_close(&errors);
}

static void read_lines(struct csv at)
{
    char why[CSV_WHY_BYTES];
    struct import_record record;
    struct arena arena;
    arena_init(&arena, 0, 0);
    while (import_record_next(&at, "k", &arena, &record, why))
        check(*why == '\0', record.state.id, record.state.json, why);
    arena_close(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static json_t *schema;
    static FILE *nowhere;
    const struct troupe_bytes text = troupe_bytes(data, size);
    if (size == 0 || memchr(data, 0, size) != NULL || !utf8_is_valid(text))
        return 0; /* import_input.c refuses those */
    if (schema == NULL) {
        schema = json_loads(schema_text, 0, NULL);
        nowhere = fopen("/dev/null", "we");
        INVARIANT(schema != NULL && nowhere != NULL);
    }
    struct csv_source source = {.fd = memfd_create("input", MFD_CLOEXEC), .size = size};
    const struct csv start = {.source = &source, .line = 1};
    ssize_t written = write(source.fd, data, size);
    INVARIANT(written == (ssize_t)size);
    read_rows(start, (struct csv_wishes){0}, schema, nowhere);
    read_rows(start, (struct csv_wishes){.id = "1", .format = CSV_FORMAT_COPY}, schema, nowhere);
    read_rows(start, (struct csv_wishes){.id = "1", .no_header = true}, schema, nowhere);
    read_lines(start);
    csv_source_close(&source);
    close(source.fd);
    return 0;
}
