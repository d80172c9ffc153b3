# The suite that every store passes; each store's test links it and brings a fixture.
file(GLOB store_contract_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/*.c)
troupe_fixture(store_contract SOURCES ${store_contract_sources} LIBS troupe_storage PkgConfig::PQ PkgConfig::UV)
