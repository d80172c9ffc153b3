/* Which field and which column mean the same, as far as their names tell. */
#include <ctype.h>
#include <string.h>

#include "tools/map/draft/draft.h"

const char *draft__snake(const struct draft *d, const char *name)
{
    char *out = catalog_alloc(d->arena, 2 * strlen(name) + 1, 1), *to = out;
    for (const unsigned char *at = (const unsigned char *)name; *at != '\0'; at++) {
        bool is_letter = isalnum(*at) || *at >= 0x80;
        bool begins = to > out && isupper(*at) && (!isupper(at[-1]) || islower(at[1]));
        if ((begins || !is_letter) && to > out && to[-1] != '_')
            *to++ = '_';
        if (is_letter)
            *to++ = (char)tolower(*at);
    }
    if (to > out && to[-1] == '_')
        to[-1] = '\0';
    return out;
}

static bool ends_with(const char *text, const char *end)
{
    size_t len = strlen(text), n = strlen(end);
    return len > n && strcmp(text + len - n, end) == 0;
}

/* Returns the text with another end, if it has this one. */
static const char *with_end(const struct draft *d, const char *text, const char *end,
                            const char *other)
{
    if (!ends_with(text, end))
        return text;
    return SQL("%.*s%s", (int)(strlen(text) - strlen(end)), text, other);
}

static const char *without_prefix(const char *text, const char *word)
{
    size_t n = strlen(word);
    return n > 0 && strncmp(text, word, n) == 0 && text[n] == '_' ? text + n + 1 : text;
}

static const char *singular_word(const struct draft *d, const char *word)
{
    static const char *const ends[][2] = {
        {"ies", "y"}, {"ie", "y"},  {"sses", "ss"}, {"ches", "ch"},   {"shes", "sh"},
        {"xes", "x"}, {"ss", "ss"}, {"us", "us"},   {"tuses", "tus"}, {"s", ""},
    };
    if (strcmp(word, "people") == 0)
        return "person";
    if (strcmp(word, "children") == 0)
        return "child";
    for (size_t i = 0; i < sizeof ends / sizeof *ends && strlen(word) > 2; i++)
        if (ends_with(word, ends[i][0]))
            return with_end(d, word, ends[i][0], ends[i][1]);
    return word;
}

const char *draft__singular(const struct draft *d, const char *name)
{
    const char *all = "";
    for (const char *at = draft__snake(d, name); *at != '\0';) {
        size_t len = strcspn(at, "_");
        all = catalog_join(d->arena, all, "_", singular_word(d, SQL("%.*s", (int)len, at)));
        at += len + (at[len] == '_');
    }
    return all;
}

bool draft__is_among(const struct draft *d, const char *name, const char *words)
{
    return strstr(words, SQL(" %s ", draft__snake(d, name))) != NULL;
}

bool draft__is_ms(const struct draft *d, const struct field *field)
{
    const char *name = draft__snake(d, field->name), *stem = with_end(d, name, "_ms", "");
    const char *last = strrchr(stem, '_');
    if (field->sort != FIELD_INT64 && field->sort != FIELD_UINT64 && field->sort != FIELD_DOUBLE)
        return false;
    return stem != name &&
           !draft__is_among(d, last != NULL ? last + 1 : stem,
                            " age delay duration elapsed every hold interval "
                            "latency length max min period timeout total ttl wait ");
}

/* Returns a name without what only tells the type or the unit. */
static const char *stem_of(const struct draft *d, const char *name)
{
    static const char *const ends[] = {"_ms", "_at", "_on", "_id", "_uuid", "_json"};
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++)
        name = with_end(d, name, ends[i], "");
    name = with_end(d, name, "_cent", "_minor");
    return without_prefix(without_prefix(name, "is"), "ha");
}

static int likeness(const struct draft *d, const char *field, const char *column)
{
    if (strcmp(field, column) == 0)
        return 90;
    return strcmp(stem_of(d, field), stem_of(d, column)) == 0 ? 70 : 0;
}

static int most(int a, int b)
{
    return a > b ? a : b;
}

int draft__likeness(const struct draft *d, const struct part *part, const struct field *field,
                    const struct column *column)
{
    const char *whole = draft__singular(d, column->name);
    const char *bare = without_prefix(whole, draft__singular(d, part->table->name));
    const char *name = draft__singular(d, field == part->record ? part->list->name : field->name);
    int best = most(likeness(d, name, whole), likeness(d, name, bare) - 5), depth = 0;
    const char *path = name;
    for (const struct field *f = field; f != part->record && f->parent != part->record;) {
        f = f->parent;
        path = SQL("%s_%s", draft__singular(d, f->name), path);
        best = most(best, likeness(d, path, whole) > 0 ? likeness(d, path, whole) + 9 : 0);
        depth++;
    }
    if (best >= DRAFT_SURE)
        return best - depth;
    const char *stem = stem_of(d, name), *other = stem_of(d, whole);
    if (ends_with(other, SQL("_%s", stem)) || ends_with(stem, SQL("_%s", other)))
        return 30 - depth;
    return 0;
}
