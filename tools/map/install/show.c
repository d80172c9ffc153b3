/* troupe map, without a command: the maps in use, as the store has them. */
#include <inttypes.h>
#include <stdio.h>

#include "tools/cli/common/duration.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"
#include "tools/map/install/change.h"
#include "tools/map/install/keepers.h"
#include "tools/map/install/old_draft.h"
#include "tools/map/install/schema.h"
#include "tools/map/install/writers.h"

static const char about[] =
    "A map is a SQL file that converts an application's rows to a kind's state (`in`),\n"
    "and a state to rows (`out`). The tables must be in the store's database. These\n"
    "commands access it with your own privileges:\n\n"
    "  troupe map draft KIND     generate a map for existing or new tables\n"
    "  troupe map check FILE     test a map in both directions, without changes\n"
    "  troupe map use FILE       install a map\n"
    "  troupe map rebuild KIND   rewrite all rows\n"
    "  troupe map conflicts      show and resolve conflicts between states and rows\n"
    "  troupe map drop KIND      remove a map\n"
    "  troupe map id KIND        get a new id from the table's sequence\n\n"
    "Each subcommand has its own --help. Without a subcommand, lists the installed maps:\n"
    "row changes that the nodes have not read, entities whose rows are behind and why,\n"
    "how many entities the tables and Troupe own, and the remaining SQL writers.\n\n"
    "`troupe take` and `troupe give-back` transfer write ownership. `troupe diff`\n"
    "compares states with rows.";

static const char epilogue[] =
    "The exit code is 1 if a table rejects rows, a map no longer fits the tables, or\n"
    "there are conflicts.";

struct show {
    bool json;
    const char *print;
};

/* Returns why a map no longer fits the tables; NULL: it does. */
static const char *find_misfit(struct map_session *s, const struct map_facts *facts)
{
    struct db *db = &s->db;
    struct sqlmap map;
    struct sqlmap_mistake mistake;
    if (!sqlmap_parse_stored(&map, troupe_bytes_of(facts->source), db->dialect, &db->arena,
                             &mistake))
        return NULL;
    return schema_fits(s, &map) ? NULL : db_printf(db, "%s", db->error);
}

struct kept_counts {
    uint64_t tables_n, troupe_n;
};

static struct kept_counts count_kept(struct map_session *s, const struct map_facts *facts)
{
    struct kept_counts counts = {KEEPERS_UNKNOWN, KEEPERS_UNKNOWN};
    struct sqlmap map;
    struct sqlmap_mistake mistake;
    if (sqlmap_parse_stored(&map, troupe_bytes_of(facts->source), s->db.dialect, &s->db.arena,
                            &mistake))
        keepers_count(s, &map, &counts.tables_n, &counts.troupe_n);
    return counts;
}

static const char *count_text(struct map_session *s, uint64_t n, bool json)
{
    char number[OUTPUT_NUMBER_BYTES];
    if (n == KEEPERS_UNKNOWN)
        return json ? "null" : "?";
    return json ? db_printf(&s->db, "%" PRIu64, n)
                : db_printf(&s->db, "%s", output_number(n, number));
}

static void print_table(struct map_session *s, const struct db_rows *rows)
{
    static const struct table_column columns[] = {
        {"KIND", false},   {"REVISION", true},   {"WAYS", false},
        {"UNREAD", true},  {"OLDEST", true},     {"BEHIND", true},
        {"REFUSED", true}, {"TABLES OWN", true}, {"TROUPE OWNS", true},
    };
    struct table table;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < rows->n; i++) {
        char age[DURATION_TEXT_BYTES];
        struct map_facts f = change_facts_of(rows, i);
        table_cell(&table, "%s", f.kind);
        table_number(&table, f.revision);
        table_cell(&table, "%s", !f.writes ? "in" : f.reads ? "in,out" : "out");
        table_number(&table, f.notes_n);
        table_cell(&table, "%s", f.notes_n == 0 ? "-" : duration_short(f.notes_age_ms, age));
        table_number(&table, f.behind_n);
        table_number(&table, f.refused_n);
        struct kept_counts kept = count_kept(s, &f);
        table_cell(&table, "%s", count_text(s, kept.tables_n, false));
        table_cell(&table, "%s", count_text(s, kept.troupe_n, false));
    }
    table_print(&table, stdout);
    table_close(&table);
}

static bool print_writers(struct map_session *s, const struct db_rows *rows)
{
    json_t *all = db__must(json_array());
    bool ok = true;
    for (size_t i = 0; ok && i < rows->n; i++) {
        json_t *writers = writers_of(s, db_cell(rows, i, MAPS_KIND));
        ok = json_array_extend(all, writers) == 0;
        json_decref(writers);
        writers_tell_if_unknown(s, db_cell(rows, i, MAPS_KIND), stdout);
    }
    if (ok && json_array_size(all) > 0) {
        printf("\nRemaining SQL writers:\n");
        writers_print(all, stdout);
    }
    json_decref(all);
    return ok;
}

static bool print_problems(struct map_session *s, const struct map_facts *f, const char *misfit)
{
    const char *faults = old_draft_faults(&s->db, f->source);
    if (faults != NULL)
        printf("\nThe map of %s needs a new draft: %s.\n"
               "  Run `troupe map draft %s`, repeat your edits, then `map check` and `map use`.\n",
               f->kind, faults, f->kind);
    if (misfit != NULL || f->refused_n > 0)
        putchar('\n');
    if (misfit != NULL)
        printf("The map of %s no longer fits the tables: %s\n%s\n", f->kind, misfit,
               schema_remedy(&s->db, f->kind));
    if (schema_is_upgraded(s, f->kind))
        printf(
            "\nThe map of %1$s was installed by an earlier release. Install it again to guard "
            "against\n"
            "the database's own triggers and cascades. Redraft it if a column's type has changed.\n"
            "  troupe map --print %1$s > %1$s.sql && troupe map use %1$s.sql\n",
            f->kind);
    return f->refused_n == 0 || change_print_refusals(s, f->kind);
}

