/* See plugin.h. */
#include "tools/sim/workloads/plugin.h"

#include <dlfcn.h>
#include <inttypes.h>
#include <sys/mman.h>

#include "common/base/invariant.h"
#include "node/shell/core/kinds.h"

_Static_assert((int)PLUGIN_CHECKS_MAX >= (int)KINDS_LOADED_MAX, "one of each plugin");

/* It is large, and must not move. */
static struct kinds loaded;

static void find_checks(struct plugin *p)
{
    union { /* the only portable way from an object to a function pointer */
        void *object;
        plugin_check_fn function;
    } check;
    for (size_t i = 0; i < loaded.n; i++) {
        if (i > 0 && loaded.objects[i] == loaded.objects[i - 1])
            continue;
        check.object = dlsym(loaded.objects[i], "troupe_check");
        if (check.object != NULL)
            p->checks[p->checks_n++] = check.function;
    }
}

/* Memory that a child has in common with its parent. */
static struct plugin_shared *share(void)
{
    struct plugin_shared *shared =
        mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    INVARIANT(shared != MAP_FAILED);
    for (size_t i = 0; i < loaded.n; i++) {
        black_box_add_kind(&shared->box, loaded.all[i]->name, loaded.versions[i]);
        for (size_t k = 0; k < loaded.all[i]->methods_n; k++)
            black_box_add_method(&shared->box, loaded.all[i]->methods[k].name);
    }
    return shared;
}

int plugin_open(struct plugin *p, const char *kinds, const char *calls,
                char errmsg[CALL_ERRMSG_BYTES])
{
    *p = (struct plugin){0};
    int rc = kinds_load(&loaded, kinds, errmsg);
    if (rc != 0)
        return rc;
    p->shared = share();
    p->kinds = loaded.all;
    p->kinds_n = loaded.n;
    find_checks(p);
    return call_file_open(&p->calls, calls, p->kinds, p->kinds_n, errmsg);
}

void plugin_close(struct plugin *p)
{
    call_file_close(&p->calls);
    if (p->shared != NULL)
        munmap(p->shared, sizeof *p->shared);
}

void plugin_print(const struct plugin *p, FILE *out)
{
    fprintf(out, "%5s %10s %10s %10s %10s %10s  %s\n", "line", "calls", "OK", "durable", "refused",
            "unknown", "method, and the last refusal");
    for (size_t i = 0; i < p->calls.n; i++) {
        const struct call_template *t = &p->calls.all[i];
        const struct plugin_tally *n = &p->tallies[i];
        fprintf(out,
                "%5u %10" PRIu64 " %10" PRIu64 " %10" PRIu64 " %10" PRIu64 " %10" PRIu64
                "  %s %s%s%s\n",
                t->line, n->calls_n, n->done_n, n->durable_n, n->refused_n, n->unknown_n,
                t->kind->name, t->method->name, n->refused_n > 0 ? ": " : "", n->refusal);
    }
}
