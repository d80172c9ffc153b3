foreach(store postgres sqlite)
  troupe_script_test(history_command_${store} SCRIPT history_command.py ${CMAKE_BINARY_DIR} ${store})
endforeach()
