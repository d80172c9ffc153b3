/* Comparing layouts: which stored types a declared one can read, and which members it hides. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/layout/layout.h"

/* JSON in this file has single quotes. A text that begins with = is a value, any other a schema. */
#define INT                "{'type':'integer'}"
#define NUMBER             "{'type':'number'}"
#define STRING             "{'type':'string'}"
#define FORMAT(name)       "{'type':'string','format':'" name "'}"
#define EITHER(a, b)       "{'anyOf':[" a "," b "]}"
#define LIST(item)         "{'type':'array','items':" item "}"
#define PAIR(a, b)         "{'type':'array','prefixItems':[" a "," b "],'minItems':2}"
#define DICT(item)         "{'type':'object','additionalProperties':" item "}"
#define OBJECT(members)    "{'type':'object','properties':{" members "}}"
#define NEEDS(name, all)   "{'type':'object','properties':{" all "},'required':['" name "']}"
#define DATE               OBJECT("'$date':" STRING)
#define TABLE(item)        OBJECT("'$table':" LIST(item))
#define VARIANT(tag, more) OBJECT("'is':{'const':'" tag "'}," more)

static json_t *layout(const char *text)
{
    char json[1024];
    snprintf(json, sizeof json, "%s", text + (text[0] == '='));
    for (char *at = json; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    json_t *parsed = json_loads(json, JSON_DECODE_ANY, NULL);
    assert_non_null(parsed);
    json_t *made = text[0] == '=' ? layout_of_value(parsed) : layout_of_schema(parsed);
    json_decref(parsed);
    return made;
}

static void a_type_reads_its_own_values_and_those_of_narrower_types(void **)
{
    static const struct {
        const char *stored, *declared, *verdict;
    } CASES[] = {
        {INT, NUMBER, "reads"},
        {NUMBER, INT, ": a number, not an integer"},
        {INT, STRING, ": an integer, not a string"},
        {INT, EITHER(INT, "{'type':'null'}"), "reads"},
        {"{'type':['integer','null']}", INT, ": null, not an integer"},
        {"{'type':'integer','minimum':1,'default':4}", "{'type':'integer','maximum':0}", "reads"},
        {"{'enum':['a','b']}", "{'enum':['b','c','a']}", "reads"},
        {"{'enum':['a','b']}", "{'enum':['a','c']}", ": \"b\", not \"a\" or \"c\""},
        {"{'enum':['a','b']}", STRING, "reads"},
        {STRING, "{'const':'a'}", ": a string, not \"a\""},
        {FORMAT("uuid"), STRING, "reads"},
        {STRING, FORMAT("uuid"), ": a string, not a string (uuid)"},
        {INT, FORMAT("decimal"), "reads"},
        {INT, "{}", "reads"},
        {"{}", INT, "unsure"},
        {"{'not':{}}", INT, "reads"},
        {LIST(INT), LIST(STRING), "*: an integer, not a string"},
        {LIST("{}"), LIST(INT), "unsure"},
        {LIST(INT), DICT(INT), ": a list, not a dictionary"},
        {PAIR(INT, INT), LIST(NUMBER), "reads"},
        {PAIR(INT, STRING), LIST(INT), "*: a string, not an integer"},
        {LIST(INT), PAIR(INT, INT), ": a list, not a tuple"},
        {OBJECT("'a':" INT), DICT(NUMBER), "reads"},
        {DICT(INT), OBJECT("'a':" INT), ": a dictionary, not an object"},
        {DICT(INT), "{'type':'object','propertyNames':{'format':'integer'}}",
         ": a dictionary, not a dictionary (integer)"},
        {OBJECT("'a':" INT), OBJECT("'a':" INT ",'b':" INT), "reads"},
        {OBJECT("'a':" INT), NEEDS("b", "'a':" INT ",'b':" INT), "b: missing, not an integer"},
        {OBJECT("'a':" INT), NEEDS("a", "'a':" INT), "unsure"},
        {DATE, STRING, ": a Date, not a string"},
        {DATE, OBJECT("'at':" INT), ": a Date, not an object"},
        {LIST(INT), TABLE(INT), ": a list, not a table"},
        {TABLE(INT), OBJECT("'$log':" LIST(INT)), ": a table, not a log"},
        {OBJECT("'t':" TABLE(OBJECT("'n':" INT))), OBJECT("'t':" TABLE(OBJECT("'n':" STRING))),
         "t.*.n: an integer, not a string"},
        {VARIANT("a", "'n':" INT), EITHER(VARIANT("b", "'n':" STRING), VARIANT("a", "'n':" INT)),
         "reads"},
        {"=[1,2.5]", LIST(NUMBER), "reads"},
        {"=[1,2.5]", LIST(INT), "*: a number, not an integer"},
        {"={'ann':'a secret'}", DICT(INT), "*: a string, not an integer"},
        {"='2030-12-24'", FORMAT("date"), "reads"},
        {"={'$date':'2030-12-24'}", DATE, "reads"},
        {"={'$py.decimal':'1.5'}", FORMAT("decimal"), "reads"},
        {"={'a':1}", NEEDS("a", "'a':" INT), "reads"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        json_t *stored = layout(CASES[i].stored), *declared = layout(CASES[i].declared);
        struct layout_mismatch m;
        char text[512];
        enum layout_fit fit = layout_compare(declared, stored, &m);
        if (fit == LAYOUT_MISMATCH)
            snprintf(text, sizeof text, "%s: %s, not %s", m.path, m.stored, m.declared);
        assert_string_equal(fit == LAYOUT_READS    ? "reads"
                            : fit == LAYOUT_UNSURE ? "unsure"
                                                   : text,
                            CASES[i].verdict);
        assert_int_equal(layout_compare(declared, declared, NULL), LAYOUT_READS);
        json_decref(stored);
        json_decref(declared);
    }
}

/* Takes the reference to the set. */
static void assert_paths(json_t *set, const char *expected)
{
    char text[256] = "";
    const char *path;
    json_t *each;
    json_object_foreach(set, path, each) snprintf(text + strlen(text), sizeof text - strlen(text),
                                                  "%s%s", text[0] == '\0' ? "" : " ", path);
    assert_string_equal(text, expected);
    json_decref(set);
}

static void members_are_read_missed_or_hidden(void **)
{
    static const struct {
        const char *stored, *declared, *read, *missed, *hidden;
    } CASES[] = {
        {OBJECT("'a':{},'b':{}"), OBJECT("'a':{},'c':{}"), "a", "c", "b"},
        {OBJECT("'o':" OBJECT("'a':{}")), OBJECT("'o':" OBJECT("'b':{}")), "o", "o.b", "o.a"},
        {OBJECT("'o':" OBJECT("'a':{}")), OBJECT("'o':{}"), "o", "", ""},
        {OBJECT("'t':" TABLE(OBJECT("'a':{}"))), OBJECT("'t':" TABLE(OBJECT("'b':{}"))), "t",
         "t.*.b", "t.*.a"},
        {DICT(OBJECT("'a':{}")), DICT(OBJECT("'b':{}")), "", "*.b", "*.a"},
        {VARIANT("a", "'n':{}"), EITHER(VARIANT("b", "'n':{}"), VARIANT("a", "'m':{}")), "is", "m",
         "n"},
        {VARIANT("a", "'n':{}"), EITHER(VARIANT("b", "'m':{}"), VARIANT("a", "'n':{}")), "is n", "",
         ""},
        {"={'a':0,'b':'','c':[],'d':{'$set':[]},'e':null,'f':1,'$watchers':true}", OBJECT("'g':{}"),
         "", "g", "f"},
        {"={'ann':{'a':1}}", DICT(OBJECT("'b':{}")), "", "*.b", "*.a"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        json_t *stored = layout(CASES[i].stored), *declared = layout(CASES[i].declared);
        struct layout_names names = {json_object(), json_object(), json_object()};
        assert_true(layout_collect_names(declared, stored, &names));
        assert_paths(names.read, CASES[i].read);
        assert_paths(names.missed, CASES[i].missed);
        assert_paths(names.hidden, CASES[i].hidden);
        json_decref(stored);
        json_decref(declared);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_type_reads_its_own_values_and_those_of_narrower_types),
        cmocka_unit_test(members_are_read_missed_or_hidden),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
