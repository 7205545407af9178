/* libc.h - for the functions of this folder that replace libc's in the whole program. */
#ifndef COORD_NET_LIBC_H
#define COORD_NET_LIBC_H

#include <dlfcn.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "libcoord/base/check.h"

#define INTERPOSED __attribute__((visibility("default"), used))

union function {
    void *address;
    ssize_t (*recvmsg)(int, struct msghdr *, int);
    ssize_t (*sendmsg)(int, const struct msghdr *, int);
    int (*getpeername)(int, struct sockaddr *, socklen_t *);
    int (*close)(int);
    int (*epoll_ctl)(int, int, int, struct epoll_event *);
    int (*epoll_wait)(int, struct epoll_event *, int, int);
};

/* Returns libc's own function of this name. It is looked up on first use, because a shared
 * library's constructor may call it before ours would run. */
static inline union function original(void *_Atomic *cache, const char *name)
{
    union function f = {.address = *cache};
    if (f.address == NULL) {
        *cache = f.address = dlsym(RTLD_NEXT, name);
        CHECK(f.address != NULL);
    }
    return f;
}

#endif
