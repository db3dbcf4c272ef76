# Finds the libraries of the system, and names the package of each one that is missing. With LOCKSTEP_STATIC it points
# the same targets at static archives, so the option changes how programs are linked and recompiles nothing.

set(missing_packages "")
# Notes a dependency for the error below unless the variable `found` is true.
macro(lockstep_require found what package)
  if(NOT ${found})
    string(APPEND missing_packages "\n  ${what} (Debian package ${package})")
  endif()
endmacro()
# Finds a library that has no CMake package, and stores its path in `variable`.
macro(lockstep_find_library variable library header what package)
  find_library(${variable} ${library})
  find_path(${variable}_INCLUDE_DIR ${header})
  if(${variable}_INCLUDE_DIR)
    include_directories(SYSTEM ${${variable}_INCLUDE_DIR})
    lockstep_require(${variable} "${what}" ${package})
  else()
    lockstep_require(${variable}_INCLUDE_DIR "${what}" ${package})
  endif()
endmacro()

find_package(Threads REQUIRED)
find_package(Boost 1.81 CONFIG QUIET COMPONENTS json program_options)
lockstep_require(Boost_FOUND "Boost 1.81 or later, with JSON and Program_options"
                 "libboost-json-dev and libboost-program-options-dev; on Debian 12, libboost-json1.81-dev and \
libboost-program-options1.81-dev")
find_package(fmt 9 QUIET)
lockstep_require(fmt_FOUND "fmt 9 or later" libfmt-dev)
find_package(OpenSSL 3.0 QUIET)
lockstep_require(OPENSSL_FOUND "OpenSSL 3.0 or later" libssl-dev)
lockstep_find_library(XXHASH xxhash xxhash.h xxHash libxxhash-dev)
lockstep_find_library(ZSTD zstd zstd.h Zstandard libzstd-dev)
lockstep_find_library(ZLIB z zlib.h zlib zlib1g-dev)
lockstep_find_library(CRYPT crypt crypt.h libxcrypt libcrypt-dev)
lockstep_find_library(ARCHIVE archive archive.h libarchive libarchive-dev)
lockstep_find_library(EDIT edit histedit.h libedit libedit-dev)
lockstep_find_library(NETTLE nettle nettle/nettle-meta.h Nettle nettle-dev)
lockstep_find_library(PCRE2 pcre2-8 pcre2.h PCRE2 libpcre2-dev)
# Only the headers: the server loads libcurl at run time (src/host/curl/curl_library.h).
find_path(CURL_HEADERS curl/curl.h)
lockstep_require(CURL_HEADERS "libcurl 7.68 or later" libcurl4-openssl-dev)
if(CURL_HEADERS)
  include_directories(SYSTEM ${CURL_HEADERS})
endif()
if(LOCKSTEP_TESTS)
  find_package(GTest QUIET)
  lockstep_require(GTest_FOUND "GoogleTest, for LOCKSTEP_TESTS" libgtest-dev)
  lockstep_find_library(RAPIDCHECK rapidcheck rapidcheck.h "RapidCheck, for LOCKSTEP_TESTS" librapidcheck-dev)
endif()
if(missing_packages)
  message(FATAL_ERROR "These dependencies were not found:${missing_packages}\n"
                      "On Debian or Ubuntu, `ci/setup build` installs them. See docs/operations/install.md.")
endif()

# XXH3 for the vector units of newer x86 processors. src/base/hash.cc chooses one at run time.
add_library(lockstep_xxhash INTERFACE)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  foreach(unit avx2 avx512f)
    add_library(lockstep_xxhash_${unit} STATIC deps/xxhash_vector.c)
    target_compile_options(lockstep_xxhash_${unit} PRIVATE -m${unit})
    set_target_properties(lockstep_xxhash_${unit} PROPERTIES POSITION_INDEPENDENT_CODE ON)
    target_compile_definitions(lockstep_xxhash_${unit} PRIVATE HASH=lockstep_xxh3_${unit}
                               UPDATE=lockstep_xxh3_update_${unit})
    target_link_libraries(lockstep_xxhash INTERFACE lockstep_xxhash_${unit})
  endforeach()
endif()

set(FMT fmt::fmt)
if(LOCKSTEP_STATIC)
  include(deps/static.cmake)
endif()
target_link_libraries(lockstep_xxhash INTERFACE ${XXHASH})
