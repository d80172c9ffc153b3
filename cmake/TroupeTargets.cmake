# troupe_library(name SOURCES ... PUBLIC libs... PRIVATE libs...): one static library of one folder.
# Its own folder's parent tree root and include/ are the include paths, so that an include names the
# folder it crosses into: #include "storage/store.h".
function(troupe_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;PUBLIC;PRIVATE" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/include)
  target_link_libraries(${name} PUBLIC ${ARG_PUBLIC} PRIVATE ${ARG_PRIVATE})
endfunction()

# troupe_protobuf(target file.proto...): adds the code that protoc-c generates to the target. Generated
# headers are found as "name.pb-c.h"; the generated code is exempt from our warnings.
function(troupe_protobuf target)
  set(dir ${CMAKE_CURRENT_BINARY_DIR}/gen)
  file(MAKE_DIRECTORY ${dir})
  foreach(proto ${ARGN})
    get_filename_component(stem ${proto} NAME_WE)
    add_custom_command(OUTPUT ${dir}/${stem}.pb-c.c ${dir}/${stem}.pb-c.h
      COMMAND ${PROTOC_C} --c_out=${dir} -I${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${proto}
      DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${proto} DEPENDS_EXPLICIT_ONLY VERBATIM)
    set_source_files_properties(${dir}/${stem}.pb-c.c PROPERTIES COMPILE_OPTIONS "-w")
    target_sources(${target} PRIVATE ${dir}/${stem}.pb-c.c ${dir}/${stem}.pb-c.h)
  endforeach()
  target_include_directories(${target} SYSTEM PUBLIC ${dir})
  # The generated *__INIT macros cast const away, and clang blames the file that uses one.
  target_compile_options(${target} PUBLIC $<$<C_COMPILER_ID:Clang>:-Wno-cast-qual>)
endfunction()

# troupe_plugin(name PROTO file.proto... SOURCES ...): kinds as the plug-in lib/name.so; as the objects
# name_kind for tests that bring a node of their own; and name_messages, for tests that only call them.
function(troupe_plugin name)
  cmake_parse_arguments(ARG "" "" "PROTO;SOURCES" ${ARGN})
  add_library(${name}_messages STATIC)
  target_link_libraries(${name}_messages PUBLIC PkgConfig::PROTOBUF_C)
  troupe_protobuf(${name}_messages ${ARG_PROTO})
  add_library(${name}_kind OBJECT ${ARG_SOURCES})
  target_include_directories(${name}_kind PUBLIC ${CMAKE_SOURCE_DIR}/include)
  target_link_libraries(${name}_kind PUBLIC ${name}_messages)
  add_library(${name} MODULE)
  target_link_libraries(${name} PRIVATE ${name}_kind)
  set_target_properties(${name} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
  install(TARGETS ${name} LIBRARY DESTINATION lib/troupe COMPONENT runtime) # where a node looks for it
endfunction()

# troupe_define_version(sources...): defines TROUPE_VERSION for these sources, so that a new version recompiles no others.
function(troupe_define_version)
  set_property(SOURCE ${ARGN} APPEND PROPERTY COMPILE_DEFINITIONS TROUPE_VERSION="${TROUPE_VERSION}")
endfunction()
