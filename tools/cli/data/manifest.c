/* See manifest.h. */
#include "tools/cli/data/manifest.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "common/base/name.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/private_file.h"
#include "tools/cli/data/import_input.h"

enum { FORMAT_STATES = 1, FORMAT_ENTRIES = 2, FORMAT_RESERVED = 3, CHUNK_BYTES = 64 << 10 };

#define MANIFEST "manifest.json"

void manifest_close(struct manifest *m)
{
    free(m->kinds);
    json_decref(m->parents);
    json_decref(m->mapped);
}

struct manifest_kind *manifest_find(const struct manifest *m, const char *kind, bool is_reserved)
{
    for (size_t i = 0; i < m->kinds_n; i++)
        if (strcmp(m->kinds[i].kind, kind) == 0 && m->kinds[i].is_reserved == is_reserved)
            return &m->kinds[i];
    return NULL;
}

struct manifest_kind *manifest_add(struct manifest *m, const char *kind, bool is_reserved)
{
    struct manifest_kind *all = realloc(m->kinds, (m->kinds_n + 1) * sizeof *all);
    if (all == NULL)
        return NULL;
    m->kinds = all;
    struct manifest_kind *k = &all[m->kinds_n++];
    *k = (struct manifest_kind){.is_reserved = is_reserved};
    snprintf(k->kind, sizeof k->kind, "%s", kind);
    return k;
}

bool manifest_add_parent(struct manifest *m, const char *child, const char *parent, bool is_mapped)
{
    if (is_mapped && m->mapped == NULL)
        m->mapped = json_object();
    if (is_mapped && json_object_set_new(m->mapped, parent, json_true()) != 0)
        return false;
    if (m->parents == NULL)
        m->parents = json_object();
    if (json_object_get(m->parents, child) == NULL)
        json_object_set_new(m->parents, child, json_array());
    return json_array_append_new(json_object_get(m->parents, child), json_string(parent)) == 0;
}

bool manifest_is_mapped(const struct manifest *m, const char *kind)
{
    return json_object_get(m->mapped, kind) != NULL;
}

const char *manifest_parent(const struct manifest *m, const char *kind, size_t index)
{
    return json_string_value(json_array_get(json_object_get(m->parents, kind), index));
}

bool manifest_is_parent(const struct manifest *m, const char *kind)
{
    const char *parent;
    for (size_t i = 0; i < m->kinds_n; i++)
        for (size_t k = 0; (parent = manifest_parent(m, m->kinds[i].kind, k)) != NULL; k++)
            if (strcmp(parent, kind) == 0)
                return true;
    return false;
}

uint64_t manifest_entities(const struct manifest *m)
{
    uint64_t n = 0;
    for (size_t i = 0; i < m->kinds_n; i++)
        n += m->kinds[i].is_reserved ? 0 : m->kinds[i].entities;
    return n;
}

static const char *suffix_of(const struct manifest_kind *k)
{
    return k->is_reserved ? ".reserved.ndjson" : ".jsonl";
}

const char *manifest_path(const struct manifest *m, const struct manifest_kind *k,
                          char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/%s%s", m->folder, k->kind, suffix_of(k));
    return path;
}

/* ---- a kind's file ---- */

struct measure {
    uint64_t lines;
    bool has_cr;
    char sha256[MANIFEST_SUM_BYTES];
};

