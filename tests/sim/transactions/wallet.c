/* See wallet.h. */
#include "tests/sim/transactions/wallet.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RUN, PLAIN, VOLATILE, BALANCE, ENTRIES, ENTRIES_MAX = 100, TEXT_BYTES = 1024 };

struct wallet {
    long long balance, padding;
};

struct command {
    char verb[16], argument[32];
    long long number; /* the argument as a number */
    struct troupe_bytes script;
};

/* ---- scripts ---- */

/* Reads a command, and returns the rest of the script. */
static const char *parse(const char *at, struct command *c)
{
    size_t len = strcspn(at, ";(");
    char head[64];
    *c = (struct command){.script = troupe_bytes_of("")};
    snprintf(head, sizeof head, "%.*s", (int)len, at);
    if (sscanf(head, "%15s %31s", c->verb, c->argument) == 2)
        c->number = strtoll(c->argument, NULL, 10);
    at += len;
    if (*at == '(') {
        const char *begin = ++at;
        for (int depth = 1; depth > 0; at++)
            depth += (*at == '(') - (*at == ')');
        c->script = troupe_bytes(begin, (size_t)(at - 1 - begin));
    }
    return at + strspn(at, "; ");
}

static bool is(const struct command *c, const char *verb)
{
    return strcmp(c->verb, verb) == 0;
}

static struct troupe_bytes balance_text(struct troupe_ctx *ctx, const struct wallet *w)
{
    char *text = troupe_scratch(ctx, 24);
    snprintf(text, 24, "%lld", w->balance);
    return troupe_bytes_of(text);
}

/* Runs a command that leaves the state alone. */
static int run_effect(struct troupe_ctx *ctx, const struct command *c)
{
    struct troupe_bytes argument = troupe_bytes_of(c->argument);
    uint64_t ms = (uint64_t)c->number;
    if (is(c, "also"))
        return troupe_also(ctx, "wallet", argument, "run", c->script);
    if (is(c, "fresh")) {
        static unsigned runs_n;
        char id[24];
        snprintf(id, sizeof id, "fresh%u", runs_n++);
        return troupe_also(ctx, "wallet", troupe_bytes_of(id), "run", c->script);
    }
    if (is(c, "cast"))
        return troupe_cast(ctx, "wallet", argument, "run", c->script);
    if (is(c, "call"))
        return troupe_call(ctx, "wallet", argument, "run", c->script, 1000, 0);
    if (is(c, "send"))
        return troupe_send(ctx, "wallet", argument, "run", c->script, 0);
    if (is(c, "post"))
        return troupe_send(ctx, "wallet", argument, "plain", c->script, 0);
    if (is(c, "remind"))
        return troupe_remind(ctx, "due", troupe_now_ms(ctx) + ms, 0, TROUPE_CATCH_UP_ONCE,
                             c->script);
    if (is(c, "timer"))
        return troupe_timer_set_named(ctx, "due", ms, c->script);
    if (is(c, "log"))
        return troupe_entry_append(ctx, "log", argument, NULL);
    if (is(c, "publish"))
        return troupe_publish(ctx, NULL, argument);
    if (!is(c, "cancel"))
        abort();
    troupe_remind_cancel(ctx, "due");
    troupe_timer_cancel_named(ctx, "due");
    return 0;
}

static enum troupe_outcome run_script(struct troupe_ctx *ctx, struct wallet *w,
                                      struct troupe_bytes script)
{
    enum troupe_outcome outcome = TROUPE_UNCHANGED;
    char text[TEXT_BYTES];
    snprintf(text, sizeof text, "%.*s", (int)script.len, (const char *)script.data);
    for (const char *at = text; *at != '\0';) {
        struct command c;
        at = parse(at, &c);
        bool overdraws = w->balance + c.number < 0;
        if (is(&c, "refuse") || (is(&c, "add") && overdraws))
            return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "not enough money");
        if (is(&c, "crash"))
            return troupe_crash(ctx, "the script says so");
        if (is(&c, "try") && overdraws) {
            troupe_reply(ctx, troupe_bytes_of("no"));
            return outcome;
        }
        if (is(&c, "add") || is(&c, "try")) {
            w->balance += c.number;
            outcome = TROUPE_DIRTY;
            TROUPE_ENSURE(ctx, troupe_view_set(ctx, balance_text(ctx, w)) == 0);
        } else if (is(&c, "grow")) {
            w->padding += c.number;
            outcome = TROUPE_DIRTY;
        } else if (is(&c, "delete")) {
            outcome = TROUPE_DELETE;
        } else if (run_effect(ctx, &c) != 0) {
            break; /* the node fails the transaction */
        }
    }
    troupe_reply(ctx, balance_text(ctx, w));
    return outcome;
}

