/* What a node's ACL costs each call: the decision, alone and in this process. Once for callers
 * whose role may call the method whatever the id, and once for those who may call it for some ids
 * only, their own (${sub}) among them. Then how the costs grow with the file: with ten tokens or
 * rules, with as many as a large installation has, and with ten times that. Timed by the thread's
 * own time, as there is nobody else in it. */
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/acl/acl.h"
#include "tools/bench/bench.h"

enum { CALLS = 1024, KINDS = 6, METHODS = 8, CALL_NS_MAX = 15, LAPS = 2000 };

static const char RULES[] = "allow user user ${sub} *\n"
                            "allow user venue open-* @read\n"
                            "allow user venue lobby *\n"
                            "deny  user venue vip-* *\n"
                            "bind  user *\n"
                            "bind  write bob\n"
                            "bind  read carol\n";
static const char *const KIND_NAMES[KINDS] = {"user", "venue", "counter",
                                              "room", "order", "notification"};
static const char *const METHOD_NAMES[METHODS] = {"book",    "cancel", "rename",       "seats",
                                                  "reserve", "list",   "availability", "pay"};

struct acl_bench {
    struct acl *acl;
    struct acl_call calls[CALLS];
};

static double thread_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

/* Names as a request brings them: whatever is asked for comes in no order. */
static void make_calls(struct acl_bench *a, size_t kinds_from, size_t kinds_n, const char *id)
{
    uint32_t random = 1;
    for (size_t i = 0; i < CALLS; i++) {
        random = random * 1664525 + 1013904223;
        a->calls[i] = (struct acl_call){
            .kind = troupe_bytes_of(KIND_NAMES[kinds_from + (random >> 8) % kinds_n]),
            .id = troupe_bytes_of(id),
            .method = troupe_bytes_of(METHOD_NAMES[(random >> 16) % METHODS])};
    }
}

/* All calls are allowed. */
static int measure(struct bench *b, struct acl_bench *a, const char *caller, struct figure *f)
{
    const struct acl_standing has = {.roles = acl_roles(a->acl, caller)};
    uint64_t allowed = 0;
    double from_ns = thread_ns();
    for (size_t lap = 0; lap < LAPS; lap++)
        for (size_t i = 0; i < CALLS; i++)
            allowed += acl_decide(a->acl, caller, &has, &a->calls[i]) == ACL_ALLOWED;
    series_add(&f->measured, (thread_ns() - from_ns) / ((double)LAPS * CALLS));
    return allowed == (uint64_t)LAPS * CALLS ? 0 : bench_fail(b, "the ACL refuses what it allows");
}

static int open_rules(struct bench *b, struct acl **acl, struct troupe_bytes file)
{
    char errmsg[ACL_ERRMSG_BYTES];
    size_t next = 0;
    struct acl_method methods[KINDS * METHODS];
    for (size_t i = 0; i < KINDS * METHODS; i++)
        methods[i] = (struct acl_method){KIND_NAMES[i / METHODS], METHOD_NAMES[i % METHODS], false};
    if (acl_open(acl, file, errmsg) != 0)
        return bench_fail(b, "%s", errmsg);
    if (acl_compile(*acl, methods, KINDS * METHODS) != 0)
        return bench_fail(b, "out of memory");
    return acl_lint(*acl, methods, KINDS * METHODS, &next, errmsg) ? bench_fail(b, "%s", errmsg)
                                                                   : 0;
}

static int bench_decisions(struct bench *b)
{
    struct acl_bench *a = calloc(1, sizeof *a);
    if (a == NULL)
        return bench_fail(b, "out of memory");
    struct figure *by_role = report_add(&b->report, "ns", "acl: a call, allowed to a role");
    struct figure *by_id = report_add(&b->report, "ns", "acl: a call, allowed for some ids");
    figure_target(by_role, TARGET_AT_MOST, CALL_NS_MAX);
    figure_target(by_id, TARGET_AT_MOST, CALL_NS_MAX);
    int rc = open_rules(b, &a->acl, troupe_bytes_of(RULES));
    for (uint32_t i = 0; i < b->options->rounds && rc == 0; i++) {
        make_calls(a, 2, KINDS - 2, "4711"); /* of no id anything is said */
        rc = measure(b, a, "bob", by_role);
        make_calls(a, 0, 1, "alice");
        if (rc == 0)
            rc = measure(b, a, "alice", by_id);
    }
    acl_close(a->acl);
    free(a);
    return rc;
}

/* ---- long files ---- */

enum { SIZES = 3, NAME_BYTES = 32, LINES_BYTES = 128, SPAN_NS = 20 * 1000 * 1000 };

/* A sort of lines, of which a file can have many. */
struct growth {
    const char *call, *items;
    uint32_t sizes[SIZES];
    const char *first_line;
    /* Writes the lines of the file for an item, and returns their length. */
    int (*write)(char *lines, const char *name);
    /* Makes a call by the item's name, and returns whether it is allowed. */
    bool (*ask)(const struct acl *acl, const char *name);
};

static int write_token(char *lines, const char *name)
{
    uint8_t hash[ACL_TOKEN_HASH_BYTES];
    char hex[2 * sizeof hash + 1] = "";
    SHA256((const uint8_t *)name, strlen(name), hash);
    for (size_t i = 0; i < 2 * sizeof hash; i++)
        hex[i] = "0123456789abcdef"[hash[i / 2] >> (i % 2 == 0 ? 4 : 0) & 15];
    return snprintf(lines, LINES_BYTES, "bind write %s\ntoken %s %s\n", name, hex, name);
}

