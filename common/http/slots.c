/* Connection slots of the HTTP port (common/tls/slots.h). A connection without a request in
 * progress can be closed to make room for a new one. So a client cannot hold a slot by staying
 * silent or by not reading, and a client with a request gets in.
 *
 * A proxy may have any number of slots. While its connection carries a request or a stream, the
 * slot counts for the forwarded address, which has the limit of a direct client from another
 * machine. */
#include <string.h>

#include "common/http/http_impl.h"
#include "common/http/proxies.h"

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

static enum http_source source_of(const struct http_options *o,
                                  const uint8_t address[HTTP_HOST_BYTES])
{
    if (o->proxies != NULL && o->proxies->n > 0)
        return networks_contain(o->proxies, address) ? HTTP_TRUSTED_PROXY : HTTP_DIRECT;
    return o->behind_proxy && networks_is_private(address) ? HTTP_PRESUMED_PROXY : HTTP_DIRECT;
}

bool http__slot_take(struct http_server *s, struct http_conn *c)
{
    struct slot *victim;
    uint64_t now_ms = http__now_ms(s);
    c->source = source_of(&s->options, c->address);
    slots_host(c->slot.host, true, c->address);
    c->slot.known = c->source != HTTP_DIRECT || slots_is_loopback(c->slot.host);
    enum slots_room room = slots_ask(&s->slots, c->slot.host, c->slot.known, now_ms, &victim);
    if (room == SLOTS_FULL)
        return false;
    if (room == SLOTS_ROOM_IF)
        http__close(LIST_ENTRY(victim, struct http_conn, slot));
    slots_take(&s->slots, &c->slot, now_ms);
    return true;
}

static void report_unlisted_proxy(const struct http_conn *c, const struct http_head *head)
{
    struct http_server *s = c->server;
    const struct http_request request = {.fields = head->fields, .fields_n = head->fields_n};
    if (s->has_reported_proxy || s->options.on_unlisted_proxy == NULL ||
        http_find(&request, "x-forwarded-for").data == NULL)
        return;
    s->has_reported_proxy = true;
    s->options.on_unlisted_proxy(s->options.data, c->address);
}

bool http__slot_assign(struct http_conn *c, const struct http_head *head,
                       struct http_client *client)
{
    struct http_server *s = c->server;
    uint8_t address[HTTP_HOST_BYTES];
    memcpy(client->host, c->slot.host, sizeof client->host);
    client->hidden = c->source != HTTP_DIRECT;
    if (c->source != HTTP_TRUSTED_PROXY) {
        report_unlisted_proxy(c, head);
        return true;
    }
    if (!http_proxies_find_client(s->options.proxies, head->fields, head->fields_n, address))
        return true;
    slots_host(client->host, true, address);
    client->hidden = false;
    if (slots_host_is_full(&s->slots, client->host))
        return false;
    slots_move(&s->slots, &c->slot, client->host);
    return true;
}

void http__slot_rest(struct http_conn *c)
{
    struct slots *slots = &c->server->slots;
    slots_rest(slots, &c->slot, http__now_ms(c->server));
    if (c->source == HTTP_TRUSTED_PROXY) {
        uint8_t host[HTTP_HOST_BYTES];
        slots_host(host, true, c->address);
        slots_move(slots, &c->slot, host);
    }
}
