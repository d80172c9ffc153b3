/* Memory limits of authentication, for the node's memory table. */
#ifndef TROUPE_NODE_SHELL_AUTH_LIMITS_H
#define TROUPE_NODE_SHELL_AUTH_LIMITS_H

enum { TOKEN_CACHE_BYTES_MAX = 8 << 20 }; /* of the tokens that are remembered as checked */

#endif
