/* Reminders with a calendar schedule. A row has the schedule as text, and the time of the next
 * turn. Each turn computes the following one with the owner's current time zone data. */
#ifndef TROUPE_NODE_PLANS_ENTITY_SCHEDULE_H
#define TROUPE_NODE_PLANS_ENTITY_SCHEDULE_H

#include "node/effects/self.h"
#include "node/plans/entity/calendar/calendar.h"
#include "node/plans/entity/plans.h"
#include "troupe/entity.h"

enum { SCHEDULE_ZONE_BYTES_MAX = 63 };

/* A calendar schedule, allocated as one heap block. */
struct plan_schedule {
    char zone[SCHEDULE_ZONE_BYTES_MAX + 1];
    char cron[];
};

/* Validates a user's schedule, and computes its first turn. The caller frees *s. Returns 0,
 * TROUPE_ENOMEM, or with a reason TROUPE_EINVAL, or TROUPE_EMALFORMED if the node's zones are
 * missing or damaged. */
int schedule_new(struct plan_schedule **s, const struct runtime_config *config, const char *cron,
                 const char *zone, uint64_t now_ms, uint64_t *due_ms, char why[CRON_WHY_BYTES]);
/* Copies a saved schedule, even if this node lacks its zone. Returns 0, TROUPE_EMALFORMED or
 * TROUPE_ENOMEM. */
int schedule_read(struct plan_schedule **s, struct troupe_bytes cron, struct troupe_bytes zone);
/* Is like plans_turn, for any reminder. Returns false, with a reason, if this node cannot evaluate
 * the schedule. */
bool schedule_turn(const struct runtime_config *config, const struct plan_reminder *r,
                   uint64_t now_ms, struct plan_turn *turn, char why[CRON_WHY_BYTES]);
/* Returns whether the reminder repeats with this period or, unless `s` is NULL, this schedule. */
bool schedule_is_same(const struct plan_reminder *r, uint64_t period_ms,
                      const struct plan_schedule *s);
/* Decides on a reminder without `cron` that an entity's `start` sets again, so that no load
 * postpones or repeats a turn. `is_fixed`: *due_ms is a time of the author's, and no delay from
 * now. Returns true if the old reminder's turn stays, and sets *due_ms to it. If the times of a
 * repeating reminder have changed while a turn is due, moves *due_ms back to the latest of the new
 * times. */
bool schedule_continues(const struct plan_reminder *old, uint64_t period_ms, bool is_fixed,
                        uint64_t now_ms, uint64_t *due_ms);

/* ---- reminders.c ---- */

/* Applies the catch-up policy to a due reminder with `over` further turns that are due, too. The
 * caller advances the turn's due_ms by `missed` turns, and sets next_ms. */
struct plan_turn plans__catch_up(const struct plan_reminder *r, uint64_t over);

/* ---- api.c ---- */

/* A reminder to set. */
struct reminder_spec {
    const char *name;
    uint64_t due_ms, period_ms;
    bool is_fixed;                  /* see schedule_continues */
    struct plan_schedule *schedule; /* set by api__remind_cron, like due_ms */
    enum troupe_catch_up catch_up;
    struct troupe_bytes payload;
    uint64_t tag; /* ignored if the turn of an earlier reminder stays */
};

/* Is like troupe_remind. */
int api__remind(struct troupe_ctx *ctx, const struct reminder_spec *spec);
/* Is like troupe_remind_cron. If the schedule itself is refused, writes the reason to `why`, which
 * is otherwise empty. */
int api__remind_cron(struct troupe_ctx *ctx, struct reminder_spec spec, const char *cron,
                     const char *zone, char why[CRON_WHY_BYTES]);

#endif
