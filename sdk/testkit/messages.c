/* Messages between entities: written down as they leave, and lost, late or refused if a rule of the
 * test says so. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/entities/entities_impl.h"
#include "node/runtime/runtime_impl.h"
#include "sdk/testkit/world_impl.h"

/* ---- rules ---- */

static void add_rule(struct world *w, const struct rule *rule, const char *to)
{
    struct rule *r = world__allocate(sizeof *r), **at = &w->p->rules;
    *r = *rule;
    if (to != NULL && strchr(to, '/') != NULL)
        (void)look__find(w, to); /* ends the program if there can be no such entity */
    else if (to != NULL && look__kind(w, troupe_bytes_of(to)) == NULL)
        world__misuse("this world has no kind \"%s\"", to);
    snprintf(r->to, sizeof r->to, "%s", to == NULL ? "" : to);
    while (*at != NULL)
        at = &(*at)->next;
    *at = r;
}

void world_lose(struct world *w, const char *to, size_t n)
{
    add_rule(w, &(struct rule){.what = RULE_LOSE, .left = n}, to);
}

void world_delay(struct world *w, const char *to, size_t n, uint64_t ms)
{
    add_rule(w, &(struct rule){.what = RULE_DELAY, .left = n, .delay_ns = ms * TESTCLUSTER_MS}, to);
}

void world_refuse(struct world *w, const char *to, size_t n, enum troupe_status status,
                  const char *text)
{
    struct rule rule = {.what = RULE_REFUSE, .left = n, .code = (int)status};
    snprintf(rule.text, sizeof rule.text, "%s", text);
    add_rule(w, &rule, to);
}

void world_fail_sends(struct world *w, const char *to, size_t n, int error)
{
    add_rule(w, &(struct rule){.what = RULE_FAIL, .left = n, .code = error}, to);
}

static bool is_for(const struct rule *r, const char *to)
{
    size_t len = strlen(r->to);
    bool whole = strchr(r->to, '/') != NULL;
    return len == 0 || (strncmp(r->to, to, len) == 0 && to[len] == (whole ? '\0' : '/'));
}

/* The first rule of these kinds (bits) for that entity, with one use less. False: there is none. */
static bool take_rule(struct world *w, unsigned kinds, const char *to, struct rule *taken)
{
    for (struct rule **at = &w->p->rules, *r; (r = *at) != NULL; at = &r->next) {
        if ((kinds >> r->what & 1) == 0 || r->left == 0 || !is_for(r, to))
            continue;
        *taken = *r;
        if (--r->left == 0) {
            *at = r->next;
            free(r);
        }
        return true;
    }
    return false;
}

/* ---- an entity sends ---- */

int messages__sends(void *data, struct troupe_bytes kind, struct troupe_bytes id,
                    struct troupe_bytes method, bool known)
{
    const struct witness *by = data;
    struct rule rule;
    char to[WORLD_NAME_BYTES];
    snprintf(to, sizeof to, "%.*s/%.*s", (int)kind.len, (const char *)kind.data, (int)id.len,
             (const char *)id.data);
    if (!known && look__kind(by->w, kind) == NULL)
        world__mistake(by->w,
                       "an entity sends \"%.*s\" to %s, but this world has no kind \"%.*s\": add "
                       "that kind, or a stub with its name, to the world",
                       (int)method.len, (const char *)method.data, to, (int)kind.len,
                       (const char *)kind.data);
    else if (!known)
        world__mistake(by->w, "an entity sends \"%.*s\" to %s, whose kind has no such method",
                       (int)method.len, (const char *)method.data, to);
    return take_rule(by->w, 1U << RULE_FAIL, to, &rule) ? rule.code : 0;
}

/* ---- and the message leaves ---- */

static struct sent *new_sent(struct world *w)
{
    struct world_private *p = w->p;
    if (p->sent_n == p->sent_cap) {
        p->sent_cap = p->sent_cap == 0 ? 64 : p->sent_cap * 2;
        p->sent = reallocarray(p->sent, p->sent_cap, sizeof(struct sent *));
    }
    struct sent *s = arena_calloc(&p->record, 1, sizeof *s);
    if (s == NULL || p->sent == NULL)
        world__misuse("out of memory");
    return p->sent[p->sent_n++] = s;
}

/* The call that is answered; NULL: it is forgotten. */
static const struct sent *call_of(const struct world *w, const char *caller, uint64_t call_id)
{
    for (size_t i = w->p->sent_n; i > 0; i--) {
        const struct sent *s = w->p->sent[i - 1];
        if (s->shown.is_call && s->call_id == call_id && strcmp(s->shown.from, caller) == 0)
            return s;
    }
    return NULL;
}

