#include "common/base/trail.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/checksums/crc32c.h"
#include "common/base/invariant.h"
#include "common/base/prefetch.h"
#include "troupe/error.h"

enum {
    FORMAT = 1,
    HEAD_BYTES = 256,
    BLOCK_SLOTS_FIRST = 8, /* each further block of the directory has twice as many */
    SPARE_FIRST = 256,
    KEPT_SLABS = 64,    /* are never released */
    SHRINK_SLABS = 128, /* at a time: the kernel takes some ms for them */
    MARGIN_SLABS =
        16, /* for sizes that have no slab yet, and records that outgrow their estimate */
};

/* Stands in a free slot. */
#define NO_PLACE UINT32_MAX

/* Names the cluster and the run. Later formats keep this struct, so that this one can tell them
 * from damage.
 */
struct label {
    uint32_t crc; /* of the rest */
    uint32_t format;
    uint64_t generation;
    char uid[TRAIL_UID_BYTES];
};

/* A word holds 32 bits and their check, and changes with one store. */
typedef _Atomic uint64_t word;

struct head {
    struct label first;
    word slots_n, missing;
    uint8_t unused[HEAD_BYTES - 2 * sizeof(struct label) - 2 * sizeof(word)];
    struct label second; /* is whole while the first is being written */
};

_Static_assert(sizeof(struct head) == HEAD_BYTES, "all of it is looked at for zeros");
_Static_assert(TRAIL_BYTES_MAX / PLACE_ALIGN < NO_PLACE, "a slot can name every place");

/* ---- words ---- */

/* Returns a word that is never 0, and fits only at this distance from the head. */
static uint64_t word_of(const void *memory, const word *at, uint32_t value)
{
    uint64_t where = (uintptr_t)at - (uintptr_t)memory;
    uint64_t mixed = (value ^ where << 29) * UINT64_C(0x9e3779b97f4a7c15);
    return ((mixed >> 32 | 1) << 32) | value;
}

/* Stores a word behind all earlier stores, and before all later ones. A process that dies has made
 * its stores in the order of its instructions, so only the compiler has to be held back. */
static void word_store(word *at, uint64_t bits)
{
    atomic_signal_fence(memory_order_seq_cst);
    atomic_store_explicit(at, bits, memory_order_relaxed);
    atomic_signal_fence(memory_order_seq_cst);
}

static void word_set(const void *memory, word *at, uint32_t value)
{
    word_store(at, word_of(memory, at, value));
}

/* False: the word is damaged, or was never set. */
static bool word_get(const void *memory, const word *at, uint32_t *value)
{
    uint64_t bits = atomic_load_explicit(at, memory_order_relaxed);
    *value = (uint32_t)bits;
    return bits == word_of(memory, at, *value);
}

/* ---- what lies where ---- */

static size_t usable(size_t bytes)
{
    return bytes < TRAIL_BYTES_MAX ? bytes : (size_t)TRAIL_BYTES_MAX;
}

/* Returns where a slot lies. A block of n slots begins where n places of the least size would end.
 */
static size_t slot_at(trail_slot slot)
{
    uint32_t i = slot - 1 + BLOCK_SLOTS_FIRST, n = UINT32_C(1) << (31 - __builtin_clz(i));
    return (size_t)n * PLACE_BYTES_MIN + (i - n) * sizeof(word);
}

/* Returns how many slots lie within so many bytes. */
static uint32_t slots_max(size_t bytes)
{
    size_t all = 0;
    for (size_t n = BLOCK_SLOTS_FIRST; n * PLACE_BYTES_MIN < bytes; n *= 2) {
        size_t fit = (bytes - n * PLACE_BYTES_MIN) / sizeof(word);
        all += fit < n ? fit : n;
    }
    return (uint32_t)all;
}

static struct head *head_of(const struct trail *t)
{
    return (struct head *)(void *)t->memory;
}

static word *slot_of(const struct trail *t, trail_slot slot)
{
    return (word *)(void *)(t->memory + slot_at(slot));
}

static uint32_t label_crc(const struct label *l)
{
    return crc32c(&l->format, sizeof *l - offsetof(struct label, format));
}

/* Reads the record at a place. Returns its bytes; none: it is damaged. */
static struct troupe_bytes read_place(const uint8_t *memory, size_t bytes, uint32_t place,
                                      struct record *record)
{
    uint64_t at = (uint64_t)place * PLACE_ALIGN;
    if (at >= bytes)
        return troupe_bytes(NULL, 0);
    struct troupe_bytes rest = troupe_bytes(memory + at, bytes - (size_t)at);
    return troupe_bytes(rest.data, record_read(rest, record));
}

/* ---- the node ---- */

