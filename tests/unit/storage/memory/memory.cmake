foreach(name test_store_memory test_store_memory_tables)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS store_contract)
endforeach()
troupe_test_options(test_store_memory test_store_memory_tables LABELS threads)
