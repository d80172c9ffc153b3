/* troupe-sim: scenarios of whole clusters in virtual time, one per seed, for as long as one likes;
 * with the simulator's own kinds, or with those of a plug-in (plugin.h). */
#include <getopt.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/os/descriptors.h"
#include "tools/sim/combined/combined.h"
#include "tools/sim/faults/guardian.h"
#include "tools/sim/scale/scale.h"
#include "tools/sim/workloads/failure_report.h"
#include "tools/sim/world.h"

enum {
    EXIT_FAILED = 1,
    EXIT_USAGE = 2,
    MINUTES_MAX = 100000,
    OPTION_GROUP = 256,
    ALWAYS_N = 17,
    PLUGIN_MINUTES_MAX = 60
}; /* all calls of a scenario are kept in memory */

struct request {
    uint64_t from, to;
    uint32_t nodes_max; /* options.nodes is the least */
    struct world_options options;
    bool quiet;
    uint32_t scale_steps;      /* bits of enum scale_step; 0: ordinary runs */
    const char *kinds, *calls; /* of an author, or NULL */
    bool unguarded;            /* the author's kinds run in this process */
    char **argv;
    bool wants_failovers; /* said so, not by default */
};

static void help(FILE *out)
{
    fputs("usage: troupe-sim [OPTION]...\n"
          "Simulates clusters in virtual time, injects faults and checks Troupe's guarantees.\n"
          "Each seed gives one reproducible run. Exit code 1: a guarantee was violated.\n\n"
          "Your own kinds:\n"
          "  --kinds FILES    plugins to run, as for troupe-node --kinds\n"
          "  --calls FILE     the calls that clients send; each line is\n"
          "                     WEIGHT KIND/ID METHOD [REQUEST] [durable]\n"
          "                   such as  10 counter/{1..50} incr {\"by\": {1..9}} durable\n"
          "  --guardian       on (default) or off: run in a child process to report crashes;\n"
          "                   use off in a debugger\n"
          "A plugin can export its own check, troupe_check: see troupe/check.h. A failed run\n"
          "is printed with the command that reproduces it. Without --kinds, the simulator runs\n"
          "built-in kinds that test Troupe itself.\n\n"
          "Large clusters:\n"
          "  --scale          instead of random faults, run these steps and print their cost:\n"
          "                   slow-start, start, idle, kill, crash, power-off, cut-link,\n"
          "                   cut-minority, lose-third, restart, failover. Needs 3 nodes or more\n"
          "  --steps LIST     like --scale, with only these steps, separated by commas\n\n"
          "All options:\n"
          "  --seeds A..B     range of seeds, or a single seed (default 1..20)\n"
          "  --nodes N        1 to 128 (default 5); with A..B, each seed picks a number\n"
          "  --minutes M      duration of fault injection per run (default 1)\n"
          "  --seconds S      the same, in seconds\n"
          "  --faults         on (default) or off: only workloads and releases\n"
          "  --store-faults   on (default) or off: outages, slowness, lost replies, late effects\n"
          "  --store-failovers  on (default) or off: in some runs, fail over to a synchronous\n"
          "                   standby, or to one that is missing the latest commits\n",
          out);
    for (int g = 0; g < GROUPS; g++) {
        bool asked = (GROUP_BIT(g) & GROUPS_ON_REQUEST) != 0;
        fprintf(out, "  --%-15s %s: %s, in %s\n", group_infos[g].name,
                asked ? "off (default) or on" : "on (default) or off", group_infos[g].what,
                asked || (GROUP_BIT(g) & GROUPS_IN_ALL) != 0 ? "all"
                : (GROUP_BIT(g) & GROUPS_IN_HALF) != 0       ? "half"
                                                             : "most");
    }
    fputs("                   --slow-loads and the options after it also accept `always`: in all "
          "runs\n"
          "  --mutant NAME    disable a safety check, see below\n"
          "  --trace          print the end of the trace for successful runs too\n"
          "  --trace-all      print every event to stderr\n"
          "  --quiet          report failures only\n"
          "  --help           show this help\n\n"
          "The last line has a hash of all events: the same seeds give the same hash.\n\n"
          "mutants:",
          out);
    for (int m = 1; m < MUTANTS; m++)
        fprintf(out, " %s", mutant_names[m]);
    fputc('\n', out);
}

static bool bad(const char *option, const char *value, const char *wanted)
{
    fprintf(stderr, "troupe-sim: %s: '%s' is not %s; see --help\n", option, value, wanted);
    return false;
}

