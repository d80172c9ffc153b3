/* The archive's persisted form: see archive.h. A chunk's key is a letter for its class, and its
 * number in 16 hexadecimal digits. Its value is a series of entries (proto/window.h). */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/dedup/archive_impl.h"
#include "troupe/error.h"

enum { KEY_BYTES = 17, REMOVAL_BYTES = 2 * KEY_BYTES };

static const char letters[ARCHIVE_CLASSES] = {
    [ARCHIVE_KEYS] = 'k', [ARCHIVE_IDS] = 'i', [ARCHIVE_REJECTIONS] = 'r'};

/* ---- writing ---- */

static struct troupe_bytes key_of(enum archive_class class, uint64_t number,
                                  char key[KEY_BYTES + 1])
{
    snprintf(key, KEY_BYTES + 1, "%c%016" PRIx64, letters[class], number);
    return troupe_bytes(key, KEY_BYTES);
}

static uint64_t first_number(const struct archive *a, enum archive_class class)
{
    const struct chunk *c = archive__oldest(a, class);
    return c == NULL ? a->queues[class].next : c->number;
}

static int remove_dropped(struct archive *a, enum archive_class class,
                          const struct archive_store *store)
{
    struct chunk_queue *q = &a->queues[class];
    uint64_t first = first_number(a, class);
    char key[KEY_BYTES + 1];
    for (; q->stored_from < first && q->stored_from < q->stored_to; q->stored_from++) {
        int rc = store->remove(store->data, key_of(class, q->stored_from, key));
        if (rc != 0)
            return rc;
    }
    if (q->stored_from == q->stored_to)
        q->stored_from = q->stored_to = first;
    return 0;
}

static int put_chunk(const struct chunk *c, const struct archive_store *store)
{
    char key[KEY_BYTES + 1];
    uint8_t *value = malloc((size_t)c->n * WINDOW_ENTRY_BYTES_MAX + c->reply_bytes), *out = value;
    if (value == NULL)
        return TROUPE_ENOMEM;
    struct window_entry previous = {0};
    for (const struct archived *e = c->entries; e < c->entries + c->n; e++) {
        struct window_entry entry = {.client = e->client,
                                     .sequence = e->sequence,
                                     .floor = e->floor,
                                     .at_ms = e->at_ms,
                                     .head = e->head,
                                     .reply = {e->reply, e->len}};
        out = window_put_entry(out, &entry, &previous);
        previous = entry;
    }
    int rc = store->put(store->data, key_of(c->class, c->number, key),
                        troupe_bytes(value, (size_t)(out - value)));
    free(value);
    return rc;
}

int archive_write(struct dedup *d, const struct archive_store *store)
{
    struct archive *a = d->archive;
    int rc = 0;
    for (enum archive_class class = 0; a != NULL && class < ARCHIVE_CLASSES && rc == 0; class ++)
        rc = remove_dropped(a, class, store);
    while (a != NULL && rc == 0 && !list_is_empty(&a->changed)) {
        struct chunk *c = LIST_ENTRY(a->changed.next, struct chunk, changed);
        struct chunk_queue *q = &a->queues[c->class];
        INVARIANT(c->number >= q->stored_from && c->number <= q->stored_to);
        rc = put_chunk(c, store);
        if (rc == 0) {
            q->stored_to += c->number == q->stored_to;
            archive__unmark(a, c);
        }
    }
    return rc;
}

bool archive_close_if_empty(struct dedup *d)
{
    if (d->archive == NULL || archive_stored_bytes(d) > 0)
        return false;
    archive__release(d->archive);
    d->archive = NULL;
    return true;
}

size_t archive_changed_bytes(const struct dedup *d)
{
    const struct archive *a = d == NULL ? NULL : d->archive;
    if (a == NULL)
        return 0;
    size_t bytes = a->changed_bytes;
    for (enum archive_class class = 0; class < ARCHIVE_CLASSES; class ++)
        bytes += (size_t)(first_number(a, class) - a->queues[class].stored_from) * REMOVAL_BYTES;
    return bytes;
}

size_t archive_stored_bytes(const struct dedup *d)
{
    const struct archive *a = d == NULL ? NULL : d->archive;
    size_t bytes = 0;
    for (int class = 0; a != NULL && class < ARCHIVE_CLASSES; class ++)
        bytes += a->queues[class].n * dedup__weight(0) + a->queues[class].reply_bytes;
    return bytes;
}

uint16_t archive__chunks_n(const struct archive *a)
{
    uint64_t n = 0;
    for (int class = 0; class < ARCHIVE_CLASSES; class ++)
        n += a->queues[class].next - first_number(a, (enum archive_class) class);
    return (uint16_t)n;
}

/* ---- reading ---- */

bool archive_is_unread(const struct dedup *d)
{
    return d != NULL && d->archive != NULL && d->archive->is_unread;
}

static bool read_key(struct troupe_bytes key, enum archive_class *class, uint64_t *number)
{
    static const char digits[16] = {'0', '1', '2', '3', '4', '5', '6', '7',
                                    '8', '9', 'a', 'b', 'c', 'd', 'e', 'f'};
    const char *letter = key.len == KEY_BYTES ? memchr(letters, key.data[0], sizeof letters) : NULL;
    if (letter == NULL)
        return false;
    *class = (enum archive_class)(letter - letters);
    *number = 0;
    for (size_t i = 1; i < KEY_BYTES; i++) {
        const char *digit = memchr(digits, key.data[i], sizeof digits);
        if (digit == NULL)
            return false;
        *number = *number << 4 | (uint64_t)(digit - digits);
    }
    return *number <= INT64_MAX;
}

/* Counts a chunk's entries and the bytes of their replies. Returns false if it is malformed. */
static bool measure(const struct dedup *d, struct troupe_bytes value, uint32_t *n,
                    size_t *reply_bytes)
{
    struct wire_reader r = wire_reader(value);
    for (struct window_entry e = {0}; !wire_at_end(&r); ++*n, *reply_bytes += e.reply.len) {
        if (!dedup__read_entry(&r, &e) || e.sequence > d->newest ||
            (e.floor > 0 && e.floor - 1 > d->newest))
            return false;
    }
    return true;
}

int archive_read(struct dedup *d, struct troupe_bytes key, struct troupe_bytes value, uint64_t seed)
{
    struct archive *a = d->archive;
    enum archive_class class;
    uint64_t number;
    uint32_t n = 0;
    size_t reply_bytes = 0;
    INVARIANT(archive_is_unread(d));
    if (!read_key(key, &class, &number) || value.len == 0 || !measure(d, value, &n, &reply_bytes))
        return TROUPE_EMALFORMED;
    struct chunk_queue *q = &a->queues[class];
    if (list_is_empty(&q->chunks))
        q->next = q->stored_from = q->stored_to = number;
    if (number != q->next)
        return TROUPE_EMALFORMED;
    struct chunk *c = archive__new_chunk(a, n, reply_bytes, seed);
    if (c == NULL)
        return TROUPE_ENOMEM;
    struct wire_reader r = wire_reader(value);
    for (struct window_entry e = {0}; c->n < n && window_read_entry(&r, &e);)
        archive__fill(c, &e);
    archive__append(a, class, c);
    q->stored_to++;
    return 0;
}

int archive_finish(struct dedup *d)
{
    struct archive *a = d->archive;
    INVARIANT(archive_is_unread(d));
    if (archive__chunks_n(a) != a->announced_n || archive_stored_bytes(d) == 0)
        return TROUPE_EMALFORMED;
    a->offset_ms -= archive__newest_ms(a);
    a->is_unread = false;
    return 0;
}
