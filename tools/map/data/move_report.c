/* Tells what has come of `take` or `give-back`. */
#include <string.h>

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/output.h"
#include "tools/map/data/move.h"

enum { REASONS_SHOWN = 10 };

void move__count(const struct kept_list *list, uint64_t counts[MOVE_ENDS_N])
{
    for (size_t i = 0; i < list->n; i++)
        counts[list->all[i].end]++;
}

static uint64_t there(const uint64_t counts[MOVE_ENDS_N])
{
    return counts[MOVE_MOVED] + counts[MOVE_BEFORE];
}

static uint64_t total(const uint64_t counts[MOVE_ENDS_N])
{
    return there(counts) + counts[MOVE_WAITS] + counts[MOVE_BUSY] + counts[MOVE_REFUSED];
}

/* ---- for people ---- */

void move__show_dropped(struct move *m)
{
    for (; !m->common.json && m->dropped_shown < json_array_size(m->dropped); m->dropped_shown++) {
        const json_t *one = json_array_get(m->dropped, m->dropped_shown);
        printf("%s: dropped: %s\n", json_string_value(json_object_get(one, "entity")),
               json_string_value(json_object_get(one, "what")));
    }
    fflush(stdout);
}

static void print_reasons(const struct move *m, enum move_end end, const char *word)
{
    char number[OUTPUT_NUMBER_BYTES];
    uint64_t n = 0;
    for (size_t k = 0; k < m->choice.kinds_n; k++) {
        for (size_t i = 0; i < m->lists[k].n; i++) {
            const struct kept *e = &m->lists[k].all[i];
            if (e->end == end && n++ < REASONS_SHOWN)
                printf("%s/%s: %s: %s\n", m->choice.kinds[k].kind, e->id, word, e->why);
        }
    }
    if (n > REASONS_SHOWN)
        printf("and %s more %s; --json lists all\n", output_number(n - REASONS_SHOWN, number),
               word);
}

static void print_part(uint64_t n, const char *what)
{
    char number[OUTPUT_NUMBER_BYTES];
    if (n > 0)
        printf(", %s %s", output_number(n, number), what);
}

static void print_counts(const struct move *m, const uint64_t counts[MOVE_ENDS_N])
{
    char done[OUTPUT_NUMBER_BYTES], all[OUTPUT_NUMBER_BYTES];
    printf("%s of %s %s%s", output_number(m->dry_run ? counts[MOVE_MOVED] : there(counts), done),
           output_number(total(counts), all), m->dry_run ? "would be " : "",
           m->to_troupe ? "taken" : "given back");
    print_part(counts[MOVE_BEFORE], m->dry_run ? "already" : "of them previously");
    print_part(counts[MOVE_REFUSED], "refused");
    print_part(counts[MOVE_BUSY], "busy");
    print_part(counts[MOVE_WAITS], "left");
    puts(counts[MOVE_BUSY] + counts[MOVE_WAITS] > 0 ? ": run again" : "");
}

static void print_for_people(const struct move *m, const uint64_t sums[MOVE_ENDS_N])
{
    print_reasons(m, MOVE_REFUSED, "refused");
    print_reasons(m, MOVE_BUSY, "busy");
    for (size_t k = 0; m->choice.kinds_n > 1 && k < m->choice.kinds_n; k++) {
        const struct chosen *kind = &m->choice.kinds[k];
        uint64_t counts[MOVE_ENDS_N] = {0};
        move__count(&m->lists[k], counts);
        if (kind->where != NULL)
            printf("%s, by --where on %s: ", kind->kind, kind->map->rows[0].table);
        else
            printf("%s%s: ", kind->kind, m->choice.wheres.n > 0 && kind->ids_n == 0 ? ", all" : "");
        print_counts(m, counts);
    }
    print_counts(m, sums);
    if (m->dry_run && !m->to_troupe && sums[MOVE_MOVED] > 0)
        printf("A dry run only counts. It does not check whether the rows are up to date, or for\n"
               "reminders, tasks, and delayed or parked messages, which the real run %s.\n",
               m->drop_pending ? "drops" : "refuses to drop");
}

/* ---- for programs ---- */

static json_t *counts_json(const uint64_t counts[MOVE_ENDS_N])
{
    return json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "total", (json_int_t)total(counts), "moved",
                     (json_int_t)counts[MOVE_MOVED], "before", (json_int_t)counts[MOVE_BEFORE],
                     "refused", (json_int_t)counts[MOVE_REFUSED], "busy",
                     (json_int_t)counts[MOVE_BUSY], "left", (json_int_t)counts[MOVE_WAITS]);
}

static void add_reasons(json_t *reasons, const char *kind, const struct kept_list *list)
{
    for (const struct kept *e = list->all; e != NULL && e < list->all + list->n; e++)
        if (e->end == MOVE_REFUSED || e->end == MOVE_BUSY)
            json_array_append_new(reasons, json_pack("{s:s, s:o, s:s, s:o}", "kind", kind, "id",
                                                     view_text_json(e->id), "end",
                                                     e->end == MOVE_BUSY ? "busy" : "refused",
                                                     "why", view_text_json(e->why)));
}

static void print_json(const struct move *m, const uint64_t sums[MOVE_ENDS_N])
{
    json_t *all = counts_json(sums), *kinds = json_object(), *reasons = json_array();
    for (size_t k = 0; k < m->choice.kinds_n; k++) {
        uint64_t counts[MOVE_ENDS_N] = {0};
        move__count(&m->lists[k], counts);
        json_object_set_new(kinds, m->choice.kinds[k].kind, counts_json(counts));
        add_reasons(reasons, m->choice.kinds[k].kind, &m->lists[k]);
    }
    json_object_update_new(all, json_pack("{s:b, s:o, s:o, s:O, s:O}", "dry_run", m->dry_run,
                                          "kinds", kinds, "reasons", reasons, "dropped", m->dropped,
                                          "writers", m->writers));
    view_print_json(stdout, all);
}

int move__report(struct move *m)
{
    uint64_t sums[MOVE_ENDS_N] = {0};
    for (size_t k = 0; k < m->choice.kinds_n; k++)
        move__count(&m->lists[k], sums);
    const char *stuck = m->run.streams.stuck, *command = m->session.command;
    if (m->silence != NULL)
        fprintf(stderr, "troupe %s: stopped without a reply: %s\n", command, m->silence);
    else if (m->stopped && stuck[0] != '\0')
        fprintf(stderr, "troupe %s: stopped because all calls are rejected: %s\n", command, stuck);
    else if (m->stopped)
        fprintf(stderr, "troupe %s: interrupted; run the command again to resume\n", command);
    (m->common.json ? print_json : print_for_people)(m, sums);
    if (m->silence != NULL)
        return EXIT_UNREACHED;
    return there(sums) == total(sums) && !m->stopped ? EXIT_OK : EXIT_ANSWERED;
}
