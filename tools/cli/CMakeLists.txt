troupe_library(troupe_cli_parts
  SOURCES acl.c acl_file.c call.c cert.c check.c cluster_layout.c copies_layout.c compare.c connect.c dev.c dev_files.c dev_log.c dev_node.c dev_python.c dev_run.c dev_typescript.c drain.c duration.c evict.c forget.c get.c judge.c kinds.c streams.c line_reader.c load.c load_line.c load_report.c
    map.c members.c members_layout.c methods.c nagios.c near.c new_kind.c options.c output.c plans.c plans_layout.c progress.c publish.c quarantine.c quarantine_layout.c reload.c ring.c ring_layout.c settings.c share.c status.c status_layout.c fresh.c inventory.c list.c purge.c catalogue.c explain.c
    csv.c csv_field.c csv_header.c csv_number.c csv_sheet.c csv_time.c csv_value.c
    import.c import_errors.c import_input.c import_line.c import_seen.c import_shape.c load_run.c
    export_all.c export_lines.c import_folder.c manifest.c private_file.c purge_record.c
    log_level.c question.c report.c report_layout.c report_scrub.c
    survey.c table.c terminal.c token.c token_check.c token_keys.c token_sign.c top.c topic_lines.c topics.c transfers.c transfers_layout.c types.c typescript.c typescript_value.c view.c watch.c watch_topics.c why.c why_layout.c
  PUBLIC troupe_os troupe_client troupe_tls troupe_acl troupe_jwt troupe_proto PkgConfig::JANSSON Threads::Threads)
target_compile_definitions(troupe_cli_parts PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")

# Files of a folder that the command has compiled in, as the list `name` of embedded.h.
function(embed name folder)
  set(out ${CMAKE_CURRENT_BINARY_DIR}/${name}.c)
  set(folder ${CMAKE_SOURCE_DIR}/${folder})
  list(TRANSFORM ARGN PREPEND ${folder}/)
  add_custom_command(OUTPUT ${out}
    COMMAND ${CMAKE_COMMAND} -DNAME=${name} -DOUT=${out} -DFOLDER=${folder} "-DFILES=${ARGN}" -P ${CMAKE_CURRENT_SOURCE_DIR}/Embed.cmake
    DEPENDS ${ARGN} Embed.cmake VERBATIM)
  target_sources(troupe_cli_parts PRIVATE ${out})
endfunction()
embed(embedded_kind apps/new-kind .gitignore CMakeLists.txt.in README.md.in sample.c sample.proto test_sample.c)
embed(embedded_python apps/new-kind/python .gitignore README.md.in app.py test_app.py)
embed(embedded_typescript apps/new-kind/typescript .gitignore .npmrc README.md.in app.test.ts app.ts package.json.in
  page/index.html page/page.ts tsconfig.json.in)
embed(embedded_messages docs messages.md)

add_executable(troupe_cli main.c)
target_link_libraries(troupe_cli PRIVATE troupe_os troupe_revision troupe_cli_parts)
target_compile_definitions(troupe_cli PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
set_target_properties(troupe_cli PROPERTIES OUTPUT_NAME troupe)
install(TARGETS troupe_cli RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT runtime)
