/* See hand.h. Here is what the kind `jar` does when it is called. */
#include "tests/sim/hand_jar.h"

#include <string.h>

#include "base/invariant.h"
#include "base/name.h"

json_t *jar_hello(const struct hands *hs)
{
    static const char *const methods[][2] = {
        {"put", "durable"},   {"soon", "soon"},       {"volatile", "volatile"},
        {"list", "read"},     {"refuse", "durable"},  {"fail", "durable"},
        {"die", "durable"},   {"hang", "durable"},    {"remind", "durable"},
        {"tick", "volatile"}, {"pass", "durable"},    {"tell", "durable"},
        {"hear", "volatile"}, {"later", "durable"},   {"answer", "durable"},
        {"two", "durable"},   {"gone", "delete"},     {"ask", "durable"},
        {"fill", "durable"},  {"at_once", "durable"}, {"toss", "durable"},
        {"do", "durable"}};
    json_t *all = json_array(),
           *handles = json_pack("[ssss]", "timer", "reminder", "event", "sent");
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++)
        json_array_append_new(all, json_pack("{s:s,s:s,s:i}", "name", methods[i][0], "keep",
                                             methods[i][1], "timeout_ms", 1000));
    if (hs->starts)
        json_array_append_new(handles, json_string("start"));
    if (hs->is_told_taken)
        json_array_append_new(handles, json_string("taken"));
    if (hs->upgrades)
        json_array_append_new(handles, json_string("upgrade"));
    return json_pack("{s:i,s:s,s:[{s:s,s:i,s:o,s:o}]}", "protocol", 1, "program", "hand", "kinds",
                     "name", "jar", "state_version", (int)hs->state_version, "handles", handles,
                     "methods", all);
}

/* ---- handlers ---- */

struct run {
    struct hands *hs;
    struct hand *hand;
    json_t *state, *effects, *request; /* state: an object with the list n */
    const char *id;
    uint64_t now_ms, random;
};

static json_t *worked(struct run *r, const char *keep, json_t *reply, bool changed)
{
    return json_pack("[s,o,O?,O]", keep, reply, changed ? r->state : NULL, r->effects);
}

static json_t *put(struct run *r, const char *keep, json_int_t number)
{
    json_t *all = json_object_get(r->state, "n");
    json_array_append_new(all, json_integer(number));
    return worked(r, keep, json_integer((json_int_t)json_array_size(all)), true);
}

static void effect(struct run *r, json_t *e)
{
    INVARIANT(e != NULL);
    json_array_append_new(r->effects, e);
}

static json_int_t member(const struct run *r, const char *name)
{
    return json_integer_value(json_object_get(r->request, name));
}

static const char *text_of(const struct run *r, const char *name, const char *fallback)
{
    const char *text = json_string_value(json_object_get(r->request, name));
    return text == NULL ? fallback : text;
}

static json_t *plan(struct run *r, const char *method)
{
    json_int_t ms = member(r, "ms");
    if (strcmp(method, "remind") == 0)
        effect(r, json_pack("[s,s,I,I,s,O]", "remind", text_of(r, "name", "r"),
                            (json_int_t)r->now_ms + ms, member(r, "period"), "once", r->request));
    else if (strcmp(method, "tick") == 0)
        effect(r, json_pack("[s,s,I,O]", "timer", text_of(r, "name", "t"), ms, r->request));
    else if (strcmp(method, "pass") == 0)
        effect(r, json_pack("[s,s,s,s,O,i]", "send", "jar", text_of(r, "to", ""),
                            text_of(r, "method", "put"), r->request, 0));
    else if (strcmp(method, "hear") == 0)
        effect(r, json_pack("[s,s]", "subscribe", text_of(r, "topic", "")));
    else
        return NULL;
    return worked(r, "durable", json_null(), false);
}

/* Does the effect of the request so many times. One whose name is null has another name each time.
 */
static json_t *do_all(struct run *r)
{
    const json_t *wanted = json_object_get(r->request, "effect");
    char name[8];
    for (json_int_t i = 0; i < member(r, "times"); i++) {
        json_t *one = json_deep_copy(wanted);
        snprintf(name, sizeof name, "%d", (int)i);
        if (json_is_null(json_array_get(one, 1)))
            json_array_set_new(one, 1, json_string(name));
        effect(r, one);
    }
    return worked(r, "durable", json_null(), false);
}

