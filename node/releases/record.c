/* Adds this node's code and layouts to the cluster's record: as accepted when the code begins to
 * run, and a layout as saved when the first entity changes. The write leaves no later than that
 * entity's save. */
#include <inttypes.h>
#include <stdio.h>

#include "node/releases/releases_impl.h"

enum { KEY_BYTES = 17 };

static const char *key_of(uint64_t hash, char key[KEY_BYTES])
{
    snprintf(key, KEY_BYTES, "%016" PRIx64, hash);
    return key;
}

void record__inherit(struct release_guard *g, uint64_t hash)
{
    char key[KEY_BYTES];
    json_object_set_new(g->inherited, key_of(hash, key), json_true());
}

/* Returns the declaration whose layout stored states have, as far as this node knows, or NULL. */
static const struct worker_kind *saved_under(const struct release_guard *g, const struct kind *k)
{
    char key[KEY_BYTES];
    bool inherits = k->open && k->write_version == k->def->state_version &&
                    json_object_get(g->inherited, key_of(k->worker->layout.hash, key)) != NULL;
    return inherits ? k->worker : k->changed_under;
}

static struct store_layout layout_of(const struct worker_kind *declared, bool saved)
{
    return (struct store_layout){.kind = declared->kind.name,
                                 .hash = declared->layout.hash,
                                 .version = declared->kind.state_version,
                                 .saved = saved,
                                 .text = declared->layout.text};
}

/* Returns how many layouts of the kind the record may lack, and writes them to `out`. */
static size_t find_unrecorded(struct release_guard *g, struct kind *k, struct store_layout out[2])
{
    struct recorded_layouts *recorded = &g->recorded[k - g->kinds->all];
    size_t n = 0;
    if (k->worker == NULL)
        return 0;
    const struct worker_kind *saved = saved_under(g, k);
    if (saved != NULL && saved->layout.text != NULL && saved->layout.hash != recorded->saved)
        out[n++] = layout_of(saved, true);
    if (k->removed && n == 0) { /* an operator may forget the kind, and with it its layouts */
        *recorded = (struct recorded_layouts){0};
        k->changed_under = NULL;
    }
    uint64_t hash = k->worker->layout.hash;
    if (!k->removed && hash != 0 && hash != recorded->accepted && (n == 0 || out[0].hash != hash))
        out[n++] = layout_of(k->worker, false);
    return n;
}

/* A program keeps only the beginning of a long `code`, up to the end of a character. */
uint64_t record__code_hash(const char *code)
{
    return name_text_hash(troupe_bytes(code, strnlen(code, WORKER_CODE_BYTES - 4))) >> 1 | 1;
}

/* Adds the code of the programs that the record may lack to n layouts. Returns their number. */
static size_t add_codes(const struct release_guard *g, struct store_layout *all, size_t n)
{
    for (const struct kind *k = g->kinds->all; k < g->kinds->all + g->kinds->n; k++) {
        if (k->worker == NULL || k->removed || k->worker->layout.text == NULL)
            continue;
        uint64_t code = record__code_hash(g->workers->programs[k->program].code);
        bool is_new = code != g->recorded_codes[k->program];
        for (size_t i = n; is_new && i > 0; i--)
            is_new = all[i - 1].hash != code;
        if (is_new)
            all[n++] = (struct store_layout){.kind = ACCEPTED_CODE, .hash = code, .text = ""};
    }
    return n;
}

static void note_written(struct release_guard *g, const struct store_layout *l)
{
    const struct kind *k = kinds_named(g->kinds, troupe_bytes_of(l->kind));
    if (k != NULL) {
        struct recorded_layouts *recorded = &g->recorded[k - g->kinds->all];
        recorded->accepted = l->hash;
        recorded->saved = l->saved ? l->hash : recorded->saved;
        return;
    }
    for (size_t p = 0; p < g->workers->programs_n; p++) {
        if (record__code_hash(g->workers->programs[p].code) == l->hash)
            g->recorded_codes[p] = l->hash;
    }
}

void record__write(struct release_guard *g)
{
    struct kinds *kinds = g->kinds;
    if (!slot_is_free(g->fx, &g->write))
        return;
    kinds->has_news_for_record = false;
    if (g->self->generation == 0 || g->self->phase > RUNTIME_STOPPING)
        return;
    if (g->server != g->self->server) { /* a failover may have lost layouts */
        memset(g->recorded, 0, kinds->n * sizeof *g->recorded);
        memset(g->recorded_codes, 0, sizeof g->recorded_codes);
    }
    g->server = g->self->server;
    arena_reset(&g->write.arena);
    struct store_layout *all = arena_calloc(&g->write.arena, 3 * kinds->n, sizeof *all);
    size_t n = 0;
    if (all == NULL)
        return;
    for (size_t i = 0; i < kinds->n; i++)
        n += find_unrecorded(g, &kinds->all[i], all + n);
    n = add_codes(g, all, n);
    if (n == 0)
        return;
    g->write.request.u.layouts_add = (struct store_layouts_add){.all = all, .n = n};
    slot_submit(g->fx, &g->write, STORE_LAYOUTS_ADD);
}

void record__written(void *guard, struct store_slot *slot)
{
    struct release_guard *g = guard;
    const struct store_layouts_add *add = &slot->request.u.layouts_add;
    g->kinds->has_news_for_record = true;
    if (slot->request.error != 0) {
        slot_failed(g->fx, slot);
        return;
    }
    slot_worked(slot);
    for (size_t i = 0; i < add->n; i++)
        note_written(g, &add->all[i]);
    record__write(g); /* before a stopping node finds that nothing is left to do */
}
