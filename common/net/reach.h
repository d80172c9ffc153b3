/* How nng reaches an address on this machine, as it is now. nng 1.5.2 looks everything up with
 * AI_ADDRCONFIG, also numbers. On a machine that has no IPv4 address but 127.0.0.1, getaddrinfo
 * then denies that there are any. */
#ifndef TROUPE_COMMON_NET_REACH_H
#define TROUPE_COMMON_NET_REACH_H

enum { REACH_URL_BYTES = 320 };

/* Writes the url for a dial (tcp4://HOST:PORT, tcp6://HOST:PORT) or for listening (tcp://HOST:PORT)
 * so that nng finds the address. Looks up no names. With an IPv4 address, and for ipc, the url
 * stays as it is. What is left: nng does not find ::1 on a machine whose other addresses are all
 * IPv4. */
void reach_url(const char *url, char reachable[REACH_URL_BYTES]);

#endif
