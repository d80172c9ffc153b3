/* See import_seen.h. A hash table with linear probing, at most half full. */
#include "tools/cli/data/import_seen.h"

#include <stdlib.h>

#include "common/base/name.h"

enum { SLOTS_MIN = 1024, CHUNK_BYTES = 256 << 10 };

struct import_name {
    uint64_t hash, line;
    uint32_t kind_len, id_len;
    uint8_t text[]; /* kind, then id */
};

void import_seen_init(struct import_seen *s)
{
    *s = (struct import_seen){0};
    arena_init(&s->arena, CHUNK_BYTES, 0);
}

void import_seen_close(struct import_seen *s)
{
    arena_close(&s->arena);
    free(s->slots);
}

static bool grow(struct import_seen *s)
{
    size_t n = s->slots_n == 0 ? SLOTS_MIN : 2 * s->slots_n;
    struct import_name **slots = calloc(n, sizeof(struct import_name *));
    if (slots == NULL)
        return false;
    for (size_t i = 0; i < s->slots_n; i++) {
        if (s->slots[i] == NULL)
            continue;
        size_t at = s->slots[i]->hash & (n - 1);
        while (slots[at] != NULL)
            at = (at + 1) & (n - 1);
        slots[at] = s->slots[i];
    }
    free(s->slots);
    s->slots = slots;
    s->slots_n = n;
    return true;
}

uint64_t import_seen_add(struct import_seen *s, struct troupe_bytes kind, struct troupe_bytes id,
                         uint64_t line)
{
    if (2 * s->n >= s->slots_n && !grow(s))
        return 0;
    uint64_t hash = 31 * name_text_hash(kind) + name_text_hash(id);
    size_t at = hash & (s->slots_n - 1);
    struct import_name *name;
    for (; (name = s->slots[at]) != NULL; at = (at + 1) & (s->slots_n - 1))
        if (name->hash == hash &&
            troupe_bytes_equal(troupe_bytes(name->text, name->kind_len), kind) &&
            troupe_bytes_equal(troupe_bytes(name->text + name->kind_len, name->id_len), id))
            return name->line;
    name = arena_alloc(&s->arena, sizeof *name + kind.len + id.len);
    if (name == NULL)
        return 0;
    *name = (struct import_name){hash, line, (uint32_t)kind.len, (uint32_t)id.len};
    memcpy(name->text, kind.data, kind.len);
    memcpy(name->text + kind.len, id.data, id.len);
    s->slots[at] = name;
    s->n++;
    return line;
}
