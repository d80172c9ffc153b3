/* Detects a callback that ignores an error from a function of troupe/entity.h. At the first error
 * the process forks, and the function reports success in the child. If the callback ends the same
 * way in both processes, it has ignored the result.
 *
 * A callback that answers, logs, changes or sends anything because of the error is not reported,
 * however it has checked the result. Nor is a callback whose child process does not finish. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/collections/entity/entries.h"
#include "node/entities/deferred/deferred.h"
#include "node/plans/entity/planning.h"
#include "sdk/testkit/world_impl.h"

enum { CHILD_MS = 20000 };

/* ---- what a callback has come to ---- */

static void put_number(FILE *out, uint64_t number)
{
    fwrite(&number, sizeof number, 1, out);
}

static void put_bytes(FILE *out, struct troupe_bytes bytes)
{
    put_number(out, bytes.len);
    if (bytes.data != NULL)
        fwrite(bytes.data, 1, bytes.len, out);
}

static void put_outputs(FILE *out, const struct troupe_ctx *ctx)
{
    put_number(out, ctx->status);
    put_bytes(out, ctx->payload);
    put_bytes(out, troupe_bytes_of(ctx->text));
    put_bytes(out, ctx->view == NULL ? troupe_bytes(NULL, 0) : ctx->view->payload);
    put_number(out, ctx->es->fx->log.n + ctx->es->fx->log.dropped);
    for (struct list *at = ctx->letters.next; at != &ctx->letters; at = at->next) {
        const struct letter *l = letter_of(LIST_ENTRY(at, struct message, link));
        put_number(out, (uint64_t)l->m.kind << 8 | l->m.method);
        put_bytes(out, l->id);
        put_bytes(out, l->payload);
    }
    for (const struct deferred *l = ctx->deferred_replies; l != NULL; l = l->next) {
        put_number(out, (uint64_t)l->phase << 8 | l->status);
        put_bytes(out, troupe_bytes(l->answer, l->answer_len));
    }
}

static void put_collections(FILE *out, const struct collections *cs)
{
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        const struct collection *c = collection_at(l);
        put_bytes(out, troupe_bytes_of(c->name));
        put_number(out, c->low);
        for (const struct list *at = c->changes.next; at != &c->changes; at = at->next) {
            put_bytes(out, entry_change_key(collections__change_at(at)));
            put_bytes(out, entry_change_value(collections__change_at(at)));
        }
    }
}

static void put_entity(FILE *out, struct troupe_ctx *ctx, bool has_state)
{
    const struct entity_extra *x = ctx->e->extra;
    struct troupe_bytes state;
    struct arena arena;
    arena_init(&arena, 0, 0);
    if (has_state && check__take(ctx, &arena, &state))
        put_bytes(out, state);
    if (entity__plans(ctx->e) != NULL)
        put_bytes(out, plans_write(entity__plans(ctx->e), &arena));
    if (entity__collections(ctx->e) != NULL)
        put_collections(out, entity__collections(ctx->e));
    put_number(out, ctx->es->entries == NULL ? 0 : ctx->es->entries->figures.reads);
    put_number(out, x == NULL ? 0 : x->subscriptions_n);
    for (uint32_t i = 0; x != NULL && i < x->timers_n; i++) {
        put_number(out, x->timers[i].tag);
        put_number(out, x->timers[i].due_ns);
    }
    arena_close(&arena);
}

/* ---- the two processes ---- */

/* Returns what the child has written, in memory of malloc; NULL: it has not come to its end. */
static char *hear_child(pid_t child, int fd, size_t *len)
{
    char *text = NULL, part[4096];
    int status = 0;
    FILE *out = open_memstream(&text, len);
    if (out == NULL)
        world__misuse("out of memory");
    for (ssize_t n; (n = read(fd, part, sizeof part)) > 0 || (n < 0 && errno == EINTR);)
        fwrite(part, 1, n < 0 ? 0 : (size_t)n, out);
    fclose(out);
    while (waitpid(child, &status, 0) < 0 && errno == EINTR)
        continue;
    if (status == 0 && *len > 0)
        return text;
    free(text);
    return NULL;
}

/* Forks. Returns whether this is the child; the parent goes on when the child has ended. */
static bool split(const struct witness *by, struct unchecked *h)
{
    const uint64_t turn = by->box->turn; /* the box is shared with the child */
    const struct black_box_note note = by->box->note;
    int ends[2];
    fflush(NULL);
    pid_t child = pipe(ends) == 0 ? fork() : -1;
    if (child < 0)
        world__misuse("fork: %s", strerror(errno));
    if (child == 0) {
        int null = open("/dev/null", O_WRONLY);
        if (null >= 0) {
            dup2(null, STDOUT_FILENO);
            dup2(null, STDERR_FILENO);
        }
        child__begin(by->w, CHILD_MS);
        h->to_parent = fdopen(ends[1], "w");
        return true;
    }
    close(ends[1]);
    h->of_child = hear_child(child, ends[0], &h->of_child_len);
    close(ends[0]);
    by->box->turn = turn;
    by->box->note = note;
    return false;
}

/* Returns whether this refusal was seldom tried in this callback so far: a fork takes milliseconds.
 */
static bool is_worth_a_try(struct world *w, const struct unchecked *h, const char *why)
{
    enum { TRIES_MAX = 16 };
    struct unchecked_tries *t = w->p->tries;
    while (t != NULL && (t->what != h->what || t->why != why))
        t = t->next;
    if (t == NULL) {
        t = world__allocate(sizeof *t);
        *t = (struct unchecked_tries){.next = w->p->tries, .what = h->what, .why = why};
        w->p->tries = t;
    }
    return t->n < TRIES_MAX && ++t->n > 0;
}

int unchecked__refuses(void *data, int rc, const char *function, const char *why)
{
    const struct witness *by = data;
    struct unchecked *h = by->w->p->unchecked;
    if (h == NULL || by->is_mirror || h->refusals_n++ > 0 || by->w->p->rehearses ||
        !is_worth_a_try(by->w, h, why))
        return rc;
    h->function = function;
    h->why = why;
    h->rc = rc;
    return split(by, h) ? 0 : rc;
}

void unchecked__begin(struct world *w, struct unchecked *h, const char *what)
{
    *h = (struct unchecked){.what = what};
    w->p->unchecked = h;
}

void unchecked__end(struct world *w, struct troupe_ctx *ctx, int outcome, bool has_state)
{
    struct unchecked *h = w->p->unchecked;
    char *own = NULL;
    size_t len = 0;
    w->p->unchecked = NULL;
    if (h->to_parent == NULL && h->of_child == NULL)
        return;
    FILE *out = h->to_parent != NULL ? h->to_parent : open_memstream(&own, &len);
    if (out == NULL)
        world__misuse("out of memory");
    put_number(out, (uint64_t)outcome);
    put_number(out, h->refusals_n);
    put_outputs(out, ctx);
    put_entity(out, ctx, has_state);
    fclose(out);
    if (h->to_parent != NULL)
        child__end();
    if (outcome != TROUPE_CRASH && len == h->of_child_len && memcmp(own, h->of_child, len) == 0)
        world__mistake(w,
                       "%s: %s ignores the failure of %s, which returned %s: %s. Check the result, "
                       "or call troupe_log if the loss is intended",
                       entity__name(ctx->es, ctx->e), h->what, h->function,
                       troupe_error_name(h->rc), h->why);
    free(own);
    free(h->of_child);
}

void unchecked__close(struct world *w)
{
    for (struct unchecked_tries *t = w->p->tries, *next; t != NULL; t = next) {
        next = t->next;
        free(t);
    }
}
