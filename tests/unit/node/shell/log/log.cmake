foreach(name test_log test_log_tail)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS shell_libraries PkgConfig::JANSSON)
endforeach()
