# Releases of worker code on running nodes.
foreach(language python typescript)
  troupe_script_test(rolling_reload_${language} SCRIPT rolling_reload.py ${CMAKE_BINARY_DIR} ${language})
  troupe_script_test(twenty_releases_${language} TIMEOUT 1500 SCRIPT twenty_releases.py ${CMAKE_BINARY_DIR} ${language})
endforeach()
troupe_test_options(twenty_releases_python twenty_releases_typescript GROUP deploys SLOTS 2 COST 500)
