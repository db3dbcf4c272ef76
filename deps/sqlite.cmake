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

if(choice STREQUAL "debian")
  execute_process(COMMAND ${CMAKE_SOURCE_DIR}/ci/sources --where OUTPUT_VARIABLE folder RESULT_VARIABLE missing)
  if(missing)
    execute_process(COMMAND ${CMAKE_COMMAND} -E env --unset=LOCKSTEP_SQLITE ${CMAKE_SOURCE_DIR}/ci/sources
                    RESULT_VARIABLE failed)
    if(failed)
      message(FATAL_ERROR "The source of SQLite could not be fetched (see above). Install SQLite ${oldest_sqlite} or "
                          "later, or pass -DLOCKSTEP_SQLITE=FOLDER, where FOLDER holds sqlite3.c and sqlite3.h.")
    endif()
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
endif()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
             ${CMAKE_SOURCE_DIR}/ci/sources ${folder}/sqlite3.c deps/shim_internal.c deps/shim_programs.c)
file(STRINGS ${folder}/sqlite3.h sqlite_version REGEX "^#define SQLITE_VERSION ")
string(REGEX MATCH "[0-9][0-9.]+" sqlite_version "${sqlite_version}")
if(NOT sqlite_version VERSION_GREATER_EQUAL oldest_sqlite)
  message(FATAL_ERROR "${folder} has SQLite ${sqlite_version}, and Lockstep needs ${oldest_sqlite} or later.")
endif()
message(STATUS "SQLite: using the source in ${folder} (${sqlite_version})")
set(LOCKSTEP_SQLITE_FOLDER ${folder} CACHE INTERNAL "")
set(package local)
if(EXISTS ${folder}/debian_version)
  file(STRINGS ${folder}/debian_version package)
endif()

set(options
  LOCKSTEP_SQLITE_PACKAGE="${package}"

  # What SQL can use: all that rqlite and earlier releases offer.
  SQLITE_ENABLE_FTS3
  SQLITE_ENABLE_FTS3_PARENTHESIS
  SQLITE_ENABLE_FTS4
  SQLITE_ENABLE_FTS5
  SQLITE_ENABLE_RTREE
  SQLITE_ENABLE_GEOPOLY
  SQLITE_ENABLE_MATH_FUNCTIONS
  SQLITE_ENABLE_DBSTAT_VTAB
  SQLITE_ENABLE_STMTVTAB
  SQLITE_SOUNDEX
  SQLITE_DQS=3
  # Release 0.1.0 had 3,100 places on the parser's stack, and a stored schema may need them.
  SQLITE_MAX_PARSER_DEPTH=3200
  # What the node can use, now or soon. Backups read pages through sqlite_dbpage.
  SQLITE_ENABLE_DBPAGE_VTAB
  SQLITE_ENABLE_SESSION
  SQLITE_ENABLE_PREUPDATE_HOOK
  SQLITE_ENABLE_COLUMN_METADATA

  # SQLite 3.46 would otherwise convert numbers with long double, which differs between processors.
  LONGDOUBLE_TYPE=double
  # Nothing that a statement does is spread over threads.
  SQLITE_MAX_WORKER_THREADS=0

  # A connection belongs to one thread at a time, so it needs no mutex.
  SQLITE_THREADSAFE=2
  # sql/limits/memory.h counts memory.
  SQLITE_DEFAULT_MEMSTATUS=0
  SQLITE_OMIT_SHARED_CACHE
  SQLITE_OMIT_DEPRECATED
  # Files are read through the VFS, which verifies checksums; never mapped.
  SQLITE_MAX_MMAP_SIZE=0
  SQLITE_USE_ALLOCA

  # Found by SQLite's own configure elsewhere; true of every Linux.
  _GNU_SOURCE
  HAVE_FDATASYNC=1
  HAVE_USLEEP=1
  HAVE_GMTIME_R=1
  HAVE_LOCALTIME_R=1
  HAVE_ISNAN=1
  HAVE_STRCHRNUL=1)
# UPDATE and DELETE with LIMIT need a parser that was generated for them. The amalgamation of sqlite.org has none.
file(STRINGS ${folder}/sqlite3.c has_limit_parser REGEX "^#define SQLITE_UDL_CAPABLE_PARSER" LIMIT_COUNT 1)
if(has_limit_parser)
  list(APPEND options SQLITE_ENABLE_UPDATE_DELETE_LIMIT)
else()
  message(WARNING "${folder}/sqlite3.c was generated without SQLITE_ENABLE_UPDATE_DELETE_LIMIT, so UPDATE and DELETE "
                  "will not accept ORDER BY or LIMIT.")
endif()

# A later SQLite may rename what the shim uses. This check finds that early, and says what the user can do.
file(SHA256 ${folder}/sqlite3.c source_hash)
file(SHA256 ${CMAKE_SOURCE_DIR}/deps/shim_internal.c shim_hash)
file(SHA256 ${CMAKE_SOURCE_DIR}/deps/shim_programs.c programs_hash)
string(APPEND shim_hash ${programs_hash})
if(LOCKSTEP_SQLITE_DEFENCES AND NOT LOCKSTEP_SHIM_COMPILES STREQUAL "${source_hash}${shim_hash}")
  list(TRANSFORM options PREPEND -D OUTPUT_VARIABLE definitions)
  execute_process(COMMAND ${CMAKE_C_COMPILER} -fsyntax-only -Werror=implicit-function-declaration -Werror=int-conversion
                          -Werror=incompatible-pointer-types ${definitions} -isystem ${folder}
                          ${CMAKE_SOURCE_DIR}/deps/shim_internal.c
                  RESULT_VARIABLE failed ERROR_FILE ${CMAKE_BINARY_DIR}/deps/shim_check.log)
  if(failed)
    message(FATAL_ERROR "deps/shim_internal.c, which holds defences against hostile SQL, does not compile with SQLite "
                        "${sqlite_version} (see ${CMAKE_BINARY_DIR}/deps/shim_check.log). Pass the source that was "
                        "kept with a release as -DLOCKSTEP_SQLITE=sqlite-source-VERSION.tar.xz. If all clients are "
                        "trusted, you can build without these defences with -DLOCKSTEP_SQLITE_DEFENCES=OFF. Both can "
                        "also be set as environment variables of ci/build and ci/package.")
  endif()
  set(LOCKSTEP_SHIM_COMPILES "${source_hash}${shim_hash}" CACHE INTERNAL "")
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
