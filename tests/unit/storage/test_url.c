/* A store's url as it is shown, in full and in errors. */
#include "storage/url.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "storage/store.h"

static const struct {
    const char *url, *shown;
} CASES[] = {
    /* without secrets: as they are */
    {"memory:", "memory:"},
    {"sqlite:/var/lib/a:b@c?d=e.db", "sqlite:/var/lib/a:b@c?d=e.db"},
    {"postgres://db", "postgres://db"},
    {"postgres://db:5432/d", "postgres://db:5432/d"},
    {"postgres://[::1]:5432/d", "postgres://[::1]:5432/d"},
    {"postgres://u@[::1]/d", "postgres://u@[::1]/d"},
    {"postgres://u@a:1,b:2/d?connect_timeout=3", "postgres://u@a:1,b:2/d?connect_timeout=3"},
    {"postgres://a:1,b:2/d", "postgres://a:1,b:2/d"},
    {"postgres:///d?host=@abstract&user=u@x", "postgres:///d?host=@abstract&user=u@x"},
    {"host=db port = 1 dbname='a b'", "host=db port = 1 dbname='a b'"},
    /* a password as it should be, and with each character that should be %XX */
    {"postgres://u:Zx9kQ@h/d", "postgres://u:***@h/d"},
    {"postgres://u:Zx9%2FkQ@h/d?sslmode=require", "postgres://u:***@h/d?sslmode=require"},
    {"postgres://u:Zx9%kQ@h:1/d", "postgres://u:***@h:1/d"},
    {"postgres://u:Zx9?kQ@h:1/d", "postgres://u:***@h:1/d"},
    {"postgres://u:Zx9/kQ@h:1/d", "postgres://u:***@h:1/d"},
    {"postgres://u:Zx9@kQ@h:1/d", "postgres://u:***@h:1/d"},
    {"postgres://u:Zx9:kQ@h:1/d", "postgres://u:***@h:1/d"},
    {"postgres://u:Zx9#kQ@h:1/d", "postgres://u:***@h:1/d"},
    {"postgres://u:12/kQ@h:1/d", "postgres://u:***@h:1/d"},
    {"postgres://u:Z@x/9?k=Q&@h/d", "postgres://u:***@h/d"},
    {"postgres://u:Zx9/kQ/d", "postgres://u:***"},
    /* secrets among the parameters */
    {"postgres://h/d?password=Zx9@kQ&user=u", "postgres://h/d?password=***&user=u"},
    {"postgres://u:Zx9@h/d?sslpassword=kQ", "postgres://u:***@h/d?sslpassword=***"},
    {"postgres://h/d?passfile=/Zx9&sslkey=kQ", "postgres://h/d?passfile=***&sslkey=***"},
    {"postgres://h/d?next_secret=Zx9", "postgres://h/d?next_secret=***"},
    {"postgres://h/d?password=Zx9&kQ", "postgres://h/d?password=***&***"},
    {"postgres://h/d?", "postgres://h/d?"},
    /* keywords and values */
    {"host=h password=Zx9 user=u", "host=h password=*** user=u"},
    {"password = 'Zx9 \\' kQ' host=h", "password = *** host=h"},
    {"password=Zx9\\ kQ host=h", "password=*** host=h"},
    {"password=Zx9 kQ host=h", "password=*** ***"},
    {"sslpassword=Zx9 passfile=kQ", "sslpassword=*** passfile=***"},
    {"password='Zx9", "password=***"},
    {"password=Zx9://kQ@h", "password=***"},
    {"PASSWORD=Zx9 host=h", "PASSWORD=*** host=h"},
    /* without "://", as words that were taken for a command are */
    {"gigbook.so", "gigbook.so"},
    {"u:Zx9kQ@h/d", "u:***@h/d"},
    {"postgres:Zx9kQ@h/d", "postgres:***@h/d"},
    {"postgres:/u:Zx9kQ@h/d", "postgres:***@h/d"},
    {"postgres//u:Zx9kQ@h/d", "postgres//u:***@h/d"},
};

