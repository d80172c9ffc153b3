/* Who may connect (common/tls/slots.h). A connection without a request under way can be closed for
 * the next one; so nobody holds a place by saying nothing, or by not reading, and who comes with a
 * request gets in. */
#include "common/http/http_impl.h"

/* False: its answer is given, and all that is missing is that the client reads it, or closes. */
static bool is_busy(const struct place *p)
{
    const struct http_conn *c = (const void *)((const char *)p - offsetof(struct http_conn, place));
    return c->phase != HTTP_ENDS && (c->phase != HTTP_ANSWERS || c->exchange != NULL);
}

void http__places_init(struct http_server *s)
{
    const struct http_options *o = &s->options;
    places_init(&s->places,
                &(struct places_limits){.max = o->connections_max,
                                        .strangers_max = o->connections_max,
                                        .host_max = o->host_max,
                                        .known_host_max = o->connections_max},
                is_busy);
}

bool http__place_take(struct http_server *s, struct http_conn *c)
{
    struct place *victim;
    uint64_t now_ms = http__now_ms(s);
    c->place.known = places_is_loopback(c->place.host);
    enum places_room room = places_ask(&s->places, c->place.host, c->place.known, now_ms, &victim);
    if (room == PLACES_FULL)
        return false;
    if (room == PLACES_ROOM_IF)
        http__close(LIST_ENTRY(victim, struct http_conn, place));
    places_take(&s->places, &c->place, now_ms);
    return true;
}
