/* Messages Copy (proto/peer.proto) on their way to the backups, and what their answers mean. A
 * message has all records that have gathered for its backup since the last collect. An empty one
 * asks whether the backup is there: before its first pair, and while it is slow or full. */
#include <stdlib.h>

#include "node/replicas/replicas_impl.h"
#include "proto/pack.h"
#include "proto/unpack.h"
#include "proto/wire.h"

enum {
    PART_BYTES = 64 << 10,          /* of records in one message, reached by the last one */
    UNANSWERED_BYTES_MAX = 4 << 20, /* for one backup */
    CONFIRM_MS = 250,               /* then the store is asked instead */
    PROBE_MS = 250,
    TIMEOUT_MS = 2000,
    SPARE_MAX = 64,
    SPARE_BYTES_MAX = 4 * PART_BYTES,
    RECORDS_FIELD = 5,
    RECORDS_AT = 1 + WIRE_SHORT_BYTES_MAX, /* in the payload: behind room for tag and length */
};

/* ---- memory ---- */

static void free_flight(struct flight *f)
{
    arena_close(&f->request.arena);
    free(f->payload.data);
    free(f);
}

/* The node closes. Entities and lines may be gone already, or not yet. */
static void drop(struct runtime_peer_request *peer)
{
    struct flight *f = LIST_ENTRY(peer, struct flight, request.peer);
    while (!list_is_empty(&f->copies))
        list_pop(&f->copies);
    list_remove(&f->link);
    free_flight(f);
}

static void put_aside(struct pairs *ps, struct flight *f)
{
    INVARIANT(list_is_empty(&f->copies) && list_is_empty(&f->link));
    if (ps->spare_n == SPARE_MAX || f->payload.cap > SPARE_BYTES_MAX) {
        free_flight(f);
        return;
    }
    arena_reset(&f->request.arena);
    list_push(ps->spare.next, &f->link);
    ps->spare_n++;
}

/* Returns an empty flight; NULL: out of memory. */
static struct flight *new_flight(struct pairs *ps)
{
    struct list *spare = list_pop(&ps->spare);
    struct flight *f =
        spare != NULL ? LIST_ENTRY(spare, struct flight, link) : calloc(1, sizeof *f);
    if (f == NULL)
        return NULL;
    ps->spare_n -= spare != NULL;
    if (spare == NULL) {
        arena_init(&f->request.arena, 0, 0);
        list_init(&f->link);
        list_init(&f->copies);
    }
    f->late = false;
    f->payload.len = 0;
    if (!growing__reserve(&f->payload, RECORDS_AT)) {
        free_flight(f);
        return NULL;
    }
    f->payload.len = RECORDS_AT;
    return f;
}

void flights__close(struct replicas *r)
{
    struct list *l;
    while ((l = list_pop(&r->pairs->spare)) != NULL)
        free_flight(LIST_ENTRY(l, struct flight, link));
}

/* ---- the answer ---- */

static bool is_refused(const struct flight *f, enum troupe_status status)
{
    const struct rpc_reply *reply = &f->request.peer.reply;
    return f->request.peer.error == 0 && reply->status == TROUPE_OK && reply->results_n == 1 &&
           reply->results[0].status == status;
}

/* Returns why the flight's records are not confirmed; FALLBACKS: they are, but for those of sealed
 * partitions, which have left the flight. */
static enum fallback read_answer(struct replicas *r, struct line *line, struct flight *f)
{
    const struct rpc_reply *reply = &f->request.peer.reply;
    ProtobufCMessage *message;
    if (!peer_is_ok(&f->request.peer))
        return FALLBACK_SLOW;
    struct troupe_bytes payload = reply->results[0].payload;
    if (payload.len == 0)
        return FALLBACKS;
    if (unpack_message(&f->request.arena, &troupe__peer__copied__descriptor, payload, &message) !=
        0)
        return FALLBACK_SLOW;
    const Troupe__Peer__Copied *copied = (const Troupe__Peer__Copied *)(const void *)message;
    for (size_t i = 0; i < copied->n_sealed; i++)
        pairs__sealed(r, line, copied->sealed[i]->pid, copied->sealed[i]->epoch);
    return copied->full ? FALLBACK_NO_ROOM : FALLBACKS;
}

static void take_answer(struct replicas *r, struct line *line, struct flight *f)
{
    /* The backup has written and freed the earlier changes. The next records depend on none, and
     * can leave at once. */
    if (is_refused(f, TROUPE_OUT_OF_RANGE)) {
        copies_return(r->entities, &f->copies);
        return;
    }
    enum fallback why = read_answer(r, line, f);
    if (why == FALLBACKS) {
        copies_confirm(r->entities, &f->copies);
        if (!f->late || !line->greeted)
            lines__kept_up(line);
        return;
    }
    lines__close(line, why);
    copies_return(r->entities, &f->copies);
}

static void done(void *owner, struct runtime_peer_request *peer)
{
    struct replicas *r = owner;
    struct flight *f = LIST_ENTRY(peer, struct flight, request.peer);
    pairs__check(r); /* since the last collect a pair may have ceased to count */
    list_remove(&f->link);
    if (f->line != NULL) {
        f->line->flights_bytes -= f->payload.len;
        take_answer(r, f->line, f);
    }
    put_aside(r->pairs, f);
}

/* ---- sending ---- */

