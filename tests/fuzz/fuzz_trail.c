/* Records and trails as somebody else has left them: whatever the bytes, reading stays within them,
 * and what it finds is written back the same. Random bytes pass no checksum, so the input is also
 * tried with a true one, and as damage to a true trail. */
#include <stdlib.h>
#include <string.h>

#include "common/base/checksums/crc32c.h"
#include "common/base/invariant.h"
#include "common/base/trail.h"

enum { TRAIL_BYTES = 16384, RECORDS = 30 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_record(const struct record *record, struct troupe_bytes bytes)
{
    uint8_t *again = malloc(bytes.len);
    INVARIANT(again != NULL && record_bytes(record) == bytes.len);
    record_write(record, again);
    INVARIANT(memcmp(again, bytes.data, bytes.len) == 0);
    free(again);
}

static void read_and_erase(uint8_t *memory, size_t size)
{
    struct trail_reader r;
    struct record record;
    struct troupe_bytes bytes;
    trail_read(&r, memory, size);
    INVARIANT(strlen(r.uid) < sizeof r.uid);
    while (trail_next(&r, &record, &bytes)) {
        INVARIANT(bytes.data >= memory && bytes.data + bytes.len <= memory + size);
        check_record(&record, bytes);
    }
    trail_erase(memory, size);
    trail_read(&r, memory, size);
    INVARIANT(r.state == TRAIL_EMPTY && !trail_next(&r, &record, NULL));
}

static void as_record(uint8_t *copy, size_t size)
{
    struct record record;
    uint32_t crc = crc32c(copy + 4, size - 4);
    for (size_t i = 0; i < 4; i++)
        copy[i] = (uint8_t)(crc >> 8 * i);
    size_t len = record_read(troupe_bytes(copy, size), &record);
    if (len > 0)
        check_record(&record, troupe_bytes(copy, len));
}

/* Each three bytes are a place and what is written there. The writer goes on in between. */
static void as_damage(const uint8_t *data, size_t size)
{
    struct trail t;
    trail_slot slots[RECORDS] = {0};
    uint8_t *memory = calloc(1, TRAIL_BYTES);
    INVARIANT(memory != NULL && trail_init(&t, memory, TRAIL_BYTES) == 0);
    INVARIANT(trail_begin(&t, "uid", 1));
    for (size_t i = 0; i + 3 <= size; i += 3) {
        struct record record = {.kind = troupe_bytes_of("k"),
                                .id = troupe_bytes_of("i"),
                                .state = troupe_bytes(data, data[i + 2] % size)};
        if (!trail_put(&t, &slots[i / 3 % RECORDS], &record))
            trail_drop(&t, &slots[i / 3 % RECORDS]);
        memory[(data[i] | (size_t)data[i + 1] << 8) % TRAIL_BYTES] = data[i + 2];
    }
    trail_close(&t);
    read_and_erase(memory, TRAIL_BYTES - size % TRAIL_BYTES);
    free(memory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 4)
        return 0;
    uint8_t *copy = malloc(size);
    INVARIANT(copy != NULL);
    read_and_erase(memcpy(copy, data, size), size);
    as_record(memcpy(copy, data, size), size);
    free(copy);
    as_damage(data, size);
    return 0;
}
