# Build step of the pages in the node: FILES (paths), OUT. Each file becomes an array of its bytes, and another
# one of what gzip makes of them. All but index.html are under dashboard/.
set(types .html text/html .js text/javascript .css text/css .svg image/svg+xml)

function(to_array file out)
  file(READ "${file}" hex HEX)
  string(REGEX REPLACE "(................................................)" "\\1\n" hex "${hex}")
  string(REGEX REPLACE "([0-9a-f][0-9a-f])" "0x\\1," hex "${hex}")
  set(${out} "${hex}" PARENT_SCOPE)
endfunction()

set(arrays "")
set(rows "")
set(number 0)
foreach(file IN LISTS FILES)
  cmake_path(GET file FILENAME name)
  cmake_path(GET file EXTENSION LAST_ONLY extension)
  list(FIND types "${extension}" at)
  if(at EQUAL -1)
    message(FATAL_ERROR "${file}: node/dashboard/EmbedAssets.cmake knows no Content-Type for '${extension}'; add it to types")
  endif()
  math(EXPR at "${at} + 1")
  list(GET types ${at} type)
  set(path "dashboard/${name}")
  if(name STREQUAL "index.html")
    set(path "${name}")
  endif()

  # The time is part of gzip's format; a fixed one makes equal builds of equal sources.
  file(ARCHIVE_CREATE OUTPUT "${OUT}.gz" PATHS "${file}" FORMAT raw COMPRESSION GZip COMPRESSION_LEVEL 9
       MTIME "1 Jan 2000 UTC")
  to_array("${file}" plain)
  to_array("${OUT}.gz" gzip)
  file(REMOVE "${OUT}.gz")
  file(SHA256 "${file}" hash)
  string(SUBSTRING "${hash}" 0 16 hash)
  string(APPEND arrays "static const uint8_t plain_${number}[] = {\n${plain}};\n"
                       "static const uint8_t gzip_${number}[] = {\n${gzip}};\n")
  string(APPEND rows "    {\"${path}\", \"${type}; charset=utf-8\", \"\\\"${hash}\\\"\",\n"
                     "     {plain_${number}, sizeof plain_${number}}, {gzip_${number}, sizeof gzip_${number}}},\n")
  math(EXPR number "${number} + 1")
endforeach()
file(WRITE "${OUT}" "/* Generated from node/dashboard/dist. */
#include \"node/dashboard/assets_table.h\"

${arrays}
const struct web_asset web_assets[] = {
${rows}    {0},
};
")
