/* $entries, and $import with entries in several parts. */
#include "inventory.pb-c.h"
#include "proto/pack.h"
#include "tests/sim/collections/journal.h"

enum { LAST = 1, REPLACE = 2, DRY = 4, CANCEL = 8 };

/* Sends line `seq` of a journal with two lines. Line 1 begins the upload. */
static enum troupe_status part(Troupe__Rpc__ImportUpload *upload, uint64_t seq, const char *line,
                               unsigned flags)
{
    uint8_t key[ENTRY_SEQ_BYTES], packed[256];
    const uint32_t count = 2;
    Troupe__Rpc__ImportEntry entry = TROUPE__RPC__IMPORT_ENTRY__INIT, *entries = &entry;
    Troupe__Rpc__ImportCollection log = TROUPE__RPC__IMPORT_COLLECTION__INIT, *logs = &log;
    Troupe__Rpc__ImportEntries all = TROUPE__RPC__IMPORT_ENTRIES__INIT;
    Troupe__Rpc__ImportRequest r = TROUPE__RPC__IMPORT_REQUEST__INIT;
    entry.key = pack_binary(entry_seq_key(seq, key));
    entry.value = pack_binary(troupe_bytes_of(line));
    entry.is_saved = true;
    log.name = pack_text("lines");
    log.first = log.n_entries = 1;
    log.next = 3;
    log.entries = &entries;
    all.collections = &logs;
    all.n_collections = (flags & CANCEL) == 0;
    all.more = (flags & LAST) == 0;
    all.upload = seq == 1 ? NULL : upload;
    r.entries = &all;
    r.saved = pack_binary(troupe_bytes(&count, sizeof count));
    r.replace = (flags & REPLACE) != 0;
    r.dry_run = (flags & DRY) != 0;
    struct testcluster_answer a = testcluster_call(
        &t, 0, "journal", "a", "$import",
        troupe_bytes(packed, protobuf_c_message_pack(&r.base, packed)), 0, JOURNAL_CALL_MS);
    if (a.status == TROUPE_OK && all.more) {
        Troupe__Rpc__Import *reply =
            troupe__rpc__import__unpack(NULL, a.payload.len, a.payload.data);
        *upload = *reply->upload;
        troupe__rpc__import__free_unpacked(reply, NULL);
    }
    return a.status;
}

static enum troupe_status import(const char *first, const char *second, unsigned flags)
{
    Troupe__Rpc__ImportUpload upload;
    assert_int_equal(part(&upload, 1, first, flags), TROUPE_OK);
    return part(&upload, 2, second, flags | LAST);
}

static void expect_reply(const char *request, const char *text)
{
    struct testcluster_answer a = call("$entries", request);
    assert_int_equal(a.status, TROUPE_OK);
    assert_non_null(memmem(a.payload.data, a.payload.len, text, strlen(text)));
}

static void entries_are_listed_and_paged(void **state)
{
    (void)state;
    say("a");
    say("b");
    unload();
    expect_reply("", "\"first\":1,\"next\":3},{\"name\":\"tags\",\"type\":\"table\"");
    expect_reply("{\"name\":\"lines\",\"after\":1,\"before\":null}",
                 "[{\"seq\":2,\"saved\":\"Yg==\",\"version\":0}]");
    assert_int_equal(call("$entries", "{\"name\":\"line\"}").status, TROUPE_NOT_FOUND);
    assert_int_equal(call("$entries", "{\"name\":\"tags\",\"after\":1}").status,
                     TROUPE_INVALID_ARGUMENT);
    assert_int_equal(call("$entries", "{\"name\":\"tags\",\"limit\":1001}").status,
                     TROUPE_INVALID_ARGUMENT);
    testcluster_run(&t, 100);
    assert_int_equal(figures().bytes, 0); /* the entity was loaded only for these calls */
}

static void an_upload_is_hidden_until_its_last_part(void **state)
{
    Troupe__Rpc__ImportUpload upload;
    (void)state;
    assert_int_equal(part(&upload, 1, "x", 0), TROUPE_OK);
    assert_int_equal(call("$get", "").status, TROUPE_NOT_FOUND);
    say("a");
    unload();
    assert_int_equal(part(&upload, 2, "y", LAST), TROUPE_ALREADY_EXISTS);
    assert_int_equal(part(&upload, 3, "y", LAST | REPLACE), TROUPE_INVALID_ARGUMENT);
    assert_string_equal(list("lines"), "1:a");
    assert_int_equal(part(&upload, 2, "y", LAST | REPLACE), TROUPE_OK);
    say("z");
    unload();
    assert_string_equal(list("lines"), "3:xyz");
}

static void a_repeated_import_compares_the_entries(void **state)
{
    (void)state;
    assert_int_equal(import("x", "y", DRY), TROUPE_OK);
    assert_string_equal(list("lines"), "0:");
    say("a");
    say("b");
    unload();
    assert_int_equal(import("a", "b", DRY), TROUPE_OK);
    assert_int_equal(import("a", "b", 0), TROUPE_OK);
    assert_int_equal(import("b", "a", 0), TROUPE_ALREADY_EXISTS);
    assert_int_equal(import("x", "b", DRY | REPLACE), TROUPE_OK);
    assert_string_equal(list("lines"), "2:ab");
}

static void an_upload_with_missing_parts_is_refused(void **state)
{
    Troupe__Rpc__ImportUpload first, second, copy;
    (void)state;
    assert_int_equal(part(&first, 1, "a", 0), TROUPE_OK);
    assert_int_equal(part(&second, 1, "x", 0), TROUPE_OK);
    assert_int_equal(part(&first, 2, "b", LAST), TROUPE_ABORTED);
    assert_int_equal(part(&first, 2, "", CANCEL), TROUPE_ABORTED);
    copy = second;
    copy.changes++; /* as if the store had lost a part */
    assert_int_equal(part(&copy, 2, "y", LAST), TROUPE_ABORTED);
    copy = second;
    assert_int_equal(part(&copy, 2, "", CANCEL), TROUPE_OK);
    assert_int_equal(part(&second, 2, "y", LAST), TROUPE_ABORTED);
    assert_string_equal(list("lines"), "0:");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(entries_are_listed_and_paged),
        TEST(an_upload_is_hidden_until_its_last_part),
        TEST(a_repeated_import_compares_the_entries),
        TEST(an_upload_with_missing_parts_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
