cmake_minimum_required(VERSION 3.25)
project(lockstep VERSION 0.8.0 LANGUAGES C CXX)
# The version that the programs report. A release drops the suffix.
set(LOCKSTEP_VERSION ${PROJECT_VERSION}-dev)

# Without a build type, use the flags of the `release` preset, which are the ones that are tested and measured.
if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  string(PREPEND CMAKE_C_FLAGS "-O2 -g1 ")
  string(PREPEND CMAKE_CXX_FLAGS "-O2 -g1 ")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

option(LOCKSTEP_TOOLS "build and install the testing tools: lockstep-sim, -check, -chaos and -bench" OFF)
option(LOCKSTEP_TESTS "build the tests, and the testing tools with them" OFF)
option(LOCKSTEP_STATIC "link every library but the C library statically" OFF)
option(LOCKSTEP_WERROR "treat compiler warnings as errors" OFF)
option(LOCKSTEP_FUZZ "build the fuzz targets (clang only)" OFF)
option(LOCKSTEP_UNITY "compile the files of a library in batches" ON)
set(LOCKSTEP_SANITIZE "" CACHE STRING "sanitizers, e.g. address,undefined")
if(LOCKSTEP_FUZZ)
  set(LOCKSTEP_TESTS ON)
endif()
if(LOCKSTEP_TESTS)
  set(LOCKSTEP_TOOLS ON)
endif()

if(NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
  message(FATAL_ERROR "Lockstep runs only on Linux, and this build is for ${CMAKE_SYSTEM_NAME}. Use the Dockerfile.")
endif()
include(CheckCXXSourceCompiles)
check_cxx_source_compiles("#include <expected>\nint main() { return *std::expected<int, int>(0); }" LOCKSTEP_HAS_EXPECTED)
if(NOT LOCKSTEP_HAS_EXPECTED)
  unset(LOCKSTEP_HAS_EXPECTED CACHE)
  message(FATAL_ERROR "${CMAKE_CXX_COMPILER} (${CMAKE_CXX_COMPILER_VERSION}) lacks C++23's std::expected. Use g++ 12 or "
                      "later, or clang 19 or later.")
endif()

find_program(CCACHE ccache)
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # The cache's key has relative paths and one locale, so that what one checkout has compiled can serve another.
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env --unset=LC_ALL --unset=LC_CTYPE --unset=LC_MESSAGES LANG=C.UTF-8
      CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${CCACHE})
  set(CMAKE_C_COMPILER_LAUNCHER ${CMAKE_CXX_COMPILER_LAUNCHER})
endif()
include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=mold LOCKSTEP_HAS_MOLD)
# Debian 12's mold crashes when it links lockstepd with link-time optimization, as ci/tune does.
if(LOCKSTEP_HAS_MOLD AND NOT CMAKE_CXX_FLAGS MATCHES -flto)
  add_link_options(-fuse-ld=mold)
endif()

