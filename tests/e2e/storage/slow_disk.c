// A library for LD_PRELOAD that makes every read of a table leaf take 3 ms, with pread() or in the
// first page fault on a mapping. It appends two bytes to the file $RECORD for each: 'p' or 'f', and
// then the number of reads that are waiting.
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { kPageBytes = 4096, kTableLeaf = 13 };

static int waiting;

static void wait_for_disk(char kind) {
  const int record = open(getenv("RECORD"), O_WRONLY | O_APPEND);
  if (record < 0) return;
  const char note[2] = {kind, (char)__sync_add_and_fetch(&waiting, 1)};
  if (write(record, note, sizeof note) < 0) abort();
  close(record);
  nanosleep(&(struct timespec){.tv_nsec = 3000000}, NULL);
  __sync_sub_and_fetch(&waiting, 1);
}

ssize_t pread(int fd, void* into, size_t bytes, off_t offset) {
  const ssize_t got = syscall(SYS_pread64, fd, into, bytes, offset);
  if (got == kPageBytes && *(char*)into == kTableLeaf) wait_for_disk('p');
  return got;
}

static void on_fault(int number, siginfo_t* info, void* context) {
  const uintptr_t size = (uintptr_t)getpagesize();
  if (info->si_code != SEGV_ACCERR) abort();
  wait_for_disk('f');
  mprotect((void*)((uintptr_t)info->si_addr / size * size), size, PROT_READ);
}

void* mmap(void* at, size_t bytes, int protection, int flags, int fd, off_t offset) {
  if (protection == PROT_READ && flags == MAP_SHARED) {
    sigaction(SIGSEGV, &(struct sigaction){.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO}, NULL);
    protection = PROT_NONE;
  }
  return (void*)syscall(SYS_mmap, at, bytes, protection, flags, fd, offset);
}
