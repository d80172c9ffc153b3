/* Settings of a node among others: what they default to, where they come from, what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/shell/config/config.h"
#include "node/shell/config/nodes.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { ARGS_MAX = 16, FILE_TEXT_BYTES = 512 };

static struct config config;
static char errmsg[CONFIG_ERRMSG_BYTES];

/* Flags (and their values) and the environment, separated by blanks. */
static int read_config(const char *flags, const char *env)
{
    static char texts[2][1024], name[] = "troupe-node";
    char *lists[2][ARGS_MAX] = {{name}, {NULL}};
    size_t n[2] = {1, 0};
    const char *const from[2] = {flags, env};
    enum config_command command;
    for (int k = 0; k < 2; k++) {
        char *save;
        snprintf(texts[k], sizeof texts[k], "%s", from[k]);
        for (char *p = strtok_r(texts[k], " ", &save); p != NULL; p = strtok_r(NULL, " ", &save)) {
            assert_true(n[k] + 1 < ARGS_MAX);
            lists[k][n[k]++] = p;
        }
    }
    errmsg[0] = '\0';
    return config_read(&config, &command, (int)n[0], lists[0], lists[1], errmsg);
}

static void take(const char *flags, const char *env)
{
    if (read_config(flags, env) != 0)
        fail_msg("%s: %s", flags, errmsg);
}

static void refuse(const char *flags, const char *why)
{
    if (read_config(flags, "") == 0 || strstr(errmsg, why) == NULL)
        fail_msg("%s: not '%s' but '%s'", flags, why, errmsg);
}

/* A file of its own; its path. */
static const char *file_with(const char *text)
{
    static char path[64];
    snprintf(path, sizeof path, "/tmp/troupe-config-XXXXXX");
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    close(fd);
    return path;
}

static void idle_connections_outlast_those_of_balancers(void **state)
{
    (void)state;
    take("", "");
    assert_true(config.http_idle_ms > 600000);
}

static void a_proxy_needs_an_acl(void **state)
{
    (void)state;
    take("--http-listen [::]:8080 --http-tls proxy --acl acl --http-proxies private", "");
    assert_null(config_open_address(&config));
    refuse("--http-listen [::]:8080 --http-tls proxy --insecure on", "needs acl");
    take("--http-listen [::]:8080 --http-tls proxy --jwt-keys k --jwt-issuer i --jwt-audience a",
         "");
    assert_string_equal(config.acl, "@default");
    refuse("--http-listen [::]:8080 --http-tls proxy --acl acl --listen 0.0.0.0:7700", "listen: ");
    refuse("--http-listen [::]:8080 --http-tls no --acl acl", "http-tls = off");
    refuse("--http-proxies 10.0.0.1 --http-proxies nginx", "http-proxies: 'nginx'");
    take("", "TROUPE_HTTP_TLS=false");
    assert_false(config_has_https(&config));
    take("--http-tls 1", "");
    assert_true(config_has_https(&config));
}

static void variables_of_clients_are_ignored(void **state)
{
    (void)state;
    take("", "TROUPE_TOKEN_FILE=ann.token TROUPE_NODE=a:1 TROUPE_TIMEOUT=1s");
    assert_int_not_equal(read_config("", "TROUPE_TOKEN_FIL=ann.token"), 0);
}

/* ---- addresses ---- */

