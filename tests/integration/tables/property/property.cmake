foreach(store postgres sqlite)
  troupe_script_test(map_property_${store} SCRIPT map_property.py ${CMAKE_BINARY_DIR} ${store} 0 2)
  troupe_script_test(map_property_soak_${store} TIMEOUT 1800 SCRIPT map_property.py ${CMAKE_BINARY_DIR} ${store} 2 22)
  troupe_script_test(map_property_sweep_${store} TIMEOUT 900 SCRIPT map_property.py ${CMAKE_BINARY_DIR} ${store} 0 3 sweep)
endforeach()
troupe_test_options(map_property_soak_postgres map_property_sweep_postgres map_property_soak_sqlite
  map_property_sweep_sqlite GROUP soak)
