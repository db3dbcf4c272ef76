# The programs that call the library from C, for library_calls_test. The thread sanitizer's build has them too.
find_package(GTest REQUIRED)
foreach(name calls guest)
  add_executable(lockstep-library-${name} tests/e2e/library/${name}_main.cc)
  target_compile_definitions(lockstep-library-${name} PRIVATE SQLITE_ENABLE_PREUPDATE_HOOK SQLITE_ENABLE_SESSION)
  target_compile_options(lockstep-library-${name} PRIVATE -O0)
  target_include_directories(lockstep-library-${name} SYSTEM PRIVATE ${LOCKSTEP_SQLITE_FOLDER})
  target_link_libraries(lockstep-library-${name} PRIVATE lockstep-library GTest::gtest)
endforeach()
