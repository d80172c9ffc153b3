foreach(name test_http_head test_http_body test_http_proxies test_http_range test_http_slots)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS troupe_http)
endforeach()
foreach(name test_http_backlog test_http_server test_http_streams)
  troupe_test(${name} LABELS unit SOURCES ${name}.c
    LIBS troupe_http test_http_client Threads::Threads)
endforeach()
troupe_test_options(test_http_server COST 20)
