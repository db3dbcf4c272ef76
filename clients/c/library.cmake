# The target lockstep-library: the libsqlite3.so.0 that `lockstep run` gives to a program. It lies in lib/lockstep beside
# the folder of the programs, both in the build tree and when it is installed, so no other program finds it.
if(NOT LOCKSTEP_SQLITE_FOLDER OR NOT LOCKSTEP_SQLITE_DEFENCES)
  set(notice "SQLite: the library for 'lockstep run' is left out. It needs a source, such as -DLOCKSTEP_SQLITE=debian, \
and LOCKSTEP_SQLITE_DEFENCES")
  message(STATUS "${notice}")
  add_custom_target(lockstep-library COMMAND ${CMAKE_COMMAND} -E echo "${notice}" VERBATIM)
  return()
endif()

# Local files must behave as before, so SQLite has the options of Debian's library, and not those of the server.
set(options
  SQLITE_ENABLE_COLUMN_METADATA SQLITE_ENABLE_DBPAGE_VTAB SQLITE_ENABLE_DBSTAT_VTAB SQLITE_ENABLE_FTS3
  SQLITE_ENABLE_FTS3_PARENTHESIS SQLITE_ENABLE_FTS3_TOKENIZER SQLITE_ENABLE_FTS4 SQLITE_ENABLE_FTS5
  SQLITE_ENABLE_LOAD_EXTENSION SQLITE_ENABLE_MATH_FUNCTIONS SQLITE_ENABLE_PREUPDATE_HOOK SQLITE_ENABLE_RTREE
  SQLITE_ENABLE_SESSION SQLITE_ENABLE_STMTVTAB SQLITE_ENABLE_UNLOCK_NOTIFY SQLITE_LIKE_DOESNT_MATCH_BLOBS
  SQLITE_MAX_DEFAULT_PAGE_SIZE=32768 SQLITE_MAX_SCHEMA_RETRY=25 SQLITE_MAX_VARIABLE_NUMBER=250000
  SQLITE_OMIT_LOOKASIDE SQLITE_SECURE_DELETE SQLITE_SOUNDEX SQLITE_THREADSAFE=1 SQLITE_USE_URI
  _GNU_SOURCE HAVE_FDATASYNC=1 HAVE_USLEEP=1 HAVE_GMTIME_R=1 HAVE_LOCALTIME_R=1 HAVE_ISNAN=1 HAVE_STRCHRNUL=1)
get_target_property(server_options lockstep_sqlite3 COMPILE_DEFINITIONS)
if(SQLITE_ENABLE_UPDATE_DELETE_LIMIT IN_LIST server_options)
  list(APPEND options SQLITE_ENABLE_UPDATE_DELETE_LIMIT)
endif()
add_library(lockstep_library_sqlite OBJECT EXCLUDE_FROM_ALL clients/c/handles.c)
target_compile_definitions(lockstep_library_sqlite PRIVATE ${options})
target_compile_options(lockstep_library_sqlite PRIVATE -w -fno-strict-aliasing -fno-semantic-interposition -fexceptions)
target_include_directories(lockstep_library_sqlite SYSTEM PUBLIC ${LOCKSTEP_SQLITE_FOLDER})

# The client is compiled again, as position-independent code.
set(base_sources base64.cc check.cc duration.cc hash.cc host_port.cc outcome.cc outcome_texts.cc
                 text/json_string.cc text/sql_splitter.cc
    text/sql_tokens.cc utf8.cc)
list(TRANSFORM base_sources PREPEND ${CMAKE_SOURCE_DIR}/src/base/)
add_library(lockstep_library_client STATIC EXCLUDE_FROM_ALL ${base_sources} ${tls_sources} ${client_sources}
            ${stream_sources} ${path_sources} ${CMAKE_SOURCE_DIR}/clients/c/boost_json.cc)
