/* Moves entities to new worker code without unloading them.
 *
 * An invocation that is at a worker finishes there, and its results count under the declaration
 * that it was written for. The entity takes the new code before its next invocation. A reload
 * therefore costs nothing for idle entities, and repeats no handler. */
#include <stdio.h>

#include "node/history/history.h"
#include "node/kinds/internal.h"
#include "node/maps/map_fit.h"
#include "node/maps/maps.h"
#include "node/maps/tables_in.h"
#include "node/ops/entity/hot.h"
#include "node/workers/entity/invocation.h"
#include "proto/json/type.h"

/* ---- maps ---- */

static bool has_collection(const struct troupe_kind *def, const char *name)
{
    for (size_t i = 0; i < def->collections_n; i++) {
        if (strcmp(def->collections[i].name, name) == 0)
            return true;
    }
    return false;
}

static bool has_field(const struct troupe_kind *def, const char *name)
{
    const struct json_type *state = json_type_of(def->state);
    struct json_property field;
    for (size_t i = 0; state != NULL && json_type_property(state, i, &field); i++) {
        if (troupe_bytes_equal(field.name, troupe_bytes_of(name)))
            return true;
    }
    return false;
}

/* Returns whether the kind's map can work with what `def` adds. After a restart
 * with such code, the rows are held instead. tools/cli/precheck/maps.c predicts this decision. */
static bool suits_map(const struct entities *es, const struct troupe_kind *def,
                      char why[WORKER_WHY_BYTES])
{
    const struct kind *k = kinds_named(es->kinds, troupe_bytes_of(def->name));
    if (k == NULL || k->removed || k->map == 0)
        return true;
    if (def->indexes_n > 0 && k->def->indexes_n == 0 && tables_may_read(es, k)) {
        snprintf(why, WORKER_WHY_BYTES,
                 "kind '%s' cannot gain an index while its map has `in`: take all its entities "
                 "with `troupe take`, then use a map without `in`",
                 def->name);
        return false;
    }
    for (size_t i = 0; i < def->collections_n; i++) {
        const char *name = def->collections[i].name;
        if (has_collection(k->def, name))
            continue;
        if (tables_may_read(es, k)) {
            snprintf(why, WORKER_WHY_BYTES,
                     "kind '%s' cannot gain the collection '%s' while its map has `in`: take all "
                     "its entities with `troupe take`, then use a map without `in`",
                     def->name, name);
            return false;
        }
        if (has_field(k->def, name) && map_fit__may_miss(es, k, def, name)) {
            snprintf(why, WORKER_WHY_BYTES,
                     "the field '%s' becomes a collection, but its kind's map reads it: "
                     "use a map without that field, or run `troupe map drop %s`",
                     name, def->name);
            return false;
        }
    }
    char path[MAP_PATH_BYTES];
    if (!map_fit__drops_unnoticed(es, k, def, path))
        return true;
    snprintf(why, WORKER_WHY_BYTES,
             "the map of '%s' reads the field '%.64s', which the new code drops: raise `version`, "
             "declare `renamed`, or change the map",
             def->name, path);
    return false;
}

/* ---- the node ---- */

bool invocations__declares(void *entities, uint16_t program, const struct worker_hello *hello,
                           bool must_serve, char why[WORKER_WHY_BYTES])
{
    struct entities *es = entities;
    size_t before = es->kinds->n;
    for (size_t i = 0; must_serve && i < hello->kinds_n; i++) {
        if (!suits_map(es, &hello->kinds[i].kind, why))
            return false;
    }
    hot__close(es); /* sized for the old kinds; `troupe top` starts it again */
    if (!kinds_redeclare(es->kinds, es->workers, program, hello, must_serve, why))
        return false;
    for (size_t i = 0; i < es->kinds->n; i++) {
        struct kind *k = &es->kinds->all[i];
        if (i >= before && es->box->kinds_n == i)
            black_box_add_kind(es->box, k->def->name, hello->code);
        if (k->removed && k->entities_n > 0)
            breaker__stop_kind(es, k);
    }
    return true;
}

/* Takes back the queued invocations of changed kinds, which may belong to another program now. */
static void recall_outdated(struct entities *es, struct list *queue)
{
    for (struct list *l = queue->next, *next; l != queue; l = next) {
        struct worker_entity *a = LIST_ENTRY(l, struct worker_entity, invocation.link);
        next = l->next;
        if (a->revision == es->kinds->all[a->e->kind].revision)
            continue;
        invocation_recall(es->workers, &a->invocation);
        invocations__want(es, a->e);
    }
}

