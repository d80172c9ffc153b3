/* Every setting of the node, once. */
#include "node/shell/config/config.h"

#define AT(field) offsetof(struct config, field)
#define MS_MAX    UINT64_C(86400000)

const struct config_option CONFIG_OPTIONS[] = {
    {"name", CONFIG_NAME, AT(name), "", 1, 63, NULL,
     "the node's name, unique in the cluster and the same after a restart (default: the host's "
     "name)"},
    {"cluster", CONFIG_NAME, AT(cluster), "troupe", 1, 63, NULL,
     "the cluster's name; several clusters may share one database"},
    {"store", CONFIG_TEXT, AT(store), "sqlite:troupe.db", 1, 1000, NULL,
     "where states are kept: sqlite:FILE, postgres://USER@HOST/DATABASE, or memory: (nothing "
     "survives)"},
    {"kinds", CONFIG_LIST, AT(kinds), "", 0, 1000, NULL,
     "shared objects that export kinds of entities, separated by commas; the flag may be repeated. "
     "NAME=FILE gives the only kind of a file another name"},
    {"worker", CONFIG_COMMANDS, AT(worker), "", 0, 1000, NULL,
     "a command that runs kinds, such as 'python3 -m troupe app.py'; the node starts it, and ends "
     "it. The flag may be repeated"},
    {"worker-copies", CONFIG_COUNT, AT(worker_copies), "1", 1, 64, NULL,
     "how many processes of each worker: one for each core that it may use"},
    {"worker-listen", CONFIG_TEXT, AT(worker_listen), "", 0, 255, NULL,
     "where workers connect that others start, in containers beside this one: the path of a Unix "
     "socket, or a port of this machine"},
    {"worker-kinds", CONFIG_LIST, AT(worker_kinds), "", 0, 1000, NULL,
     "the kinds of these workers, separated by commas: the node begins when they are there"},
    {"worker-timeout", CONFIG_DURATION, AT(worker_timeout_ms), "10s", 1000, MS_MAX, NULL,
     "a worker that has been silent for so long is ended, and started again"},
    {"worker-wait", CONFIG_DURATION, AT(worker_wait_ms), "30s", 100, MS_MAX, NULL,
     "how long workers may take to start; a node that has none by then exits with 7"},
    {"listen", CONFIG_ADDRESS, AT(listen), "127.0.0.1:7700", 0, 255, NULL,
     "address for clients; port 0 takes a free one, 0.0.0.0 is every address of the machine. Other "
     "machines can reach the node only with TLS, or insecure = on"},
    {"advertise", CONFIG_ADDRESS, AT(advertise), "", 1, 255, NULL,
     "the address that others are told (default: what listen says; the host's name in place of "
     "0.0.0.0)"},
    {"weight", CONFIG_COUNT, AT(weight), "1", 1, 100, NULL,
     "this node's share of the partitions, in proportion to the others'"},
    {"zone", CONFIG_TEXT, AT(zone), "", 0, CONFIG_ZONE_BYTES_MAX, NULL,
     "what fails together with this node (a rack, an availability zone): backups are elsewhere"},
    {"zone-file", CONFIG_TEXT, AT(zone_file), "", 0, 1000, NULL,
     "a file whose first line is the zone, read at the start, unless zone is set"},
    {"gossip", CONFIG_BOOL, AT(gossip), "on", 0, 0, NULL,
     "off: this node is a cluster by itself and listens for no others. With a store in memory it "
     "always is"},
    {"gossip-listen", CONFIG_ADDRESS, AT(gossip_listen), "", 0, 255, NULL,
     "address for the gossip of other nodes (default: listen's host and its port + 2)"},
    {"gossip-advertise", CONFIG_ADDRESS, AT(gossip_advertise), "", 1, 255, NULL,
     "the address for gossip that others are told (default: as advertise, with its own port)"},
    {"peer-listen", CONFIG_ADDRESS, AT(peer_listen), "", 0, 255, NULL,
     "address for forwarded calls and moving partitions (default: listen's host and its port + 1)"},
    {"peer-advertise", CONFIG_ADDRESS, AT(peer_advertise), "", 1, 255, NULL,
     "the address that other nodes are told for these"},
    {"join", CONFIG_LIST, AT(join), "", 0, 1000, NULL,
     "where other nodes may take gossip: HOST:PORT or dns:NAME:PORT (every address of the name), "
     "separated by commas; the flag may be repeated. Not needed: nodes find each other in the "
     "store"},
    {"tls", CONFIG_CHOICE, AT(tls), "", 0, 0, "off|accept|require",
     "TLS on all ports; accept: both with and without, for the time in which a cluster moves to "
     "TLS "
     "(default: require with a certificate or a secret, else off)"},
    {"tls-cert", CONFIG_TEXT, AT(tls_cert), "", 0, 1000, NULL,
     "this node's certificate, a PEM file: troupe cert node NAME"},
    {"tls-key", CONFIG_TEXT, AT(tls_key), "", 0, 1000, NULL, "its key, which only we may read"},
    {"tls-ca", CONFIG_TEXT, AT(tls_ca), "", 0, 1000, NULL,
     "the cluster's CA, by which others' certificates are known; several during a change"},
    {"tls-crl", CONFIG_TEXT, AT(tls_crl), "", 0, 1000, NULL,
     "a list of revoked certificates (default: crl.pem beside tls-ca, as soon as it is there)"},
    {"tls-anonymous", CONFIG_BOOL, AT(tls_anonymous), "off", 0, 0, NULL,
     "on: clients that prove nothing are let in, over TLS"},
    {"cluster-secret-file", CONFIG_TEXT, AT(secret_file), "", 0, 1000, NULL,
     "instead of certificates, or besides: a file with a secret that all nodes and clients know. "
     "The first line is shown, each is accepted"},
    {"acl", CONFIG_TEXT, AT(acl), "", 0, 1000, NULL,
     "a file that says which clients may do what; without it whoever gets in may do everything"},
    {"jwt-keys", CONFIG_TEXT, AT(jwt_keys), "", 0, 1000, NULL,
     "with acl: a file with the public keys (JWKS) of a login service, whose signed tokens are "
     "taken. It is read again when it changes"},
    {"jwt-issuer", CONFIG_LIST, AT(jwt_issuer), "", 0, 1000, NULL,
     "with jwt-keys: what a token's iss has to be; one of several, separated by commas"},
    {"jwt-audience", CONFIG_LIST, AT(jwt_audience), "", 0, 1000, NULL,
     "with jwt-keys: what a token's aud has to name; one of several, separated by commas"},
    {"jwt-name-claim", CONFIG_TEXT, AT(jwt_name_claim), "sub", 1, 1000, NULL,
     "the claim of a signed token that has the caller's name"},
    {"jwt-roles-claim", CONFIG_LIST, AT(jwt_roles_claim), "", 0, 1000, NULL,
     "the claims that have his roles, such as groups or realm_access.roles (default: none)"},
    {"jwt-claims", CONFIG_LIST, AT(jwt_claims), "", 0, 1000, NULL,
     "the claims that handlers see, separated by commas (default: none)"},
    {"user-calls-max", CONFIG_COUNT, AT(user_calls_max), "0", 0, 1000000, NULL,
     "calls in one user's name that are under way at once; 0: 64 for users of signed tokens and "
     "impersonated ones, no limit for others"},
    {"user-connections-max", CONFIG_COUNT, AT(user_connections_max), "0", 0, 1000000, NULL,
     "event streams, WebSockets and RPC connections in one user's name; 0: 64 for users of signed "
     "tokens and impersonated ones, no limit for others"},
    {"user-unlimited", CONFIG_LIST, AT(user_unlimited), "", 0, 1000, NULL,
     "users for whom these two limits do not hold, such as servers, separated by commas; "
     "jwt:NAME for the user of a signed token, or an impersonated one"},
    {"audit-file", CONFIG_TEXT, AT(audit_file), "", 0, 1000, NULL,
     "a file, or /dev/fd/N, for JSON lines about refusals, and about what audit says"},
    {"audit", CONFIG_CHOICE, AT(audit), "operate", 0, 0, "none|operate|write",
     "with audit-file: what operators change; write: all calls that change something"},
    {"insecure", CONFIG_BOOL, AT(insecure), "off", 0, 0, NULL,
     "on: other machines may reach the node without TLS"},
    {"guardian", CONFIG_BOOL, AT(guardian), "on", 0, 0, NULL,
     "run the node as a child process that is started again at once when it dies"},
    {"run-folder", CONFIG_TEXT, AT(run_folder), "", 0, 1000, NULL,
     "a folder of this node alone, in a tmpfs, that keeps the last hour's figures and which entity "
     "was running when the guardian ends, too (default: none)"},
    {"handler-timeout", CONFIG_DURATION, AT(handler_timeout_ms), "", 0, MS_MAX, NULL,
     "a callback of a kind that runs longer ends the node, and its entity is blamed (default, and "
     "at most: lease-ttl less 1 s). 0: never. The guardian sees to it"},
    {"handoff-concurrency", CONFIG_COUNT, AT(handoff_concurrency), "2", 1, 8, NULL,
     "batches of partitions that are given to other nodes at once"},
    {"handoff-bytes-per-s", CONFIG_SIZE, AT(handoff_bytes_per_s), "64MiB", 0, UINT64_MAX / 2, NULL,
     "state of entities that is given to other nodes in a second, on average (0: no limit)"},
    {"drain-timeout", CONFIG_DURATION, AT(drain_timeout_ms), "30s", 0, MS_MAX, NULL,
     "how long moving everything to the other nodes may take at the stop; less than stop-timeout"},
    {"partitions", CONFIG_COUNT, AT(partitions), "4096", 256, 65536, NULL,
     "partitions of a cluster that does not exist yet, a power of two; fixed from then on"},
    {"create", CONFIG_CHOICE, AT(create), "auto", 0, 0, "auto|never",
     "never: do not start if the store has no cluster of this name, instead of making it"},
    {"lease-ttl", CONFIG_DURATION, AT(lease_ttl_ms), "5s", 1000, MS_MAX, NULL,
     "how long the node owns its partitions after a renewal"},
    {"lease-renew", CONFIG_DURATION, AT(lease_renew_ms), "1s", 50, MS_MAX, NULL,
     "how often the lease is renewed; less than half of lease-ttl"},
    {"store-outage", CONFIG_CHOICE, AT(store_outage), "serve", 0, 0, "serve|fence",
     "without the store: serve from memory while no other node could take over, or fence at the "
     "lease's end"},
    {"outage-grace", CONFIG_DURATION, AT(outage_grace_ms), "10m", 1000, MS_MAX, NULL,
     "with serve: for how long at most, and how long a lone node's lease keeps others out"},
    {"store-wait", CONFIG_DURATION, AT(store_wait_ms), "30s", 100, MS_MAX, NULL,
     "how long to wait at the start for a store that cannot be reached, before giving up"},
    {"lock-wait", CONFIG_DURATION, AT(lock_wait_ms), "1m", 0, MS_MAX, NULL,
     "Postgres: how long migrate goes on in all while others hold locks"},
    {"store-connections", CONFIG_COUNT, AT(store_connections), "3", 1, 64, NULL,
     "Postgres: connections for loads and saves; the lease has one of its own"},
    {"prepared-statements", CONFIG_BOOL, AT(prepared_statements), "on", 0, 0, NULL,
     "Postgres: off behind a pooler that does not keep sessions"},
    {"store-timeline", CONFIG_CHOICE, AT(store_timeline), "require", 0, 0, "require|none",
     "Postgres: none where the server may not tell its timeline; failovers go unnoticed then"},
    {"memory-max", CONFIG_SIZE, AT(memory_max), "0", 0, UINT64_MAX / 2, NULL,
     "estimated memory of entities beyond which the coldest are persisted and stopped (0: no "
     "limit)"},
    {"entities-max", CONFIG_COUNT, AT(entities_max), "0", 0, UINT64_MAX / 2, NULL,
     "resident entities beyond which the coldest are persisted and stopped (0: no limit)"},
    {"warm-entities", CONFIG_COUNT, AT(warm_entities), "100000", 0, UINT64_MAX / 2, NULL,
     "after a failover: entities that were in use lately and are loaded before they are called, at "
     "most (0: none)"},
    {"trail-max", CONFIG_SIZE, AT(trail_max), "256MiB", 0, UINT64_C(16) << 30, NULL,
     "memory for changes that are not saved yet, which the guardian writes to the store when the "
     "node dies; beyond it replies wait for a save (0: no trail, a death loses them)"},
    {"copies-max", CONFIG_SIZE, AT(copies_max), "256MiB", 1 << 20, UINT64_MAX / 2, NULL,
     "memory for the unsaved changes of nodes whose backup this one is; beyond it their calls at "
     "level replica wait for the store"},
    {"rpc-inflight-max", CONFIG_COUNT, AT(rpc_inflight_max), "4096", 1, 65536, NULL,
     "requests that may be under way at once; more wait in their connections"},
    {"rpc-connections-max", CONFIG_COUNT, AT(rpc_connections_max), "4096", 1, 1000000, NULL,
     "connections of clients; for one more a silent one is closed, or it is turned away"},
    {"rpc-connections-per-address", CONFIG_COUNT, AT(rpc_connections_per_address), "1024", 1,
     1000000, NULL,
     "connections of clients from one address (or IPv6 network of 64 bits), this machine excepted"},
    {"rpc-idle", CONFIG_DURATION, AT(rpc_idle_ms), "1h", 0, MS_MAX, NULL,
     "a client's connection is closed when nothing was asked on it, and nothing was under way, for "
     "so long (0: never)"},
    {"rpc-memory-max", CONFIG_SIZE, AT(rpc_memory_max), "1GiB", 64 << 20, UINT64_MAX / 2, NULL,
     "memory for requests and replies of more than 64 KiB, and unread replies; beyond it: refused"},
    {"http-listen", CONFIG_ADDRESS, AT(http_listen), "", 0, 255, NULL,
     "address for browsers and other clients that speak HTTP, such as 127.0.0.1:7780 (default: "
     "none). Off this machine it needs TLS as the other ports do"},
    {"http-tls", CONFIG_BOOL, AT(http_tls), "on", 0, 0, NULL,
     "off: http-listen speaks without TLS while the other ports have it, for browsers on this "
     "machine or something before the node that ends TLS. Whoever reaches it needs no certificate"},
    {"web", CONFIG_TEXT, AT(web), "", 0, 1000, NULL,
     "the folder of an application's pages, which http-listen shows below /app/"},
    {"http-origins", CONFIG_TEXT, AT(http_origins), "", 0, 1000, NULL,
     "other web sites whose pages may use http-listen, as https://example.org, separated by "
     "commas; "
     "*: all (default: none)"},
    {"http-streams-max", CONFIG_COUNT, AT(http_streams_max), "10000", 1, 1000000, NULL,
     "browsers and others that wait for news at once, by events or WebSockets"},
    {"http-idle", CONFIG_DURATION, AT(http_idle_ms), "620s", 1000, MS_MAX, NULL,
     "an HTTP connection without a request for so long is closed; make it longer than a load "
     "balancer before the node keeps its own"},
    {"probe-listen", CONFIG_ADDRESS, AT(probe_listen), "", 0, 255, NULL,
     "address of a further port without TLS, which tells whoever asks how the node does, and "
     "nothing else: /livez, /readyz, /startupz, /stoppedz, /metrics (default: none)"},
    {"stop-linger", CONFIG_DURATION, AT(stop_linger_ms), "5s", 0, MS_MAX, NULL,
     "for how long a node of several goes on serving after SIGTERM without being ready, if a load "
     "balancer may still send to it: /readyz is asked, or HTTP connections keep coming"},
    {"stop-timeout", CONFIG_DURATION, AT(stop_timeout_ms), "60s", 100, MS_MAX, NULL,
     "how long persisting may take at the stop; then the node exits with 70 and says what is lost"},
    {"ready-file", CONFIG_TEXT, AT(ready_file), "", 0, 1000, NULL,
     "a file to write the address to as soon as the node serves"},
    {"slow-call", CONFIG_DURATION, AT(slow_call_ms), "100ms", 0, MS_MAX, NULL,
     "calls that take longer are told by the log, the slowest of 10 s with where its time went; 0: "
     "never"},
    {"slow-commit", CONFIG_DURATION, AT(slow_commit_ms), "50ms", 0, MS_MAX, NULL,
     "commits that take longer, on average over 10 s, are called slow by troupe status; 0: never"},
    {"log-level", CONFIG_CHOICE, AT(log_level), "info", 0, 0, "debug|info|warn|error",
     "least level to log"},
    {"log-format", CONFIG_CHOICE, AT(log_format), "auto", 0, 0, "auto|logfmt|json",
     "auto: logfmt on a terminal, JSON lines otherwise"},
    {"log-file", CONFIG_TEXT, AT(log_file), "", 0, 1000, NULL,
     "a file for the log instead of standard error; it is made anew when it has been moved away"},
};

const size_t CONFIG_OPTIONS_N = sizeof CONFIG_OPTIONS / sizeof CONFIG_OPTIONS[0];

_Static_assert(sizeof CONFIG_OPTIONS / sizeof CONFIG_OPTIONS[0] <= CONFIG_OPTIONS_MAX,
               "one seen flag each");
