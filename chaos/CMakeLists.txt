# lockstep-chaos, which judges with the simulator's code; and the variants of lockstepd that it runs.
file(GLOB_RECURSE chaos_sources CONFIGURE_DEPENDS *.cc)
list(FILTER chaos_sources EXCLUDE REGEX "_main\\.cc$|/shim/[^/]*$")
# The format of links between nodes, which the proxy reads, needs nothing else of the host's.
add_library(lockstep_chaos STATIC ${chaos_sources} ${CMAKE_SOURCE_DIR}/src/host/peer/link.cc)
lockstep_batch_by_folder(lockstep_chaos)
# The simulation build of base comes first, so that lockstep_client uses it too.
target_link_libraries(lockstep_chaos PUBLIC lockstep_sim lockstep_base_sim lockstep_client Threads::Threads)
add_executable(lockstep-chaos run/chaos_main.cc)
target_link_libraries(lockstep-chaos PRIVATE lockstep_chaos)
lockstep_install_program(lockstep-chaos tools)

# A lockstepd of the very objects that run in production, but for one: the linker finds clocks and syncs here
# before it looks for src/host/os/hardware.cc in the library.
add_executable(lockstepd-bent ${CMAKE_SOURCE_DIR}/src/host/cli/lockstepd_main.cc shim/hardware.cc)
target_link_libraries(lockstepd-bent PRIVATE lockstep_host)
target_include_directories(lockstepd-bent PRIVATE ${CMAKE_SOURCE_DIR})
set_target_properties(lockstepd-bent PROPERTIES OUTPUT_NAME lockstepd
                      RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/chaos)
add_dependencies(lockstep-chaos lockstepd-bent)
lockstep_link_runtime(lockstepd-bent)
# Not in the PATH, so that it is never run by mistake. run/options.cc looks for it here.
install(TARGETS lockstepd-bent DESTINATION ${tools_folder}/chaos COMPONENT tools)

# The same with the switchable bugs, which must be found out (tests/e2e/faults/chaos_teeth). It is built when it is asked for.
set(CMAKE_UNITY_BUILD OFF)
add_library(lockstep_host_sim STATIC EXCLUDE_FROM_ALL ${host_sources})
target_link_libraries(lockstep_host_sim PUBLIC lockstep_api_sim lockstep_migration_sim lockstep_base_sim lockstep_client
                      Threads::Threads ${CRYPT} ${ARCHIVE} ${CMAKE_DL_LIBS})
add_executable(lockstepd-with-bugs EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/src/host/cli/lockstepd_main.cc shim/hardware.cc)
target_link_libraries(lockstepd-with-bugs PRIVATE lockstep_host_sim)
target_include_directories(lockstepd-with-bugs PRIVATE ${CMAKE_SOURCE_DIR})
set_target_properties(lockstepd-with-bugs PROPERTIES OUTPUT_NAME lockstepd
                      RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/chaos/with-bugs)
