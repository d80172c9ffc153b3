/* See choice.h. */
#include "tools/map/data/choice.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/name.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/map/common/catalog.h"
#include "tools/map/install/change.h"
#include "tools/map/install/keepers.h"

struct parsing {
    struct choice *choice;
    const char *command;
    size_t words_n;
};

/* ---- kinds and ids ---- */

static struct chosen *find_kind(struct choice *choice, const char *name, size_t len)
{
    for (size_t i = 0; i < choice->kinds_n; i++)
        if (strlen(choice->kinds[i].kind) == len && memcmp(choice->kinds[i].kind, name, len) == 0)
            return &choice->kinds[i];
    return NULL;
}

/* Returns the kind, which may have been named before; NULL after saying what is wrong. */
static struct chosen *add_kind(struct parsing *p, const char *name, size_t len)
{
    struct choice *choice = p->choice;
    struct chosen *known = find_kind(choice, name, len);
    const char *why = "too many kinds";
    if (known != NULL)
        return known;
    if (choice->kinds_n == CHOICE_KINDS_MAX ||
        name_check_kind(troupe_bytes(name, len), &why) != 0) {
        usage_error(p->command, "\"%.*s\": %s", (int)len, name, why);
        return NULL;
    }
    struct chosen *added = &choice->kinds[choice->kinds_n++];
    added->kind = catalog_printf(&choice->arena, "%.*s", (int)len, name);
    added->ids = catalog_alloc(&choice->arena, p->words_n, sizeof *added->ids);
    return added;
}

static bool add_kinds(struct parsing *p, const char *list)
{
    for (const char *at = list;; at++) {
        at += strspn(at, " ");
        size_t len = strcspn(at, ",");
        if (add_kind(p, at, len) == NULL)
            return false;
        at += len;
        if (*at == '\0')
            return true;
    }
}

/* Returns the list of kinds, which the shell has split if it was typed as "venue, user"; sets how
 * many words it takes. */
static const char *join_list(struct parsing *p, char **words, size_t *n)
{
    const char *list = words[0];
    for (*n = 1; *n < p->words_n && list[0] != '\0' && list[strlen(list) - 1] == ','; ++*n)
        list = catalog_printf(&p->choice->arena, "%s%s", list, words[*n]);
    return list;
}

static bool add_id(struct parsing *p, struct chosen *kind, const char *id)
{
    const char *why = "";
    if (name_check_id(troupe_bytes_of(id), &why) != 0) {
        usage_error(p->command, "\"%s/%.300s\": %s", kind->kind, id, why);
        return false;
    }
    kind->ids[kind->ids_n++] = id;
    return true;
}

/* Takes KIND/ID; after a list of kinds, also the bare id of the only one. */
static bool add_entity(struct parsing *p, const char *word, bool has_list)
{
    struct choice *choice = p->choice;
    size_t len = strcspn(word, "/");
    struct chosen *kind = word[len] == '/' ? find_kind(choice, word, len) : NULL;
    if (kind != NULL)
        return add_id(p, kind, word + len + 1);
    if (has_list && choice->kinds_n == 1)
        return add_id(p, choice->kinds, word);
    if (has_list || word[len] != '/') {
        usage_error(p->command, "missing kind in \"%.300s\": expected KIND/ID", word);
        return false;
    }
    kind = add_kind(p, word, len);
    return kind != NULL && add_id(p, kind, word + len + 1);
}

