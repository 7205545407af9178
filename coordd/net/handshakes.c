/* handshakes.c - see handshakes.h. */
#define _GNU_SOURCE
#include "coordd/net/handshakes.h"

#include <poll.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/eventfd.h>

#include "coordd/os/thread.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"

struct handshakes {
    pthread_t threads[HANDSHAKE_THREADS_MAX];
    int threads_count;
    int ready_fd;          /* borrowed */
    pthread_mutex_t mutex; /* guards the fields below */
    pthread_cond_t submitted;
    struct list begun, fresh, results;
    bool stopping;
};

static struct handshake *pop(struct list *queue)
{
    struct list *first = list_first(queue);
    if (first == NULL)
        return NULL;
    list_remove(first);
    return container_of(first, struct handshake, place);
}

/* Returns whether the client has hung up. Under overload, clients give up waiting and connect
 * again. Their old connections would delay the new ones until those are given up too. */
static bool is_abandoned(const struct handshake *job)
{
    struct pollfd socket = {.fd = job->fd, .events = POLLRDHUP};
    return poll(&socket, 1, 0) == 1;
}

static void *run(void *handshakes)
{
    struct handshakes *h = handshakes;
    /* With SCHED_BATCH this thread does not preempt others when it wakes. It keeps its fair share,
     * because member links need handshakes too. */
    (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &(struct sched_param){0});
    (void)pthread_mutex_lock(&h->mutex);
    while (!h->stopping) {
        bool is_fresh = list_empty(&h->begun);
        struct handshake *job = pop(is_fresh ? &h->fresh : &h->begun);
        if (job == NULL) {
            (void)pthread_cond_wait(&h->submitted, &h->mutex);
            continue;
        }
        (void)pthread_mutex_unlock(&h->mutex);
        job->step =
            is_fresh && is_abandoned(job) ? TLS_STEP_FAILED : tls_socket_handshake(job->socket);
        (void)pthread_mutex_lock(&h->mutex);
        list_append(&h->results, &job->place);
        CHECK(eventfd_write(h->ready_fd, 1) == 0);
    }
    (void)pthread_mutex_unlock(&h->mutex);
    return NULL;
}

static int threads_wanted(void)
{
    cpu_set_t cores;
    int half = sched_getaffinity(0, sizeof cores, &cores) == 0 ? CPU_COUNT(&cores) / 2 : 1;
    if (half < 1)
        return 1;
    return half < HANDSHAKE_THREADS_MAX ? half : HANDSHAKE_THREADS_MAX;
}

struct handshakes *handshakes_new(int ready_fd)
{
    struct handshakes *h = check_calloc(1, sizeof *h);
    int wanted = threads_wanted();
    h->ready_fd = ready_fd;
    CHECK(pthread_mutex_init(&h->mutex, NULL) == 0 && pthread_cond_init(&h->submitted, NULL) == 0);
    list_init(&h->begun);
    list_init(&h->fresh);
    list_init(&h->results);
    while (h->threads_count < wanted &&
           thread_start(&h->threads[h->threads_count], "handshake", run, h))
        h->threads_count++;
    if (h->threads_count > 0)
        return h;
    handshakes_free(h);
    return NULL;
}

void handshakes_free(struct handshakes *h)
{
    if (h == NULL)
        return;
    (void)pthread_mutex_lock(&h->mutex);
    h->stopping = true;
    (void)pthread_cond_broadcast(&h->submitted);
    (void)pthread_mutex_unlock(&h->mutex);
    for (int i = 0; i < h->threads_count; i++)
        CHECK(pthread_join(h->threads[i], NULL) == 0);
    (void)pthread_cond_destroy(&h->submitted);
    (void)pthread_mutex_destroy(&h->mutex);
    free(h);
}

void handshakes_submit(struct handshakes *h, struct handshake *job, bool begun)
{
    (void)pthread_mutex_lock(&h->mutex);
    list_append(begun ? &h->begun : &h->fresh, &job->place);
    (void)pthread_mutex_unlock(&h->mutex);
    (void)pthread_cond_signal(&h->submitted);
}

struct handshake *handshakes_take(struct handshakes *h)
{
    (void)pthread_mutex_lock(&h->mutex);
    struct handshake *job = pop(&h->results);
    (void)pthread_mutex_unlock(&h->mutex);
    return job;
}
