/* See probe.h. */
#include "probe.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

enum { WAKE_TAG = 5, ANSWER_TAG = 6, ANSWER_MS = 1000 };

static void reply_state(struct troupe_ctx *ctx, const Counter__State *s)
{
    troupe_reply_message(ctx, &s->base);
}

/* ---- changes ---- */

static enum troupe_outcome change(struct troupe_ctx *ctx, void *state, const void *request,
                                  enum troupe_outcome outcome)
{
    Counter__State *s = state;
    const Counter__State *r = request;
    s->value = r->value;
    if (troupe_set_bytes(&s->note, troupe_bytes(r->note.data, r->note.len)) != 0)
        return troupe_crash(ctx, "out of memory");
    reply_state(ctx, s);
    return outcome;
}

static enum troupe_outcome set(struct troupe_ctx *ctx, void *state, const void *request)
{
    return change(ctx, state, request, TROUPE_DIRTY);
}

static enum troupe_outcome set_durable(struct troupe_ctx *ctx, void *state, const void *request)
{
    return change(ctx, state, request, TROUPE_DURABLE);
}

static enum troupe_outcome set_transient(struct troupe_ctx *ctx, void *state, const void *request)
{
    return change(ctx, state, request, TROUPE_TRANSIENT);
}

static enum troupe_outcome set_silently(struct troupe_ctx *ctx, void *state, const void *request)
{
    return change(ctx, state, request, TROUPE_UNCHANGED);
}

static enum troupe_outcome read_value(struct troupe_ctx *ctx, void *state, const void *request)
{
    reply_state(ctx, state);
    return TROUPE_UNCHANGED;
}

/* ---- messages and timers ---- */

static const char *friend_of(struct troupe_ctx *ctx, const Counter__State *r)
{
    char *id = troupe_scratch(ctx, r->note.len + 1);
    memcpy(id, r->note.data, r->note.len);
    return id;
}

static enum troupe_outcome send(struct troupe_ctx *ctx, const Counter__State *r, const char *kind,
                                const char *method)
{
    Counter__State to = COUNTER__STATE__INIT;
    to.value = r->value;
    int rc = troupe_cast_message(ctx, kind, friend_of(ctx, r), method, &to.base);
    return rc == 0 ? TROUPE_UNCHANGED : troupe_fail(ctx, TROUPE_UNAVAILABLE, "cast: %d", rc);
}

static enum troupe_outcome tell_friend(struct troupe_ctx *ctx, void *state, const void *request)
{
    return send(ctx, request, "probe", "set");
}

static enum troupe_outcome tell_nobody(struct troupe_ctx *ctx, void *state, const void *request)
{
    return send(ctx, request, "stock", "set");
}

static enum troupe_outcome tell_nonsense(struct troupe_ctx *ctx, void *state, const void *request)
{
    return send(ctx, request, "probe", "nonsense");
}

static enum troupe_outcome ask_friend(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Counter__State *r = request;
    Counter__State to = COUNTER__STATE__INIT;
    to.value = r->value;
    int rc = troupe_call_message(ctx, "probe", friend_of(ctx, r), "set", &to.base, ANSWER_MS,
                                 ANSWER_TAG);
    return rc == 0 ? TROUPE_UNCHANGED : troupe_fail(ctx, TROUPE_UNAVAILABLE, "call: %d", rc);
}

static enum troupe_outcome wake(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Counter__State *r = request;
    uint64_t tag = r->note.len == 0 ? WAKE_TAG : r->note.data[0];
    if (troupe_timer_set(ctx, tag, r->value) != 0)
        return troupe_crash(ctx, "no timer");
    return TROUPE_UNCHANGED;
}

/* A timer sets the value to 1, an answer adds its own, and anything else is 1,000 and the status.
 */
static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    Counter__State *s = state;
    const Counter__State *answer = NULL;
    if (info->type == TROUPE_INFO_REPLY)
        answer = troupe_info_message(ctx, info, &counter__state__descriptor);
    if (info->type == TROUPE_INFO_TIMER)
        s->value = 1;
    else
        s->value = answer != NULL ? s->value + answer->value : 1000 + (uint64_t)info->status;
    return TROUPE_DIRTY;
}

/* ---- the ways of C to fail ---- */

static enum troupe_outcome crash(struct troupe_ctx *ctx, void *state, const void *request)
{
    return troupe_crash(ctx, "as it was told");
}

