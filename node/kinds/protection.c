/* Records which kinds have a policy, so that a rollback of the code cannot open them.
 *
 * A node lists "$access.KIND" in its row if its code has a policy for the kind. When all nodes do,
 * the entry joins the cluster's list, where it stays until `troupe kinds forget`. Older nodes do
 * not know the entry, and therefore take no partitions. */
#include "node/kinds/kinds_impl.h"
#include "node/kinds/policy_record.h"

enum { PREFIX_BYTES = sizeof POLICY_RECORD_PREFIX - 1 };

static bool declares_policy(const struct kind *k)
{
    return k->served && k->def->policy != NULL;
}

bool protection__is_entry(struct troupe_bytes name)
{
    return name.len > PREFIX_BYTES && memcmp(name.data, POLICY_RECORD_PREFIX, PREFIX_BYTES) == 0;
}

void protection__add_own(const struct kinds *kinds, char list[STORE_KINDS_BYTES_MAX + 1])
{
    char text[POLICY_RECORD_BYTES];
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        if (declares_policy(k))
            kinds__add(list, policy_record_name(k->name, text), 0);
    }
}

/* Returns whether another node may run the kind without a policy. */
static bool runs_unprotected(const struct kinds_open *o, struct troupe_bytes kind,
                             struct troupe_bytes entry)
{
    uint32_t version;
    for (size_t i = 0; i < o->rows_n; i++) {
        const char *list = o->rows[i].kinds;
        if (list == NULL ||
            (kinds_find(list, kind, &version) && !kinds_find(list, entry, &version)))
            return true;
    }
    return false;
}

void protection__propose(const struct kinds *kinds, char list[STORE_KINDS_BYTES_MAX + 1])
{
    char text[POLICY_RECORD_BYTES];
    uint32_t version;
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        if (!declares_policy(k) || !kinds_find(list, k->name, &version))
            continue;
        struct troupe_bytes entry = policy_record_name(k->name, text);
        if (!kinds_find(list, entry, &version) && !runs_unprotected(&kinds->opened, k->name, entry))
            kinds__add(list, entry, 0);
    }
}

void protection__review(struct kinds *kinds)
{
    for (struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        k->is_protected = k->def->policy != NULL || policy_is_recorded(kinds, k->name);
        bool lacks_policy = k->is_protected && k->def->policy == NULL && !k->removed;
        if (lacks_policy && !k->lack_of_policy_logged)
            log_add(kinds->fx, RUNTIME_ERROR,
                    "refusing the clients of a kind whose policy was removed. Restore the policy, "
                    "or run: troupe kinds forget '$access.KIND'",
                    "kind", k->def->name, NULL);
        k->lack_of_policy_logged = lacks_policy;
    }
}
