/* Calls $roles at the owners of entities, and stores the answers.
 *
 * A *probe* names no caller, and never waits for its entity. So all probes for one node share a
 * request. A *fetch* waits for the entity's turn, and is a request of its own. After a failure, the
 * cached answers keep their age, and the subject gets no such request for a moment. */
#include <stdlib.h>

#include "node/access/access_impl.h"
#include "proto/pack.h"
#include "proto/unpack.h"

enum {
    PROBES_MAX = 256, /* in one request */
    PROBE_TIMEOUT_MS = 1500,
    FETCH_TIMEOUT_MS = 4000,
    RETRY_MS = 200,
    GROUP_FETCHES_MAX = 256, /* in flight */
    GROUP_FETCHES_MIN = 16,  /* the limit while the node has FETCHES_MANY in flight */
    FETCHES_MANY = 1024,
};

_Static_assert((int)FETCH_TIMEOUT_MS < (int)ACCESS_LIFETIME_MS, "an answer arrives unexpired");

struct flight {
    struct runtime_request request; /* first: the runtime returns it */
    struct rpc_request rpc;
    struct arena arena;
    struct list link;          /* in access.flights */
    struct list entries;       /* of a fetch; empty for probes */
    struct subject **subjects; /* in the order of the calls */
    struct fetch_group *group; /* of a fetch; NULL for probes */
    uint64_t asked_ns;
    uint32_t node; /* the owner of all subjects */
};

/* ---- scheduling ---- */

static bool schedule(const struct access *a, struct lane *lane, struct list *queue)
{
    if (a->fx->now.mono_ns < lane->retry_ns)
        return false;
    if (!lane->is_out && list_is_empty(&lane->link))
        list_push(queue, &lane->link);
    return true;
}

bool fetch__probe(struct access *a, struct subject *s)
{
    return schedule(a, &s->probe, &a->probes);
}

bool fetch__roles(struct access *a, struct role_entry *e)
{
    struct subject *s = e->item.subject;
    if (!schedule(a, &s->fetch, &a->fetches))
        return false;
    if (list_is_empty(&e->fetch_link))
        list_push(&s->wanted, &e->fetch_link);
    return true;
}

static void clear(struct list *entries)
{
    while (list_pop(entries) != NULL)
        continue;
}

static void finish(struct access *a, struct subject *s, struct lane *lane, bool succeeded)
{
    lane->is_out = false;
    lane->retry_ns = succeeded ? 0 : a->fx->now.mono_ns + RETRY_MS * NS_PER_MS;
    if (lane == &s->fetch && !list_is_empty(&s->wanted) && !schedule(a, lane, &a->fetches))
        clear(&s->wanted);
    list_splice(&a->woken, &s->waiters);
}

/* ---- answers ---- */

/* Returns the answer, or NULL after an error. A kind that does not exist allows nothing. */
static const Troupe__Peer__Roles *read_answer(struct flight *f, const struct rpc_result *result,
                                              Troupe__Peer__Roles *room)
{
    ProtobufCMessage *message;
    if (result->status == TROUPE_OK)
        return unpack_message(&f->arena, &troupe__peer__roles__descriptor, result->payload,
                              &message) == 0
                   ? (const Troupe__Peer__Roles *)(const void *)message
                   : NULL;
    troupe__peer__roles__init(room);
    room->protection = TROUPE__PEER__ROLES__PROTECTION__CLOSED;
    return result->status == TROUPE_NOT_FOUND ? room : NULL;
}

static bool store(struct flight *f, struct subject *s, const struct rpc_result *result)
{
    static const Troupe__Peer__CallerRoles none = TROUPE__PEER__CALLER_ROLES__INIT;
    Troupe__Peer__Roles room;
    const Troupe__Peer__Roles *answer = read_answer(f, result, &room);
    bool stored = answer != NULL && cache__store_rules(s, answer, f->asked_ns);
    size_t i = 0;
    for (struct list *l = f->entries.next; stored && l != &f->entries; l = l->next, i++)
        stored = cache__store_roles(LIST_ENTRY(l, struct role_entry, fetch_link),
                                    i < answer->n_callers ? answer->callers[i] : &none,
                                    answer->stamp, f->asked_ns);
    return stored;
}

static void free_flight(struct flight *f)
{
    list_remove(&f->link);
    arena_close(&f->arena);
    free(f);
}

/* Ends a flight. `results` is NULL if it could not be sent. */
static void land(struct access *a, struct flight *f, const struct rpc_result *results)
{
    bool is_fetch = f->group != NULL;
    for (size_t i = 0; i < f->rpc.calls_n; i++) {
        struct subject *s = f->subjects[i];
        finish(a, s, is_fetch ? &s->fetch : &s->probe, results != NULL && store(f, s, &results[i]));
    }
    if (is_fetch) {
        a->fetches_n--;
        f->group->flights_n--;
        a->may_fetch |= !list_is_empty(&f->group->waiting);
    }
    clear(&f->entries);
    free_flight(f);
}

struct runtime_request *access_take_replies(struct access *a, struct runtime_request *replies)
{
    for (struct runtime_request **at = &replies; *at != NULL && !list_is_empty(&a->flights);) {
        struct runtime_request *r = *at;
        if (r->data != a) {
            at = &r->next;
            continue;
        }
        *at = r->next;
        land(a, (struct flight *)r, r->reply.results);
    }
    return replies;
}

/* ---- requests ---- */

