# What `troupe new-kind` writes: the files of this folder, with the new name in place of "sample"
# (also as Sample and SAMPLE), and without the ending .in. The kind is built here too, so that the
# compiler and the lint see it; tests/integration/workers/new_kind.py does what its README says.
add_library(sample_kind OBJECT sample.c)
target_include_directories(sample_kind PUBLIC ${CMAKE_SOURCE_DIR}/include)
target_link_libraries(sample_kind PUBLIC PkgConfig::PROTOBUF_C)
troupe_protobuf(sample_kind sample.proto)
