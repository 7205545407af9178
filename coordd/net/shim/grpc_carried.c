/* grpc_carried.c - linked into each program that carries gRPC's core in itself.
 *
 * gRPC's core takes its locks through Abseil, which Debian builds with deadlock detection. That
 * records each lock in a graph of the lock order, and costs a tenth of a busy server's CPU time.
 * This file turns it off in the program's own copy. The switch is a C++ function without a C
 * interface, so CoordGrpc.cmake finds its mangled name. */
#define _GNU_SOURCE
#include <grpc/grpc.h>
#include <stdlib.h>
#include <string.h>

enum { ON_DEADLOCK_CYCLE_IGNORE = 0 };

void set_deadlock_detection(int on_cycle) __asm__(ABSL_DETECTION);

__attribute__((constructor)) static void quieten(void)
{
    set_deadlock_detection(ON_DEADLOCK_CYCLE_IGNORE);
}

/* gRPC 1.51 gives each connection a read buffer of 8 KiB, whatever coordd/rpc/args.c asks for,
 * unless this experiment is off. Other versions would complain of the unknown name. */
__attribute__((constructor)) static void allow_small_read_buffers(void)
{
    static const char core_of_1_51[] = "29.";
    if (strncmp(grpc_version_string(), core_of_1_51, strlen(core_of_1_51)) == 0)
        (void)setenv("GRPC_EXPERIMENTS", "-tcp_read_chunks", 0);
}
