# The simulator that ci/coverage runs. Only the deterministic modules are compiled again, with counters. Their objects
# precede the libraries when it is linked, so it shares the code of sim/ with the ordinary lockstep-sim.
set(counted_sources)
foreach(module base env raft wire storage sql node restore api)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/${module}/*.cc)
  list(APPEND counted_sources ${sources})
endforeach()
add_library(counted_modules OBJECT EXCLUDE_FROM_ALL ${counted_sources})
lockstep_batch_by_folder(counted_modules)
# A higher level merges lines and inlines functions, which blurs the counts.
target_compile_options(counted_modules PRIVATE --coverage -Og -g0 -w)
target_compile_definitions(counted_modules PRIVATE SQLITE_ENABLE_PREUPDATE_HOOK)
target_link_libraries(counted_modules PRIVATE lockstep_api_sim lockstep_sqlite3)

add_executable(counted_sim EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/sim/cli/sim_main.cc)
target_link_libraries(counted_sim PRIVATE counted_modules lockstep_sim_app)
target_link_options(counted_sim PRIVATE --coverage -u __gcov_dump)
