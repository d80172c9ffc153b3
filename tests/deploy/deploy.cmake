troupe_add_test(NAME deploy_watching
  COMMAND ${CMAKE_CURRENT_LIST_DIR}/watching.py ${CMAKE_SOURCE_DIR})
set_tests_properties(deploy_watching PROPERTIES LABELS integration SKIP_RETURN_CODE 77)

# For alerts_trial.py, which takes minutes and is run by hand.
add_library(moody MODULE ${CMAKE_CURRENT_LIST_DIR}/moody_plugin.c)
target_include_directories(moody PRIVATE ${PROJECT_SOURCE_DIR}/include)

foreach(language python typescript)
  troupe_script_test(deploy_doc_${language} SCRIPT deploy_doc.py ${CMAKE_BINARY_DIR} ${language})
endforeach()
troupe_test_options(deploy_doc_python deploy_doc_typescript GROUP deploys)
