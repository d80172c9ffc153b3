/* Bookings at gigbook's venues (apps/gigbook). In a round a thread has a venue of its own, at which
 * several guests want the same slots at the same time: they travel in one batch. Each slot may be
 * given to one of them only; who was told that it is his finds it in the venue's list; and that
 * list and those of the guests, whom the venue tells by durable sends, must be the same in the end.
 */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "tools/chaos/clients/clients.h"

enum { BOOKERS_N = 4, GUESTS_N = 3, SLOTS_N = 24 };

struct round {
    char venue[64], guests[GUESTS_N][72];
    struct {
        bool told[GUESTS_N], unsure[GUESTS_N];
    } slots[SLOTS_N];
};

static atomic_ullong booked_n, refused_n;

static void slot_text(uint32_t slot, char text[24])
{
    snprintf(text, 24, "2040-01-%02uT%02u:00Z", 1 + slot / 24 % 28, slot % 24);
}

static bool ask(struct clients *c, const char *kind, const char *id, const char *method,
                const char *json, struct reply *reply)
{
    const struct call call = {.load = "bookings",
                              .kind = kind,
                              .id = id,
                              .method = method,
                              .payload = troupe_bytes_of(json),
                              .json = true};
    return clients_insist(c, &call, reply);
}

/* Both guests want it at once. */
static void compete(struct clients *c, struct round *r, uint32_t slot, uint32_t first)
{
    char text[24], json[200];
    struct troupe_batch *batch = troupe_batch_new(c->client);
    struct reply reply = {.begin_ns = clients_now_ns()};
    slot_text(slot, text);
    for (uint32_t i = 0; i < 2; i++) {
        snprintf(json, sizeof json, "{\"slot\":\"%s\",\"user\":\"%s\",\"reference\":\"chaos\"}",
                 text, r->guests[(first + i) % GUESTS_N]);
        troupe_batch_add(batch, troupe_bytes_of("venue"), troupe_bytes_of(r->venue),
                         troupe_bytes_of("book"), troupe_bytes_of(json), TROUPE_ACK_DURABLE,
                         TROUPE_CALL_JSON);
    }
    bool sent = troupe_batch_send_wait(batch, CALL_MS) == 0;
    reply.end_ns = clients_now_ns();
    for (uint32_t i = 0; sent && i < 2; i++) {
        const struct troupe_call_result *result = troupe_batch_result(batch, i);
        const struct call call = {
            .load = "bookings", .kind = "venue", .id = r->venue, .method = "book"};
        char message[200];
        snprintf(message, sizeof message, "%.*s", (int)result->message.len,
                 result->message.len > 0 ? (const char *)result->message.data : "");
        reply.status = result->status;
        tally_call(&call, &reply, message);
        uint32_t guest = (first + i) % GUESTS_N;
        r->slots[slot].told[guest] = result->status == TROUPE_OK;
        r->slots[slot].unsure[guest] =
            result->status != TROUPE_OK && result->status != TROUPE_ALREADY_EXISTS;
        atomic_fetch_add(result->status == TROUPE_OK ? &booked_n : &refused_n, 1);
    }
    troupe_batch_free(batch);
}

/* ---- looking ---- */

/* Whether the list {"bookings":[{"slot":…, "user":…}]} has that, and how often; user NULL: any. */
static uint32_t find(const json_t *list, const char *slot, const char *user)
{
    size_t i;
    const json_t *one;
    uint32_t n = 0;
    json_array_foreach(json_object_get(list, "bookings"), i, one)
    {
        const char *whose = json_string_value(json_object_get(one, "user"));
        const char *when = json_string_value(json_object_get(one, "slot"));
        n += when != NULL && strcmp(when, slot) == 0 &&
             (user == NULL || (whose != NULL && strcmp(whose, user) == 0));
    }
    return n;
}