static void secrets_are_hidden(void **state)
{
    char shown[256];
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        store_url_show(CASES[i].url, shown, sizeof shown);
        assert_string_equal(shown, CASES[i].shown);
        assert_null(strstr(shown, "Zx9"));
        assert_null(strstr(shown, "kQ"));
    }
}

static void what_does_not_fit_is_cut_off(void **state)
{
    char shown[16];
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        for (size_t bytes = 1; bytes <= sizeof shown; bytes++) {
            store_url_show(CASES[i].url, shown, bytes);
            assert_true(strlen(shown) < bytes);
            assert_memory_equal(shown, CASES[i].shown, strlen(shown));
        }
    }
}

/* As somebody writes it who does not know of %XX, or leaves something out. */
static void errors_tell_no_secret(void **state)
{
    static const struct {
        const char *url, *why;
    } WRONG[] = {
        {"postgres://u:Zx9%kQ@127.0.0.1:1/d", "password has a %: write % as %25"},
        {"postgres://u:Zx9/kQ@127.0.0.1:1/d",
         "its port is not a number; the user or password has a /"},
        {"postgres://u:12/Zx9kQ@127.0.0.1:1/d", "has a /: write / as %2F"},
        {"postgres://u:Zx9@kQ@127.0.0.1:1/d", "its host has an @; the user or password has a @"},
        {"postgres://u@x:Zx9@127.0.0.1:1/d", "write @ as %40"},
        {"postgres://u:p@h/d?kQ=Zx9", "invalid URI query parameter"},
        {"postgres://u:1/?Zx9=kQ@h/d", "invalid URI query parameter"},
        {"postgres://u@h/d?password=kQ&Zx9=1", "invalid URI query parameter"},
        {"postgres://u@h/d?password=kQ&Zx=9", "invalid URI query parameter; in a user"},
        {"postgres://u:Zx9@h/d?supa=x&sslidentity=Zx9", "parameter 'sslidentity'"},
        {"postgres://u:p@h/d?kQZx9", "missing key/value separator"},
        {"postgres://u:p@[::1]Zx9kQ", "unexpected character"},
        {"postgres://u:p@[Zx9kQ", "IPv6"},
        {"host=h password=Zx9kQ", "scheme 'host=h password"},
        {"kQ", "unknown store URL scheme"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof WRONG / sizeof WRONG[0]; i++) {
        const struct store_options options = {.url = WRONG[i].url, .cluster = "c"};
        char errmsg[STORE_ERRMSG_BYTES];
        struct store *store;
        assert_int_equal(store_open(&store, &options, errmsg), TROUPE_EINVAL);
        if (strstr(errmsg, WRONG[i].why) == NULL || strstr(errmsg, "Zx9") != NULL)
            fail_msg("%s: %s", WRONG[i].url, errmsg);
        assert_int_equal(store_migrate(WRONG[i].url, true, NULL, NULL, errmsg), TROUPE_EINVAL);
        assert_null(strstr(errmsg, "Zx9"));
    }
}

/* Two slashes lead to a file in the root folder. Where that is there, it is meant. */
static void sqlite_has_no_slashes(void **state)
{
    char errmsg[STORE_ERRMSG_BYTES], url[64] = "sqlite:/", *path = url + strlen(url);
    (void)state;
    assert_int_equal(store_find("sqlite://none-such.db", errmsg), TROUPE_EINVAL);
    if (strstr(errmsg, "write sqlite:none-such.db, or sqlite:/none-such.db for an") == NULL)
        fail_msg("%s", errmsg);
    strcpy(path, "/tmp/troupe-url-XXXXXX");
    close(mkstemp(path));
    assert_int_equal(store_find(url, errmsg), 0);
    unlink(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(secrets_are_hidden),
        cmocka_unit_test(what_does_not_fit_is_cut_off),
        cmocka_unit_test(errors_tell_no_secret),
        cmocka_unit_test(sqlite_has_no_slashes),
    };
    return cmocka_run_group_tests_name("url", tests, NULL, NULL);
}
