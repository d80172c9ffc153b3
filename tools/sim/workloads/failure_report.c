/* See failure_report.h. */
#include "tools/sim/workloads/failure_report.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/json/json.h"
#include "tools/sim/workloads/callers.h"

enum {
    ROW_BEGIN = 2, /* of the calls between two events so many are printed … */
    ROW_END = 4,   /* … and so many */
    TEXT_MAX = 200,
};

/* Without its time. */
static const char *reason(const struct world *w)
{
    const char *text = strstr(w->failure, " s: ");
    return text == NULL ? w->failure : text + 4;
}

struct teller {
    const struct world *w;
    FILE *out;
    struct arena arena;
    uint64_t line;                          /* the next one of the trace */
    const struct caller_move *move;         /* the next one */
    uint32_t owner;                         /* of the entity that the scenario is about */
    const struct caller_call *row[ROW_END]; /* the last calls since the last event, as a ring */
    size_t row_n;
};

/* Seconds since the scenario began. */
static double seconds(uint64_t ns)
{
    return (double)(ns - WORLD_BEGIN_NS) / 1e9;
}

/* A payload as people can read it: as JSON if it has a type, else as text if it is that. */
static const char *as_text(struct teller *t, const ProtobufCMessageDescriptor *type,
                           struct troupe_bytes bytes)
{
    char why[JSON_WHY_BYTES];
    struct troupe_bytes text;
    size_t i = 0;
    if (type != NULL && json_from_message(&t->arena, type, bytes, false, &text, why) == 0)
        return (const char *)text.data;
    while (i < bytes.len && bytes.data[i] >= ' ' && bytes.data[i] <= '~')
        i++;
    if (i < bytes.len)
        return arena_printf(&t->arena, "(%zu bytes)", bytes.len);
    return (const char *)arena_copy(&t->arena, bytes).data;
}

static void print_answer(struct teller *t, const struct caller_call *call)
{
    const char *times =
        call->sent_n == 1 ? "" : arena_printf(&t->arena, ", sent %u times", call->sent_n);
    if (call->answered && call->status == TROUPE_OK)
        fprintf(t->out, "OK%s%s%.*s", call->durable ? ", durable" : "",
                call->drawn.from->method->response != NULL || call->reply.len > 0 ? ": " : "",
                TEXT_MAX, as_text(t, call->drawn.from->method->response, call->reply));
    else if (call->answered)
        fprintf(t->out, "%s: %.*s", troupe_status_name(call->status), TEXT_MAX,
                (const char *)call->text.data);
    else
        fputs(call->caller->call == call ? "in flight" : "no answer: it may have been executed",
              t->out);
    if (call->answered)
        fprintf(t->out, " (after %.3f s%s)\n", seconds(call->end_ns) - seconds(call->begin_ns),
                times);
    else
        fprintf(t->out, "%s\n", times);
}

static void print_call(struct teller *t, const struct caller_call *call)
{
    const struct troupe_method *method = call->drawn.from->method;
    fprintf(t->out, "  %10.3f   %s/%s %s %.*s -> ", seconds(call->begin_ns),
            call->entity->kind->name, (const char *)call->entity->id.data, method->name, TEXT_MAX,
            as_text(t, method->request, call->drawn.request));
    print_answer(t, call);
}

/* Of the calls in a row the first ones have been printed; the last ones are now. */
static void end_row(struct teller *t)
{
    if (t->row_n > ROW_BEGIN + ROW_END)
        fprintf(t->out, "  %10s   … %zu calls\n", "", t->row_n - ROW_BEGIN - ROW_END);
    size_t kept = t->row_n < ROW_BEGIN ? 0 : t->row_n - ROW_BEGIN;
    for (size_t i = kept < ROW_END ? 0 : kept - ROW_END; i < kept; i++)
        print_call(t, t->row[i % ROW_END]);
    t->row_n = 0;
}

static void add_to_row(struct teller *t, const struct caller_call *call)
{
    if (t->row_n++ < ROW_BEGIN)
        print_call(t, call);
    else
        t->row[(t->row_n - 1 - ROW_BEGIN) % ROW_END] = call;
}

/* Whether the line of the trace is about that node: n1, or n1:7700. */
static bool is_about_node(const char *text, uint32_t node)
{
    char *end;
    return text[0] == 'n' && strtoul(text + 1, &end, 10) == node && end > text + 1 &&
           strchr(": ,'", *end) != NULL;
}

/* Of an entity: what has befallen its owner, and the store. Else everything but details. */
static bool is_wanted(const struct teller *t, const char *text)
{
    static const char *const details[] = {", generation ", " gives ",      " claims ",
                                          " evicts ",      "wrong owners", "requests 0x"};
    for (size_t i = 0; i < sizeof details / sizeof details[0]; i++) {
        if (strstr(text, details[i]) != NULL)
            return false;
    }
    return t->w->callers->about == NULL || is_about_node(text, t->owner) ||
           strncmp(text, "the store crashes", 17) == 0 || strncmp(text, "all is calm", 11) == 0;
}

/* n1 is enough of its address n1:7700, and where in its loop a node was paused is a detail. */
static void print_line(struct teller *t, double at, const char *text)
{
    static const char port[] = ":7700", where[] = ", at boundary ";
    const char *colon = strstr(text, port), *end = strstr(text, where);
    end_row(t);
    int len = (int)(end == NULL ? strlen(text) : (size_t)(end - text));
    int before = colon == NULL ? 0 : (int)(colon - text);
    int skip = colon == NULL ? 0 : before + (int)sizeof port - 1;
    fprintf(t->out, "  %10.3f  %.*s%.*s\n", at, before, text, len - skip, text + skip);
}

