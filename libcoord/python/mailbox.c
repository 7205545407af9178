/* mailbox.c - see mailbox.h. One mutex guards all mailboxes, and no other is taken under it. */
#define _GNU_SOURCE
#include "libcoord/python/mailbox.h"

#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/io/thread.h"
#include "libcoord/src/ops/ops.h"
#include "libcoord/src/witness/witness.h"

/* A bounded mailbox with so many letters takes no more than so many bytes. */
enum { LETTERS_ASSURED = 1024, LETTERS_BYTES_MAX = 64 << 20 };

struct mailbox {
    struct avl_node by_name;
    void *name, *items;
    struct letter *first, *last; /* owned */
    size_t letters_count, letters_max, letters_bytes;
    bool sealed;
    struct list alarms;     /* empty while it is ready */
    int fd;                 /* or -1 */
    coord_session *session; /* counted, or NULL */
    uint64_t lapses_count;
};

struct alarm {
    struct list link;
    void *bell; /* NULL: a thread waits for `rung`, and owns the alarm */
    uint64_t tag;
    sem_t rung;
    bool due;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct avl mailboxes = AVL_INIT;
static uintptr_t last_name;
static uint64_t forks_count;

static void forget_parent(void)
{
    CHECK(pthread_mutex_init(&mutex, NULL) == 0);
    mailboxes = (struct avl)AVL_INIT;
    forks_count++;
}

AT_LOAD static void watch_forks(void)
{
    CHECK(pthread_atfork(NULL, NULL, forget_parent) == 0);
}

uint64_t mailbox_forks_count(void)
{
    return forks_count;
}

static int by_name(const void *key, const struct avl_node *node)
{
    uintptr_t name = (uintptr_t)container_of(node, struct mailbox, by_name)->name;
    return (uintptr_t)key < name ? -1 : (uintptr_t)key > name;
}

/* Takes the mutex. Returns NULL if the mailbox is closed. */
static struct mailbox *enter(const void *box)
{
    pthread_mutex_lock(&mutex);
    return container_of_or_null(avl_find(&mailboxes, box, by_name), struct mailbox, by_name);
}

static void leave(void)
{
    pthread_mutex_unlock(&mutex);
}

static bool is_ready(const struct mailbox *m)
{
    return m == NULL || m->sealed || m->first != NULL;
}

static void ring(void *bell, uint64_t tag)
{
    struct letter *letter = letter_new();
    letter->number = tag;
    mailbox_post(bell, letter);
}

/* In this order, because a thread that wakes up needs the mutex at once. */
static void leave_and_ring(struct mailbox *m)
{
    struct list due;
    list_init(&due);
    if (m != NULL)
        list_append_all(&due, &m->alarms);
    for (struct list *at = due.next; at != &due; at = at->next)
        container_of(at, struct alarm, link)->due = true;
    leave();
    for (struct list *at; (at = list_first(&due)) != NULL;) {
        struct alarm *alarm = container_of(at, struct alarm, link);
        list_remove(at);
        if (alarm->bell == NULL) {
            sem_post(&alarm->rung);
        } else {
            ring(alarm->bell, alarm->tag);
            free(alarm);
        }
    }
}

void *mailbox_open(size_t letters_max, void *items)
{
    struct mailbox *m = check_malloc(sizeof *m);
    pthread_mutex_lock(&mutex);
    void *name = (void *)++last_name;
    *m = (struct mailbox){.name = name, .items = items, .letters_max = letters_max, .fd = -1};
    list_init(&m->alarms);
    CHECK(avl_insert(&mailboxes, &m->by_name, name, by_name) == NULL);
    leave();
    return name;
}

void mailbox_seal(void *box)
{
    struct mailbox *m = enter(box);
    if (m != NULL)
        m->sealed = true;
    leave_and_ring(m);
}

void mailbox_close(void *box)
{
    struct mailbox *m = enter(box);
    if (m != NULL)
        avl_remove(&mailboxes, &m->by_name);
    leave_and_ring(m);
    if (m == NULL)
        return;
    for (struct letter *letter; (letter = m->first) != NULL;) {
        m->first = letter->next;
        letter_free(letter);
    }
    if (m->fd >= 0)
        (void)close(m->fd);
    session_unref(m->session);
    free(m);
}

bool mailbox_is_sealed(void *box)
{
    const struct mailbox *m = enter(box);
    bool sealed = m == NULL || m->sealed;
    leave();
    return sealed;
}

void *mailbox_items(void *box)
{
    const struct mailbox *m = enter(box);
    void *items = m == NULL ? NULL : m->items;
    leave();
    return items;
}

/* ---- letters ---- */

static size_t bytes_of(const struct letter *letter)
{
    const char *path = letter->event.path;
    return sizeof *letter + (path != NULL ? strlen(path) : 0) + letter->event.value_length +
           letter->leader.length;
}

static bool is_full(const struct mailbox *m)
{
    return m->letters_max != 0 &&
           (m->letters_count == m->letters_max ||
            (m->letters_count >= LETTERS_ASSURED && m->letters_bytes >= LETTERS_BYTES_MAX));
}

void mailbox_post(void *box, struct letter *letter)
{
    struct mailbox *m = enter(box);
    if (m != NULL && is_full(m))
        m->sealed = true;
    if (m == NULL || m->sealed) {
        leave();
        letter_free(letter);
        return;
    }
    *(m->first == NULL ? &m->first : &m->last->next) = letter;
    m->last = letter;
    m->letters_bytes += bytes_of(letter);
    if (letter->state > COORD_SESSION_SAFE)
        m->lapses_count++;
    if (m->letters_count++ == 0 && m->fd >= 0)
        (void)eventfd_write(m->fd, 1);
    leave_and_ring(m);
}

struct letter *mailbox_peek(void *box)
{
    const struct mailbox *m = enter(box);
    struct letter *letter = m == NULL ? NULL : m->first;
    leave();
    return letter;
}

struct letter *mailbox_take(void *box)
{
    struct mailbox *m = enter(box);
    struct letter *letter = m == NULL ? NULL : m->first;
    if (letter != NULL) {
        m->first = letter->next;
        m->letters_bytes -= bytes_of(letter);
        if (--m->letters_count == 0 && m->fd >= 0)
            (void)eventfd_read(m->fd, &(eventfd_t){0});
    }
    leave();
    return letter;
}

int64_t mailbox_observer_behind_ms(void *box)
{
    const struct mailbox *m = enter(box);
    const coord_observer *o = m == NULL || m->first == NULL ? NULL : m->first->result.observer;
    int64_t since_ns = o == NULL ? 0 : observer_behind_since_ns(o);
    leave();
    return since_ns == 0 ? 0 : (now_ns() - since_ns) / ms_to_ns(1);
}

/* ---- waiting ---- */

static bool await_ring(struct alarm *alarm, int64_t ms)
{
    if (ms < 0)
        return sem_wait(&alarm->rung) == 0;
    int64_t until_ns = monotonic_ns() + ms_to_ns(ms);
    const struct timespec until = {.tv_sec = until_ns / NS_PER_S, .tv_nsec = until_ns % NS_PER_S};
    return sem_clockwait(&alarm->rung, CLOCK_MONOTONIC, &until) == 0;
}

bool mailbox_wait(void *box, int64_t ms)
{
    struct mailbox *m = enter(box);
    if (is_ready(m)) {
        leave();
        return true;
    }
    struct alarm alarm = {.bell = NULL};
    CHECK(sem_init(&alarm.rung, 0, 0) == 0);
    list_append(&m->alarms, &alarm.link);
    leave();
    /* An alarm that is due must live until it has rung. */
    for (bool waits = true; waits && !await_ring(&alarm, ms); ms = -1) {
        pthread_mutex_lock(&mutex);
        waits = alarm.due;
        if (!waits)
            list_remove(&alarm.link);
        leave();
    }
    sem_destroy(&alarm.rung);
    return alarm.due;
}

bool mailbox_is_awaited(void *box)
{
    const struct mailbox *m = enter(box);
    bool awaited = m != NULL && !list_empty(&m->alarms);
    leave();
    return awaited;
}

void mailbox_alarm(void *box, void *bell, uint64_t tag)
{
    struct mailbox *m = enter(box);
    if (is_ready(m)) {
        leave();
        ring(bell, tag);
        return;
    }
    struct alarm *alarm = check_malloc(sizeof *alarm);
    *alarm = (struct alarm){.bell = bell, .tag = tag};
    list_append(&m->alarms, &alarm->link);
    leave();
}

void mailbox_alarm_cancel(void *box, uint64_t tag)
{
    struct mailbox *m = enter(box);
    for (struct list *at = m == NULL ? NULL : m->alarms.next; m != NULL && at != &m->alarms;
         at = at->next) {
        struct alarm *alarm = container_of(at, struct alarm, link);
        if (alarm->bell != NULL && alarm->tag == tag) {
            list_remove(at);
            free(alarm);
            break;
        }
    }
    leave();
}

int mailbox_descriptor(void *box)
{
    struct mailbox *m = enter(box);
    CHECK(m != NULL && m->fd < 0);
    int fd = m->fd = eventfd(m->first != NULL, EFD_NONBLOCK | EFD_CLOEXEC);
    leave();
    return fd;
}

/* ---- the session of a keeper ---- */

void mailbox_session_set(void *box, coord_session *session)
{
    struct mailbox *m = enter(box);
    coord_session *previous = m == NULL ? NULL : m->session;
    if (m != NULL)
        m->session = session_ref(session);
    leave();
    session_unref(previous);
}

coord_session *mailbox_session(void *box)
{
    const struct mailbox *m = enter(box);
    coord_session *session = m == NULL ? NULL : session_ref(m->session);
    leave();
    if (coord_session_state_now(session) < COORD_SESSION_EXPIRED)
        return session;
    session_unref(session);
    return NULL;
}

void mailbox_session_free(coord_session *session)
{
    session_unref(session);
}

uint64_t mailbox_witness_flag(void)
{
    return WITNESS_MAY_START_LATE;
}

void mailbox_witness_start(coord_session *session, bool awaits_orphans)
{
    if (session != NULL)
        witness_start_late(session, awaits_orphans);
}

coord_error mailbox_check_arguments(coord_client *client, const char *path, const char *value,
                                    size_t length)
{
    char *taken = NULL;
    coord_error e = path_take(client, "path", path, &taken);
    free(taken);
    if (e != COORD_OK && e != COORD_ERR_UNAVAILABLE) /* the cell's name may not be known yet */
        return e;
    return check_content("value", value, length);
}

uint64_t mailbox_lapses_count(void *box)
{
    const struct mailbox *m = enter(box);
    uint64_t count = m == NULL ? 0 : m->lapses_count;
    leave();
    return count;
}