static int write_id(char *lines, const char *name)
{
    return snprintf(lines, LINES_BYTES, "allow guest venue %s book\n", name);
}

static int write_prefix(char *lines, const char *name)
{
    return snprintf(lines, LINES_BYTES, "allow guest venue %s* book\n", name);
}

static bool may_book(const struct acl *acl, const char *caller, const char *id)
{
    struct acl_call call = {troupe_bytes_of("venue"), troupe_bytes_of(id), troupe_bytes_of("book")};
    return acl_decide(acl, caller, &(struct acl_standing){.roles = acl_roles(acl, caller)},
                      &call) == ACL_ALLOWED;
}

/* Does what a node does with a request whose token is not the connection's last one. */
static bool ask_by_token(const struct acl *acl, const char *token)
{
    uint8_t hash[ACL_TOKEN_HASH_BYTES];
    SHA256((const uint8_t *)token, strlen(token), hash);
    const char *caller = acl_token_owner(acl, hash);
    return caller != NULL && may_book(acl, caller, "4711");
}

static bool ask_for_id(const struct acl *acl, const char *id)
{
    return may_book(acl, "alice", id);
}

static const struct growth GROWTHS[] = {
    {"callers by turns", "tokens", {10, 50000, 500000}, "", write_token, ask_by_token},
    {"a call", "rules with ids", {10, 4000, 40000}, "bind guest *\n", write_id, ask_for_id},
    {"a call",
     "rules with prefixes",
     {10, 4000, 40000},
     "bind guest *\n",
     write_prefix,
     ask_for_id},
};

static void name_item(char name[NAME_BYTES], uint32_t item)
{
    snprintf(name, NAME_BYTES, "shop-%u-a", (unsigned)item);
}

/* Returns the file, which the caller frees; .data NULL: there is no memory. */
static struct troupe_bytes write_file(const struct growth *g, uint32_t size)
{
    char name[NAME_BYTES], *text = malloc(((size_t)size + 1) * LINES_BYTES);
    size_t len = text == NULL ? 0 : (size_t)snprintf(text, LINES_BYTES, "%s", g->first_line);
    for (uint32_t i = 0; i < size && text != NULL; i++) {
        name_item(name, i);
        len += (size_t)g->write(text + len, name);
    }
    return troupe_bytes(text, len);
}

/* Returns the time of a call, for items all over the file; 0: one was refused. */
static double time_calls(const struct growth *g, const struct acl *acl, uint32_t size)
{
    char names[CALLS][NAME_BYTES];
    double spent_ns = 0, calls = 0;
    uint32_t random = 1;
    while (spent_ns < SPAN_NS) {
        for (size_t i = 0; i < CALLS; i++) {
            random = random * 1664525 + 1013904223;
            name_item(names[i], (random >> 8) % size);
        }
        double from_ns = thread_ns();
        for (size_t i = 0; i < CALLS; i++)
            if (!g->ask(acl, names[i]))
                return 0;
        spent_ns += thread_ns() - from_ns;
        calls += CALLS;
    }
    return spent_ns / calls;
}

static int measure_size(struct bench *b, const struct growth *g, uint32_t size,
                        struct troupe_bytes file, struct series *reading, struct series *call)
{
    struct acl *acl = NULL;
    double from_ns = thread_ns();
    int rc = open_rules(b, &acl, file);
    series_add(reading, (thread_ns() - from_ns) / 1e6);
    double call_ns = rc == 0 ? time_calls(g, acl, size) : 0;
    series_add(call, call_ns);
    acl_close(acl);
    return rc == 0 && call_ns == 0 ? bench_fail(b, "the ACL refuses what it allows") : rc;
}

/* Reports each size with the one before it as its limit. */
static void report_sizes(struct bench *b, const struct growth *g, const char *what,
                         const char *unit, const struct series series[SIZES], size_t first)
{
    for (size_t i = first; i < SIZES; i++) {
        struct figure *f =
            report_add(&b->report, unit, "acl: %s, %u %s", what, (unsigned)g->sizes[i], g->items);
        f->measured = series[i];
        f->limit = series[i - 1];
        figure_limit(f, "with %u", (unsigned)g->sizes[i - 1]);
    }
}

static int bench_growth(struct bench *b, const struct growth *g)
{
    struct troupe_bytes files[SIZES];
    struct series readings[SIZES] = {0}, calls[SIZES] = {0};
    int rc = 0;
    for (size_t i = 0; i < SIZES; i++) {
        files[i] = write_file(g, g->sizes[i]);
        if (files[i].data == NULL)
            rc = bench_fail(b, "out of memory");
    }
    for (uint32_t round = 0; round < b->options->rounds; round++)
        for (size_t i = 0; i < SIZES && rc == 0; i++)
            rc = measure_size(b, g, g->sizes[i], files[i], &readings[i], &calls[i]);
    for (size_t i = 0; i < SIZES; i++)
        free((void *)(uintptr_t)files[i].data);
    report_sizes(b, g, g->call, "ns", calls, 1);
    report_sizes(b, g, "reading the file", "ms", readings, SIZES - 1);
    return rc;
}

int bench_acl(struct bench *b)
{
    int rc = bench_decisions(b);
    for (size_t i = 0; i < sizeof GROWTHS / sizeof GROWTHS[0] && rc == 0; i++)
        rc = bench_growth(b, &GROWTHS[i]);
    return rc;
}
