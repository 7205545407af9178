/* liars.c - see liars.h. A stalled reader of standard error must not delay a renewal, so a thread
 * of its own prints each warning. */
#define _GNU_SOURCE
#include "tools/common/liars.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "libcoord/src/byzantine/outvoted_listener.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"

enum {
    PENDING_MAX = 16, /* further warnings are dropped while standard error takes none */
    EXIT_WAIT_MS = 1000,
};

static atomic_uint pending_count;

/* Frees its argument, which is the member's id. */
static void *print_warning(void *argument)
{
    uint32_t *member = argument;
    text_message("warning: member %" PRIu32 " was outvoted: its answer differed from the others' "
                 "(this client's observation, not a proof); run 'coordctl doctor' before you stop "
                 "a server",
                 *member);
    free(member);
    pending_count--;
    return NULL;
}

static void begin_warning(uint32_t member)
{
    pthread_t thread;
    uint32_t *argument = memory_resize(NULL, 1, sizeof *argument);
    *argument = member;
    if (++pending_count <= PENDING_MAX &&
        pthread_create(&thread, NULL, print_warning, argument) == 0) {
        (void)pthread_detach(thread);
        return;
    }
    free(argument);
    pending_count--;
}

static void await_warnings(void)
{
    for (int waited_ms = 0; pending_count > 0 && waited_ms < EXIT_WAIT_MS; waited_ms++)
        (void)usleep(1000);
}

void liars_warn_from_now_on(void)
{
    outvoted_listen(begin_warning);
    (void)atexit(await_warnings);
}
