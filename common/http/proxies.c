/* See proxies.h. */
#include "common/http/proxies.h"

#include <ctype.h>
#include <string.h>

enum { ENTRY_BYTES = 80 };

/* Removes the last entry from a comma-separated list, and returns it without spaces. */
static struct troupe_bytes take_last(struct troupe_bytes *list)
{
    size_t end = list->len, start = end;
    while (start > 0 && list->data[start - 1] != ',')
        start--;
    list->len = start == 0 ? 0 : start - 1;
    while (start < end && isblank(list->data[start]))
        start++;
    while (end > start && isblank(list->data[end - 1]))
        end--;
    return troupe_bytes(list->data + start, end - start);
}

/* Parses an entry of the header. Some proxies add the port: 192.0.2.1:4711, [2001:db8::1]:4711. */
static bool parse_hop(struct troupe_bytes hop, uint8_t address[HTTP_HOST_BYTES])
{
    char text[ENTRY_BYTES];
    if (hop.len >= sizeof text)
        return false;
    memcpy(text, hop.data, hop.len);
    text[hop.len] = '\0';
    char *colon = strrchr(text, ':');
    if (colon != NULL && (colon == strchr(text, ':') || colon[-1] == ']'))
        *colon = '\0';
    return networks_parse_address(text, address) != 0;
}

bool http_proxies_find_client(const struct networks *proxies, const struct http_field *fields,
                              size_t fields_n, uint8_t address[HTTP_HOST_BYTES])
{
    bool found = false;
    for (size_t i = fields_n; i-- > 0;) {
        if (!troupe_bytes_equal(fields[i].name, troupe_bytes_of("x-forwarded-for")))
            continue;
        for (struct troupe_bytes list = fields[i].value; list.len > 0;) {
            struct troupe_bytes hop = take_last(&list);
            if (hop.len == 0)
                continue;
            found = parse_hop(hop, address);
            if (!found || !networks_contain(proxies, address))
                return found;
        }
    }
    return found; /* the client itself is in a trusted network */
}