static const struct sent *write_down(struct world *w, struct entities *es,
                                     const struct entity *from, const struct letter *l)
{
    const struct kind *kind = &es->kinds->all[l->m.kind];
    bool is_reply = l->m.type == MESSAGE_REPLY;
    struct arena *record = &w->p->record;
    const char *to =
        world__print(record, "%s/%.*s", kind->def->name, (int)l->id.len, (const char *)l->id.data);
    const struct sent *call = is_reply ? call_of(w, to, l->call_id) : NULL;
    bool is_own = is_reply || method_is_built_in(l->m.method); /* no method of the kind */
    const struct troupe_method *method = is_own ? NULL : &kind->def->methods[l->m.method];
    struct sent *s = new_sent(w);
    s->call_id = l->call_id;
    s->type = call != NULL ? call->response : method != NULL ? method->request : NULL;
    s->response = method != NULL ? method->response : NULL;
    s->shown = (struct world_message){
        .from = world__print(record, "%s", entity__name(es, from)),
        .to = to,
        .method = call != NULL ? call->shown.method
                  : is_reply   ? ""
                               : kind_method_name(kind, l->m.method),
        .is_call = l->m.type == MESSAGE_CALL,
        .is_reply = is_reply,
        .is_durable = l->m.sent,
        .status = (enum troupe_status)l->status,
        .payload = arena_copy(record, l->payload),
        .on_behalf_of = world__print(record, "%s", behalf_read(l->behalf).name),
    };
    if (s->shown.status != TROUPE_OK)
        s->type = NULL;
    return s;
}

static void hold(struct world *w, uint32_t node, struct letter *letter, uint64_t delay_ns)
{
    struct late_letter *h = world__allocate(sizeof *h), **at = &w->p->held;
    *h = (struct late_letter){.letter = letter,
                              .due_ns = w->p->t.now.mono_ns + delay_ns,
                              .node = node,
                              .run = w->p->t.nodes[node].run};
    while (*at != NULL && (*at)->due_ns <= h->due_ns)
        at = &(*at)->next;
    h->next = *at;
    *at = h;
}

bool messages__takes(void *data, const struct entity *from, struct letter *letter)
{
    const struct witness *by = data;
    struct world *w = by->w;
    uint32_t node = (uint32_t)(by - w->p->witnesses);
    struct entities *es = &w->p->t.nodes[node].rt->entities;
    if (letter->m.kind == KIND_TOPIC) {
        published__note(w, entity__name(es, from), letter);
        return false;
    }
    const struct sent *s = write_down(w, es, from, letter);
    unsigned kinds = 1U << RULE_LOSE | 1U << RULE_DELAY;
    kinds |= s->shown.is_call ? 1U << RULE_REFUSE : 0;
    struct rule rule;
    if (!take_rule(w, kinds, s->shown.to, &rule))
        return false;
    if (rule.what == RULE_DELAY) {
        hold(w, node, letter, rule.delay_ns);
        return true;
    }
    if (rule.what == RULE_REFUSE) {
        struct letter *reply =
            letter_fail(es->calls, letter,
                        (struct rpc_error){(enum troupe_status)rule.code,
                                           troupe_bytes_of(rule.text), MAY_HAVE_RUN(APPLICATION)});
        if (reply == NULL)
            world__misuse("out of memory");
        calls_post(es->calls, &reply->m);
    }
    free(letter);
    return true;
}

/* ---- late messages ---- */

uint64_t messages__next_ns(const struct world *w)
{
    return w->p->held == NULL ? UINT64_MAX : w->p->held->due_ns;
}

void messages__deliver(struct world *w)
{
    struct late_letter *h = w->p->held;
    struct testcluster_node *node = &w->p->t.nodes[h->node];
    w->p->held = h->next;
    if (node->rt != NULL && node->run == h->run) {
        calls_post(&node->rt->calls, &h->letter->m);
        testcluster_wake(&w->p->t, h->node);
    } else {
        free(h->letter); /* its node has ended */
    }
    free(h);
}

void messages__close(struct world *w)
{
    for (struct late_letter *h = w->p->held, *next; h != NULL; h = next) {
        next = h->next;
        free(h->letter);
        free(h);
    }
    for (struct rule *r = w->p->rules, *next; r != NULL; r = next) {
        next = r->next;
        free(r);
    }
    w->p->held = NULL;
    w->p->rules = NULL;
}

/* ---- looking at them ---- */

const struct world_message *world_sent(struct world *w, size_t i)
{
    if (i >= w->p->sent_n)
        return NULL;
    struct sent *s = w->p->sent[i];
    if (s->shown.message == NULL)
        s->shown.message = look__message(&w->p->record, s->type, s->shown.payload);
    return &s->shown;
}
