# The application apps/market: its kinds in a World, its pages under `npm run dev`, and the scenario under faults.
set(run ${CMAKE_SOURCE_DIR}/tests/web/run)
troupe_add_test(NAME market_kinds COMMAND ${run} ../market/kinds.mjs)
troupe_add_test(NAME market_pages COMMAND ${run} ../market/pages.mjs)
troupe_add_test(NAME market_debugging COMMAND ${run} ../market/debugging.mjs)
troupe_script_test(market_scenario SCRIPT scenario.py ${CMAKE_BINARY_DIR} TIMEOUT 600)
troupe_script_test(market_scenario_long SCRIPT scenario.py ${CMAKE_BINARY_DIR} --seconds 600 TIMEOUT 1200)
troupe_script_test(market_rush SCRIPT scenario.py ${CMAKE_BINARY_DIR} --script rush.mjs TIMEOUT 900)

set(tests market_debugging market_kinds market_pages market_scenario market_scenario_long market_rush)
set_tests_properties(${tests} PROPERTIES LABELS web SKIP_RETURN_CODE 77
  ENVIRONMENT "TROUPE_BUILD=${CMAKE_BINARY_DIR};TROUPE_PICTURES=${CMAKE_BINARY_DIR}/pictures")
set_tests_properties(market_debugging market_pages PROPERTIES TIMEOUT 900)
troupe_test_options(market_debugging SLOTS 2 COST 500)
troupe_test_options(market_pages market_scenario market_scenario_long market_rush SLOTS BUSY COST 500)
troupe_test_options(market_scenario_long market_rush LOCKS clusters)
troupe_test_options(market_scenario GROUP market)
troupe_test_options(market_pages market_scenario_long market_rush GROUP market LABELS release)
