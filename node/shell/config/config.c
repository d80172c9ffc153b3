/* See config.h. This file reads the environment and the flags, and decides which source wins.
 * table.c lists the options, value.c parses their values, and file.c reads the settings file.
 * security.c has the security settings, and print.c the output. */
#include "node/shell/config/config.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/os/text_file.h"
#include "common/tls/context.h"
#include "node/shell/config/config_impl.h"
#include "node/shell/peers/discover.h"
#include "node/shell/workers/socket.h"
#include "storage/url.h"
#include "troupe/error.h"

static const char PREFIX[] = "TROUPE_";

enum { ZONE_FILE_BYTES_MAX = 64 << 10 };

/* ---- the environment ---- */

/* Variables of other programs of the family, and of the tests. */
static bool is_others(const char *name)
{
    static const char *const others[] = {
        "CONFIG",           "NODE",    "POD_UID",       "TEST_SEED",   "TEST_LOG",
        "SIM_LOG",          "TIMEOUT", "WORKER_SOCKET", "WORKER_ROLE", "WORKER_SPARE",
        "WORKER_SUCCESSOR", "KEEPER",  "DEV_TERMINAL",  "TOKEN_FILE"};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        if (strcmp(name, others[i]) == 0)
            return true;
    }
    return false;
}

/* Kubernetes puts a service that is called troupe, or troupe-something, into the environment of
 * every pod beside it: TROUPE_SERVICE_HOST, TROUPE_PORT=tcp://…, TROUPE_PORT_7700_TCP_ADDR and so
 * on. */
static bool is_service_link(const char *name, const char *value)
{
    const char *port = strstr(name, "PORT");
    if (strstr(name, "SERVICE_HOST") != NULL || strstr(name, "SERVICE_PORT") != NULL)
        return true;
    return port != NULL && ((port[4] == '\0' && strstr(value, "://") != NULL) ||
                            (port[4] == '_' && isdigit((unsigned char)port[5])));
}

/* The name behind the prefix, and the value; false when it is none of ours, or empty: that is how
 * one takes a variable back where it cannot be removed, as in a unit file or a manifest. */
static bool split(const char *variable, char name[CONFIG_KEY_BYTES], const char **value)
{
    const char *equals = strchr(variable, '=');
    if (equals == NULL || strncmp(variable, PREFIX, sizeof PREFIX - 1) != 0)
        return false;
    const char *key = variable + sizeof PREFIX - 1;
    size_t len = equals > key ? (size_t)(equals - key) : 0;
    len = len < CONFIG_KEY_BYTES - 1 ? len : CONFIG_KEY_BYTES - 1;
    memcpy(name, key, len);
    name[len] = '\0';
    *value = equals + 1;
    return **value != '\0' && !is_others(name) && !is_service_link(name, *value);
}

int config__read_env(struct config *config, char **env, char errmsg[CONFIG_ERRMSG_BYTES])
{
    for (; *env != NULL; env++) {
        char name[CONFIG_KEY_BYTES], why[CONFIG_ERRMSG_BYTES / 2];
        const char *value;
        if (!split(*env, name, &value))
            continue;
        if (strcmp(name, "SECRET") == 0) { /* the value stays out of the settings */
            if (config->secret_file[0] == '\0')
                snprintf(config->secret_file, CONFIG_TEXT_BYTES, "%s", TLS_SECRET_IN_VARIABLE);
            continue;
        }
        const struct config_option *o = config__find(name);
        int rc = o == NULL ? config__unknown("setting", name, errmsg)
                           : config__set(config, o, value, false, errmsg);
        if (rc != 0) {
            snprintf(why, sizeof why, "%s", errmsg);
            return config__fail(errmsg, "environment TROUPE_%s: %s", name, why);
        }
    }
    return 0;
}

static const char *config_variable(char **env)
{
    static const char name[] = "TROUPE_CONFIG=";
    for (; *env != NULL; env++) {
        if (strncmp(*env, name, sizeof name - 1) == 0 && (*env)[sizeof name - 1] != '\0')
            return *env + sizeof name - 1;
    }
    return NULL;
}

/* ---- flags ---- */

struct flags {
    enum config_command command;
    const char *file, *instance;
    bool migrate, dry_run, recover, drops, yes;
    bool seen[CONFIG_OPTIONS_MAX];
    const char *drop;
};