/* ---- callbacks ---- */

static enum troupe_outcome on_call(struct troupe_ctx *ctx, void *state, size_t method,
                                   struct troupe_bytes payload)
{
    if (method == RUN || method == PLAIN)
        return run_script(ctx, state, payload);
    if (method == VOLATILE)
        return run_script(ctx, state, payload) == TROUPE_UNCHANGED ? TROUPE_UNCHANGED
                                                                   : TROUPE_TRANSIENT;
    if (method == BALANCE) {
        if (payload.len > 0)
            return run_script(ctx, state, payload);
        troupe_reply(ctx, balance_text(ctx, state));
        return TROUPE_UNCHANGED;
    }
    const struct troupe_range all = {.limit = ENTRIES_MAX};
    uint64_t later = troupe_reply_later(ctx);
    TROUPE_ENSURE(ctx, later == 0 || troupe_entries_read(ctx, "log", &all, later) == 0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome on_info(struct troupe_ctx *ctx, void *state,
                                   const struct troupe_info *info)
{
    char text[TEXT_BYTES] = "";
    if (info->type == TROUPE_INFO_REMINDER || info->type == TROUPE_INFO_TIMER)
        return run_script(ctx, state, info->payload);
    if (info->type == TROUPE_INFO_REPLY)
        return run_script(ctx, state, troupe_bytes_of("log r"));
    if (info->type != TROUPE_INFO_ENTRIES)
        return TROUPE_UNCHANGED;
    for (size_t i = 0; i < info->entries_n; i++) {
        struct troupe_bytes value = info->entries[i].value;
        size_t len = strlen(text);
        snprintf(text + len, sizeof text - len, "%.*s", (int)value.len, (const char *)value.data);
    }
    troupe_reply_to(ctx, info->tag, troupe_bytes_of(text));
    return TROUPE_UNCHANGED;
}

static int wallet_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new,
                        void **state)
{
    struct wallet *w = calloc(1, sizeof *w);
    if (w == NULL)
        return -1;
    if (!is_new)
        memcpy(w, saved.data, sizeof *w);
    *state = w;
    (void)troupe_view_set(ctx, balance_text(ctx, w));
    return 0;
}

static int wallet_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    const struct wallet *w = state;
    uint8_t *to = troupe_buffer_add(out, sizeof *w + (size_t)w->padding);
    if (to == NULL)
        return -1;
    memcpy(to, w, sizeof *w);
    memset(to + sizeof *w, 0, (size_t)w->padding);
    return 0;
}

static void wallet_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static const struct troupe_method methods[] = {
    [RUN] = {.name = "run", .flags = TROUPE_METHOD_TRANSACTION},
    [PLAIN] = {.name = "plain"},
    [VOLATILE] = {.name = "volatile"},
    [BALANCE] = {.name = "balance", .flags = TROUPE_METHOD_READ},
    [ENTRIES] = {.name = "entries", .flags = TROUPE_METHOD_READ},
};

static const struct troupe_collection collections[] = {{.name = "log", .is_log = true}};

const struct troupe_kind wallet_kind = {
    .name = "wallet",
    .methods = methods,
    .methods_n = sizeof methods / sizeof methods[0],
    .start = wallet_start,
    .call = on_call,
    .info = on_info,
    .save = wallet_save,
    .stop = wallet_stop,
    .collections = collections,
    .collections_n = 1,
    .reminders_are_transactions = true,
};
