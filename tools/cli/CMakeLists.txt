file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
troupe_library(troupe_cli_parts
  SOURCES ${sources}
  PUBLIC troupe_os troupe_client troupe_tls troupe_acl troupe_jwt troupe_proto PkgConfig::JANSSON Threads::Threads)
troupe_define_version(admin/report.c cluster/view.c main.c)

# Files of a folder that the command has compiled in, as the list `name` of embedded.h.
function(embed name folder)
  set(out ${CMAKE_CURRENT_BINARY_DIR}/common/${name}.c)
  set(folder ${CMAKE_SOURCE_DIR}/${folder})
  list(TRANSFORM ARGN PREPEND ${folder}/)
  add_custom_command(OUTPUT ${out}
    COMMAND ${CMAKE_COMMAND} -DNAME=${name} -DOUT=${out} -DFOLDER=${folder} "-DFILES=${ARGN}" -P ${CMAKE_CURRENT_SOURCE_DIR}/Embed.cmake
    DEPENDS ${ARGN} Embed.cmake VERBATIM)
  target_sources(troupe_cli_parts PRIVATE ${out})
endfunction()
embed(embedded_kind apps/new-kind .gitignore CMakeLists.txt.in README.md.in sample.c sample.proto test_sample.c)
embed(embedded_python apps/new-kind/python .gitignore README.md.in app.py test_app.py)
embed(embedded_typescript apps/new-kind/typescript .gitignore README.md.in app.test.ts app.ts package.json.in
  page/index.html page/page.ts tsconfig.json.in)
embed(embedded_react apps/new-kind/react .gitignore README.md.in app.test.ts app.ts dev.js index.html
  package.json.in src/App.tsx src/Board.tsx src/Login.tsx src/main.tsx src/session.ts src/style.css tsconfig.json.in
  vite.config.ts)
embed(embedded_deploy deploy/project Dockerfile.in compose.yaml.in dockerignore.in service.in values.yaml.in)
file(GLOB_RECURSE chart CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}/deploy/helm/troupe ${CMAKE_SOURCE_DIR}/deploy/helm/troupe/*)
embed(embedded_chart deploy/helm/troupe ${chart})
embed(embedded_messages docs/reference log-messages.md)
embed(embedded_metrics docs/reference metrics.md)

add_executable(troupe_cli main.c)
target_link_libraries(troupe_cli PRIVATE troupe_os troupe_revision troupe_cli_parts)
set_target_properties(troupe_cli PROPERTIES OUTPUT_NAME troupe)
install(TARGETS troupe_cli RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT runtime)