/* Returns NULL if out of memory. */
static struct flight *new_flight(size_t calls_max, uint32_t timeout_ms)
{
    struct flight *f = calloc(1, sizeof *f);
    if (f == NULL)
        return NULL;
    arena_init(&f->arena, 0, 0);
    list_init(&f->link);
    list_init(&f->entries);
    f->rpc.timeout_ms = timeout_ms;
    f->rpc.calls = arena_alloc(&f->arena, calls_max * sizeof *f->rpc.calls);
    f->subjects = arena_alloc(&f->arena, calls_max * sizeof(struct subject *));
    if (f->rpc.calls != NULL && f->subjects != NULL)
        return f;
    free_flight(f);
    return NULL;
}

static void add_call(struct flight *f, struct subject *s, struct troupe_bytes payload)
{
    f->subjects[f->rpc.calls_n] = s;
    f->rpc.calls[f->rpc.calls_n++] =
        (struct rpc_call){.kind = s->kind,
                          .id = s->id,
                          .method = troupe_bytes_of(method_built_in(METHOD_ROLES)->name),
                          .payload = payload};
}

static void launch(struct access *a, struct flight *f)
{
    if (runtime_request_init(&f->request, &f->arena, &f->rpc) != 0) {
        land(a, f, NULL);
        return;
    }
    f->request.data = a;
    f->request.from_entity = true;
    f->asked_ns = access_now(a);
    list_push(&a->flights, &f->link);
    UPCALL(a->fx->upcalls, asks, &f->request);
}

static uint32_t owner_of(const struct access *a, const struct subject *s)
{
    return a->ownership->entries[name_partition(s->item.hash, a->self->partition_bits)].node;
}

/* Returns the flight of `filling` that takes the subject's probe, or NULL if out of memory. */
static struct flight *flight_for_probe(const struct access *a, const struct subject *s,
                                       struct list *filling)
{
    uint32_t node = owner_of(a, s);
    for (struct list *l = filling->prev; l != filling; l = l->prev) {
        struct flight *f = LIST_ENTRY(l, struct flight, link);
        if (f->node == node && f->rpc.calls_n < PROBES_MAX)
            return f;
    }
    struct flight *f = new_flight(PROBES_MAX, PROBE_TIMEOUT_MS);
    if (f != NULL) {
        f->node = node;
        list_push(filling, &f->link);
    }
    return f;
}

static void send_probes(struct access *a)
{
    struct list filling, *l;
    list_init(&filling);
    while ((l = list_pop(&a->probes)) != NULL) {
        struct subject *s = LIST_ENTRY(l, struct subject, probe.link);
        struct flight *f = flight_for_probe(a, s, &filling);
        s->probe.is_out = true;
        if (f == NULL)
            finish(a, s, &s->probe, false);
        else
            add_call(f, s, troupe_bytes(NULL, 0));
    }
    while ((l = list_pop(&filling)) != NULL)
        launch(a, LIST_ENTRY(l, struct flight, link));
}

static void send_fetch(struct access *a, struct subject *s, struct fetch_group *group)
{
    ProtobufCBinaryData callers[ACCESS_CALLERS_MAX];
    Troupe__Peer__RolesRequest request = TROUPE__PEER__ROLES_REQUEST__INIT;
    struct flight *f = new_flight(1, FETCH_TIMEOUT_MS);
    INVARIANT(!list_is_empty(&s->wanted) && !s->fetch.is_out);
    if (f == NULL) {
        finish(a, s, &s->fetch, false);
        return;
    }
    request.callers = callers;
    for (struct list *l;
         request.n_callers < ACCESS_CALLERS_MAX && (l = list_pop(&s->wanted)) != NULL;) {
        callers[request.n_callers++] =
            pack_binary(LIST_ENTRY(l, struct role_entry, fetch_link)->item.key);
        list_push(&f->entries, l);
    }
    s->fetch.is_out = true;
    a->fetches_n++;
    f->group = group;
    group->flights_n++;
    add_call(f, s, pack_message(&f->arena, &request.base));
    if (f->rpc.calls[0].payload.data == NULL)
        land(a, f, NULL);
    else
        launch(a, f);
}

/* A renewal goes first, so that a flood of new entities lets no roles expire. */
static void join_group(struct access *a, struct subject *s)
{
    struct list *waiting =
        &a->groups[(name_text_hash(s->kind) + owner_of(a, s)) % ACCESS_GROUPS].waiting;
    bool renews = LIST_ENTRY(s->wanted.next, struct role_entry, fetch_link)->item.asked_ns != 0;
    list_push(renews ? waiting->next : waiting, &s->fetch.link);
    a->may_fetch = true;
}

void fetch__send(struct access *a)
{
    struct list *l;
    send_probes(a);
    while ((l = list_pop(&a->fetches)) != NULL)
        join_group(a, LIST_ENTRY(l, struct subject, fetch.link));
    for (struct fetch_group *g = a->groups; a->may_fetch && g < a->groups + ACCESS_GROUPS; g++) {
        while (g->flights_n <
                   (a->fetches_n < FETCHES_MANY ? GROUP_FETCHES_MAX : GROUP_FETCHES_MIN) &&
               (l = list_pop(&g->waiting)) != NULL)
            send_fetch(a, LIST_ENTRY(l, struct subject, fetch.link), g);
    }
    a->may_fetch = false;
}

void fetch__close(struct access *a)
{
    for (struct list *l = a->flights.next, *next; l != &a->flights; l = next) {
        struct flight *f = LIST_ENTRY(l, struct flight, link);
        next = l->next;
        for (size_t i = 0; i < f->rpc.calls_n; i++)
            message_unlink(a->calls, &f->request.calls[i]);
        free_flight(f);
    }
}
