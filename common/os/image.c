/* See image.h. */
#include "common/os/image.h"

#include <link.h>

struct search {
    uintptr_t address, begin, end;
};

static int visit(struct dl_phdr_info *object, size_t size, void *data)
{
    struct search *s = data;
    s->begin = UINTPTR_MAX;
    s->end = 0;
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        uintptr_t begin = object->dlpi_addr + object->dlpi_phdr[i].p_vaddr;
        uintptr_t end = begin + object->dlpi_phdr[i].p_memsz;
        if (object->dlpi_phdr[i].p_type != PT_LOAD)
            continue;
        s->begin = begin < s->begin ? begin : s->begin;
        s->end = end > s->end ? end : s->end;
    }
    return s->begin <= s->address && s->address < s->end;
}

struct troupe_bytes image_of(const void *address)
{
    struct search s = {.address = (uintptr_t)address};
    if (dl_iterate_phdr(visit, &s) == 0)
        return troupe_bytes(NULL, 0);
    return troupe_bytes((const uint8_t *)address - (s.address - s.begin), s.end - s.begin);
}
