#define _GNU_SOURCE
#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

// The file through which Conditions.cs changes the delays of running processes. Times are microseconds.
struct delays { int sync, one_way, slowed_syncs; };

// A connection to the relay comes from this loopback address plus the port that it is meant for.
#define ORIGINS 0x7f010000u

static volatile struct delays *map_delays(void) {
  int file = open(DELAYS, O_RDWR);
  void *delays = mmap(0, sizeof(struct delays), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (delays == MAP_FAILED) abort();
  close(file);
  return delays;
}