add_compile_options(-Wall -Wextra -Wshadow $<$<COMPILE_LANGUAGE:CXX>:-Wnon-virtual-dtor>
                    $<$<COMPILE_LANGUAGE:CXX>:-Woverloaded-virtual> $<$<BOOL:${LOCKSTEP_WERROR}>:-Werror>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # g++ 12 sees uninitialised members through std::expected and std::variant where there are none; clang does not.
  add_compile_options(-Wno-maybe-uninitialized)
endif()
# A jump less for each memcpy() and its like.
add_compile_options(-fno-plt)
if(LOCKSTEP_SANITIZE)
  add_compile_options(-fsanitize=${LOCKSTEP_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${LOCKSTEP_SANITIZE})
endif()

include(deps/libraries.cmake)
# SQLite is the longest single compilation. Ninja starts targets in the order of their definition, and those of
# sub-directories last, so it is defined here.
block(PROPAGATE sqlite_version)
  include(deps/sqlite.cmake)
endblock()
if(LOCKSTEP_TOOLS AND NOT LOCKSTEP_SANITIZE)
  # Optional: the simulator needs an eighth less CPU than with the C library's malloc. Sanitizers bring their own.
  find_library(TCMALLOC NAMES libtcmalloc_minimal.a tcmalloc_minimal)
endif()
include(deps/notices.cmake)
include(ci/packaging/install.cmake)

# Most of a file's time goes into headers and their templates, so files are compiled in batches. The preset `clang`
# compiles each file alone, which finds missing includes (ci/lint/check_includes.py).
set(CMAKE_UNITY_BUILD ${LOCKSTEP_UNITY})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ci/lib/batches.txt)
file(STRINGS ci/lib/batches.txt batches REGEX "^[^#]")
foreach(batch ${batches})
  separate_arguments(batch)
  list(GET batch 0 first_folder)
  foreach(folder ${batch})
    set(batch_of_${folder} ${first_folder})
  endforeach()
endforeach()
# Groups the sources of `target` by their folders, as ci/lib/batches.txt says. A new file therefore cannot move a file
# of another folder into a batch where its private names clash.
function(lockstep_batch_by_folder target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  foreach(source ${sources})
    cmake_path(GET source PARENT_PATH folder)
    file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${folder})
    if(DEFINED batch_of_${folder})
      set(folder ${batch_of_${folder}})
    endif()
    string(MAKE_C_IDENTIFIER ${folder} group)
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
  endforeach()
endfunction()
set(CMAKE_UNITY_BUILD_BATCH_SIZE 16)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # It takes the files of a batch for headers. And it is to inline what is short across them.
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage> --param=max-inline-insns-auto=30)
  # The compiler collects its garbage only above 512 MiB, which saves a sixth of its time for 130 MB more memory.
  add_compile_options(--param=ggc-min-heapsize=524288)
