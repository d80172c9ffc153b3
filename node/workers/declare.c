/* Admits workers, and decides which declaration of kinds is in effect for each program.
 *
 * The newest worker wins. Workers that have declared something else are superseded: they finish
 * their invocations and get no more. They are not told to leave, because an external worker would
 * be restarted with its old code and win again. If the new code loses all its workers, they take
 * over.
 *
 * Other threads read declarations without a lock, so a declaration that has been in effect is kept
 * until the node ends. A return to earlier code reuses its declaration. */
#include <stdio.h>

#include "common/base/utf8.h"
#include "node/workers/workers_impl.h"
#include "proto/worker_features.h"

#define FEATURES                                                                                   \
    "[" WORKER_CODE_FEATURES ",\"stale\",\"reload\",\"causes\",\"finishes\",\"room\",\"traces\""   \
    ",\"decline\"]"

enum { FALL_BACK_MS = 2000 }; /* longer than the restart of a crashed worker usually takes */

struct worker_declaration {
    struct worker_declaration *next;
    struct arena arena; /* holds this struct, too */
    struct worker_hello hello;
};

/* ---- replies ---- */

static void refuse(struct workers *ws, struct worker *w, const char *why)
{
    struct json_text t = {.arena = &ws->arena};
    json_text_put_literal(&t, "{\"refused\":");
    json_text_put_string(&t, troupe_bytes_of(why));
    json_text_put_literal(&t, "}");
    if (!t.is_full)
        workers__send(ws, w, WORKER_FRAME, troupe_bytes(t.data, t.len));
    arena_reset(&ws->arena);
    log_add(ws->fx, RUNTIME_ERROR, "a worker is refused", "why", why, NULL);
    w->ended = true;
    workers__send(ws, w, WORKER_CLOSE, troupe_bytes(NULL, 0));
}

static void welcome(struct workers *ws, struct worker *w)
{
    const struct runtime_config *c = &ws->self->config;
    struct json_text t = {.arena = &ws->arena};
    json_text_put_literal(&t, "{\"welcome\":{\"node\":");
    json_text_put_string(&t, troupe_bytes_of(c->name));
    json_text_put_literal(&t, ",\"cluster\":");
    json_text_put_string(&t, troupe_bytes_of(c->cluster));
    json_text_put_literal(&t, ",\"ping_ms\":");
    json_text_put_uint(&t, workers__ping_ms(ws));
    json_text_put_literal(&t, ",\"timeout_ms\":");
    json_text_put_uint(&t, c->worker_timeout_ms);
    json_text_put_literal(&t, ",\"state_max\":");
    json_text_put_uint(&t, c->state_bytes_max);
    json_text_put_literal(&t, ",\"features\":" FEATURES "}}");
    if (!t.is_full)
        workers__send(ws, w, WORKER_FRAME, troupe_bytes(t.data, t.len));
    arena_reset(&ws->arena);
}

/* ---- declarations ---- */

static void free_declaration(const struct worker_declaration *d)
{
    struct arena arena = d->arena;
    arena_close(&arena);
}

void workers__free_declarations(struct workers *ws)
{
    for (struct worker_declaration *d; (d = ws->declarations) != NULL; free_declaration(d))
        ws->declarations = d->next;
}

/* Returns NULL, with the reason in `why`, if the hello is invalid. */
static struct worker_declaration *
read_declaration(const struct workers *ws, struct troupe_bytes text, char why[WORKER_WHY_BYTES])
{
    const struct troupe_kind *callbacks = &ws->programs[0].hello->kinds[0].kind;
    struct arena arena;
    arena_init(&arena, 0, WORKER_FRAME_BYTES_MAX);
    struct worker_declaration *d = arena_calloc(&arena, 1, sizeof *d);
    snprintf(why, WORKER_WHY_BYTES, "the node is out of memory");
    if (d == NULL || worker_hello_read(&arena, text, callbacks, &d->hello, why) != 0) {
        arena_close(&arena);
        return NULL;
    }
    d->arena = arena;
    return d;
}

/* Returns an equal declaration that the node keeps already, or else `said` itself. */
static const struct worker_hello *find_equal(const struct workers *ws,
                                             const struct worker_hello *said)
{
    const struct runtime_config *c = &ws->self->config;
    for (size_t i = 0; i < c->programs_n; i++) {
        if (c->programs[i]->digest == said->digest)
            return c->programs[i];
    }
    for (const struct worker_declaration *d = ws->declarations; d != NULL; d = d->next) {
        if (d->hello.digest == said->digest)
            return &d->hello;
    }
    return said;
}

/* ---- programs ---- */

static void copy_code(char to[WORKER_CODE_BYTES], const char *code)
{
    size_t len = strnlen(code, WORKER_CODE_BYTES - 1);
    while (!utf8_is_valid(troupe_bytes(code, len)))
        len--;
    memcpy(to, code, len);
    to[len] = '\0';
}

