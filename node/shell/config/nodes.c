/* See nodes.h. */
#include "node/shell/config/nodes.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/node_name.h"
#include "node/effects/overlap.h"
#include "node/shell/config/config_impl.h"
#include "node/shell/system/procfs.h"
#include "node/shell/workers/socket.h"
#include "storage/connections.h"
#include "troupe/error.h"

enum {
    CORES_PER_NODE = 2,
    BYTES_PER_NODE = 512 << 20, /* a container without a CPU limit sees all cores of its host */
    PORT_STEP = 100,            /* with 10, the ninth node would take 7780, the usual HTTP port */
    DERIVED_BYTES = CONFIG_TEXT_BYTES + 80,
};

uint64_t nodes_for(uint64_t cores, uint64_t memory_bytes)
{
    uint64_t n = cores / CORES_PER_NODE;
    if (memory_bytes != 0 && n > memory_bytes / BYTES_PER_NODE)
        n = memory_bytes / BYTES_PER_NODE;
    return n < 1 ? 1 : n < MACHINE_NODES_MAX ? n : MACHINE_NODES_MAX;
}

void nodes_divide_limits(struct config *config)
{
    static const char *const names[] = {"memory-max", "entities-max", "trail-max",
                                        "rpc-memory-max"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const struct config_option *o = config__find(names[i]);
        uint64_t *limit = (void *)((char *)config + o->offset);
        uint64_t share = (*limit + config->nodes - 1) / config->nodes; /* 0 would mean "off" */
        *limit = share > o->min ? share : o->min;
    }
}

/* ---- one node ---- */

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_stream(const char *path)
{
    return (begins(path, "/dev/") && !begins(path, "/dev/shm/")) || begins(path, "/proc/");
}

static int set(struct config *config, const char *setting, const char *value, unsigned index,
               char errmsg[CONFIG_ERRMSG_BYTES])
{
    char why[CONFIG_ERRMSG_BYTES];
    if (config__set(config, config__find(setting), value, false, why) == 0)
        return 0;
    return config__fail(errmsg, "%.800s (as derived for node %u of this machine)", why, index);
}

/* Moves the setting's port up, or appends the number to its name or path. */
static int number(struct config *config, const char *setting, unsigned index,
                  char errmsg[CONFIG_ERRMSG_BYTES])
{
    char own[DERIVED_BYTES];
    const struct config_option *o = config__find(setting);
    const char *value = (const char *)config + o->offset, *colon = strrchr(value, ':');
    if (value[0] == '\0' || is_stream(value))
        return 0;
    bool is_address = o->type == CONFIG_ADDRESS || value == config->worker_listen;
    if (is_address && colon != NULL && strchr(value, '/') == NULL) {
        unsigned long port = strtoul(colon + 1, NULL, 10);
        snprintf(own, sizeof own, "%.*s:%lu", (int)(colon - value), value,
                 port == 0 ? 0 : port + (unsigned long)index * PORT_STEP);
    } else {
        snprintf(own, sizeof own, "%s-%u", value, index);
    }
    return set(config, setting, own, index, errmsg);
}

static void name_beside(char path[DERIVED_BYTES], const char *file, const char *name,
                        const char *extension)
{
    const char *slash = strrchr(file, '/');
    snprintf(path, DERIVED_BYTES, "%.*s%.63s.%s", slash == NULL ? 0 : (int)(slash + 1 - file), file,
             name, extension);
}

/* Prefers the node's own files, as `troupe cert node` names them, to the machine's certificate. */
static int choose_certificate(struct config *config, unsigned index,
                              char errmsg[CONFIG_ERRMSG_BYTES])
{
    char cert[DERIVED_BYTES], key[DERIVED_BYTES];
    name_beside(cert, config->tls_cert, config->name, "pem");
    name_beside(key, config->tls_key, config->name, "key");
    if (config->tls_cert[0] == '\0' || access(cert, F_OK) != 0)
        return 0;
    int rc = set(config, "tls-cert", cert, index, errmsg);
    return rc == 0 ? set(config, "tls-key", key, index, errmsg) : rc;
}

int nodes_identify(struct config *config, unsigned index, char errmsg[CONFIG_ERRMSG_BYTES])
{
    char folder[DERIVED_BYTES];
    memcpy(config->machine, config->name, sizeof config->machine);
    if (number(config, "name", index, errmsg) != 0 ||
        number(config, "log-file", index, errmsg) != 0)
        return TROUPE_EINVAL;
    snprintf(folder, sizeof folder, "%s/instance-%u", config->run_folder, index);
    return config->run_folder[0] == '\0' ? 0 : set(config, "run-folder", folder, index, errmsg);
}

