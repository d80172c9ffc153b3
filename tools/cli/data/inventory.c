/* See inventory.h. */
#include "tools/cli/data/inventory.h"

#include <stdio.h>
#include <string.h>

#include "tools/cli/common/now.h"

enum {
    PAUSE_MS_MAX = 100,
    BUSY_MS = 100, /* for so long after another's call a node counts as busy */
};

/* Returns how many calls the node has answered; 0: the answer does not tell. */
static uint64_t calls_in(const ProtobufCMessage *answer)
{
    if (answer != NULL && answer->descriptor == &troupe__rpc__list__descriptor)
        return ((const Troupe__Rpc__List *)(const void *)answer)->node_calls;
    if (answer != NULL && answer->descriptor == &troupe__rpc__export__descriptor)
        return ((const Troupe__Rpc__Export *)(const void *)answer)->node_calls;
    return 0;
}

/* A node that has other things to do, and its store, rest after each answer for as long as it has
 * taken them. */
ProtobufCMessage *inventory_ask(struct inventory *all, const char *method,
                                const ProtobufCMessage *payload,
                                const ProtobufCMessageDescriptor *answer, int *rc)
{
    struct view view;
    uint64_t begun_ms = now_ms();
    ProtobufCMessage *message =
        view_call(all->client, method, payload, answer, all->common->timeout_ms, &view);
    uint64_t now = now_ms(), took_ms = now - begun_ms, calls = calls_in(message);
    if (calls == 0 || (all->node_calls != 0 && calls != all->node_calls + 1))
        all->busy_until_ms = now + BUSY_MS;
    all->node_calls = calls;
    all->is_busy = now < all->busy_until_ms;
    if (all->is_busy)
        pause_ms(took_ms < PAUSE_MS_MAX ? took_ms : PAUSE_MS_MAX);
    if (message == NULL)
        *rc = view_show_error(&view, all->common->json, stdout, stderr);
    return message;
}

void inventory_begin_behind(struct inventory *all, const char *id)
{
    all->after_len = strnlen(id, INVENTORY_ID_BYTES - 1);
    memcpy(all->after, id, all->after_len);
    snprintf(all->after_kind, sizeof all->after_kind, "%s", all->kind);
}

static void move_on(struct inventory *all, const Troupe__Rpc__List *page)
{
    size_t len = page->next_after.len;
    all->after_len = len < INVENTORY_ID_BYTES ? len : 0;
    if (all->after_len > 0)
        memcpy(all->after, page->next_after.data, len);
    snprintf(all->after_kind, sizeof all->after_kind, "%s", page->next_kind);
    all->partition = page->next_partition;
    all->ended = !page->more;
}

Troupe__Rpc__List *inventory_next(struct inventory *all, int *rc)
{
    char kind[INVENTORY_KIND_BYTES];
    Troupe__Rpc__ListRequest request = TROUPE__RPC__LIST_REQUEST__INIT;
    snprintf(kind, sizeof kind, "%s", all->kind);
    request.kind = kind;
    request.after = (ProtobufCBinaryData){.len = all->after_len, .data = all->after};
    request.after_kind = all->after_kind;
    request.partition = all->partition;
    request.deleted = all->deleted;
    request.older_ms = all->older_ms;
    request.with_reserved = all->with_reserved;
    Troupe__Rpc__List *page = (Troupe__Rpc__List *)(void *)inventory_ask(
        all, "list", &request.base, &troupe__rpc__list__descriptor, rc);
    if (page != NULL)
        move_on(all, page);
    return page;
}

bool inventory_has_kind(const Troupe__Rpc__Kinds *kinds, const char *name)
{
    for (size_t i = 0; i < kinds->n_kinds; i++) {
        const Troupe__Rpc__Kind *kind = kinds->kinds[i];
        for (size_t k = 0; strcmp(kind->name, name) == 0 && k < kind->n_nodes; k++)
            if (kind->nodes[k]->has || kind->nodes[k]->untold)
                return true;
    }
    return false;
}