void workers__add_program(struct workers *ws, const struct worker_hello *hello)
{
    struct worker_program *p = &ws->programs[ws->programs_n++];
    p->hello = hello;
    copy_code(p->code, hello->code);
    list_init(&p->workers);
    list_init(&p->waiting);
    list_init(&p->suspects);
}

/* Returns how strongly the hello points to the program; 0: not at all. */
static size_t likeness(const struct worker_program *p, const struct worker_hello *said)
{
    if (p->hello->shape == said->shape)
        return SIZE_MAX;
    if (said->replaces[0] != '\0' && strcmp(said->replaces, p->code) == 0)
        return SIZE_MAX - 1;
    size_t n = p->workers_n == 0 && !p->own && said->program[0] != '\0' &&
               strcmp(said->program, p->hello->program) == 0;
    for (size_t i = 0; i < said->kinds_n; i++)
        n += worker_hello_kind(p->hello, said->kinds[i].kind.name) != NULL ? 2 : 0;
    return n;
}

/* Returns the program that an external worker belongs to; programs_n: a new one. */
static size_t find_program(const struct workers *ws, const struct worker_hello *said)
{
    size_t best = ws->programs_n, most = 0;
    for (size_t i = 0; i < ws->programs_n; i++) {
        size_t n = likeness(&ws->programs[i], said);
        if (n > most) {
            best = i;
            most = n;
        }
    }
    return best;
}

/* Returns whether the hello would change a kind whose workers the driver starts. */
static bool changes_own_kind(const struct workers *ws, const struct worker_hello *said)
{
    for (size_t i = 0; i < ws->programs_n; i++) {
        const struct worker_program *p = &ws->programs[i];
        if (p->own && p->hello->shape != said->shape && likeness(p, said) > 0)
            return true;
    }
    return false;
}

struct workers_census workers_count(const struct worker_program *p)
{
    struct workers_census census = {0};
    for (struct list *l = p->workers.next; l != &p->workers; l = l->next) {
        const struct worker *w = LIST_ENTRY(l, struct worker, link);
        census.serving_n += workers__serves(w);
        census.superseded_n += w->superseded && !w->leaves;
        census.stale |= w->stale && workers__serves(w);
    }
    return census;
}

static struct worker *newest(const struct worker_program *p, bool superseded)
{
    for (struct list *l = p->workers.prev; l != &p->workers; l = l->prev) {
        struct worker *w = LIST_ENTRY(l, struct worker, link);
        if (!w->leaves && w->superseded == superseded)
            return w;
    }
    return NULL;
}

void workers__review_code(struct workers *ws, struct worker_program *p, const struct worker *w)
{
    const struct worker *last = newest(p, false);
    if (last == NULL || (strcmp(last->code, p->code) == 0 && strcmp(w->code, p->code) == 0))
        return;
    memcpy(p->code, last->code, sizeof p->code);
    ws->owner.code_changed(ws->owner.owner, (uint16_t)(p - ws->programs));
}

static bool can_serve_together(const struct worker *a, const struct worker *b)
{
    return a->hello == b->hello ||
           (a->hello->shape == b->hello->shape && strcmp(a->code, b->code) == 0);
}

/* Puts the winner's declaration in effect, after the owner has accepted it. */
static void activate(struct workers *ws, struct worker_program *p, const struct worker *winner)
{
    p->hello = winner->hello;
    p->served_ns = ws->fx->now.mono_ns;
    memcpy(p->code, winner->code, sizeof p->code);
    for (struct list *l = p->workers.next; l != &p->workers; l = l->next) {
        struct worker *w = LIST_ENTRY(l, struct worker, link);
        bool served = workers__serves(w);
        w->superseded = !can_serve_together(w, winner);
        if (served && w->superseded)
            workers__send(ws, w, WORKER_SUPERSEDED, troupe_bytes(NULL, 0));
    }
    log_add(ws->fx, RUNTIME_INFO, "a worker has changed the kinds or their methods", "program",
            p->hello->program, "code", p->code, NULL);
    ws->has_news = true;
    ws->owner.code_changed(ws->owner.owner, (uint16_t)(p - ws->programs));
}

void workers__fall_back(struct workers *ws, struct worker_program *p)
{
    char why[WORKER_WHY_BYTES];
    struct worker *w = newest(p, true);
    if (w == NULL || newest(p, false) != NULL)
        p->served_ns = ws->fx->now.mono_ns;
    else if (ws->fx->now.mono_ns - p->served_ns < FALL_BACK_MS * NS_PER_MS)
        return;
    else if (ws->owner.declares(ws->owner.owner, (uint16_t)(p - ws->programs), w->hello, true, why))
        activate(ws, p, w);
    else
        workers__end(ws, w, WORKER_CLOSE, why);
}

/* ---- admission ---- */