static bool read_number(const char *text, uint64_t min, uint64_t max, uint64_t *out,
                        const char **rest)
{
    char *end;
    if (text[0] < '0' || text[0] > '9')
        return false;
    *out = strtoull(text, &end, 10);
    *rest = end;
    return *out >= min && *out <= max;
}

static bool read_seeds(const char *text, struct request *r)
{
    const char *rest;
    if (!read_number(text, 0, UINT32_MAX, &r->from, &rest))
        return false;
    r->to = r->from;
    if (strncmp(rest, "..", 2) == 0 && !read_number(rest + 2, r->from, UINT64_MAX, &r->to, &rest))
        return false;
    return *rest == '\0';
}

static bool read_nodes(const char *text, struct request *r)
{
    const char *rest;
    uint64_t least, most;
    if (!read_number(text, 1, NODES_MAX - 1, &least, &rest))
        return false;
    most = least;
    if (strncmp(rest, "..", 2) == 0 && !read_number(rest + 2, least, NODES_MAX - 1, &most, &rest))
        return false;
    r->options.nodes = (uint32_t)least;
    r->nodes_max = (uint32_t)most;
    return *rest == '\0';
}

static struct world_options options_of(const struct request *r, uint64_t seed)
{
    struct world_options options = r->options;
    options.seed = seed;
    options.nodes += (uint32_t)(seed % (r->nodes_max - options.nodes + 1));
    return options;
}

static bool read_mutant(const char *text, enum mutant *mutant)
{
    for (int m = 0; m < MUTANTS; m++) {
        if (strcmp(text, mutant_names[m]) == 0) {
            *mutant = (enum mutant)m;
            return true;
        }
    }
    return false;
}

static bool read_group(unsigned group, struct request *r)
{
    uint64_t bit = GROUP_BIT(group);
    bool off = strcmp(optarg, "off") == 0;
    r->options.groups_off = off ? r->options.groups_off | bit : r->options.groups_off & ~bit;
    bool always = strcmp(optarg, "always") == 0;
    r->options.groups_on |= always ? bit : bit & GROUPS_ON_REQUEST; /* groups_off counts for more */
    return off || always || strcmp(optarg, "on") == 0 ||
           bad(group_infos[group].name, optarg, "on, off or always");
}

static bool read_option(int option, struct request *r)
{
    if (option >= OPTION_GROUP)
        return read_group((unsigned)(option - OPTION_GROUP), r);
    const char *rest = "";
    uint64_t number = 0;
    switch (option) {
    case 's':
        return read_seeds(optarg, r) || bad("--seeds", optarg, "a seed or a range A..B");
    case 'n':
        return read_nodes(optarg, r) ||
               bad("--nodes", optarg, "a number from 1 to 128 or a range A..B");
    case 'm':
    case 'e':
        if (!read_number(optarg, 1, MINUTES_MAX, &number, &rest) || *rest != '\0')
            return bad(option == 'm' ? "--minutes" : "--seconds", optarg,
                       "a number from 1 to 100000");
        r->options.seconds = (uint32_t)number * (option == 'm' ? 60 : 1);
        return true;
    case 'F':
        r->options.no_faults = strcmp(optarg, "off") == 0;
        return r->options.no_faults || strcmp(optarg, "on") == 0 ||
               bad("--faults", optarg, "on or off");
    case 'f':
        r->options.store_faults = strcmp(optarg, "on") == 0;
        return r->options.store_faults || strcmp(optarg, "off") == 0 ||
               bad("--store-faults", optarg, "on or off");
    case 'o':
        r->options.store_failovers = r->wants_failovers = strcmp(optarg, "on") == 0;
        return r->options.store_failovers || strcmp(optarg, "off") == 0 ||
               bad("--store-failovers", optarg, "on or off");
    case 'x':
        return read_mutant(optarg, &r->options.mutant) || bad("--mutant", optarg, "a known mutant");
    case 'k':
        r->kinds = optarg;
        return true;
    case 'c':
        r->calls = optarg;
        return true;
    case 'g':
        r->unguarded = strcmp(optarg, "off") == 0;
        return r->unguarded || strcmp(optarg, "on") == 0 || bad("--guardian", optarg, "on or off");
    case 'S':
        r->scale_steps = r->scale_steps != 0 ? r->scale_steps : SCALE_ALL_STEPS;
        return true;
    case 'T':
        return scale_parse_steps(optarg, &r->scale_steps) ||
               bad("--steps", optarg, "a list of known steps");
    case 't':
        r->options.trace = true;
        return true;
    case 'a':
        r->options.trace_all = true;
        return true;
    case 'q':
        r->quiet = true;
        return true;
    default:
        return false;
    }
}

