# What others need to build against an installed Troupe: headers, the CMake package Troupe, files for
# pkg-config, examples, docs. All of it finds the rest from where it lies itself, so an installed tree
# can be moved. docs/install.md tells what is in which component.
include(CMakePackageConfigHelpers)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/Troupe)

set(TROUPE_INCLUDE_DIR ${CMAKE_INSTALL_INCLUDEDIR})
configure_package_config_file(TroupeConfig.cmake.in ${CMAKE_CURRENT_BINARY_DIR}/TroupeConfig.cmake
  INSTALL_DESTINATION ${package_dir} PATH_VARS TROUPE_INCLUDE_DIR)
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/TroupeConfigVersion.cmake
  COMPATIBILITY AnyNewerVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/TroupeConfig.cmake TroupeAddKind.cmake
  ${CMAKE_CURRENT_BINARY_DIR}/TroupeConfigVersion.cmake
  DESTINATION ${package_dir} COMPONENT dev)
install(EXPORT Troupe NAMESPACE Troupe:: FILE TroupeTargets.cmake DESTINATION ${package_dir} COMPONENT dev)

# The same for who has the bin folder of this build on the PATH, and has installed nothing.
set(built_dir ${CMAKE_BINARY_DIR}/lib/cmake/Troupe)
set(TROUPE_INCLUDE_DIR ${CMAKE_SOURCE_DIR}/include)
configure_package_config_file(TroupeConfig.cmake.in ${built_dir}/TroupeConfig.cmake
  INSTALL_PREFIX ${CMAKE_BINARY_DIR} INSTALL_DESTINATION ${built_dir} PATH_VARS TROUPE_INCLUDE_DIR)
configure_file(${CMAKE_CURRENT_BINARY_DIR}/TroupeConfigVersion.cmake ${built_dir} COPYONLY)
configure_file(TroupeAddKind.cmake ${built_dir} COPYONLY)
export(EXPORT Troupe NAMESPACE Troupe:: FILE ${built_dir}/TroupeTargets.cmake)

file(RELATIVE_PATH TROUPE_PC_TO_PREFIX ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
foreach(name troupe troupe-kind troupe-test)
  configure_file(${name}.pc.in ${CMAKE_CURRENT_BINARY_DIR}/${name}.pc @ONLY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${name}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig
    COMPONENT dev)
endforeach()

install(DIRECTORY ${CMAKE_SOURCE_DIR}/include/troupe DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT dev
  FILES_MATCHING PATTERN *.h)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/docs/ DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT dev)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/apps/examples DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe COMPONENT dev
  PATTERN CMakeLists.txt EXCLUDE PATTERN mistake EXCLUDE PATTERN shop EXCLUDE)
install(FILES examples.cmake DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe/examples RENAME CMakeLists.txt
  COMPONENT dev)
install(TARGETS troupe-sim RUNTIME COMPONENT dev)

# All that is installed, and no tests.
add_custom_target(product)
add_dependencies(product manual troupe-node troupe-map troupe_cli troupe_shared troupe_test_kit troupe-sim troupe_world troupe-chaos
  gigbook unique counter limiter chat saga checkout tables typescript)
