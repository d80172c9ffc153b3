/* See program.h. The order of an entity's callbacks: start, then calls, casts and infos, with saves
 * between them, then stop. */
#include "sdk/testkit/program.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "node/entities/run/dangling.h"
#include "proto/unpack.h"
#include "sdk/testkit/world_impl.h"

/* ---- allocations ---- */

/* Of the sanitizers' run-time library, if the test program is built with one
 * (sanitizer/allocator_interface.h). */
extern int __sanitizer_install_malloc_and_free_hooks(void (*allocated)(const volatile void *memory,
                                                                       size_t size),
                                                     void (*freed)(const volatile void *memory))
    __attribute__((weak));

static uint64_t allocations;

static void count_allocated(const volatile void *memory, size_t size)
{
    allocations++;
}

static void ignore_freed(const volatile void *memory)
{
}

static void install_hooks(void)
{
    static bool installed;
    if (!installed && __sanitizer_install_malloc_and_free_hooks != NULL)
        __sanitizer_install_malloc_and_free_hooks(count_allocated, ignore_freed);
    installed = true;
}

/* ---- around each callback ---- */

struct pass {
    const struct witness *by;
    const struct troupe_kind *real;
    struct arena outer;                /* the node's scratch memory */
    struct arena before_in;            /* the state before … */
    struct troupe_bytes before, *seen; /* … if it was looked at: seen = &before */
    uint8_t *own;                      /* the payload */
    struct dangling_scope scope;
    struct unchecked unchecked;
    uint64_t begun_ns, allocations;
};

static uint64_t clock_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* What the callback gets by troupe_parse and troupe_scratch is in blocks that are freed when all
 * callbacks of the step are over: its reply may still be there. */
static void lend_scratch(struct pass *p, struct entities *es)
{
    p->outer = es->scratch;
    arena_init(&es->scratch, 0, p->outer.max_bytes);
}

static void take_scratch(struct pass *p, struct entities *es)
{
    struct world_private *w = p->by->w->p;
    if (w->spent_n == w->spent_cap) {
        w->spent_cap = w->spent_cap == 0 ? 64 : w->spent_cap * 2;
        w->spent = reallocarray(w->spent, w->spent_cap, sizeof *w->spent);
        if (w->spent == NULL)
            world__misuse("out of memory");
    }
    w->spent[w->spent_n++] = es->scratch;
    es->scratch = p->outer;
}

static struct troupe_bytes own_block(struct pass *p, struct troupe_bytes payload)
{
    p->own = world__allocate(payload.len);
    if (payload.len > 0)
        memcpy(p->own, payload.data, payload.len);
    p->scope.payload = troupe_bytes(p->own, payload.len);
    return p->scope.payload;
}

static void begin(struct pass *p, struct troupe_ctx *ctx)
{
    const struct witness *by = ctx->es->watch->data;
    *p = (struct pass){.by = by, .real = by->program->real[ctx->e->kind]};
    lend_scratch(p, ctx->es);
}

static void start_clock(struct pass *p, const char *what)
{
    unchecked__begin(p->by->w, &p->unchecked, what);
    p->allocations = allocations;
    p->begun_ns = clock_ns();
}

static struct world_run stop_clock(const struct pass *p, int outcome)
{
    return (struct world_run){.what = p->unchecked.what,
                              .outcome = outcome,
                              .ns = clock_ns() - p->begun_ns,
                              .allocations = allocations - p->allocations};
}

static void end(struct pass *p, struct troupe_ctx *ctx, const struct world_run *run)
{
    struct world *w = p->by->w;
    free(p->own);
    take_scratch(p, ctx->es);
    if (!p->by->is_mirror)
        record__run(w, record__of(w, entity__name(ctx->es, ctx->e)), run);
}

/* ---- handlers ---- */

static void look_before(struct pass *p, struct troupe_ctx *ctx)
{
    arena_init(&p->before_in, 0, 0);
    if (check__is_due(p->by->w, record__of(p->by->w, entity__name(ctx->es, ctx->e))) &&
        check__take(ctx, &p->before_in, &p->before))
        p->seen = &p->before;
}

/* Searches the state for pointers into the blocks that the kit passed to the callback, which the
 * node does not know. Prints the reason for a crash, because a test that only asserts a status
 * would not show it. */