static void add_trails(struct world_stats *sum, const struct world_stats *s)
{
    sum->crashes += s->crashes;
    sum->recoveries += s->recoveries;
    sum->recovered += s->recovered;
    sum->torn += s->torn;
    sum->rescued += s->rescued;
    sum->awaited += s->awaited;
    sum->purged += s->purged;
    for (int why = 0; why < LOSSES; why++)
        sum->lost[why] += s->lost[why];
}

static void print_trails(const struct world_stats *s)
{
    printf("trails: %" PRIu64 " deaths, %" PRIu64 " inside a record; %" PRIu64
           " recoveries of %" PRIu64 " records; %" PRIu64 " rows rescued, %" PRIu64
           " claims waited, %" PRIu64 " purges; entities behind:",
           s->crashes, s->torn, s->recoveries, s->recovered, s->rescued, s->awaited, s->purged);
    for (int why = LOSS_NONE + 1; why < LOSSES; why++)
        printf(" %" PRIu64 " %s%s", s->lost[why], loss_names[why], why + 1 < LOSSES ? "," : "\n");
}

static void add_verdicts(struct world_stats *sum, const struct world_stats *s)
{
    sum->keys += s->keys;
    sum->undecided += s->undecided;
    sum->failovers += s->failovers;
    sum->synchronous_failovers += s->synchronous_failovers;
    for (int i = 0; i < EXCUSES; i++)
        sum->excused[i] += s->excused[i];
}

static void print_verdicts(const struct world_stats *s)
{
    printf("judge: %" PRIu64 " of %" PRIu64 " histories undecided; %" PRIu64 " lossy and %" PRIu64
           " synchronous failovers; excuses:",
           s->undecided, s->keys, s->failovers, s->synchronous_failovers);
    for (int i = 0; i < EXCUSES; i++)
        printf(" %" PRIu64 " %s%s", s->excused[i], excuse_infos[i].name,
               i + 1 < EXCUSES ? "," : "\n");
}

static void print_scenario(const struct world *w, uint64_t seed)
{
    const struct world_stats *s = &w->stats;
    printf("seed %-5" PRIu64 " %s trace %016" PRIx64 ": %" PRIu64 " ops, %" PRIu64 " acks (%" PRIu64
           " durable), %" PRIu64 " booked, %" PRIu64 " paid, %" PRIu64 " batches, %" PRIu64
           " calls to slates, %" PRIu64 " of them wiped and %" PRIu64 " spoilt, %" PRIu64
           " traps sprung and %" PRIu64 " calls to them refused, %" PRIu64
           " events watched, %" PRIu64 " gaps shown, %" PRIu64 " views read, %" PRIu64
           " unknown, %" PRIu64 " refused; %" PRIu64 " keys, %" PRIu64 " losses, %" PRIu64
           " undecided; %" PRIu64 " starts, %" PRIu64 " crashes, %" PRIu64 " pauses, %" PRIu64
           " evictions, %" PRIu64 " claims, %" PRIu64 " transfers; %" PRIu64 " failovers, %" PRIu64
           " stray commits, %" PRIu64 " rows went back, %" PRIu64 " losses reported, %" PRIu64
           " loads of older rows, %" PRIu64 " answers in overlaps; calm after %" PRIu64 " ms\n",
           seed, w->failed ? "FAILED" : "well", w->hash, s->ops, s->acks, s->durable, s->booked,
           s->payments, s->batches, s->scribbled, s->wiped, s->spoilt, s->sprung, s->withheld,
           s->watched, s->resyncs, s->views, s->unknown, s->refused, s->keys, s->losses,
           s->undecided, s->starts, s->crashes, s->pauses, s->evictions, s->claims, s->transfers,
           s->failovers, s->strays, s->behind, s->reported_losses, s->commits_lost, s->overlaps,
           s->calm_ms);
    if (group_is_on(w, GROUP_WORKERS))
        printf("           workers: %" PRIu64 " invocations, %" PRIu64 " batches, %" PRIu64
               " faults, %" PRIu64 " questions, %" PRIu64 " deferred replies, %" PRIu64
               " events, %" PRIu64 " after a gap\n",
               s->invocations, s->worker_batches, s->worker_faults, s->questions, s->tickets,
               s->heard, s->gaps);
    if (group_is_on(w, GROUP_RELEASES))
        printf("           releases: %" PRIu64 " completed, %" PRIu64 " rollbacks, %" PRIu64
               " refused, %" PRIu64 " jobs\n",
               s->releases, s->rollbacks, s->releases_refused, s->jobs);
    if (group_is_on(w, GROUP_TASKS))
        printf("           tasks: %" PRIu64 " started, %" PRIu64 " succeeded, %" PRIu64
               " attempts, %" PRIu64 " resumed, %" PRIu64 " calls, %" PRIu64
               " items watched; %" PRIu64 " schedule turns, %" PRIu64 " presence lists\n",
               s->tasks, s->task_results, s->task_attempts, s->task_resumes, s->task_calls,
               s->task_items, s->schedule_turns, s->presence_lists);
    if (group_is_on(w, GROUP_COLLECTIONS))
        printf("           collections: %" PRIu64 " writes, %" PRIu64 " reads, %" PRIu64
               " from the store, %" PRIu64 " from a cache; %" PRIu64 " reverts, %" PRIu64
               " rows rescued, %" PRIu64 " entries reaped\n",
               s->journal_writes, s->entry_reads, s->store_reads, s->cache_hits, s->reverts,
               s->rescued_sections, s->reaped);
    if (group_is_on(w, GROUP_TRANSACTIONS))
        printf("           transactions: %" PRIu64 " committed, %" PRIu64
               " of them by reminders and sends; %" PRIu64 " refused, %" PRIu64 " aborted, %" PRIu64
               " joint reads; %" PRIu64 " in doubt, %" PRIu64 " of them committed\n",
               s->transactions, s->sequels, s->transactions_refused, s->transactions_aborted,
               s->audits, s->resolved, s->found);
    combined_print(w);
    if (group_is_on(w, GROUP_KEEPERS))
        printf("           shelves: %" PRIu64 " writes by SQL, %" PRIu64 " by calls; %" PRIu64
               " taken, %" PRIu64 " given back; %" PRIu64 " lost takes repeated, %" PRIu64
               " conflicts\n",
               s->written, s->shelved, s->taken, s->given_back, s->retaken, s->conflicts);
}

