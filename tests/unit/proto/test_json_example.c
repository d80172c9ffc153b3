/* Examples of messages: every type of field, alternatives, messages within themselves. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/json/json.h"
#include "proto/json/type.h"
#include "sample.pb-c.h"
#include "sample2.pb-c.h"

#define EVERY (&sample__every__descriptor)
#define OLD   (&sample2__old__descriptor)

static struct arena arena;

static int set_up(void **state)
{
    (void)state;
    arena_init(&arena, 0, 128 << 20);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arena_close(&arena);
    return 0;
}

static void expect_example(const ProtobufCMessageDescriptor *type, const char *text)
{
    struct troupe_bytes example = json_example(&arena, type);
    assert_string_equal(example.data, text);
    assert_int_equal(example.len, strlen(text));
    struct troupe_bytes packed;
    char why[JSON_WHY_BYTES];
    assert_int_equal(json_to_message(&arena, type, example, &packed, why), 0); /* it can be sent */
}

static void an_example_needs_memory(void **state)
{
    (void)state;
    struct arena small;
    arena_init(&small, 64, 64);
    assert_null(json_example(&small, EVERY).data);
    arena_close(&small);
}

static void examples_show_every_type(void **state)
{
    (void)state;
    expect_example(&sample__leaf__descriptor, "{\"name\": \"text\", \"price\": \"1\"}");
    expect_example(EVERY,
                   "{\"a_int32\": 1, \"a_sint32\": 1, \"a_sfixed32\": 1, \"a_uint32\": 1, "
                   "\"a_fixed32\": 1, \"a_int64\": \"1\", \"a_sint64\": \"1\", "
                   "\"a_sfixed64\": \"1\", \"a_uint64\": \"1\", \"a_fixed64\": \"1\", "
                   "\"a_float\": 0.5, \"a_double\": 0.5, \"a_bool\": true, "
                   "\"a_string\": \"text\", \"a_bytes\": \"Ynl0ZXM=\", \"a_colour\": \"RED\", "
                   "\"leaf\": {\"name\": \"text\", \"price\": \"1\"}, \"int32s\": [1], "
                   "\"uint64s\": [\"1\"], \"doubles\": [0.5], \"bools\": [true], "
                   "\"strings\": [\"text\"], \"blobs\": [\"Ynl0ZXM=\"], \"colours\": [\"RED\"], "
                   "\"leaves\": [{\"name\": \"text\", \"price\": \"1\"}], "
                   "\"by_name\": [{\"key\": \"text\", \"value\": "
                   "{\"name\": \"text\", \"price\": \"1\"}}], "
                   "\"text\": \"text\", \"many\": [], \"odd__name_2x\": 1}");
    expect_example(OLD, "{\"name\": \"text\", \"count\": 1, \"level\": 1, \"label\": \"text\", "
                        "\"flag\": true, \"raw\": \"Ynl0ZXM=\", \"numbers\": [1]}");
}

/* Each message has four of the next one: all of them would be 4^16. */
static void the_size_is_limited(void **state)
{
    (void)state;
    enum { LEVELS = 16, FIELDS = 4 };
    static ProtobufCMessageDescriptor levels[LEVELS + 1];
    static ProtobufCFieldDescriptor fields[LEVELS][FIELDS];
    for (int i = 0; i < LEVELS; i++) {
        levels[i] = (ProtobufCMessageDescriptor){.fields = fields[i], .n_fields = FIELDS};
        for (int k = 0; k < FIELDS; k++)
            fields[i][k] = (ProtobufCFieldDescriptor){.name = "next",
                                                      .label = PROTOBUF_C_LABEL_NONE,
                                                      .type = PROTOBUF_C_TYPE_MESSAGE,
                                                      .descriptor = &levels[i + 1]};
    }
    struct troupe_bytes example = json_example(&arena, &levels[0]);
    assert_non_null(example.data);
    assert_in_range(example.len, 1000, 10000);
}

static void payloads_of_json_have_examples_by_their_schema(void **state)
{
    (void)state;
    static const struct {
        const char *schema, *example;
    } cases[] = {
        {"", "{}"},
        {"{}", "{}"},
        {"{\"type\": \"integer\"}", "1"},
        {"{\"type\": [\"string\", \"null\"]}", "\"text\""},
        {"{\"type\": \"string\", \"format\": \"date\"}", "\"2026-12-31\""},
        {"{\"type\": \"string\", \"format\": \"decimal\"}", "\"12.50\""},
        {"{\"type\": \"string\", \"format\": \"duration\"}", "\"PT1H30M\""},
        {"{\"type\": \"string\", \"format\": \"email\"}", "\"text\""},
        {"{\"enum\": [\"red\", \"blue\"]}", "\"red\""},
        {"{\"anyOf\": [{\"type\": \"boolean\"}, {\"type\": \"null\"}]}", "true"},
        {"{\"type\": \"array\", \"items\": {\"type\": \"number\"}}", "[0.5]"},
        {"{\"type\": \"array\", \"prefixItems\": [{\"const\": 7}, {\"type\": \"null\"}]}",
         "[7, null]"},
        {"{\"type\": \"object\", \"additionalProperties\": {\"type\": \"integer\"}}", "{}"},
        {"{\"type\": \"object\", \"properties\": {\"a\": {\"type\": \"string\"}, \"b\": "
         "{\"default\": [2]}}}",
         "{\"a\": \"text\", \"b\": [2]}"},
        {"{\"examples\": [{\"a\": 3}], \"type\": \"object\"}", "{\"a\": 3}"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct json_type t;
        json_type_init(&t, "t", troupe_bytes_of(cases[i].schema));
        expect_example(&t.type, cases[i].example);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(examples_show_every_type),
        TEST(payloads_of_json_have_examples_by_their_schema),
        TEST(an_example_needs_memory),
        TEST(the_size_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
