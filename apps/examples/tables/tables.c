/* A table is held for a guest for 15 minutes. Whoever comes later is told that it was given away:
 * exactly once, also if nodes die meanwhile. */
#include <stdlib.h>
#include <string.h>

#include "tables.pb-c.h"
#include "troupe/entity.h"

enum { HOLD_MS = 900000 };

static int notify(struct troupe_ctx *ctx, const char *guest, const char *text)
{
    Tables__Notice notice = TABLES__NOTICE__INIT;
    notice.text = (char *)(uintptr_t)text;
    return troupe_send_message(ctx, "guest", guest, "notify", &notice.base, 0);
}

static enum troupe_outcome reserve(struct troupe_ctx *ctx, void *state, const void *request)
{
    Tables__Table *table = state;
    const Tables__GuestRequest *r = request;
    if (*r->guest == '\0')
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "guest: must not be empty");
    if (*table->guest != '\0')
        return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "the table is taken");
    uint64_t lapses_ms = troupe_now_ms(ctx) + HOLD_MS;
    if (troupe_remind(ctx, "lapse", lapses_ms, 0, TROUPE_CATCH_UP_ONCE, troupe_bytes(NULL, 0)) !=
            0 ||
        notify(ctx, r->guest, "your table is held for 15 minutes") != 0 ||
        troupe_set_text(&table->guest, r->guest) != 0)
        return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED,
                           "too many messages are pending: try again later");
    return TROUPE_DURABLE;
}

static enum troupe_outcome seat(struct troupe_ctx *ctx, void *state, const void *request)
{
    Tables__Table *table = state;
    const Tables__GuestRequest *r = request;
    if (*r->guest == '\0' || strcmp(table->guest, r->guest) != 0)
        return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "the table is not held for this guest");
    table->seated = true;
    troupe_remind_cancel(ctx, "lapse");
    return TROUPE_DURABLE;
}

static enum troupe_outcome clear(struct troupe_ctx *ctx, void *state, const void *request)
{
    (void)ctx;
    (void)state;
    (void)request;
    return TROUPE_DELETE; /* and its reminder with it */
}

/* The reminder is done if and only if the guest will be told. */
static enum troupe_outcome table_info(struct troupe_ctx *ctx, void *state,
                                      const struct troupe_info *info)
{
    Tables__Table *table = state;
    if (info->type != TROUPE_INFO_REMINDER)
        return TROUPE_UNCHANGED; /* a guest's name was wrong */
    if (notify(ctx, table->guest, "your table was given to another guest") != 0 ||
        troupe_set_text(&table->guest, "") != 0)
        return troupe_crash(ctx, "too many messages are pending"); /* the reminder comes again */
    return TROUPE_DURABLE;
}

static enum troupe_outcome take_notice(struct troupe_ctx *ctx, void *state, const void *request)
{
    Tables__Guest *guest = state;
    const Tables__Notice *notice = request;
    char **notices = realloc(guest->notices, (guest->n_notices + 1) * sizeof *notices);
    if (notices == NULL)
        return troupe_fail(ctx, TROUPE_UNAVAILABLE, "out of memory"); /* it comes again */
    guest->notices = notices;
    notices[guest->n_notices] = strdup(notice->text);
    if (notices[guest->n_notices] == NULL)
        return troupe_fail(ctx, TROUPE_UNAVAILABLE, "out of memory");
    guest->n_notices++;
    return TROUPE_DURABLE;
}

/* The requests name the guest, so users may call nothing. A back end needs $bypass. */
static const struct troupe_policy closed = {};

#define REQUEST &tables__guest_request__descriptor, &tables__table__descriptor
static const struct troupe_method table_methods[] = {
    {"reserve", REQUEST, TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST, reserve},
    {"seat", REQUEST, TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST, seat},
    {"clear", REQUEST, TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST, clear},
};
static const struct troupe_kind table = {.name = "table",
                                         .methods = table_methods,
                                         .methods_n = 3,
                                         .info = table_info,
                                         .state = &tables__table__descriptor,
                                         .state_is_message = true,
                                         .policy = &closed};

static const struct troupe_method guest_methods[] = {
    {"notify", &tables__notice__descriptor, &tables__guest__descriptor,
     TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST, take_notice},
};
static const struct troupe_kind guest = {.name = "guest",
                                         .methods = guest_methods,
                                         .methods_n = 1,
                                         .state = &tables__guest__descriptor,
                                         .state_is_message = true,
                                         .policy = &closed};

TROUPE_PLUGIN("tables", "1", &table, &guest)
