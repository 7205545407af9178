/* grpc_carried.c - linked into each program that carries gRPC's core in itself.
 *
 * Debian builds the Abseil that core locks with as if for debugging: each lock is noted in a
 * graph of who was locked before whom, to find deadlocks, at a tenth of a busy server's
 * processor time. The program's own copy is told not to. It is C++, and has no C interface:
 * CoordGrpc.cmake finds its mangled name. */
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
