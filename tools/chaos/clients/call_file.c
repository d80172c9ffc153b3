/* See call_file.h. Everything is checked when the file is read, also some requests that each line
 * gives: a mistake is told with its line, and not in the middle of a scenario. */
#include "tools/chaos/clients/call_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "common/base/nearest.h"
#include "common/base/text.h"
#include "common/os/text_file.h"
#include "proto/json/json.h"
#include "troupe/error.h"

enum { TRIES_N = 20 };

#define EXAMPLE_MS UINT64_C(1800000000000)

static const char FORM[] = "expected: WEIGHT KIND/ID METHOD [REQUEST] [durable]";

struct reader {
    struct call_file *f;
    const struct troupe_kind *const *kinds;
    size_t kinds_n;
    char why[CALL_WHY_BYTES];
};

/* ---- words ---- */

/* The next word, which gets its NUL; "": there is none. */
static char *take_word(char **rest)
{
    char *word = text_skip(*rest), *end = text_word_end(word);
    *rest = end + text_blank(end);
    *end = '\0';
    return word;
}

/* Takes the word from the end of the text if it is there. */
static bool take_last(char *text, const char *word)
{
    char *last = text;
    for (char *at = text; *at != '\0'; at = text_skip(text_word_end(at)))
        last = at;
    if (strcmp(last, word) != 0)
        return false;
    *last = '\0';
    text_trim(text);
    return true;
}

/* ---- kinds and methods ---- */

static const char *kind_name(const struct reader *r, const struct troupe_kind *kind, size_t i)
{
    return kind == NULL ? r->kinds[i]->name : kind->methods[i].name;
}

/* The place of the name among the kinds, or among the methods of one; n: it is none of them, and
 * why tells which there are. */
static size_t find_name(struct reader *r, const struct troupe_kind *kind, const char *name)
{
    size_t n = kind == NULL ? r->kinds_n : kind->methods_n, nearest = 0, best = SIZE_MAX;
    for (size_t i = 0; i < n; i++) {
        size_t distance = nearest_distance(name, kind_name(r, kind, i));
        if (strcmp(name, kind_name(r, kind, i)) == 0)
            return i;
        if (distance < best) {
            best = distance;
            nearest = i;
        }
    }
    int len = kind == NULL ? snprintf(r->why, CALL_WHY_BYTES, "there is no kind '%.63s'", name)
                           : snprintf(r->why, CALL_WHY_BYTES, "kind %s has no method '%.63s'",
                                      kind->name, name);
    if (n > 0 && best <= 3)
        len += snprintf(r->why + len, CALL_WHY_BYTES - (size_t)len, "; did you mean '%s'?",
                        kind_name(r, kind, nearest));
    for (size_t i = 0; best > 3 && i < n && len < CALL_WHY_BYTES; i++)
        len += snprintf(r->why + len, CALL_WHY_BYTES - (size_t)len, "%s%s",
                        i == 0 ? "; available: " : ", ", kind_name(r, kind, i));
    return n;
}

/* ---- requests ---- */

/* As the method takes it: a message for a method that names its type, else the text itself. */
static bool make_request(const struct call_template *t, struct troupe_bytes text,
                         struct arena *arena, struct troupe_bytes *request,
                         char why[CALL_WHY_BYTES])
{
    char json_why[JSON_WHY_BYTES];
    *request = text;
    if (t->method->request == NULL || text.len == 0 ||
        json_to_message(arena, t->method->request, text, request, json_why) == 0)
        return true;
    snprintf(why, CALL_WHY_BYTES, "the request is not a valid %s: %s", t->method->request->name,
             json_why);
    return false;
}

static bool draw(const struct call_template *t, uint64_t *dice, struct call_state *state,
                 struct arena *arena, struct call_drawn *call, char why[CALL_WHY_BYTES])
{
    const char *id_why;
    call->from = t;
    call->id = call_text_draw(t->id, dice, state, arena);
    if (name_check_id(call->id, &id_why) != 0) {
        snprintf(why, CALL_WHY_BYTES, "the id '%.100s': %s", (const char *)call->id.data, id_why);
        return false;
    }
    return make_request(t, call_text_draw(t->request, dice, state, arena), arena, &call->request,
                        why);
}

/* ---- lines ---- */

static bool read_weight(struct reader *r, const char *word, uint32_t *weight)
{
    char *end;
    unsigned long number = strtoul(word, &end, 10);
    *weight = (uint32_t)number;
    if (word[0] >= '0' && word[0] <= '9' && *end == '\0' && number > 0 && number <= CALL_WEIGHT_MAX)
        return true;
    snprintf(r->why, CALL_WHY_BYTES, "'%.40s' is not a weight from 1 to %d; %s", word,
             CALL_WEIGHT_MAX, FORM);
    return false;
}