/* False: see errno. */
static bool sum(int fd, struct measure *out)
{
    uint8_t chunk[CHUNK_BYTES], digest[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    ssize_t n = 0;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    errno = ENOMEM;
    bool ok = context != NULL && EVP_DigestInit_ex(context, EVP_sha256(), NULL) == 1;
    while (ok && (n = read(fd, chunk, sizeof chunk)) > 0) {
        ok = EVP_DigestUpdate(context, chunk, (size_t)n) == 1;
        out->has_cr |= memchr(chunk, '\r', (size_t)n) != NULL;
        for (ssize_t i = 0; i < n; i++)
            out->lines += chunk[i] == '\n';
    }
    ok = ok && n == 0 && EVP_DigestFinal_ex(context, digest, &len) == 1;
    for (size_t i = 0; ok && i < len && 2 * i + 2 < sizeof out->sha256; i++)
        snprintf(out->sha256 + 2 * i, 3, "%02x", digest[i]);
    EVP_MD_CTX_free(context);
    return ok;
}

static bool measure(const struct manifest *m, const struct manifest_kind *k, bool syncs,
                    struct measure *out, char why[CSV_WHY_BYTES])
{
    char path[PATH_MAX];
    *out = (struct measure){0};
    int fd = open(manifest_path(m, k, path), O_RDONLY | O_CLOEXEC);
    bool ok = (fd >= 0 && (!syncs || fsync(fd) == 0) && sum(fd, out)) ||
              csv_refuse(why, "%s%s: %s", k->kind, suffix_of(k), strerror(errno));
    if (fd >= 0)
        close(fd);
    return ok;
}

bool manifest_verify(const struct manifest *m, const struct manifest_kind *k,
                     char why[CSV_WHY_BYTES])
{
    struct measure is;
    if (!measure(m, k, false, &is, why))
        return false;
    if (is.lines != k->entities + k->entries)
        return csv_refuse(why,
                          "%s%s has %" PRIu64 " complete lines, but " MANIFEST " lists %" PRIu64,
                          k->kind, suffix_of(k), is.lines, k->entities + k->entries);
    return strcasecmp(is.sha256, k->sha256) == 0 ||
           csv_refuse(why, "%s%s does not match the checksum in " MANIFEST "%s", k->kind,
                      suffix_of(k), is.has_cr ? ": its line endings were converted to CR LF" : "");
}

/* ---- writing ---- */

/* Reserved ids come first, then claimable parents from the root down, then all other kinds. */
static unsigned rank_of(const struct manifest *m, const struct manifest_kind *k)
{
    unsigned depth = 0;
    if (k->is_reserved)
        return 0;
    if (!manifest_is_parent(m, k->kind))
        return UINT_MAX;
    for (const char *kind = k->kind; kind != NULL && depth < m->kinds_n; depth++)
        kind = manifest_parent(m, kind, 0);
    return depth;
}

static int by_rank(const void *a, const void *b)
{
    const struct manifest_kind *x = a, *y = b;
    return x->rank == y->rank ? strcmp(x->kind, y->kind) : x->rank < y->rank ? -1 : 1;
}

static void sort_files(struct manifest *m)
{
    for (size_t i = 0; i < m->kinds_n; i++)
        m->kinds[i].rank = rank_of(m, &m->kinds[i]);
    if (m->kinds_n > 0)
        qsort(m->kinds, m->kinds_n, sizeof *m->kinds, by_rank);
}

static char *text_of(const struct manifest *m)
{
    char time[DURATION_TEXT_BYTES];
    json_t *kinds = json_array();
    int format = FORMAT_STATES; /* the lowest format that describes the contents */
    for (const struct manifest_kind *k = m->kinds; k != NULL && k < m->kinds + m->kinds_n; k++) {
        json_t *entries = k->entries > 0 ? json_integer((json_int_t)k->entries) : NULL;
        int needed = k->is_reserved ? FORMAT_RESERVED : k->entries > 0 ? FORMAT_ENTRIES : format;
        format = needed > format ? needed : format;
        json_array_append_new(kinds, json_pack("{s:s, s:o*, s:I, s:o*, s:s}", "kind", k->kind,
                                               "reserved", k->is_reserved ? json_true() : NULL,
                                               "entities", (json_int_t)k->entities, "entries",
                                               entries, "sha256", k->sha256));
    }
    json_t *all =
        json_pack("{s:i, s:s, s:I, s:o, s:O*, s:O*}", "format", format, "at",
                  duration_date(wall_ms(), time), "entities", (json_int_t)manifest_entities(m),
                  "kinds", kinds, "parents", m->parents, "mapped_parents", m->mapped);
    char *text = json_dumps(all, JSON_INDENT(2));
    json_decref(all);
    return text;
}

bool manifest_write(struct manifest *m, char why[CSV_WHY_BYTES])
{
    char path[PATH_MAX], draft[PATH_MAX];
    struct measure is;
    sort_files(m);
    for (size_t i = 0; i < m->kinds_n; i++) {
        if (!measure(m, &m->kinds[i], true, &is, why))
            return false;
        if (is.lines != m->kinds[i].entities + m->kinds[i].entries)
            return csv_refuse(why, "%s%s was modified during the export", m->kinds[i].kind,
                              suffix_of(&m->kinds[i]));
        memcpy(m->kinds[i].sha256, is.sha256, sizeof is.sha256);
    }
    snprintf(path, sizeof path, "%s/" MANIFEST, m->folder);
    snprintf(draft, sizeof draft, "%s/" MANIFEST ".new", m->folder);
    char *text = text_of(m);
    int fd = text == NULL ? -1 : private_file_open(draft, O_WRONLY | O_EXCL);
    bool ok =
        (fd >= 0 && dprintf(fd, "%s\n", text) > 0 && fsync(fd) == 0 && rename(draft, path) == 0 &&
         private_file_sync_name(path) && private_file_sync_name(m->folder)) ||
        csv_refuse(why, MANIFEST ": %s", strerror(errno));
    if (fd >= 0)
        close(fd);
    free(text);
    return ok;
}

/* ---- reading ---- */

static bool take_kind(struct manifest *m, json_t *entry, char why[CSV_WHY_BYTES])
{
    const char *kind = "", *sha256 = "", *wrong;
    json_int_t entities = 0, entries = 0;
    int is_reserved = false;
    json_error_t error;
    if (json_unpack_ex(entry, &error, 0, "{s:s, s?b, s:I, s?I, s:s}", "kind", &kind, "reserved",
                       &is_reserved, "entities", &entities, "entries", &entries, "sha256",
                       &sha256) != 0)
        return csv_refuse(why, MANIFEST " is damaged: %s", error.text);
    if (name_check_kind(troupe_bytes_of(kind), &wrong) != 0)
        return csv_refuse(why, MANIFEST " is damaged: %s", wrong);
    if (manifest_find(m, kind, is_reserved) != NULL)
        return csv_refuse(why, MANIFEST " is damaged: it has %s twice", kind);
    struct manifest_kind *k = manifest_add(m, kind, is_reserved);
    if (k == NULL)
        return csv_refuse(why, "out of memory");
    k->entities = (uint64_t)entities;
    k->entries = (uint64_t)entries;
    snprintf(k->sha256, sizeof k->sha256, "%s", sha256);
    return true;
}

static bool are_valid_parents(json_t *parents)
{
    for (void *at = json_object_iter(parents); at != NULL;
         at = json_object_iter_next(parents, at)) {
        const json_t *kinds = json_object_iter_value(at);
        if (!json_is_array(kinds))
            return false;
        for (size_t i = 0; i < json_array_size(kinds); i++)
            if (json_string_value(json_array_get(kinds, i)) == NULL)
                return false;
    }
    return parents == NULL || json_is_object(parents);
}

static bool take_all(struct manifest *m, json_t *all, char why[CSV_WHY_BYTES])
{
    json_t *kinds = json_object_get(all, "kinds"), *entities = json_object_get(all, "entities");
    json_int_t format = json_integer_value(json_object_get(all, "format"));
    if (format > FORMAT_RESERVED)
        return csv_refuse(why, "this export is from a later version: import it with that version");
    if (format < FORMAT_STATES || !json_is_array(kinds) || !json_is_integer(entities))
        return csv_refuse(why, MANIFEST " was not written by `troupe export --all`");
    m->parents = json_incref(json_object_get(all, "parents"));
    m->mapped = json_incref(json_object_get(all, "mapped_parents"));
    if (m->mapped != NULL && !json_is_object(m->mapped))
        return csv_refuse(why, MANIFEST " is damaged: \"mapped_parents\" must be an object");
    if (!are_valid_parents(m->parents))
        return csv_refuse(why, MANIFEST " is damaged: \"parents\" must have a list for each kind");
    for (size_t i = 0; i < json_array_size(kinds); i++)
        if (!take_kind(m, json_array_get(kinds, i), why))
            return false;
    return manifest_entities(m) == (uint64_t)json_integer_value(entities) ||
           csv_refuse(why, MANIFEST " is damaged: its kinds do not add up to \"entities\"");
}

static bool parse(struct manifest *m, struct csv at, char why[CSV_WHY_BYTES])
{
    json_error_t error;
    struct troupe_bytes text = csv_source_read(at.source, at.offset, CSV_LINE_BYTES_MAX);
    if (at.source->error != NULL)
        return csv_refuse(why, MANIFEST ": %s", at.source->error);
    json_t *all = json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, &error);
    bool ok = all != NULL
                  ? take_all(m, all, why)
                  : csv_refuse(why, MANIFEST " is damaged: line %d: %s", error.line, error.text);
    json_decref(all);
    return ok;
}

bool manifest_read(struct manifest *m, char why[CSV_WHY_BYTES])
{
    char path[PATH_MAX], inner[CSV_WHY_BYTES];
    struct import_input input;
    snprintf(path, sizeof path, "%s/" MANIFEST, m->folder);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return csv_refuse(why, "there is no " MANIFEST
                               ": this directory is not a finished `troupe export --all`");
    if (fd < 0)
        return csv_refuse(why, MANIFEST ": %s", strerror(errno));
    bool ok = import_input_open(&input, fd, NULL, inner) ? parse(m, input.text, why)
                                                         : csv_refuse(why, MANIFEST ": %s", inner);
    import_input_close(&input);
    close(fd);
    return ok;
}