static int search_state(const struct pass *p, struct troupe_ctx *ctx, int outcome)
{
    if (ctx->kind->layout == NULL || !dangling__search(ctx, p->scope))
        return outcome;
    fprintf(stderr, "troupe/test.h: %s crashed: %s\n", entity__name(ctx->es, ctx->e), ctx->crash);
    return TROUPE_CRASH;
}

static enum troupe_outcome end_handler(struct pass *p, struct troupe_ctx *ctx, unsigned flags,
                                       enum troupe_outcome outcome)
{
    struct world_run run = stop_clock(p, outcome);
    run.outcome = outcome = search_state(p, ctx, outcome);
    unchecked__end(p->by->w, ctx, outcome, outcome >= 0);
    if (ctx->m != NULL && ctx->m->type == MESSAGE_REQUEST) {
        const struct rpc_request *rpc = ctx->m->request->rpc;
        if (rpc->client == WORLD_CLIENT)
            calls__ran(p->by->w, rpc->calls[ctx->m->index].sequence, outcome);
    }
    check__changes(ctx, p->by->w, run.what, outcome, flags, p->seen);
    arena_close(&p->before_in);
    end(p, ctx, &run);
    return outcome;
}

static enum troupe_outcome run_bytes(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload, bool cast)
{
    struct pass p;
    begin(&p, ctx);
    look_before(&p, ctx);
    struct troupe_bytes own = own_block(&p, payload);
    const struct troupe_method *m = &p.real->methods[method];
    start_clock(&p, m->name);
    enum troupe_outcome outcome = (cast ? p.real->cast : p.real->call)(ctx, state, method, own);
    return end_handler(&p, ctx, m->flags, outcome);
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    return run_bytes(ctx, state, method, payload, false);
}

static enum troupe_outcome cast(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    return run_bytes(ctx, state, method, payload, true);
}

/* Unpacks the request into the callback's scratch memory, each string and list a block of its own.
 */
static const void *own_request(struct troupe_ctx *ctx, const struct troupe_method *m)
{
    struct arena *scratch = &ctx->es->scratch;
    size_t chunk_bytes = scratch->chunk_bytes;
    ProtobufCMessage *own;
    scratch->chunk_bytes = 1;
    if (unpack_message(scratch, m->request, message_payload(ctx->m), &own) != 0)
        world__misuse("out of memory");
    scratch->chunk_bytes = chunk_bytes;
    return own;
}

static enum troupe_outcome handle(struct troupe_ctx *ctx, void *state, const void *request)
{
    struct pass p;
    begin(&p, ctx);
    look_before(&p, ctx);
    const struct troupe_method *m = &p.real->methods[ctx->m->method];
    const void *own = own_request(ctx, m);
    start_clock(&p, m->name);
    enum troupe_outcome outcome = m->handle(ctx, state, own);
    return end_handler(&p, ctx, m->flags, outcome);
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *from)
{
    static const char *const names[] = {
        [TROUPE_INFO_TIMER] = "(timer)",       [TROUPE_INFO_REPLY] = "(reply)",
        [TROUPE_INFO_REMINDER] = "(reminder)", [TROUPE_INFO_SENT] = "(not sent)",
        [TROUPE_INFO_EVENT] = "(event)",       [TROUPE_INFO_TAKEN] = "(taken)",
        [TROUPE_INFO_REREAD] = "(reread)",     [TROUPE_INFO_TASK] = "(task)",
        [TROUPE_INFO_WATCHERS] = "(watchers)", [TROUPE_INFO_ENTRIES] = "(entries)"};
    struct pass p;
    struct troupe_info own = *from;
    begin(&p, ctx);
    look_before(&p, ctx);
    own.payload = own_block(&p, from->payload);
    p.scope.info = &own;
    start_clock(&p, names[from->type]);
    enum troupe_outcome outcome = p.real->info(ctx, state, &own);
    bool is_news = from->type == TROUPE_INFO_TAKEN || from->type == TROUPE_INFO_REREAD;
    if (is_news && outcome == TROUPE_UNCHANGED && ctx->status == TROUPE_OK)
        outcome = TROUPE_DIRTY; /* the state is kept whatever it says */
    else if (is_news && ctx->status != TROUPE_OK)
        p.seen = NULL; /* dropped here */
    return end_handler(&p, ctx, p.real->info_checks_first ? TROUPE_METHOD_CHECKS_FIRST : 0,
                       outcome);
}

