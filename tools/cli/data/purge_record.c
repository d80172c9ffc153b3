/* See purge_record.h. */
#include "tools/cli/data/purge_record.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/base/name.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/private_file.h"
#include "tools/cli/data/import_input.h"
#include "tools/cli/data/import_line.h"
#include "tools/cli/data/import_seen.h"

enum { LINE_BYTES = 6 * INVENTORY_ID_BYTES + 256 };

/* ---- reading ---- */

/* Parses the time that `append` writes. Some stored records have no milliseconds, so the end of
 * that second counts. Returns 0 for any other text. */
static uint64_t read_time_ms(const char *text)
{
    struct tm tm = {0};
    const char *rest = text == NULL ? NULL : strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
    if (rest == NULL || tm.tm_year < 70)
        return 0;
    uint64_t ms = (uint64_t)timegm(&tm) * 1000;
    if (rest[0] == '.' && strspn(rest + 1, "0123456789") == 3 && strcmp(rest + 4, "Z") == 0)
        return ms + strtoul(rest + 1, NULL, 10);
    return strcmp(rest, "Z") == 0 ? ms + 999 : 0;
}

/* Other keys are refused, so that the lines of an export are never taken for a record. */
static bool take_entry(json_t *object, struct purge_entry *entry, char why[CSV_WHY_BYTES])
{
    const char *kind = "", *wrong;
    json_t *id = NULL, *at = NULL;
    json_error_t error;
    int everywhere = 0;
    if (json_unpack_ex(object, &error, JSON_STRICT, "{s:s, s:o, s:b, s?o}", "kind", &kind, "id",
                       &id, "everywhere", &everywhere, "at", &at) != 0)
        return csv_refuse(why, "%s", error.text);
    *entry = (struct purge_entry){.everywhere = everywhere != 0,
                                  .at_ms = read_time_ms(json_string_value(at))};
    if (json_is_integer(id))
        snprintf(entry->id, sizeof entry->id, "%" JSON_INTEGER_FORMAT, json_integer_value(id));
    const char *text = json_is_string(id) ? json_string_value(id) : entry->id;
    if (name_check_kind(troupe_bytes_of(kind), &wrong) != 0 ||
        name_check_id(troupe_bytes_of(text), &wrong) != 0)
        return csv_refuse(why, "%s", wrong);
    memmove(entry->id, text, strlen(text) + 1);
    snprintf(entry->kind, sizeof entry->kind, "%s", kind);
    return true;
}

static bool parse_line(struct troupe_bytes line, struct purge_entry *entry, char why[CSV_WHY_BYTES])
{
    json_error_t error;
    json_t *object = json_loadb((const char *)line.data, line.len, JSON_REJECT_DUPLICATES, &error);
    bool ok = object != NULL ? take_entry(object, entry, why) : csv_refuse(why, "%s", error.text);
    json_decref(object);
    return ok;
}

/* False: out of memory. */
static bool keep(struct purge_record *r, struct import_seen *seen, const struct purge_entry *entry)
{
    uint64_t place =
        import_seen_add(seen, troupe_bytes_of(entry->kind), troupe_bytes_of(entry->id), r->n + 1);
    if (place == 0)
        return false;
    if (place <= r->n) {
        r->entries[place - 1].everywhere |= entry->everywhere;
        if (entry->at_ms > r->entries[place - 1].at_ms)
            r->entries[place - 1].at_ms = entry->at_ms;
        return true;
    }
    if ((r->n & (r->n - 1)) == 0) {
        struct purge_entry *more = realloc(r->entries, (2 * r->n + 1) * sizeof *more);
        if (more == NULL)
            return false;
        r->entries = more;
    }
    r->entries[r->n++] = *entry;
    return true;
}

static bool parse(struct csv at, struct purge_record *r, char why[CSV_WHY_BYTES])
{
    char inner[CSV_WHY_BYTES];
    struct troupe_bytes line;
    struct import_seen seen;
    uint64_t number;
    bool ok = true;
    import_seen_init(&seen);
    while (ok && import_line_next(&at, &line, &number)) {
        struct purge_entry entry = {0};
        if (parse_line(line, &entry, inner))
            ok = keep(r, &seen, &entry) || csv_refuse(why, "out of memory");
        else
            ok = csv_refuse(why,
                            "line %" PRIu64 ": %.200s. Expected a line like "
                            "{\"kind\":\"user\",\"id\":\"7\",\"everywhere\":true}",
                            number, inner);
    }
    import_seen_close(&seen);
    return ok && (at.source->error == NULL || csv_refuse(why, "%s", at.source->error));
}

