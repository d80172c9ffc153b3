/* See behalf.h. */
#include "proto/behalf.h"

enum { BINDING = 'p' };

static const uint8_t ANONYMOUS[] = {TROUPE_PROOF_NONE, 0, 0, 0, BINDING};

static bool is_text(struct troupe_bytes text, size_t max)
{
    return text.len == 0 || (text.len <= max && memchr(text.data, 0, text.len) == NULL);
}

static uint8_t *put_text(uint8_t *at, struct troupe_bytes text)
{
    if (text.len > 0)
        memcpy(at, text.data, text.len);
    at[text.len] = 0;
    return at + text.len + 1;
}

struct troupe_bytes behalf_write(const struct rpc_request *rpc, uint8_t room[BEHALF_BYTES_MAX])
{
    if (!behalf_has_caller(rpc) || !is_text(rpc->caller, RPC_CALLER_BYTES_MAX) ||
        !is_text(rpc->through, RPC_CALLER_BYTES_MAX) || !is_text(rpc->claims, RPC_CLAIMS_BYTES_MAX))
        return troupe_bytes(NULL, 0);
    struct troupe_bytes name =
        rpc->proof == TROUPE_PROOF_SECRET ? troupe_bytes(NULL, 0) : rpc->caller;
    room[0] = rpc->proof;
    uint8_t *end = put_text(put_text(put_text(room + 1, name), rpc->through), rpc->claims);
    return troupe_bytes(room, (size_t)(end - room));
}

/* Takes the next text off the bytes. NULL: it has no end, or is longer than max. */
static const char *take_text(struct troupe_bytes *rest, size_t max)
{
    const uint8_t *text = rest->data, *end = memchr(text, 0, rest->len);
    if (end == NULL || (size_t)(end - text) > max)
        return NULL;
    *rest = troupe_bytes(end + 1, rest->len - (size_t)(end + 1 - text));
    return (const char *)text;
}

struct troupe_caller behalf_read(struct troupe_bytes behalf)
{
    const struct troupe_caller nobody = {.name = "", .claims = "{}", .through = ""};
    if (behalf.len == 0 || behalf.len > BEHALF_READ_BYTES_MAX ||
        behalf.data[0] == TROUPE_PROOF_NONE)
        return nobody;
    struct troupe_bytes rest = troupe_bytes(behalf.data + 1, behalf.len - 1);
    const char *name = take_text(&rest, RPC_CALLER_BYTES_MAX);
    const char *through = take_text(&rest, RPC_CALLER_BYTES_MAX);
    const char *claims = take_text(&rest, RPC_CLAIMS_BYTES_MAX);
    if (name == NULL || through == NULL || claims == NULL ||
        (name[0] == '\0') != (behalf.data[0] == TROUPE_PROOF_SECRET))
        return nobody;
    return (struct troupe_caller){
        .name = name,
        .proof = behalf.data[0] < TROUPE_PROOF_UNKNOWN ? (enum troupe_proof)behalf.data[0]
                                                       : TROUPE_PROOF_UNKNOWN,
        .claims = claims[0] == '\0' ? "{}" : claims,
        .through = through,
        .on_behalf = true,
    };
}

struct troupe_bytes behalf_checked(struct troupe_bytes behalf)
{
    bool is_anonymous = behalf.len > sizeof ANONYMOUS && behalf.len <= BEHALF_READ_BYTES_MAX &&
                        memcmp(behalf.data, ANONYMOUS, sizeof ANONYMOUS) == 0;
    return is_anonymous || behalf_read(behalf).on_behalf ? behalf : troupe_bytes(NULL, 0);
}

const char *behalf_proof_word(enum troupe_proof proof)
{
    static const char *const words[] = {
#define X(name, number, word) [number] = (word),
        TROUPE_PROOF_MAP(X)
#undef X
    };
    return words[(size_t)proof < sizeof words / sizeof words[0] ? proof : TROUPE_PROOF_UNKNOWN];
}

/* ---- policies ---- */

struct troupe_bytes behalf_bind(uint8_t room[BEHALF_BYTES_MAX], size_t len,
                                struct troupe_bytes bypassed)
{
    if (len == 0) {
        len = sizeof ANONYMOUS - 1;
        memcpy(room, ANONYMOUS, len);
    }
    if (!is_text(bypassed, BEHALF_KINDS_BYTES_MAX))
        bypassed.len = 0;
    room[len] = BINDING;
    return troupe_bytes(room, (size_t)(put_text(room + len + 1, bypassed) - room));
}

