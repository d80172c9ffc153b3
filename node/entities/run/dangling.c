/* See dangling.h. */
#include "node/entities/run/dangling.h"

#include <stdio.h>

enum {
    /* A field costs about 30 instructions, so whole searches take 0.01 % of a processor for each
     * method. The burst is 50,000 fields. */
    BUDGET_NS_PER_FIELD = 100000,
    BUDGET_FIELDS_PER_SEARCH = 8,
    BUDGET_BURST_MS = 5000,
    /* Around the search's own frame, where those of the callback were. */
    STACK_BELOW_BYTES = 64 << 10,
    STACK_ABOVE_BYTES = 4 << 10,
};

enum place { NOWHERE, GIVEN, SCRATCH, ID, STACK, STATIC };

struct loan {
    const struct troupe_ctx *ctx;
    struct troupe_bytes given[5], stack;
    size_t given_n;
    enum place first; /* where the first pointer led that was borrowed */
};

static struct troupe_bytes with_nul(const char *text)
{
    return troupe_bytes(text, text == NULL ? 0 : strlen(text) + 1);
}

static void open_loan(struct loan *loan, const struct troupe_ctx *ctx, struct dangling_scope scope)
{
    const struct troupe_info *info = scope.info;
    *loan = (struct loan){.ctx = ctx, .given = {scope.payload}, .given_n = 1};
    if (info == NULL)
        return;
    loan->given[0] = info->payload;
    loan->given[loan->given_n++] = info->id;
    loan->given[loan->given_n++] = with_nul(info->name);
    loan->given[loan->given_n++] = with_nul(info->kind);
    loan->given[loan->given_n++] = with_nul(info->method);
}

static enum place place_of(const struct loan *loan, const void *pointer)
{
    struct troupe_bytes chunk;
    for (size_t i = 0; i < loan->given_n; i++) {
        if (borrowed_has(loan->given[i], pointer))
            return GIVEN;
    }
    for (const struct arena_chunk *at = NULL;
         arena_next_chunk(&loan->ctx->es->scratch, &at, &chunk);) {
        if (borrowed_has(chunk, pointer))
            return SCRATCH;
    }
    if (borrowed_has(troupe_bytes(loan->ctx->e->id, loan->ctx->e->id_len), pointer))
        return ID;
    if (borrowed_has(loan->ctx->kind->image, pointer))
        return STATIC;
    return borrowed_has(loan->stack, pointer) ? STACK : NOWHERE;
}

static bool is_borrowed(void *data, const void *pointer)
{
    struct loan *loan = data;
    enum place place = place_of(loan, pointer);
    if (loan->first == NOWHERE)
        loan->first = place;
    return place != NOWHERE;
}

/* ---- words ---- */

static const char *name_place(const struct troupe_ctx *ctx, enum place place)
{
    if (place == STACK)
        return "a local variable";
    if (place == STATIC)
        return "a literal or a static variable";
    if (place == ID)
        return "the entity's id";
    if (place == SCRATCH && (ctx->scratched || !ctx->callable))
        return "the request or scratch memory";
    return ctx->m != NULL ? "the request" : "the callback's arguments";
}

static const char *name_cure(const struct borrowed_search *s)
{
    bool list = s->field->label == PROTOBUF_C_LABEL_REPEATED;
    if (s->field->type == PROTOBUF_C_TYPE_MESSAGE)
        return list ? "use troupe_list_add" : "copy the message to malloc'd memory";
    if (list && !s->element)
        return "copy the list to malloc'd memory";
    return s->field->type == PROTOBUF_C_TYPE_STRING ? "use troupe_set_text"
                                                    : "use troupe_set_bytes";
}

static void explain(struct troupe_ctx *ctx, const struct borrowed_search *s, enum place place)
{
    if (s->field == NULL)
        snprintf(ctx->crash, sizeof ctx->crash,
                 "the unknown fields of a %.60s point into %s: copy field by field", s->type->name,
                 name_place(ctx, place));
    else
        snprintf(ctx->crash, sizeof ctx->crash, "field `%.32s` points into %s: %s (in %.32s)",
                 s->field->name, name_place(ctx, place), name_cure(s), s->type->name);
}

/* ---- searches ---- */

/* Returns whether the state points into the loan. *fields_n: the cost. */
static bool search(struct troupe_ctx *ctx, struct loan *loan, bool drops, size_t *fields_n)
{
    struct kind *k = ctx->kind;
    struct borrowed_search s = {.is_borrowed = is_borrowed, .data = loan, .drops = drops};
    uintptr_t frame = (uintptr_t)__builtin_frame_address(0);
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): only compared */
    loan->stack.data = (const uint8_t *)(frame - STACK_BELOW_BYTES);
    loan->stack.len = STACK_BELOW_BYTES + STACK_ABOVE_BYTES;
    bool found = borrowed_find(&s, ctx->e->state);
    *fields_n = s.fields_n;
    if (!found)
        return false;
    explain(ctx, &s, loan->first);
    k->borrows = true;
    memset(k->search_ns, 0, (k->def->methods_n + 1) * sizeof *k->search_ns);
    return true;
}

/* Returns whether the state may point into the loan. */
static bool scan(const struct loan *loan, bool whole)
{
    const struct troupe_ctx *ctx = loan->ctx;
    struct troupe_bytes chunk;
    for (size_t i = 0; i < loan->given_n; i++) {
        if (loan->given[i].len > 0 &&
            borrowed_scan(ctx->kind->layout, ctx->e->state, loan->given[i], whole))
            return true;
    }
    for (const struct arena_chunk *at = NULL; arena_next_chunk(&ctx->es->scratch, &at, &chunk);) {
        if (borrowed_scan(ctx->kind->layout, ctx->e->state, chunk, whole))
            return true;
    }
    return false;
}

static void spend(struct troupe_ctx *ctx, size_t budget, size_t fields_n)
{
    uint64_t now_ns = ctx->es->fx->now.mono_ns, burst_ns = BUDGET_BURST_MS * NS_PER_MS;
    uint64_t *next_ns = &ctx->kind->search_ns[budget];
    if (ctx->kind->borrows)
        return;
    if (*next_ns + burst_ns < now_ns)
        *next_ns = now_ns - burst_ns;
    *next_ns += (fields_n + BUDGET_FIELDS_PER_SEARCH) * BUDGET_NS_PER_FIELD;
}

bool dangling__search(struct troupe_ctx *ctx, struct dangling_scope scope)
{
    struct loan loan;
    size_t fields_n;
    open_loan(&loan, ctx, scope);
    return search(ctx, &loan, true, &fields_n);
}

int dangling__check(struct troupe_ctx *ctx, struct dangling_scope scope, size_t budget, int outcome)
{
    struct loan loan;
    size_t fields_n;
    open_loan(&loan, ctx, scope);
    bool due = ctx->kind->search_ns[budget] <= ctx->es->fx->now.mono_ns;
    if (!due && outcome >= 0 && !scan(&loan, false)) /* after a crash all of it is freed */
        return outcome;
    if (search(ctx, &loan, true, &fields_n))
        return TROUPE_CRASH;
    if (due)
        spend(ctx, budget, fields_n);
    return outcome;
}

bool dangling__is_kept(struct troupe_ctx *ctx, bool drops)
{
    struct loan loan = {.ctx = ctx};
    size_t fields_n;
    return ctx->kind->layout != NULL && scan(&loan, true) && search(ctx, &loan, drops, &fields_n);
}
