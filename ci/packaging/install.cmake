# What `cmake --install` installs. The component `server` has lockstepd, the shell and the SQLite library
# (clients/c/library.cmake), and `tools` has the testing tools.
include(GNUInstallDirs)
# The tools find their files here, relative to their own folder (chaos/run/options.cc, sim/check/foreign.cc).
cmake_path(GET CMAKE_INSTALL_BINDIR PARENT_PATH tools_folder)
cmake_path(APPEND tools_folder libexec lockstep)

# For each manual page: the line of its NAME section, then the subcommands that have a help text of their own.
set(manual_lockstepd "run a node of a replicated SQLite database" import restore)
set(manual_lockstep "SQL shell for Lockstep and rqlite" certs run)
set(manual_lockstep-sim "test Lockstep in a deterministic simulation" merge serve test)
set(manual_lockstep-check "check client histories for linearizability and isolation")
set(manual_lockstep-chaos "inject faults into a real Lockstep cluster")
set(manual_lockstep-bench "HTTP load generator for Lockstep and rqlite")

# With LOCKSTEP_STATIC, links the C++ runtime into a program and leaves out the unused parts of the archives.
# Relocations are not packed, because a program with packed ones needs glibc 2.36.
function(lockstep_link_runtime target)
  if(LOCKSTEP_STATIC)
    target_link_options(${target} PRIVATE -static-libstdc++ -static-libgcc LINKER:--gc-sections)
    target_link_libraries(${target} PRIVATE lockstep_old_glibc)
  endif()
endfunction()

# Installs a program with its manual page and completions. Generating those runs the program, so instrumented
# builds have none, nor have cross builds without an emulator.
function(lockstep_install_program target component)
  lockstep_link_runtime(${target})
  install(TARGETS ${target} COMPONENT ${component})
  if((CMAKE_CROSSCOMPILING AND NOT CMAKE_CROSSCOMPILING_EMULATOR) OR LOCKSTEP_SANITIZE OR LOCKSTEP_FUZZ)
    return()
  endif()
  set(out ${CMAKE_BINARY_DIR}/manual)
  set(scripts describe help.awk manual.awk completion.awk)
  list(TRANSFORM scripts PREPEND ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/)
  set_property(TARGET ${target} APPEND PROPERTY LINK_DEPENDS ${scripts})
  list(JOIN CMAKE_CROSSCOMPILING_EMULATOR " " emulator)
  add_custom_command(TARGET ${target} POST_BUILD VERBATIM
    COMMAND ${CMAKE_COMMAND} -E env "LOCKSTEP_EMULATOR=${emulator}"
            ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/describe $<TARGET_FILE:${target}> ${out} ${LOCKSTEP_VERSION}
            ${manual_${target}})
  install(FILES ${out}/${target}.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT ${component})
  install(FILES ${out}/${target} DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT ${component})
  install(FILES ${out}/_${target} DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions COMPONENT ${component})
endfunction()

install(FILES LICENSE README.md CHANGELOG.md ${CMAKE_BINARY_DIR}/THIRD-PARTY-NOTICES TYPE DOC COMPONENT server)
install(DIRECTORY docs TYPE DOC COMPONENT server)
# systemd looks in lib, whatever the distribution's folder for libraries is.
install(FILES ci/packaging/lockstep.service DESTINATION lib/systemd/system COMPONENT server)
install(FILES ci/packaging/lockstep.sysusers DESTINATION lib/sysusers.d RENAME lockstep.conf COMPONENT server)
# An example only, so that installing again never overwrites the settings in /etc/default/lockstep.
install(FILES ci/packaging/lockstep.default DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples COMPONENT server)
if(LOCKSTEP_TOOLS)
  install(DIRECTORY jepsen/knossos/src DESTINATION ${tools_folder}/knossos COMPONENT tools)
  install(FILES jepsen/knossos/project.clj DESTINATION ${tools_folder}/knossos COMPONENT tools)
endif()
