troupe_script_test(entries_commands SCRIPT entries_commands.py python ${CMAKE_BINARY_DIR})