/* --name value or --name=value; *i moves on when the value is the next argument. */
static int read_option(struct config *config, struct flags *flags, int argc, char **argv, int *i,
                       char errmsg[CONFIG_ERRMSG_BYTES])
{
    const char *arg = argv[*i] + 2, *equals = strchr(arg, '=');
    char key[CONFIG_KEY_BYTES] = "";
    snprintf(key, sizeof key, "%.*s", (int)(equals == NULL ? strlen(arg) : (size_t)(equals - arg)),
             arg);
    const char **word = strcmp(key, "config") == 0     ? &flags->file
                        : strcmp(key, "instance") == 0 ? &flags->instance
                                                       : NULL;
    const struct config_option *o = config__find(key);
    if (o == NULL && word == NULL)
        return config__unknown("option", key, errmsg);
    if (equals == NULL && *i + 1 >= argc)
        return config__fail(errmsg, "--%s needs a value", key);
    const char *value = equals != NULL ? equals + 1 : argv[++*i];
    if (word != NULL) {
        *word = value;
        return 0;
    }
    if (config == NULL) /* only looking for the file */
        return 0;
    bool *seen = &flags->seen[o - CONFIG_OPTIONS];
    bool append = *seen && (o->type == CONFIG_LIST || o->type == CONFIG_COMMANDS);
    *seen = true;
    return config__set(config, o, value, append, errmsg);
}

static int check_commands(const struct flags *flags, char errmsg[CONFIG_ERRMSG_BYTES])
{
    if (flags->command == CONFIG_HELP)
        return 0;
    if (flags->migrate + flags->recover + flags->drops > 1)
        return config__fail(errmsg, "specify only one command at a time");
    if (flags->dry_run && !flags->migrate)
        return config__fail(errmsg, "--dry-run is only valid with migrate");
    if (flags->yes && !flags->drops)
        return config__fail(errmsg, "--yes is only valid with drop-cluster");
    if (flags->drops && flags->drop == NULL)
        return config__fail(errmsg, "drop-cluster needs the cluster's name");
    return 0;
}

static void choose_command(struct config *config, const struct flags *flags,
                           enum config_command *command)
{
    if (*command != CONFIG_RUN)
        return;
    if (flags->migrate)
        *command = flags->dry_run ? CONFIG_MIGRATE_DRY : CONFIG_MIGRATE;
    else if (flags->recover)
        *command = CONFIG_RECOVER;
    else if (flags->drops)
        *command = CONFIG_DROP;
    config->drop_yes = flags->yes;
    snprintf(config->drop, sizeof config->drop, "%s", flags->drop == NULL ? "" : flags->drop);
}

/* A word that is no command may be the store's url, and have a password. */
static int refuse_word(const char *word, char errmsg[CONFIG_ERRMSG_BYTES])
{
    char shown[81];
    store_url_show(word, shown, sizeof shown);
    return config__fail(
        errmsg,
        "'%s' is not a command; use migrate, recover, drop-cluster or copy (which must come "
        "first), or no command to run the node. Load plugins with --kinds",
        shown);
}

static int read_flags(struct config *config, struct flags *flags, int argc, char **argv,
                      char errmsg[CONFIG_ERRMSG_BYTES])
{
    int rc = 0;
    for (int i = 1; rc == 0 && i < argc; i++) {
        const char *arg = argv[i];
        if (strcmp(arg, "--help") == 0 || strcmp(arg, "-h") == 0)
            flags->command = CONFIG_HELP;
        else if (strcmp(arg, "--version") == 0)
            flags->command = CONFIG_VERSION;
        else if (strcmp(arg, "--print-config") == 0)
            flags->command = CONFIG_PRINT;
        else if (strcmp(arg, "--dry-run") == 0)
            flags->dry_run = true;
        else if (strcmp(arg, "--yes") == 0)
            flags->yes = true;
        else if (strncmp(arg, "--", 2) == 0)
            rc = read_option(config, flags, argc, argv, &i, errmsg);
        else if (flags->drops && flags->drop == NULL)
            flags->drop = arg;
        else if (strcmp(arg, "migrate") == 0)
            flags->migrate = true;
        else if (strcmp(arg, "recover") == 0)
            flags->recover = true;
        else if (strcmp(arg, "drop-cluster") == 0)
            flags->drops = true;
        else
            rc = refuse_word(arg, errmsg);
    }
    return rc == 0 ? check_commands(flags, errmsg) : rc;
}

/* ---- all of it ---- */

