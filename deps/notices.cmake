# Collects the licences of the third-party code in the programs. The texts are those of the installed packages, so they
# match the versions that are linked. Sets server_notices (for GET /licenses) and writes THIRD-PARTY-NOTICES, which
# also covers the shell, the SQLite library and the testing tools.

# lockstep_notice(VARIABLE TITLE [TEXT...]): appends a section. Each TEXT is a list of paths below /usr/share, separated
# by "|", of which the first that exists is used.
function(lockstep_notice variable title)
  string(REPEAT "=" 78 rule)
  set(section "\n${rule}\n${title}\n")
  foreach(text ${ARGN})
    string(REPLACE "|" ";" paths ${text})
    list(TRANSFORM paths PREPEND /usr/share/)
    file(GLOB files LIST_DIRECTORIES false ${paths})
    if(files)
      list(GET files 0 file)
      file(READ ${file} content)
      string(APPEND section "\n${content}")
    elseif(LOCKSTEP_STATIC)
      message(WARNING "No licence text was found at ${paths}. Add it before you distribute the programs: ${title}")
    endif()
  endforeach()
  set(${variable} "${${variable}}${section}" PARENT_SCOPE)
endfunction()

set(server_notices "")
lockstep_notice(server_notices "SQLite ${sqlite_version}

The authors disclaim copyright to this source code. It is in the public domain.")
# These two licences require no notice with machine code.
lockstep_notice(server_notices "Boost ${Boost_VERSION} (Boost Software License 1.0), https://www.boost.org")
lockstep_notice(server_notices "libstdc++ and libgcc (GPL 3 with the GCC Runtime Library Exception), https://gcc.gnu.org")
lockstep_notice(server_notices "OpenSSL ${OPENSSL_VERSION} (Apache License 2.0), https://www.openssl.org"
                "doc/libssl-dev/copyright|licenses/openssl*/*" "common-licenses/Apache-2.0|licenses/openssl*/*")
lockstep_notice(server_notices "fmt ${fmt_VERSION} (MIT), https://fmt.dev" "doc/libfmt-dev/copyright|licenses/fmt/*")
lockstep_notice(server_notices "xxHash (BSD 2-Clause), https://xxhash.com"
                "doc/libxxhash-dev/copyright|licenses/xxhash*/*")
lockstep_notice(server_notices "Zstandard (BSD 3-Clause), https://facebook.github.io/zstd"
                "doc/libzstd-dev/copyright|licenses/*zstd/LICENSE")
lockstep_notice(server_notices "zlib (zlib licence), https://zlib.net" "doc/zlib1g-dev/copyright|licenses/zlib*/*")
lockstep_notice(server_notices "libxcrypt (LGPL 2.1 or later), https://github.com/besser82/libxcrypt

To use a modified libxcrypt, install it and build Lockstep from its source."
                "doc/libcrypt-dev/copyright|licenses/libxcrypt/LICENSING"
                "common-licenses/LGPL-2.1|licenses/libxcrypt/COPYING.LIB")
lockstep_notice(server_notices "libarchive (BSD 2-Clause), https://libarchive.org"
                "doc/libarchive-dev/copyright|licenses/libarchive/*")
if(LOCKSTEP_ARCHIVE_lzma)
  lockstep_notice(server_notices "liblzma (public domain or BSD Zero Clause), https://tukaani.org/xz")
endif()
if(LOCKSTEP_ARCHIVE_bz2)
  lockstep_notice(server_notices "bzip2 (bzip2 licence), https://sourceware.org/bzip2"
                  "doc/libbz2-1.0/copyright|licenses/bzip2/*")
endif()
lockstep_notice(server_notices "Nettle (LGPL 3 or later), https://www.lysator.liu.se/~nisse/nettle

To use a modified Nettle, install it and build Lockstep from its source."
                "doc/nettle-dev/copyright|licenses/nettle/*" "common-licenses/LGPL-3|licenses/nettle/*"
                "common-licenses/GPL-3|licenses/nettle/*")
lockstep_notice(server_notices "PCRE2 (BSD 3-Clause), https://pcre2project.github.io/pcre2"
                "doc/libpcre2-dev/copyright|licenses/pcre2/*")

set(other_notices "")
lockstep_notice(other_notices "libedit (BSD 3-Clause), in the shell, https://thrysoee.dk/editline"
                "doc/libedit-dev/copyright|licenses/libedit/*")
if(LOCKSTEP_ARCHIVE_tinfo)
  lockstep_notice(other_notices "ncurses (X11), in the shell, https://invisible-island.net/ncurses"
                  "doc/libtinfo6/copyright|licenses/ncurses*/*")
endif()
foreach(name bsd md)
  if(LOCKSTEP_ARCHIVE_${name})
    lockstep_notice(other_notices "lib${name} (BSD and similar licences), in the shell"
                    "doc/lib${name}-dev/copyright|licenses/lib${name}/*")
  endif()
endforeach()
if(TCMALLOC)
  lockstep_notice(other_notices "gperftools (BSD 3-Clause), in the simulator, https://github.com/gperftools/gperftools"
                  "doc/libgoogle-perftools-dev/copyright|licenses/gperftools*/*")
endif()
file(WRITE ${CMAKE_BINARY_DIR}/THIRD-PARTY-NOTICES
     "Lockstep's programs and its SQLite library contain or use the following software.\n${server_notices}${other_notices}")
