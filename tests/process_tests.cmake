# What ci/test runs beyond the unit tests, as tests of CTest's configuration `ci`: a plain `ctest`
# runs the unit tests alone, `ctest -C ci` everything. Names are ci.SECTION.WHAT, so that a section
# can be chosen by name. Included at the end of tests/CMakeLists.txt.
include(ProcessorCount)
ProcessorCount(jobs)
if(jobs EQUAL 0)
  set(jobs 1)
endif()

# Most tests mostly wait, and share no port or file, so they run beside each other. These run alone, because they
# measure delays or memory under their own load, rebuild the programs, or use Docker and network namespaces.
set(runs_alone "^chaos\\." "^(asan|tsan)\\.load" "^packaging\\.(image|image_parts|kubernetes|package)$"
    "^docs\\.readme"
    "^cluster\\.(auth|cluster|endless_write|hostile_http|hostile_peer|long_write|overlapping_reads|rolling_restart)$")
list(JOIN runs_alone "|" runs_alone)
# ci/test gives CTest two slots for each core. A test that mostly waits takes one. These keep one core busy, and take
# two, like the unit tests.
set(uses_one_core "^(fuzz|hashes|checkers|sim)\\.")
# These keep every core busy, and leave one slot for a test that waits.
math(EXPR all_but_one_slot "2 * ${jobs} - 1")
set(uses_all_cores "^(sweep|mutation)\\.|^asan\\.(unit|sweep)$|^sim\\.(marathon|ageing|source_seeds)$")