static void addresses_follow_listen(void **state)
{
    static const struct {
        const char *flags, *peer, *gossip;
    } table[] = {
        {"", "127.0.0.1:7701", "127.0.0.1:7702"},
        {"--listen 127.0.0.1:7710", "127.0.0.1:7711", "127.0.0.1:7712"},
        {"--insecure on --listen 0.0.0.0:9000", "0.0.0.0:9001", "0.0.0.0:9002"},
        {"--listen [::1]:7700", "[::1]:7701", "[::1]:7702"},
        {"--listen 127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"},
        {"--listen 127.0.0.1:65533", "127.0.0.1:65534", "127.0.0.1:65535"},
        {"--listen 127.0.0.1:65534 --gossip-listen 127.0.0.1:9", "127.0.0.1:65535", "127.0.0.1:9"},
        {"--listen ipc:///tmp/s", "127.0.0.1:0", "127.0.0.1:0"},
        {"--listen 127.0.0.1:7710 --insecure on --peer-listen 10.0.0.1:1 --gossip-listen "
         "10.0.0.2:2",
         "10.0.0.1:1", "10.0.0.2:2"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        take(table[i].flags, "");
        assert_string_equal(config.peer_listen, table[i].peer);
        assert_string_equal(config.gossip_listen, table[i].gossip);
    }
}

static void addresses_are_checked(void **state)
{
    static const char *const listens[] = {"gossip-listen", "peer-listen"};
    static const char *const advertises[] = {"gossip-advertise", "peer-advertise"};
    char flags[128];
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        snprintf(flags, sizeof flags, "--%s ipc:///tmp/x", listens[i]);
        refuse(flags, listens[i]);
        refuse(flags, "must be HOST:PORT");
        snprintf(flags, sizeof flags, "--%s ipc:///tmp/x", advertises[i]);
        refuse(flags, advertises[i]);
        snprintf(flags, sizeof flags, "--%s 127.0.0.1:0", advertises[i]);
        refuse(flags, "a port from 1 to 65535"); /* nobody can dial it */
        snprintf(flags, sizeof flags, "--%s ::1:7702", listens[i]);
        refuse(flags, "brackets");
    }
}

/* ---- strangers ---- */

static void strangers_are_kept_out(void **state)
{
    static const struct {
        const char *flags, *tls, *why; /* why it is refused; NULL: it is not */
    } table[] = {
        {"--listen localhost:7700", "off", NULL},
        {"--listen [::1]:7700", "off", NULL},
        {"--listen ipc:///tmp/s", "off", NULL},
        {"--listen 0.0.0.0:7700", "", "listen: other machines could reach this node"},
        {"--listen 10.0.0.1:7700 --tls off", "",
         "cluster-secret-file (docs/operations/security.md)"},
        {"--peer-listen 10.0.0.1:7701", "", "peer-listen: other machines"},
        {"--gossip-listen 10.0.0.1:7702", "", "gossip-listen: other machines"},
        {"--gossip-listen 10.0.0.1:7702 --gossip off", "off", NULL},
        {"--listen 0.0.0.0:7700 --insecure on", "off", NULL},
        {"--listen 0.0.0.0:7700 --cluster-secret-file s", "require", NULL},
        {"--listen 0.0.0.0:7700 --cluster-secret-file s --tls off", "", "other machines"},
        {"--listen 0.0.0.0:7700 --cluster-secret-file s --tls accept", "accept", NULL},
        {"--tls-cert c --tls-key k --tls-ca a", "require", NULL},
        {"--tls require", "", "tls = require needs tls-cert, tls-key and tls-ca"},
        {"--tls maybe", "", "not one of off|accept|require"},
        {"--tls accept|require", "", "not one of off|accept|require"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        if (table[i].why != NULL) {
            refuse(table[i].flags, table[i].why);
            continue;
        }
        take(table[i].flags, "");
        assert_string_equal(config.tls, table[i].tls);
    }
}

/* ---- joining ---- */

static void joins_add_up(void **state)
{
    (void)state;
    take("--join a:1 --join dns:b:2,c:3 --join=d:4", "");
    assert_string_equal(config.join, "a:1,dns:b:2,c:3,d:4");
    take("--join a:1", "TROUPE_JOIN=x:9"); /* flags replace what the environment says */
    assert_string_equal(config.join, "a:1");
    take("", "TROUPE_JOIN=x:9,y:9");
    assert_string_equal(config.join, "x:9,y:9");
    take("", "");
    assert_string_equal(config.join, "");
    refuse("--join a:1 --join b", "'b' has no port");
    refuse("--join b", "dns:NAME:PORT");
}

/* ---- weight, zone ---- */

static void weights_have_a_range(void **state)
{
    (void)state;
    take("", "");
    assert_int_equal(config.weight, 1);
    take("--weight 100", "TROUPE_WEIGHT=7");
    assert_int_equal(config.weight, 100);
    take("", "TROUPE_WEIGHT=7");
    assert_int_equal(config.weight, 7);
    refuse("--weight 0", "1 to 100");
    refuse("--weight 101", "1 to 100");
    refuse("--weight -1", "not a number");
    refuse("--weigth 2", "did you mean 'weight'");
    refuse("./counter.so", "Load plugins with --kinds");
    refuse("--lis x", "did you mean 'listen'"); /* the rest is missing: nearer than 'kinds' */
    refuse("--store-t x", "did you mean 'store-timeline'");
}

static void zones_come_from_anywhere(void **state)
{
    char flags[128];
    const char *path = file_with("eu-west-1b\nsomething else\n");
    (void)state;
    take("", "TROUPE_ZONE=eu-west-1a");
    assert_string_equal(config.zone, "eu-west-1a");
    take("", "TROUPE_ZONE=rack\xC2\xA0"
             "1");
    assert_string_equal(config.zone, "rack 1");
    take("", "TROUPE_ZONE=\"east\"");
    assert_string_equal(config.zone, "east");
    snprintf(flags, sizeof flags, "--zone-file %s", path);
    take(flags, "");
    assert_string_equal(config.zone, "eu-west-1b");
    take(flags, "TROUPE_ZONE=eu-west-1a"); /* the text itself, wherever it stands, wins */
    assert_string_equal(config.zone, "eu-west-1a");
    unlink(path);
    refuse(flags, "zone-file");
}

static void zone_files_are_checked(void **state)
{
    static const char text63[] = "0123456789012345678901234567890123456789012345678901234567890ab";
    static const struct {
        const char *before, *after;
        bool fine;
    } table[] = {
        {"", "", true},     {"", "\n", true},
        {"", "\r\n", true}, {"x", "", false},
        {"x", "\n", false}, {"x", "yyyyyyyyyy\n", false},
        {"", "\rx", true},  {"\xEF\xBB\xBF", "\xC2\xA0\r\n", true},
    };
    char flags[128], text[FILE_TEXT_BYTES];
    (void)state;
    assert_int_equal(strlen(text63), CONFIG_ZONE_BYTES_MAX);
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        snprintf(text, sizeof text, "%s%s%s", table[i].before, text63, table[i].after);
        const char *path = file_with(text);
        snprintf(flags, sizeof flags, "--zone-file %s", path);
        if (table[i].fine) {
            take(flags, "");
            assert_string_equal(config.zone, text63);
        } else {
            refuse(flags, "1 to 63 bytes");
        }
        unlink(path);
    }
    const char *path = file_with("\neu-west\n");
    snprintf(flags, sizeof flags, "--zone-file %s", path);
    refuse(flags, "first line");
    unlink(path);
    refuse("--zone-file /tmp", "zone-file"); /* no file */
    snprintf(flags, sizeof flags, "--zone %sx", text63);
    refuse(flags, "zone");
}

