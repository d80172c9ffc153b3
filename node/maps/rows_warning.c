/* See rows_warning.h. */
#include "node/maps/rows_warning.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/workers/entity/invocation.h"

void rows_warning__set(struct entity *e, struct troupe_bytes text)
{
    struct entity_maps *x = text.len == 0 ? maps__find(e) : maps__ensure(e);
    if (x == NULL)
        return;
    free(x->rows_warning);
    text.len = utf8_cut(text, ROWS_WARNING_BYTES_MAX);
    x->rows_warning = text.len == 0 ? NULL : calloc(text.len + 1, 1);
    bool is_utf8 = utf8_is_valid(text);
    for (size_t i = 0; x->rows_warning != NULL && i < text.len; i++) {
        uint8_t byte = text.data[i];
        x->rows_warning[i] = (char)(byte < ' ' ? ' ' : byte > '~' && !is_utf8 ? '?' : byte);
    }
}

void rows_warning__update(struct entity *e, const char *behind)
{
    if (behind == NULL) {
        rows_warning__set(e, troupe_bytes_of(""));
        return;
    }
    char text[2 * ROWS_WARNING_BYTES_MAX] =
        "rows delayed: the state is saved, but the tables are behind";
    if (behind[0] != '\0')
        snprintf(text, sizeof text,
                 "rows refused: the state is saved, but the tables are behind: %.*s",
                 ROWS_WARNING_BYTES_MAX, behind);
    rows_warning__set(e, troupe_bytes_of(text));
}

static bool is_write(const struct kind *k, const struct message *m)
{
    return m->method < k->def->methods_n &&
           (k->def->methods[m->method].flags & TROUPE_METHOD_READ) == 0;
}

void rows_warning__attach(const struct entities *es, const struct entity *e, struct message *m)
{
    const struct kind *k = &es->kinds->all[e->kind];
    struct rpc_result *result = &m->request->reply.results[m->index];
    if (rows_warning__of(e) == NULL || k->map == 0 || e->table_backed ||
        result->status != TROUPE_OK || result->ack != TROUPE_ACK_DURABLE ||
        (m->ack != TROUPE_ACK_DURABLE && !is_write(k, m)))
        return;
    result->message = arena_copy(m->request->arena, troupe_bytes_of(rows_warning__of(e)));
    if (result->message.data == NULL)
        result->message =
            troupe_bytes_of("rows refused: no memory for the reason (rpc-memory-max)");
}

const char *rows_warning__of(const struct entity *e)
{
    return maps__peek(e)->rows_warning;
}