static int set_defaults(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    *config = (struct config){0};
    for (size_t i = 0; i < CONFIG_OPTIONS_N; i++) {
        const struct config_option *o = &CONFIG_OPTIONS[i];
        int rc = o->fallback[0] == '\0' ? 0 : config__set(config, o, o->fallback, false, errmsg);
        if (rc != 0)
            return rc;
    }
    config->handler_timeout_ms = UINT64_MAX; /* as long as the lease allows */
    config__unset_stop_times(config);
    return 0;
}

static int default_name(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    char host[256] = "", why[CONFIG_ERRMSG_BYTES / 2];
    if (gethostname(host, sizeof host - 1) != 0 || host[0] == '\0')
        return config__fail(errmsg, "name: cannot determine the host name; set --name");
    int rc = config__set(config, config__find("name"), host, false, errmsg);
    if (rc != 0) {
        snprintf(why, sizeof why, "%s", errmsg);
        return config__fail(errmsg, "the host name is not a valid node name (%s); set --name", why);
    }
    return 0;
}

/* Others than clients reach us on the same host, on the ports behind that for clients; where
 * clients have a free one, or none, on free ones. A port that is not there is not replaced by one
 * that nobody could know. */
static int default_listen(struct config *config, const char *name, char *to, unsigned offset,
                          char errmsg[CONFIG_ERRMSG_BYTES])
{
    const char *colon = strrchr(config->listen, ':');
    if (to[0] != '\0')
        return 0;
    if (strncmp(config->listen, "ipc://", 6) == 0 || colon == NULL) {
        snprintf(to, CONFIG_TEXT_BYTES, "127.0.0.1:0");
        return 0;
    }
    unsigned long port = strtoul(colon + 1, NULL, 10);
    if (port != 0 && port + offset > 65535)
        return config__fail(errmsg,
                            "%s: the default is the listen port + %u, but port %lu is out of "
                            "range; set it explicitly, or use a listen port up to 65533",
                            name, offset, port + offset);
    snprintf(to, CONFIG_TEXT_BYTES, "%.*s:%lu", (int)(colon - config->listen), config->listen,
             port == 0 ? 0 : port + offset);
    return 0;
}

static int read_zone(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    char *text;
    if (config->zone[0] != '\0' || config->zone_file[0] == '\0')
        return 0;
    char why[TEXT_FILE_ERRMSG_BYTES];
    if (text_file_read(config->zone_file, ZONE_FILE_BYTES_MAX, &text, why) != 0)
        return config__fail(errmsg, "zone-file: %s", why);
    text[strcspn(text, "\n")] = '\0';
    char *zone = text_trim(text);
    size_t len = strlen(zone);
    int rc = len == 0 || len > CONFIG_ZONE_BYTES_MAX
                 ? config__fail(errmsg,
                                "zone-file: %.200s: its first line must be the zone, 1 to %d bytes",
                                config->zone_file, CONFIG_ZONE_BYTES_MAX)
                 : config__set(config, config__find("zone"), zone, false, errmsg);
    free(text);
    return rc;
}

/* Zones that look the same are the same, and others read their names in JSON. */
static int check_zone(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    text_plain_blanks(config->zone);
    char *zone = config->zone, *end = text_quoted_end(zone);
    if (end != NULL && end[text_quote(end)] == '\0') { /* Docker leaves them in its variables */
        *end = '\0';
        memmove(zone, zone + text_quote(zone), strlen(zone + text_quote(zone)) + 1);
    }
    return utf8_is_valid(troupe_bytes_of(config->zone))
               ? 0
               : config__fail(errmsg, "zone: the value is " TEXT_NOT_UTF8);
}

/* Other nodes and browsers dial TCP. */
static int check_network(const struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    const char *const addresses[] = {config->gossip_listen, config->gossip_advertise,
                                     config->peer_listen,   config->peer_advertise,
                                     config->http_listen,   config->probe_listen};
    static const char *const names[] = {"gossip-listen",  "gossip-advertise", "peer-listen",
                                        "peer-advertise", "http-listen",      "probe-listen"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strncmp(addresses[i], "ipc://", 6) == 0)
            return config__fail(
                errmsg, "%s: '%.80s' must be HOST:PORT, because other machines connect to it",
                names[i], addresses[i]);
    }
    return 0;
}