/* ---- the rest ---- */

static void a_port_that_is_not_there_is_refused(void **state)
{
    (void)state;
    refuse("--listen 7700", "'7700' is not HOST:PORT, such as 127.0.0.1:7700");
    refuse("--listen 127.0.0.1:65535", "peer-listen: the default is the listen port + 1");
    refuse("--listen 127.0.0.1:65534", "gossip-listen: the default is the listen port + 2");
    take("--listen 127.0.0.1:65535 --peer-listen 127.0.0.1:1 --gossip-listen 127.0.0.1:2", "");
}

static void an_empty_variable_is_none(void **state)
{
    (void)state;
    take("", "TROUPE_WEIGHT= TROUPE_LISTEN= TROUPE_ZONE= TROUPE_CONFIG= TROUPE_NO_SUCH_THING=");
    assert_int_equal(config.weight, 1);
    assert_string_equal(config.listen, "127.0.0.1:7700");
    refuse("--zone z --weight=", "weight"); /* a flag is meant */
}

static void the_file_comes_last(void **state)
{
    char flags[128];
    const char *path = file_with("[node]\nweight = 3\njoin = f:1,g:2\nzone = z\ngossip = off\n");
    (void)state;
    snprintf(flags, sizeof flags, "--config %s", path);
    take(flags, "");
    assert_int_equal(config.weight, 3);
    assert_string_equal(config.join, "f:1,g:2");
    assert_string_equal(config.zone, "z");
    assert_false(config.gossip);
    take(flags, "TROUPE_WEIGHT=4 TROUPE_JOIN=e:1 TROUPE_GOSSIP=on");
    assert_int_equal(config.weight, 4);
    assert_string_equal(config.join, "e:1");
    assert_true(config.gossip);
    unlink(path);
}