static json_t *list_of(struct clients *c, const char *kind, const char *id, struct reply *reply)
{
    json_t *list = ask(c, kind, id, "bookings", "{}", reply)
                       ? json_loadb((const char *)reply->data, reply->len, 0, NULL)
                       : NULL;
    if (list == NULL)
        say_wrong(c, "bookings", "%s/%s cannot tell its bookings: %s", kind, id, reply->data);
    return list;
}

static void check_venue(struct clients *c, const struct round *r, const json_t *list)
{
    char text[24];
    for (uint32_t s = 0; s < SLOTS_N; s++) {
        uint32_t told = 0;
        slot_text(s, text);
        if (find(list, text, NULL) > 1)
            say_wrong(c, "bookings", "venue/%s has given %s away twice", r->venue, text);
        for (uint32_t g = 0; g < GUESTS_N; g++) {
            bool his = find(list, text, r->guests[g]) > 0, was_told = r->slots[s].told[g];
            told += was_told;
            if (was_told && !his)
                say_wrong(c, "bookings", "venue/%s has lost the booking of %s by user/%s", r->venue,
                          text, r->guests[g]);
            if (his && !was_told && !r->slots[s].unsure[g])
                say_wrong(c, "bookings", "venue/%s has given %s to user/%s, who was refused it",
                          r->venue, text, r->guests[g]);
        }
        if (told > 1)
            say_wrong(c, "bookings", "venue/%s has promised %s to %u guests", r->venue, text, told);
    }
}

/* Whether each guest knows what the venue has for him, and nothing else. */
static bool do_guests_agree(struct clients *c, const struct round *r, const json_t *venue,
                            struct reply *reply)
{
    char text[24];
    bool agree = true;
    for (uint32_t g = 0; g < GUESTS_N && agree; g++) {
        json_t *own = list_of(c, "user", r->guests[g], reply);
        for (uint32_t s = 0; own != NULL && s < SLOTS_N; s++) {
            slot_text(s, text);
            agree = agree && find(venue, text, r->guests[g]) == find(own, text, NULL);
        }
        json_decref(own);
    }
    return agree;
}

static void look(struct clients *c, const struct round *r, struct reply *reply)
{
    uint64_t since_ns = clients_now_ns();
    json_t *list = list_of(c, "venue", r->venue, reply);
    if (list == NULL)
        return;
    check_venue(c, r, list);
    while (!do_guests_agree(c, r, list, reply)) {
        if (!clients_are_patient(c, since_ns)) {
            say_wrong(c, "bookings", "the guests of venue/%s do not know what they have booked",
                      r->venue);
            break;
        }
        clients_pause(100);
        json_decref(list); /* a booking without an answer may have come since */
        list = list_of(c, "venue", r->venue, reply);
    }
    json_decref(list);
}

static void work(struct clients *c, uint32_t thread)
{
    struct reply reply;
    uint64_t dice = c->seed * 1000 + 400 + thread;
    for (uint32_t n = 0; !atomic_load(&c->over); n++) {
        struct round r = {0};
        snprintf(r.venue, sizeof r.venue, "v-%s-%u-%u", c->run, thread, n);
        for (uint32_t g = 0; g < GUESTS_N; g++)
            snprintf(r.guests[g], sizeof r.guests[g], "%s-%u", r.venue, g);
        if (!ask(c, "venue", r.venue, "create", "{\"name\":\"Hall\",\"country\":\"NL\"}", &reply)) {
            say_wrong(c, "bookings", "venue/%s cannot be created: %s", r.venue, reply.data);
            return;
        }
        for (uint32_t s = 0; s < SLOTS_N && !atomic_load(&c->over); s++) {
            compete(c, &r, s, (uint32_t)clients_roll(&dice, GUESTS_N));
            for (int i = 0; i < 4; i++)
                clients_think(c, &dice);
        }
        look(c, &r, &reply);
    }
}

static void end(struct clients *c)
{
    (void)c;
    say_verdict("bookings", booked_n + refused_n,
                "%llu bookings, %llu refused: none lost, no slot given away twice", booked_n,
                refused_n);
}

const struct load bookings_load = {"bookings", BOOKERS_N, work, end};
