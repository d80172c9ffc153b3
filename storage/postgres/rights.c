/* See rights.h. The server has no field for the object of such a refusal, and its message may be in
 * any language. So the message is searched for the name of a table, or of the schema. */
#include "storage/postgres/rights.h"

#include <stdio.h>
#include <string.h>

static const char WORD[] = "abcdefghijklmnopqrstuvwxyz0123456789_";

static const char *const TABLES[] = {
    "behind",
    "blame",
    "changed",
    "cluster_meta",
    "entity",
    "keeper",
    "map",
    "node_death",
    "node_lease",
    "partition",
    "partition_history",
    "purge_mark",
    "wake",
    "gate",
    "wrote",
    "entry_key",
    "conflict",
    "restored",
    "collection",
    "entry",
    "index_row",
    "index_state",
    "index_change",
    "kind_entry",
    "kind_layout",
};

static bool has_word(const char *text, const char *word)
{
    for (const char *at = text; (at = strstr(at, word)) != NULL; at++) {
        bool begins = at == text || strchr(WORD, at[-1]) == NULL;
        if (begins && strspn(at, WORD) == strlen(word))
            return true;
    }
    return false;
}

/* Writes the role as SQL wants it; a name has 63 bytes at most. */
static void quote(const char *role, char *out, size_t size)
{
    bool plain = role[strspn(role, WORD)] == '\0' && (role[0] < '0' || role[0] > '9');
    size_t n = 0;
    if (!plain)
        out[n++] = '"';
    for (; *role != '\0' && n + 4 <= size; role++) {
        if (*role == '"')
            out[n++] = '"';
        out[n++] = *role;
    }
    if (!plain)
        out[n++] = '"';
    out[n] = '\0';
}

bool pg_missing_grant(const char *message, const char *role, char grant[PG_GRANT_BYTES])
{
    char to[72];
    quote(role, to, sizeof to);
    for (size_t i = 0; i < sizeof TABLES / sizeof TABLES[0]; i++) {
        if (has_word(message, TABLES[i])) {
            snprintf(grant, PG_GRANT_BYTES,
                     "GRANT SELECT, INSERT, UPDATE, DELETE ON troupe.%.20s TO %s", TABLES[i], to);
            return true;
        }
    }
    if (has_word(message, "troupe"))
        snprintf(grant, PG_GRANT_BYTES, "GRANT USAGE ON SCHEMA troupe TO %s", to);
    else if (has_word(message, "function"))
        snprintf(grant, PG_GRANT_BYTES, "GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA troupe TO %s",
                 to);
    else
        return false;
    return true;
}
