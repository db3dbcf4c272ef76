# What `cmake --install` installs. The component `server` has lockstepd and the shell, and `tools` the testing tools.
include(GNUInstallDirs)

# With LOCKSTEP_STATIC, links the C++ runtime into a program and leaves out the unused parts of the archives.
function(lockstep_link_runtime target)
  if(LOCKSTEP_STATIC)
    target_link_options(${target} PRIVATE -static-libstdc++ -static-libgcc LINKER:--gc-sections)
  endif()
endfunction()

function(lockstep_install_program target component)
  lockstep_link_runtime(${target})
  install(TARGETS ${target} COMPONENT ${component})
endfunction()

install(FILES LICENSE ${CMAKE_BINARY_DIR}/THIRD-PARTY-NOTICES TYPE DOC COMPONENT server)
