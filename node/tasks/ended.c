/* See ended.h. Each output is in two lists, the entity's and the node's, both oldest first. */
#include "node/tasks/ended.h"

#include <stdlib.h>

#include "node/tasks/tasks_impl.h"

/* An entity's state (extra->ended), from its first output until it loses its state. */
struct ended_outputs {
    struct list all;
};

struct ended_output {
    struct list of_entity, of_node;
    uint64_t tag, until_ns;
    size_t len;
    uint8_t json[];
};

static void drop(struct entities *es, struct ended_output *o)
{
    list_remove(&o->of_entity);
    list_remove(&o->of_node);
    es->tasks->ended_outputs_bytes -= sizeof *o + o->len;
    free(o);
}

static void trim_entity(struct entities *es, struct list *all)
{
    const struct ended_output *newest = LIST_ENTRY(all->prev, struct ended_output, of_entity);
    size_t n = 1, bytes = newest->len;
    for (struct list *l = all->prev->prev, *older; l != all; l = older) {
        struct ended_output *o = LIST_ENTRY(l, struct ended_output, of_entity);
        older = l->prev;
        bytes += o->len;
        if (o->tag == newest->tag || ++n > ENDED_OUTPUTS_MAX || bytes > ENDED_OUTPUTS_BYTES_MAX)
            drop(es, o);
    }
}

static void trim_node(struct entities *es)
{
    for (struct list *l = es->tasks->ended_outputs.next, *newer; l != &es->tasks->ended_outputs;
         l = newer) {
        struct ended_output *o = LIST_ENTRY(l, struct ended_output, of_node);
        newer = l->next;
        if (es->tasks->ended_outputs_bytes <= ENDED_OUTPUTS_NODE_BYTES &&
            o->until_ns > es->fx->now.mono_ns)
            return;
        drop(es, o);
    }
}

static struct ended_outputs *outputs_of(struct entity *e)
{
    struct entity_extra *x = entity__extra(e);
    if (x == NULL)
        return NULL;
    if (x->ended == NULL && (x->ended = malloc(sizeof *x->ended)) != NULL)
        list_init(&x->ended->all);
    return x->ended;
}

void ended__keep(struct entities *es, struct entity *e, uint64_t tag, struct troupe_bytes json)
{
    struct ended_outputs *own = outputs_of(e);
    struct ended_output *o = own == NULL ? NULL : malloc(sizeof *o + json.len);
    if (o == NULL)
        return;
    *o = (struct ended_output){
        .tag = tag, .until_ns = es->fx->now.mono_ns + ENDED_OUTPUT_MS * NS_PER_MS, .len = json.len};
    memcpy(o->json, json.data, json.len);
    list_init(&o->of_entity);
    list_init(&o->of_node);
    list_push(&own->all, &o->of_entity);
    list_push(&es->tasks->ended_outputs, &o->of_node);
    es->tasks->ended_outputs_bytes += sizeof *o + o->len;
    trim_entity(es, &own->all);
    trim_node(es);
}

struct troupe_bytes ended__find(const struct entities *es, const struct entity *e, uint64_t tag)
{
    if (e->extra == NULL || e->extra->ended == NULL)
        return troupe_bytes(NULL, 0);
    for (struct list *l = e->extra->ended->all.next; l != &e->extra->ended->all; l = l->next) {
        const struct ended_output *o = LIST_ENTRY(l, struct ended_output, of_entity);
        if (o->tag == tag && o->until_ns > es->fx->now.mono_ns)
            return troupe_bytes(o->json, o->len);
    }
    return troupe_bytes(NULL, 0);
}

void ended__forget(struct entities *es, struct entity *e)
{
    struct ended_outputs *own = e->extra->ended;
    for (struct list *l; own != NULL && (l = list_pop(&own->all)) != NULL;)
        drop(es, LIST_ENTRY(l, struct ended_output, of_entity));
    free(own);
    e->extra->ended = NULL;
}