/* ---- states ---- */

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    struct pass p;
    begin(&p, ctx);
    struct troupe_bytes own = own_block(&p, saved);
    start_clock(&p, "(start)");
    void *message = *state;
    int rc = p.real->start(ctx, own, is_new, state);
    struct world_run run = stop_clock(&p, rc);
    if (p.real->state_is_message)
        *state = message; /* as the node does */
    run.outcome = rc = search_state(&p, ctx, rc);
    unchecked__end(p.by->w, ctx, rc == 0 ? 0 : TROUPE_CRASH, rc == 0);
    if (rc != 0)
        snprintf(p.by->w->p->refusal, sizeof p.by->w->p->refusal, "%s", ctx->crash);
    end(&p, ctx, &run);
    return rc;
}

static int upgrade(struct troupe_ctx *ctx, struct troupe_bytes saved, uint32_t from,
                   struct troupe_buffer *out)
{
    const struct witness *by = ctx->es->watch->data;
    struct pass p = {0};
    struct troupe_bytes own = own_block(&p, saved);
    int rc = by->program->real[ctx->e->kind]->upgrade(ctx, own, from, out);
    free(p.own);
    return rc;
}

/* ---- kinds ---- */

static const struct troupe_kind *wrap(const struct troupe_kind *real)
{
    struct troupe_kind *kind = world__allocate(sizeof *kind);
    struct troupe_method *methods = world__allocate(real->methods_n * sizeof *methods);
    *kind = *real;
    for (size_t i = 0; i < real->methods_n; i++) {
        methods[i] = real->methods[i];
        methods[i].handle = real->methods[i].handle == NULL ? NULL : handle;
    }
    kind->methods = methods;
    kind->start = real->start == NULL ? NULL : start;
    kind->call = real->call == NULL ? NULL : call;
    kind->cast = real->cast == NULL ? NULL : cast;
    kind->info = real->info == NULL ? NULL : info;
    kind->upgrade = real->upgrade == NULL ? NULL : upgrade;
    return kind;
}

struct program *program_new(const struct troupe_plugin *plugin)
{
    if (plugin->abi != TROUPE_ENTITY_ABI)
        world__misuse("plugin \"%s\" was compiled against interface %u of troupe/entity.h, "
                      "expected %d: recompile it",
                      plugin->name, plugin->abi, TROUPE_ENTITY_ABI);
    if (plugin->kinds_n == 0)
        world__misuse("plugin \"%s\" has no kinds: a world needs at least one", plugin->name);
    install_hooks();
    struct program *p = world__allocate(sizeof *p);
    p->n = plugin->kinds_n;
    p->real = world__allocate(p->n * sizeof *p->real);
    p->kinds = world__allocate(p->n * sizeof *p->kinds);
    for (size_t i = 0; i < p->n; i++) {
        p->real[i] = plugin->kinds[i];
        p->kinds[i] = wrap(plugin->kinds[i]);
    }
    return p;
}

struct program *program_of_worker(const struct worker_hello *hello)
{
    struct program *p = world__allocate(sizeof *p);
    p->hello = hello;
    p->n = hello->kinds_n;
    p->real = world__allocate(p->n * sizeof *p->real);
    p->kinds = world__allocate(p->n * sizeof *p->kinds);
    for (size_t i = 0; i < p->n; i++)
        p->real[i] = p->kinds[i] = &hello->kinds[i].kind;
    return p;
}

/* What this program has allocated, though it is const to others. */
static void free_own(const void *memory)
{
    free((void *)(uintptr_t)memory);
}

void program_free(struct program *p)
{
    if (p->mirror != NULL)
        check__close_mirror(p->mirror);
    for (size_t i = 0; i < p->n && p->hello == NULL; i++) {
        free_own(p->kinds[i]->methods);
        free_own(p->kinds[i]);
    }
    free(p->real);
    free(p->kinds);
    free(p);
}
