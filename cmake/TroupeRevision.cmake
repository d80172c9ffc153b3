# Writes a C file that says of which revision the sources are. Run with each build, as a script:
#
#   cmake -DSOURCE=DIR -DOUT=FILE [-DREVISION=TEXT] -P TroupeRevision.cmake
#
# The file is touched only when it says something else, so that a new commit compiles this one file and
# links the two programs. In a checkout git tells the revision, with a + if files have been changed since;
# in an archive that git has made, cmake/revision.txt has it. Whoever builds from neither may write it
# there, or give -DTROUPE_REVISION=TEXT to cmake. Otherwise it is unknown, "".
if(REVISION STREQUAL "")
  file(STRINGS ${SOURCE}/cmake/revision.txt REVISION LIMIT_COUNT 1)
  if(REVISION MATCHES "Format") # not filled in
    set(REVISION "")
  endif()
endif()
if(REVISION STREQUAL "" AND EXISTS ${SOURCE}/.git)
  execute_process(COMMAND git -C ${SOURCE} describe --always --exclude=* --abbrev=9 --dirty=+
    OUTPUT_VARIABLE REVISION OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET RESULT_VARIABLE failed)
  if(failed)
    set(REVISION "")
  endif()
endif()
string(REGEX REPLACE "[^0-9A-Za-z.+_-]" "" REVISION "${REVISION}")
string(SUBSTRING "${REVISION}" 0 20 REVISION)
file(CONFIGURE OUTPUT ${OUT} @ONLY CONTENT [[/* Made by cmake/TroupeRevision.cmake. */
#include "common/os/revision.h"

const char revision[] = "@REVISION@";
]])