lockstep_batch_by_folder(lockstep_library_client)
target_compile_options(lockstep_library_client PRIVATE -fvisibility=hidden -ffunction-sections)
target_include_directories(lockstep_library_client PUBLIC ${CMAKE_SOURCE_DIR}/src)
target_link_libraries(lockstep_library_client PUBLIC Boost::headers lockstep_xxhash OpenSSL::SSL Threads::Threads)

file(GLOB sources CONFIGURE_DEPENDS clients/c/*.cc)
list(FILTER sources EXCLUDE REGEX "boost_json\\.cc$")
add_library(lockstep-library SHARED ${sources})
lockstep_batch_by_folder(lockstep-library)
target_compile_definitions(lockstep-library PRIVATE SQLITE_ENABLE_SESSION $<$<BOOL:${LOCKSTEP_STATIC}>:LOCKSTEP_OWN_OPENSSL>)
target_link_libraries(lockstep-library PRIVATE lockstep_library_sqlite lockstep_library_client m ${CMAKE_DL_LIBS})
set(exports ${CMAKE_SOURCE_DIR}/clients/c/exports.map)
set_target_properties(lockstep-library PROPERTIES OUTPUT_NAME sqlite3 SUFFIX .so.0 LINK_DEPENDS ${exports}
                      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib/lockstep)
# The library is never unloaded, because its threads and its handlers for fork() outlive a dlclose().
target_link_options(lockstep-library PRIVATE LINKER:--version-script=${exports},-Bsymbolic-functions,-z,nodelete,--gc-sections)
if(LOCKSTEP_STATIC)
  # libgcc stays shared. A thread that exits inside a callback is unwound by the system's copy, and a second one aborts.
  target_link_options(lockstep-library PRIVATE -static-libstdc++ LINKER:-z,defs)
  target_sources(lockstep-library PRIVATE deps/old_glibc.c)
endif()
foreach(target lockstep_library_sqlite lockstep_library_client lockstep-library)
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON)
  # Under sanitizers, optimising would take longer than the tests.
  if(LOCKSTEP_SANITIZE)
    target_compile_options(${target} PRIVATE -O0)
  endif()
endforeach()

# The preloaded library is loaded into programs that have no sanitizer, so it must need none.
add_library(lockstep_preload MODULE clients/c/preload.c)
set_target_properties(lockstep_preload PROPERTIES OUTPUT_NAME lockstep-preload UNITY_BUILD OFF
                      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib/lockstep)
target_include_directories(lockstep_preload PRIVATE ${CMAKE_SOURCE_DIR}/src)
target_compile_definitions(lockstep_preload PRIVATE _GNU_SOURCE)
target_compile_options(lockstep_preload PRIVATE -fno-sanitize=all)
target_link_options(lockstep_preload PRIVATE -fno-sanitize=all LINKER:-z,now,-z,defs)
target_link_libraries(lockstep_preload PRIVATE ${CMAKE_DL_LIBS})
add_dependencies(lockstep-library lockstep_preload)

# Some drivers, such as those of .NET, load the library under the name without a version.
set(built ${CMAKE_BINARY_DIR}/lib/lockstep)
set(marker ${CMAKE_SOURCE_DIR}/clients/c/marker.db)
add_custom_command(TARGET lockstep-library POST_BUILD VERBATIM
  COMMAND ${CMAKE_COMMAND} -E create_symlink libsqlite3.so.0 ${built}/libsqlite3.so
  COMMAND ${CMAKE_COMMAND} -E copy ${marker} ${built})

cmake_path(GET CMAKE_INSTALL_BINDIR PARENT_PATH folder)
cmake_path(APPEND folder lib lockstep)
# They are optional, because ci/start builds only the server and the shell.
install(TARGETS lockstep-library lockstep_preload LIBRARY DESTINATION ${folder} COMPONENT server OPTIONAL)
install(FILES ${built}/libsqlite3.so ${built}/marker.db DESTINATION ${folder} COMPONENT server OPTIONAL)
