troupe_script_test(entries_commands SCRIPT entries_commands.py python ${CMAKE_BINARY_DIR})
foreach(store postgres sqlite)
  troupe_script_test(entries_purge_${store} SCRIPT entries_purge.py ${CMAKE_BINARY_DIR} ${store})
endforeach()
