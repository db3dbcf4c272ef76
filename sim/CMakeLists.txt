# README.md describes the folders. check/ is a library of its own, with which other programs check histories.
# NAME_main.cc is the program lockstep-NAME.
file(GLOB_RECURSE check_sources CONFIGURE_DEPENDS check/*.cc)
file(GLOB_RECURSE sim_sources CONFIGURE_DEPENDS machine/*.cc plan/*.cc oracles/*.cc world/*.cc clients/*.cc faults/*.cc
     features/*.cc run/*.cc soak/*.cc report/*.cc cli/*.cc)
list(FILTER check_sources EXCLUDE REGEX "_main\\.cc$")
list(FILTER sim_sources EXCLUDE REGEX "_main\\.cc$")

add_library(lockstep_check STATIC ${check_sources})
lockstep_batch_by_folder(lockstep_check)
target_include_directories(lockstep_check PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(lockstep_check PUBLIC lockstep_base_sim)

add_library(lockstep_sim STATIC ${sim_sources})
lockstep_batch_by_folder(lockstep_sim)
set_source_files_properties(features/transactions/oracles/plain_session.cc
                            PROPERTIES COMPILE_DEFINITIONS SQLITE_ENABLE_PREUPDATE_HOOK)
# Each feature lists its invariants in its own folder. oracles/invariants.h joins the lists, so that a wrong name does
# not compile.
file(GLOB invariant_lists CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} */invariants.inc features/*/invariants.inc)
list(TRANSFORM invariant_lists REPLACE "(.+)" "#include \"\\1\"\n")
list(JOIN invariant_lists "" invariant_lists)
file(CONFIGURE OUTPUT include/all_invariants.inc CONTENT "${invariant_lists}")
target_include_directories(lockstep_sim PUBLIC ${CMAKE_CURRENT_BINARY_DIR}/include)
# --stats lists every allowance, also the unused ones.
set(exclusion_names ${CMAKE_CURRENT_BINARY_DIR}/include/exclusion_names.inc)
add_custom_command(OUTPUT exclusion_names.stamp BYPRODUCTS ${exclusion_names} DEPENDS list_exclusions.cmake ${sim_sources}
                   COMMAND ${CMAKE_COMMAND} -DOUTPUT=${exclusion_names} -P ${CMAKE_CURRENT_SOURCE_DIR}/list_exclusions.cmake
                   COMMAND ${CMAKE_COMMAND} -E touch exclusion_names.stamp)
target_sources(lockstep_sim PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/exclusion_names.stamp)
# clang-tidy needs the file before anything is built.
execute_process(COMMAND ${CMAKE_COMMAND} -DOUTPUT=${exclusion_names} -P ${CMAKE_CURRENT_SOURCE_DIR}/list_exclusions.cmake)
# The timeline page is compiled in.
foreach(file page.html model.js key_events.js captions.js close_up.js plots.js view.js)
  string(MAKE_C_IDENTIFIER ${file} variable)
  file(READ report/page/${file} ${variable})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS report/page/${file})
endforeach()
configure_file(report/page/page_text.cc.in page_text.cc @ONLY)
target_sources(lockstep_sim PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/page_text.cc)
target_include_directories(lockstep_sim PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(lockstep_sim PUBLIC lockstep_check lockstep_api_sim PRIVATE lockstep_stream_sim lockstep_sqlite3)

# Tests of the user's own SQL and application. serve/ has the sockets. It parses HTTP, reads the files of its flags and
# posts to the webhook with the server's own code.
file(GLOB_RECURSE app_sources CONFIGURE_DEPENDS apptest/*.cc)
foreach(file http/http_parser http/http_message auth/password_hash cdc/cdc_config cdc/webhook_client cli/import_source
             config/byte_size config/flag_kinds config/json_settings config/json_variables curl/curl_client
             curl/curl_library disk/deferred_writes disk/direct_read disk/file_claims disk/posix_disk disk/write_behind
             extensions/extension_files extensions/extension_loader
             os/descriptors os/disk_wait os/file_mapping os/hardware os/small_file)
  list(APPEND app_sources ${CMAKE_SOURCE_DIR}/src/host/${file}.cc)
endforeach()
add_library(lockstep_sim_app STATIC ${app_sources})
lockstep_batch_by_folder(lockstep_sim_app)
target_link_libraries(lockstep_sim_app PUBLIC lockstep_sim
                      PRIVATE lockstep_migration_sim lockstep_sqlite3 Threads::Threads ${CRYPT} ${ARCHIVE} ${CMAKE_DL_LIBS})

add_executable(lockstep-check check/check_main.cc)
target_link_libraries(lockstep-check PRIVATE lockstep_check)
add_executable(lockstep-sim cli/sim_main.cc)
target_link_libraries(lockstep-sim PRIVATE lockstep_sim_app)
if(TCMALLOC AND NOT LOCKSTEP_SANITIZE)
  target_link_libraries(lockstep-sim PRIVATE ${TCMALLOC})
  target_link_options(lockstep-sim PRIVATE -static-libstdc++)
endif()
lockstep_install_program(lockstep-check tools)
lockstep_install_program(lockstep-sim tools)
