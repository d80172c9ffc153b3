# The previous release's own SDK tests and examples, with the current SDKs and programs.
foreach(language python typescript)
  troupe_script_test(previous_release_${language} TIMEOUT 1200
    SCRIPT previous_release.py ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR}/build/old-release/0.5 ${language})
  troupe_test_options(previous_release_${language} GROUP versions LABELS release NEEDS old_releases SLOTS BUSY COST 1000)
endforeach()
troupe_test_options(previous_release_typescript NEEDS extra_programs)
# The TypeScript tests run alone, because other tests could delay a transaction past its time limit.
set_tests_properties(previous_release_typescript PROPERTIES RUN_SERIAL ON)
set_property(TEST previous_release_typescript APPEND PROPERTY
  ENVIRONMENT_MODIFICATION PATH=path_list_prepend:${CMAKE_SOURCE_DIR}/build/deno-bun/bin)

# The previous release's clients, pages and workers with the current node: those of its tests that start real nodes.
set(files_python client/test_client_cluster.py client/test_client_people.py errors/test_client_errors.py
  indexes/test_queries.py tasks/test_task_cluster.py test_caller_cluster.py test_sale.py)
set(files_typescript caller_cluster.test.ts client_cluster.test.ts client_people.test.ts errors/errors_node.test.ts
  indexes/query_node.test.ts real.test.ts tasks/task_external.test.ts transactions/transaction_node.test.ts)
foreach(language python typescript)
  troupe_script_test(previous_sdk_${language} TIMEOUT 1200 SCRIPT previous_release.py ${CMAKE_BINARY_DIR}
    ${CMAKE_SOURCE_DIR}/build/old-release/0.5 ${language} --released-sdk ${files_${language}})
  troupe_test_options(previous_sdk_${language} GROUP versions LABELS release NEEDS old_releases SLOTS BUSY COST 500)
endforeach()
set_tests_properties(previous_sdk_typescript PROPERTIES RUN_SERIAL ON)

foreach(store sqlite postgres)
  # Data of each earlier release opens whole. The test's client is that of 0.5.
  foreach(release 0.1 0.2 0.3 0.4 0.5)
    set(test old_data_${release}_${store})
    troupe_script_test(${test} TIMEOUT 900 SCRIPT old_data.py ${CMAKE_BINARY_DIR} ${release} ${store})
    troupe_test_options(${test} GROUP versions NEEDS old_releases SLOTS BUSY COST 500)
    set_property(TEST ${test} APPEND PROPERTY
      ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/build/old-release/0.5/sdk/python/src)
  endforeach()

  troupe_script_test(backlog_versions_${store} TIMEOUT 900 SCRIPT backlogs.py ${CMAKE_BINARY_DIR} ${store})
  troupe_test_options(backlog_versions_${store} GROUP versions NEEDS old_releases SLOTS BUSY COST 500)
  set_property(TEST backlog_versions_${store} APPEND PROPERTY
    ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/sdk/python/src)
endforeach()
