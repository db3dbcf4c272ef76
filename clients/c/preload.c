// The library that `lockstep run --file` preloads, so that a copy of the marker fails instead of
// passing for a backup. A read-only open of the marker gives a descriptor that cannot be read. The
// open itself must succeed, because programs test that way whether a file exists.
//
// This code runs in every process of the command, also in signal handlers, after fork() and inside
// allocators. So it takes no lock, allocates nothing, keeps errno and adds no cancellation point.
// Any other file costs one fstat(), and a short read if it has the marker's size.
#undef _FORTIFY_SOURCE
#undef _FILE_OFFSET_BITS
#undef _TIME_BITS
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "client/paths/marker_format.h"

#define FUNCTIONS(X)                                                                               \
  X(open)                                                                                          \
  X(open64) X(openat) X(openat64) X(__open_2) X(__open64_2) X(__openat_2) X(__openat64_2) X(fopen) \
      X(fopen64) X(freopen) X(freopen64)

#define DECLARE_SLOT(name) static void* _Atomic next_##name;
FUNCTIONS(DECLARE_SLOT)

// The constructor of another library may open a file before ours has run.
static void* find_next(void* _Atomic* slot, const char* name) {
  if (*slot == NULL) {
    const int error = errno;
    *slot = dlsym(RTLD_NEXT, name);
    errno = error;
  }
  return *slot;
}
#define NEXT(name) ((__typeof__(&(name)))find_next(&next_##name, #name))

// dlsym() is not safe in a signal handler, and would clear the program's dlerror().
__attribute__((constructor)) static void find_all_next(void) {
#define FIND_NEXT(name) find_next(&next_##name, #name);
  FUNCTIONS(FIND_NEXT)
}

static int raw_open(int folder, const char* path, int flags) {
  return (int)syscall(SYS_openat, folder, path, flags | O_CLOEXEC | O_NONBLOCK, 0666);
}

// Every file of sysfs and configfs claims the marker's size, and reading one can have effects.
static bool is_kernel_attribute(int descriptor, const struct stat* file) {
  enum { kConfigfsMagic = 0x62656570 };
  struct statfs system;
  return file->st_blocks == 0 && fstatfs(descriptor, &system) == 0 &&
         (system.f_type == SYSFS_MAGIC || system.f_type == kConfigfsMagic);
}

__attribute__((noinline)) static bool has_bytes_of_marker(int descriptor) {
  _Alignas(512) char start[512];  // O_DIRECT needs a whole sector.
  return syscall(SYS_pread64, descriptor, start, sizeof start, (off_t)0) == sizeof start &&
         memcmp(start, kMarkerBytes, sizeof start) == 0;
}

static bool write_note(int folder, const char* path) {
  const int note = raw_open(folder, path, O_WRONLY | O_CREAT | O_NOFOLLOW);
  if (note < 0) return false;
  const long written = syscall(SYS_write, note, kNoteAgainstDrops, sizeof kNoteAgainstDrops - 1);
  syscall(SYS_close, note);
  return written > 0;
}

// A script that could not read the header may conclude that there is no database, and set one up.
// This overwrites `path`, which has room for the note's name.
static void refuse_drops(int folder, char* path, const struct stat* marker) {
  char* const slash = strrchr(path, '/');
  char* const name = slash != NULL ? slash + 1 : path;
  const size_t length = strlen(name);
  memmove(name + 1, name, length);
  name[0] = '.';
  memcpy(name + 1 + length, kNoteSuffix, sizeof kNoteSuffix);
  if (write_note(folder, path)) return;
  snprintf(path, PATH_MAX, kSpareNoteFormat, (uintmax_t)marker->st_dev, (uintmax_t)marker->st_ino);
  write_note(AT_FDCWD, path);
}

// Returns the length of the UTF-8 sequence at the start of `text`, or 0 if that is not valid.
static size_t decode(const unsigned char* text, uint32_t* code) {
  static const uint32_t kLeast[] = {0, 0, 0x80, 0x800, 0x10000};
  *code = text[0];
  if (*code < 0x80) return 1;
  if (*code < 0xc0 || *code >= 0xf8) return 0;
  const size_t length = 2U + (*code >= 0xe0) + (*code >= 0xf0);
  *code &= 0x7fU >> length;
  for (size_t i = 1; i < length; ++i) {
    if ((text[i] & 0xc0) != 0x80) return 0;
    *code = *code << 6 | (text[i] & 0x3fU);
  }
  const bool is_surrogate = *code >= 0xd800 && *code <= 0xdfff;
  return *code >= kLeast[length] && *code <= 0x10ffff && !is_surrogate ? length : 0;
}