/* As editors, Windows and people write it. */
static void a_file_is_read_as_it_is_meant(void **state)
{
    char flags[128];
    const char *path =
        file_with("\xEF\xBB\xBFzone = rack #1 # by the door\r\n"
                  "  store = \"sqlite:x.db\"   # our database\r\n"
                  "worker = sh -c 'a # b' # c\r\nhttp-origins = https://a.example\r\n");
    (void)state;
    snprintf(flags, sizeof flags, "--config %s", path);
    take(flags, "");
    assert_string_equal(config.zone, "rack #1");
    assert_string_equal(config.store, "sqlite:x.db");
    assert_string_equal(config.worker, "sh -c 'a # b' # c"); /* the shell has comments, too */
    unlink(path);
}

static void lines_that_cannot_be_meant(void **state)
{
    static const char *const table[][2] = {
        {"name = n\nzone = S\xFC"
         "d\n",
         "line 2: the value is not UTF-8"},
        {"store = sqlite:x.db #ours\n",
         "line 1: store: a comment after a value must start with '# '"},
        {"store = sqlite:x.db\t#ours\n", "line 1: store: a comment after a value must start"},
        {"acl = rules\u00A0#ours\n", "line 1: acl: a comment after a value must start"},
        {"acl = #none\n", "line 1: acl: a comment after a value must start"},
        {"store = sqlite:x.db# ours\n",
         "line 1: store: this would create a file 'x.db# ours', with a comment"},
        {"store = sqlite: x.db\n", "a file ' x.db', with a leading or trailing space"},
        {"store = sqlite:\"x.db\"\n", "with quotation marks"},
        {"store = sqlite:/tmp/x.db?mode=rwc\n", "a file 'x.db?mode=rwc', with options"},
        {"audit-file = audit.log;\n", "line 1: audit-file: this would create a file 'audit.log;'"},
        {"weight = 1\nweight = 2\n", "line 2: 'weight' is set more than once"},
        {"[nodes]\nweight = 1\n", "line 2: unknown section [nodes]"},
        {"worker = a ; b\n", "line 1: worker: a ';' after a space"},
        {"\nmemory-max = 4096\n",
         "line 2: memory-max: 4096 has no unit: write 4096M, or 4096B for bytes"},
        {"lease-ttl = 5\n", "line 1: lease-ttl: 5 has no unit: write 5s, or 5ms"},
    };
    char flags[128];
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        const char *path = file_with(table[i][0]);
        snprintf(flags, sizeof flags, "--config %s", path);
        refuse(flags, table[i][1]);
        unlink(path);
    }
}

static void a_file_that_is_there_may_have_any_name(void **state)
{
    char odd[96], flags[128];
    (void)state;
    const char *path = file_with("");
    snprintf(odd, sizeof odd, "%s?a=b", path);
    snprintf(flags, sizeof flags, "--store sqlite:%s", odd);
    refuse(flags, "create the file empty first");
    assert_int_equal(rename(path, odd), 0);
    take(flags, "");
    unlink(odd);
}

static void sizes_have_a_unit_or_are_large(void **state)
{
    (void)state;
    take("--memory-max 4096B", "");
    assert_int_equal(config.memory_max, 4096);
    take("--memory-max 4294967296 --handoff-bytes-per-s 500000", "");
    assert_int_equal(config.memory_max, UINT64_C(4) << 30);
    assert_int_equal(config.handoff_bytes_per_s, 500000);
    take("--memory-max 0", "");
    refuse("--memory-max 65536", "65536 has no unit: write 65536M");
    refuse("--rpc-memory-max 1024", "1024 has no unit");
    refuse("--backlog-max 1000", "write 1000K, or");
    take("--backlog-max 1000K", "");
    take("--backlog-max 256M", "");
    assert_int_equal(config.backlog_max, 256 << 20);
    refuse("--backlog-max 0", "backlog-max: 0 is out of range: expected 1B to 256MiB");
    refuse("--backlog-max 257M", "backlog-max");
}

static int read_value(const char *key, const char *value)
{
    char line[128], flags[96];
    snprintf(line, sizeof line, "%s = %s\n", key, value);
    const char *path = file_with(line);
    snprintf(flags, sizeof flags, "--config %s", path);
    int rc = read_config(flags, "");
    unlink(path);
    return rc;
}