/* Tells it once more, with its trace. */
static void print_failure(const struct request *r, uint64_t seed)
{
    static struct world w;
    struct world_options options = options_of(r, seed);
    options.trace = true;
    options.trace_all = false;
    scenario_tell(&w, &options);
    if (r->options.plugin == NULL)
        world_print_failure(&w, stdout);
    else
        telling_print(&w, seed, r->argv, stdout);
    world_close(&w);
    fflush(stdout);
}

static int run(void *data)
{
    const struct request *r = data;
    static struct world w;
    uint64_t failed = 0, hash = 0, virtual_ns = 0;
    struct world_stats sum = {0};
    struct timespec begun, ended;
    clock_gettime(CLOCK_MONOTONIC, &begun);
    for (uint64_t seed = r->from; seed <= r->to; seed++) {
        struct world_options options = options_of(r, seed);
        if (options.plugin != NULL)
            options.plugin->shared->seed = seed;
        bool well = scenario_tell(&w, &options);
        hash = (hash ^ w.hash) * UINT64_C(0x100000001B3);
        virtual_ns += w.now_ns - WORLD_BEGIN_NS;
        failed += !well;
        add_trails(&sum, &w.stats);
        add_verdicts(&sum, &w.stats);
        if (options.plugin != NULL && (!r->quiet || !well))
            telling_print_line(&w, seed, stdout);
        else if (!r->quiet || !well)
            print_scenario(&w, seed);
        if (options.trace && well)
            world_print_failure(&w, stdout);
        world_close(&w);
        if (!well && (options.plugin == NULL || failed == 1)) /* an author takes them one by one */
            print_failure(r, seed);
        fflush(stdout);
    }
    clock_gettime(CLOCK_MONOTONIC, &ended);
    if (r->options.plugin != NULL && !r->quiet)
        plugin_print(r->options.plugin, stdout);
    if (r->options.plugin == NULL) {
        print_trails(&sum);
        print_verdicts(&sum);
    }
    bool undecided = r->to > r->from && excuse_too_many_undecided(sum.undecided, sum.keys);
    if (undecided)
        puts("FAILED: more than 2 % of the histories are undecided");
    double real =
        (double)(ended.tv_sec - begun.tv_sec) + (double)(ended.tv_nsec - begun.tv_nsec) / 1e9;
    printf("%" PRIu64 " runs, %" PRIu64 " failed; %.0f s in %.1f s (%.0f x); trace %016" PRIx64
           "\n",
           r->to - r->from + 1, failed, (double)virtual_ns / 1e9, real,
           (double)virtual_ns / 1e9 / real, hash);
    return failed > 0 || undecided ? EXIT_FAILED : 0;
}