static void print_member(const char *before, const char *name, const char *text)
{
    printf("%s\"%s\":", before, name);
    if (text == NULL)
        printf("null");
    else
        output_string(stdout, troupe_bytes_of(text));
}

static bool print_json(struct map_session *s, const struct map_facts *f, const char *misfit,
                       uint64_t conflicts_n)
{
    struct db_rows rows;
    struct kept_counts kept = count_kept(s, f);
    json_t *writers = writers_of(s, f->kind);
    if (writers == NULL || !change_ops(s)->refusals(s, f->kind, &rows)) {
        json_decref(writers);
        return false;
    }
    print_member("{", "kind", f->kind);
    printf(",\"revision\":%u,\"in\":%s,\"out\":%s,\"unread\":%" PRIu64 ",\"unread_ms\":%" PRIu64
           ",\"behind\":%" PRIu64 ",\"refused\":%" PRIu64,
           f->revision, f->reads ? "true" : "false", f->writes ? "true" : "false", f->notes_n,
           f->notes_age_ms, f->behind_n, f->refused_n);
    printf(",\"conflicts\":%" PRIu64, conflicts_n);
    print_member(",", "misfit", misfit);
    print_member(",", "needs_draft", old_draft_faults(&s->db, f->source));
    printf(",\"reinstall\":%s", schema_is_upgraded(s, f->kind) ? "true" : "false");
    printf(",\"refusals\":[");
    for (size_t i = 0; i < rows.n; i++) {
        print_member(i == 0 ? "{" : ",{", "table", db_cell(&rows, i, REFUSAL_TABLE));
        print_member(",", "why", db_cell(&rows, i, REFUSAL_WHY));
        print_member(",", "id", db_cell(&rows, i, REFUSAL_ID));
        printf(",\"entities\":%" PRIu64 "}", db_number(&rows, i, REFUSAL_ENTITIES));
    }
    printf("],\"kept_by_tables\":%s,\"kept_by_troupe\":%s,\"writers\":",
           count_text(s, kept.tables_n, true), count_text(s, kept.troupe_n, true));
    json_dumpf(writers, stdout, JSON_COMPACT);
    putchar('}');
    json_decref(writers);
    db_rows_free(&rows);
    return true;
}

static int print_all(struct map_session *s, const struct db_rows *rows, bool json)
{
    int code = EXIT_OK;
    if (json)
        printf("{\"maps\":[");
    else if (rows->n == 0)
        printf("No map is in use; see `troupe map --help` to create one.\n");
    else
        print_table(s, rows);
    for (size_t i = 0; i < rows->n; i++) {
        struct map_facts facts = change_facts_of(rows, i);
        const char *misfit = find_misfit(s, &facts);
        uint64_t conflicts_n;
        if (!change_count_conflicts(s, facts.kind, &conflicts_n))
            return map_failed(s, NULL);
        if (json && i > 0)
            putchar(',');
        if (!(json ? print_json(s, &facts, misfit, conflicts_n)
                   : print_problems(s, &facts, misfit)))
            return map_failed(s, NULL);
        if (!json && conflicts_n > 0)
            printf("%s: %" PRIu64
                   " conflict%s between states and rows: see `troupe map conflicts`\n",
                   facts.kind, conflicts_n, output_s(conflicts_n));
        if (misfit != NULL || facts.refused_n > 0 || conflicts_n > 0)
            code = EXIT_ANSWERED;
    }
    if (json)
        printf("]}\n");
    else if (!print_writers(s, rows))
        return map_failed(s, NULL);
    return code;
}

static int print_source(struct map_session *s, const char *kind)
{
    struct map_facts facts;
    if (!change_facts(s, kind, true, &facts) ||
        (facts.revision == 0 &&
         !db_fail(&s->db, "%s has no map; `troupe map` lists those in use", kind)))
        return map_failed(s, NULL);
    fputs(facts.source, stdout);
    return EXIT_OK;
}

static int run(struct map_session *s, void *data)
{
    const struct show *show = data;
    struct db_rows rows;
    if (!change_open(s, false))
        return map_failed(s, NULL);
    if (show->print != NULL)
        return print_source(s, show->print);
    if (!change_ops(s)->list(s, &rows))
        return map_failed(s, NULL);
    int code = print_all(s, &rows, show->json);
    db_rows_free(&rows);
    return code;
}

int map_show(int argc, char **argv)
{
    struct map_session session = {.command = "map"};
    struct show show = {0};
    const struct option options[] = {
        MAP_OPTIONS(&session),
        TEXT_OPTION("print", &show.print, "KIND", "print the installed map of this kind"),
        FLAG_OPTION("json", &show.json, "print one line of JSON"),
        {0},
    };
    const struct usage usage =
        USAGE(session.command, "[draft|check|use|rebuild|conflicts|drop|id [KIND|FILE]]", 0, 0,
              NULL, options);
    int n, code = options_parse(&usage, argc, argv, NULL, &n);
    return code != OPTIONS_GO_ON ? code : map_connect(&session, run, &show);
}
