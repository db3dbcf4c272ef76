# Writes the version and the commit into a C++ file. The file is left untouched if neither has changed.
#   cmake -DSOURCE=DIRECTORY -DVERSION=TEXT -DOUTPUT=FILE -P write_version.cmake

# `git archive` replaces this placeholder with the commit (see .gitattributes).
set(COMMIT "$Format:%h$")
if(NOT COMMIT MATCHES "^[0-9a-f]+$")
  # --git-dir keeps Git from reporting the commit of some other repository that contains this tree.
  execute_process(COMMAND git --git-dir=${SOURCE}/.git rev-parse --short HEAD OUTPUT_VARIABLE COMMIT
                  OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
if(NOT COMMIT MATCHES "^[0-9a-f]+$")
  # A container build copies the tree without .git, and passes the commit in the environment.
  set(COMMIT "$ENV{LOCKSTEP_COMMIT}")
endif()
if(NOT COMMIT MATCHES "^[0-9a-f]+$")
  set(COMMIT unknown)
endif()
configure_file(${SOURCE}/src/base/version/version_values.cc.in ${OUTPUT} @ONLY)
