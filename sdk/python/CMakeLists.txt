# The package lies below share/troupe/python, where `troupe dev` finds it if Python does not: here as
# a link to the sources, in an installed tree as files. pyproject.toml makes the wheel.
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/share/troupe)
file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/src ${CMAKE_BINARY_DIR}/share/troupe/python SYMBOLIC)
install(DIRECTORY src/troupe DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe/python COMPONENT runtime
  PATTERN __pycache__ EXCLUDE)

# The tests, a program for each file. tools/dev/check-python has the type checkers.
file(GLOB tests CONFIGURE_DEPENDS tests/test_*.py tests/*/test_*.py)
foreach(test ${tests})
  cmake_path(GET test STEM module)
  cmake_path(GET test PARENT_PATH folder)
  string(REPLACE test_ python_ name ${module})
  troupe_add_test(NAME ${name} COMMAND ${TROUPE_PYTHON3} reporter.py ${module} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/tests)
  set_tests_properties(${name} PROPERTIES LABELS sdk SKIP_RETURN_CODE 77
    ENVIRONMENT "PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/src:${folder};PYTHONDONTWRITEBYTECODE=1"
    ENVIRONMENT_MODIFICATION PATH=path_list_prepend:${CMAKE_BINARY_DIR}/bin)
endforeach()
troupe_test_options(python_client_cluster python_client_hosts python_command python_frames python_round_trip
  python_worker COST 50)
troupe_test_options(python_client python_task_worker python_worker_hangs COST 20)
troupe_test_options(python_client_cluster python_client_hosts python_command python_fastapi python_frames
  python_presence python_round_trip python_stray_code python_task_worker python_worker python_worker_hangs
  LABELS extended)

# The tests write no bytecode, so each of their processes would compile the package again. Python compares these files
# with their sources by hash, and never runs a stale one.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS src/*.py)
add_custom_command(OUTPUT bytecode.stamp
  COMMAND ${TROUPE_PYTHON3} -m compileall -q -f --invalidation-mode checked-hash ${CMAKE_CURRENT_SOURCE_DIR}/src
  COMMAND ${CMAKE_COMMAND} -E touch bytecode.stamp
  DEPENDS ${sources} COMMENT "Compiling the package for Python" VERBATIM)
add_custom_target(python_bytecode DEPENDS bytecode.stamp)
