/* troupe purge KIND/ID --everywhere, troupe purge --again FILE. The command keeps no state: each
 * step can be repeated, and an entity goes only after all others have forgotten it, since its rows
 * are what leads to them.
 *
 *   1. the record is synced
 *   2. the nodes save, so that the tables show who refers to it; these are called
 *   3. it is purged, and its rows are written
 *   4. step 2 once more, for what its last messages have brought to others meanwhile
 *   5. the rows, states and entries that still refer to it are counted */
#include "tools/map/data/forget.h"

#include <stdlib.h>
#include <string.h>

#include "tools/cli/common/output.h"
#include "tools/cli/data/fresh.h"

static const struct forget_subject *first_of_kind(const struct forget *f,
                                                  const struct forget_subject *s)
{
    const struct forget_subject *first = f->subjects;
    while (strcmp(first->entry->kind, s->entry->kind) != 0)
        first++;
    return first;
}

static bool find_places(struct forget *f)
{
    for (size_t i = 0; i < f->n; i++) {
        struct forget_subject *s = &f->subjects[i];
        const struct forget_subject *same = first_of_kind(f, s);
        s->places = same != s ? same->places : refers_find(&f->refers, s->entry->kind);
    }
    const char *problem = json_string_value(json_array_get(f->refers.problems, 0));
    return problem == NULL || db_fail(&f->session.db, "%s. See `troupe map`", problem);
}

static bool is_clear(const struct forget *f, const struct forget_subject *s)
{
    return json_object_size(s->pending) == 0 && !f->unreached;
}

static bool have_forgotten(struct forget *f)
{
    struct view why;
    bool is_saved = f->refers.maps == NULL;
    for (struct forget_subject *s = f->subjects; s < f->subjects + f->n; s++) {
        if (!s->entry->everywhere || !is_clear(f, s))
            continue;
        if (!is_saved && !fresh_save(f->connection->client, f->order.common.timeout_ms, &why))
            return db_fail(&f->session.db, "%s", why.message);
        is_saved = true;
        if (!forget__call_referrers(f, s))
            return false;
    }
    return forget__await_rows(f);
}

static void count_entries(struct forget *f)
{
    struct view why;
    bool is_asked = false, is_saved = false;
    for (struct forget_subject *s = f->subjects; s < f->subjects + f->n; s++) {
        if (!s->purged || !s->entry->everywhere)
            continue;
        if (!is_asked) {
            is_saved = fresh_save(f->connection->client, f->order.common.timeout_ms, &why);
            is_asked = true;
        }
        if (!is_saved)
            s->unsearched = db_printf(&f->session.db, "some are not saved yet: %s", why.message);
        forget__count_entries(f, s);
    }
}

static bool run_steps(struct forget *f)
{
    if (f->order.again != NULL && !f->order.newer && !forget__spare_newer(f))
        return false;
    if (!have_forgotten(f))
        return false;
    for (struct forget_subject *s = f->subjects; s < f->subjects + f->n; s++)
        if (is_clear(f, s) && !forget__purge(f, s))
            return false;
    if (!have_forgotten(f))
        return false;
    for (struct forget_subject *s = f->subjects; s < f->subjects + f->n; s++)
        if (s->purged && !forget__count_left(f, s))
            return false;
    count_entries(f);
    return true;
}

static int check_kinds(const struct forget *f, const Troupe__Rpc__Kinds *kinds)
{
    int rc = EXIT_OK;
    for (size_t i = 0; rc == EXIT_OK && i < f->n; i++) {
        const struct forget_subject *s = &f->subjects[i];
        if (first_of_kind(f, s) == s)
            rc = purge_check_kind(&f->order, kinds, s->entry->kind);
    }
    return rc;
}

static int run_with_view(struct forget *f, const struct view *view)
{
    struct map_session *s = &f->session;
    f->has_history = view->status->has_history;
    if (!refers_open(&f->refers, s, view->status) || !find_places(f)) {
        db_fail(&s->db, "nothing was removed: %s", s->db.error);
        return map_failed(s, NULL);
    }
    int rc = f->order.record == NULL ? check_kinds(f, view->kinds)
                                     : purge_write_record(&f->order, f->connection->client);
    if (rc != EXIT_OK)
        return rc;
    if (run_steps(f))
        return forget__report(f);
    db_fail(&s->db,
            "%s\n"
            "The purge is incomplete: fix the problem and run this command again.",
            s->db.error);
    return map_failed(s, NULL);
}

static int run_with_database(struct map_session *session, void *data)
{
    (void)session;
    struct forget *f = data;
    struct view view;
    view_ask(f->connection->client, VIEW_STATUS | VIEW_KINDS, f->order.common.timeout_ms, &view);
    int rc = view.status != NULL && view.kinds != NULL
                 ? run_with_view(f, &view)
                 : view_show_error(&view, f->order.common.json, stdout, stderr);
    view_close(&view);
    refers_close(&f->refers);
    return rc;
}

static int run_with_client(struct connection *connection, void *data)
{
    struct forget *f = data;
    f->connection = connection;
    return map_connect(&f->session, run_with_database, f);
}

static int run(struct forget *f, const struct purge_entry *entries, size_t n, const char *what)
{
    int rc = purge_ask_user(&f->order, what);
    if (rc != OPTIONS_GO_ON)
        return rc;
    f->session = (struct map_session){
        .command = "purge", .store = f->order.store, .cluster = f->order.cluster};
    f->subjects = db__must(calloc(n + 1, sizeof *f->subjects));
    f->n = n;
    for (size_t i = 0; i < n; i++)
        f->subjects[i] = (struct forget_subject){.entry = &entries[i],
                                                 .referrers = db__must(json_object()),
                                                 .pending = db__must(json_object()),
                                                 .left = db__must(json_array()),
                                                 .entries = db__must(json_array()),
                                                 .histories = db__must(json_object())};
    rc = purge_connect(&f->order, run_with_client, f);
    for (size_t i = 0; i < n; i++) {
        json_decref(f->subjects[i].referrers);
        json_decref(f->subjects[i].pending);
        json_decref(f->subjects[i].left);
        json_decref(f->subjects[i].entries);
        json_decref(f->subjects[i].histories);
    }
    free(f->subjects);
    return rc;
}

int map_purge(int argc, char **argv)
{
    char what[INVENTORY_KIND_BYTES + INVENTORY_ID_BYTES + 80], number[OUTPUT_NUMBER_BYTES];
    struct forget f = {0};
    struct purge_record record;
    int rc = purge_parse(&f.order, argc, argv);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (f.order.tombstones)
        return usage_error("purge", "--tombstones needs no database: run `troupe purge`");
    if (f.order.again == NULL) {
        snprintf(what, sizeof what, "%s, and the references to it,", f.order.entity);
        return run(&f, &f.order.entry, 1, what);
    }
    rc = purge_record_read(f.order.again, &record);
    snprintf(what, sizeof what, "the %s name%s of %.200s", output_number(record.n, number),
             output_s(record.n), f.order.again);
    if (rc == EXIT_OK)
        rc = run(&f, record.entries, record.n, what);
    free(record.entries);
    return rc;
}
