/* notify.c - see notify.h. The protocol is one datagram, which libsystemd would send at the cost of
 * several more libraries in every server. */
#define _GNU_SOURCE
#include "coordd/os/notify.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "coordd/os/log.h"

/* Sends `state` to the socket `name`, and returns 0 or an errno. A name that starts with @ is
 * abstract. */
static int send_to(const char *name, const char *state)
{
    const struct timeval patience = {.tv_sec = 1};
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    size_t length = strlen(name);
    if (length >= sizeof to.sun_path || (name[0] != '/' && name[0] != '@'))
        return EINVAL;
    memcpy(to.sun_path, name, length);
    if (name[0] == '@')
        to.sun_path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    ssize_t sent = sendto(fd, state, strlen(state), MSG_NOSIGNAL, (const struct sockaddr *)&to,
                          (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length));
    int error = sent < 0 ? errno : 0;
    (void)close(fd);
    return error;
}

void notify_manager(const char *state)
{
    const char *name = getenv("NOTIFY_SOCKET");
    int error = name == NULL || name[0] == '\0' ? 0 : send_to(name, state);
    if (error != 0)
        LOG_WARNING("notify", log_text("socket", name), log_text("text", strerror(error)));
}
