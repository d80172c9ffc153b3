/* The kinds of troupe-chaos with a fault in them, which its clients must find. PLANTED says which:
 *     twice   a call is now and then executed twice
 *     stale   a read tells now and then what was there before the last change
 *     gap     an event is now and then not published
 *     short   a ledger starts without the last change that it is given */
#include <stdlib.h>
#include <string.h>

#include "tools/chaos/clients/desk.h"
#include "tools/chaos/clients/ledger.h"

enum { NOW_AND_THEN = 60 };

static bool is_chosen(const char *what)
{
    const char *planted = getenv("PLANTED");
    return planted != NULL && strcmp(planted, what) == 0;
}

static bool is_planted(const char *what)
{
    static unsigned n;
    return is_chosen(what) && ++n % NOW_AND_THEN == 0;
}

static int start_ledger(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new,
                        void **state)
{
    if (is_chosen("short") && saved.len >= sizeof(uint64_t))
        saved.len -= sizeof(uint64_t);
    return ledger_kind.start(ctx, saved, is_new, state);
}

static enum troupe_outcome call_desk(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    if (method == DESK_TAKE && is_planted("twice"))
        desk_kind.call(ctx, state, method, payload);
    return desk_kind.call(ctx, state, method, payload);
}

static enum troupe_outcome call_ledger(struct troupe_ctx *ctx, void *state, size_t method,
                                       struct troupe_bytes payload)
{
    if (method == LEDGER_PUT && is_planted("twice"))
        ledger_kind.call(ctx, state, method, payload);
    enum troupe_outcome outcome = ledger_kind.call(ctx, state, method, payload);
    if (method == LEDGER_READ && is_planted("stale")) {
        const struct ledger_reply nothing = {.done = 1};
        troupe_reply(ctx, troupe_bytes(&nothing, sizeof nothing));
    }
    return outcome;
}

/* The linker puts this in place of troupe_publish. */
int __real_troupe_publish(struct troupe_ctx *ctx, const char *topic, struct troupe_bytes payload);
int __wrap_troupe_publish(struct troupe_ctx *ctx, const char *topic, struct troupe_bytes payload);

int __wrap_troupe_publish(struct troupe_ctx *ctx, const char *topic, struct troupe_bytes payload)
{
    return is_planted("gap") ? 0 : __real_troupe_publish(ctx, topic, payload);
}

const struct troupe_plugin *troupe_plugin(void)
{
    static struct troupe_kind desk, ledger;
    static const struct troupe_kind *const kinds[] = {&ledger, &desk};
    static const struct troupe_plugin plugin = {TROUPE_ENTITY_ABI, "planted", "1", kinds, 2};
    desk = desk_kind;
    desk.call = call_desk;
    ledger = ledger_kind;
    ledger.start = start_ledger;
    ledger.call = call_ledger;
    return &plugin;
}
