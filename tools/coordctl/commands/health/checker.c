/* checker.c - see checker.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/health/checker.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/coordctl/cli/notice.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/health/runner.h"

const struct option_row option_health_check = {
    .name = "check",
    .own_process = true,
    .runs_command = true,
    .kind = OPTION_TEXT,
    .argument = "CHECK",
    .help = "a shell command that exits with 0 while all is well"};
const struct option_row option_check_interval = {
    .name = "check-interval",
    .kind = OPTION_DURATION,
    .argument = "DURATION",
    .help = "time between two checks (default 2s); a check is killed\n"
            "after this time, or after 2s if that is longer",
    .default_ms = 2000,
    .minimum_ms = 10,
    .maximum_ms = UNITS_DURATION_MS_MAX,
    .needs = &option_health_check};
const struct option_row option_start_period = {
    .name = "start-period",
    .kind = OPTION_DURATION,
    .argument = "DURATION",
    .help = "ignore a new leader's failures this long, or until its\n"
            "check first passes (default 30s)",
    .default_ms = 30000,
    .maximum_ms = UNITS_DURATION_MS_MAX,
    .needs = &option_health_check};

/* A runner that needs this much longer than its check may take is stopped or stuck. */
enum { RUNNER_LATE_MS = RUNNER_SWEEP_MS + 750 };

struct checker {
    const char *command, *subject; /* borrowed from the arguments */
    char **environment;            /* owned, with its strings; ends with NULL */
    size_t environment_count;
    pthread_t thread;
    int bell; /* an eventfd that ends a wait of the thread */

    /* Only the thread uses these two. */
    struct verdict verdict;
    int runner; /* its socket, or -1 */

    _Atomic enum verdict_kind shown;
    atomic_uint asked_count, confirmed_count; /* see checker_confirm */
    atomic_bool is_over;
};

bool checker_is_wanted(const struct arguments *a)
{
    const char *command = option_text(a, &option_health_check);
    return command != NULL && command[0] != '\0';
}

/* ---- the thread ---- */

/* Returns true when `fd` is readable, and false at end_ms or after the bell. `fd` may be -1. */
static bool await(const struct checker *c, int fd, int64_t end_ms)
{
    struct pollfd sources[] = {{.fd = fd, .events = POLLIN}, {.fd = c->bell, .events = POLLIN}};
    int64_t left_ms = end_ms - signals_now_ms();
    eventfd_t rung;
    (void)poll(sources, 2, left_ms > 0 ? (int)left_ms : 0);
    if (sources[1].revents != 0)
        (void)eventfd_read(c->bell, &rung);
    return sources[0].revents != 0;
}

/* The runner's end of the socket closes when its check is dead. */
static void dismiss_runner(struct checker *c)
{
    if (c->runner < 0)
        return;
    struct pollfd hang_up = {.fd = c->runner};
    shutdown(c->runner, SHUT_WR);
    (void)poll(&hang_up, 1, RUNNER_LATE_MS);
    close(c->runner);
    c->runner = -1;
}

static void run_once(struct checker *c, struct run_result *ret)
{
    int64_t timeout_ms = verdict_timeout_ms(&c->verdict);
    int64_t end_ms = signals_now_ms() + timeout_ms + RUNNER_LATE_MS;
    *ret = (struct run_result){.how = "the process coord-check gave no result"};
    if (c->runner < 0 && (c->runner = runner_start(c->command, c->environment)) < 0) {
        snprintf(ret->how, sizeof(ret->how), "not started: %s", strerror(errno));
        return;
    }
    bool is_sent = send(c->runner, &timeout_ms, sizeof(timeout_ms), MSG_NOSIGNAL) > 0;
    while (is_sent && !await(c, c->runner, end_ms) && !atomic_load(&c->is_over) &&
           signals_now_ms() < end_ms)
        continue;
    if (recv(c->runner, ret, sizeof(*ret), MSG_DONTWAIT) != (ssize_t)sizeof(*ret))
        dismiss_runner(c);
}

static void announce(const struct checker *c, const struct run_result *r)
{
    const char *colon = r->output[0] != '\0' ? ": " : "";
    if (r->has_passed)
        notice("%s: healthy: the check passes%s%s", c->subject, colon, r->output);
    else
        notice("%s: unhealthy: the check fails (%s)%s%s", c->subject, r->how, colon, r->output);
}

