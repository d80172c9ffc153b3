/* Explains a failed handler to its caller. The entity is rolled back, but the handler's calls to
 * other entities are not, so the error names them. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/entities/run/results.h"
#include "node/workers/entity/invocation.h"

enum {
    ASKS_MAX = 4 * INVOCATION_CALLS_MAX, /* recorded per invocation */
    ASK_ID_BYTES = 48,                   /* a longer id is cut */
    ASK_NAME_BYTES = 2 * NAME_KIND_BYTES_MAX + ASK_ID_BYTES + 8,
    NAMES_BYTES = 200, /* of the list in one error */
};

struct ask_made {
    struct ask_made *next; /* the previous one */
    uint64_t call;         /* the `random` of the call that asked; 0: unknown */
    uint32_t count;        /* of asks up to this one; above ASKS_MAX, some were not recorded */
    bool writes;           /* this ask, or a later one that was not recorded, can write */
    char name[ASK_NAME_BYTES];
};

static char *put(char *to, struct troupe_bytes text, size_t max, char after)
{
    size_t len = utf8_cut(text, max);
    memcpy(to, text.data, len);
    to += len;
    if (len < text.len) {
        memset(to, '.', 3);
        to += 3;
    }
    *to = after;
    return to + 1;
}

void invocations__note_ask(struct worker_entity *a, uint64_t call, const struct rpc_call *ask)
{
    if (ask->kind.len > NAME_KIND_BYTES_MAX || ask->method.len > NAME_KIND_BYTES_MAX)
        return; /* routing refuses the ask */
    bool writes = !kinds_is_read(a->es->kinds, ask->kind, ask->method);
    if (a->asks != NULL && a->asks->count >= ASKS_MAX) {
        a->asks->count = ASKS_MAX + 1;
        a->asks->writes |= writes;
        return;
    }
    struct ask_made *made = malloc(sizeof *made);
    if (made == NULL)
        return;
    made->next = a->asks;
    made->call = call;
    made->writes = writes;
    made->count = a->asks == NULL ? 1 : a->asks->count + 1;
    char *at = put(made->name, ask->kind, NAME_KIND_BYTES_MAX, '/');
    at = put(at, ask->id, ASK_ID_BYTES, ' ');
    put(at, ask->method, NAME_KIND_BYTES_MAX, '\0');
    a->asks = made;
}

void invocations__forget_asks(struct worker_entity *a)
{
    while (a->asks != NULL) {
        struct ask_made *made = a->asks;
        a->asks = made->next;
        free(made);
    }
}

static bool is_own(const struct worker_entity *a, const struct ask_made *made)
{
    return made->call == 0 || made->call == a->random || a->invocation.calls_n == 1;
}

/* Lists the running call's asks, oldest first. Returns false if the list may be incomplete. */
static bool list_asks(const struct worker_entity *a, char names[NAMES_BYTES])
{
    const char *own[ASKS_MAX];
    size_t n = 0, len = 0;
    names[0] = '\0';
    for (const struct ask_made *made = a->asks; made != NULL; made = made->next) {
        if (is_own(a, made))
            own[n++] = made->name;
    }
    for (; n > 0 && len + 2 + strlen(own[n - 1]) < NAMES_BYTES; n--)
        len += (size_t)snprintf(names + len, NAMES_BYTES - len, "%s%s", len == 0 ? "" : ", ",
                                own[n - 1]);
    return n == 0 && (a->asks == NULL || a->asks->count <= ASKS_MAX);
}

bool invocations__has_asked_to_write(const struct worker_entity *a)
{
    for (const struct ask_made *made = a->asks; made != NULL; made = made->next) {
        if (made->writes && (is_own(a, made) || made->count > ASKS_MAX))
            return true;
    }
    return false;
}

void invocations__describe_rollback(const struct worker_entity *a,
                                    char text[INVOCATION_ROLLBACK_BYTES])
{
    char names[NAMES_BYTES];
    bool complete = list_asks(a, names);
    const char *more = complete ? "" : names[0] == '\0' ? "other entities" : " and others";
    if (complete && names[0] == '\0')
        snprintf(text, INVOCATION_ROLLBACK_BYTES, "; this entity is unchanged");
    else
        snprintf(text, INVOCATION_ROLLBACK_BYTES,
                 "; this entity is unchanged; its calls to %s%s are not rolled back", names, more);
}

/* ---- exceptions ---- */

bool invocations__has_worked(const struct invocation_result *r)
{
    return r != NULL && r->what == INVOCATION_WORKED;
}

void invocations__describe_exception(const struct invocation_result *r, struct failure *f)
{
    f->error_class = r->error_class;
    f->frame = r->error_frame;
    f->stack = r->error_stack;
}

void invocations__note_caught(struct troupe_ctx *ctx, const struct invocation_result *r)
{
    if (r->error_class.len + r->error_frame.len + r->error_stack.len + r->error_message.len == 0 ||
        (r->what != INVOCATION_WORKED && !r->denied))
        return;
    struct provenance from = provenance__of(ctx);
    if (r->span.len > 0)
        from.trace = r->span;
    results__add(ctx, &from,
                 (struct failure){.error_class = r->error_class,
                                  .frame = r->error_frame,
                                  .status = TROUPE_INTERNAL,
                                  .text = r->error_message,
                                  .stack = r->error_stack});
}