/* False: out of memory. */
static bool append(struct growing *to, const uint8_t *data, size_t len)
{
    if (!growing__reserve(to, len))
        return false;
    if (len > 0)
        memcpy(to->data + to->len, data, len);
    to->len += len;
    return true;
}

static bool add_records(struct replicas *r, struct line *line, struct flight *f)
{
    while (line->queue.closed == FALLBACKS && f->payload.len < PART_BYTES) {
        struct troupe_bytes record = copies_take(r->entities, &line->queue, &f->copies);
        if (record.len == 0)
            break;
        if (!append(&f->payload, record.data, record.len))
            return false;
        r->pairs->sent_n++;
        r->pairs->sent_bytes += record.len;
    }
    return true;
}

/* Adds all fields but the records: in protobuf, messages that follow each other are one. */
static bool add_rest(struct replicas *r, struct line *line, struct flight *f)
{
    Troupe__Peer__Copy copy = TROUPE__PEER__COPY__INIT;
    copy.from = pack_binary(troupe_bytes_of(r->self->config.name));
    copy.from_generation = r->self->generation;
    copy.to_generation = line->generation;
    copy.number = ++r->pairs->copies_n;
    copy.saved = pack_binary(troupe_bytes(line->saved.data, line->saved.len));
    bool good = growing__reserve(&f->payload, troupe__peer__copy__get_packed_size(&copy));
    if (good)
        f->payload.len += troupe__peer__copy__pack(&copy, f->payload.data + f->payload.len);
    good = good && append(&f->payload, line->forget.data, line->forget.len);
    line->saved.len = line->forget.len = 0;
    line->tell_ns = UINT64_MAX;
    return good;
}

static void ask(struct replicas *r, struct line *line, struct flight *f, size_t records_len)
{
    size_t at = RECORDS_AT - 1 - wire_varint_size(records_len);
    wire_put_part(f->payload.data + at, RECORDS_FIELD, records_len);
    f->request.call =
        peer_method_call(PEER_METHOD_COPY, troupe_bytes(f->payload.data + at, f->payload.len - at));
    f->line = line;
    f->sent_ns = r->fx->now.mono_ns;
    f->request.peer = (struct runtime_peer_request){.drop = drop};
    node_is_asked(members_node(r->members, line->node), &f->request.peer);
    list_push(&line->flights, &f->link);
    line->flights_bytes += f->payload.len;
    peers_call(r->peers, &f->request, f->sent_ns, TIMEOUT_MS, r, done);
}

static void send_one(struct replicas *r, struct line *line)
{
    struct flight *f = new_flight(r->pairs);
    bool good = f != NULL && add_records(r, line, f);
    size_t records_len = good ? f->payload.len - RECORDS_AT : 0;
    line->probe_ns = r->fx->now.mono_ns + PROBE_MS * NS_PER_MS;
    if (good && add_rest(r, line, f)) {
        ask(r, line, f, records_len);
        return;
    }
    lines__close(line, FALLBACK_SLOW);
    if (f != NULL) {
        copies_return(r->entities, &f->copies);
        put_aside(r->pairs, f);
    }
}

/* Returns when the next message is due; UINT64_MAX: none is. */
static uint64_t send_ns(const struct replicas *r, const struct line *line)
{
    if (line->gone || line->flights_bytes >= UNANSWERED_BYTES_MAX)
        return UINT64_MAX;
    bool stops = r->self->phase == RUNTIME_STOPPING;
    if (line->queue.closed != FALLBACKS)
        return !stops && list_is_empty(&line->flights) ? line->probe_ns : UINT64_MAX;
    bool now = !list_is_empty(&line->queue.waiting) || line->saved.len >= PART_BYTES ||
               (stops && line->tell_ns != UINT64_MAX);
    return now ? 0 : line->tell_ns;
}

/* Returns the oldest flight that is not known to be late; NULL: there is none. */
static struct flight *oldest_awaited(const struct line *line)
{
    for (struct list *l = line->flights.next; l != &line->flights; l = l->next) {
        struct flight *f = LIST_ENTRY(l, struct flight, link);
        if (!f->late)
            return f;
    }
    return NULL;
}

static uint64_t late_ns(const struct flight *f)
{
    return f->sent_ns + CONFIRM_MS * NS_PER_MS;
}

void flights__tick(struct replicas *r)
{
    uint64_t now = r->fx->now.mono_ns;
    for (struct list *l = r->pairs->lines.next; l != &r->pairs->lines; l = l->next) {
        struct line *line = LIST_ENTRY(l, struct line, link);
        struct flight *f;
        while ((f = oldest_awaited(line)) != NULL && late_ns(f) <= now) {
            f->late = true;
            lines__close(line, FALLBACK_SLOW);
        }
        while (send_ns(r, line) <= now)
            send_one(r, line);
    }
}

uint64_t flights__next_ns(const struct replicas *r)
{
    uint64_t next = UINT64_MAX;
    for (struct list *l = r->pairs->lines.next; l != &r->pairs->lines; l = l->next) {
        const struct line *line = LIST_ENTRY(l, struct line, link);
        const struct flight *f = oldest_awaited(line);
        uint64_t send = send_ns(r, line), late = f == NULL ? UINT64_MAX : late_ns(f);
        next = send < next ? send : next;
        next = late < next ? late : next;
    }
    return next < r->fx->now.mono_ns ? r->fx->now.mono_ns : next;
}
