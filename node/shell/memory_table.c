/* See memory_table.h. */
#include "node/shell/memory_table.h"

#include <inttypes.h>
#include <libgen.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>

#include "common/base/invariant.h"
#include "node/calls/calls.h"
#include "node/shell/auth/limits.h"
#include "node/shell/guardian/regions.h"
#include "node/shell/guardian/trail_file.h"
#include "node/shell/log/log.h"
#include "node/shell/peers/peers.h"
#include "node/topics/topics.h"

enum {
    PROGRAM_MIB = 32,       /* guardian and node without entities, with room to spare */
    ENTITIES_PERCENT = 145, /* of their estimate: what the allocator takes (docs/performance.md) */
    WORKER_MIB = 128,       /* an allowance: nothing holds a worker to it */
    HTTP_BUDGETS = 3,       /* bodies, calls, and answers that are not read */
    LEAST_PART = 32,        /* of the container is for the trail even if the sum does not fit */
    NUMBER_BYTES = 32,
};

static uint64_t mib_of(uint64_t bytes)
{
    return (bytes >> 20) + (bytes % (1 << 20) != 0);
}

/* Returns whether the file is, or will be, in memory. */
static bool is_in_tmpfs(const char *path)
{
    char copy[CONFIG_TEXT_BYTES];
    struct statfs fs;
    snprintf(copy, sizeof copy, "%s", path);
    if (path[0] == '\0' || (strncmp(path, "/dev/", 5) == 0 && strncmp(path, "/dev/shm/", 9) != 0))
        return false; /* /dev is a tmpfs, but /dev/stdout is no file in it */
    return (statfs(path, &fs) == 0 || statfs(dirname(copy), &fs) == 0) && fs.f_type == TMPFS_MAGIC;
}

