/* Preloaded by FlushDelay, which defines DELAY_NANOS. The delay comes first, so a power loss during it loses the data. */
#define _GNU_SOURCE
#include <errno.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static void wait_for_disk(void) {
  struct timespec remaining = {DELAY_NANOS / 1000000000, DELAY_NANOS % 1000000000};
  while (clock_nanosleep(CLOCK_MONOTONIC, 0, &remaining, &remaining) == EINTR) {
  }
}

int fsync(int descriptor) {
  wait_for_disk();
  return syscall(SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
  wait_for_disk();
  return syscall(SYS_fdatasync, descriptor);
}

int msync(void *address, size_t length, int flags) {
  if (flags & MS_SYNC) {
    wait_for_disk();
  }
  return syscall(SYS_msync, address, length, flags);
}