/* The trace until then; its times are rounded. */
static void print_trace(struct teller *t, uint64_t until_ns)
{
    for (; t->line < t->w->traced; t->line++) {
        const char *line = t->w->trace_lines[t->line % TRACE_LINES];
        char *text;
        double at = strtod(line, &text) - (double)WORLD_BEGIN_NS / 1e9;
        if (at > seconds(until_ns) + 1e-6)
            return;
        if (is_wanted(t, text + 1))
            print_line(t, at, text + 1);
    }
}

static void print_move(struct teller *t, const struct caller_move *move)
{
    const struct known *about = t->w->callers->about;
    const char *name =
        arena_printf(&t->arena, "%s/%s", about->kind->name, (const char *)about->id.data);
    end_row(t);
    fprintf(t->out, "  %10.3f  ", seconds(move->at_ns));
    if (move->first)
        fprintf(t->out, "n%u takes %s\n", move->to, name);
    else if (!move->claimed)
        fprintf(t->out, "n%u hands %s over to n%u, as it is in memory\n", move->from, name,
                move->to);
    else if (move->from == move->to)
        fprintf(t->out, "n%u takes %s again: what was not saved is lost\n", move->to, name);
    else
        fprintf(t->out, "n%u takes %s over from n%u: what was not saved is lost\n", move->to, name,
                move->from);
}

/* Prints the events of the entity in question, and of the cluster, until that time. */
static void print_events(struct teller *t, uint64_t until_ns)
{
    const struct known *about = t->w->callers->about;
    for (; t->move != NULL && t->move->at_ns <= until_ns; t->move = t->move->next) {
        if (about == NULL || t->move->partition_id != about->partition_id)
            continue;
        print_trace(t, t->move->at_ns);
        if (t->move->first || t->move->loses || !t->move->claimed)
            print_move(t, t->move);
        t->owner = t->move->to;
    }
    print_trace(t, until_ns);
}

static void print_state(struct teller *t, const struct known *e, const char *when,
                        const struct known_state *state)
{
    fprintf(t->out, "  %s/%s %s: %.*s\n", e->kind->name, (const char *)e->id.data, when,
            5 * TEXT_MAX, state->exists ? as_text(t, e->kind->state, state->saved) : "not there");
}

/* For a shell. */
static void print_word(const char *word, FILE *out)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                "_-./,=:+@%";
    if (word[0] != '\0' && word[strspn(word, plain)] == '\0') {
        fprintf(out, " %s", word);
        return;
    }
    fputs(" '", out);
    for (; *word != '\0'; word++)
        fprintf(out, *word == '\'' ? "'\\''" : "%c", *word);
    fputc('\'', out);
}

void telling_print_command(uint64_t seed, char **argv, FILE *out)
{
    fputs("  repeat it:", out);
    for (char **word = argv; *word != NULL; word++) {
        if (strcmp(*word, "--seeds") == 0 && word[1] != NULL)
            word++;
        else if (strncmp(*word, "--seeds=", 8) != 0 && strcmp(*word, "--quiet") != 0)
            print_word(*word, out);
    }
    fprintf(out, " --seeds %" PRIu64 "\n", seed);
}

void telling_print_line(const struct world *w, uint64_t seed, FILE *out)
{
    const struct world_stats *s = &w->stats;
    if (w->failed) {
        fprintf(out, "seed %-5" PRIu64 " FAILED: %s\n", seed, reason(w));
        return;
    }
    fprintf(out,
            "seed %-5" PRIu64 " well, trace %016" PRIx64 ": %zu entities, %" PRIu64
            " calls, %" PRIu64 " durable, %" PRIu64 " refused, %" PRIu64 " unknown, %" PRIu64
            " retries; %" PRIu64 " crashes and %" PRIu64 " pauses of nodes, %" PRIu64
            " partitions claimed, %" PRIu64 " handed over\n",
            seed, w->hash, w->callers->known.n, s->ops, s->durable, s->refused, s->unknown,
            s->retries, s->crashes, s->pauses, s->claims, s->transfers);
}

static void print_scenario(const struct world *w, FILE *out)
{
    const struct known *about = w->callers->about;
    struct teller t = {.w = w, .out = out, .move = w->callers->moves, .owner = NODES_MAX};
    arena_init(&t.arena, 0, 0);
    t.line = w->traced > TRACE_LINES ? w->traced - TRACE_LINES : 0;
    for (const struct caller_call *c = w->callers->first; c != NULL; c = c->next) {
        if (about != NULL && c->entity != about)
            continue;
        print_events(&t, c->begin_ns);
        add_to_row(&t, c);
    }
    print_events(&t, w->callers->rest_ns != 0 ? w->callers->rest_ns : w->now_ns);
    end_row(&t);
    if (about != NULL && about->is_seen) {
        if (!troupe_bytes_equal(about->before.saved, about->now.saved))
            print_state(&t, about, "before", &about->before);
        print_state(&t, about, "at the end", &about->now);
    }
    fprintf(out, "  %10.3f   FAILED: %s\n", seconds(w->now_ns), reason(w));
    arena_close(&t.arena);
}

void telling_print(const struct world *w, uint64_t seed, char **argv, FILE *out)
{
    if (w->failed)
        print_scenario(w, out);
    else
        fputs("  It went well when it was told again: some kind goes by something else than its "
              "events,\n  such as a clock, random numbers or variables of its own. See "
              "troupe_now_ms and troupe_random.\n",
              out);
    telling_print_command(seed, argv, out);
}
