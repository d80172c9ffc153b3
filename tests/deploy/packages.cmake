# The Debian packages are made of the sources, not of this build. Not while the pods run, which have to keep to times.
troupe_add_test(NAME packages COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/test_packages.py ${CMAKE_BINARY_DIR})
set_tests_properties(packages PROPERTIES LABELS integration TIMEOUT 1200 SKIP_RETURN_CODE 77)
troupe_test_options(packages GROUP packages LABELS release NEEDS extra_programs LOCKS build/image SLOTS BUSY COST 1000)

# How much of the machine the service could reach, as systemd reckons: 2.5 of 10 at most.
troupe_add_test(NAME service_exposure COMMAND sh -c "command -v systemd-analyze >/dev/null || { echo 'skipped: there is no systemd-analyze here'; exit 77; }
  systemd-analyze security --no-pager --offline=true --threshold=25 ${CMAKE_SOURCE_DIR}/debian/troupe-node.service")
set_tests_properties(service_exposure PROPERTIES LABELS integration SKIP_RETURN_CODE 77)

# The images that `troupe init-deploy` describes, from those packages.
troupe_script_test(app_image TIMEOUT 1200 SCRIPT test_app_image.py ${CMAKE_BINARY_DIR})
set_tests_properties(app_image PROPERTIES SKIP_RETURN_CODE 77)
troupe_test_options(app_image GROUP packages LABELS release NEEDS extra_programs LOCKS build/image SLOTS BUSY COST 1000)

# The server's wheel, npm package and tarball, made from this build.
troupe_add_test(NAME server_packages COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/test_bundles.py ${CMAKE_BINARY_DIR})
set_tests_properties(server_packages PROPERTIES LABELS integration TIMEOUT 3600 SKIP_RETURN_CODE 77)
troupe_test_options(server_packages GROUP packages LABELS release NEEDS extra_programs SLOTS BUSY COST 1000)
