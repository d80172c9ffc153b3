# troupe_embed_migrations(target store): compiles the SQL of a store into the target (storage/migration.h):
#     const struct store_migration store_<store>_migrations[];  storage/migrations/<store>/0001_name.sql, … without a gap
#     const size_t store_<store>_migrations_n;
#     const char store_<store>_schema[];                        storage/schema/<store>/schema.sql
#     const char store_<store>_functions[];                     storage/schema/<store>/functions*.sql, joined
# Adding a file re-runs CMake, changing one rebuilds the table.
function(troupe_embed_migrations target store)
  set(schema ${CMAKE_SOURCE_DIR}/storage/schema/${store}/schema.sql)
  file(GLOB steps CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/storage/migrations/${store}/*.sql)
  file(GLOB functions CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/storage/schema/${store}/functions*.sql)
  set(out ${CMAKE_CURRENT_BINARY_DIR}/store_${store}_migrations.c)
  add_custom_command(OUTPUT ${out}
    COMMAND ${CMAKE_COMMAND} -DPREFIX=store_${store} -DOUT=${out} "-DSTEPS=${steps}" -DSCHEMA=${schema}
            "-DFUNCTIONS=${functions}" -P ${CMAKE_SOURCE_DIR}/cmake/EmbedMigrations.cmake
    DEPENDS ${steps} ${schema} ${functions} ${CMAKE_SOURCE_DIR}/cmake/EmbedMigrations.cmake VERBATIM)
  target_sources(${target} PRIVATE ${out})
endfunction()
