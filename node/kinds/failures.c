/* See failures.h. */
#include "node/kinds/failures.h"

#include "common/base/utf8.h"
#include "proto/rpc.h"

enum { REFUSAL_EXAMPLE_MS = 1000, MINUTE_MS = 60000 };

/* A plugin's text can have any bytes, and one invalid text would spoil the whole JSON reply. */
static void copy_text(char *to, size_t size, struct troupe_bytes text)
{
    text.len = utf8_cut(text, size - 1);
    bool is_valid = utf8_is_valid(text);
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        to[i] = (char)(c == 0 || (c >= 0x80 && !is_valid) ? '?' : c);
    }
    to[text.len] = '\0';
}

static struct troupe_bytes class_of(const struct failure *f)
{
    return f->error_class.len > 0 ? f->error_class
                                  : troupe_bytes_of(troupe_status_name((int)f->status));
}

static uint64_t key_of(const struct failure *f)
{
    const struct troupe_bytes parts[] = {f->kind, f->method, class_of(f), f->frame};
    uint64_t key = f->is_refusal;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        key =
            key * UINT64_C(0x9E3779B97F4A7C15) + (parts[i].len == 0 ? 0 : name_text_hash(parts[i]));
    return key;
}

static uint32_t find_quietest(const struct failure_table *t)
{
    uint32_t at = 0;
    for (uint32_t i = 1; i < t->n; i++)
        at = t->groups[i]->serial < t->groups[at]->serial ? i : at;
    return at;
}

/* Returns the group with this key, whose count is 0 if it is new; NULL if out of memory. */
static struct failure_group *take_group(struct failure_table *t, struct arena *arena, uint64_t key)
{
    uint32_t at = 0;
    for (; at < t->n; at++) {
        if (t->keys[at] == key)
            return t->groups[at];
    }
    if (at == FAILURE_GROUPS_MAX) {
        at = find_quietest(t);
        t->replaced_n++;
    } else {
        t->groups[at] = arena_alloc(arena, sizeof(struct failure_group));
        if (t->groups[at] == NULL)
            return NULL;
        t->n++;
    }
    t->keys[at] = key;
    t->groups[at]->count = t->groups[at]->examples_n = 0;
    return t->groups[at];
}

/* Replaces the entity's earlier example, so that its retries do not hide the other entities. */
static void add_example(struct failure_group *g, const struct failure *f, uint64_t now_ms)
{
    struct troupe_bytes id = troupe_bytes(f->id.data, utf8_cut(f->id, NAME_ID_BYTES_MAX));
    struct failure_example *x = g->examples;
    uint32_t at = 0;
    while (at < g->examples_n && at < FAILURE_EXAMPLES_MAX - 1 &&
           !troupe_bytes_equal(id, troupe_bytes(x[at].id, x[at].id_len)))
        at++;
    g->examples_n += at == g->examples_n;
    memmove(x + 1, x, at * sizeof *x);
    *x = (struct failure_example){.at_ms = now_ms, .status = f->status, .id_len = (uint8_t)id.len};
    if (id.len > 0)
        memcpy(x->id, id.data, id.len);
    if (rpc_trace_is_valid(f->traceparent))
        memcpy(x->trace_id, f->traceparent.data + strlen("00-"), TRACE_ID_BYTES - 1);
    copy_text(x->via, sizeof x->via, troupe_bytes_of(f->via));
    copy_text(x->sender, sizeof x->sender, f->sender);
    copy_text(x->text, sizeof x->text, f->text);
    copy_text(g->stack, sizeof g->stack, f->stack);
}

void failures_add(struct failures *all, const struct failure *f, uint64_t now_ms)
{
    struct failure_table *t = f->is_refusal ? &all->refused : &all->failed;
    struct failure_group *g = take_group(t, all->arena, key_of(f));
    if (g == NULL)
        return;
    if (g->count++ == 0) {
        g->first_ms = now_ms;
        copy_text(g->kind, sizeof g->kind, f->kind);
        copy_text(g->method, sizeof g->method, f->method);
        copy_text(g->error_class, sizeof g->error_class, class_of(f));
        copy_text(g->frame, sizeof g->frame, f->frame);
    }
    g->last_ms = now_ms;
    g->serial = ++t->serial;
    /* Refusals can be most of a node's calls, so their examples are samples. */
    if (!f->is_refusal || g->count <= FAILURE_EXAMPLES_MAX ||
        now_ms - g->examples[0].at_ms >= REFUSAL_EXAMPLE_MS)
        add_example(g, f, now_ms);
}

/* ---- erasing ---- */

/* Numbers the groups of both tables. Returns NULL after the last. */
static struct failure_group *group_at(const struct failures *all, uint32_t i)
{
    if (i < all->failed.n)
        return all->failed.groups[i];
    return i - all->failed.n < all->refused.n ? all->refused.groups[i - all->failed.n] : NULL;
}

static void erase_example(struct failure_group *g, uint32_t at)
{
    struct failure_example *x = g->examples;
    g->examples_n--;
    memmove(x + at, x + at + 1, (g->examples_n - at) * sizeof *x);
    memset(x + g->examples_n, 0, sizeof *x);
    if (at == 0)
        memset(g->stack, 0, sizeof g->stack);
}

void failures_forget(struct failures *all, struct troupe_bytes kind, struct troupe_bytes id)
{
    struct failure_group *g;
    char sender[sizeof g->examples[0].sender];
    copy_text(sender, NAME_KIND_BYTES_MAX + 1, kind);
    size_t len = strlen(sender);
    sender[len++] = '/';
    copy_text(sender + len, sizeof sender - len, id);
    for (uint32_t i = 0; (g = group_at(all, i)) != NULL; i++) {
        bool has_kind = troupe_bytes_equal(kind, troupe_bytes_of(g->kind));
        for (uint32_t at = g->examples_n; at > 0; at--) {
            const struct failure_example *x = &g->examples[at - 1];
            if (strcmp(x->sender, sender) == 0 ||
                (has_kind && troupe_bytes_equal(id, troupe_bytes(x->id, x->id_len))))
                erase_example(g, at - 1);
        }
    }
}

void failures_expire(struct failures *all, uint64_t now_ms)
{
    struct failure_group *g;
    if (all->expired_minute == now_ms / MINUTE_MS)
        return;
    all->expired_minute = now_ms / MINUTE_MS;
    for (uint32_t i = 0; (g = group_at(all, i)) != NULL; i++) {
        for (uint32_t at = g->examples_n; at > 0; at--) {
            if (g->examples[at - 1].at_ms + FAILURE_EXAMPLE_AGE_MS_MAX <= now_ms)
                erase_example(g, at - 1);
        }
    }
}
