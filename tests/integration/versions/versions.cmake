# The previous release's own SDK tests and examples, with the current SDKs and programs.
foreach(language python typescript)
  troupe_script_test(previous_release_${language} TIMEOUT 1200
    SCRIPT previous_release.py ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR}/build/old-release/0.4 ${language})
  troupe_test_options(previous_release_${language} GROUP versions LABELS release NEEDS old_releases SLOTS BUSY COST 1000)
endforeach()
troupe_test_options(previous_release_typescript NEEDS extra_programs)
set_property(TEST previous_release_typescript APPEND PROPERTY
  ENVIRONMENT_MODIFICATION PATH=path_list_prepend:${CMAKE_SOURCE_DIR}/build/deno-bun/bin)
