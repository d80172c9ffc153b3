foreach(name http_cluster http_doc http_slow http_strange openapi)
  troupe_script_test(${name} SCRIPT ${name}.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
endforeach()

# The web port, byte by byte.
troupe_test(test_http LABELS integration SOURCES test_http.c LIBS test_http_client test_node_proc)
troupe_test(test_http_tls LABELS integration SOURCES test_http_tls.c
  LIBS test_http_client test_tls_pipe test_node_proc)
troupe_script_test(http_paused SCRIPT http_paused.py ${CMAKE_BINARY_DIR})
troupe_test_options(test_http test_http_tls LABELS sanitized)
troupe_script_test(http_proxy SCRIPT http_proxy.py ${CMAKE_BINARY_DIR})
troupe_script_test(http_pages SCRIPT http_pages.py ${CMAKE_BINARY_DIR})
