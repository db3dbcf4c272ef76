# SQLite, and the mathematical functions under it, of Debian's sources (ci/sources) as static libraries.
# What an entry does must not depend on the machine it is applied on, so nothing of them is the
# machine's. Which options, and why: docs/internals/determinism.md.

# lockstep_source NAME: its folder in NAME_source, what was fetched in NAME_version and NAME_hash.
function(lockstep_source name)
  execute_process(COMMAND ${CMAKE_SOURCE_DIR}/ci/sources --where ${name} OUTPUT_VARIABLE folder
                  RESULT_VARIABLE missing)
  if(missing)
    message(FATAL_ERROR "The source of ${name} is not there; `ci/setup build` fetches it to ${folder}")
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
               ${CMAKE_SOURCE_DIR}/ci/sources ${folder}/content_hash)
  file(STRINGS ${folder}/debian_version version)
  file(STRINGS ${folder}/content_hash hash)
  set(${name}_source ${folder} PARENT_SCOPE)
  set(${name}_version ${version} PARENT_SCOPE)
  set(${name}_hash ${hash} PARENT_SCOPE)
endfunction()
lockstep_source(sqlite)
lockstep_source(musl)

# Their warnings are their authors' business. A product and a sum are rounded as written, also where the
# processor would do both at once; nothing else about a number is left to the compiler's choice.
set(foreign -w -fno-strict-aliasing -ffp-contract=off)

file(GLOB math_sources ${musl_source}/*.c)
add_library(lockstep_math STATIC ${math_sources})
target_include_directories(lockstep_math PRIVATE ${musl_source})
# Where a processor multiplies and adds in one step, musl would use it, and round once less.
target_compile_options(lockstep_math PRIVATE ${foreign} -U__FP_FAST_FMA -Dhidden=
                       -include ${CMAKE_CURRENT_SOURCE_DIR}/math_names.h)

# With bounds where SQLite has none: on nesting, and on what a step of the machine goes through uncounted.
find_program(patch_program patch REQUIRED)
set(patched ${CMAKE_CURRENT_BINARY_DIR}/sqlite3_patched.c)
add_custom_command(OUTPUT ${patched} VERBATIM
  COMMAND ${patch_program} --silent --fuzz=0 --output=${patched} ${sqlite_source}/sqlite3.c
          ${CMAKE_CURRENT_SOURCE_DIR}/sqlite3.patch
  DEPENDS ${sqlite_source}/sqlite3.c sqlite3.patch)
file(SHA256 ${CMAKE_CURRENT_SOURCE_DIR}/sqlite3.patch sqlite_patch_hash)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/sqlite3.patch)

add_library(lockstep_sqlite3 STATIC sqlite3.c)
set_source_files_properties(sqlite3.c PROPERTIES OBJECT_DEPENDS ${patched})
target_include_directories(lockstep_sqlite3 PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_include_directories(lockstep_sqlite3 SYSTEM PUBLIC ${sqlite_source} INTERFACE ${CMAKE_CURRENT_SOURCE_DIR}/include)
target_compile_options(lockstep_sqlite3 PRIVATE ${foreign})
target_link_libraries(lockstep_sqlite3 PRIVATE lockstep_math m)
target_compile_definitions(lockstep_sqlite3 PRIVATE
  LOCKSTEP_SQLITE_PACKAGE="${sqlite_version}"
  LOCKSTEP_SQLITE_HASH="${sqlite_hash}"
  LOCKSTEP_SQLITE_PATCH_HASH="${sqlite_patch_hash}"
  LOCKSTEP_MATH_PACKAGE="${musl_version}"
  LOCKSTEP_MATH_HASH="${musl_hash}"

  # What SQL can use: all that rqlite offers and Debian's library had.
  SQLITE_ENABLE_FTS3
  SQLITE_ENABLE_FTS3_PARENTHESIS
  SQLITE_ENABLE_FTS4
  SQLITE_ENABLE_FTS5
  SQLITE_ENABLE_RTREE
  SQLITE_ENABLE_GEOPOLY
  SQLITE_ENABLE_MATH_FUNCTIONS
  SQLITE_ENABLE_DBSTAT_VTAB
  SQLITE_ENABLE_STMTVTAB
  SQLITE_ENABLE_UPDATE_DELETE_LIMIT
  SQLITE_SOUNDEX
  # The parser's stack, and with it how deep queries nest: each level takes some places on it. As deep
  # as SQLite lets expressions be (1,000 calls in each other).
  YYSTACKDEPTH=3100
  SQLITE_DQS=3
  # What the node can use, now or soon.
  SQLITE_ENABLE_SESSION
  SQLITE_ENABLE_PREUPDATE_HOOK
  SQLITE_ENABLE_COLUMN_METADATA

  # The same everywhere: long double has 64, 80 or 128 bits.
  LONGDOUBLE_TYPE=double
  # Nothing that a statement does is spread over threads.
  SQLITE_MAX_WORKER_THREADS=0
  # No statement reaches another library.
  SQLITE_OMIT_LOAD_EXTENSION

  # A connection belongs to one thread at a time, as sql/ has it; locks within it would be idle.
  SQLITE_THREADSAFE=2
  # Counted in sql/limits/memory.h, as far as anybody asks.
  SQLITE_DEFAULT_MEMSTATUS=0
  SQLITE_OMIT_SHARED_CACHE
  SQLITE_OMIT_DEPRECATED
  # Files are read through the VFS, which checks sums; never mapped.
  SQLITE_MAX_MMAP_SIZE=0
  SQLITE_USE_ALLOCA

  # Found by SQLite's own configure elsewhere; true of every Linux.
  _GNU_SOURCE
  HAVE_FDATASYNC=1
  HAVE_USLEEP=1
  HAVE_GMTIME_R=1
  HAVE_LOCALTIME_R=1
  HAVE_ISNAN=1
  HAVE_STRCHRNUL=1)