/* A timer before what cannot be: it is taken back. */
static json_t *put_badly(struct run *r)
{
    effect(r, json_pack("[s,s,i,{s:i}]", "timer", "wrong", 1, "n", HAND_WRONG));
    effect(r, json_pack("[s,s,s,s,n,i]", "send", "nobody", "1", "put", 0));
    return put(r, "durable", HAND_WRONG);
}

static json_t *fill(struct run *r)
{
    size_t len = (size_t)member(r, "bytes");
    char *text = malloc(len + 1);
    INVARIANT(text != NULL);
    memset(text, 'x', len);
    json_object_set_new(r->state, "fill", json_stringn(text, len));
    free(text);
    return worked(r, "durable", json_null(), true);
}

static json_t *speak(struct run *r, const char *method)
{
    if (strcmp(method, "tell") == 0) {
        effect(r, json_pack("[s,s?,{s:I}]", "publish", text_of(r, "topic", NULL), "n",
                            member(r, "n")));
        effect(r, json_pack("[s,{s:I}]", "view", "n", member(r, "n")));
        return put(r, "durable", member(r, "n"));
    }
    if (strcmp(method, "toss") == 0) {
        for (json_int_t i = 1; i < 3; i++)
            effect(r, json_pack("[s,s,s,s,{s:I}]", "cast", "jar", text_of(r, "to", ""), "soon", "n",
                                member(r, "n") + i));
        return put(r, "durable", member(r, "n"));
    }
    if (strcmp(method, "later") == 0) {
        r->hand->later = r->random;
        effect(r, json_pack("[s]", "later"));
        return put(r, "durable", member(r, "n"));
    }
    if (strcmp(method, "at_once") == 0) {
        effect(r, json_pack("[s]", "later"));
        effect(r, json_pack("[s,I,s]", "answer", (json_int_t)r->random, "at once"));
        return put(r, "durable", member(r, "n"));
    }
    if (strcmp(method, "answer") == 0) {
        effect(r, json_pack("[s,I,s]", "answer", (json_int_t)r->hand->later, "at last"));
        return worked(r, "read", json_null(), false);
    }
    return strcmp(method, "two") == 0 ? put_badly(r) : NULL;
}

/* Returns what a callback comes to that is no call of a method. */
static json_t *run_callback(struct run *r, const char *type, json_t *extra)
{
    json_t *missed = json_object_get(extra, "missed");
    if (r->hs->deadly_n > 0) {
        r->hs->deadly_n--;
        return NULL;
    }
    if (r->hs->fails_n > 0) {
        r->hs->fails_n--;
        return json_pack("[s,s]", "failed", "ZeroDivisionError: app.py:9");
    }
    if (strcmp(type, "start") == 0) {
        effect(r, json_pack("[s,s]", "subscribe", "news"));
        return worked(r, "read", json_null(), false);
    }
    if (strcmp(type, "upgrade") == 0) {
        json_object_set_new(r->state, "upgraded", json_true());
        return worked(r, "volatile", json_null(), true);
    }
    if (strcmp(type, "sent") == 0)
        return put(r, "durable", -1);
    if (strcmp(type, "event") == 0)
        r->hs->missed = json_is_null(missed) ? -1 : json_integer_value(missed);
    if (json_is_true(json_object_get(r->request, "bad")))
        return put_badly(r);
    return put(r, text_of(r, "keep", strcmp(type, "reminder") == 0 ? "durable" : "soon"),
               member(r, "n"));
}

/* Returns what a call comes to. NULL: the worker dies, or hangs, upon it. */
static json_t *run_method(struct run *r, const char *name)
{
    if (strcmp(name, "put") == 0) {
        r->hs->strange_n += !json_is_object(r->request);
        return put(r, "durable", member(r, "n"));
    }
    if (strcmp(name, "soon") == 0 || strcmp(name, "volatile") == 0)
        return put(r, name, member(r, "n"));
    if (strcmp(name, "list") == 0)
        return worked(r, "read", json_deep_copy(json_object_get(r->state, "n")), false);
    if (strcmp(name, "refuse") == 0)
        return json_pack("[s,s,s]", "refused", "NOT_FOUND",
                         text_of(r, "text", "there is no \"such\" thing"));
    if (strcmp(name, "fail") == 0)
        return json_pack("[s,s]", "failed", "ZeroDivisionError: app.py:7");
    if (strcmp(name, "gone") == 0)
        return worked(r, "delete", json_null(), false);
    if (strcmp(name, "fill") == 0)
        return fill(r);
    if (strcmp(name, "do") == 0)
        return do_all(r);
    r->hand->hangs |= strcmp(name, "hang") == 0;
    json_t *done = plan(r, name);
    return done != NULL ? done : speak(r, name);
}

