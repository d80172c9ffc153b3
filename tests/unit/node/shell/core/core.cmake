foreach(name test_core test_json_calls)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS shell_fixture)
endforeach()
troupe_test_options(test_core LABELS threads)