/* Takes the bytes up to the next `end`, or else all of them. */
static struct troupe_bytes take_until(struct troupe_bytes *rest, uint8_t end)
{
    if (rest->len == 0)
        return *rest;
    const uint8_t *at = memchr(rest->data, end, rest->len);
    struct troupe_bytes taken = {rest->data, at == NULL ? rest->len : (size_t)(at - rest->data)};
    size_t len = taken.len + (at != NULL);
    *rest = troupe_bytes(rest->data + len, rest->len - len);
    return taken;
}

/* Returns what follows the identity. */
static struct troupe_bytes after_identity(struct troupe_bytes behalf)
{
    if (behalf.len == 0)
        return behalf;
    struct troupe_bytes rest = troupe_bytes(behalf.data + 1, behalf.len - 1);
    for (int i = 0; i < 3; i++)
        take_until(&rest, 0);
    return rest;
}

struct binding {
    bool exists;
    struct troupe_bytes bypassed, passed;
};

static struct binding binding_of(struct troupe_bytes behalf)
{
    struct troupe_bytes rest = after_identity(behalf);
    if (rest.len == 0 || rest.data[0] != BINDING)
        return (struct binding){};
    rest = troupe_bytes(rest.data + 1, rest.len - 1);
    struct troupe_bytes bypassed = take_until(&rest, 0);
    return (struct binding){true, bypassed, rest};
}

bool behalf_is_bound(struct troupe_bytes behalf, struct troupe_bytes kind)
{
    struct binding b = binding_of(behalf);
    while (b.bypassed.len > 0) {
        if (troupe_bytes_equal(take_until(&b.bypassed, ' '), kind))
            return false;
    }
    return b.exists;
}

struct troupe_bytes behalf_identity(struct troupe_bytes behalf)
{
    return troupe_bytes(behalf.data, behalf.len - after_identity(behalf).len);
}

struct troupe_bytes behalf_without_roles(struct troupe_bytes behalf)
{
    return troupe_bytes(behalf.data, behalf.len - binding_of(behalf).passed.len);
}

struct troupe_bytes behalf_add_roles(struct arena *arena, struct troupe_bytes behalf,
                                     const struct passed_roles *roles)
{
    const struct troupe_bytes parts[] = {roles->kind, roles->id, roles->roles, roles->parent_kind,
                                         roles->parent_id};
    size_t len = behalf.len;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (!is_text(parts[i], BEHALF_READ_BYTES_MAX))
            return behalf;
        len += parts[i].len + 1;
    }
    uint8_t *all =
        binding_of(behalf).exists && len <= BEHALF_READ_BYTES_MAX ? arena_alloc(arena, len) : NULL;
    if (all == NULL)
        return behalf;
    uint8_t *at = (uint8_t *)memcpy(all, behalf.data, behalf.len) + behalf.len;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        at = put_text(at, parts[i]);
    return troupe_bytes(all, len);
}

bool behalf_find_roles(struct troupe_bytes behalf, struct troupe_bytes kind, struct troupe_bytes id,
                       struct passed_roles *found)
{
    struct troupe_bytes rest = binding_of(behalf).passed;
    while (rest.len > 0 && rest.data[rest.len - 1] == 0) {
        found->kind = take_until(&rest, 0);
        found->id = take_until(&rest, 0);
        found->roles = take_until(&rest, 0);
        bool is_whole = rest.len > 0;
        found->parent_kind = take_until(&rest, 0);
        found->parent_id = take_until(&rest, 0);
        if (is_whole && troupe_bytes_equal(found->kind, kind) && troupe_bytes_equal(found->id, id))
            return true;
    }
    return false;
}

/* ---- forwarding ---- */

static bool copy(struct arena *arena, struct troupe_bytes from, struct troupe_bytes *to)
{
    *to = from.len == 0 ? troupe_bytes(NULL, 0) : arena_copy(arena, from);
    return from.len == 0 || to->data != NULL;
}

bool behalf_pass_on(struct arena *arena, const struct rpc_request *from, struct rpc_request *to)
{
    if (from->caller.len == 0)
        return true;
    to->proof = from->proof;
    return copy(arena, from->caller, &to->caller) && copy(arena, from->claims, &to->claims) &&
           copy(arena, from->through, &to->through) && copy(arena, from->roles, &to->roles);
}
