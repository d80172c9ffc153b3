# The scripts behind tools/test, with mocks of the programs that they call. Nothing needs to be built.
troupe_add_test(NAME tools_scripts COMMAND ${CMAKE_CURRENT_LIST_DIR}/scripts.py)
set_tests_properties(tools_scripts PROPERTIES LABELS unit)
add_custom_target(tools_scripts)

foreach(name check_fresh ci_steps lint suites toolchain)
  troupe_script_test(tools_${name} SCRIPT ${name}.py)
  add_custom_target(tools_${name})
endforeach()