static bool read_entity(struct reader *r, char *word, struct call_template *t)
{
    char *slash = strchr(word, '/');
    if (slash == NULL) {
        snprintf(r->why, CALL_WHY_BYTES,
                 "'%.60s' is not an entity name, such as counter/{1..50}; %s", word, FORM);
        return false;
    }
    *slash = '\0';
    size_t i = find_name(r, NULL, word);
    if (i == r->kinds_n)
        return false;
    t->kind = r->kinds[i];
    t->id = slash + 1;
    return call_text_check(t->id, r->why);
}

static bool read_method(struct reader *r, const char *word, struct call_template *t)
{
    if (word[0] == '\0') {
        snprintf(r->why, CALL_WHY_BYTES, "the method is missing; %s", FORM);
        return false;
    }
    size_t i = find_name(r, t->kind, word);
    if (i == t->kind->methods_n)
        return false;
    t->method = &t->kind->methods[i];
    return true;
}

static bool try_template(struct reader *r, const struct call_template *t)
{
    uint64_t dice = t->line;
    struct arena arena;
    struct call_drawn call;
    struct call_state state = {.now_ms = EXAMPLE_MS};
    bool good = true;
    arena_init(&arena, 0, 0);
    for (int i = 0; i < TRIES_N && good; i++)
        good = draw(t, &dice, &state, &arena, &call, r->why);
    arena_close(&arena);
    return good;
}

/* The line belongs to the file's arena, and is cut into words. */
static bool read_line(struct reader *r, char *line, uint32_t number)
{
    struct call_file *f = r->f;
    line = text_trim(line);
    if (line[0] == '\0' || line[0] == '#')
        return true;
    if (f->n == CALL_TEMPLATES_MAX) {
        snprintf(r->why, CALL_WHY_BYTES, "more than %d calls: use ranges", CALL_TEMPLATES_MAX);
        return false;
    }
    struct call_template *t = &f->all[f->n];
    *t = (struct call_template){.line = number, .ack = TROUPE_ACK_MEMORY};
    if (!read_weight(r, take_word(&line), &t->weight) || !read_entity(r, take_word(&line), t) ||
        !read_method(r, take_word(&line), t))
        return false;
    line = text_trim(line);
    if (take_last(line, "durable"))
        t->ack = TROUPE_ACK_DURABLE;
    t->request = line;
    if (!call_text_check(line, r->why) || !try_template(r, t))
        return false;
    f->weights += t->weight;
    f->n++;
    return true;
}

/* ---- files ---- */

int call_file_parse(struct call_file *f, const char *name, const char *text,
                    const struct troupe_kind *const *kinds, size_t kinds_n,
                    char errmsg[CALL_ERRMSG_BYTES])
{
    *f = (struct call_file){0};
    arena_init(&f->arena, 0, 0);
    struct reader r = {.f = f, .kinds = kinds, .kinds_n = kinds_n};
    char *rest = (char *)(uintptr_t)arena_copy(&f->arena, troupe_bytes_of(text)).data;
    INVARIANT(rest != NULL);
    uint32_t number = 1;
    for (char *line; (line = strsep(&rest, "\n")) != NULL; number++) {
        if (read_line(&r, line, number))
            continue;
        snprintf(errmsg, CALL_ERRMSG_BYTES, "%.300s:%u: %s", name, number, r.why);
        return TROUPE_EINVAL;
    }
    if (f->n == 0) {
        snprintf(errmsg, CALL_ERRMSG_BYTES, "%.300s: the file has no calls; %s", name, FORM);
        return TROUPE_EINVAL;
    }
    return 0;
}

int call_file_open(struct call_file *f, const char *path, const struct troupe_kind *const *kinds,
                   size_t kinds_n, char errmsg[CALL_ERRMSG_BYTES])
{
    char *text;
    *f = (struct call_file){0};
    int rc = text_file_read(path, CALL_FILE_BYTES_MAX, &text, errmsg);
    if (rc == 0)
        rc = call_file_parse(f, path, text, kinds, kinds_n, errmsg);
    free(text);
    return rc;
}

void call_file_close(struct call_file *f)
{
    arena_close(&f->arena);
}

bool call_file_draw(const struct call_file *f, uint64_t *dice, struct call_state *state,
                    struct arena *arena, struct call_drawn *call, char why[CALL_WHY_BYTES])
{
    uint64_t at = call_text_roll(dice) % f->weights;
    const struct call_template *t = f->all;
    for (; at >= t->weight; t++)
        at -= t->weight;
    return draw(t, dice, state, arena, call, why);
}
