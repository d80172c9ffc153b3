/* The node's settings. They come from a file (INI), the environment (TROUPE_*) and flags; a later
 * source wins. One table describes all settings, and --help, --print-config and the checks use it.
 * An unknown key is an error that names the nearest known one. */
#ifndef TROUPE_NODE_SHELL_CONFIG_CONFIG_H
#define TROUPE_NODE_SHELL_CONFIG_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

enum {
    CONFIG_TEXT_BYTES = 1024,
    CONFIG_ERRMSG_BYTES = 1024,
    CONFIG_OPTIONS_MAX = 128,
    CONFIG_AUTO = 0, /* the value of a count whose `choices` is "auto" */
    CONFIG_ZONE_BYTES_MAX = 63
};

struct config {
    char name[CONFIG_TEXT_BYTES];
    uint64_t nodes;                          /* config_read resolves `auto` */
    bool nodes_auto, store_connections_auto; /* no settings: derived from nodes = auto */
    char cluster[CONFIG_TEXT_BYTES];
    char store[CONFIG_TEXT_BYTES];
    char listen[CONFIG_TEXT_BYTES];
    char advertise[CONFIG_TEXT_BYTES];
    char zone[CONFIG_TEXT_BYTES], zone_file[CONFIG_TEXT_BYTES];
    char gossip_listen[CONFIG_TEXT_BYTES], gossip_advertise[CONFIG_TEXT_BYTES];
    char peer_listen[CONFIG_TEXT_BYTES], peer_advertise[CONFIG_TEXT_BYTES];
    char join[CONFIG_TEXT_BYTES];
    bool gossip, guardian;
    char tls[CONFIG_TEXT_BYTES]; /* "off", "accept" or "require" */
    char tls_cert[CONFIG_TEXT_BYTES], tls_key[CONFIG_TEXT_BYTES], tls_ca[CONFIG_TEXT_BYTES];
    char tls_crl[CONFIG_TEXT_BYTES], secret_file[CONFIG_TEXT_BYTES];
    char secret_role[CONFIG_TEXT_BYTES]; /* "none" or "operate" */
    char acl[CONFIG_TEXT_BYTES], audit[CONFIG_TEXT_BYTES], audit_file[CONFIG_TEXT_BYTES];
    char jwt_keys[CONFIG_TEXT_BYTES], jwt_issuer[CONFIG_TEXT_BYTES],
        jwt_audience[CONFIG_TEXT_BYTES];
    char jwt_name_claim[CONFIG_TEXT_BYTES], jwt_roles_claim[CONFIG_TEXT_BYTES];
    char jwt_claims[CONFIG_TEXT_BYTES], jwt_audience_claim[CONFIG_TEXT_BYTES];
    char jwt_require[CONFIG_TEXT_BYTES], jwt_ca[CONFIG_TEXT_BYTES];
    bool jwt_trust_email;
    bool tls_anonymous, insecure;
    uint64_t weight, handoff_concurrency, handoff_bytes_per_s, drain_timeout_ms;
    char kinds[CONFIG_TEXT_BYTES];
    char worker[CONFIG_TEXT_BYTES], worker_listen[CONFIG_TEXT_BYTES];
    char worker_kinds[CONFIG_TEXT_BYTES], worker_directory[CONFIG_TEXT_BYTES];
    uint64_t worker_copies, worker_timeout_ms, worker_wait_ms;
    char task_worker[CONFIG_TEXT_BYTES];
    uint64_t task_grace_ms;
    char ready_file[CONFIG_TEXT_BYTES], run_folder[CONFIG_TEXT_BYTES];
    char data_folder[CONFIG_TEXT_BYTES];
    char log_level[CONFIG_TEXT_BYTES];
    char log_file[CONFIG_TEXT_BYTES];
    char log_format[CONFIG_TEXT_BYTES];
    char store_outage[CONFIG_TEXT_BYTES];
    uint64_t partitions;
    char create[CONFIG_TEXT_BYTES], migrate[CONFIG_TEXT_BYTES]; /* "auto" or "never" */
    uint64_t lease_ttl_ms, lease_renew_ms, outage_grace_ms, store_wait_ms, stop_timeout_ms;
    uint64_t stop_linger_ms, stop_budget_ms;
    uint64_t handler_timeout_ms;
    uint64_t lock_wait_ms;
    uint64_t store_connections;
    bool prepared_statements;
    char extra_connection[CONFIG_TEXT_BYTES]; /* config_read resolves `auto` */
    char store_timeline[CONFIG_TEXT_BYTES];
    uint64_t memory_max, entities_max, backlog_max, warm_entities;
    uint64_t trail_max;
    uint64_t rpc_inflight_max, rpc_connections_max, rpc_connections_per_address, rpc_memory_max;
    uint64_t rpc_idle_ms;
    char http_listen[CONFIG_TEXT_BYTES], probe_listen[CONFIG_TEXT_BYTES];
    char http_tls[CONFIG_TEXT_BYTES]; /* "on", "off" or "proxy" */
    char http_proxies[CONFIG_TEXT_BYTES];
    bool web_root;
    char web[CONFIG_TEXT_BYTES], http_origins[CONFIG_TEXT_BYTES];
    uint64_t http_streams_max, http_idle_ms;
    uint64_t user_calls_max, user_connections_max;
    char user_unlimited[CONFIG_TEXT_BYTES];
    uint64_t slow_call_ms, slow_commit_ms;
    char trace_url[CONFIG_TEXT_BYTES];
    const char *revision; /* no setting: of the program, see common/os/revision.h; NULL: not told */
    /* Not a setting: the name that `name` was derived from (nodes.h), or empty. */
    char machine[CONFIG_TEXT_BYTES];
    /* No settings, but words of a command: drop-cluster NAME --yes. */
    char drop[CONFIG_TEXT_BYTES];
    bool drop_yes;
};