/* ---- numbers of calls ---- */

/* Returns the value that the key has, which is this one if it had none. */
static uint64_t pair(struct hand_pair *all, uint64_t key, uint64_t value)
{
    uint64_t i = key % HAND_PAIRS;
    while (all[i].key != 0 && all[i].key != key)
        i = (i + 1) % HAND_PAIRS;
    if (all[i].key == 0)
        all[i] = (struct hand_pair){key, value};
    return all[i].value;
}

static void look_at_random(const struct run *r, const char *type, const char *name)
{
    char text[128];
    int len =
        snprintf(text, sizeof text, "%s %s %s %lld", r->id, type, name, (long long)member(r, "n"));
    uint64_t call = name_text_hash(troupe_bytes(text, (size_t)len));
    r->hs->changed_n += pair(r->hs->randoms, call, r->random) != r->random;
    r->hs->shared_n += pair(r->hs->owners, r->random, call) != call;
}

/* ---- errands ---- */

bool jar_is_question(const json_t *call)
{
    const char *name = json_string_value(json_array_get(call, 1));
    return name != NULL && strcmp(name, "ask") == 0;
}

json_t *jar_conclude(struct hands *hs, struct hand *hand, const json_t *errand,
                     const json_t *answer)
{
    json_t *state = json_array_get(errand, 3), *call = json_array_get(json_array_get(errand, 6), 0);
    struct run r = {.hs = hs,
                    .hand = hand,
                    .effects = json_array(),
                    .request = json_array_get(call, 2),
                    .state =
                        json_is_null(state) ? json_pack("{s:[]}", "n") : json_deep_copy(state)};
    json_int_t own = member(&r, "own");
    json_t *result =
        put(&r, "durable", own != 0 ? own : json_integer_value(json_array_get(answer, 2)) + 1000);
    json_decref(r.state);
    json_decref(r.effects);
    return result;
}

static void distort(struct hands *hs, json_t *results)
{
    if (hs->empty_n > 0) {
        hs->empty_n--;
        json_array_clear(results);
    } else if (hs->odd_n > 0) {
        hs->odd_n--;
        json_array_set_new(results, 0, json_pack("[s]", "durable"));
    } else if (hs->extra_n > 0) {
        hs->extra_n--;
        for (int i = 0; i < 2; i++)
            json_array_append(results, json_array_get(results, json_array_size(results) - 1));
    }
}

json_t *jar_run(struct hands *hs, struct hand *hand, json_t *errand)
{
    json_t *state = json_array_get(errand, 3), *calls = json_array_get(errand, 6);
    json_t *results = json_array(), *now;
    hs->again_n += json_is_true(json_array_get(errand, 5));
    now = json_is_null(state) ? json_pack("{s:[]}", "n") : json_deep_copy(state);
    for (size_t i = 0; i < json_array_size(calls); i++) {
        json_t *call = json_array_get(calls, i);
        if (jar_is_question(call)) /* comes again, as the first one */
            break;
        struct run r = {.hs = hs,
                        .hand = hand,
                        .state = json_deep_copy(now),
                        .effects = json_array(),
                        .id = json_string_value(json_array_get(errand, 2)),
                        .request = json_array_get(call, 2),
                        .now_ms = (uint64_t)json_integer_value(json_array_get(call, 3)),
                        .random = (uint64_t)json_integer_value(json_array_get(call, 4))};
        const char *type = json_string_value(json_array_get(call, 0));
        const char *name = json_string_value(json_array_get(call, 1));
        hs->ran_n++;
        if (hs->looks_at_random && json_object_get(r.request, "n") != NULL)
            look_at_random(&r, type, name);
        json_t *done = strcmp(type, "call") == 0 ? run_method(&r, name)
                                                 : run_callback(&r, type, json_array_get(call, 5));
        bool changed = !json_is_null(json_array_get(done, 2)) && json_array_size(done) == 4;
        if (changed) {
            json_decref(now);
            now = json_deep_copy(r.state);
        }
        json_decref(r.state);
        json_decref(r.effects);
        if (done == NULL) {
            json_decref(now);
            json_decref(results);
            return NULL;
        }
        json_array_append_new(results, done);
    }
    json_decref(now);
    distort(hs, results);
    return json_pack("[O,o]", json_array_get(errand, 0), results);
}