static void numbers_are_read_as_people_type_them(void **state)
{
    static const struct {
        const char *text;
        uint64_t bytes;
    } table[] = {
        {"64mb", 64 << 20},
        {"64MB", 64 << 20},
        {"64Mb", 64 << 20},
        {"64m", 64 << 20},
        {"64Mi", 64 << 20},
        {"64 MByte", 64 << 20},
        {"256 MiB", 256 << 20},
        {"256\xC2\xA0mib", 256 << 20},
        {"\" 256M \"", 256 << 20},
        {"1.5G", 1536 << 20},
        {"1,5G", 1536 << 20},
        {"1,50 GB", 1536 << 20},
        {".5g", 512 << 20},
        {"0,125G", 128 << 20},
        {"1.1250G", 1152 << 20},
        {"0.1G", 107374182},
        {"512kB", 512 << 10},
        {"1T", UINT64_C(1) << 40},
        {"1000 bytes", 1000},
        {"0 MB", 0},
        {"0.0", 0},
        {"010M", 10 << 20},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        if (read_value("memory-max", table[i].text) != 0 || config.memory_max != table[i].bytes)
            fail_msg("%s: %llu, %s", table[i].text, (unsigned long long)config.memory_max, errmsg);
    }
    take("--handoff-bytes-per-s 1.5MB/s --lease-ttl 7,5s --entities-max 1.5M", "");
    assert_int_equal(config.handoff_bytes_per_s, 1536 << 10);
    assert_int_equal(config.lease_ttl_ms, 7500);
    assert_int_equal(config.entities_max, 1500000);
}

static void numbers_in_doubt_are_refused_with_the_cause(void **state)
{
    static const char *const table[][3] = {
        {"trail-max", "1,024M",
         "',' could be a thousands or decimal separator: write 1024M, or 1.0240M"},
        {"trail-max", "1.500 MB", "write 1500MB, or 1.5000MB"},
        {"entities-max", "100.000", "thousands or decimal separator: write 100000,"},
        {"trail-max", "1,048,576", "has separators between digits"},
        {"trail-max", "1 024 MiB", "has separators between digits"},
        {"entities-max", "1_000", "has separators between digits"},
        {"trail-max", "1.5", "1.5 has no unit: write 1.5M, or 1.5G"},
        {"trail-max", "64Mbit", "looks like bits"},
        {"handoff-bytes-per-s", "100Mb/s", "looks like bits"},
        {"handoff-bytes-per-s", "100 mbps", "looks like bits"},
        {"trail-max", "1.5B", "not a whole number of bytes"},
        {"trail-max", "0.0001K", "not a whole number of bytes"},
        {"lease-ttl", "5000.5ms", "not a whole number of milliseconds"},
        {"entities-max", "2.5", "not a whole number"},
        {"trail-max", "16.5G", "out of range: expected 0 to 16GiB"},
        {"memory-max", "16777216.5T", "out of range"},
        {"memory-max", "99999999999999999999", "out of range"},
        {"trail-max", "64MB/s", "is not a size like 512M or 4GiB"},
        {"trail-max", "64iB", "is not a size"},
        {"trail-max", "-1M", "is not a size"},
        {"trail-max", "1.G", "is not a size"},
        {"trail-max", "1G 512M", "is not a size"},
        {"trail-max", "50%", "is not a size"},
        {"trail-max", "MB", "is not a size"},
        {"lease-ttl", "5M", "is not a duration"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        if (read_value(table[i][0], table[i][1]) == 0 || strstr(errmsg, table[i][2]) == NULL)
            fail_msg("%s: not '%s' but '%s'", table[i][1], table[i][2], errmsg);
    }
}

static void origins_are_as_browsers_send_them(void **state)
{
    static const char *const table[][2] = {
        {"example.org", "write https://example.org"},
        {"https://example.org/", "write https://example.org"},
        {"https://a.example,http://b.example:8080/app?x", "write http://b.example:8080"},
        {"https://example.org:443", "write https://example.org"},
        {"http://example.org:80", "write http://example.org"},
        {"HTTPS://example.org:443", "write https://example.org"},
        {"wss://example.org", "write https://example.org"},
        {"https:/example.org", "write https://example.org"},
        {"https://me@example.org:", "write https://example.org"},
        {"localhost:3000", "write http://localhost:3000"},
        {"capacitor://localhost/", "write capacitor://localhost"},
        {"https://", "expected an origin"},
        {"https://a.example;https://b.example", "separate origins with commas"},
        {"https://a.example\u00A0https://b.example", "separate origins with commas"},
        {"\"https://a.example\",\"https://b.example\"", "without quotation marks"},
        {"https://bücher.example", "Punycode"},
        {"https://.example.org", "patterns are not supported"},
        {"https://*.example.org", "never matches: patterns are not supported"},
    };
    char flags[128];
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        snprintf(flags, sizeof flags, "--http-origins %s", table[i][0]);
        refuse(flags, table[i][1]);
        assert_non_null(strstr(errmsg, "never matches"));
    }
    take("--http-origins https://a.example,http://b.example:8080,HTTPS://C.example:80,null", "");
    take("--http-origins *", "");
    take("--http-origins app://.,file://,http://[::1]:3000,\u00A0chrome-extension://abc", "");
    assert_non_null(strstr(config.http_origins, ", chrome"));
}