/* Admits a worker whose `hello` field is set. Returns NULL, or the reason for a refusal. */
static const char *admit(struct workers *ws, struct worker *w, size_t i, char why[WORKER_WHY_BYTES])
{
    if (i == WORKER_PROGRAMS_MAX)
        return "a node supports at most 64 worker programs; restart it to forget unused ones";
    struct worker_program *p = &ws->programs[i];
    bool is_new = i == ws->programs_n, changes = is_new || p->hello != w->hello;
    bool must_serve = is_new || newest(p, false) != NULL;
    if (changes && !ws->owner.declares(ws->owner.owner, (uint16_t)i, w->hello, must_serve, why))
        return why;
    if (is_new)
        workers__add_program(ws, w->hello);
    w->program = p;
    list_remove(&w->link);
    list_push(&p->workers, &w->link);
    p->workers_n++;
    workers__review(ws, p);
    welcome(ws, w);
    if (changes)
        activate(ws, p, w);
    else
        workers__review_code(ws, p, w);
    return NULL;
}

/* Returns whether the judge accepts the hello. Otherwise refuses the worker, or makes it wait. */
static bool is_accepted(struct workers *ws, struct worker *w, const struct worker_frame *frame,
                        size_t program, const struct worker_hello *hello)
{
    char why[WORKER_WHY_BYTES] = "the node is out of memory";
    enum worker_verdict verdict = ws->judge.judge == NULL
                                      ? WORKER_ACCEPTED
                                      : ws->judge.judge(ws->judge.owner, program, hello, why);
    if (verdict == WORKER_UNDECIDED)
        w->undecided =
            worker_frame_new(w->id, WORKER_FRAME, troupe_bytes(frame->bytes, frame->len));
    if (w->undecided != NULL)
        w->undecided->program = frame->program;
    else if (verdict != WORKER_ACCEPTED)
        refuse(ws, w, why);
    return verdict == WORKER_ACCEPTED;
}

static void declare_kinds(struct workers *ws, struct worker *w, const struct worker_frame *frame,
                          struct troupe_bytes text)
{
    char why[WORKER_WHY_BYTES];
    uint32_t started_for = frame->program;
    INVARIANT(ws->programs_n > 0 && started_for <= ws->self->config.programs_n);
    struct worker_declaration *d = read_declaration(ws, text, why);
    if (d == NULL) {
        refuse(ws, w, why);
        return;
    }
    if (started_for > 0)
        ws->programs[started_for - 1].own = true;
    size_t program = started_for > 0 ? started_for - 1 : find_program(ws, &d->hello);
    if (!is_accepted(ws, w, frame, program, &d->hello)) {
        free_declaration(d);
        return;
    }
    w->hello = find_equal(ws, &d->hello);
    w->slots = d->hello.slots;
    w->wants_causes = d->hello.wants_causes;
    w->wants_room = d->hello.wants_room;
    copy_code(w->code, d->hello.code);
    bool keeps = w->hello == &d->hello;
    const char *refusal;
    if (keeps && ws->declarations_bytes + d->arena.used_bytes > WORKER_DECLARATIONS_BYTES_MAX)
        refusal = "the declarations of earlier code take 256 MiB; restart the node to free them";
    else if (started_for == 0 && changes_own_kind(ws, &d->hello))
        refusal = "an external worker cannot change kinds whose workers the node starts";
    else
        refusal = admit(ws, w, program, why);
    if (refusal != NULL) {
        w->hello = NULL;
        refuse(ws, w, refusal);
    }
    if (refusal != NULL || !keeps) {
        free_declaration(d);
        return;
    }
    d->next = ws->declarations;
    ws->declarations = d;
    ws->declarations_bytes += d->arena.used_bytes;
}

void workers__hello(struct workers *ws, struct worker *w, const struct worker_frame *frame,
                    struct troupe_bytes text)
{
    char why[WORKER_WHY_BYTES] = "this node was started without workers for kinds: use --worker";
    bool for_tasks = worker_hello_is_for_tasks(text);
    if (w->undecided != NULL)
        return;
    if (for_tasks && task_workers__admit(ws, w, frame, text, why))
        welcome(ws, w);
    else if (!for_tasks && ws->programs_n > 0)
        declare_kinds(ws, w, frame, text);
    else
        refuse(ws, w, why);
}

void workers_resume_hellos(struct workers *ws)
{
    for (struct list *l = ws->strangers.next, *next; l != &ws->strangers; l = next) {
        struct worker *w = LIST_ENTRY(l, struct worker, link);
        struct worker_frame *frame = w->undecided;
        struct troupe_bytes text;
        next = l->next;
        w->undecided = NULL;
        if (frame != NULL && !w->ended && !w->leaves &&
            worker_frame_is(troupe_bytes(frame->bytes, frame->len), "hello", &text))
            declare_kinds(ws, w, frame, text);
        free(frame);
    }
}
