/* The users who call members, and the check of the caller that a handler or a task sees. */
#include <string.h>

#include "proto/behalf.h"
#include "tools/sim/combined/model.h"
#include "tools/sim/json.h"

/* Two users differ only in their claims, and so do two guests. */
static const struct {
    const char *name, *claims, *through;
    enum troupe_proof proof;
} users[MEMBER_USERS + MEMBER_GUESTS] = {
    {.name = "", .claims = "{}", .through = ""},
    {.name = "ann", .proof = TROUPE_PROOF_JWT, .claims = "{\"shop\":1}", .through = ""},
    {.name = "ann", .proof = TROUPE_PROOF_JWT, .claims = "{\"shop\":2}", .through = ""},
    {.name = "bob", .proof = TROUPE_PROOF_IMPERSONATED, .claims = "{}", .through = "backend"},
    {.name = "cid", .proof = TROUPE_PROOF_JWT, .claims = "{\"shop\":1}", .through = ""},
    {.name = "cid", .proof = TROUPE_PROOF_JWT, .claims = "{\"shop\":2}", .through = ""},
    {.name = "dee", .proof = TROUPE_PROOF_IMPERSONATED, .claims = "{}", .through = "backend"},
};

static struct troupe_caller caller_of(uint32_t user)
{
    return (struct troupe_caller){.name = users[user].name,
                                  .proof = users[user].proof,
                                  .claims = users[user].claims,
                                  .through = users[user].through};
}

uint32_t combined__find_user(struct troupe_bytes name, struct troupe_bytes claims)
{
    for (uint32_t user = 1; user < MEMBER_USERS + MEMBER_GUESTS; user++) {
        if (troupe_bytes_equal(name, troupe_bytes_of(users[user].name)) &&
            troupe_bytes_equal(claims.len == 0 ? troupe_bytes_of("{}") : claims,
                               troupe_bytes_of(users[user].claims)))
            return user;
    }
    return 0;
}

void combined_authorize(struct runtime_request *r)
{
    static uint8_t bypass[RPC_TRANSACTION_CALLS_MAX];
    for (size_t i = 0; i < r->rpc->calls_n; i++) {
        struct troupe_bytes kind = r->rpc->calls[i].kind;
        bool watches = r->rpc->caller.len > 0 &&
                       troupe_bytes_equal(kind, troupe_bytes_of("$topic")) &&
                       combined__find_user(r->rpc->caller, r->rpc->claims) != 0;
        if ((!watches && !troupe_bytes_equal(kind, troupe_bytes_of(member_kind.name))) ||
            r->rpc->from_entity ||
            user_is_guest(combined__find_user(r->rpc->caller, r->rpc->claims)))
            continue;
        r->calls[i].access = ACCESS_BYPASS;
        r->calls[i].inner_access = memset(bypass, ACCESS_BYPASS, sizeof bypass);
    }
}

void combined__sign(struct rpc_request *rpc, uint32_t user)
{
    if (user == 0)
        return;
    rpc->caller = troupe_bytes_of(users[user].name);
    rpc->proof = (uint8_t)users[user].proof;
    rpc->claims = troupe_bytes_of(users[user].claims);
    rpc->through = troupe_bytes_of(users[user].through);
}

struct description {
    char text[128];
};

static struct description describe(const struct troupe_caller *c)
{
    struct description d;
    snprintf(d.text, sizeof d.text, "\"%s\" (proof %s, claims %s, through \"%s\"%s)", c->name,
             behalf_proof_word(c->proof), c->claims, c->through, c->on_behalf ? ", on behalf" : "");
    return d;
}

void combined__check_caller(struct world *w, const struct order *o,
                            const struct troupe_caller *seen, const char *who)
{
    struct troupe_caller expected = caller_of(o->user);
    expected.on_behalf = o->user != 0 && o->parent != NULL;
    if (seen->proof == expected.proof && seen->on_behalf == expected.on_behalf &&
        strcmp(seen->name, expected.name) == 0 && strcmp(seen->claims, expected.claims) == 0 &&
        strcmp(seen->through, expected.through) == 0)
        return;
    struct description is = describe(seen), should = describe(&expected);
    combined__fail(w, o, "%s sees the caller %s, expected %s", who, is.text, should.text);
}

static const char *text_of(struct arena *arena, struct troupe_bytes bytes, const char *otherwise)
{
    return bytes.len == 0 ? otherwise : (const char *)arena_copy(arena, bytes).data;
}

void combined__check_json_caller(struct world *w, const struct order *o, struct troupe_bytes json,
                                 const char *who)
{
    struct arena *arena = &w->combined->scratch;
    struct troupe_caller seen = caller_of(0);
    arena_rewind(arena);
    if (json.len > 0) {
        struct troupe_bytes proof = sim_json_string(json, "proof");
        seen.name = text_of(arena, sim_json_string(json, "name"), "");
        seen.claims = text_of(arena, sim_json_member(json, "claims"), "{}");
        seen.through = text_of(arena, sim_json_string(json, "through"), "");
        seen.on_behalf =
            troupe_bytes_equal(sim_json_member(json, "on_behalf"), troupe_bytes_of("true"));
        while (seen.proof < TROUPE_PROOF_UNKNOWN &&
               !troupe_bytes_equal(proof, troupe_bytes_of(behalf_proof_word(seen.proof))))
            seen.proof++;
    }
    combined__check_caller(w, o, &seen, who);
}
