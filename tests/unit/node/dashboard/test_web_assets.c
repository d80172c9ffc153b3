/* The dashboard's files, as the node finds them by the path of a URL. */
#include "node/dashboard/assets.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

/* last: cmocka wants the ones above */
#include <cmocka.h>

static const struct web_asset *find(const char *path)
{
    return web_asset_find(troupe_bytes_of(path));
}

static void index_has_three_names(void **state)
{
    const struct web_asset *index = find("/");
    assert_non_null(index);
    assert_ptr_equal(find(""), index);
    assert_ptr_equal(find("/index.html"), index);
    assert_string_equal(index->type, "text/html; charset=utf-8");
    assert_true(index->etag[0] == '"' && index->etag[strlen(index->etag) - 1] == '"');
}

static void contents_are_whole(void **state)
{
    static const char begins[] = "<!doctype html>";
    const struct web_asset *index = find("/");
    assert_true(index->plain.len > sizeof begins);
    assert_memory_equal(index->plain.data, begins, sizeof begins - 1);
    /* gzip ends with the size of what it has compressed. */
    const uint8_t *end = index->gzip.data + index->gzip.len - 4;
    assert_int_equal(end[0] | end[1] << 8 | end[2] << 16, index->plain.len);
}

static void other_paths_are_none(void **state)
{
    static const char *const paths[] = {"/index", "//", "/dashboard", "/dashboard/",
                                        "/../index.html"};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        assert_null(find(paths[i]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(index_has_three_names),
        cmocka_unit_test(contents_are_whole),
        cmocka_unit_test(other_paths_are_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
