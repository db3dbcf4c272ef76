# Each fuzz/fuzz_X.cc becomes a libFuzzer program fuzz_X, run by ci/fuzz over fuzz/corpus/X/. Needs
# clang and a sanitizer build: cmake --preset asan -DLOCKSTEP_FUZZ=ON. What lies below is compiled
# for coverage too, in its simulation flavour only, so that the tests of that build stay quick.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  message(FATAL_ERROR "LOCKSTEP_FUZZ needs clang: cmake --preset asan -DLOCKSTEP_FUZZ=ON")
endif()

set(CMAKE_UNITY_BUILD OFF)
set(covered lockstep_sim sql_story lockstep_client lockstep_shell)
foreach(room base env raft wire storage sql migration node api)
  list(APPEND covered lockstep_${room}_sim)
endforeach()
foreach(library ${covered})
  get_target_property(type ${library} TYPE)
  if(type STREQUAL "STATIC_LIBRARY")
    target_compile_options(${library} PRIVATE -fsanitize=fuzzer-no-link)
  endif()
endforeach()

add_custom_target(fuzzers)
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_*.cc)
foreach(source ${sources})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE lockstep_sim)
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  if(name MATCHES "fuzz_(sql|load)")
    target_link_libraries(${name} PRIVATE sql_story lockstep_sqlite3)
  endif()
  if(name MATCHES "fuzz_(shell|answer)")
    target_link_libraries(${name} PRIVATE lockstep_shell)
  endif()
  if(name STREQUAL "fuzz_request")  # all else of host/ needs the real world
    target_sources(${name} PRIVATE ${CMAKE_SOURCE_DIR}/src/host/http/http_parser.cc
                   ${CMAKE_SOURCE_DIR}/src/host/http/known_head.cc)
  endif()
  if(name STREQUAL "fuzz_discovery")
    target_sources(${name} PRIVATE ${CMAKE_SOURCE_DIR}/src/host/discovery/dns_lookup.cc
                   ${CMAKE_SOURCE_DIR}/src/host/discovery/leader_record.cc)
  endif()
  if(name STREQUAL "fuzz_workload")
    target_sources(${name} PRIVATE ${CMAKE_SOURCE_DIR}/sim/workload/workload_file.cc
                   ${CMAKE_SOURCE_DIR}/sim/workload/sql_text.cc)
  endif()
  if(name STREQUAL "fuzz_rqlite")
    target_link_libraries(${name} PRIVATE lockstep_migration_sim)
  endif()
  if(TCMALLOC AND NOT LOCKSTEP_SANITIZE)  # as sim/CMakeLists.txt
    target_link_libraries(${name} PRIVATE ${TCMALLOC})
  endif()
  add_dependencies(fuzzers ${name})
endforeach()
