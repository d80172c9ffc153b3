/* Kinds that the cluster has opened, and that this node cannot run.
 *
 * A partition has entities of all kinds, so it belongs with a node that runs as many of them as
 * any. All nodes put what each has into the same order: of two that differ, the better one has the
 * kind that opened first among those that only one of them has. Whoever is outdone takes no
 * partitions. The best are never outdone, so somebody always takes them; what the best do not have
 * nobody runs, and its calls are refused. */
#include <stdio.h>

#include "node/kinds/kinds_impl.h"

static bool runs_here(const struct kinds *kinds, struct troupe_bytes name)
{
    const struct kind *k = kinds__served(kinds, name);
    return k != NULL && (k->open || k->opening);
}

/* Returns whether the node of that row has what has opened, and in which version. */
static bool has(const struct kinds_row *r, struct troupe_bytes name, uint32_t open, uint32_t *is)
{
    *is = 0;
    bool told = r->kinds != NULL && kinds_find(r->kinds, name, is);
    return told && *is >= open;
}

/* Compares how two nodes that have a kind can write it: above 0, the other one is better. States
 * are written in the version of the oldest node. Whether a newer one can write that shows only
 * here, not in rows; so who has just that version never gives way to a newer one, and two nodes
 * never give way to each other. */
static int compare_writing(const struct kinds *kinds, struct troupe_bytes name, uint32_t open,
                           uint32_t theirs)
{
    uint32_t ours = kinds_named(kinds, name)->def->state_version;
    if (theirs == open && !runs_here(kinds, name))
        return 1;
    return ours == open && theirs > open ? -1 : 0;
}

/* Returns whether the partitions belong with that node rather than with this one. */
static bool outdoes(const struct kinds *kinds, const struct kinds_row *r)
{
    const char *list = kinds->opened.open;
    struct troupe_bytes name;
    uint32_t version, is;
    int has_more = 0, writes_more = 0;
    while (kinds_next(&list, &name, &version)) {
        const struct kind *k = kinds__served(kinds, name);
        bool theirs = has(r, name, version, &is);
        bool ours = k != NULL && k->def->state_version >= version;
        if (has_more == 0)
            has_more = theirs - ours;
        if (writes_more == 0 && theirs && ours)
            writes_more = compare_writing(kinds, name, version, is);
    }
    return !r->draining && (has_more > 0 || (has_more == 0 && writes_more > 0));
}

/* ---- for people ---- */

/* Writes what is wrong with a kind of which this node has another version. */
static void explain_version(const struct kind *k, uint32_t version, char *text, size_t bytes)
{
    if (version > k->def->state_version)
        snprintf(text, bytes, "it has kind %s at version %u, but states have version %u",
                 k->def->name, k->def->state_version, version);
    else
        snprintf(text, bytes, "it cannot write kind %s in version %u, which other nodes need",
                 k->def->name, version);
}

/* Returns whether this node has the kind in a later version than the one that has opened. */
static bool is_ahead(const struct kinds *kinds, struct troupe_bytes name, uint32_t version)
{
    const struct kind *k = kinds__served(kinds, name);
    return k != NULL && k->def->state_version > version;
}

/* Returns whether the node would run the kind, had it a worker. */
static bool lacks_worker(const struct kinds *kinds, struct troupe_bytes name)
{
    const struct kind *k = kinds_named(kinds, name);
    return k != NULL && k->worker != NULL && !k->served && !k->removed;
}

static void explain_lack(const struct kinds *kinds, struct troupe_bytes name, uint32_t version,
                         char *text, size_t bytes)
{
    const struct kind *k = kinds__served(kinds, name);
    if (is_ahead(kinds, name, version))
        snprintf(text, bytes,
                 "it has kind %s at the newer state version %u, and waits for the nodes that have "
                 "version %u",
                 k->def->name, k->def->state_version, version);
    else if (k != NULL)
        explain_version(k, version, text, bytes);
    else if (lacks_worker(kinds, name))
        snprintf(text, bytes, "it has no worker for kind %.*s: see its log", (int)name.len,
                 (const char *)name.data);
    else
        snprintf(text, bytes, "it does not have kind %.*s", (int)name.len, (const char *)name.data);
}

