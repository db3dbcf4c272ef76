# LOCKSTEP_STATIC: replaces each shared library that libraries.cmake found with its static archive. The C library stays
# shared, because name lookups need the machine's own NSS modules.

# Replaces the path of a shared library in `variable` with that of the archive in the same folder.
function(lockstep_use_archive variable)
  string(REGEX REPLACE "\\.so[.0-9]*$" ".a" archive "${${variable}}")
  if(NOT EXISTS "${archive}")
    message(FATAL_ERROR "LOCKSTEP_STATIC needs ${archive}, which does not exist. Install the static version of that "
                        "library, or configure with -DLOCKSTEP_STATIC=OFF.")
  endif()
  set(${variable} ${archive} PARENT_SCOPE)
endfunction()

foreach(variable XXHASH ZSTD ZLIB CRYPT ARCHIVE EDIT NETTLE PCRE2)
  lockstep_use_archive(${variable})
endforeach()

foreach(target Boost::json Boost::container Boost::program_options OpenSSL::SSL OpenSSL::Crypto)
  foreach(property IMPORTED_LOCATION IMPORTED_LOCATION_RELEASE)
    if(TARGET ${target})
      get_target_property(location ${target} ${property})
      if(location)
        lockstep_use_archive(location)
        set_target_properties(${target} PROPERTIES ${property} ${location})
      endif()
    endif()
  endforeach()
endforeach()

# An archive does not record the libraries that it needs. Which of these it does need depends on the distribution.
target_link_libraries(OpenSSL::Crypto INTERFACE ${ZSTD} ${ZLIB})
foreach(name tinfo bsd md)
  find_library(LOCKSTEP_ARCHIVE_${name} lib${name}.a)
  if(LOCKSTEP_ARCHIVE_${name})
    list(APPEND EDIT ${LOCKSTEP_ARCHIVE_${name}})
  endif()
endforeach()

# The zip reader of libarchive refers to these.
foreach(name lzma bz2)
  find_library(LOCKSTEP_ARCHIVE_${name} lib${name}.a)
  if(LOCKSTEP_ARCHIVE_${name})
    list(APPEND ARCHIVE ${LOCKSTEP_ARCHIVE_${name}})
  endif()
endforeach()
list(APPEND ARCHIVE ${NETTLE} ${ZSTD} ${ZLIB})

# Debian has no archive of fmt, but its headers hold all of the code.
if(fmt_VERSION VERSION_LESS 11)
  add_library(lockstep_fmt STATIC deps/fmt.cc)
  target_compile_definitions(lockstep_fmt PUBLIC $<TARGET_PROPERTY:fmt::fmt,INTERFACE_COMPILE_DEFINITIONS>)
  target_include_directories(lockstep_fmt SYSTEM PUBLIC $<TARGET_PROPERTY:fmt::fmt,INTERFACE_INCLUDE_DIRECTORIES>)
  set(FMT lockstep_fmt)
else()
  set(FMT fmt::fmt-header-only)
endif()

# An object, not an archive, so that the linker takes its definitions whatever the order of the libraries. It stays out of
# link-time optimisation, because its callers are in archives that the optimiser does not see.
add_library(lockstep_old_glibc OBJECT deps/old_glibc.c)
target_compile_options(lockstep_old_glibc PRIVATE -fno-lto)