void invocations__code_changed(void *entities, uint16_t program)
{
    struct entities *es = entities;
    kinds_code_changed(es->kinds, es->workers, program);
    for (size_t i = 0; i < es->workers->programs_n; i++) {
        recall_outdated(es, &es->workers->programs[i].waiting);
        recall_outdated(es, &es->workers->programs[i].suspects);
    }
    for (size_t i = 0; i < es->kinds->n; i++) {
        const struct kind *k = &es->kinds->all[i];
        if (k->worker != NULL && k->program == program)
            publish__notify(es, (uint8_t)i, troupe_bytes_of(""), TOPIC_VIEW_ALL);
    }
}

/* ---- an entity ---- */

void invocations__take_code(struct entities *es, struct worker_entity *a)
{
    enum { UPGRADE = 1U << WORKER_UPGRADE, START = 1U << WORKER_START, VIEW = 1U << WORKER_VIEW };
    const struct kind *k = &es->kinds->all[a->e->kind];
    unsigned had = a->declared == NULL ? 0 : a->declared->handles, has = k->worker->handles;
    a->todo = has & START & (a->todo | ~had);
    if (a->todo == 0 && a->declared != NULL) /* `start` sets the view, too */
        a->todo = has & VIEW;
    if (a->version < k->def->state_version && a->state.len > 0)
        a->todo |= has & UPGRADE;
    if (k->worker->has_varying_defaults && a->state.len > 0 && !a->e->absent && !a->e->table_backed)
        a->todo |= UPGRADE;
    if ((had & ~has & VIEW) != 0)
        view__withdraw(es, a->e);
    invocations__forget_offers(a);
    a->resumes |= a->state.len > 0;
    if (a->recorded != NULL) /* by the old code's redaction */
        history__record_volatile(es, a->e);
    a->declared = k->worker;
    a->revision = k->revision;
    a->invocation.program = k->program;
}

/* ---- a call ---- */

static bool is_denied(const struct kind *k, const struct message *m)
{
    bool reads = (k->def->methods[m->method].flags & TROUPE_METHOD_READ) != 0;
    return reads ? m->denied_if_read : m->denied_if_write;
}

/* Returns whether the ACL may have allowed the call only because its method used to read. */
static bool needs_new_check(const struct kind *k, const struct message *m)
{
    return k->slots != NULL && m->type == MESSAGE_REQUEST && m->request->rpc->caller.len > 0 &&
           m->request->arrived_ns < k->slots->writes_since_ns[m->method];
}

bool invocations__may_run(const struct entities *es, const struct message *m)
{
    const struct kind *k = &es->kinds->all[m->kind];
    return kind_worker_method(k, m->method) != NULL && !is_denied(k, m) && !needs_new_check(k, m) &&
           !internal_method_refuses(k, m) &&
           (!es->kinds->mixed.interfaces_differ || mixed_judge(es->kinds, m, NULL) == HOLD_NONE);
}

enum troupe_outcome invocations__turn_away(struct troupe_ctx *ctx)
{
    const struct kind *k = ctx->kind;
    struct message *m = ctx->m;
    const char *name = kind_method_name(k, m->method);
    bool removed = kind_worker_method(k, m->method) == NULL;
    char why[KINDS_WHY_BYTES];
    if (!removed && internal_method_refuses(k, m))
        return context__decline(ctx, TROUPE_PERMISSION_DENIED, INTERNAL_METHOD_REFUSAL, name,
                                k->def->name);
    if (!removed && is_denied(k, m))
        return context__decline(ctx, TROUPE_PERMISSION_DENIED, "the ACL does not allow %s of %s",
                                name, k->def->name);
    if (!removed && needs_new_check(k, m))
        return context__decline(ctx, TROUPE_UNAVAILABLE,
                                "%s of %s began to write while the call waited: retry", name,
                                k->def->name);
    m->hold = (uint8_t)(removed ? mixed_judge_unknown(ctx->es->kinds, m) : HOLD_FOR_CODE);
    if (m->hold != HOLD_NONE)
        return (enum troupe_outcome)OUTCOME_NEEDS_WORKER; /* invocations__keep holds the message */
    kind_explain_no_method(k, troupe_bytes_of(name), why);
    return context__fail_as(ctx, TROUPE_UNIMPLEMENTED, NOT_STARTED(NO_METHOD), "%s", why);
}
