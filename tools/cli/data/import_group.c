/* See import_group.h. This is a counting sort: the first pass measures each entity's lines, and the
 * second writes each line to its place. */
#include "tools/cli/data/import_group.h"

#include <inttypes.h>
#include <stdlib.h>

#include "tools/cli/data/import_line.h"
#include "tools/cli/data/import_seen.h"

enum { GROUPS_MIN = 1024, NAMELESS = 0 /* the group of the lines without an entity */ };

struct group {
    /* Sizes after the first pass, and offsets in the copy during the second. */
    uint64_t entries, states;
    bool has_two_states;
};

struct grouping {
    const char *kind;
    struct import_seen seen; /* has each entity's index in `groups` in place of a line */
    struct group *groups;
    size_t n, room;
    struct arena scratch;
    bool needs_copy, has_entries;
    bool has_uncounted;        /* some state does not say how many entries it has */
    char stray[CSV_WHY_BYTES]; /* about the first line that may be an entry of any entity */
};

static bool may_have_entries(struct csv at)
{
    struct troupe_bytes text;
    uint64_t number;
    while (import_line_next(&at, &text, &number))
        if (import_line_may_be_entry(text))
            return true;
    return false;
}

static bool add_group(struct grouping *g)
{
    if (g->n == g->room) {
        size_t room = g->room == 0 ? GROUPS_MIN : 2 * g->room;
        struct group *groups = realloc(g->groups, room * sizeof *groups);
        if (groups == NULL)
            return false;
        g->groups = groups;
        g->room = room;
    }
    g->groups[g->n++] = (struct group){0};
    return true;
}

/* Returns the line's group, which may be new; NULL when out of memory. */
static struct group *group_of(struct grouping *g, const struct import_state *line)
{
    if (line->id.len == 0)
        return &g->groups[NAMELESS];
    uint64_t i = import_seen_add(&g->seen, line->kind, line->id, g->n);
    return i == 0 || (i == g->n && !add_group(g)) ? NULL : &g->groups[i];
}

static void note_line(struct grouping *g, const struct import_state *line, uint64_t number,
                      const char *why)
{
    bool is_valid = why[0] == '\0';
    g->has_entries |= line->is_entry && line->has_entry_keys;
    g->has_uncounted |= is_valid && !line->is_entry && !line->is_exported && line->entries_n == 0;
    if (line->is_entry && line->id.len == 0 && g->stray[0] == '\0')
        csv_refuse(g->stray,
                   "nothing was imported, because line %" PRIu64 " may be an entry of any entity. "
                   "Fix or remove it: %s",
                   number, why);
}

static bool measure(struct grouping *g, struct csv at)
{
    struct import_state line;
    struct troupe_bytes text;
    size_t last = NAMELESS;
    for (uint64_t number; import_line_next(&at, &text, &number); arena_rewind(&g->scratch)) {
        char why[CSV_WHY_BYTES] = "";
        size_t known_n = g->n;
        import_line_parse(text, g->kind, &g->scratch, &line, why);
        note_line(g, &line, number, why);
        struct group *group = group_of(g, &line);
        if (group == NULL)
            return false;
        size_t i = (size_t)(group - g->groups);
        g->needs_copy |= i != NAMELESS && i != last && i < known_n;
        group->has_two_states |= !line.is_entry && group->states > 0;
        *(line.is_entry ? &group->entries : &group->states) +=
            (size_t)snprintf(NULL, 0, IMPORT_LINE_NUMBER, number) + text.len + 1;
        /* The reader notices a second state only after an entry. */
        g->needs_copy |= i != NAMELESS && group->has_two_states && group->entries > 0;
        last = i;
    }
    return true;
}

/* Turns the sizes into offsets, and returns the size of the copy. */
static uint64_t place_groups(struct grouping *g)
{
    uint64_t offset = 0;
    for (struct group *group = g->groups; group < g->groups + g->n; group++) {
        struct group sizes = *group;
        group->entries = offset;
        group->states = offset + sizes.entries;
        offset = group->states + sizes.states;
    }
    return offset;
}

static bool write_lines(struct grouping *g, struct csv at, FILE *copy)
{
    char why[CSV_WHY_BYTES];
    struct import_state line;
    struct troupe_bytes text;
    uint64_t size = place_groups(g), offset = 0;
    for (uint64_t number; import_line_next(&at, &text, &number); arena_rewind(&g->scratch)) {
        import_line_parse(text, g->kind, &g->scratch, &line, why);
        struct group *group = group_of(g, &line);
        if (group == NULL)
            return false;
        uint64_t *place = line.is_entry ? &group->entries : &group->states;
        if (*place != offset && fseeko(copy, (off_t)*place, SEEK_SET) != 0)
            return false;
        int prefix = fprintf(copy, IMPORT_LINE_NUMBER, number);
        if (prefix < 0 || fwrite(text.data, 1, text.len, copy) != text.len ||
            putc('\n', copy) == EOF)
            return false;
        offset = *place += (size_t)prefix + text.len + 1;
    }
    return fseeko(copy, (off_t)size, SEEK_SET) == 0;
}

static bool regroup(struct grouping *g, struct import_input *input, char why[CSV_WHY_BYTES])
{
    if (!add_group(g) || !measure(g, input->text))
        return csv_refuse(why, "out of memory");
    if (g->has_entries && g->has_uncounted && g->stray[0] != '\0')
        return csv_refuse(why, "%s", g->stray);
    if (!g->needs_copy)
        return true;
    FILE *copy = import_input_new_copy(why);
    if (copy == NULL || !import_input_replace(input, copy, write_lines(g, input->text, copy), why))
        return false;
    input->text.is_numbered = true;
    return true;
}

bool import_group_lines(struct import_input *input, const char *kind, char why[CSV_WHY_BYTES])
{
    if (!may_have_entries(input->text))
        return true;
    struct grouping g = {.kind = kind};
    import_seen_init(&g.seen);
    arena_init(&g.scratch, 0, 0);
    bool ok = regroup(&g, input, why);
    arena_close(&g.scratch);
    import_seen_close(&g.seen);
    free(g.groups);
    return ok;
}
