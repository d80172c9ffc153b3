/* A row's envelope and section as they come from the database or a peer. Whatever is accepted is
 * written back as the same bytes, and stripping it removes only the changes. */
#include "common/base/invariant.h"
#include "common/base/section.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct troupe_bytes rewrite(const struct section *s, size_t size, struct arena *arena)
{
    struct section_change change;
    uint8_t *start = arena_alloc(arena, size), *to = section_put_head(start, s->applied);
    for (size_t i = 0; i < s->n; i++) {
        to = section_put_collection(to, &s->all[i]);
        for (struct troupe_bytes rest = s->all[i].changes; section_next_change(&rest, &change);)
            to = section_put_change(to, &change);
    }
    return troupe_bytes(start, (size_t)(to - start));
}

static void check(struct troupe_bytes column, struct arena *arena)
{
    struct envelope parts;
    struct section s;
    struct troupe_bytes stripped = section_strip(column, arena);
    INVARIANT(section_of_row(column, &s) == (stripped.data != NULL));
    if (!envelope_read(column, &parts))
        return;
    INVARIANT(envelope_has_section(column) == (parts.section.len > 0));
    INVARIANT(troupe_bytes_equal(envelope_write(&parts, arena), column));
    if (stripped.data == NULL)
        return;
    INVARIANT(troupe_bytes_equal(rewrite(&s, column.len, arena), parts.section));
    s.applied = true;
    for (size_t i = 0; i < s.n; i++) {
        s.all[i].floor = s.all[i].base = s.all[i].head;
        s.all[i].changes.len = 0;
    }
    parts.section = rewrite(&s, column.len, arena);
    INVARIANT(troupe_bytes_equal(envelope_write(&parts, arena), stripped));
    INVARIANT(section_of_row(stripped, &s));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    arena_init(&arena, 0, 0);
    check(troupe_bytes(data, size), &arena);
    arena_close(&arena);
    return 0;
}