# lockstep_ci_test(NAME MINUTES COMMAND...): the command lies below the root of the tree.
function(lockstep_ci_test name minutes command)
  math(EXPR seconds "${minutes} * 60")
  add_test(NAME ci.${name} COMMAND ${CMAKE_SOURCE_DIR}/tests/support/timed ${name} ${CMAKE_SOURCE_DIR}/${command} ${ARGN}
           CONFIGURATIONS ci WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  string(REGEX MATCH "^[a-z]+" section ${name})
  set_tests_properties(ci.${name} PROPERTIES TIMEOUT ${seconds} LABELS ${section})
  if(name MATCHES "${runs_alone}")
    set_tests_properties(ci.${name} PROPERTIES RUN_SERIAL TRUE)
  elseif(name MATCHES "${uses_all_cores}")
    set_tests_properties(ci.${name} PROPERTIES PROCESSORS ${all_but_one_slot})
  elseif(name MATCHES "${uses_one_core}")
    set_tests_properties(ci.${name} PROPERTIES PROCESSORS 2)
  elseif(name MATCHES "^releases\\.|^cluster\\.(upgrade|record_release)$")
    # The fixtures of earlier releases name their members' ports.
    set_tests_properties(ci.${name} PROPERTIES RESOURCE_LOCK fixture_ports)
  endif()
endfunction()

file(GLOB_RECURSE process_tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/tests/e2e/*_test)
# These belong to other sections, and are registered below.
list(FILTER process_tests EXCLUDE REGEX "/(console|site|knossos|compose|chaos|report)_test$")
foreach(script ${process_tests})
  string(REGEX REPLACE "^.*/(.*)_test$" "\\1" name ${script})
  lockstep_ci_test(cluster.${name} 15 ${script})
endforeach()
lockstep_ci_test(cluster.serial_order_concurrent 15 tests/e2e/transactions/serial_order_test --concurrent RealNodes)
file(GLOB generated_pages CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/ci/docs/*_page)
foreach(script ${generated_pages})
  cmake_path(GET script FILENAME name)
  lockstep_ci_test(docs.${name} 2 ${script} --check)
endforeach()
lockstep_ci_test(docs.readme_and_api 5 ci/docs/run_examples.py --from-checkout README.md docs/reference/hrana.md
                 docs/reference/http-api.md docs/guide/vectors.md)
lockstep_ci_test(docs.point_in_time_recovery 5 ci/docs/run_examples.py docs/operations/point-in-time-recovery.md)
lockstep_ci_test(docs.copies 5 ci/docs/run_examples.py docs/operations/copies.md)
lockstep_ci_test(docs.undo 5 ci/docs/run_examples.py docs/operations/undo.md)
lockstep_ci_test(docs.tutorial 5 ci/docs/run_examples.py docs/tutorial.md)
lockstep_ci_test(docs.tutorial_testing 5 ci/docs/run_examples.py docs/tutorial-testing.md)
lockstep_ci_test(docs.debugging 5 ci/docs/run_examples.py docs/testing/debugging.md)
lockstep_ci_test(releases.data 10 tests/releases/check_data.py)
lockstep_ci_test(releases.interface 10 tests/releases/check_interface.py)
lockstep_ci_test(releases.clients 10 tests/releases/check_clients.py)
lockstep_ci_test(tsan.load 5 tests/e2e/cluster/sanitized_load 20)
lockstep_ci_test(tsan.load_tls 5 tests/e2e/cluster/sanitized_load --tls 20)
lockstep_ci_test(asan.load_tls 5 tests/e2e/cluster/sanitized_load --tls 20 build/asan/bin)
foreach(build asan tsan)
  lockstep_ci_test(${build}.library 10 tests/e2e/library/library_calls_test --build ${build} Calls)
endforeach()
lockstep_ci_test(asan.unit 50 tests/e2e/sim/asan_unit)
lockstep_ci_test(asan.sweep 15 build/asan/bin/lockstep-sim --seeds 1..40 --jobs ${jobs})
# These seeds are known to reach every defensive branch only with a tested SQLite.
if(NOT LOCKSTEP_SQLITE_NOTICE)
  set(require_coverage --require-coverage)
endif()
lockstep_ci_test(sweep.seeds 25 build/release/bin/lockstep-sim --seeds 501..1500 ${require_coverage} --jobs ${jobs})
lockstep_ci_test(sim.source_seeds 15 tests/e2e/sim/source_seeds --jobs ${jobs})
lockstep_ci_test(sim.twice 10 build/release/bin/lockstep-sim --seeds 1..50 --twice)
lockstep_ci_test(sim.marathon 10 build/release/bin/lockstep-sim --seeds 1..4 --marathon 30 --jobs ${jobs})
lockstep_ci_test(sim.ageing 10 build/release/bin/lockstep-sim --seeds 5..6 --age 21 --jobs ${jobs})
lockstep_ci_test(sim.sql 5 tests/e2e/sim/sql_stories 1..300)
lockstep_ci_test(sim.plans 5 tests/e2e/sim/plan_corpus.py)
lockstep_ci_test(checkers.porcupine 5 tests/e2e/sim/second_opinion)
lockstep_ci_test(checkers.knossos 5 tests/e2e/sim/knossos_test)
lockstep_ci_test(hashes.compare 10 tests/e2e/sim/compare_hashes 1..20)
lockstep_ci_test(mutation.bugs 16 ci/teeth --minutes 14)
lockstep_ci_test(chaos.compose 10 tests/e2e/faults/compose_test)
lockstep_ci_test(chaos.swarm 14 tests/e2e/faults/chaos_test)
lockstep_ci_test(chaos.report 10 tests/e2e/faults/report_test)
lockstep_ci_test(console.browser 10 tests/e2e/console/console_test)
lockstep_ci_test(console.site 5 tests/e2e/console/site_test)
lockstep_ci_test(discovery.nodes 20 tests/deploy/discovery_test)
file(GLOB deployment_tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/tests/deploy/*_test)
list(REMOVE_ITEM deployment_tests tests/deploy/discovery_test)
foreach(script ${deployment_tests})
  string(REGEX REPLACE "^.*/(.*)_test$" "\\1" name ${script})
  lockstep_ci_test(packaging.${name} 20 ${script})
endforeach()

file(GLOB fuzzers CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/fuzz/fuzz_*.cc)
foreach(fuzzer ${fuzzers})
  get_filename_component(name ${fuzzer} NAME_WE)
  string(REPLACE "fuzz_" "" name ${name})
  set(seconds 10)
  if(name STREQUAL "sql")
    set(seconds 60)  # It runs only about two inputs a second.
  elseif(name MATCHES "^(json|target|users|load|rqlite|shell)$")
    set(seconds 20)  # what users hand in
  endif()
  lockstep_ci_test(fuzz.${name} 3 ci/fuzz ${name} ${seconds})
endforeach()
