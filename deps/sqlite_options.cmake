# The options with which SQLite is compiled in. sqlite.cmake includes this file.

# Sets `options` to the definitions for the source in `folder`.
function(lockstep_sqlite_options folder)
  set(options
    # What SQL can use: all that rqlite and earlier releases offer.
    SQLITE_ENABLE_FTS3
    SQLITE_ENABLE_FTS3_PARENTHESIS
    SQLITE_ENABLE_FTS4
    SQLITE_ENABLE_FTS5
    SQLITE_ENABLE_RTREE
    SQLITE_ENABLE_GEOPOLY
    SQLITE_ENABLE_MATH_FUNCTIONS
    SQLITE_ENABLE_DBSTAT_VTAB
    SQLITE_ENABLE_STMTVTAB
    SQLITE_SOUNDEX
    SQLITE_DQS=3
    # Release 0.1.0 had 3,100 places on the parser's stack, and a stored schema may need them.
    SQLITE_MAX_PARSER_DEPTH=3200
    # What the node can use, now or soon. Backups read pages through sqlite_dbpage.
    SQLITE_ENABLE_DBPAGE_VTAB
    SQLITE_ENABLE_SESSION
    SQLITE_ENABLE_PREUPDATE_HOOK
    SQLITE_ENABLE_COLUMN_METADATA

    # SQLite 3.46 would otherwise convert numbers with long double, which differs between processors.
    LONGDOUBLE_TYPE=double
    # Nothing that a statement does is spread over threads.
    SQLITE_MAX_WORKER_THREADS=0

    # A connection belongs to one thread at a time, so it needs no mutex.
    SQLITE_THREADSAFE=2
    # sql/limits/memory.h counts memory.
    SQLITE_DEFAULT_MEMSTATUS=0
    SQLITE_OMIT_SHARED_CACHE
    SQLITE_OMIT_DEPRECATED
    # Files are read through the VFS, which verifies checksums; never mapped.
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
  # UPDATE and DELETE with LIMIT need a parser that was generated for them. The amalgamation of sqlite.org has none.
  file(STRINGS ${folder}/sqlite3.c has_limit_parser REGEX "^#define SQLITE_UDL_CAPABLE_PARSER" LIMIT_COUNT 1)
  if(has_limit_parser)
    list(APPEND options SQLITE_ENABLE_UPDATE_DELETE_LIMIT)
  endif()
  return(PROPAGATE options)
endfunction()
