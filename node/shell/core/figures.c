/* All of it is asked once in a second, while a node is being stepped: so nothing here may take
 * long, however many descriptors there are. */
#include "node/shell/core/figures.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/shell/log/tail.h"
#include "node/shell/system/clock.h"

enum { STATM_BYTES = 128 };

static uint64_t resident_bytes(void)
{
    char text[STATM_BYTES], *end;
    int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof text - 1);
    if (fd >= 0)
        close(fd);
    if (n <= 0)
        return 0;
    text[n] = '\0';
    strtoull(text, &end, 10); /* the first number is the address space */
    return strtoull(end, NULL, 10) * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* Linux tells their number since 6.2. On an older one it is about that of the lowest free one. */
static uint64_t open_descriptors(void)
{
    struct stat st;
    if (stat("/proc/self/fd", &st) == 0 && st.st_size > 0)
        return (uint64_t)st.st_size;
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    close(fd);
    return (uint64_t)fd;
}

static uint64_t cpu_us(void)
{
    struct rusage use;
    if (getrusage(RUSAGE_SELF, &use) != 0)
        return 0;
    return (uint64_t)(use.ru_utime.tv_sec + use.ru_stime.tv_sec) * 1000000 +
           (uint64_t)(use.ru_utime.tv_usec + use.ru_stime.tv_usec);
}

static void read_figures(void *data, struct outside_figures *out)
{
    struct figures *f = data;
    struct rlimit limit;
    *out = (struct outside_figures){
        .cpu_us = cpu_us(),
        .memory_bytes = resident_bytes(),
        .descriptors = open_descriptors(),
        .descriptors_max = getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 0,
        .started_ms = f->started_ms,
        .loop_lag_us = atomic_exchange(&f->loop_lag_us, 0),
        .certificate_ends_s = atomic_load(&f->certificate_ends_s),
        .store_allowed = atomic_load(&f->store_allowed),
        .store_used = atomic_load(&f->store_used),
        .store_is_low = atomic_load(&f->store_is_low),
        .store_shares_lease = atomic_load(&f->store_shares_lease),
        .store_has_async_standbys_only = atomic_load(&f->store_has_async_standbys_only),
        .beyond_share = atomic_load(&f->beyond_share),
        .tokens_refused = atomic_load(&f->tokens_refused),
        .tokens_checked = atomic_load(&f->tokens_checked),
        .web_requests = atomic_load(&f->web_requests),
        .web_streams = atomic_load(&f->web_streams),
    };
    log_tail_count(out->log_lines);
    out->log_lines_lost = log_count_lost();
    for (size_t i = 0; i < PORTS_N; i++) {
        struct port_counts *p = &f->ports[i];
        out->no_memory += atomic_load(&p->no_memory);
        out->ports[i] = (struct outside_port_figures){
            .open = atomic_load(&p->open),
            .accepted = atomic_load(&p->accepted),
            .refused = atomic_load(&p->refused),
            .tls_failures = atomic_load(&p->tls_failures),
        };
    }
}

static size_t read_log(void *data, uint64_t after, uint8_t level, size_t max, struct arena *arena,
                       const struct outside_line **lines, uint64_t *next)
{
    (void)data;
    return log_tail_read(after, level, max, arena, lines, next);
}

void figures_init(struct figures *f)
{
    f->outside = (struct outside){.data = f, .figures = read_figures, .log = read_log};
    f->started_ms = clock_now().wall_ms;
}

void figures_note_lag(struct figures *f, uint64_t us)
{
    unsigned long long known = atomic_load(&f->loop_lag_us);
    while (us > known && !atomic_compare_exchange_weak(&f->loop_lag_us, &known, us)) {
    }
}