int trail_init(struct trail *t, void *memory, size_t bytes)
{
    *t = (struct trail){.memory = memory, .bytes = usable(bytes)};
    if (bytes < TRAIL_BYTES_MIN)
        return TROUPE_EINVAL;
    t->slots_max = slots_max(t->bytes);
    if (slabs_init(&t->slabs, t->bytes) != 0)
        return TROUPE_ENOMEM;
    slabs_exclude(&t->slabs, 0, HEAD_BYTES);
    for (size_t n = BLOCK_SLOTS_FIRST; n * PLACE_BYTES_MIN < t->bytes; n *= 2)
        slabs_exclude(&t->slabs, n * PLACE_BYTES_MIN, n * sizeof(word));
    return 0;
}

void trail_close(struct trail *t)
{
    slabs_close(&t->slabs);
    free(t->spare);
    free(t->logs);
    t->spare = NULL;
    t->logs = NULL;
    t->logs_n = 0;
}

static bool reserve(struct trail *t, size_t bytes)
{
    if (bytes <= t->reserved)
        return true;
    if (t->reserve != NULL && !t->reserve(t->reserve_data, bytes))
        return false;
    t->reserved = t->reserve == NULL ? t->bytes : bytes;
    t->reach = t->reserved > t->reach ? t->reserved : t->reach;
    return true;
}

bool trail_has_room(struct trail *t, uint64_t bytes)
{
    uint64_t wanted = bytes + bytes / 4 + ((uint64_t)MARGIN_SLABS << t->slabs.slab_bits);
    if (!t->begun || wanted + t->bytes / 16 > slabs_free_bytes(&t->slabs))
        return false;
    uint64_t end = slabs_taken_bytes(&t->slabs) + wanted;
    end += end / 8; /* the directory lies in between */
    return reserve(t, end < t->bytes ? (size_t)end : t->bytes);
}

bool trail_begin(struct trail *t, const char *uid, uint64_t generation)
{
    if (!reserve(t, TRAIL_BYTES_MIN))
        return false;
    struct head *head = head_of(t);
    struct label label = {.format = FORMAT, .generation = generation};
    snprintf(label.uid, sizeof label.uid, "%s", uid);
    label.crc = label_crc(&label);
    if (!t->begun) {
        trail_erase(t->memory, t->reserved);
        word_set(head, &head->slots_n, 0);
        word_set(head, &head->missing, false);
    }
    t->begun = true;
    head->second = label;
    atomic_signal_fence(memory_order_seq_cst);
    head->first = label;
    atomic_signal_fence(memory_order_seq_cst);
    return true;
}

/* Adds a free slot. `spare` has room for all slots, so that trail_drop cannot fail. */
static bool add_slot(struct trail *t)
{
    if (t->slots_n == t->slots_max || !reserve(t, slot_at(t->slots_n + 1) + sizeof(word)))
        return false;
    if (t->slots_n == t->spare_cap) {
        uint32_t cap = t->spare_cap == 0 ? SPARE_FIRST : t->spare_cap * 2;
        trail_slot *spare = realloc(t->spare, cap * sizeof *spare);
        if (spare == NULL)
            return false;
        t->spare = spare;
        t->spare_cap = cap;
    }
    t->spare[t->spare_n++] = ++t->slots_n;
    word_set(t->memory, slot_of(t, t->slots_n), NO_PLACE);
    word_set(t->memory, &head_of(t)->slots_n, t->slots_n);
    return true;
}

/* Turns a slot to another place, and frees the one before. The place of a damaged slot is lost. */
static inline void turn(struct trail *t, trail_slot slot, uint32_t place)
{
    INVARIANT(slot > 0 && slot <= t->slots_n);
    uint32_t before;
    bool had = word_get(t->memory, slot_of(t, slot), &before) && before != NO_PLACE;
    word_set(t->memory, slot_of(t, slot), place);
    if (had)
        slabs_give(&t->slabs, (size_t)before * PLACE_ALIGN);
}

/* Returns the offset of a free place that can be touched, or PLACE_NONE. */
static inline size_t take_place(struct trail *t, size_t bytes)
{
    uint32_t free_n = t->slabs.free_n;
    size_t offset = slabs_take(&t->slabs, bytes);
    if (offset == PLACE_NONE || t->slabs.free_n == free_n ||
        reserve(t, (((offset + bytes - 1) >> t->slabs.slab_bits) + 1) << t->slabs.slab_bits))
        return offset;
    slabs_give(&t->slabs, offset);
    return PLACE_NONE;
}

static uint8_t *log_data(const struct trail *t, const struct trail_log *log)
{
    return t->memory + (size_t)log->place * PLACE_ALIGN;
}

