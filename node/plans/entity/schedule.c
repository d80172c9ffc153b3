/* See schedule.h. */
#include "node/plans/entity/schedule.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "troupe/error.h"

#define BLANKS " \t\r\n"

static bool is_printable(struct troupe_bytes text, size_t max)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < ' ' || text.data[i] > '~')
            return false;
    }
    return text.len > 0 && text.len <= max;
}

int schedule_read(struct plan_schedule **s, struct troupe_bytes cron, struct troupe_bytes zone)
{
    if (!is_printable(cron, CRON_BYTES_MAX) || !is_printable(zone, SCHEDULE_ZONE_BYTES_MAX))
        return TROUPE_EMALFORMED;
    *s = calloc(1, sizeof **s + cron.len + 1);
    if (*s == NULL)
        return TROUPE_ENOMEM;
    memcpy((*s)->zone, zone.data, zone.len);
    memcpy((*s)->cron, cron.data, cron.len);
    return 0;
}

static bool load_zone(struct tzif *z, const struct runtime_config *config, const char *name,
                      char why[CRON_WHY_BYTES])
{
    struct troupe_bytes file = {0};
    *z = (struct tzif){0};
    if (strcasecmp(name, "UTC") == 0 || strcasecmp(name, "Etc/UTC") == 0)
        return true;
    if (config->find_zone != NULL)
        file = config->find_zone(config->zones_data, name);
    if (tzif_parse(z, file))
        return true;
    if (file.len == 0)
        snprintf(why, CRON_WHY_BYTES,
                 "unknown time zone \"%s\": expected an IANA name such as Europe/Berlin. If the "
                 "name is correct, install or update tzdata on the node",
                 name);
    else
        snprintf(why, CRON_WHY_BYTES,
                 "the data of time zone \"%s\" is invalid: reinstall tzdata on the node, then run "
                 "`troupe reload`",
                 name);
    return false;
}

/* Returns false if the zone's file is damaged, or the node has no zones at all. */
static bool is_unknown_name(const struct runtime_config *config, const char *name)
{
    return config->find_zone == NULL ||
           (config->find_zone(config->zones_data, name).len == 0 &&
            config->find_zone(config->zones_data, "America/New_York").len > 0);
}

/* Removes the whitespace around a zone's name. Returns "UTC" if there is no name. */
static struct troupe_bytes trim_zone(const char *zone)
{
    struct troupe_bytes name = troupe_bytes_of(zone == NULL ? "" : zone + strspn(zone, BLANKS));
    while (name.len > 0 && strchr(BLANKS, name.data[name.len - 1]) != NULL)
        name.len--;
    return name.len == 0 ? troupe_bytes_of("UTC") : name;
}

int schedule_new(struct plan_schedule **s, const struct runtime_config *config, const char *cron,
                 const char *zone, uint64_t now_ms, uint64_t *due_ms, char why[CRON_WHY_BYTES])
{
    struct calendar c;
    char name[SCHEDULE_ZONE_BYTES_MAX + 1] = "";
    struct troupe_bytes trimmed = trim_zone(zone);
    if (!is_printable(trimmed, SCHEDULE_ZONE_BYTES_MAX)) {
        snprintf(why, CRON_WHY_BYTES,
                 "invalid time zone: expected an IANA name of up to 63 ASCII characters, such as "
                 "America/Sao_Paulo");
        return TROUPE_EINVAL;
    }
    memcpy(name, trimmed.data, trimmed.len);
    if (!cron_parse(&c.cron, cron == NULL ? "" : cron, why))
        return TROUPE_EINVAL;
    if (!load_zone(&c.zone, config, name, why))
        return is_unknown_name(config, name) ? TROUPE_EINVAL : TROUPE_EMALFORMED;
    *due_ms = calendar_next(&c, now_ms);
    return schedule_read(s, troupe_bytes_of(c.cron.text), trimmed);
}

bool schedule_turn(const struct runtime_config *config, const struct plan_reminder *r,
                   uint64_t now_ms, struct plan_turn *turn, char why[CRON_WHY_BYTES])
{
    struct calendar c;
    uint64_t latest_ms = r->due_ms;
    if (r->schedule == NULL) {
        *turn = plans_turn(r, now_ms);
        return true;
    }
    if (!cron_parse(&c.cron, r->schedule->cron, why) ||
        !load_zone(&c.zone, config, r->schedule->zone, why))
        return false;
    *turn = plans__catch_up(r, calendar_advance(&c, &latest_ms, now_ms, UINT64_MAX));
    calendar_advance(&c, &turn->due_ms, now_ms, turn->missed);
    turn->next_ms = calendar_next(&c, turn->due_ms);
    return true;
}

bool schedule_is_same(const struct plan_reminder *r, uint64_t period_ms,
                      const struct plan_schedule *s)
{
    if (s == NULL)
        return period_ms != 0 && r->period_ms == period_ms;
    return r->schedule != NULL && strcmp(r->schedule->cron, s->cron) == 0 &&
           strcmp(r->schedule->zone, s->zone) == 0;
}

bool schedule_continues(const struct plan_reminder *old, uint64_t period_ms, bool is_fixed,
                        uint64_t now_ms, uint64_t *due_ms)
{
    bool is_due = old->due_ms <= now_ms;
    if (old->schedule != NULL || (old->parked && period_ms == 0) || old->period_ms != period_ms)
        return false;
    bool continues = period_ms == 0 ? is_due || (is_fixed && *due_ms == old->due_ms)
                                    : !is_fixed || *due_ms % period_ms == old->due_ms % period_ms;
    if (continues) {
        *due_ms = old->due_ms;
    } else if (period_ms != 0 && is_due && *due_ms > now_ms) {
        uint64_t back_ms = (*due_ms - now_ms + period_ms - 1) / period_ms * period_ms;
        *due_ms = back_ms < *due_ms ? *due_ms - back_ms : now_ms;
    }
    return continues;
}