static void add(struct memory_table *t, const char *what, const char *setting, uint64_t mib)
{
    INVARIANT(t->rows_n < MEMORY_ROWS_MAX);
    t->rows[t->rows_n++] = (struct memory_row){what, setting, mib};
    t->sum_mib += mib == MEMORY_UNLIMITED ? 0 : mib;
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Returns what a limit gets of the room that all others have left in the container. */
static uint64_t fit(const struct memory_table *t, uint64_t wanted)
{
    if (t->container_mib == MEMORY_UNLIMITED)
        return wanted;
    uint64_t mib = t->container_mib > t->sum_mib ? t->container_mib - t->sum_mib : 0;
    uint64_t mib_min = t->container_mib / LEAST_PART + 1;
    return least(wanted, (mib > mib_min ? mib : mib_min) << 20);
}

/* Adds the only limit that may be lowered: a node that meets it saves sooner, and refuses
 * nothing. */
static void add_trail(struct memory_table *t, const struct config *c)
{
    t->trail_bytes = c->trail_max;
    if (!c->guardian || c->trail_max == 0 || strncmp(c->store, "memory:", 7) == 0)
        return;
    uint64_t room = trail_file_room(c->run_folder);
    if (c->nodes > 1) { /* the nodes share the file system */
        uint64_t others = (c->nodes - 1) * regions_bytes();
        room = room > others ? (room - others) / c->nodes : 0;
    }
    t->trail_bytes =
        least(fit(t, c->trail_max), room > TRAIL_FILE_BYTES_MIN ? room : TRAIL_FILE_BYTES_MIN);
    add(t, "the trail", "trail-max", mib_of(t->trail_bytes));
}

void memory_table_make(struct memory_table *t, const struct config *c, uint64_t container_bytes)
{
    uint64_t port_mib = mib_of(c->rpc_memory_max);
    uint64_t workers = (config_count_commands(c->worker) + config_count_commands(c->task_worker)) *
                       c->worker_copies;
    *t = (struct memory_table){.container_mib =
                                   container_bytes == 0 ? MEMORY_UNLIMITED : container_bytes >> 20};
    add(t, "entities, with allocator overhead", "memory-max",
        c->memory_max == 0 ? MEMORY_UNLIMITED
                           : (mib_of(c->memory_max) * ENTITIES_PERCENT + 99) / 100);
    add(t, "client requests", "rpc-memory-max", port_mib);
    if (!config_is_alone(c))
        add(t, "requests from other nodes", "rpc-memory-max", port_mib);
    if (c->http_listen[0] != '\0')
        add(t, "HTTP: bodies, calls, unread responses", "rpc-memory-max", HTTP_BUDGETS * port_mib);
    if (workers > 0)
        add(t, "workers (estimate)", "worker-copies", workers * WORKER_MIB);
    if (strncmp(c->store, "memory:", 7) == 0 ||
        (strncmp(c->store, "sqlite:", 7) == 0 && is_in_tmpfs(c->store + 7)))
        add(t, "the store, in memory or a tmpfs", "store", MEMORY_UNLIMITED);
    if (is_in_tmpfs(c->audit_file))
        add(t, "the audit file, in a tmpfs", "audit-file", MEMORY_UNLIMITED);
    add(t, "messages to the entities of one kind", "", mib_of(LETTERS_BYTES_MAX));
    add(t, "events and views", "", mib_of(TOPICS_RING_BYTES_MAX + TOPICS_VIEW_BYTES_MAX));
    if (!config_is_alone(c))
        add(t, "requests queued for one other node", "", mib_of(PEERS_QUEUE_BYTES_MAX));
    if (c->jwt_keys[0] != '\0')
        add(t, "token cache", "", mib_of(TOKEN_CACHE_BYTES_MAX));
    if (c->guardian)
        add(t, "crash diagnostics and metrics history", "", mib_of(regions_bytes()));
    add(t, "the program", "", PROGRAM_MIB);
    add_trail(t, c);
}

static bool has_unlimited(const struct memory_table *t)
{
    for (size_t i = 0; i < t->rows_n; i++) {
        if (t->rows[i].mib == MEMORY_UNLIMITED)
            return true;
    }
    return false;
}

bool memory_table_fits(const struct memory_table *t)
{
    return t->container_mib == MEMORY_UNLIMITED ||
           (!has_unlimited(t) && t->sum_mib <= t->container_mib);
}

/* ---- for people ---- */

static const char *show(uint64_t mib, char text[NUMBER_BYTES])
{
    snprintf(text, NUMBER_BYTES, "%" PRIu64 " MiB", mib);
    return mib == MEMORY_UNLIMITED ? "no limit" : text;
}

/* Writes "memory-max: 743 MiB, rpc-memory-max: 640 MiB, fixed: 354 MiB". Rows of one setting stand
 * together. */
static void show_settings(const struct memory_table *t, char *text, size_t size)
{
    char number[NUMBER_BYTES];
    size_t len = 0;
    uint64_t mib = 0;
    for (size_t i = 0; i < t->rows_n && len < size; i++) {
        const char *setting = t->rows[i].setting;
        mib += t->rows[i].mib;
        if (i + 1 < t->rows_n && strcmp(t->rows[i + 1].setting, setting) == 0)
            continue;
        len += (size_t)snprintf(text + len, size - len, "%s%s: %s", len == 0 ? "" : ", ",
                                setting[0] == '\0' ? "fixed" : setting, show(mib, number));
        mib = 0;
    }
}

void memory_table_check(const struct memory_table *t)
{
    char settings[512], sum[NUMBER_BYTES], container[NUMBER_BYTES];
    if (memory_table_fits(t))
        return;
    show_settings(t, settings, sizeof settings);
    log_line(LOG_LEVEL_WARN,
             "the settings allow more memory than the container has: lower them, or raise its "
             "limit",
             "container", show(t->container_mib, container), "sum",
             show(has_unlimited(t) ? MEMORY_UNLIMITED : t->sum_mib, sum), "settings", settings,
             NULL);
}

void memory_table_apply(const struct memory_table *t, struct config *config)
{
    char from[NUMBER_BYTES], to[NUMBER_BYTES];
    if (t->trail_bytes < config->trail_max)
        log_line(LOG_LEVEL_INFO, "lowered a limit to fit the container or run-folder", "setting",
                 "trail-max", "from", show(mib_of(config->trail_max), from), "to",
                 show(mib_of(t->trail_bytes), to), NULL);
    config->trail_max = t->trail_bytes;
}

static void print_row(FILE *out, const char *what, uint64_t mib, const char *note)
{
    char number[NUMBER_BYTES];
    fprintf(out, "#   %-38s %10s%s%s\n", what, show(mib, number), note[0] == '\0' ? "" : "  ",
            note);
}

void memory_table_print(const struct memory_table *t, FILE *out)
{
    fputs("\n# Memory that these settings allow:\n", out);
    for (size_t i = 0; i < t->rows_n; i++)
        print_row(out, t->rows[i].what, t->rows[i].mib, t->rows[i].setting);
    print_row(out, "sum", t->sum_mib, has_unlimited(t) ? "plus the rows without a limit" : "");
    print_row(out, "the container", t->container_mib, memory_table_fits(t) ? "" : "too small");
}