/* Frees the place of a log, unless `kept` has the same place. */
static void free_log(struct trail *t, const struct trail_log *log, const struct trail_log *kept)
{
    if (log->capacity > 0 && log->place != kept->place)
        slabs_give(&t->slabs, (size_t)log->place * PLACE_ALIGN);
}

/* Replaces the log of a slot that has been turned. */
static inline void set_log(struct trail *t, trail_slot slot, struct trail_log log)
{
    if (slot >= t->logs_n)
        return;
    free_log(t, &t->logs[slot], &log);
    t->logs[slot] = log;
}

static bool grow_logs(struct trail *t)
{
    uint32_t n = t->spare_cap + 1;
    struct trail_log *logs = realloc(t->logs, n * sizeof *logs);
    if (logs == NULL)
        return false;
    memset(logs + t->logs_n, 0, (n - t->logs_n) * sizeof *logs);
    t->logs = logs;
    t->logs_n = n;
    return true;
}

/* Appends the record's changes to *log. A log that starts over or outgrows its place gets a new
 * place, and the old one stays taken. Returns false if there is no room. */
static bool append(struct trail *t, struct trail_log *log, const struct record *record)
{
    INVARIANT(record_can_follow(record, log->contents));
    log->contents = record_log_after(record);
    if (record->earlier.len == 0 || log->contents.len > log->capacity) {
        log->capacity = log->contents.len + log->contents.len / 2 + PLACE_BYTES_MIN;
        size_t offset = take_place(t, log->capacity);
        if (offset == PLACE_NONE)
            return false;
        memcpy(t->memory + offset, log_data(t, log), record->earlier.len);
        log->place = (uint32_t)(offset / PLACE_ALIGN);
    }
    if (record->changes.len > 0)
        memcpy(log_data(t, log) + record->earlier.len, record->changes.data, record->changes.len);
    return true;
}

static inline bool put(struct trail *t, trail_slot slot, const struct record *record,
                       struct trail_log log)
{
    size_t bytes = record_bytes(record);
    size_t offset = bytes > RECORD_BYTES_MAX ? PLACE_NONE : take_place(t, bytes);
    if (offset == PLACE_NONE)
        return false;
    record_write(record, t->memory + offset);
    turn(t, slot, (uint32_t)(offset / PLACE_ALIGN));
    set_log(t, slot, log);
    return true;
}

static bool put_logged(struct trail *t, trail_slot slot, const struct record *record)
{
    if (slot >= t->logs_n && !grow_logs(t))
        return false;
    struct trail_log log = t->logs[slot];
    if (!append(t, &log, record))
        return false;
    struct record stored = *record;
    stored.earlier = log.contents;
    stored.earlier_place = log.place;
    stored.changes.len = 0;
    if (put(t, slot, &stored, log))
        return true;
    free_log(t, &log, &t->logs[slot]);
    return false;
}

bool trail_put(struct trail *t, trail_slot *slot, const struct record *record)
{
    INVARIANT(t->begun);
    if (*slot == 0 && t->spare_n == 0 && !add_slot(t))
        return false;
    trail_slot to = *slot != 0 ? *slot : t->spare[t->spare_n - 1];
    if (record->logged ? !put_logged(t, to, record) : !put(t, to, record, (struct trail_log){0}))
        return false;
    t->spare_n -= *slot == 0;
    *slot = to;
    return true;
}

void trail_drop(struct trail *t, trail_slot *slot)
{
    if (*slot == 0)
        return;
    turn(t, *slot, NO_PLACE);
    set_log(t, *slot, (struct trail_log){0});
    t->spare[t->spare_n++] = *slot;
    *slot = 0;
}

void trail_shrink(struct trail *t)
{
    uint32_t kept = 2 * (uint32_t)(slabs_taken_bytes(&t->slabs) >> t->slabs.slab_bits) + KEPT_SLABS;
    for (uint32_t left = SHRINK_SLABS; t->release != NULL && left > 0;) {
        size_t offset, bytes = slabs_find_stale(&t->slabs, kept, left, &offset);
        if (bytes == 0)
            return;
        left -= (uint32_t)(bytes >> t->slabs.slab_bits);
        t->reserved = offset < t->reserved ? offset : t->reserved;
        t->release(t->reserve_data, offset, bytes);
    }
}

void trail_set_missing(struct trail *t, bool missing)
{
    INVARIANT(t->begun);
    word_set(t->memory, &head_of(t)->missing, missing);
}

struct troupe_bytes trail_get(const struct trail *t, trail_slot slot, struct record *record)
{
    uint32_t place;
    if (slot == 0 || !word_get(t->memory, slot_of(t, slot), &place))
        return troupe_bytes(NULL, 0);
    return read_place(t->memory, t->reach, place, record);
}