enum config_type {
    CONFIG_TEXT,
    CONFIG_LIST,     /* separated by commas; the flag may be repeated */
    CONFIG_COMMANDS, /* one on each line; the flag may be repeated, and so may the line of a file */
    CONFIG_NAME,     /* of a node or a cluster */
    CONFIG_ADDRESS,  /* HOST:PORT, [HOST]:PORT or ipc:///PATH; min is the least port */
    CONFIG_CHOICE,
    CONFIG_COUNT,
    CONFIG_DURATION,
    CONFIG_SIZE,
    CONFIG_BOOL
};

struct config_option {
    const char *name; /* lease-ttl: --lease-ttl, TROUPE_LEASE_TTL, lease-ttl = … */
    enum config_type type;
    size_t offset;        /* in struct config */
    const char *fallback; /* the default, as text */
    uint64_t min, max;    /* of numbers (durations in ms, sizes in bytes), of texts' lengths */
    const char *choices;  /* "a|b|c" */
    const char *help;
};

/* Whether the node is a cluster by itself, and listens for clients only. */
bool config_is_alone(const struct config *config);
/* Returns how many commands a value of `worker` or `task-worker` has. */
uint32_t config_count_commands(const char *lines);
/* Only this machine reaches that address. */
bool config_is_local(const char *address);
/* Returns whether http-listen uses TLS if the other ports do. */
bool config_has_https(const struct config *config);
bool config_is_behind_proxy(const struct config *config);
/* The first setting whose address other machines can reach, or NULL. Leaves out http-listen behind
 * a proxy, which the ACL protects. */
const char *config_open_address(const struct config *config);

extern const struct config_option CONFIG_OPTIONS[];
extern const size_t CONFIG_OPTIONS_N;

enum config_command {
    CONFIG_RUN,
    CONFIG_HELP,
    CONFIG_VERSION,
    CONFIG_PRINT,
    CONFIG_MIGRATE,
    CONFIG_MIGRATE_DRY,
    CONFIG_RECOVER,
    CONFIG_DROP,
};

/* Reads everything; env is environ. Non-zero: errmsg says where and what (file and line, variable
 * or flag). */
int config_read(struct config *config, enum config_command *command, int argc, char **argv,
                char **env, char errmsg[CONFIG_ERRMSG_BYTES]);
void config_help(FILE *out);
/* As a file that config_read would take, without the secrets of the store's url. */
void config_print(const struct config *config, FILE *out);

#endif
