# tests/ROOM/*_test.cc become one program test_ROOM. Rooms below host/ are tested in their simulation flavour.
include(GoogleTest)
set(CMAKE_UNITY_BUILD OFF)
# What tests/e2e/sim/asan_unit runs.
add_custom_target(sanitized_tests)

function(lockstep_tests room)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${room}/*.cc)
  list(FILTER sources EXCLUDE REGEX "_main\\.cc$")
  if(LOCKSTEP_SANITIZE)  # which have their own operator new
    list(FILTER sources EXCLUDE REGEX "/(charged_memory|short_turns_test)\\.cc$")
  endif()
  if(NOT sources)
    return()
  endif()
  add_executable(test_${room} ${sources})
  if(NOT room MATCHES "^(sim|node)$")
    add_dependencies(sanitized_tests test_${room})
  endif()
  target_link_libraries(test_${room} PRIVATE ${ARGN} GTest::gtest GTest::gtest_main ${RAPIDCHECK})
  # In a batch, each file of tests has a namespace of its own; compiled alone, one without a name.
  set_target_properties(test_${room} PROPERTIES UNITY_BUILD ${LOCKSTEP_UNITY} UNITY_BUILD_MODE GROUP
                        UNITY_BUILD_UNIQUE_ID THIS_FILE)
  if(NOT LOCKSTEP_UNITY)
    target_compile_definitions(test_${room} PRIVATE THIS_FILE=)
  endif()
  # The tests are compiled in batches of 24 files, and their support code in one more.
  set(count 0)
  foreach(source ${sources})
    set(group support)
    if(source MATCHES "_test\\.cc$")
      math(EXPR group "${count} / 24")
      math(EXPR count "${count} + 1")
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
  endforeach()
  # Their time goes into the libraries, not into their own code.
  # The tests of raft contain a simulator, and those of host run Asio against deadlines. Both are too slow at -O0.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(test_${room} PRIVATE -Og)
  elseif(NOT room MATCHES "^(raft|host)$")
    target_compile_options(test_${room} PRIVATE -O0)
  endif()
  target_include_directories(test_${room} PRIVATE ${CMAKE_SOURCE_DIR})
  target_compile_definitions(test_${room} PRIVATE LOCKSTEP_TEST_DATA="${CMAKE_CURRENT_SOURCE_DIR}/data")
  # Properties draw the same cases each time here, so that one commit has one verdict; run by itself, a
  # test program draws others.
  gtest_discover_tests(test_${room} TEST_PREFIX ${room}. DISCOVERY_MODE PRE_TEST
                       PROPERTIES LABELS unit PROCESSORS 2 TIMEOUT 600 ENVIRONMENT RC_PARAMS=seed=1)
endfunction()

lockstep_tests(base lockstep_base_sim lockstep_sqlite3)
lockstep_tests(raft lockstep_raft_sim)
lockstep_tests(wire lockstep_wire_sim)
lockstep_tests(storage lockstep_storage_sim lockstep_sim)
lockstep_tests(sql lockstep_sql_sim lockstep_sim lockstep_sqlite3 ${ZSTD})
lockstep_tests(api lockstep_api_sim)
# The fakes of Node and Streams replace the real classes, which share their batches with code that the API needs. The
# linker takes the first definition, and it reads the fakes before the libraries.
target_link_options(test_api PRIVATE LINKER:--allow-multiple-definition)
lockstep_tests(node lockstep_sim)
lockstep_tests(migration lockstep_migration_sim lockstep_sim lockstep_sqlite3)
lockstep_tests(sim lockstep_sim lockstep_sqlite3)
lockstep_tests(app lockstep_sim_app)
lockstep_tests(check lockstep_check)
# Its private names clash with those of the other support code.
set_source_files_properties(check/random_lists.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
lockstep_tests(tls lockstep_tls)
lockstep_tests(client lockstep_stream)
lockstep_tests(shell lockstep_shell)
# Makes histories for tests/e2e/sim/second_opinion.
add_executable(lockstep-opinions check/opinions_main.cc check/random_history.cc check/random_lists.cc)
target_link_libraries(lockstep-opinions PRIVATE lockstep_check)
lockstep_tests(chaos lockstep_chaos)
# The node's side of chaos/agent/bender.h.
set_source_files_properties(${CMAKE_SOURCE_DIR}/chaos/shim/hardware.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(test_chaos PRIVATE ${CMAKE_SOURCE_DIR}/chaos/shim/hardware.cc)
if(TARGET lockstep_host)
  lockstep_tests(host lockstep_host lockstep_client lockstep_sqlite3)
endif()

# Stories of generated SQL, which several replicas live through: for fuzz/fuzz_sql.cc, and for a program
# that draws them from seeds (tests/e2e/sim/sql_stories).
add_library(sql_story STATIC ${CMAKE_SOURCE_DIR}/fuzz/sql_story.cc ${CMAKE_SOURCE_DIR}/fuzz/sql_replica.cc)
target_link_libraries(sql_story PUBLIC lockstep_sim)
add_executable(sql_stories ${CMAKE_SOURCE_DIR}/fuzz/sql_stories_main.cc)
target_link_libraries(sql_stories PRIVATE sql_story)

# Only the presets `ubsan` and `fuzz` link the fuzz targets. The others compile them, so that a change cannot break one unnoticed.
if(NOT LOCKSTEP_FUZZ)
  file(GLOB fuzz_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/fuzz/fuzz_*.cc)
  add_library(fuzz_sources OBJECT ${fuzz_sources})
  target_link_libraries(fuzz_sources PRIVATE lockstep_sim lockstep_sqlite3)
  target_include_directories(fuzz_sources PRIVATE ${CMAKE_SOURCE_DIR})
  target_compile_options(fuzz_sources PRIVATE -O0 -g0)
endif()

include(${CMAKE_SOURCE_DIR}/tests/process_tests.cmake)