void trail_prefetch(const struct trail *t, trail_slot slot)
{
    if (slot != 0)
        prefetch_line(slot_of(t, slot));
    if (slot < t->logs_n)
        prefetch_line(&t->logs[slot]);
}

void trail_prefetch_place(const struct trail *t, trail_slot slot)
{
    if (slot == 0)
        return;
    uint32_t place = (uint32_t)atomic_load_explicit(slot_of(t, slot), memory_order_relaxed);
    uint64_t at = (uint64_t)place * PLACE_ALIGN;
    if (at < t->reach && t->bytes - at >= PREFETCH_RECORD_BYTES)
        prefetch_bytes(t->memory + at, PREFETCH_RECORD_BYTES);
    if (slot < t->logs_n)
        prefetch_line(log_data(t, &t->logs[slot]) + t->logs[slot].contents.len);
}

/* ---- who reads it ---- */

static bool is_zero(const uint8_t *at, size_t len)
{
    return at[0] == 0 && memcmp(at, at + 1, len - 1) == 0;
}

static enum trail_state read_label(struct trail_reader *r, const struct head *head)
{
    const struct label *l =
        head->first.crc == label_crc(&head->first) ? &head->first : &head->second;
    if (l->crc != label_crc(l))
        return TRAIL_NAMELESS;
    if (l->format != FORMAT)
        return TRAIL_FOREIGN;
    memcpy(r->uid, l->uid, sizeof r->uid - 1);
    r->generation = l->generation;
    return TRAIL_KNOWN;
}

void trail_read(struct trail_reader *r, const void *memory, size_t bytes)
{
    const struct head *head = memory;
    *r = (struct trail_reader){.memory = memory, .bytes = usable(bytes)};
    if (bytes < TRAIL_BYTES_MIN) {
        r->state = bytes == 0 || is_zero(memory, bytes) ? TRAIL_EMPTY : TRAIL_FOREIGN;
        return;
    }
    if (is_zero(memory, HEAD_BYTES))
        return;
    r->state = read_label(r, head);
    if (r->state == TRAIL_FOREIGN)
        return;
    uint32_t missing;
    r->missing = !word_get(head, &head->missing, &missing) || missing != 0;
    r->counted = word_get(head, &head->slots_n, &r->slots_n) && r->slots_n <= slots_max(r->bytes);
    if (!r->counted) {
        r->slots_n = slots_max(r->bytes);
        r->missing = true; /* a slot that is wiped looks like one that was never used */
    } else if (r->state == TRAIL_NAMELESS && r->slots_n == 0) {
        r->state = TRAIL_EMPTY; /* a death within the first trail_begin, or within trail_erase */
    }
}

/* Points a logged record to its earlier changes. Returns false if they are damaged. */
static bool find_log(const struct trail_reader *r, struct record *record)
{
    uint64_t at = (uint64_t)record->earlier_place * PLACE_ALIGN;
    if (at + record->earlier.len > r->bytes)
        return false;
    record->earlier_data = r->memory + at;
    return crc32c(record->earlier_data, record->earlier.len) == record->earlier.crc;
}

bool trail_next(struct trail_reader *r, struct record *record, struct troupe_bytes *bytes)
{
    while (r->slot < r->slots_n) {
        const word *slot = (const word *)(const void *)(r->memory + slot_at(++r->slot));
        uint32_t place;
        if (!word_get(r->memory, slot, &place)) {
            r->damaged_n += r->counted || atomic_load_explicit(slot, memory_order_relaxed) != 0;
            continue;
        }
        if (place == NO_PLACE)
            continue;
        struct troupe_bytes found = read_place(r->memory, r->bytes, place, record);
        if (found.len == 0 || (record->logged && !find_log(r, record))) {
            r->damaged_n++;
            continue;
        }
        if (bytes != NULL)
            *bytes = found;
        return true;
    }
    return false;
}

void trail_erase(void *memory, size_t bytes)
{
    struct head *head = memory;
    if (bytes < TRAIL_BYTES_MIN) {
        memset(memory, 0, bytes);
        return;
    }
    /* Slots go, too: a later run's reader looks at all of them if its head is damaged. */
    uint32_t used_n, most = slots_max(usable(bytes));
    if (is_zero(memory, HEAD_BYTES))
        return;
    if (!word_get(head, &head->slots_n, &used_n) || used_n > most)
        used_n = most;
    word_set(head, &head->slots_n, 0);
    for (trail_slot slot = 1; slot <= used_n; slot++)
        memset((uint8_t *)memory + slot_at(slot), 0, sizeof(word));
    memset(&head->first, 0, sizeof head->first);
    memset(head->unused, 0, sizeof head->unused);
    memset(&head->second, 0, sizeof head->second);
    word_store(&head->missing, 0);
    word_store(&head->slots_n, 0);
}
