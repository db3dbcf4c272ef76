// Calls each function that the preloaded library replaces, in a folder with the marker app.db.
// It prints every difference from the C library, other than that the marker cannot be read.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXPECT(condition) (void)((condition) || printf("line %d: %s\n", __LINE__, #condition))

// The C library declares these only under _FORTIFY_SOURCE.
int fortified_open(const char*, int) __asm__("__open_2");
int fortified_open64(const char*, int) __asm__("__open64_2");
int fortified_openat(int, const char*, int) __asm__("__openat_2");
int fortified_openat64(int, const char*, int) __asm__("__openat64_2");

static void check_reads(const char* path, int expected) {
  const int folder = open(".", O_RDONLY | O_DIRECTORY);
  errno = EDOM;
  const int files[] = {open(path, O_RDONLY),
                       open64(path, O_RDONLY),
                       openat(folder, path, O_RDONLY),
                       openat64(folder, path, O_RDONLY),
                       fortified_open(path, O_RDONLY),
                       fortified_open64(path, O_RDONLY),
                       fortified_openat(folder, path, O_RDONLY),
                       fortified_openat64(folder, path, O_RDONLY)};
  EXPECT(errno == EDOM);
  for (int i = 0; i < 8; ++i) {
    char byte = 0;
    EXPECT(files[i] == folder + 1 + i && fcntl(files[i], F_GETFD) == 0);
    EXPECT(read(files[i], &byte, 1) == (expected == EOF ? -1 : 1));
    close(files[i]);
  }
  FILE* const streams[] = {fopen(path, "re"), fopen64(path, "rbe"),
                           freopen(path, "re", fopen("/dev/null", "r")),
                           freopen64(path, "re", fopen("/dev/null", "r"))};
  for (int i = 0; i < 4; ++i) {
    EXPECT(fgetc(streams[i]) == expected && fcntl(fileno(streams[i]), F_GETFD) == FD_CLOEXEC);
    fclose(streams[i]);
  }
  close(folder);
}

static mode_t mode_of(int descriptor) {
  struct stat file;
  return fstat(descriptor, &file) == 0 ? file.st_mode & 0777 : 0;
}

static void open_in_handler(int number) {
  (void)number;
  char byte = 0;
  const int file = open("app.db", O_RDONLY);
  _exit(file >= 0 && read(file, &byte, 1) < 0 ? 0 : 1);
}

int main(void) {
  umask(0);
  const int other = open("other", O_WRONLY | O_CREAT, 0641);
  EXPECT(mode_of(other) == 0641 && write(other, "x", 1) == 1 && ftruncate(other, 4096) == 0);
  EXPECT(mode_of(openat(AT_FDCWD, "third", O_RDONLY | O_CREAT, 0614)) == 0614);
  const int nameless = open(".", O_RDWR | O_TMPFILE, 0604);
  EXPECT(nameless >= 0 ? mode_of(nameless) == 0604 : errno == EOPNOTSUPP);
  EXPECT(open("missing", O_RDONLY) == -1 && errno == ENOENT);
  EXPECT(fopen("other/x", "r") == NULL && errno == ENOTDIR);
  check_reads("other", 'x');
  check_reads("app.db", EOF);

  fflush(stdout);
  if (fork() == 0) {
    signal(SIGUSR1, open_in_handler);
    raise(SIGUSR1);
  }
  int status = 1;
  EXPECT(wait(&status) > 0 && status == 0);

  // A daemon without standard error must not write its messages into the marker.
  close(STDERR_FILENO);
  EXPECT(open("app.db", O_RDONLY) == STDERR_FILENO && write(STDERR_FILENO, "x", 1) < 0);
  puts("done");
  return 0;
}
