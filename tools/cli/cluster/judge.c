/* See judge.h. */
#include "tools/cli/cluster/judge.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/node_name.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/terminal.h"

enum { NAMES_SHOWN = 6, GROUPS_SHOWN = 4, NAMES_BYTES = 1024, DEATH_NOTED_MS = 3600000 };

struct review {
    const struct cluster_view *view;
    struct arena *arena;
    struct verdict *verdict;
    bool has_noted_parked, has_noted_connections;
    /* The subject of the next lines; each can be NULL. */
    const char *node;
    const Troupe__Rpc__Trouble *condition;
};

static char *format_line(struct arena *arena, const char *format, va_list args)
{
    char text[NAMES_BYTES + 256];
    vsnprintf(text, sizeof text, format, args);
    terminal_clean(text);
    return arena_printf(arena, "%s", text);
}

static void reason(struct review *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void critical(struct review *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void note(struct review *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Adds a line to a digest. A line that the node did not write itself has its format as its cause.
 */
static void add_to_digest(struct review *c, struct digest *digest, const char *format,
                          const char *text, bool is_critical)
{
    const Troupe__Rpc__Trouble *t = c->condition;
    bool repeats = t != NULL && strcmp(t->cause, "link_cut") == 0; /* reported for each peer */
    const struct digest_line line = {
        .node = c->node,
        .cause = t != NULL ? t->cause : format,
        .subject = t != NULL && !repeats ? t->subject : "",
        .text = text,
        .is_critical = is_critical,
        .repeats = repeats,
    };
    if (text != NULL)
        digest_add(digest, c->arena, &line);
}

static const char *add_reason(struct review *c, bool is_critical, const char *format, va_list args)
{
    struct verdict *v = c->verdict;
    if (v->code == EXIT_OK)
        v->code = EXIT_ANSWERED;
    char *text = format_line(c->arena, format, args);
    add_to_digest(c, &v->reasons_digest, format, text, is_critical);
    if (text == NULL || v->reasons_n == VERDICT_LINES_MAX) {
        v->reasons_left_out++;
        return NULL;
    }
    v->reasons[v->reasons_n++] = text;
    return text;
}

static void reason(struct review *c, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    add_reason(c, false, format, args);
    va_end(args);
}

/* A reason for which calls fail or wait. */
static void critical(struct review *c, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const char *text = add_reason(c, true, format, args);
    va_end(args);
    c->verdict->is_critical = true;
    if (c->verdict->critical == NULL)
        c->verdict->critical = text;
}

static void note(struct review *c, const char *format, ...)
{
    va_list args;
    struct verdict *v = c->verdict;
    va_start(args, format);
    char *text = format_line(c->arena, format, args);
    va_end(args);
    add_to_digest(c, &v->notes_digest, format, text, false);
    if (text != NULL && v->notes_n < VERDICT_LINES_MAX)
        v->notes[v->notes_n++] = text;
}

/* ---- agreement ---- */

typedef uint64_t (*hash_of)(const Troupe__Rpc__NodeStatus *status);

static uint64_t members_hash(const Troupe__Rpc__NodeStatus *s)
{
    return s->members_hash;
}

static uint64_t ring_hash(const Troupe__Rpc__NodeStatus *s)
{
    return s->ring_hash;
}

static uint64_t owners_hash(const Troupe__Rpc__NodeStatus *s)
{
    return s->owners_hash;
}

/* Whether an operator has drained it, and it is well otherwise. */
static bool is_drained(const struct cluster_node *n)
{
    return n->status != NULL && n->status->drain_asked && strcmp(n->status->state, "draining") == 0;
}

/* A node that comes or goes need not know everything. */
static bool is_asked_for_its_view(const struct cluster_node *n)
{
    return n->status != NULL && strcmp(n->state, "joining") != 0 &&
           (strcmp(n->status->state, "serving") == 0 || is_drained(n) ||
            strcmp(n->status->state, "suspended") == 0);
}

static bool agree(const struct cluster_view *v, hash_of hash)
{
    const struct cluster_node *first = NULL;
    for (size_t i = 0; i < v->nodes_n; i++) {
        const struct cluster_node *n = &v->nodes[i];
        if (!is_asked_for_its_view(n))
            continue;
        if (first != NULL && hash(first->status) != hash(n->status))
            return false;
        first = n;
    }
    return true;
}

/* Returns whether partitions wait for a crash recovery. The nodes report these. */
static bool awaits_records(const struct cluster_view *v)
{
    for (size_t i = 0; i < v->nodes_n; i++) {
        const Troupe__Rpc__NodeStatus *s = v->nodes[i].status;
        if (s != NULL && s->copies != NULL && s->copies->partitions_awaited > 0)
            return true;
    }
    return false;
}

/* Whether the nodes own the whole, by their own words. Judged only if all of them answer and serve;
 * others are reasons of their own. */
static bool adds_up(const struct cluster_view *v, uint64_t *owned)
{
    *owned = 0;
    for (size_t i = 0; i < v->nodes_n; i++) {
        const struct cluster_node *n = &v->nodes[i];
        if (!is_asked_for_its_view(n) || strcmp(n->status->state, "suspended") == 0)
            return true;
        *owned += n->status->partitions_owned;
    }
    return v->members == NULL || *owned == v->asked->partitions ||
           (*owned < v->asked->partitions && awaits_records(v));
}

struct ring_counts judge_partitions(const struct cluster_view *v)
{
    return v->ring != NULL ? ring_count(v->ring, v->members)
                           : (struct ring_counts){.unowned = v->asked->partitions_unowned};
}

bool judge_agreement(const struct cluster_view *v)
{
    uint64_t owned;
    struct ring_counts counts = judge_partitions(v);
    bool moves = counts.moving != 0 || counts.unowned != 0; /* that takes longer, and is told */
    return agree(v, members_hash) && agree(v, ring_hash) && (moves || adds_up(v, &owned));
}

static void append(char *text, const char *format, const char *name)
{
    size_t used = strlen(text);
    snprintf(text + used, NAMES_BYTES - used, format, name);
}

static bool is_first_of_its_group(const struct cluster_view *v, size_t at, hash_of hash)
{
    for (size_t i = 0; i < at; i++)
        if (is_asked_for_its_view(&v->nodes[i]) &&
            hash(v->nodes[i].status) == hash(v->nodes[at].status))
            return false;
    return true;
}

static void append_group(const struct cluster_view *v, size_t first, hash_of hash, char *text)
{
    char more[32];
    size_t n = 0;
    for (size_t i = first; i < v->nodes_n; i++) {
        if (!is_asked_for_its_view(&v->nodes[i]) ||
            hash(v->nodes[i].status) != hash(v->nodes[first].status))
            continue;
        if (n < NAMES_SHOWN)
            append(text, n == 0 ? "%s" : ", %s", v->nodes[i].name);
        n++;
    }
    snprintf(more, sizeof more, "%zu", n - NAMES_SHOWN);
    if (n > NAMES_SHOWN)
        append(text, " and %s more", more);
}

/* "node-1, node-2 / node-3": those who agree with each other. */
static void list_groups(const struct cluster_view *v, hash_of hash, char text[NAMES_BYTES])
{
    size_t groups = 0;
    text[0] = '\0';
    for (size_t i = 0; i < v->nodes_n; i++) {
        if (!is_asked_for_its_view(&v->nodes[i]) || !is_first_of_its_group(v, i, hash))
            continue;
        if (groups == GROUPS_SHOWN)
            append(text, "%s", " / and others");
        if (groups++ >= GROUPS_SHOWN)
            continue;
        append(text, "%s", groups == 1 ? "" : " / ");
        append_group(v, i, hash, text);
    }
}

static void judge_views(struct review *c)
{
    char groups[NAMES_BYTES];
    struct verdict *v = c->verdict;
    v->members_agree = agree(c->view, members_hash);
    v->ring_agrees = agree(c->view, ring_hash);
    if (!v->members_agree) {
        list_groups(c->view, members_hash, groups);
        reason(c,
               "the nodes do not agree on who is a member: %s; compare `troupe members --node "
               "ADDR` for each",
               groups);
    }
    if (!v->ring_agrees) {
        list_groups(c->view, ring_hash, groups);
        reason(c, "the nodes do not agree on the ring: %s", groups);
    }
    if (!v->members_agree || !v->ring_agrees)
        v->code = EXIT_DISAGREED;
    if (c->view->expected > c->view->nodes_n)
        reason(c,
               "expected %" PRIu32
               " nodes, found %zu live: start the missing nodes or lower --expect-nodes",
               c->view->expected, c->view->nodes_n);
}

/* ---- partitions ---- */

static void judge_owners(struct review *c)
{
    char number[OUTPUT_NUMBER_BYTES], whole[OUTPUT_NUMBER_BYTES];
    uint64_t owned;
    const struct cluster_view *v = c->view;
    struct ring_counts counts = judge_partitions(v);
    if (counts.unowned != 0)
        critical(c, "partitions without an owner: %s (calls to their entities wait)",
                 output_number(counts.unowned, number));
    if (counts.moving != 0)
        reason(c, "partitions that are moving: %s (not yet on their target nodes)",
               output_number(counts.moving, number));
    else if (counts.unowned == 0 && !agree(v, owners_hash))
        reason(c, "the nodes do not agree on who owns the partitions: some are not up to date yet");
    else if (counts.unowned == 0 && !adds_up(v, &owned))
        critical(c,
                 "the nodes own %s of %s partitions in total: some calls fail or are served by two "
                 "nodes; run `troupe check` and restart the nodes that it lists",
                 output_number(owned, number), output_number(v->asked->partitions, whole));
}

/* Only the node that was asked tells what waits. */
static void judge_waits(struct review *c)
{
    char left[DURATION_TEXT_BYTES], number[OUTPUT_NUMBER_BYTES];
    const Troupe__Rpc__NodeStatus *s = c->view->asked;
    for (size_t i = 0; i < s->n_waits; i++) {
        const Troupe__Rpc__Waiting *w = s->waits[i];
        c->node = w->node;
        if (w->partitions > 0)
            critical(c,
                     "%s partitions wait for %s, which is unresponsive but may still serve them "
                     "without the store, for at most %s: restart it or, if it is permanently gone, "
                     "run `troupe evict %s`",
                     output_number(w->partitions, number), w->node, duration_text(w->left_ms, left),
                     w->node);
    }
    c->node = NULL;
}

/* ---- nodes ---- */

/* Returns whether a note has that text. */
static bool is_noted(const struct verdict *v, const char *text)
{
    for (size_t i = 0; i < v->notes_n; i++)
        if (strstr(v->notes[i], text) != NULL)
            return true;
    return false;
}

/* Passes on what the node says of itself. What it says of the cluster is judged here, by the words
 * of all nodes and of the store. A level of a later version degrades. */
static void pass_on(struct review *c, const char *name, const Troupe__Rpc__Trouble *t)
{
    if (t->of_cluster)
        return;
    if (strcmp(t->cause, "messages_parked") == 0) { /* every node counts the whole cluster */
        if (!c->has_noted_parked)
            note(c, "%s", t->text);
        c->has_noted_parked = true;
    } else if (strcmp(t->cause, "connections_low") == 0) { /* the nodes share the database */
        if (!c->has_noted_connections)
            note(c, "%s", t->text);
        c->has_noted_connections = true;
    } else if (strcmp(t->cause, "standbys_async") == 0) {
        if (!is_noted(c->verdict, t->text))
            note(c, "%s", t->text);
    } else if (strcmp(t->level, "note") == 0) {
        note(c, "%s: %s", name, t->text);
    } else if (strcmp(t->level, "critical") == 0) {
        critical(c, "%s: %s", name, t->text);
        if (t->avoid[0] != '\0' && !is_noted(c->verdict, t->title))
            note(c, "%s. %s %s", t->title, t->advice, t->avoid);
    } else {
        reason(c, "%s: %s", name, t->text);
    }
}

static void judge_answer(struct review *c, const struct cluster_node *n)
{
    const Troupe__Rpc__NodeStatus *s = n->status;
    if (strcmp(s->name, n->name) != 0)
        reason(c, "%s: its address %s is used by %s", n->name, n->address, s->name);
    else if (strcmp(s->cluster_uid, c->view->asked->cluster_uid) != 0)
        reason(c, "%s: it belongs to another cluster, %s (%s), and uses a different store", n->name,
               s->cluster, s->cluster_uid);
    for (size_t i = 0; i < s->n_troubles; i++) {
        c->condition = s->troubles[i];
        pass_on(c, n->name, s->troubles[i]);
    }
    c->condition = NULL;
    if (s->version[0] == '\0' && s->store[0] == '\0') /* end users get only the node's identity */
        reason(c, "%s: it is %s; checking its health needs the role observe", n->name, s->state);
}

/* Most reasons name the address themselves. */
static void judge_silence(struct review *c, const struct cluster_node *n)
{
    if (strstr(n->why, n->address) != NULL)
        reason(c, "%s: %s%s", n->name, n->suspect ? "the others suspect it, and " : "", n->why);
    else
        reason(c, "%s: no answer at %s%s: %s", n->name, n->address,
               n->suspect ? ", and the others suspect it" : "", n->why);
}

/* Judges what the others take the node for. */
static void judge_state(struct review *c, const struct cluster_node *n)
{
    const char *own = n->status == NULL ? "" : n->status->state;
    bool lacks = n->status != NULL && n->status->lacks[0] != '\0';
    if (strcmp(n->state, "active") == 0 || is_drained(n) || lacks || strcmp(own, "suspended") == 0)
        return; /* it is well, or judge_answer has told */
    if (strcmp(n->state, "draining") == 0 && strcmp(own, "starting") == 0)
        return; /* the node stays out of the ring until it can claim */
    if (strcmp(n->state, "suspended") == 0 && strcmp(own, "serving") == 0)
        reason(c, "%s: it is recovering its partitions after losing its lease", n->name);
    else if (strcmp(n->state, "suspended") == 0)
        reason(c, "%s: it has no lease", n->name);
    else
        reason(c, "%s: it is %s", n->name, n->state);
}

static void judge_node(struct review *c, const struct cluster_node *n)
{
    c->node = n->name;
    if (n->status == NULL)
        judge_silence(c, n);
    else
        judge_answer(c, n);
    if (n->suspect && n->status != NULL)
        reason(c, "%s: %s suspects it: it does not answer the other nodes", n->name,
               c->view->asked->name);
    judge_state(c, n);
}

/* ---- who is not there ---- */

static const Troupe__Rpc__OwnerNode *row_of(const struct cluster_view *v, const char *name)
{
    for (size_t i = 0; v->store != NULL && i < v->store->n_nodes; i++)
        if (strcmp(v->store->nodes[i]->name, name) == 0)
            return v->store->nodes[i];
    return NULL;
}

static bool is_live(const struct cluster_view *v, const char *name)
{
    for (size_t i = 0; i < v->nodes_n; i++)
        if (strcmp(v->nodes[i].name, name) == 0)
            return true;
    return false;
}

/* A node is missing when its lease is over and nobody has said that it is gone for good: whoever
 * stops leaves, whoever is given up is evicted. So it is to be looked after, whoever has its
 * partitions by now. A generated name is not expected back. */
static void judge_missing(struct review *c)
{
    const struct cluster_view *v = c->view;
    for (size_t i = 0; v->store != NULL && i < v->store->n_nodes; i++) {
        const char *name = v->store->nodes[i]->name, *state = v->store->nodes[i]->state;
        const char *death = v->store->nodes[i]->death;
        char age[DURATION_TEXT_BYTES] = "";
        const Troupe__Rpc__Member *m = view_find(v->members, name);
        if (strcmp(state, "dead") != 0 || is_live(v, name) ||
            (node_name_is_generated(name) && !awaits_records(v)))
            continue;
        c->node = name;
        c->verdict->missing_n++;
        if (m != NULL && strcmp(m->state, "dead") == 0)
            duration_text(m->state_age_ms, age);
        reason(c,
               "%s: it is missing%s%s%s%s: restart it or, if it is permanently gone, run `troupe "
               "evict %s`%s",
               name, age[0] == '\0' ? "" : " for ", age,
               death[0] == '\0' ? "" : "; it died: ", death, name,
               awaits_records(v)
                   ? ". Do not kill its guardian, which may be writing unsaved changes"
                   : "");
    }
}

/* Reports recent crashes of nodes that are running again, so that their logs need not be read. */
static void note_deaths(struct review *c)
{
    const struct cluster_view *v = c->view;
    char age[DURATION_TEXT_BYTES];
    for (size_t i = 0; v->store != NULL && i < v->store->n_nodes; i++) {
        const Troupe__Rpc__OwnerNode *n = v->store->nodes[i];
        c->node = n->name;
        if (n->death[0] != '\0' && n->death_age_ms < DEATH_NOTED_MS &&
            (is_live(v, n->name) || node_name_is_generated(n->name)))
            note(c, "%s: its process died %s ago: %s", n->name, duration_text(n->death_age_ms, age),
                 n->death);
    }
}

/* Notes the gone of which the store says nothing, or has not heard yet. */
static void note_the_gone(struct review *c)
{
    char age[DURATION_TEXT_BYTES];
    const Troupe__Rpc__Members *m = c->view->members;
    for (size_t i = 0; m != NULL && i < m->n_members; i++) {
        const Troupe__Rpc__OwnerNode *row = row_of(c->view, m->members[i]->name);
        c->node = m->members[i]->name;
        if (strcmp(m->members[i]->state, "left") == 0)
            note(c, "%s: it was stopped %s ago and has not restarted", m->members[i]->name,
                 duration_text(m->members[i]->state_age_ms, age));
        bool told = row != NULL && strcmp(row->state, "active") != 0;
        if (strcmp(m->members[i]->state, "dead") == 0 && !told)
            note(c, "%s: dead for %s%s", m->members[i]->name,
                 duration_text(m->members[i]->state_age_ms, age),
                 row == NULL ? ""
                             : ", but not evicted yet. If this persists, check its log: its "
                               "guardian keeps the lease while it writes unsaved changes");
    }
}

void judge(const struct cluster_view *view, struct arena *arena, struct verdict *verdict)
{
    struct review c = {.view = view, .arena = arena, .verdict = verdict};
    *verdict = (struct verdict){.code = EXIT_OK};
    judge_views(&c);
    judge_waits(&c);
    judge_owners(&c);
    for (size_t i = 0; i < view->nodes_n; i++)
        judge_node(&c, &view->nodes[i]);
    judge_missing(&c);
    note_the_gone(&c);
    note_deaths(&c);
}
