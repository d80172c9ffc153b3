/* The client's address, as trusted proxies report it in X-Forwarded-For.
 *
 * Each proxy appends the address that it received the request from. The client can write anything
 * before that, so the header is read from the right, up to the first address that is not a trusted
 * proxy. Other headers (Forwarded, X-Real-IP) are not read: a proxy that does not set them passes
 * on what the client wrote. Pure. */
#ifndef TROUPE_COMMON_HTTP_PROXIES_H
#define TROUPE_COMMON_HTTP_PROXIES_H

#include "common/http/http.h"
#include "common/tls/networks.h"

/* Finds the client of a request that a trusted proxy has sent. Returns false if the headers do not
 * name one. */
bool http_proxies_find_client(const struct networks *proxies, const struct http_field *fields,
                              size_t fields_n, uint8_t address[HTTP_HOST_BYTES]);

#endif