static void *repeat_check(void *context)
{
    struct checker *c = context;
    while (!atomic_load(&c->is_over)) {
        unsigned asked_count = atomic_load(&c->asked_count);
        int64_t run_ms = signals_now_ms();
        struct run_result result;
        run_once(c, &result);
        if (atomic_load(&c->is_over))
            break;
        if (verdict_take(&c->verdict, result.has_passed, run_ms))
            announce(c, &result);
        atomic_store(&c->shown, c->verdict.now);
        if (result.has_passed)
            atomic_store(&c->confirmed_count, asked_count);
        signals_wake();
        int64_t next_ms = verdict_next_run_ms(&c->verdict, run_ms);
        while (!atomic_load(&c->is_over) && atomic_load(&c->asked_count) == asked_count &&
               signals_now_ms() < next_ms)
            (void)await(c, -1, next_ms);
    }
    dismiss_runner(c);
    return NULL;
}

/* ---- the main thread ---- */

static void add_variable(struct checker *c, const char *name, const char *value)
{
    c->environment = memory_grow(c->environment, c->environment_count, sizeof(char *));
    c->environment[c->environment_count++] = name != NULL ? memory_join(name, value, "") : NULL;
}

static bool describes_lock(const char *variable)
{
    static const char *const names[] = {
        "COORD_LOCK_TOKEN=", "COORD_LOCK_SEQUENCER=", "COORD_LOCK_SEQUENCERS=", "COORD_LOCK_PATH="};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strncmp(variable, names[i], strlen(names[i])) == 0)
            return true;
    return false;
}

static struct checker *checker_new(const struct arguments *a, bool inherits_lock)
{
    struct checker *c = memory_resize(NULL, 1, sizeof(*c));
    *c = (struct checker){
        .command = option_text(a, &option_health_check), .subject = a->operands[0], .runner = -1};
    for (char **variable = environ; *variable != NULL; variable++)
        if (inherits_lock || !describes_lock(*variable))
            add_variable(c, *variable, "");
    return c;
}

static struct checker *launch(struct checker *c, const struct arguments *a, enum verdict_kind first,
                              int64_t start_period_ms)
{
    add_variable(c, NULL, NULL);
    c->verdict = verdict_begin(first, option_ms(a, &option_check_interval), start_period_ms,
                               signals_now_ms());
    atomic_init(&c->shown, first);
    c->bell = eventfd(0, EFD_CLOEXEC);
    CHECK(c->bell >= 0 && pthread_create(&c->thread, NULL, repeat_check, c) == 0);
    return c;
}

/* The start period only speeds up the first pass, and spares an ordinary start its complaint. */
struct checker *checker_start_for_service(const struct arguments *a)
{
    if (!checker_is_wanted(a))
        return NULL;
    int64_t start_period_ms = a->child != NULL ? option_ms(a, &option_check_interval) : 0;
    return launch(checker_new(a, true), a, VERDICT_UNKNOWN, start_period_ms);
}

struct checker *checker_start_for_candidate(const struct arguments *a)
{
    return checker_is_wanted(a) ? launch(checker_new(a, false), a, VERDICT_UNKNOWN, 0) : NULL;
}

struct checker *checker_start_for_leader(const struct arguments *a, const coord_lock *lock)
{
    if (!checker_is_wanted(a))
        return NULL;
    char token[sizeof("18446744073709551615")];
    snprintf(token, sizeof(token), "%" PRIu64, coord_lock_token(lock));
    struct checker *c = checker_new(a, false);
    add_variable(c, "COORD_LOCK_TOKEN=", token);
    add_variable(c, "COORD_LOCK_SEQUENCER=", coord_lock_sequencer(lock));
    add_variable(c, "COORD_LOCK_PATH=", paths_inside(a->operands[0]));
    return launch(c, a, VERDICT_HEALTHY, option_ms(a, &option_start_period));
}

enum verdict_kind checker_verdict(struct checker *c)
{
    return c != NULL ? atomic_load(&c->shown) : VERDICT_HEALTHY;
}

void checker_confirm(struct checker *c)
{
    atomic_fetch_add(&c->asked_count, 1);
    (void)eventfd_write(c->bell, 1);
}

bool checker_is_confirmed(struct checker *c)
{
    return atomic_load(&c->confirmed_count) == atomic_load(&c->asked_count);
}

void checker_stop(struct checker *c)
{
    if (c == NULL)
        return;
    atomic_store(&c->is_over, true);
    (void)eventfd_write(c->bell, 1);
    pthread_join(c->thread, NULL);
    close(c->bell);
    for (size_t i = 0; i < c->environment_count; i++)
        free(c->environment[i]);
    free(c->environment);
    free(c);
}
