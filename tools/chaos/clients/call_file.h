/* The file of calls that clients make of an author's kinds: troupe-sim and troupe-chaos --calls
 * FILE. docs/reference/c-testing.md describes it. A line is a template of calls:
 *
 *     # how often   entity            method          request             how safe the answer is
 *     10            counter/{1..50}   incr            {"by": {1..9}}      durable */
#ifndef TROUPE_TOOLS_CHAOS_CLIENTS_CALL_FILE_H
#define TROUPE_TOOLS_CHAOS_CLIENTS_CALL_FILE_H

#include "tools/chaos/clients/call_text.h"
#include "troupe/entity.h"

enum {
    CALL_TEMPLATES_MAX = 500,
    CALL_WEIGHT_MAX = 1000000,
    CALL_FILE_BYTES_MAX = 1 << 20,
    CALL_ERRMSG_BYTES = 1024,
};

struct call_template {
    uint32_t line, weight;
    const struct troupe_kind *kind;
    const struct troupe_method *method;
    const char *id, *request; /* see call_text.h; request "": none */
    uint8_t ack;              /* enum troupe_ack: what the client asks for */
};

struct call_file {
    struct call_template all[CALL_TEMPLATES_MAX];
    size_t n;
    uint64_t weights; /* of all */
    struct arena arena;
};

/* A call that was drawn. */
struct call_drawn {
    const struct call_template *from;
    struct troupe_bytes id, request; /* request: as the method takes it */
};

/* Reads the file, whose calls must fit the kinds. Non-zero: errmsg has the file, the line, what is
 * wrong, and what to do. Close it in both cases. */
int call_file_open(struct call_file *f, const char *path, const struct troupe_kind *const *kinds,
                   size_t kinds_n, char errmsg[CALL_ERRMSG_BYTES]);
/* The same from memory; `name` is for errmsg. */
int call_file_parse(struct call_file *f, const char *name, const char *text,
                    const struct troupe_kind *const *kinds, size_t kinds_n,
                    char errmsg[CALL_ERRMSG_BYTES]);
void call_file_close(struct call_file *f);
/* A call by the weights, in the arena. False: these ranges give a request that the method's type
 * does not take; why says so. */
bool call_file_draw(const struct call_file *f, uint64_t *dice, struct call_state *state,
                    struct arena *arena, struct call_drawn *call, char why[CALL_WHY_BYTES]);

#endif
