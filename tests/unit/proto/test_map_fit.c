/* Which states a map's `out` would misread: proto/map/reads.h and proto/map/fit.h together. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "proto/map/fit.h"

/* In schemas and states, ' stands for ". */
#define OBJECT(members)     "{'type':'object','properties':{" members "}}"
#define DECLARED(members)   "{'title':'K','type':'object','properties':{" members "}}"
#define LIST(item)          "{'type':'array','items':" item "}"
#define NULLABLE(schema)    "{'anyOf':[" schema ",{'type':'null'}]}"
#define TEXT                "{'type':'string'}"
#define SET(value)          "UPDATE x SET c = " value " FROM state s"
#define FROM(source, value) "INSERT INTO x SELECT " value " FROM state s, " source
#define DRAFT(value)                                                                               \
    "UPDATE x AS t SET c = n.c FROM (SELECT " value " AS c FROM state s) n WHERE t.id = 1"

struct example {
    const char *out, *schema, *state;
    const char *misfit; /* the path, after ! if the structure differs; NULL: the state fits */
    uint32_t version;
    bool sqlite, unchanged;
};

static struct troupe_bytes json_of(struct arena *arena, const char *text)
{
    char *json = arena_printf(arena, "%s", text);
    for (char *c = json; *c != '\0'; c++)
        *c = *c == '\'' ? '"' : *c;
    return troupe_bytes_of(json);
}

static void check(const struct example *x)
{
    static const char *const collections[] = {"log"};
    struct arena arena;
    struct sqlmap map;
    struct sqlmap_mistake mistake;
    struct map_read *reads;
    struct map_suspect *suspects;
    struct map_misfit misfit;
    arena_init(&arena, 0, 0);
    const char *file = arena_printf(&arena, "-- kind: k\n-- optional: maybe\n-- out\n%s;", x->out);
    assert_true(sqlmap_parse(&map, troupe_bytes_of(file), x->sqlite ? SQL_SQLITE : SQL_POSTGRES,
                             &arena, &mistake));
    const struct map_kind kind = {json_of(&arena, x->schema), x->version, collections, 1,
                                  x->unchanged};
    assert_true(map_reads_find(&map, &arena, &reads));
    assert_true(map_suspects_find(reads, &kind, &arena, &suspects));
    const char *found =
        map_misfit_find(suspects, json_of(&arena, x->state), &misfit)
            ? arena_printf(&arena, "%s%s", misfit.is_missing ? "" : "!", misfit.path)
            : "nothing";
    if (strcmp(found, x->misfit != NULL ? x->misfit : "nothing") != 0)
        fail_msg("%s on %s of %s: found %s", x->out, x->state, x->schema, found);
    arena_close(&arena);
}

static void each_way_to_read_a_member_is_followed(void **state)
{
    (void)state;
    static const struct {
        const char *out, *path;
        bool sqlite;
    } ways[] = {
        {SET("s.state->'p'->>'b'"), "p.b", false},
        {SET("state.state #>> '{p, b}'"), "p.b", false},
        {SET("(state->'p')->'b'"), "p.b", false},
        {SET("s.state['p']['b']"), "p.b", false},
        {SET("(s.state->>'p')::jsonb->>'b'"), "p.b", false},
        {SET("jsonb_extract_path_text(s.state, 'p', 'b')"), "p.b", false},
        {SET("upper(nullif(s.state->'p', 'null'::jsonb)->>'b')"), "p.b", false},
        {SET("coalesce(s.state->'p'->>'b', '')"), "p.b", false},
        {FROM("jsonb_to_record(s.state->'p') AS r(a numeric(9, 6), b text)", "1"), "p.b", false},
        {FROM("jsonb_populate_record(NULL::x, s.state->'p') r", "r.b"), "p.b", false},
        {FROM("jsonb_to_recordset(s.state->'l') r (b text)", "1"), "l.b", false},
        {FROM("jsonb_array_elements(s.state->'l') e", "e->>'b'"), "l.b", false},
        {FROM("jsonb_array_elements(s.state->'l')", "value->>'b'"), "l.b", false},
        {FROM("jsonb_array_elements(s.state->'l') WITH ORDINALITY e (v, i)", "e.v->>'b'"), "l.b",
         false},
        {FROM("jsonb_path_query(s.state, '$.l[*] ? (@.a > 1)') e, jsonb_to_record(e) r(b int)",
              "1"),
         "l.b", false},
        {SET("s.state->>'$.p.\"b\"'"), "p.b", true},
        {SET("json_extract(s.state, '$.p.b')"), "p.b", true},
        {FROM("json_each(s.state, '$.l') e", "e.value->>'b'"), "l.b", true},
        {FROM("json_each(nullif(s.state->'l', 'null')) AS e", "json_extract(e.value, '$.b')"),
         "l.b", true},
    };
    for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) {
#define WITH(members) DECLARED("'p':" OBJECT(members) ",'l':" LIST(OBJECT(members)))
        struct example x = {.out = ways[i].out,
                            .schema = WITH("'a':" TEXT),
                            .state = "{'p':{'a':''},'l':[{'a':''}]}",
                            .misfit = ways[i].path,
                            .sqlite = ways[i].sqlite};
        check(&x);
        x.schema = WITH("'a':" TEXT ",'b':" TEXT);
        x.misfit = NULL;
        check(&x);
    }
}