endif()
add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)
# One that other programs have their own of, one with `using enum`, and one that tests link with a fake node.
set_source_files_properties(src/host/os/hardware.cc src/api/routes.cc src/node/read/read_session.cc
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# Without contraction, the blobs and distances of vectors have the same bits on every processor.
set_source_files_properties(src/sql/vectors/blob.cc src/sql/vectors/distance.cc
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -ffp-contract=off)

# One library per folder and floor. Each exists twice: as it runs in production, and for simulation with the
# switchable bugs and rare-path points compiled in (suffix _sim). See docs/internals/architecture.md.
# With the address sanitizer only the second one is compiled, and the server links with it too.
function(lockstep_room name)
  cmake_parse_arguments(ROOM "" "" "BELOW;LINK;PRIVATE_LINK;PRIVATE_DEFINE;GENERATED" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/${name}/*.cc)
  foreach(flavour "_sim" "")
    set(target lockstep_${name}${flavour})
    if(flavour STREQUAL "" AND LOCKSTEP_TESTS AND LOCKSTEP_SANITIZE MATCHES "address")
      add_library(${target} ALIAS ${target}_sim)
      continue()
    endif()
    add_library(${target} STATIC EXCLUDE_FROM_ALL ${sources})
    lockstep_batch_by_folder(${target})
    target_sources(${target} PRIVATE ${ROOM_GENERATED})
    target_include_directories(${target} PUBLIC ${CMAKE_SOURCE_DIR}/src)
    target_compile_definitions(${target} PRIVATE ${ROOM_PRIVATE_DEFINE})
    if(flavour STREQUAL "_sim")
      target_compile_definitions(${target} PUBLIC LOCKSTEP_SIMULATION)
    endif()
    foreach(below ${ROOM_BELOW})
      target_link_libraries(${target} PUBLIC lockstep_${below}${flavour})
    endforeach()
    target_link_libraries(${target} PUBLIC ${ROOM_LINK} PRIVATE ${ROOM_PRIVATE_LINK})
  endforeach()
endfunction()

# The commit is looked up at each build. It has a library of its own, so a new commit recompiles one small file.
set(version_values ${CMAKE_BINARY_DIR}/version_values.cc)
add_custom_target(lockstep_version_values BYPRODUCTS ${version_values} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DVERSION=${LOCKSTEP_VERSION} -DOUTPUT=${version_values}
          -P ${CMAKE_SOURCE_DIR}/ci/lib/write_version.cmake)
add_library(lockstep_version STATIC ${version_values})
add_dependencies(lockstep_version lockstep_version_values)

lockstep_room(base LINK lockstep_xxhash ${FMT} lockstep_version PRIVATE_LINK Boost::program_options)
lockstep_room(env BELOW base)
lockstep_room(raft BELOW base)
lockstep_room(wire BELOW raft base LINK ${ZSTD})
lockstep_room(storage BELOW raft env base)
# sqlite3.h declares the pre-update hook only with this macro.
lockstep_room(sql BELOW storage wire raft env base PRIVATE_LINK lockstep_sqlite3 ${NETTLE} ${PCRE2}
              PRIVATE_DEFINE SQLITE_ENABLE_PREUPDATE_HOOK)
lockstep_room(node BELOW sql storage wire raft env base)
lockstep_room(restore BELOW node sql wire env base PRIVATE_LINK lockstep_sqlite3)
# The files of the web console have a library of their own, so editing one recompiles one small file.
set(console_folder ${CMAKE_SOURCE_DIR}/src/api/console/web)
file(GLOB console_files CONFIGURE_DEPENDS ${console_folder}/*)
add_custom_command(OUTPUT console_files.cc DEPENDS ${console_files} ci/lib/embed_console.cmake VERBATIM
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${console_folder} -DOUTPUT=${CMAKE_BINARY_DIR}/console_files.cc
          -P ${CMAKE_SOURCE_DIR}/ci/lib/embed_console.cmake)
add_library(lockstep_console_files STATIC ${CMAKE_BINARY_DIR}/console_files.cc)
# What GET /licenses says.
file(READ LICENSE own_licence)
configure_file(src/api/admin/licenses_text.cc.in licenses_text.cc @ONLY)
lockstep_room(api BELOW restore node sql wire base LINK lockstep_console_files Boost::json ${ZLIB}
              PRIVATE_LINK OpenSSL::Crypto GENERATED ${CMAKE_BINARY_DIR}/licenses_text.cc)
lockstep_room(migration BELOW sql storage wire raft env base LINK Boost::json ${ZLIB})

# TLS, for programs of the real world only.
file(GLOB tls_sources CONFIGURE_DEPENDS src/tls/*.cc)
add_library(lockstep_tls STATIC ${tls_sources})
target_link_libraries(lockstep_tls PUBLIC lockstep_base OpenSSL::SSL)

# Production: host/ and the programs (src/host/cli/*_main.cc is one program each).
file(GLOB_RECURSE host_sources CONFIGURE_DEPENDS src/host/*.cc)
set(host_mains ${host_sources})
list(FILTER host_mains INCLUDE REGEX "_main\\.cc$")
list(FILTER host_sources EXCLUDE REGEX "_main\\.cc$")
if(host_sources)
  add_library(lockstep_host STATIC ${host_sources})
  lockstep_batch_by_folder(lockstep_host)
  # Asio must allocate with `new`, which reports a failure (src/base/no_memory.h).
  target_compile_definitions(lockstep_host PUBLIC BOOST_ASIO_DISABLE_STD_ALIGNED_ALLOC BOOST_ASIO_DISABLE_BOOST_ALIGN)
  target_link_libraries(lockstep_host PUBLIC lockstep_api lockstep_migration lockstep_client Threads::Threads ${CRYPT}
                        ${ARCHIVE} ${CMAKE_DL_LIBS})
  foreach(main ${host_mains})
    get_filename_component(program ${main} NAME_WE)
    string(REPLACE "_main" "" program ${program})
    add_executable(${program} ${main})
    target_link_libraries(${program} PRIVATE lockstep_host)
    lockstep_install_program(${program} server)
  endforeach()
endif()

# The HTTP client of all programs.
file(GLOB client_sources CONFIGURE_DEPENDS src/client/*.cc)
add_library(lockstep_client STATIC ${client_sources})
target_link_libraries(lockstep_client PUBLIC lockstep_base lockstep_tls)
# The client of Hrana streams, with failover, and the code that maps a program's paths to clusters.
file(GLOB stream_sources CONFIGURE_DEPENDS src/client/stream/*.cc)
file(GLOB path_sources CONFIGURE_DEPENDS src/client/paths/*.cc)
add_library(lockstep_stream STATIC ${stream_sources} ${path_sources})
lockstep_batch_by_folder(lockstep_stream)
target_link_libraries(lockstep_stream PUBLIC lockstep_client Boost::json Threads::Threads)
# The simulator runs that client with injected bugs.
add_library(lockstep_stream_sim STATIC EXCLUDE_FROM_ALL ${stream_sources} ${CMAKE_SOURCE_DIR}/src/client/descriptor.cc
            ${CMAKE_SOURCE_DIR}/src/client/confinement.cc)
lockstep_batch_by_folder(lockstep_stream_sim)
# lockstep-chaos links both libraries that have these files, so each must be an object of its own in both.
set_source_files_properties(src/client/confinement.cc src/client/descriptor.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(lockstep_stream_sim PUBLIC lockstep_base_sim Boost::json)
# The shell `lockstep`.
file(GLOB_RECURSE shell_sources CONFIGURE_DEPENDS src/shell/*.cc)
list(FILTER shell_sources EXCLUDE REGEX "_main\\.cc$")
add_library(lockstep_shell STATIC ${shell_sources})
lockstep_batch_by_folder(lockstep_shell)
target_link_libraries(lockstep_shell PUBLIC lockstep_stream ${EDIT} ${ZLIB})
add_executable(lockstep src/shell/shell_main.cc)
target_link_libraries(lockstep PRIVATE lockstep_shell)
lockstep_install_program(lockstep server)
block()
  include(clients/c/library.cmake)
endblock()
if(TARGET lockstep_library_client AND (LOCKSTEP_TESTS OR LOCKSTEP_SANITIZE))
  include(tests/e2e/library/programs.cmake)
endif()

if(LOCKSTEP_TOOLS)
  file(GLOB bench_sources CONFIGURE_DEPENDS src/bench/*.cc)
  add_executable(lockstep-bench ${bench_sources})
  target_link_libraries(lockstep-bench PRIVATE lockstep_client)
  lockstep_install_program(lockstep-bench tools)
  add_subdirectory(sim)
  add_subdirectory(chaos)
endif()
if(LOCKSTEP_TESTS)
  # What ci/measure compares a node with.
  add_executable(lockstep-floor tests/yardstick/floor_main.cc)
  target_link_libraries(lockstep-floor PRIVATE lockstep_sqlite3)
  # A slow network for tests of real nodes.
  add_executable(lockstep-slow-link tests/yardstick/slow_link_main.cc)
  target_link_libraries(lockstep-slow-link PRIVATE Threads::Threads)
  # A peer that sends hostile messages.
  add_executable(lockstep-hostile-peer tests/yardstick/hostile_peer_main.cc)
  target_link_libraries(lockstep-hostile-peer PRIVATE lockstep_host)
  # Lets the clients' table of scenarios use client::Stream.
  add_executable(lockstep-stream-adapter tests/e2e/clients/scenarios/cpp_adapter_main.cc)
  target_link_libraries(lockstep-stream-adapter PRIVATE lockstep_stream)
  include(ci/lib/coverage.cmake)
  enable_testing()
  add_subdirectory(tests)
endif()
if(LOCKSTEP_FUZZ)
  add_subdirectory(fuzz)
endif()
# Under sanitizers, optimising these libraries would take longer than all that they do in the tests.
foreach(library lockstep_host lockstep_sim_app lockstep_chaos)
  if(LOCKSTEP_SANITIZE AND TARGET ${library})
    target_compile_options(${library} PRIVATE -O0)
  endif()
endforeach()