static int compare_ids(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void sort_ids(struct chosen *kind)
{
    size_t n = 0;
    qsort(kind->ids, kind->ids_n, sizeof *kind->ids, compare_ids);
    for (size_t i = 0; i < kind->ids_n; i++)
        if (n == 0 || strcmp(kind->ids[n - 1], kind->ids[i]) != 0)
            kind->ids[n++] = kind->ids[i];
    kind->ids_n = n;
}

static bool add_words(struct parsing *p, char **words)
{
    bool has_list = strchr(words[0], '/') == NULL;
    size_t list_n = 0;
    if (has_list && !add_kinds(p, join_list(p, words, &list_n)))
        return false;
    for (size_t i = list_n; i < p->words_n; i++)
        if (!add_entity(p, words[i], has_list))
            return false;
    for (size_t i = 0; i < p->choice->kinds_n; i++) {
        struct chosen *kind = &p->choice->kinds[i];
        sort_ids(kind);
        if (p->words_n > list_n && kind->ids_n == 0) {
            usage_error(p->command, "ids are given, but none for %s: add some, or omit that kind",
                        kind->kind);
            return false;
        }
    }
    return true;
}

/* ---- --where ---- */

/* Returns what keeps a text from being one condition between parentheses; NULL: nothing. */
static const char *fault_of(const char *where, enum sql_dialect dialect)
{
    struct sql_scan s = sql_scan(where, 1, dialect);
    int open = 0, tokens_n = 0;
    for (; open >= 0 && sql_next_code(&s); tokens_n++) {
        open += sql_is(&s, "(") - sql_is(&s, ")");
        if (s.type == SQL_UNENDED)
            return "a quote or a comment is not closed";
        if (sql_is(&s, ";"))
            return "expected one condition, without a semicolon";
        if (s.type == SQL_PARAMETER || (dialect == SQL_SQLITE && sql_is(&s, "?")))
            return "parameters are not supported: use a literal value";
        if (tokens_n == 0 && sql_is(&s, "where"))
            return "omit the keyword WHERE";
    }
    if (s.type == SQL_UNENDED)
        return "a quote or a comment is not closed";
    return tokens_n == 0 ? "the condition is empty; omit the option to select all entities"
           : open != 0   ? "its parentheses do not match"
                         : NULL;
}

/* Returns the length of the name in "venue: …"; 0: the text does not begin so. */
static size_t prefix_of(const char *where)
{
    size_t len = 0;
    while (isalnum((unsigned char)where[len]) || where[len] == '_')
        len++;
    return where[len] == ':' && where[len + 1] != ':' ? len : 0;
}

/* Gives each kind its conditions, which must all hold. */
static int share_wheres(struct choice *choice, struct map_session *s)
{
    for (size_t i = 0; i < choice->wheres.n; i++) {
        const char *typed = choice->wheres.all[i], *where = typed + strspn(typed, " ");
        size_t len = prefix_of(where);
        const struct chosen *only = len == 0 ? NULL : find_kind(choice, where, len);
        if (len > 0 && only == NULL)
            return usage_error(s->command, "--where refers to %.*s, which is not a selected kind",
                               (int)len, where);
        where += len > 0 ? len + 1 + strspn(where + len + 1, " ") : 0;
        const char *fault = fault_of(where, s->db.dialect);
        if (fault != NULL)
            return usage_error(s->command, "--where \"%.300s\": %s", typed, fault);
        for (struct chosen *k = choice->kinds; k < choice->kinds + choice->kinds_n; k++)
            if (only == NULL || only == k)
                k->where = k->where == NULL ? where
                                            : catalog_printf(&choice->arena, "(%s\n) AND (%s\n)",
                                                             k->where, where);
    }
    return EXIT_OK;
}

static int try_where(const struct choice *choice, struct map_session *s, const struct chosen *kind)
{
    if (kind->map->rows_n == 0)
        return usage_error(s->command, "--where needs a `-- rows:` line in the map of %s",
                           kind->kind);
    if (keepers_try_where(s, kind))
        return EXIT_OK;
    if (s->db.busy || (s->db.dialect == SQL_POSTGRES && s->db.code[0] == '\0'))
        return map_failed(s, NULL);
    return usage_error(s->command, "--where, on %s %s for the kind %s: %s%s",
                       kind->map->rows[0].table, kind->map->rows[0].alias, kind->kind, s->db.error,
                       choice->kinds_n == 1 ? ""
                                            : "\nUse --where \"KIND: SQL\" to filter one kind. "
                                              "Kinds without a condition are selected in full.");
}

/* ---- the whole ---- */

int choice_parse(struct choice *choice, const struct usage *usage, int argc, char **argv)
{
    arena_init(&choice->arena, 0, 0);
    char **words = catalog_alloc(&choice->arena, (size_t)argc, sizeof *words);
    int n, code = options_parse(usage, argc, argv, words, &n);
    if (code != OPTIONS_GO_ON)
        return code;
    struct parsing p = {choice, usage->command, (size_t)n};
    return add_words(&p, words) ? OPTIONS_GO_ON : EXIT_USAGE;
}

void choice_close(struct choice *choice)
{
    arena_close(&choice->arena);
}

static bool find_map(struct choice *choice, struct map_session *s, struct chosen *kind)
{
    kind->map = catalog_alloc(&choice->arena, 1, sizeof *kind->map);
    return keepers_find_map(s, kind->kind, kind->map, &kind->revision);
}

/* The ids come from one cluster's store, and must not be sent to another's nodes. */
static int check_node(struct map_session *s, struct troupe_client *client,
                      const struct common *common)
{
    struct view view;
    int code = EXIT_OK;
    view_ask(client, VIEW_STATUS, common->timeout_ms, &view);
    if (view.status == NULL)
        code = view_show_error(&view, common->json, stdout, stderr);
    else if (!keepers_is_cluster(s, view.status->cluster_uid))
        code = usage_error(s->command,
                           "the node at %s does not belong to this store's cluster \"%s\": check "
                           "--node, --store and --cluster",
                           common->node, s->cluster);
    view_close(&view);
    return code;
}

int choice_open(struct choice *choice, struct map_session *s, struct troupe_client *client,
                const struct common *common)
{
    int code = share_wheres(choice, s);
    if (code == EXIT_OK && !change_open(s, false))
        return map_failed(s, NULL);
    for (size_t i = 0; code == EXIT_OK && i < choice->kinds_n; i++) {
        if (!find_map(choice, s, &choice->kinds[i]))
            return map_failed(s, NULL);
        if (choice->kinds[i].where != NULL)
            code = try_where(choice, s, &choice->kinds[i]);
    }
    return code != EXIT_OK ? code : check_node(s, client, common);
}
