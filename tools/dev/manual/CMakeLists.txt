# The man pages, and what shells complete: made by the programs that they are about.
set(manual_dir ${CMAKE_BINARY_DIR}/manual)
set(pages troupe.1 troupe-map.1 troupe-sim.1 troupe-chaos.1 node.conf.5 troupe-node.8)
set(completions troupe.bash troupe-node.bash _troupe _troupe-node troupe.fish troupe-node.fish)
list(TRANSFORM pages PREPEND ${manual_dir}/ OUTPUT_VARIABLE manual_files)
foreach(file IN LISTS completions)
  list(APPEND manual_files ${manual_dir}/${file})
endforeach()
add_custom_command(OUTPUT ${manual_files}
  COMMAND ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1 ${TROUPE_PYTHON3}
          ${CMAKE_CURRENT_SOURCE_DIR}/make $<TARGET_FILE_DIR:troupe_cli> ${TROUPE_VERSION} ${manual_dir}
  DEPENDS troupe_cli troupe-map troupe-node troupe-sim make helptext.py roff.py shells.py ${CMAKE_SOURCE_DIR}/tools/chaos/__main__.py VERBATIM)
add_custom_target(manual ALL DEPENDS ${manual_files})

foreach(page IN LISTS pages)
  string(REGEX MATCH ".$" section ${page})
  set(component runtime)
  if(page MATCHES "^troupe-(sim|chaos).1$") # as the program
    set(component dev)
  endif()
  install(FILES ${manual_dir}/${page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section} COMPONENT ${component})
endforeach()

# Where each shell looks. zsh has another place for what Debian's packages bring.
set(zsh_dir ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
if(CMAKE_INSTALL_PREFIX STREQUAL /usr)
  set(zsh_dir ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)
endif()
foreach(program troupe troupe-node)
  install(FILES ${manual_dir}/${program}.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
    RENAME ${program} COMPONENT runtime)
  install(FILES ${manual_dir}/_${program} DESTINATION ${zsh_dir} COMPONENT runtime)
  install(FILES ${manual_dir}/${program}.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d COMPONENT runtime)
endforeach()
