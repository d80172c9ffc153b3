/* The node's own pages, built into the program: the dashboard, as node/dashboard/dist holds it.
 * Data only; who serves them decides on headers. */
#ifndef TROUPE_NODE_DASHBOARD_ASSETS_H
#define TROUPE_NODE_DASHBOARD_ASSETS_H

#include "troupe/bytes.h"

struct web_asset {
    const char *path;          /* "index.html", "dashboard/main.js" */
    const char *type;          /* for Content-Type */
    const char *etag;          /* with its quotes; another one for other contents */
    struct troupe_bytes plain; /* all bytes live as long as the program */
    struct troupe_bytes gzip;  /* the same, for who accepts Content-Encoding: gzip */
};

/* path: of the URL, without a query; the slash that it begins with may be missing, and the empty
 * one is index.html. NULL: there is no such page. */
const struct web_asset *web_asset_find(struct troupe_bytes path);

/* What the pages may load, for Content-Security-Policy: only what comes from the node itself. */
#define WEB_ASSET_POLICY                                                                           \
    "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; "          \
    "form-action 'none'"

#endif
