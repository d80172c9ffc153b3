/* Connection slots of the HTTP port (common/tls/slots.h). A connection without a request in
 * progress can be closed to make room for a new one. So a client cannot hold a slot by staying
 * silent or by not reading, and a client with a request gets in. */
#include "common/http/http_impl.h"

/* False: its answer is given, and all that is missing is that the client reads it, or closes. */
static bool is_busy(const struct slot *p)
{
    const struct http_conn *c = (const void *)((const char *)p - offsetof(struct http_conn, slot));
    return c->phase != HTTP_ENDS && (c->phase != HTTP_ANSWERS || c->exchange != NULL);
}

void http__slots_init(struct http_server *s)
{
    const struct http_options *o = &s->options;
    slots_init(&s->slots,
               &(struct slots_limits){.max = o->connections_max,
                                      .strangers_max = o->connections_max,
                                      .host_max = o->host_max,
                                      .known_host_max = o->connections_max},
               is_busy);
}

bool http__slot_take(struct http_server *s, struct http_conn *c)
{
    struct slot *victim;
    uint64_t now_ms = http__now_ms(s);
    c->slot.known = slots_is_loopback(c->slot.host);
    enum slots_room room = slots_ask(&s->slots, c->slot.host, c->slot.known, now_ms, &victim);
    if (room == SLOTS_FULL)
        return false;
    if (room == SLOTS_ROOM_IF)
        http__close(LIST_ENTRY(victim, struct http_conn, slot));
    slots_take(&s->slots, &c->slot, now_ms);
    return true;
}
