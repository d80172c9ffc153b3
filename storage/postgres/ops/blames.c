/* How runs have died, and what is held against entities: parameters and results. */
#include <stdio.h>
#include <string.h>

#include "storage/postgres/postgres.h"

static void add_key(struct pg_params *p, const struct store_key *key)
{
    pg_add_bytes(p, PG_TEXT, key->kind);
    pg_add_bytes(p, PG_BYTEA, key->id);
    pg_add_int4(p, key->partition_id);
}

/* Adds words for people, who can do without a character. One that the database does not have would
 * be an error, and then a node could not register because of how it died. */
static void add_words(const struct pg_store *s, struct pg_params *p, const char *text)
{
    char plain[STORE_WHY_BYTES_MAX + 1];
    size_t n = 0;
    for (const char *c = text; *c != '\0' && n < STORE_WHY_BYTES_MAX; c++) {
        unsigned char byte = (unsigned char)*c;
        if (byte < 0x80 || byte >= 0xC0) /* not within a character */
            plain[n++] = byte < 0x80 ? *c : '?';
    }
    plain[n] = '\0';
    pg_add_text(p, s->narrow ? plain : text);
}

void pg_add_death(const struct pg_store *s, struct pg_params *p, const struct store_death *death)
{
    static const struct store_death none = {.why = "", .version = ""};
    const struct store_death *d = death == NULL ? &none : death;
    add_words(s, p, d->why);
    add_words(s, p, d->version);
    add_key(p, &d->blamed);
}

/* ---- results ---- */

static bool copy_texts(struct store_request *r, const PGresult *result, int row, int why,
                       int version, struct store_blame *blame)
{
    blame->why = (const char *)arena_copy(r->arena, pg_get_bytes(result, row, why)).data;
    blame->version = (const char *)arena_copy(r->arena, pg_get_bytes(result, row, version)).data;
    return blame->why != NULL && blame->version != NULL;
}

int pg_load_blame(struct store_request *r, const PGresult *result, int row, size_t at)
{
    struct store_load *load = &r->u.load;
    struct store_blame *blame = arena_calloc(r->arena, 1, sizeof *blame);
    if (load->blames == NULL)
        load->blames = arena_calloc(r->arena, load->keys_n, sizeof(struct store_blame *));
    if (blame == NULL || load->blames == NULL)
        return store__fail_memory(r);
    blame->strikes = (uint32_t)pg_get_int(result, row, 1);
    blame->age_ms = pg_get_int(result, row, 2);
    load->blames[at] = blame;
    return copy_texts(r, result, row, 4, 5, blame) ? 0 : store__fail_memory(r);
}

void pg_blames_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    (void)r;
    pg_add_text(p, s->cluster);
}

int pg_blames_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    struct store_blames *list = &r->u.blames;
    int rows = PQntuples(result);
    list->blames_n = 0;
    list->blames = arena_calloc(r->arena, (size_t)rows + 1, sizeof *list->blames);
    if (list->blames == NULL)
        return store__fail_memory(r);
    for (int row = 0; row < rows; row++) {
        struct store_blame *b = &list->blames[list->blames_n++];
        b->strikes = (uint32_t)pg_get_int(result, row, 0);
        b->age_ms = pg_get_int(result, row, 1);
        b->key.partition_id = (store_partition_id)pg_get_int(result, row, 4);
        b->key.kind = arena_copy(r->arena, pg_get_bytes(result, row, 5));
        b->key.id = arena_copy(r->arena, pg_get_bytes(result, row, 6));
        if (!copy_texts(r, result, row, 2, 3, b) || b->key.kind.data == NULL ||
            b->key.id.data == NULL)
            return store__fail_memory(r);
    }
    return 0;
}

void pg_release_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    pg_add_text(p, s->cluster);
    add_key(p, &r->u.release.key);
}

int pg_release_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    r->u.release.released = PQntuples(result) == 1 && pg_get_int(result, 0, 0) > 0;
    return 0;
}
