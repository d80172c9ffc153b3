foreach(store postgres sqlite)
  troupe_script_test(map_conflicts_${store} SCRIPT map_conflicts.py ${CMAKE_BINARY_DIR} ${store})
  troupe_script_test(map_guards_${store} SCRIPT map_guards.py ${CMAKE_BINARY_DIR} ${store})
endforeach()
