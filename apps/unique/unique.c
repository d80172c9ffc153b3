/* A value that is used once: the name of an entity is unique, so the value is the name, and the
 * state is its owner. Whoever wants a value claims it, writes it down, and confirms it. If he dies
 * in between, the claim lapses. A free value has no entity. See docs/guides/unique-values.md.
 */
#include "unique.h"

#include <string.h>

#include "spelling.h"
#include "unique.pb-c.h"

enum { LAPSE_MS = 10 * 60 * 1000, OWNER_BYTES_MAX = 512, ID_BYTES_MAX = 255 };

static const char LAPSE[] = "lapse";

/* Goes by the clock, since the reminder may be late. */
static bool is_free(const struct troupe_ctx *ctx, const Unique__Claim *claim)
{
    return *claim->owner == '\0' ||
           (claim->lapses_at_ms != 0 && claim->lapses_at_ms <= troupe_now_ms(ctx));
}

/* Returns whether the call was refused for its spelling. A value that somebody has is not judged:
 * it may come from tables, or have been claimed as `exact`. */
static bool refuse_spelling(struct troupe_ctx *ctx, const Unique__Claim *claim, bool exact)
{
    char plain[ID_BYTES_MAX + 1];
    if (exact || !is_free(ctx, claim))
        return false;
    const char *id = troupe_self_id_text(ctx);
    spelling_plain(id, plain);
    if (strlen(plain) == troupe_self_id(ctx).len && strcmp(id, plain) == 0)
        return false;
    troupe_fail(ctx, TROUPE_INVALID_ARGUMENT,
                "the value has uppercase letters, extra whitespace or invisible characters: call "
                "\"%s\". If they are significant, set \"exact\": true",
                plain);
    return true;
}

static int plan_lapse(struct troupe_ctx *ctx, uint64_t at_ms)
{
    return troupe_remind(ctx, LAPSE, at_ms, 0, TROUPE_CATCH_UP_ONCE, troupe_bytes_of(""));
}

/* Gives the value to the owner until that time; 0: for good. */
static enum troupe_outcome give(struct troupe_ctx *ctx, Unique__Claim *claim, const char *owner,
                                uint64_t until_ms)
{
    if (*owner == '\0')
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "owner: must not be empty");
    bool is_held = !is_free(ctx, claim);
    if (is_held && strcmp(claim->owner, owner) != 0)
        return troupe_fail(ctx, TROUPE_ALREADY_EXISTS, "the name belongs to another owner");
    if (is_held && (claim->lapses_at_ms == 0 || (until_ms != 0 && until_ms <= claim->lapses_at_ms)))
        return TROUPE_UNCHANGED;
    if ((until_ms != 0 && plan_lapse(ctx, until_ms) != 0) ||
        troupe_set_text(&claim->owner, owner) != 0)
        return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "out of memory");
    if (until_ms == 0)
        troupe_remind_cancel(ctx, LAPSE);
    claim->lapses_at_ms = until_ms;
    return TROUPE_DURABLE;
}

static enum troupe_outcome give_and_tell(struct troupe_ctx *ctx, Unique__Claim *claim,
                                         const char *owner, uint64_t until_ms)
{
    if (strlen(owner) > OWNER_BYTES_MAX)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "owner: at most %d bytes",
                           OWNER_BYTES_MAX);
    enum troupe_outcome outcome = give(ctx, claim, owner, until_ms);
    if (!is_free(ctx, claim) && strcmp(claim->owner, owner) == 0)
        troupe_reply_message(ctx, &claim->base);
    return outcome;
}

static enum troupe_outcome take_from(const Unique__Claim *claim, const char *owner)
{
    return *owner != '\0' && strcmp(claim->owner, owner) == 0 ? TROUPE_DELETE : TROUPE_UNCHANGED;
}

static enum troupe_outcome on_claim(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Unique__ClaimRequest *r = request;
    if (refuse_spelling(ctx, state, r->exact))
        return TROUPE_UNCHANGED;
    return give_and_tell(ctx, state, r->owner,
                         troupe_now_ms(ctx) + (r->lapse_ms == 0 ? LAPSE_MS : r->lapse_ms));
}

/* Takes a free value, too: a durable send may come after the lapse, and its sender uses the value
 * already. */
static enum troupe_outcome on_confirm(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Unique__OwnerRequest *r = request;
    return refuse_spelling(ctx, state, r->exact) ? TROUPE_UNCHANGED
                                                 : give_and_tell(ctx, state, r->owner, 0);
}

static enum troupe_outcome on_release(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Unique__OwnerRequest *r = request;
    if (*r->owner == '\0')
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "owner: must not be empty");
    return refuse_spelling(ctx, state, r->exact) ? TROUPE_UNCHANGED : take_from(state, r->owner);
}

static enum troupe_outcome on_owner(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Unique__Claim *claim = state;
    const Unique__ReadRequest *r = request;
    if (!refuse_spelling(ctx, claim, r->exact) && !is_free(ctx, claim))
        troupe_reply_message(ctx, &claim->base);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome on_forget(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Unique__Claim *claim = state;
    const Unique__ForgetRequest *r = request;
    size_t len = strlen(r->kind);
    if (len == 0 || *r->id == '\0')
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "kind and id: must not be empty");
    bool owns = strncmp(claim->owner, r->kind, len) == 0 && claim->owner[len] == '/' &&
                strcmp(claim->owner + len + 1, r->id) == 0;
    return owns ? TROUPE_DELETE : TROUPE_UNCHANGED;
}

static enum troupe_outcome on_info(struct troupe_ctx *ctx, void *state,
                                   const struct troupe_info *info)
{
    const Unique__Claim *claim = state;
    if (claim->lapses_at_ms == 0)
        return TROUPE_UNCHANGED;
    if (info->type == TROUPE_INFO_REMINDER)
        return TROUPE_DELETE;
    if (info->type == TROUPE_INFO_TAKEN && plan_lapse(ctx, claim->lapses_at_ms) != 0)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "lapses_at_ms: is no time in ms");
    return TROUPE_UNCHANGED;
}

#define TAKES(request) &unique__##request##_request__descriptor, &unique__claim__descriptor

static const struct troupe_method methods[] = {
    {"claim", TAKES(claim), TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST, on_claim},
    {"confirm", TAKES(owner), TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST, on_confirm},
    {"release", TAKES(owner), TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST, on_release},
    {"owner", TAKES(read), TROUPE_METHOD_READ, on_owner},
    {"forget", TAKES(forget), TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST, on_forget},
};

const struct troupe_kind unique_kind = {.name = "unique",
                                        .methods = methods,
                                        .methods_n = sizeof methods / sizeof *methods,
                                        .state = &unique__claim__descriptor,
                                        .state_is_message = true,
                                        .info = on_info};
