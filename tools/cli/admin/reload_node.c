/* See reload_node.h. The outcome comes from $node's `last_reload`. */
#include "tools/cli/admin/reload_node.h"

#include <string.h>

#include "telemetry.pb-c.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/terminal.h"

enum {
    POLL_MS = 100,
    SILENCE_MS = 30000, /* for a node that shows no sign of the reload */
};

struct source {
    struct troupe_client *client;
    uint32_t timeout_ms;
};

static void note_why(struct reload *r, const char *why)
{
    if (r->why[0] == '\0')
        snprintf(r->why, sizeof r->why, "%s", why);
}

static bool is_over(const Troupe__Rpc__LastReload *last, uint32_t number)
{
    for (size_t i = 0; i < last->n_workers; i++)
        if (strcmp(last->workers[i]->state, "pending") == 0)
            return false;
    return last->number >= number;
}

static void take_outcome(struct reload *r, const Troupe__Rpc__LastReload *last)
{
    for (size_t i = 0; i < last->n_workers; i++) {
        const Troupe__Rpc__WorkerReload *w = last->workers[i];
        size_t used = strlen(r->unsupported);
        if (strcmp(w->state, "done") == 0) {
            r->taken++;
        } else if (strcmp(w->state, "unsupported") == 0) {
            snprintf(r->unsupported + used, sizeof r->unsupported - used, "%s%s",
                     used == 0 ? "" : ", ", w->program[0] == '\0' ? "(unnamed)" : w->program);
        } else {
            r->kept++;
            note_why(r, w->why);
        }
    }
    r->workers = r->taken + r->kept;
    r->is_known = true;
}

/* Waits for as long as the node works on the reload, which its worker-wait limits. */
static void follow(const struct source *from, struct reload *r, uint32_t number)
{
    struct view view = {0};
    uint64_t until_ms = now_ms() + SILENCE_MS;
    bool was_allowed = false;
    while (!r->is_known && !r->is_denied && now_ms() < until_ms) {
        pause_ms(POLL_MS);
        ProtobufCMessage *message =
            view_call(from->client, "last_reload", NULL, &troupe__rpc__last_reload__descriptor,
                      from->timeout_ms, &view);
        const Troupe__Rpc__LastReload *last = (const void *)message;
        /* The ACL denies an anonymous caller as UNAUTHENTICATED. After an answer, that status
         * means that a token has expired. */
        r->is_denied = view.code == TROUPE_PERMISSION_DENIED ||
                       (view.code == TROUPE_UNAUTHENTICATED && !was_allowed);
        if (last == NULL)
            continue;
        was_allowed = true;
        if (strcmp(last->node, r->node) == 0 && last->requested >= number) {
            until_ms = now_ms() + SILENCE_MS;
            if (is_over(last, number))
                take_outcome(r, last);
        }
        protobuf_c_message_free_unpacked(message, NULL);
    }
    if (!r->is_known && !r->is_denied)
        note_why(r, view.code != TROUPE_OK ? view.message : "the node has stopped or restarted");
}

static void read_code(const struct source *from, char code[RELOAD_NAME_BYTES])
{
    struct view view;
    view_ask(from->client, VIEW_STATUS, from->timeout_ms, &view);
    snprintf(code, RELOAD_NAME_BYTES, "%s", view.status == NULL ? "" : view.status->code);
    for (size_t i = 0; view.status != NULL && i < view.status->n_programs; i++)
        if (view.status->programs[i]->code[0] == '\0')
            code[0] = '\0'; /* a change of this program would not show */
    terminal_clean(code);
    view_close(&view);
}

bool reload_node(struct troupe_client *client, uint32_t timeout_ms, struct reload *r,
                 struct view *error)
{
    struct source from = {.client = client, .timeout_ms = timeout_ms};
    *r = (struct reload){0};
    read_code(&from, r->previous_code);
    ProtobufCMessage *message =
        view_call(client, "reload", NULL, &troupe__rpc__reload__descriptor, timeout_ms, error);
    if (message == NULL)
        return false;
    const Troupe__Rpc__Reload *told = (const void *)message;
    snprintf(r->node, sizeof r->node, "%s", told->node);
    snprintf(r->rejected, sizeof r->rejected, "%s", told->rejected);
    r->workers = told->workers;
    if (told->number != 0)
        follow(&from, r, told->number);
    else
        r->is_known = r->workers == 0;
    protobuf_c_message_free_unpacked(message, NULL);
    if (r->is_known)
        read_code(&from, r->code);
    terminal_clean(r->why);
    terminal_clean(r->rejected);
    terminal_clean(r->unsupported);
    return true;
}

/* ---- output ---- */

static bool has_failed_workers(const struct reload *r)
{
    return r->is_known ? r->taken < r->workers : !r->is_denied;
}

bool reload_has_failed(const struct reload *r)
{
    return r->rejected[0] != '\0' || has_failed_workers(r);
}

static void print_rejection(const struct reload *r)
{
    fprintf(stderr,
            "troupe reload: %s rejected files, and still uses their previous versions: %s\n"
            "Fix them and reload again.%s\n",
            r->node, r->rejected,
            r->workers > 0 && r->taken == r->workers ? " Its workers already run the new code."
                                                     : "");
}

static void print_failure(const struct reload *r)
{
    if (!r->is_known)
        fprintf(stderr, "troupe reload: %s did not report the outcome", r->node);
    else if (r->taken > 0)
        fprintf(stderr,
                "troupe reload: %u of %u workers were replaced, but the others failed to start",
                r->taken, r->workers);
    else
        fputs("troupe reload: the old code keeps running because the new code failed to start",
              stderr);
    fprintf(stderr, "%s%s\n", r->why[0] == '\0' ? "; see the node's log" : ": ", r->why);
}

static void print_success(const struct reload *r)
{
    if (!r->is_known)
        printf("%s reloaded its files and is starting new workers; to wait for the outcome, the "
               "ACL must allow `$node last_reload`\n",
               r->node);
    else if (r->workers == 0)
        printf("%s reloaded its files\n", r->node);
    else if (r->code[0] == '\0' || r->previous_code[0] == '\0')
        printf("%s reloaded its files and runs the new code\n", r->node);
    else if (strcmp(r->code, r->previous_code) == 0)
        printf("%s reloaded its files and workers; nothing has changed in the code (%s)\n", r->node,
               r->code);
    else
        printf("%s reloaded its files and runs the new code: %s -> %s\n", r->node, r->previous_code,
               r->code);
}

void reload_print(const struct reload *r)
{
    if (has_failed_workers(r))
        print_failure(r);
    if (r->rejected[0] != '\0')
        print_rejection(r);
    if (!reload_has_failed(r))
        print_success(r);
    if (r->unsupported[0] != '\0')
        printf(
            "%s has external workers that cannot reload; restart them to change their code: %s\n",
            r->node, r->unsupported);
    fflush(stdout);
}

static void set_text(json_t *object, const char *key, const char *text)
{
    if (text[0] != '\0')
        json_object_set_new(object, key, view_text_json(text));
}

json_t *reload_json(const struct reload *r)
{
    json_t *told = json_pack("{s:s, s:i}", "node", r->node, "workers", (int)r->workers);
    if (r->is_known)
        json_object_set_new(told, "new", json_integer(r->taken));
    if (reload_has_failed(r))
        json_object_set_new(told, "why",
                            view_text_json(has_failed_workers(r) ? r->why : r->rejected));
    set_text(told, "rejected", r->rejected);
    set_text(told, "previous_code", r->previous_code);
    set_text(told, "code", r->code);
    set_text(told, "unsupported", r->unsupported);
    return told;
}
