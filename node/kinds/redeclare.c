/* Changes the kinds of a running node to those that a worker has declared.
 *
 * Entities and messages refer to kinds and methods by index, so an index keeps its meaning until
 * the node ends. New names are appended. A removed name stays, marked as removed, and gets its
 * index back if it is declared again.
 *
 * A change is all or nothing: every check and every allocation comes first. */
#include <stdio.h>

#include "node/kinds/kinds_impl.h"

/* The declaration that each kind has after the change; NULL: a plugin's kind, or a removed one. */
struct plan {
    const struct worker_kind *declared[KINDS_MAX];
    uint16_t program[KINDS_MAX];
    size_t n;
};

/* ---- catalogs ---- */

struct kinds_catalog {
    struct kinds_catalog *next;
    struct catalog catalog;
    const struct troupe_kind *defs[];
};

const struct catalog *kinds__catalog(struct kinds *kinds, const struct troupe_kind *const *defs,
                                     size_t n)
{
    size_t bytes = n * sizeof(struct troupe_kind *);
    for (struct kinds_catalog *c = kinds->catalogs; c != NULL; c = c->next) {
        if (c->catalog.n == n && memcmp(c->defs, defs, bytes) == 0)
            return &c->catalog;
    }
    struct kinds_catalog *c = arena_alloc(kinds->self->arena, sizeof *c + bytes);
    if (c == NULL)
        return NULL;
    if (n > 0)
        memcpy(c->defs, defs, bytes);
    c->catalog = (struct catalog){.kinds = c->defs, .n = n};
    c->next = kinds->catalogs;
    kinds->catalogs = c;
    return &c->catalog;
}

/* ---- planning ---- */

/* Keeps the kinds of other programs. A kind of this program goes to another one that declares it.
 */
static void plan_without(const struct kinds *kinds, const struct workers *ws, uint16_t program,
                         struct plan *plan)
{
    *plan = (struct plan){.n = kinds->n};
    for (size_t i = 0; i < kinds->n; i++) {
        const struct kind *k = &kinds->all[i];
        if (k->worker == NULL || k->removed)
            continue;
        plan->declared[i] = k->program == program ? NULL : k->worker;
        plan->program[i] = k->program;
        for (size_t p = 0; p < ws->programs_n && plan->declared[i] == NULL; p++) {
            if (p == program || !workers_has_any(ws, p))
                continue;
            plan->declared[i] = worker_hello_kind(ws->programs[p].hello, k->def->name);
            plan->program[i] = (uint16_t)p;
        }
    }
}

/* Returns how many method indexes the kind needs with this declaration. */
static size_t count_slots(const struct kind *k, const struct troupe_kind *def)
{
    if (k->def == NULL)
        return def->methods_n;
    size_t n = k->def->methods_n;
    for (size_t i = 0; i < def->methods_n; i++)
        n += kind_method(k, troupe_bytes_of(def->methods[i].name)) < 0;
    return n;
}

static bool plan_kind(const struct kinds *kinds, const struct worker_hello *hello,
                      const struct worker_kind *declared, uint16_t program, struct plan *plan,
                      char why[WORKER_WHY_BYTES])
{
    const struct troupe_kind *def = &declared->kind;
    const struct kind *k = kinds_named(kinds, troupe_bytes_of(def->name));
    const char *wrong = NULL;
    if (kinds__check(def, why, WORKER_WHY_BYTES) != 0)
        return false;
    if ((k != NULL && k->worker == NULL) || worker_hello_kind(hello, def->name) != declared)
        wrong = "the name is taken by another kind";
    else if (k == NULL && plan->n == kinds->max)
        wrong = "a node can have 250 kinds at most, including those removed since its start";
    else if (k != NULL && count_slots(k, def) > METHODS_MAX)
        wrong =
            "a kind can have 250 methods at most, including those removed since the node's start";
    if (wrong != NULL) {
        snprintf(why, WORKER_WHY_BYTES, "kind '%s': %s", def->name, wrong);
        return false;
    }
    size_t i = k == NULL ? plan->n++ : (size_t)(k - kinds->all);
    plan->declared[i] = declared;
    plan->program[i] = program;
    return true;
}

/* Returns whether the declaration can read the cluster's states, or is no worse than the last. */
static bool reads_states(const struct kinds *kinds, const struct troupe_kind *def,
                         char why[WORKER_WHY_BYTES])
{
    struct troupe_bytes name = troupe_bytes_of(def->name);
    const struct kind *k = kinds__served(kinds, name);
    uint32_t version;
    if (!kinds_find(kinds->opened.open, name, &version) || def->state_version >= version ||
        (k != NULL && k->def->state_version < version))
        return true;
    snprintf(why, WORKER_WHY_BYTES, KINDS_LOWER_VERSION, def->name, def->state_version, version);
    return false;
}

