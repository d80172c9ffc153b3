/* Which hosts there are to connect to, in which order, as libpq would see it: by the url, a service
 * file, the environment, and its own defaults.
 *
 * libpq tells the values in force only of a connection. So one is begun with a value that it
 * refuses before it does anything else. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/postgres.h"

static PQconninfoOption *options_in_force(const char *url)
{
    const char *const keys[] = {"dbname", "sslmode", NULL}, *const values[] = {url, "none", NULL};
    PGconn *pg = PQconnectStartParams(keys, values, 1);
    PQconninfoOption *options = PQconninfo(pg);
    PQfinish(pg);
    return options;
}

static const char *value_of(const PQconninfoOption *options, const char *keyword)
{
    for (const PQconninfoOption *o = options; o != NULL && o->keyword != NULL; o++) {
        if (strcmp(o->keyword, keyword) == 0)
            return o->val == NULL ? "" : o->val;
    }
    return "";
}

static bool sets_keepalives(const PQconninfoOption *options)
{
    static const char *const KEYS[] = {"keepalives", "keepalives_idle", "keepalives_interval",
                                       "keepalives_count", "tcp_user_timeout"};
    bool set = false;
    for (size_t i = 0; i < sizeof KEYS / sizeof KEYS[0]; i++)
        set |= value_of(options, KEYS[i])[0] != '\0';
    return set;
}

static unsigned count(const char *list)
{
    unsigned n = 1;
    for (; (list = strchr(list, ',')) != NULL; list++)
        n++;
    return n;
}

/* Copies one of a list. False: it is too long, or empty. */
static bool pick(const char *list, unsigned at, char *item, size_t bytes)
{
    for (; at > 0; at--)
        list += strcspn(list, ",") + 1;
    size_t len = strcspn(list, ",");
    snprintf(item, bytes, "%.*s", (int)len, list);
    return len > 0 && len < bytes;
}

/* Copies a host's port: a single one is that of all hosts, and where there is none it is libpq's.
 */
static bool pick_port(const char *ports, unsigned at, char port[PG_PORT_BYTES])
{
    bool given = pick(ports, count(ports) == 1 ? 0 : at, port, PG_PORT_BYTES);
    if (given || port[0] != '\0')
        return given;
    snprintf(port, PG_PORT_BYTES, "5432");
    return true;
}

/* Reads the hosts. False: the lists do not fit together, or have gaps. */
static bool read_lists(const PQconninfoOption *options, struct pg_hosts *hosts)
{
    const char *names = value_of(options, "host"), *addresses = value_of(options, "hostaddr");
    const char *ports = value_of(options, "port");
    unsigned n = count(addresses[0] == '\0' ? names : addresses), ports_n = count(ports);
    if ((names[0] == '\0' && addresses[0] == '\0') || n > PG_HOSTS_MAX ||
        (names[0] != '\0' && count(names) != n) || (ports_n != 1 && ports_n != n))
        return false;
    for (unsigned i = 0; i < n; i++) {
        struct pg_host *h = &hosts->all[i];
        *h = (struct pg_host){0};
        if ((names[0] != '\0' && !pick(names, i, h->name, sizeof h->name)) ||
            (addresses[0] != '\0' && !pick(addresses, i, h->address, sizeof h->address)) ||
            !pick_port(ports, i, h->port))
            return false;
    }
    hosts->n = n;
    return true;
}

static void swap(struct pg_host *a, struct pg_host *b)
{
    struct pg_host was = *a;
    *a = *b;
    *b = was;
}

void pg_hosts_read(struct pg_hosts *hosts, const struct pg_url *url)
{
    PQconninfoOption *options = options_in_force(url->text);
    if (!read_lists(options, hosts)) { /* libpq makes of it what it can, or says what is wrong */
        hosts->n = 1;
        hosts->all[0] = (struct pg_host){0};
    }
    long timeout_s = strtol(value_of(options, "connect_timeout"), NULL, 10);
    hosts->timeout_ms = timeout_s <= 0      ? PG_CONNECT_MS
                        : timeout_s > 86400 ? 86400000
                                            : (uint32_t)timeout_s * 1000;
    hosts->keepalives_set = sets_keepalives(options);
    hosts->random = url->random || strcmp(value_of(options, "load_balance_hosts"), "random") == 0;
    for (unsigned i = hosts->n; hosts->random && i > 1; i--)
        swap(&hosts->all[i - 1], &hosts->all[uv_hrtime() / 1000 % i]);
    PQconninfoFree(options);
}

const char *pg_host_name(const struct pg_host *h)
{
    return h->name[0] == '\0' ? h->address : h->name;
}

bool pg_host_is_looked_up(const struct pg_host *h)
{
    return h->address[0] == '\0' && h->name[0] != '\0' && h->name[0] != '/' && h->name[0] != '@';
}

/* ---- those that were silent lately ---- */

static struct pg_silent *find_silent(struct pg_store *s, const char *name)
{
    for (size_t i = 0; i < PG_SILENT_MAX; i++) {
        if (name[0] != '\0' && strcmp(s->silent[i].name, name) == 0)
            return &s->silent[i];
    }
    return NULL;
}

static struct pg_silent *oldest_silent(struct pg_store *s)
{
    struct pg_silent *oldest = &s->silent[0];
    for (size_t i = 1; i < PG_SILENT_MAX; i++) {
        if (s->silent[i].since_ms < oldest->since_ms)
            oldest = &s->silent[i];
    }
    return oldest;
}

void pg_silent_note(struct pg_store *s, const char *name)
{
    struct pg_silent *silent = find_silent(s, name);
    if (silent == NULL)
        silent = oldest_silent(s);
    snprintf(silent->name, sizeof silent->name, "%s", name);
    silent->since_ms = pg_now_ms(s);
}

bool pg_silent_since(struct pg_store *s, const char *name, uint64_t since_ms)
{
    const struct pg_silent *silent = find_silent(s, name);
    return silent != NULL && silent->since_ms >= since_ms &&
           pg_now_ms(s) < silent->since_ms + PG_SILENT_MS;
}

void pg_hosts_put_silent_last(struct pg_store *s, struct pg_hosts *hosts)
{
    struct pg_host last[PG_HOSTS_MAX];
    unsigned n = 0, last_n = 0;
    for (unsigned i = 0; i < hosts->n; i++) {
        if (pg_silent_since(s, pg_host_name(&hosts->all[i]), 0))
            last[last_n++] = hosts->all[i];
        else
            hosts->all[n++] = hosts->all[i];
    }
    memcpy(hosts->all + n, last, last_n * sizeof last[0]);
}
