/* Every setting of the node, once. */
#include "common/base/node_name.h"
#include "common/jwt/jwt.h"
#include "node/shell/config/config.h"

#define AT(field) offsetof(struct config, field)
#define MS_MAX    UINT64_C(86400000)

const struct config_option CONFIG_OPTIONS[] = {
    {"name", CONFIG_NAME, AT(name), "", 1, 63, NULL,
     "node name; must be unique in the cluster and stable across restarts (default: the host "
     "name)"},
    {"nodes", CONFIG_COUNT, AT(nodes), "1", 1, MACHINE_NODES_MAX, "auto",
     "number of nodes to run, up to 100, or auto: one per two CPU cores, but only one with SQLite. "
     "Several nodes are named NAME-0, NAME-1 and so on. They share http-listen and the memory "
     "limits; "
     "their other ports are 100 apart"},
    {"cluster", CONFIG_NAME, AT(cluster), "troupe", 1, 63, NULL,
     "cluster name; several clusters can share one database"},
    {"store", CONFIG_TEXT, AT(store), "sqlite:troupe.db", 1, 1000, NULL,
     "database for entity state: sqlite:FILE, postgres://USER@HOST/DATABASE, or memory: (not "
     "persistent)"},
    {"kinds", CONFIG_LIST, AT(kinds), "", 0, 1000, NULL,
     "C plugins (shared objects) to load; comma-separated or repeated. A name without a slash is "
     "looked up in the current directory, then in the program's directory and its ../lib and "
     "../lib/troupe. NAME=FILE renames the kind of a single-kind plugin"},
    {"worker", CONFIG_COMMANDS, AT(worker), "", 0, 1000, NULL,
     "shell command that runs a worker, such as 'python3 -m troupe app.py'; can be repeated. The "
     "node starts, restarts and stops the workers"},
    {"worker-copies", CONFIG_COUNT, AT(worker_copies), "1", 1, 64, NULL,
     "number of processes per worker command; use one for each CPU core that workers may use. A "
     "command with kinds and tasks gets this many for each"},
    {"worker-directory", CONFIG_TEXT, AT(worker_directory), "", 0, 1000, NULL,
     "directory that worker commands run in; by default the node's own, as $PWD names it. Symbolic "
     "links are resolved each time a worker starts"},
    {"worker-listen", CONFIG_TEXT, AT(worker_listen), "", 0, 255, NULL,
     "Unix socket path or loopback address for workers that the node does not start, such as "
     "sidecar containers. Any process that connects can read entity state: a socket is open to the "
     "node's user and group, a port to all local users"},
    {"worker-kinds", CONFIG_LIST, AT(worker_kinds), "", 0, 1000, NULL,
     "comma-separated kinds that the workers on worker-listen provide; the node waits for them at "
     "startup. If workers connect without some of them, it starts after worker-wait"},
    {"worker-timeout", CONFIG_DURATION, AT(worker_timeout_ms), "10s", 1000, MS_MAX, NULL,
     "restart a worker that has not responded for this long"},
    {"worker-wait", CONFIG_DURATION, AT(worker_wait_ms), "30s", 100, MS_MAX, NULL,
     "how long workers may take to start; if one is still missing at node startup, the node exits "
     "with code 7"},
    {"task-worker", CONFIG_COMMANDS, AT(task_worker), "", 0, 1000, NULL,
     "shell command that runs only tasks, such as those of C kinds; can be repeated. Tasks of a "
     "worker command need no setting"},
    {"task-grace", CONFIG_DURATION, AT(task_grace_ms), "120s", 0, MS_MAX, NULL,
     "how long a stopping node waits for its running tasks, in addition to stop-timeout. It then "
     "aborts them, and they are retried from their last checkpoint"},
    {"listen", CONFIG_ADDRESS, AT(listen), "127.0.0.1:7700", 0, 255, NULL,
     "address for RPC clients; port 0 picks a free port, and 0.0.0.0 binds all interfaces. An "
     "address that other machines can reach requires TLS or insecure = on"},
    {"advertise", CONFIG_ADDRESS, AT(advertise), "", 1, 255, NULL,
     "client address to announce to nodes and clients (default: listen, with the host name instead "
     "of 0.0.0.0)"},
    {"weight", CONFIG_COUNT, AT(weight), "1", 1, 100, NULL,
     "this node's share of the partitions relative to other nodes, 1 to 100"},
    {"zone", CONFIG_TEXT, AT(zone), "", 0, CONFIG_ZONE_BYTES_MAX, NULL,
     "label for this node's location, such as a rack or an availability zone, up to 63 bytes. It "
     "is shown to operators, and does not affect the placement of partitions"},
    {"zone-file", CONFIG_TEXT, AT(zone_file), "", 0, 1000, NULL,
     "file whose first line is the zone; read at startup unless zone is set"},
    {"gossip", CONFIG_BOOL, AT(gossip), "on", 0, 0, NULL,
     "off: run as a single-node cluster and do not listen for other nodes. Always off with an "
     "in-memory store"},
    {"gossip-listen", CONFIG_ADDRESS, AT(gossip_listen), "", 0, 255, NULL,
     "address for membership gossip (default: the listen address with port + 2)"},
    {"gossip-advertise", CONFIG_ADDRESS, AT(gossip_advertise), "", 1, 255, NULL,
     "gossip address to announce to other nodes (default: gossip-listen, with the advertised host "
     "instead of 0.0.0.0)"},
    {"peer-listen", CONFIG_ADDRESS, AT(peer_listen), "", 0, 255, NULL,
     "address for forwarded calls and partition handoffs (default: the listen address with port + "
     "1)"},
    {"peer-advertise", CONFIG_ADDRESS, AT(peer_advertise), "", 1, 255, NULL,
     "peer address to announce to other nodes (default: peer-listen, with the advertised host "
     "instead of 0.0.0.0)"},
    {"join", CONFIG_LIST, AT(join), "", 0, 1000, NULL,
     "up to 64 gossip addresses of other nodes, comma-separated or repeated: HOST:PORT, [V6]:PORT, "
     "or dns:NAME:PORT for all addresses of a name. Optional, because nodes find each other "
     "through the store"},
    {"tls", CONFIG_CHOICE, AT(tls), "", 0, 0, "off|accept|require",
     "TLS mode. require: TLS only; accept: both TLS and plaintext, while a cluster migrates to TLS "
     "(default: require if a certificate or secret is set, otherwise off)"},
    {"tls-cert", CONFIG_TEXT, AT(tls_cert), "", 0, 1000, NULL,
     "PEM file with this node's certificate; create it with `troupe cert node NAME`"},
    {"tls-key", CONFIG_TEXT, AT(tls_key), "", 0, 1000, NULL,
     "PEM file with this node's private key; must not be world-readable"},
    {"tls-ca", CONFIG_TEXT, AT(tls_ca), "", 0, 1000, NULL,
     "PEM file with the cluster's CA certificate, or several during a CA rotation"},
    {"tls-crl", CONFIG_TEXT, AT(tls_crl), "", 0, 1000, NULL,
     "PEM file with the certificate revocation list (default: crl.pem next to tls-ca, once it "
     "exists)"},
    {"tls-anonymous", CONFIG_BOOL, AT(tls_anonymous), "off", 0, 0, NULL,
     "accept TLS clients that have no certificate or cluster secret"},
    {"cluster-secret-file", CONFIG_TEXT, AT(secret_file), "", 0, 1000, NULL,
     "file with a secret shared by all nodes and clients, instead of or in addition to "
     "certificates. The node presents the secret on the first line and accepts those on all lines. "
     "Without a file, the lines can be in the variable TROUPE_SECRET, which workers do not "
     "inherit"},
    {"secret-role", CONFIG_CHOICE, AT(secret_role), "", 0, 0, "none|operate",
     "role of clients that have the cluster secret, in addition to the roles that an ACL file "
     "binds to @secret (default: operate with the default ACL, otherwise none)"},
    {"acl", CONFIG_TEXT, AT(acl), "", 0, 1000, NULL,
     "access control list file, or @default to let users do only what policies allow. jwt-keys "
     "implies @default. Without an ACL, every client that can connect may operate the node and "
     "call all kinds that have no policy"},
    {"jwt-keys", CONFIG_TEXT, AT(jwt_keys), "", 0, 1000, NULL,
     "the identity provider's public keys (JWKS) for verifying JWTs: a file, an HTTPS URL, or "
     "discover to find the URL from jwt-issuer. If the keys cannot be read, the "
     "previous ones stay active. An empty key set revokes all keys"},
    {"jwt-ca", CONFIG_TEXT, AT(jwt_ca), "", 0, 1000, NULL,
     "file with the CA certificates for downloading jwt-keys (default: the system's)"},
    {"jwt-issuer", CONFIG_LIST, AT(jwt_issuer), "", 0, 1000, NULL,
     "comma-separated accepted values of the JWT iss claim; required with jwt-keys"},
    {"jwt-audience", CONFIG_LIST, AT(jwt_audience), "", 0, 1000, NULL,
     "comma-separated accepted values of the JWT audience claim; required with jwt-keys"},
    {"jwt-audience-claim", CONFIG_LIST, AT(jwt_audience_claim), JWT_AUDIENCE_CLAIMS, 0, 1000, NULL,
     "JWT claims that can contain the audience; only the first one that a token has is checked"},
    {"jwt-require", CONFIG_LIST, AT(jwt_require), "", 0, 1000, NULL,
     "comma-separated conditions that every JWT must meet: CLAIM, CLAIM=VALUE or CLAIM!=VALUE"},
    {"jwt-name-claim", CONFIG_TEXT, AT(jwt_name_claim), "sub", 1, 1000, NULL,
     "JWT claim that contains the user name"},
    {"jwt-trust-email", CONFIG_BOOL, AT(jwt_trust_email), "off", 0, 0, NULL,
     "accept an email address as the user name without an email_verified claim; safe only if the "
     "identity provider verifies every address"},
    {"jwt-roles-claim", CONFIG_LIST, AT(jwt_roles_claim), "", 0, 1000, NULL,
     "JWT claims that list the user's roles, such as groups or realm_access.roles. They "
     "grant a built-in role only through `bind ROLE role:NAME` in the ACL (default: none)"},
    {"jwt-claims", CONFIG_LIST, AT(jwt_claims), "", 0, 1000, NULL,
     "comma-separated JWT claims to pass to handlers, at most 1,024 bytes of JSON per token "
     "(default: none)"},
    {"user-calls-max", CONFIG_COUNT, AT(user_calls_max), "0", 0, 1000000, NULL,
     "maximum concurrent calls per user. 0 means 64 for JWT users and impersonated users, and no "
     "limit for others"},
    {"user-connections-max", CONFIG_COUNT, AT(user_connections_max), "0", 0, 1000000, NULL,
     "maximum event streams, WebSockets and RPC connections per user. 0 means 64 for JWT users and "
     "impersonated users, and no limit for others"},
    {"user-unlimited", CONFIG_LIST, AT(user_unlimited), "", 0, 1000, NULL,
     "comma-separated users, such as servers, that are exempt from user-calls-max and "
     "user-connections-max; write jwt:NAME for a JWT user or an impersonated user"},
    {"audit-file", CONFIG_TEXT, AT(audit_file), "", 0, 1000, NULL,
     "file or /dev/fd/N for the audit log, written as JSON lines"},
    {"audit", CONFIG_CHOICE, AT(audit), "operate", 0, 0, "none|operate|write",
     "what audit-file records in addition to denied access. operate: changes made by operators; "
     "write: all calls that make changes"},
    {"insecure", CONFIG_BOOL, AT(insecure), "off", 0, 0, NULL,
     "allow other machines to reach the node without TLS"},
    {"guardian", CONFIG_BOOL, AT(guardian), "on", 0, 0, NULL,
     "run the node under a supervisor process, the guardian, which restarts it immediately after a "
     "crash"},
    {"data-folder", CONFIG_TEXT, AT(data_folder), "", 0, 1000, NULL,
     "folder in which the node notes its store and cluster. It then refuses to start on another "
     "store that is empty. `troupe start` sets it to its data directory"},
    {"run-folder", CONFIG_TEXT, AT(run_folder), "", 0, 1000, NULL,
     "directory in which the trail, crash diagnostics and the last hour of metrics outlive the "
     "guardian. Use a separate tmpfs directory for each node (default: none)"},
    {"handler-timeout", CONFIG_DURATION, AT(handler_timeout_ms), "", 0, MS_MAX, NULL,
     "if a C callback runs longer, the guardian aborts the node (SIGABRT) and the entity is "
     "quarantined; 0 disables the timeout. Values above the default are lowered to it (default: "
     "lease-ttl minus 1 s, or half of a lease-ttl below 2 s)"},
    {"handoff-concurrency", CONFIG_COUNT, AT(handoff_concurrency), "2", 1, 8, NULL,
     "number of partition batches to move to other nodes concurrently, 1 to 8"},
    {"handoff-bytes-per-s", CONFIG_SIZE, AT(handoff_bytes_per_s), "64MiB", 0, UINT64_MAX / 2, NULL,
     "limit on the average rate at which entity state moves to other nodes (0: no limit)"},
    {"drain-timeout", CONFIG_DURATION, AT(drain_timeout_ms), "30s", 0, MS_MAX, NULL,
     "how long a stopping node may take to move its partitions to other nodes; must be less than "
     "stop-timeout"},
    {"partitions", CONFIG_COUNT, AT(partitions), "4096", 256, 65536, NULL,
     "number of partitions of a new cluster, a power of two from 256 to 65536; cannot be changed "
     "later"},
    {"create", CONFIG_CHOICE, AT(create), "auto", 0, 0, "auto|never",
     "auto: create the cluster if the store does not contain it; never: exit with code 3 instead, "
     "and create no SQLite file or schema"},
    {"migrate", CONFIG_CHOICE, AT(migrate), "never", 0, 0, "auto|never",
     "PostgreSQL: auto upgrades an older schema at startup, within store-wait; the role must own "
     "the tables. With never, run `troupe-node migrate` before an upgrade"},
    {"lease-ttl", CONFIG_DURATION, AT(lease_ttl_ms), "5s", 1000, MS_MAX, NULL,
     "how long the node owns its partitions after each lease renewal"},
    {"lease-renew", CONFIG_DURATION, AT(lease_renew_ms), "1s", 50, MS_MAX, NULL,
     "interval between lease renewals; must be less than half of lease-ttl, ideally a fifth"},
    {"store-outage", CONFIG_CHOICE, AT(store_outage), "serve", 0, 0, "serve|fence",
     "behavior while the store is unreachable. serve: serve from memory as long as no other node "
     "can take over; fence: stop serving when the lease expires"},
    {"outage-grace", CONFIG_DURATION, AT(outage_grace_ms), "10m", 1000, MS_MAX, NULL,
     "with store-outage = serve, how long to serve without the store. Also the lease duration of a "
     "node that is alone in its cluster"},
    {"store-wait", CONFIG_DURATION, AT(store_wait_ms), "30s", 100, MS_MAX, NULL,
     "how long to wait at startup for a store that is unreachable or rejects requests; the node "
     "then exits with code 3. A cluster node that its guardian has restarted waits for at least "
     "outage-grace"},
    {"lock-wait", CONFIG_DURATION, AT(lock_wait_ms), "1m", 0, MS_MAX, NULL,
     "PostgreSQL: total time for which migrate retries while other sessions hold locks"},
    {"store-connections", CONFIG_COUNT, AT(store_connections), "auto", 1, 64, "auto",
     "PostgreSQL: number of connections for loads and saves; the lease uses a separate connection. "
     "auto: 3, or 1 if nodes is above 1"},
    {"extra-connection", CONFIG_CHOICE, AT(extra_connection), "auto", 0, 0, "auto|on|off",
     "PostgreSQL: open one more connection for reads while they need it and the server has room. "
     "auto: on, unless store-connections is a number"},
    {"prepared-statements", CONFIG_BOOL, AT(prepared_statements), "on", 0, 0, NULL,
     "PostgreSQL: use prepared statements; turn off behind a pooler in transaction mode"},
    {"store-timeline", CONFIG_CHOICE, AT(store_timeline), "require", 0, 0, "require|none",
     "PostgreSQL: use none if the server does not allow reading its timeline; database failovers "
     "then go undetected"},
    {"memory-max", CONFIG_SIZE, AT(memory_max), "0", 0, UINT64_MAX / 2, NULL,
     "limit on the estimated memory of entities; above it, the least recently used are saved and "
     "unloaded (0: no limit)"},
    {"entities-max", CONFIG_COUNT, AT(entities_max), "0", 0, UINT64_MAX / 2, NULL,
     "limit on the number of entities in memory; above it, the least recently used are saved and "
     "unloaded (0: no limit)"},
    {"backlog-max", CONFIG_SIZE, AT(backlog_max), "64MiB", 1, UINT64_C(256) << 20, NULL,
     "limit on one entity's pending messages, reminders and tasks, at most 256MiB; a quarter of "
     "memory-max applies if that is less"},
    {"warm-entities", CONFIG_COUNT, AT(warm_entities), "100000", 0, UINT64_MAX / 2, NULL,
     "maximum number of recently used entities to preload in the background after a failover (0: "
     "none)"},
    {"trail-max", CONFIG_SIZE, AT(trail_max), "256MiB", 0, UINT64_C(16) << 30, NULL,
     "size limit of the trail, the journal of unsaved changes that the guardian writes to the "
     "store after a crash. When it is full, replies wait for the store. Values below 256KiB are "
     "rounded up; 0 disables the trail, so a crash loses unsaved changes"},
    {"rpc-inflight-max", CONFIG_COUNT, AT(rpc_inflight_max), "4096", 1, 65536, NULL,
     "maximum concurrent requests, including those that await a deferred reply; at most half can "
     "be event polls. Further requests wait, but each connection can always have one in flight"},
    {"rpc-connections-max", CONFIG_COUNT, AT(rpc_connections_max), "0", 0, 1000000, NULL,
     "maximum client connections, with the same limit for peers. 0 means an eighth of the open "
     "file limit, from 4096 to 65536, and 4096 for peers. At the limit, an idle connection "
     "is closed or the new one is rejected. Clients get at most half of the file descriptors "
     "(ulimit -n), peers a quarter. One slot in 16, up to 64, is reserved for local clients"},
    {"rpc-connections-per-address", CONFIG_COUNT, AT(rpc_connections_per_address), "0", 0, 1000000,
     NULL,
     "maximum client connections per IP address or IPv6 /64 network; local clients are exempt. 0 "
     "means a quarter of rpc-connections-max, and at least 1024"},
    {"rpc-idle", CONFIG_DURATION, AT(rpc_idle_ms), "1h", 0, MS_MAX, NULL,
     "close a client connection that has been idle for this long; clients reconnect automatically "
     "(0: never)"},
    {"rpc-memory-max", CONFIG_SIZE, AT(rpc_memory_max), "1GiB", 64 << 20, UINT64_MAX / 2, NULL,
     "memory for requests and replies over 64 KiB and for unread replies, at least 64MiB. Above "
     "it, such requests fail with RESOURCE_EXHAUSTED, and the error states whether the call ran. "
     "HTTP bodies, calls and unread responses each have a budget of the same size"},
    {"http-listen", CONFIG_ADDRESS, AT(http_listen), "", 0, 255, NULL,
     "address for browsers and other HTTP clients, such as 127.0.0.1:7780. An address that other "
     "machines can reach requires TLS, http-tls = proxy or insecure = on. [::]:PORT serves both "
     "IPv4 and IPv6 (default: none)"},
    {"http-tls", CONFIG_CHOICE, AT(http_tls), "on", 0, 0, "on|off|proxy",
     "on: use TLS if the other ports do. proxy: serve plain HTTP on any address, behind a proxy "
     "that terminates TLS; requires acl or jwt-keys. off: serve plain HTTP on loopback, for local "
     "browsers or "
     "kubectl port-forward; HTTP clients then need no certificate, so set an ACL"},
    {"http-proxies", CONFIG_LIST, AT(http_proxies), "", 0, 1000, NULL,
     "comma-separated addresses or networks of your proxies, such as 10.0.0.0/8, or `private` for "
     "all private and loopback ranges. For their requests, limits and the audit log use the client "
     "address in X-Forwarded-For (default: none)"},
    {"web", CONFIG_TEXT, AT(web), "", 0, 1000, NULL,
     "directory of static files to serve under /app/ on http-listen. If NAME.gz exists next to "
     "NAME, it is sent to clients that accept gzip"},
    {"web-root", CONFIG_BOOL, AT(web_root), "off", 0, 0, NULL,
     "on: also serve the files of `web` at /. The dashboard is then only at /_troupe/"},
    {"http-origins", CONFIG_TEXT, AT(http_origins), "", 0, 1000, NULL,
     "comma-separated origins allowed to make cross-origin (CORS) requests, such as "
     "https://example.org: scheme, host and port, without a path. Use * for all (default: none)"},
    {"http-streams-max", CONFIG_COUNT, AT(http_streams_max), "0", 0, 1000000, NULL,
     "maximum concurrent event streams and WebSockets; each uses a file descriptor. 0 means a "
     "quarter of the open file limit, from 10000 to 100000"},
    {"http-idle", CONFIG_DURATION, AT(http_idle_ms), "620s", 1000, MS_MAX, NULL,
     "close an HTTP connection that has been idle for this long, or sooner if slots run out. Keep "
     "it above the load balancer's idle timeout (often 600 s) to avoid 502 errors"},
    {"probe-listen", CONFIG_ADDRESS, AT(probe_listen), "", 0, 255, NULL,
     "address of an extra port, without TLS or authentication, that serves only /livez, /readyz, "
     "/startupz, /stoppedz and /metrics (default: none)"},
    {"stop-budget", CONFIG_DURATION, AT(stop_budget_ms), "0s", 0, MS_MAX, NULL,
     "total time from SIGTERM to the exit, at least 2s; keep it below the time that your platform "
     "allows. It replaces the defaults of stop-linger, task-grace, drain-timeout and stop-timeout "
     "(0: no budget)"},
    {"stop-linger", CONFIG_DURATION, AT(stop_linger_ms), "5s", 0, MS_MAX, NULL,
     "how long to keep serving after SIGTERM while reporting not ready, in whole seconds. Applies "
     "if the cluster has other nodes and a load balancer is detected"},
    {"stop-timeout", CONFIG_DURATION, AT(stop_timeout_ms), "60s", 100, MS_MAX, NULL,
     "how long a stopping node may take to save all changes. It then exits with code 70 and leaves "
     "unsaved changes in the trail; the guardian kills it if it still runs 5 s later"},
    {"ready-file", CONFIG_TEXT, AT(ready_file), "", 0, 1000, NULL,
     "file to which the node writes its address when it is ready"},
    {"slow-call", CONFIG_DURATION, AT(slow_call_ms), "100ms", 0, MS_MAX, NULL,
     "threshold for slow calls; the slowest in each 10 s is logged with a timing breakdown. Many "
     "slow calls, or as much event loop lag, make `troupe status` report DEGRADED (0: off)"},
    {"slow-commit", CONFIG_DURATION, AT(slow_commit_ms), "50ms", 0, MS_MAX, NULL,
     "average commit time over 10 s above which `troupe status` reports DEGRADED; raise it for a "
     "distant database (0: off)"},
    {"trace-url", CONFIG_TEXT, AT(trace_url), "", 0, 1000, NULL,
     "http or https address of a trace in your tracing system, for the dashboard's links. The "
     "trace id replaces {trace_id}, or else is appended"},
    {"log-level", CONFIG_CHOICE, AT(log_level), "info", 0, 0, "debug|info|warn|error",
     "minimum level to log; change it at run time with `troupe log-level`"},
    {"log-format", CONFIG_CHOICE, AT(log_format), "auto", 0, 0, "auto|logfmt|json",
     "log format; auto uses logfmt on a terminal and JSON lines otherwise"},
    {"log-file", CONFIG_TEXT, AT(log_file), "", 0, 1000, NULL,
     "log to this file instead of standard error; it can be rotated at any time and is recreated "
     "automatically"},
};

const size_t CONFIG_OPTIONS_N = sizeof CONFIG_OPTIONS / sizeof CONFIG_OPTIONS[0];

_Static_assert(sizeof CONFIG_OPTIONS / sizeof CONFIG_OPTIONS[0] <= CONFIG_OPTIONS_MAX,
               "one seen flag each");