/* Allocates all that the plan needs. Returns its catalog; NULL: out of memory. */
static const struct catalog *allocate(struct kinds *kinds, const struct plan *plan)
{
    const struct troupe_kind *defs[KINDS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < plan->n; i++) {
        struct kind *k = &kinds->all[i];
        const struct worker_kind *declared = plan->declared[i];
        if (declared != NULL || k->worker == NULL)
            defs[n++] = declared == NULL ? k->def : &declared->kind;
        if (declared == NULL || declared == k->worker)
            continue;
        if (!tally__reserve(kinds, k, count_slots(k, &declared->kind)))
            return NULL;
        if (k->slots != NULL || k->worker == NULL)
            continue;
        k->slots = arena_calloc(kinds->self->arena, 1, sizeof *k->slots);
        if (k->slots == NULL)
            return NULL;
        for (size_t m = 0; m < k->def->methods_n; m++) {
            k->slots->methods[m] = k->def->methods[m];
            k->slots->current[m] = &k->worker->methods[m];
        }
    }
    return kinds__catalog(kinds, defs, n);
}

/* ---- applying ---- */

static void merge(struct kind *k, const struct worker_kind *declared, uint64_t now_ns)
{
    struct kind_slots *s = k->slots;
    size_t n = k->def->methods_n;
    memset(s->current, 0, sizeof s->current);
    for (size_t i = 0; i < declared->kind.methods_n; i++) {
        int known = kind_method(k, troupe_bytes_of(declared->kind.methods[i].name));
        size_t at = known < 0 ? n++ : (size_t)known;
        INVARIANT(at < METHODS_MAX);
        if ((s->methods[at].flags & ~declared->kind.methods[i].flags & TROUPE_METHOD_READ) != 0)
            s->writes_since_ns[at] = now_ns;
        s->methods[at] = declared->kind.methods[i];
        s->current[at] = &declared->methods[i];
    }
    s->def = declared->kind;
    s->def.methods = s->methods;
    s->def.methods_n = n;
    kinds__define(k, &s->def);
}

static void apply(struct kind *k, const struct worker_kind *declared, uint16_t program,
                  uint64_t now_ns)
{
    if (declared == NULL) {
        k->removed = k->paused = k->worker != NULL;
        k->served &= !k->removed;
        return;
    }
    if (k->worker == NULL) {
        kinds__define(k, &declared->kind);
        k->write_version = declared->kind.state_version;
        list_init(&k->dirty);
    } else if (k->worker != declared) {
        merge(k, declared, now_ns);
    } else if (!k->removed && k->program == program) {
        return;
    }
    k->worker = declared;
    k->code = declared->code;
    k->program = program;
    k->revision++;
    k->served = true;
    k->removed = false;
}

bool kinds_redeclare(struct kinds *kinds, const struct workers *ws, uint16_t program,
                     const struct worker_hello *hello, bool must_serve, char why[WORKER_WHY_BYTES])
{
    struct plan plan;
    plan_without(kinds, ws, program, &plan);
    for (size_t i = 0; i < hello->kinds_n; i++) {
        if (!plan_kind(kinds, hello, &hello->kinds[i], program, &plan, why) ||
            (must_serve && !reads_states(kinds, &hello->kinds[i].kind, why)))
            return false;
    }
    const struct catalog *catalog = allocate(kinds, &plan);
    if (catalog == NULL) {
        snprintf(why, WORKER_WHY_BYTES, "the node is out of memory");
        return false;
    }
    for (size_t i = 0; i < plan.n; i++)
        apply(&kinds->all[i], plan.declared[i], plan.program[i], kinds->fx->now.mono_ns);
    kinds->maps_changes_n += plan.n > kinds->n && kinds->maps_n > 0;
    kinds->n = plan.n;
    kinds__assign_maps(kinds);
    atomic_store(&kinds->catalog->current, catalog);
    return true;
}

void kinds_code_changed(struct kinds *kinds, const struct workers *ws, uint16_t program)
{
    bool counted[WORKER_PROGRAMS_MAX] = {false};
    uint64_t code = 0;
    for (size_t i = 0; i < kinds->n; i++) {
        struct kind *k = &kinds->all[i];
        if (k->worker == NULL || k->removed)
            continue;
        const struct worker_program *p = &ws->programs[k->program];
        k->revision += k->program == program;
        code += counted[k->program] ? 0 : mixed__program_code(p->hello, p->code);
        counted[k->program] = true;
    }
    mixed__describe(kinds, code);
    kinds__changed(kinds);
    calls_retry_now(kinds->calls);
}