static enum troupe_outcome fault(struct troupe_ctx *ctx, void *state, const void *request)
{
    raise(SIGSEGV);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome quit(struct troupe_ctx *ctx, void *state, const void *request)
{
    exit(3);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome hang(struct troupe_ctx *ctx, void *state, const void *request)
{
    for (volatile bool on = true; on;)
        continue;
    return TROUPE_UNCHANGED;
}

static const uint8_t *kept;

static enum troupe_outcome keep(struct troupe_ctx *ctx, void *state, const void *request)
{
    Counter__State again = COUNTER__STATE__INIT;
    const Counter__State *r = request;
    again.value = kept == NULL ? 0 : kept[0];
    kept = r->note.data;
    reply_state(ctx, &again);
    return TROUPE_UNCHANGED;
}

#define METHOD(name, function, flags)                                                              \
    {                                                                                              \
        name, &counter__state__descriptor, &counter__state__descriptor, flags, function            \
    }

static const struct troupe_method probe_methods[] = {
    METHOD("set", set, 0),
    METHOD("set_durable", set_durable, TROUPE_METHOD_DURABLE),
    METHOD("set_transient", set_transient, 0),
    METHOD("set_silently", set_silently, 0),
    METHOD("read", read_value, TROUPE_METHOD_READ),
    METHOD("read_and_set", set, TROUPE_METHOD_READ),
    METHOD("tell", tell_friend, 0),
    METHOD("tell_nobody", tell_nobody, 0),
    METHOD("tell_nonsense", tell_nonsense, 0),
    METHOD("ask", ask_friend, 0),
    METHOD("wake", wake, 0),
    METHOD("crash", crash, 0),
    METHOD("fault", fault, 0),
    METHOD("quit", quit, 0),
    METHOD("hang", hang, 0),
    METHOD("keep", keep, 0),
};

const struct troupe_kind probe_kind = {
    .name = "probe",
    .methods = probe_methods,
    .methods_n = sizeof probe_methods / sizeof probe_methods[0],
    .state = &counter__state__descriptor,
    .state_is_message = true,
    .options = {.idle_timeout_ms = 600000, .persist_interval_ms = 10000},
    .info = info,
};

/* ---- states that are not whole ---- */

static const struct troupe_method plain_methods[] = {
    METHOD("set", set, 0),
    METHOD("read", read_value, TROUPE_METHOD_READ),
    METHOD("wake", wake, 0),
};

static int save_and_count(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    Counter__State to = *(const Counter__State *)state;
    to.value += to.note.len > 0;
    return troupe_buffer_add_message(out, &to.base);
}

const struct troupe_kind restless_kind = {
    .name = "restless",
    .methods = plain_methods,
    .methods_n = sizeof plain_methods / sizeof plain_methods[0],
    .state = &counter__state__descriptor,
    .state_is_message = true,
    .save = save_and_count,
};

static int start_low(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    const Counter__State *s = *state;
    return s->value > 99 ? troupe_crash(ctx, "%d is too much", (int)s->value) : 0;
}

const struct troupe_kind strict_kind = {
    .name = "strict",
    .methods = plain_methods,
    .methods_n = sizeof plain_methods / sizeof plain_methods[0],
    .state = &counter__state__descriptor,
    .state_is_message = true,
    .start = start_low,
};

/* ---- worlds ---- */

static void keep_mistake(struct world *w, const char *text)
{
    struct seen *seen = w->data;
    snprintf(seen->mistake, sizeof seen->mistake, "%s", text);
}

struct seen *open_seen(void)
{
    struct seen *seen = calloc(1, sizeof *seen);
    assert_non_null(seen);
    seen->w = world_open(WORLD_KINDS(&probe_kind, &restless_kind, &strict_kind));
    seen->w->data = seen;
    seen->w->on_mistake = keep_mistake;
    return seen;
}

void close_seen(struct seen *seen)
{
    world_close(seen->w);
    free(seen);
}

enum troupe_status tell(struct world *w, const char *entity, const char *method, uint64_t value,
                        const char *note)
{
    Counter__State r = COUNTER__STATE__INIT;
    r.value = value;
    r.note = (ProtobufCBinaryData){.len = strlen(note), .data = (uint8_t *)(uintptr_t)note};
    return world_call(w, entity, method, &r);
}

uint64_t value_of(struct world *w, const char *entity)
{
    const Counter__State *s = world_state(w, entity);
    return s == NULL ? 0 : s->value;
}

void assert_aborts(void (*f)(void), const char *words)
{
    int ends[2], status;
    char said[2048] = "";
    size_t len = 0;
    ssize_t n;
    assert_int_equal(pipe(ends), 0);
    fflush(NULL);
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        dup2(ends[1], STDERR_FILENO);
        signal(SIGABRT, SIG_DFL);
        f();
        _exit(0);
    }
    close(ends[1]);
    while (len < sizeof said - 1 && (n = read(ends[0], said + len, sizeof said - 1 - len)) > 0)
        len += (size_t)n;
    close(ends[0]);
    assert_int_equal(waitpid(child, &status, 0), child);
    if (!(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT))
        fail_msg("ended with status %#x: %s", (unsigned)status, said);
    assert_says(said, words);
}
