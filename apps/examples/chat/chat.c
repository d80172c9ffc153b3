/* A chat room. Lines are durable: who has said something and got an answer will be read. Who is
 * there and who types may be lost, and is known again as soon as they read on.
 *
 * A room tells each line to whoever watches its topic, `troupe watch chat:lobby`, and shows the
 * latest lines to who comes in. All lines are in the log "lines"; the state repeats the latest for
 * the view. */
#include <string.h>

#include "chat.pb-c.h"
#include "troupe/entity.h"
#include "troupe/error.h"

enum {
    LINES_READ = 100,
    LINES_SHOWN = 20,
    MEMBERS_MAX = 200,
    NAME_BYTES_MAX = 64,
    TEXT_BYTES_MAX = 1000,
    SILENCE_MS = 60000, /* who is silent for so long has left */
    TYPING_MS = 5000,
};

static int look_again(struct troupe_ctx *ctx, uint64_t in_ms)
{
    return troupe_timer_set_named(ctx, "silence", in_ms, troupe_bytes(NULL, 0));
}

/* The member of that name, who is there from now on. NULL: the call has been answered already. */
static Chat__Member *meet(struct troupe_ctx *ctx, Chat__Room *room, const char *name)
{
    Chat__Member *member = NULL;
    for (size_t i = 0; i < room->n_members && member == NULL; i++)
        member = strcmp(room->members[i]->name, name) == 0 ? room->members[i] : NULL;
    if (member == NULL && (*name == '\0' || strlen(name) > NAME_BYTES_MAX))
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "name: 1 to 64 bytes"), NULL;
    if (member == NULL && room->n_members == MEMBERS_MAX)
        return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "the room is full"), NULL;
    if (member == NULL) {
        member = troupe_list_add(&room->n_members, &room->members, &chat__member__descriptor);
        if (member == NULL || troupe_set_text(&member->name, name) != 0 ||
            (room->n_members == 1 && look_again(ctx, SILENCE_MS) != 0))
            return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "out of memory"), NULL;
    }
    member->seen_ms = troupe_now_ms(ctx);
    return member;
}

/* What who comes in sees at once: the room, with its latest lines. */
static int show(struct troupe_ctx *ctx, const Chat__Room *room)
{
    Chat__Room seen = *room;
    if (seen.n_lines > LINES_SHOWN) {
        seen.lines += seen.n_lines - LINES_SHOWN;
        seen.n_lines = LINES_SHOWN;
    }
    seen.n_members = 0;
    return troupe_view_set_message(ctx, &seen.base);
}

/* Appends the next line to the log, after those of a room that was saved before it had a log. */
static int append(struct troupe_ctx *ctx, const Chat__Room *room, const Chat__SayRequest *r)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < room->n_lines; i++)
        if (room->lines[i]->number > room->logged)
            rc = troupe_entry_append_message(ctx, "lines", &room->lines[i]->base, NULL);
    Chat__Line line = CHAT__LINE__INIT;
    line.number = room->last + 1;
    line.name = r->name;
    line.text = r->text;
    line.at_ms = troupe_now_ms(ctx);
    return rc != 0 ? rc : troupe_entry_append_message(ctx, "lines", &line.base, NULL);
}

static enum troupe_outcome say(struct troupe_ctx *ctx, void *state, const void *request)
{
    Chat__Room *room = state;
    const Chat__SayRequest *r = request;
    if (*r->text == '\0' || strlen(r->text) > TEXT_BYTES_MAX)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "text: 1 to 1000 bytes");
    int rc = append(ctx, room, r);
    if (rc != 0)
        return troupe_fail(ctx, TROUPE_UNAVAILABLE, "cannot append the line: %s",
                           troupe_error_text(rc));
    Chat__Member *member = meet(ctx, room, r->name);
    if (member == NULL)
        return TROUPE_UNCHANGED; /* a failed call appends nothing */
    Chat__Line *line = troupe_list_add(&room->n_lines, &room->lines, &chat__line__descriptor);
    if (line == NULL || troupe_set_text(&line->name, r->name) != 0 ||
        troupe_set_text(&line->text, r->text) != 0)
        return troupe_crash(ctx, "out of memory"); /* back to the last saved state */
    line->number = room->logged = ++room->last;
    line->at_ms = member->seen_ms;
    member->typing_ms = 0;
    if (room->n_lines > LINES_SHOWN)
        troupe_list_remove(&room->n_lines, &room->lines, 0, room->n_lines - LINES_SHOWN);
    if (troupe_publish_message(ctx, NULL, &line->base) != 0 || show(ctx, room) != 0)
        return troupe_crash(ctx, "out of memory");
    Chat__SayAnswer answer = CHAT__SAY_ANSWER__INIT;
    answer.number = line->number;
    troupe_reply_message(ctx, &answer.base);
    return TROUPE_DURABLE;
}

static enum troupe_outcome type(struct troupe_ctx *ctx, void *state, const void *request)
{
    Chat__Member *member = meet(ctx, state, ((const Chat__NameRequest *)request)->name);
    if (member == NULL)
        return TROUPE_UNCHANGED;
    member->typing_ms = member->seen_ms + TYPING_MS;
    return TROUPE_TRANSIENT;
}

