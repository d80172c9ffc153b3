/* What is remembered of entities and of the log. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sdk/testkit/world_impl.h"

/* FNV-1a. */
static uint32_t hash_text(const char *text)
{
    uint32_t hash = 2166136261;
    for (; *text != '\0'; text++)
        hash = (hash ^ (uint8_t)*text) * 16777619;
    return hash;
}

struct record *record__of(struct world *w, const char *name)
{
    size_t len = strlen(name);
    struct record **at = &w->p->records[hash_text(name) % WORLD_RECORDS];
    for (struct record *r = *at; r != NULL; r = r->next) {
        if (strcmp(r->name, name) == 0)
            return r;
    }
    struct record *r = world__allocate(sizeof *r + len + 1);
    memcpy(r->name, name, len + 1);
    r->next = *at;
    return *at = r;
}

void record__run(struct world *w, struct record *r, const struct world_run *run)
{
    r->run = *run;
    r->run.entity = r->name;
    if (r->run.ns > w->p->slowest.ns)
        w->p->slowest = r->run;
}

const struct world_run *world_last(struct world *w, const char *entity)
{
    (void)look__find(w, entity);
    const struct record *r = record__of(w, entity);
    return r->run.what == NULL ? NULL : &r->run;
}

const struct world_run *world_slowest(struct world *w)
{
    return w->p->slowest.what == NULL ? NULL : &w->p->slowest;
}

/* ---- the log ---- */

void record__log(struct world *w, const struct runtime_effects *fx)
{
    for (size_t i = 0; i < fx->logs_n; i++) {
        const struct runtime_log *l = &fx->logs[i];
        bool is_of_application = strcmp(l->message, "entity says") == 0;
        if (l->level < RUNTIME_WARN && !is_of_application)
            continue;
        char text[WORLD_TEXT_BYTES];
        int len = snprintf(text, sizeof text, "%s", l->message);
        for (size_t k = 0; k < RUNTIME_LOG_FIELDS_MAX && l->fields[k].key != NULL; k++) {
            if (len < (int)sizeof text)
                len += snprintf(text + len, sizeof text - (size_t)len, " %s=%s", l->fields[k].key,
                                l->fields[k].value);
        }
        size_t size = strlen(text) + 1;
        struct line *line = arena_alloc(&w->p->record, sizeof *line + size);
        if (line == NULL)
            world__misuse("out of memory");
        memcpy(line->text, text, size);
        line->is_error =
            l->level == RUNTIME_ERROR && !is_of_application && !w->p->has_injected_fault;
        line->is_new = true;
        if (w->p->remote == NULL && strcmp(l->message, "an entity's view failed") == 0)
            world__mistake(w, "%s", text); /* troupe_view_set has returned no error */
        line->next = w->p->lines;
        w->p->lines = line;
    }
}

bool world_logged(struct world *w, const char *part)
{
    for (const struct line *line = w->p->lines; line != NULL; line = line->next) {
        if (strstr(line->text, part) != NULL)
            return true;
    }
    return false;
}

void world_forget(struct world *w)
{
    struct world_private *p = w->p;
    p->lines = NULL;
    p->participants = NULL;
    p->sent_n = p->published_n = 0;
    p->slowest = (struct world_run){0};
    arena_reset(&p->record);
}
