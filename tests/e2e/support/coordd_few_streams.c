/* coordd_few_streams.c - coordd whose dialled connections have only a few of HTTP/2's 2^30 stream
 * ids left. */
#include <grpc/grpc.h>
#include <grpc/grpc_posix.h>
#include <stdint.h>
#include <string.h>

#include "coordd/main/coordd_main.h"
#include "libcoord/base/check.h"

enum { STREAMS_LEFT = 10, ARGUMENTS_MAX = 64 };

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names for --wrap */
grpc_channel *__real_grpc_channel_create_from_fd(const char *target, int fd,
                                                 grpc_channel_credentials *credentials,
                                                 const grpc_channel_args *args);
grpc_channel *__wrap_grpc_channel_create_from_fd(const char *target, int fd,
                                                 grpc_channel_credentials *credentials,
                                                 const grpc_channel_args *args);

grpc_channel *__wrap_grpc_channel_create_from_fd(const char *target, int fd,
                                                 grpc_channel_credentials *credentials,
                                                 const grpc_channel_args *args)
{
    static char key[] = "grpc.http2.initial_sequence_number";
    grpc_arg list[ARGUMENTS_MAX] = {
        {.type = GRPC_ARG_INTEGER, .key = key, .value.integer = INT32_MAX - 2 * STREAMS_LEFT}};
    CHECK(args->num_args < ARGUMENTS_MAX);
    memcpy(list + 1, args->args, args->num_args * sizeof *list);
    const grpc_channel_args more = {.num_args = args->num_args + 1, .args = list};
    return __real_grpc_channel_create_from_fd(target, fd, credentials, &more);
}
/* NOLINTEND(bugprone-reserved-identifier) */

int main(int argc, char **argv)
{
    const struct host_parts parts = coordd_parts();
    return coordd_main(argc, argv, &parts);
}