/* Returns the log's key of a line. An older room has lost its first lines, so the two can differ.
 */
static struct troupe_bytes key_of(struct troupe_ctx *ctx, const Chat__Room *room, uint64_t number)
{
    uint64_t lost = room->logged + 1 - troupe_entries_next(ctx, "lines");
    return troupe_seq_key(ctx, number > lost ? number - lost : 0);
}

static void read_log(struct troupe_ctx *ctx, const Chat__Room *room, const Chat__ReadRequest *r)
{
    struct troupe_range range = {
        .after = key_of(ctx, room, r->after), .limit = LINES_READ, .reverse = true};
    if (r->before != 0)
        range.before = key_of(ctx, room, r->before);
    uint64_t call = troupe_reply_later(ctx);
    if (call != 0 && troupe_entries_read(ctx, "lines", &range, call) != 0)
        troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "too many reads");
}

/* Answers the call that read_log has deferred. */
static enum troupe_outcome reply_with_lines(struct troupe_ctx *ctx, const Chat__Room *room,
                                            const struct troupe_info *info)
{
    Chat__Line *lines[LINES_READ];
    Chat__Room answer = *room;
    answer.lines = lines;
    answer.n_lines = 0;
    for (size_t i = info->entries_n; i-- > 0;) {
        Chat__Line *line = troupe_parse(ctx, &chat__line__descriptor, info->entries[i].value);
        if (line == NULL)
            return troupe_crash(ctx, "cannot parse a saved line");
        lines[answer.n_lines++] = line;
    }
    if (info->status == TROUPE_OK)
        troupe_reply_message_to(ctx, info->tag, &answer.base);
    else
        troupe_fail_to(ctx, info->tag, info->status, "cannot read the lines");
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome read(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Chat__ReadRequest *r = request;
    if (*r->name != '\0' && meet(ctx, state, r->name) == NULL)
        return TROUPE_UNCHANGED;
    Chat__Room answer = *(const Chat__Room *)state; /* the same room, with fewer lines */
    for (; answer.n_lines > 0 && answer.lines[0]->number <= r->after; answer.n_lines--)
        answer.lines++;
    bool has_all = answer.n_lines == 0 || answer.lines[0]->number == r->after + 1;
    while (r->before != 0 && answer.n_lines > 0 &&
           answer.lines[answer.n_lines - 1]->number >= r->before)
        answer.n_lines--;
    if (has_all || answer.logged != answer.last)
        troupe_reply_message(ctx, &answer.base);
    else
        read_log(ctx, state, r);
    return *r->name == '\0' ? TROUPE_UNCHANGED : TROUPE_TRANSIENT;
}

static enum troupe_outcome remove_silent(struct troupe_ctx *ctx, Chat__Room *room)
{
    for (size_t i = room->n_members; i-- > 0;)
        if (room->members[i]->seen_ms + SILENCE_MS <= troupe_now_ms(ctx))
            troupe_list_remove(&room->n_members, &room->members, i, 1);
    if (room->n_members > 0 && look_again(ctx, SILENCE_MS / 4) != 0)
        return troupe_crash(ctx, "out of memory");
    return TROUPE_TRANSIENT;
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    return info->type == TROUPE_INFO_ENTRIES ? reply_with_lines(ctx, state, info)
                                             : remove_silent(ctx, state);
}

/* Looks after members that were saved. When a room moves, its timer comes along. */
static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    if (((const Chat__Room *)*state)->n_members > 0)
        look_again(ctx, SILENCE_MS);
    return show(ctx, *state);
}

static const struct troupe_method methods[] = {
    {"say", &chat__say_request__descriptor, &chat__say_answer__descriptor, TROUPE_METHOD_DURABLE,
     say},
    {"type", &chat__name_request__descriptor, &chat__nothing__descriptor, TROUPE_METHOD_NO_IDS,
     type},
    {"read", &chat__read_request__descriptor, &chat__room__descriptor, TROUPE_METHOD_NO_IDS, read},
};

static const struct troupe_collection collections[] = {
    {.name = "lines", .is_log = true, .value = &chat__line__descriptor},
};

/* The rooms are public, and need no login. */
static const struct troupe_rule rules[] = {
    {"say", "@anybody"}, {"type", "@anybody"}, {"read", "@anybody"}};
static const struct troupe_policy policy = {
    .calls = rules, .calls_n = sizeof rules / sizeof rules[0], .view = "@anybody"};

static const struct troupe_kind chat = {
    .name = "chat",
    .methods = methods,
    .methods_n = sizeof methods / sizeof methods[0],
    .state = &chat__room__descriptor,
    .state_is_message = true,
    .events = &chat__line__descriptor,
    .view = &chat__room__descriptor,
    .start = start,
    .info = info,
    .collections = collections,
    .collections_n = 1,
    .policy = &policy,
};
TROUPE_PLUGIN("chat", "1", &chat)
