# The library lockstep_sqlite3: an unmodified SQLite, and the shim of include/sqlite3_shim.h.
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/deps)
set(default auto)
if(LOCKSTEP_STATIC OR LOCKSTEP_TESTS OR LOCKSTEP_SANITIZE)
  set(default debian)
endif()
# As with CC, the environment gives the defaults of a new build folder.
if(NOT "$ENV{LOCKSTEP_SQLITE}" STREQUAL "")
  set(default "$ENV{LOCKSTEP_SQLITE}")
endif()
set(LOCKSTEP_SQLITE ${default} CACHE STRING "system (the installed library), debian (the source that ci/sources \
fetches), auto (system if it is suitable, otherwise debian), or a folder or an archive with sqlite3.c and sqlite3.h")
set(default ON)
if(NOT "$ENV{LOCKSTEP_SQLITE_DEFENCES}" STREQUAL "")
  set(default "$ENV{LOCKSTEP_SQLITE_DEFENCES}")
endif()
option(LOCKSTEP_SQLITE_DEFENCES "Use the internals of a compiled-in SQLite to bound hostile SQL" ${default})
option(LOCKSTEP_SQLITE_FALLBACK "Use Debian 13's source if LOCKSTEP_SQLITE=debian gives none that works" OFF)
# ci/build repeats this warning about an untested source or the fallback.
set(LOCKSTEP_SQLITE_NOTICE "" CACHE INTERNAL "")
# ci/package keeps the source in this folder with the release. It is empty for the installed library.
set(LOCKSTEP_SQLITE_FOLDER "" CACHE INTERNAL "")
set(oldest_sqlite 3.46.1)

# Sets `problem` to the reason why the installed library cannot be used, or to nothing.
function(lockstep_check_system_sqlite)
  set(problem "")
  if(NOT SQLite3_FOUND)
    set(problem "no SQLite library is installed (Debian package libsqlite3-dev)")
  elseif(SQLite3_VERSION VERSION_LESS oldest_sqlite)
    set(problem "the installed SQLite is ${SQLite3_VERSION}, and Lockstep needs ${oldest_sqlite} or later")
  elseif(CMAKE_CROSSCOMPILING AND NOT CMAKE_CROSSCOMPILING_EMULATOR)
    set(problem "the options of ${SQLite3_LIBRARIES} cannot be checked without CMAKE_CROSSCOMPILING_EMULATOR")
  else()
    try_run(exit_code compiled SOURCES ${CMAKE_SOURCE_DIR}/deps/check_system.c NO_CACHE
            LINK_LIBRARIES SQLite::SQLite3 RUN_OUTPUT_VARIABLE lacking)
    if(NOT compiled OR NOT exit_code EQUAL 0)
      set(problem "a test program could not be built and run with ${SQLite3_LIBRARIES}")
    elseif(lacking)
      set(problem "${SQLite3_LIBRARIES} was built without${lacking}")
    endif()
  endif()
  set(problem "${problem}" PARENT_SCOPE)
endfunction()