static void a_trace_url_is_a_web_address(void **state)
{
    (void)state;
    refuse("--trace-url javascript:alert(1)//{trace_id}", "expected an http or https URL");
    refuse("--trace-url https:///{trace_id}", "expected an http or https URL");
    refuse("--trace-url https://ann:secret@t.example/", "without a password");
    refuse("--trace-url https://t.example", "with a path");
    take("--trace-url http://[::1]:16686/trace/", "");
    take("--trace-url https://t.example/?id={trace_id}", "");
    assert_string_equal(config.trace_url, "https://t.example/?id={trace_id}");
}

static void what_is_printed_can_be_read(void **state)
{
    char flags[256], text[8192];
    const char *first = file_with("zone = 'a # \"b'\nweb = \"x ; y #1\"\nworker = a 'b' # c\n");
    (void)state;
    snprintf(
        flags, sizeof flags,
        "--name n --listen 127.0.0.1:7710 --join a:1,dns:b:2 --weight 9 --gossip-advertise g:5 "
        "--config %s",
        first);
    take(flags, "");
    assert_string_equal(config.zone, "a # \"b");
    assert_string_equal(config.web, "x ; y #1");
    unlink(first);
    FILE *out = fmemopen(text, sizeof text, "w");
    config_print(&config, out);
    fclose(out);
    struct config before = config;
    const char *path = file_with(text);
    snprintf(flags, sizeof flags, "--config %s", path);
    take(flags, "");
    assert_memory_equal(&config, &before, sizeof config);
    unlink(path);
}

