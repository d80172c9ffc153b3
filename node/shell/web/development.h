/* The web port in development mode (config/development.h).
 *
 * Listening on loopback does not keep strangers away from the development login: any web site can
 * send requests through the developer's browser, directly or by DNS rebinding, and so can a proxy
 * or a tunnel. So a request has the login only if every header that says where it comes from names
 * this machine. Any other request is handled as by a node without the login. A stream's polls and a
 * WebSocket's messages inherit the decision from the request that opened them. */
#ifndef TROUPE_NODE_SHELL_WEB_DEVELOPMENT_H
#define TROUPE_NODE_SHELL_WEB_DEVELOPMENT_H

#include <stdbool.h>

struct http_request;
struct web_call;

/* Returns whether the node is in development mode, and the request comes from this machine. */
bool web__has_dev_login(const struct http_request *http);
/* Answers a request for a script that needs a bundler. Returns whether the call is finished. */
bool web__explain_bundler(struct web_call *c);

#endif