// These are the characters of is_control() in base/utf8.h.
static bool is_control(uint32_t code) {
  return code < 0x20 || (code >= 0x7f && code <= 0x9f) || code == 0x61c || code == 0x200e ||
         code == 0x200f || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

enum { kEscapeBytesMax = 6 };

// Escapes control characters and invalid UTF-8, and returns the size of the result. `shown` has
// kEscapeBytesMax bytes for each byte of the path, and one more.
static size_t make_printable(const char* path, char* shown) {
  char* end = shown;
  for (const unsigned char* at = (const unsigned char*)path; *at != '\0';) {
    uint32_t code = 0;
    const size_t length = decode(at, &code);
    if (length == 0) {
      end += snprintf(end, kEscapeBytesMax + 1, "\\x%02x", *at++);
    } else if (is_control(code)) {
      end += snprintf(end, kEscapeBytesMax + 1, "\\u%04x", (uint16_t)code);
    } else {
      end = mempcpy(end, at, length);
    }
    at += length;
  }
  return (size_t)(end - shown);
}

static void explain_once(const char* path) {
  static char shown[(kEscapeBytesMax * PATH_MAX) + 1];
  static atomic_flag has_explained = ATOMIC_FLAG_INIT;
  static char before[] = "lockstep: ";
  static char after[] =
      " stands for a Lockstep cluster and holds no data, so reading it fails. Back up with "
      "`lockstep -e '.backup FILE' ADDRESS`, and exclude this file from archives. To allow such "
      "reads, use `lockstep run --allow-copies`\n";
  if (atomic_flag_test_and_set(&has_explained)) return;
  const struct iovec parts[] = {
      {before, sizeof before - 1}, {shown, make_printable(path, shown)}, {after, sizeof after - 1}};
  syscall(SYS_writev, STDERR_FILENO, parts, 3);
}

// Returns false, with errno set, if the descriptor is still readable although it should not be.
__attribute__((noinline)) static bool make_unreadable(int descriptor, int folder, const char* given,
                                                      const struct stat* marker) {
  static const char kInstalledCopy[] = "/lockstep/marker.db";
  char link[32];
  char path[PATH_MAX + sizeof kNoteSuffix + 1];
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  const ssize_t size = readlink(link, path, PATH_MAX);
  if (size > 0) {
    path[size] = '\0';
  } else {
    snprintf(path, PATH_MAX, "%s", given != NULL ? given : "");
  }
  const char* const tail = strstr(path, kInstalledCopy);
  if (tail != NULL && strcmp(tail, kInstalledCopy) == 0) return true;

  // Unlike O_PATH, a write-only descriptor can be locked. As standard output or error, though, it
  // would let the program's messages overwrite the marker.
  const char* const source = size > 0 ? link : path;
  const bool is_output = descriptor == STDOUT_FILENO || descriptor == STDERR_FILENO;
  int substitute = is_output ? -1 : raw_open(folder, source, O_WRONLY);
  if (substitute < 0) substitute = raw_open(folder, source, O_PATH);
  if (substitute < 0) return false;
  const bool closes_at_exec = (fcntl(descriptor, F_GETFD) & FD_CLOEXEC) != 0;
  const long result = syscall(SYS_dup3, substitute, descriptor, closes_at_exec ? O_CLOEXEC : 0);
  syscall(SYS_close, substitute);
  if (result < 0) return false;
  explain_once(path);
  refuse_drops(folder, path, marker);
  return true;
}

// The shell `sqlite3` reads the header to choose a format, and then uses Lockstep's library.
static bool guard(int descriptor, int folder, const char* path) {
  const int error = errno;
  struct stat file;
  if (fstat(descriptor, &file) == 0 && S_ISREG(file.st_mode) &&
      file.st_size == sizeof kMarkerBytes && !is_kernel_attribute(descriptor, &file) &&
      has_bytes_of_marker(descriptor) && strcmp(program_invocation_short_name, "sqlite3") != 0 &&
      !make_unreadable(descriptor, folder, path, &file))
    return false;
  errno = error;
  return true;
}

static int guard_descriptor(int descriptor, int folder, const char* path, int flags) {
  const bool only_reads = (flags & (O_ACCMODE | O_CREAT | O_PATH | O_DIRECTORY)) == O_RDONLY;
  if (descriptor < 0 || !only_reads || guard(descriptor, folder, path)) return descriptor;
  syscall(SYS_close, descriptor);
  return -1;
}

static FILE* guard_stream(FILE* stream, const char* path, const char* mode) {
  if (stream == NULL || mode[0] != 'r' || strchr(mode, '+') != NULL ||
      guard(fileno(stream), AT_FDCWD, path))
    return stream;
  const int error = errno;
  fclose(stream);
  errno = error;
  return NULL;
}

// The caller has passed a mode only with these flags.
#define TAKE_MODE(flags)                                                \
  mode_t mode = 0;                                                      \
  if (((flags) & O_CREAT) != 0 || ((flags) & O_TMPFILE) == O_TMPFILE) { \
    va_list arguments;                                                  \
    va_start(arguments, flags);                                         \
    mode = va_arg(arguments, mode_t);                                   \
    va_end(arguments);                                                  \
  }

// Each function exists with and without the suffix 64. Programs that were compiled with
// _FORTIFY_SOURCE call those that end in _2.
#define DEFINE_FUNCTIONS(suffix)                                                                   \
  int open##suffix(const char* path, int flags, ...) {                                             \
    TAKE_MODE(flags)                                                                               \
    return guard_descriptor(NEXT(open##suffix)(path, flags, mode), AT_FDCWD, path, flags);         \
  }                                                                                                \
  int openat##suffix(int folder, const char* path, int flags, ...) {                               \
    TAKE_MODE(flags)                                                                               \
    return guard_descriptor(NEXT(openat##suffix)(folder, path, flags, mode), folder, path, flags); \
  }                                                                                                \
  int __open##suffix##_2(const char* path, int flags) {                                            \
    return guard_descriptor(NEXT(__open##suffix##_2)(path, flags), AT_FDCWD, path, flags);         \
  }                                                                                                \
  int __openat##suffix##_2(int folder, const char* path, int flags) {                              \
    return guard_descriptor(NEXT(__openat##suffix##_2)(folder, path, flags), folder, path, flags); \
  }                                                                                                \
  FILE* fopen##suffix(const char* path, const char* mode) {                                        \
    return guard_stream(NEXT(fopen##suffix)(path, mode), path, mode);                              \
  }                                                                                                \
  FILE* freopen##suffix(const char* path, const char* mode, FILE* stream) {                        \
    return guard_stream(NEXT(freopen##suffix)(path, mode, stream), path, mode);                    \
  }

DEFINE_FUNCTIONS()
DEFINE_FUNCTIONS(64)
