/* See room.h. */
#include "tools/sim/workers/room.h"

#include <stdio.h>
#include <string.h>

#include "proto/json/scan.h"
#include "tools/sim/json.h"

enum { LETTER_BYTES = 128, CHANGE_BYTES = 64, RECIPIENT_BYTES = 160 };

static int64_t amount(struct troupe_bytes json, const char *name)
{
    return (int64_t)sim_json_number(sim_json_member(json, name));
}

struct script_room script_room_read(struct troupe_bytes json)
{
    return (struct script_room){.state = amount(json, "state"),
                                .sends = amount(json, "sends"),
                                .reminders = amount(json, "reminders"),
                                .plan_bytes = amount(json, "plan_bytes"),
                                .timers = amount(json, "timers"),
                                .deferred = amount(json, "deferred"),
                                .letter_bytes = amount(json, "letter_bytes"),
                                .entry_bytes = amount(json, "entry_bytes"),
                                .to = sim_json_member(json, "to")};
}

static bool use(int64_t *left, size_t n)
{
    *left -= (int64_t)n;
    return *left >= 0;
}

static bool is_deliverable(const struct script_room *room, struct troupe_bytes effect)
{
    struct troupe_bytes kind = sim_json_element(effect, 1), method = sim_json_element(effect, 3);
    char name[RECIPIENT_BYTES];
    snprintf(name, sizeof name, "%.*s.%.*s", (int)kind.len - 1, (const char *)kind.data,
             (int)method.len - 1, (const char *)method.data + 1);
    return memmem(room->to.data, room->to.len, name, strlen(name)) != NULL;
}

/* `names` is a list of JSON strings. */
static bool is_one_of(struct troupe_bytes name, const char *names)
{
    return memmem(names, strlen(names), name.data, name.len) != NULL;
}

static bool take(struct script_room *room, struct troupe_bytes effect)
{
    struct troupe_bytes name = sim_json_element(effect, 0);
    if (is_one_of(name, "\"send\""))
        return is_deliverable(room, effect) && use(&room->sends, 1) &&
               use(&room->plan_bytes, effect.len);
    if (is_one_of(name, "\"remind\""))
        return use(&room->reminders, 1) && use(&room->plan_bytes, effect.len);
    if (is_one_of(name, "\"cast\"") && !is_deliverable(room, effect))
        return false;
    if (is_one_of(name, "\"cast\",\"publish\""))
        return use(&room->letter_bytes, effect.len + LETTER_BYTES);
    if (is_one_of(name, "\"put\",\"remove\",\"trim\",\"clear\""))
        return use(&room->entry_bytes, effect.len + CHANGE_BYTES);
    if (is_one_of(name, "\"timer\""))
        return use(&room->timers, 1);
    if (is_one_of(name, "\"later\""))
        return use(&room->deferred, 1);
    return is_one_of(name,
                     "\"view\",\"answer\",\"refuse\",\"forget\",\"unsubscribe\",\"cancel_task\"");
}

bool script_room_take(struct script_room *room, struct troupe_bytes effects)
{
    for (size_t at = 0; at < effects.len;) {
        struct json_scan s = json_scan(troupe_bytes(effects.data + at, effects.len - at));
        struct troupe_bytes effect;
        if (!json_scan_value(&s, &effect) || !take(room, effect))
            return false;
        at = (size_t)(effect.data - effects.data) + effect.len + 1;
    }
    return true;
}