# Unpacks an archive into the build folder, once for each content, and sets `folder` to the place of its sqlite3.c.
function(lockstep_unpack_sqlite archive)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${archive})
  file(SHA256 ${archive} hash)
  string(SUBSTRING ${hash} 0 16 hash)
  set(unpacked ${CMAKE_BINARY_DIR}/deps/sqlite-${hash})
  if(NOT EXISTS ${unpacked})
    file(REMOVE_RECURSE ${unpacked}.part)
    file(MAKE_DIRECTORY ${unpacked}.part)
    execute_process(COMMAND ${CMAKE_COMMAND} -E tar xf ${archive} --touch WORKING_DIRECTORY ${unpacked}.part
                    RESULT_VARIABLE failed ERROR_VARIABLE errors)
    # The exit code is 0 for a truncated archive.
    if(failed OR errors MATCHES "error")
      message(FATAL_ERROR "LOCKSTEP_SQLITE is the file ${archive}, which could not be unpacked. Give an archive such as "
                          "sqlite-source-VERSION.tar.xz, or a folder with sqlite3.c and sqlite3.h.\n${errors}")
    endif()
    file(RENAME ${unpacked}.part ${unpacked})
  endif()
  file(GLOB source ${unpacked}/sqlite3.c ${unpacked}/*/sqlite3.c)
  list(LENGTH source count)
  if(NOT count EQUAL 1)
    message(FATAL_ERROR "LOCKSTEP_SQLITE is the archive ${archive}, which does not hold exactly one sqlite3.c. Give the "
                        "sqlite-source-VERSION.tar.xz of a release.")
  endif()
  cmake_path(GET source PARENT_PATH folder)
  set(folder ${folder} PARENT_SCOPE)
endfunction()

set(choice ${LOCKSTEP_SQLITE})
if(choice MATCHES "^(auto|system)$")
  find_package(SQLite3 QUIET)
  lockstep_check_system_sqlite()
  if(NOT problem)
    set(choice system)
  elseif(choice STREQUAL "system")
    message(FATAL_ERROR "LOCKSTEP_SQLITE is system, but ${problem}. Use -DLOCKSTEP_SQLITE=debian.")
  else()
    message(STATUS "SQLite: compiling it from source, because ${problem}")
    set(choice debian)
  endif()
endif()

if(choice STREQUAL "system")
  message(STATUS "SQLite: using ${SQLite3_LIBRARIES} (${SQLite3_VERSION}). For all defences against hostile SQL, "
                 "compile it in with -DLOCKSTEP_SQLITE=debian")
  set(sqlite_version ${SQLite3_VERSION})
  add_library(lockstep_sqlite3 STATIC deps/shim_public.c)
  target_link_libraries(lockstep_sqlite3 PUBLIC SQLite::SQLite3)
  target_include_directories(lockstep_sqlite3 SYSTEM INTERFACE ${CMAKE_SOURCE_DIR}/deps/include)
  target_compile_definitions(lockstep_sqlite3 PRIVATE LOCKSTEP_SQLITE_PACKAGE="system")
  return()
endif()

include(${CMAKE_CURRENT_LIST_DIR}/sqlite_options.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/sqlite_check.cmake)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ci/sources)

# Sets `folder` to the cached source for a Debian suite, which it fetches if necessary, and checks that source.
macro(lockstep_use_debian_sqlite suite)
  execute_process(COMMAND ${CMAKE_SOURCE_DIR}/ci/sources --suite ${suite} --where OUTPUT_VARIABLE folder
                  RESULT_VARIABLE missing)
  if(missing)
    execute_process(COMMAND ${CMAKE_SOURCE_DIR}/ci/sources --suite ${suite} RESULT_VARIABLE missing)
  endif()
  if(missing)
    set(problem "The source of SQLite for Debian ${suite} could not be fetched (see above).")
  else()
    lockstep_check_sqlite_source(${folder})
  endif()
endmacro()

set(notice "")
set(remarks "")
if(choice STREQUAL "debian")
  lockstep_use_debian_sqlite(testing)
  if(problem AND LOCKSTEP_SQLITE_FALLBACK)
    set(notice "${problem} ")
    lockstep_use_debian_sqlite(trixie)
    list(APPEND remarks fallback)
  endif()
else()
  cmake_path(ABSOLUTE_PATH LOCKSTEP_SQLITE BASE_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE folder)
  if(EXISTS ${folder} AND NOT IS_DIRECTORY ${folder})
    lockstep_unpack_sqlite(${folder})
  endif()
  if(NOT EXISTS ${folder}/sqlite3.c OR NOT EXISTS ${folder}/sqlite3.h)
    message(FATAL_ERROR "LOCKSTEP_SQLITE must be auto, debian, system, or a folder or an archive with sqlite3.c and "
                        "sqlite3.h. It is ${LOCKSTEP_SQLITE}.")
  endif()
  lockstep_check_sqlite_source(${folder})
endif()
if(problem)
  message(FATAL_ERROR "${notice}${problem} Choose another source:\n"
          " - `ci/sources --tested` fetches a tested one for LOCKSTEP_SQLITE=debian, if it can still be downloaded.\n"
          " - LOCKSTEP_SQLITE=sqlite-source-VERSION.tar.xz uses the one that ci/package kept with a release.\n"
          " - `ci/sources --suite trixie` fetches Debian 13's, which lacks some features, for LOCKSTEP_SQLITE=FOLDER.\n"
          "If all clients are trusted, LOCKSTEP_SQLITE_DEFENCES=OFF builds without the shim's defences against hostile "
          "SQL. Pass these settings to CMake with -D, to ci/build and ci/package as environment variables, or to "
          "`docker build` with --build-arg. See \"Choose a SQLite\" in docs/operations/install.md.")
endif()

if(remarks)
  string(APPEND notice "This build falls back to Debian 13's SQLite ${sqlite_version}. With it, change data capture works "
                "only with row_ids_only, Django and GORM rebuild a table for more kinds of migration, and newer SQL "
                "such as unistr(), if() and ALTER COLUMN is missing. To leave the fallback, run `ci/sources --tested`. ")
endif()
if(NOT is_tested)
  list(APPEND remarks untested)
  string(APPEND notice "SQLite ${sqlite_version} from ${folder} is untested: deps/sqlite_sources.txt does not list it. ")
  if(LOCKSTEP_SQLITE_DEFENCES)
    string(APPEND notice "The build uses it because the test of the shim passes. ")
  endif()
  string(APPEND notice "Run `ci/test --full` before you rely on this build.")
endif()
string(STRIP "${notice}" notice)
if(notice)
  message(WARNING "${notice}")
endif()
message(STATUS "SQLite: using the source in ${folder} (${sqlite_version})")
set(LOCKSTEP_SQLITE_FOLDER ${folder} CACHE INTERNAL "")
set(LOCKSTEP_SQLITE_NOTICE "${notice}" CACHE INTERNAL "")

# `lockstepd -version` and /status report this, for example "3.54.1-1 (untested)". ci/images reads it.
set(package local)
if(EXISTS ${folder}/debian_version)
  file(STRINGS ${folder}/debian_version package)
endif()
foreach(remark ${remarks})
  string(APPEND package " (${remark})")
endforeach()
lockstep_sqlite_options(${folder})
list(PREPEND options LOCKSTEP_SQLITE_PACKAGE="${package}")
if(NOT SQLITE_ENABLE_UPDATE_DELETE_LIMIT IN_LIST options)
  message(WARNING "${folder}/sqlite3.c was generated without SQLITE_ENABLE_UPDATE_DELETE_LIMIT, so UPDATE and DELETE "
                  "will not accept ORDER BY or LIMIT.")
endif()

if(LOCKSTEP_SQLITE_DEFENCES)
  add_library(lockstep_sqlite3 STATIC deps/shim_internal.c)
else()
  message(STATUS "SQLite: using only its public API, with fewer defences against hostile SQL "
                 "(LOCKSTEP_SQLITE_DEFENCES is off)")
  add_library(lockstep_sqlite3 STATIC ${folder}/sqlite3.c deps/shim_public.c)
endif()
target_include_directories(lockstep_sqlite3 SYSTEM PUBLIC ${folder} INTERFACE ${CMAKE_SOURCE_DIR}/deps/include)
# Without contraction, a product and a sum are rounded alike on every processor.
target_compile_options(lockstep_sqlite3 PRIVATE -w -fno-strict-aliasing -ffp-contract=off)
target_compile_definitions(lockstep_sqlite3 PRIVATE ${options})
target_link_libraries(lockstep_sqlite3 PRIVATE m ${CMAKE_DL_LIBS})