/* Writes what this node lacks and another has, and notes whether it is merely ahead. */
static void explain_lacks(struct kinds *kinds)
{
    struct kinds_open *o = &kinds->opened;
    const char *list = o->open;
    struct troupe_bytes name;
    uint32_t version;
    bool all_ahead = true;
    o->why[0] = '\0';
    while (o->lacks && kinds_next(&list, &name, &version)) {
        size_t used = strlen(o->why);
        if (runs_here(kinds, name) || kinds_holder(kinds, name) == NULL)
            continue;
        if (used > 0 && used + 2 < sizeof o->why)
            used += (size_t)snprintf(o->why + used, sizeof o->why - used, "; ");
        explain_lack(kinds, name, version, o->why + used, sizeof o->why - used);
        all_ahead &= is_ahead(kinds, name, version);
    }
    o->ahead = all_ahead && o->why[0] != '\0';
}

bool kinds_refuses(const struct kinds *kinds, struct troupe_bytes name, char why[KINDS_WHY_BYTES])
{
    const struct kind *k = kinds__served(kinds, name);
    const char *holder = kinds_holder(kinds, name);
    uint32_t version;
    why[0] = '\0';
    if (!kinds_find(kinds->opened.open, name, &version) || kinds_may_move(kinds) ||
        runs_here(kinds, name))
        return false;
    if (k != NULL) {
        explain_version(k, version, why, KINDS_WHY_BYTES);
        size_t used = strlen(why);
        snprintf(why + used, KINDS_WHY_BYTES - used,
                 ": start every node with the same version of its code");
    } else if (holder != NULL) {
        snprintf(why, KINDS_WHY_BYTES,
                 "node %s has it, but takes no partitions: start every node with all kinds "
                 "(--kinds)",
                 holder);
    } else if (lacks_worker(kinds, name)) {
        snprintf(why, KINDS_WHY_BYTES, "its workers have died on all nodes: see the node logs");
    } else {
        snprintf(why, KINDS_WHY_BYTES,
                 "no node has it: start a node with it or, if it is retired, run `troupe "
                 "kinds forget %.*s`",
                 (int)name.len, (const char *)name.data);
    }
    return true;
}

/* Tells when other kinds are refused than before. */
static void tell_refused(struct kinds *kinds)
{
    struct kinds_open *o = &kinds->opened;
    const char *list = o->open;
    struct troupe_bytes name;
    uint32_t version;
    char names[sizeof o->refused] = "", why[KINDS_WHY_BYTES];
    while (kinds_next(&list, &name, &version)) {
        size_t used = strlen(names);
        if (kinds_refuses(kinds, name, why))
            snprintf(names + used, sizeof names - used, "%s%.*s", used == 0 ? "" : ", ",
                     (int)name.len, (const char *)name.data);
    }
    if (strcmp(names, o->refused) == 0)
        return;
    if (names[0] != '\0')
        log_add(kinds->fx, RUNTIME_ERROR,
                "rejecting calls to kinds that no eligible node runs. Start nodes with them "
                "(--kinds), or run: troupe kinds forget NAME",
                "kinds", names, NULL);
    else if (!o->lacks)
        log_add(kinds->fx, RUNTIME_INFO, "all kinds are served again", NULL);
    memcpy(o->refused, names, sizeof names);
}

/* ---- all of it ---- */

static bool is_outdone(const struct kinds *kinds)
{
    const struct kinds_open *o = &kinds->opened;
    for (size_t i = 0; i < o->rows_n; i++) {
        if (outdoes(kinds, &o->rows[i]))
            return true;
    }
    return false;
}

bool kinds__find_lacks(struct kinds *kinds)
{
    struct kinds_open *o = &kinds->opened;
    bool lacked = o->lacks, was_ahead = o->ahead, might_move = kinds_may_move(kinds);
    o->lacks = is_outdone(kinds);
    o->untold = false;
    for (size_t i = 0; i < o->rows_n; i++)
        o->untold |= o->rows[i].kinds == NULL;
    explain_lacks(kinds);
    if (o->ahead && !was_ahead)
        log_add(kinds->fx, RUNTIME_INFO,
                "this node takes no partitions until the other nodes have its newer state version",
                "why", o->why, NULL);
    else if (o->lacks && !o->ahead && (!lacked || was_ahead))
        log_add(kinds->fx, RUNTIME_ERROR,
                "this node takes no partitions: it cannot run a kind that the cluster uses. Add "
                "the kind (--kinds), or run: troupe kinds forget NAME",
                "why", o->why, NULL);
    else if (lacked && !o->lacks)
        log_add(kinds->fx, RUNTIME_INFO, "this node takes partitions now", NULL);
    if (!o->untold)
        tell_refused(kinds);
    if (o->lacks != lacked)
        UPCALL(kinds->fx->upcalls, kinds_changed);
    return kinds_may_move(kinds) != might_move;
}
