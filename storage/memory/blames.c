/* What is held against entities: a short list, as there are few, and most of the time none. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/memory/database.h"
#include "storage/request.h"

static bool is_about(const struct cluster_blame *b, const struct store_key *key)
{
    return b->partition_id == key->partition_id &&
           troupe_bytes_equal(troupe_bytes(b->kind, b->kind_len), key->kind) &&
           troupe_bytes_equal(troupe_bytes(b->id, b->id_len), key->id);
}

static struct cluster_blame *find(const struct cluster *c, const struct store_key *key)
{
    for (uint32_t i = 0; i < c->blames_n; i++) {
        if (is_about(&c->blames[i], key))
            return &c->blames[i];
    }
    return NULL;
}

static uint64_t age_ms(uint64_t now_ms, const struct cluster_blame *b)
{
    return now_ms > b->at_ms ? now_ms - b->at_ms : 0;
}

/* Forgets blames that no longer count, to make room. */
static void forget_old(struct cluster *c, uint64_t now_ms)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->blames_n; i++) {
        const struct cluster_blame *b = &c->blames[i];
        if (b->strikes >= STORE_STRIKES_MAX || age_ms(now_ms, b) <= STORE_STRIKES_MS)
            c->blames[n++] = *b;
    }
    c->blames_n = n;
}

static struct cluster_blame *add(struct cluster *c, const struct store_key *key)
{
    if (c->blames_n == c->blames_max) {
        uint32_t max = c->blames_max == 0 ? 8 : c->blames_max * 2;
        struct cluster_blame *blames = realloc(c->blames, max * sizeof *blames);
        if (blames == NULL)
            return NULL;
        c->blames = blames;
        c->blames_max = max;
    }
    struct cluster_blame *b = &c->blames[c->blames_n++];
    *b = (struct cluster_blame){.partition_id = key->partition_id,
                                .kind_len = (uint8_t)key->kind.len,
                                .id_len = (uint8_t)key->id.len};
    memcpy(b->kind, key->kind.data, key->kind.len);
    memcpy(b->id, key->id.data, key->id.len);
    return b;
}

static bool strike(struct cluster *c, uint64_t now_ms, const char *node,
                   const struct store_death *death)
{
    forget_old(c, now_ms);
    struct cluster_blame *b = find(c, &death->blamed);
    if (b == NULL && (b = add(c, &death->blamed)) == NULL)
        return false;
    if (b->generation == death->generation && strcmp(b->node, node) == 0)
        return true;
    bool counts = strcmp(b->version, death->version) == 0 && age_ms(now_ms, b) <= STORE_STRIKES_MS;
    b->strikes = counts ? b->strikes + 1 : 1;
    b->generation = death->generation;
    b->at_ms = now_ms;
    snprintf(b->node, sizeof b->node, "%s", node);
    snprintf(b->why, sizeof b->why, "%s", death->why);
    snprintf(b->version, sizeof b->version, "%s", death->version);
    return true;
}

bool blames_note(struct cluster *c, uint64_t now_ms, struct cluster_node *n,
                 const struct store_death *death)
{
    if (death->blamed.kind.len > 0 && !strike(c, now_ms, n->name, death))
        return false;
    if (death->generation <= n->death_generation)
        return true;
    n->death_generation = death->generation;
    n->death_at_ms = now_ms;
    snprintf(n->death, sizeof n->death, "%s", death->why);
    return true;
}

/* ---- reading ---- */

static bool show(const struct cluster_blame *b, uint64_t now_ms, struct arena *a,
                 struct store_blame *out)
{
    *out = (struct store_blame){.strikes = b->strikes, .age_ms = age_ms(now_ms, b)};
    out->why = (const char *)arena_copy(a, troupe_bytes_of(b->why)).data;
    out->version = (const char *)arena_copy(a, troupe_bytes_of(b->version)).data;
    return out->why != NULL && out->version != NULL;
}

int blames_load(const struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_load *load = &r->u.load;
    load->blames = NULL;
    for (size_t i = 0; c->blames_n > 0 && i < load->keys_n; i++) {
        const struct cluster_blame *b = find(c, &load->keys[i]);
        struct store_blame *out = b == NULL ? NULL : arena_alloc(r->arena, sizeof *out);
        if (b == NULL)
            continue;
        if (load->blames == NULL)
            load->blames = arena_calloc(r->arena, load->keys_n, sizeof(struct store_blame *));
        if (load->blames == NULL || out == NULL || !show(b, now_ms, r->arena, out))
            return store__fail_memory(r);
        load->blames[i] = out;
    }
    return 0;
}

static int compare_ages(const void *left, const void *right)
{
    const struct store_blame *a = left, *b = right;
    return (a->age_ms > b->age_ms) - (a->age_ms < b->age_ms);
}

int blames_list(const struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_blames *list = &r->u.blames;
    list->blames_n = 0;
    list->blames = arena_calloc(r->arena, c->blames_n + 1, sizeof *list->blames);
    if (list->blames == NULL)
        return store__fail_memory(r);
    for (uint32_t i = 0; i < c->blames_n; i++) {
        const struct cluster_blame *b = &c->blames[i];
        struct store_blame *out = &list->blames[list->blames_n++];
        if (!show(b, now_ms, r->arena, out))
            return store__fail_memory(r);
        out->key.partition_id = b->partition_id;
        out->key.kind = arena_copy(r->arena, troupe_bytes(b->kind, b->kind_len));
        out->key.id = arena_copy(r->arena, troupe_bytes(b->id, b->id_len));
        if (out->key.kind.data == NULL || out->key.id.data == NULL)
            return store__fail_memory(r);
    }
    qsort(list->blames, list->blames_n, sizeof *list->blames, compare_ages);
    if (list->blames_n > STORE_BLAMES_MAX)
        list->blames_n = STORE_BLAMES_MAX;
    return 0;
}

bool blames_forget(struct cluster *c, const struct store_key *key)
{
    struct cluster_blame *b = find(c, key);
    if (b != NULL)
        *b = c->blames[--c->blames_n];
    return b != NULL;
}

int blames_release(struct cluster *c, struct store_request *r)
{
    r->u.release.released = blames_forget(c, &r->u.release.key);
    return 0;
}
