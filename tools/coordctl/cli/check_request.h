/* check_request.h - what coordctl and the process of check_process.h agree on. */
#ifndef COORDCTL_CLI_CHECK_REQUEST_H
#define COORDCTL_CLI_CHECK_REQUEST_H

#include <stdint.h>

#define PROCESS_NAME     "coord-check"
#define PROCESS_ARGUMENT "--run-checks"

enum { SOCKET_FD = 3 };

struct request {
    int64_t timeout_ms;
    int64_t captures; /* a flag; it is this wide so that the message has no padding */
};

#endif
