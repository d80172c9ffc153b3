# States from outside: imported, or read anew from tables.
troupe_test(test_kit_outside LABELS unit SOURCES test_kit_outside.c LIBS counter_kind troupe_test_kit)
