# States from outside: imported, or read anew from tables.
troupe_test(test_gigbook_outside LABELS unit SOURCES test_gigbook_outside.c LIBS gigbook_kinds troupe_test_kit)