int nodes_derive(struct config *config, unsigned index, char errmsg[CONFIG_ERRMSG_BYTES])
{
    static const char *const names[] = {
        "listen",           "advertise",    "peer-listen",   "peer-advertise", "gossip-listen",
        "gossip-advertise", "probe-listen", "worker-listen", "audit-file",     "ready-file"};
    char host[256] = "";
    int rc = nodes_identify(config, index, errmsg);
    for (size_t i = 0; rc == 0 && i < sizeof names / sizeof names[0]; i++)
        rc = number(config, names[i], index, errmsg);
    if (config->zone[0] == '\0' && gethostname(host, sizeof host - 1) == 0)
        snprintf(config->zone, sizeof config->zone, "%.*s", CONFIG_ZONE_BYTES_MAX, host);
    return rc == 0 ? choose_certificate(config, index, errmsg) : rc;
}

/* A separate service has no shared HTTP socket, and its unit sets its run-folder. */
int config__derive_instance(struct config *config, const char *instance,
                            char errmsg[CONFIG_ERRMSG_BYTES])
{
    char folder[CONFIG_TEXT_BYTES];
    int index = node_name_number(troupe_bytes_of(instance));
    if (index < 0)
        return config__fail(errmsg, "--instance: '%.80s' is not a number from 0 to 99", instance);
    memcpy(folder, config->run_folder, sizeof folder);
    int rc = nodes_derive(config, (unsigned)index, errmsg);
    memcpy(config->run_folder, folder, sizeof folder);
    return rc == 0 ? number(config, "http-listen", (unsigned)index, errmsg) : rc;
}

/* ---- all nodes ---- */

/* The last node has the highest ports and the longest names. */
static int check_last(const struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    struct config last = *config;
    int rc = nodes_derive(&last, (unsigned)config->nodes - 1, errmsg);
    const char *listen = last.worker_listen;
    const char *fault = listen[0] == '\0' ? NULL : worker_socket_fault(listen);
    return fault == NULL ? rc : config__fail(errmsg, "worker-listen: '%.200s' %s", listen, fault);
}

static uint64_t default_store_connections(const struct config *config)
{
    return config->nodes > 1 ? 1 : 3;
}

bool nodes_have_single_writer(const struct config *config)
{
    return !begins(config->store, "postgres");
}

uint32_t nodes_saves_in_flight(const struct config *config)
{
    uint64_t n = config->store_connections * STORE_REQUESTS_PER_CONNECTION;
    return n < OVERLAP_SAVES_MAX ? (uint32_t)n : OVERLAP_SAVES_MAX;
}

void nodes_use_one(struct config *config)
{
    config->nodes = 1;
    if (config->store_connections_auto)
        config->store_connections = default_store_connections(config);
}

int config__settle_nodes(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    if (config->nodes != 1 && config->machine[0] != '\0')
        return config__fail(errmsg, "nodes cannot be combined with --instance; use the service "
                                    "troupe-node instead of troupe-node@N, or remove the setting");
    config->nodes_auto = config->nodes == CONFIG_AUTO;
    bool chooses_connections = config->store_connections == CONFIG_AUTO;
    config->store_connections_auto = config->nodes_auto && chooses_connections;
    if (strcmp(config->extra_connection, "auto") == 0) /* strncpy clears the rest */
        strncpy(config->extra_connection, chooses_connections ? "on" : "off", sizeof "auto");
    if (config->nodes_auto)
        config->nodes = config_is_alone(config) || begins(config->store, "sqlite:")
                            ? 1
                            : nodes_for(procfs_cores(), procfs_memory_limit(""));
    if (chooses_connections)
        config->store_connections = default_store_connections(config);
    if (config->nodes == 1)
        return 0;
    if (config_is_alone(config))
        return config__fail(errmsg,
                            "nodes: several nodes need gossip = on, and SQLite or PostgreSQL");
    return check_last(config, errmsg);
}

void nodes_print(const struct config *config, FILE *out)
{
    char errmsg[CONFIG_ERRMSG_BYTES];
    fputs("\n# The nodes of this machine. The memory table below applies to each:\n", out);
    for (unsigned i = 0; i < config->nodes; i++) {
        struct config c = *config;
        if (nodes_derive(&c, i, errmsg) == 0)
            fprintf(out, "#   %s: clients %s, peers %s, gossip %s%s%s\n", c.name, c.listen,
                    c.peer_listen, c.gossip_listen, c.probe_listen[0] == '\0' ? "" : ", probes ",
                    c.probe_listen);
    }
}
