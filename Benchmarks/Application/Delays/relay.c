// relay PORT: passes on the connections that preload.c redirects, and delays their bytes in both directions.
#include "shared.h"
#include <netinet/tcp.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>

enum { SOCKETS = 4096, EVENTS = 256, SECOND = 1000000 };

// All chunks have the same delay, so they wait in one queue. An empty chunk is the end of a direction.
struct chunk { struct chunk *next; long due; int to, size; char bytes[]; };

static struct chunk *first, *last;
static int poller, partner[SOCKETS], has_ended[SOCKETS];

static long now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * SECOND + time.tv_nsec / 1000;
}

static struct sockaddr_in loopback(int port) { return (struct sockaddr_in){AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}}; }

static void watch(int socket, int other) {
  partner[socket] = other;
  has_ended[socket] = 0;
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  epoll_ctl(poller, EPOLL_CTL_ADD, socket, &(struct epoll_event){EPOLLIN, {.fd = socket}});
}

static void admit(int listener) {
  struct sockaddr_in origin = {0};
  int client = accept(listener, (struct sockaddr *)&origin, &(socklen_t){sizeof origin}), server = socket(AF_INET, SOCK_STREAM, 0);
  unsigned port = ntohl(origin.sin_addr.s_addr) - ORIGINS;
  struct sockaddr_in target = loopback(port);
  if (port > 0xffff || server >= SOCKETS || connect(server, (struct sockaddr *)&target, sizeof target)) {
    close(client);
    close(server);
    return;
  }
  watch(client, server);
  watch(server, client);
}

static void receive(int from, long due) {
  static char bytes[1 << 16];
  int size = read(from, bytes, sizeof bytes);
  if (size <= 0) {
    size = 0;
    epoll_ctl(poller, EPOLL_CTL_DEL, from, 0);
  }
  struct chunk *chunk = malloc(sizeof *chunk + size);
  *chunk = (struct chunk){0, due, partner[from], size};
  memcpy(chunk->bytes, bytes, size);
  last = *(first ? &last->next : &first) = chunk;
}

static void deliver(void) {
  struct chunk *chunk = first;
  int to = chunk->to;
  if (chunk->size) send(to, chunk->bytes, chunk->size, MSG_NOSIGNAL);
  else if (has_ended[partner[to]]) {
    close(to);
    close(partner[to]);
  } else {
    has_ended[to] = 1;
    shutdown(to, SHUT_WR);
  }
  first = chunk->next;
  free(chunk);
}

int main(int count, char **arguments) {
  volatile struct delays *delays = map_delays();
  struct sockaddr_in own = loopback(count > 1 ? atoi(arguments[1]) : 0);
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  if (bind(listener, (struct sockaddr *)&own, sizeof own) || listen(listener, SOMAXCONN)) return 1;
  // A network does not wait for a CPU. Only root gets the priority.
  setpriority(PRIO_PROCESS, 0, -20);
  prctl(PR_SET_TIMERSLACK, 1);
  poller = epoll_create1(0);
  watch(listener, listener);
  for (;;) {
    long wait = SECOND;
    while (first && (wait = first->due - now()) <= 0) deliver();
    struct epoll_event events[EVENTS];
    int ready = epoll_pwait2(poller, events, EVENTS, first ? &(struct timespec){wait / SECOND, wait % SECOND * 1000} : 0, 0);
    long due = now() + delays->one_way;
    for (int i = 0; i < ready; i++) {
      if (events[i].data.fd == listener) admit(listener);
      else receive(events[i].data.fd, due);
    }
  }
}