/* With an author's kinds. A failover that loses commits would break what every kind is promised. */
static int run_plugin(struct request *r)
{
    static struct plugin plugin;
    char errmsg[CALL_ERRMSG_BYTES];
    if (r->kinds == NULL || r->calls == NULL) {
        fprintf(stderr, "troupe-sim: --kinds and --calls must be used together; see --help\n");
        return EXIT_USAGE;
    }
    if (r->wants_failovers) {
        fprintf(stderr, "troupe-sim: --store-failovers cannot be combined with --kinds: the "
                        "guarantees do not hold if a standby loses commits\n");
        return EXIT_USAGE;
    }
    if (r->options.seconds > PLUGIN_MINUTES_MAX * 60) {
        fprintf(stderr, "troupe-sim: --minutes: at most %d with --kinds; use more --seeds\n",
                PLUGIN_MINUTES_MAX);
        return EXIT_USAGE;
    }
    int rc = plugin_open(&plugin, r->kinds, r->calls, errmsg);
    if (rc != 0)
        fprintf(stderr, "troupe-sim: %s\n", errmsg);
    r->options.plugin = &plugin;
    r->options.store_failovers = false;
    if (rc != 0)
        rc = EXIT_USAGE;
    else
        rc = r->unguarded ? run(r) : guardian_run(&plugin, run, r, r->argv);
    plugin_close(&plugin);
    return rc;
}

static int run_scale(const struct request *r)
{
    if (r->kinds != NULL || r->calls != NULL || r->options.nodes < SCALE_NODES_MIN ||
        r->options.nodes != r->nodes_max) {
        fprintf(stderr,
                "troupe-sim: --scale needs a single --nodes of at least %d, and cannot be "
                "combined with --kinds; see --help\n",
                SCALE_NODES_MIN);
        return EXIT_USAGE;
    }
    struct world_options options = options_of(r, r->from);
    return scale_run_seeds(&options, r->to, r->scale_steps, r->quiet, stdout) ? 0 : EXIT_FAILED;
}

static void list_options(struct option *options)
{
    static const struct option always[] = {{"seeds", required_argument, NULL, 's'},
                                           {"nodes", required_argument, NULL, 'n'},
                                           {"minutes", required_argument, NULL, 'm'},
                                           {"seconds", required_argument, NULL, 'e'},
                                           {"faults", required_argument, NULL, 'F'},
                                           {"store-faults", required_argument, NULL, 'f'},
                                           {"store-failovers", required_argument, NULL, 'o'},
                                           {"mutant", required_argument, NULL, 'x'},
                                           {"kinds", required_argument, NULL, 'k'},
                                           {"calls", required_argument, NULL, 'c'},
                                           {"guardian", required_argument, NULL, 'g'},
                                           {"scale", no_argument, NULL, 'S'},
                                           {"steps", required_argument, NULL, 'T'},
                                           {"trace", no_argument, NULL, 't'},
                                           {"trace-all", no_argument, NULL, 'a'},
                                           {"quiet", no_argument, NULL, 'q'},
                                           {"help", no_argument, NULL, 'h'}};
    for (size_t i = 0; i < ALWAYS_N; i++)
        options[i] = always[i];
    for (int g = 0; g < GROUPS; g++)
        options[ALWAYS_N + g] =
            (struct option){group_infos[g].name, required_argument, NULL, OPTION_GROUP + g};
    options[ALWAYS_N + GROUPS] = (struct option){0};
}

int main(int argc, char **argv)
{
    descriptors_fill();
    struct option options[ALWAYS_N + GROUPS + 1];
    list_options(options);
    struct request request = {
        .from = 1,
        .to = 20,
        .nodes_max = 5,
        .options = {.nodes = 5, .seconds = 60, .store_faults = true, .store_failovers = true}};
    for (int option; (option = getopt_long(argc, argv, "h", options, NULL)) != -1;) {
        if (option == 'h') {
            help(stdout);
            return 0;
        }
        if (!read_option(option, &request))
            return EXIT_USAGE;
    }
    if (optind < argc) {
        bad("argument", argv[optind], "an option");
        return EXIT_USAGE;
    }
    request.argv = argv;
    if (request.scale_steps != 0)
        return run_scale(&request);
    if (request.kinds != NULL || request.calls != NULL)
        return run_plugin(&request);
    return run(&request);
}
