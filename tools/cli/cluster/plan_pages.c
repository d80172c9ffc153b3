/* See plan_pages.h. */
#include "tools/cli/cluster/plan_pages.h"

#include <stdlib.h>
#include <string.h>

#include "tools/cli/common/now.h"

enum { SAVE_PAUSE_MS = 20 };

static bool is_change(const Troupe__Rpc__PlansRequest *request)
{
    return request->retry || request->drop;
}

/* An entity refuses a change while too much of the previous ones is unsaved. */
static Troupe__Rpc__Plans *fetch_page(struct plan_pages *pages,
                                      const Troupe__Rpc__PlansRequest *request)
{
    uint8_t *packed = malloc(troupe__rpc__plans_request__get_packed_size(request) + 1);
    const struct troupe_call_result *r = pages->result = NULL;
    if (packed == NULL)
        return NULL;
    const struct call_args args = {
        .kind = pages->kind,
        .id = pages->id,
        .method = troupe_bytes_of("$plans"),
        .payload = troupe_bytes(packed, troupe__rpc__plans_request__pack(request, packed))};
    uint64_t until_ms = now_ms() + pages->connection->common->timeout_ms;
    while ((r = connection_call(pages->connection, &args)) != NULL && is_change(request) &&
           r->status == TROUPE_RESOURCE_EXHAUSTED && now_ms() < until_ms)
        pause_ms(SAVE_PAUSE_MS);
    free(packed);
    pages->result = r;
    return r == NULL || r->status != TROUPE_OK
               ? NULL
               : troupe__rpc__plans__unpack(NULL, r->payload.len, r->payload.data);
}

/* Moves the messages of one list to the end of another. Returns the longer list, or the old one
 * with *from_n unchanged if out of memory. */
static void *join(void *to, size_t *to_n, const void *from, size_t *from_n)
{
    void **all = *from_n == 0 ? NULL : realloc(to, (*to_n + *from_n) * sizeof *all);
    if (all == NULL)
        return to;
    memcpy(all + *to_n, from, *from_n * sizeof *all);
    *to_n += *from_n;
    *from_n = 0;
    return all;
}

/* Moves the page's lists and `next` to `all`. Returns false if out of memory. */
static bool append(Troupe__Rpc__Plans *all, Troupe__Rpc__Plans *page)
{
    Troupe__Rpc__PlansRequest *done = all->next;
    all->next = page->next;
    page->next = done;
    all->reminders = join(all->reminders, &all->n_reminders, page->reminders, &page->n_reminders);
    all->messages = join(all->messages, &all->n_messages, page->messages, &page->n_messages);
    all->tasks = join(all->tasks, &all->n_tasks, page->tasks, &page->n_tasks);
    all->task_data = join(all->task_data, &all->n_task_data, page->task_data, &page->n_task_data);
    return page->n_reminders + page->n_messages + page->n_tasks + page->n_task_data == 0;
}

Troupe__Rpc__Plans *plan_pages_fetch(struct plan_pages *pages,
                                     const Troupe__Rpc__PlansRequest *request)
{
    Troupe__Rpc__Plans *all = fetch_page(pages, request);
    while (all != NULL && all->next != NULL && is_change(all->next)) {
        Troupe__Rpc__Plans *page = fetch_page(pages, all->next);
        if (page != NULL)
            page->changed += all->changed;
        troupe__rpc__plans__free_unpacked(all, NULL);
        all = page;
    }
    while (all != NULL && all->next != NULL && !pages->first_only) {
        Troupe__Rpc__Plans *page = fetch_page(pages, all->next);
        if (page == NULL || !append(all, page)) {
            troupe__rpc__plans__free_unpacked(all, NULL);
            all = NULL;
        }
        troupe__rpc__plans__free_unpacked(page, NULL);
    }
    return all;
}
