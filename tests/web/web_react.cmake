troupe_web_test(test_web_react react.mjs DEPENDS troupe-node typescript)
troupe_web_test(test_web_react_project react_project.mjs DEPENDS troupe-node troupe_cli troupe_world typescript TIMEOUT 900)
troupe_test_options(test_web_react_project GROUP deploys)