static int check_cluster(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    char why[DISCOVER_ERRMSG_BYTES];
    if (default_listen(config, "peer-listen", config->peer_listen, 1, errmsg) != 0 ||
        default_listen(config, "gossip-listen", config->gossip_listen, 2, errmsg) != 0 ||
        check_network(config, errmsg) != 0)
        return TROUPE_EINVAL;
    if (discover_check(config->join, why) != 0)
        return config__fail(errmsg, "%s", why);
    int rc = read_zone(config, errmsg);
    return rc == 0 ? check_zone(config, errmsg) : rc;
}

uint32_t config_count_commands(const char *lines)
{
    uint32_t n = 0;
    while (*lines != '\0') {
        size_t len = strcspn(lines, "\n");
        n += strspn(lines, " ") < len;
        lines += len + (lines[len] == '\n');
    }
    return n;
}

static int check_workers(const struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    const char *listen = config->worker_listen;
    const char *fault = listen[0] == '\0' ? NULL : worker_socket_fault(listen);
    if (fault != NULL)
        return config__fail(errmsg, "worker-listen: '%.80s' %s", listen, fault);
    if (listen[0] != '\0' && (config->kinds[0] != '\0' || config->worker[0] != '\0'))
        return 0; /* the external workers may have only tasks */
    if ((listen[0] == '\0') != (config->worker_kinds[0] == '\0'))
        return config__fail(errmsg, listen[0] == '\0'
                                        ? "worker-kinds needs worker-listen; workers that the node "
                                          "starts report their own kinds"
                                        : "worker-listen needs worker-kinds: a comma-separated "
                                          "list of the kinds to wait for");
    return 0;
}

/* Whoever is stuck in a callback renews no lease: the others must not take over what it had before
 * it is known that this entity is to blame. */
static void limit_handler_timeout(struct config *config)
{
    uint64_t ttl_ms = config->lease_ttl_ms;
    uint64_t most_ms = ttl_ms > 2000 ? ttl_ms - 1000 : ttl_ms / 2;
    if (config->handler_timeout_ms > most_ms)
        config->handler_timeout_ms = most_ms;
}

/* What no option can see alone. */
static int check(struct config *config, char errmsg[CONFIG_ERRMSG_BYTES])
{
    if (config->lease_renew_ms * 2 >= config->lease_ttl_ms)
        return config__fail(errmsg, "lease-renew must be less than half of lease-ttl");
    if ((config->partitions & (config->partitions - 1)) != 0)
        return config__fail(errmsg, "partitions: %" PRIu64 " is not a power of two",
                            config->partitions);
    limit_handler_timeout(config);
    int rc = check_cluster(config, errmsg);
    if (rc == 0)
        rc = config__settle_stop_times(config, errmsg);
    if (rc == 0)
        rc = check_workers(config, errmsg);
    if (rc == 0)
        rc = config__check_security(config, errmsg);
    return rc == 0 && config->name[0] == '\0' ? default_name(config, errmsg) : rc;
}

/* Derives from the file and the environment only: flags apply afterwards, unchanged. */
static int become_instance(struct config *config, const char *instance,
                           char errmsg[CONFIG_ERRMSG_BYTES])
{
    int rc = check_cluster(config, errmsg);
    if (rc == 0 && config->name[0] == '\0')
        rc = default_name(config, errmsg);
    return rc == 0 ? config__derive_instance(config, instance, errmsg) : rc;
}

int config_read(struct config *config, enum config_command *command, int argc, char **argv,
                char **env, char errmsg[CONFIG_ERRMSG_BYTES])
{
    struct flags flags = {.command = CONFIG_RUN};
    int rc = set_defaults(config, errmsg);
    if (rc == 0) /* first: which file, and is it help? */
        rc = read_flags(NULL, &flags, argc, argv, errmsg);
    if (rc != 0)
        return rc;
    *command = flags.command;
    if (*command == CONFIG_HELP || *command == CONFIG_VERSION)
        return 0;
    const char *file = flags.file != NULL ? flags.file : config_variable(env);
    if (file != NULL)
        rc = config__read_file(config, file, errmsg);
    if (rc == 0)
        rc = config__read_env(config, env, errmsg);
    if (rc == 0 && flags.instance != NULL)
        rc = become_instance(config, flags.instance, errmsg);
    flags = (struct flags){.command = flags.command};
    if (rc == 0)
        rc = read_flags(config, &flags, argc, argv, errmsg);
    if (rc == 0)
        rc = check(config, errmsg);
    if (rc == 0)
        rc = config__settle_nodes(config, errmsg);
    if (rc == 0)
        choose_command(config, &flags, command);
    return rc;
}