static void only_what_the_code_lacks_is_a_misfit(void **state)
{
    (void)state;
    static const char ref[] =
        "{'$ref':'#/$defs/K','$defs':{'K':" OBJECT("'k':{'$ref':'#/$defs/K'}") "}}";
    static const struct example examples[] = {
        /* Moved, removed, or a collection. */
        {DRAFT("s.state->>'a'"), OBJECT("'p':" OBJECT("'a':" TEXT)), "{'p':{'a':''}}",
         .misfit = "a"},
        {SET("s.state->'log'"), "{'type':'object'}", "{}", .misfit = "log"},
        {SET("s.state->'k'->'a'"), ref, "{'k':{}}", .misfit = "k.a"},
        /* Unset or emptied, or still in the state. */
        {DRAFT("s.state->>'a'"), OBJECT("'a':{}"), "{}", .misfit = NULL},
        {DRAFT("s.state->'p'->>'a'"), OBJECT("'p':" NULLABLE(OBJECT("'b':{}"))), "{'p':null}",
         .misfit = NULL},
        {DRAFT("s.state->'p'->>'a'"), OBJECT("'p':" OBJECT("'b':{}")), "{}", .misfit = NULL},
        {DRAFT("s.state->>'\xC3\xA4'"), OBJECT("'b':{}"), "{'\\u00e4':1}", .misfit = NULL},
        {SET("s.state->'k'->'k'"), ref, "{}", .misfit = NULL},
        {SET("s.state->'p'->'a'"), DECLARED("'p':{'type':'object','additionalProperties':{}}"),
         "{'p':{}}", .version = 1},
        {SET("s.state->'p'->'a'"), DECLARED("'p':{'anyOf':[" TEXT "," OBJECT("'a':{}") "]}"),
         "{'p':''}", .version = 1},
        /* Another structure. */
        {DRAFT("s.state->>'a'"), OBJECT("'a':" NULLABLE(OBJECT("'b':{}"))), "{'a':{}}",
         .misfit = "!a"},
        {DRAFT("s.state->>'a'"), OBJECT("'a':{'format':'date-time'}"), "{'a':{'$date':''}}",
         .misfit = "!a"},
        {DRAFT("s.state->'a'->>'$date'"), OBJECT("'a':" TEXT), "{'a':''}", .misfit = "!a"},
        {DRAFT("s.state->>'a'"), OBJECT("'a':{}"), "{'a':{}}", .misfit = NULL},
        {SET("s.state->>'a'"), DECLARED("'a':" LIST(TEXT)), "{'a':[]}", .misfit = NULL},
        {SET("CAST(s.state->>'a' AS INTEGER)"), OBJECT("'a':" OBJECT("'b':{}")), "{'a':{}}",
         .misfit = "!a", .sqlite = true},
        {FROM("jsonb_array_elements(s.state->'a') e", "e"), DECLARED("'a':" TEXT), "{'a':''}",
         .misfit = "!a"},
        /* An inferred schema, and a handwritten map. */
        {FROM("jsonb_array_elements(s.state->'a') e", "e->'b'"), OBJECT("'a':{'type':'array'}"),
         "{'a':[{}]}", .misfit = NULL},
        {FROM("jsonb_array_elements(s.state->'a') e", "e->'b'"), OBJECT("'a':{'type':'array'}"),
         "{'a':[{}]}", "a.b", .version = 1},
        {SET("s.state->'a'->'maybe'"), OBJECT("'a':{}"), "{'a':{}}", .version = 1},
        /* Neither the version nor the map has changed. */
        {FROM("jsonb_array_elements(s.state->'a') e", "e->'b'"), OBJECT("'a':{'type':'array'}"),
         "{'a':[{}]}", .version = 1, .unchanged = true},
        {DRAFT("s.state->'p'->>'a'"), OBJECT("'p':" OBJECT("'b':{}")), "{'p':{}}",
         .unchanged = true},
        {DRAFT("s.state->'p'->>'a'"), DECLARED("'p':{}"), "{'p':{}}", .unchanged = true},
        {DRAFT("s.state->>'a'"), DECLARED("'a':" LIST(TEXT)), "{'a':[]}", .unchanged = true},
        {DRAFT("s.state->>'a'"), DECLARED(""), "{}", "a", .unchanged = true},
        {SET("s.state->'log'"), "{'type':'object'}", "{}", "log", .unchanged = true},
        /* A map for the old and the new code. */
        {SET("coalesce(s.state->>'new', s.state->>'old')"), DECLARED("'old':{}"), "{}",
         .misfit = NULL},
        {SET("coalesce(s.state->>'new', s.state->>'old')"), DECLARED("'b':{}"), "{'old':1}",
         .misfit = NULL},
        {SET("coalesce(s.state->>'new', s.state->>'old')"), DECLARED("'b':{}"), "{}",
         .misfit = "old"},
        {SET("coalesce(s.state->>'a', x.c)"), DECLARED(""), "{}", .misfit = NULL},
        {SET("coalesce(s.state->>'a', 0)"), DECLARED(""), "{}", .misfit = "a"},
        /* Other JSON than the state. */
        {SET("(s.state->>'a')::jsonb->'b'"), DECLARED("'a':" TEXT), "{'a':'{}'}", .misfit = NULL},
        {SET("x.state->>'a' || 's.state->>''a'''"), DECLARED(""), "{}", .misfit = NULL},
        {"INSERT INTO x SELECT 1 FROM state s, jsonb_array_elements(s.state->'l') e "
         "UNION SELECT e->'b' FROM y, jsonb_array_elements(y.l) e",
         DECLARED("'l':" LIST(OBJECT("'a':{}"))), "{'l':[{}]}", .misfit = NULL},
    };
    for (size_t i = 0; i < sizeof examples / sizeof *examples; i++)
        check(&examples[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_way_to_read_a_member_is_followed),
        cmocka_unit_test(only_what_the_code_lacks_is_a_misfit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