static bool read_entries(int fd, struct purge_record *r, char why[CSV_WHY_BYTES])
{
    struct import_input input;
    bool ok = import_input_open(&input, fd, NULL, why) && parse(input.text, r, why);
    import_input_close(&input);
    return ok;
}

static int finish(const char *path, int fd, bool ok, const char *why)
{
    if (fd >= 0)
        close(fd);
    if (!ok)
        fprintf(stderr, "troupe purge: nothing was removed: %s: %s\n", path, why);
    return ok ? EXIT_OK : EXIT_USAGE;
}

int purge_record_read(const char *path, struct purge_record *r)
{
    char why[CSV_WHY_BYTES] = "";
    *r = (struct purge_record){0};
    int fd = open(strcmp(path, "-") == 0 ? "/dev/stdin" : path, O_RDONLY | O_CLOEXEC);
    bool ok = fd >= 0 ? read_entries(fd, r, why) : csv_refuse(why, "%s", strerror(errno));
    if (ok && r->n == 0) /* a failed copy must not pass for success */
        ok = csv_refuse(why, "the file lists no entities; expected a --record file");
    return finish(path, fd, ok, why);
}

/* ---- writing ---- */

static bool has(const struct purge_record *r, const struct purge_entry *entry)
{
    for (size_t i = 0; i < r->n; i++)
        if (strcmp(r->entries[i].kind, entry->kind) == 0 &&
            strcmp(r->entries[i].id, entry->id) == 0)
            return r->entries[i].everywhere || !entry->everywhere;
    return false;
}

/* Writes the line at once, so that a kill leaves all of it or nothing. */
static bool append(int fd, off_t size, const struct purge_entry *entry, char why[CSV_WHY_BYTES])
{
    char line[LINE_BYTES] = "\n", time[DURATION_TEXT_BYTES], end[2] = {'\n', '\n'};
    if (size >= 2 && pread(fd, end, 2, size - 2) != 2)
        return csv_refuse(why, "%s", strerror(errno));
    if (end[0] == '\0' || end[1] == '\0')
        return csv_refuse(why, "cannot append to a UTF-16 file: save it as UTF-8");
    uint64_t at_ms = wall_ms();
    size_t zone = strlen(duration_date(at_ms, time)) - 1;
    snprintf(time + zone, sizeof time - zone, ".%03uZ", (unsigned)(at_ms % 1000));
    json_t *object = json_pack("{s:s, s:s, s:b, s:s}", "kind", entry->kind, "id", entry->id,
                               "everywhere", entry->everywhere, "at", time);
    size_t from = end[1] == '\n' ? 0 : 1;
    size_t len = json_dumpb(object, line + from, sizeof line - 2, JSON_COMPACT);
    json_decref(object);
    if (len == 0 || len > sizeof line - 2)
        return csv_refuse(why, "out of memory");
    len += from;
    line[len++] = '\n';
    errno = ENOSPC; /* of a short write */
    if (write(fd, line, len) == (ssize_t)len)
        return true;
    const char *error = strerror(errno);
    return csv_refuse(why, "%s%s", error, ftruncate(fd, size) == 0 ? "" : "; fix its last line");
}

/* An entry that is there is synced, too: whoever wrote it may have been killed before he did. */
static bool add(int fd, const char *path, const struct purge_entry *entry, char why[CSV_WHY_BYTES])
{
    struct purge_record r = {0};
    struct stat file;
    if (fd < 0 || flock(fd, LOCK_EX) != 0 || fstat(fd, &file) != 0)
        return csv_refuse(why, "%s", strerror(errno));
    if (!S_ISREG(file.st_mode))
        return csv_refuse(why, "the record must be a regular file, so that it can be synced");
    bool ok = (file.st_size == 0 || read_entries(fd, &r, why)) &&
              (has(&r, entry) || append(fd, file.st_size, entry, why));
    free(r.entries);
    return ok && ((fsync(fd) == 0 && private_file_sync_name(path)) ||
                  csv_refuse(why, "%s", strerror(errno)));
}

int purge_record_add(const char *path, const struct purge_entry *entry)
{
    char why[CSV_WHY_BYTES] = "";
    int fd = private_file_open(path, O_RDWR | O_APPEND);
    return finish(path, fd, add(fd, path, entry, why), why);
}
