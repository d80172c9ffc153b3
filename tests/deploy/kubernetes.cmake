# What brings Troupe to others' machines. The tests say what they need and is not there, and are skipped then.
set(deploy_dir ${CMAKE_CURRENT_LIST_DIR})
troupe_add_test(NAME yaml COMMAND sh -c "command -v yamllint >/dev/null || { echo 'skipped: there is no yamllint here'; exit 77; }
  yamllint --strict -c ${deploy_dir}/yamllint.yaml ${CMAKE_SOURCE_DIR}/deploy ${deploy_dir}")
troupe_add_test(NAME prometheus_rule COMMAND ${CMAKE_SOURCE_DIR}/deploy/prometheus/make-rule --check)
troupe_add_test(NAME kubernetes_settings COMMAND ${TROUPE_PYTHON3} ${deploy_dir}/test_manifests.py ${CMAKE_SOURCE_DIR}
  $<TARGET_FILE:troupe-node> $<TARGET_FILE:troupe_cli> $<TARGET_FILE:counter>)
troupe_add_test(NAME kubernetes_chart COMMAND ${TROUPE_PYTHON3} ${deploy_dir}/test_chart.py $<TARGET_FILE:troupe-node>)
troupe_add_test(NAME kubernetes_database COMMAND ${TROUPE_PYTHON3} ${deploy_dir}/test_database.py
  $<TARGET_FILE:troupe-node> $<TARGET_FILE:troupe_cli> $<TARGET_FILE:counter>)
troupe_add_test(NAME kubernetes_server COMMAND ${TROUPE_PYTHON3} ${deploy_dir}/test_kubernetes.py ${CMAKE_SOURCE_DIR})
troupe_add_test(NAME image COMMAND ${TROUPE_PYTHON3} ${deploy_dir}/test_image.py ${CMAKE_BINARY_DIR})
troupe_add_test(NAME kubernetes_pods COMMAND ${TROUPE_PYTHON3} ${deploy_dir}/test_pods.py ${CMAKE_BINARY_DIR})
troupe_add_test(NAME kubernetes_versions COMMAND ${TROUPE_PYTHON3} ${deploy_dir}/test_versions.py ${CMAKE_BINARY_DIR}
  ${CMAKE_SOURCE_DIR}/build/old-release/0.5)
troupe_add_test(NAME kubernetes_releases COMMAND ${TROUPE_PYTHON3} -B ${deploy_dir}/test_releases.py ${CMAKE_BINARY_DIR})
troupe_add_test(NAME kubernetes_market COMMAND ${TROUPE_PYTHON3} -B ${deploy_dir}/test_market.py ${CMAKE_BINARY_DIR})
set_tests_properties(kubernetes_market PROPERTIES LABELS integration TIMEOUT 1500 SKIP_RETURN_CODE 77)
set_tests_properties(kubernetes_releases PROPERTIES LABELS integration TIMEOUT 1500 SKIP_RETURN_CODE 77
  ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/integration/deploys)
set_tests_properties(prometheus_rule PROPERTIES LABELS unit)
set_tests_properties(yaml PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
set_tests_properties(kubernetes_settings kubernetes_chart kubernetes_database kubernetes_server kubernetes_pods
  kubernetes_versions image PROPERTIES LABELS integration TIMEOUT 900 SKIP_RETURN_CODE 77)
troupe_test_options(kubernetes_settings kubernetes_chart kubernetes_database kubernetes_server
  GROUP kubernetes NEEDS extra_programs)
troupe_test_options(image GROUP packages LABELS release LOCKS build/image SLOTS BUSY COST 1000)
troupe_test_options(kubernetes_pods kubernetes_releases kubernetes_market
  GROUP kubernetes LABELS release NEEDS extra_programs LOCKS build/image clusters SLOTS BUSY COST 1000)
troupe_test_options(kubernetes_versions
  GROUP kubernetes LABELS release NEEDS extra_programs old_releases LOCKS build/image clusters SLOTS BUSY COST 1000)