static void handlers_end_before_the_lease(void **state)
{
    static const struct {
        const char *flags;
        uint64_t ms;
    } table[] = {
        {"", 4000},
        {"--lease-ttl 20s", 19000},
        {"--handler-timeout 3s", 3000},
        {"--handler-timeout 10s", 4000},
        {"--handler-timeout 10s --lease-ttl 20s", 10000},
        {"--lease-ttl 3s", 2000},
        {"--lease-ttl 1s --lease-renew 100ms", 500},
        {"--handler-timeout 0", 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        take(table[i].flags, "");
        assert_int_equal(config.handler_timeout_ms, table[i].ms);
    }
}

static void a_budget_is_shared_among_the_times_of_a_stop(void **state)
{
    static const struct {
        const char *flags;
        uint64_t linger, grace, drain, timeout;
    } cases[] = {
        {"", 5000, 120000, 30000, 60000},
        {"--stop-budget 2s", 0, 900, 900, 1500},
        {"--stop-budget 8s", 2000, 3000, 3000, 5000},
        {"--stop-budget 25s", 5000, 11400, 11400, 19000},
        {"--stop-budget 5m", 5000, 264000, 264000, 294000},
        {"--stop-budget 8s --stop-linger 0s", 0, 4200, 4200, 7000},
        {"--stop-budget 8s --task-grace 0s", 2000, 0, 3000, 5000},
        {"--stop-budget 5m --stop-timeout 60s --drain-timeout 30s", 5000, 264000, 30000, 60000},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        take(cases[i].flags, "");
        assert_int_equal(config.stop_linger_ms, cases[i].linger);
        assert_int_equal(config.task_grace_ms, cases[i].grace);
        assert_int_equal(config.drain_timeout_ms, cases[i].drain);
        assert_int_equal(config.stop_timeout_ms, cases[i].timeout);
    }
    refuse("--stop-budget 1s", "at least 2s");
    refuse("--stop-budget 8s --stop-linger 6500ms", "stop-linger does not fit");
    refuse("--stop-budget 8s --task-grace 3001ms", "task-grace does not fit");
    refuse("--stop-budget 8s --drain-timeout 5s", "drain-timeout does not fit");
    refuse("--stop-budget 8s --stop-timeout 5001ms", "stop-timeout does not fit");
}

static void the_secret_can_be_in_a_variable(void **state)
{
    (void)state;
    take("--listen 0.0.0.0:7700", "TROUPE_SECRET=abc");
    assert_string_equal(config.tls, "require");
    assert_string_equal(config.secret_file, "$TROUPE_SECRET");
    take("", "TROUPE_SECRET=abc TROUPE_CLUSTER_SECRET_FILE=file");
    assert_string_equal(config.secret_file, "file");
    take("", "TROUPE_CLUSTER_SECRET_FILE=file TROUPE_SECRET=abc");
    assert_string_equal(config.secret_file, "file");
    take("", "TROUPE_SECRET=");
    assert_string_equal(config.tls, "off");
}

static void draining_ends_before_stopping(void **state)
{
    (void)state;
    take("--drain-timeout 59s", "");
    refuse("--drain-timeout 60s", "(60000 ms) must be less than stop-timeout (60000 ms)");
    take("--drain-timeout 60s --stop-timeout 2m", "");
}

static enum config_command command_of(const char *words)
{
    char *argv[8] = {NULL}, text[256], *save;
    int argc = 0;
    enum config_command command;
    snprintf(text, sizeof text, "troupe-node %s", words);
    for (char *p = strtok_r(text, " ", &save); p != NULL; p = strtok_r(NULL, " ", &save))
        argv[argc++] = p;
    if (config_read(&config, &command, argc, argv, (char *[]){NULL}, errmsg) != 0)
        fail_msg("%s: %s", words, errmsg);
    return command;
}

static void commands_have_their_words(void **state)
{
    (void)state;
    assert_int_equal(command_of("migrate --dry-run"), CONFIG_MIGRATE_DRY);
    assert_int_equal(command_of("recover --cluster shop"), CONFIG_RECOVER);
    assert_int_equal(command_of("drop-cluster old --store memory:"), CONFIG_DROP);
    assert_string_equal(config.drop, "old");
    assert_false(config.drop_yes);
    assert_int_equal(command_of("drop-cluster --yes migrate"), CONFIG_DROP);
    assert_true(config.drop_yes);
    refuse("drop-cluster", "needs the cluster's name");
    refuse("drop-cluster a b", "is not a command");
    refuse("postgres://ann:secret@db/", "'postgres://ann:***@db/' is not a command");
    refuse("--cluster postgres://ann:secret@db/", "cluster: the value is a database URL");
    refuse("--lease-ttl postgres://ann:secret@db/", "lease-ttl: the value is a database URL");
    refuse("recover --yes", "--yes is only valid with drop-cluster");
    refuse("migrate recover", "one command at a time");
    refuse("--create maybe", "auto");
}

static void choices_and_switches_take_any_letter_case(void **state)
{
    (void)state;
    take("--extra-connection OFF --store-outage Fence --prepared-statements=False", "");
    assert_string_equal(config.extra_connection, "off");
    assert_string_equal(config.store_outage, "fence");
    assert_false(config.prepared_statements);
    take("--extra-connection AUTO", "");
    assert_string_equal(config.extra_connection, "on");
}

static void auto_follows_cores_memory_and_the_store(void **state)
{
    (void)state;
    assert_true(nodes_for(1, 0) == 1 && nodes_for(17, 0) == 8 && nodes_for(512, 0) == 100);
    assert_true(nodes_for(64, 1 << 30) == 2 && nodes_for(64, 1 << 20) == 1);
    take("--nodes Auto", "");
    assert_true(config.nodes == 1 && config.store_connections == 3 &&
                config.store_connections_auto);
    assert_string_equal(config.extra_connection, "on");
    take("--nodes 4 --store-connections 3", "");
    assert_true(config.store_connections == 3 && !config.store_connections_auto);
    assert_string_equal(config.extra_connection, "off");
    take("--store-connections 3 --extra-connection on", "");
    assert_string_equal(config.extra_connection, "on");
    take("--extra-connection off", "");
    assert_string_equal(config.extra_connection, "off");
    take("--nodes 4 --store postgres://db/x", "");
    assert_int_equal(nodes_saves_in_flight(&config), 4);
    take("--nodes 1 --store postgres://db/x", "");
    assert_int_equal(nodes_saves_in_flight(&config), 8);
    assert_false(nodes_have_single_writer(&config));
    take("--nodes 4 --store sqlite:x", "");
    assert_true(nodes_have_single_writer(&config));
    refuse("--nodes 0", "expected 1 to 100");
    refuse("--nodes all", "not a number or auto");
    refuse("--nodes 2 --store memory:", "several nodes need");
    refuse("--nodes 2 --listen 127.0.0.1:65435", "as derived for node 1");
    refuse("--nodes 2 --instance 1", "cannot be combined");
    refuse("--instance 08", "a number from 0 to 99");
}

static void nodes_derive_their_settings(void **state)
{
    static const char shared[] =
        "TROUPE_NAME=big TROUPE_HTTP_LISTEN=127.0.0.1:7780 TROUPE_PROBE_LISTEN=[::1]:0 "
        "TROUPE_RUN_FOLDER=/run/t TROUPE_LOG_FILE=a:1 TROUPE_AUDIT_FILE=/dev/fd/1";
    (void)state;
    take("--nodes 4 --memory-max 4G --rpc-memory-max 128M", shared);
    nodes_divide_limits(&config);
    assert_int_equal(nodes_derive(&config, 3, errmsg), 0);
    assert_true(config.memory_max == 1 << 30 && config.trail_max == 64 << 20);
    assert_true(config.rpc_memory_max == 64 << 20 && config.entities_max == 0);
    assert_true(config.store_connections == 1 && config.zone[0] != '\0');
    assert_string_equal(config.gossip_listen, "127.0.0.1:8002");
    assert_string_equal(config.http_listen, "127.0.0.1:7780");
    assert_string_equal(config.probe_listen, "[::1]:0");
    assert_string_equal(config.run_folder, "/run/t/instance-3");
    assert_string_equal(config.log_file, "a:1-3");
    assert_string_equal(config.audit_file, "/dev/fd/1");

    take("--instance 3 --log-file own", shared);
    assert_string_equal(config.name, "big-3");
    assert_string_equal(config.peer_listen, "127.0.0.1:8001");
    assert_string_equal(config.http_listen, "127.0.0.1:8080");
    assert_string_equal(config.run_folder, "/run/t");
    assert_string_equal(config.log_file, "own");
    assert_int_equal(config.store_connections, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(choices_and_switches_take_any_letter_case),
        cmocka_unit_test(auto_follows_cores_memory_and_the_store),
        cmocka_unit_test(nodes_derive_their_settings),
        cmocka_unit_test(addresses_follow_listen),
        cmocka_unit_test(idle_connections_outlast_those_of_balancers),
        cmocka_unit_test(a_proxy_needs_an_acl),
        cmocka_unit_test(variables_of_clients_are_ignored),
        cmocka_unit_test(addresses_are_checked),
        cmocka_unit_test(strangers_are_kept_out),
        cmocka_unit_test(joins_add_up),
        cmocka_unit_test(weights_have_a_range),
        cmocka_unit_test(zones_come_from_anywhere),
        cmocka_unit_test(zone_files_are_checked),
        cmocka_unit_test(a_port_that_is_not_there_is_refused),
        cmocka_unit_test(an_empty_variable_is_none),
        cmocka_unit_test(the_file_comes_last),
        cmocka_unit_test(a_file_is_read_as_it_is_meant),
        cmocka_unit_test(lines_that_cannot_be_meant),
        cmocka_unit_test(sizes_have_a_unit_or_are_large),
        cmocka_unit_test(numbers_are_read_as_people_type_them),
        cmocka_unit_test(numbers_in_doubt_are_refused_with_the_cause),
        cmocka_unit_test(a_file_that_is_there_may_have_any_name),
        cmocka_unit_test(origins_are_as_browsers_send_them),
        cmocka_unit_test(a_trace_url_is_a_web_address),
        cmocka_unit_test(what_is_printed_can_be_read),
        cmocka_unit_test(handlers_end_before_the_lease),
        cmocka_unit_test(draining_ends_before_stopping),
        cmocka_unit_test(a_budget_is_shared_among_the_times_of_a_stop),
        cmocka_unit_test(the_secret_can_be_in_a_variable),
        cmocka_unit_test(commands_have_their_words),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
