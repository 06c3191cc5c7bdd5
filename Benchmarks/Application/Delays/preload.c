// A library for LD_PRELOAD. It slows the syncs of a process. If RELAY_PORT is set, its TCP connections go through the relay.
#include "shared.h"
#include <string.h>
#include <sys/syscall.h>

static volatile struct delays *delays;
static int relay_port;

__attribute__((constructor)) static void begin(void) {
  delays = map_delays();
  if (getenv("RELAY_PORT")) relay_port = atoi(getenv("RELAY_PORT"));
}

static int slow(long call, int file) {
  if (delays->sync) {
    __sync_fetch_and_add(&delays->slowed_syncs, 1);
    usleep(delays->sync);
  }
  return syscall(call, file);
}

int fsync(int file) { return slow(SYS_fsync, file); }
int fdatasync(int file) { return slow(SYS_fdatasync, file); }

int connect(int socket, __CONST_SOCKADDR_ARG argument, socklen_t size) {
  const struct sockaddr *wanted = argument.__sockaddr__;
  union { struct sockaddr any; struct sockaddr_in v4; struct sockaddr_in6 v6; } to;
  int type = 0, is_v4 = wanted->sa_family == AF_INET;
  if (relay_port) getsockopt(socket, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type});
  if (type != SOCK_STREAM || size > sizeof to) return syscall(SYS_connect, socket, wanted, size);
  memcpy(&to, wanted, size);
  // .NET reaches IPv4 addresses with IPv6 sockets, too. The port has the same place in both kinds of address.
  in_addr_t *host = is_v4 ? &to.v4.sin_addr.s_addr : &to.v6.sin6_addr.s6_addr32[3];
  if ((is_v4 || (wanted->sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&to.v6.sin6_addr))) && *host == htonl(INADDR_LOOPBACK)) {
    *host = htonl(ORIGINS + ntohs(to.v4.sin_port));
    to.v4.sin_port = 0;
    if (bind(socket, &to.any, size)) return -1;
    *host = htonl(INADDR_LOOPBACK);
    to.v4.sin_port = htons(relay_port);
  }
  return syscall(SYS_connect, socket, &to, size);
}
