foreach(name test_verdict test_hosts)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS troupe_storage_postgres PkgConfig::PQ PkgConfig::UV)
endforeach()
