/* grpc_late_tags.c - keeps gRPC's list of pending operations short (docs/internals/tuning.md).
 *
 * A debug check of gRPC lists the tag of every pending operation, and searches that list at each
 * completion. Each idle stream has two pending operations. The linker routes grpc_cq_begin_op and
 * grpc_cq_end_op here, and an operation is listed only when it completes. CoordGrpc.cmake finds
 * their mangled names, which also encode the types of the parameters.
 *
 * A queue then no longer counts its pending operations. It must not be shut down before all of
 * them have completed. */
#include <stdbool.h>
#include <stdlib.h>

bool real_begin(void *queue, void *tag) __asm__("__real_" GRPC_BEGIN_OP);
bool late_begin(void *queue, void *tag) __asm__("__wrap_" GRPC_BEGIN_OP);
void real_end(void *queue, void *tag, void *status, void *done, void *argument, void *storage,
              bool internal) __asm__("__real_" GRPC_END_OP);
void late_end(void *queue, void *tag, void *status, void *done, void *argument, void *storage,
              bool internal) __asm__("__wrap_" GRPC_END_OP);

bool late_begin(void *queue, void *tag)
{
    (void)queue;
    (void)tag;
    return true;
}

void late_end(void *queue, void *tag, void *status, void *done, void *argument, void *storage,
              bool internal)
{
    if (!real_begin(queue, tag))
        abort(); /* the queue was shut down too early */
    real_end(queue, tag, status, done, argument, storage, internal);
}
